//! Gossip nodes for applications to build on, and how news spreads among them, without sockets or clocks.
//!
#![cfg_attr(any(doc, doctest), doc = include_str!("../README.md"))]
#![cfg_attr(not(test), no_std)]

extern crate alloc;

mod address;
mod backoff;
mod budget;
mod catch_up;
mod follow;
mod followed_source;
mod follower;
mod judge;
mod manifest;
#[cfg(feature = "node")]
mod node;
mod peer;
mod peer_file;
mod peer_store;
mod quota;
mod reading;
mod reconcile;
#[cfg(feature = "simulator")]
mod simulator;
mod spread;
mod sync_times;

pub use address::{Address, AddressError, MAX_ADDRESS_BYTES, Transport};
pub use backoff::Backoff;
pub use budget::{Budget, Verdict};
pub use catch_up::{CatchUp, Misbehaved, Reply, SessionCounts};
pub use follow::{
    FollowCounts, FollowOutput, GetFailure, MAX_FOLLOWED_SOURCES, MAX_RESOURCES_AT_ONCE, RequestId, Supplier,
};
pub use followed_source::{SourceFailure, SourceState};
pub use follower::{Follower, StoredCheckpointError};
pub use judge::Judge;
pub use manifest::{BootstrapManifest, MAX_MANIFEST_PEERS, MAX_MANIFEST_SECONDS, ManifestError};
#[cfg(feature = "node")]
pub use node::{
    Action, ActionCode, Application, Beacon, Carry, Company, Dial, Greeting, MAX_ACTION_BYTES, MAX_HOPS,
    MAX_KNOWN_NODES, MAX_OUTGOING, MAX_REMEMBERED_MESSAGES, MAX_TEXT_BYTES, MAX_UNSTAMPED,
    MAX_WAITING_MESSAGES, MAX_WANTED_TOPICS, MESSAGE_SECONDS, Moment, Node, NodeCounts, NodeEffects,
    NodeMessage, NodeSettings, NotABeacon, PublishError, RecordName, SealedText, SendError,
};
pub use peer::{
    Bucket, Failure, MAX_PEER_ERROR_BYTES, Peer, PeerKey, Role, Source, Success, UNHEALTHY_FAILURES,
};
pub use peer_file::{MAX_PEER_FILE_BYTES, PeerFileError};
pub use peer_store::{Added, MAX_PEERS, PeerStore, PeersFull, Reach};
pub use quota::{OverQuota, Quota, QuotaLimits};
pub use reconcile::{
    Answer, Difference, Initiator, MAX_RECONCILED, MAX_SYMBOLS_SENT, MAX_WANTED, Progress, ReconcileError,
    ReconcileMessage, ReconcileSalt, Responder, SYMBOL_BYTES, ShortId, SketchBytes, SymbolBytes,
};
#[cfg(feature = "simulator")]
pub use simulator::{NotDelivered, Outcome, Simulation, SimulationSetup, Situation, Spread, Traffic, Ways};
pub use spread::{
    BodyTooLarge, HELD_MILLIS, MAX_ANNOUNCED, MAX_HELD, MAX_HELD_BYTES, MAX_MISSING, MAX_MISSING_OF_ONE,
    MAX_SEEN, MAX_SHUFFLED, MAX_SPREAD_BYTES, MAX_UNCHECKED, MAX_UNCHECKED_OF_ONE, SUMMARY_PARTS,
    SpreadCounts, SpreadId, SpreadMessage, SpreadOutput, Spreader, ViewSize,
};
pub use sync_times::SyncTimes;

//! Gossip nodes for applications to build on, and how news spreads among them, without sockets or clocks.
//!
#![cfg_attr(any(doc, doctest), doc = include_str!("../README.md"))]
//!
//! # Items by task
//!
//! | to | use |
//! |---|---|
//! | run a node | [`Node`], [`NodeSettings`], [`NodeEffects`], [`Moment`], [`node`] |
//! | handle posts and messages | [`Application`], [`SealedText`], [`Action`] |
//! | broadcast without a node | [`Spreader`], [`SpreadOutput`], [`ViewSize`], [`spread`] |
//! | find the difference between two sets | [`Initiator`], [`Responder`], [`CatchUp`], [`reconcile`] |
//! | copy a log | [`Follower`], [`FollowOutput`], [`Judge`], [`SyncTimes`] |
//! | remember peers | [`Address`], [`peers`] |
//! | limit rates, and retry | [`Budget`], [`Quota`], [`Backoff`] |
//! | simulate a broadcast | [`Simulation`], [`SimulationSetup`], [`simulator`] |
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
pub mod node;
mod peer;
mod peer_file;
mod peer_store;
pub mod peers;
mod quota;
mod reading;
pub mod reconcile;
#[cfg(feature = "simulator")]
pub mod simulator;
pub mod spread;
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
#[cfg(feature = "node")]
#[doc(inline)]
pub use node::{
    Action, ActionCode, Application, Carry, Company, Dial, Moment, Node, NodeCounts, NodeEffects,
    NodeMessage, NodeSettings, PublishError, RecordName, SealedText, SendError,
};
pub use quota::{OverQuota, Quota, QuotaLimits};
#[doc(inline)]
pub use reconcile::{
    Answer, Difference, Initiator, Progress, ReconcileError, ReconcileMessage, ReconcileSalt, Responder,
    ShortId,
};
#[cfg(feature = "simulator")]
#[doc(inline)]
pub use simulator::{Simulation, SimulationSetup};
#[doc(inline)]
pub use spread::{BodyTooLarge, SpreadCounts, SpreadId, SpreadMessage, SpreadOutput, Spreader, ViewSize};
pub use sync_times::SyncTimes;

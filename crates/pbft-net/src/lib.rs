//! Replicates any state machine over TCP, durably and with Byzantine fault tolerance.
//!
#![cfg_attr(any(doc, doctest), doc = include_str!("../README.md"))]

mod builder;
mod bundle;
mod clock;
mod cluster;
mod disk;
mod divergence;
mod driver;
mod error;
mod frame;
mod history;
mod layout;
mod link;
mod machine;
mod nesting;
mod network;
mod node;
mod output_tree;
#[cfg(test)]
mod pins;
mod pool;
mod promises;
mod proof;
mod receipt;
mod request;
mod roster;
mod snapshot;
mod state;
mod status;
mod subscription;
#[cfg(any(test, feature = "testing"))]
pub mod testing;
pub mod wire;
mod writer;

pub use builder::{Builder, Recovery};
pub use bundle::MAX_UPDATE_BYTES;
pub use cluster::{Cluster, Member};
pub use error::{
    BoxError, ClusterError, Error, ProofError, ReceiptError, ReplaceError, Shortfall, StartError, StopReason,
};
pub use machine::{Context, StateMachine};
pub use node::{Certified, Committed, Node};
pub use proof::{Position, Proof, ProofDetails};
pub use receipt::{Receipt, Verified};
pub use roster::Replacement;
pub use status::{Counter, Missing, Problem, Role, Status};
pub use subscription::{AppliedUpdate, Subscription};

pub use jurat_crypto::{Signature, SigningKey, VerifyingKey};
pub use jurat_pbft::{CouncilError, Evidence};

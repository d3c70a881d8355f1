//! A running node of a Jurat network: a member or a follower with its routes, mirrors and witness.
//!
#![cfg_attr(any(doc, doctest), doc = include_str!("../README.md"))]

mod addresses;
mod check;
mod deferred;
mod error;
mod follower;
mod http;
mod invitations;
mod losses;
mod member;
mod mirror;
mod mirror_server;
mod outside_witnesses;
mod problems;
#[cfg(feature = "schema")]
pub mod schema;
mod search;
mod sockets;
mod startup;
mod subjects;
mod witness;

pub use addresses::addresses_of_members;
pub use check::check;
pub use error::RunError;
pub use follower::check_follower;
pub use http::metrics::DROPPED_LOG_LINES;
pub use invitations::CallOff;
use jurat_client::outgoing::Outgoing;
pub use losses::{Loss, losses};
pub use member::run_member;
pub use mirror::{Getter, LogShown, MAX_MIRRORS, Peers as LogPeers, PeersError, Source, SourceError};
pub use mirror_server::{serve_mirrors, sync_mirrors};
pub use problems::{
    Needs, Position, RETRACTION, Safeguards, Upkeep, backup_command, complete_problem, completed,
    free_federation, problem_of_copy_disk, problem_of_disk, problems_of_registry, registration_of,
};
pub use search::{MAX_SEARCH_RESULTS, Search, search};
pub use sockets::Listening;
pub use startup::run_dir;
pub use startup::{Role, Startup};
pub use subjects::{NoProof, prove};
pub use witness::UNDATED_COSIGNATURES;
pub use witness::{follower_witness, witness_named};

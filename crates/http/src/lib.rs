//! The HTTP server of a Jurat node: bounded connections and bodies, problem JSON, and submissions.
//!
#![cfg_attr(any(doc, doctest), doc = include_str!("../README.md"))]

mod answer;
mod attestations;
mod bodies;
mod connection;
mod council;
mod delay;
mod deprecated;
mod open_files;
mod places;
mod problem;
mod reads;
mod refusals;
mod server;
mod startup;
mod submission;
mod submitted_operations;

use std::pin::Pin;

pub use answer::{Answer, certified_by, receipt_response};
pub use attestations::submit_attestations;
pub use bodies::{Bodies, Room, has_media_type};
pub use council::OwnCouncil;
pub use deprecated::{RequestKind, TileTurn, serve_member};
pub use problem::Problem;
pub use refusals::bad_signature;
pub use server::{ClientAddress, serve};
pub use submission::{Destination, HttpStats, Wait, submit_one};

/// Items that only this workspace uses.
#[doc(hidden)]
pub mod internal {
    pub use crate::reads::{IsDownload, Lane, Reads, Seat};
    pub use crate::refusals::{of_denial, of_dropped};
    pub use crate::server::{RequestHook, serve_with};
    pub use crate::startup::Routes;
    pub use crate::submission::NodeDestination;
    pub use crate::submitted_operations::{Submission, SubmittedOperations};
}

/// A future on the heap, which a trait object can return.
pub type BoxFuture<T> = Pin<Box<dyn Future<Output = T> + Send>>;

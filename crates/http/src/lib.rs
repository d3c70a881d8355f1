//! The HTTP server of a Jurat node: bounded connections and bodies, problem JSON, and submissions.
//!
#![cfg_attr(any(doc, doctest), doc = include_str!("../README.md"))]

mod answer;
mod attestations;
mod bodies;
mod connection;
mod council;
mod delay;
pub mod headers;
mod listener;
pub mod metrics;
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
pub use listener::{ListenError, listen};
pub use problem::Problem;
pub use reads::{IsDownload, Lane, Reads, Seat};
pub use refusals::{bad_signature, of_denial, of_dropped};
pub use server::{ClientAddress, RequestHook, serve, serve_with};
pub use startup::Routes;
pub use submission::{Destination, HttpStats, Wait, submit_one};
pub use submitted_operations::{Submission, SubmittedOperations};

/// A future on the heap, which a trait object can return.
pub type BoxFuture<T> = Pin<Box<dyn Future<Output = T> + Send>>;

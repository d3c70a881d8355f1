#![doc = include_str!("../README.md")]

mod answer;
mod attestations;
mod bodies;
mod connection;
mod council;
mod open_files;
mod places;
mod problem;
mod refusals;
mod server;
mod shortcut;
mod submission;

use std::pin::Pin;

pub use answer::{Answer, certified_by, receipt_response};
pub use attestations::submit_attestations;
pub use bodies::{Bodies, Room, has_media_type};
pub use council::OwnCouncil;
pub use problem::Problem;
pub use refusals::bad_signature;
pub use server::{ClientAddress, TileTurn, serve, serve_member};
pub use shortcut::RequestKind;
pub use submission::{Destination, HttpStats, Wait, submit_one};

/// A future on the heap. Unlike that of an `async fn`, its code is compiled in the crate that creates it, so its
/// speed does not depend on the caller's optimisation.
pub type BoxFuture<T> = Pin<Box<dyn Future<Output = T> + Send>>;

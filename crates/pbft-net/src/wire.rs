//! The messages between members, for tests and fuzzers that play a member. Applications need none of this.
//!
//! These types follow the protocol, and may change in any release.

pub use crate::{
    bundle::{Bundle, BundleId, Operation},
    frame::Frame,
    link::PROTOCOL,
    roster::Roster,
    snapshot::{Head, Offer},
};

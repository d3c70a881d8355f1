//! Tests of each rule of the registry with operations that break it. Each gives a typed rejection and changes
//! no byte of the state.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::world;

mod actions;
mod authority;
mod certified;
mod collusion;
mod enrolment;
mod federations;
mod fifth_rules;
mod forecast;
mod fourth_rules;
mod graph;
mod growth;
mod keys;
mod membership;
mod proofs;
mod proposals;
mod recovery;
mod reputation;
mod revocations;
mod second_rules;
mod sequences;
mod snapshots;
mod third_rules;
mod time;
mod trust;
mod witnesses;

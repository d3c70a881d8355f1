//! Replicas alone and in councils, under faults and lies.

#![expect(clippy::unwrap_used, clippy::panic, reason = "a test fails by panicking")]

mod agreement;
mod bad_input;
mod cluster;
mod complaints;
mod conditions;
mod faulty_member;
mod forge;
mod further_seeds;
mod membership;
mod model;
mod model_check;
mod proofs;
mod timeouts;

//! Clusters of real nodes over TCP on this machine.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod crashes;
mod example;
mod harness;
mod liars;
mod mistakes;
mod network;
mod offers;
mod receipts;
mod replacement;
mod rollback;
mod snapshots;

//! Tests with one faulty member. Whatever it sends costs the others little, and has no unwanted effects.

#![expect(clippy::expect_used, clippy::unwrap_used, reason = "a test fails by panicking")]

mod changes;
mod checkpoints;
mod checks;
mod decisions;
mod entries;
mod learners;
mod net;
#[path = "../../../member/tests/support/mod.rs"]
mod support;
mod views;

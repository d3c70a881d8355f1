//! Everything that is kept on disk, under kills, power cuts and damage.

#![expect(clippy::unwrap_used, clippy::panic, reason = "a test fails by panicking")]

mod evidence_dir;
mod faults;
mod journal;
mod log_store;
mod mirror_dir;
mod search;
mod subjects;
mod support;
mod witness_dir;

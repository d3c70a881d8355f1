//! Properties of trees, texts and receipts of any shape.

#![allow(clippy::unwrap_used, clippy::panic, reason = "a failed precondition must fail the test")]

mod council;
mod entries;
#[cfg(feature = "ecdsa")]
mod foreign_logs;
#[cfg(feature = "ml-dsa")]
mod forgeries;
mod fork_evidence;
mod inclusion_batches;
#[cfg(feature = "ml-dsa")]
mod ml_dsa;
mod notes;
mod plain;
mod policies;
mod reader;
mod receipts;
mod refusals;
mod statements;
mod subject_verification;
mod subjects;
mod subtrees;
mod tiled;
mod tree;
mod witness;

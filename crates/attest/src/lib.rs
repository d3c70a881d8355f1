//! Attesting files in a Jurat log, keeping the receipts, and withdrawing statements.
//!
// The first definition of a link wins, so these replace the README's relative paths.
//! [`jurat-verify`]: jurat_verify
//!
#![cfg_attr(any(doc, doctest), doc = include_str!("../README.md"))]
//!
//! ## The API by task
//!
//! | to | start with | which gives |
//! |---|---|---|
//! | name the key and the log | [`Signer`], [`Anchor`], [`Council`] | [`Attester`] |
//! | say what you attest | [`Claim`], [`Photo`] | |
//! | attest a file, a folder or bytes | [`Attester::attest_file`], [`Attester::attest_bytes`] | [`Saved`], [`Attested`], with their [`Warning`]s |
//! | attest thousands of files | [`Batch`], [`Files`], [`Trust`] | [`Event`]s |
//! | withdraw | [`Attester::withdraw`], [`Attester::retract`] | [`Withdrawn`] |
//! | withdraw many files | [`Attester::withdraw_many`], [`Attester::retract_many`], [`Yank`] | [`Submitted`] |
//! | see a withdrawal before it is sent | [`Attester::prepare_withdrawal`], [`Target`] | [`Withdrawal`] |
//! | handle an error | [`Failure`], [`Refusal`] | |

mod attester;
mod batch;
mod changes;
mod claim;
mod council;
mod event;
pub mod keys;
mod manifests;
mod naming;
pub mod nodes;
mod photo;
mod place;
mod readers;
pub mod receipts;
mod revision;
mod secrets;
mod signer;
mod standing;
mod trust;
mod warning;
mod withdrawal;

pub use attester::{Attested, Attester};
pub use batch::{Batch, Files, Pause, Saved};
pub use claim::Claim;
pub use council::Council;
pub use event::{Event, Flaw};
pub use photo::Photo;
pub use signer::Signer;
pub use trust::Trust;
pub use warning::Warning;
pub use withdrawal::{Submitted, Target, Withdrawal, Withdrawn, Yank};

pub use jurat_client::LoggedReceipt;
pub use jurat_crypto::SecretKey;
pub use jurat_verify::{Anchor, Digest, Failure, FederationId, IoError, Memory, Refusal, RefusalKind, Vkey};

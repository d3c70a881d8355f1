//! Attesting files in a Jurat log, keeping the receipts, and withdrawing statements.
//!
// The first definition of a link wins, so these replace the README's relative paths.
//! [`jurat-verify`]: jurat_verify
//!
#![cfg_attr(any(doc, doctest), doc = include_str!("../README.md"))]

mod attester;
mod batch;
mod changes;
mod claim;
mod council;
mod event;
mod manifests;
mod naming;
mod photo;
mod place;
mod readers;
mod revision;
mod secrets;
mod signer;
mod standing;
mod trust;
mod warning;
mod withdrawal;

use jurat_verify::internal::{checksums, evidence::sidecar, manifest};

pub use attester::{Attested, Attester};
pub use batch::{Batch, Files, Pause, Saved};
pub use claim::Claim;
pub use council::Council;
pub use event::{Event, Flaw};
pub use photo::Photo;
pub use signer::Signer;
pub use trust::Trust;
pub use warning::Warning;
pub use withdrawal::{Target, Withdrawal, Withdrawn, Yank};

pub use jurat_client::LoggedReceipt;
pub use jurat_crypto::SecretKey;
pub use jurat_verify::{Anchor, Digest, Failure, FederationId, Memory, Refusal, Vkey};

/// Items for the other commands of the program, which also read keys and write receipts. They may change in any version.
#[doc(hidden)]
pub mod internal {
    pub use crate::{
        council::{checked_log::CheckedLog, checks::fetch_history, first_node_in, nodes_in, with_spares},
        photo::format_of,
        place::named::{add_signatures, check_receipt_place, write_receipt},
        secrets::{PASSPHRASE_VARIABLE, embedded::pieces_of_secrets, holds_key},
        signer::public_key::PublicKey,
        standing::public_files_in,
    };
}

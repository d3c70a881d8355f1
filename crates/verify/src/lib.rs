//! The verdict on a file: its receipts, manifests and packs, and what a Jurat log says about it today.
//!
#![cfg_attr(any(doc, doctest), doc = include_str!("../README.md"))]
//!
//! ## The API by task
//!
//! | to | start with | which gives |
//! |---|---|---|
//! | name the council and the signers | [`Anchor`], [`Verifier`], [`Memory`] | |
//! | reach the log | [`Location`], or a [`Source`] of your own | [`Log`] |
//! | verify a file or a folder | [`Verifier::verify_path`] | [`Verdict`], with its [`Outcome`], [`Statement`] and [`Account`] |
//! | verify many files | [`Verifier::verify_tree`], [`Survey`], [`PinnedLog`] | verdicts, which a [`Tally`] sums up |
//! | make or check a pack | [`Packer`], [`Verifier::verify_pack`] | [`Draft`], [`Pack`] |
//! | list statements | [`Query`], [`Audit`] | [`Found`] |
//! | follow a key or a federation | [`Watch`] | [`Sighting`] |
//! | find a photo from a copy | [`PhotoSearch`] | [`Similar`] |
//! | handle an error | [`Failure`] | |
//!
//! The modules have the parts from which `jurat-attest` and the command are built.
// The examples need the feature `photos`, which includes `online`.
#![cfg(any(not(doctest), feature = "photos"))]

mod failure;
pub mod files;
#[cfg(feature = "pack")]
pub mod pack;
#[cfg(feature = "photos")]
pub mod photos;
pub mod rules;
pub mod source;
#[cfg(test)]
mod tests;
mod verifier;

pub use failure::Failure;
pub use files::matching::survey::{Selection, Survey};
pub use files::pinned_log::PinnedLog;
#[cfg(feature = "pack")]
#[doc(inline)]
pub use pack::{Draft, Pack, PackError, PackEvent, Packer};
#[cfg(feature = "photos")]
#[doc(inline)]
pub use photos::{PhotoSearch, Resemblance, Scanned, Searched, SignedPhoto, Similar};
pub use rules::outcome::{Doubt, Outcome, Question};
pub use rules::pack_scope::PackScope;
pub use rules::{
    account::{Account, Author, Retraction, Size},
    anchor::{Anchor, Memory},
    dated_by::{DatedBy, WitnessDate},
};
pub use rules::{
    statement::{PLAIN_TYPE, Statement},
    verdict::{NotTrusted, Verdict, tally::Tally},
};
#[doc(inline)]
pub use source::log::Log;
#[cfg(feature = "online")]
#[doc(inline)]
pub use source::online::Location;
#[doc(inline)]
pub use source::{
    Source,
    query::{Extent, Found, Listing, Missing, Query, Warning},
    watch::{Audit, KeyChange, Sighting, Watch, Watched},
};
pub use verifier::Verifier;

#[cfg(feature = "online")]
pub use jurat_client::{Refusal, RefusalKind};
pub use jurat_crypto::{Digest, VerifyingKey, Vkey};
pub use jurat_os::files::IoError;
#[cfg(feature = "photos")]
pub use jurat_photo::Comparison;
pub use jurat_trust::FederationId;

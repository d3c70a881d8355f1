//! Files and folders on the disk, and the evidence beside them, for a program that writes such evidence.
//!
//! To verify files, call [`Verifier::verify_path`](crate::Verifier::verify_path) or make a [`Survey`](crate::Survey).

pub mod checksums;
pub(crate) mod evidence;
pub mod folder;
pub(crate) mod left_out;
pub(crate) mod matching;
pub(crate) mod omissions;
pub(crate) mod pinned_log;
mod receipts;
pub(crate) mod targets;

pub use self::evidence::sidecar;
pub use self::{
    evidence::{EnclosingFolder, Evidence, NamedEvidence, parent, privacy::PrivateFiles, read_manifest},
    left_out::LeftOut,
    omissions::{Omissions, Root, clutter},
};

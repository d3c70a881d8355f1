//! The JSON of a Jurat node's HTTP interface, for servers and clients alike.
//!
#![cfg_attr(any(doc, doctest), doc = include_str!("../README.md"))]

pub mod bulletin_json;
mod collusion;
pub mod counts;
pub mod evidence;
mod forecast;
pub mod log_json;
pub mod message_json;
mod photos;
mod records;
mod redactions;
pub mod registry_json;
#[cfg(feature = "schema")]
pub mod schema;
mod sources;
pub mod stamp_json;
mod status;
pub mod status_json;
mod submissions;
mod summary;
pub mod time;
pub mod url;

pub use forecast::BarShown;
pub use photos::{
    MAX_PHOTO_KEYS, MAX_RENDITIONS, PHOTO_PAGE_ROWS, PhotoFile, PhotoKind, PhotoList, PhotoSigner,
    PhotoSigners, PhotoStatement,
};
pub use records::{Growth, NewestRecords, RecordPosition, SizeSeries, Stretch};
pub use redactions::{RedactedEntry, RedactionList};
pub use sources::{HostJson, ProgressJson, UploadTermsJson};
pub use status::{RecoveryStatus, RehearsalShown, RejoinShown, Trouble, Urgency};
pub use submissions::{SubmittedChange, SubmittedOperation, SubmittedRecords};
pub use summary::{Allowance, MemberSummary, WaitingVote};

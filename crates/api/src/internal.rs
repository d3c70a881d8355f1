//! Types for the other crates of this workspace. Their JSON is stable, but their Rust names may change.

mod collusion;
pub mod counts;
mod forecast;
mod photos;
mod records;
mod redactions;
mod sources;
mod standings;
mod status;
mod submissions;
mod summary;

pub use collusion::WholeCollusionReport;
pub use forecast::{BarShown, WithBars};
pub use photos::{
    MAX_PHOTO_KEYS, MAX_RENDITIONS, PHOTO_PAGE_ROWS, PhotoFile, PhotoKind, PhotoList, PhotoSigner,
    PhotoSigners, PhotoStatement,
};
pub use records::{Growth, NewestRecords, RecordPosition, SizeSeries, Stretch};
pub use redactions::{RedactedEntry, RedactionList, SearchAnswer};
pub use sources::{HostJson, ProgressJson, SourceTermsJson, UploadTermsJson, WrittenJson};
pub use standings::{LastEntry, SubjectAnswer};
pub use status::{NodeStatus, RecoveryStatus, RehearsalShown, RejoinShown, Trouble, Urgency};
pub use submissions::{SubmittedChange, SubmittedOperation, SubmittedRecords};
pub use summary::{Allowance, MemberSummary, WaitingVote};

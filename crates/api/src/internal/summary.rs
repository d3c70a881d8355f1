//! The parts of the registry's summary that only a running member knows.

use jurat_trust::internal::WriterPolicy;
use serde::{Deserialize, Serialize};

use crate::registry_json::Summary;

/// The registry as a whole, as a member reports it.
#[derive(Debug, Serialize)]
pub struct MemberSummary {
    /// The part that follows from the log.
    #[serde(flatten)]
    pub summary: Summary,
    pub members_without_vote: Vec<String>,
    pub votes_of_former_members: usize,
    pub writers: WriterPolicy,
    pub allowances: Vec<Allowance>,
}

/// One daily allowance.
#[derive(Debug, Serialize, Deserialize)]
pub struct Allowance {
    /// The holder; `None` for the strangers.
    pub federation: Option<String>,
    pub bytes: u64,
    pub used: u64,
}

//! The parts of the registry's summary that only a running member knows.

use jurat_trust::{Voucher, WriterPolicy};
use serde::{Deserialize, Serialize};

use crate::registry_json::Summary;

/// The registry as a whole, as a member reports it.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct MemberSummary {
    /// The part that follows from the log.
    #[serde(flatten)]
    pub summary: Summary,
    /// Link keys, as vkeys, of the members that have no vote in the registry; none from version 5 of the rules on.
    pub members_without_vote: Vec<String>,
    /// Number of votes that former members hold; 0 from version 4 of the rules on.
    pub votes_of_former_members: usize,
    /// Recent proposals for the council that another member supports, and that wait for this member's vote.
    pub waiting_votes: Vec<WaitingVote>,
    /// The terms for writers.
    pub writers: WriterPolicy,
    /// Today's allowances; none in an open log.
    pub allowances: Vec<Allowance>,
    /// The federations that have a seat, and the active ones that the council admitted, by id.
    pub known_federations: Vec<Voucher>,
}

/// A proposal that waits for a member's vote.
#[derive(Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct WaitingVote {
    /// The proposal's id, hex.
    pub proposal: String,
    /// The federation that made it.
    pub proposer: String,
    /// The kind of action proposed.
    pub action: String,
    /// Last moment at which it can be decided.
    pub expires_at: String,
}

/// One daily allowance.
#[derive(Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Allowance {
    /// The holder; null for the strangers.
    pub federation: Option<String>,
    /// Size of the allowance, in bytes.
    pub bytes: u64,
    /// Bytes logged today, or waiting.
    pub used: u64,
}

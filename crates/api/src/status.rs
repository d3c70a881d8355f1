//! The problems and recoveries in a node's status.

use serde::{Deserialize, Serialize};

use crate::status_json::MemberStatus;

/// One of a node's problems.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Trouble {
    /// The part that it concerns, as `jurat doctor` names it.
    pub check: String,
    /// `wrong` if the node doesn't do its work, `warning` if it does but needs a person, and otherwise `note`.
    pub level: Urgency,
    /// The problem, in words.
    pub found: String,
    /// The recommended action.
    pub advice: String,
}

/// The urgency of a problem.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
pub enum Urgency {
    /// Nobody has to act.
    Note,
    /// The node works, but a person has to act.
    Warning,
    /// The node doesn't do its work, or must not be trusted.
    Wrong,
}

impl Urgency {
    /// Creates a problem of this urgency.
    pub fn of(self, check: &str, found: impl Into<String>, advice: impl Into<String>) -> Trouble {
        Trouble { check: check.into(), level: self, found: found.into(), advice: advice.into() }
    }
}

impl Trouble {
    /// Returns true if somebody has to act.
    #[must_use]
    pub fn needs_person(&self) -> bool {
        self.level != Urgency::Note
    }
}

/// The state of recoveries in a council.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct RecoveryStatus {
    /// Connected members that can't vote until they have rejoined or caught up, if there are any.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub without_vote: Vec<String>,
    /// Connected members with a vote that have stopped cosigning, if there are any.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub not_cosigning: Vec<String>,
    /// The stand-ins that this node has accepted in this epoch, if it has survived a disaster.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub stand_ins: Vec<String>,
    /// Only while the node catches up: `entries`, and then `dates` while its receipts may prove later times than
    /// those of other members.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub copying: Option<String>,
    /// The rejoins of the last 30 days, if there were any.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rejoins: Vec<RejoinShown>,
    /// The three newcomers that a solo log waits for, while it [grows](growing.md).
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub invited: Vec<MemberStatus>,
    /// Members that report an older epoch than this node's, or haven't reported one since this node's start, if there are
    /// any. The keys of that epoch may still deceive them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub in_older_epoch: Vec<String>,
    /// The newest epoch that this node knows of, only while it lacks batches of an earlier one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub newest_epoch: Option<u64>,
    /// True if too few present members have confirmed the next missing batch of an earlier epoch for some seconds. Otherwise absent.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub lacks_confirmation: bool,
    /// True if the council has changed since this node's history, and its operator should give it the newest one. Otherwise
    /// absent.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub needs_history: bool,
    /// Only while the node downloads the rest of an ended epoch from one neighbour, to check it as a whole.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rehearsal: Option<RehearsalShown>,
    /// True if retired keys have deceived this node, so that it can't catch up without a rejoin. Otherwise absent.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub deceived: bool,
}

/// The progress of a download that a node checks as a whole.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct RehearsalShown {
    /// The name of the node that sends the batches.
    pub source: String,
    /// Number of batches that have arrived.
    pub downloaded: u64,
    /// Number of batches that the node lacks of the epoch.
    pub batches: u64,
}

/// A member's return with a new voting key.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct RejoinShown {
    /// The member's name.
    pub member: String,
    /// The epoch that began with the rejoin.
    pub epoch: u64,
    /// Time of the rejoin, in RFC 3339.
    pub time: String,
    /// True if the member's operator declared a disaster.
    pub disaster: bool,
}

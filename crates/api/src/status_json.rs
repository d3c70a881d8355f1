//! A node's status, as JSON.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::{RecoveryStatus, Trouble};

/// The answer to `GET /status`, and the output of `jurat status --json`.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Status {
    /// The node's name.
    pub name: String,
    /// Origin of the node's log.
    pub origin: String,
    /// Id of the log's network, as 64 hex digits. A follower that uses a policy has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub network: Option<String>,
    /// One of `member` of a council, `solo`, `newcomer` that is not a member yet, `former member`, or `follower` of
    /// a log that others run. For a follower, fields that only members have are 0 or empty.
    pub role: String,
    /// Number of entries in the log.
    pub log_size: u64,
    /// The log's root, as 64 hex digits.
    pub root: String,
    /// Number of entries covered by a checkpoint that a quorum cosigned.
    pub certified_size: u64,
    /// The epoch of the council, counted from 0.
    pub epoch: u64,
    /// The consensus view.
    pub view: u64,
    /// True if the node waits for this view to begin.
    pub changing_view: bool,
    /// True if only this node waits for that view, and a quorum continues without its vote.
    #[serde(default)]
    pub left_out: bool,
    /// The last executed sequence; batches are counted from 1.
    pub sequence: u64,
    /// The last stable checkpoint of consensus, which is its low watermark.
    pub stable_sequence: u64,
    /// The high watermark. Members don't vote on higher sequence numbers before the next stable checkpoint.
    pub high_watermark: u64,
    /// The member that proposes batches in this view; empty at a former member.
    pub primary: String,
    /// True if enough members with a vote are connected to this node to order entries; false at a newcomer.
    pub has_quorum: bool,
    /// Number of members that form a quorum, including this node if it is one.
    pub quorum: usize,
    /// Number of entries that wait here to be ordered, without private commitments.
    pub waiting_entries: usize,
    /// While there is no quorum or entries are waiting: the members that are not connected, have no vote, or have been
    /// silent for more than 2 s.
    pub waiting_for: Vec<String>,
    /// Number of view changes that this node started since its own start.
    pub view_changes: u64,
    /// Reason for the last view change that this node started: `NoProgress`, `Starvation`, `Joined` or
    /// `NewViewTimeout`.
    pub last_view_change: Option<String>,
    /// Only while the machine's clock is far behind the last batch, or differs from those of other members: an
    /// explanation in words.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clock: Option<String>,
    /// Alarms that need the operator's attention: evidence that a log has forked, or that a member
    /// equivocated. Normally empty.
    #[serde(default)]
    pub alarms: Vec<String>,
    /// Progress of following a log; absent unless the node is a follower.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub following: Option<FollowingStatus>,
    /// Progress of publishing the log; absent unless the node publishes it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub publishing: Option<PublishingStatus>,
    /// All members, this one included.
    pub members: Vec<MemberStatus>,
    /// The node that joins the council as soon as it has caught up, if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub learner: Option<MemberStatus>,
    /// Number of seconds since the node started.
    pub uptime: u64,
    /// Version of the binary, with its commit if known, as in `0.1.0+184cb84a12d3`.
    pub version: String,
    /// Versions of the protocol that the node speaks with other members; absent on a follower.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub protocol: Option<ProtocolStatus>,
    /// The newest version of the registry's rules that it knows, at least 1; a follower has no registry.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub registry_rules: Option<u8>,
    /// The state of recoveries.
    #[serde(flatten)]
    pub recovery: RecoveryStatus,
    /// Everything that the node's operator should know or do.
    #[serde(default)]
    pub problems: Vec<Trouble>,
}

impl Status {
    /// Describes the members whose genesis differs from this node's, if there are any.
    #[must_use]
    pub fn other_networks(&self) -> Option<String> {
        let mut others = BTreeMap::<&str, Vec<&str>>::new();
        for member in &self.members {
            if let Some(network) = &member.other_network {
                others.entry(network).or_default().push(&member.name);
            }
        }
        let others = others.into_iter().map(|(network, names)| format!("{} to {network}", names.join(", ")));
        let others: Vec<String> = others.collect();
        let own = self.network.as_deref().filter(|_| !others.is_empty())?;
        Some(format!("this node belongs to network {own}, and {}", others.join(", ")))
    }
}

/// The versions of the protocol between members that a program speaks: all from the oldest to the newest.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct ProtocolStatus {
    /// The oldest version.
    pub oldest: u16,
    /// The newest version.
    pub newest: u16,
}

/// Progress of following a log.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct FollowingStatus {
    /// Number of entries that a source has but not this node; null before any source has answered.
    pub lag: Option<u64>,
    /// Time at which a source was last found to have the same log, in RFC 3339.
    pub last_success: Option<String>,
    /// The log's sources, to which submissions are passed on, too.
    pub sources: Vec<SourceShown>,
}

/// A source of a mirrored log.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct SourceShown {
    /// The URL or path.
    pub source: String,
    /// Size of the log at this source, when it was last asked.
    pub log_size: Option<u64>,
    /// The time of its checkpoint, according to the signers, in RFC 3339; a source may have stopped long ago.
    #[serde(default)]
    pub as_of: Option<String>,
    /// Last time at which the source was in step with the copy, in RFC 3339.
    pub last_success: Option<String>,
    /// The last error since then.
    pub last_error: Option<String>,
    /// Number of consecutive failed rounds.
    pub failures: u32,
    /// True if the source has shown another history. It is not asked any more.
    pub forked: bool,
}

/// Progress of publishing the log.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct PublishingStatus {
    /// The directory or URL where the log is published.
    pub to: String,
    /// Number of published entries; null before this node has checked.
    pub log_size: Option<u64>,
    /// Time at which the log was last published, in RFC 3339.
    pub last_success: Option<String>,
    /// The last error since then.
    pub last_error: Option<String>,
    /// Number of consecutive failed attempts.
    pub failures: u32,
}

/// The status of a member, as seen by this node.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct MemberStatus {
    /// The member's name.
    pub name: String,
    /// True if there is a link to the member, and for the node itself.
    pub connected: bool,
    /// The number of sequences by which it is behind this node or f + 1 members, according to its last report; null
    /// if there was none.
    pub lag: Option<u64>,
    /// Milliseconds since its last complete message; 0 below one second and for the node itself, and null if there
    /// was none since the start.
    pub silence: Option<u64>,
    /// Version of its binary; null if there was no link since the start, or if it didn't report one.
    #[serde(default)]
    pub version: Option<String>,
    /// Version of the protocol on the present or last link; null if there was none.
    #[serde(default)]
    pub protocol: Option<u16>,
    /// Only if the two versions are incompatible: why, and which one to upgrade.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub incompatible: Option<String>,
    /// Id of the member's network, if it differs from this node's, as 64 hex digits.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub other_network: Option<String>,
    /// The newest version of the registry's rules that it supports, at least 1; null if it did not say.
    #[serde(default)]
    pub registry_rules: Option<u8>,
}

//! The node's own status.

use std::collections::BTreeMap;

use jurat_member::{
    ClockTrouble, Core, Counters, Incompatible, Ledger, MemberName, ProtocolVersion, Standing,
    internal::Absence,
};
use jurat_pbft::Refusal;
use jurat_trust::RulesVersion;
use serde::{Deserialize, Serialize};

use super::{
    link::{Greeting, Known},
    version,
};

/// The answer to `GET /status`, and the output of `jurat status --json`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Status {
    /// The node's name.
    pub name: String,
    /// Origin of the node's log.
    pub origin: String,
    /// Id of its network, in hex. A follower that uses a policy has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub network: Option<String>,
    /// Role of the node: `member` of a council, `solo`, `newcomer` that is not a member yet, `former member`,
    /// or `follower` of a log that others run.
    pub role: String,
    /// Number of entries in the log.
    pub log_size: u64,
    /// The log's root, in hex.
    pub root: String,
    /// Number of entries covered by a checkpoint that a quorum cosigned.
    pub certified_size: u64,
    /// The present epoch of the council.
    pub epoch: u64,
    /// The consensus view.
    pub view: u64,
    /// True if the node waits for this view to begin.
    pub changing_view: bool,
    /// True if only this node waits for that view, and a quorum continues without its vote.
    #[serde(default)]
    pub left_out: bool,
    /// The last executed sequence number.
    pub sequence: u64,
    /// Sequence number of the last stable checkpoint, which is the low watermark of consensus.
    pub stable_sequence: u64,
    /// The high watermark. Members don't vote on higher sequence numbers before the next stable checkpoint.
    pub high_watermark: u64,
    /// The member that proposes batches in this view.
    pub primary: String,
    /// True if enough members are connected to order entries.
    pub has_quorum: bool,
    /// Number of members that form a quorum, this one included.
    pub quorum: usize,
    /// Number of entries that wait to be ordered.
    pub waiting_entries: usize,
    /// Members that delay the order: those not connected, or silent for long, while there is no quorum or
    /// entries wait.
    pub waiting_for: Vec<String>,
    /// Number of view changes that this node started since its own start.
    pub view_changes: u64,
    /// Reason for the last view change that this node started.
    pub last_view_change: Option<String>,
    /// Description of a problem with the machine's clock, if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clock: Option<String>,
    /// Alarms that need the operator's attention: evidence that a log has forked, or that a member
    /// contradicted itself. Normally empty.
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
    /// The program's version.
    pub version: String,
    /// Versions of the protocol that the node speaks with other members; absent on a follower.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub protocol: Option<ProtocolStatus>,
    /// The newest version of the registry's rules that it knows; a follower has no registry.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub registry_rules: Option<u8>,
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

/// Advice for members of one council that have different genesis files.
pub const OTHER_NETWORK_ADVICE: &str = "their genesis files differ: compare the words that 'jurat council show DIR' \
    prints. Whoever has the wrong genesis stops the node, runs 'jurat council accept' with the right one, and starts it";

/// The versions of the protocol between members that a program speaks: all from the oldest to the newest.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct ProtocolStatus {
    /// The oldest version.
    pub oldest: u16,
    /// The newest version.
    pub newest: u16,
}

impl ProtocolStatus {
    const OWN: Self =
        Self { oldest: ProtocolVersion::OLDEST.number(), newest: ProtocolVersion::NEWEST.number() };
}

/// Progress of following a log.
#[derive(Debug, Clone, Serialize, Deserialize)]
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
pub struct SourceShown {
    /// The URL or path.
    pub source: String,
    /// Size of the log at this source.
    pub log_size: Option<u64>,
    /// Time of the source's checkpoint, as stated by its signers.
    #[serde(default)]
    pub as_of: Option<String>,
    /// Last time at which the source was in step with the copy.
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
pub struct MemberStatus {
    /// The member's name.
    pub name: String,
    /// True if there is a link to the member, and for the node itself.
    pub connected: bool,
    /// Number of sequence numbers by which it is behind this node or f + 1 members; null if it never reported.
    pub lag: Option<u64>,
    /// Milliseconds since its last frame; null if there was none since the start, 0 for the node itself.
    pub silence: Option<u64>,
    /// Version of its program; null if there was no link since the start, or if it didn't report one.
    #[serde(default)]
    pub version: Option<String>,
    /// Version of the protocol on the present or last link; null if there was none.
    #[serde(default)]
    pub protocol: Option<u16>,
    /// Reason for which the two nodes can't communicate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub incompatible: Option<String>,
    /// Id of the member's network, if it differs from this node's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub other_network: Option<String>,
    /// The newest version of the registry's rules that its program knows; null if it did not say.
    #[serde(default)]
    pub registry_rules: Option<u8>,
}

impl MemberStatus {
    /// Creates a member's status from its link. The caller fills in the fields about consensus.
    fn of_peer(name: String, greeting: Option<Greeting>) -> Self {
        let mut member = Self {
            name,
            connected: false,
            lag: None,
            silence: None,
            version: None,
            protocol: None,
            incompatible: None,
            other_network: None,
            registry_rules: None,
        };
        if let Some(Greeting { program, registry_rules, agreed }) = greeting {
            (member.version, member.registry_rules) = (program, registry_rules);
            match agreed {
                Ok(protocol) => member.protocol = Some(protocol.number()),
                Err(reason) => {
                    member.incompatible = Some(reason.to_string());
                    if let Incompatible::OtherNetwork { theirs, .. } = reason {
                        member.other_network = Some(theirs.to_string());
                    }
                }
            }
        }
        member
    }

    /// Creates the status of this node.
    fn own(name: String) -> Self {
        let greeting = Greeting {
            program: Some(version().into()),
            registry_rules: Some(RulesVersion::LATEST.number()),
            agreed: Ok(ProtocolVersion::NEWEST),
        };
        Self { connected: true, silence: Some(0), ..Self::of_peer(name, Some(greeting)) }
    }
}

/// Silence in milliseconds after which a member is considered down. Members compare clocks twice a second.
const LONG_SILENCE: u64 = 2_000;

/// Data for metrics in addition to [`Status`].
#[derive(Debug, Clone)]
pub struct Detail {
    /// The node's status.
    pub status: Status,
    pub(crate) standing: Standing,
    pub(crate) absence: Option<Absence>,
    /// A problem with the machine's clock.
    pub clock: Option<ClockTrouble>,
    /// True if there is room for more waiting entries.
    pub accepts_entries: bool,
    /// Size of the entries that wait to be ordered, in bytes.
    pub waiting_bytes: usize,
    /// True if entries have waited for longer than the primary may take.
    pub is_complaining: bool,
    /// Number of views about whose primary this node has complained.
    pub complaints: u64,
    /// The core's counters.
    pub counters: Counters,
    /// Number of consensus messages that were ignored, by reason.
    pub refused: Vec<(Refusal, u64)>,
}

impl Detail {
    pub(crate) fn of<L: Ledger>(core: &Core<L>, own_name: &MemberName, peers: &Known, uptime: u64) -> Self {
        let standing = core.standing();
        let (view, replica, history) = (core.view(), core.replica(), core.history());
        let name = |id| history.seat(id).map_or_else(String::new, |seat| seat.member.name.to_string());
        // The replica of a member that rejoins has no id.
        let own = peers.own_id().unwrap_or(replica.id());
        let executed = |id| {
            let known = replica.status_of(id).map(|status| status.executed.0);
            if id == own { Some(replica.executed().0) } else { known }
        };
        // The replica of a removed node stays in its last epoch, so use the history.
        let council = if standing == Standing::Former { history.council() } else { replica.council() };
        let ids: Vec<_> = council.members().collect();
        let role = match standing {
            Standing::Member if ids.len() == 1 => "solo",
            Standing::Member => "member",
            Standing::Newcomer => "newcomer",
            Standing::Former => "former member",
        };
        let furthest = replica.reached().0;
        let members: Vec<MemberStatus> = ids
            .iter()
            .map(|id| {
                let lag = executed(*id).map(|executed| furthest.saturating_sub(executed));
                if *id == own {
                    return MemberStatus { lag, ..MemberStatus::own(name(*id)) };
                }
                let (connected, silence) = (replica.is_connected(*id), core.silence(*id));
                MemberStatus {
                    connected,
                    lag,
                    silence,
                    ..MemberStatus::of_peer(name(*id), peers.greeting(*id))
                }
            })
            .collect();
        let has_quorum = match standing {
            Standing::Former => members.iter().filter(|member| member.connected).count() >= council.quorum(),
            _ => view.has_quorum,
        };
        let waits = standing == Standing::Member && (!view.has_quorum || view.waiting_entries > 0);
        let absent = |member: &&MemberStatus| {
            !member.connected || member.silence.is_none_or(|silence| silence > LONG_SILENCE)
        };
        let waiting_for = members.iter().filter(|_| waits).filter(absent).map(|member| member.name.clone());
        // The statuses of silent members may be outdated. This node is one of `members`, but has no vote.
        let left_out = replica.is_left_out()
            && members.iter().filter(|member| !absent(member)).count() > council.quorum();
        let (view_changes, reason) = replica.view_changes();
        let clock = core.clock_trouble();
        let status = Status {
            name: own_name.to_string(),
            origin: core.genesis().origin().to_string(),
            network: Some(core.genesis().network().to_string()),
            role: role.into(),
            log_size: view.head.0.value(),
            root: view.head.1.to_string(),
            certified_size: view.certified.value(),
            epoch: council.epoch().0,
            view: replica.view().0,
            changing_view: replica.is_changing_view(),
            left_out,
            sequence: replica.executed().0,
            stable_sequence: replica.stable().0,
            high_watermark: replica.stable().0 + core.limits().consensus.window_of(replica.council()),
            // A former member does not learn the views of later epochs.
            primary: if standing == Standing::Former { String::new() } else { name(replica.primary()) },
            has_quorum,
            quorum: council.quorum(),
            waiting_entries: view.waiting_entries,
            waiting_for: waiting_for.collect(),
            view_changes,
            last_view_change: reason.map(|reason| format!("{reason:?}")),
            clock: clock.map(|trouble| trouble.to_string()),
            // Request handlers add further alarms.
            alarms: core.absence().iter().map(ToString::to_string).collect(),
            following: None,
            publishing: None,
            members,
            learner: core.learner().map(|learner| MemberStatus {
                connected: replica.is_connected(learner.id),
                lag: core.lag_of(learner.id),
                silence: core.silence(learner.id),
                ..MemberStatus::of_peer(learner.node.name.to_string(), peers.greeting(learner.id))
            }),
            uptime,
            version: version().into(),
            protocol: Some(ProtocolStatus::OWN),
            registry_rules: Some(RulesVersion::LATEST.number()),
        };
        Self {
            status,
            standing,
            absence: core.absence(),
            clock,
            accepts_entries: view.accepts_entries,
            waiting_bytes: view.waiting_bytes,
            is_complaining: replica.is_complaining(),
            complaints: replica.complaints(),
            counters: *core.counters(),
            refused: replica.refused().iter().map(|(refusal, count)| (*refusal, *count)).collect(),
        }
    }

    /// Describes why an entry was not ordered in time although there is a quorum.
    pub(crate) fn why_late(&self) -> String {
        let clock = self.status.clock.iter().map(|trouble| format!("; {trouble}"));
        let view = if self.status.changing_view { ", and is replacing its primary" } else { "" };
        format!("the council has not ordered it in time{view}{}", clock.collect::<String>())
    }

    /// Describes why this node orders nothing if it is not a member.
    pub(crate) fn no_member(&self) -> Option<String> {
        let epoch = self.status.epoch;
        match self.standing {
            Standing::Member => None,
            _ if let Some(absence) = &self.absence => Some(format!("{absence}. Submit to another member")),
            Standing::Newcomer => Some(format!(
                "this node is not a member of the council yet; it knows the council up to epoch {epoch}. Submit to a member"
            )),
            Standing::Former => Some(format!(
                "this node was removed from the council before epoch {epoch}; it only serves what it has. Submit to a member"
            )),
        }
    }

    /// Describes which members are missing for a quorum, or why this node does not count.
    pub fn lacking_quorum(&self) -> Option<String> {
        let status = &self.status;
        if let Some(reason) = self.no_member() {
            return Some(reason);
        }
        if status.has_quorum {
            return None;
        }
        let connected = status.members.iter().filter(|member| member.connected).count();
        let missing: Vec<&str> = status
            .members
            .iter()
            .filter(|member| !member.connected)
            .map(|member| member.name.as_str())
            .collect();
        Some(format!(
            "the council has no quorum: {connected} of {} members are connected to this node, {} are needed; waiting for {}",
            status.members.len(),
            status.quorum,
            missing.join(", ")
        ))
    }
}

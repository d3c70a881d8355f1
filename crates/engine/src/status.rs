//! The node's own status.

use jurat_api::{
    RecoveryStatus, RehearsalShown,
    status_json::{MemberStatus, ProtocolStatus, Status},
};
use jurat_council::MemberName;
use jurat_member::{
    Absence, ClockProblem, Core, Counters, Incompatible, Learner, Ledger, MembershipState, ProtocolVersion,
    RehearsalProgress,
};
use jurat_pbft::{Refusal, ReplicaId};
use jurat_trust::RulesVersion;

use super::{
    link::{Greeting, Known},
    version,
};

/// Advice for members of one council that have different genesis files.
pub const OTHER_NETWORK_ADVICE: &str = "their genesis files differ: compare the words that 'jurat council show DIR' \
    prints. Whoever has the wrong genesis stops the node, runs 'jurat council accept' with the right one, and starts it";

/// Silence in milliseconds after which a member is considered down. Members compare clocks twice a second.
const LONG_SILENCE: u64 = 2_000;

/// Hides a silence of less than a second, which would show whose frame came first with a private commitment.
const fn public_silence(millis: u64) -> u64 {
    if millis < 1_000 { 0 } else { millis }
}

/// Data for metrics in addition to [`Status`].
#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts, each reported on its own")]
pub struct Detail {
    /// The node's status.
    pub status: Status,
    /// Number of gaps between stored checkpoints that were given up for lack of room.
    pub dropped_date_gaps: u64,
    pub(crate) is_copying: bool,
    /// The sequence that the node has to reach, as far as it knows; `None` while it is [current](Core::is_current).
    pub(crate) goal: Option<u64>,
    /// True if a known step or an honest member's report shows that the node lacks batches.
    pub is_surely_behind: bool,
    pub(crate) standing: MembershipState,
    pub(crate) absence: Option<Absence>,
    /// A problem with the machine's clock.
    pub clock: Option<ClockProblem>,
    /// True if this node is a member, and small requests find room in time.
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
        let standing = core.membership();
        let (view, replica, history) = (core.view(), core.replica(), core.history());
        // A link names no member.
        let name = |id: ReplicaId| {
            core.known_seat(id).map_or_else(|| format!("#{}", id.0), |seat| seat.member.name.to_string())
        };
        // The replica of a member that rejoins has no id.
        let own = peers.own_id().unwrap_or(replica.id());
        let executed = |id| {
            let known = replica.status_of(id).map(|status| status.executed.0);
            if id == own { Some(replica.executed().0) } else { known }
        };
        // The replica of a removed node stays in its last epoch, so use the history.
        let council = if standing == MembershipState::Former { history.council() } else { replica.council() };
        let epoch = council.epoch();
        let role = match standing {
            MembershipState::Member if council.size() == 1 => "solo",
            MembershipState::Member => "member",
            MembershipState::Newcomer => "newcomer",
            MembershipState::Former => "former member",
        };
        // A node that is stuck in an ended epoch waits for the present members, and not for those of that epoch.
        let is_stuck = core.lacks_confirmation();
        // So does a member that finds no quorum of that epoch, while the present members confirm its batches.
        let needs_present = is_stuck
            || (standing == MembershipState::Member && !view.has_quorum && replica.needs_confirmations());
        let council = if needs_present { replica.newest_council() } else { council };
        let ids: Vec<_> = council.members().collect();
        let furthest = replica.reached().max(replica.newest_council().base()).0;
        let members: Vec<MemberStatus> = ids
            .iter()
            .map(|id| {
                let lag = executed(*id).map(|executed| furthest.saturating_sub(executed));
                if *id == own {
                    return MemberStatus { lag, ..own_status(name(*id)) };
                }
                let (connected, silence) = (replica.is_connected(*id), core.silence(*id).map(public_silence));
                MemberStatus { connected, lag, silence, ..peer_status(name(*id), peers.greeting(*id)) }
            })
            .collect();
        let learner_status = |learner: Learner| MemberStatus {
            connected: replica.is_connected(learner.id),
            lag: core.lag_of(learner.id),
            silence: core.silence(learner.id),
            ..peer_status(learner.node.name.to_string(), peers.greeting(learner.id))
        };
        let invited = Some(core.learners()).filter(|learners| learners.len() > 1).unwrap_or_default();
        let invited = invited.into_iter().map(learner_status).collect();
        let rehearsal = core.rehearsal().map(|RehearsalProgress { source, downloaded, batches }| {
            RehearsalShown { source: name(source), downloaded, batches }
        });
        let recovery = RecoveryStatus { invited, rehearsal, ..recovery_status(core, &ids, own) };
        let votes =
            |member: &&MemberStatus| member.connected && !recovery.without_vote.contains(&member.name);
        let has_quorum = if standing == MembershipState::Former
            || (standing == MembershipState::Member && needs_present)
        {
            members.iter().filter(votes).count() >= council.quorum()
        } else {
            view.has_quorum
        };
        let (waiting_entries, waiting_bytes) = core.waiting_in_public();
        let waits = standing == MembershipState::Member && (!has_quorum || is_stuck || waiting_entries > 0);
        let absent = |member: &&MemberStatus| {
            !votes(member) || member.silence.is_none_or(|silence| silence > LONG_SILENCE)
        };
        let waiting_for = members.iter().filter(|_| waits).filter(absent).map(|member| member.name.clone());
        // The statuses of silent members may be outdated. This node is one of `members`, but has no vote.
        let left_out = replica.is_left_out()
            && members.iter().filter(|member| !absent(member)).count() > council.quorum();
        let (view_changes, reason) = replica.view_changes();
        let clock = core.clock_problem();
        let status = Status {
            name: own_name.to_string(),
            origin: core.genesis().origin().to_string(),
            network: Some(core.genesis().network().to_string()),
            role: role.into(),
            log_size: view.head.0.value(),
            root: view.head.1.to_string(),
            certified_size: view.certified.min(core.ledger().certified()).value(),
            epoch: epoch.0,
            view: replica.view().0,
            changing_view: replica.is_changing_view(),
            left_out,
            sequence: replica.executed().0,
            stable_sequence: replica.stable().0,
            high_watermark: replica.stable().0 + core.limits().consensus.window_of(replica.council()),
            // A former member does not learn the views of later epochs.
            primary: if standing == MembershipState::Former {
                String::new()
            } else {
                name(replica.primary())
            },
            has_quorum,
            quorum: council.quorum(),
            waiting_entries,
            waiting_for: waiting_for.collect(),
            view_changes,
            last_view_change: reason.map(|reason| format!("{reason:?}")),
            clock: clock.map(|trouble| trouble.to_string()),
            // Request handlers add further alarms.
            alarms: core.absence().iter().map(ToString::to_string).collect(),
            following: None,
            publishing: None,
            members,
            learner: core.learner().map(learner_status),
            uptime,
            version: version().into(),
            protocol: Some(ProtocolStatus {
                oldest: ProtocolVersion::OLDEST.number(),
                newest: ProtocolVersion::NEWEST.number(),
            }),
            registry_rules: Some(RulesVersion::LATEST.number()),
            recovery,
            problems: Vec::new(),
        };
        Self {
            status,
            dropped_date_gaps: core.dropped_date_gaps(),
            is_copying: core.is_copying(),
            goal: core.goal().map(|goal| goal.0),
            is_surely_behind: core.is_surely_behind(),
            standing,
            absence: core.absence(),
            clock,
            accepts_entries: standing == MembershipState::Member,
            waiting_bytes,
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
            MembershipState::Member => None,
            _ if let Some(absence) = &self.absence => Some(format!("{absence}. Submit to another member")),
            MembershipState::Newcomer => Some(format!(
                "this node is not a member of the council yet; it knows the council up to epoch {epoch}. Submit to a member"
            )),
            MembershipState::Former => Some(format!(
                "this node was removed from the council before epoch {epoch}; it only serves what it has. Submit to a member"
            )),
        }
    }

    /// Returns true if this node was removed. It may learn that without the batch that would extend its history.
    #[must_use]
    pub const fn is_former_member(&self) -> bool {
        matches!(self.standing, MembershipState::Former)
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
        let missing = status.members.iter().filter(|member| !member.connected);
        let voteless = self.status.recovery.without_vote.iter().map(|name| format!("{name} (no vote yet)"));
        let missing: Vec<String> = missing.map(|member| member.name.clone()).chain(voteless).collect();
        let connected = status.members.len() - missing.len();
        Some(format!(
            "the council has no quorum: {connected} of {} members are connected to this node, {} are needed; waiting for {}",
            status.members.len(),
            status.quorum,
            missing.join(", ")
        ))
    }
}

/// Describes the recoveries among these members. The driver adds the rejoins, whose times are on the disk.
fn recovery_status<L: Ledger>(core: &Core<L>, members: &[ReplicaId], own: ReplicaId) -> RecoveryStatus {
    let name = |id: &ReplicaId| Some(core.known_seat(*id)?.member.name.to_string());
    let lacks_vote = |id: ReplicaId| {
        if id == own {
            core.replica().is_following()
        } else {
            core.replica().is_connected(id) && !core.has_vote(id)
        }
    };
    let copying =
        if core.is_copying() { Some("entries") } else { core.is_copying_dates().then_some("dates") };
    RecoveryStatus {
        without_vote: members.iter().filter(|id| lacks_vote(**id)).filter_map(name).collect(),
        stand_ins: core
            .accepted_roster()
            .into_iter()
            .flat_map(|roster| &roster.stand_ins)
            .filter_map(name)
            .collect(),
        copying: copying.map(Into::into),
        in_older_epoch: core.members_in_older_epochs().filter_map(|id| name(&id)).collect(),
        newest_epoch: core.is_behind_step().then(|| core.replica().newest_council().epoch().0),
        lacks_confirmation: core.lacks_confirmation(),
        needs_history: core.needs_newer_history(),
        deceived: core.is_deceived(),
        ..RecoveryStatus::default()
    }
}

/// Creates a member's status from its link. The caller fills in the fields about consensus.
fn peer_status(name: String, greeting: Option<Greeting>) -> MemberStatus {
    let mut member = MemberStatus {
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
fn own_status(name: String) -> MemberStatus {
    let greeting = Greeting {
        program: Some(version().into()),
        registry_rules: Some(RulesVersion::LATEST.number()),
        agreed: Ok(ProtocolVersion::NEWEST),
    };
    MemberStatus { connected: true, silence: Some(0), ..peer_status(name, Some(greeting)) }
}

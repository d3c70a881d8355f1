//! The plan that a seed gives: the council, the quality of its network, its traitors, and the faults with their
//! times.
//!
//! A plan is data. Printing it shows everything that was drawn; leaving parts of it out gives a smaller history
//! of the same kind ([`shrink`](super::shrink())).

mod admission;
mod conspiracies;
mod drawing;
mod fairness;
mod growth;
mod letters;
mod losses;
mod old_keys;
mod stragglers;
mod tricks;

use std::{collections::BTreeMap, fmt, ops::RangeInclusive};

use jurat_pbft::{Config, max_faulty};
use jurat_store::{Fault, Survivors};

pub(super) use self::letters::{DAY, HOUR, PlannedLetter};
use super::{Plant, Scenario, conspiracy::Plot};

/// The way in which a member breaks the rules.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Treason {
    /// Sends nothing from this time on.
    Silence(u64),
    /// Dies at this time, and is never started again.
    Death(u64),
    /// Sends something else to one half of the council: other batches, votes, states and roots.
    Equivocation,
    /// Sends nonsense: random bytes, damaged frames, forged statements, false numbers and times.
    Garbage,
    /// Sends earlier messages again, to anyone, at any time.
    Replay,
    /// Calls for views without cause, hides its prepared batches, and begins views that do not follow from the
    /// calls.
    ForgedViews,
    /// Runs twice with one key. Each other member communicates with one of the two.
    Twins,
    /// Forgets everything when it restarts.
    Amnesia,
    /// Follows the plots of the conspiracy.
    Conspiracy,
    /// Keeps letters for others, and hands none over.
    Withholding,
    /// Hands over letters late and in any order.
    Reordering,
    /// Claims that letters for others were delivered, and delivers none.
    FalseFiling,
    /// Offers a newcomer tombstones that the council did not decide.
    FalseTombstones,
}

impl Treason {
    const ALL: [Self; 7] = [
        Self::Silence(0),
        Self::Equivocation,
        Self::Garbage,
        Self::Replay,
        Self::ForgedViews,
        Self::Twins,
        Self::Amnesia,
    ];
}

/// The way in which a process ends, which decides the state of its disk.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Crash {
    /// The process is asked to stop.
    Stop,
    /// The process is killed, but the machine keeps running.
    Kill,
    /// The machine loses power.
    PowerCut(Survivors),
    /// The machine loses power during a disk operation, after this number of others.
    PowerCutAfter(u64, Survivors),
    /// A disk operation fails, after this number of others. The node must stop by itself.
    DiskFault(u64, Fault),
}

/// A fault, with its duration.
#[derive(Clone, Debug)]
pub(super) enum Trouble {
    /// A member crashes and comes back after a while.
    Crash { member: usize, crash: Crash, down_for: u64 },
    /// A member's process is paused, as if by its machine.
    Pause { member: usize, lasts: u64 },
    /// A link breaks, and is dialled again.
    Break { a: usize, b: usize },
    /// There is no link between these members and the rest. If it is silent, packets vanish and nobody is told.
    Partition { group: Vec<usize>, lasts: u64, silent: bool },
    /// The links between these members and the rest go down and come back, each for `every` milliseconds.
    Flap { group: Vec<usize>, every: u64, lasts: u64 },
    /// Nothing arrives from one member at another; the other direction works.
    OneWay { from: usize, to: usize, lasts: u64 },
    /// Syncs of a member's disk take `sync` milliseconds.
    SlowDisk { member: usize, sync: u64, lasts: u64 },
    /// A member's calendar is set forward or back by this number of milliseconds, and corrected later.
    Clock { member: usize, by: i64, lasts: u64 },
    /// The others switch to the other one of a traitor's two processes.
    Twist { member: usize },
    /// These members lose their disks, and their operators have them rejoin.
    Loss { members: Vec<usize>, down_for: u64 },
    /// A member's disk is saved, and put back after a while. Nobody tells the member.
    Rollback { member: usize, after: u64 },
}

/// A fault with its time, in milliseconds from the start.
#[derive(Clone, Debug)]
pub(super) struct Planned {
    pub(super) at: u64,
    pub(super) trouble: Trouble,
}

/// An entry that a client wants in the log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Submission {
    /// Time of the submission, in milliseconds from the start.
    pub(super) at: u64,
    /// The number of the entry. If it is submitted twice, there are two clients.
    pub(super) entry: u64,
    /// The member that is asked first.
    pub(super) via: usize,
    /// True if the client leaves once a member has accepted the entry.
    pub(super) leaves: bool,
}

/// A change of membership, by the ids that members have or get.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Membership {
    Joins(usize),
    Leaves(usize),
    Replaces { leaves: usize, joins: usize },
}

impl Membership {
    pub(super) const fn joins(self) -> Option<usize> {
        match self {
            Self::Joins(joins) | Self::Replaces { joins, .. } => Some(joins),
            Self::Leaves(_) => None,
        }
    }

    const fn leaves(self) -> Option<usize> {
        match self {
            Self::Joins(_) => None,
            Self::Leaves(leaves) | Self::Replaces { leaves, .. } => Some(leaves),
        }
    }
}

/// A change of the council that its operators want, once the earlier ones are made.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Wanted {
    /// Earliest time of the change, in milliseconds from the start.
    pub(super) at: u64,
    pub(super) change: Membership,
    /// Time from the change until a newcomer's node is started, in milliseconds.
    pub(super) starts_after: u64,
    /// Another name under which the newcomer first asks to join, if there is one.
    pub(super) odd_name: Option<&'static str>,
}

impl Wanted {
    pub(super) const fn new(at: u64, change: Membership) -> Self {
        Self { at, change, starts_after: 0, odd_name: None }
    }
}

/// Everything about a history except small random choices.
#[derive(Clone, Debug)]
pub struct Plan {
    pub(super) seed: u64,
    pub(super) scenario: Scenario,
    pub(super) members: usize,
    pub(super) consensus: Config,
    /// Maximum number of waiting entries and their size in bytes, if they are smaller than usual.
    pub(super) pool: Option<(usize, usize)>,
    /// Travel time of a frame, in milliseconds.
    pub(super) latency: RangeInclusive<u64>,
    /// Share of the frames that find no room in an outbox, in thousandths.
    pub(super) loss: u64,
    /// Share of the frames that come twice, in thousandths.
    pub(super) duplication: u64,
    /// Duration of a sync of the journal, in milliseconds.
    pub(super) sync: RangeInclusive<u64>,
    /// Time between two flushes of the log, in milliseconds.
    pub(super) store_interval: u64,
    /// Size from which a journal is shortened, in bytes.
    pub(super) rotate_bytes: u64,
    /// Error of each member's calendar, in milliseconds.
    pub(super) skews: Vec<i64>,
    pub(super) traitors: BTreeMap<usize, Treason>,
    /// The plots of the conspirators.
    pub(super) plots: Vec<Plot>,
    pub(super) submissions: Vec<Submission>,
    pub(super) changes: Vec<Wanted>,
    /// The letters between members, in scenarios that have any.
    pub(super) letters: Vec<PlannedLetter>,
    pub(super) troubles: Vec<Planned>,
    /// Time at which all faults but treason end, in milliseconds from the start.
    pub(super) calm_from: u64,
    /// A bug that the harness adds, to test whether it is noticed.
    pub(super) plant: Option<Plant>,
}

impl Plan {
    /// Number of founding members.
    #[must_use]
    pub const fn members(&self) -> usize {
        self.members
    }

    /// Number of founding and later members.
    pub(super) fn all_members(&self) -> usize {
        self.members + self.changes.iter().filter_map(|wanted| wanted.change.joins()).count()
    }

    /// Returns true if members take long to check each other's entries.
    pub(super) const fn has_slow_checks(&self) -> bool {
        self.seed % 7 == 3
    }

    /// Returns the successive councils, by ids.
    pub(super) fn councils(&self) -> Vec<Vec<usize>> {
        let mut councils = vec![(0..self.members).collect::<Vec<usize>>()];
        for wanted in &self.changes {
            let mut next = councils.last().cloned().unwrap_or_default();
            next.retain(|member| Some(*member) != wanted.change.leaves());
            next.extend(wanted.change.joins());
            councils.push(next);
        }
        councils
    }

    /// Returns true if no council has more traitors than it survives.
    fn survives_traitors(&self) -> bool {
        let traitors = |council: &[usize]| council.iter().filter(|m| self.traitors.contains_key(m)).count();
        self.councils().iter().all(|council| traitors(council) <= max_faulty(council.len()))
    }

    /// Returns the command that plays the plan again.
    #[must_use]
    pub fn command(&self) -> String {
        format!("cargo xtask sim --seed {} --scenario {}", self.seed, self.scenario)
    }

    /// Maximum virtual time from the end of all trouble until every submission is executed everywhere, in
    /// milliseconds. Up to f consecutive primaries may be traitors, and timeouts have doubled up to their
    /// ceiling by then. Waiting requests may fill many batches, of which a limited number is under way at once,
    /// and each takes up to four messages from request to decision.
    pub(super) fn patience(&self) -> u64 {
        let faulty = max_faulty(self.members) as u64;
        let batches = self.submissions.len() / self.consensus.max_batch_requests + self.changes.len();
        let batch = 4 * (self.latency.end() + self.sync.end());
        let in_turn = (batches as u64).div_ceil(self.consensus.max_in_flight) * batch;
        let late = self.changes.iter().map(|wanted| wanted.starts_after).sum::<u64>();
        30_000 + (2 * faulty + 4) * self.consensus.max_view_change_timeout + in_turn + late
    }

    /// Maximum time that a request may wait while nothing disturbs a quorum, in milliseconds. Each faulty
    /// primary can cost the timeout twice over. After trouble, that may have doubled up to its ceiling.
    pub(super) fn bound(&self) -> u64 {
        let is_besieged = self.plots.iter().any(|plot| matches!(plot, Plot::Besiege));
        if matches!(self.scenario, Scenario::Censors | Scenario::Usurpers) || is_besieged {
            // Entries that few members were given delay the honest primary's batches in flight, and then the next.
            let is_fed = self.plots.iter().any(|plot| matches!(plot, Plot::Feed(_)));
            let fetching = if is_fed { 2 * self.consensus.view_change_timeout } else { 0 };
            return fairness::WAIT_PER_TRAITOR * max_faulty(self.members) as u64 + fetching;
        }
        if self.scenario == Scenario::Tricks {
            return tricks::WAIT_PER_TRAITOR * max_faulty(self.members) as u64;
        }
        let primaries = max_faulty(self.members) as u64 + 1;
        let batches = self.submissions.len() / self.consensus.max_batch_requests + self.changes.len();
        let batch = 4 * (self.latency.end() + self.sync.end());
        let in_turn = (batches as u64).div_ceil(self.consensus.max_in_flight) * batch;
        let Config { view_change_timeout, max_view_change_timeout, .. } = self.consensus;
        let timeout =
            if self.troubles.is_empty() { 4 * view_change_timeout } else { max_view_change_timeout };
        3_000 + 2 * primaries * timeout + in_turn
    }
}

/// Formats the drawn plan for people.
impl fmt::Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "seed {}, scenario {}: {} members", self.seed, self.scenario, self.members)?;
        if let Some(plant) = self.plant {
            writeln!(f, "  planted       {plant:?}")?;
        }
        let c = &self.consensus;
        writeln!(
            f,
            "  consensus     checkpoint every {}, window {}, {} in flight, {} requests a batch, {} ms batch delay, \
             timeout {} ms",
            c.checkpoint_interval,
            c.window,
            c.max_in_flight,
            c.max_batch_requests,
            c.batch_delay,
            c.view_change_timeout
        )?;
        writeln!(
            f,
            "  links         {:?} ms, {} ‰ lost, {} ‰ twice",
            self.latency, self.loss, self.duplication
        )?;
        writeln!(
            f,
            "  disks         sync {:?} ms, store every {} ms, journal shortened at {} bytes",
            self.sync, self.store_interval, self.rotate_bytes
        )?;
        if let Some((entries, bytes)) = self.pool {
            writeln!(f, "  pool          {entries} entries, {bytes} bytes")?;
        }
        writeln!(f, "  clocks        {:?} ms off", self.skews)?;
        for (member, treason) in &self.traitors {
            writeln!(f, "  traitor       {member}: {treason:?}")?;
        }
        let entries: Vec<String> =
            self.submissions.iter().take(12).map(|s| format!("{}@{}ms→{}", s.entry, s.at, s.via)).collect();
        let more = if self.submissions.len() > entries.len() { " ..." } else { "" };
        writeln!(f, "  submissions   {}: {}{more}", self.submissions.len(), entries.join(" "))?;
        for PlannedLetter { at, number, from, to, length } in &self.letters {
            writeln!(f, "  {at:>6} ms     letter {number} from {from} to {to}, {length} bytes")?;
        }
        for plot in &self.plots {
            writeln!(f, "  plot          {plot:?}")?;
        }
        for Wanted { at, change, starts_after, odd_name } in &self.changes {
            write!(f, "  {at:>6} ms     {change:?}")?;
            if let Some(name) = odd_name {
                write!(f, ", first as {name:?}")?;
            }
            if *starts_after > 0 {
                write!(f, ", and starts {starts_after} ms later")?;
            }
            writeln!(f)?;
        }
        for Planned { at, trouble } in &self.troubles {
            writeln!(f, "  {at:>6} ms     {trouble:?}")?;
        }
        write!(f, "  {:>6} ms     calm", self.calm_from)
    }
}

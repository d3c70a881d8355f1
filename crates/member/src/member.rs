//! The state machine of one member, composed of consensus, log and registry.

mod admitting;
mod arrival;
mod certifying;
mod changing;
mod confirmation;
mod copying;
mod costly_operations;
pub(crate) mod dates;
pub(crate) mod disaster;
mod entries;
mod erasure;
mod execution;
pub(crate) mod growth;
mod housekeeping;
mod intake;
pub(crate) mod known_steps;
mod metering;
mod ordering;
pub(crate) mod pausing;
mod refresh;
pub(crate) mod rehearsal;
pub(crate) mod rejoin;
pub(crate) mod relay;
pub(crate) mod renewal;
mod reserved_quota;
pub(crate) mod roll_call;
pub(crate) mod tombstones;
mod waiting_changes;

use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
};

use jurat_crypto::{Digest, KeyCache, KeyUse, Seed};
use jurat_log::{BatchStamp, TreeSize};
use jurat_pbft::{Decision, EpochLink, Input, Message, Now, Recipient, Replica, ReplicaId, Sequence};
use jurat_trust::{Registry, standing::Standing as StandingRecord};

use super::{
    Effects, Event, Frame, Halt, Ledger, Limits,
    admission::Usage,
    allowance::Allowance,
    checks::Checks,
    clocks::Clocks,
    cosigning::{Cosigning, Mark},
    electorate::Electorate,
    pace::Pace,
    pool::{Account, Pool},
    recovery::{Executed, Position, StateToStore},
    window::Window,
};
pub(super) use changing::Ending;
pub use changing::MembershipState;
use intake::Held;
use jurat_council::{CouncilHistory, Genesis};
pub use waiting_changes::Learner;
pub(crate) use waiting_changes::WaitingChange;

/// Approximate number of entries executed in one step.
const EXECUTED_AT_ONCE: usize = 4096;

/// The secret keys of a member.
#[derive(Debug, Clone)]
pub struct Keys {
    /// Seed from which all keys are derived.
    pub seed: Seed,
}

/// Counters of processed and refused messages and entries.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Counters {
    /// Entries from members that failed a check.
    pub bad_entries: u64,
    /// Entries from members that were refused because too many were waiting.
    pub overflowed_entries: u64,
    /// Private commitments that were refused because the member submitted too many.
    pub overflowed_commitments: u64,
    /// Entries from members that were already known.
    pub repeated_entries: u64,
    /// Requests for entries or checkpoints that were not answered because the member sent too many.
    pub refused_fetches: u64,
    /// Changes of the council from members that were refused because the council would not make them at the
    /// time.
    pub refused_changes: u64,
    /// Invalid signatures on checkpoints.
    pub bad_signatures: u64,
    /// Checkpoints from members that were not certified, or did not match this log.
    pub bad_checkpoints: u64,
    /// Executed entries.
    pub executed_entries: u64,
    /// Entries in executed batches that were already in the log.
    pub duplicate_entries: u64,
    /// Executed registry operations that took effect.
    pub applied_operations: u64,
    /// Registry operations in executed batches that the registry refused. They are logged as refused.
    pub refused_operations: u64,
    /// Attestations in executed batches that were refused because their key was out of use or they could not
    /// be found later. They are logged as refused.
    pub refused_attestations: u64,
    /// Changes of the council in executed batches that had no effect, because too few members authorised them
    /// or they were meant for another epoch.
    pub ineffective_changes: u64,
    /// Executed batches.
    pub executed_batches: u64,
    /// Proofs that a member contradicted itself.
    pub evidence: u64,
}

/// The current state of a member, for people and programs.
#[derive(Debug, Clone)]
pub struct View {
    /// Size and root of the log.
    pub head: (TreeSize, Digest),
    /// Size of the last checkpoint that a quorum has cosigned.
    pub certified: TreeSize,
    /// Number of waiting entries.
    pub waiting_entries: usize,
    /// Total size of the waiting entries, in bytes.
    pub waiting_bytes: usize,
    /// True if enough members with a vote are connected to decide anything.
    pub has_quorum: bool,
    /// True if more entries can be accepted.
    pub accepts_entries: bool,
}

/// A member of a council, generic over its log.
#[derive(Debug)]
pub struct Core<L> {
    /// History of the councils up to the one under which the next batch is executed.
    pub(super) history: Arc<CouncilHistory>,
    /// The last verified history from a node that is ahead, which proves erasures.
    later_history: Option<Arc<CouncilHistory>>,
    /// Members of this council.
    pub(super) electorate: Arc<Electorate>,
    /// Change that ended this council's epoch, until it is certified.
    pub(super) ending: Option<Ending>,
    /// Links of epochs whose last batches are not executed yet.
    pub(super) links: VecDeque<EpochLink>,
    pub(super) limits: Limits,
    pub(super) replica: Replica,
    pub(super) ledger: L,
    pub(super) registry: Registry,
    pub(super) pool: Pool,
    window: Window,
    meter: metering::Meter,
    admitting: admitting::Admitting,
    places: costly_operations::Places,
    /// The record with which those of standing start, once the log was seen to have it.
    start_record: Option<StandingRecord>,
    /// Keys of the attestors of entries that are copied or recovered.
    pub(super) attestors: KeyCache,
    pub(super) cosigning: Cosigning,
    /// Stamp of the last batch that added entries to the log.
    pub(super) stamp: Option<BatchStamp>,
    /// Decided batches that wait until the log has room.
    pub(super) decisions: VecDeque<Decision>,
    /// Executed batches that are stored only in the journal.
    pub(super) unstored: BTreeMap<Sequence, Executed>,
    /// Last sequence that is stored outside the journal.
    pub(super) stored: Sequence,
    /// Entries to request: time of the request, member to ask, and leaf hashes.
    fetches: Vec<(u64, ReplicaId, Vec<Digest>)>,
    checks: Checks,
    /// Missing entries, each with the time of the last request and the member that was asked.
    requested: BTreeMap<Digest, (u64, ReplicaId)>,
    /// First sequence of the missed batches whose entries seem to be in the pool already.
    pooled_from: Option<Sequence>,
    pauses: pausing::Pauses,
    pace: Pace,
    /// Size of the largest checkpoint that lacked its quorum at the last housekeeping.
    was_pending: TreeSize,
    /// Members whose links can't keep up.
    slow_links: Vec<ReplicaId>,
    /// Remaining allowance of each member.
    allowances: BTreeMap<ReplicaId, Allowance>,
    /// Changes of the council that wait to be ordered, by leaf hash.
    pub(super) changes: BTreeMap<Digest, WaitingChange>,
    /// Changes by proposal whose epoch a rejoin has ended, by leaf hash.
    pub(super) overtaken: BTreeMap<Digest, renewal::StaleReconfiguration>,
    /// Leaf hash of the waiting change whose new nodes are catching up.
    learner: Option<Digest>,
    growth: growth::Growth,
    known_steps: known_steps::KnownSteps,
    /// The confirmation of the current epoch's batches, if old keys could forge their proofs.
    confirmation: Option<confirmation::Confirmation>,
    /// The batches that a rehearsal has proven, until they are executed.
    rehearsed: Option<rehearsal::ProvenBatches>,
    clocks: Clocks,
    /// Time at which each member was last heard.
    heard: BTreeMap<ReplicaId, u64>,
    next_housekeeping: u64,
    /// Earliest time of the next search for entries to repeat.
    next_repeat: u64,
    /// Time of the last regular repeat of entries. These are at least a timeout apart.
    repeated_at: Option<u64>,
    refresh: refresh::Refresh,
    pub(super) rejoin: rejoin::Return,
    pub(super) roll: roll_call::Roll,
    pub(super) rosters: disaster::Rosters,
    dates: dates::Dates,
    /// True once this node has had all that its neighbours had, since its start or the loss of its journal.
    has_caught_up: bool,
    /// The answer of [`is_current`](Self::is_current).
    is_current: bool,
    next_certification: Option<u64>,
    pub(super) now: Now,
    counters: Counters,
    pub(super) effects: Effects,
}

impl<L: Ledger> Core<L> {
    pub(super) fn assemble(
        history: Arc<CouncilHistory>,
        electorate: Arc<Electorate>,
        limits: Limits,
        keys: &Keys,
        replica: Replica,
        ledger: L,
        registry: Registry,
    ) -> Self {
        Self {
            meter: metering::Meter::new(&registry, &history, &limits, Usage::default()),
            admitting: admitting::Admitting::default(),
            places: costly_operations::Places::default(),
            start_record: None,
            dates: dates::Dates::new(ledger.certified()),
            history,
            electorate,
            later_history: None,
            ending: None,
            links: VecDeque::new(),
            limits,
            replica,
            ledger,
            registry,
            pool: Pool::new(keys.pool_seed()),
            window: Window::default(),
            attestors: KeyCache::new(),
            cosigning: Cosigning::new(&keys.seed),
            stamp: None,
            decisions: VecDeque::new(),
            unstored: BTreeMap::new(),
            stored: Sequence(0),
            fetches: Vec::new(),
            requested: BTreeMap::new(),
            pooled_from: None,
            pauses: pausing::Pauses::default(),
            pace: Pace::default(),
            was_pending: TreeSize::EMPTY,
            slow_links: Vec::new(),
            checks: Checks::new(keys.pool_seed()),
            allowances: BTreeMap::new(),
            changes: BTreeMap::new(),
            overtaken: BTreeMap::new(),
            learner: None,
            growth: growth::Growth::default(),
            known_steps: known_steps::KnownSteps::default(),
            confirmation: None,
            rehearsed: None,
            clocks: Clocks::default(),
            heard: BTreeMap::new(),
            next_housekeeping: 0,
            next_repeat: 0,
            repeated_at: None,
            refresh: refresh::Refresh::default(),
            rejoin: rejoin::Return::new(&keys.seed),
            roll: roll_call::Roll::default(),
            rosters: disaster::Rosters::default(),
            has_caught_up: false,
            is_current: false,
            next_certification: None,
            now: Now::default(),
            counters: Counters::default(),
            effects: Effects::default(),
        }
    }

    /// Processes one event at the given time.
    pub fn step(&mut self, now: Now, event: Event) {
        self.step_all(now, [event]);
    }

    /// Processes events like [`step`](Self::step). The entries of successive events reach the replica together, so
    /// that a primary proposes them in one batch.
    pub fn step_all(&mut self, now: Now, events: impl IntoIterator<Item = Event>) {
        self.now = now;
        self.window.expire(now.elapsed);
        let mut held = Held::default();
        for event in events {
            if !matches!(event, Event::Submitted(_) | Event::Checked { .. }) {
                self.offer(std::mem::take(&mut held));
            }
            self.review_known_steps();
            self.on_event(event, &mut held);
        }
        self.offer(held);
        self.review_displaced();
        self.execute_decisions(EXECUTED_AT_ONCE);
        self.review_known_steps();
        self.pursue_confirmation();
        self.reconsider();
        self.send_fetches();
        self.offer_changes();
        self.repeat_overdue();
        self.keep_house();
        self.certify();
        self.note_progress();
        self.review_currency();
        self.review_pause();
        self.ask_for_dates();
    }

    fn on_event(&mut self, event: Event, held: &mut Held) {
        match event {
            Event::Submitted(entries) => held.append(self.on_submitted(entries)),
            Event::Checked { from, entries, refused } => held.append(self.on_checked(from, entries, refused)),
            Event::Frame(from, frame) => self.on_frame(from, frame),
            Event::Up(member) => self.on_up(member),
            Event::Down(member) => self.on_down(member),
            Event::Signed(signatures) => self.on_signed(signatures),
            Event::Stored(sequence) => {
                self.unstored.retain(|unstored, _| *unstored > sequence);
                self.stored = self.stored.max(sequence);
            }
            Event::Tick => self.consensus(Input::Tick),
        }
    }

    /// Records that some of a member's entries in [`Effects::check`] will never be checked. Without this, the member's
    /// next copies of them are ignored for some seconds.
    pub fn drop_checks(&mut self, member: ReplicaId) {
        self.checks.forget(member);
    }

    /// Lets entries wait this long for more before they are proposed, from the next step on: see
    /// [`Replica::defer_proposals`].
    pub fn defer_proposals(&mut self, now: Now, delay: std::time::Duration) {
        self.replica
            .defer_proposals(now, u64::try_from(delay.as_micros().div_ceil(1_000)).unwrap_or(u64::MAX));
    }

    /// Names the members whose links can't keep up. No entry is repeated to them, because it is probably still under way.
    pub fn set_slow_links(&mut self, members: impl IntoIterator<Item = ReplicaId>) {
        self.slow_links = members.into_iter().collect();
    }

    /// Returns all effects since the last call.
    pub fn take_effects(&mut self) -> Effects {
        std::mem::take(&mut self.effects)
    }

    /// Latest time for the next call of [`step`](Self::step), on the clock of [`Now::elapsed`].
    #[must_use]
    pub fn next_deadline(&self) -> u64 {
        if !self.decisions.is_empty() && self.ledger.has_room() {
            return self.now.elapsed;
        }
        let next_fetch = self.fetches.iter().map(|(due, ..)| *due).min();
        let deadline = self.replica.next_deadline().min(self.next_housekeeping);
        [self.next_certification, next_fetch, self.dates.next_request, self.repeat_deadline()]
            .into_iter()
            .flatten()
            .fold(deadline, u64::min)
    }

    fn halt(&mut self, halt: impl Into<Halt>) {
        self.effects.halt.get_or_insert(halt.into());
    }

    fn on_frame(&mut self, from: ReplicaId, frame: Frame) {
        self.heard.insert(from, self.now.elapsed);
        self.refresh.hear(from, &frame);
        match frame {
            Frame::Clock(wall) => self.on_clock(from, wall),
            Frame::Consensus(Message::Decided(batch, proof)) => {
                if !self.take_as_report(from, &proof) {
                    self.consensus(Input::Message(from, Message::Decided(batch, proof)));
                }
            }
            Frame::Consensus(message) => {
                self.roll.hear(from, &message);
                self.consensus(Input::Message(from, message));
            }
            Frame::Entries(entries) => self.on_entries(Account::Share(from), entries),
            Frame::FetchEntries(leaves) => self.on_fetch_entries(from, &leaves),
            Frame::Signatures(signatures) => self.on_signatures(from, signatures),
            Frame::FetchCheckpoint(size) => self.on_fetch_checkpoint(from, size),
            Frame::Checkpoint(note) => self.on_checkpoint(from, &note),
            Frame::FetchBatches(first, last) => self.on_fetch_batches(from, first, last),
            Frame::Batches(batches) => self.on_batches(from, batches),
            Frame::RollCall(call) => self.on_roll_call(from, call),
            Frame::Recovery(message) => self.on_recovery_message(from, message),
            Frame::Renewal(renewal) => self.on_renewal(from, &renewal),
            Frame::Pause(pause) => self.on_pause(from, pause),
            Frame::Copied(report) => self.on_copied(from, report),
            Frame::ProvenErasures(erasures) => self.on_erased(from, erasures),
            Frame::Checkpoints(checkpoints) => self.on_checkpoints(from, checkpoints),
            Frame::Relayed(entries) => self.on_entries(Account::Relay(from), entries),
            // The runtime handles these.
            Frame::Mail(_) | Frame::Addresses(_) | Frame::Echo(_) => {}
        }
    }

    fn on_down(&mut self, member: ReplicaId) {
        // The member's last known time must not be compared with later times of the others.
        self.clocks.retain(|other| other != member);
        self.growth.reports.remove(&member);
        self.rosters.forget(member);
        self.pauses.forget(member);
        self.is_current = false;
        self.consensus(Input::Disconnected(member));
    }

    fn on_up(&mut self, member: ReplicaId) {
        self.pooled_from = None;
        self.cosigning.forgive(member);
        self.growth.reports.remove(&member);
        self.effects.frames.push((Recipient::One(member), Frame::Clock(self.now.wall.0)));
        for signatures in self.cosigning.own_pending(self.replica.id()).cloned().collect::<Vec<_>>() {
            // This member's signatures count as pending only after their record is durable.
            self.effects.frames.push((Recipient::One(member), Frame::Signatures(signatures)));
        }
        self.repeat_refresh(member);
        self.rosters.forget(member);
        self.call_roll(member);
        self.is_current = false;
        self.pace.forget(member);
        self.pauses.forget(member);
        self.repeat_pause(Recipient::One(member));
        self.resume_entries(member);
        self.consensus(Input::ConnectedWithComplaints(member));
    }

    fn allowance(&mut self, member: ReplicaId) -> &mut Allowance {
        let now = self.now.elapsed;
        self.allowances.entry(member).or_insert_with(|| Allowance::new(now))
    }
}

/// Read access to a member's state.
impl<L: Ledger> Core<L> {
    /// Returns the member's current state.
    #[must_use]
    pub fn view(&self) -> View {
        View {
            head: self.ledger.head(),
            certified: self.cosigning.certified(),
            waiting_entries: self.pool.len(),
            waiting_bytes: self.pool.bytes(),
            has_quorum: self.has_quorum(),
            accepts_entries: !self.room().is_empty(),
        }
    }

    /// Returns the number and the bytes of the waiting entries without private commitments, which their author has first.
    #[must_use]
    pub fn waiting_in_public(&self) -> (usize, usize) {
        self.pool.public()
    }

    /// Returns the time since a member was last heard, in milliseconds, or `None` if it has not been heard
    /// since the start.
    #[must_use]
    pub fn silence(&self, member: ReplicaId) -> Option<u64> {
        Some(self.now.elapsed.saturating_sub(*self.heard.get(&member)?))
    }

    /// Returns the time for which entries have been waiting in this view while none was executed, in milliseconds.
    #[must_use]
    pub fn stalled_for(&self) -> u64 {
        self.replica.stalled_for(self.now.elapsed)
    }

    /// The consensus replica.
    #[must_use]
    pub const fn replica(&self) -> &Replica {
        &self.replica
    }

    /// Limits and intervals of the member.
    #[must_use]
    pub const fn limits(&self) -> &Limits {
        &self.limits
    }

    /// Genesis of the network.
    #[must_use]
    pub fn genesis(&self) -> &Genesis {
        self.history.genesis()
    }

    /// The log that the core appends to.
    #[must_use]
    pub const fn ledger(&self) -> &L {
        &self.ledger
    }

    /// The log, for its owner to store. Only the core may append to it.
    pub const fn ledger_mut(&mut self) -> &mut L {
        &mut self.ledger
    }

    /// The registry.
    #[must_use]
    pub const fn registry(&self) -> &Registry {
        &self.registry
    }

    /// Counters of processed and refused messages and entries.
    #[must_use]
    pub const fn counters(&self) -> &Counters {
        &self.counters
    }

    /// Returns the member's progress, with everything needed to continue from there.
    #[must_use]
    pub fn position(&self) -> Position {
        Position {
            sequence: self.replica.executed().0,
            time: self.registry.time().0,
            council: self.history.encode(),
            ending: self.ending.clone(),
            usage: self.meter.usage(),
            stamp: self.stamp.map(Into::into),
            signed: self.cosigning.last_signed().map(|Mark { size, root, time }| (size.value(), root, time)),
        }
    }

    /// Returns the state to store together with everything executed so far. `stored` is the number of applied
    /// operations at the last time that the registry was stored.
    #[must_use]
    pub fn state(&self, stored: Option<u64>) -> StateToStore {
        StateToStore::new(&self.position(), &self.registry, self.counters.applied_operations, stored)
    }
}

impl Keys {
    /// Returns the voting key.
    #[must_use]
    pub fn vote(&self) -> jurat_crypto::SigningKey {
        self.seed.signing_key(KeyUse::Vote)
    }

    /// Returns a secret number for hash tables. It is the same at every start, as a simulation needs it.
    fn pool_seed(&self) -> u64 {
        let digest = Digest::of(&self.vote().sign(b"seed of the pool").to_bytes());
        u64::from_be_bytes(digest.as_bytes().as_chunks().0[0])
    }
}

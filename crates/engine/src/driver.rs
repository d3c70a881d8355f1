//! The task that owns the core. It passes events and the time to the core and applies the resulting effects.

use std::{
    mem::discriminant,
    sync::{Arc, mpsc as std_mpsc},
    time::Instant,
};

use jurat_crypto::Digest;
use jurat_log::TreeSize;
use jurat_member::{Core, CouncilHistory, Effects, Event, Halt, MemberName, Standing};
use jurat_pbft::Sequence;
use jurat_store::LogHead;
use tokio::sync::{mpsc, oneshot, watch};
use tracing::{info, warn};

use super::{
    checker::{Checker, Count, Demand, Paced},
    clock::Clock,
    evidence::Accusation,
    flush_pace::{self, FlushPace},
    journal_writer::{Job, JournalStats},
    ledger::StoredLedger,
    link::{LinkCounters, Peers, Room},
    registry_view::RegistryView,
    status::Detail,
    time_shares::TimeShares,
    waiters::Waiters,
};

/// Maximum number of events taken at once, so that their effects share a sync and a frame.
const EVENTS_AT_ONCE: usize = 256;
/// Interval between updates of the node's status, in milliseconds.
const STATUS_INTERVAL: u64 = 20;

/// A request to the driver.
pub(crate) enum Request {
    /// Submit these entries. The sender is notified once they and all earlier ones are durable on this node.
    Submit(Vec<jurat_member::CheckedEntry>, Option<oneshot::Sender<()>>),
    /// Accept a batch from the checker: the verdicts on members' entries, and the entries of clients.
    Checked(Vec<Event>, Vec<jurat_member::CheckedEntry>, Paced),
    /// Date the log's tree once more.
    Date(DateRequest),
}

/// A request for the date of one more cosignature on the whole log: see [`Core::date_again`].
pub(crate) struct DateRequest {
    pub(crate) size: TreeSize,
    pub(crate) root: Digest,
    /// The current time, in seconds since the Unix epoch.
    pub(crate) now: u64,
    /// Receives the date, or `None` if the log has a different tree.
    pub(crate) date: oneshot::Sender<Option<u64>>,
    /// Notified when the date may be used.
    pub(crate) durable: oneshot::Sender<()>,
}

/// An event that waits for the driver. A frame comes with the room that it occupies.
pub(crate) type QueuedEvent = (Event, Option<Room>);

/// The reason for which the driver stopped.
#[derive(Debug, thiserror::Error)]
pub enum Stopped {
    /// The core can't continue.
    #[error(transparent)]
    Halt(#[from] Halt),
    /// The journal or the log can't be written.
    #[error("{0}")]
    Disk(String),
}

pub(crate) struct Driver {
    pub(crate) name: MemberName,
    pub(crate) core: Core<StoredLedger>,
    pub(crate) clock: Clock,
    pub(crate) events: mpsc::Receiver<QueuedEvent>,
    pub(crate) requests: mpsc::Receiver<Request>,
    /// Messages from the journal thread and from the thread that stores the log.
    pub(crate) back: mpsc::UnboundedReceiver<Back>,
    pub(crate) journal: std_mpsc::Sender<Job>,
    /// Jobs for the thread that stores the log.
    pub(crate) stored_later: std_mpsc::Sender<StoreJob>,
    pub(crate) journal_stats: Arc<JournalStats>,
    pub(crate) link_counters: Arc<LinkCounters>,
    pub(crate) peers: Arc<Peers>,
    pub(crate) checker: Checker,
    pub(crate) waiters: Arc<Waiters>,
    pub(crate) registry: Arc<RegistryView>,
    pub(crate) detail: watch::Sender<Arc<Detail>>,
    pub(crate) history: watch::Sender<Arc<CouncilHistory>>,
}

/// A job for the thread that stores the log.
pub(crate) enum StoreJob {
    /// Write a part of the log.
    Flush(jurat_store::FlushPlan),
    /// Store evidence.
    Keep(Box<Accusation>),
}

/// A message from another thread to the driver.
#[expect(clippy::large_enum_variant, reason = "most of what comes back is of the largest kind")]
pub(crate) enum Back {
    /// A sealed event that is now durable.
    Event(Event),
    /// A flush of the log was completed.
    Stored(LogHead),
    /// The disk failed.
    Failed(String),
}

impl Driver {
    /// Runs until `stop` changes or the node can't continue.
    pub(crate) async fn run(mut self, mut stop: watch::Receiver<bool>) -> Result<(), Stopped> {
        say_where_it_stands(&self.core);
        let started = Instant::now();
        let mut events = Vec::new();
        let mut requests = Vec::new();
        let mut acks = Vec::new();
        let mut shares = TimeShares::default();
        let (mut next_store, mut next_status) = (flush_pace::MIN_INTERVAL, 0);
        let (mut storing, mut told, mut pace) = (false, false, FlushPace::default());
        let effects = self.core.take_effects();
        self.apply_effects(effects, &mut acks)?;
        loop {
            let mut deadline = self.core.next_deadline().min(next_store);
            if !told {
                deadline = deadline.min(next_status);
            }
            let sleep = tokio::time::sleep_until(self.clock.instant(deadline).into());
            let mut came_back = None;
            tokio::select! {
                _ = stop.changed() => break,
                back = self.back.recv() => came_back = back,
                Some(event) = self.events.recv() => events.push(event),
                Some(request) = self.requests.recv() => requests.push(request),
                () = sleep => {}
            }
            // Take everything that has arrived by now, of both kinds, so that neither can starve the other.
            events.extend(std::iter::from_fn(|| self.events.try_recv().ok()).take(EVENTS_AT_ONCE));
            requests.extend(std::iter::from_fn(|| self.requests.try_recv().ok()).take(EVENTS_AT_ONCE));
            let now = self.clock.now();
            if now.elapsed >= next_status {
                self.core.set_slow_links(self.peers.all().on_slow_links());
            }
            while let Some(back) = came_back {
                match back {
                    Back::Event(event) => self.core.step(now, event),
                    Back::Failed(message) => return Err(Stopped::Disk(message)),
                    Back::Stored(head) => {
                        storing = false;
                        pace.end(now.elapsed);
                        let sequence = Sequence(head.sequence.unwrap_or(0));
                        self.core.step(now, Event::Stored(sequence));
                        self.shorten_journal(&mut acks)?;
                    }
                }
                came_back = self.back.try_recv().ok();
            }
            for (event, _room) in events.drain(..) {
                match TimeShares::payer(&event).map(|member| (member, started.elapsed())) {
                    Some((member, began)) if shares.is_used_up(member, began) => {
                        self.link_counters.too_costly.add();
                    }
                    Some((member, began)) => {
                        let executed = self.core.replica().executed();
                        self.core.step(now, event);
                        // Any step may execute batches, which is not the sender's doing.
                        if self.core.replica().executed() == executed {
                            shares.charge(member, began, started.elapsed());
                        }
                    }
                    None => self.core.step(now, event),
                }
            }
            // Submissions make one event, so that they share a frame and a proposal.
            let (mut checked, mut submitted, mut finished) = (Vec::new(), Vec::new(), 0);
            let is_paced = requests.iter().any(|request| matches!(request, Request::Checked(..)));
            for request in requests.drain(..) {
                acks.extend(match request {
                    Request::Submit(entries, ack) => {
                        submitted.extend(entries);
                        ack
                    }
                    Request::Checked(events, entries, Paced { awaited, more_until }) => {
                        finished += awaited;
                        let left = more_until.map(|until| until.saturating_duration_since(Instant::now()));
                        self.core.defer_proposals(now, left.unwrap_or_default());
                        checked.extend(events);
                        submitted.extend(entries);
                        None
                    }
                    Request::Date(DateRequest { size, root, now, date, durable }) => {
                        // The client may have gone.
                        let _ = date.send(self.core.date_again(size, root, now));
                        Some(durable)
                    }
                });
            }
            if !submitted.is_empty() {
                checked.push(Event::Submitted(submitted));
            }
            if is_paced {
                // A deferred proposal is due even if the last entries were all refused.
                checked.push(Event::Tick);
            }
            if !checked.is_empty() {
                self.core.step_all(now, checked);
            }
            if self.core.next_deadline() <= now.elapsed {
                self.core.step(now, Event::Tick);
            }
            self.checker.finish(finished);
            let effects = self.core.take_effects();
            self.apply_effects(effects, &mut acks)?;
            if now.elapsed >= next_store {
                next_store = now.elapsed + flush_pace::MIN_INTERVAL;
                self.waiters.sweep();
                let unflushed = self.core.ledger().reader().unflushed_bytes();
                if !storing && pace.is_due(now.elapsed, unflushed) {
                    pace.begin(now.elapsed);
                    storing = self.store()?;
                    if !storing {
                        // Dates for witnesses and view changes fill the journal of an idle log, too.
                        self.shorten_journal(&mut acks)?;
                    }
                }
            }
            told = now.elapsed >= next_status;
            if told {
                next_status = now.elapsed + STATUS_INTERVAL;
                self.registry.catch_up();
                let detail =
                    Detail::of(&self.core, &self.name, &self.peers.all(), started.elapsed().as_secs());
                let (view, primary) = (detail.status.view, detail.status.primary.clone());
                let before = self.detail.send_replace(Arc::new(detail));
                if view != before.status.view {
                    info!(view, primary, "the view changes");
                }
                if let Some(trouble) = self.core.clock_trouble()
                    && before.clock.is_none_or(|before| discriminant(&before) != discriminant(&trouble))
                {
                    warn!("{trouble}");
                }
            }
            // The checker's queues share this thread, and need their turn even if there is always more to do.
            if self.clock.now().elapsed > now.elapsed {
                tokio::task::yield_now().await;
            }
        }
        self.wind_down(storing).await
    }

    /// Stores the rest of the log, so that the next start has nothing to replay.
    async fn wind_down(mut self, mut storing: bool) -> Result<(), Stopped> {
        loop {
            if !storing && !self.store()? {
                return Ok(());
            }
            storing = true;
            match self.back.recv().await {
                Some(Back::Stored(_)) => storing = false,
                Some(Back::Failed(message)) => return Err(Stopped::Disk(message)),
                // Events can't be handled any more.
                Some(Back::Event(_)) => {}
                None => return Ok(()),
            }
        }
    }

    /// Replaces the journal by the records that are still needed, if it has grown enough.
    fn shorten_journal(&mut self, acks: &mut Vec<oneshot::Sender<()>>) -> Result<(), Stopped> {
        if self.journal_stats.take_rotation(self.core.ledger().reader().unflushed_bytes()) {
            // All effects so far have to be in the journal before the records that replace them are computed.
            let effects = self.core.take_effects();
            self.apply_effects(effects, acks)?;
            let _ = self.journal.send(Job::Rotate(self.core.live_records()));
        }
        Ok(())
    }

    /// Plans a flush of the log. Returns false if there is nothing to store.
    fn store(&mut self) -> Result<bool, Stopped> {
        let state = self.core.state(self.core.ledger().stored_operations());
        let plan = self.core.ledger_mut().plan_flush(state).map_err(|e| Stopped::Disk(e.to_string()))?;
        match plan {
            None => Ok(false),
            Some(plan) => {
                let _ = self.journal.send(Job::Flush(plan));
                Ok(true)
            }
        }
    }

    /// Returns the council's need for entries that wait to be checked.
    fn demand(&self, has_executed: bool) -> Demand {
        let (replica, view) = (self.core.replica(), self.core.view());
        // Backups pass on their clients' entries while a batch is cosigned, in time for the next proposal.
        if replica.primary() != replica.id() {
            return Demand { busy: view.waiting_entries, is_urgent: has_executed || replica.wants_bodies() };
        }
        let uncertified = view.head.0.value().saturating_sub(view.certified.value());
        let busy = view.waiting_entries.saturating_add(usize::try_from(uncertified).unwrap_or(usize::MAX));
        Demand { busy, is_urgent: replica.wants_bodies() }
    }

    fn apply_effects(
        &mut self,
        effects: Effects,
        acks: &mut Vec<oneshot::Sender<()>>,
    ) -> Result<(), Stopped> {
        let Effects {
            records,
            frames,
            sealed,
            check,
            executed,
            refused,
            registry,
            certified,
            council,
            learner_changed,
            evidence,
            halt,
        } = effects;
        if halt.is_some() {
            // The entries that these clients wait for may have no records.
            acks.clear();
        }
        if learner_changed || council.is_some() {
            // Update the peers before sending the frames, since some frames may go to a new peer.
            self.peers.update(self.core.history(), self.core.learner());
        }
        if let Some(history) = council {
            self.history.send_replace(history);
            say_where_it_stands(&self.core);
        }
        if !records.is_empty() || !sealed.is_empty() || !acks.is_empty() {
            let acks = std::mem::take(acks);
            // If the thread has ended, its last message is on the way.
            let _ = self.journal.send(Job::Write { records, sealed, acks });
        }
        for (to, frame) in frames {
            self.peers.send(to, &frame);
        }
        self.checker.set_demand(self.demand(!executed.is_empty()));
        for (member, entries) in check {
            if !self.checker.check_for(member, &entries) {
                self.core.drop_checks(member);
            }
        }
        // Update the registry before anybody is notified of the result.
        self.registry.push(registry);
        for (leaf, reason) in refused {
            self.waiters.refused(leaf, reason);
        }
        for (leaves, size) in executed {
            let own = self.waiters.executed(&leaves, size);
            self.checker.expect(self.core.replica().executed(), Count { all: leaves.len(), own });
        }
        if self.core.replica().wants_bodies() {
            self.checker.hurry();
        }
        if let Some(size) = certified {
            self.waiters.certified(size);
        }
        for evidence in evidence {
            let culprit = evidence.culprit();
            let seat = self.core.history().seat(culprit);
            let member = seat.map_or_else(|| culprit.to_string(), |seat| seat.member.name.to_string());
            // The thread outlives the driver.
            let accusation = Accusation { member, evidence };
            let _ = self.stored_later.send(StoreJob::Keep(accusation.into()));
        }
        match halt {
            Some(halt) => Err(halt.into()),
            None => Ok(()),
        }
    }
}

/// Tells the operator about the node's standing in the council.
fn say_where_it_stands(core: &Core<StoredLedger>) {
    let epoch = core.history().council().epoch().0;
    match core.standing() {
        Standing::Member => info!(epoch, "member of the council"),
        Standing::Newcomer => info!(
            epoch,
            "not a member yet: waits for the council to execute the change that adds this node, and for a member to call"
        ),
        Standing::Former => warn!(epoch, "removed from the council: this node only serves what it has"),
    }
}

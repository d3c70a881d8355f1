//! The task that owns the core. It passes events and the time to the core and applies the resulting effects.

mod renewal;
mod stages;
mod watermark;

use std::{
    mem::{discriminant, take},
    sync::{Arc, mpsc as std_mpsc},
    time::{Duration, Instant},
};

use jurat_council::{CouncilHistory, MemberName};
use jurat_crypto::Digest;
use jurat_log::{TreeSize, UnixMillis};
use jurat_member::{Absence, Core, Effects, Event, Halt, MembershipState, OtherHistory, Sealed};
use jurat_pbft::{Evidence, Now, Sequence};
use jurat_store::LogHead;
use tokio::sync::{mpsc, oneshot, watch};
use tracing::{info, warn};

use self::stages::Stages;
pub(crate) use self::watermark::Watermark;
use crate::{
    Handle,
    admission_queue::Reservation,
    checker::{Checked, Checker, Demand},
    evidence::Accusation,
    flush_pace::{self, FlushPace, WriteThrottle},
    journal_writer::Job,
    ledger::StoredLedger,
    link::{OUTGROWN, Room},
    participation::Participation,
    rejoins::Rejoins,
    status::Detail,
    time_shares::TimeShares,
};

/// Maximum number of events taken at once, so that their effects share a sync and a frame.
const EVENTS_AT_ONCE: usize = 256;
/// Interval between updates of the node's status, in milliseconds.
const STATUS_INTERVAL: u64 = 20;
/// Interval between looks at a clock that has jumped.
const JUMP_INTERVAL: Duration = Duration::from_millis(100);

/// A request to the driver.
pub(crate) enum Request {
    /// Submit these entries. The sender is notified once they and all earlier ones are durable on this node.
    Submit(Vec<jurat_member::CheckedEntry>, Option<oneshot::Sender<()>>),
    /// Submit entries that have passed the admission queue.
    Enter(Vec<jurat_member::CheckedEntry>, Reservation),
    /// Tell whether the core [keeps](Core::keeps) all these entries, which were submitted before.
    Confirm(Vec<jurat_codec::EntryBytes>, oneshot::Sender<bool>),
    /// Date the log's tree once more.
    Date(DateRequest),
    /// Void the invitations that were signed up to this time.
    CallOff(UnixMillis),
    /// Take a history from the operator, if it extends the known one.
    History(Box<CouncilHistory>, oneshot::Sender<Result<bool, OtherHistory>>),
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

/// An event that waits for the driver, with the key of its link. A frame comes with the room that it occupies.
pub(crate) type QueuedEvent = (Event, [u8; 32], Option<Room>);

/// The reason for which the driver stopped.
#[derive(Debug, thiserror::Error)]
pub enum Stopped {
    /// The core can't continue.
    #[error(transparent)]
    Halt(#[from] Halt),
    /// The journal or the log can't be written, or must not be used any more.
    #[error("{0}")]
    Disk(String),
}

/// The owner of the core.
pub(crate) struct Driver {
    pub(crate) name: MemberName,
    pub(crate) core: Core<StoredLedger>,
    pub(crate) checker: Checker,
    /// The state that other tasks read.
    pub(crate) shared: Arc<Handle>,
    pub(crate) started: Instant,
    pub(crate) state: LoopState,
    pub(crate) watermark: Option<Watermark>,

    pub(crate) events: mpsc::Receiver<QueuedEvent>,
    pub(crate) requests: mpsc::Receiver<Request>,
    pub(crate) disk: mpsc::UnboundedReceiver<DiskReport>,

    pub(crate) journal: std_mpsc::Sender<Job>,
    /// Jobs for the thread that stores the log.
    pub(crate) stored_later: std_mpsc::Sender<StoreJob>,
    pub(crate) detail: watch::Sender<Arc<Detail>>,
    pub(crate) history: watch::Sender<Arc<CouncilHistory>>,
}

/// The state that one turn of the driver's loop leaves to the next. Times are the core's elapsed milliseconds.
#[derive(Default)]
pub(crate) struct LoopState {
    /// Clients waiting for the next records to be durable.
    acks: Vec<oneshot::Sender<()>>,
    shares: TimeShares,
    stages: Stages,
    rejoins: Rejoins,
    participation: Participation,
    pace: FlushPace,
    throttle: WriteThrottle,
    is_flushing: bool,
    /// Number of erased entries that the journal is known not to hold.
    erased: usize,
    next_flush: u64,
    next_report: u64,
    /// True if the published status includes the last turn.
    is_reported: bool,
}

/// The input that ended the driver's wait.
#[derive(Default)]
struct Woken {
    report: Option<DiskReport>,
    event: Option<QueuedEvent>,
    request: Option<Request>,
    checked: Option<Checked>,
}

/// A job for the thread that stores the log.
pub(crate) enum StoreJob {
    /// Write a part of the log.
    Flush(jurat_store::FlushPlan),
    /// Store evidence.
    Keep(Box<Accusation>),
}

/// A message to the driver from a thread that writes to the disk.
#[expect(clippy::large_enum_variant, reason = "most of what comes back is of the largest kind")]
pub(crate) enum DiskReport {
    /// A sealed event that is now durable.
    Event(Event),
    /// A flush of the log was completed.
    Stored(LogHead),
    /// A solo log's copy has grown.
    Replicated,
    /// The disk failed.
    Failed(String),
}

impl Driver {
    /// Runs until `stop` changes or the node can't continue.
    pub(crate) async fn run(mut self, mut stop: watch::Receiver<bool>) -> Result<(), Stopped> {
        say_where_it_stands(&self.core);
        self.state.next_flush = flush_pace::MIN_INTERVAL;
        self.apply_effects()?;

        while let Some(woken) = self.wait(&mut stop).await {
            let Some(now) = self.await_sound_clock(&mut stop).await else {
                // Winding down waits for the end of a flush, which this report may be.
                if let Some(report) = woken.report {
                    let _ = self.shared.back.send(report);
                }
                break;
            };
            self.feed(now, woken)?;
            self.apply_effects()?;
            self.flush_if_due(now)?;
            self.report_if_due(now);
            if let Some(pause) = self.state.throttle.pause(self.shared.reader.unflushed_bytes()) {
                tokio::time::sleep(pause).await;
            }
            if let Some(absence) = self.core.absence().filter(Absence::is_fatal) {
                self.wind_down().await?;
                return Err(Stopped::Disk(absence.to_string()));
            }
        }
        self.wind_down().await
    }

    /// Waits for an input or a deadline. Returns `None` if the node is to stop.
    async fn wait(&mut self, stop: &mut watch::Receiver<bool>) -> Option<Woken> {
        let mut deadline = self.core.next_deadline().min(self.state.next_flush);
        if !self.state.is_reported {
            deadline = deadline.min(self.state.next_report);
        }

        let mut woken = Woken::default();
        // Checks come first, because `feed` empties the other queues whichever input woke the driver.
        tokio::select! {
            biased;
            _ = stop.changed() => return None,
            checked = self.checker.wait() => woken.checked = checked,
            Some(report) = self.disk.recv() => woken.report = Some(report),
            Some(event) = self.events.recv() => woken.event = Some(event),
            Some(request) = self.requests.recv() => woken.request = Some(request),
            () = tokio::time::sleep_until(self.shared.clock.instant(deadline).into()) => {}
        }
        Some(woken)
    }

    /// Returns the time for the core, which gets no input during a jump of the clock and so signs nothing. The node has no
    /// links meanwhile. Returns `None` if it is to stop.
    async fn await_sound_clock(&mut self, stop: &mut watch::Receiver<bool>) -> Option<Now> {
        match self.shared.read_clock() {
            (now, None) => return Some(now),
            (_, Some(jump)) => warn!("{jump}"),
        }
        self.shared.is_held.send_replace(true);
        while tokio::time::timeout(JUMP_INTERVAL, stop.changed()).await.is_err() {
            if let (now, None) = self.shared.read_clock() {
                info!("the clock is back or has held: this node signs again");
                self.shared.is_held.send_replace(false);
                return Some(now);
            }
        }
        None
    }

    /// Passes the waiting inputs of every kind to the core, so that no kind can starve another.
    fn feed(&mut self, now: Now, mut woken: Woken) -> Result<(), Stopped> {
        if now.elapsed >= self.state.next_report {
            self.core.set_slow_links(self.shared.peers.all().on_slow_links());
        }
        while let Some(report) = woken.report.take().or_else(|| self.disk.try_recv().ok()) {
            self.feed_report(now, report)?;
        }
        for (event, link_key, _room) in drain(woken.event, &mut self.events) {
            if !self.core.is_from_displaced_learner(&event, &link_key) {
                self.feed_event(now, event);
            }
        }
        let requests = drain(woken.request, &mut self.requests);
        self.feed_entries(now, woken.checked.unwrap_or_default(), requests);
        if self.core.next_deadline() <= now.elapsed {
            self.core.step(now, Event::Tick);
        }
        if let Some(watermark) = &mut self.watermark {
            self.state.acks.extend(watermark.renew(&mut self.core, now.wall.0 / 1_000));
        }
        Ok(())
    }

    fn feed_report(&mut self, now: Now, report: DiskReport) -> Result<(), Stopped> {
        match report {
            DiskReport::Event(event) => self.core.step(now, event),
            // The watermark releases its effects at the end of this turn.
            DiskReport::Replicated => {}
            DiskReport::Failed(message) => return Err(Stopped::Disk(message)),
            DiskReport::Stored(head) => {
                self.state.is_flushing = false;
                self.state.pace.end(now.elapsed);
                self.core.step(now, Event::Stored(Sequence(head.sequence.unwrap_or(0))));
                self.shorten_journal()?;
            }
        }
        Ok(())
    }

    /// Passes on a link's event, unless its sender has used up its share of the driver's time.
    fn feed_event(&mut self, now: Now, event: Event) {
        self.state.participation.observe(&event);
        if self.shared.entrance.ignores(&event) {
            return;
        }
        let Some(member) = TimeShares::payer(&event) else { return self.core.step(now, event) };
        let began = self.started.elapsed();
        if self.state.shares.is_used_up(member, began) {
            return self.shared.link_counters.too_costly.add();
        }

        let executed = self.core.replica().executed();
        self.core.step(now, event);
        // Any step may execute batches, which is not the sender's doing.
        if self.core.replica().executed() == executed {
            self.state.shares.charge(member, began, self.started.elapsed());
        }
    }

    /// Passes on checked entries in one step, so that they share a frame and a proposal.
    fn feed_entries(&mut self, now: Now, checked: Checked, requests: Vec<Request>) {
        let Checked { mut events, mut admitted, replies, mut reservations } = checked;
        let mut confirmations = Vec::new();
        for request in requests {
            match request {
                Request::Submit(entries, ack) => {
                    // These are the node's private commitments, which it submits again.
                    if self.shared.copy_outage().is_none() {
                        admitted.extend(entries);
                    }
                    self.state.acks.extend(ack);
                }
                Request::Enter(entries, reservation) => {
                    admitted.extend(entries);
                    reservations.push(reservation);
                }
                Request::Confirm(entries, client) => confirmations.push((entries, client)),
                Request::CallOff(time) => self.core.call_off(time),
                Request::History(given, client) => {
                    let _ = client.send(self.extend_history(&given));
                }
                Request::Date(DateRequest { size, root, now, date, durable }) => {
                    let may_date = self.watermark.as_ref().is_none_or(Watermark::may_date);
                    // The client may have gone.
                    let _ = date.send(if may_date { self.core.date_again(size, root, now) } else { None });
                    self.state.acks.push(durable);
                }
            }
        }

        if !admitted.is_empty() {
            events.push(Event::Submitted(admitted));
        }
        if !events.is_empty() {
            self.core.step_all(now, events);
        }
        // The window must count the entries before their reservations end.
        self.shared.admission_queue.set_room(self.core.room());
        drop(reservations);

        for (entries, client) in confirmations {
            let _ = client.send(entries.iter().all(|entry| self.core.keeps(entry)));
        }
        for (client, refusals) in replies {
            let _ = client.send(refusals);
        }
    }

    /// Passes a history to the core, and links to the members that it names.
    fn extend_history(&mut self, given: &CouncilHistory) -> Result<bool, OtherHistory> {
        let is_alone =
            self.core.membership() == MembershipState::Member && self.core.replica().council().size() == 1;
        let is_new = self.core.extend_history(given)?;
        if is_new && is_alone && given.growth().is_some() {
            self.shared.report_disk_failure(OUTGROWN.into());
        } else if is_new {
            self.shared.peers.update(self.core.known_history(), self.core.learners());
        }
        Ok(is_new)
    }

    fn flush_if_due(&mut self, now: Now) -> Result<(), Stopped> {
        let is_urgent =
            !self.state.is_flushing && self.shared.reader.unflushed_bytes() >= flush_pace::URGENT_BYTES;
        if now.elapsed < self.state.next_flush && !is_urgent {
            return Ok(());
        }
        self.state.next_flush = now.elapsed + flush_pace::MIN_INTERVAL;
        self.shared.waiters.sweep();

        if !self.state.is_flushing
            && self.state.pace.is_due(now.elapsed, self.shared.reader.unflushed_bytes())
        {
            self.state.pace.begin(now.elapsed);
            self.state.is_flushing = self.store()?;
            if !self.state.is_flushing {
                // Dates for witnesses and view changes fill the journal of an idle log, too.
                self.shorten_journal()?;
            }
        }
        Ok(())
    }

    /// Publishes the node's status, and logs its changes.
    fn report_if_due(&mut self, now: Now) {
        self.state.is_reported = now.elapsed >= self.state.next_report;
        if !self.state.is_reported {
            return;
        }
        self.state.next_report = now.elapsed + STATUS_INTERVAL;
        self.shared.registry.catch_up();

        let uptime = self.started.elapsed().as_secs();
        let mut detail = Detail::of(&self.core, &self.name, &self.shared.peers.all(), uptime);
        detail.accepts_entries &= !self.shared.admission_queue.is_overloaded();
        detail.status.recovery.rejoins =
            self.state.rejoins.update(self.core.history(), &self.shared.reader, now.wall);
        detail.status.recovery.not_cosigning = self.state.participation.update(&self.core, now.elapsed);
        let detail = Arc::new(detail);
        let before = self.detail.send_replace(detail.clone());
        if detail.status.view != before.status.view {
            info!(view = detail.status.view, primary = detail.status.primary, "the view changes");
        }
        if let Some(absence) = detail.absence.as_ref().filter(|_| detail.absence != before.absence) {
            warn!("{absence}");
        }
        if let Some(trouble) = self.core.clock_problem()
            && before.clock.is_none_or(|before| discriminant(&before) != discriminant(&trouble))
        {
            warn!("{trouble}");
        }
    }

    /// Stores the rest of the log, so that the next start has nothing to replay.
    async fn wind_down(&mut self) -> Result<(), Stopped> {
        self.shared.entrance.patience.set(false);
        let mut storing = self.state.is_flushing;
        loop {
            if !storing && !self.store()? {
                return Ok(());
            }
            storing = true;
            match self.disk.recv().await {
                Some(DiskReport::Stored(_)) => {
                    storing = false;
                    self.shorten_journal()?;
                }
                Some(DiskReport::Failed(message)) => return Err(Stopped::Disk(message)),
                // Events can't be handled any more.
                Some(DiskReport::Event(_) | DiskReport::Replicated) => {}
                None => return Ok(()),
            }
        }
    }

    /// Replaces the journal by the records that are still needed, if it has grown enough or may hold an erased entry.
    fn shorten_journal(&mut self) -> Result<(), Stopped> {
        let erased = self.shared.reader.erased_count();
        let may_hold_erased = std::mem::replace(&mut self.state.erased, erased) < erased;
        if may_hold_erased
            || self.shared.journal_stats.take_rotation(self.core.ledger().reader().unflushed_bytes())
        {
            // All effects so far have to be in the journal before the records that replace them are computed.
            self.apply_effects()?;
            let _ = self.journal.send(Job::Rotate(self.core.live_records()));
        }
        Ok(())
    }

    /// Plans a flush of the log. Returns false if there is nothing to store.
    fn store(&mut self) -> Result<bool, Stopped> {
        let plan =
            StoredLedger::plan_incremental_flush(&mut self.core).map_err(|e| Stopped::Disk(e.to_string()))?;
        match plan {
            None => Ok(false),
            Some(plan) => {
                let _ = self.journal.send(Job::Flush(plan));
                Ok(true)
            }
        }
    }

    fn apply_effects(&mut self) -> Result<(), Stopped> {
        self.shared.entrance.update(&mut self.core);
        self.shared.admission_queue.set_room(self.core.room());
        let mut effects = self.core.take_effects();
        self.state.stages.observe(&effects, &self.shared.histograms);
        if let Some(watermark) = &mut self.watermark {
            let has_peers = self.shared.peers.all().iter().next().is_some();
            watermark
                .filter(&self.core, &mut effects, has_peers)
                .map_err(|error| Stopped::Disk(error.to_string()))?;
        }

        // The peers come first, since some frames may go to a new one.
        self.update_council(&mut effects);
        self.journal_and_send(&mut effects);
        self.begin_checks(&effects);
        self.notify_clients(&mut effects);
        self.keep_evidence(effects.evidence);
        effects.halt.map_or(Ok(()), |halt| Err(halt.into()))
    }

    fn update_council(&mut self, effects: &mut Effects) {
        if effects.learner_changed || effects.council.is_some() {
            self.shared.peers.update(self.core.known_history(), self.core.learners());
        }
        if let Some(history) = effects.council.take() {
            self.shared.registry.set_council(&history);
            self.publish_history(history);
            say_where_it_stands(&self.core);
        }
    }

    /// Shows a history to the node's other tasks. A solo log certifies its step alone and at once, and after a crash it
    /// could end the epoch in another way. So that step is shown only once it is in the journal.
    fn publish_history(&mut self, history: Arc<CouncilHistory>) {
        let signers = history.steps().last().map(|step| &step.link.certificate.signatures[..]);
        if !matches!(signers, Some([(signer, _)]) if *signer == self.core.replica().id()) {
            self.history.send_replace(history);
            return;
        }

        let (durable, journaled) = oneshot::channel();
        self.state.acks.push(durable);
        let published = self.history.clone();
        tokio::spawn(async move {
            if journaled.await.is_ok() {
                published.send_modify(|known| {
                    if known.epoch() < history.epoch() {
                        *known = history;
                    }
                });
            }
        });
    }

    fn journal_and_send(&mut self, effects: &mut Effects) {
        let records = take(&mut effects.records);
        let mut sealed = take(&mut effects.sealed);
        let mut acks = take(&mut self.state.acks);
        if effects.halt.is_some() {
            // The entries that these clients wait for may have no records.
            acks.clear();
        }
        if self.shared.entrance.patience.is_waiting() {
            // Frames would pile up behind the journal. The others take their loss like a partition.
            sealed.retain(|sealed| matches!(sealed, Sealed::Back(_)));
        }

        if !records.is_empty() || !sealed.is_empty() || !acks.is_empty() {
            // If the thread has ended, its last message is on the way.
            let _ = self.journal.send(Job::Write { records, sealed, acks });
        }
        for (to, frame) in take(&mut effects.frames) {
            self.shared.peers.send(to, &frame);
        }
    }

    fn begin_checks(&mut self, effects: &Effects) {
        for (member, entries) in &effects.check {
            if !self.checker.push_for(*member, entries) {
                self.core.drop_checks(*member);
            }
        }
        self.checker.dispatch(Demand::of(&self.core, !effects.executed.is_empty()));
    }

    fn notify_clients(&self, effects: &mut Effects) {
        // A client may read the registry as soon as it has its result.
        self.shared.registry.push(take(&mut effects.registry));

        for (leaf, reason) in take(&mut effects.refused) {
            self.shared.waiters.refused(leaf, reason);
        }
        for (leaves, size) in &effects.executed {
            self.shared.waiters.executed(leaves, *size);
        }
        if let Some(size) = effects.certified {
            self.shared.waiters.certified(size);
        }
    }

    fn keep_evidence(&self, found: Vec<Evidence>) {
        for evidence in found {
            let culprit = evidence.culprit();
            let seat = self.core.history().seat(culprit);
            let member = seat.map_or_else(|| culprit.to_string(), |seat| seat.member.name.to_string());
            // The thread outlives the driver.
            let _ = self.stored_later.send(StoreJob::Keep(Accusation { member, evidence }.into()));
        }
    }
}

/// Returns an input with those that wait behind it.
fn drain<T>(first: Option<T>, queue: &mut mpsc::Receiver<T>) -> Vec<T> {
    first.into_iter().chain(std::iter::from_fn(|| queue.try_recv().ok())).take(EVENTS_AT_ONCE).collect()
}

/// Tells the operator about the node's standing in the council.
fn say_where_it_stands(core: &Core<StoredLedger>) {
    let epoch = core.history().council().epoch().0;
    match core.membership() {
        _ if let Some(absence) = core.absence() => info!(epoch, "{absence}"),
        MembershipState::Member => info!(epoch, "member of the council"),
        MembershipState::Newcomer => info!(
            epoch,
            "not a member yet: waits for the council to execute the change that adds this node, and for a member to call"
        ),
        MembershipState::Former => {
            warn!(epoch, "removed from the council: this node only serves what it has");
        }
    }
}

//! Access to a running member from other tasks and threads.

use std::{
    fmt,
    sync::{Arc, OnceLock, atomic::AtomicU64},
    time::Duration,
};

use jurat_council::{CouncilHistory, OrderRefusal};
use jurat_crypto::Digest;
use jurat_log::{TreeSize, UnixMillis};
use jurat_member::OtherHistory;
use jurat_pbft::Now;
use jurat_store::LogReader;
use tokio::sync::{mpsc, oneshot, watch};

use crate::{
    CheckerStats, Clock, Commitments, Detail, EvidenceStats, JournalStats, LinkCounters, Peers, Receipts,
    RegistryView,
    admission::Admission,
    admission_queue::AdmissionQueue,
    checker::CheckJob,
    clock_jumps::{ClockJump, WatchedClock},
    driver::{DateRequest, DiskReport, Request},
    entrance::Entrance,
    histograms::Histograms,
    replication::Replication,
    turns::Turns,
    waiters::Waiters,
};

/// Time after a start for which clients wait for a member to rejoin, in seconds.
const QUICK_REJOIN: u64 = 10;
/// Maximum time for which a read waits for a member that has just started to catch up.
const QUICK_COPY: Duration = Duration::from_secs(2);

/// A handle for submitting entries to a running member, and for reading its state.
pub struct Handle {
    /// The log.
    pub reader: LogReader,
    /// Receipts of certified entries.
    pub receipts: Receipts,
    /// The registry.
    pub registry: Arc<RegistryView>,
    /// The council's history.
    pub history: watch::Receiver<Arc<CouncilHistory>>,
    /// The other members.
    pub peers: Arc<Peers>,
    /// The member's clock.
    pub clock: Clock,
    /// Number of submitted entries that passed all checks.
    pub accepted: Arc<AtomicU64>,
    /// Counters of checked entries.
    pub checker_stats: Arc<CheckerStats>,
    /// Counters of the journal.
    pub journal_stats: Arc<JournalStats>,
    /// Counters of evidence against members.
    pub evidence_stats: Arc<EvidenceStats>,
    /// Counters of events on links.
    pub link_counters: Arc<LinkCounters>,
    /// The terms and the room for new entries.
    pub entrance: Entrance,
    /// The history by which this node learned that it is an old copy of a solo log that has grown. It then stops.
    pub outgrown: Arc<OnceLock<CouncilHistory>>,
    /// The replication of a solo log that has a published copy.
    pub replication: Option<Arc<Replication>>,
    pub(crate) watched_clock: Arc<WatchedClock>,
    /// True while the driver waits for the end of a jump.
    pub(crate) is_held: watch::Sender<bool>,
    pub(crate) requests: mpsc::Sender<Request>,
    pub(crate) back: mpsc::UnboundedSender<DiskReport>,
    pub(crate) admission_queue: Arc<AdmissionQueue>,
    pub(crate) checks: mpsc::Sender<CheckJob>,
    pub(crate) admission: Arc<Admission>,
    /// Limits the number of threads that admit operations.
    pub(crate) turns: Turns,
    pub(crate) histograms: Arc<Histograms>,
    pub(crate) waiters: Arc<Waiters>,
    pub(crate) detail: watch::Receiver<Arc<Detail>>,
}

/// The member is stopping, and did not complete the request.
#[derive(Debug, Clone, Copy, thiserror::Error)]
#[error("the node stops")]
pub struct Stopping;

impl Handle {
    /// Returns the latest snapshot of the member's state.
    pub fn detail(&self) -> Arc<Detail> {
        self.detail.borrow().clone()
    }

    /// Reads the clocks, and says if the node must not sign with that time.
    pub fn read_clock(&self) -> (Now, Option<ClockJump>) {
        self.watched_clock.read()
    }

    /// Returns the jump of the clock that keeps the node from signing.
    pub fn clock_jump(&self) -> Option<ClockJump> {
        self.read_clock().1
    }

    /// Returns the reason why a solo node takes no entries, if its synchronous copy is down.
    pub fn copy_outage(&self) -> Option<String> {
        self.replication.as_ref()?.outage()
    }

    /// Waits while a member that has just started is rejoining, which takes a moment if its log is short.
    pub(crate) async fn await_quick_rejoin(&self) {
        let is_over = |detail: &Arc<Detail>| detail.absence.is_none() || detail.status.uptime >= QUICK_REJOIN;
        if !is_over(&self.detail.borrow()) {
            let _ = self.detail.clone().wait_for(is_over).await;
        }
    }

    /// Returns false while the member is copying the log. Soon after its start it waits a moment, in which a short
    /// log arrives.
    pub async fn has_whole_log(&self) -> bool {
        let is_over = |detail: &Arc<Detail>| !detail.is_copying || detail.status.uptime >= QUICK_REJOIN;
        self.wait_briefly(is_over).await;
        !self.detail.borrow().is_copying
    }

    /// Returns true if the member's refusals are the council's. Soon after its start it waits a moment for the statuses
    /// of connected members.
    pub async fn is_current(&self) -> bool {
        let is_over = |detail: &Arc<Detail>| {
            detail.goal.is_none() || !detail.status.has_quorum || detail.status.uptime >= QUICK_REJOIN
        };
        self.wait_briefly(is_over).await;
        self.detail.borrow().goal.is_none()
    }

    /// Returns false if the member lacks batches that the others have reported, and doesn't get them in a moment. Without
    /// a quorum, or without room on its disk, it can only answer from what it has.
    pub async fn has_reported_batches(&self) -> bool {
        if self.detail.borrow().goal.is_none() || self.entrance.is_paused() {
            return true;
        }
        // The first reports take a moment after a start.
        let is_informed =
            |detail: &Arc<Detail>| detail.goal.is_none() || detail.status.uptime >= QUICK_COPY.as_secs();
        self.wait_briefly(is_informed).await;

        let Some(goal) = self.detail().goal else { return true };
        let has_goal = |detail: &Arc<Detail>| {
            detail.status.sequence >= goal || !detail.status.has_quorum || detail.is_former_member()
        };
        self.wait_briefly(has_goal).await;
        has_goal(&self.detail())
    }

    /// Waits until the member's state meets a condition, for at most [`QUICK_COPY`].
    async fn wait_briefly(&self, is_met: impl Fn(&Arc<Detail>) -> bool) {
        if !is_met(&self.detail.borrow()) {
            let _ = tokio::time::timeout(QUICK_COPY, self.detail.clone().wait_for(is_met)).await;
        }
    }

    /// Returns the number of entries whose receipt a client waits for.
    pub fn awaited_entries(&self) -> usize {
        self.waiters.len()
    }

    /// Returns the reason for which an entry was logged as refused, if it is still remembered.
    pub fn why_refused(&self, leaf: &Digest) -> Option<OrderRefusal> {
        self.waiters.why_refused(leaf)
    }

    /// Returns access to the log for private commitments.
    pub fn commitments(&self) -> Commitments {
        Commitments::new(self.reader.clone(), self.requests.clone())
    }

    /// Returns the date for one more cosignature on the whole log, or `None` if the log has another tree: see
    /// [`Core::date_again`](jurat_member::Core::date_again). Blocks until the date is in the journal. Times are in
    /// seconds since the Unix epoch.
    pub fn date_again(&self, size: TreeSize, root: Digest, now: u64) -> Result<Option<u64>, Stopping> {
        if self.entrance.patience.is_waiting() {
            return Err(Stopping);
        }
        let ((date, dated), (durable, stored)) = (oneshot::channel(), oneshot::channel());
        let asked = DateRequest { size, root, now, date, durable };
        self.requests.blocking_send(Request::Date(asked)).map_err(|_| Stopping)?;
        let Some(date) = dated.blocking_recv().map_err(|_| Stopping)? else { return Ok(None) };
        stored.blocking_recv().map_err(|_| Stopping)?;
        Ok(Some(date))
    }

    /// Voids a solo log's invitations that were signed up to this time, until the node stops.
    pub async fn call_off(&self, time: UnixMillis) -> Result<(), Stopping> {
        self.requests.send(Request::CallOff(time)).await.map_err(|_| Stopping)
    }

    /// Gives the member a history that its operator trusts: see [`Core::extend_history`](jurat_member::Core::extend_history).
    pub async fn extend_history(
        &self,
        given: CouncilHistory,
    ) -> Result<Result<bool, OtherHistory>, Stopping> {
        let (client, outcome) = oneshot::channel();
        self.requests.send(Request::History(given.into(), client)).await.map_err(|_| Stopping)?;
        outcome.await.map_err(|_| Stopping)
    }

    /// Stops the member because another part of the node can't write to the disk.
    pub fn report_disk_failure(&self, message: String) {
        // This fails only if the member has stopped already.
        let _ = self.back.send(DiskReport::Failed(message));
    }
}

impl fmt::Debug for Handle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Handle({:?})", self.reader)
    }
}

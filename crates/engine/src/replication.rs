//! The replication of a solo log to its published copy: the state that the driver shares with the publisher.
//!
//! With synchronous replication, a signed checkpoint waits here and enters the stored log only once the copy has it.
//! Receipts, proofs, backups and the node's files all take their checkpoints from that log, so none can be ahead of the
//! copy. The driver holds back the effects that don't pass through the log.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use jurat_council::CouncilHistory;
use jurat_log::TreeSize;
use tokio::sync::{Notify, mpsc};

use crate::driver::DiskReport;

/// Time for which a checkpoint may wait before the copy counts as down. A hung disk reports no error.
const MAX_WAIT: Duration = Duration::from_secs(10);

/// The way in which a solo log is replicated.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReplicationMode {
    /// The copy follows on a timer.
    Asynchronous,
    /// No signature leaves the node before the copy can restore it.
    Synchronous,
}

/// The state of a solo log's replication.
#[derive(Debug)]
pub struct Replication {
    mode: ReplicationMode,
    state: Mutex<ReplicationState>,
    has_news: Notify,
    driver: mpsc::UnboundedSender<DiskReport>,
}

/// Signed data that only the publisher may see.
#[derive(Debug, Clone, Default)]
pub struct Unreplicated {
    /// Checkpoints, by size.
    pub checkpoints: BTreeMap<TreeSize, Arc<str>>,
    /// The council's history, if the last of these checkpoints ends an epoch.
    pub history: Option<Arc<CouncilHistory>>,
}

#[derive(Debug, Default)]
pub(crate) struct ReplicationState {
    /// True while this node is the log's only member.
    pub(crate) is_alone: bool,
    /// Size of the log after the last batch that this node decided alone.
    pub(crate) decided: TreeSize,
    /// The watermark: the size up to which signatures may leave the node.
    pub(crate) replicated: TreeSize,
    /// True once the copy has shown that this node's data is not an old snapshot.
    pub(crate) is_confirmed: bool,
    /// The checkpoints that are not stored yet, each with the start of its wait.
    pub(crate) checkpoints: BTreeMap<TreeSize, (Arc<str>, Instant)>,
    /// A stored checkpoint with a fresh cosignature that is not served yet.
    pub(crate) refreshed: Option<(TreeSize, String)>,
    /// The core's history, which may be ahead of the journal.
    pub(crate) history: Option<Arc<CouncilHistory>>,
    failure: Option<String>,
}

impl ReplicationState {
    /// Returns true if the copy is the only other place that could have this node's latest decisions.
    pub(crate) fn needs_copy(&self) -> bool {
        self.is_alone || self.replicated < self.decided
    }
}

impl Replication {
    pub(crate) fn new(mode: ReplicationMode, driver: mpsc::UnboundedSender<DiskReport>) -> Self {
        Self { mode, state: Mutex::default(), has_news: Notify::new(), driver }
    }

    /// Creates the state of a solo log that has stored the checkpoint of a size, for a test in the driver's place.
    #[must_use]
    pub fn without_driver(mode: ReplicationMode, stored: TreeSize) -> Self {
        let state = ReplicationState { is_alone: true, replicated: stored, ..ReplicationState::default() };
        Self { state: Mutex::new(state), ..Self::new(mode, mpsc::unbounded_channel().0) }
    }

    /// Replaces the waiting checkpoints and returns the watermark, for a test in the driver's place.
    pub fn offer(&self, waiting: impl Iterator<Item = (TreeSize, Arc<str>)>) -> TreeSize {
        let mut state = self.state();
        state.checkpoints = waiting.map(|(size, note)| (size, (note, Instant::now()))).collect();
        state.replicated
    }

    pub(crate) fn state(&self) -> MutexGuard<'_, ReplicationState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the configured mode.
    pub const fn mode(&self) -> ReplicationMode {
        self.mode
    }

    /// Returns true while this node is the log's only member. A successor that is catching up is not.
    pub fn is_alone(&self) -> bool {
        self.state().is_alone
    }

    /// Returns true if the copy needs this node's decisions up to a size, because no other member has them.
    pub fn needs_decisions(&self, size: TreeSize) -> bool {
        let state = self.state();
        state.is_alone || size <= state.decided
    }

    /// Returns true if a copy's history has the very step with which this node stopped being alone.
    pub fn is_succeeded_in(&self, published: &CouncilHistory) -> bool {
        let state = self.state();
        !state.is_alone && state.history.as_ref().is_some_and(|own| published.continues(own))
    }

    /// Returns true while signatures wait for the copy, which ends when the log grows or the node is replaced.
    pub fn is_synchronous(&self) -> bool {
        self.mode == ReplicationMode::Synchronous && self.state().needs_copy()
    }

    /// Returns the reason why the node takes no entries, if its synchronous copy is down.
    pub fn outage(&self) -> Option<String> {
        if !self.is_synchronous() {
            return None;
        }
        let state = self.state();
        let cause = state.failure.clone().or_else(|| {
            let (_, (_, since)) = state.checkpoints.iter().find(|(size, _)| **size > state.replicated)?;
            let waited = since.elapsed();
            (waited > MAX_WAIT).then(|| format!("a write to it has taken {} s so far", waited.as_secs()))
        })?;
        Some(format!("this log takes no entries while its synchronous copy is down: {cause}"))
    }

    /// Returns the data that waits for the copy. All of it is in the journal.
    pub fn unreplicated(&self) -> Unreplicated {
        let state = self.state();
        let checkpoints: BTreeMap<_, _> =
            state.checkpoints.iter().map(|(size, (note, _))| (*size, note.clone())).collect();
        let ends_here = |history: &Arc<CouncilHistory>| {
            history.steps().last().is_some_and(|step| checkpoints.contains_key(&step.size))
        };
        Unreplicated { history: state.history.clone().filter(ends_here), checkpoints }
    }

    /// Waits until a further checkpoint needs the copy.
    pub async fn news(&self) {
        self.has_news.notified().await;
    }

    /// Records that the copy can restore this many entries, and has none that this node lacks.
    pub fn confirm(&self, size: TreeSize) {
        let mut state = self.state();
        state.replicated = state.replicated.max(size);
        state.is_confirmed = true;
        // This fails only if the member has stopped already.
        let _ = self.driver.send(DiskReport::Replicated);
    }

    /// Records why the copy can't be used, or that it works again.
    pub fn set_failure(&self, failure: Option<String>) {
        self.state().failure = failure;
    }

    /// Stops the member, whose data is behind its copy.
    pub fn stop(&self, reason: String) {
        let _ = self.driver.send(DiskReport::Failed(reason));
    }

    /// Takes a newly certified checkpoint. Returns false if it needn't wait, because other members have signed it.
    pub(crate) fn hold(&self, size: TreeSize, note: &str) -> bool {
        let mut state = self.state();
        if size > state.decided {
            state.replicated = state.replicated.max(size);
            return false;
        }
        state.checkpoints.insert(size, (note.into(), Instant::now()));
        self.has_news.notify_one();
        true
    }
}

//! State shared by request handlers.

use std::{sync::Arc, time::Duration};

use axum::extract::FromRef;
use jurat_log::TreeSize;
use jurat_member::CouncilHistory;
use jurat_store::LogReader;
use tokio::sync::{Semaphore, mpsc, watch};

use super::intake::Bodies;
use crate::{
    bulletins::Bulletins,
    checker::{Checker, CheckerStats},
    driver::Request,
    evidence::EvidenceStats,
    journal_writer::JournalStats,
    link::{LinkCounters, Peers},
    mirror::Mirrors,
    outside_witnesses::Witnessed,
    publisher::Progress,
    receipts::Receipts,
    registry_view::RegistryView,
    status::Detail,
    waiters::Waiters,
    witness::NodeWitness,
};

/// Access to the parts of a member's node.
pub(crate) struct Shared {
    pub(crate) reader: LogReader,
    pub(crate) receipts: Receipts,
    pub(crate) witness: NodeWitness,
    pub(crate) mirrors: Mirrors,
    /// Progress of publishing, if the node publishes its log.
    pub(crate) publishing: Option<Progress>,
    pub(crate) requests: mpsc::Sender<Request>,
    pub(crate) checker: Checker,
    pub(crate) waiters: Arc<Waiters>,
    pub(crate) registry: Arc<RegistryView>,
    pub(crate) detail: watch::Receiver<Arc<Detail>>,
    pub(crate) checker_stats: Arc<CheckerStats>,
    pub(crate) journal_stats: Arc<JournalStats>,
    pub(crate) evidence_stats: Arc<EvidenceStats>,
    pub(crate) link_counters: Arc<LinkCounters>,
    pub(crate) peers: Arc<Peers>,
    pub(crate) history: watch::Receiver<Arc<CouncilHistory>>,
    pub(crate) http: HttpLimits,
    pub(crate) registry_turns: Arc<Semaphore>,
    /// Limits the number of simple peers that read the log at a time.
    pub(crate) simple_turns: Arc<Semaphore>,
    pub(crate) bulletins: Arc<Bulletins>,
    pub(crate) bulletin_turns: Arc<Semaphore>,
    pub(crate) bodies: Bodies,
    pub(crate) http_stats: HttpStats,
    /// The checkpoint of the empty log, signed with this member's log key.
    pub(crate) empty_checkpoint: Arc<str>,
    /// The latest checkpoint cosigned by witnesses outside the council.
    pub(crate) witnessed: Witnessed,
}

/// Access to the node's log for HTTP, on members and followers alike.
#[derive(Clone, Debug)]
pub(crate) struct LogView {
    pub(crate) reader: LogReader,
    /// The checkpoint served while the log is empty, since C2SP requires each log to have one. A follower has
    /// none.
    pub(crate) empty_checkpoint: Option<Arc<str>>,
    /// The latest checkpoint cosigned by witnesses outside the council.
    pub(crate) witnessed: Witnessed,
    /// Index of the first published entry.
    pub(crate) minimum_index: TreeSize,
    /// Limits the number of simple peers that read the log at a time.
    pub(crate) simple_turns: Arc<Semaphore>,
}

impl FromRef<Arc<Shared>> for LogView {
    fn from_ref(shared: &Arc<Shared>) -> Self {
        Self {
            reader: shared.reader.clone(),
            empty_checkpoint: Some(shared.empty_checkpoint.clone()),
            witnessed: shared.witnessed.clone(),
            minimum_index: shared.http.minimum_index,
            simple_turns: shared.simple_turns.clone(),
        }
    }
}

impl FromRef<Arc<Shared>> for NodeWitness {
    fn from_ref(shared: &Arc<Shared>) -> Self {
        shared.witness.clone()
    }
}

/// Time limits of the HTTP interface.
#[derive(Debug, Clone, Copy)]
pub(crate) struct HttpLimits {
    /// Maximum time for which a submission waits for its receipt.
    pub(crate) receipt_timeout: Duration,
    /// Maximum time for which it waits while the council has no quorum.
    pub(crate) no_quorum_timeout: Duration,
    /// Index of the first published entry.
    pub(crate) minimum_index: TreeSize,
}

/// Counters of the HTTP interface.
#[derive(Debug, Default)]
pub(crate) struct HttpStats {
    pub(crate) accepted: std::sync::atomic::AtomicU64,
    pub(crate) refused: std::sync::atomic::AtomicU64,
    pub(crate) overloaded: std::sync::atomic::AtomicU64,
    pub(crate) timed_out: std::sync::atomic::AtomicU64,
    pub(crate) connections_refused: std::sync::atomic::AtomicU64,
}

impl Shared {
    /// Returns the latest snapshot of the node's state.
    pub(crate) fn detail(&self) -> Arc<Detail> {
        self.detail.borrow().clone()
    }
}

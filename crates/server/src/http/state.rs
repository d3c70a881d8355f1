//! State shared by request handlers.

use std::sync::{Arc, atomic::AtomicU64};

use axum::extract::FromRef;
use jurat_backup::PublishProgress;
use jurat_config::WithheldFile;
use jurat_content::PhotoLists;
use jurat_crypto::SigningKey;
use jurat_engine::Handle;
use jurat_http::{Destination, HttpStats};
use jurat_log::{LeafIndex, TreeSize};
use jurat_mail_node::Bulletins;
use jurat_store::LogReader;

use crate::{
    mirror::Mirrors,
    outside_witnesses::{PlainSigner, Witnessed},
    problems::{Alarm, AlarmKind, MemberProblems},
    witness::NodeWitness,
};

/// Access to the parts of a member's node.
pub(crate) struct Shared {
    pub(crate) member: Arc<Handle>,
    pub(crate) council: Arc<dyn Destination>,
    pub(crate) log: LogView,
    pub(crate) witness: NodeWitness,
    pub(crate) plain_signer: Arc<PlainSigner>,
    pub(crate) mirrors: Mirrors,
    /// Progress of publishing, if the node publishes its log.
    pub(crate) publishing: Option<PublishProgress>,
    /// The last registry operation that waited for a synchronous copy at the start.
    pub(crate) held_operation: Option<LeafIndex>,
    pub(crate) bulletins: Arc<Bulletins>,
    /// The key with which the node signs as its federation's admin.
    pub(crate) link_key: SigningKey,
    /// The last known number of proposals that wait for this member's vote.
    pub(crate) waiting_votes: AtomicU64,
    pub(crate) invitations: crate::invitations::Invitations,
    pub(crate) problems: MemberProblems,
    pub(crate) http_stats: Arc<HttpStats>,
    pub(crate) requests: super::request_metrics::RequestMetrics,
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
    pub(crate) withheld: Arc<WithheldFile>,
    pub(crate) photos: Arc<PhotoLists>,
    /// The registry of the genesis, unless the node follows its log by a policy.
    pub(crate) first_registry: Option<Arc<jurat_trust::Registry>>,
}

impl LogView {
    /// Returns alarms about whatever keeps entries from readers.
    pub(crate) fn alarms(&self) -> impl Iterator<Item = Alarm> {
        let damage =
            self.reader.first_damage().map(|damage| format!("a read of the stored log has failed: {damage}"));
        let others = [self.withheld.alarm(), damage].into_iter().flatten().map(Alarm::other);
        self.witnessed.alarm().map(|text| AlarmKind::Witnesses.of(text)).into_iter().chain(others)
    }
}

impl FromRef<Arc<Shared>> for LogView {
    fn from_ref(shared: &Arc<Shared>) -> Self {
        shared.log.clone()
    }
}

impl FromRef<Arc<Shared>> for NodeWitness {
    fn from_ref(shared: &Arc<Shared>) -> Self {
        shared.witness.clone()
    }
}

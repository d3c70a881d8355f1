//! The log to which statements go: its nodes, and the signatures that its receipts must have.

pub(crate) mod checked_log;
mod checks;
pub(crate) mod workers;

use std::{
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use jurat_client::{Client, ClientError, LoggedReceipt};
use jurat_council::CouncilHistory;
use jurat_log::{Attestation, Policy};
use jurat_verify::{Location, Source, internal::Choice};

pub(crate) use self::checked_log::CheckedLog;
use self::workers::Workers;
use crate::{Anchor, Failure, Signer};

/// Time limit for a submission. It is longer than a node waits, so that the node reports why there is no receipt.
const TIMEOUT: Duration = Duration::from_mins(1);

/// The council that logs your statements. Clones share their connections, and the changes of the council that they learn.
///
/// Requests block the calling thread. Asynchronous programs should make them in a task that may block.
#[derive(Debug, Clone)]
pub struct Council {
    pub(crate) client: Client,
    anchor: Arc<Mutex<Option<Anchor>>>,
    pub(crate) workers: Arc<Workers>,
}

impl Council {
    /// Names a council by its history or policy, and by the URLs of its nodes, separated by commas. Nothing is sent to a log
    /// that the anchor doesn't accept, and every receipt is checked against it.
    ///
    /// Statements go to the first node that has the largest checkpoint.
    /// If the nodes fail or are stale, those whose URLs are in the anchor are asked. A fresh receipt has no outside witnesses, so those
    /// that were [required](Anchor::require_witnesses) on top of a history are not checked.
    pub fn new(anchor: Anchor, nodes: &str) -> Result<Self, Failure> {
        let mut client = Client::new(nodes, TIMEOUT)?;
        for spare in nodes_in(&anchor.present_policy()?) {
            client.add_spare(spare);
        }
        Self::of(client, Some(anchor.without_witnesses()))
    }

    /// Like [`new`](Self::new), with only the nodes whose URLs are in the anchor. A history lacks those of the founders.
    pub fn listed_in(anchor: Anchor) -> Result<Self, Failure> {
        let policy = anchor.present_policy()?;
        let Some(first) = nodes_in(&policy).next() else {
            return Err(Failure::Usage("the history or policy does not name the nodes of one log".into()));
        };
        Self::new(anchor, first)
    }

    /// Like [`new`](Self::new), for an anchor that the user may not have meant for these nodes. Its members get nothing.
    #[doc(hidden)]
    pub fn without_spares(anchor: Anchor, nodes: &str) -> Result<Self, Failure> {
        Self::of(Client::new(nodes, TIMEOUT)?, Some(anchor.without_witnesses()))
    }

    /// Takes any log that these nodes serve. Receipts are checked, except for the signatures of their checkpoints.
    pub fn unpinned(nodes: &str) -> Result<Self, Failure> {
        Self::of(Client::new(nodes, TIMEOUT)?, None)
    }

    fn of(client: Client, anchor: Option<Anchor>) -> Result<Self, Failure> {
        Ok(Self { client, anchor: Arc::new(Mutex::new(anchor)), workers: Arc::new(Workers::start()?) })
    }

    /// Asks a node for its council's history. Each step is verified, but the genesis is only the node's word.
    pub fn history(&self) -> Result<CouncilHistory, Failure> {
        self.history_at(&self.client)
    }

    fn history_at(&self, node: &Client) -> Result<CouncilHistory, Failure> {
        let client = node.clone();
        self.workers.spawn(async move { checks::fetch_history(&client).await }).wait()
    }

    /// Checks that the log is the right one for the anchor and the signer, before anything becomes public.
    pub(crate) fn check(&self, signer: Option<&Signer>) -> Result<CheckedLog, Failure> {
        let client = self.client.clone();
        let anchor = self.anchor().clone();
        let log = self.workers.spawn(async move { CheckedLog::open(&client, anchor).await }).wait()?;
        if let Some(signer) = signer.filter(|signer| signer.is_restricted()) {
            signer.check_network(self.history_at(log.node())?.genesis().network())?;
        }

        // Another thread may have learnt of a later epoch meanwhile.
        let mut known = self.anchor();
        if log.anchor.as_ref().map(Anchor::epoch) > known.as_ref().map(Anchor::epoch) {
            known.clone_from(&log.anchor);
        }
        Ok(log)
    }

    /// Submits one attestation, and checks its receipt.
    pub(crate) fn submit(
        &self,
        attestation: &Attestation,
        log: &CheckedLog,
    ) -> Result<LoggedReceipt, Failure> {
        log.submit(|node| {
            let node = node.clone();
            let attestation = attestation.clone();
            match self.workers.spawn(async move { Ok(node.attest(&attestation).await) }).wait()? {
                Err(wrong @ (ClientError::Receipt(_) | ClientError::Nonsense(_))) => Ok(Err(wrong.into())),
                answer => Ok(Ok(answer?)),
            }
        })
    }

    /// Chooses the nodes for a question about the log.
    pub(crate) fn sources(&self, anchor: Option<&Anchor>) -> Result<Choice<Arc<dyn Source>>, Failure> {
        Choice::among(source_at(&self.client)?, anchor)
    }

    fn anchor(&self) -> MutexGuard<'_, Option<Anchor>> {
        self.anchor.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn source_at(node: &Client) -> Result<Arc<dyn Source>, Failure> {
    Ok(Arc::new(Location::new(node.nodes())?.among(node.servers())))
}

/// Returns the URLs of a log's nodes. A policy of several logs has none, since it doesn't say which log is meant.
pub fn nodes_in(policy: &Policy) -> impl Iterator<Item = &str> {
    let has_one_log = policy.origins().all(|origin| Some(origin) == policy.origins().next());
    let logs = if has_one_log { policy.logs() } else { &[] };
    logs.iter().filter_map(|log| str::from_utf8(log.url.as_ref()?.as_bytes()).ok())
}

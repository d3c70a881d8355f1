//! The log to which statements go: its nodes, and the signatures that its receipts must have.

pub(crate) mod checked_log;
pub(crate) mod checks;
pub(crate) mod lines;
mod receipts;

use std::{
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use jurat_client::{Client, ClientError, LoggedReceipt};
use jurat_council::CouncilHistory;
use jurat_log::Attestation;
use jurat_trust::Revoker;
use jurat_verify::{
    Location,
    rules::Need,
    source::{Candidate, View},
};

pub(crate) use self::checked_log::CheckedLog;
use crate::{
    Anchor, Failure, Signer, Vkey,
    nodes::{first_node_in, with_spares},
    standing::{Deadline, NodeLog, Reader, Recent},
};

/// The words with which a log refuses a key that has ended.
const ANY_END: &str = "was retired, rotated or revoked";
/// Time limit for a submission. It is longer than a node waits, so that the node reports why there is no receipt.
const TIMEOUT: Duration = Duration::from_mins(1);

/// The council that logs your statements. Clones share their connections, and the changes of the council that they learn.
///
/// Requests block the calling thread. Asynchronous programs should make them in a task that may block.
#[derive(Debug, Clone)]
pub struct Council {
    pub(crate) location: Location,
    anchor: Arc<Mutex<Option<Anchor>>>,
    pub(crate) recent: Recent,
    pub(crate) deadline: Deadline,
}

impl Council {
    /// Names a council by its history or policy, and by the URLs of its nodes, separated by commas. Nothing is sent to a log
    /// that the anchor doesn't accept, and every receipt is checked against it.
    ///
    /// Statements go to the first node that has the largest checkpoint.
    /// If the nodes fail or are stale, those whose URLs are in the anchor are asked. A fresh receipt has no outside witnesses, so those
    /// that were [required](Anchor::require_witnesses) on top of a history are not checked.
    pub fn new(anchor: Anchor, nodes: &str) -> Result<Self, Failure> {
        let client = with_spares(Client::new(nodes, TIMEOUT)?, &anchor)?;
        Ok(Self::at(Location::of_client(&client)?, Some(anchor)))
    }

    /// Like [`new`](Self::new), with only the nodes whose URLs are in the anchor. A history lacks those of the founders.
    pub fn listed_in(anchor: Anchor) -> Result<Self, Failure> {
        let first = first_node_in(&anchor)?;
        Self::new(anchor, &first)
    }

    /// Takes any log that these nodes serve. Receipts are checked, except for the signatures of their checkpoints.
    pub fn unpinned(nodes: &str) -> Result<Self, Failure> {
        Ok(Self::at(Location::of_client(&Client::new(nodes, TIMEOUT)?)?, None))
    }

    /// Names the council at a command's location, whose view it then shares.
    pub fn at(location: Location, anchor: Option<Anchor>) -> Self {
        Self {
            location,
            anchor: Arc::new(Mutex::new(anchor.map(Anchor::without_witnesses))),
            recent: Recent::default(),
            deadline: Deadline::default(),
        }
    }

    /// Returns the history or policy that the log must satisfy, if there is one.
    pub fn pinned(&self) -> Option<Anchor> {
        self.anchor().clone()
    }

    /// Returns a clone whose steps share one view. Each public call makes its own, and so sees all earlier withdrawals.
    pub(crate) fn for_one_call(&self) -> Self {
        Self { location: self.location.keeping_view(), deadline: Deadline::default(), ..self.clone() }
    }

    /// Like [`for_one_call`](Self::for_one_call), for a run that must see whatever the node that takes its entries has.
    pub(crate) fn for_routine_call(&self) -> Self {
        Self { location: self.location.keeping_view().comparing_all(), ..self.for_one_call() }
    }

    /// Returns the view of the log, which is polled again if it is old or has failed.
    pub fn view(&self) -> Result<View, Failure> {
        let anchor = self.anchor().clone();
        self.location.view(anchor.as_ref())
    }

    /// Asks a node for its council's history. Each step is verified, but the genesis is only the node's word.
    pub fn history(&self) -> Result<CouncilHistory, Failure> {
        let client = self.location.client()?.with_timeout(TIMEOUT);
        self.location.spawn(async move { checks::fetch_history(&client).await }).wait()?
    }

    /// Checks that the log is the right one for the anchor and the signer, before anything becomes public.
    pub fn check(&self, signer: Option<&Signer>) -> Result<CheckedLog, Failure> {
        self.check_expecting(signer, &[])
    }

    /// Like [`check`](Self::check), for a writer who is about to ask these questions. The first node gets them at once.
    pub(crate) fn check_expecting(
        &self,
        signer: Option<&Signer>,
        needs: &[Need],
    ) -> Result<CheckedLog, Failure> {
        let anchor = self.anchor().clone();
        let view = self.location.view_expecting(anchor.as_ref(), needs)?;
        let log = CheckedLog::open(self.location.clone(), view)?;
        if let Some(signer) = signer.filter(|signer| signer.is_restricted()) {
            signer.check_network(log.history()?.genesis().network())?;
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
        self.send(attestation, log).map_err(|failure| self.with_cause(failure, attestation.attestor()))
    }

    /// Puts the one cause into a log's refusal of an ended key, if the key's record shows it.
    pub(crate) fn with_cause(&self, failure: Failure, key: &Vkey) -> Failure {
        if !failure.refusal().is_some_and(|refusal| refusal.problem().detail.contains(ANY_END)) {
            return failure;
        }
        let ask = |log: &NodeLog| Ok(log.lookup.key(key.key()).map(|record| record.answer));
        let record = Reader::of(self).read(ask, Option::is_some).unwrap_or_default();
        let Some(record) = record.filter(|it| it.grace_until.is_some()) else { return failure };
        let cause = match record.revoked_by {
            _ if record.stolen_since.is_some() => "was revoked as stolen",
            Some(Revoker::Federation) => "was retired by its federation",
            Some(_) => "was revoked by a holder of the key",
            None => "was replaced by a newer key",
        };
        failure.map(|message| message.replacen(ANY_END, cause, 1))
    }

    /// Like [`submit`](Self::submit), without a look-up after a refusal.
    pub(crate) fn send(&self, attestation: &Attestation, log: &CheckedLog) -> Result<LoggedReceipt, Failure> {
        let logged = log.submit(|node| {
            let node = node.clone();
            let attestation = attestation.clone();
            match self.location.spawn(async move { node.attest(&attestation).await }).wait()? {
                Err(wrong @ (ClientError::Receipt(_) | ClientError::Nonsense(_))) => Ok(Err(wrong.into())),
                answer => Ok(Ok(answer?)),
            }
        })?;
        self.recent.note_entry(logged.index, attestation);
        Ok(logged)
    }

    fn anchor(&self) -> MutexGuard<'_, Option<Anchor>> {
        self.anchor.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Returns the client for submissions to a node.
fn client_of(node: &Candidate) -> Result<Client, Failure> {
    let client =
        node.client.as_ref().ok_or_else(|| Failure::Usage("a directory takes no submissions".into()))?;
    Ok(client.with_timeout(TIMEOUT))
}

//! A log that was found to be the right one, with the nodes that may take its entries.

use std::{
    fmt::Display,
    sync::{
        Mutex, PoisonError,
        atomic::{AtomicUsize, Ordering},
    },
};

use jurat_client::{Client, LoggedReceipt};
use jurat_log::{Checkpoint, Note, Receipt};
use jurat_verify::internal::{Choice, Lookup, choose};

use super::{checks, source_at};
use crate::{Anchor, Failure};

const WRONG: &str = "the node's receipt is wrong";

/// The state of a log just before a submission.
pub struct CheckedLog {
    /// The anchor with the council's latest epoch.
    pub(crate) anchor: Option<Anchor>,
    size: u64,
    choice: Choice<Client>,
    /// Number of nodes at the start of the choice that have given a wrong receipt.
    discredited: AtomicUsize,
    /// The council's tree, once a receipt from the days of a sole operator has needed it.
    tree: Mutex<Option<Result<Lookup, Failure>>>,
    /// The node's tree, once an earlier receipt has been compared with it.
    present: Mutex<Option<Result<Lookup, Failure>>>,
}

impl CheckedLog {
    /// Chooses the node, and checks that its log satisfies the anchor. Nothing becomes public.
    pub async fn open(client: &Client, mut anchor: Option<Anchor>) -> Result<Self, Failure> {
        let choice = choose(client, anchor.as_ref()).await?;
        let size = match &mut anchor {
            Some(anchor) => checks::check_log(&choice, anchor).await?,
            None => checks::size_of_log(&choice.first).await?,
        };
        Ok(Self {
            anchor,
            size,
            choice,
            discredited: AtomicUsize::new(0),
            tree: Mutex::default(),
            present: Mutex::default(),
        })
    }

    /// Returns true if an entry was logged before the submission. A log takes a statement only once, and answers a
    /// repetition with the old receipt.
    pub(crate) const fn had(&self, index: u64) -> bool {
        index < self.size
    }

    /// Returns the node that gets the next submission.
    pub fn node(&self) -> &Client {
        self.choice.nodes().nth(self.discredited.load(Ordering::Relaxed)).unwrap_or(&self.choice.first)
    }

    /// Returns true if a wrong receipt is a reason to submit the entry again.
    pub(crate) fn has_other_nodes(&self) -> bool {
        !self.choice.others.is_empty() && self.discredited.load(Ordering::Relaxed) <= self.choice.others.len()
    }

    /// Submits an entry to one node after the other, until a receipt holds. The outer error of `send` is a refusal, which
    /// stands. The inner one is an answer that is not a receipt of this entry.
    pub fn submit(
        &self,
        send: impl Fn(&Client) -> Result<Result<LoggedReceipt, Failure>, Failure>,
    ) -> Result<LoggedReceipt, Failure> {
        loop {
            let discredited = self.discredited.load(Ordering::Relaxed);
            let checked = send(self.node())?
                .and_then(|logged| SignatureChecker::new(self).check(&logged).map(|()| logged));
            if checked.is_err() {
                self.discredited.fetch_max(discredited + 1, Ordering::Relaxed);
            }
            if checked.is_ok() || !self.has_other_nodes() {
                return checked;
            }
        }
    }

    /// Returns true if the node proves that a checkpoint is not in its log's history.
    pub(crate) fn disowns(&self, checkpoint: &Checkpoint) -> bool {
        let mut present = self.present.lock().unwrap_or_else(PoisonError::into_inner);
        // The log grows during a batch. A node that has failed is not asked again.
        present.take_if(|tree| tree.as_ref().is_ok_and(|tree| tree.mismatch(checkpoint).is_some()));
        let tree =
            present.get_or_insert_with(|| Lookup::of_log(source_at(self.node())?, self.anchor.as_ref()));
        tree.as_ref().is_ok_and(|tree| tree.has_in_history(checkpoint) == Ok(false))
    }

    /// Refuses a checkpoint that only the founder has signed, unless the council's log extends it. The founder's key can
    /// still sign any tree for those days, and so does an old copy of its node.
    fn check_taken_over(&self, anchor: &Anchor, checkpoint: &Checkpoint) -> Result<(), Failure> {
        let Some(solo) = checks::solo_size(anchor) else { return Ok(()) };
        if checkpoint.size().value() > solo {
            return Ok(());
        }

        let mut tree = self.tree.lock().unwrap_or_else(PoisonError::into_inner);
        let tree = tree.get_or_insert_with(|| {
            let open = |node: &Client| {
                let tree = Lookup::of_log(source_at(node)?, Some(anchor))?.with_target(solo);
                tree.lag().map_or(Ok(tree), Err)
            };
            self.choice.ask(open, |_| true)
        });
        if tree.as_ref().map_err(Failure::clone)?.has_in_history(checkpoint).map_err(Failure::Unreachable)? {
            return Ok(());
        }
        Err(Failure::False("the council's log doesn't have it; ask another member".into()))
    }
}

/// Checks the signatures of receipts, each by its own epoch: a repeated statement gets its old receipt.
pub(crate) struct SignatureChecker<'a> {
    log: &'a CheckedLog,
    /// The last note that passed. The receipts of a batch share it.
    passed: Option<String>,
}

impl<'a> SignatureChecker<'a> {
    pub(crate) const fn new(log: &'a CheckedLog) -> Self {
        Self { log, passed: None }
    }

    /// Fails unless the council stands behind the receipt's checkpoint. Without an anchor, every receipt passes.
    pub(crate) fn check(&mut self, line: &LoggedReceipt) -> Result<(), Failure> {
        let Some(anchor) = &self.log.anchor else { return Ok(()) };
        let wrong = |error: &dyn Display| Failure::False(format!("{WRONG}: {error}"));

        let receipt = Receipt::parse(line.receipt.as_bytes()).map_err(|error| wrong(&error))?;
        if self.passed.as_deref() != Some(receipt.checkpoint()) {
            let note = Note::parse(receipt.checkpoint().as_bytes()).map_err(|error| wrong(&error))?;
            let (endorsement, _) = anchor.endorse(&note).map_err(|failure| failure.about(&WRONG))?;
            self.log
                .check_taken_over(anchor, &endorsement.checkpoint)
                .map_err(|failure| failure.about(&"only the log's founder has signed the receipt"))?;
            self.passed = Some(receipt.checkpoint().into());
        }
        Ok(())
    }
}

//! A log that was found to be the right one, with the nodes that may take its entries.

use std::{
    fmt::Display,
    ops::ControlFlow,
    sync::{Mutex, PoisonError},
};

use jurat_client::{Client, LoggedReceipt};
use jurat_council::CouncilHistory;
use jurat_log::{Checkpoint, Note, Origin, Receipt, TreeSize};
use jurat_verify::{
    Location,
    source::{Candidate, Lookup, Node, Tiles, View},
};

use super::{checks, client_of, receipts::LargestReceipt};
use crate::{Anchor, Digest, Failure};

const WRONG: &str = "the node's receipt is wrong";

/// The state of a log just before a submission.
pub struct CheckedLog {
    /// The anchor with the council's latest epoch.
    pub(crate) anchor: Option<Anchor>,
    size: u64,
    location: Location,
    view: View,
    /// The council's tree, once a receipt of an ended epoch has needed it.
    tree: Mutex<Option<Result<Lookup, Failure>>>,
    /// The node's tree, once an earlier receipt has been compared with it.
    present: Mutex<Option<Result<Lookup, Failure>>>,
    largest_receipt: LargestReceipt,
}

impl CheckedLog {
    /// Checks that the log in a view satisfies its anchor. Nothing becomes public.
    pub(super) fn open(location: Location, view: View) -> Result<Self, Failure> {
        let checked = view.clone();
        let size = location.spawn(async move { checks::check_log(&checked).await }).wait()??;
        let size = if size == 0 { size_by_other_routes(&view) } else { size };
        Ok(Self {
            anchor: view.anchor()?.cloned(),
            size,
            location,
            view,
            tree: Mutex::default(),
            present: Mutex::default(),
            largest_receipt: LargestReceipt::default(),
        })
    }

    /// Returns the history of the node that gets the next submission.
    pub fn history(&self) -> Result<CouncilHistory, Failure> {
        self.view.first().history()
    }

    /// Returns true if an entry was logged before the submission. A log takes a statement only once, and answers a
    /// repetition with the old receipt.
    pub(crate) const fn had(&self, index: u64) -> bool {
        index < self.size
    }

    pub(super) const fn size(&self) -> u64 {
        self.size
    }

    /// Keeps the call's later look-ups from accepting a shorter log.
    pub(super) fn hold_to(&self, size: u64) {
        self.view.hold_to(size);
    }

    /// Returns the log's origin, unless the log is empty.
    pub(crate) fn origin(&self) -> Option<Origin> {
        let note = self.view.nodes().find_map(|node| node.note.get())?;
        Some(Checkpoint::parse(note.text()).ok()?.origin().clone())
    }

    /// Returns true if a receipt's checkpoint names this log's origin and one of its keys. A rehearsal often has the
    /// origin of the real log. The signatures are not verified, since the receipts are the writer's own.
    pub(crate) fn is_named_in(&self, note: &Note) -> bool {
        let has_key = |history: &CouncilHistory| {
            history.seats().any(|seat| note.signatures().iter().any(|it| it.is_by(&seat.member.log)))
        };
        let origin = Checkpoint::parse(note.text()).ok().map(|it| it.origin().clone());
        origin.is_some_and(|origin| Some(origin) == self.origin())
            && match self.anchor.as_ref().and_then(Anchor::history) {
                Some(history) => has_key(history),
                None => self.history().ok().is_none_or(|history| has_key(&history)),
            }
    }

    /// Returns true if a node is believed when it refuses the hash of a name as free text. A liar would get a statement
    /// that binds no name, and could log the refused one after the other is withdrawn. Only the genesis proves the terms
    /// without a replay.
    pub(crate) fn may_refuse_hashes(&self) -> bool {
        self.anchor.as_ref().and_then(Anchor::history).is_some_and(|it| !it.genesis().writers().free_text)
    }

    /// Returns the node that gets the next submission.
    pub fn node(&self) -> Result<Client, Failure> {
        client_of(self.view.first())
    }

    /// Returns true if a wrong receipt is a reason to submit the entry again.
    pub(crate) fn has_other_nodes(&self) -> bool {
        self.view.count() > 1 && self.view.nodes().next().is_some()
    }

    /// Submits an entry to one node after the other, until a receipt holds. The outer error of `send` is a refusal, which
    /// stands. The inner one is an answer that is not a receipt of this entry.
    pub fn submit(
        &self,
        send: impl Fn(&Client) -> Result<Result<LoggedReceipt, Failure>, Failure>,
    ) -> Result<LoggedReceipt, Failure> {
        self.view.fail_over(|node, _| {
            let response = match client_of(node).and_then(|client| send(&client)) {
                Ok(response) => response,
                Err(refusal) => return ControlFlow::Break(Err(refusal)),
            };
            let checked = response.and_then(|logged| self.check_receipt(&logged).map(|()| logged));
            if checked.is_ok() {
                return ControlFlow::Break(checked);
            }
            node.discredit();
            ControlFlow::Continue(checked)
        })
    }

    /// Fails unless the council stands behind a receipt's checkpoint, by that checkpoint's own epoch: a repeated statement
    /// gets its old receipt. Without an anchor, every receipt passes.
    pub(crate) fn check_receipt(&self, line: &LoggedReceipt) -> Result<(), Failure> {
        let mut proven_size = 0;
        if let Some(anchor) = &self.anchor {
            let wrong = |error: &dyn Display| Failure::CheckFailed(format!("{WRONG}: {error}"));
            let receipt = Receipt::parse(line.receipt.as_bytes()).map_err(|error| wrong(&error))?;
            let note = Note::parse(receipt.checkpoint().as_bytes()).map_err(|error| wrong(&error))?;
            let (endorsement, _) = anchor.endorse(&note).map_err(|failure| failure.about(&WRONG))?;
            self.check_leads_to_present(anchor, &endorsement.checkpoint).map_err(|failure| {
                failure.about(&match anchor.sole_operator(&endorsement.checkpoint) {
                    Some(_) => "only the log's founder has signed the receipt",
                    None => "only an earlier council has signed the receipt",
                })
            })?;
            proven_size = endorsement.checkpoint.size().value();
            self.largest_receipt.note(proven_size, note, anchor);
        }
        if !self.had(line.index) {
            self.location.expire_view(proven_size);
        }
        Ok(())
    }

    /// Returns true if the node proves that a checkpoint is not in its log's history.
    pub(crate) fn disowns(&self, checkpoint: &Checkpoint) -> bool {
        let mut present = self.present.lock().unwrap_or_else(PoisonError::into_inner);
        let node = self.view.first();
        if present.is_none() {
            *present = self.view.open(node).ok().map(Ok);
        }
        // The log grows during a batch. A node that has failed is not asked again.
        present.take_if(|tree| tree.as_ref().is_ok_and(|tree| tree.mismatch(checkpoint).is_some()));
        let tree = present.get_or_insert_with(|| Lookup::of_log(node.source.clone(), self.anchor.as_ref()));
        // The keys of an ended epoch can sign a false tree below the change.
        let change = self.anchor.as_ref().and_then(Anchor::size_at_last_change);
        let is_present = |tree: &Lookup| change.is_none_or(|change| tree.size() >= change.value());
        tree.as_ref().is_ok_and(|tree| is_present(tree) && tree.has_in_history(checkpoint) == Ok(false))
    }

    /// Refuses a checkpoint of an ended epoch, unless the present council's log extends it. The keys of that epoch can
    /// still sign any tree for its sizes, and so does an old copy of a solo log's node.
    fn check_leads_to_present(&self, anchor: &Anchor, checkpoint: &Checkpoint) -> Result<(), Failure> {
        // At the size of the change itself, the anchor has compared the root.
        let Some(change) = anchor.size_at_last_change().filter(|change| checkpoint.size() < *change) else {
            return Ok(());
        };

        let mut tree = self.tree.lock().unwrap_or_else(PoisonError::into_inner);
        let tree = tree.get_or_insert_with(|| {
            let open = |node: &Candidate| {
                let tree = Lookup::of_log(node.source.clone(), Some(anchor))?.with_target(change.value());
                tree.lag().map_or(Ok(tree), Err)
            };
            self.view.read(open, |_| true)
        });
        if tree.as_ref().map_err(Failure::clone)?.has_in_history(checkpoint).map_err(Failure::Incomplete)? {
            return Ok(());
        }
        Err(Failure::CheckFailed("the council's log doesn't have it; ask another member".into()))
    }
}

/// Returns the size of a log that seemed to be empty. Nothing can prove that, and a writer looks nothing up in such a log,
/// so any sign of entries counts.
fn size_by_other_routes(view: &View) -> u64 {
    let source = &view.first().source;
    let served =
        || Some(Checkpoint::parse(Tiles::new(source.clone()).latest().ok()?.text()).ok()?.size().value());
    let proven = || {
        let route = format!("/api/v1/subjects/{}/proof", Digest::of(b""));
        Node::new(source.clone()).get::<serde_json::Value>(&route).ok()?.get("log_size")?.as_u64()
    };
    let change = view.anchor().ok().flatten().and_then(Anchor::size_at_last_change).map(TreeSize::value);
    served().or_else(proven).max(change).unwrap_or(0).max(view.polled_size())
}

#[cfg(test)]
mod tests;

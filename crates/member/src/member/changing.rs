//! Execution of council changes: entries that end an epoch, and the links that prove the result.
//!
//! The last batch of an epoch is executed before the council has certified it, so its change waits here for
//! the link. After a restart, the journal may already contain the link while the batch is executed again; the
//! link then waits for the batch. In both cases the history is extended once both are available, in the order
//! of execution. Its last council is always the one under which the next batch is executed.

use std::sync::Arc;

use jurat_crypto::Digest;
use jurat_log::TreeSize;
use jurat_pbft::{Change, EpochLink, Sequence};
use serde::{Deserialize, Serialize};

use super::Core;
use crate::{CheckedEntry, Halt, Ledger, electorate::Electorate};
use jurat_council::{CouncilChange, CouncilHistory, EpochStep};

/// The change made by the last batch of an epoch, until the council has certified it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Ending {
    sequence: u64,
    /// The encoded [`CouncilChange`].
    change: Vec<u8>,
    size: u64,
    root: Digest,
    registry: Digest,
}

/// Relation of a node to its council.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MembershipState {
    /// The node is not yet a member. It executes earlier decisions and waits to be added.
    Newcomer,
    /// The node is a member.
    Member,
    /// The node was removed.
    Former,
}

impl<L: Ledger> Core<L> {
    /// Returns the relation of this node to its council.
    #[must_use]
    pub fn membership(&self) -> MembershipState {
        if self.replica.is_retired() {
            MembershipState::Former
        } else if self.replica.is_following() {
            MembershipState::Newcomer
        } else {
            MembershipState::Member
        }
    }

    /// History of the council, as far as this node has executed it.
    #[must_use]
    pub const fn history(&self) -> &Arc<CouncilHistory> {
        &self.history
    }

    /// Returns the first authorised change of the council among a batch's entries, if any. Every member
    /// reaches the same result, because it depends only on the entries, the councils so far and the registry.
    pub(super) fn change_in(&mut self, entries: &[CheckedEntry]) -> Option<(CouncilChange, Change)> {
        let mut made = None;
        for entry in entries.iter().filter(|entry| entry.is_council_change()) {
            // After the first change, the council is no longer the one that authorised the others.
            let change = if made.is_none() { entry.council_change() } else { None };
            let authorised = change.and_then(|change| {
                let made = change.authorise(&self.history, &self.registry).ok()?;
                Some((change, made))
            });
            self.counters.ineffective_changes += u64::from(authorised.is_none());
            made = made.or(authorised);
        }
        if made.as_ref().is_some_and(|(change, _)| change.rejoin().is_some()) {
            self.overtake_changes(entries);
        }
        made
    }

    pub(super) fn note_ending(
        &mut self,
        sequence: Sequence,
        change: &CouncilChange,
        size: TreeSize,
        root: Digest,
    ) {
        self.note_companions(change);
        let registry = self.registry.digest();
        self.ending = Some(Ending {
            sequence: sequence.0,
            change: change.encode(),
            size: size.value(),
            root,
            registry,
        });
    }

    pub(super) fn on_links(&mut self, links: Vec<EpochLink>) -> Result<(), Halt> {
        for link in links {
            // After a restart, some links are repeated.
            let known = self.links.back().map_or(self.history.council().base(), EpochLink::sequence);
            if link.sequence() > known {
                self.links.push_back(link);
            }
        }
        self.go_to_next_epoch()?;
        match self.links.front() {
            Some(link) if link.sequence() <= self.replica.executed() => Err(Halt::Link(link.sequence())),
            _ => Ok(()),
        }
    }

    /// Extends the history by the next council if both its change and its link are available.
    pub(super) fn go_to_next_epoch(&mut self) -> Result<(), Halt> {
        let Some(link) = self.links.front() else { return Ok(()) };
        let Some(Ending { change, size, root, registry, .. }) =
            self.ending.take_if(|ending| ending.sequence == link.sequence().0)
        else {
            return Ok(());
        };
        let link = link.clone();
        let sequence = link.sequence();
        let size = TreeSize::new(size).map_err(|_| Halt::Link(sequence))?;
        let change = CouncilChange::decode(&change).map_err(|_| Halt::Link(sequence))?;
        let change = change.proven_by(&self.registry);
        if let Some(rejoin) = change.rejoin().filter(|_| !self.replica.is_following()) {
            self.allowance(rejoin.id).rejoined_at = Some(self.now.elapsed);
        }
        let step = EpochStep { change, link, size, root, registry };
        self.check_given_step(self.history.steps().len(), &step)?;
        let mut history = CouncilHistory::clone(&self.history);
        history.push_executed(step).map_err(|error| Halt::Step { sequence, error: Box::new(error) })?;
        self.links.pop_front();
        self.history = Arc::new(history);
        self.electorate = self.electorate_of(self.history.council().epoch().0)?;
        self.effects.council = Some(self.history.clone());
        Ok(())
    }

    /// Like [`electorate_of`](Self::electorate_of), without computing that of the present epoch again.
    pub(super) fn electorate_for(&self, epoch: u64) -> Result<Arc<Electorate>, Halt> {
        if epoch == self.history.epoch().0 { Ok(self.electorate.clone()) } else { self.electorate_of(epoch) }
    }

    /// Returns the members that certify the checkpoints of an epoch.
    pub(super) fn electorate_of(&self, epoch: u64) -> Result<Arc<Electorate>, Halt> {
        let electorate = Electorate::of(&self.history, jurat_pbft::Epoch(epoch)).ok_or(Halt::Epoch(epoch))?;
        Ok(Arc::new(electorate.map_err(|error| Halt::Council(error.to_string()))?))
    }

    /// Returns the links needed by a node that has executed everything before `sequence`, beginning with
    /// those in the history.
    pub(crate) fn links_from(&self, sequence: Sequence) -> impl Iterator<Item = &EpochLink> {
        let steps = self.history.steps().iter().map(|step| &step.link);
        steps.chain(&self.links).filter(move |link| link.sequence() >= sequence)
    }
}

#[cfg(test)]
mod pins {
    use jurat_pins::{check, digest};

    use super::*;

    #[test]
    fn ending() {
        let ending = Ending { sequence: 1, change: vec![2], size: 3, root: digest(4), registry: digest(5) };
        check("ending", &[ending]);
    }
}

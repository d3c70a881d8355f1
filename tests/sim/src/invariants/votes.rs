//! An honest member never votes in a view that it has left, whatever its disk has lost.
//!
//! A member must journal its votes before sending them. Every message that leaves a member is checked, in all
//! its lives, whether or not anybody notices.

use std::collections::{BTreeMap, BTreeSet};

use jurat_member::Frame;
use jurat_pbft::{Epoch, Message, ReplicaId, Signed, View, Vote};

use super::{Facts, Invariant, Verdict};

#[derive(Default)]
pub(super) struct Votes {
    cast: BTreeSet<(ReplicaId, Epoch, Vote)>,
    /// The highest view that each member called for in an epoch.
    left: BTreeMap<(ReplicaId, Epoch), View>,
}

impl Votes {
    fn vote(&mut self, facts: &Facts<'_>, from: ReplicaId, vote: &Signed<Vote>) -> Verdict {
        if vote.signer != from {
            return Ok(());
        }
        let (epoch, view) = (facts.epoch_of(vote)?, vote.statement.view);
        let is_new = self.cast.insert((from, epoch, vote.statement));
        // A view is over for a member that has left it: its prepared batches are on their way to the next one.
        match self.left.get(&(from, epoch)) {
            Some(left) if *left > view && is_new => {
                Err(format!("member {from} votes in view {view}, and called for view {left} before"))
            }
            _ => Ok(()),
        }
    }
}

impl Invariant for Votes {
    fn name(&self) -> &'static str {
        "votes"
    }

    fn sent(&mut self, facts: &Facts<'_>, from: ReplicaId, frame: &Frame) -> Verdict {
        let Frame::Consensus(message) = frame else { return Ok(()) };
        match message {
            Message::PrePrepare(vote, _) | Message::Vote(vote) => self.vote(facts, from, vote),
            Message::NewView(new_view) => {
                new_view.statement.pre_prepares.iter().try_for_each(|vote| self.vote(facts, from, vote))
            }
            Message::ViewChange(change) if change.signer == from => {
                let left = self.left.entry((from, facts.epoch_of(change)?)).or_default();
                *left = (*left).max(change.statement.view);
                Ok(())
            }
            _ => Ok(()),
        }
    }
}

//! The nodes that may answer a question, in the order in which they are asked.

use std::iter::once;

use jurat_council::CouncilHistory;

use crate::{Anchor, Failure, lookup::Lookup, source::SharedSource};

/// The result of comparing the checkpoints of a log's nodes.
#[derive(Debug, Clone)]
pub struct Choice<N> {
    pub first: N,
    /// The nodes to ask if the first can't prove its answer.
    pub others: Vec<N>,
    /// The size that the log is known to have. An answer about fewer entries is incomplete.
    pub target: u64,
    /// The histories of this network that the nodes have offered.
    pub histories: Vec<CouncilHistory>,
}

impl<N> Choice<N> {
    /// Chooses the only node that there is.
    pub const fn of(only: N) -> Self {
        Self { first: only, others: Vec::new(), target: 0, histories: Vec::new() }
    }

    pub fn nodes(&self) -> impl Iterator<Item = &N> {
        once(&self.first).chain(&self.others)
    }

    pub fn map<M>(self, change: impl Fn(N) -> M) -> Choice<M> {
        let Self { first, others, target, histories } = self;
        Choice { first: change(first), others: others.into_iter().map(change).collect(), target, histories }
    }

    /// Asks one node after the other until an answer is complete. Failing that, returns the first answer, or else the
    /// first error.
    pub fn ask<T, E>(
        &self,
        mut ask: impl FnMut(&N) -> Result<T, E>,
        is_complete: impl Fn(&T) -> bool,
    ) -> Result<T, E> {
        let mut best = ask(&self.first);
        for node in &self.others {
            if best.as_ref().is_ok_and(&is_complete) {
                break;
            }
            match ask(node) {
                Ok(answer) if best.is_err() || is_complete(&answer) => best = Ok(answer),
                _ => {}
            }
        }
        best
    }
}

impl Choice<SharedSource> {
    /// Chooses among the nodes behind a source. Fails if it has several, and none can be reached.
    pub fn among(source: SharedSource, anchor: Option<&Anchor>) -> Result<Self, Failure> {
        Ok(source.choose_nodes(anchor)?.unwrap_or_else(|| Self::of(source)))
    }

    /// Teaches an anchor the council's later epochs. Fails only if two histories conflict.
    pub(crate) fn update(&self, anchor: &mut Anchor) -> Result<(), Failure> {
        if self.histories.is_empty() {
            return anchor.update(&*self.first);
        }
        self.histories.iter().try_for_each(|history| anchor.extend(history.clone()))
    }

    /// Opens the log at the first node that shows the target.
    pub fn open(&self, open: impl Fn(SharedSource) -> Result<Lookup, Failure>) -> Result<Lookup, Failure> {
        self.ask(|node| Ok(open(node.clone())?.with_target(self.target)), |lookup| lookup.lag().is_none())
    }
}

//! A writer's questions to the view of a log.

use std::{
    cell::{OnceCell, RefCell},
    collections::BTreeMap,
};

use jurat_log::Attestation;
use jurat_verify::{
    FederationId,
    rules::Need,
    source::{Candidate, View},
};

use super::{Deadline, NodeAnswer, NodeLog, Recent, digests_in, gaps};
use crate::{Anchor, Council, Digest, Failure, Vkey};

/// One thread's access to a view.
pub(crate) struct Reader {
    view: Result<View, Failure>,
    /// The logs of the nodes that were needed so far, by rank.
    logs: RefCell<BTreeMap<usize, Result<NodeLog, Failure>>>,
    offers_lookups: OnceCell<bool>,
    /// The needs whose first requests go with those that open a node's log.
    expected: Vec<Need>,
    /// The entries of the writer's receipts, with the indexes that those claim.
    at_hand: Vec<(u64, Attestation)>,
    recent: Recent,
    deadline: Deadline,
}

impl Reader {
    /// Takes the council's present view. Each question reports a poll that has failed.
    pub(crate) fn of(council: &Council) -> Self {
        Self::new(council, council.view())
    }

    /// Like [`of`](Self::of), for a writer who is about to ask about the files in a statement.
    pub(crate) fn about(council: &Council, statement: &Attestation) -> Self {
        Self::of(council).expecting(Self::needs_about(statement))
    }

    /// Returns the first questions about the files in a statement.
    pub(crate) fn needs_about(statement: &Attestation) -> Vec<Need> {
        let files = digests_in(statement).into_iter().map(Need::Proof);
        files.chain([Need::Key(statement.attestor().key().into())]).collect()
    }

    pub(crate) fn new(council: &Council, view: Result<View, Failure>) -> Self {
        Self {
            view,
            logs: RefCell::default(),
            offers_lookups: OnceCell::new(),
            expected: Vec::new(),
            at_hand: Vec::new(),
            recent: council.recent.clone(),
            deadline: council.deadline.clone(),
        }
    }

    /// Announces questions, which saves a round trip if the log is not open yet. The node learns them in any case.
    pub(crate) fn expecting(mut self, needs: impl IntoIterator<Item = Need>) -> Self {
        self.expected.extend(needs);
        self
    }

    /// Offers the entries of some receipts, so that their bundles need not be downloaded.
    pub(crate) fn holding(mut self, entries: impl IntoIterator<Item = (u64, Attestation)>) -> Self {
        self.at_hand.extend(entries);
        self
    }

    /// Returns the first complete answer of any node. Failing that, returns the first answer, or else the first error.
    pub(crate) fn read<T>(
        &self,
        mut ask: impl FnMut(&NodeLog) -> Result<T, Failure>,
        is_complete: impl Fn(&T) -> bool,
    ) -> Result<T, Failure> {
        let view = self.view.as_ref().map_err(Failure::clone)?;
        view.read(|node| self.attempt(view, node, &mut ask), is_complete)
    }

    /// Like [`read`](Self::read), for an answer that nothing proves complete. Adds those of the other nodes that are up.
    pub(crate) fn gather<T>(
        &self,
        mut ask: impl FnMut(&NodeLog) -> Result<T, Failure>,
    ) -> Result<Vec<T>, Failure> {
        let mut answers = vec![self.read(&mut ask, |_| true)?];
        if let Ok(view) = &self.view {
            let others = view.nodes().skip(1).filter(|node| node.has_responded);
            answers.extend(others.filter_map(|node| self.attempt(view, node, &mut ask).ok()));
        }
        Ok(answers)
    }

    fn attempt<T>(
        &self,
        view: &View,
        node: &Candidate,
        ask: &mut impl FnMut(&NodeLog) -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        let mut logs = self.logs.borrow_mut();
        let opened = logs.entry(node.rank).or_insert_with(|| self.open(view, node));
        let log = opened.as_mut().map_err(|failure| failure.clone())?;
        let mut answer = ask(log);
        if answer.is_err() && node.scan_for(&mut log.lookup, || !gaps::offers_lookups(node)) {
            answer = ask(log);
        }
        // A gap may concern one file. A node that proves nothing would keep each of the others waiting.
        if answer.is_err()
            && let Err(failure) = log.list(&Digest::of(b""), None)
        {
            *opened = Err(failure);
        }
        answer
    }

    /// Like [`read`](Self::read), for a question whose answer says whether it is final.
    pub(crate) fn settle<T>(
        &self,
        ask: impl FnMut(&NodeLog) -> Result<NodeAnswer<T>, Failure>,
    ) -> Result<T, Failure> {
        Ok(self.read(ask, |answer| answer.is_final)?.value)
    }

    /// Returns false if all nodes refuse look-ups for good, so that waiting for an outage to end would be in vain.
    pub(crate) fn offers_lookups(&self) -> bool {
        let Ok(view) = &self.view else { return true };
        // A node that poses as an empty log refuses them too, and the writer knows better.
        view.has_shrunk() || *self.offers_lookups.get_or_init(|| view.nodes().any(gaps::offers_lookups))
    }

    /// Returns the federation that has enrolled a key as an attestor.
    pub(crate) fn enrolment_of(&self, key: &Vkey) -> Result<Option<FederationId>, Failure> {
        let ask = |log: &NodeLog| Ok((log.enrolment_of(key)?, log.lookup.lag()));
        Ok(self.read(ask, |(_, lag)| lag.is_none())?.0)
    }

    /// Opens a node's log. If even the best node's checkpoint is too old, it gets a moment to show a fresh one.
    fn open(&self, view: &View, node: &Candidate) -> Result<NodeLog, Failure> {
        let is_old = |log: &NodeLog| log.check_age().is_err();
        let shown = self.open_as_shown(view, node)?;
        if node.rank > 0 || !is_old(&shown) {
            return Ok(shown);
        }
        loop {
            match self.open_as_shown(view, &node.without_cache()) {
                Ok(log) if !is_old(&log) => return Ok(log),
                Ok(_) if self.deadline.pause() => {}
                _ => return Ok(shown),
            }
        }
    }

    fn open_as_shown(&self, view: &View, node: &Candidate) -> Result<NodeLog, Failure> {
        let under_own = |anchor: &Anchor| Ok((view.open_for(node, &self.expected)?, Some(anchor.clone())));
        // Only an anchor proves whose a key is, so the first node's history stands in for one that is missing. It also does for a
        // policy that demands outside witnesses, and so refuses the latest checkpoint. No later node is taken at its word.
        let under_offered = || {
            let offered = view.first().history().map(Anchor::from);
            match offered
                .and_then(|anchor| Ok((node.open_under(Some(&anchor), &self.expected)?, Some(anchor))))
            {
                Err(_) if node.rank == 0 => Ok((node.open_under(None, &self.expected)?, None)),
                opened => opened,
            }
        };
        let (lookup, anchor) = match view.anchor()? {
            Some(anchor) if anchor.history().is_some() => under_own(anchor)?,
            Some(policy) => under_own(policy).or_else(|_: Failure| under_offered())?,
            None => under_offered()?,
        };
        // The receipts of a running batch are often ahead of a follower, and its own entries withdraw nothing.
        let lookup = lookup.with_target(view.polled_size()).with_whole_lists();
        for (index, attestation) in &self.at_hand {
            lookup.offer(*index, attestation);
        }
        Ok(NodeLog {
            source: node.source.clone(),
            lookup,
            anchor,
            serves_keys: OnceCell::new(),
            recent: self.recent.clone(),
        })
    }
}

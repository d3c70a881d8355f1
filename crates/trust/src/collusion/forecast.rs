//! The periods in which the registry will refuse a pair's deals, found by applying the rule itself at later times.

use alloc::{collections::BTreeSet, vec::Vec};

use super::{Figures, Times};
use crate::{
    FederationId, OrderedTime, Parameter, ProposalId, ProposalStatus, Registry, Rejection,
    federation::Federation, proposal::Proposal, table::Index,
};

/// Maximum number of one federation's proposals at whose exit from the window the rule is applied. Of a busier
/// federation's proposals, evenly spaced ones are taken, so a bar's times may be late by the distance of two.
const MAX_STEPS: usize = 64;
/// Maximum number of a proposer's other pending proposals that a forecast looks at, the newest first.
const MAX_PENDING: usize = 64;

/// A period in which the registry refuses deals between two federations alone, unless other operations come first.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Bar {
    /// The two federations.
    pub pair: (FederationId, FederationId),
    /// The first moment of the period, which is not before [`Registry::now`].
    pub from: OrderedTime,
    /// The first moment after the period.
    pub until: OrderedTime,
}

/// # Forecasts of collusion
impl Registry {
    /// Returns the present and future bars between a federation and its partners.
    pub fn bars_of(&self, federation: &FederationId) -> Result<Vec<Bar>, Rejection> {
        let one = self.find(federation)?;
        Ok(self.indexes.windows.partners(one).flat_map(|other| self.bars(one, other, &[])).collect())
    }

    /// Returns the bars between the parties of a deal once all of them have approved it.
    pub fn bars_after(&self, id: &ProposalId) -> Result<Vec<Bar>, Rejection> {
        self.bars_with_pending(id, 0)
    }

    /// Like [`bars_after`](Self::bars_after), if the parties also approve their other pending deals with each other.
    pub fn bars_after_pending(&self, id: &ProposalId) -> Result<Vec<Bar>, Rejection> {
        self.bars_with_pending(id, MAX_PENDING)
    }

    fn bars_with_pending(&self, id: &ProposalId, others: usize) -> Result<Vec<Bar>, Rejection> {
        let index = *self.indexes.proposals.get(id).ok_or(Rejection::UnknownProposal(*id))?;
        let proposer = self.proposals.at(index).proposer;
        let awaiting = self.indexes.links[proposer.place()].awaiting.iter().rev();
        let assumed = awaiting.copied().filter(|other| *other != index).take(others).chain([index]);
        let uncounted: Vec<_> = assumed
            .map(|index| self.proposals.at(index))
            .filter(|deal| deal.status_at(self.now()) == ProposalStatus::Pending && deal.affected.len() == 2)
            .filter(|deal| self.served_by(deal).is_none() && self.served_once_approved(deal).is_some())
            .collect();

        let partners = self.served_once_approved(self.proposals.at(index)).unwrap_or_default();
        let bars = |other| {
            let between: Vec<_> =
                uncounted.iter().copied().filter(|deal| deal.affected.contains(&other)).collect();
            self.bars(proposer, other, &between)
        };
        Ok(partners.into_iter().flat_map(bars).collect())
    }

    /// Returns a pair's bars, as if some further deals between the two counted.
    fn bars(&self, one: Index<Federation>, other: Index<Federation>, uncounted: &[&Proposal]) -> Vec<Bar> {
        if self.policy.value(Parameter::REFUSE) == 0 {
            return Vec::new();
        }
        let windows = &self.indexes.windows;
        let [there, back] = [(one, other), (other, one)].map(|pair| {
            let mut towards = windows.pairs.get(&pair).cloned().unwrap_or_default();
            for deal in uncounted.iter().filter(|deal| deal.proposer == pair.0) {
                towards.proposals.push(deal.created_at);
            }
            towards
        });
        // The first rules also flag a pair for its share alone.
        let least = if self.rules.are_second() { self.policy.value(Parameter::MUTUAL_PROPOSALS) } else { 1 };
        // Most pairs have too few deals, and each window below costs as much as the registry has known federations.
        let from = self.now().minus_days(self.policy.value(Parameter::WINDOW_DAYS).into());
        if Figures::of(Some(&there), Some(&back), 0, (self.rules, from)).mutual_proposals < least.into() {
            return Vec::new();
        }

        let mut bars = Vec::new();
        let mut barred_from = None;
        for at in self.turning_points([one, other], uncounted) {
            let window = self.window(at);
            let further = uncounted.iter().filter(|deal| deal.created_at >= window.from).count() as u64;
            let all = windows.figures(one, other, &window).all_proposals + further;
            let figures = Figures::of(Some(&there), Some(&back), all, (self.rules, window.from));
            if figures.proposals_flag(self.judged_by()) {
                barred_from.get_or_insert(at);
            } else if let Some(from) = barred_from.take() {
                let id = |index| self.federations.at(index).id.clone();
                bars.push(Bar { pair: (id(one), id(other)), from, until: at });
            }
            // The number of mutual proposals only falls with time.
            if figures.mutual_proposals < least.into() {
                break;
            }
        }
        bars
    }

    /// Returns the present, and the moments at which a proposal of the pair leaves the window. A deal with a third
    /// federation that leaves it can begin a bar.
    fn turning_points(&self, pair: [Index<Federation>; 2], uncounted: &[&Proposal]) -> BTreeSet<OrderedTime> {
        let days = self.policy.value(Parameter::WINDOW_DAYS).into();
        let from = self.now().minus_days(days);
        let made = pair.iter().filter_map(|federation| self.indexes.windows.made.get(federation));
        let further = uncounted.iter().map(|deal| deal.created_at).filter(|at| *at >= from);
        let counted = made.flat_map(|times| times.sample(from)).chain(further);
        // A proposal counts up to the last millisecond of the window.
        let exits = counted.map(|at| OrderedTime(at.plus_days(days).0.saturating_add(1)));
        exits.chain([self.now()]).collect()
    }
}

impl Times {
    /// Returns at most [`MAX_STEPS`] of the times at `from` or later, always with the last.
    fn sample(&self, from: OrderedTime) -> impl Iterator<Item = OrderedTime> + '_ {
        let recent = self.0.range(self.0.partition_point(|time| *time < from)..);
        let step = recent.len().div_ceil(MAX_STEPS).max(1);
        recent.rev().step_by(step).copied()
    }
}

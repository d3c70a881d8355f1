//! Changes by proposal that a rejoin has overtaken.
//!
//! A change names the epoch that it ends, and any member can end an epoch by rejoining. A proposal names no epoch, so
//! its change can be made again for the next one.

use jurat_crypto::Seed;
use jurat_pbft::Council;
use jurat_trust::Registry;

use super::{Authority, CouncilChange, MembershipChange};
use crate::{CouncilHistory, Newcomer};

/// # Renewal after a rejoin
impl CouncilChange {
    /// Returns true if the change stands on proposals, and only rejoins have happened since its epoch began.
    pub fn is_renewable(&self, history: &CouncilHistory) -> bool {
        let since = usize::try_from(self.epoch.0).ok().and_then(|epoch| history.steps().get(epoch..));
        self.proposal().is_some()
            && since.is_some_and(|steps| steps.iter().all(|step| step.change.rejoin().is_some()))
    }

    /// Returns the council that would result if a renewable change named the present epoch.
    pub fn council_if_renewed(&self, history: &CouncilHistory, registry: &Registry) -> Option<Council> {
        let Authority::Proposals(approved) = &self.authority else { return None };
        self.check_proposals(history, registry, approved).ok().filter(|()| self.is_renewable(history))?;

        self.successor_of(history.council(), &self.check_members(history).ok()?).ok()
    }

    /// Returns the change for the present epoch. If a node joins, only its own seed can renew the change, and only
    /// with the name and the addresses that it has signed before.
    #[must_use]
    pub fn renewed(&self, history: &CouncilHistory, seed: &Seed) -> Option<Self> {
        if self.epoch == history.epoch() || !self.is_renewable(history) {
            return None;
        }

        let mut renewed = Self { epoch: history.epoch(), ..self.clone() };
        if let MembershipChange::Add(join) | MembershipChange::Replace { join, .. } = &mut renewed.change {
            let network = history.genesis().network();
            let [before, now] = [self.epoch, renewed.epoch].map(|epoch| {
                Newcomer::of_seed(
                    join.name.clone(),
                    join.peer.clone(),
                    join.http.clone(),
                    seed,
                    network,
                    epoch,
                )
            });
            *join = (before == *join).then_some(now)?;
        }
        Some(renewed)
    }

    /// Returns true if two changes concern the same nodes at the same addresses, in whichever epochs.
    pub fn has_effect_of(&self, other: &Self) -> bool {
        let [own, others] = [self, other].map(|one| {
            let nodes = one.change.joins().into_iter().chain(one.newcomers().skip(1));
            let nodes: Vec<_> = nodes.map(|node| (&node.name, node.keys(), &node.peer, &node.http)).collect();
            (one.change.leaves(), nodes)
        });
        own == others
    }
}

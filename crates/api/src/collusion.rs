//! Pairs of federations that escape the registry's check for collusion by naming strangers in their deals.
//!
//! The registry counts only deals that affect exactly two federations, and its refusals are certified. The report is
//! not, so it applies the same thresholds again as if the strangers were not there.

use std::collections::{BTreeMap, BTreeSet};

use jurat_trust::{
    FederationId, Outcome, Parameter, Policy, ProposalStatus, Proposals, Registry, Status, view::ProposalView,
};

use crate::registry_json::CollusionReport;

/// Number of proposals that are read at a time.
const PAGE: usize = 256;

type Pair = (FederationId, FederationId);

impl CollusionReport {
    /// Adds the pairs behind strangers to the registry's own report.
    pub(crate) fn with_strangers(mut self, registry: &Registry) -> Self {
        let stays = |id| registry.voucher(id).is_ok_and(|federation| federation.status != Status::Dissolved);
        let deals = Deals::of(registry);
        let hidden = deals.with_strangers.iter().filter(|pair| {
            deals.is_ring(pair, registry.policy())
                && stays(&pair.0)
                && stays(&pair.1)
                && self.rings.binary_search(pair).is_err()
        });
        let behind_strangers: Vec<Pair> = hidden.cloned().collect();

        if !behind_strangers.is_empty() {
            self.rings.extend_from_slice(&behind_strangers);
            self.rings.sort_unstable();
            self.health = "warning".into();
        }
        Self { behind_strangers, ..self }
    }
}

/// The approved deals of the report's window.
#[derive(Default)]
struct Deals {
    /// Number of deals by their proposer and a partner, in which all other parties are strangers.
    towards: BTreeMap<Pair, u64>,
    /// Number of each proposer's deals with any federation that has a seat or was admitted.
    with_known: BTreeMap<FederationId, u64>,
    known: BTreeSet<FederationId>,
    /// The pairs that have named a stranger, the smaller id first.
    with_strangers: BTreeSet<Pair>,
}

impl Deals {
    fn of(registry: &Registry) -> Self {
        let from = registry.now().minus_days(registry.policy().value(Parameter::WINDOW_DAYS).into());
        let pages = (0..).step_by(PAGE).map(|skip| registry.list_proposals(Proposals::All, skip, PAGE));
        let newest_first = pages.take_while(|page| !page.is_empty()).flatten();

        let mut deals = Self::default();
        for proposal in newest_first.take_while(|proposal| proposal.created_at >= from) {
            // Only the actions that the network executes have an outcome.
            if proposal.status == ProposalStatus::Approved && proposal.outcome == Outcome::None {
                deals.count(&proposal, registry);
            }
        }
        deals
    }

    fn count(&mut self, ProposalView { proposer, affected, .. }: &ProposalView, registry: &Registry) {
        let is_known = |id: &&FederationId| registry.voucher(id).is_ok_and(|federation| federation.admitted);
        let parties: Vec<_> = affected.iter().filter(|party| *party != proposer).collect();
        let known: Vec<_> = parties.iter().copied().filter(is_known).collect();
        if !known.is_empty() {
            *self.with_known.entry(proposer.clone()).or_default() += 1;
        }

        let partners = match known[..] {
            [] => &parties,
            [only] => {
                self.known.insert(only.clone());
                &known
            }
            _ => return,
        };
        for partner in partners.iter().copied() {
            *self.towards.entry((proposer.clone(), partner.clone())).or_default() += 1;
            if parties.len() > 1 {
                self.with_strangers.insert((proposer.min(partner).clone(), proposer.max(partner).clone()));
            }
        }
    }

    /// Returns the number of a proposer's deals with this partner, and with known third parties.
    fn made(&self, proposer: &FederationId, partner: &FederationId) -> (u64, u64) {
        let towards = self.towards.get(&(proposer.clone(), partner.clone())).copied().unwrap_or(0);
        let with_known = self.with_known.get(proposer).copied().unwrap_or(0);
        let counted_twice = if self.known.contains(partner) { towards } else { 0 };
        (towards, with_known.saturating_sub(counted_twice))
    }

    fn is_ring(&self, (one, other): &Pair, policy: &Policy) -> bool {
        let value = |parameter| u64::from(policy.value(parameter));
        let (there, elsewhere) = self.made(one, other);
        let (back, others_elsewhere) = self.made(other, one);
        let all = there + back + elsewhere + others_elsewhere;
        let mutual = 2 * there.min(back);

        mutual >= value(Parameter::MUTUAL_PROPOSALS)
            && all >= value(Parameter::PROPOSALS_LEAST)
            && mutual * 10_000 >= value(Parameter::MUTUAL_SHARE) * all
    }
}

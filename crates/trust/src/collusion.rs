//! Detection of collusion: pairs of federations that mostly serve each other.
//!
//! Recent activity of each pair is kept as times, oldest first, indexed by exact ids. Counting the events of
//! a window is a binary search. None of this is part of the state: it is derived from the recorded proposals.

pub(crate) mod forecast;

use alloc::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    sync::Arc,
    vec::Vec,
};
use core::cell::RefCell;

use serde::Serialize;

pub use self::forecast::Bar;
use crate::{
    FederationId, OrderedTime, Parameter, ProposalId, ProposalStatus, Registry, Rejection, RulesVersion,
    Score, Status,
    federation::Federation,
    policy::{MAX_WINDOW_DAYS, Policy},
    proposal::Proposal,
    table::Index,
};

/// Times of events, oldest first.
#[derive(Clone, Default, Debug)]
struct Times(VecDeque<OrderedTime>);

impl Times {
    fn push(&mut self, at: OrderedTime) {
        let oldest = at.minus_days(MAX_WINDOW_DAYS.into());
        while self.0.front().is_some_and(|time| *time < oldest) {
            self.0.pop_front();
        }
        // Under the fourth rules, proposals begin to count in the order of their approval.
        self.0.insert(self.0.partition_point(|time| *time <= at), at);
    }

    /// Removes an event, unless it is too old to be listed.
    fn forget(&mut self, at: OrderedTime) {
        let place = self.0.partition_point(|time| *time < at);
        if self.0.get(place) == Some(&at) {
            self.0.remove(place);
        }
    }

    /// Returns the number of events at `from` or later.
    fn since(&self, from: OrderedTime) -> u64 {
        (self.0.len() - self.0.partition_point(|time| *time < from)) as u64
    }
}

/// Recent activity of one federation that concerned another.
#[derive(Clone, Default, Debug)]
struct Towards {
    /// Proposals of the first federation that affect the other.
    proposals: Times,
    /// Approvals by the first federation of the other's proposals.
    approvals: Times,
}

/// A proposal that counts: its proposer, one other federation that it affects, its time, and its index.
type Dealing = (Index<Federation>, Index<Federation>, OrderedTime, Index<Proposal>);

fn dealings(index: Index<Proposal>, proposal: &Proposal) -> impl Iterator<Item = Dealing> {
    let partners = proposal.affected.iter().filter(|partner| **partner != proposal.proposer);
    partners.map(move |partner| (proposal.proposer, *partner, proposal.created_at, index))
}

/// The terms by which activity is counted at one moment. It is valid until the registry changes.
pub(crate) struct Window {
    rules: RulesVersion,
    from: OrderedTime,
    /// From the fifth rules on, the only third parties that count. A stranger may be a puppet of the pair.
    known: Option<KnownFederations>,
    /// The proposers whose dealings were counted so far, so that one with many partners is counted once.
    counted: RefCell<BTreeMap<Index<Federation>, KnownDealings>>,
}

/// The [known federations](Registry::known_federations), without a copy of the admitted ones.
struct KnownFederations {
    on_council: BTreeSet<Index<Federation>>,
    admitted: Arc<BTreeSet<Index<Federation>>>,
}

impl KnownFederations {
    fn first_from(&self, from: Index<Federation>) -> Option<Index<Federation>> {
        [&self.on_council, &self.admitted]
            .into_iter()
            .filter_map(|set| set.range(from..).next().copied())
            .min()
    }
}

/// A federation's proposals within a window that affect other known federations.
struct KnownDealings {
    all: u64,
    /// The number of proposals in which a partner is the only known one.
    with_only: BTreeMap<Index<Federation>, u64>,
}

/// Recent activity of all federations.
#[derive(Clone, Default, Debug)]
pub(crate) struct Windows {
    made: BTreeMap<Index<Federation>, Times>,
    pairs: BTreeMap<(Index<Federation>, Index<Federation>), Towards>,
    dealings: BTreeSet<Dealing>,
}

impl Windows {
    pub(crate) fn proposed(
        &mut self,
        index: Index<Proposal>,
        proposal: &Proposal,
        served: &[Index<Federation>],
    ) {
        let (proposer, at) = (proposal.proposer, proposal.created_at);
        self.made.entry(proposer).or_default().push(at);
        self.dealings.extend(dealings(index, proposal));
        for other in served.iter().filter(|other| **other != proposer) {
            self.towards(proposer, *other).proposals.push(at);
        }
    }

    pub(crate) fn approved(&mut self, by: Index<Federation>, proposer: Index<Federation>, at: OrderedTime) {
        if by != proposer {
            self.towards(by, proposer).approvals.push(at);
        }
    }

    /// Removes a proposal and its approvals.
    fn forget(&mut self, index: Index<Proposal>, proposal: &Proposal, served: &[Index<Federation>]) {
        for dealing in dealings(index, proposal) {
            self.dealings.remove(&dealing);
        }
        let Proposal { proposer, created_at, approvals, .. } = proposal;
        self.made.entry(*proposer).or_default().forget(*created_at);
        for other in served {
            self.towards(*proposer, *other).proposals.forget(*created_at);
        }
        for approval in approvals.iter().filter(|approval| served.contains(&approval.federation)) {
            self.towards(approval.federation, *proposer).approvals.forget(approval.at);
        }
    }

    /// Returns the activity of `one` towards `other`. Creates entries for both directions, so that each finds
    /// the other among its partners.
    fn towards(&mut self, one: Index<Federation>, other: Index<Federation>) -> &mut Towards {
        self.pairs.entry((other, one)).or_default();
        self.pairs.entry((one, other)).or_default()
    }

    fn figures(&self, one: Index<Federation>, other: Index<Federation>, window: &Window) -> Figures {
        let (there, back) = (self.pairs.get(&(one, other)), self.pairs.get(&(other, one)));
        let all = self.made_by(one, other, window) + self.made_by(other, one, window);
        Figures::of(there, back, all, (window.rules, window.from))
    }

    /// Returns the number of a federation's proposals among which those to one partner are a share.
    fn made_by(&self, proposer: Index<Federation>, partner: Index<Federation>, window: &Window) -> u64 {
        let Some(known) = &window.known else {
            return self.made.get(&proposer).map_or(0, |times| times.since(window.from));
        };

        let mut counted = window.counted.borrow_mut();
        let dealings =
            counted.entry(proposer).or_insert_with(|| self.known_dealings(proposer, known, window.from));
        let to_others = dealings.all - dealings.with_only.get(&partner).unwrap_or(&0);
        let to_partner =
            self.pairs.get(&(proposer, partner)).map_or(0, |towards| towards.proposals.since(window.from));
        to_partner + to_others
    }

    fn known_dealings(
        &self,
        proposer: Index<Federation>,
        known: &KnownFederations,
        from: OrderedTime,
    ) -> KnownDealings {
        let mut only_partners = BTreeMap::new();
        let mut next = known.first_from(Index::new(0));
        // The walk skips ahead in both sets, so neither many known federations nor many puppets make it long.
        while let Some(third) = next {
            let mut later = self.dealings.range((proposer, third, from, Index::new(0))..).peekable();
            while let Some((.., proposal)) = later.next_if(|(by, with, ..)| (*by, *with) == (proposer, third))
            {
                only_partners.entry(*proposal).and_modify(|only| *only = None).or_insert(Some(third));
            }
            next = later
                .next()
                .filter(|(by, ..)| *by == proposer)
                .and_then(|(_, with, ..)| known.first_from(*with));
        }

        let mut dealings = KnownDealings { all: only_partners.len() as u64, with_only: BTreeMap::new() };
        for partner in only_partners.into_values().flatten() {
            *dealings.with_only.entry(partner).or_default() += 1;
        }
        dealings
    }

    /// Returns the figures of all pairs, each once, the lower index first.
    fn all(
        &self,
        window: Window,
    ) -> impl Iterator<Item = (Index<Federation>, Index<Federation>, Figures)> + '_ {
        let pairs = self.pairs.keys().filter(|(one, other)| one < other);
        pairs.map(move |(one, other)| (*one, *other, self.figures(*one, *other, &window)))
    }

    /// Returns true if either federation did anything since `from` that concerned the other.
    fn met(&self, one: Index<Federation>, other: Index<Federation>, from: OrderedTime) -> bool {
        let did = |towards: &Towards| towards.proposals.since(from) + towards.approvals.since(from) > 0;
        [(one, other), (other, one)].iter().any(|pair| self.pairs.get(pair).is_some_and(did))
    }

    /// Returns the federations that a federation interacted with, in either direction.
    fn partners(&self, one: Index<Federation>) -> impl Iterator<Item = Index<Federation>> + '_ {
        let first = (one, Index::new(0));
        let last = (one, Index::new(u32::MAX));
        self.pairs.range(first..=last).map(|((_, other), _)| *other)
    }
}

/// Activity of a pair within the window, seen from one side.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
pub struct Figures {
    /// Number of proposals of either federation that affect the other. Under the [second
    /// rules](crate::RulesVersion::SECOND), only proposals that affect nobody else count, and only as far as the
    /// other side did the same: five in one direction and two in the other count as four.
    pub mutual_proposals: u64,
    /// Number of proposals of both federations. The second rules leave out proposals for actions that the
    /// network executes, and those that were withdrawn, rejected or expired. The fifth count only those between the
    /// two alone, and those with a third federation that has a seat or was admitted.
    pub all_proposals: u64,
    /// Number of approvals given to the other's proposals.
    pub approvals_given: u64,
    /// Number of approvals received from the other.
    pub approvals_received: u64,
}

impl Figures {
    fn of(
        there: Option<&Towards>,
        back: Option<&Towards>,
        all_proposals: u64,
        (rules, from): (RulesVersion, OrderedTime),
    ) -> Self {
        let count = |towards: Option<&Towards>, times: fn(&Towards) -> &Times| {
            towards.map_or(0, |towards| times(towards).since(from))
        };
        let (made, received) =
            (count(there, |towards| &towards.proposals), count(back, |towards| &towards.proposals));
        Self {
            mutual_proposals: if rules.are_second() { 2 * made.min(received) } else { made + received },
            all_proposals,
            approvals_given: count(there, |towards| &towards.approvals),
            approvals_received: count(back, |towards| &towards.approvals),
        }
    }

    /// Returns the same figures, seen from the other side.
    const fn turned(self) -> Self {
        Self { approvals_given: self.approvals_received, approvals_received: self.approvals_given, ..self }
    }

    /// Returns the share of mutual proposals in all proposals, rounded down; 0 if there are none.
    #[must_use]
    pub fn mutual_share(&self) -> Score {
        Score::ratio(self.mutual_proposals, self.all_proposals).unwrap_or(Score::ZERO)
    }

    /// Returns the smaller number of approvals divided by the larger, rounded down; 0 if there are none.
    #[must_use]
    pub fn approval_ratio(&self) -> Score {
        let (given, received) = (self.approvals_given, self.approvals_received);
        Score::ratio(given.min(received), given.max(received)).unwrap_or(Score::ZERO)
    }

    /// Returns true if most proposals of the two federations serve each other.
    fn is_most(&self, policy: &Policy) -> bool {
        let value = |parameter| u64::from(policy.value(parameter));
        self.all_proposals >= value(Parameter::PROPOSALS_LEAST)
            && self.mutual_proposals * 10_000 >= value(Parameter::MUTUAL_SHARE) * self.all_proposals
    }

    fn proposals_flag(&self, (rules, policy): (RulesVersion, &Policy)) -> bool {
        let are_many = self.mutual_proposals >= u64::from(policy.value(Parameter::MUTUAL_PROPOSALS));
        if rules.are_second() { are_many && self.is_most(policy) } else { are_many || self.is_most(policy) }
    }

    fn approvals_flag(&self, (rules, policy): (RulesVersion, &Policy)) -> bool {
        let value = |parameter| u64::from(policy.value(parameter));
        self.approvals_given + self.approvals_received >= value(Parameter::APPROVALS_LEAST)
            && self.exceeds(value(Parameter::APPROVAL_HIGH))
            && (!rules.are_second() || self.is_most(policy))
    }

    fn flag(&self, judged_by: (RulesVersion, &Policy)) -> bool {
        self.proposals_flag(judged_by) || self.approvals_flag(judged_by)
    }

    /// Compares the exact ratio, not the rounded one.
    fn exceeds(&self, basis_points: u64) -> bool {
        let (given, received) = (self.approvals_given, self.approvals_received);
        given.min(received) * 10_000 > basis_points * given.max(received)
    }
}

/// A federation's report on one partner.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Reciprocity {
    /// The other federation.
    pub partner: FederationId,
    /// Activity of the pair.
    #[serde(flatten)]
    pub figures: Figures,
    /// Share of mutual proposals in all proposals.
    pub mutual_share: Score,
    /// The smaller number of approvals divided by the larger.
    pub approval_ratio: Score,
    /// True if the pair is flagged for its proposals.
    pub proposals_flagged: bool,
    /// True if the pair is flagged for its approvals.
    pub approvals_flagged: bool,
}

impl Reciprocity {
    /// Returns true if the pair is flagged for its proposals or its approvals.
    #[must_use]
    pub const fn is_flagged(&self) -> bool {
        self.proposals_flagged || self.approvals_flagged
    }
}

/// Overall result of a collusion report.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Health {
    /// There are no rings.
    Healthy,
    /// There is at least one ring.
    Warning,
}

/// The collusion report of all federations.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[non_exhaustive]
pub struct CollusionReport {
    /// Number of federations, without dissolved ones.
    pub federations: usize,
    /// Pairs of federations that flag each other, each listed once, by ids.
    pub rings: Vec<(FederationId, FederationId)>,
    /// Overall result.
    pub health: Health,
}

/// Collusion risk of approving a proposal.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "kebab-case", tag = "risk")]
pub enum Risk {
    /// There is no risk: the approver is the proposer.
    None,
    /// The risk is low, since the two federations gave each other too few approvals to judge.
    LowNotEnoughHistory,
    /// The risk is low.
    Low {
        /// Ratio of approvals after this one.
        ratio: Score,
    },
    /// The ratio of approvals is high, but does not flag the pair.
    Medium {
        /// Ratio of approvals after this one.
        ratio: Score,
    },
    /// The approval would flag the pair.
    High {
        /// Ratio of approvals after this one.
        ratio: Score,
    },
}

/// # Collusion
impl Registry {
    pub(crate) fn window(&self, at: OrderedTime) -> Window {
        Window {
            rules: self.rules,
            from: at.minus_days(self.policy.value(Parameter::WINDOW_DAYS).into()),
            known: self.rules.are_fifth().then(|| KnownFederations {
                on_council: self.council_federations(self.roster.as_ref()),
                admitted: self.indexes.admitted.clone(),
            }),
            counted: RefCell::default(),
        }
    }

    const fn judged_by(&self) -> (RulesVersion, &Policy) {
        (self.rules, &self.policy)
    }

    /// Returns the federations that a proposal serves besides its proposer, or `None` if it does not count in
    /// this check.
    pub(crate) fn served_by(&self, proposal: &Proposal) -> Option<Vec<Index<Federation>>> {
        let is_unanswered =
            proposal.affected.len() == 1 || proposal.approvals.len() < proposal.affected.len();
        if self.rules.are_fourth() && is_unanswered { None } else { self.served_once_approved(proposal) }
    }

    fn served_once_approved(&self, proposal: &Proposal) -> Option<Vec<Index<Federation>>> {
        let others = || proposal.affected.iter().copied().filter(|other| *other != proposal.proposer);
        if !self.rules.are_second() {
            return Some(others().collect());
        }
        let stands = matches!(proposal.status, ProposalStatus::Pending | ProposalStatus::Approved);
        if !stands || proposal.draft().is_some_and(|draft| self.executes(&draft)) {
            return None;
        }
        Some(if proposal.affected.len() == 2 { others().collect() } else { Vec::new() })
    }

    /// Counts a federation's first approval of a proposal. Under the fourth rules, the last approval also makes
    /// the proposal itself count.
    pub(crate) fn count_approval(&mut self, index: Index<Proposal>, by: Index<Federation>, at: OrderedTime) {
        let proposal = self.proposals.at(index);
        let Some(served) = self.served_by(proposal) else { return };
        if !self.rules.are_fourth() {
            if served.contains(&by) {
                self.indexes.windows.approved(by, proposal.proposer, at);
            }
            return;
        }

        self.indexes.windows.proposed(index, proposal, &served);
        for approval in proposal.approvals.iter().filter(|approval| served.contains(&approval.federation)) {
            self.indexes.windows.approved(approval.federation, proposal.proposer, approval.at);
        }
    }

    /// Stops counting a proposal that was withdrawn, rejected or expired.
    pub(crate) fn forget_service(&mut self, index: Index<Proposal>) {
        let proposal = self.proposals.at(index);
        if let Some(served) = self.served_by(proposal) {
            self.indexes.windows.forget(index, proposal, &served);
        }
    }

    /// Returns those affected federations whose proposals and the author's are flagged already. Fails if the
    /// policy refuses such proposals.
    pub(crate) fn check_reciprocity(
        &self,
        author: Index<Federation>,
        affected: &[Index<Federation>],
        at: OrderedTime,
    ) -> Result<Vec<Index<Federation>>, Rejection> {
        let window = self.window(at);
        let mut suspect = Vec::new();
        for other in affected.iter().filter(|other| **other != author) {
            let figures = self.indexes.windows.figures(author, *other, &window);
            if !figures.proposals_flag(self.judged_by()) {
                continue;
            }
            if self.policy.value(Parameter::REFUSE) != 0 {
                return Err(Rejection::Reciprocity {
                    partner: self.federations.at(*other).id.clone(),
                    mutual: figures.mutual_proposals,
                    all: figures.all_proposals,
                    share: figures.mutual_share(),
                });
            }
            suspect.push(*other);
        }
        Ok(suspect)
    }

    fn reciprocity(&self, one: Index<Federation>, other: Index<Federation>, window: &Window) -> Reciprocity {
        let figures = self.indexes.windows.figures(one, other, window);
        Reciprocity {
            partner: self.federations.at(other).id.clone(),
            figures,
            mutual_share: figures.mutual_share(),
            approval_ratio: figures.approval_ratio(),
            proposals_flagged: figures.proposals_flag(self.judged_by()),
            approvals_flagged: figures.approvals_flag(self.judged_by()),
        }
    }

    pub(crate) fn flags(&self, one: Index<Federation>, other: Index<Federation>, window: &Window) -> bool {
        let windows = &self.indexes.windows;
        // Most pairs have no mutual proposal or approval, and then their other dealings needn't be counted.
        let needs_meeting = self.rules.are_second() && self.policy.value(Parameter::MUTUAL_PROPOSALS) > 0;
        if needs_meeting && !windows.met(one, other, window.from) {
            return false;
        }
        windows.figures(one, other, window).flag(self.judged_by())
    }

    /// Returns a federation's reports on each partner that it interacted with in the window, by id.
    pub fn reciprocity_of(&self, federation: &FederationId) -> Result<Vec<Reciprocity>, Rejection> {
        let one = self.find(federation)?;
        let (windows, window) = (&self.indexes.windows, self.window(self.now()));
        let partners = windows.partners(one).filter(|other| windows.met(one, *other, window.from));
        let mut report: Vec<_> = partners.map(|other| self.reciprocity(one, other, &window)).collect();
        report.sort_unstable_by(|a, b| a.partner.cmp(&b.partner));
        Ok(report)
    }

    /// Returns the collusion report of all federations except dissolved ones.
    #[must_use]
    pub fn collusion_report(&self) -> CollusionReport {
        let stays = |index: Index<Federation>| self.federations.at(index).status != Status::Dissolved;
        let id = |index: Index<Federation>| self.federations.at(index).id.clone();
        let judged_by = self.judged_by();
        let pairs = self.indexes.windows.all(self.window(self.now()));
        let rings =
            pairs.filter(|(_, _, figures)| figures.flag(judged_by) && figures.turned().flag(judged_by));
        let rings =
            rings.map(|(one, other, _)| (one, other)).filter(|(one, other)| stays(*one) && stays(*other));
        let sorted =
            |(one, other)| if id(one) < id(other) { (id(one), id(other)) } else { (id(other), id(one)) };
        let mut rings: Vec<_> = rings.map(sorted).collect();
        rings.sort_unstable();
        CollusionReport {
            federations: self.federations.iter().filter(|(index, _)| stays(*index)).count(),
            health: if rings.is_empty() { Health::Healthy } else { Health::Warning },
            rings,
        }
    }

    /// Returns the collusion risk of a federation approving a proposal now.
    pub fn approval_risk(&self, approver: &FederationId, id: &ProposalId) -> Result<Risk, Rejection> {
        let approver = self.find(approver)?;
        let index = *self.indexes.proposals.get(id).ok_or(Rejection::UnknownProposal(*id))?;
        let proposer = self.proposals.at(index).proposer;
        if approver == proposer {
            return Ok(Risk::None);
        }
        let now = self.indexes.windows.figures(approver, proposer, &self.window(self.now()));
        let value = |parameter| u64::from(self.policy.value(parameter));
        if now.approvals_given + now.approvals_received < value(Parameter::APPROVALS_LEAST) {
            return Ok(Risk::LowNotEnoughHistory);
        }
        let counts = self
            .served_once_approved(self.proposals.at(index))
            .is_some_and(|served| served.contains(&approver));
        // Under the first rules, every approver is treated as if the proposal affected it.
        let more = u64::from(counts || !self.rules.are_second());
        let after = Figures { approvals_given: now.approvals_given + more, ..now };
        let ratio = after.approval_ratio();
        Ok(if self.rules.are_second() && !after.is_most(&self.policy) {
            Risk::Low { ratio }
        } else if after.exceeds(value(Parameter::APPROVAL_HIGH)) {
            Risk::High { ratio }
        } else if after.exceeds(value(Parameter::APPROVAL_MEDIUM)) {
            Risk::Medium { ratio }
        } else {
            Risk::Low { ratio }
        })
    }
}

#[cfg(test)]
mod tests;

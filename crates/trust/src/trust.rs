//! Trust of one federation in another, and its changes by their interactions.

use alloc::vec::Vec;
use core::fmt;

use serde::{Deserialize, Serialize};

use crate::{
    DecodeError, Event, FederationId, OrderedTime, Parameter, Policy, Registry, Rejection, RulesVersion,
    Score, Status,
    apply::Step,
    bootstrap::Caps,
    federation::Federation,
    table::{Index, Record, views},
    wire::{Read, Reader, Write},
};

/// The relationship between two federations, as declared by the source of the trust.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
pub enum Relationship {
    /// The trust has ended. The record and its counters stay, but the target may not witness, and the score
    /// does not count for its reputation.
    None,
    /// Mutual recognition.
    Peer,
    /// The source is the target's parent.
    Parent,
    /// The source is the target's child.
    Child,
    /// One-sided trust.
    Trusted,
    /// Mutual and close trust.
    Allied,
}

impl Relationship {
    /// All relationships, in the order of their encoding.
    pub const ALL: [Self; 6] =
        [Self::None, Self::Peer, Self::Parent, Self::Child, Self::Trusted, Self::Allied];

    pub(crate) const fn byte(self) -> u8 {
        self as u8
    }

    /// Returns true if the trust counts at all.
    pub(crate) const fn counts(self) -> bool {
        !matches!(self, Self::None)
    }

    pub(crate) fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        Self::of_byte(reader.u8("relationship")?)
    }

    fn of_byte(byte: u8) -> Result<Self, DecodeError> {
        let known = Self::ALL.into_iter().find(|relationship| relationship.byte() == byte);
        known.ok_or(DecodeError::Value { what: "relationship", value: byte.into() })
    }
}

impl fmt::Display for Relationship {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::None => "none",
            Self::Peer => "peer",
            Self::Parent => "parent",
            Self::Child => "child",
            Self::Trusted => "trusted",
            Self::Allied => "allied",
        })
    }
}

/// The stored record of a source's trust in a target.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Trust {
    pub(crate) source: Index<Federation>,
    pub(crate) target: Index<Federation>,
    pub(crate) relationship: Relationship,
    pub(crate) witness_allowed: bool,
    pub(crate) score: Score,
    pub(crate) established_at: OrderedTime,
    pub(crate) last_interaction: Option<OrderedTime>,
    pub(crate) successful: u32,
    pub(crate) failed: u32,
    pub(crate) pace: Pace,
}

/// Successful interactions that earn no trust, and the time of the last one that did.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub(crate) struct Pace {
    /// Number of successful interactions that earn nothing: they came too soon after another, or were only
    /// noted.
    uncounted: u32,
    /// Time of the last one that counted. One a day does.
    counted_at: OrderedTime,
}

/// Flag in the byte of the relationship. If set, the pace is encoded after the record.
const HAS_PACE: u8 = 0x80;

impl Trust {
    pub(crate) fn layout(&self, out: &mut Vec<u8>) {
        let has_pace = self.pace != Pace::default();
        out.u32(self.source.value());
        out.u32(self.target.value());
        out.u8(self.relationship.byte() | if has_pace { HAS_PACE } else { 0 });
        out.bool(self.witness_allowed);
        out.u16(self.score.basis_points());
        out.u64(self.established_at.0);
        out.bool(self.last_interaction.is_some());
        out.u64(self.last_interaction.unwrap_or_default().0);
        out.u32(self.successful);
        out.u32(self.failed);
        if has_pace {
            out.u32(self.pace.uncounted);
            out.u64(self.pace.counted_at.0);
        }
    }

    pub(crate) fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let (source, target) = (Index::new(reader.u32("source")?), Index::new(reader.u32("target")?));
        let relationship = reader.u8("relationship")?;
        let mut trust = Self {
            source,
            target,
            relationship: Relationship::of_byte(relationship & !HAS_PACE)?,
            witness_allowed: reader.bool("permission to witness")?,
            score: reader.score("score")?,
            established_at: reader.time("start of trust")?,
            last_interaction: match (reader.bool("interaction")?, reader.time("last interaction")?) {
                (true, time) => Some(time),
                (false, OrderedTime(0)) => None,
                (false, OrderedTime(value)) => {
                    return Err(DecodeError::Value { what: "time of no interaction", value });
                }
            },
            successful: reader.u32("successes")?,
            failed: reader.u32("failures")?,
            pace: Pace::default(),
        };
        if relationship & HAS_PACE != 0 {
            trust.pace = Pace { uncounted: reader.u32("successes")?, counted_at: reader.time("success")? };
            if trust.pace == Pace::default() || trust.pace.uncounted > trust.successful {
                return Err(DecodeError::Value { what: "pace", value: trust.pace.uncounted.into() });
            }
        }
        Ok(trust)
    }

    /// Returns the number of successful interactions that earn trust.
    pub(crate) const fn earned(&self) -> u32 {
        self.successful.saturating_sub(self.pace.uncounted)
    }

    /// Returns true if a successful interaction at this time would earn trust.
    pub(crate) fn success_counts(&self, rules: RulesVersion, at: OrderedTime) -> bool {
        !rules.are_second()
            || at >= self.pace.counted_at.plus_days(1)
            || self.pace.counted_at == OrderedTime(0)
    }

    /// Returns the first time from `at` on at which a successful interaction counts.
    pub(crate) fn next_success(&self, rules: RulesVersion, at: OrderedTime) -> OrderedTime {
        if self.success_counts(rules, at) { at } else { self.pace.counted_at.plus_days(1) }
    }

    /// Returns true if this trust permits the target to witness for the source.
    pub(crate) fn lets_witness(&self, least: Score) -> bool {
        self.relationship.counts() && self.witness_allowed && self.score >= least
    }

    /// Records an interaction and moves the score by a step: up to the cap at most, or down to the floor at
    /// most. A successful interaction never lowers the score, and a failed one never raises it.
    pub(crate) fn interact(
        &mut self,
        successful: bool,
        (rules, policy): (RulesVersion, &Policy),
        target_created: OrderedTime,
        at: OrderedTime,
    ) {
        if successful && !self.success_counts(rules, at) {
            return self.note(true, at);
        }
        self.last_interaction = Some(at);
        if successful {
            self.successful = self.successful.saturating_add(1);
            if rules.are_second() {
                self.pace.counted_at = at;
            }
            let cap = Caps::of(policy, target_created, self.earned(), at).effective();
            let raised = self.score.plus(policy.value(Parameter::SUCCESS_STEP)).min(cap);
            self.score = self.score.max(raised);
        } else {
            self.failed = self.failed.saturating_add(1);
            let fallen = self.score.minus(policy.value(Parameter::FAILURE_STEP));
            self.score = self.score.min(fallen.max(policy.score(Parameter::LEAST_SCORE)));
        }
    }

    /// Records an interaction without moving the score.
    fn note(&mut self, successful: bool, at: OrderedTime) {
        self.last_interaction = Some(at);
        if successful && self.successful < u32::MAX {
            self.successful += 1;
            self.pace.uncounted += 1;
        } else if !successful {
            self.failed = self.failed.saturating_add(1);
        }
    }
}

impl Record for Trust {
    fn leaf(&self, out: &mut Vec<u8>) {
        self.layout(out);
    }
}

/// Details of a source's trust in a target.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[non_exhaustive]
pub struct TrustView {
    /// The trusting federation.
    pub source: FederationId,
    /// The trusted federation.
    pub target: FederationId,
    /// Their relationship, as declared by the source.
    pub relationship: Relationship,
    /// True if the target declares the same relationship with the source.
    pub mutual: bool,
    /// Time at which the trust was established.
    pub established_at: OrderedTime,
    /// The trust score.
    pub score: Score,
    /// True if the target may witness the source's proposals.
    pub witness_allowed: bool,
    /// Time of their last interaction.
    pub last_interaction: Option<OrderedTime>,
    /// Number of successful interactions.
    pub successful: u32,
    /// Number of failed interactions.
    pub failed: u32,
}

/// # Trust
impl Registry {
    pub(crate) fn plan_trust<'a>(
        &self,
        author: Index<Federation>,
        target: &FederationId,
        (relationship, witness_allowed, score): (Relationship, bool, Score),
        at: OrderedTime,
    ) -> Result<Step<'a>, Rejection> {
        let lowers = |trust: &Trust| {
            (!relationship.counts() || relationship == trust.relationship)
                && (!witness_allowed || trust.witness_allowed)
        };
        let target = self.trustee(author, target, lowers)?;
        let step = |known| Step::Establish { target, known, relationship, witness_allowed, score };
        if let Some(known) = self.indexes.trusts.get(&(author, target)) {
            return Ok(step(Some(*known)));
        }
        let caps = Caps::of(&self.policy, self.federations.at(target).created_at, 0, at);
        let cap = caps.effective().min(self.policy.score(Parameter::INITIAL_MOST));
        if score > cap {
            return Err(Rejection::ScoreAboveCap { score, cap });
        }
        if !self.trusts.has_room(1) {
            return Err(Rejection::Full("trust"));
        }
        Ok(step(None))
    }

    pub(crate) fn plan_interaction<'a>(
        &self,
        author: Index<Federation>,
        target: &FederationId,
        successful: bool,
        moves_score: bool,
    ) -> Result<Step<'a>, Rejection> {
        let trust = self.find_trust(author, self.trustee(author, target, |_| !successful)?)?;
        Ok(Step::Interact { trust, successful, moves_score })
    }

    pub(crate) fn plan_score<'a>(
        &self,
        author: Index<Federation>,
        target: &FederationId,
        score: Score,
        at: OrderedTime,
    ) -> Result<Step<'a>, Rejection> {
        let target = self.trustee(author, target, |trust| score <= trust.score)?;
        let trust = self.find_trust(author, target)?;
        let known = self.trusts.at(trust);
        let created = self.federations.at(target).created_at;
        let cap = Caps::of(&self.policy, created, known.earned(), at).effective();
        // A score can be lowered to a value that is still above the cap.
        let falls = self.rules.are_second() && score <= known.score;
        if score > cap && !falls {
            return Err(Rejection::ScoreAboveCap { score, cap });
        }
        Ok(Step::SetScore { trust, score })
    }

    /// Finds the other federation. Trust in a suspended, quarantined or dissolved one can be lowered, but not
    /// raised.
    fn trustee(
        &self,
        author: Index<Federation>,
        target: &FederationId,
        lowers: impl Fn(&Trust) -> bool,
    ) -> Result<Index<Federation>, Rejection> {
        let index = self.find(target)?;
        let known = self.indexes.trusts.get(&(author, index)).map(|known| self.trusts.at(*known));
        let falls = self.rules.are_second() && known.is_some_and(lowers);
        match self.federations.at(index).status {
            status if status != Status::Active && !falls => {
                return Err(Rejection::NotActive { federation: target.clone(), status });
            }
            _ => {}
        }
        if index == author { Err(Rejection::SelfTrust(target.clone())) } else { Ok(index) }
    }

    pub(crate) fn find_trust(
        &self,
        source: Index<Federation>,
        target: Index<Federation>,
    ) -> Result<Index<Trust>, Rejection> {
        self.indexes.trusts.get(&(source, target)).copied().ok_or_else(|| Rejection::NoTrust {
            truster: self.federations.at(source).id.clone(),
            trustee: self.federations.at(target).id.clone(),
        })
    }

    pub(crate) fn establish(&mut self, trust: Trust, known: Option<Index<Trust>>, events: &mut Vec<Event>) {
        let (source, target) = self.ends(&trust);
        match known {
            Some(known) => {
                let stored = self.trusts.at_mut(known);
                stored.relationship = trust.relationship;
                stored.witness_allowed = trust.witness_allowed;
                events.push(Event::TrustChanged { source, target });
            }
            None => {
                self.insert_trust(trust);
                events.push(Event::TrustEstablished { source, target });
            }
        }
    }

    pub(crate) fn interact(
        &mut self,
        index: Index<Trust>,
        (successful, moves_score): (bool, bool),
        at: OrderedTime,
        events: &mut Vec<Event>,
    ) {
        let created = self.federations.at(self.trusts.at(index).target).created_at;
        let trust = self.trusts.at_mut(index);
        let from = trust.score;
        if moves_score {
            trust.interact(successful, (self.rules, &self.policy), created, at);
        } else {
            trust.note(successful, at);
        }
        let to = trust.score;
        let (source, target) = self.ends(self.trusts.at(index));
        events.push(Event::Interaction { source, target, successful, from, to });
    }

    pub(crate) fn set_score(&mut self, index: Index<Trust>, score: Score, events: &mut Vec<Event>) {
        let from = core::mem::replace(&mut self.trusts.at_mut(index).score, score);
        let (source, target) = self.ends(self.trusts.at(index));
        events.push(Event::ScoreSet { source, target, from, to: score });
    }

    fn ends(&self, trust: &Trust) -> (FederationId, FederationId) {
        let id = |index| self.federations.at(index).id.clone();
        (id(trust.source), id(trust.target))
    }

    /// Returns a federation's trust in another, or `None` if it never established any or one of them is
    /// unknown.
    #[must_use]
    pub fn trust(&self, source: &FederationId, target: &FederationId) -> Option<TrustView> {
        let pair = (self.find(source).ok()?, self.find(target).ok()?);
        self.indexes.trusts.get(&pair).map(|index| self.view_trust(*index))
    }

    /// Returns a federation's trust in others, in the order of their registration.
    pub fn trust_from(&self, source: &FederationId) -> impl Iterator<Item = TrustView> + '_ {
        views(self.outgoing(self.find(source).ok()), |index| self.view_trust(index))
    }

    /// Returns the trust of others in a federation, in the order in which it was established.
    pub fn trust_in(&self, target: &FederationId) -> impl Iterator<Item = TrustView> + '_ {
        let trusts = self.find(target).map_or(&[][..], |index| &self.indexes.links[index.place()].trusted_by);
        views(trusts.iter(), |index| self.view_trust(*index))
    }

    /// Returns all trust relations, in the order in which they were established.
    pub fn trust_relations(&self) -> impl Iterator<Item = TrustView> + '_ {
        views(0..self.trusts.len(), |index| self.view_trust(Index::new(index)))
    }

    pub(crate) fn outgoing(
        &self,
        source: Option<Index<Federation>>,
    ) -> impl Iterator<Item = Index<Trust>> + '_ {
        let pairs = source.map(|source| {
            let (first, last) = (Index::new(0), Index::new(u32::MAX));
            self.indexes.trusts.range((source, first)..=(source, last))
        });
        pairs.into_iter().flatten().map(|(_, index)| *index)
    }

    fn view_trust(&self, index: Index<Trust>) -> TrustView {
        let trust = self.trusts.at(index);
        let (source, target) = self.ends(trust);
        let back = self.indexes.trusts.get(&(trust.target, trust.source));
        TrustView {
            source,
            target,
            relationship: trust.relationship,
            mutual: back.is_some_and(|back| self.trusts.at(*back).relationship == trust.relationship),
            established_at: trust.established_at,
            score: trust.score,
            witness_allowed: trust.witness_allowed,
            last_interaction: trust.last_interaction,
            successful: trust.successful,
            failed: trust.failed,
        }
    }
}

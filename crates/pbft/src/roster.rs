//! The one quorum that votes after a disaster, and the rules by which its members agree on it.
//!
//! `docs/internals/membership.md`, "Disasters", has the argument.

use alloc::{collections::BTreeSet, vec::Vec};

use serde::{Deserialize, Serialize};

use crate::{Council, Epoch, ReplicaId};

/// All survivors of a disaster, and the lost members that complete their quorum with old keys.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Roster {
    /// The epoch in which they vote.
    pub epoch: Epoch,
    /// Members that have their journals, by ascending id.
    pub survivors: Vec<ReplicaId>,
    /// Lost members that vote, by ascending id.
    pub stand_ins: Vec<ReplicaId>,
}

/// The next step of a member that wants to stand in.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Consent<'r> {
    /// It must ask this survivor.
    Awaited(ReplicaId),
    /// It must stay silent, because a survivor has accepted this other roster.
    Refused(&'r Roster),
    /// It may vote.
    Given,
}

impl Roster {
    /// Creates the roster in which just enough of the lost members stand in, beginning with the first.
    pub fn new(council: &Council, lost: &[ReplicaId]) -> Self {
        let survivors: Vec<_> = council.members().filter(|id| !lost.contains(id)).collect();
        let first = &lost[..council.quorum().saturating_sub(survivors.len()).min(lost.len())];
        let stand_ins = council.members().filter(|id| first.contains(id)).collect();
        Self { epoch: council.epoch(), survivors, stand_ins }
    }

    /// Returns true if the roster names exactly a quorum of this council, with at least one survivor.
    pub fn fits(&self, council: &Council) -> bool {
        let members = self.survivors.iter().chain(&self.stand_ins).filter(|id| council.contains(**id));
        self.epoch == council.epoch()
            && !self.survivors.is_empty()
            && self.survivors.len() + self.stand_ins.len() == council.quorum()
            && members.collect::<BTreeSet<_>>().len() == council.quorum()
    }

    /// Returns true if a survivor may journal this roster. It can't take that back, so every stand-in must be ready:
    /// one whose key is gone would block the epoch for ever.
    pub fn may_be_accepted(&self, journaled: Option<&Self>, is_ready: impl Fn(ReplicaId) -> bool) -> bool {
        journaled.is_none_or(|journaled| journaled.epoch < self.epoch)
            && self.stand_ins.iter().all(|id| is_ready(*id))
    }

    /// Returns the next step, given the roster that each survivor has accepted. Survivors are asked one after the
    /// other, so two rosters can't divide them.
    pub fn consent<'r>(&self, accepted_by: impl Fn(ReplicaId) -> Option<&'r Self>) -> Consent<'r> {
        for survivor in &self.survivors {
            match accepted_by(*survivor).filter(|accepted| accepted.epoch == self.epoch) {
                None => return Consent::Awaited(*survivor),
                Some(other) if other != self => return Consent::Refused(other),
                Some(_) => {}
            }
        }
        Consent::Given
    }
}

//! Appeals: the council agrees that the primary is late with a member's lane, and charges that member for the view.
//!
//! A backup can't tell a throttled lane from one that its member floods, so a late lane is no reason to complain alone.
//! The steps are those of Bracha's broadcast:
//!
//! 1. The lane's member appeals if [it finds](super::overload) the primary late.
//! 2. A backup joins once its own timers show the same, and any member joins f + 1 others.
//! 3. A member that has heard f + 1 appeals [charges](super::charges) the lane. One that has heard a quorum complains.
//!
//! A quorum includes f + 1 honest members, so no view ends for a lane unless all honest members charge it.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};

use super::{Refusal, Replica, ViewChangeReason};
use crate::{Epoch, Now, ReplicaId, View, requests::Source};

/// The sender's statement that the primary of a view is late with the lane of a member.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Appeal {
    /// Epoch of the view.
    pub epoch: Epoch,
    /// The view whose primary is late.
    pub view: View,
    /// The member whose clients are waiting.
    pub lane: ReplicaId,
}

/// The late lanes, and the appeals for them.
#[derive(Clone, Hash, Debug, Default)]
pub(super) struct Appeals {
    /// The lanes with which this replica has seen the present primary late.
    pub(super) late: BTreeSet<ReplicaId>,
    /// For each lane, the last view of this epoch in which each member appealed.
    pub(super) heard: BTreeMap<ReplicaId, BTreeMap<ReplicaId, View>>,
    /// Members whose programs don't know appeals.
    older: BTreeSet<ReplicaId>,
    /// This replica's appeals that the application has yet to send.
    unsent: Vec<Appeal>,
}

impl Replica {
    /// States whether a member's program knows appeals.
    #[doc(hidden)]
    pub fn set_knows_appeals(&mut self, member: ReplicaId, knows_appeals: bool) {
        if knows_appeals {
            self.appeals.older.remove(&member);
        } else {
            self.appeals.older.insert(member);
        }
    }

    /// Returns the appeals that must be sent to all members, ahead of the step's other messages.
    #[doc(hidden)]
    pub fn take_appeals(&mut self) -> Vec<Appeal> {
        core::mem::take(&mut self.appeals.unsent)
    }

    /// Takes a step with a member's appeal. One about a past view still counts towards the charge.
    #[doc(hidden)]
    pub fn hear_appeal(&mut self, now: Now, from: ReplicaId, Appeal { epoch, view, lane }: Appeal) {
        let is_peer = from != self.voter.id && self.council.contains(from);
        let is_new = self.last_appeal(lane, from) < Some(view);
        if !is_peer || !is_new || epoch != self.council.epoch() || !self.council.knew(lane) {
            return self.refuse(Refusal::NotNeeded);
        }

        self.begin_step(now);
        self.count_appeal(from, Appeal { epoch, view, lane });
        self.end_step();
    }

    fn count_appeal(&mut self, from: ReplicaId, appeal: Appeal) {
        self.appeals.heard.entry(appeal.lane).or_default().insert(from, appeal.view);
        if self.appellants(appeal.lane, appeal.view) == self.council.max_faulty() + 1 {
            self.charge(appeal);
        }
    }

    fn last_appeal(&self, lane: ReplicaId, member: ReplicaId) -> Option<View> {
        self.appeals.heard.get(&lane)?.get(&member).copied()
    }

    fn appellants(&self, lane: ReplicaId, view: View) -> usize {
        self.appeals.heard.get(&lane).map_or(0, |heard| heard.values().filter(|of| **of == view).count())
    }

    fn has_appealed(&self, lane: ReplicaId, member: ReplicaId) -> bool {
        self.last_appeal(lane, member) == Some(self.view)
    }

    /// Returns true if a member has appealed for a lane, or is unable to. A liar gains nothing by feigning that.
    fn agrees(&self, lane: ReplicaId, member: ReplicaId) -> bool {
        self.has_appealed(lane, member)
            || !self.council.contains(member)
            || !self.is_connected(member)
            || self.appeals.older.contains(&member)
            || self.callers_for_later_views().any(|caller| caller == member)
    }

    fn appeal_for(&self, lane: ReplicaId) -> Appeal {
        Appeal { epoch: self.council.epoch(), view: self.view, lane }
    }

    /// Returns true if this replica has reason to appeal for a lane. A lane that stands still for long needs no appeal
    /// by its member, which may be waiting to rejoin.
    fn should_appeal(&self, lane: ReplicaId) -> bool {
        let is_wanted = || lane == self.voter.id || self.agrees(lane, lane) || self.is_stuck(lane);
        (self.appeals.late.contains(&lane) && !self.is_passed_over() && is_wanted())
            || self.appellants(lane, self.view) > self.council.max_faulty()
    }

    /// Makes the appeals that are due, and complains once a quorum agrees on a lane.
    pub(super) fn pursue_appeals(&mut self) {
        if !self.is_active() || !self.has_quorum() {
            return;
        }
        let own = self.voter.id;
        let lanes: BTreeSet<_> = self.appeals.heard.keys().chain(&self.appeals.late).copied().collect();

        for lane in lanes {
            let appeal = self.appeal_for(lane);
            if !self.has_appealed(lane, own) && self.should_appeal(lane) {
                self.appeals.unsent.push(appeal);
                self.count_appeal(own, appeal);
            }

            let agreeing = self.council.members().filter(|member| self.agrees(lane, *member));
            let may_complain = self.has_appealed(lane, own) && self.own_complaint().is_none();
            if may_complain && agreeing.count() >= self.council.quorum() {
                self.charge(appeal);
                return self.give_up_on_primary(ViewChangeReason::Starvation);
            }
        }
    }

    /// Sends this replica's appeals again, since a link may have lost them.
    pub(super) fn repeat_appeals(&mut self) {
        let lanes = self.appeals.heard.keys().filter(|lane| self.has_appealed(**lane, self.voter.id));
        let appeals: Vec<_> = lanes.map(|lane| self.appeal_for(*lane)).collect();
        self.appeals.unsent.extend(appeals);
    }

    /// Returns true if this replica has appealed for its own lane, and that is still late.
    pub(super) fn is_appealing(&self) -> bool {
        self.has_appealed(self.voter.id, self.voter.id)
            && !self.is_copying()
            && self.lane_deadline(Source::Member(self.voter.id)).is_some_and(|at| at <= self.now.elapsed)
    }
}

//! If too few members are left to order a request to rejoin, just enough of the lost ones *stand in* with their old keys.
//!
//! Every survivor first journals their [`Roster`], so every quorum includes all survivors. `docs/internals/membership.md`,
//! "Disasters", has the argument.

use std::collections::{BTreeMap, BTreeSet};

use jurat_council::voting_key;
use jurat_pbft::{Consent, Recipient, ReplicaId, Roster, Status, View};
use serde::{Deserialize, Serialize};

use super::{Core, MembershipState, rejoin::Absence};
use crate::Record;
use crate::{
    Frame, Ledger, Sealed,
    incarnation::{Incarnation, OldKey},
};
use jurat_council::MemberName;

/// Number of timeouts for which a survivor must have seen no quorum. After a start, its links come up one by one.
const OUTAGE: u64 = 5;

/// A frame about a lost journal.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum RecoveryMessage {
    /// The sender is rejoining.
    Notice {
        /// True if it votes with its old key meanwhile.
        stands_in: bool,
    },
    /// The sender is ready to stand in.
    Request(Roster),
    /// The sender has journaled this roster.
    Accepted(Roster),
}

/// The state of the agreement on a roster.
#[derive(Debug, Default)]
pub(crate) struct Rosters {
    /// The last roster that this member has accepted as a survivor.
    pub(crate) journaled: Option<Roster>,
    /// Time since which too few members are known to vote.
    outage_since: Option<u64>,
    /// The request of each stand-in over its present link.
    requested: BTreeMap<ReplicaId, Roster>,
    /// The answer of each survivor over its present link.
    accepted: BTreeMap<ReplicaId, Roster>,
}

impl Rosters {
    /// Forgets the frames of a link that has ended. The member's operator may have named other stand-ins since.
    pub(super) fn forget(&mut self, member: ReplicaId) {
        self.requested.remove(&member);
        self.accepted.remove(&member);
    }
}

impl<L: Ledger> Core<L> {
    pub(super) fn on_recovery_message(&mut self, from: ReplicaId, message: RecoveryMessage) {
        let now = self.now.elapsed;
        if !self.allowance(from).may_send_recovery_message(now) {
            self.counters.refused_fetches += 1;
            return;
        }

        match message {
            RecoveryMessage::Notice { stands_in } => {
                self.roll.rejoining.insert(from, stands_in);
            }
            RecoveryMessage::Request(roster) | RecoveryMessage::Accepted(roster)
                if !roster.fits(self.history.council()) =>
            {
                self.counters.refused_changes += 1;
            }
            RecoveryMessage::Request(roster) => self.on_roster(from, roster),
            RecoveryMessage::Accepted(roster) => {
                self.rosters.accepted.insert(from, roster);
            }
        }
    }

    /// Journals the first possible roster of the epoch, and answers with the journaled one.
    fn on_roster(&mut self, from: ReplicaId, roster: Roster) {
        let is_survivor = self.membership() == MembershipState::Member && !self.is_rejoining();
        if !is_survivor || !roster.survivors.contains(&self.replica.id()) || !roster.stand_ins.contains(&from)
        {
            self.counters.refused_changes += 1;
            return;
        }
        self.rosters.requested.insert(from, roster.clone());

        // A stand-in of an earlier epoch votes already, and doesn't ask again.
        let is_ready = |id| self.rosters.requested.get(&id) == Some(&roster) || self.is_known_voter(id);
        if self.sees_disaster(&roster) && roster.may_be_accepted(self.rosters.journaled.as_ref(), is_ready) {
            self.effects.records.push(Record::Roster(roster.clone()));
            self.rosters.journaled = Some(roster);
        }

        if let Some(journaled) = self.accepted_roster() {
            let answer = Frame::Recovery(RecoveryMessage::Accepted(journaled.clone()));
            self.effects.sealed.push(Sealed::Send(Recipient::One(from), answer));
        }
    }

    /// Returns true if a roster's survivors are here, and have lacked a quorum for a while. In a working council, a
    /// faulty member must not use up the epoch's only roster.
    fn sees_disaster(&self, roster: &Roster) -> bool {
        let outage = OUTAGE.saturating_mul(self.limits.consensus.view_change_timeout);
        !self.has_quorum()
            && self.rosters.outage_since.is_some_and(|since| self.now.elapsed.saturating_sub(since) >= outage)
            && roster.survivors.iter().all(|id| *id == self.replica.id() || self.is_known_voter(*id))
    }

    /// Notes the time at which the quorum was lost.
    pub(super) fn watch_quorum(&mut self) {
        let since = self.rosters.outage_since.unwrap_or(self.now.elapsed);
        self.rosters.outage_since =
            (self.known_voters() + 1 < self.history.council().quorum()).then_some(since);
    }

    fn known_voters(&self) -> usize {
        self.history.council().members().filter(|id| self.is_known_voter(*id)).count()
    }

    /// Returns the roster that this member has accepted in the present epoch.
    pub fn accepted_roster(&self) -> Option<&Roster> {
        self.rosters.journaled.as_ref().filter(|roster| roster.epoch == self.history.epoch())
    }

    /// Returns true if these are all the present members that this node's operator has not declared lost. The recovery
    /// from a disaster assumes that they are honest, and there may be only one.
    pub(super) fn are_all_survivors(&self, members: &BTreeSet<ReplicaId>) -> bool {
        let Some(life) = self.rejoin.incarnation().filter(|_| self.awaits_survivors()) else { return false };
        let is_lost =
            |id: &ReplicaId| self.known_seat(*id).is_some_and(|seat| life.lost.contains(&seat.member.name));
        let mut survivors = self.present_council().members().filter(|id| !is_lost(id)).peekable();
        survivors.peek().is_some() && survivors.all(|id| members.contains(&id))
    }

    /// Returns true if the other members can order this one's request.
    pub(super) fn others_suffice(&self) -> bool {
        self.known_voters() >= self.history.council().quorum()
    }

    /// Stands in, if this member is named for that, has the logs of all survivors, and has their consent.
    pub(super) fn recover_from_disaster(
        &mut self,
        life: &Incarnation,
        own: ReplicaId,
    ) -> Result<(), Absence> {
        let seat_of = |name: &MemberName| {
            self.history.members_of(self.history.epoch()).find(|seat| seat.member.name == *name)
        };
        let lost: Vec<_> = life.lost.iter().filter_map(seat_of).map(|seat| seat.id).collect();
        let roster = Roster::new(self.history.council(), &lost);

        let view = self.last_view_of(&roster.survivors)?;
        self.check_minimum(life, true)?;
        if self.is_behind_step() {
            return Err(Absence::Copying);
        }
        if !roster.stand_ins.contains(&own) {
            return Err(Absence::StandIns(self.names_of(roster.stand_ins)));
        }
        self.seek_consent(roster)?;

        let old = self.history.last_nonce(&self.rejoin.seed);
        self.replica.stand_in(self.now, voting_key(&self.rejoin.seed, old), view.next());
        self.apply_output();

        // This record follows the call for the view. Without the call, a restart would vote in view 0.
        let life = Incarnation { stands_in: Some(OldKey(own, old)), ..life.clone() };
        self.effects.records.push(Record::Incarnation(life.clone()));
        self.rejoin.begin(life);
        Ok(())
    }

    /// Returns the highest view of the survivors, once this member has executed as much as each of them.
    fn last_view_of(&self, survivors: &[ReplicaId]) -> Result<View, Absence> {
        let epoch = self.history.epoch();
        let is_copied = |status: &Status| status.epoch <= epoch && status.executed <= self.replica.executed();
        let awaited = survivors.iter().copied().filter(|id| !self.survivor(*id).is_some_and(is_copied));
        let awaited = self.names_of(awaited);
        if !awaited.is_empty() {
            // The members of an epoch that is still being copied may have left long ago.
            let mut statuses = self.roll.answers.keys().filter_map(|id| self.survivor(*id));
            return Err(if statuses.all(is_copied) { Absence::Survivors(awaited) } else { Absence::Copying });
        }

        let statuses = survivors.iter().filter_map(|id| self.survivor(*id));
        statuses
            .filter(|status| status.epoch == epoch)
            .map(|status| status.view)
            .max()
            .ok_or(Absence::Copying)
    }

    fn seek_consent(&mut self, roster: Roster) -> Result<(), Absence> {
        match roster.consent(|id| self.rosters.accepted.get(&id)) {
            Consent::Given => Ok(()),
            Consent::Refused(other) => Err(Absence::OtherRoster {
                lost: self
                    .names_of(self.history.council().members().filter(|id| !other.survivors.contains(id))),
                stand_ins: self.names_of(other.stand_ins.iter().copied()),
            }),
            Consent::Awaited(survivor) => {
                let absence = Absence::Consent {
                    survivor: self.names_of([survivor]),
                    stand_ins: self.names_of(roster.stand_ins.iter().copied()),
                };
                let request = Frame::Recovery(RecoveryMessage::Request(roster));
                self.effects.frames.push((Recipient::One(survivor), request));
                Err(absence)
            }
        }
    }

    /// Returns the names of members as an operator types them.
    fn names_of(&self, ids: impl IntoIterator<Item = ReplicaId>) -> String {
        let names = ids.into_iter().filter_map(|id| Some(self.history.seat(id)?.member.name.as_str()));
        names.collect::<Vec<_>>().join(",")
    }
}

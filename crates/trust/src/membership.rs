//! The council's votes in the registry.
//!
//! Members also join and leave by each other's signatures, which the registry's records don't show. So from the
//! fourth rules on, the votes follow the council's history, which the caller supplies as a [`Roster`].

use alloc::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    vec::Vec,
};

use crate::{
    CheckedOperation, KeyBytes, Registry, Rejection, Status, council::quorum, federation::Federation,
    keys::Role, table::Index,
};

/// The link keys of all members up to an epoch, each with true if it is a member in that epoch.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Roster(Arc<BTreeMap<KeyBytes, bool>>);

impl FromIterator<(KeyBytes, bool)> for Roster {
    fn from_iter<I: IntoIterator<Item = (KeyBytes, bool)>>(links: I) -> Self {
        Self(Arc::new(links.into_iter().collect()))
    }
}

impl Roster {
    pub(crate) fn members(&self) -> impl Iterator<Item = &KeyBytes> {
        self.0.iter().filter(|(_, is_member)| **is_member).map(|(link, _)| link)
    }

    /// Returns the link keys of the members that have left.
    pub fn former_members(&self) -> impl Iterator<Item = &KeyBytes> {
        self.0.keys().filter(|link| self.has_left(link))
    }

    fn has_left(&self, link: &KeyBytes) -> bool {
        self.0.get(link) == Some(&false)
    }
}

/// The holder of each vote. A member without a federation has a vote that nobody casts.
pub(crate) struct Votes(Vec<Option<Index<Federation>>>);

impl Votes {
    /// Checks that the affected federations, without the action's subject, have a quorum of the votes.
    pub(crate) fn require_quorum(
        &self,
        action: &'static str,
        affected: &[Index<Federation>],
        subject: Option<Index<Federation>>,
    ) -> Result<(), Rejection> {
        let counts = |holder: &&Index<Federation>| affected.contains(holder) && Some(**holder) != subject;
        let present = self.0.iter().flatten().filter(counts).count();
        let needed = self.quorum();
        if present < needed { Err(Rejection::CouncilQuorum { action, present, needed }) } else { Ok(()) }
    }

    pub(crate) const fn quorum(&self) -> usize {
        quorum(self.0.len())
    }
}

/// # Seats, for a node
impl Registry {
    /// Tells the registry who orders the log, for queries. Operations bring the roster of their own time.
    pub fn set_roster(&mut self, roster: Roster) {
        self.roster = Some(roster);
    }

    /// Returns the roster that the registry was told last.
    #[must_use]
    pub const fn roster(&self) -> Option<&Roster> {
        self.roster.as_ref()
    }

    /// Returns the link keys of members without a vote, and the number of votes that former members still hold.
    #[must_use]
    pub fn membership_gaps(&self) -> (Vec<KeyBytes>, usize) {
        let Some(roster) = &self.roster else { return (Vec::new(), 0) };
        let voteless =
            roster.members().filter(|link| !self.rules.are_fifth() && self.holder_of(link).is_none());
        (
            voteless.copied().collect(),
            self.decided_seats().iter().filter(|link| roster.has_left(link)).count(),
        )
    }

    /// Returns the federation that holds or held the seat of a link key.
    #[must_use]
    pub fn seat_holder(&self, link: &KeyBytes) -> Option<&crate::FederationId> {
        self.holder_of(link).map(|index| &self.federations.at(index).id)
    }

    fn binding_roster(&self) -> Option<&Roster> {
        self.roster.as_ref().filter(|_| self.rules.are_fourth())
    }

    /// Returns the federation that answers for a present or former member.
    pub(crate) fn federation_of_member(&self, link: &KeyBytes) -> Option<Index<Federation>> {
        if self.rules.are_fourth() { self.holder_of(link) } else { self.indexes.seats.get(link).copied() }
    }

    /// Returns the federation with a seat for this link key, or else the one that made it an admin key. The
    /// latter took the signatures of both the node and the federation.
    pub(crate) fn holder_of(&self, link: &KeyBytes) -> Option<Index<Federation>> {
        self.indexes.seats.get(link).copied().or_else(|| {
            let key = self.keys.table.at(self.keys.find(link)?);
            (key.role == Role::Admin).then_some(key.federation)
        })
    }

    /// Returns the link key of each seat.
    pub(crate) fn seats(&self) -> Vec<KeyBytes> {
        match self.binding_roster() {
            Some(roster) => roster.members().copied().collect(),
            None => self.recorded_seats().copied().collect(),
        }
    }

    /// Returns the holder of each seat.
    pub(crate) fn seated(&self) -> Vec<Option<Index<Federation>>> {
        self.seats().iter().map(|link| self.holder_of(link)).collect()
    }

    pub(crate) fn is_on_council(&self, index: Index<Federation>) -> bool {
        match self.binding_roster() {
            Some(roster) => roster.members().any(|link| self.holder_of(link) == Some(index)),
            None => self.federations.at(index).is_on_council(),
        }
    }

    /// Checks that no former member's link key signs for a federation with a vote. Such a key stays an admin key when
    /// its node is replaced. It goes on working only if the other admins can't meet the threshold.
    pub(crate) fn refuse_former_members(
        &self,
        author: Index<Federation>,
        operation: &CheckedOperation,
    ) -> Result<(), Rejection> {
        let Some(roster) = self.binding_roster() else { return Ok(()) };
        let mut signers = operation.signers.iter().copied().map(KeyBytes);
        let Some(former) = signers.find(|signer| roster.has_left(signer)) else { return Ok(()) };

        let admins = self.indexes.links[author.place()].admins.iter();
        let others = admins.filter(|admin| !roster.has_left(&self.keys.table.at(**admin).bytes)).count();
        if self.is_on_council(author) && others >= usize::from(self.federations.at(author).threshold) {
            return Err(Rejection::StraySigner(former));
        }
        Ok(())
    }

    /// Returns the link keys of the seats that no proposal has removed.
    fn recorded_seats(&self) -> impl Iterator<Item = &KeyBytes> {
        self.indexes.seats.iter().filter_map(|(link, holder)| {
            let seat = self.federations.at(*holder).seats.iter().rfind(|seat| seat.link == *link)?;
            seat.removed_by.is_none().then_some(link)
        })
    }

    /// Returns the link keys that the council will have once all approved changes are made.
    pub(crate) fn decided_seats(&self) -> BTreeSet<KeyBytes> {
        let Some(roster) = self.binding_roster() else { return self.recorded_seats().copied().collect() };
        let unrecorded = roster.members().filter(|link| !self.indexes.seats.contains_key(link));
        self.recorded_seats().filter(|link| !roster.has_left(link)).chain(unrecorded).copied().collect()
    }

    /// Returns a federation's link key among the [decided seats](Self::decided_seats).
    pub(crate) fn decided_seat_of(&self, index: Index<Federation>) -> Option<KeyBytes> {
        self.decided_seats().into_iter().find(|link| self.holder_of(link) == Some(index))
    }

    /// Returns the votes under the rules in force.
    pub(crate) fn votes(&self) -> Votes {
        self.votes_of(self.seated())
    }

    /// Returns the votes of all seats, even those of dissolved federations.
    pub(crate) fn votes_of_all_seats(&self) -> Votes {
        Votes(self.seated())
    }

    /// Returns the votes of the members that order the log, whatever the rules.
    pub(crate) fn votes_of_members(&self) -> Option<Votes> {
        Some(self.votes_of(self.roster.as_ref()?.members().map(|link| self.holder_of(link)).collect()))
    }

    /// Returns the recorded votes, with those of former members uncast.
    pub(crate) fn votes_without_former_members(&self) -> Votes {
        let has_left = |link: &&KeyBytes| self.roster.as_ref().is_some_and(|roster| roster.has_left(link));
        let former: Vec<_> =
            self.recorded_seats().filter(has_left).filter_map(|link| self.holder_of(link)).collect();
        Votes(
            self.votes()
                .0
                .into_iter()
                .map(|holder| holder.filter(|holder| !former.contains(holder)))
                .collect(),
        )
    }

    /// Drops the seats of dissolved federations under the second to fourth rules, where they can't vote. Suspended and
    /// quarantined ones still count: otherwise a few could stop the others one by one.
    fn votes_of(&self, mut seats: Vec<Option<Index<Federation>>>) -> Votes {
        if self.rules.are_second() && !self.rules.are_fifth() {
            seats.retain(|holder| {
                holder.is_none_or(|index| self.federations.at(index).status != Status::Dissolved)
            });
        }
        Votes(seats)
    }
}

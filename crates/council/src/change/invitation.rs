//! The change by which a solo log grows: its member invites three newcomers, who join in one epoch.
//!
//! `docs/internals/membership.md`, "Growing", has the argument.

use jurat_crypto::{UnixMillis, VerifyingKey};
use jurat_log::TreeSize;
use jurat_pbft::{Change, ChangeError, Council, Epoch, Sequence};

use super::{CouncilChange, MembershipChange};
use crate::{CouncilHistory, EpochStep, LayoutError, Newcomer, Seat, layout::Reader};

/// Kind of the change in its layout.
pub(super) const INVITES: u8 = 5;

/// The parts of an invitation that a request to join lacks.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Invitation {
    /// Time of signing. It tells an invitation that was called off from a later one for the same nodes.
    pub(super) time: UnixMillis,
    /// The second and the third newcomer.
    companions: [Newcomer; 2],
}

impl Invitation {
    /// Reads everything between the kind of the change and its signatures.
    pub(super) fn read(epoch: Epoch, reader: &mut Reader<'_>) -> Result<CouncilChange, LayoutError> {
        let time = UnixMillis(reader.u64("time of the invitation")?);
        let newcomers = [Newcomer::read(reader)?, Newcomer::read(reader)?, Newcomer::read(reader)?];
        Ok(CouncilChange::invitation(epoch, time, newcomers))
    }
}

impl CouncilChange {
    /// Creates the change by which a solo log becomes a council of four, without its member's signature. `time` is the
    /// present time: a later invitation replaces an earlier one.
    #[must_use]
    pub fn invitation(epoch: Epoch, time: UnixMillis, newcomers: [Newcomer; 3]) -> Self {
        let [first, companions @ ..] = newcomers;
        let invitation = Some(Box::new(Invitation { time, companions }));
        Self { invitation, ..Self::new(epoch, MembershipChange::Add(first)) }
    }

    /// Returns the time of an [invitation](Self::invitation), or `None` for any other change.
    #[must_use]
    pub fn invited_at(&self) -> Option<UnixMillis> {
        self.invitation.as_ref().map(|invitation| invitation.time)
    }

    /// Returns all nodes that get a new seat, in the order of their ids: none, one, or the three of an invitation.
    pub fn newcomers(&self) -> impl Iterator<Item = &Newcomer> {
        let first = self.change.joins().filter(|_| self.rejoin().is_none());
        first.into_iter().chain(self.invitation.iter().flat_map(|invitation| &invitation.companions))
    }

    /// Returns the voting keys of the newcomers that the consensus change doesn't name.
    #[must_use]
    pub fn companions(&self) -> Vec<VerifyingKey> {
        self.newcomers().skip(1).map(|newcomer| *newcomer.vote()).collect()
    }

    /// Returns the council that would follow another, if `made` is this change as consensus knows it.
    pub fn successor_of(&self, council: &Council, made: &Change) -> Result<Council, ChangeError> {
        // The sequence that ends the epoch is unknown until the change is executed. Any later one gives the same members.
        council.successor_with(made, &self.companions(), Sequence(council.base().0.saturating_add(1)))
    }
}

impl CouncilHistory {
    /// Returns the step by which a solo log grew into a council. There is at most one, since no council shrinks below
    /// four members.
    #[must_use]
    pub fn growth(&self) -> Option<&EpochStep> {
        self.steps().iter().find(|step| step.change.invitation.is_some())
    }

    /// Returns the member that alone signs checkpoints of this size, if the log has grown into a council since.
    #[must_use]
    pub fn sole_operator(&self, size: TreeSize) -> Option<&Seat> {
        if size > self.growth()?.size {
            return None;
        }
        self.members_of(self.epoch_at(size)).next()
    }
}

//! Versions of the rules by which the registry judges.
//!
//! The registry has to follow from the log for ever, so a rule never changes for entries that were ordered
//! under it. Each change gets a new version, which a network begins with or adopts by a proposal of type
//! `registry.rules`. It applies from that entry on.

use core::fmt;

use crate::Action;

/// A version of the rules that this program knows. A new network takes [`LATEST`](Self::LATEST).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct RulesVersion(u8);

impl RulesVersion {
    /// The first version. Networks begin with it if their genesis names no version.
    pub const FIRST: Self = Self(1);
    /// The second version. It differs from the first as follows:
    ///
    /// - A key can be revoked or replaced at once. In its grace period, it can't sign changes of keys or
    ///   settings.
    /// - Founders are as old as the registry's first operation, not as time itself.
    /// - One successful interaction a day counts between two federations.
    /// - Trust in a suspended, quarantined or dissolved federation can be lowered.
    /// - The collusion check counts only proposals that affect nobody but the pair. It flags federations that
    ///   reciprocate each other's proposals and do little else. It ignores proposals that were withdrawn,
    ///   rejected or expired, and those for actions that the network executes.
    /// - A dissolved federation does not count for the council's quorum.
    /// - The subject of an action can't witness its proposal. If nobody else could, no witness is needed.
    /// - An attestation counts only if each of its subjects has a SHA-256 digest, by which it is found.
    /// - Making a proposal approves it, by the proposing team.
    pub const SECOND: Self = Self(2);
    /// The third version. It differs from the second as follows:
    ///
    /// - A key in its grace period can be revoked at once, or sooner than its grace period ends.
    /// - Admin keys that the council replaces stop working even if they were in their grace period.
    /// - Founders, which never registered, can let the council replace their admin keys later.
    /// - Revoking a key also ends the grace periods of the keys that it replaced.
    /// - A key that replaced another one can't be rotated for a day.
    /// - Sequence numbers above [`MAX_SEQUENCE_STEP`](crate::MAX_SEQUENCE_STEP) rise by at most 65 536 at a time.
    /// - An action is void if its approvers are no longer a quorum of the council when it is approved.
    pub const THIRD: Self = Self(3);
    /// The fourth version. It differs from the [third](Self::THIRD) as follows:
    ///
    /// - Any key can [revoke itself](crate::Operation::self_revocation). A revocation can claim a time of theft,
    ///   and a federation's can include the key's successors.
    /// - The council can [admit](crate::Admission) a federation, and decide who may write to the log.
    /// - The council can have entries erased from the log.
    /// - The votes are those of the members that order the log, however they joined or left. A former member's
    ///   link key doesn't sign for a federation that has a vote and enough other admins.
    /// - The records of each federation, and of all strangers together, have a maximum size.
    /// - A stranger's registration doesn't make the council's proposals wait for a witness.
    /// - A proposal counts for collusion once all affected federations approved it, and never if it affects only
    ///   its proposer.
    pub const FOURTH: Self = Self(4);
    /// The fifth version. It differs from the [fourth](Self::FOURTH) as follows:
    ///
    /// - Any quorum of seats [decides](crate::view::Tally) on an action that the network obeys, without teams or witnesses.
    ///   Every seat counts and can vote, whatever the status of its federation, and also without one.
    /// - A lasting [request](crate::EnrolmentRequest) can stand in for a new attestor's signature, and names its key.
    /// - Only dealings with federations that have a seat or were admitted lower a pair's share in the collusion check.
    /// - A key's standing can be proven without the whole log.
    /// - An unregistered key that revoked itself with a date of theft can do so once more, without one.
    pub const FIFTH: Self = Self(5);
    /// The version with which new networks should begin.
    pub const LATEST: Self = Self::FIFTH;

    /// Returns the version's number.
    #[must_use]
    pub const fn number(self) -> u8 {
        self.0
    }

    /// Returns the version with this number, or `None` if this program doesn't know it.
    #[must_use]
    pub fn numbered(number: u8) -> Option<Self> {
        Self::all().find(|version| version.0 == number)
    }

    /// Returns the action that adopts this version.
    #[must_use]
    pub const fn adoption(self) -> Action {
        Action::AdoptRules(self.0)
    }

    pub(crate) fn all() -> impl Iterator<Item = Self> {
        (1..=Self::LATEST.0).map(Self)
    }

    /// Returns true if the changes of the second version apply.
    pub(crate) const fn are_second(self) -> bool {
        self.0 >= 2
    }

    /// Returns true if the changes of the third version apply.
    pub(crate) const fn are_third(self) -> bool {
        self.0 >= 3
    }

    /// Returns true if the changes of the fourth version apply.
    pub(crate) const fn are_fourth(self) -> bool {
        self.0 >= 4
    }

    /// Returns true if the changes of the fifth version apply.
    pub(crate) const fn are_fifth(self) -> bool {
        self.0 >= 5
    }
}

impl fmt::Display for RulesVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

//! The terms of a revocation, and those that came with the fourth rules: by a key itself, with a claim of theft, and
//! together with successors.

use alloc::{string::ToString as _, vec::Vec};

use jurat_crypto::{Digest, VerifyingKey, Vkey};
use serde::{Deserialize, Serialize};

use crate::{
    Act, CheckedOperation, DecodeError, Event, FederationId, KeyBytes, Operation, OrderedTime, Registry,
    Rejection, Revocation,
    apply::Step,
    federation::Federation,
    key_changes::just_before,
    keys::Key,
    table::{Index, Record},
    text::NO_ID,
    wire::{Read, Reader, Write},
};

/// Marks an encoded end of grace as other terms. The pattern is one that nobody would write for "never".
const TERMS: u64 = 0xa5a0 << 48;
const WITH_SUCCESSORS: u64 = 1 << 48;
const TIME_BITS: u64 = WITH_SUCCESSORS - 1;

/// When a [revoked](Act::RevokeKey) key stops working, and why.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RevocationTerms {
    /// The key retires, and its signatures count until this time. A time in the past stops it at once.
    GraceUntil(OrderedTime),
    /// The key stops at once. This needs the [fourth rules](crate::RulesVersion::FOURTH).
    AtOnce {
        /// True if the keys that replaced this one are revoked too.
        with_successors: bool,
    },
    /// The key was stolen, and stops at once. This needs the [fourth rules](crate::RulesVersion::FOURTH).
    Stolen {
        /// The revoker's claim that somebody else has had the key since this time. It invalidates no receipt.
        since: OrderedTime,
        /// True if the keys that replaced this one are revoked too.
        with_successors: bool,
    },
}

impl RevocationTerms {
    /// Returns the terms on which a key stops at once, as stolen if there is a time. The Unix epoch counts as none.
    #[must_use]
    pub fn at_once(stolen_since: Option<OrderedTime>, with_successors: bool) -> Self {
        match stolen_since.filter(|time| time.0 > 0) {
            Some(since) => Self::Stolen { since: since.min(OrderedTime(TIME_BITS)), with_successors },
            None => Self::AtOnce { with_successors },
        }
    }

    /// Returns the time since which the key is claimed to be stolen.
    #[must_use]
    pub const fn stolen_since(self) -> Option<OrderedTime> {
        if let Self::Stolen { since, .. } = self { Some(since) } else { None }
    }

    /// Returns the end of the grace period, or `None` if the terms have none.
    #[must_use]
    pub const fn grace_until(self) -> Option<OrderedTime> {
        if let Self::GraceUntil(time) = self { Some(time) } else { None }
    }

    /// Returns true if the keys that replaced this one are revoked too.
    #[must_use]
    pub const fn with_successors(self) -> bool {
        matches!(self, Self::AtOnce { with_successors: true } | Self::Stolen { with_successors: true, .. })
    }

    /// Returns the act that revokes a key on these terms.
    #[must_use]
    pub const fn revoke(self, key: VerifyingKey) -> Act {
        Act::RevokeKey { key, terms: self }
    }

    /// Encodes the terms as an end of grace. Those of the fourth rules are times that all earlier rules refuse.
    pub(crate) fn pack(self) -> OrderedTime {
        let successors = if self.with_successors() { WITH_SUCCESSORS } else { 0 };
        let since = self.stolen_since().map_or(0, |time| time.0.min(TIME_BITS));
        self.grace_until().unwrap_or(OrderedTime(TERMS | successors | since))
    }

    pub(crate) fn unpack(time: OrderedTime) -> Self {
        if time.0 & !(WITH_SUCCESSORS | TIME_BITS) != TERMS {
            return Self::GraceUntil(time);
        }
        Self::at_once(Some(OrderedTime(time.0 & TIME_BITS)), time.0 & WITH_SUCCESSORS != 0)
    }
}

impl Operation {
    /// Creates the operation by which a key revokes itself. Only that key signs it. It names no federation and
    /// has no sequence number, so it can be signed years before it is needed.
    ///
    /// Give the name under which the key attests. By that name a log finds that it has seen the key, and then accepts the
    /// revocation even if it accepts nothing else from strangers.
    #[must_use]
    pub fn self_revocation(attestor: &Vkey, stolen_since: Option<OrderedTime>) -> Self {
        let federation = FederationId::of_attestor(&Digest::of(attestor.to_string().as_bytes()));
        let act = RevocationTerms::at_once(stolen_since, false).revoke(*attestor.key());
        Self { federation, sequence: 0, act }
    }

    /// Returns the digest of the vkey that a [self-revocation](Self::self_revocation) names, if it names one.
    #[must_use]
    pub fn revoked_attestor(&self) -> Option<Digest> {
        self.federation.as_str().strip_prefix(NO_ID)?.parse().ok()
    }

    /// Returns the key and the terms if this is a [self-revocation](Self::self_revocation).
    #[must_use]
    pub fn as_self_revocation(&self) -> Option<(&VerifyingKey, RevocationTerms)> {
        let Act::RevokeKey { key, terms } = &self.act else { return None };
        let is_alone = self.federation.as_str() == NO_ID || self.revoked_attestor().is_some();
        let stops_one_key = terms.grace_until().is_none() && !terms.with_successors();
        (self.sequence == 0 && is_alone && stops_one_key).then_some((key, *terms))
    }
}

impl Act {
    /// Returns true if acts like this one can change the records of a whole chain of keys again and again: with another
    /// date of theft, or with an earlier end of grace. No other act can, unless a quorum has decided it.
    #[must_use]
    pub fn is_chain_revocation(&self) -> bool {
        let Self::RevokeKey { terms, .. } = self else { return false };
        terms.with_successors() || terms.grace_until().is_some_and(|time| time.0 > 0)
    }
}

/// The author of a revocation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum Revoker {
    /// A holder of the key, who may be its owner or a thief.
    Itself,
    /// The key's federation.
    Federation,
}

/// The record of a revocation and its claim. A key has at most one from each revoker.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RevocationNotice {
    pub(crate) key: KeyBytes,
    pub(crate) revoker: Revoker,
    pub(crate) at: OrderedTime,
    pub(crate) stolen_since: Option<OrderedTime>,
}

impl Record for RevocationNotice {
    fn leaf(&self, out: &mut Vec<u8>) {
        out.bytes(&self.key.0);
        out.bool(self.revoker == Revoker::Federation);
        out.u64(self.at.0);
        out.u64(self.stolen_since.map_or(0, |time| time.0));
    }
}

impl RevocationNotice {
    pub(crate) fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        Ok(Self {
            key: KeyBytes(*reader.array("revoked key")?),
            revoker: if reader.bool("revoker")? { Revoker::Federation } else { Revoker::Itself },
            at: reader.time("revocation")?,
            stolen_since: Some(reader.time("claim of theft")?).filter(|time| time.0 > 0),
        })
    }

    /// Returns the notice without its date of theft.
    #[must_use]
    pub const fn undated(self) -> Self {
        Self { stolen_since: None, ..self }
    }

    /// Returns the times of the revocation.
    #[must_use]
    pub const fn revocation(&self) -> Revocation {
        Revocation { revoked_at: self.at, grace_until: just_before(self.at) }
    }
}

/// # Repeated revocations, for a node
impl Registry {
    /// Plans a key's revocation of itself. No threshold stands in its way: a thief could otherwise save a stolen
    /// key by registering it as the only admin of a federation.
    pub(crate) fn plan_self_revocation(
        &self,
        operation: &CheckedOperation,
        key: KeyBytes,
        terms: RevocationTerms,
        at: OrderedTime,
    ) -> Result<Step<'static>, Rejection> {
        if !operation.signers.contains(&key.0) {
            return Err(Rejection::MissingSignature(key));
        }
        if let Some(stray) = operation.signers.iter().find(|signer| **signer != key.0) {
            return Err(Rejection::StraySigner(KeyBytes(*stray)));
        }
        if let Some(known) = self.keys.notice(key, Revoker::Itself) {
            if self.takes_date_back(&operation.operation, known) {
                return Ok(Step::RevokeItself(known.undated()));
            }
            return Err(Rejection::RevokedKey { key, grace_until: known.revocation().grace_until });
        }

        Ok(Step::RevokeItself(RevocationNotice {
            key,
            revoker: Revoker::Itself,
            at,
            stolen_since: terms.stolen_since(),
        }))
    }

    /// Returns true if an operation is of the kind that may follow its key's dated revocation of itself: one without a
    /// date. A thief who came first with a late date would otherwise have the last word. A registered key's federation can
    /// correct the date instead, and if that is the thief's, only the key's own date outweighs it.
    #[must_use]
    pub fn may_revoke_again(&self, operation: &Operation) -> bool {
        self.rules.are_fifth()
            && operation.as_self_revocation().is_some_and(|(key, terms)| {
                terms.stolen_since().is_none() && self.keys.find(&key.into()).is_none()
            })
    }

    /// Returns true if an operation [removes the date](Self::may_revoke_again) from its key's own notice.
    #[must_use]
    pub fn takes_date_back(&self, operation: &Operation, known: &RevocationNotice) -> bool {
        known.stolen_since.is_some() && self.may_revoke_again(operation)
    }

    pub(crate) fn revoke_itself(&mut self, notice: RevocationNotice, events: &mut Vec<Event>) {
        // A recovery's keys don't sign its last approval, so only a listed notice can stop it.
        if self.may_be_unlisted(&notice.key) && !self.indexes.recovery_keys.contains(&notice.key) {
            return self.recall(notice);
        }
        if let Some(index) = self.keys.find(&notice.key) {
            self.stop_key(index, notice.at, events);
        }
        self.keys.record(notice);
    }

    /// Plans a federation's revocation on terms. The key may be retired already, since a theft is often
    /// discovered later.
    pub(crate) fn plan_revocation_on_terms(
        &self,
        author: Index<Federation>,
        key: Index<Key>,
        terms: RevocationTerms,
    ) -> Result<Step<'static>, Rejection> {
        let last = self.keys.chain(key).next_back().filter(|_| terms.with_successors()).unwrap_or(key);
        if self.keys.table.at(last).revocation.is_none() {
            self.require_spare_key(author, self.keys.table.at(last).role)?;
        }
        Ok(Step::RevokeChain { first: key, last, stolen_since: terms.stolen_since() })
    }

    /// Revokes a person's keys from `first` to `last`, and ends the grace periods of the earlier ones.
    pub(crate) fn revoke_chain(
        &mut self,
        first: Index<Key>,
        last: Index<Key>,
        stolen_since: Option<OrderedTime>,
        events: &mut Vec<Event>,
    ) {
        for index in self.keys.working_before(first, self.time) {
            self.stop_key(index, self.time, events);
        }
        let named: Vec<_> = self.keys.chain_from(first).take_while(|index| *index <= last).collect();
        for index in named {
            self.stop_key(index, self.time, events);
            self.note_revocation(index, stolen_since);
        }
    }

    /// Returns the number of keys in the chain that a revocation names, or 0 for any other act.
    #[must_use]
    pub fn keys_in_chain(&self, act: &Act) -> usize {
        let Act::RevokeKey { key, .. } = act else { return 0 };
        self.keys.find(&key.into()).map_or(0, |key| self.keys.chain(key).count())
    }

    /// Records that a key's federation revoked it.
    pub(crate) fn note_revocation(&mut self, index: Index<Key>, stolen_since: Option<OrderedTime>) {
        let key = self.keys.table.at(index).bytes;
        self.keys.record(RevocationNotice { key, revoker: Revoker::Federation, at: self.time, stolen_since });
    }

    /// Takes a key out of use at once, unless it has stopped working already.
    fn stop_key(&mut self, index: Index<Key>, at: OrderedTime, events: &mut Vec<Event>) {
        let Key { bytes: key, federation, revocation, .. } = *self.keys.table.at(index);
        if revocation.is_some_and(|known| known.grace_until < at) {
            return;
        }

        let revocation = self.retire_key(index, Revocation { revoked_at: at, grace_until: just_before(at) });
        events.push(Event::KeyRevoked {
            federation: self.federations.at(federation).id.clone(),
            key,
            revocation,
        });
    }
}

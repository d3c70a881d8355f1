//! Revocations of the fourth rules: by a key itself, with a claim of theft, and together with successors.
//!
//! They are spelled as [`Act::RevokeKey`] with values that all earlier rules refuse. So an earlier program can
//! decode them, and agrees with this one for as long as the earlier rules apply.

use alloc::{format, string::ToString as _, vec::Vec};

use jurat_crypto::{Digest, VerifyingKey, Vkey};
use serde::{Deserialize, Serialize};

use crate::{
    Act, CheckedOperation, DecodeError, Event, FederationId, KeyBytes, Operation, OrderedTime, Registry,
    Rejection, Revocation, TextError,
    apply::Step,
    federation::Federation,
    key_changes::just_before,
    keys::Key,
    table::{Index, Record},
    text::NO_ID,
    wire::{Read, Reader, Write},
};

/// Marks a value of `grace_until` as terms. The pattern is one that nobody would write for "never".
const TERMS: u64 = 0xa5a0 << 48;
const WITH_SUCCESSORS: u64 = 1 << 48;
const TIME_BITS: u64 = WITH_SUCCESSORS - 1;

/// The terms of a revocation that takes effect at once.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub struct RevocationTerms {
    /// The revoker's claim that somebody else has had the key since this time. It invalidates no receipt.
    pub stolen_since: Option<OrderedTime>,
    /// True if the keys that replaced this one are revoked too.
    pub with_successors: bool,
}

impl RevocationTerms {
    /// Creates terms. The Unix epoch counts as no claim.
    #[must_use]
    pub fn new(stolen_since: Option<OrderedTime>, with_successors: bool) -> Self {
        let stolen_since =
            stolen_since.filter(|time| time.0 > 0).map(|time| time.min(OrderedTime(TIME_BITS)));
        Self { stolen_since, with_successors }
    }

    /// Reads the terms in the `grace_until` of [`Act::RevokeKey`]. Returns `None` for an ordinary time.
    #[must_use]
    pub fn read(OrderedTime(bits): OrderedTime) -> Option<Self> {
        (bits & !(WITH_SUCCESSORS | TIME_BITS) == TERMS)
            .then(|| Self::new(Some(OrderedTime(bits & TIME_BITS)), bits & WITH_SUCCESSORS != 0))
    }

    /// Returns the act that revokes a key on these terms.
    #[must_use]
    pub fn revoke(self, key: VerifyingKey) -> Act {
        let successors = if self.with_successors { WITH_SUCCESSORS } else { 0 };
        let since = self.stolen_since.map_or(0, |time| time.0.min(TIME_BITS));
        Act::RevokeKey { key, grace_until: OrderedTime(TERMS | successors | since) }
    }
}

impl Operation {
    /// Creates the operation by which a key revokes itself. Only that key signs it. It names no federation and
    /// has no sequence number, so it can be signed years before it is needed.
    pub fn self_revocation(key: VerifyingKey, stolen_since: Option<OrderedTime>) -> Result<Self, TextError> {
        let act = RevocationTerms::new(stolen_since, false).revoke(key);
        Ok(Self { federation: FederationId::new(NO_ID)?, sequence: 0, act })
    }

    /// Like [`self_revocation`](Self::self_revocation), with the name under which the key attests. By that name a log
    /// finds that it has seen the key, and then accepts the revocation even if it accepts nothing else from strangers.
    pub fn self_revocation_of(attestor: &Vkey, stolen_since: Option<OrderedTime>) -> Result<Self, TextError> {
        let digest = Digest::of(attestor.to_string().as_bytes());
        let federation = FederationId::new(format!("{NO_ID}{digest}"))?;
        Ok(Self { federation, ..Self::self_revocation(*attestor.key(), stolen_since)? })
    }

    /// Returns the digest of the vkey that a self-revocation [names](Self::self_revocation_of).
    #[doc(hidden)]
    #[must_use]
    pub fn revoked_attestor(&self) -> Option<Digest> {
        self.federation.as_str().strip_prefix(NO_ID)?.parse().ok()
    }

    /// Returns the key and the terms if this is a [self-revocation](Self::self_revocation).
    #[must_use]
    pub fn as_self_revocation(&self) -> Option<(&VerifyingKey, RevocationTerms)> {
        let Act::RevokeKey { key, grace_until } = &self.act else { return None };
        let terms = RevocationTerms::read(*grace_until).filter(|terms| !terms.with_successors)?;
        let is_alone = self.federation.as_str() == NO_ID || self.revoked_attestor().is_some();
        (self.sequence == 0 && is_alone).then_some((key, terms))
    }
}

impl Act {
    /// Returns true if acts like this one can change the records of a whole chain of keys again and again: with another
    /// date of theft, or with an earlier end of grace. No other act can, unless a quorum has decided it.
    #[doc(hidden)]
    #[must_use]
    pub fn is_chain_revocation(&self) -> bool {
        let Self::RevokeKey { grace_until, .. } = self else { return false };
        RevocationTerms::read(*grace_until).map_or(grace_until.0 > 0, |terms| terms.with_successors)
    }
}

/// The author of a revocation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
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
pub struct Notice {
    pub(crate) key: KeyBytes,
    pub(crate) revoker: Revoker,
    pub(crate) at: OrderedTime,
    pub(crate) stolen_since: Option<OrderedTime>,
}

impl Record for Notice {
    fn leaf(&self, out: &mut Vec<u8>) {
        out.bytes(&self.key.0);
        out.bool(self.revoker == Revoker::Federation);
        out.u64(self.at.0);
        out.u64(self.stolen_since.map_or(0, |time| time.0));
    }
}

impl Notice {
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

        Ok(Step::RevokeItself(Notice { key, revoker: Revoker::Itself, at, stolen_since: terms.stolen_since }))
    }

    /// Returns true if an operation is of the kind that may follow its key's dated revocation of itself: one without a
    /// date. A thief who came first with a late date would otherwise have the last word. A registered key's federation can
    /// correct the date instead, and if that is the thief's, only the key's own date outweighs it.
    #[doc(hidden)]
    #[must_use]
    pub fn may_revoke_again(&self, operation: &Operation) -> bool {
        self.rules.are_fifth()
            && operation.as_self_revocation().is_some_and(|(key, terms)| {
                terms.stolen_since.is_none() && self.keys.find(&key.into()).is_none()
            })
    }

    /// Returns true if an operation [removes the date](Self::may_revoke_again) from its key's own notice.
    #[doc(hidden)]
    #[must_use]
    pub fn takes_date_back(&self, operation: &Operation, known: &Notice) -> bool {
        known.stolen_since.is_some() && self.may_revoke_again(operation)
    }

    pub(crate) fn revoke_itself(&mut self, notice: Notice, events: &mut Vec<Event>) {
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
        let last = self.keys.chain(key).next_back().filter(|_| terms.with_successors).unwrap_or(key);
        if self.keys.table.at(last).revocation.is_none() {
            self.require_spare_key(author, self.keys.table.at(last).role)?;
        }
        Ok(Step::RevokeChain { first: key, last, stolen_since: terms.stolen_since })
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
    #[doc(hidden)]
    #[must_use]
    pub fn keys_in_chain(&self, act: &Act) -> usize {
        let Act::RevokeKey { key, .. } = act else { return 0 };
        self.keys.find(&key.into()).map_or(0, |key| self.keys.chain(key).count())
    }

    /// Records that a key's federation revoked it.
    pub(crate) fn note_revocation(&mut self, index: Index<Key>, stolen_since: Option<OrderedTime>) {
        let key = self.keys.table.at(index).bytes;
        self.keys.record(Notice { key, revoker: Revoker::Federation, at: self.time, stolen_since });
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

//! The standing of keys: from a replay, from a node's proofs, or else from its word, which can only bring bad news.

use jurat_api::{
    registry_json::{AsOf, KeyQuery, KeyShown},
    time::{parse_rfc3339, rfc3339},
};
use jurat_crypto::VerifyingKey;
use jurat_log::UnixMillis;
use jurat_trust::{FederationId, KeyBytes, KeyRole, Revoker, internal::Term};

use super::{AttestorKey, Lookup};
use crate::{Failure, Statement, advice::Advice, replay::Replayed};

/// A key's proven place in a federation.
pub(crate) struct Membership {
    /// The federation in which the key has a role, or had it until it was retired.
    pub(crate) holder: Option<(FederationId, KeyRole)>,
    pub(crate) term: Term,
}

impl Lookup {
    /// Runs an inquiry, and also returns true if every answer that it got about a key was proven. Without that, a source
    /// can hide a theft, or an admin's withdrawal.
    pub(crate) fn proves_keys<T>(&self, inquire: impl FnOnce() -> T) -> (T, bool) {
        let before = self.unproven.get();
        let result = inquire();
        (result, self.unproven.get() == before)
    }

    fn counted<T>(&self, proven: Option<T>) -> Option<T> {
        self.unproven.update(|count| count + u64::from(proven.is_none()));
        proven
    }

    /// Returns a key's federation and term, if the source proves them.
    pub(crate) fn membership(&self, key: &KeyBytes) -> Option<Membership> {
        if let Some(replayed) = self.replayed() {
            return Some(Membership { holder: holder(replayed.key(key)), term: replayed.term(key) });
        }
        let record = self.counted(self.records.as_ref().and_then(|records| records.key(key)))?;
        Some(Membership { holder: record.holder, term: record.term })
    }

    /// Returns the registry's record of a key, proven if possible. A published log answers no such query.
    pub fn key(&self, key: &VerifyingKey) -> Option<AsOf<KeyShown>> {
        self.counted(self.proven_key(&key.into())).or_else(|| {
            let ask = || self.node.get(&KeyQuery::Key(key.into()).path()).ok();
            self.keys.borrow_mut().entry(*key.as_bytes()).or_insert_with(ask).clone()
        })
    }

    fn proven_key(&self, key: &KeyBytes) -> Option<AsOf<KeyShown>> {
        let (log_size, root) = (self.size(), self.log.checkpoint.root());
        if let Some(replayed) = self.replayed() {
            return Some(AsOf::new(log_size, root, &replayed.registry, replayed.key(key)));
        }
        let records = self.records.as_ref()?;
        let answer = KeyShown::of_report(key, records.report(key, self.as_of)?);
        Some(AsOf { log_size, root: root.to_string(), time: rfc3339(records.stamp()?.time.0), answer })
    }

    /// Returns the standing of a key, for the attestation at an index, which existed by the given time.
    pub fn standing(
        &self,
        key: &VerifyingKey,
        index: u64,
        existed_by: Option<UnixMillis>,
    ) -> Option<AttestorKey> {
        let (record, proven) = self.proves_keys(|| self.key(key));
        let AsOf { log_size, time, answer: shown, .. } = record?;
        let as_of = self.as_of().filter(|_| proven).unwrap_or(time);
        let signed_after_theft = match &shown.stolen_since {
            Some(since) => existed_by.is_none_or(|time| parse_rfc3339(since) <= Some(time.0)),
            // A prepared revocation has no date, so the key may have been stolen at any time.
            None => shown.revoked_by == Some(Revoker::Itself),
        };
        let enrolled_later = self.membership(&key.into()).and_then(|known| known.term.enrolled) > Some(index);
        Some(AttestorKey { shown, log_size, as_of, proven, signed_after_theft, enrolled_later })
    }

    /// Returns false if a statement may be older than its key's enrolment. A key that is older than the records counts from
    /// the log's start only in a federation that the reader or the council knows.
    pub(crate) fn was_enrolled(&self, statement: &Statement, trusted: &[FederationId]) -> bool {
        let key = statement.attestor().key();
        let enrolled = self.membership(&key.into()).and_then(|known| known.term.enrolled);
        if enrolled != Some(0) {
            return enrolled < Some(statement.index);
        }
        let start =
            self.replayed().map_or_else(|| self.records.as_ref()?.start_index(), Replayed::start_index);
        let federation = self.key(key).and_then(|record| record.answer.federation);
        start < Some(statement.index)
            || federation.is_some_and(|known| known.admitted || trusted.contains(&known.id))
    }

    /// Returns true if a statement may have been logged after its key was rotated or revoked.
    pub(crate) fn was_in_grace(&self, statement: &Statement) -> bool {
        let key = statement.attestor().key();
        if let Some(ended @ 1..) = self.membership(&key.into()).and_then(|known| known.term.ended) {
            return ended < statement.index;
        }
        self.key(key).is_some_and(|AsOf { answer, .. }| {
            let [ended, until] = [answer.revoked_at, answer.grace_until].map(|time| parse_rfc3339(&time?));
            ended < until && statement.logged_by.is_none_or(|time| ended <= Some(time.0))
        })
    }

    /// Returns the signer's federation if the other key is one of its admins. A retired admin counts: the log
    /// accepted the key's entries only while it worked.
    pub fn administers(
        &self,
        other: &VerifyingKey,
        signer: &VerifyingKey,
    ) -> Result<Option<FederationId>, Failure> {
        let holder_of = |key: &VerifyingKey| {
            let proven = self.membership(&key.into()).map(|known| known.holder);
            proven.or_else(|| Some(holder(self.key(key)?.answer))).ok_or_else(|| {
                let replay = Advice::Replay;
                Failure::Unreachable(format!(
                    "another key claims to withdraw it, and this source can't say whose; {replay}"
                ))
            })
        };
        let Some((federation, _)) = holder_of(signer)? else { return Ok(None) };
        let is_admin = holder_of(other)?.is_some_and(|(id, role)| id == federation && role == KeyRole::Admin);
        Ok(is_admin.then_some(federation))
    }
}

fn holder(key: KeyShown) -> Option<(FederationId, KeyRole)> {
    key.federation.map(|federation| federation.id).zip(key.role)
}

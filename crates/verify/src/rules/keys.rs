//! The standing of keys: from a replay, from records with their proofs, or else from a node's word, which can only bring bad news.

pub(crate) mod attestor_key;
pub(crate) mod records;
pub(crate) mod replayed;
pub(crate) mod standings;

use std::{cell::RefCell, collections::BTreeMap};

use jurat_api::{
    log_json::ProvenSubject,
    registry_json::{AsOf, KeyShown},
    time::{parse_rfc3339, rfc3339, rfc3339_seconds},
};
use jurat_crypto::{Digest, VerifyingKey};
use jurat_log::{Checkpoint, UnixMillis};
use jurat_trust::{
    FederationId, KeyBytes, KeyRole, Revoker, Status,
    standing::{KeyRecord, Term},
};

use crate::{
    Failure,
    rules::{
        answers::partial::{Gaps, Partial},
        keys::{attestor_key::AttestorKey, records::Records, replayed::Replayed},
        statement::Statement,
    },
};

/// Returns a node's unproven record of a key.
type AskNode = dyn Fn(&VerifyingKey) -> Option<AsOf<KeyShown>> + Send;

/// All that a log shows about keys at one checkpoint.
pub(crate) struct Keys {
    checkpoint: Checkpoint,
    as_of: Option<UnixMillis>,
    pub(crate) replayed: Option<Box<Replayed>>,
    pub(crate) records: Option<Box<Records>>,
    /// Asks a node about a key that nothing proves.
    ask_node: Option<Box<AskNode>>,
    /// That node's word on each key.
    said: RefCell<BTreeMap<[u8; 32], Option<AsOf<KeyShown>>>>,
    /// The questions that got no proven answer. With each, a source can hide a theft or an admin's withdrawal.
    unproven: Gaps,
}

/// A key's proven place in a federation.
pub(crate) struct Membership {
    /// The federation in which the key has a role, or had it until it was retired.
    pub(crate) holder: Option<(FederationId, KeyRole)>,
    pub(crate) term: Term,
}

/// Whether a statement was logged while its key was in use.
pub(crate) enum InTerm {
    Yes,
    No,
    /// The key ended before the log had records of standing, so only the time of that is known.
    IfBefore(UnixMillis),
}

/// Returns the term in which a key's federation vouches for it.
///
/// A grace period belongs to the term, and no index ends it: the log itself refuses the key's entries afterwards. The end of a
/// federation is the first of its trailing records that are not active. Its admins can't be relied on to retire a key or
/// report it stolen from then on, so the key counts as retired.
pub(crate) fn term_of(record: &KeyRecord, end_of_federation: Option<u64>) -> Term {
    let has_grace = record.revocation.is_some_and(|end| end.revoked_at <= end.grace_until);
    let retired = record.term.retired.filter(|_| !has_grace);
    Term { retired: retired.into_iter().chain(end_of_federation).min(), ..record.term }
}

impl Keys {
    /// Starts without any proofs. `as_of` is the time for which the members vouch.
    pub(crate) fn new(checkpoint: Checkpoint, as_of: Option<UnixMillis>) -> Self {
        Self {
            checkpoint,
            as_of,
            replayed: None,
            records: None,
            ask_node: None,
            said: RefCell::default(),
            unproven: Gaps::default(),
        }
    }

    /// Falls back on a node's word for the keys that nothing proves.
    pub(crate) fn asking(
        self,
        ask: impl Fn(&VerifyingKey) -> Option<AsOf<KeyShown>> + Send + 'static,
    ) -> Self {
        Self { ask_node: Some(Box::new(ask)), ..self }
    }

    /// Takes the records of standing from `ask`, which returns the unchecked proof about a subject.
    pub(crate) fn prove_with(
        &mut self,
        ask: impl Fn(&Digest) -> Result<ProvenSubject, Failure> + Send + 'static,
    ) {
        self.records = Some(Box::new(Records::new(self.checkpoint.clone(), ask)));
    }

    /// Returns the result of some work, which is partial if one of its questions about keys got no proven answer.
    pub(crate) fn relied_on<T>(keys: Option<&Self>, work: impl FnOnce() -> T) -> Partial<T> {
        match keys {
            Some(keys) => keys.unproven.during("the standing of a key is not proven", work),
            None => Partial::new(work(), None),
        }
    }

    /// Returns true if the source proves that its log has records of keys. The question tells it nothing about a file.
    pub(crate) fn has_records(&self) -> bool {
        self.records.as_ref().is_some_and(|records| records.start_index().is_some())
    }

    fn noting_gap<T>(&self, proven: Option<T>) -> Option<T> {
        if proven.is_none() {
            self.unproven.note();
        }
        proven
    }

    /// Returns a key's federation and term, if the source proves them.
    pub(crate) fn membership(&self, key: &KeyBytes) -> Option<Membership> {
        if let Some(replayed) = &self.replayed {
            return Some(Membership { holder: holder(replayed.key(key)), term: replayed.term(key) });
        }
        self.noting_gap(self.records.as_ref().and_then(|records| records.membership(key)))
    }

    /// Returns the federation in which a statement's key was enrolled when it was logged, with its role there.
    pub(crate) fn holder_of(&self, statement: &Statement) -> Option<(FederationId, KeyRole)> {
        self.holder_at(&statement.attestor().key().into(), statement.index)
    }

    /// Returns the federation in which a key was enrolled at an index, with its role there.
    pub(crate) fn holder_at(&self, key: &KeyBytes, index: u64) -> Option<(FederationId, KeyRole)> {
        let Membership { holder, term } = self.membership(key)?;
        holder.filter(|_| term.covers(index))
    }

    /// Returns the registry's record of a key, proven if possible. A published log answers no such query.
    pub(crate) fn key(&self, key: &VerifyingKey) -> Option<AsOf<KeyShown>> {
        self.noting_gap(self.proven_key(&key.into())).or_else(|| {
            let ask = || self.ask_node.as_ref()?(key);
            self.said.borrow_mut().entry(*key.as_bytes()).or_insert_with(ask).clone()
        })
    }

    fn proven_key(&self, key: &KeyBytes) -> Option<AsOf<KeyShown>> {
        let log_size = self.checkpoint.size().value();
        let root = self.checkpoint.root();
        if let Some(replayed) = &self.replayed {
            return Some(AsOf::new(log_size, root, &replayed.registry, replayed.key(key)));
        }
        let records = self.records.as_ref()?;
        let answer = KeyShown::of_report(key, records.report(key, self.as_of)?);
        Some(AsOf { log_size, root: root.to_string(), time: rfc3339(records.stamp()?.time.0), answer })
    }

    /// Returns the standing of a key, for the attestation at an index, which existed by the given time.
    pub(crate) fn standing(
        &self,
        key: &VerifyingKey,
        index: u64,
        existed_by: Option<UnixMillis>,
    ) -> Option<AttestorKey> {
        let mut gap = None;
        let AsOf { log_size, time, answer: shown, .. } =
            Self::relied_on(Some(self), || self.key(key)).noting_gap(&mut gap)?;
        let proven = gap.is_none();
        let as_of = match self.as_of {
            Some(vouched) if proven => rfc3339_seconds(vouched.0 / 1000),
            _ => time,
        };
        let signed_after_theft = match &shown.stolen_since {
            Some(since) => existed_by.is_none_or(|time| parse_rfc3339(since) <= Some(time.0)),
            // A prepared revocation has no date, so the key may have been stolen at any time.
            None => shown.revoked_by == Some(Revoker::Itself),
        };
        let term = self.membership(&key.into()).map_or_default(|known| known.term);
        let enrolled_later = term.enrolled > Some(index);
        let is_inactive =
            shown.federation.as_ref().is_some_and(|federation| federation.status != Status::Active);
        let federation_ended = is_inactive && term.retired.is_some_and(|retired| retired <= index);
        Some(AttestorKey {
            shown,
            log_size,
            as_of,
            proven,
            signed_after_theft,
            enrolled_later,
            federation_ended,
        })
    }

    /// Returns false if a statement may be older than its key's enrolment. A key that is older than the records counts from
    /// the log's start only in a federation that the reader or the council knows.
    pub(crate) fn was_enrolled(&self, statement: &Statement, trusted: &[FederationId]) -> bool {
        let key = statement.attestor().key();
        let enrolled = self.membership(&key.into()).and_then(|known| known.term.enrolled);
        if enrolled != Some(0) {
            return enrolled < Some(statement.index);
        }
        let start = self
            .replayed
            .as_deref()
            .map_or_else(|| self.records.as_ref()?.start_index(), Replayed::start_index);
        let federation = self.key(key).and_then(|record| record.answer.federation);
        start < Some(statement.index)
            || federation.is_some_and(|known| known.admitted || trusted.contains(&known.id))
    }

    /// Tells whether a statement was logged before its key was rotated or revoked, and before its federation had ended.
    pub(crate) fn in_term(&self, statement: &Statement) -> InTerm {
        let key = statement.attestor().key();
        let term = self.membership(&key.into()).map_or_default(|known| known.term);
        if term.retired.is_some_and(|retired| retired <= statement.index) {
            return InTerm::No;
        }
        if let Some(ended @ 1..) = term.ended {
            return if ended < statement.index { InTerm::No } else { InTerm::Yes };
        }
        let Some(AsOf { answer, .. }) = self.key(key) else { return InTerm::Yes };
        // Without a period of grace, the log accepted no entry after the key's end.
        match [answer.revoked_at, answer.grace_until].map(|time| parse_rfc3339(&time?)) {
            [Some(ended), Some(until)] if ended < until => InTerm::IfBefore(UnixMillis(ended)),
            [None, Some(_)] => InTerm::No,
            _ => InTerm::Yes,
        }
    }

    /// Returns the signer's federation if the other key is one of its admins. A retired admin counts: the log
    /// accepted the key's entries only while it worked.
    pub(crate) fn administers(
        &self,
        other: &VerifyingKey,
        signer: &VerifyingKey,
    ) -> Result<Option<FederationId>, Failure> {
        let holder_of = |key: &VerifyingKey| {
            let proven = self.membership(&key.into()).map(|known| known.holder);
            let known = proven.or_else(|| Some(holder(self.key(key)?.answer)));
            known.ok_or_else(|| Failure::Incomplete("this source can't say whose key it is".into()))
        };
        let Some((federation, _)) = holder_of(signer)? else { return Ok(None) };
        let is_admin = holder_of(other)?.is_some_and(|(id, role)| id == federation && role == KeyRole::Admin);
        Ok(is_admin.then_some(federation))
    }
}

fn holder(key: KeyShown) -> Option<(FederationId, KeyRole)> {
    key.federation.map(|federation| federation.id).zip(key.role)
}

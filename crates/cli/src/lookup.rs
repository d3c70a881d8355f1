//! Facts that no receipt can hold, since they may come later: withdrawals, and the standing of keys.

mod attestor_key;
mod node;

use std::{cell::RefCell, collections::BTreeMap, ffi::OsStr, time::Duration};

use jurat_client::{
    registry_json::{AsOf, KeyShown},
    time::rfc3339_seconds,
};
use jurat_crypto::{Digest, VerifyingKey};
use jurat_log::{
    Attestation, Checkpoint, Entry, Note, ReadError, TILE_WIDTH, UnixMillis, Verified,
    internal::{Redaction, withdrawal_subject},
};
use jurat_trust::{FederationId, KeyRole};

use crate::{
    Failure,
    client::Client,
    log_source::{LogArguments, OpenedLog, redactions::withheld_warning},
    registry::{LogChoice, OpenRegistry},
    signers::Trust,
    withdrawal::{Claim, READ_ALL, SeenClaims, Status, Withdrawal},
};

pub(crate) use attestor_key::{AttestorKey, describe_federation, federation_of};
pub(crate) use node::{Hit, Node, by_attestor};

/// Age from which a checkpoint is reported as stale. Members cosign an idle log more often than this.
const STALE_AFTER: Duration = Duration::from_hours(1);

/// A log at one checkpoint. Every entry that an answer rests on is checked against that checkpoint.
pub(crate) struct Lookup {
    pub(crate) log: OpenedLog,
    pub(crate) claims: Claims,
    pub(crate) registry: Option<OpenRegistry>,
    /// The time for which the members vouch, if their signatures were checked.
    as_of: Option<UnixMillis>,
    keys: RefCell<BTreeMap<[u8; 32], Option<AsOf<KeyShown>>>>,
    /// The bundle that was read last, with its index.
    bundle: RefCell<Option<(u64, Vec<Vec<u8>>)>>,
    /// The decisions that erased entries, by bundle and leaf hash, so that many receipts cost one read of each bundle.
    erasures: RefCell<BTreeMap<u64, BTreeMap<Digest, u64>>>,
}

/// The source of the withdrawals about a subject.
pub(crate) enum Claims {
    /// A node lists them, and proves with the subject map that none is missing.
    Node(Box<Node>),
    /// They were noted while reading all of the log.
    All(SeenClaims),
    /// They were noted while reading parts of the log.
    Partial(SeenClaims),
}

impl Lookup {
    /// Opens the latest checkpoint at a URL or in a directory. Without `trust`, its signatures are not checked.
    pub(crate) fn of_log(place: &OsStr, trust: Option<&Trust>) -> Result<Self, Failure> {
        let is_trusted = |note: &Note| trust.is_none_or(|trust| trust.endorse(note).is_ok());
        let log = LogArguments::latest_of(place).open_newest(is_trusted)?;
        let url = place.to_str().filter(|place| jurat_client::internal::is_url(place));
        let registry = url.and_then(|url| Client::new(url, node::TIMEOUT).ok()).map(OpenRegistry::Node);
        Self::new(log, trust, Claims::Partial(SeenClaims::default()), registry)
    }

    /// Opens the latest checkpoint of a node, which is asked for proofs.
    pub(crate) fn open(url: &str, trust: Option<&Trust>) -> Result<Self, Failure> {
        let node = Node::new(url)?;
        let lookup = Self::of_log(url.as_ref(), trust)?;
        if let Some(trust) = trust
            && !trust.endorse(&lookup.log.note)?.0.extensions_agreed
        {
            return Err(Failure::unreachable(jurat_log::Failed::NotAgreed));
        }

        node.announce(lookup.size());
        Ok(Self { claims: Claims::Node(Box::new(node)), ..lookup })
    }

    /// Reads a whole log and rebuilds its registry, so that nothing rests on a node's word.
    pub(crate) fn replay(place: &OsStr, choice: &LogChoice, trust: &Trust) -> Result<Self, Failure> {
        let mut seen = SeenClaims::default();
        let (replayed, log) = choice.replay_with(place, &mut |index, entry| seen.note(index, entry))?;
        replayed.confirm()?;
        Self::new(log, Some(trust), Claims::All(seen), Some(OpenRegistry::Replayed(Box::new(replayed))))
    }

    fn new(
        log: OpenedLog,
        trust: Option<&Trust>,
        claims: Claims,
        registry: Option<OpenRegistry>,
    ) -> Result<Self, Failure> {
        let endorsed = trust.map(|trust| trust.endorse(&log.note)).transpose()?;
        let as_of = endorsed.and_then(|(_, times)| Some(times?.as_of));
        Ok(Self {
            log,
            claims,
            registry,
            as_of,
            keys: RefCell::default(),
            bundle: RefCell::default(),
            erasures: RefCell::default(),
        })
    }

    pub(crate) const fn size(&self) -> u64 {
        self.log.checkpoint.size().value()
    }

    pub(crate) fn as_of(&self) -> Option<String> {
        self.as_of.map(|time| rfc3339_seconds(time.0 / 1000))
    }

    /// Returns a warning if the checkpoint is so old that its source may be holding entries back.
    pub(crate) fn staleness(&self) -> Option<String> {
        let age = Duration::from_millis(crate::operation_arguments::now().0.saturating_sub(self.as_of?.0));
        let as_of = self.as_of().filter(|_| age > STALE_AFTER)?;
        Some(format!(
            "the checkpoint is stale: nothing after {as_of} is known; try another node or a newer copy"
        ))
    }

    /// Returns the reason why this log says nothing about a receipt: it is another log, or older than the receipt.
    pub(crate) fn mismatch(&self, receipt: &Checkpoint) -> Option<String> {
        let origin = self.log.checkpoint.origin();
        if receipt.origin() != origin {
            return Some(format!(
                "the source leads to the log {origin}, the receipt is of {}",
                receipt.origin()
            ));
        }
        (self.size() < receipt.size().value()).then(|| {
            format!(
                "the log ends with {} entries, before the receipt with {}: bring the copy up to date, or name \
                 another source",
                self.size(),
                receipt.size()
            )
        })
    }

    /// Returns whether the log extends a receipt's checkpoint, or the reason why that can't be told.
    pub(crate) fn has_in_history(&self, receipt: &Checkpoint) -> Result<bool, String> {
        self.mismatch(receipt).map_or(Ok(()), Err)?;
        match self.log.reader.confirm(receipt.size(), receipt.root()) {
            Ok(()) => Ok(true),
            Err(ReadError::Forked { .. }) => Ok(false),
            Err(error) => Err(error.to_string()),
        }
    }

    /// Reads the attestation at an index.
    pub(crate) fn attestation(&self, index: u64) -> Result<Attestation, Failure> {
        let item = self.item(index)?;
        match (Entry::decode(&item), self.log.redaction(&item)) {
            (Ok(Entry::Attestation(attestation)), _) => Ok(attestation),
            (_, Some(erased)) if erased.decision().is_some() => Err(Failure::Unreachable(erased.to_string())),
            (_, Some(withheld)) => Err(Failure::Unreachable(withheld_warning(&withheld))),
            _ => Err(no_attestation(index)),
        }
    }

    /// Returns the stand-in at an index, if the entry is withheld or erased.
    pub(crate) fn redaction(&self, index: u64) -> Result<Option<Redaction>, Failure> {
        Ok(self.log.redaction(&self.item(index)?))
    }

    /// Returns the decision that erased a receipt's entry, if the source shows one and the checkpoint proves it.
    pub(crate) fn erased_by(&self, receipt: &Verified) -> Option<u64> {
        let read = |bundle: &u64| {
            let items = self.log.bundle(*bundle).unwrap_or_default();
            let redactions = items.iter().filter_map(|item| self.log.redaction(item));
            redactions.filter_map(|item| Some((item.tombstone.leaf_hash, item.decision()?.value()))).collect()
        };
        let bundle = receipt.index.value() / TILE_WIDTH as u64;
        self.erasures.borrow_mut().entry(bundle).or_insert_with_key(read).get(&receipt.leaf_hash).copied()
    }

    fn item(&self, index: u64) -> Result<Vec<u8>, Failure> {
        if index >= self.size() {
            return Err(no_attestation(index));
        }

        let wanted = index / TILE_WIDTH as u64;
        let mut last = self.bundle.borrow_mut();
        let (_, entries) = match &mut *last {
            Some(bundle) if bundle.0 == wanted => bundle,
            last => last.insert((wanted, self.log.bundle(wanted)?)),
        };
        let entry = usize::try_from(index % TILE_WIDTH as u64).ok().and_then(|place| entries.get(place));
        entry.cloned().ok_or_else(|| no_attestation(index))
    }

    /// Returns the registry's record of a key. Followers and published logs answer no such queries.
    pub(crate) fn key(&self, key: &VerifyingKey) -> Option<AsOf<KeyShown>> {
        let registry = self.registry.as_ref()?;
        self.keys.borrow_mut().entry(*key.as_bytes()).or_insert_with(|| registry.key(key).ok()).clone()
    }

    const fn proves_keys(&self) -> bool {
        matches!(self.registry, Some(OpenRegistry::Replayed(_)))
    }

    /// Returns the standing of a key, for an attestation that existed by the given time.
    pub(crate) fn standing(&self, key: &VerifyingKey, existed_by: Option<UnixMillis>) -> Option<AttestorKey> {
        let AsOf { log_size, time, answer: shown, .. } = self.key(key)?;
        let proven = self.proves_keys();
        let as_of = self.as_of().filter(|_| proven).unwrap_or(time);
        let signed_after_theft = shown.is_claimed_stolen_at(existed_by.map_or(u64::MAX, |time| time.0));
        Some(AttestorKey { shown, log_size, as_of, proven, signed_after_theft })
    }

    /// Finds out whether the signer or their federation has withdrawn a statement.
    pub(crate) fn withdrawal(&self, attestation: &Attestation) -> Withdrawal {
        match self.find_withdrawal(attestation) {
            Ok(found) => {
                let is_hearsay = !self.proves_keys() && (found.ignored > 0 || found.federation.is_some());
                Withdrawal { as_of: self.as_of(), log_size: Some(self.size()), is_hearsay, ..found }
            }
            Err(failure) => Withdrawal::unknown(failure.message()),
        }
    }

    fn find_withdrawal(&self, attestation: &Attestation) -> Result<Withdrawal, Failure> {
        let subject = withdrawal_subject(attestation);
        let signer = attestation.attestor();
        let (indexes, gap) = match &self.claims {
            Claims::All(seen) => (seen.about(&subject), None),
            Claims::Partial(seen) => (seen.about(&subject), Some("only parts of the log were read")),
            Claims::Node(node) => {
                let list = node.entries_about(&subject, Some(signer), &self.log.checkpoint)?;
                (list.indexes, (!list.is_complete).then_some("the node's list of entries is incomplete"))
            }
        };

        // One withdrawal that counts settles the question, whatever else is missing.
        let mut doubt = gap.map(|gap| Failure::Unreachable(format!("{gap}; {READ_ALL}")));
        let mut ignored = 0;
        for index in indexes {
            match self.judge_claim(index, &subject, signer.key()) {
                Ok(found) if found.status == Status::Withdrawn => return Ok(found),
                Ok(found) => ignored += found.ignored,
                Err(failure) => doubt = doubt.or(Some(failure)),
            }
        }
        doubt.map_or(Ok(Withdrawal { status: Status::NotWithdrawn, ignored, ..Withdrawal::default() }), Err)
    }

    /// Returns the effect of one entry on a statement.
    fn judge_claim(
        &self,
        index: u64,
        subject: &Digest,
        signer: &VerifyingKey,
    ) -> Result<Withdrawal, Failure> {
        // A council never erases a withdrawal.
        if self.redaction(index)?.is_some_and(|redaction| redaction.decision().is_some()) {
            return Ok(Withdrawal::default());
        }
        let attestation = self.attestation(index)?;
        let claim = Claim::of(index, &attestation).filter(|claim| claim.subjects.contains(subject));
        let Some(claim) = claim else { return Ok(Withdrawal::default()) };

        let is_own = claim.by.key() == signer;
        let federation = if is_own { None } else { self.administers(claim.by.key(), signer)? };
        if !(is_own || federation.is_some()) || attestation.verify_signature().is_err() {
            return Ok(Withdrawal { ignored: 1, ..Withdrawal::default() });
        }
        Ok(claim.upheld(federation))
    }

    /// Returns the signer's federation if the other key is one of its admins. A retired admin counts: the log
    /// accepted the key's entries only while it worked.
    pub(crate) fn administers(
        &self,
        other: &VerifyingKey,
        signer: &VerifyingKey,
    ) -> Result<Option<FederationId>, Failure> {
        let record = |key| {
            let unknown =
                format!("another key claims to withdraw it, and this source can't say whose; {READ_ALL}");
            self.key(key).map(|record| record.answer).ok_or(Failure::Unreachable(unknown))
        };
        let Some(federation) = record(signer)?.federation else { return Ok(None) };
        Ok(federation_of(&record(other)?, KeyRole::Admin).filter(|id| **id == federation.id).cloned())
    }
}

fn no_attestation(index: u64) -> Failure {
    Failure::Unreachable(format!("the checkpoint covers no attestation at index {index}"))
}

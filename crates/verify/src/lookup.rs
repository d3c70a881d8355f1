//! Facts that no receipt can hold, since they may come later: withdrawals, and the standing of keys.

mod attestor_key;
mod keys;
mod node;
mod records;

use std::{
    cell::{Cell, RefCell},
    collections::BTreeMap,
    time::Duration,
};

use jurat_api::{
    registry_json::{AsOf, KeyShown},
    time::rfc3339_seconds,
};
use jurat_council::CouncilHistory;
use jurat_crypto::{Digest, VerifyingKey, Vkey};
use jurat_log::{
    Attestation, Checkpoint, Entry, Note, ReadError, Receipt, TILE_WIDTH, UnixMillis, Verified,
    internal::{CosignedTimes, Redaction, withdrawal_subject},
    verify_leaf,
};

use self::records::Records;
use crate::{
    Anchor, Failure,
    advice::Advice,
    anchor::checkpoint,
    replay::Replayed,
    search::Search,
    source::SharedSource,
    tiles::{OpenedLog, Tiles, redactions::withheld_warning},
    withdrawal::{Claim, Seen, Status, Withdrawal},
};

pub use attestor_key::{AttestorKey, describe_federation};
pub(crate) use node::MAX_LISTED;
pub use node::{EntryList, Hit, Node, by_attestor};

/// Age from which a checkpoint is reported as stale. Members cosign an idle log more often than this.
const STALE_AFTER: Duration = Duration::from_hours(1);

/// The entries of a bundle. A failure is kept too, so that it is not repeated for each of them.
type Bundle = Result<Vec<Vec<u8>>, Failure>;

/// A log at one checkpoint. Every entry that an answer rests on is checked against that checkpoint.
pub struct Lookup {
    pub log: OpenedLog,
    pub claims: Claims,
    node: Node,
    replayed: Option<Box<Replayed>>,
    search: RefCell<Search>,
    /// The time for which the members vouch, if their signatures were checked.
    pub(crate) as_of: Option<UnixMillis>,
    /// A node's proofs about keys, if the members vouch for the checkpoint.
    records: Option<Box<Records>>,
    /// Number of questions about keys that got no proven answer.
    unproven: Cell<u64>,
    /// A node's word on the keys that it doesn't prove.
    keys: RefCell<BTreeMap<[u8; 32], Option<AsOf<KeyShown>>>>,
    /// The bundle that was read last, with its index.
    bundle: RefCell<Option<(u64, Bundle)>>,
    /// The decisions that erased entries, by bundle and leaf hash, so that many receipts cost one read of each bundle.
    erasures: RefCell<BTreeMap<u64, BTreeMap<Digest, u64>>>,
}

/// The source of the entries about a subject.
pub enum Claims {
    /// A node lists them, and proves with the subject map that none is missing.
    Node,
    /// They were noted while reading all of the log.
    All(Seen),
    /// They were noted while reading parts of the log.
    Partial(Seen),
}

impl Lookup {
    /// Opens the latest checkpoint of a source. Without an anchor, its signatures are not checked.
    pub fn of_log(source: SharedSource, anchor: Option<&Anchor>) -> Result<Self, Failure> {
        let is_trusted = |note: &Note| anchor.is_none_or(|anchor| anchor.endorse(note).is_ok());
        let log = Tiles::new(source.clone()).open_newest(is_trusted)?;
        let endorsed = anchor.map(|anchor| anchor.endorse(&log.note)).transpose()?;
        Ok(Self {
            log,
            claims: Claims::Partial(Seen::default()),
            node: Node::new(source),
            replayed: None,
            as_of: endorsed.and_then(|(_, times)| Some(times?.as_of)),
            search: RefCell::default(),
            records: None,
            unproven: Cell::new(0),
            keys: RefCell::default(),
            bundle: RefCell::default(),
            erasures: RefCell::default(),
        })
    }

    /// Opens the latest checkpoint of a node, which is asked for proofs.
    pub fn open(source: SharedSource, anchor: Option<&Anchor>) -> Result<Self, Failure> {
        let lookup = Self::of_log(source, anchor)?;
        if let Some(anchor) = anchor
            && !anchor.endorse(&lookup.log.note)?.0.extensions_agreed
        {
            return Err(Failure::unreachable(jurat_log::Failed::NotAgreed));
        }

        lookup.node.announce(lookup.size());
        let records =
            anchor.map(|_| Box::new(Records::new(lookup.node.clone(), lookup.log.checkpoint.clone())));
        Ok(Self { claims: Claims::Node, records, ..lookup })
    }

    /// Reads a whole log and rebuilds its registry, so that nothing rests on a node's word.
    pub fn replay(source: SharedSource, anchor: &Anchor, history: &CouncilHistory) -> Result<Self, Failure> {
        let lookup = Self::of_log(source, Some(anchor))?;
        let mut seen = Seen::default();
        let replayed =
            Replayed::of(&lookup.log, anchor, history, &mut |index, entry| seen.note_any(index, entry))?;
        replayed.confirm()?;
        Ok(Self { claims: Claims::All(seen), replayed: Some(Box::new(replayed)), ..lookup })
    }

    pub fn replayed(&self) -> Option<&Replayed> {
        self.replayed.as_deref()
    }

    pub const fn size(&self) -> u64 {
        self.log.checkpoint.size().value()
    }

    pub fn as_of(&self) -> Option<String> {
        self.as_of.map(|time| rfc3339_seconds(time.0 / 1000))
    }

    /// Returns a warning if the checkpoint is so old that its source may be holding entries back.
    pub fn staleness(&self, now: UnixMillis) -> Option<String> {
        let age = Duration::from_millis(now.0.saturating_sub(self.as_of?.0));
        let as_of = self.as_of().filter(|_| age > STALE_AFTER)?;
        Some(format!(
            "the checkpoint is stale: nothing after {as_of} is known; try another node or a newer copy"
        ))
    }

    /// Returns the reason why this log says nothing about a receipt: it is another log, or older than the receipt.
    pub fn mismatch(&self, receipt: &Checkpoint) -> Option<String> {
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
    pub fn has_in_history(&self, receipt: &Checkpoint) -> Result<bool, String> {
        self.mismatch(receipt).map_or(Ok(()), Err)?;
        match self.log.reader.confirm(receipt.size(), receipt.root()) {
            Ok(()) => Ok(true),
            Err(ReadError::Forked { .. }) => Ok(false),
            Err(error) => Err(error.to_string()),
        }
    }

    /// Reads the attestation at an index.
    pub fn attestation(&self, index: u64) -> Result<Attestation, Failure> {
        let item = self.item(index)?;
        match (Entry::decode(&item), self.log.redaction(&item)) {
            (Ok(Entry::Attestation(attestation)), _) => Ok(attestation),
            (_, Some(erased)) if erased.decision().is_some() => Err(Failure::Unreachable(erased.to_string())),
            (_, Some(withheld)) => Err(Failure::Unreachable(withheld_warning(&withheld))),
            _ => Err(no_attestation(index)),
        }
    }

    /// Returns the stand-in at an index, if the entry is withheld or erased.
    pub fn redaction(&self, index: u64) -> Result<Option<Redaction>, Failure> {
        Ok(self.log.redaction(&self.item(index)?))
    }

    /// Returns the decision that erased a receipt's entry, if the source shows one and the checkpoint proves it.
    pub fn erased_by(&self, receipt: &Verified) -> Option<u64> {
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
            last => last.insert((wanted, self.log.bundle(wanted))),
        };
        let entries = entries.as_ref().map_err(Failure::clone)?;
        let entry = usize::try_from(index % TILE_WIDTH as u64).ok().and_then(|place| entries.get(place));
        entry.cloned().ok_or_else(|| no_attestation(index))
    }

    /// Returns the time by which an attestation was logged, if the source has a receipt that proves one.
    pub(crate) fn logged_by(&self, attestation: &Attestation, anchor: &Anchor) -> Option<UnixMillis> {
        let leaf = Entry::Attestation(attestation.clone()).leaf_hash();
        let receipt = self.log.source.receipt(&leaf).ok()??;
        let checkpoint = checkpoint(Receipt::parse(receipt.as_bytes()).ok()?.checkpoint())?;
        self.has_in_history(&checkpoint).ok()?.then_some(())?;

        let policy = anchor.rule(Some(&checkpoint)).ok()?.ok()?.policy;
        let verified = verify_leaf(receipt.as_bytes(), &leaf, &policy).ok()?;
        Some(CosignedTimes::of(&verified.endorsement, &policy)?.no_later_than)
    }

    /// Finds out whether the signer or their federation has withdrawn a statement.
    pub fn withdrawal(&self, attestation: &Attestation) -> Withdrawal {
        let (found, is_proven) = self.proves_keys(|| self.find_withdrawal(attestation, &|_| true));
        match found {
            Ok(found) => {
                let is_hearsay = !is_proven && (found.ignored > 0 || found.federation.is_some());
                Withdrawal { as_of: self.as_of(), log_size: Some(self.size()), is_hearsay, ..found }
            }
            Err(failure) => Withdrawal::unknown(failure.message()),
        }
    }

    /// Returns the entries that may be about a subject, and the reason if some may be missing.
    pub(crate) fn entries_about(
        &self,
        subject: &Digest,
        preferred: Option<&Vkey>,
    ) -> (Vec<u64>, Option<Failure>) {
        let gap = |reason: &str| Failure::Unreachable(format!("{reason}; {}", Advice::Replay));
        match &self.claims {
            Claims::All(seen) => (seen.about(subject), None),
            Claims::Partial(seen) => (seen.about(subject), Some(gap("only parts of the log were read"))),
            Claims::Node => match self.node.entries_about(subject, preferred, &self.log.checkpoint) {
                Ok(list) => (
                    list.indexes,
                    (!list.is_complete).then(|| gap("the node's list of entries is incomplete")),
                ),
                // A published log has no proofs, but its entries can still show bad news.
                Err(failure) => (self.search.borrow_mut().skim(&self.log, subject), Some(failure)),
            },
        }
    }

    /// Looks for a withdrawal that counts, and whose index `accept` approves.
    pub(crate) fn find_withdrawal(
        &self,
        attestation: &Attestation,
        accept: &dyn Fn(u64) -> bool,
    ) -> Result<Withdrawal, Failure> {
        let subject = withdrawal_subject(attestation);
        let signer = attestation.attestor();

        // One withdrawal that counts settles the question, whatever else is missing.
        let (indexes, mut doubt) = self.entries_about(&subject, Some(signer));
        let mut ignored = 0;
        for index in indexes {
            match self.judge_claim(index, &subject, signer.key()) {
                Ok(found) if found.status == Status::Withdrawn && accept(index) => return Ok(found),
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
}

fn no_attestation(index: u64) -> Failure {
    Failure::Unreachable(format!("the checkpoint covers no attestation at index {index}"))
}

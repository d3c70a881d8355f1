//! Facts that no receipt can hold, since they may come later: withdrawals, and the standing of keys.

mod at_hand;
mod bundles;
mod cache;
mod dates;
pub(crate) mod evidence;
mod memory;
mod node;
mod prefetch;
mod pruned;
mod record_proof;
mod redaction_list;
mod snapshot;
pub(crate) mod withdrawable;

use std::{
    cell::{Cell, OnceCell, RefCell},
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, SystemTime},
};

use jurat_api::{
    counts,
    registry_json::{AsOf, KeyQuery, KeyShown},
    time::rfc3339_seconds,
};
use jurat_council::CouncilHistory;
use jurat_crypto::{Digest, VerifyingKey, Vkey};
use jurat_log::{
    Attestation, Checkpoint, Entry, Note, ReadError, Redaction, TILE_WIDTH, UnixMillis, Verified,
};
use jurat_trust::FederationId;

use self::{
    bundles::{Bundle, Bundles},
    dates::Dates,
    redaction_list::Redactions,
};
use crate::{
    Anchor, Failure, Statement,
    rules::{
        advice::Advice,
        anchor::Recency,
        answers::{
            Answers, Need,
            partial::{Gaps, Partial},
            withheld_warning,
        },
        dated_by::Date,
        keys::{Keys, attestor_key::AttestorKey, replayed::Replayed},
        statement::unix_millis,
        theft::{Provenance, Timeline},
        verdict::copies::CopyCache,
        withdrawal::Withdrawal,
    },
    source::{
        SharedSource,
        search::Search,
        subject_index::SubjectIndex,
        tiles::{OpenedLog, Tiles, with_entries},
    },
};

pub(crate) use cache::Cache;
pub use node::{EntryList, Node, Shortfall};
pub(crate) use node::{Hit, by_attestor};
pub(crate) use record_proof::Prover;
pub(crate) use snapshot::Snapshot;

/// Age from which a checkpoint is reported as stale. Members cosign an idle log more often than this.
const STALE_AFTER: Duration = Duration::from_hours(1);
/// Time by which a fresh checkpoint may be dated ahead. It allows for a reader whose clock is set to another time zone.
const MAX_AHEAD: Duration = Duration::from_hours(24);

/// A log at one checkpoint. Every entry that an answer rests on is checked against that checkpoint.
#[non_exhaustive]
pub struct Lookup {
    /// The log's checkpoint and tiles.
    pub log: OpenedLog,
    /// The source of the entries about a subject.
    pub claims: EntrySource,
    /// The node that answers searches.
    pub node: Node,
    keys: Keys,
    search: RefCell<Search>,
    /// The time for which the present members vouch, if their signatures were checked.
    pub(crate) as_of: Option<UnixMillis>,
    /// The reason why the checkpoint is not fresh, if only an ended epoch vouches for it.
    pub superseded: Option<&'static str>,
    /// The size that the log is known to have, from the checkpoints of all nodes.
    target: u64,
    /// The failure of a log that doesn't extend what the client remembers.
    pub(crate) setback: Option<Failure>,
    /// The answers that the source has refused, withheld or failed to prove.
    gaps: Gaps,
    /// The bundle that was read last, with its index. A failure is kept too, so that it is not repeated for each entry.
    bundle: RefCell<Option<(u64, Bundle)>>,
    bundles: Arc<Bundles>,
    /// The responses of the source, if it is asked as a node.
    cache: Option<Arc<Cache>>,
    /// The list of redactions, if the source is asked as a node.
    redactions: Option<Arc<Redactions>>,
    /// The unchecked entries of the reader's receipts, by index.
    at_hand: RefCell<BTreeMap<u64, Vec<u8>>>,
    /// The decisions that erased entries, by bundle and leaf hash, so that many receipts cost one read of each bundle.
    erasures: RefCell<BTreeMap<u64, BTreeMap<Digest, u64>>>,
    /// The time since which a council vouches for the solo log, once a receipt has needed it.
    takeover: OnceCell<Option<UnixMillis>>,
    dates: Dates,
    copies: Arc<CopyCache>,
    /// True once a request ahead of time has failed. Each failure would otherwise be awaited twice.
    has_prefetch_failed: Cell<bool>,
}

/// The source of the entries about a subject.
pub enum EntrySource {
    /// A node lists them, and proves with the subject map that none is missing.
    Node,
    /// They were noted while reading all of the log.
    All(SubjectIndex),
    /// They were noted while reading parts of the log.
    Partial(SubjectIndex),
}

impl Lookup {
    /// Opens the latest checkpoint of a source. Without an anchor, its signatures are not checked.
    pub fn of_log(source: SharedSource, anchor: Option<&Anchor>) -> Result<Self, Failure> {
        let mut tiles = Tiles::new(source.clone());
        let note = tiles.newest(|note| is_trusted(note, anchor))?;
        Self::at(tiles, Node::new(source), &note, anchor)
    }

    fn at(tiles: Tiles, node: Node, note: &Note, anchor: Option<&Anchor>) -> Result<Self, Failure> {
        let log = OpenedLog::new(tiles, note, note.clone())?;
        let recency = match anchor {
            Some(anchor) => anchor.recency(&anchor.endorse(&log.note)?.0),
            None => Recency::default(),
        };
        Ok(Self { superseded: recency.superseded, ..Self::new(log, node, recency.by_present_council()) })
    }

    fn new(log: OpenedLog, node: Node, as_of: Option<UnixMillis>) -> Self {
        let asked = node.clone();
        let ask = move |key: &VerifyingKey| asked.get(&KeyQuery::Key(key.into()).path()).ok();
        Self {
            keys: Keys::new(log.checkpoint.clone(), as_of).asking(ask),
            log,
            claims: EntrySource::Partial(SubjectIndex::default()),
            node,
            as_of,
            superseded: None,
            search: RefCell::default(),
            bundle: RefCell::default(),
            bundles: Arc::default(),
            cache: None,
            redactions: None,
            at_hand: RefCell::default(),
            erasures: RefCell::default(),
            takeover: OnceCell::new(),
            dates: Dates::default(),
            target: 0,
            setback: None,
            copies: Arc::default(),
            has_prefetch_failed: Cell::new(false),
            gaps: Gaps::default(),
        }
    }

    /// Opens the log of a node, which is asked for proofs: at the checkpoint that it has just `shown`, or else its latest.
    /// The first requests for `needs` share the round trip of the opening.
    pub(crate) fn open(
        source: Arc<Cache>,
        anchor: Option<&Anchor>,
        shown: Option<&Note>,
        needs: &[Need],
    ) -> Result<Self, Failure> {
        let mut tiles = Tiles::new(source.clone());
        let redactions = Arc::new(Redactions::new(source.clone()));
        let node = Node::new(source.clone());
        let mut shown = shown.filter(|note| is_trusted(note, anchor)).cloned();
        if shown.is_none() && source.offers_evidence() && !needs.is_empty() {
            let query = evidence::opening(needs, anchor, None);
            source.ask_for_evidence(&query)?;
            let latest = source.peek(evidence::checkpoint_path(&query));
            shown = latest.and_then(|note| with_entries(&note).ok()).filter(|note| is_trusted(note, anchor));
        }
        let note = shown.map_or_else(|| tiles.newest(|note| is_trusted(note, anchor)), Ok)?;

        let mut has_failed = false;
        if is_trusted(&note, anchor) {
            let size = Checkpoint::parse(note.text()).map_or(0, |checkpoint| checkpoint.size().value());
            if source.offers_evidence() && !Need::Start.has_come(&source, size) {
                has_failed = source.ask_for_evidence(&evidence::opening(needs, anchor, Some(size))).is_err();
            }
            let remembered = anchor.map_or_default(|anchor| anchor.sizes_to_confirm(&note));
            let roots = remembered.into_iter().map(Need::Tree);
            let needs: Vec<_> = needs.iter().copied().chain(roots).collect();
            has_failed |= !prefetch::for_opening(&source, &tiles, &node, &note, &needs)?;
        }
        let mut lookup = Self::at(tiles, node, &note, anchor)?;
        lookup.has_prefetch_failed.set(has_failed);
        if let Some(anchor) = anchor
            && !anchor.endorse(&lookup.log.note)?.0.extensions_agreed
        {
            return Err(Failure::incomplete(jurat_log::Failed::NotAgreed));
        }

        // Records prove something only if the members vouch for the checkpoint.
        if anchor.is_some() {
            lookup.prove_keys();
        }
        Ok(Self { claims: EntrySource::Node, cache: Some(source), redactions: Some(redactions), ..lookup })
    }

    fn prove_keys(&mut self) {
        let prover = Prover::new(self.node.clone(), &self.log);
        self.keys.prove_with(move |subject| prover.ask(subject));
    }

    /// Makes every list incomplete unless the checkpoint has this size. Entries that are found still count.
    #[must_use]
    pub fn with_target(self, target: u64) -> Self {
        Self { target, ..self }
    }

    /// Reads each list to its end. A reader can answer that it doesn't know, but a writer would sign over a retraction that
    /// strangers have buried.
    #[must_use]
    pub const fn with_whole_lists(mut self) -> Self {
        self.node.reads_whole_lists = true;
        self
    }

    /// Returns the reason why no answer is complete, if the log is known to have entries that this checkpoint lacks.
    pub fn lag(&self) -> Option<Failure> {
        if let Some(failure) = &self.setback {
            return Some(failure.clone());
        }
        (self.size() < self.target).then(|| {
            Failure::Stale(format!(
                "the node shows {}, but the log has at least {}; try again, or ask another node",
                counts::entries(self.size()),
                self.target
            ))
        })
    }

    /// Returns the result of some work, which is partial if another node might give one of its answers in full.
    pub(crate) fn relied_on<T>(lookup: Option<&Self>, work: impl FnOnce() -> T) -> Partial<T> {
        match lookup {
            Some(lookup) => lookup.gaps.during("the source has left something out", work),
            None => Partial::new(work(), Some(Failure::Incomplete("the log can't be opened".into()))),
        }
    }

    /// Reads a whole log and rebuilds its registry, so that nothing rests on a node's word.
    pub fn replay(source: SharedSource, anchor: &Anchor, history: &CouncilHistory) -> Result<Self, Failure> {
        let mut lookup = Self::of_log(source, Some(anchor))?;
        let mut seen = SubjectIndex::default();
        let replayed =
            Replayed::of(&lookup.log, anchor, history, &mut |index, entry| seen.note_any(index, entry))?;
        replayed.confirm()?;
        lookup.keys.replayed = Some(Box::new(replayed));
        Ok(Self { claims: EntrySource::All(seen), ..lookup })
    }

    /// The registry, if the log was [replayed](Self::replay).
    pub fn replayed(&self) -> Option<&Replayed> {
        self.keys.replayed.as_deref()
    }

    /// The number of entries under the checkpoint.
    pub const fn size(&self) -> u64 {
        self.log.checkpoint.size().value()
    }

    /// The time for which the present members vouch, in RFC 3339.
    pub fn as_of(&self) -> Option<String> {
        self.as_of.map(|time| rfc3339_seconds(time.0 / 1000))
    }

    /// Returns a warning if the checkpoint's date or size doesn't show that it is recent.
    pub fn staleness(&self, now: UnixMillis) -> Option<String> {
        if let Some(reason) = self.superseded {
            return Some(reason.into());
        }
        if let Some(failure) = &self.setback {
            return Some(failure.to_string());
        }
        let is_stale = is_stale(self.as_of?, now);
        let as_of = self.as_of().filter(|_| is_stale)?;
        let fault = if self.as_of > Some(now) {
            format!("may be stale: it is dated over a day ahead, at {as_of}")
        } else {
            format!("is stale: nothing after {as_of} is known")
        };
        Some(format!(
            "the checkpoint {fault}, and this computer's clock says {}; check the clock, or try another node or a \
             newer copy",
            rfc3339_seconds(now.0 / 1000)
        ))
    }

    /// Like [`staleness`](Self::staleness), by this computer's clock.
    pub fn present_staleness(&self) -> Option<String> {
        self.staleness(unix_millis(SystemTime::now()))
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
                "the log ends with {}, before the receipt with {}: bring the copy up to date, or name \
                 another source",
                counts::entries(self.size()),
                receipt.size()
            )
        })
    }

    /// Returns whether the log extends a receipt's checkpoint, or the reason why that can't be told.
    pub fn has_in_history(&self, receipt: &Checkpoint) -> Result<bool, String> {
        self.mismatch(receipt).map_or(Ok(()), Err).inspect_err(|_| self.gaps.note())?;
        match self.log.reader.confirm(receipt.size(), receipt.root()) {
            Ok(()) => Ok(true),
            Err(ReadError::Forked { .. }) => Ok(false),
            Err(error) => {
                self.gaps.note();
                Err(error.to_string())
            }
        }
    }

    /// Reads the attestation at an index.
    pub fn attestation(&self, index: u64) -> Result<Attestation, Failure> {
        let item = self.item(index)?;
        match (Entry::decode(&item), self.log.redaction(&item)) {
            (Ok(Entry::Attestation(attestation)), _) => Ok(attestation),
            (_, Some(erased)) if erased.decision().is_some() => Err(Failure::Incomplete(erased.to_string())),
            (_, Some(withheld)) => Err(Failure::Incomplete(withheld_warning(&withheld))),
            _ => Err(no_attestation(index)),
        }
    }

    /// Returns the stand-in at an index, if the entry is withheld or erased.
    pub fn redaction(&self, index: u64) -> Result<Option<Redaction>, Failure> {
        let redaction = self.log.redaction(&self.item(index)?);
        if redaction.as_ref().is_some_and(|redaction| redaction.decision().is_none()) {
            self.gaps.note();
        }
        Ok(redaction)
    }

    /// Returns the decision that erased a receipt's entry, if the source shows one and the checkpoint proves it.
    pub(crate) fn erased_by(&self, receipt: &Verified) -> Option<u64> {
        if !self.may_be_redacted(receipt.index.value()) {
            return None;
        }
        let read = |bundle: &u64| {
            let items = self.bundles.get(&self.log, *bundle).unwrap_or_default();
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
        if let Some(entry) = self.sent_entry(index).or_else(|| self.entry_at_hand(index)) {
            return Ok(entry);
        }

        let wanted = index / TILE_WIDTH as u64;
        let mut last = self.bundle.borrow_mut();
        let (_, entries) = match &mut *last {
            Some(bundle) if bundle.0 == wanted => bundle,
            last => last.insert((wanted, self.bundles.get(&self.log, wanted))),
        };
        let entries = entries.as_ref().inspect_err(|_| self.gaps.note()).map_err(Failure::clone)?;
        let entry = usize::try_from(index % TILE_WIDTH as u64).ok().and_then(|place| entries.get(place));
        entry.cloned().ok_or_else(|| no_attestation(index))
    }

    /// Finds out whether the signer or their federation has withdrawn a statement.
    pub fn withdrawal(&self, attestation: &Attestation) -> Withdrawal {
        <dyn Answers>::withdrawal(self, attestation)
    }

    /// Returns the registry's record of a key, proven if possible. A published log answers no such query.
    pub fn key(&self, key: &VerifyingKey) -> Option<AsOf<KeyShown>> {
        self.keys.key(key)
    }

    /// Returns true if a request for a key's record has failed or got a false proof, so that another attempt may prove more.
    pub fn has_missed_records(&self) -> bool {
        self.keys.records.as_ref().is_some_and(|records| records.has_failed())
    }

    /// Returns the standing of a key, for the attestation at an index, which existed by the given time.
    pub fn standing(
        &self,
        key: &VerifyingKey,
        index: u64,
        existed_by: Option<UnixMillis>,
    ) -> Option<AttestorKey> {
        self.keys.standing(key, index, existed_by)
    }

    /// Judges an entry by the theft of its key, if there was one. Only an anchor can prove it to be clean or void.
    pub fn provenance(&self, index: u64, attestation: &Attestation, anchor: Option<&Anchor>) -> Provenance {
        <dyn Answers>::provenance(self, &mut Statement::of_entry(index, attestation.clone()), anchor)
    }

    /// Returns the newest withdrawal of any of these statements.
    pub fn last_withdrawal<'a>(&self, all: impl Iterator<Item = &'a Attestation>) -> Option<Withdrawal> {
        <dyn Answers>::last_withdrawal(self, all)
    }

    /// Returns the signer's federation if the other key is one of its admins.
    pub fn administers(
        &self,
        other: &VerifyingKey,
        signer: &VerifyingKey,
    ) -> Result<Option<FederationId>, Failure> {
        self.keys.administers(other, signer)
    }
}

fn is_trusted(note: &Note, anchor: Option<&Anchor>) -> bool {
    anchor.is_none_or(|anchor| anchor.endorse(note).is_ok())
}

impl Answers for Lookup {
    fn checkpoint(&self) -> &Checkpoint {
        &self.log.checkpoint
    }

    fn time(&self) -> Option<UnixMillis> {
        self.as_of
    }

    fn keys(&self) -> Option<&Keys> {
        Some(&self.keys)
    }

    fn reaches(&self, receipt: &Checkpoint) -> bool {
        self.mismatch(receipt).is_none()
    }

    fn has_in_history(&self, receipt: &Checkpoint) -> Result<bool, String> {
        Self::has_in_history(self, receipt)
    }

    fn entries_about(&self, subject: &Digest, preferred: Option<&Vkey>) -> Partial<Vec<u64>> {
        let gap = |reason: &str| Failure::Incomplete(format!("{reason}; {}", Advice::Replay));
        let (indexes, gap) = match &self.claims {
            EntrySource::All(seen) => (seen.about(subject), None),
            EntrySource::Partial(seen) => (seen.about(subject), Some(gap("only parts of the log were read"))),
            EntrySource::Node => match self.node.entries_about(subject, preferred, &self.log.checkpoint) {
                Ok(list) => {
                    (list.indexes, list.shortfall.map(|_| gap("the node's list of entries is incomplete")))
                }
                // A published log has no proofs, but its entries can still show bad news.
                Err(failure) => (self.search.borrow_mut().skim(&self.log, subject), Some(failure)),
            },
        };
        Partial::new(indexes, gap.or_else(|| self.lag()).inspect(|_| self.gaps.note()))
    }

    fn only_entry(&self, subject: &Digest) -> Option<u64> {
        if !matches!(self.claims, EntrySource::Node) || self.lag().is_some() {
            return None;
        }
        self.node.only_entry(subject, &self.log.checkpoint)
    }

    fn prefetch(&self, needs: Vec<Need>) {
        Self::prefetch(self, needs);
    }

    fn copies(&self) -> Option<&CopyCache> {
        Some(&self.copies)
    }

    fn attestation(&self, index: u64) -> Result<Attestation, Failure> {
        Self::attestation(self, index)
    }

    fn redaction(&self, index: u64) -> Result<Option<Redaction>, Failure> {
        Self::redaction(self, index)
    }

    fn erased_by(&self, receipt: &Verified) -> Option<u64> {
        Self::erased_by(self, receipt)
    }

    fn logged_by(&self, statement: &Statement, anchor: &Anchor) -> Option<Date> {
        self.date_of(statement, anchor)
    }

    fn date_if_later(&self, receipt: &Verified, time: UnixMillis, anchor: &Anchor) -> Option<Date> {
        self.date_after(receipt.index.value(), &receipt.leaf_hash, time, anchor)
    }

    fn timeline(&self) -> &Timeline {
        &self.dates.timeline
    }

    fn date_against(
        &self,
        statement: &mut Statement,
        theft: UnixMillis,
        anchor: &Anchor,
    ) -> Result<(), Failure> {
        self.search_dates(statement, theft, anchor)
    }

    fn council_since(&self, anchor: &Anchor) -> Option<UnixMillis> {
        *self.takeover.get_or_init(|| self.find_takeover(anchor))
    }
}

/// Returns true if a checkpoint is so old that its source may be holding entries back. One that is dated far ahead
/// may be of any age.
pub(crate) fn is_stale(as_of: UnixMillis, now: UnixMillis) -> bool {
    Duration::from_millis(now.0.saturating_sub(as_of.0)) > STALE_AFTER
        || Duration::from_millis(as_of.0.saturating_sub(now.0)) > MAX_AHEAD
}

fn no_attestation(index: u64) -> Failure {
    Failure::Incomplete(format!("the checkpoint covers no attestation at index {index}"))
}

//! The requests that date an entry: from above for every reader, and from below if its key was stolen.
//!
//! A node is asked for the entry's receipt. A reader who replays the log must not point at an entry, and so asks for the checkpoints
//! around the time of a theft, which are the same for all files.

use std::{cell::RefCell, collections::BTreeMap};

use jurat_council::standing::standing_subject;
use jurat_crypto::Digest;
use jurat_log::{
    Endorsement, Entry, Nodes as _, Note, Receipt, SubjectProof, TreeSize, UnixMillis, leaf_hash,
    verify_leaf_with,
};
use jurat_trust::standing::Topic;

use super::{Lookup, Node};
use crate::{
    Anchor, DatedBy, Failure, Statement,
    rules::{
        anchor::checkpoint,
        dated_by::Date,
        theft::{Stamp, Timeline, without_skew},
    },
    source::{SharedSource, tiles::Tiles},
};

/// Number of entries before a stolen key's statement among which the start of its batch is sought. A batch has at most
/// 2048 requests.
const MAX_SEARCHED: u64 = 4096;
/// Number of entries in a row without a receipt, after which a replay takes it that the source has none.
const MAX_WITHOUT_RECEIPT: usize = 32;
/// The words after which a node names its next checkpoint, if it has none of the requested size.
const NEXT_SIZE: &str = "the next one has size ";

/// The results of a replay's searches, by the time of the theft and the place among the spares. The source has no place.
type Searches = BTreeMap<(UnixMillis, Option<usize>), Result<(), Failure>>;

/// The earlier checkpoints that a source has shown.
#[derive(Default)]
pub(super) struct Dates {
    pub(super) timeline: Timeline,
    /// The checkpoints that a replay has fetched, by size.
    by_size: RefCell<BTreeMap<u64, Certified>>,
    /// The log's other nodes. A replay asks them if its source leaves a statement undecided, and every reader does once the
    /// council has changed.
    pub(super) spares: Vec<SharedSource>,
    /// The log at each of those that was asked for receipts, by its place among them.
    opened: RefCell<BTreeMap<usize, Result<Lookup, Failure>>>,
    /// The checkpoints from those nodes. One size may have several, with different dates.
    from_spares: RefCell<Vec<Certified>>,
    searches: RefCell<Searches>,
}

/// A checkpoint that the council has signed, and that is in the log's history.
#[derive(Clone)]
pub(crate) struct Certified {
    pub(crate) size: u64,
    /// The time by which its entries were logged.
    pub(crate) date: Option<Date>,
    stamp: Option<Stamp>,
}

impl Certified {
    fn is_before(&self, time: UnixMillis) -> bool {
        self.date.as_ref().is_some_and(|date| date.time < time)
    }

    fn is_after(&self, time: UnixMillis) -> bool {
        self.stamp.is_some_and(|stamp| stamp.is_later_than(time))
    }
}

impl Lookup {
    /// Names the log's other nodes. They are asked only for checkpoints.
    pub(crate) fn with_spares(mut self, spares: Vec<SharedSource>) -> Self {
        self.dates.spares = spares;
        self
    }

    /// Returns the time by which a statement was logged, if the source proves one.
    pub(super) fn date_of(&self, statement: &Statement, anchor: &Anchor) -> Option<Date> {
        if self.replayed().is_none() {
            let date = self.first_covering(&leaf_of(statement), anchor).ok()??.date?;
            return self.witnessed(date, anchor);
        }
        let fetched = self.dates.by_size.borrow();
        let from_spares = self.dates.from_spares.borrow();
        let covering =
            fetched.values().chain(from_spares.iter()).filter(|checkpoint| checkpoint.size > statement.index);
        let latest =
            anchor.endorse(&self.log.note).ok().and_then(|(endorsement, _)| date_in(&endorsement, anchor));
        let dates = covering.filter_map(|checkpoint| checkpoint.date.clone()).chain(latest);
        self.witnessed(dates.min_by_key(|date| date.time)?, anchor)
    }

    /// Returns the node's date for an entry, if it proves that the entry was ordered after a time. A later receipt alone proves
    /// nothing, since any node can make one.
    pub(super) fn date_after(
        &self,
        index: u64,
        leaf: &Digest,
        time: UnixMillis,
        anchor: &Anchor,
    ) -> Option<Date> {
        if self.replayed().is_some() {
            return None;
        }
        let own = self.first_covering(leaf, anchor).ok()?.filter(|own| own.is_after(time))?;
        self.search_before(index, time, anchor).ok()?;
        own.date.filter(|_| self.dates.timeline.proves_later(index, time))
    }

    /// A node's earlier checkpoints have no witnesses. They vouch for an entry only since they cosigned the whole log.
    fn witnessed(&self, mut date: Date, anchor: &Anchor) -> Option<Date> {
        if anchor.witness_policy().is_some() {
            let (endorsement, times) = anchor.endorse(&self.log.note).ok()?;
            date.by.witnesses = DatedBy::of(&endorsement, times).witnesses;
        }
        Some(date)
    }

    /// Fetches the checkpoints that place a statement before or after a theft.
    pub(super) fn search_dates(
        &self,
        statement: &mut Statement,
        theft: UnixMillis,
        anchor: &Anchor,
    ) -> Result<(), Failure> {
        if self.replayed().is_some() {
            return self.search_at_nodes(statement, theft, anchor);
        }

        let mut result = self.search_receipts(statement, theft, anchor);
        let mut opened = self.dates.opened.borrow_mut();
        for (place, spare) in self.dates.spares.iter().enumerate().filter(|_| asks_every_node(anchor)) {
            // A node that is down contradicts nothing.
            if let Ok(other) = &*opened.entry(place).or_insert_with(|| self.open_spare(spare, anchor)) {
                result = result.or(other.search_receipts(statement, theft, anchor));
                self.dates.timeline.merge(&other.dates.timeline);
            }
        }
        result
    }

    /// Opens this checkpoint at another node. Its own tiles prove its checkpoints to be in the history, so that this source
    /// can't keep them out.
    fn open_spare(&self, spare: &SharedSource, anchor: &Anchor) -> Result<Self, Failure> {
        Self::at(Tiles::new(spare.clone()), Node::new(spare.clone()), &self.log.note, Some(anchor))
    }

    /// Fetches a statement's receipt and, if that is later than a theft, the receipts that show where its batch begins.
    fn search_receipts(
        &self,
        statement: &mut Statement,
        theft: UnixMillis,
        anchor: &Anchor,
    ) -> Result<(), Failure> {
        let index = statement.index;
        let own = self.first_covering(&leaf_of(statement), anchor)?;
        let own = own.ok_or_else(|| {
            Failure::BadResponse(format!("the node gives no valid receipt of entry {index}"))
        })?;
        statement.date(own.date.clone().and_then(|date| self.witnessed(date, anchor)));
        if own.is_after(theft) {
            self.search_before(index, theft, anchor)?;
            if self.dates.timeline.proves_later(index, theft)
                && !self.dates.timeline.confirms_later(index, theft, anchor)
            {
                self.fetch_first_of_council(anchor)?;
            }
        } else if anchor.has_ended_epoch_of(index) && own.is_after(without_skew(theft)) {
            // The start of its batch contradicts a false date from before the theft.
            self.search_before(index, without_skew(theft), anchor)?;
        }
        Ok(())
    }

    /// Fetches the present council's first checkpoint, if the council has changed and logged anything since.
    fn fetch_first_of_council(&self, anchor: &Anchor) -> Result<(), Failure> {
        let change = anchor.size_at_last_change().map(TreeSize::value).filter(|change| *change < self.size());
        change.map_or(Ok(()), |change| self.at_least_of_size(change + 1, anchor).map(drop))
    }

    /// Searches around a theft at one node after the other, as far as a statement needs. Fails if every search does.
    fn search_at_nodes(
        &self,
        statement: &mut Statement,
        theft: UnixMillis,
        anchor: &Anchor,
    ) -> Result<(), Failure> {
        let mut searches = self.dates.searches.borrow_mut();
        let own = searches.entry((theft, None)).or_insert_with(|| self.search_around(theft, anchor));
        let mut result = own.clone();
        statement.date(self.date_of(statement, anchor));

        for (place, spare) in self.dates.spares.iter().enumerate() {
            let is_decided =
                statement.is_before(theft) || self.dates.timeline.proves_later(statement.index, theft);
            if is_decided && !asks_every_node(anchor) {
                break;
            }
            let search = || self.search_at_spare(spare, theft, anchor);
            result = searches.entry((theft, Some(place))).or_insert_with(search).clone().or(result);
            statement.date(self.date_of(statement, anchor));
        }
        result
    }

    /// Adds another node's checkpoints around a theft.
    fn search_at_spare(
        &self,
        spare: &SharedSource,
        theft: UnixMillis,
        anchor: &Anchor,
    ) -> Result<(), Failure> {
        let other = self.open_spare(spare, anchor)?;
        let result = other.search_around(theft, anchor);
        self.dates.timeline.merge(&other.dates.timeline);
        self.dates.from_spares.borrow_mut().extend(other.dates.by_size.take().into_values());
        result
    }

    /// Bisects the entries before an index for the last checkpoint that doesn't cover it. Receipts are the cheapest way
    /// to get old checkpoints.
    fn search_before(&self, index: u64, theft: UnixMillis, anchor: &Anchor) -> Result<(), Failure> {
        let mut open = index.saturating_sub(MAX_SEARCHED)..index;
        // Most entries are the first of their batch.
        let mut probe = index.saturating_sub(1);
        while !open.is_empty() && !self.dates.timeline.proves_later(index, theft) {
            let leaf = self.log.reader.node(0, probe).map_err(Failure::incomplete)?;
            match self.first_covering(&leaf, anchor)? {
                Some(earlier) if earlier.size <= index => open.start = earlier.size.max(probe + 1),
                _ => open.end = probe,
            }
            probe = open.start.midpoint(open.end);
        }
        Ok(())
    }

    /// Fetches the last checkpoint that is proven to be before a theft, the first that is proven to be after it, and the
    /// one before that.
    fn search_around(&self, theft: UnixMillis, anchor: &Anchor) -> Result<(), Failure> {
        let last_before = self.last_size_with(0, anchor, |checkpoint| checkpoint.is_before(theft))?;
        self.last_size_with(last_before, anchor, |checkpoint| !checkpoint.is_after(theft))?;
        self.fetch_first_of_council(anchor)
    }

    /// Bisects the sizes above `known` for the last checkpoint that has a property.
    fn last_size_with(
        &self,
        mut known: u64,
        anchor: &Anchor,
        has_property: impl Fn(&Certified) -> bool,
    ) -> Result<u64, Failure> {
        let mut largest = self.size();
        while known < largest {
            let probe = known.midpoint(largest) + 1;
            let checkpoint = self.at_least_of_size(probe, anchor)?;
            if has_property(&checkpoint) {
                known = checkpoint.size;
            } else {
                largest = probe - 1;
            }
        }
        Ok(known)
    }

    /// Returns the source's first checkpoint that has at least this size.
    fn at_least_of_size(&self, size: u64, anchor: &Anchor) -> Result<Certified, Failure> {
        if let Some(known) = self.dates.by_size.borrow().get(&size) {
            return Ok(known.clone());
        }
        let found = match self.in_proof(size, anchor) {
            Some(found) => Some(found),
            None => self.in_receipts(size, anchor)?,
        };
        let found = found.filter(|found| found.size >= size).ok_or_else(|| {
            Failure::Incomplete(format!("the source gives no checkpoint of size {size}, nor the next one"))
        })?;
        self.dates.by_size.borrow_mut().insert(found.size, found.clone());
        Ok(found)
    }

    /// Takes the checkpoint of a size, or else the next one, from a proof about a subject that every reader asks about.
    fn in_proof(&self, size: u64, anchor: &Anchor) -> Option<Certified> {
        let ask =
            |size| self.node.proof_at(&standing_subject(&Topic::Start), size).map(|answer| (size, answer));
        let (size, answer) =
            ask(size).or_else(|failure| next_size_in(&failure).map_or(Err(failure), ask)).ok()?;

        let proof = SubjectProof::parse(answer.proof.as_bytes()).ok()?;
        let note = Note::parse(proof.checkpoint()?.as_bytes()).ok()?;
        let rule = anchor.rule(checkpoint(proof.checkpoint()?).as_ref()).ok()?.ok()?;
        let endorsement = rule.check(&note).ok()?;
        self.certified(&endorsement, Date::of(&endorsement, &rule)).filter(|found| found.size == size)
    }

    /// Like [`in_proof`](Self::in_proof), for a node that proves nothing at old sizes. The size chooses the receipts, so
    /// they are the same for all files too.
    fn in_receipts(&self, size: u64, anchor: &Anchor) -> Result<Option<Certified>, Failure> {
        for index in (size.saturating_sub(1)..).take(MAX_WITHOUT_RECEIPT) {
            if index >= self.size() {
                let (endorsement, _) = anchor.endorse(&self.log.note)?;
                return Ok(self.certified(&endorsement, date_in(&endorsement, anchor)));
            }
            let leaf = self.log.reader.node(0, index).map_err(Failure::incomplete)?;
            if let Some(found) = self.first_covering(&leaf, anchor)? {
                return Ok(Some(found));
            }
        }
        Ok(None)
    }

    /// Returns the checkpoint in the node's receipt for a leaf, or `None` if it gives no receipt that holds.
    pub(crate) fn first_covering(
        &self,
        leaf: &Digest,
        anchor: &Anchor,
    ) -> Result<Option<Certified>, Failure> {
        let certify = |receipt: String| {
            let checkpoint = checkpoint(Receipt::parse(receipt.as_bytes()).ok()?.checkpoint())?;
            // The reader's witnesses have cosigned the log that extends this checkpoint, so it needs none of its own.
            let rule = anchor.rule(Some(&checkpoint)).ok()?.ok()?;
            let verified =
                verify_leaf_with(receipt.as_bytes(), leaf, &rule.policy, &|note| rule.check(note)).ok()?;
            self.certified(&verified.endorsement, Date::of(&verified.endorsement, &rule))
        };
        Ok(self.log.source.receipt(leaf)?.and_then(certify))
    }

    /// Adds a signed checkpoint to the timeline, unless it is not proven to be in the log's history.
    fn certified(&self, endorsement: &Endorsement, date: Option<Date>) -> Option<Certified> {
        if self.has_in_history(&endorsement.checkpoint) != Ok(true) {
            return None;
        }
        self.dates.timeline.add(endorsement);
        Some(Certified { size: endorsement.checkpoint.size().value(), date, stamp: Stamp::of(endorsement) })
    }
}

/// Returns true if one node's word on a time is not final, because former members can sign a true tree with another time.
fn asks_every_node(anchor: &Anchor) -> bool {
    anchor.size_at_last_change().is_some()
}

fn date_in(endorsement: &Endorsement, anchor: &Anchor) -> Option<Date> {
    let rule = anchor.rule(Some(&endorsement.checkpoint)).ok()?.ok()?;
    Date::of(endorsement, &rule)
}

fn leaf_of(statement: &Statement) -> Digest {
    Entry::Attestation(statement.attestation.clone()).leaf_hash()
}

/// Returns the size that a node suggests in a refusal. It is only a hint, since the checkpoint is verified like any other.
fn next_size_in(refusal: &Failure) -> Option<u64> {
    let (_, rest) = refusal.message().split_once(NEXT_SIZE)?;
    rest.split(|character: char| !character.is_ascii_digit()).next()?.parse().ok()
}

impl Lookup {
    /// Returns the earliest time that this source proves for the council's signatures on the solo log.
    pub(crate) fn find_takeover(&self, anchor: &Anchor) -> Option<UnixMillis> {
        let first = anchor.history()?.growth()?.size.value();
        if self.size() <= first {
            return None;
        }
        let latest = anchor.endorse(&self.log.note).ok()?.1?.no_later_than;

        // A node has the first checkpoint of the council in the receipt of its first entry.
        let receipt = self
            .log
            .entry(first)
            .ok()
            .and_then(|entry| self.first_covering(&leaf_hash(&entry), anchor).ok()?);
        let of_council = receipt.filter(|checkpoint| checkpoint.size > first).and_then(|it| it.date);
        Some(of_council.map_or(latest, |date| date.time.min(latest)))
    }
}

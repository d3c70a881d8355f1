//! The walk from a reader's digests to the responses on which their verdicts depend.
//!
//! It only guesses what the reader will look up. Anything that it leaves out costs a round trip, and changes no verdict.

use std::{
    collections::{BTreeSet, HashSet, VecDeque},
    fmt::Display,
    sync::Arc,
};

use data_encoding::BASE64;
use jurat_api::{
    MAX_PHOTO_KEYS, PhotoKind, PhotoSigners, PhotoStatement,
    evidence::{
        CERTIFIED_PATH, COUNCIL_PATH, EvidenceQuery, LIST_PAGE, WITNESSED_PATH, entry_part, entry_path,
        list_path, proof_path, receipt_path, tiles_above, write_part,
    },
    log_json::ProvenSubject,
};
use jurat_config::Withheld;
use jurat_council::standing::{standing_in, standing_subject};
use jurat_crypto::Digest;
use jurat_http::Problem;
use jurat_log::{Entry, LeafIndex, StandingEntry, TileCoord, TreeSize, leaf_hash, withdrawal_subject};
use jurat_trust::{
    KeyBytes,
    standing::{Standing, Topic},
};
use serde::Serialize;

use super::HasEvidence;
use crate::{
    http::{LogView, PAGE_BYTES, photos, subjects::problem},
    search::{Search, search_without},
    subjects::{NoProof, Prover},
};

/// Maximum work for one proof, in rows of the subject map. The route for single proofs has lanes for costlier ones.
const MAX_ROWS: u64 = 1 << 12;
/// Number of costlier proofs after which the walk ends, since their work brings no bytes.
const MAX_COSTLY: u32 = 4;
/// Number of entries at each end of a list that are followed. Strangers can fill the rest.
const FOLLOWED: usize = 8;
/// Work after which a short turn ends, in bytes.
const SHORT_BYTES: usize = 64 << 10;

/// The time that the walk may take before it lets others work.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Turn {
    Short,
    Long,
}

/// The way in which the walk came to a subject, which limits how far it goes on.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Reached {
    Named,
    AsOtherSize,
    AsWithdrawal,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Step {
    Proof(Digest, Reached),
    List {
        subject: Digest,
        reached: Reached,
        after: Option<LeafIndex>,
    },
    Entry(LeafIndex),
    /// The things that decide whether the statement in an entry stands.
    Follow(LeafIndex, Reached),
    Receipt(Digest),
    Tile(TileCoord),
}

/// A response that is being put together.
pub(super) struct Collector<N> {
    node: Arc<N>,
    log: LogView,
    withheld: Arc<Withheld>,
    /// `None` if the log has no checkpoint that proves anything about subjects.
    prover: Option<Prover>,
    held: BTreeSet<u64>,
    sends_receipts: bool,
    sends_tiles: bool,
    steps: VecDeque<Step>,
    /// The key whose author's lists of photos are still to be added. They come last, in a long turn.
    photos: Option<KeyBytes>,
    planned: HashSet<Step>,
    sent: BTreeSet<LeafIndex>,
    /// The bytes of entries that were read, and sent earlier or not at all.
    unsent_bytes: usize,
    costly: u32,
    response: Vec<u8>,
}

fn failed(error: impl Display) -> Problem {
    Problem::internal(&error)
}

impl<N: HasEvidence> Collector<N> {
    pub(super) fn new(node: Arc<N>, log: LogView, query: &EvidenceQuery) -> Result<Self, Problem> {
        let mut collector = Self {
            node,
            withheld: log.withheld()?,
            log,
            prover: None,
            held: query.held.iter().copied().collect(),
            sends_receipts: !query.undated,
            sends_tiles: query.size.is_none() || !query.trees.is_empty(),
            steps: VecDeque::new(),
            photos: query.photos,
            planned: HashSet::new(),
            sent: BTreeSet::new(),
            unsent_bytes: 0,
            costly: 0,
            response: Vec::new(),
        };
        let size = match query.size {
            Some(size) => TreeSize::new(size).unwrap_or(TreeSize::MAX),
            None => collector.open(query)?,
        };
        match Prover::at(&collector.log.reader, Some(size)) {
            Ok(prover) => collector.prover = Some(prover),
            // The checkpoint and the history still serve the reader.
            Err(NoProof::NotCertified { .. } | NoProof::NotCommitted(_)) if query.size.is_none() => {
                return Ok(collector);
            }
            Err(error) => return Err(problem(&error)),
        }

        for tree in query.trees.iter().copied().chain([size.value()]) {
            collector.plan_tree(tree);
        }
        collector.plan(query.size.is_none().then(|| record_of(&Topic::Start)));
        collector.plan(query.subjects.iter().map(|subject| Step::Proof(*subject, Reached::Named)));
        collector.plan(query.receipts.iter().copied().map(Step::Receipt));
        collector.plan(query.entries.iter().filter_map(|index| LeafIndex::new(*index).ok()).map(Step::Entry));
        Ok(collector)
    }

    /// Adds the latest checkpoint, and the history unless the reader has it. Returns the checkpoint's size.
    fn open(&mut self, query: &EvidenceQuery) -> Result<TreeSize, Problem> {
        let LogView { reader, witnessed, empty_checkpoint, .. } = &self.log;
        let (path, latest) = if query.witnessed {
            (WITNESSED_PATH, witnessed.latest(reader))
        } else {
            (CERTIFIED_PATH, reader.latest_checkpoint())
        };
        let empty = empty_checkpoint.clone().filter(|_| reader.public_size() == TreeSize::EMPTY);
        let latest = latest.map_err(failed)?.or(empty.map(|note| (TreeSize::EMPTY, note)));
        if let Some((_, note)) = &latest {
            write_part(&mut self.response, path, note.as_bytes());
        }

        // The history is read after the checkpoint, and so has its epoch.
        if let Some(history) = self.node.history().map(|history| history.to_json())
            && query.council != Some(Digest::of(history.as_bytes()))
        {
            write_part(&mut self.response, COUNCIL_PATH, history.as_bytes());
        }
        Ok(latest.map_or(TreeSize::EMPTY, |(size, _)| size))
    }

    pub(super) fn work(&mut self, turn: Turn, is_wanted: &dyn Fn() -> bool) -> Result<(), Problem> {
        while !self.is_done()
            && is_wanted()
            && (turn == Turn::Long || self.spent() <= SHORT_BYTES)
            && let Some(step) = self.steps.pop_front()
        {
            match step {
                Step::Proof(subject, reached) => self.add_proof(&subject, reached, is_wanted)?,
                Step::List { subject, reached, after } => {
                    if !self.add_list(&subject, reached, after, turn)? {
                        self.steps.push_front(step);
                        break;
                    }
                }
                Step::Entry(index) => self.add_entry(index).map(drop)?,
                Step::Follow(index, reached) => self.follow(index, reached)?,
                Step::Receipt(leaf) => self.add_receipt(&leaf)?,
                Step::Tile(tile) => self.add_tile(tile)?,
            }
        }
        if turn == Turn::Long
            && !self.is_done()
            && is_wanted()
            && let Some(key) = self.photos.take()
        {
            self.add_photos(key)?;
        }
        Ok(())
    }

    pub(super) fn is_done(&self) -> bool {
        (self.steps.is_empty() && self.photos.is_none()) || self.is_full() || self.costly >= MAX_COSTLY
    }

    pub(super) fn response(&self) -> &[u8] {
        &self.response
    }

    pub(super) fn into_response(self) -> Vec<u8> {
        self.response
    }

    const fn spent(&self) -> usize {
        self.response.len() + self.unsent_bytes
    }

    const fn is_full(&self) -> bool {
        self.spent() >= EvidenceQuery::FULL_BYTES
    }

    fn size(&self) -> TreeSize {
        self.prover.as_ref().map_or(TreeSize::EMPTY, Prover::size)
    }

    fn plan(&mut self, steps: impl IntoIterator<Item = Step>) {
        self.steps.extend(steps.into_iter().filter(|step| self.planned.insert(*step)));
    }

    /// Plans the tiles that give the root of an earlier tree.
    fn plan_tree(&mut self, tree: u64) {
        if self.sends_tiles {
            self.plan(tiles_above(tree, self.size()).map(Step::Tile));
        }
    }

    fn add_json(&mut self, path: &str, body: &impl Serialize) -> Result<(), Problem> {
        let json = serde_json::to_vec(body).map_err(failed)?;
        write_part(&mut self.response, path, &json);
        Ok(())
    }

    fn add_tile(&mut self, tile: TileCoord) -> Result<(), Problem> {
        if !self.log.hides(tile) {
            write_part(&mut self.response, &tile.path(), &self.log.reader.served(tile).map_err(failed)?);
        }
        Ok(())
    }

    fn prove(
        &self,
        subject: &Digest,
        is_wanted: &dyn Fn() -> bool,
    ) -> Result<Option<ProvenSubject>, Problem> {
        let Some(prover) = &self.prover else { return Ok(None) };
        let proven = prover.prove(subject, MAX_ROWS, is_wanted).map_err(|error| problem(&error))?;
        proven.map_or(Ok(None), |proven| self.log.with_standing(subject, proven, MAX_ROWS))
    }

    fn add_proof(
        &mut self,
        subject: &Digest,
        reached: Reached,
        is_wanted: &dyn Fn() -> bool,
    ) -> Result<(), Problem> {
        let Some(proven) = self.prove(subject, is_wanted)? else {
            self.costly += 1;
            return Ok(());
        };
        self.add_json(&proof_path(subject, proven.log_size), &proven)?;

        let only = proven.first_index.filter(|index| proven.entries == 1 && self.held.contains(index));
        if StandingEntry::reserves(subject) {
            let entry = proven.last.and_then(|last| BASE64.decode(last.entry?.as_bytes()).ok());
            if let Some(Standing::Key(key)) = entry.as_deref().and_then(standing_in) {
                self.plan(key.holder.map(|(federation, _)| record_of(&Topic::Federation(federation))));
                self.plan(key.replaced_by.map(|successor| record_of(&Topic::Key(successor))));
            }
        } else if let Some(index) = only.and_then(|index| LeafIndex::new(index).ok()) {
            self.plan([Step::Follow(index, reached)]);
        } else if proven.entries > 0 {
            self.plan([Step::List { subject: *subject, reached, after: None }]);
        }
        Ok(())
    }

    /// Adds a page of a list with its entries. Returns false if that takes a long turn.
    fn add_list(
        &mut self,
        subject: &Digest,
        reached: Reached,
        after: Option<LeafIndex>,
        turn: Turn,
    ) -> Result<bool, Problem> {
        let path = list_path(subject, after.map(LeafIndex::value));
        let after = after.max(self.log.last_hidden());
        let search = Search { subject: Some(*subject), after, limit: LIST_PAGE, ..Search::default() };
        let max_bytes = if turn == Turn::Short { SHORT_BYTES } else { PAGE_BYTES };
        let (found, read) =
            search_without(&self.log.reader, &search, &self.withheld, max_bytes).map_err(failed)?;
        if turn == Turn::Short && found.next.is_some() {
            return Ok(false);
        }
        self.add_json(&path, &found)?;

        let indexes = found.attestations.iter().filter_map(|hit| LeafIndex::new(hit.index).ok());
        let indexes: Vec<_> = indexes.filter(|index| self.size().contains(*index)).collect();
        let mut sent = 0;
        for (place, index) in indexes.iter().copied().enumerate() {
            if place < FOLLOWED || place + FOLLOWED >= indexes.len() || self.held.contains(&index.value()) {
                self.plan([Step::Follow(index, reached)]);
            }
            if !self.sent.contains(&index) && !self.is_full() {
                sent += self.add_entry(index)?.map_or(0, |entry| entry.len());
            }
        }
        self.unsent_bytes += read.saturating_sub(sent);

        let last = found.next.and_then(|last| LeafIndex::new(last).ok());
        if let Some(last) = last.filter(|last| self.size().contains(*last)) {
            self.plan([Step::List { subject: *subject, reached, after: Some(last) }]);
        }
        Ok(true)
    }

    /// Adds an entry unless it has been added before, and returns it if this node serves it.
    fn add_entry(&mut self, index: LeafIndex) -> Result<Option<Arc<[u8]>>, Problem> {
        let (reader, size) = (&self.log.reader, self.size());
        if !size.contains(index) || self.log.minimum_index.contains(index) {
            return Ok(None);
        }
        let entry = reader.entry(index).map_err(failed)?;
        if self.withheld.redaction(reader, index, &entry).is_some() {
            self.unsent_bytes += entry.len();
            return Ok(None);
        }
        if self.sent.insert(index) {
            let part = entry_part(&entry, &reader.inclusion_proof(index, size).map_err(failed)?);
            write_part(&mut self.response, &entry_path(index.value(), size.value()), &part);
        }
        Ok(Some(entry))
    }

    fn follow(&mut self, index: LeafIndex, reached: Reached) -> Result<(), Problem> {
        let Some(entry) = self.add_entry(index)? else { return Ok(()) };
        let Ok(Entry::Attestation(attestation)) = Entry::decode(&entry) else { return Ok(()) };
        self.plan([record_of(&Topic::Key(attestation.attestor().key().into()))]);
        if self.sends_receipts && !self.held.contains(&index.value()) {
            self.plan([Step::Receipt(leaf_hash(&entry))]);
        }
        if reached != Reached::AsWithdrawal {
            self.plan([Step::Proof(withdrawal_subject(&attestation), Reached::AsWithdrawal)]);
        }
        if reached == Reached::Named
            && let Some(photo) = PhotoStatement::parse(attestation.payload())
        {
            let is_other = |size: &Digest| !self.planned.contains(&Step::Proof(*size, Reached::Named));
            let others: Vec<_> = photo.digests().into_iter().filter(is_other).collect();
            self.plan(others.into_iter().map(|size| Step::Proof(size, Reached::AsOtherSize)));
        }
        Ok(())
    }

    fn add_receipt(&mut self, leaf: &Digest) -> Result<(), Problem> {
        if self.log.check_served(leaf).is_err() {
            self.costly += 1;
            return Ok(());
        }
        let receipt = self.node.receipts().receipt_of(leaf).map_err(failed)?;
        let Some(receipt) = receipt.filter(|receipt| !receipt.is_refused) else { return Ok(()) };
        self.plan_tree(receipt.log_size);
        self.add_json(&receipt_path(leaf), &receipt)
    }

    /// Adds the signers of photos and the first page of an author's rows, unless the lists are behind.
    fn add_photos(&mut self, key: KeyBytes) -> Result<(), Problem> {
        if photos::catch_up(&self.log).is_err() {
            return Ok(());
        }
        let hints = self.log.photos.signers();
        self.add_json(PhotoSigners::PATH, &hints)?;

        let own = hints.signers.iter().find(|signer| signer.key_bytes() == Some(key));
        let keys = hints.with_colleagues(key, own.map(|signer| &signer.federation));
        let keys = keys.into_iter().take(MAX_PHOTO_KEYS).collect();
        if !self.is_full() {
            let rows = photos::rows_of(&self.log, PhotoKind::Photo, &keys, None)?;
            write_part(&mut self.response, &PhotoKind::Photo.page_path(&keys, None), &rows);
        }
        Ok(())
    }
}

fn record_of(topic: &Topic) -> Step {
    Step::Proof(standing_subject(topic), Reached::Named)
}

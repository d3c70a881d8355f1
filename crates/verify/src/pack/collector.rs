//! Collection of all statements about some files from a node, as of one checkpoint.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap, HashSet},
    path::PathBuf,
    sync::mpsc,
};

use jurat_api::{PhotoStatement, evidence::LIST_PAGE};
use jurat_crypto::Digest;
use jurat_log::{
    Attestation, Entry, InclusionProof, LeafIndex, MAX_RECEIPT_BYTES, Note, Receipt, Redaction, SubjectProof,
    validate_attestation, withdrawal_subject,
};
use jurat_os::files;
use jurat_trust::KeyBytes;

use super::{
    contents::Contents,
    inclusion,
    linked::{FAR, NEAR, sizes_in},
    selection::Chosen,
};
use crate::{
    Anchor, Failure,
    files::evidence::{read_manifest, sidecar::MANIFEST_SUFFIX},
    rules::{
        account::AuthorId,
        anchor::checkpoint,
        answers::{Answers as _, Need},
        keys::records::Records,
        manifest,
        saved::{is_receipt, restore_signed},
        statement::StatementKind,
        withdrawal::WithdrawalStatus,
    },
    source::{
        lookup::{Hit, Lookup, Node, Prover},
        tiles::prove_failure,
    },
};

/// Maximum number of entries about one subject.
const MAX_ENTRIES: usize = 50_000;
/// Maximum number of entries about one subject that are fetched in advance.
const MAX_PREFETCHED: usize = 16;
/// Number of records of standing from which no further key is added. Strangers can bring any number of keys.
const MAX_RECORDS: usize = 4000;
/// Maximum number of sizes that are followed from one file for signers without a receipt at hand. Strangers can call
/// anything a size of it.
const MAX_UNSURE_SIZES: usize = 128;
/// Maximum number of entries about all such sizes together.
const MAX_UNSURE_ENTRIES: u64 = 2000;

/// The paths of the receipts at hand, by the index of their entry.
type ReceiptPaths = HashMap<u64, BTreeSet<PathBuf>>;

pub(super) struct Collector<'a> {
    pub(super) contents: Contents,
    pub(super) lookup: Lookup,
    node: Node,
    anchor: &'a Anchor,
    /// The receipts that the attestor kept. A follower's may prove a later time.
    kept: &'a ReceiptPaths,
    /// The digests of the files so far.
    seen: HashSet<Digest>,
    /// The files in the photo statements of those who signed the receipts at hand, with these signers.
    sizes: BTreeMap<Digest, BTreeSet<KeyBytes>>,
    /// The files in the photo statements of anybody else, the earliest first.
    unsure_sizes: Vec<Digest>,
    /// The signer of each entry so far.
    signers: BTreeMap<u64, KeyBytes>,
}

impl<'a> Collector<'a> {
    pub(super) fn new(lookup: Lookup, anchor: &'a Anchor, kept: &'a ReceiptPaths) -> Self {
        Self {
            contents: Contents::default(),
            node: lookup.node.clone(),
            lookup,
            anchor,
            kept,
            seen: HashSet::new(),
            sizes: BTreeMap::new(),
            unsure_sizes: Vec::new(),
            signers: BTreeMap::new(),
        }
    }

    /// Fetches side by side what [`add`](Self::add) will ask about some files.
    pub(super) fn prefetch(&self, digests: &[Digest]) {
        let kept = self.kept;
        let mut new = HashSet::new();
        let digests: Vec<_> = digests
            .iter()
            .copied()
            .filter(|digest| !self.seen.contains(digest) && new.insert(*digest))
            .collect();
        self.lookup.prefetch_with(&digests, |lookup, digest| {
            for statement in rehearse(lookup, kept, digest)? {
                rehearse(lookup, kept, &withdrawal_subject(&statement))?;
            }
            Some(())
        });
    }

    /// Adds a file, its attestations and their withdrawals.
    pub(super) fn add(&mut self, name: &str, source: &Chosen) -> Result<(), Failure> {
        let mut digest = source.digest;
        if name.ends_with(MANIFEST_SUFFIX) {
            let Some(bytes) = self.read_manifest(source)? else { return Ok(()) };
            digest = Digest::of(&bytes);
            self.contents.manifests.insert(name.into(), bytes);
        }
        self.contents.files.insert(name.into(), digest);

        if self.seen.insert(digest) {
            let attestations = self.add_with_withdrawals(&digest)?;
            self.note_sizes(&attestations);
        }
        Ok(())
    }

    fn note_sizes(&mut self, attestations: &[Attestation]) {
        let mut unsure = Vec::new();
        for attestation in attestations.iter().filter(|it| !sizes_in([*it]).is_empty()) {
            let signer = KeyBytes::from(attestation.attestor().key());
            if self.kept.keys().any(|index| self.signers.get(index) == Some(&signer)) {
                for size in sizes_in([attestation]) {
                    self.sizes.entry(size).or_default().insert(signer);
                }
            } else {
                unsure.push(attestation);
            }
        }
        self.unsure_sizes.extend(sizes_in(unsure).into_iter().take(MAX_UNSURE_SIZES));
    }

    /// Adds the statements about a digest and their withdrawals, and returns the statements.
    fn add_with_withdrawals(&mut self, digest: &Digest) -> Result<Vec<Attestation>, Failure> {
        let attestations = self.add_subject(digest)?;
        for subject in attestations.iter().map(withdrawal_subject) {
            if !self.contents.proofs.contains_key(&subject) {
                self.add_subject(&subject)?;
            }
        }
        Ok(attestations)
    }

    /// Adds the statements about the sizes of photos that are not packed. If one is left out, a reader who trusts the
    /// photo's signer finds the pack's files unchecked.
    pub(super) fn add_other_sizes(&mut self) -> Result<(), Failure> {
        if self.sizes.is_empty() && self.unsure_sizes.is_empty() {
            return Ok(());
        }
        let is_finding = |attestation: &Attestation| {
            validate_attestation(attestation).is_ok_and(|it| {
                StatementKind::of(it.predicate_type(), it.predicate()) == StatementKind::Finding
            })
        };
        let own = self.evidence();

        let mut has_finding = false;
        let mut sizes = Vec::from_iter(std::mem::take(&mut self.sizes));
        sizes.retain(|(size, _)| !self.contents.proofs.contains_key(size));
        for some in sizes.chunks(Need::FILES_AT_ONCE) {
            self.prefetch(&some.iter().map(|(size, _)| *size).collect::<Vec<_>>());
            for (size, signers) in some {
                // Nobody else may make released readers refuse the pack.
                let mut findings = self.add_with_withdrawals(size)?;
                findings
                    .retain(|it| is_finding(it) && signers.contains(&KeyBytes::from(it.attestor().key())));
                has_finding |= findings
                    .iter()
                    .any(|it| self.lookup.withdrawal(it).status != WithdrawalStatus::Withdrawn);
            }
        }

        let unsure = std::mem::take(&mut self.unsure_sizes);
        self.add_within(unsure, MAX_UNSURE_ENTRIES)?;
        let near = self.evidence();
        if !has_finding {
            self.contents.linked.extend(near.difference(&own).map(|name| (name.clone(), NEAR)));
        }

        self.add_far_sizes()?;
        let all = self.evidence();
        self.contents.linked.extend(all.difference(&near).map(|name| (name.clone(), FAR)));
        Ok(())
    }

    fn evidence(&self) -> BTreeSet<String> {
        self.contents.evidence().map(|(name, _)| name).collect()
    }

    /// Adds the sizes in the other statements that an author has made about the original of a packed file.
    fn add_far_sizes(&mut self) -> Result<(), Failure> {
        let mut by_original: BTreeMap<Digest, Vec<(u64, Attestation, bool)>> = BTreeMap::new();
        for (index, receipt) in &self.contents.receipts {
            let Ok(receipt) = Receipt::parse(receipt) else { continue };
            let Ok(attestation) = Attestation::from_envelope(receipt.extra()) else { continue };
            let Some(photo) = PhotoStatement::parse(attestation.payload()) else { continue };
            if self.contents.proofs.contains_key(&photo.original.digest) {
                let is_near = photo.files().any(|file| self.seen.contains(&file.digest));
                by_original.entry(photo.original.digest).or_default().push((*index, attestation, is_near));
            }
        }

        let author = |it: &Attestation| AuthorId::of(it.attestor().key(), self.lookup.keys());
        let mut sure = Vec::new();
        let mut unsure = Vec::new();
        for statements in by_original.values().filter(|all| all.iter().any(|(.., is_near)| !is_near)) {
            let mut has_receipt: BTreeMap<AuthorId, bool> = BTreeMap::new();
            for (index, near, _) in statements.iter().filter(|(.., is_near)| *is_near) {
                *has_receipt.entry(author(near)).or_default() |= self.kept.contains_key(index);
            }
            let sizes = |wanted: bool| {
                let all = statements.iter().map(|(_, attestation, _)| attestation);
                sizes_in(all.filter(|it| has_receipt.get(&author(it)) == Some(&wanted)))
            };
            sure.extend(sizes(true));
            unsure.extend(sizes(false));
        }
        unsure.retain(|size| !self.contents.proofs.contains_key(size));
        unsure.truncate(MAX_UNSURE_SIZES * self.seen.len());
        self.add_within(sure, u64::MAX)?;
        self.add_within(unsure, MAX_UNSURE_ENTRIES)
    }

    /// Adds the statements about those sizes that fit into a number of entries.
    fn add_within(&mut self, sizes: Vec<Digest>, mut room: u64) -> Result<(), Failure> {
        for size in sizes {
            if self.contents.proofs.contains_key(&size) {
                continue;
            }
            let entries = self.node.proof(&size, &self.lookup.log.checkpoint)?.entries;
            if let Some(left) = room.checked_sub(entries) {
                room = left;
                self.add_with_withdrawals(&size)?;
            }
        }
        Ok(())
    }

    /// Adds the records of the signers' keys, the earliest signer first, unless the log has no records. They are the answers
    /// that a reader's own questions get, so the pack has exactly what a reader needs.
    pub(super) fn add_records(&mut self) -> Result<(), Failure> {
        let (recorder, recorded) = mpsc::channel();
        let prover = Prover::new(self.node.clone(), &self.lookup.log);
        let records = Records::new(self.lookup.log.checkpoint.clone(), move |subject| {
            let answer = prover.ask(subject);
            // The receiver outlives this closure.
            let _ = recorder.send((*subject, answer.clone()));
            answer
        });

        let has_records = records.start_index().is_some();
        for signer in self.signers.values() {
            if has_records && self.contents.records.len() < MAX_RECORDS {
                records.report(signer, self.lookup.as_of);
            }
            // A request that fails must not leave a pack that looks as if the log had no records.
            for (subject, answer) in recorded.try_iter() {
                let mut record = answer?;
                // A reader checks each proof under the pack's own checkpoint.
                if let Some((proof, _)) = record.proof.split_once("\n\n") {
                    record.proof = format!("{proof}\n");
                }
                record.sha256 = subject.to_string();
                if has_records {
                    self.contents.records.insert(subject, record);
                }
            }
        }
        Ok(())
    }

    /// Returns a manifest as it was attested, without the additions of an editor, or `None` if it never was. One that
    /// a folder's manifest lists stays as it is.
    fn read_manifest(&self, source: &Chosen) -> Result<Option<Vec<u8>>, Failure> {
        let saved = read_manifest(&source.path)?;
        if !source.is_evidence {
            return Ok(Some(saved));
        }
        for bytes in [manifest::trimmed(&saved), &saved] {
            if self.node.proof(&Digest::of(bytes), &self.lookup.log.checkpoint)?.entries > 0 {
                return Ok(Some(bytes.into()));
            }
        }
        Ok(None)
    }

    /// Adds the proof and the receipts of a subject, and returns its attestations. Whether they are complete is
    /// checked afterwards, as a reader would.
    fn add_subject(&mut self, subject: &Digest) -> Result<Vec<Attestation>, Failure> {
        let proven = self.node.proof(subject, &self.lookup.log.checkpoint)?;
        let proof = SubjectProof::parse(proven.proof.as_bytes()).map_err(Failure::bad_response)?;
        let first = proof.claim().map(|entries| entries.first.value());
        let count = proof.claim().map_or(0, |entries| entries.count);
        let count = usize::try_from(count).ok().filter(|count| *count <= MAX_ENTRIES);
        let count = count.ok_or_else(|| {
            Failure::Unsupported(format!("the log has more than {MAX_ENTRIES} entries about {subject}"))
        })?;
        self.contents
            .proofs
            .insert(*subject, proof.with_checkpoint(&self.lookup.log.note).to_string().into());

        let mut attestations = Vec::new();
        for index in indexes_about(&self.node, subject, first, count)? {
            offer_kept(&self.lookup, self.kept, index);
            if let Some(redaction) = self.lookup.redaction(index)? {
                self.add_stand_in(&redaction)?;
                self.signers.insert(index, KeyBytes(redaction.tombstone.signer));
                continue;
            }
            let attestation = self.lookup.attestation(index)?;
            if !self.contents.receipts.contains_key(&index) {
                let receipt = self.earliest_receipt(index, &attestation)?;
                self.add_inclusion(&receipt)?;
                self.contents.receipts.insert(index, receipt);
            }
            self.signers.insert(index, attestation.attestor().key().into());
            attestations.push(attestation);
        }
        Ok(attestations)
    }

    /// Proves a receipt's entry under the pack's checkpoint, unless the same members have signed both.
    fn add_inclusion(&mut self, receipt: &[u8]) -> Result<(), Failure> {
        let log = &self.lookup.log;
        let receipt = Receipt::parse(receipt).map_err(Failure::bad_response)?;
        if checkpoint(receipt.checkpoint()).is_some_and(|own| inclusion::is_needed(&own, &log.checkpoint)) {
            let proof = InclusionProof::generate(&log.reader, receipt.index(), log.checkpoint.size());
            self.contents.inclusions.insert(receipt.index().value(), proof.map_err(prove_failure)?);
        }
        Ok(())
    }

    /// Adds a stand-in, with the inclusion proof of its decision, or of its own leaf if it is only withheld.
    fn add_stand_in(&mut self, redaction: &Redaction) -> Result<(), Failure> {
        let log = &self.lookup.log;
        let index = redaction.tombstone.index;
        let leaf = redaction.decision().unwrap_or(index);
        let proof =
            InclusionProof::generate(&log.reader, leaf, log.checkpoint.size()).map_err(prove_failure)?;

        let mut text = String::new();
        Receipt::write_head(&mut text, &redaction.encode(), leaf, &proof, "\n");
        self.contents.stand_ins.insert(index.value(), format!("{text}{}", log.note).into());
        Ok(())
    }

    /// Returns the earliest receipt of an entry that holds. Failing that, one is made from the log's tiles.
    fn earliest_receipt(&self, index: u64, attestation: &Attestation) -> Result<Vec<u8>, Failure> {
        let mut candidates: Vec<_> = read_kept(self.kept, index).collect();

        let index = LeafIndex::new(index).map_err(Failure::bad_response)?;
        let leaf = Entry::Attestation(attestation.clone()).leaf_hash();
        let size_of = |bytes: &[u8]| {
            let receipt = Receipt::parse(bytes)
                .ok()
                .filter(|it| it.index() == index && it.extra() == attestation.to_envelope().as_bytes())?;
            let checkpoint =
                self.anchor.endorse(&Note::parse(receipt.checkpoint().as_bytes()).ok()?).ok()?.0.checkpoint;
            receipt.proof().verify(index, checkpoint.size(), &leaf, checkpoint.root()).ok()?;
            (self.lookup.has_in_history(&checkpoint) == Ok(true)).then_some(checkpoint.size())
        };

        let served = self.lookup.log.source.receipt(&leaf).unwrap_or_default();
        candidates.extend(served.map(String::into_bytes));
        // A member usually serves the receipt that the attestor kept.
        candidates.dedup();
        let holding = candidates.into_iter().filter_map(|bytes| Some((size_of(&bytes)?, bytes)));
        if let Some((_, earliest)) = holding.min_by_key(|(size, _)| *size) {
            return Ok(earliest);
        }

        let log = &self.lookup.log;
        let proof =
            InclusionProof::generate(&log.reader, index, log.checkpoint.size()).map_err(prove_failure)?;
        Ok(Receipt::new(attestation, index, proof, &log.note).to_string().into())
    }
}

fn read_kept(kept: &ReceiptPaths, index: u64) -> impl Iterator<Item = Vec<u8>> {
    let paths = kept.get(&index).into_iter().flatten();
    let contents = paths.filter_map(|path| files::read_content(path, MAX_RECEIPT_BYTES, "receipt").ok());
    contents.map(|bytes| restore_signed(bytes, is_receipt))
}

/// Lets a receipt at hand save the bundle of its entry. The node must still serve the entry in a receipt of its own, so
/// that a list of redactions that is stale or false can't bring erased text into a pack.
fn offer_kept(lookup: &Lookup, kept: &ReceiptPaths, index: u64) {
    if lookup.was_sent(index) || lookup.may_be_redacted(index) {
        return;
    }
    let attestation_in =
        |bytes: Vec<u8>| Attestation::from_envelope(Receipt::parse(&bytes).ok()?.extra()).ok();
    let is_served = |attestation: &Attestation| {
        let leaf = Entry::Attestation(attestation.clone()).leaf_hash();
        let served = || attestation_in(lookup.log.source.receipt(&leaf).ok()??.into_bytes());
        lookup.has_leaf(index, &leaf) && served().as_ref() == Some(attestation)
    };
    if let Some(attestation) = read_kept(kept, index).filter_map(attestation_in).find(is_served) {
        lookup.offer(index, &attestation);
    }
}

/// Returns the unchecked indexes of the entries about a subject, given the first one and their number.
fn indexes_about(
    node: &Node,
    subject: &Digest,
    first: Option<u64>,
    count: usize,
) -> Result<Vec<u64>, Failure> {
    if count <= 1 {
        return Ok(Vec::from_iter(first));
    }
    // Whole pages come with the evidence.
    let hits = node.search(&format!("subject={subject}"), count.next_multiple_of(LIST_PAGE))?;
    Ok(hits.iter().map(Hit::index).take(count).collect())
}

/// Makes the requests of [`Collector::add_subject`], and returns the attestations.
fn rehearse(lookup: &Lookup, kept: &ReceiptPaths, subject: &Digest) -> Option<Vec<Attestation>> {
    let proven = lookup.node.proof(subject, &lookup.log.checkpoint).ok()?;
    let count = usize::try_from(proven.entries).ok()?.min(MAX_PREFETCHED);
    let indexes = indexes_about(&lookup.node, subject, proven.first_index, count).ok()?;
    for index in &indexes {
        offer_kept(lookup, kept, *index);
    }
    let attestations: Vec<_> = indexes.into_iter().flat_map(|index| lookup.attestation(index)).collect();
    for attestation in &attestations {
        lookup.log.source.receipt(&Entry::Attestation(attestation.clone()).leaf_hash()).ok()?;
    }
    Some(attestations)
}

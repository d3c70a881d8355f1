//! Collection of all statements about some files from a node, as of one checkpoint.

use std::{collections::HashSet, path::Path};

use jurat_crypto::Digest;
use jurat_log::{
    Attestation, Entry, InclusionProof, LeafIndex, MAX_RECEIPT_BYTES, Note, Receipt, SubjectProof,
    internal::{Redaction, withdrawal_subject},
};
use jurat_server::ProvenSubject;

use crate::{
    Failure,
    client::LoggedReceipt,
    files::{self, affixed},
    log_source::prove_failure,
    lookup::{Lookup, Node},
    manifest,
    pack_file::Contents,
    sidecar::{Kind, MANIFEST_SUFFIX, Sidecars},
    signers::Trust,
};

/// Maximum number of entries about one subject.
const MAX_ENTRIES: usize = 50_000;

pub(super) struct Collector<'a> {
    pub(super) contents: Contents,
    pub(super) lookup: Lookup,
    node: Node,
    trust: &'a Trust,
    sidecars: Sidecars,
    /// The digests of the files so far.
    seen: HashSet<Digest>,
}

impl<'a> Collector<'a> {
    pub(super) fn new(url: &str, trust: &'a Trust) -> Result<Self, Failure> {
        let lookup = Lookup::open(url, Some(trust))?;
        Ok(Self {
            contents: Contents::default(),
            lookup,
            node: Node::new(url)?,
            trust,
            sidecars: Sidecars::default(),
            seen: HashSet::new(),
        })
    }

    /// Adds a file, its attestations and their withdrawals.
    pub(super) fn add(&mut self, name: &str, path: &Path) -> Result<(), Failure> {
        let digest = if name.ends_with(MANIFEST_SUFFIX) {
            self.add_manifest(name, path)?
        } else {
            files::digest(path)?
        };
        self.contents.files.insert(name.into(), digest);

        if !self.seen.insert(digest) {
            return Ok(());
        }

        // A follower's receipts may prove a later time than those that the attestor kept.
        let kept =
            [path, &affixed(".", path, "")].map(|base| self.sidecars.beside(base, Kind::Receipt)).concat();
        let kept =
            kept.iter().filter_map(|path| files::read_content(path, MAX_RECEIPT_BYTES, "receipt").ok());
        let kept: Vec<_> = kept.map(|bytes| files::restore_signed(bytes, files::is_receipt)).collect();

        for attestation in self.add_subject(&digest, &kept)? {
            self.add_subject(&withdrawal_subject(&attestation), &[])?;
        }
        Ok(())
    }

    /// Adds a manifest as it was attested, without the additions of an editor, and returns its digest. One inside a
    /// folder stays as it is, since the folder's manifest may list it.
    fn add_manifest(&mut self, name: &str, path: &Path) -> Result<Digest, Failure> {
        let saved = manifest::read(path)?;
        let trimmed = manifest::trimmed(&saved);
        let was_edited = trimmed.len() < saved.len()
            && !name.contains('/')
            && !self.node.search(&format!("subject={}", Digest::of(trimmed)), 1)?.is_empty();

        let bytes = if was_edited { trimmed.to_vec() } else { saved };
        let digest = Digest::of(&bytes);
        self.contents.manifests.insert(name.into(), bytes);
        Ok(digest)
    }

    /// Adds the proof and the receipts of a subject, and returns its attestations. Whether they are complete is
    /// checked afterwards, as a reader would.
    fn add_subject(&mut self, subject: &Digest, kept: &[Vec<u8>]) -> Result<Vec<Attestation>, Failure> {
        let size = self.lookup.size();
        let proven: ProvenSubject =
            self.node.get(&format!("/api/v1/subjects/{subject}/proof?size={size}"))?;
        let proof = SubjectProof::parse(proven.proof.as_bytes()).map_err(Failure::unreachable)?;
        let count = proof.claim().map_or(0, |entries| entries.count);
        let count = usize::try_from(count).ok().filter(|count| *count <= MAX_ENTRIES);
        let count = count.ok_or_else(|| {
            Failure::Unreachable(format!("the log has more than {MAX_ENTRIES} entries about {subject}"))
        })?;
        self.contents
            .proofs
            .insert(*subject, proof.with_checkpoint(&self.lookup.log.note).to_string().into());

        let mut attestations = Vec::new();
        for found in self.node.search(&format!("subject={subject}"), count)? {
            if let Some(redaction) = self.lookup.redaction(found.index())? {
                self.add_stand_in(&redaction)?;
                continue;
            }
            let attestation = self.lookup.attestation(found.index())?;
            let receipt = self.earliest_receipt(found.index(), &attestation, kept)?;
            self.contents.receipts.entry(found.index()).or_insert(receipt);
            attestations.push(attestation);
        }
        Ok(attestations)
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
    fn earliest_receipt(
        &self,
        index: u64,
        attestation: &Attestation,
        kept: &[Vec<u8>],
    ) -> Result<Vec<u8>, Failure> {
        let index = LeafIndex::new(index).map_err(Failure::unreachable)?;
        let leaf = Entry::Attestation(attestation.clone()).leaf_hash();
        let size_of = |bytes: &[u8]| {
            let receipt = Receipt::parse(bytes)
                .ok()
                .filter(|it| it.index() == index && it.extra() == attestation.to_envelope().as_bytes())?;
            let checkpoint =
                self.trust.endorse(&Note::parse(receipt.checkpoint().as_bytes()).ok()?).ok()?.0.checkpoint;
            receipt.proof().verify(index, checkpoint.size(), &leaf, checkpoint.root()).ok()?;
            (self.lookup.has_in_history(&checkpoint) == Ok(true)).then_some(checkpoint.size())
        };

        let served: Option<LoggedReceipt> = self.node.get(&format!("/api/v1/receipts/{leaf}")).ok();
        let candidates =
            kept.iter().map(Vec::as_slice).chain(served.iter().map(|served| served.receipt.as_bytes()));
        if let Some((_, earliest)) =
            candidates.filter_map(|bytes| Some((size_of(bytes)?, bytes))).min_by_key(|(size, _)| *size)
        {
            return Ok(earliest.into());
        }

        let log = &self.lookup.log;
        let proof =
            InclusionProof::generate(&log.reader, index, log.checkpoint.size()).map_err(prove_failure)?;
        Ok(Receipt::new(attestation, index, proof, &log.note).to_string().into())
    }
}

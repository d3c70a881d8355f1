//! A council of one with its log in memory, for tests. Each entry takes 100 seconds.

use std::{collections::BTreeMap, convert::Infallible, sync::Arc};

use data_encoding::BASE64;
use jurat_council::{
    CouncilHistory, Genesis, Member, MemberName, judge_attestation, judge_evidence,
    standing::{Recorder, standing_in, standing_subject},
};
use jurat_crypto::{Digest, KeyUse, Seed, SigningKey};
use jurat_log::{
    Attestation, BatchStamp, Checkpoint, Cosignature, Entry, InclusionProof, LeafIndex, Note,
    OpaqueOperation, Origin, Receipt, Redaction, SearchTerm, StandingEntry, SubjectEntries, SubjectMap,
    Tombstone, Tree, TreeSize, UnixMillis, UnixSeconds, leaf_hash,
    redaction::{Cause, Erasure},
    subject::{SubjectNode, SubjectNodes, SubjectNodesMut},
};
use jurat_pbft::{Epoch, Sequence};
use jurat_trust::{Operation, OrderedTime, Registry, RulesVersion, SignedOperation, standing::Topic};
use serde_json::{Value, json};

use crate::{Failure, Source};

pub(super) struct MemoryLog {
    pub(super) history: CouncilHistory,
    pub(super) registry: Registry,
    recorder: Recorder,
    map: SubjectMap,
    nodes: Nodes,
    pub(super) subjects: BTreeMap<Digest, Vec<LeafIndex>>,
    tree: Tree,
    pub(super) entries: Vec<Vec<u8>>,
    /// The stand-ins for erased entries, by index.
    erased: BTreeMap<usize, Redaction>,
    /// The checkpoint of each batch, with its size.
    notes: Vec<(u64, Note)>,
    files: Files,
}

#[derive(Clone, Default)]
struct Nodes(Vec<SubjectNode>);

impl SubjectNodes for Nodes {
    type Error = Infallible;

    fn node(&mut self, place: u64, _hash: &Digest) -> Result<SubjectNode, Infallible> {
        Ok(self.0[usize::try_from(place).unwrap()])
    }
}

impl SubjectNodesMut for Nodes {
    fn push(&mut self, node: &SubjectNode) -> Result<u64, Infallible> {
        self.0.push(*node);
        Ok(self.0.len() as u64 - 1)
    }
}

/// The end of a path under which a source keeps its reason for refusing the rest of that path.
const REFUSAL: &str = "#refused";

/// The resources of a source, by path.
#[derive(Clone, Default)]
pub(super) struct Files(pub(super) BTreeMap<String, Vec<u8>>);

impl Source for Files {
    fn get(&self, path: &str, _limit: usize) -> Result<Option<Vec<u8>>, Failure> {
        match self.0.get(&format!("{path}{REFUSAL}")) {
            Some(reason) => Err(Failure::unreachable(String::from_utf8_lossy(reason))),
            None => Ok(self.0.get(path).cloned()),
        }
    }
}

/// The seed of the member. Its link key is the admin of `fed:paper`.
pub(super) fn seed() -> Seed {
    Seed::from_bytes([9; 32])
}

/// The time of the batch that begins at an index, in milliseconds.
pub(super) const fn time_of(index: usize) -> u64 {
    1_800_000_000_000 + 100_000 * index as u64
}

impl MemoryLog {
    pub(super) fn new(rules: RulesVersion) -> Self {
        let origin = Origin::new("log.example").unwrap();
        let member = Member::of_seed(MemberName::new("paper").unwrap(), &origin, &seed()).unwrap();
        let genesis = Genesis::founded_with(rules, origin, vec![member]).unwrap();
        let mut registry = genesis.registry().unwrap();
        let history = CouncilHistory::new(genesis).unwrap();
        registry.set_roster(history.roster(Epoch(0)));
        Self {
            history,
            registry,
            recorder: Recorder::default(),
            map: SubjectMap::EMPTY,
            nodes: Nodes::default(),
            subjects: BTreeMap::new(),
            tree: Tree::new(),
            entries: Vec::new(),
            erased: BTreeMap::new(),
            notes: Vec::new(),
            files: Files::default(),
        }
    }

    pub(super) fn now(&self) -> u64 {
        time_of(self.entries.len())
    }

    /// Logs an attestation and returns its receipt, unless a council would refuse it or has it already.
    pub(super) fn attest(&mut self, attestation: &Attestation) -> Option<String> {
        self.registry.advance(OrderedTime(self.now())).unwrap();
        let entry = Entry::Attestation(attestation.clone());
        if judge_attestation(&self.registry, attestation.attestor().key(), || Ok(())).is_err()
            || self.entries.contains(&entry.encode())
        {
            return None;
        }

        let index = LeafIndex::new(self.tree.size().value()).unwrap();
        let path = format!("api/v1/receipts/{}", entry.leaf_hash());
        let note = self.certify(vec![entry.encode()]);
        let proof = InclusionProof::generate(&self.tree, index, self.tree.size()).unwrap();
        let receipt = Receipt::new(attestation, index, proof, &note).to_string();
        self.files.0.insert(path, json!({ "receipt": receipt }).to_string().into());
        Some(receipt)
    }

    /// Logs an operation. Returns false if the registry refuses it.
    pub(super) fn operate(&mut self, operation: Operation, signers: &[SigningKey]) -> bool {
        self.execute(operation, signers).map(|batch| self.certify(batch)).is_some()
    }

    /// Applies an operation, and returns the batch that logs it.
    pub(super) fn execute(&mut self, operation: Operation, signers: &[SigningKey]) -> Option<Vec<Vec<u8>>> {
        let (network, sequence, now) = (self.registry.network(), self.tree.size().value() + 1, self.now());
        let mut signed = SignedOperation::new(operation).unwrap();
        for signer in signers {
            signed.sign(signer, network).unwrap();
        }
        let entry = Entry::RegistryOperation(OpaqueOperation::new(signed.encode()).unwrap());

        let checked =
            judge_evidence(&Arc::new(signed.verify(network).unwrap()), &self.history, Sequence(sequence));
        let occasion = self.registry.occasion(self.tree.size().value() + 1);
        self.registry.apply(&checked, OrderedTime(now)).ok()?;
        let time = Entry::OrderedTime(jurat_log::OrderedTime { sequence, time: UnixMillis(now) });
        let records = self.recorder.after_operation(&self.registry, checked.operation(), occasion, &|_| None);
        Some([vec![time.encode(), entry.encode()], records].concat())
    }

    /// Logs the decision to erase an entry. No proposal precedes it, so a replay would refuse it.
    pub(super) fn erase(&mut self, place: usize) {
        let [index, at] = [place, self.entries.len()].map(|it| LeafIndex::new(it as u64).unwrap());
        let tombstone = Tombstone::of(index, &self.entries[place]).unwrap();
        let decision = Erasure { proposal: Digest::of(b"proposal"), tombstone };
        self.certify(vec![decision.encode()]);
        self.erased.insert(place, decision.logged_at(at));
    }

    /// Logs a batch, whatever it has.
    pub(super) fn certify(&mut self, batch: Vec<Vec<u8>>) -> Note {
        let (sequence, time) = (self.tree.size().value() + 1, UnixMillis(self.now()));
        self.registry.advance(OrderedTime(time.0)).unwrap();
        let mut subjects = Vec::new();
        for entry in batch {
            let index = LeafIndex::new(self.tree.size().value()).unwrap();
            for term in SearchTerm::of_entry(&entry) {
                if let SearchTerm::Subject(subject) = term {
                    subjects.push((subject, index));
                    self.subjects.entry(subject).or_default().push(index);
                }
            }
            self.tree.append(leaf_hash(&entry));
            self.entries.push(entry);
        }
        self.map.extend(&mut self.nodes, &subjects).unwrap();

        let genesis = self.history.genesis();
        let stamp = BatchStamp { epoch: 0, sequence, time, registry: self.registry.digest() };
        let checkpoint = Checkpoint::stamped(
            genesis.origin().clone(),
            self.tree.size(),
            self.tree.root(),
            stamp,
            &self.map.root(),
        );
        let note = self.sign(&checkpoint, UnixSeconds::new(time.0 / 1000).unwrap());
        self.files.0.insert("checkpoint".into(), note.to_string().into());
        self.notes.push((self.tree.size().value(), note.clone()));
        note
    }

    /// Signs and cosigns any checkpoint.
    pub(super) fn sign(&self, checkpoint: &Checkpoint, time: UnixSeconds) -> Note {
        let member = &self.history.genesis().members()[0];
        let text = checkpoint.to_text();
        let mut note =
            Note::new(text.clone(), text.sign(member.log.name().clone(), &seed().signing_key(KeyUse::Log)));
        let cosignature = Cosignature::sign(checkpoint, &seed().signing_key(KeyUse::Cosign), time);
        note.add(cosignature.to_line(member.cosign.name().clone(), *member.cosign.key())).unwrap();
        note
    }

    /// Returns a node's response with a receipt of an entry under a checkpoint.
    fn receipt(&self, index: usize, (size, note): &(u64, Note)) -> Vec<u8> {
        let index = LeafIndex::new(index as u64).unwrap();
        let proof = InclusionProof::generate(&self.tree, index, TreeSize::new(*size).unwrap()).unwrap();
        let mut head = String::new();
        Receipt::write_head(&mut head, &[], index, &proof, "\n");
        json!({ "receipt": format!("{head}{note}") }).to_string().into()
    }

    /// Returns a genuine receipt of an entry that proves only the log's latest date.
    pub(super) fn latest_receipt(&self, index: usize) -> Vec<u8> {
        self.receipt(index, self.notes.last().unwrap())
    }

    fn first_covering(&self, index: usize) -> &(u64, Note) {
        self.notes.iter().find(|(size, _)| *size > index as u64).unwrap()
    }

    /// Adds the receipts of all entries to a source, whatever their kind and batch.
    pub(super) fn add_receipts(&self, files: &mut Files) {
        for (index, entry) in self.entries.iter().enumerate() {
            let receipt = self.receipt(index, self.first_covering(index));
            files.0.entry(format!("api/v1/receipts/{}", leaf_hash(entry))).or_insert(receipt);
        }
    }

    /// Adds the earlier checkpoints to a source, in responses of which a reader uses nothing else.
    pub(super) fn add_checkpoints(&self, files: &mut Files) {
        let subject = standing_subject(&Topic::Start);
        let proof = self.map.prove(&mut self.nodes.clone(), &subject).unwrap();
        for size in 1..=self.entries.len() {
            let path = format!("api/v1/subjects/{subject}/proof?size={size}");
            let (next, note) = self.first_covering(size - 1);
            if *next == size as u64 {
                let proof = proof.clone().with_checkpoint(note).to_string();
                let answer = json!({ "sha256": "", "log_size": 0, "entries": 0, "proof": proof });
                files.0.insert(path, answer.to_string().into());
            } else {
                files.0.insert(path + REFUSAL, format!("the next one has size {next}").into());
            }
        }
    }

    /// Returns a source that serves the log. It may hide one entry, and lie about its signer and about an erasure.
    pub(super) fn serve(&self, hidden: Option<usize>) -> Files {
        let mut items = self.entries.clone();
        for (place, stand_in) in &self.erased {
            items[*place] = stand_in.encode();
        }
        if let Some(place) = hidden {
            let index = LeafIndex::new(place as u64).unwrap();
            let mut tombstone = Tombstone::of(index, &items[place]).unwrap();
            tombstone.signer = [0; 32];
            let cause = match place % 2 {
                0 => Cause::Withheld("a court order".into()),
                _ => Cause::Erased { decision: index, proposal: Digest::of(b"") },
            };
            items[place] = Redaction { tombstone, cause }.encode();
        }

        let mut files = self.files.clone();
        let leaves: Vec<_> = self.entries.iter().map(|entry| leaf_hash(entry)).collect();
        let root = |tile: &[Digest; 256]| {
            let mut tree = Tree::new();
            for leaf in tile {
                tree.append(*leaf);
            }
            tree.root()
        };
        let roots: Vec<_> = leaves.as_chunks().0.iter().map(root).collect();
        files.add_tiles("0", &leaves, |hash| hash.as_bytes().to_vec());
        files.add_tiles("1", &roots, |hash| hash.as_bytes().to_vec());
        files.add_tiles("entries", &items, |item| {
            [&u16::try_from(item.len()).unwrap().to_be_bytes(), &item[..]].concat()
        });
        files
    }

    /// Adds a node's answers about some subjects and topics to a source.
    pub(super) fn answer(&self, files: &mut Files, subjects: Vec<Digest>, topics: &[Topic]) {
        let (size, mut nodes) = (self.tree.size(), self.nodes.clone());
        for subject in subjects.into_iter().chain(topics.iter().map(standing_subject)) {
            let indexes = self.subjects.get(&subject).map_or(&[][..], Vec::as_slice);
            let proof = self.map.prove(&mut nodes, &subject).unwrap().to_string();
            let mut answer = json!({ "sha256": "", "log_size": 0, "entries": 0, "proof": proof });
            if StandingEntry::reserves(&subject) {
                answer["last"] = self.last_of(indexes);
                answer["before"] = self.before_end(indexes);
                answer["registry"] = BASE64.encode(&self.registry.digest_input()).into();
            } else {
                files.add_list(&subject, indexes);
            }
            files.0.insert(format!("api/v1/subjects/{subject}/proof?size={size}"), answer.to_string().into());
        }
    }

    /// Returns a source that has only the present proof about a subject, with fields that claim its absence.
    pub(super) fn prove(&self, subject: &Digest) -> Files {
        let proof = self.map.prove(&mut self.nodes.clone(), subject).unwrap();
        let proof = proof.with_checkpoint(&self.notes.last().unwrap().1).to_string();
        let answer = json!({ "sha256": "", "log_size": 0, "entries": 0, "proof": proof });
        Files([(format!("api/v1/subjects/{subject}/proof"), answer.to_string().into())].into())
    }

    /// Proves the records before the last one, going backwards while they say that a federation has ended.
    fn before_end(&self, indexes: &[LeafIndex]) -> Value {
        let has_ended = |place: &usize| {
            let entry = &self.entries[usize::try_from(indexes[*place].value()).unwrap()];
            standing_in(entry).is_some_and(|record| record.has_ended())
        };
        (1..indexes.len()).rev().take_while(has_ended).map(|place| self.last_of(&indexes[..place])).collect()
    }

    /// Proves the last of these entries.
    pub(super) fn last_of(&self, indexes: &[LeafIndex]) -> Value {
        let Some((last, earlier)) = indexes.split_last() else { return Value::Null };
        let proof = InclusionProof::generate(&self.tree, *last, self.tree.size()).unwrap();
        json!({
            "index": last.value(),
            "earlier": SubjectEntries::chain(None, earlier).to_string(),
            "entry": BASE64.encode(&self.entries[usize::try_from(last.value()).unwrap()]),
            "hashes": proof.hashes().iter().map(ToString::to_string).collect::<Vec<_>>(),
        })
    }
}

impl Files {
    /// Returns this source without the paths that have a prefix.
    pub(super) fn without(&self, prefix: &str) -> Self {
        let mut files = self.clone();
        files.0.retain(|path, _| !path.starts_with(prefix));
        files
    }

    /// Returns this source with another body at a path.
    pub(super) fn with(&self, path: &str, body: &impl ToString) -> Self {
        let mut files = self.clone();
        files.0.insert(path.into(), body.to_string().into());
        files
    }

    /// Returns this source, which now fails at a path with the reason "busy".
    pub(super) fn busy_at(&self, path: &str) -> Self {
        self.with(&format!("{path}{REFUSAL}"), &"busy")
    }

    fn add_tiles<T>(&mut self, level: &str, items: &[T], encode: impl Fn(&T) -> Vec<u8>) {
        for (number, tile) in items.chunks(256).enumerate() {
            let width = if tile.len() < 256 { format!(".p/{}", tile.len()) } else { String::new() };
            self.0
                .insert(format!("tile/{level}/{number:03}{width}"), tile.iter().flat_map(&encode).collect());
        }
    }

    fn add_list(&mut self, subject: &Digest, indexes: &[LeafIndex]) {
        let row = |index: &LeafIndex| {
            json!({
                "index": index.value(), "leaf_hash": "", "attestor": "", "batch_time": "", "predicate_type": "", "subjects": [],
            })
        };
        let mut after = String::new();
        for page in indexes.chunks(1000) {
            let next = page.last().filter(|last| Some(*last) != indexes.last()).map(|last| last.value());
            let rows: Vec<_> = page.iter().map(row).collect();
            let answer = json!({ "log_size": 0, "root": "", "attestations": rows, "next": next });
            self.0.insert(
                format!("api/v1/attestations?subject={subject}&limit=1000{after}"),
                answer.to_string().into(),
            );
            after = format!("&after={}", next.unwrap_or_default());
        }
    }
}

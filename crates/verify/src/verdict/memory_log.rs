//! A council of one with its log in memory, for tests. Each entry is a batch of its own, ten seconds after the last.

use std::{collections::BTreeMap, sync::Arc};

use jurat_council::{CouncilHistory, Genesis, Member, MemberName, judge_attestor, judge_evidence};
use jurat_crypto::{Digest, KeyUse, Seed, SigningKey};
use jurat_log::{
    Attestation, BatchStamp, Checkpoint, Cosignature, Entry, InclusionProof, LeafIndex, Note,
    OpaqueOperation, Origin, Receipt, SubjectRoot, Tree, UnixMillis, UnixSeconds,
    internal::{Cause, Redaction, Tombstone},
    leaf_hash,
};
use jurat_pbft::{Epoch, Sequence};
use jurat_trust::{Operation, OrderedTime, Registry, RulesVersion, SignedOperation};

use crate::{Failure, Source};

pub(super) struct MemoryLog {
    pub(super) history: CouncilHistory,
    registry: Registry,
    tree: Tree,
    pub(super) entries: Vec<Vec<u8>>,
    files: Files,
}

/// The resources of a source, by path.
#[derive(Clone, Default)]
pub(super) struct Files(pub(super) BTreeMap<String, Vec<u8>>);

impl Source for Files {
    fn get(&self, path: &str, _limit: usize) -> Result<Option<Vec<u8>>, Failure> {
        Ok(self.0.get(path).cloned())
    }
}

/// The seed of the member. Its link key is the admin of `fed:paper`.
pub(super) fn seed() -> Seed {
    Seed::from_bytes([9; 32])
}

/// The time of the batch that begins at an index, in milliseconds.
pub(super) const fn time_of(index: usize) -> u64 {
    1_800_000_000_000 + 10_000 * index as u64
}

impl MemoryLog {
    pub(super) fn new() -> Self {
        let origin = Origin::new("log.example").unwrap();
        let member = Member::of_seed(MemberName::new("paper").unwrap(), &origin, &seed()).unwrap();
        let genesis = Genesis::new(origin, vec![member]).unwrap().with_rules_version(RulesVersion::LATEST);
        let mut registry = genesis.registry().unwrap();
        let history = CouncilHistory::new(genesis).unwrap();
        registry.set_roster(history.roster(Epoch(0)));
        Self { history, registry, tree: Tree::new(), entries: Vec::new(), files: Files::default() }
    }

    pub(super) fn now(&self) -> u64 {
        time_of(self.entries.len())
    }

    /// Logs an attestation and returns its receipt, unless a council would refuse it or has it already.
    pub(super) fn attest(&mut self, attestation: &Attestation) -> Option<String> {
        self.registry.advance(OrderedTime(self.now())).unwrap();
        let entry = Entry::Attestation(attestation.clone());
        if judge_attestor(&self.registry, attestation.attestor().key()).is_err()
            || self.entries.contains(&entry.encode())
        {
            return None;
        }

        let index = LeafIndex::new(self.tree.size().value()).unwrap();
        let path = format!("api/v1/receipts/{}", entry.leaf_hash());
        let note = self.certify(&[entry]);
        let proof = InclusionProof::generate(&self.tree, index, self.tree.size()).unwrap();
        let receipt = Receipt::new(attestation, index, proof, &note).to_string();
        self.files.0.insert(path, serde_json::json!({ "receipt": receipt }).to_string().into());
        Some(receipt)
    }

    /// Logs an operation. Returns false if the registry refuses it.
    pub(super) fn operate(&mut self, operation: Operation, signers: &[SigningKey]) -> bool {
        let (network, sequence, now) = (self.registry.network(), self.tree.size().value() + 1, self.now());
        let mut signed = SignedOperation::new(operation).unwrap();
        for signer in signers {
            signed.sign(signer, network).unwrap();
        }
        let entry = Entry::RegistryOperation(OpaqueOperation::new(signed.encode()).unwrap());

        let checked =
            judge_evidence(&Arc::new(signed.verify(network).unwrap()), &self.history, Sequence(sequence));
        let is_accepted = self.registry.apply(&checked, OrderedTime(now)).is_ok();
        if is_accepted {
            self.certify(&[
                Entry::OrderedTime(jurat_log::OrderedTime { sequence, time: UnixMillis(now) }),
                entry,
            ]);
        }
        is_accepted
    }

    fn certify(&mut self, batch: &[Entry]) -> Note {
        let (sequence, time) = (self.tree.size().value() + 1, UnixMillis(self.now()));
        for entry in batch {
            self.tree.append(entry.leaf_hash());
            self.entries.push(entry.encode());
        }

        let genesis = self.history.genesis();
        let member = &genesis.members()[0];
        let stamp = BatchStamp { epoch: 0, sequence, time, registry: self.registry.digest() };
        let checkpoint = Checkpoint::stamped(
            genesis.origin().clone(),
            self.tree.size(),
            self.tree.root(),
            stamp,
            &SubjectRoot::EMPTY,
        );
        let text = checkpoint.to_text();
        let mut note =
            Note::new(text.clone(), text.sign(member.log.name().clone(), &seed().signing_key(KeyUse::Log)));
        let cosignature = Cosignature::sign(
            &checkpoint,
            &seed().signing_key(KeyUse::Cosign),
            UnixSeconds::new(time.0 / 1000).unwrap(),
        );
        note.add(cosignature.to_line(member.cosign.name().clone(), *member.cosign.key())).unwrap();
        self.files.0.insert("checkpoint".into(), note.to_string().into());
        note
    }

    /// Returns a source that serves the log. It may hide one entry, and lie about its signer and about an erasure.
    pub(super) fn serve(&self, hidden: Option<usize>) -> Files {
        let mut items = self.entries.clone();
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

        let hashes = self.entries.iter().flat_map(|entry| *leaf_hash(entry).as_bytes());
        let bundle = items
            .iter()
            .flat_map(|item| [&u16::try_from(item.len()).unwrap().to_be_bytes(), &item[..]].concat());
        let mut files = self.files.clone();
        files.0.insert(format!("tile/0/000.p/{}", items.len()), hashes.collect());
        files.0.insert(format!("tile/entries/000.p/{}", items.len()), bundle.collect());
        files
    }
}

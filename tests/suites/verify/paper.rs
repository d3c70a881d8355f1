//! A council on paper: its members' keys make the receipts that a test needs, without a process.

use std::{
    ffi::OsStr,
    fs,
    path::{Path, PathBuf},
};

use jurat_council::{Genesis, Member, MemberName};
use jurat_crypto::{Digest, KeyUse, Seed};
use jurat_log::{
    Attestation, BatchStamp, Checkpoint, Cosignature, Entry, InclusionProof, LeafIndex, MlDsaCosignature,
    Note, Origin, Receipt, STATEMENT_PAYLOAD_TYPE, Statement, Subject, SubjectRoot, Tree, UnixMillis,
    UnixSeconds, leaf_hash,
};
use jurat_tests::{Attestor, Finished, jurat_in};
use jurat_verify::PLAIN_TYPE;
use tempfile::TempDir;

/// 2026-01-01, in seconds since 1970.
pub(crate) const TIME: u64 = 1_767_225_600;

/// A council of four with a directory, in which `policy` is its policy.
pub(crate) struct Paper {
    dir: TempDir,
    genesis: Genesis,
    seeds: Vec<Seed>,
}

impl Paper {
    /// The council of an origin; the number makes its keys.
    pub(crate) fn new(origin: &str, number: u8) -> Self {
        let seeds: Vec<Seed> = (0..4).map(|member| Seed::from_bytes([number + member; 32])).collect();
        let origin = Origin::new(origin).unwrap();
        let member = |(place, seed): (usize, &Seed)| {
            Member::of_seed(MemberName::new(format!("node-{place}")).unwrap(), &origin, seed).unwrap()
        };
        let members = seeds.iter().enumerate().map(member).collect();
        let genesis =
            Genesis::founded_with(jurat_trust::RulesVersion::FIRST, origin.clone(), members).unwrap();
        let paper = Self { dir: tempfile::tempdir().unwrap(), genesis, seeds };
        fs::write(paper.path("policy"), paper.policy()).unwrap();
        paper
    }

    pub(crate) fn path(&self, name: impl AsRef<OsStr>) -> PathBuf {
        self.dir.path().join(Path::new(&name))
    }

    pub(crate) fn policy(&self) -> String {
        self.genesis.policy(&[]).unwrap().to_string()
    }

    /// A policy that asks for three of the members' ML-DSA keys, and lists no other cosigning keys.
    pub(crate) fn ml_dsa_policy(&self) -> String {
        let policy = self.policy();
        let mut text: String =
            policy.lines().filter(|l| l.starts_with("log")).map(|l| format!("{l}\n")).collect();
        for (place, (member, seed)) in self.genesis.members().iter().zip(&self.seeds).enumerate() {
            let key = seed.ml_dsa_cosigning_key();
            let vkey =
                jurat_crypto::MlDsaVkey::new(member.cosign.name().clone(), key.verifying_key().clone());
            text += &format!("witness q{place} {vkey}\n");
        }
        text + "group pq 3 q0 q1 q2 q3\nquorum pq\n"
    }

    /// A checkpoint that all members have signed, with keys of both types.
    fn sign(&self, checkpoint: &Checkpoint) -> Note {
        let (text, time) = (checkpoint.to_text(), UnixSeconds::new(TIME).unwrap());
        let log = self.genesis.members()[0].log.name().clone();
        let mut note = Note::new(text.clone(), text.sign(log, &self.seeds[0].signing_key(KeyUse::Log)));
        for (member, seed) in self.genesis.members().iter().zip(&self.seeds) {
            let (name, key) = (member.cosign.name().clone(), seed.signing_key(KeyUse::Cosign));
            let line = Cosignature::sign(checkpoint, &key, time).to_line(name.clone(), key.verifying_key());
            note.add(line).unwrap();
            let key = seed.ml_dsa_cosigning_key();
            let vkey = jurat_crypto::MlDsaVkey::new(name.clone(), key.verifying_key().clone());
            note.add(MlDsaCosignature::sign(checkpoint, &name, &key, time).to_line(&vkey)).unwrap();
        }
        note
    }

    /// Writes a file whose content is its name, and the receipt of an attestation of it.
    pub(crate) fn attest(&self, file: impl AsRef<OsStr>, receipt: impl AsRef<OsStr>, claim: &Claim) {
        let content = file.as_ref().as_encoded_bytes();
        fs::create_dir_all(self.path(&file).parent().unwrap()).unwrap();
        fs::write(self.path(&file), content).unwrap();
        let Claim { by, kind, predicate } = claim;
        let subject = Subject::file("file", &Digest::of(content));
        let payload = Statement::compose(&[subject], kind, *predicate, &by.vkey()).unwrap();
        let attestation = by.sign(STATEMENT_PAYLOAD_TYPE, &payload);
        let tree: Tree = [Entry::Attestation(attestation.clone()).leaf_hash()].into_iter().collect();
        let index = LeafIndex::new(0).unwrap();
        let proof = InclusionProof::generate(&tree, index, tree.size()).unwrap();
        let note = self.sign(&self.checkpoint(&tree));
        fs::write(self.path(receipt), Receipt::new(&attestation, index, proof, &note).to_string()).unwrap();
    }

    /// The checkpoint of a log whose attestations name no file by SHA-256.
    fn checkpoint(&self, tree: &Tree) -> Checkpoint {
        let registry = Digest::of(b"registry");
        let stamp = BatchStamp { epoch: 0, sequence: 1, time: UnixMillis(TIME * 1000), registry };
        let origin = self.genesis.origin().clone();
        Checkpoint::stamped(origin, tree.size(), tree.root(), stamp, &SubjectRoot::EMPTY)
    }

    /// Writes the log of one attestation to `log`, and gives its checkpoint.
    pub(crate) fn write_log(&self, attestation: Attestation) -> Note {
        let entry = Entry::Attestation(attestation).encode();
        let leaf = leaf_hash(&entry);
        let note = self.sign(&self.checkpoint(&[leaf].into_iter().collect()));
        let bundle = [&u16::try_from(entry.len()).unwrap().to_be_bytes(), entry.as_slice()].concat();
        for (file, content) in [
            ("checkpoint", note.to_string().as_bytes()),
            ("tile/0/000.p/1", leaf.as_bytes()),
            ("tile/entries/000.p/1", &bundle),
        ] {
            let file = self.path("log").join(file);
            fs::create_dir_all(file.parent().unwrap()).unwrap();
            fs::write(file, content).unwrap();
        }
        note
    }

    /// `jurat verify --policy policy` in the directory, for any signer unless the arguments name one.
    pub(crate) fn verify<A: AsRef<OsStr>>(&self, arguments: impl IntoIterator<Item = A>) -> Finished {
        let arguments: Vec<A> = arguments.into_iter().collect();
        let names_signer =
            arguments.iter().any(|it| it.as_ref() == "--attestor" || it.as_ref() == "--absent");
        let first =
            ["verify", "--policy", "policy"].into_iter().chain((!names_signer).then_some("--any-signer"));
        jurat_in(self.dir.path(), first.map(OsStr::new).chain(arguments.iter().map(AsRef::as_ref)))
    }
}

/// A statement about a file, with its attestor.
pub(crate) struct Claim {
    pub(crate) by: Attestor,
    pub(crate) kind: &'static str,
    pub(crate) predicate: Option<&'static str>,
}

impl Claim {
    pub(crate) fn by(name: &str) -> Self {
        Self { by: Attestor::named(name), kind: PLAIN_TYPE, predicate: None }
    }
}

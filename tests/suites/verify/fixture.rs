//! A receipt of a council of four, in the parts that someone could tamper with.

use std::{fs, path::Path};

use data_encoding::BASE64;
use jurat_council::{Genesis, Member, MemberName};
use jurat_crypto::{Digest, KeyName, KeyUse, Seed, SigningKey};
use jurat_log::{
    BatchStamp, Checkpoint, Cosignature, Entry, InclusionProof, LeafIndex, Note, NoteText, Origin,
    SubjectRoot, Tree, UnixMillis, UnixSeconds,
};
use jurat_tests::Attestor;
use jurat_verify::{Anchor, Failure, Outcome, Tally, Verifier};
use serde_json::{Value, json};
use tempfile::TempDir;

/// The time of the cosignatures, in seconds since 1970.
pub(super) const TIME: u64 = 1_800_000_000;

/// The predicate type of the statements.
pub(super) const KIND: &str = "https://example.com/seen";

/// A file with its receipt and policy. The library judges them, without a process.
pub(crate) struct Fixture {
    pub(crate) dir: TempDir,
    pub(crate) receipt: Receipt,
    pub(crate) policy: String,
    /// The members' secrets, which an outsider never has.
    pub(crate) seeds: Vec<Seed>,
    pub(crate) origin: String,
}

/// A receipt in the parts that someone could tamper with.
#[derive(Clone)]
pub(crate) struct Receipt {
    pub(crate) header: String,
    pub(crate) envelope: Value,
    pub(crate) index: String,
    pub(crate) hashes: Vec<String>,
    /// The checkpoint's lines: origin, size, root, batch, registry, subjects.
    pub(crate) checkpoint: Vec<String>,
    pub(crate) log_signature: String,
    pub(crate) cosignatures: Vec<String>,
}

impl Receipt {
    pub(crate) fn parse(text: &str) -> Self {
        let mut lines = text.lines().map(str::to_owned);
        let header = lines.next().unwrap();
        let extra = BASE64.decode(lines.next().unwrap().strip_prefix("extra ").unwrap().as_bytes()).unwrap();
        let index = lines.next().unwrap();
        let hashes = lines.by_ref().take_while(|line| !line.is_empty()).collect();
        let checkpoint = lines.by_ref().take_while(|line| !line.is_empty()).collect();
        let log_signature = lines.next().unwrap();
        let envelope = serde_json::from_slice(&extra).unwrap();
        Self { header, envelope, index, hashes, checkpoint, log_signature, cosignatures: lines.collect() }
    }

    pub(crate) fn to_text(&self) -> String {
        self.with_extra(self.envelope.to_string().as_bytes())
    }

    pub(crate) fn with_extra(&self, extra: &[u8]) -> String {
        let Self { header, index, hashes, log_signature, cosignatures, .. } = self;
        let proof: String = hashes.iter().map(|hash| format!("{hash}\n")).collect();
        let signatures: String = cosignatures.iter().map(|line| format!("{line}\n")).collect();
        format!(
            "{header}\nextra {}\n{index}\n{proof}\n{}\n{log_signature}\n{signatures}",
            BASE64.encode(extra),
            self.text()
        )
    }

    /// The checkpoint's signed text.
    pub(crate) fn text(&self) -> String {
        self.checkpoint.iter().map(|line| format!("{line}\n")).collect()
    }

    pub(crate) fn signature(&mut self) -> &mut Value {
        &mut self.envelope["signatures"][0]
    }
}

/// Returns a council of four with its members' secrets. The number makes their keys.
pub(crate) fn found(origin: &str, number: u8) -> (Genesis, Vec<Seed>) {
    let origin = Origin::new(origin).unwrap();
    let seeds: Vec<Seed> = (0..4).map(|member| Seed::from_bytes([number + member; 32])).collect();
    let member =
        |(seed, place)| Member::of_seed(MemberName::new(format!("node-{place}")).unwrap(), &origin, seed);
    let members = seeds.iter().zip(1..).map(member).collect::<Result<_, _>>().unwrap();
    (Genesis::founded_with(jurat_trust::RulesVersion::FIRST, origin, members).unwrap(), seeds)
}

impl Fixture {
    /// Logs five files together, and takes the receipt of the third.
    pub(crate) fn new() -> Self {
        let (genesis, seeds) = found("log.example/council", 1);
        let files: Vec<String> = (0..5).map(|file| format!("file-{file}")).collect();
        let attestations: Vec<_> =
            files.iter().map(|file| Attestor::named("lab.example/ana").attest(file)).collect();
        let tree: Tree = attestations.iter().map(|one| Entry::Attestation(one.clone()).leaf_hash()).collect();

        let stamp =
            BatchStamp { epoch: 0, sequence: 1, time: UnixMillis(TIME * 1000), registry: Digest::of(b"") };
        let origin = genesis.origin().clone();
        let checkpoint = Checkpoint::stamped(origin, tree.size(), tree.root(), stamp, &SubjectRoot::EMPTY);
        let (text, log) = (checkpoint.to_text(), genesis.members()[0].log.name().clone());
        let mut note = Note::new(text.clone(), text.sign(log, &seeds[0].signing_key(KeyUse::Log)));
        for (member, seed) in genesis.members().iter().zip(&seeds) {
            let key = seed.signing_key(KeyUse::Cosign);
            let cosignature = Cosignature::sign(&checkpoint, &key, UnixSeconds::new(TIME).unwrap());
            note.add(cosignature.to_line(member.cosign.name().clone(), key.verifying_key())).unwrap();
        }

        let dir = tempfile::tempdir().unwrap();
        for ((file, attestation), index) in files.iter().zip(&attestations).zip(0..) {
            let index = LeafIndex::new(index).unwrap();
            let proof = InclusionProof::generate(&tree, index, tree.size()).unwrap();
            let receipt = jurat_log::Receipt::new(attestation, index, proof, &note).to_string();
            fs::write(dir.path().join(file), file).unwrap();
            fs::write(dir.path().join(format!("{file}.jurat")), receipt).unwrap();
        }
        fs::rename(dir.path().join("file-2"), dir.path().join("file")).unwrap();
        let text = fs::read_to_string(dir.path().join("file-2.jurat")).unwrap();
        let receipt = Receipt::parse(&text);
        assert_eq!(receipt.to_text(), text, "the parts make the whole");
        let policy = genesis.policy(&[]).unwrap().to_string();
        Self { dir, receipt, policy, seeds, origin: genesis.origin().to_string() }
    }

    pub(crate) fn dir(&self) -> &Path {
        self.dir.path()
    }

    /// Returns a cosignature that a member itself could add to the receipt.
    pub(crate) fn cosign(&self, member: usize, time: u64) -> String {
        let key = self.seeds[member].signing_key(KeyUse::Cosign);
        self.cosign_as(&format!("{}/node-{}", self.origin, member + 1), &key, time)
    }

    pub(crate) fn cosign_as(&self, name: &str, key: &SigningKey, time: u64) -> String {
        let checkpoint = Checkpoint::parse(&NoteText::new(self.receipt.text()).unwrap()).unwrap();
        let cosignature = Cosignature::sign(&checkpoint, key, UnixSeconds::new(time).unwrap());
        cosignature.to_line(KeyName::new(name).unwrap(), key.verifying_key()).to_string()
    }

    /// Returns what decides the command's exit code, and its line of JSON.
    fn verify(&self, receipt: &str, policy: &str) -> (Result<(), Failure>, Value) {
        fs::write(self.dir().join("file.jurat"), receipt).unwrap();
        let verifier = Verifier::new(Anchor::parse(policy).unwrap()).trust_any_signer().require_type(KIND);
        let verdict = verifier.verify_path(self.dir().join("file")).unwrap();
        let mut tally = Tally::default();
        tally.count(&verdict);
        assert_eq!(
            tally.result().is_err_and(|failure| failure.is_alarm()),
            verdict.outcome() == Outcome::Invalid
        );
        let [report] = verdict.reports().try_into().unwrap();
        (tally.result(), serde_json::to_value(report).unwrap())
    }

    #[track_caller]
    pub(crate) fn assert_valid(&self, receipt: &str, policy: &str) -> Value {
        let (result, verdict) = self.verify(receipt, policy);
        assert_eq!((result, &verdict["valid"], &verdict["failed"]), (Ok(()), &json!(true), &Value::Null));
        verdict
    }

    /// Asserts that the receipt fails this check. Returns the reason.
    #[track_caller]
    pub(crate) fn assert_fails(&self, what: &str, check: &str, receipt: &str, policy: &str) -> String {
        let (result, verdict) = self.verify(receipt, policy);
        assert!(matches!(result, Err(Failure::CheckFailed(_) | Failure::NotTrusted(_))), "{what}: {verdict}");
        assert_eq!(
            (&verdict["valid"], &verdict["failed"]),
            (&json!(false), &json!(check)),
            "{what}: {verdict}"
        );
        verdict["reason"].as_str().unwrap().to_owned()
    }

    /// Asserts that there is no verdict, because the receipt can't be parsed. Returns the reason.
    #[track_caller]
    pub(crate) fn assert_unchecked(&self, what: &str, check: &str, receipt: &str, policy: &str) -> String {
        let (result, verdict) = self.verify(receipt, policy);
        assert!(matches!(result, Err(Failure::Incomplete(_))), "{what}: {verdict}");
        let said = (&verdict["valid"], &verdict["checked"], &verdict["failed"]);
        assert_eq!(said, (&json!(false), &json!(false), &json!(check)), "{what}: {verdict}");
        verdict["reason"].as_str().unwrap().to_owned()
    }

    /// Asserts that a changed receipt fails this check.
    #[track_caller]
    pub(crate) fn assert_change_fails(
        &self,
        what: &str,
        check: &str,
        change: impl FnOnce(&mut Receipt),
    ) -> String {
        let mut receipt = self.receipt.clone();
        change(&mut receipt);
        match check {
            "receipt" => self.assert_unchecked(what, check, &receipt.to_text(), &self.policy),
            _ => self.assert_fails(what, check, &receipt.to_text(), &self.policy),
        }
    }
}

/// Flips one bit in the given byte of base64-encoded data.
pub(crate) fn flip(base64: &str, byte: usize) -> String {
    let mut bytes = BASE64.decode(base64.as_bytes()).unwrap();
    bytes[byte] ^= 1;
    BASE64.encode(&bytes)
}

/// A signature line with one bit changed.
pub(crate) fn flip_line(line: &str, byte: usize) -> String {
    let (name, base64) = line.rsplit_once(' ').unwrap();
    format!("{name} {}", flip(base64, byte))
}

/// The envelope's payload, changed and encoded again.
pub(crate) fn change_payload(receipt: &mut Receipt, change: impl FnOnce(String) -> String) {
    let payload = BASE64.decode(receipt.envelope["payload"].as_str().unwrap().as_bytes()).unwrap();
    let payload = change(String::from_utf8(payload).unwrap());
    receipt.envelope["payload"] = BASE64.encode(payload.as_bytes()).into();
}

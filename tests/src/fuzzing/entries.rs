//! Submissions of attestors: envelopes, the statements in them, and the entries made of them.

use data_encoding::BASE64URL;
use jurat_codec::EntryBytes;
use jurat_crypto::{Digest, KeyCache, Signature, Vkey};
use jurat_log::{
    Attestation, AttestationView, Entry, Erasure, LeafIndex, MAX_COUNCIL_CHANGE_BYTES, MAX_ENTRY_BYTES,
    MAX_OPERATION_ENTRY_BYTES, OpaqueChange, OpaqueOperation, OrderedTime, PrivateCommitment, Redaction,
    STATEMENT_PAYLOAD_TYPE, SearchTerm, StandingEntry, Statement, StatementOutline, Subject, Tombstone,
    UnixMillis, is_refused, leaf_hash, refused_form, submitted_form, validate_attestation,
};
use jurat_member::{CheckedEntry, EntryRefusal, check_entries};
use jurat_trust::standing::Standing;
use rand::{SeedableRng, rngs::StdRng};

use super::{Seed, fixtures, seed};

pub(super) fn entry(input: &[u8]) -> Option<()> {
    let decoded = Entry::decode(input);
    let is_viewed = AttestationView::of_entry(input, &mut KeyCache::new()).is_some();
    assert_eq!(is_viewed, matches!(decoded, Ok(Entry::Attestation(_))));
    let entry = decoded.ok()?;
    assert_eq!(entry.encode(), input);
    assert_eq!(entry.leaf_hash(), leaf_hash(input));
    match entry {
        Entry::Attestation(attestation) => round_trip(&attestation),
        Entry::CouncilChange(change) => assert!(change.as_bytes().len() <= MAX_COUNCIL_CHANGE_BYTES),
        Entry::RegistryOperation(operation) => {
            assert!(operation.as_bytes().len() <= MAX_OPERATION_ENTRY_BYTES);
        }
        Entry::PrivateCommitment(_) => assert_eq!(input.len(), 66),
        Entry::OrderedTime(_) => assert_eq!(input.len(), 18),
        Entry::Erasure(erasure) => assert_eq!(Erasure::decode(input), Some(erasure)),
        Entry::Standing(standing) => assert_eq!(StandingEntry::decode(input), Some(standing)),
        Entry::Refused(refused) => {
            assert!(is_refused(input));
            let submitted = refused.submitted().encode();
            assert_eq!(submitted_form(input), submitted);
            assert_eq!(refused_form(submitted), input);
        }
    }
    Some(())
}

pub(super) fn redaction(input: &[u8]) -> Option<()> {
    let encodings = [
        Erasure::decode(input).map(|erasure| erasure.encode()),
        Redaction::decode(input).map(|redaction| redaction.encode()),
        Tombstone::decode_all(input).map(|all| all.iter().flat_map(Tombstone::encode).collect()),
    ];
    assert!(encodings.iter().flatten().all(|encoded| encoded == input));
    encodings.into_iter().flatten().next().map(drop)
}

pub(super) fn redaction_seeds() -> Vec<Seed> {
    let tombstone = Tombstone::of(LeafIndex::default(), &fixtures::entry(0).encode()).expect("a tombstone");
    let erasure = Erasure { proposal: Digest::of(b"a proposal"), tombstone };
    let erased = erasure.clone().logged_at(LeafIndex::MAX);
    vec![
        seed("tombstone", erasure.tombstone.encode()),
        seed("decision", erasure.encode()),
        seed("erased", erased.encode()),
        seed("withheld", erased.unproven().encode()),
    ]
}

pub(super) fn entry_seeds() -> Vec<Seed> {
    let short = Attestation::new(fixtures::attestor(), "t", Vec::new(), Signature::from_bytes([0; 64]));
    let change = OpaqueChange::new(b"only members understand it".to_vec());
    let operation = OpaqueOperation::new(b"only the registry understands it".to_vec());
    vec![
        seed("attestation", fixtures::entry(0).encode()),
        seed("short", Entry::Attestation(short.expect("an attestation")).encode()),
        seed("change", Entry::CouncilChange(change.expect("a change")).encode()),
        seed("operation", Entry::RegistryOperation(operation.expect("an operation")).encode()),
        seed(
            "private",
            Entry::PrivateCommitment(PrivateCommitment {
                commitment: Digest::of(b"a sealed event"),
                tag: Digest::of(b"a tag"),
            })
            .encode(),
        ),
        seed("refused_attestation", refused_form(fixtures::entry(0).encode())),
        seed("refused_operation", refused_form(b"\x01\x02only the registry understands it".to_vec())),
        seed(
            "time",
            Entry::OrderedTime(OrderedTime { sequence: 7, time: UnixMillis(1_700_000_000_000) }).encode(),
        ),
    ]
}

pub(super) fn envelope(input: &[u8]) -> Option<()> {
    round_trip(&Attestation::from_envelope(input).ok()?);
    Some(())
}

/// Both forms of an attestation contain all of it, and each has only one encoding.
fn round_trip(attestation: &Attestation) {
    let envelope = attestation.to_envelope();
    let again = Attestation::from_envelope(envelope.as_bytes()).expect("what was written can be read");
    assert_eq!(again, *attestation);
    let entry = Entry::Attestation(again);
    let bytes = entry.encode();
    assert!(bytes.len() <= MAX_ENTRY_BYTES);
    assert_eq!(Entry::decode(&bytes).as_ref(), Ok(&entry));
    let (keys, attestor) = (&mut KeyCache::new(), attestation.attestor());
    assert_eq!(Vkey::parse_with(&attestor.to_string(), keys).as_ref(), Ok(attestor));
    assert_eq!(Entry::decode_with(&bytes, keys), Ok(entry));
    assert_eq!(Attestation::entry_of_envelope(envelope.as_bytes(), keys).as_ref(), Ok(&bytes));
    let (view, mut message) = (AttestationView::of_entry(&bytes, keys).expect("an attestation"), vec![1]);
    view.write_signed_message(&mut message);
    assert_eq!((view.to_envelope(), message), (envelope, attestation.signed_message()));
}

pub(super) fn envelope_seeds() -> Vec<Seed> {
    let attestation = fixtures::attestation(fixtures::FILE);
    let envelope = attestation.to_envelope();
    let spaced = envelope.replace(',', " ,\n\t").replacen('{', r#"{ "unknown" : [ {}, null, -1.5e3 ], "#, 1);
    let url_safe = serde_json::json!({
        "payloadType": attestation.payload_type(),
        "payload": BASE64URL.encode(attestation.payload()),
        "signatures": [{
            "sig": BASE64URL.encode(&attestation.signature().to_bytes()),
            "keyid": attestation.attestor().to_string(),
        }],
    });
    vec![seed("canonical", envelope), seed("spaced", spaced), seed("url_safe", url_safe.to_string())]
}

pub(super) fn statement(input: &[u8]) -> Option<()> {
    let attestor = fixtures::attestor();
    let unsigned = |payload| {
        let signature = Signature::from_bytes([0; 64]);
        Attestation::new(attestor.clone(), STATEMENT_PAYLOAD_TYPE, payload, signature)
    };
    let attestation = unsigned(input.to_vec()).ok()?;
    let statement = validate_attestation(&attestation);
    let outline = |statement: Statement| StatementOutline {
        terms: SearchTerm::of_attestation(&attestation, &statement),
        findable: statement.check_findable(),
    };
    assert_eq!(StatementOutline::of(&attestation), statement.clone().map(outline));
    let statement = statement.ok()?;
    assert!(!statement.subjects().is_empty());
    for subject in statement.subjects() {
        assert!(!subject.digests().is_empty());
        if let Some(sha256) = subject.sha256() {
            assert_eq!(statement.subject(&sha256).and_then(Subject::sha256), Some(sha256));
        }
    }
    // A parsed statement can be composed again, and then names the attestor.
    let payload = Statement::compose(
        statement.subjects(),
        statement.predicate_type(),
        statement.predicate(),
        &attestor,
    )
    .expect("what was read can be written");
    let again = validate_attestation(&unsigned(payload).ok()?).expect("a statement");
    // A predicate may already use the member that names the attestor.
    let is_taken = |predicate: &str| predicate.contains("attestor") || predicate.contains('\\');
    assert!(again.attestor() == Some(&attestor) || statement.predicate().is_some_and(is_taken));
    assert_eq!(
        (again.subjects(), again.predicate_type()),
        (statement.subjects(), statement.predicate_type())
    );
    Some(())
}

pub(super) fn statement_seeds() -> Vec<Seed> {
    let several = r#"{"_type":"https://in-toto.io/Statement/v1","subject":[{"name":"a","digest":{"sha512":"00"}},
        {"digest":{"sha256":"e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"}}],
        "predicateType":"t","predicate":{"a":[1,[2,{"b":null}]],"a":"\ud83d\ude00"},"further":true}"#;
    vec![seed("composed", fixtures::payload(fixtures::FILE)), seed("several", several)]
}

/// The body of `POST /api/v1/attestations` with many lines, each checked like a real submission.
pub(super) fn submission(input: &[u8]) -> Option<()> {
    let lines = input.split(|byte| *byte == b'\n');
    let attestations: Vec<Attestation> =
        lines.filter_map(|line| Attestation::from_envelope(line).ok()).collect();
    let encode =
        |attestation: &Attestation| EntryBytes(Entry::Attestation(attestation.clone()).encode().into());
    let entries: Vec<EntryBytes> = attestations.iter().map(encode).collect();
    let verdicts = check_entries(
        entries.clone(),
        fixtures::genesis().network(),
        StdRng::seed_from_u64(0),
        &mut jurat_crypto::KeyCache::new(),
    );
    assert_eq!(verdicts.len(), entries.len());
    for ((attestation, entry), verdict) in attestations.iter().zip(&entries).zip(verdicts) {
        // In a batch, each attestation must get the same verdict as alone.
        match validate_attestation(attestation) {
            Err(error) => assert_eq!(verdict, Err(EntryRefusal::Statement(error))),
            Ok(_) if attestation.verify_signature().is_err() => {
                assert_eq!(verdict, Err(EntryRefusal::Signature));
            }
            Ok(_) => {
                let checked: Option<CheckedEntry> = verdict.ok();
                assert_eq!(checked.map(|checked| *checked.leaf()), Some(leaf_hash(&entry.0)));
            }
        }
    }
    (!attestations.is_empty()).then_some(())
}

pub(super) fn submission_seeds() -> Vec<Seed> {
    let good = |i: u8| fixtures::attestation(&[i]).to_envelope();
    let payload = fixtures::payload(b"signed by someone else");
    let forged = Attestation::new(
        fixtures::attestor(),
        STATEMENT_PAYLOAD_TYPE,
        payload,
        Signature::from_bytes([1; 64]),
    );
    let forged = forged.expect("an attestation").to_envelope();
    vec![
        seed("one", good(0)),
        seed("three", [good(0), good(1), good(2)].join("\n")),
        seed("mixed", [good(0), forged, "{}".into(), good(1)].join("\n")),
    ]
}

pub(super) fn standing(input: &[u8]) -> Option<()> {
    let entry = StandingEntry::decode(input)?;
    assert_eq!(entry.encode(), input);
    assert_eq!(Standing::decode(&entry.record).ok()?.encode(), entry.record);
    Some(())
}

pub(super) fn standing_seeds() -> Vec<Seed> {
    let mut registry = fixtures::genesis().registry().expect("a registry");
    let occasion = registry.occasion(1);
    let topics = Vec::from_iter(registry.all_topics());
    let entry = |place: usize| {
        let record = registry.standing_on(&topics[place], None, occasion).expect("a record").encode();
        StandingEntry { subject: StandingEntry::subject_of(&topics[place].encode()), index: 2, record }
            .encode()
    };
    vec![seed("start", entry(0)), seed("federation", entry(1)), seed("key", entry(topics.len() - 1))]
}

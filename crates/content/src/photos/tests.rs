//! Tests of the lists over a real store with more than one run.

use std::fs;

use jurat_crypto::{Digest, KeyName, NetworkId, SigningKey, Vkey};
use jurat_log::{Attestation, Entry, LeafIndex, Redaction, Tombstone, UnixMillis, redaction::Cause};
use jurat_store::{Batch, DataDir, LogEntry, LogStore, MemFs};

use super::{tags::EntryFilter, *};

const DESK: KeyBytes = KeyBytes([1; 32]);
const STRANGER: KeyBytes = KeyBytes([2; 32]);
const SIZE: u64 = LOOKUP_RUN + 10;

/// Returns a photo statement. The lists check no signature, since the log has done that.
fn photo(key: KeyBytes, number: u64) -> Vec<u8> {
    let annotations = format!(r#"{{"pdq":"{number:064x}","width":3,"height":2}}"#);
    let payload =
        format!(r#"{{"subject":[{{"digest":{{"sha256":"{number:064x}"}},"annotations":{annotations}}}]}}"#);
    [&[1, 1, 1, b'n', 1][..], &key.0, &[0; 64], &[1, b't'], payload.as_bytes()].concat()
}

fn finding(key: KeyBytes, number: u64) -> Vec<u8> {
    [photo(key, number).strip_suffix(b"}").unwrap(), br#","predicate":{"finding":"staged"}}"#].concat()
}

fn is_desks(index: u64) -> bool {
    index < PHOTO_PAGE_ROWS as u64 + 1 || index == SIZE - 1
}

fn log_of(size: u64, entry: impl Fn(u64) -> Vec<u8>) -> LogStore {
    let dir = DataDir::open(Arc::new(MemFs::new()), Path::new("/data"), NetworkId(Digest::of(b""))).unwrap();
    let (mut log, _) = LogStore::open(&dir).unwrap();
    let entries = (0..size).map(|index| LogEntry::new(entry(index)).unwrap()).collect();
    log.append(Batch { sequence: 1, time: UnixMillis(1), record: Arc::from(*b"record"), entries }).unwrap();
    log
}

/// Builds the lists. Returns them with the number of steps that this took.
fn built(log: &LogStore, data: &Path) -> (Arc<PhotoLists>, usize) {
    let lists = PhotoLists::new(log.reader(), data);
    assert!(!lists.catch_up().unwrap(), "a reader does not wait for a whole run");
    let mut steps = 0;
    while lists.has_news() {
        lists.step().unwrap();
        steps += 1;
    }
    (lists, steps)
}

fn indexes(lists: &PhotoLists, keys: &[KeyBytes], from: u64) -> Vec<u64> {
    lists
        .page(PhotoKind::Photo, &keys.iter().copied().collect(), from, |index| index != 7)
        .iter()
        .map(|row| row.index())
        .collect()
}

#[test]
fn the_lists_follow_from_the_log_whatever_their_files_say() {
    let data = tempfile::tempdir().unwrap();
    let log = log_of(SIZE, |index| match index {
        _ if is_desks(index) => photo(DESK, index),
        20_000 => photo(STRANGER, index),
        20_001 => finding(DESK, index),
        _ => index.to_be_bytes().into(),
    });
    let (lists, _) = built(&log, data.path());
    let first = indexes(&lists, &[DESK], 0);
    assert_eq!(first, (0..=PHOTO_PAGE_ROWS as u64).filter(|index| *index != 7).collect::<Vec<_>>());
    let rest = PHOTO_PAGE_ROWS as u64 + 1;
    assert_eq!(indexes(&lists, &[DESK], rest), [SIZE - 1]);
    assert_eq!(indexes(&lists, &[DESK, STRANGER], rest), [20_000, SIZE - 1]);
    let starts = [
        (9, PhotoKind::Photo.of(DESK)),
        (20_000, PhotoKind::Photo.of(STRANGER)),
        (20_001, PhotoKind::Finding.of(DESK)),
    ];
    assert_eq!(lists.lists_from(9), starts);

    let (restarted, steps) = built(&log, data.path());
    assert_eq!((indexes(&restarted, &[DESK], 0), steps), (first, 2));
    assert_eq!(restarted.lists_from(9), starts);
    assert_eq!(restarted.first_finding(), Some(20_001));

    let file = data.path().join("photos/0");
    let mut content = fs::read(&file).unwrap();
    content[100] ^= 1;
    fs::write(&file, &content).unwrap();
    assert!(Run::load(&lists.dir, 0, &log.reader()).is_none());

    // Released nodes have written files without the lists of findings. The second of these would even decode.
    let root = log.reader().root_at(jurat_log::TreeSize::new(LOOKUP_RUN).unwrap()).unwrap();
    for standings in [vec![], vec![vec![0_u8; 40]]] {
        let body = jurat_codec::encode(&(vec![(DESK.0, Vec::<u8>::new())], standings));
        let checksum = Digest::of(&[root.as_bytes().as_slice(), &body].concat());
        fs::write(&file, [checksum.as_bytes().as_slice(), &body].concat()).unwrap();
        assert_eq!(built(&log, data.path()).0.lists_from(9), starts);
        assert!(Run::load(&lists.dir, 0, &log.reader()).is_some());
    }

    let other = log_of(SIZE, |index| index.to_be_bytes().into());
    assert_eq!(built(&other, data.path()).0.count(), 0);
}

#[test]
fn a_placeholder_passes_the_filters_of_its_entry() {
    let key = SigningKey::from_seed(&[7; 32]);
    let attestation = Attestation::sign(&key, KeyName::new("desk").unwrap(), "text/plain", b"text".to_vec());
    let statement = Entry::Attestation(attestation.unwrap()).encode();
    let refused = [&[1, 0x81], &statement[2..]].concat();
    let filters = [
        EntryFilter::Key(KeyBytes(*key.verifying_key().as_bytes())),
        EntryFilter::Statements,
        EntryFilter::Governance,
    ];
    let index = LeafIndex::new(1).unwrap();
    for (entry, passed) in [
        (statement, [true, true, false]),
        (refused, [false, true, false]),
        (vec![1, 0x82, 0], [false, false, true]),
    ] {
        let cause = Cause::Erased { decision: index, proposal: Digest::of(b"proposal") };
        let placeholder = Redaction { tombstone: Tombstone::of(index, &entry).unwrap(), cause }.encode();
        assert_eq!(filters.map(|filter| EntryFilter::any_includes(&[filter], &entry)), passed);
        assert_eq!(filters.map(|filter| EntryFilter::any_includes(&[filter], &placeholder)), passed);
    }
}

#[test]
fn tags_lead_to_rare_entries_and_a_damaged_file_hides_none() {
    let data = tempfile::tempdir().unwrap();
    let log = log_of(SIZE, |index| match index {
        3 | LOOKUP_RUN => [&[1, 2][..], &index.to_be_bytes()].concat(),
        5 => photo(DESK, index),
        _ => index.to_be_bytes().into(),
    });
    let found =
        |lists: &PhotoLists, filter| lists.tags.candidates(&[filter], None, 0..SIZE).collect::<Vec<_>>();
    let (lists, _) = built(&log, data.path());
    assert_eq!(found(&lists, EntryFilter::Governance), [LOOKUP_RUN, 3]);
    assert_eq!(found(&lists, EntryFilter::Statements), [5]);
    assert_eq!(found(&built(&log, data.path()).0, EntryFilter::Key(DESK)), [5]);
    assert_eq!(lists.tags.candidates(&[EntryFilter::Governance], None, 4..LOOKUP_RUN).count(), 0);

    let file = data.path().join("photos/0.tags");
    let mut content = fs::read(&file).unwrap();
    content[40..].fill(0);
    fs::write(&file, content).unwrap();
    assert!(found(&lists, EntryFilter::Governance).contains(&3));
    assert_eq!(found(&built(&log, data.path()).0, EntryFilter::Governance), [LOOKUP_RUN, 3]);
}

#[test]
fn tags_lead_to_the_statement_that_a_withdrawal_names_even_after_an_upgrade() {
    let key = SigningKey::from_seed(&[1; 32]);
    let signed =
        |text: &str| Attestation::sign(&key, KeyName::new("desk").unwrap(), "type", text.into()).unwrap();
    let encoded = |text| Entry::Attestation(signed(text)).encode();
    let data = tempfile::tempdir().unwrap();
    let log = log_of(SIZE, |index| match index {
        5 => encoded("named"),
        6 => encoded("other"),
        _ => index.to_be_bytes().into(),
    });
    let wanted = [EntryFilter::Statement(jurat_log::withdrawal_subject(&signed("named")))];
    let found = || {
        let candidates: Vec<_> = built(&log, data.path()).0.tags.candidates(&wanted, None, 0..SIZE).collect();
        // Two ids have the same tag once in 65 536 times.
        assert!(candidates == [5] || candidates == [6, 5], "{} candidates", candidates.len());
    };
    found();
    assert!(EntryFilter::any_includes(&wanted, &encoded("named")));
    assert!(!EntryFilter::any_includes(&wanted, &encoded("other")));

    // Earlier releases store one tag for each entry, under a valid checksum.
    let body = vec![0; 8 + 2 * usize::try_from(LOOKUP_RUN).unwrap()];
    let sum = run::checksum(&body, 0, &log.reader()).unwrap();
    fs::write(data.path().join("photos/0.tags"), [sum.as_bytes().as_slice(), &body].concat()).unwrap();
    found();
}

#[test]
fn a_withdrawal_leads_to_its_statement_in_another_run_also_after_a_restart() {
    let key = SigningKey::from_seed(&[1; 32]);
    let signed = |subject: Digest, kind: &str| {
        let subject = serde_json::json!([{"digest": {"sha256": subject.to_string()}}]);
        let statement = serde_json::json!({
            "_type": "https://in-toto.io/Statement/v1", "subject": subject, "predicateType": kind,
            "predicate": {"about": jurat_log::WITHDRAWAL_TYPE},
        });
        let (name, payload) = (KeyName::new("desk").unwrap(), statement.to_string().into_bytes());
        Attestation::sign(&key, name, jurat_log::STATEMENT_PAYLOAD_TYPE, payload).unwrap()
    };
    let statement = |index: u64| signed(Digest::of(&index.to_be_bytes()), "urn:plain");
    let about = |index, kind| signed(jurat_log::withdrawal_subject(&statement(index)), kind);
    let encoded = |attestation| Entry::Attestation(attestation).encode();
    let data = tempfile::tempdir().unwrap();
    let log = log_of(SIZE, |index| match index {
        0..100 => encoded(statement(index)),
        100 => encoded(about(5, jurat_log::WITHDRAWAL_TYPE)),
        101 => encoded(about(6, "urn:remark")),
        LOOKUP_RUN => encoded(about(7, jurat_log::WITHDRAWAL_TYPE)),
        _ => index.to_be_bytes().into(),
    });

    for _ in 0..2 {
        let (lists, _) = built(&log, data.path());
        let withdrawn = lists.withdrawn();
        let found = |filter| lists.tags.candidates(&[filter], Some(&withdrawn), 0..SIZE).collect::<Vec<_>>();
        let candidates = found(EntryFilter::Statements);
        // Two ids have the same tag once in 65 536 times.
        assert!(candidates.contains(&5) && candidates.contains(&7) && candidates.len() < 6, "{candidates:?}");
        assert_eq!(found(EntryFilter::Governance), [0; 0]);
        let named: Vec<_> =
            (0..100).filter(|index| withdrawn.includes(&encoded(statement(*index)))).collect();
        assert_eq!(named, [5, 7]);
    }
}

#[test]
fn a_copy_under_another_name_gets_no_row() {
    let vkey: Vkey =
        "paper.example/desk+a8104e16+ATSCghaoXkJqRazMqO2GcagShzwBTUR2slArkK0y0TOy".parse().unwrap();
    let annotations = serde_json::json!({"pdq": "5a".repeat(32), "width": 3, "height": 2});
    let subject = serde_json::json!({"digest": {"sha256": "00".repeat(32)}, "annotations": annotations});
    let payload = serde_json::json!({"subject": [subject], "predicate": {"attestor": vkey.to_string()}});
    let has_row = |name: &str| {
        let head = [1, 1, u8::try_from(name.len()).unwrap()];
        let signed = [&[1][..], vkey.key().as_bytes(), &[0; 64], &[1, b't']].concat();
        row_of(0, &[&head[..], name.as_bytes(), &signed, payload.to_string().as_bytes()].concat()).is_some()
    };
    assert!(has_row("paper.example/desk") && !has_row("another"));
}

#[test]
fn strangers_push_no_admitted_signer_out_of_the_hints() {
    let key = |number: u64| KeyBytes(*Digest::of(&number.to_be_bytes()).as_bytes());
    let id = |name: &str| serde_json::from_value::<FederationId>(name.into()).unwrap();
    let last = MAX_SIGNERS as u64;
    let (data, log) = (tempfile::tempdir().unwrap(), log_of(last + 1, |index| photo(key(index), index)));
    let lists = PhotoLists::new(log.reader(), data.path());
    while lists.has_news() {
        lists.step().unwrap();
    }
    for index in 0..=last {
        let federation = id(if index == last { "fed:paper" } else { "fed:stranger" });
        let attestor = Attestor { federation, enrolled: Some(index), replaced_by: None };
        lists.write().attestors.insert(key(index), attestor);
    }
    lists.write().admitted.insert(id("fed:paper"));

    let signers = lists.signers().signers;
    assert_eq!((signers.len(), &signers[0].key), (MAX_SIGNERS, &key(last).to_string()));
}

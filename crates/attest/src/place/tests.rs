//! Tests of the places of receipts.

use jurat_crypto::{KeyName, SigningKey};
use jurat_log::{
    Checkpoint, Entry, InclusionProof, LeafIndex, Note, NoteText, STATEMENT_PAYLOAD_TYPE, Statement, Subject,
    TreeSize,
};

use super::{dead::are_forked, named::add_signatures, room::Trials, *};
use crate::batch::Prepared;

fn key(seed: u8) -> SigningKey {
    SigningKey::from_seed(&[seed; 32])
}

fn name(text: &str) -> KeyName {
    KeyName::new(text).unwrap()
}

/// Returns an attestor's attestation of a file with this content.
fn attestation(attestor: u8, content: &str, kind: &str) -> Attestation {
    let vkey = jurat_crypto::Vkey::new(
        name("ana"),
        jurat_crypto::SignatureType::Ed25519,
        key(attestor).verifying_key(),
    );
    let subject = Subject::file("file", &Digest::of(content.as_bytes()));
    let payload = Statement::compose(&[subject], kind, None, &vkey).unwrap();
    Attestation::sign(&key(attestor), name("ana"), STATEMENT_PAYLOAD_TYPE, payload).unwrap()
}

/// Returns the receipt of an entry that is alone in its log, signed by these keys; 10 is the log's own key.
fn receipt(attestation: &Attestation, origin: &str, signers: &[u8]) -> String {
    let leaf = Entry::Attestation(attestation.clone()).leaf_hash();
    let checkpoint = Checkpoint::new(Origin::new(origin).unwrap(), TreeSize::new(1).unwrap(), leaf);
    let text: NoteText = checkpoint.to_text();
    let signer = |seed: &u8| if *seed == 10 { name(origin) } else { name(&format!("signer-{seed}")) };
    let mut lines = signers.iter().map(|seed| text.sign(signer(seed), &key(*seed)));
    let mut note = Note::new(text.clone(), lines.next().unwrap());
    lines.for_each(|line| note.add(line).unwrap());
    Receipt::new(attestation, LeafIndex::default(), InclusionProof::default(), &note).to_string()
}

impl Place {
    fn put(
        &self,
        said: &Attestation,
        receipt: &str,
        draft: Option<TempPath>,
        anchor: Option<&Anchor>,
    ) -> Result<Kept, Failure> {
        self.keep(said, receipt, &origin_of(receipt).unwrap(), draft, anchor)
    }
}

fn is_writable(place: &Place, said: &Attestation) -> bool {
    let mut prepared = vec![Prepared::new("file".into(), place.clone(), said.clone())];
    retain_writable(&mut prepared, Sent::Nothing, |_| {});
    !prepared.is_empty()
}

fn names(dir: &Path) -> Vec<String> {
    let mut names: Vec<String> =
        fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
    names.sort();
    names
}

#[test]
fn the_name_of_a_missing_directory_is_no_place() {
    let dir = tempfile::tempdir().unwrap();
    for (name, is_free) in [("receipts", true), ("receipts/", false), ("receipts/..", false)] {
        assert_eq!(Trials::default().check_free(&dir.path().join(name)).is_ok(), is_free, "{name}");
    }
}

#[test]
fn attesting_again_without_a_policy_leaves_the_receipt_as_it_is() {
    let dir = tempfile::tempdir().unwrap();
    let place = Place::beside(&dir.path().join("file"));
    let said = attestation(1, "text", "t");
    let known = receipt(&said, "log", &[10, 11, 20]);
    place.put(&said, &known, None, None).unwrap();
    // A dishonest node signs in the names of others.
    for signers in [[10, 11, 12].as_slice(), &[10, 11, 20, 21]] {
        let kept = place.put(&said, &receipt(&said, "log", signers), None, None).unwrap();
        assert_eq!(fs::read_to_string(kept.path).unwrap(), known);
    }
    assert_eq!(names(dir.path()), ["file.jurat"]);
    assert_eq!(place.clone().with_statements_by(said.attestor()).said_before(&said), Some(said));
}

#[test]
fn with_a_policy_a_new_receipt_keeps_the_cosignatures_that_were_collected() {
    let dir = tempfile::tempdir().unwrap();
    let place = Place::beside(&dir.path().join("file"));
    let said = attestation(1, "text", "t");
    let log =
        jurat_crypto::Vkey::new(name("log"), jurat_crypto::SignatureType::Ed25519, key(10).verifying_key());
    let policy = Anchor::parse(format!("log {log}\nquorum none\n").as_bytes()).unwrap();
    for signers in [[10, 11, 20], [10, 11, 12]] {
        place.put(&said, &receipt(&said, "log", &signers), None, Some(&policy)).unwrap();
    }
    let text = fs::read_to_string(dir.path().join("file.jurat")).unwrap();
    let signers = text.lines().filter(|line| line.starts_with('\u{2014}')).count();
    assert_eq!((signers, text.contains("signer-20")), (4, true), "{text}");
}

#[test]
fn another_attestor_log_or_statement_has_a_receipt_of_its_own() {
    let dir = tempfile::tempdir().unwrap();
    let place = Place::beside(&dir.path().join("file"));
    let keep = |said: &Attestation, origin| {
        assert!(is_writable(&place, said));
        place.put(said, &receipt(said, origin, &[10]), None, None).unwrap().path
    };
    let (ana, bo) = (attestation(1, "text", "t"), attestation(2, "text", "t"));
    let (other, origin) = (attestation(1, "text", "u"), Origin::new("log").unwrap());
    let paths = [keep(&ana, "log"), keep(&bo, "log"), keep(&ana, "other"), keep(&other, "log")];
    let expected = [
        "file.jurat".to_owned(),
        format!("file.{}.jurat", bo.attestor().id()),
        format!("file.{}.jurat", ana.attestor().id()),
        format!("file.{}.jurat", id(&other, Some(&origin))),
    ];
    assert_eq!(paths, expected.clone().map(|name| dir.path().join(name)));
    // In a second run, each receipt keeps its place.
    assert_eq!([keep(&ana, "log"), keep(&bo, "log"), keep(&ana, "other")], paths[..3]);
    let mut sorted = expected.to_vec();
    sorted.sort();
    assert_eq!(names(dir.path()), sorted);
}

#[test]
fn writers_that_want_the_same_place_lose_no_receipt() {
    let earlier = receipt(&attestation(1, "earlier text", "t"), "log", &[10]);
    let said = ["t", "u", "v", "w"].map(|kind| attestation(1, "text", kind));
    let receipts = said.each_ref().map(|said| receipt(said, "log", &[10]));
    for there in [None, Some(""), Some(earlier.as_str())].repeat(30) {
        let dir = tempfile::tempdir().unwrap();
        let (place, start) = (Place::beside(&dir.path().join("file")), std::sync::Barrier::new(said.len()));
        if let Some(there) = there {
            fs::write(&place.first, there).unwrap();
        }
        std::thread::scope(|scope| {
            for (said, receipt) in said.iter().zip(&receipts) {
                scope.spawn(|| {
                    start.wait();
                    place.put(said, receipt, place.draft(receipt).unwrap(), None).unwrap()
                });
            }
        });
        let read = |name: &String| fs::read_to_string(dir.path().join(name)).unwrap();
        let kept: Vec<String> = names(dir.path()).iter().map(read).collect();
        assert!(receipts.iter().all(|receipt| kept.contains(receipt)), "{:?}", names(dir.path()));
        assert_eq!(kept.contains(&earlier), there == Some(&earlier));
    }
}

#[test]
fn signatures_are_added_only_to_the_receipt_that_they_were_asked_for() {
    let dir = tempfile::tempdir().unwrap();
    let (path, said) = (dir.path().join("file.jurat"), attestation(1, "text", "t"));
    fs::write(&path, receipt(&said, "log", &[10, 11])).unwrap();
    assert!(!add_signatures(&path, &receipt(&attestation(1, "old text", "t"), "log", &[10, 13])).unwrap());
    assert!(add_signatures(&path, &receipt(&said, "log", &[10, 12])).unwrap());
    assert_eq!(fs::read_to_string(path).unwrap(), receipt(&said, "log", &[10, 12, 11]));
}

#[test]
fn a_true_proof_without_the_attestation_is_no_receipt() {
    let said = attestation(1, "text", "t");
    let passes = |receipt| {
        let leaf_hash = Entry::Attestation(said.clone()).leaf_hash().to_string();
        let logged = jurat_client::LoggedReceipt {
            index: 0,
            leaf_hash,
            log_size: 1,
            batch_time: None,
            cosigners: vec![],
            receipt,
        };
        jurat_client::ReceiptChecker::new(None).check(&logged, &said).is_ok()
    };
    let whole = receipt(&said, "log", &[10]);
    assert!(!passes(whole.split_inclusive('\n').filter(|line| !line.starts_with("extra ")).collect()));
    assert!(passes(whole));
}

#[test]
fn the_receipt_of_earlier_content_is_kept_aside() {
    let dir = tempfile::tempdir().unwrap();
    let place = Place::beside(&dir.path().join("file"));
    let (before, now) = (attestation(1, "text", "t"), attestation(1, "new text", "t"));
    place.put(&before, &receipt(&before, "log", &[10]), None, None).unwrap();
    let kept = place.put(&now, &receipt(&now, "log", &[10]), None, None).unwrap();
    assert_eq!(fs::read_to_string(kept.path).unwrap(), receipt(&now, "log", &[10]));
    assert_eq!(fs::read_to_string(kept.earlier.unwrap()).unwrap(), receipt(&before, "log", &[10]));
    assert_eq!(place.clone().with_statements_by(before.attestor()).said_before(&before), None);
}

#[test]
fn the_receipt_of_earlier_content_is_never_put_into_a_device() {
    let dir = tempfile::tempdir().unwrap();
    let place = Place::beside(&dir.path().join("file"));
    let (before, now) = (attestation(1, "text", "t"), attestation(1, "new text", "t"));
    let path = place.put(&before, &receipt(&before, "log", &[10]), None, None).unwrap().path;
    let origin = origin_of(&receipt(&before, "log", &[10]));
    std::os::unix::fs::symlink("/dev/null", aside(&path, &before, origin.as_ref())).unwrap();
    let failure = place.put(&now, &receipt(&now, "log", &[10]), None, None).err().unwrap();
    assert!(failure.message().contains("it is not a file"), "{}", failure.message());
    assert_eq!(fs::read_to_string(path).unwrap(), receipt(&before, "log", &[10]));
}

#[test]
fn what_is_not_a_receipt_stays_and_a_named_place_must_be_free() {
    let dir = tempfile::tempdir().unwrap();
    let (file, said) = (dir.path().join("file"), attestation(1, "text", "t"));
    fs::write(dir.path().join("file.jurat"), "notes of mine").unwrap();
    let kept = Place::beside(&file).put(&said, &receipt(&said, "log", &[10]), None, None).unwrap();
    assert_eq!(kept.path, dir.path().join(format!("file.{}.jurat", said.attestor().id())));
    assert_eq!(fs::read_to_string(dir.path().join("file.jurat")).unwrap(), "notes of mine");
    assert!(!is_writable(&Place::named(&dir.path().join("file.jurat")), &said));
    assert!(is_writable(&Place::named(&dir.path().join("free")), &said));
    let long = dir.path().join("x".repeat(250));
    assert!(!is_writable(&Place::beside(&long), &said));
    assert!(!is_writable(&Place::beside(Path::new("/nowhere/file")), &said));
}

#[test]
fn a_receipt_that_appears_in_a_vacant_directory_stays() {
    let dir = tempfile::tempdir().unwrap();
    let beside = |name: &str| {
        let mut place = Place::beside(&dir.path().join(name));
        note_vacancies([&mut place].into_iter());
        place
    };
    let (place, said) = (beside("file"), [1, 2].map(|attestor| attestation(attestor, "text", "t")));
    assert!(place.is_vacant);
    let receipts = said.each_ref().map(|said| receipt(said, "log", &[10]));
    for (said, receipt) in said.iter().zip(&receipts).cycle().take(4) {
        let kept = place.put(said, receipt, place.draft(receipt).unwrap(), None).unwrap();
        assert_eq!(fs::read_to_string(kept.path).unwrap(), *receipt);
    }
    assert_eq!(names(dir.path()).len(), 2);
    assert!(!beside("other").is_vacant && !beside("missing/file").is_vacant);
}

#[test]
fn receipts_are_forked_if_the_entries_before_theirs_differ() {
    let said = attestation(1, "content", "https://example.org/kind");
    // The two histories differ in the entry at `odd`, which is beyond the tree for the unchanged one.
    let receipt_in = |size: u64, index: u64, odd: u64| {
        let mut tree = jurat_log::Tree::new();
        tree.extend((0..size).map(|at| Digest::of(format!("{at} {}", at == odd).as_bytes())));
        let text = Checkpoint::new(Origin::new("log").unwrap(), tree.size(), tree.root()).to_text();
        let note = Note::new(text.clone(), text.sign(name("log"), &key(10)));
        let index = LeafIndex::new(index).unwrap();
        Receipt::new(&said, index, InclusionProof::generate(&tree, index, tree.size()).unwrap(), &note)
            .to_string()
    };
    for index in 0..9 {
        let first = receipt_in(index + 1, index, u64::MAX);
        for size in index + 1..12 {
            assert!(!are_forked(&first, &receipt_in(size, index, u64::MAX)), "{index} of {size}");
            for odd in 0..index {
                assert!(are_forked(&first, &receipt_in(size, index, odd)), "{odd} before {index} of {size}");
            }
        }
    }
}

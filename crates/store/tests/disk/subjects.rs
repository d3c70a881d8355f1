//! Tests the subject map: proofs from every earlier size of the log, whichever part of it is on disk.

use std::{collections::BTreeMap, path::Path, sync::Arc};

use jurat_crypto::Digest;
use jurat_log::{LeafIndex, SearchTerm, SubjectEntries, SubjectRoot, UnixMillis};
use jurat_store::{Batch, LogEntry, LogError, LogReader, MemFs, Vfs as _, fsck};
use proptest::{collection::vec, prelude::*};

use crate::support::{data_dir, flush, flushed, index, open, size};

/// Returns the test subject with number `s`.
fn subject(s: u8) -> Digest {
    Digest::of(&[s])
}

/// Returns a batch with one entry for each list of subjects. `first` is the index of the first entry.
fn batch(sequence: u64, first: u64, subjects: &[Vec<u8>]) -> Batch {
    let entry = |(serial, subjects): (u64, &Vec<u8>)| {
        let mut terms: Vec<SearchTerm> = subjects.iter().map(|s| SearchTerm::Subject(subject(*s))).collect();
        terms.push(SearchTerm::Attestor(subject(0)));
        LogEntry::with_terms(Arc::from(serial.to_be_bytes()), terms.into()).unwrap()
    };
    let entries = (first..).zip(subjects).map(entry).collect();
    Batch { sequence, time: UnixMillis(sequence), record: Arc::from([]), entries }
}

/// Entries about each subject.
type Lists = BTreeMap<u8, Vec<LeafIndex>>;

fn is_list(proven: Option<SubjectEntries>, indices: Option<&Vec<LeafIndex>>) -> bool {
    match (proven, indices) {
        (None, None) => true,
        (Some(entries), Some(indices)) => entries.are(indices),
        _ => false,
    }
}

/// Checks the proof of every subject at each size, against the root that the log had at that size.
fn check(reader: &LogReader, history: &[(u64, SubjectRoot, Lists)]) {
    for (leaves, root, lists) in history {
        for s in 0..12 {
            let proof = reader.subject_proof(&subject(s), size(*leaves)).unwrap();
            assert!(is_list(proof.verify(root).unwrap(), lists.get(&s)), "subject {s} at {leaves}");
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    #[test]
    fn the_last_entry_about_a_subject_is_found(runs in vec((0..3_u8, 0..70_usize), 1..8)) {
        let subjects: Vec<_> = runs.iter().flat_map(|(s, length)| vec![vec![*s]; *length]).collect();
        let (mut store, _) = open(&MemFs::new()).unwrap();
        store.append(batch(1, 0, &subjects)).unwrap();
        for s in 0..4 {
            let last = subjects.iter().rposition(|about| about[0] == s).map(|last| index(last as u64));
            prop_assert_eq!(store.reader().find_last(SearchTerm::Subject(subject(s))).unwrap(), last);
        }
    }

    #[test]
    fn every_size_is_proven_from_memory_and_disk(
        batches in vec((vec(vec(0..10_u8, 0..3), 0..9), 0..4_u8), 1..14),
    ) {
        let fs = MemFs::new();
        let (mut store, _) = open(&fs).unwrap();
        let (mut lists, mut history) = (Lists::new(), vec![(0, SubjectRoot::EMPTY, Lists::new())]);
        for (sequence, (subjects, then)) in (1..).zip(&batches) {
            let first = store.reader().head().size.value();
            let head = store.append(batch(sequence, first, subjects)).unwrap();
            for (at, subjects) in (first..).zip(subjects) {
                for s in subjects {
                    let list = lists.entry(*s).or_default();
                    if list.last() != Some(&index(at)) {
                        list.push(index(at));
                    }
                }
            }
            prop_assert_eq!(head, store.reader().head());
            history.push((head.size.value(), head.subjects, lists.clone()));
            if *then > 0 {
                flush(&mut store, b"").unwrap();
            }
            if *then == 3 {
                drop(store);
                store = open(&fs).unwrap().0;
                prop_assert_eq!(store.reader().head(), head);
            }
            check(&store.reader(), &history);
        }
        flush(&mut store, b"").unwrap();
        drop(store);
        // The same entries in different batches give the same map in the end.
        let subjects: Vec<Vec<u8>> = batches.into_iter().flat_map(|(subjects, _)| subjects).collect();
        let mut whole = open(&MemFs::new()).unwrap().0;
        let head = whole.append(batch(1, 0, &subjects)).unwrap();
        prop_assert_eq!(head.subjects, history.last().unwrap().1);
    }
}

#[test]
fn a_proof_within_a_batch_is_refused() {
    let (mut store, _) = open(&MemFs::new()).unwrap();
    store.append(batch(1, 0, &[vec![1], vec![2]])).unwrap();
    store.append(batch(2, 2, &[vec![1]])).unwrap();
    let reader = store.reader();
    assert!(matches!(reader.subject_proof(&subject(1), size(1)), Err(LogError::NoSubjectMap { .. })));
    assert!(matches!(reader.subject_proof(&subject(1), size(4)), Err(LogError::NoSuchSize { .. })));
    assert!(reader.subject_proof(&subject(1), size(2)).is_ok());
}

/// Damage to the search tables gives errors instead of wrong answers, fsck reports it, and the next start repairs it.
#[test]
fn damaged_tables_are_noticed_and_rebuilt() {
    let (sound, model) = flushed();
    let tables = Path::new("/data/index");
    let file = tables.join(&sound.list(tables).unwrap()[0]);
    let bytes = sound.read(&file, u64::MAX).unwrap();
    let key = Digest::of_parts(&[&[0x13], subject(0).as_bytes()]);
    let place = bytes.windows(32).position(|bytes| bytes == key.as_bytes()).unwrap() as u64;

    let while_open = |fs: &MemFs| {
        let reader = open(fs).unwrap().0.reader();
        assert!(fs.damage(&file, place + 20, b"changed"));
        let refused = reader.find(SearchTerm::Subject(subject(0)), index(0), 9).unwrap_err().to_string();
        assert!(refused.contains("start the node again"), "{refused}");
    };
    let damages: [&dyn Fn(&MemFs); 5] = [
        &while_open,
        &|fs| fs.remove_file(&file).unwrap(),
        &|fs| fs.open(&file).unwrap().set_len(0).unwrap(),
        &|fs| fs.open(&file).unwrap().set_len(2048).unwrap(),
        &|fs| assert!(fs.damage(&file, 1024, &bytes[..1024])),
    ];
    for damage in damages {
        let fs = sound.after_kill();
        damage(&fs);
        let findings = || fsck(&data_dir(fs.clone(), Path::new("/data")).unwrap()).unwrap().findings;
        assert!(matches!(&findings()[..], [only] if only.path == file));
        model.check(&open(&fs).unwrap().0.reader()).unwrap();
        assert_eq!(findings(), []);
    }

    // Nothing is rebuilt from a damaged entry.
    sound.remove_file(&file).unwrap();
    assert!(sound.damage(Path::new("/data/log/tile/entries/000"), 2, b"X"));
    assert!(open(&sound).unwrap_err().to_string().contains("entry 0 doesn't have the hash"));
}

/// If the store received terms that differ from those of the entries, its subject map differs too, and fsck
/// reports it.
#[test]
fn fsck_compares_the_map_with_the_entries() {
    let fs = MemFs::new();
    let (mut store, _) = open(&fs).unwrap();
    store.append(batch(1, 0, &[vec![1]])).unwrap();
    flush(&mut store, b"").unwrap();
    drop(store);
    let findings = fsck(&data_dir(fs, Path::new("/data")).unwrap()).unwrap().findings;
    let findings: Vec<String> = findings.iter().map(ToString::to_string).collect();
    assert!(findings[0].contains("the subject map after 1 entries has the root"), "{findings:?}");
}

#[test]
fn entries_are_found_before_and_after_their_rows_are_merged() {
    let fs = MemFs::new();
    let (mut store, _) = open(&fs).unwrap();
    let about = |i: u64| Digest::of(&(i % 1500).to_be_bytes());
    let entry = |i: u64| {
        LogEntry::with_terms(Arc::from(i.to_be_bytes()), [SearchTerm::Subject(about(i))].into()).unwrap()
    };
    for round in 0..20 {
        let (first, end) = (100 * round, 100 * round + 100);
        let head = store
            .append(Batch { entries: (first..end).map(entry).collect(), ..batch(round, 0, &[]) })
            .unwrap();
        // A plan that is dropped is written later.
        drop(store.plan_flush(&b""[..], None).unwrap());
        flush(&mut store, b"").unwrap();
        if round % 3 == 2 {
            drop(store);
            store = open(&fs).unwrap().0;
        }
        let reader = store.reader();
        for i in 0..end + 100 {
            assert_eq!(reader.index_of(&entry(i).name()).unwrap(), (i < end).then(|| index(i)));
        }
        for i in (0..1500).step_by(23) {
            let expected: Vec<_> = (i..end).step_by(1500).map(index).collect();
            assert_eq!(reader.find(SearchTerm::Subject(about(i)), index(0), 9).unwrap(), expected);
            let proven = reader.subject_proof(&about(i), head.size).unwrap().verify(&head.subjects).unwrap();
            assert!(is_list(proven, Some(&expected).filter(|list| !list.is_empty())));
        }
    }
}

/// An old size is costly if many regions have changed since, or one subject with many entries.
#[test]
fn a_proof_with_limited_work_is_right_or_missing() {
    for subjects in [(0..=255).map(|s| vec![s]).collect::<Vec<_>>(), vec![vec![7]; 256]] {
        let (mut store, _) = open(&MemFs::new()).unwrap();
        let old = store.append(batch(1, 0, &subjects)).unwrap();
        flush(&mut store, b"").unwrap();
        let latest = store.append(batch(2, 256, &subjects)).unwrap();
        let reader = store.reader();
        let within = |size, rows| reader.subject_proof_within(&subject(1), size, rows, &|| true).unwrap();

        assert_eq!(reader.subject_root_at(old.size).unwrap(), old.subjects);
        assert!(within(latest.size, 150).is_some());
        assert!(within(old.size, 150).is_none());
        let first = (0..5000).step_by(7).find_map(|rows| within(old.size, rows)).unwrap();
        assert!(first.verify(&old.subjects).is_ok());
    }
}

#[test]
fn proofs_at_a_prepared_size_stay_cheap_while_the_log_grows() {
    let subjects: Vec<_> = (0..=255).map(|s| vec![s]).collect();
    let (mut store, _) = open(&MemFs::new()).unwrap();
    let reader = store.reader();
    let early = store.append(batch(1, 0, &subjects)).unwrap();
    assert!(reader.prepare_subject_proofs(early.size, 1, &|| true).unwrap());
    let late = store.append(batch(2, 256, &subjects)).unwrap();
    for sequence in 3..7 {
        store.append(batch(sequence, 256 * (sequence - 1), &subjects)).unwrap();
    }
    let cheaply = |s, size| reader.subject_proof_within(&subject(s), size, 500, &|| true).unwrap();

    assert!(!reader.prepare_subject_proofs(late.size, 500, &|| true).unwrap());
    assert!(cheaply(1, late.size).is_none());
    assert!(!reader.prepare_subject_proofs(late.size, u64::MAX, &|| false).unwrap());
    assert!(reader.subject_proof_within(&subject(1), late.size, u64::MAX, &|| false).unwrap().is_none());
    assert_eq!(reader.first_damage(), None);
    assert!(reader.prepare_subject_proofs(late.size, u64::MAX, &|| true).unwrap());
    for (head, count) in [(early, 1), (late, 2)] {
        for s in 0..=255 {
            assert_eq!(cheaply(s, head.size).unwrap().verify(&head.subjects).unwrap().unwrap().count, count);
        }
    }
}

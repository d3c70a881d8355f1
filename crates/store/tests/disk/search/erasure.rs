//! Erased entries leave the disk, and change neither roots nor searches.

use std::path::Path;

use jurat_crypto::Digest;
use jurat_log::{Erasure, SearchTerm, Tombstone, UnixMillis, leaf_hash, refused_form, submitted_form};
use jurat_store::{Batch, Fault, LogEntry, LogStore, MemFs, Vfs as _, fsck, scrub};
use proptest::{collection::vec, prelude::*};

use super::{entry, subject};
use crate::support::{ROOT, data_dir, flush, index, note, open, outcomes, size};

const MARKER: &[u8] = b"file 4711";

fn decision(at: u64, entry: &[u8]) -> Erasure {
    Erasure { proposal: Digest::of(b"proposal"), tombstone: Tombstone::of(index(at), entry).unwrap() }
}

fn append(store: &mut LogStore, items: impl IntoIterator<Item = Vec<u8>>) {
    let sequence = store.reader().head().sequence.map_or(1, |last| last + 1);
    let entries = items.into_iter().map(|item| LogEntry::stored(item).unwrap()).collect();
    store.append(Batch { sequence, time: UnixMillis(0), record: [].into(), entries }).unwrap();
}

fn obeying(fs: &MemFs) -> LogStore {
    let (mut store, _) = open(fs).unwrap();
    store.obey_erasures().unwrap();
    store
}

fn has_marker(fs: &MemFs, path: &Path) -> bool {
    match fs.read(path, u64::MAX) {
        Ok(bytes) => String::from_utf8_lossy(&bytes).contains(str::from_utf8(MARKER).unwrap()),
        Err(_) => fs.list(path).unwrap().iter().any(|name| has_marker(fs, &path.join(name))),
    }
}

fn assert_sound(fs: &MemFs) {
    let dir = data_dir(fs.clone(), Path::new(ROOT)).unwrap();
    assert_eq!([fsck(&dir).unwrap().findings, scrub(&dir).unwrap().findings], [[], []]);
}

/// Returns a log whose first entry is in two partial bundles, and whose second is the uncertified decision.
fn decided() -> MemFs {
    let fs = MemFs::new();
    let mut store = obeying(&fs);
    let marked = entry(4711, 1, &[1]);
    for item in [marked.clone(), decision(0, &marked).encode()] {
        append(&mut store, [item]);
        flush(&mut store, b"").unwrap();
    }
    fs
}

#[test]
fn an_erasure_waits_for_its_certificate_and_survives_a_fault_at_any_step() {
    let before = decided();
    assert!(has_marker(&before, Path::new(ROOT)));
    for failing in 0.. {
        let fs = before.after_kill();
        let mut store = obeying(&fs);
        store.reader().put_checkpoint(size(2), &note(2)).unwrap();
        let mut steps = 0..;
        fs.set_faults(move |_| (steps.next() >= Some(failing)).then_some(Fault::PowerCut));
        let is_done = flush(&mut store, b"").is_ok();

        let (what, fs) = outcomes(&fs, failing).into_iter().cycle().nth(failing.try_into().unwrap()).unwrap();
        let is_certified = obeying(&fs).reader().latest_checkpoint().unwrap().is_some();
        assert_eq!(has_marker(&fs, &Path::new(ROOT).join("log")), !is_certified, "{what} at step {failing}");
        assert_sound(&fs);
        if is_done {
            return assert!(!has_marker(&fs, Path::new(ROOT)));
        }
    }
}

#[test]
fn later_flushes_do_not_write_an_erased_entry_again() {
    let fs = decided();
    let mut store = obeying(&fs);
    store.reader().put_checkpoint(size(2), &note(2)).unwrap();
    let plan = store.plan_flush([], None).unwrap().unwrap();
    append(&mut store, (0..300_u16).map(|number| number.to_be_bytes().into()));
    plan.write().unwrap();
    flush(&mut store, b"").unwrap();
    drop(store);
    assert!(!has_marker(&fs, Path::new(ROOT)));
    assert_sound(&fs);

    // This byte is a part of the signer's key in the placeholder.
    assert!(fs.damage(Path::new("/data/log/tile/entries/000"), 90, b"x"));
    assert_eq!(scrub(&data_dir(fs, Path::new(ROOT)).unwrap()).unwrap().findings.len(), 1);
}

#[test]
fn no_damage_to_a_placeholder_makes_a_rebuild_forget_its_entry() {
    let (before, marked) = (decided(), entry(4711, 1, &[1]));
    let mut store = obeying(&before);
    store.reader().put_checkpoint(size(2), &note(2)).unwrap();
    flush(&mut store, b"").unwrap();
    drop(store);
    for name in before.list(Path::new("/data/index")).unwrap() {
        before.remove_file(&Path::new("/data/index").join(name)).unwrap();
    }

    let placeholder = decision(0, &marked).logged_at(index(1)).encode();
    let mut healed = 0;
    for (offset, byte) in (2..).zip(&placeholder).step_by(5) {
        let fs = before.after_kill();
        assert!(fs.damage(Path::new("/data/log/tile/entries/000.p/2"), offset, &[!byte]));
        match open(&fs) {
            Ok((mut store, _)) => {
                store.obey_erasures().unwrap();
                assert_eq!(store.reader().index_of(&leaf_hash(&marked)).unwrap(), Some(index(0)), "{offset}");
                assert_eq!(*store.reader().entry(index(0)).unwrap(), placeholder);
                healed += 1;
            }
            Err(error) => assert!(error.to_string().contains("entries/000.p/2"), "{error}"),
        }
    }
    assert!(healed > 30, "{healed}");
}

#[test]
fn entries_are_found_after_erasures_have_moved_them_within_the_same_length() {
    let fs = MemFs::new();
    let mut store = obeying(&fs);
    let length = decision(0, b"").logged_at(index(0)).encode().len();
    let items: Vec<_> = (0..=255).map(|place| vec![place; length - 1 + usize::from(place % 3)]).collect();
    append(&mut store, items.clone());
    flush(&mut store, b"").unwrap();
    let reader = store.reader();
    assert_eq!(*reader.entry(index(1)).unwrap(), items[1]);

    append(&mut store, [decision(0, &items[0]).encode(), decision(2, &items[2]).encode()]);
    reader.put_checkpoint(size(258), &note(258)).unwrap();
    flush(&mut store, b"").unwrap();
    assert_eq!(*reader.entry(index(1)).unwrap(), items[1]);
    assert_eq!((reader.erased_count(), reader.first_damage()), (2, None));
}

#[test]
fn a_foreign_entry_may_look_like_a_placeholder() {
    let fs = MemFs::new();
    let (mut store, _) = open(&fs).unwrap();
    let entries = vec![LogEntry::new(decision(0, &entry(1, 1, &[1])).logged_at(index(9)).encode()).unwrap()];
    store.append(Batch { sequence: 1, time: UnixMillis(0), record: [].into(), entries }).unwrap();
    flush(&mut store, b"").unwrap();
    drop(store);
    assert_sound(&fs);

    assert!(fs.damage(Path::new("/data/log/tile/0/000.p/1"), 0, b"damage"));
    let findings = scrub(&data_dir(fs, Path::new(ROOT)).unwrap()).unwrap().findings;
    assert!(findings.len() == 1 && !format!("{findings:?}").contains("nothing below"), "{findings:?}");
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(16))]

    #[test]
    fn placeholders_make_the_same_log_as_their_entries(
        plan in vec((0..3_u8, vec(0..4_u8, 1..4), any::<bool>(), any::<bool>()), 1..9),
    ) {
        let [mut whole, mut erased] = [(); 2].map(|()| obeying(&MemFs::new()));
        for (at, (who, subjects, is_refused, is_erased)) in (0..).zip(plan) {
            let accepted = entry(at, who, &subjects);
            let logged = if is_refused { refused_form(accepted.clone()) } else { accepted.clone() };
            let placeholder = decision(at, &logged).logged_at(index(99)).encode();
            prop_assert!(!placeholder.array_windows().any(|bytes| bytes == subject(subjects[0]).as_bytes()));
            append(&mut whole, [logged.clone()]);
            append(&mut erased, [if is_erased { placeholder } else { logged.clone() }]);
            flush(&mut erased, b"").unwrap();

            prop_assert_eq!(erased.reader().head(), whole.reader().head());
            prop_assert_eq!(erased.reader().index_of(&leaf_hash(&submitted_form(&logged))).unwrap(), Some(index(at)));
            for term in SearchTerm::of_entry(&accepted) {
                let [found, expected] = [&erased, &whole].map(|store| store.reader().find(term, index(0), 99).unwrap());
                prop_assert_eq!(found, expected);
            }
        }
    }
}

//! The observable behaviour of the log store on a working disk.

use std::{path::Path, sync::Arc};

use jurat_log::{Fetch, TileCoord, TileKind, UnixMillis};
use jurat_store::{
    Batch, DataDirError, DiskError, Fault, Journal, JournalError, LogEntry, LogError, LogHead, LogStore,
    MemFs, StdFs, Vfs as _, fsck, repair, scrub,
};

use crate::support::{
    Model, batch, bundle, data_dir, entry, flush, flushed, index, note, open, outcomes, record, size,
};

/// Sizes of batches that cross the boundaries of bundles and tiles, including empty ones.
const COUNTS: [u64; 12] = [0, 1, 254, 1, 1, 0, 300, 700, 255, 0, 513, 13];

#[test]
fn the_log_reads_the_same_in_memory_on_disk_and_after_reopening() {
    let fs = MemFs::new();
    let (mut store, state) = open(&fs).unwrap();
    assert!(state.is_empty());
    assert_eq!(store.reader().head(), LogHead::EMPTY);
    let mut model = Model::default();
    for (n, count) in COUNTS.into_iter().enumerate() {
        let head = store.append(model.next_batch(count)).unwrap();
        model.append(count);
        assert_eq!(head, model.head());
        model.check(&store.reader()).unwrap();
        if n % 3 == 1 {
            assert_eq!(flush(&mut store, format!("state {n}").as_bytes()).unwrap(), Some(head));
            assert_eq!(store.reader().flushed(), head);
            model.check(&store.reader()).unwrap();
        }
        if n % 5 == 4 {
            let flushed = store.reader().flushed();
            drop(store);
            let state;
            (store, state) = open(&fs).unwrap();
            assert_eq!(*state, *format!("state {}", n - (n + 2) % 3).into_bytes());
            assert_eq!(store.reader().head(), flushed);
            // Like a node with its journal, append everything again that was not flushed.
            let mut replayed = model.back_to(usize::try_from(flushed.sequence.unwrap()).unwrap());
            while replayed.sequences.len() < model.sequences.len() {
                let count = model.sequences[replayed.sequences.len()].1;
                store.append(replayed.next_batch(count)).unwrap();
                replayed.append(count);
            }
            model.check(&store.reader()).unwrap();
        }
    }
    flush(&mut store, b"").unwrap();
    drop(store);
    let report = fsck(&data_dir(fs, Path::new("/data")).unwrap()).unwrap();
    assert_eq!((report.head, report.findings.as_slice()), (model.head(), &[][..]));
}

#[test]
fn a_web_server_finds_all_that_a_client_of_the_checkpoint_asks_for() {
    let fs = MemFs::new();
    let (mut store, _) = open(&fs).unwrap();
    let mut model = Model::default();
    let read = |coord: TileCoord| fs.read(&Path::new("/data/log").join(coord.path()), 1 << 20);
    for (n, count) in COUNTS.into_iter().enumerate() {
        store.append(model.next_batch(count)).unwrap();
        model.append(count);
        // Checkpoints are certified some time after their batch, and not always before the flush.
        let certified = model.sequences[n.saturating_sub(n % 3)].0;
        store.reader().put_checkpoint(size(certified), &note(certified)).unwrap();
        if n % 2 == 0 {
            flush(&mut store, b"").unwrap();
            let published = fs.read(Path::new("/data/log/checkpoint"), 1 << 20).unwrap();
            let published: u64 =
                str::from_utf8(&published).unwrap().strip_prefix("checkpoint of ").unwrap().parse().unwrap();
            assert!(published <= model.size());
            // A partial tile may be deleted once the full one exists; clients then request that one.
            for coord in TileCoord::tree_tiles(size(published)) {
                let served = read(coord).or_else(|_| read(coord.full())).unwrap();
                assert!(served.starts_with(&model.tile(coord).to_bytes()));
            }
            for coord in TileCoord::entry_tiles(size(published)) {
                let served = read(coord).or_else(|_| read(coord.full())).unwrap();
                assert!(served.starts_with(&bundle(coord)));
            }
        }
    }
    // The partial versions of full tiles are deleted, and the staging directory is empty.
    for kind in ["tile/0", "tile/entries"] {
        let names = fs.list(&Path::new("/data/log").join(kind)).unwrap();
        let expected: Vec<String> =
            (0..8).map(|i| format!("{i:03}{}", if i == 7 { ".p" } else { "" })).collect();
        assert_eq!(names, expected);
    }
    assert!(fs.list(Path::new("/data/staging")).unwrap().is_empty());
}

#[test]
fn appending_and_reading_go_on_while_a_flush_is_written() {
    let fs = MemFs::new();
    let (mut store, _) = open(&fs).unwrap();
    let mut model = Model::default();
    let append = |store: &mut LogStore, model: &mut Model, count| {
        store.append(model.next_batch(count)).unwrap();
        model.append(count);
    };
    append(&mut store, &mut model, 600);
    let plan = store.plan_flush(*b"600", None).unwrap().unwrap();
    let planned = model.head();
    append(&mut store, &mut model, 300);
    assert!(store.plan_flush(*b"900", None).unwrap().is_none(), "one at a time");
    model.check(&store.reader()).unwrap();
    // If the plan is dropped, the next one is the same.
    drop(plan);
    model.check(&store.reader()).unwrap();
    let plan = store.plan_flush(*b"900", None).unwrap().unwrap();
    assert_eq!(plan.head(), planned);
    let reader = store.reader();
    std::thread::scope(|threads| {
        threads.spawn(move || plan.write().unwrap());
        while reader.flushed() != planned {
            append(&mut store, &mut model, 10);
            model.check(&reader).unwrap();
        }
    });
    model.check(&reader).unwrap();
    drop((store, reader));
    let (store, state) = open(&fs).unwrap();
    assert_eq!(*state, *b"600");
    model.back_to(1).check(&store.reader()).unwrap();
}

#[test]
fn entries_come_in_bounded_portions() {
    let fs = MemFs::new();
    let (mut store, _) = open(&fs).unwrap();
    store.append(batch(1, 0, 5000)).unwrap();
    flush(&mut store, b"").unwrap();
    store.append(batch(2, 5000, 100)).unwrap();
    let reader = store.reader();
    let all = reader.entries(0..u64::MAX).unwrap();
    assert_eq!(all.len(), jurat_store::MAX_ENTRIES_READ);
    let rest = reader.entries(4096..10_000).unwrap();
    assert_eq!(rest.len(), 1004);
    for (i, found) in (0..).zip(all.iter().chain(&rest)) {
        assert_eq!(**found, entry(i));
    }
    assert!(reader.entries(5100..5200).unwrap().is_empty());
    assert!(reader.entries(7..7).unwrap().is_empty());
    assert_eq!(reader.entries(250..260).unwrap().len(), 10);

    let long = |i: u32| LogEntry::new([i.to_be_bytes().to_vec(), vec![0; 65_531]].concat()).unwrap();
    let entries = (0..600).map(long).collect();
    store.append(Batch { sequence: 3, time: UnixMillis(3), record: record(3), entries }).unwrap();
    flush(&mut store, b"").unwrap();
    let portion = reader.entries(5100..5700).unwrap();
    assert_eq!(portion.len(), jurat_store::MAX_ENTRY_BYTES_READ / 65_535);
}

#[test]
fn what_the_log_does_not_have_is_refused() {
    let fs = MemFs::new();
    let (mut store, _) = open(&fs).unwrap();
    store.append(batch(7, 0, 300)).unwrap();
    let reader = store.reader();
    assert!(matches!(store.append(batch(7, 300, 1)), Err(LogError::Sequence { last: 7, got: 7 })));
    assert!(matches!(store.append(batch(9, 300, 1)), Err(LogError::Sequence { last: 7, got: 9 })));
    assert!(matches!(reader.entry(index(300)), Err(LogError::NoSuchLeaf { .. })));
    assert!(matches!(reader.leaf_hash(index(300)), Err(LogError::NoSuchLeaf { .. })));
    assert!(matches!(reader.root_at(size(301)), Err(LogError::NoSuchSize { .. })));
    assert!(matches!(reader.inclusion_proof(index(3), size(301)), Err(LogError::NoSuchSize { .. })));
    assert!(matches!(reader.inclusion_proof(index(3), size(3)), Err(LogError::NoSuchProof(_))));
    assert!(matches!(reader.consistency_proof(size(0), size(3)), Err(LogError::NoSuchProof(_))));
    assert!(matches!(reader.consistency_proof(size(4), size(3)), Err(LogError::NoSuchProof(_))));
    assert!(matches!(reader.put_checkpoint(size(301), "early"), Err(LogError::NoSuchSize { .. })));
    assert!(matches!(
        reader.put_checkpoint(size(3), &"x".repeat(jurat_store::MAX_CHECKPOINT_BYTES + 1)),
        Err(LogError::TooLong { .. })
    ));
    for path in ["tile/0/001.p/45", "tile/0/002", "tile/1/000.p/2", "tile/63/000", "tile/entries/000"] {
        assert!(matches!(reader.tile(path.parse().unwrap()), Err(LogError::NoSuchTile { .. })), "{path}");
    }
    for path in ["tile/entries/001.p/45", "tile/entries/002", "tile/0/000"] {
        assert!(matches!(reader.bundle(path.parse().unwrap()), Err(LogError::NoSuchTile { .. })), "{path}");
    }
    assert!(LogEntry::new(vec![0; 65_536]).is_err());
    assert_eq!(reader.head().size, size(300));
}

#[test]
fn a_batch_above_the_limit_is_flushed_and_read_after_reopening() {
    let fs = MemFs::new();
    let (mut store, _) = open(&fs).unwrap();
    let mut model = Model::default();
    store.limit_unflushed(1_000);
    assert!(matches!(store.append(model.next_batch(700)), Err(LogError::NotFlushed)));

    store.limit_unflushed(usize::MAX);
    store.append(model.next_batch(700)).unwrap();
    model.append(700);
    assert_eq!(flush(&mut store, b"").unwrap(), Some(model.head()));
    drop(store);
    let (store, _) = open(&fs).unwrap();
    model.check(&store.reader()).unwrap();
}

#[test]
fn appending_ends_when_nothing_is_flushed() {
    let (mut store, _) = open(&MemFs::new()).unwrap();
    // Fills the limit for unflushed data exactly.
    let record: Arc<[u8]> = vec![0; jurat_store::MAX_UNFLUSHED_BYTES / 64].into();
    let batch = |sequence| Batch {
        sequence,
        time: UnixMillis(sequence),
        record: Arc::clone(&record),
        entries: Vec::new(),
    };
    let fit = jurat_store::MAX_UNFLUSHED_BYTES / record.len();
    for sequence in 1..=fit as u64 {
        store.append(batch(sequence)).unwrap();
    }
    let head = store.reader().head();
    assert!(matches!(store.append(batch(fit as u64 + 1)), Err(LogError::NotFlushed)));
    assert!(matches!(store.reader().put_checkpoint(size(0), "note"), Err(LogError::NotFlushed)));
    assert_eq!(store.reader().head(), head);

    store.limit_unflushed(usize::MAX);
    store.append(batch(fit as u64 + 1)).unwrap();
    store.reader().put_checkpoint(size(0), "note").unwrap();
    assert!(store.reader().unflushed_bytes() > jurat_store::MAX_UNFLUSHED_BYTES);

    let long = Arc::from(vec![0; jurat_store::MAX_SEQUENCE_RECORD_BYTES + 1]);
    let batch = Batch { sequence: 1, time: UnixMillis(1), record: long, entries: Vec::new() };
    assert!(matches!(store.append(batch), Err(LogError::TooLong { .. })));
}

#[test]
fn a_data_directory_has_one_log_and_one_journal() {
    let fs = MemFs::new();
    let dir = data_dir(fs.clone(), Path::new("/data")).unwrap();
    let (store, _) = LogStore::open(&dir).unwrap();
    let journal = Journal::open(&dir).unwrap().journal;
    assert!(matches!(LogStore::open(&dir), Err(LogError::InUse)));
    assert!(matches!(fsck(&dir), Err(LogError::InUse)));
    assert!(matches!(Journal::open(&dir), Err(JournalError::InUse)));
    let reader = store.reader();
    drop((store, journal, dir));
    // Readers need the index, so the directory stays locked.
    assert!(matches!(open(&fs).unwrap_err().downcast_ref(), Some(DataDirError::InUse { .. })));
    drop(reader);
    open(&fs).unwrap();
}

#[test]
fn a_newer_checkpoint_of_one_size_takes_the_place_of_the_older() {
    let fs = MemFs::new();
    let (mut store, _) = open(&fs).unwrap();
    let reader = store.reader();
    store.append(batch(1, 0, 9)).unwrap();
    let latest = || reader.latest_checkpoint().unwrap().unwrap();
    let expected = |note: &str| (size(9), Arc::from(note));
    reader.put_checkpoint(size(9), "three signatures").unwrap();
    let plan = store.plan_flush(*b"", None).unwrap().unwrap();
    reader.put_checkpoint(size(9), "four signatures").unwrap();
    assert_eq!(latest(), expected("four signatures"));
    plan.write().unwrap();
    assert_eq!(latest(), expected("four signatures"));
    assert_eq!(reader.checkpoint_covering(index(8)).unwrap(), Some(expected("four signatures")));
    flush(&mut store, b"").unwrap();
    assert_eq!(latest(), expected("four signatures"));
    assert_eq!(fs.read(Path::new("/data/log/checkpoint"), 100).unwrap(), b"four signatures");
    assert_eq!(flush(&mut store, b"").unwrap(), None, "nothing new");
}

#[test]
fn a_missing_file_is_named_when_the_log_is_opened() {
    let (fs, _) = flushed();
    for path in [
        "log/tile/0/000",
        "log/tile/0/001",
        "log/tile/0/002.p/188",
        "log/tile/1/000.p/2",
        "log/tile/entries/001",
        "log/tile/entries/002.p/188",
        "index.redb",
    ] {
        let fs = fs.after_kill();
        let path = Path::new("/data").join(path);
        fs.remove_file(&path).unwrap();
        for _ in 0..2 {
            let error = open(&fs).unwrap_err().to_string();
            // Other members have the same tiles, but not this node's index.
            let told = if path.ends_with("index.redb") {
                format!("the index {path:?} is missing: ")
            } else {
                format!("{path:?} is missing: take the file from another member")
            };
            assert!(error.starts_with(&told), "{error}");
        }
    }
}

#[test]
fn a_file_of_the_wrong_length_is_named_when_the_log_is_opened() {
    let (fs, _) = flushed();
    for (path, cut) in [
        ("log/tile/0/000", 8191),
        ("log/tile/0/001", 32),
        ("log/tile/0/002.p/188", 33),
        ("log/tile/1/000.p/2", 0),
        ("log/tile/entries/001", 511),
        ("log/tile/entries/002.p/188", 1000),
    ] {
        let fs = fs.after_kill();
        let path = Path::new("/data").join(path);
        fs.open(&path).unwrap().set_len(cut).unwrap();
        let error = open(&fs).unwrap_err().to_string();
        assert!(error.starts_with(&format!("{path:?} is damaged, ")), "{error}");
        assert_eq!(fs.file_len(&path).unwrap(), Some(cut));
    }
}

#[test]
fn damage_at_the_right_edge_is_noticed_when_the_log_is_opened() {
    let (fs, _) = flushed();
    for path in ["log/tile/0/002.p/188", "log/tile/1/000.p/2", "log/tile/entries/002.p/188"] {
        let fs = fs.after_kill();
        assert!(fs.damage(&Path::new("/data").join(path), 40, b"damaged"));
        let error = open(&fs).unwrap_err().to_string();
        assert!(
            error.starts_with("\"/data/log/tile/entries/002.p/188\" is damaged")
                || error.starts_with("the tiles under \"/data/log\" make the root"),
            "{error}"
        );
    }
}

#[test]
fn silent_damage_becomes_an_error_that_names_the_file() {
    let (fs, model) = flushed();
    for at in [0, 31, 32 * 77, 8191] {
        let fs = fs.after_kill();
        assert!(fs.damage(Path::new("/data/log/tile/0/001"), at, b"X"));
        let reader = open(&fs).unwrap().0.reader();
        let error =
            "\"/data/log/tile/0/001\" is damaged, it doesn't make the hash that tile/1/000.p/2 has for it";
        for result in [
            reader.inclusion_proof(index(300), size(700)).map(drop),
            reader.consistency_proof(size(300), size(700)).map(drop),
            reader.root_at(size(300)).map(drop),
            reader.leaf_hash(index(256)).map(drop),
            reader.entry(index(256)).map(drop),
            reader.tile("tile/0/001".parse().unwrap()).map(drop),
        ] {
            let found = result.unwrap_err().to_string();
            assert!(found.starts_with(error), "{found}");
        }
        // The undamaged parts are still readable.
        reader.inclusion_proof(index(0), size(256)).unwrap();
        reader.inclusion_proof(index(699), size(700)).unwrap();
        assert_eq!(*reader.entry(index(600)).unwrap(), entry(600));
    }
    assert!(fs.damage(Path::new("/data/log/tile/entries/000"), 2, b"X"));
    let reader = open(&fs).unwrap().0.reader();
    let found = reader.entry(index(0)).unwrap_err().to_string();
    assert!(
        found.starts_with(
            "\"/data/log/tile/entries/000\" is damaged, entry 0 doesn't have the hash in its tile"
        )
    );
    assert!(reader.bundle(TileCoord::new(TileKind::Entries, 0, 3).unwrap()).is_err());
    assert_eq!(*reader.entry(index(1)).unwrap(), entry(1));
    assert_eq!(reader.root_at(size(699)).unwrap(), model.tree.root_at(size(699)).unwrap());
}

#[test]
fn fsck_reports_each_difference() {
    let (fs, model) = flushed();
    let findings = |fs: &MemFs| {
        let report = fsck(&data_dir(fs.clone(), Path::new("/data")).unwrap()).unwrap();
        assert_eq!((report.head, report.more), (model.head(), 0));
        report.findings.iter().map(ToString::to_string).collect::<Vec<_>>()
    };
    assert!(findings(&fs).is_empty());

    let damaged = fs.after_kill();
    assert!(damaged.damage(Path::new("/data/log/tile/0/001"), 77, b"X"));
    assert_eq!(findings(&damaged), ["\"/data/log/tile/0/001\": it differs from what the entries make"]);

    let damaged = fs.after_kill();
    damaged.remove_file(Path::new("/data/log/tile/0/000")).unwrap();
    damaged.remove_file(Path::new("/data/log/tile/1/000.p/2")).unwrap();
    assert_eq!(
        findings(&damaged),
        ["\"/data/log/tile/0/000\": it's missing", "\"/data/log/tile/1/000.p/2\": it's missing"]
    );

    // The tile is used instead of the bundle, so that nothing else is reported.
    let damaged = fs.after_kill();
    damaged.open(Path::new("/data/log/tile/entries/001")).unwrap().set_len(600).unwrap();
    let found = findings(&damaged);
    assert_eq!(found.len(), 1, "{found:?}");
    assert!(found[0].starts_with("\"/data/log/tile/entries/001\": tile/entries/001 ends within entry "));

    // A changed entry causes findings for the index, the tiles and the root.
    let damaged = fs.after_kill();
    assert!(damaged.damage(Path::new("/data/log/tile/entries/000"), 2, b"X"));
    let found = findings(&damaged);
    assert_eq!(found.len(), 4, "{found:?}");
    assert!(found[0].contains("entry 0, with hash"));
    assert!(found[1].starts_with("\"/data/log/tile/0/000\": it differs"));
    assert!(found[2].starts_with("\"/data/log/tile/1/000.p/2\": it differs"));
    assert!(found[3].starts_with("\"/data/index.redb\": the root is recorded as"));
}

struct Backup(MemFs);

impl Fetch for Backup {
    type Error = DiskError;

    fn fetch(&mut self, path: &str, limit: usize) -> Result<Option<Vec<u8>>, DiskError> {
        Ok(self.0.read(&Path::new("/data/log").join(path), limit as u64).ok())
    }
}

#[test]
fn a_repair_from_a_longer_log_survives_a_power_cut_at_every_step() {
    let (damaged, model) = flushed();
    let mut sources = [Backup(damaged.after_kill())];
    let (mut longer, _) = open(&sources[0].0).unwrap();
    longer.append(model.next_batch(100)).unwrap();
    flush(&mut longer, b"").unwrap();
    for name in ["0/001", "entries/001", "0/002.p/188", "entries/002.p/188"] {
        assert!(damaged.damage(&Path::new("/data/log/tile").join(name), 40, b"damaged"));
    }
    let dir = |fs: &MemFs| data_dir(fs.clone(), Path::new("/data"));
    let whole = damaged.after_kill();
    let first = whole.steps();
    assert_eq!(repair(&dir(&whole).unwrap(), &mut sources).unwrap().left.findings, []);
    for at in first..whole.steps() {
        let fs = damaged.after_kill();
        fs.set_faults(move |step| (step.number == at).then_some(Fault::PowerCut));
        let is_done = dir(&fs).is_ok_and(|dir| repair(&dir, &mut sources).is_ok());
        for (name, fs) in outcomes(&fs, at) {
            let dir = dir(&fs).unwrap();
            if !is_done {
                repair(&dir, &mut sources).unwrap();
            }
            assert_eq!(scrub(&dir).unwrap().findings, [], "step {at}, {name}");
        }
    }
}

#[test]
fn files_that_the_disk_cannot_read_are_named_and_replaced() {
    let (whole, _) = flushed();
    let mut sources = [Backup(whole.after_kill())];
    let without = |path: &Path| {
        let fs = whole.after_kill();
        assert!(fs.make_unreadable(path));
        data_dir(fs, Path::new("/data")).unwrap()
    };
    for name in ["0/001", "entries/001", "0/002.p/188", "1/000.p/2", "entries/002.p/188"] {
        let path = Path::new("/data/log/tile").join(name);
        let dir = without(&path);
        let findings = scrub(&dir).unwrap().findings;
        let is_named =
            matches!(&findings[..], [only] if only.path == path && only.problem.contains("bad sector"));
        assert!(is_named, "{name}: {findings:?}");
        assert!(matches!(fsck(&dir), Err(LogError::Disk(_))), "{name}");
        assert_eq!(repair(&dir, &mut sources).unwrap().repaired, 1, "{name}");
        assert_eq!(fsck(&dir).unwrap().findings, [], "{name}");
    }
    // A failing disk is not a damaged index, for which the node's key would be given up.
    let refused = repair(&without(Path::new("/data/index.redb")), &mut sources);
    assert!(matches!(refused, Err(LogError::Disk(_))), "{refused:?}");
}

#[test]
fn partial_files_of_an_old_index_are_repaired_from_the_wider_ones() {
    let (fs, model) = flushed();
    let index = Path::new("/data/index.redb");
    let old = fs.read(index, u64::MAX).unwrap();
    let (mut longer, _) = open(&fs).unwrap();
    longer.append(model.next_batch(300)).unwrap();
    flush(&mut longer, b"").unwrap();
    drop(longer);
    fs.remove_file(index).unwrap();
    fs.create(index).unwrap().write_at(0, &old).unwrap();
    let dir = data_dir(fs.clone(), Path::new("/data")).unwrap();
    // One of the old files has survived, but is damaged.
    let stale = Path::new("/data/log/tile/entries/002.p");
    fs.create_dir_all(stale).unwrap();
    fs.create(&stale.join("188")).unwrap().write_at(0, b"damaged").unwrap();
    assert_ne!(scrub(&dir).unwrap().findings, []);
    let report = repair(&dir, &mut [] as &mut [Backup]).unwrap();
    assert_eq!((report.left.findings, report.sources), (vec![], vec![]));
    assert_eq!(scrub(&dir).unwrap().findings, []);
}

/// Uses the real disk, with enough entries to reveal anything that grows with the log.
#[test]
fn a_hundred_thousand_entries_on_a_real_disk() {
    let dir = tempfile::tempdir().unwrap();
    let mut model = Model::default();
    let open = || LogStore::open(&data_dir(StdFs, dir.path()).unwrap()).unwrap();
    let (mut store, _) = open();
    for count in [50_000, 49_999, 1] {
        store.append(model.next_batch(count)).unwrap();
        model.append(count);
        flush(&mut store, b"state").unwrap();
    }
    drop(store);
    let (store, state) = open();
    assert_eq!(*state, *b"state");
    let reader = store.reader();
    assert_eq!(reader.head(), model.head());
    for i in (0..100_000).step_by(6_001) {
        assert_eq!(*reader.entry(index(i)).unwrap(), entry(i));
        reader.inclusion_proof(index(i), size(100_000)).unwrap();
        reader.consistency_proof(size(i + 1), size(100_000)).unwrap();
    }
    drop((store, reader));
    assert_eq!(fsck(&data_dir(StdFs, dir.path()).unwrap()).unwrap().findings, []);
}

#[test]
fn records_that_list_leaf_hashes_are_read_as_they_were_written() {
    let fs = MemFs::new();
    let (mut store, _) = open(&fs).unwrap();
    let mut records = Vec::new();
    for sequence in 0..6_u64 {
        let entries = (0..150).map(|i| LogEntry::new((150 * sequence + i).to_be_bytes()).unwrap());
        let entries: Vec<_> = entries.collect();
        let list: Vec<u8> = entries.iter().flat_map(|entry| *entry.leaf_hash().as_bytes()).collect();
        let record: Arc<[u8]> = match sequence {
            0 => list,
            1 => list[..list.len() - 1].to_vec(),
            2 => [&list[..64], b"between", &list[64..]].concat(),
            _ => [b"time", &list[..], b"proof"].concat(),
        }
        .into();
        records.push(record.clone());
        store.append(Batch { sequence, time: UnixMillis(0), record, entries }).unwrap();
    }
    flush(&mut store, b"").unwrap();
    drop(store);
    let reader = open(&fs).unwrap().0.reader();
    for (sequence, record) in (0..).zip(records) {
        assert_eq!(reader.sequence_record(sequence).unwrap().unwrap().record, record);
    }
}

/// Proofs of neighbouring leaves share a cached part, which must not reach other tiles or other sizes.
#[test]
fn every_leaf_has_its_proof_whatever_was_proven_before() {
    let ((mut store, _), mut model) = (open(&MemFs::new()).unwrap(), Model::default());
    for count in [1, 254, 1, 1, 300, 1_747, 1] {
        let old = model.head().size;
        let new = store.append(model.next_batch(count)).unwrap().size;
        model.append(count);
        for at in [old, new, old] {
            let root = store.reader().root_at(at).unwrap();
            for leaf in (0..at.value()).map(index) {
                let proof = store.reader().inclusion_proof(leaf, at).unwrap();
                proof.verify(leaf, at, &store.reader().leaf_hash(leaf).unwrap(), &root).unwrap();
            }
            assert!(store.reader().inclusion_proof(index(at.value()), at).is_err());
        }
        flush(&mut store, b"").unwrap();
    }
}

/// A member that took a logged entry for a new one would log it twice.
#[test]
fn no_logged_name_is_ruled_out_at_any_stage_of_a_flush() {
    let logged =
        |i: u64| if i % 50 == 5 { jurat_log::refused_form(entry(16 * i + 5)) } else { entry(16 * i) };
    let entries: Vec<_> = (0..900).map(|i| LogEntry::new(logged(i)).unwrap()).collect();
    let names: Vec<_> = entries.iter().map(LogEntry::name).collect();
    assert_ne!(names[5], entries[5].leaf_hash());
    let fs = MemFs::new();
    let (mut store, _) = open(&fs).unwrap();
    for (sequence, end) in [(1, 300), (2, 600)] {
        let has_all = |store: &LogStore| !store.reader().may_have(&names[..end]).contains(&false);
        store.append(Batch { entries: entries[end - 300..end].to_vec(), ..batch(sequence, 0, 0) }).unwrap();
        assert!(has_all(&store));
        let plan = store.plan_flush([], None).unwrap().unwrap();
        assert!(has_all(&store));
        plan.write().unwrap();
        assert!(has_all(&store));
        let possible = store.reader().may_have(&names[600..]).into_iter().filter(|may| *may).count();
        assert!(possible < 30, "{possible} of 300 new names need a look-up");
        if sequence == 1 {
            drop(store);
            store = open(&fs).unwrap().0;
            assert!(has_all(&store));
        }
    }
}

//! Tests the tables with tiny levels, so that a few rows reach many of them.

use std::path::Path;

use jurat_crypto::NetworkId;
use proptest::{collection::vec, prelude::*};

use super::*;
use crate::{Batch, Fault, LogEntry, LogStore, MemFs, Operation, Survivors, Vfs as _, fsck};

const TABLES: [Table; 3] = [Table::Names, Table::Subjects, Table::Attestors];

fn dir(fs: &MemFs) -> DataDir {
    DataDir::open(Arc::new(fs.clone()), Path::new("/data"), NetworkId(Digest::of(b""))).unwrap()
}

/// Random keys, keys with long lists, and keys with the same rank.
fn key() -> impl Strategy<Value = (Table, Digest)> {
    let alike = |byte| Digest::from_bytes(std::array::from_fn(|at| if at == 31 { byte } else { 7 }));
    let random = any::<u16>().prop_map(|number| Digest::of(&number.to_be_bytes()));
    (prop::sample::select(&TABLES[..]), prop_oneof![random, Just(alike(9)), any::<u8>().prop_map(alike)])
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(16))]

    #[test]
    fn the_tables_behave_like_a_sorted_set(
        flushes in vec(prop_oneof![4 => vec(key(), 0..60), 1 => vec(key(), 0..2000)], 1..30),
        asked in vec((key(), key(), 0..3000_u64, 0..400_usize), 30),
    ) {
        let fs = MemFs::new();
        let dir = dir(&fs);
        let mut tables = Tables::open(&dir, &Manifest::default()).unwrap();
        let mut model = BTreeSet::new();
        for keys in flushes {
            let rows = (model.len() as u64..).zip(keys).map(|(i, (table, key))| table.row(&key, LeafIndex::new(i).unwrap()));
            let rows: BTreeSet<Row> = rows.collect();
            model.extend(rows.iter().copied());
            tables = tables.with(rows.into_iter().collect(), TreeSize::EMPTY).unwrap();
            tables.remove_unused().unwrap();
        }
        prop_assert_eq!(fs.list(&tables.path()).unwrap_or_default().len(), tables.levels.concat().len());

        for tables in [Tables::open(&dir, &tables.manifest()).unwrap(), tables] {
            let mut all = Vec::new();
            for table in TABLES {
                tables.scan(table, |rows| { all.extend_from_slice(rows); Ok(()) }).unwrap();
                prop_assert_eq!(tables.count(table), model.iter().filter(|row| row.table == table).count() as u64);
            }
            prop_assert!(all.iter().eq(&model));
            for ((table, key), (_, other), from, limit) in &asked {
                let first = table.row(key, LeafIndex::new(*from).unwrap());
                for last in [first.end_of_key(), table.row(key.max(other), LeafIndex::MAX)] {
                    let found = tables.find(&first, &last, *limit, Vec::new()).unwrap();
                    prop_assert!(found.iter().eq(model.range(first..=last).take(*limit)));
                }
                let has_name = model.iter().any(|row| row.table == Table::Names && row.key() == *key);
                prop_assert_eq!(tables.index_of(key).unwrap().is_some(), has_name);
            }
        }
    }

    #[test]
    fn any_block_with_the_right_checksum_is_read_or_refused(bytes in vec(prop_oneof![9 => 1..5_u8, 1 => any::<u8>()], 1020)) {
        let block = [&bytes[..], &crc32c::crc32c(&bytes).to_be_bytes()].concat().try_into().unwrap();
        let mut rows = Vec::new();
        if block::decode(&block, |row| rows.push(row)).is_some() {
            prop_assert_eq!(block::encode(&rows).1, rows.len());
        }
    }
}

#[test]
fn a_sound_block_in_any_other_place_is_damage() {
    let fs = MemFs::new();
    let reader = fill(&dir(&fs), 3).unwrap().reader();
    let mut blocks = Vec::new();
    for name in fs.list(Path::new("/data/index")).unwrap() {
        let path = Path::new("/data/index").join(name);
        for (offset, block) in (0..).step_by(1024).zip(fs.read(&path, u64::MAX).unwrap().chunks(1024)) {
            blocks.push((fs.open(&path).unwrap(), offset, block.to_vec()));
        }
    }

    assert_eq!(reader.first_damage(), None);
    for (file, offset, right) in &blocks {
        for (.., other) in blocks.iter().filter(|(.., other)| other != right) {
            file.write_at(*offset, other).unwrap();
            let found: Vec<_> = (0..210).map(|index| reader.index_of(&entry(index).name())).collect();
            assert!(found.iter().any(Result::is_err) && found.iter().flatten().all(Option::is_some));
        }
        file.write_at(*offset, right).unwrap();
    }
    assert!(reader.first_damage().unwrap().contains("search tables"));
}

fn entry(index: u64) -> LogEntry {
    LogEntry::new(index.to_be_bytes()).unwrap()
}

/// Opens the log, and adds flushes of 70 entries until it has this many of them.
fn fill(dir: &DataDir, flushes: u64) -> Result<LogStore, LogError> {
    let (mut store, _) = LogStore::open(dir)?;
    for sequence in store.reader().head().size.value() / 70..flushes {
        let entries = (70 * sequence..).take(70).map(entry).collect();
        store.append(Batch { sequence, time: jurat_log::UnixMillis(0), record: [].into(), entries })?;
        store.plan_flush([], None)?.unwrap().write()?;
    }
    Ok(store)
}

/// Fills a copy of the disk with a fault at each step, and passes what survives to `check`.
fn with_each_fault(fs: &MemFs, flushes: u64, check: impl Fn(&MemFs)) {
    for at in 0.. {
        let fs = fs.after_kill();
        let dir = dir(&fs);
        let step = fs.steps() + at;
        let fault = if at % 3 == 0 { Fault::DiskFull } else { Fault::PowerCut };
        fs.set_faults(move |now| (now.number == step).then_some(fault));
        if fill(&dir, flushes).is_ok() {
            return assert!(at > 30);
        }
        check(&fs.after_kill());
        check(&fs.after_power_cut(if at % 2 == 0 {
            Survivors::Nothing
        } else {
            Survivors::Scattered { seed: at }
        }));
    }
}

/// A start would hide a lost segment by rebuilding it, but `fsck` reports it.
#[test]
fn no_fault_during_merges_makes_a_rebuild_necessary() {
    for (before, after) in [(0, 1), (3, 5)] {
        let fs = MemFs::new();
        fill(&dir(&fs), before).unwrap();
        with_each_fault(&fs, after, |fs| assert_eq!(fsck(&dir(fs)).unwrap().findings, []));
    }
}

#[test]
fn a_rebuild_continues_after_any_fault() {
    let fs = MemFs::new();
    fill(&dir(&fs), 8).unwrap();
    let segments = Path::new("/data/index");
    fs.remove_file(&segments.join(&fs.list(segments).unwrap()[0])).unwrap();
    with_each_fault(&fs, 8, |fs| {
        let reader = fill(&dir(fs), 8).unwrap().reader();
        assert_eq!(reader.0.tables().count(Table::Names), 560);
        for index in (0..560).step_by(43) {
            assert_eq!(reader.index_of(&entry(index).name()).unwrap(), LeafIndex::new(index).ok());
        }
    });

    // The second attempt doesn't read the bundle that the first one has finished.
    fs.set_faults(|step| {
        (step.operation == Operation::Write && step.path.ends_with("index/3")).then_some(Fault::PowerCut)
    });
    fill(&dir(&fs), 8).unwrap_err();
    let fs = fs.after_power_cut(Survivors::Nothing);
    assert!(fs.make_unreadable(Path::new("/data/log/tile/entries/000")));
    fill(&dir(&fs), 8).unwrap();
}

//! Tests the journal with faults at every step, and against a model.

use std::{error::Error, path::Path, sync::Arc};

use jurat_crypto::{Digest, NetworkId};
use jurat_store::{DataDir, Fault, Journal, JournalError, MemFs, Operation, Recovered, Survivors, Vfs as _};
use proptest::prelude::*;

fn open(fs: &MemFs) -> Result<Recovered, Box<dyn Error>> {
    let network = NetworkId(Digest::of(b"test"));
    Ok(Journal::open(&DataDir::open(Arc::new(fs.clone()), Path::new("/data"), network)?)?)
}

/// Records that the journal must keep, and those that it may keep in addition.
#[derive(Clone, Debug, Default)]
struct Promised {
    synced: Vec<Vec<u8>>,
    appended: Vec<Vec<u8>>,
    /// Records of a rotation that has begun and may already be valid.
    rotating: Option<Vec<Vec<u8>>>,
}

impl Promised {
    fn append(&mut self, journal: &mut Journal, record: &[u8]) -> Result<(), JournalError> {
        self.appended.push(record.to_vec());
        journal.append(record).map(drop)
    }

    fn sync(&mut self, journal: &mut Journal) -> Result<(), JournalError> {
        journal.sync()?;
        self.synced.clone_from(&self.appended);
        Ok(())
    }

    fn rotate(&mut self, journal: &mut Journal, keep: usize) -> Result<(), JournalError> {
        let keep = self.appended[self.appended.len().saturating_sub(keep)..].to_vec();
        self.rotating = Some(keep.clone());
        journal.rotate(keep.iter().map(Vec::as_slice))?;
        *self = Self { synced: keep.clone(), appended: keep, rotating: None };
        Ok(())
    }

    /// Returns true if the journal has everything that was synced and at most one more group, or everything
    /// from a rotation.
    fn is_kept_by(&self, found: &[Vec<u8>]) -> bool {
        found == self.synced || found == self.appended || self.rotating.as_deref() == Some(found)
    }
}

/// A run that does everything a node does with its journal.
fn script(fs: &MemFs, promised: &mut Promised) -> Result<(), Box<dyn Error>> {
    let mut journal = open(fs)?.journal;
    for round in 0..3_u8 {
        promised.append(&mut journal, &[round; 20])?;
        promised.sync(&mut journal)?;
        promised.append(&mut journal, &[round; 6000])?;
        journal.make_room()??;
        promised.append(&mut journal, b"")?;
        promised.sync(&mut journal)?;
        promised.append(&mut journal, b"superseded before it was synced")?;
        promised.rotate(&mut journal, usize::from(round))?;
        promised.append(&mut journal, b"after the rotation")?;
        promised.sync(&mut journal)?;
    }
    drop(journal);
    let recovered = open(fs)?;
    assert!(promised.is_kept_by(&recovered.records));
    Ok(())
}

/// Returns true if every promise holds after a fault and the journal can be continued.
fn holds(fs: &MemFs, promised: &Promised) -> bool {
    let Ok(Recovered { mut journal, mut records, .. }) = open(fs) else { return false };
    let kept = promised.is_kept_by(&records);
    let durable = open(&fs.after_power_cut(Survivors::Nothing)).is_ok_and(|again| again.records == records);
    let goes_on = journal.append(b"next").is_ok() && journal.sync().is_ok();
    drop(journal);
    records.push(b"next".to_vec());
    kept && durable && goes_on && open(fs).is_ok_and(|again| again.records == records)
}

/// Returns every way in which the machine can continue after a fault in step `seed`.
fn outcomes(fs: &MemFs, seed: u64) -> Vec<(String, MemFs)> {
    let mut outcomes = vec![("kill".to_owned(), fs.after_kill())];
    let mut add = |survivors| outcomes.push((format!("{survivors:?}"), fs.after_power_cut(survivors)));
    add(Survivors::Nothing);
    add(Survivors::Everything);
    for i in 0..3 {
        add(Survivors::Prefix { seed: seed * 3 + i });
        add(Survivors::Scattered { seed: seed * 3 + i });
    }
    outcomes
}

#[test]
fn a_fault_at_any_step_breaks_no_promise() {
    let whole = MemFs::new();
    script(&whole, &mut Promised::default()).unwrap();
    assert!(whole.steps() > 50);
    for at in 0..whole.steps() {
        for fault in [Fault::NoEffect, Fault::Unreported, Fault::DiskFull, Fault::PowerCut] {
            let (fs, mut promised) = (MemFs::new(), Promised::default());
            fs.set_faults(move |step| (step.number == at).then_some(fault));
            // Faults while opening the data directory have a separate test.
            let Ok(result) =
                std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| script(&fs, &mut promised)))
            else {
                continue;
            };
            assert!(result.is_err(), "step {at} failed unnoticed");
            for (outcome, fs) in outcomes(&fs, at) {
                assert!(holds(&fs, &promised), "step {at}, {fault:?}, then {outcome}: {promised:?}");
            }
        }
    }
}

/// The checks above must detect a disk that reports a sync without making it, for each kind of sync.
#[test]
fn a_lost_sync_is_noticed() {
    for operation in [Operation::Sync, Operation::SyncDir] {
        let (fs, mut promised) = (MemFs::new(), Promised::default());
        fs.set_faults(move |step| (step.operation == operation).then_some(Fault::SyncLost));
        script(&fs, &mut promised).unwrap();
        assert!(!holds(&fs.after_power_cut(Survivors::Nothing), &promised), "{operation:?}");
    }
}

#[test]
fn a_failed_journal_stays_stopped() {
    for operation in [Operation::Write, Operation::Sync] {
        let fs = MemFs::new();
        let mut journal = open(&fs).unwrap().journal;
        journal.append(b"first").unwrap();
        let mut strikes = 1;
        fs.set_faults(move |step| {
            let strike = step.operation == operation && strikes > 0;
            strikes -= i32::from(strike);
            strike.then_some(Fault::NoEffect)
        });
        assert!(matches!(journal.sync(), Err(JournalError::Disk(_))));
        assert!(matches!(journal.sync(), Err(JournalError::Stopped)));
        assert!(matches!(journal.append(b"second"), Err(JournalError::Stopped)));
        assert!(matches!(journal.rotate([]), Err(JournalError::Stopped)));
        assert!(matches!(journal.make_room(), Err(JournalError::Stopped)));
    }
}

#[test]
fn a_torn_tail_is_dropped_and_reported() {
    let fs = MemFs::new();
    let mut journal = open(&fs).unwrap().journal;
    journal.append(b"acknowledged").unwrap();
    journal.sync().unwrap();
    journal.append(&[9; 10_000]).unwrap();
    fs.set_faults(|step| (step.operation == Operation::Sync).then_some(Fault::PowerCut));
    journal.sync().unwrap_err();
    let torn = (0..20).filter(|seed| {
        let recovered = open(&fs.after_power_cut(Survivors::Scattered { seed: *seed })).unwrap();
        assert_eq!(recovered.records[0], b"acknowledged");
        assert_eq!(recovered.torn_tail.is_some(), recovered.records.len() == 1);
        recovered.torn_tail.is_some_and(|tail| tail.path == Path::new("/data/journal/00000000000000000001"))
    });
    assert!(torn.count() > 10);
}

#[test]
fn damage_to_what_was_acknowledged_is_named_and_nothing_changes() {
    let fs = MemFs::new();
    let mut journal = open(&fs).unwrap().journal;
    for record in [b"one", b"two"] {
        journal.append(record).unwrap();
        journal.sync().unwrap();
    }
    drop(journal);
    let segment = Path::new("/data/journal/00000000000000000001");
    assert!(fs.damage(segment, 4096 + 22, b"X"));
    let before = fs.read(segment, 1 << 30).unwrap();
    for _ in 0..2 {
        assert_eq!(
            open(&fs).unwrap_err().to_string(),
            "journal segment \"/data/journal/00000000000000000001\" is damaged at byte 4096: put the very same file \
             back. Without it this data directory is lost, and the node needs 'jurat council rejoin': \
             docs/recovery.md"
        );
    }
    assert_eq!(fs.read(segment, 1 << 30).unwrap(), before);
}

/// A power cut loses only unsynced records. If more is missing, promises were lost.
#[test]
fn a_journal_that_was_shortened_or_replaced_is_refused() {
    let (fs, first) = (MemFs::new(), Path::new("/data/journal/00000000000000000001"));
    let mut journal = open(&fs).unwrap().journal;
    for record in [b"one", b"two"] {
        journal.append(record).unwrap();
        journal.sync().unwrap();
    }
    drop(journal);
    let refusal = |fs: &MemFs| open(fs).unwrap_err().downcast::<JournalError>().map(|error| *error).unwrap();
    let whole = fs.read(first, 1 << 30).unwrap();
    fs.open(first).unwrap().set_len(2 * 4096).unwrap();
    assert!(matches!(refusal(&fs), JournalError::Shortened { found: 8192, synced: 12_288, .. }));
    fs.open(first).unwrap().write_at(0, &whole).unwrap();
    assert_eq!(open(&fs).unwrap().records, [b"one", b"two"]);
    // The current segment is deleted, and the previous one restored.
    fs.remove_file(Path::new("/data/journal/00000000000000000002")).unwrap();
    assert!(matches!(refusal(&fs), JournalError::Missing { .. }));
    fs.create(first).unwrap().write_at(0, &whole).unwrap();
    assert!(matches!(refusal(&fs), JournalError::Outdated { found: 1, last: 2, .. }));
    // Earlier versions wrote no mark.
    fs.remove_file(Path::new("/data/synced")).unwrap();
    assert!(Journal::lost_mark(&fs, Path::new("/data")).is_some());
    fs.open(first).unwrap().set_len(3 * 4096).unwrap();
    assert!(matches!(refusal(&fs), JournalError::Shortened { found: 12_288, .. }));
    fs.open(first).unwrap().write_at(0, &whole).unwrap();
    assert_eq!(open(&fs).unwrap().records, [b"one", b"two"]);
}

#[test]
fn no_sync_extends_a_journal_with_room() {
    let (fs, segment) = (MemFs::new(), Path::new("/data/journal/00000000000000000001"));
    let len = |fs: &MemFs| fs.file_len(segment).unwrap().unwrap();
    let mut journal = open(&fs).unwrap().journal;
    for round in 0..9 {
        (0..9).for_each(|_| journal.make_room().unwrap().unwrap());
        let with_room = len(&fs.after_power_cut(Survivors::Nothing));
        assert!(!journal.wants_room() && with_room < journal.bytes() + (2 << 20));
        journal.append(&vec![round; 500_000]).unwrap();
        journal.sync().unwrap();
        assert_eq!(len(&fs), with_room);
    }
}

#[test]
fn a_journal_that_can_not_make_room_uses_what_it_has() {
    let (fs, segment) = (MemFs::new(), Path::new("/data/journal/00000000000000000001"));
    let mut journal = open(&fs).unwrap().journal;
    journal.make_room().unwrap().unwrap();
    let before = fs.file_len(segment).unwrap();
    fs.set_faults(|step| (step.operation == Operation::Write).then_some(Fault::DiskFull));
    assert!(matches!(journal.make_room(), Ok(Err(_))));
    assert!(!journal.wants_room() && fs.file_len(segment).unwrap() == before);
    fs.set_faults(|_| None);
    journal.append(b"record").unwrap();
    journal.sync().unwrap();
    assert!(journal.wants_room());
    assert_eq!(open(&fs.after_power_cut(Survivors::Nothing)).unwrap().records, [b"record"]);
}

/// Without its mark, a journal is judged by its length, which must not depend on when room was made.
#[test]
fn a_journal_with_some_room_does_not_look_shortened() {
    for steps in 0..7 {
        let fs = MemFs::new();
        let mut journal = open(&fs).unwrap().journal;
        for round in 0..6 {
            (0..steps).for_each(|_| journal.make_room().unwrap().unwrap());
            journal.append(&vec![round; 700_000]).unwrap();
            journal.sync().unwrap();
            journal.append(b"shows that the previous group was synced").unwrap();
            journal.sync().unwrap();
            let torn = fs.after_power_cut(Survivors::Nothing);
            assert!(torn.damage(Path::new("/data/journal/00000000000000000001"), journal.bytes(), b"X"));
            drop(torn.remove_file(Path::new("/data/synced")));
            let recovered = open(&torn).unwrap();
            assert!(recovered.torn_tail.is_some() && recovered.records.len() == 2 * usize::from(round) + 2);
        }
    }
}

#[test]
fn the_limits_are_refused_without_harm() {
    let fs = MemFs::new();
    let mut journal = open(&fs).unwrap().journal;
    let record = vec![1; jurat_store::MAX_RECORD_BYTES];
    let long = [&record[..], &[1]].concat();
    assert!(matches!(journal.append(&long), Err(JournalError::RecordTooLong { .. })));
    assert!(matches!(journal.rotate([&long[..]]), Err(JournalError::RecordTooLong { .. })));
    let fit = jurat_store::MAX_UNSYNCED_BYTES / (record.len() + 4);
    for _ in 0..fit {
        journal.append(&record).unwrap();
    }
    assert!(matches!(journal.append(&record), Err(JournalError::NotSynced)));
    journal.sync().unwrap();
    journal.append(b"small").unwrap();
    journal.sync().unwrap();
    drop(journal);
    let records = open(&fs).unwrap().records;
    assert_eq!(records.len(), fit + 1);
    assert_eq!(records[fit], b"small");
}

#[test]
fn a_new_segment_keeps_records_that_take_several_groups() {
    let fs = MemFs::new();
    let mut journal = open(&fs).unwrap().journal;
    let mut records: Vec<_> = (0..20).map(|i| vec![i; 10_000 * usize::from(i)]).collect();
    journal.rotate(records.iter().map(Vec::as_slice)).unwrap();
    records.push(b"later".to_vec());
    journal.append(b"later").unwrap();
    journal.sync().unwrap();
    drop(journal);
    assert_eq!(open(&fs).unwrap().records, records);
}

#[test]
fn a_journal_that_must_be_there_is_not_begun_anew() {
    let fs = MemFs::new();
    let network = NetworkId(Digest::of(b"test"));
    let dir = DataDir::open(Arc::new(fs.clone()), Path::new("/data"), network).unwrap();
    let steps = fs.steps();
    assert!(matches!(Journal::open_existing(&dir), Err(JournalError::Missing { .. })));
    assert_eq!(fs.steps(), steps, "nothing was changed");
    drop(Journal::open(&dir).unwrap());
    drop(Journal::open_existing(&dir).unwrap());
    // The journal's directory with only the lock file is not a journal.
    fs.remove_file(Path::new("/data/journal/00000000000000000002")).unwrap();
    assert!(matches!(Journal::open_existing(&dir), Err(JournalError::Missing { .. })));
}

#[derive(Clone, Debug)]
enum Op {
    Append(Vec<u8>),
    Sync,
    MakeRoom,
    Rotate(usize),
    Kill,
    Cut(Survivors),
}

fn op() -> impl Strategy<Value = Op> {
    let seed = any::<u64>();
    prop_oneof![
        4 => prop::collection::vec(any::<u8>(), 0..5000).prop_map(Op::Append),
        3 => Just(Op::Sync),
        2 => Just(Op::MakeRoom),
        1 => (0..5_usize).prop_map(Op::Rotate),
        1 => Just(Op::Kill),
        1 => seed.prop_map(|seed| Op::Cut(Survivors::Prefix { seed })),
        1 => any::<u64>().prop_map(|seed| Op::Cut(Survivors::Scattered { seed })),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]
    #[test]
    fn any_history_keeps_the_promises(ops in prop::collection::vec(op(), 0..40)) {
        let (mut fs, mut promised) = (MemFs::new(), Promised::default());
        let mut journal = open(&fs).unwrap().journal;
        for op in ops {
            match op {
                Op::Append(record) => promised.append(&mut journal, &record).unwrap(),
                Op::Sync => promised.sync(&mut journal).unwrap(),
                Op::MakeRoom => journal.make_room().unwrap().unwrap(),
                Op::Rotate(keep) => promised.rotate(&mut journal, keep).unwrap(),
                Op::Kill | Op::Cut(_) => {
                    fs = match op {
                        Op::Cut(survivors) => fs.after_power_cut(survivors),
                        _ => fs.after_kill(),
                    };
                    let recovered = open(&fs).unwrap();
                    prop_assert_eq!(&recovered.records, &promised.synced);
                    promised.appended.clone_from(&promised.synced);
                    journal = recovered.journal;
                }
            }
        }
    }
}

//! Tests the records of a witness with a fault at every step.

use std::{
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use jurat_crypto::{Digest, KeyName, SignatureType, SigningKey, Vkey};
use jurat_log::Origin;
use jurat_store::{
    Fault, MAX_LOG_KEYS, MemFs, Operation, StdFs, Survivors, Vfs, WitnessDir, WitnessDirError,
};

use crate::support::outcomes;

fn key(name: &str, seed: u8) -> Vkey {
    let key = SigningKey::from_seed(&[seed; 32]).verifying_key();
    Vkey::new(KeyName::new(name).unwrap(), SignatureType::Ed25519, key)
}

fn origin(name: &str) -> Origin {
    Origin::new(name).unwrap()
}

fn witness(fs: &MemFs) -> WitnessDir {
    fs.create_dir_all(Path::new("/node")).unwrap();
    fs.sync_dir(Path::new("/")).unwrap();
    WitnessDir::new(Arc::new(fs.clone()), "/node/witness")
}

#[test]
fn logs_are_followed_by_their_keys_and_forgotten_by_their_origin() {
    let witness = witness(&MemFs::new());
    assert_eq!(witness.origins().unwrap(), []);
    let (a, b) = (origin("a.example/log"), origin("b.example/log"));
    let keys = [key("a.example/log", 1), key("a.example/log", 2)];
    for key in &keys {
        witness.trust(&a, &key.clone().into()).unwrap();
        witness.trust(&a, &key.clone().into()).unwrap();
    }
    witness.trust(&origin("b.example/log"), &key("b.example/log", 3).into()).unwrap();
    assert_eq!(witness.native_keys(&a).unwrap(), keys);
    assert_eq!(witness.origins().unwrap().len(), 2);
    witness.record(&a).replace(b"one").unwrap();
    assert!(witness.forget(&a).unwrap());
    assert!(!witness.forget(&a).unwrap());
    assert_eq!(witness.keys(&a).unwrap(), []);
    assert_eq!(witness.origins().unwrap(), [b]);
    assert_eq!(witness.record(&a).read().unwrap().as_deref(), Some(&b"one"[..]), "what was signed stays");
    let digest = Digest::of(b"a.example/log");
    assert_eq!(witness.record_by_digest(&digest).unwrap().as_deref(), Some(&b"one"[..]));
    assert_eq!(witness.record_by_digest(&Digest::of(b"?")).unwrap(), None);
    let many = |seed| witness.trust(&origin("b.example/log"), &key("b.example/log", seed).into());
    for seed in (4..).take(MAX_LOG_KEYS - 1) {
        many(seed).unwrap();
    }
    assert!(matches!(many(200), Err(WitnessDirError::TooManyKeys(_))));
    witness.trust(&origin("b.example/log"), &key("b.example/log", 3).into()).unwrap();
}

#[test]
fn evidence_is_kept_once_and_not_without_end() {
    let fs = MemFs::new();
    let witness = witness(&fs);
    let log = origin("a.example/log");
    witness.trust(&origin("a.example/log"), &key("a.example/log", 1).into()).unwrap();
    let first = witness.keep_fork(&log, b"one").unwrap().unwrap();
    assert_eq!(witness.keep_fork(&log, b"one").unwrap().as_ref(), Some(&first));
    assert_eq!(fs.after_power_cut(Survivors::Nothing).read(&first, 10).unwrap(), b"one");
    let kept = (0..100_u8).filter(|i| witness.keep_fork(&log, &[*i]).unwrap().is_some()).count();
    assert!((1..30).contains(&kept), "{kept}");
    assert_eq!(witness.keep_fork(&log, b"one").unwrap(), Some(first));
    assert_eq!(witness.origins().unwrap().len(), 1);
}

#[test]
fn a_damaged_file_of_keys_is_named() {
    let fs = MemFs::new();
    let witness = witness(&fs);
    witness.trust(&origin("a.example/log"), &key("a.example/log", 1).into()).unwrap();
    let path = format!("/node/witness/{}/keys", Digest::of(b"a.example/log"));
    assert!(fs.damage(Path::new(&path), 3, b"X"));
    let error = witness.keys(&origin("a.example/log")).unwrap_err().to_string();
    assert!(error.contains(&path), "{error}");
}

/// Writes several records of one log, each after the previous one was acknowledged. Returns what was
/// acknowledged.
fn script(fs: &MemFs) -> (bool, usize) {
    let witness = witness(&fs.clone());
    let log = origin("a.example/log");
    let followed = witness.trust(&origin("a.example/log"), &key("a.example/log", 1).into()).is_ok();
    for record in 1..=4_usize {
        if !followed || witness.record(&log).replace(record.to_string().as_bytes()).is_err() {
            return (followed, record - 1);
        }
    }
    (followed, 4)
}

#[test]
fn an_acknowledged_record_outlasts_any_fault() {
    for fault in [Fault::NoEffect, Fault::Unreported, Fault::DiskFull, Fault::PowerCut] {
        for at in 0.. {
            let fs = MemFs::new();
            witness(&fs);
            let first = fs.steps();
            let reached = Arc::new(AtomicU64::new(0));
            let seen = reached.clone();
            fs.set_faults(move |step| {
                let number = seen.fetch_add(1, Ordering::Relaxed);
                let _ = step;
                (number == at + 2).then_some(fault)
            });
            let (followed, acknowledged) = script(&fs);
            if reached.load(Ordering::Relaxed) <= at + 2 {
                assert!(fs.steps() - first > 20, "the script is too short to show anything");
                break;
            }
            let mut ways = outcomes(&fs, at);
            if fault != Fault::PowerCut {
                ways.truncate(2);
            }
            for (outcome, fs) in ways {
                let witness = WitnessDir::new(Arc::new(fs), "/node/witness");
                let log = origin("a.example/log");
                let keys = witness.keys(&log).unwrap();
                assert!(!followed || keys.len() == 1, "{fault:?} at {at}, {outcome}: the key is lost");
                let record = witness.record(&log).read().unwrap();
                let number: usize =
                    record.map_or(0, |text| String::from_utf8(text).unwrap().parse().unwrap());
                assert!(
                    number == acknowledged || number == acknowledged + 1,
                    "{fault:?} at {at}, {outcome}: {number} after {acknowledged}"
                );
                witness.trust(&origin("a.example/log"), &key("a.example/log", 1).into()).unwrap();
                witness.record(&log).replace(b"9").unwrap();
            }
        }
    }
}

/// The check above must detect a disk that reports a sync without making it.
#[test]
fn lost_syncs_are_noticed() {
    for operation in [Operation::Sync, Operation::SyncDir] {
        let fs = MemFs::new();
        fs.set_faults(move |step| (step.operation == operation).then_some(Fault::SyncLost));
        assert_eq!(script(&fs), (true, 4));
        let witness = WitnessDir::new(Arc::new(fs.after_power_cut(Survivors::Nothing)), "/node/witness");
        let record = witness.record(&origin("a.example/log")).read().unwrap();
        assert_ne!(record.as_deref(), Some(&b"4"[..]), "lost {operation:?} unnoticed");
    }
}

#[test]
fn one_record_is_replaced_at_a_time() {
    let dir = tempfile::tempdir().unwrap();
    let witness = WitnessDir::new(Arc::new(StdFs), dir.path().join("witness"));
    let log = origin("a.example/log");
    std::thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| {
                for _ in 0..10 {
                    let record = witness.record(&log);
                    let last = record.read().unwrap();
                    let count: u64 = last.map_or(0, |text| String::from_utf8(text).unwrap().parse().unwrap());
                    record.replace((count + 1).to_string().as_bytes()).unwrap();
                }
            });
        }
    });
    assert_eq!(witness.record(&log).read().unwrap().as_deref(), Some(&b"40"[..]));
}

#[test]
fn no_fault_leaves_a_councils_keys_beside_retired_ones() {
    let (log, members) = (origin("a.example/log"), [2, 3].map(|seed| key("a.example/log", seed)));
    for at in 0.. {
        let fs = MemFs::new();
        let dir = witness(&fs);
        dir.trust(&log, &key("another.example", 1).into()).unwrap();
        let steps = AtomicU64::new(0);
        fs.set_faults(move |_| (steps.fetch_add(1, Ordering::Relaxed) == at).then_some(Fault::PowerCut));
        if dir.trust_only(&log, &members, b"a history").is_ok() {
            assert_eq!(dir.keys(&log).unwrap().len(), members.len());
            break;
        }
        for (outcome, fs) in outcomes(&fs, at) {
            let dir = WitnessDir::new(Arc::new(fs), "/node/witness");
            assert!(dir.keys(&log).unwrap().len() <= members.len(), "at {at}, {outcome}");
        }
    }
}

//! Tests of the lists over a real store with more than one run.

use std::fs;

use jurat_crypto::{Digest, NetworkId};
use jurat_log::UnixMillis;
use jurat_store::{Batch, DataDir, LogEntry, LogStore, MemFs};

use super::*;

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

fn is_desks(index: u64) -> bool {
    index < PHOTO_PAGE_ROWS as u64 + 1 || index == SIZE - 1
}

fn log_of(entry: impl Fn(u64) -> Vec<u8>) -> LogStore {
    let dir = DataDir::open(Arc::new(MemFs::new()), Path::new("/data"), NetworkId(Digest::of(b""))).unwrap();
    let (mut log, _) = LogStore::open(&dir).unwrap();
    let entries = (0..SIZE).map(|index| LogEntry::new(entry(index)).unwrap()).collect();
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
        .page(&keys.iter().copied().collect(), from, |index| index != 7)
        .iter()
        .map(|row| row.index())
        .collect()
}

#[test]
fn the_lists_follow_from_the_log_whatever_their_files_say() {
    let data = tempfile::tempdir().unwrap();
    let log = log_of(|index| match index {
        _ if is_desks(index) => photo(DESK, index),
        20_000 => photo(STRANGER, index),
        _ => index.to_be_bytes().into(),
    });
    let (lists, _) = built(&log, data.path());
    let first = indexes(&lists, &[DESK], 0);
    assert_eq!(first, (0..=PHOTO_PAGE_ROWS as u64).filter(|index| *index != 7).collect::<Vec<_>>());
    let rest = PHOTO_PAGE_ROWS as u64 + 1;
    assert_eq!(indexes(&lists, &[DESK], rest), [SIZE - 1]);
    assert_eq!(indexes(&lists, &[DESK, STRANGER], rest), [20_000, SIZE - 1]);
    assert_eq!(lists.keys_from(9), [(9, DESK), (20_000, STRANGER)]);

    let (restarted, steps) = built(&log, data.path());
    assert_eq!((indexes(&restarted, &[DESK], 0), steps), (first, 2));

    let file = data.path().join("photos/0");
    let mut content = fs::read(&file).unwrap();
    content[100] ^= 1;
    fs::write(&file, &content).unwrap();
    assert!(Run::load(&lists.dir, 0, &log.reader()).is_none());
    lists.save(0);

    let other = log_of(|index| index.to_be_bytes().into());
    assert_eq!(built(&other, data.path()).0.count(), 0);
}

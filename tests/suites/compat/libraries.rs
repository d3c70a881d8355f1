//! The shortest calls of the libraries read the logs that earlier releases published.

use std::{fs, io, path::PathBuf};

use jurat_council::CouncilHistory;
use jurat_log::{BundleItem, Checkpoint, Entry, Fetch, LogReader, Note};
use jurat_trust::{Act, OrderedTime, RevocationTerms, SignedOperation};

use crate::compat::archive::unpack;

struct Folder(PathBuf);

impl Fetch for Folder {
    type Error = io::Error;

    fn fetch(&mut self, path: &str, _: usize) -> io::Result<Option<Vec<u8>>> {
        let file = self.0.join(path);
        file.exists().then(|| fs::read(file)).transpose()
    }
}

/// Reads the whole log in a folder of an archive.
fn read(archive: &[u8], log: &str) -> Vec<BundleItem> {
    let dir = tempfile::tempdir().unwrap();
    unpack(archive, dir.path());
    let history = CouncilHistory::from_json(&fs::read(dir.path().join("council.json")).unwrap()).unwrap();
    let note = Note::parse(&fs::read(dir.path().join(log).join("checkpoint")).unwrap()).unwrap();
    let policy = history.policy_for(&Checkpoint::parse(note.text()).unwrap()).unwrap();
    let checkpoint = policy.check(&note).unwrap().checkpoint;
    let reader = LogReader::open(&checkpoint, Folder(dir.path().join(log))).unwrap();
    (0..reader.bundles()).flat_map(|bundle| reader.entries(bundle).unwrap()).collect()
}

#[test]
fn every_entry_of_a_redacted_log_is_read() {
    let items = read(include_bytes!("../../compat/5be78aa.gz"), "copy");
    assert_eq!(items.len(), 298);
    assert!(
        matches!(items[57..59], [BundleItem::Withheld(_), BundleItem::Erased(_)]),
        "{:?}",
        &items[57..59]
    );

    let (mut erased, mut standings) = (Vec::new(), 0);
    for item in items.iter().take(57).chain(&items[59..]) {
        let BundleItem::Entry(bytes) = item else { panic!("{item:?}") };
        let entry = Entry::decode(bytes).unwrap();
        assert_eq!(entry.encode(), *bytes);
        match entry {
            Entry::Erasure(erasure) => erased.push(erasure.tombstone.index.value()),
            Entry::Standing(_) => standings += 1,
            _ => {}
        }
    }
    assert_eq!(erased, [58]);
    assert!(standings > 0);
}

#[test]
fn a_logged_theft_is_read_as_one() {
    let items = read(include_bytes!("../../compat/c248ee8.gz"), "council/node-1/data/log");
    let mut revocations = Vec::new();
    for item in items {
        if let BundleItem::Entry(bytes) = item
            && let Entry::RegistryOperation(logged) = Entry::decode(&bytes).unwrap()
        {
            let signed = SignedOperation::decode(logged.as_bytes()).unwrap();
            assert_eq!(signed.encode(), logged.as_bytes());
            if let Act::RevokeKey { terms, .. } = signed.operation().act {
                revocations.push(terms);
            }
        }
    }
    let since = OrderedTime(1_798_761_600_000);
    assert_eq!(revocations, [RevocationTerms::Stolen { since, with_successors: false }]);
}

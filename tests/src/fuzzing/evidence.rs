//! A node's response with the evidence for a verdict.

use jurat_api::evidence::{entry_part, entry_path, parts, proven_entry, write_part};
use jurat_log::{Checkpoint, InclusionProof, LeafIndex, Origin, TreeSize, leaf_hash, node_hash};

use super::{Seed, seed};

const ENTRIES: [&[u8]; 2] = [b"first", b"second"];

fn checkpoint() -> Checkpoint {
    let [left, right] = ENTRIES.map(leaf_hash);
    let origin = Origin::new("log.example").expect("an origin");
    Checkpoint::new(origin, TreeSize::new(2).expect("small"), node_hash(&left, &right))
}

/// The parts that are read survive being written again, and none proves another entry than the log's.
pub(super) fn response(input: &[u8]) -> Option<()> {
    let checkpoint = checkpoint();
    let mut written = Vec::new();
    for (path, body) in parts(input) {
        write_part(&mut written, path, body);
        for index in [0, 1, 2, LeafIndex::MAX.value(), u64::MAX] {
            let logged = usize::try_from(index).ok().and_then(|index| ENTRIES.get(index).copied());
            assert!(proven_entry(body, index, &checkpoint).is_none_or(|entry| Some(entry) == logged));
        }
    }
    assert!(parts(&written).eq(parts(input)) && written.len() <= input.len());
    parts(input).next().map(drop)
}

pub(super) fn seeds() -> Vec<Seed> {
    let proof = InclusionProof::new(vec![leaf_hash(ENTRIES[1])]).expect("a short proof");
    let part = entry_part(ENTRIES[0], &proof);
    assert_eq!(proven_entry(&part, 0, &checkpoint()), Some(ENTRIES[0]));

    let mut response = Vec::new();
    write_part(&mut response, "checkpoint?certified", checkpoint().to_text().as_str().as_bytes());
    write_part(&mut response, &entry_path(0, 2), &part);
    vec![seed("entry", response)]
}

//! The files of batches in a solo log's backup and published copy.

use jurat_backup::{published_batches, read_batches};
use jurat_content::StoredBatch;
use jurat_crypto::Digest;

use super::{Seed, seed};

/// The input is read as a file, and as lines that get their digests here, since a fuzzer would find none.
pub(super) fn batches(input: &[u8]) -> Option<()> {
    let mut file = Vec::new();
    for line in input.split_inclusive(|byte| *byte == b'\n') {
        file.extend(format!("{} ", Digest::of(line.strip_suffix(b"\n").unwrap_or(line))).bytes());
        file.extend(line);
    }
    read(input).or(read(&file))
}

/// The batches must follow each other, and be written so that they are read again.
fn read(file: &[u8]) -> Option<()> {
    for (batch, sequence) in published_batches(2, |_, _| Some(file.into())).zip(2_u64..) {
        assert_eq!(batch.sequence, sequence);
    }

    let batches: Vec<_> = read_batches(file).collect();
    assert!(batches.is_sorted_by_key(|batch| batch.end));
    let mut written = Vec::new();
    for (batch, sequence) in batches.iter().zip(1_u64..) {
        assert_eq!(batch.sequence, sequence);
        assert_eq!(StoredBatch::from_line(&batch.to_line()).as_ref(), Some(batch));
        batch.write_line(&mut written).expect("it is written");
    }
    assert_eq!(read_batches(written.as_slice()).collect::<Vec<_>>(), batches);
    (!batches.is_empty()).then_some(())
}

pub(super) fn seeds() -> Vec<Seed> {
    let lines = [
        r#"{"sequence":1,"first":0,"end":2,"time":7,"record":"AA==","checkpoint":"a note\n"}"#,
        r#"{"sequence":2,"first":2,"end":2,"time":0,"record":"AQ==","checkpoint":null}"#,
    ];
    vec![seed("two_batches", lines.join("\n") + "\n")]
}

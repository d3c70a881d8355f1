//! Frames with batches and entries, of sizes that no honest member sends.

use jurat_codec::EntryBytes;
use jurat_member::{DecidedBatch, Frame};
use jurat_pbft::{Batch, BatchTime, CommitProof, RequestDigest, Sequence, View};

use crate::hostile::net::{Net, START, commitment};

#[test]
fn an_answer_is_read_only_as_far_as_an_honest_one_goes() {
    let entry = commitment(0);
    let batch = Batch { time: BatchTime(START), requests: vec![RequestDigest(*entry.leaf())] };
    let proof =
        CommitProof { view: View(0), sequence: Sequence(1), batch: batch.digest(), commits: Vec::new() };
    let with = |entries| DecidedBatch { batch: batch.clone(), proof: proof.clone(), entries };

    let mut net = Net::new(3, 1);
    net.decide_without_body(*entry.leaf());
    for (vain_batches, vain_entries, is_read) in [(128, 0, false), (0, 2_048, false), (127, 2_047, true)] {
        let mut entries = vec![EntryBytes([].into()); vain_entries];
        entries.push(entry.bytes().clone());
        let mut batches = vec![with(Vec::new()); vain_batches];
        batches.push(with(entries));

        net.say(&[1], &Frame::Batches(batches));
        net.run(5);
        assert_eq!(net.is_logged(&entry), is_read);
    }
}

#[test]
fn a_frame_of_entries_is_read_only_as_far_as_an_honest_one_goes() {
    let mut net = Net::new(3, 1);
    net.say(&[1], &Frame::Entries(vec![commitment(0).bytes().clone(); 4_100]));
    net.run(5);
    assert_eq!(net.cores[&1].counters().overflowed_entries, 4);
}

//! A member that lacks a decided entry takes its stand-in only with proof of the council's decision.

use jurat_codec::EntryBytes;
use jurat_crypto::{Digest, KeyUse};
use jurat_log::{
    Checkpoint, Cosignature, Erasure, LeafIndex, Note, Tombstone, TreeSize, UnixSeconds, leaf_hash, node_hash,
};
use jurat_member::ProvenErasures;
use jurat_member::{Frame, Ledger as _};

use crate::hostile::{
    net::{Net, attestation},
    support,
};

/// Returns the checkpoint of a log of two entries, cosigned by so many members.
pub(super) fn checkpoint(root: Digest, cosigners: u8) -> EntryBytes {
    let genesis = support::genesis(4);
    let checkpoint = Checkpoint::new(genesis.origin().clone(), TreeSize::new(2).unwrap(), root);
    let text = checkpoint.to_text();
    let signature =
        text.sign(genesis.members()[0].log.name().clone(), &support::seed(1).signing_key(KeyUse::Log));
    let mut note = Note::new(text, signature);
    for (seed, member) in (1..=cosigners).zip(genesis.members()) {
        let key = support::seed(seed).signing_key(KeyUse::Cosign);
        let cosignature = Cosignature::sign(&checkpoint, &key, UnixSeconds::new(1).unwrap());
        note.add(cosignature.to_line(member.cosign.name().clone(), key.verifying_key())).unwrap();
    }
    EntryBytes(note.to_string().into_bytes().into())
}

#[test]
fn a_stand_in_counts_only_with_its_certified_decision() {
    let entry = attestation(1, 10);
    let tombstone = Tombstone::of(LeafIndex::default(), &entry.bytes().0).unwrap();
    let decision = Erasure { proposal: Digest::of(b"proposal"), tombstone };
    let root = node_hash(entry.leaf(), &leaf_hash(&decision.encode()));
    let erased = decision.logged_at(LeafIndex::new(1).unwrap());
    let mut altered = erased.clone();
    altered.tombstone.length += 1;

    let proven = |stand_in: Vec<u8>, cosigners| {
        let erased = vec![(EntryBytes(stand_in.into()), vec![*entry.leaf()])];
        Frame::ProvenErasures(ProvenErasures {
            history: EntryBytes([].into()),
            checkpoint: checkpoint(root, cosigners),
            erased,
        })
    };
    let mut net = Net::new(3, 1);
    net.decide_without_body(*entry.leaf());
    for (frame, size, refusals) in [
        (proven(erased.encode(), 2), 0, 1),
        (proven(altered.encode(), 3), 0, 2),
        (proven(erased.clone().unproven().encode(), 3), 0, 3),
        (proven(erased.encode(), 3), 1, 3),
    ] {
        net.say(&[1], &frame);
        net.run(5);
        let core = &net.cores[&1];
        assert_eq!((core.ledger().head().0.value(), core.counters().bad_entries), (size, refusals));
    }
}

#[test]
fn nobody_can_submit_a_decision_or_a_stand_in() {
    let tombstone = Tombstone::of(LeafIndex::default(), &attestation(1, 10).bytes().0).unwrap();
    let decision = Erasure { proposal: Digest::of(b"proposal"), tombstone };
    let items =
        [decision.encode(), decision.logged_at(LeafIndex::MAX).encode()].map(|item| EntryBytes(item.into()));
    let rng = <rand::rngs::StdRng as rand::SeedableRng>::seed_from_u64(7);
    let verdicts = jurat_member::check_entries(
        items.into(),
        support::genesis(4).network(),
        rng,
        &mut jurat_crypto::KeyCache::new(),
    );
    assert!(verdicts.iter().all(Result::is_err), "{verdicts:?}");
}

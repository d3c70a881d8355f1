//! Checkpoints with additional or wrong signatures of a faulty member.

use jurat_crypto::{KeyName, KeyUse, Signature, SignatureType, Vkey};
use jurat_engine::Receipts;
use jurat_log::{LeafIndex, NoteSignature, TreeSize};
use jurat_member::{Frame, Ledger as _, MemberSignatures};
use jurat_pbft::Recipient;

use crate::{
    net::{Net, commitment, id},
    support::{leave, seed, signed},
};

fn vkey(name: &str, kind: SignatureType) -> Vkey {
    Vkey::new(KeyName::new(name).unwrap(), kind, seed(99).signing_key(KeyUse::Cosign).verifying_key())
}

/// Delays the last member's signatures, and returns the checkpoint that this member certifies before the
/// others.
fn certified_by_last(net: &mut Net, number: u64) -> (TreeSize, String) {
    let last = net.cores.len() - 1;
    let liar = if net.cores[last].history().council().contains(id(last)) { last } else { last - 1 };
    net.filter = Box::new(move |from, _, frame| !(from == liar && matches!(frame, Frame::Signatures(_))));
    let before = net.cores[liar].ledger().certified();
    net.submit(0, vec![commitment(number)]);
    net.run_until(100, |net| net.cores[liar].ledger().certified() > before);
    let size = net.cores[liar].ledger().certified();
    assert!((0..liar).all(|member| net.cores[member].ledger().certified() < size));
    (size, net.cores[liar].ledger().certified_from(size).unwrap().unwrap())
}

#[test]
fn what_a_member_adds_to_a_checkpoint_is_not_kept() {
    let mut net = Net::new(4);
    let (size, honest) = certified_by_last(&mut net, 1);
    let mut note = honest.clone();
    // Signatures in the name of an outside witness, of a member, and of unknown keys.
    let witness = vkey("witness.example/w", SignatureType::CosignatureV1);
    let member = net.cores[0].history().genesis().members()[3].cosign.clone();
    for key in [&witness, &member] {
        note += &format!("{}\n", NoteSignature::by(key, &[0; 72]));
    }
    for number in 0..80 {
        let filler = vkey(&format!("x{number}"), SignatureType::Ed25519);
        note += &format!("{}\n", NoteSignature::by(&filler, &[1; 3_000]));
    }
    for to in 0..3 {
        net.send(3, Recipient::One(id(to)), &Frame::Checkpoint(note.clone()));
    }
    net.run(1);
    for other in &net.cores[..3] {
        let kept = other.ledger().certified_from(size).unwrap().expect("it is certified");
        assert_eq!(kept, honest);
    }
}

#[test]
fn receipts_name_members_of_their_time() {
    let mut net = Net::new(5);
    let history = net.cores[0].history().clone();
    net.submit_change(0, &signed(&history, leave(&history, 4), 4));
    net.run(1_000);
    let (size, mut note) = certified_by_last(&mut net, 1);
    let left = history.seat(id(4)).unwrap().member.cosign.clone();
    note += &format!("{}\n", NoteSignature::by(&left, &[0; 72]));
    net.send(3, Recipient::One(id(0)), &Frame::Checkpoint(note));
    net.run(50);
    let history = net.cores[0].history().clone();
    let (_sender, known) = tokio::sync::watch::channel(history);
    let receipts = Receipts::new(net.cores[0].ledger().reader().clone(), known);
    let index = LeafIndex::new(size.value() - 1).unwrap();
    let answer = receipts.receipt(index).unwrap().expect("a receipt");
    assert!(answer.cosigners.len() >= 3 && !answer.cosigners.contains(&"node-5".to_owned()), "{answer:?}");
}

#[test]
fn one_bad_signature_of_a_member_is_checked_and_no_more() {
    let mut net = Net::new(4);
    let quorum = net.cores[0].history().council().quorum();
    net.filter = Box::new(|_, _, frame| !matches!(frame, Frame::Signatures(_)));
    net.submit(0, vec![commitment(1)]);
    net.run(100);
    let nonsense = Signature::from_bytes([3; 64]);
    net.filter = Box::new(|_, _, _| true);
    for time in 1..=100 {
        let bad = MemberSignatures { size: 1, log: nonsense, time, cosignature: nonsense };
        net.send(3, Recipient::One(id(0)), &Frame::Signatures(bad));
    }
    // The other members' signatures suffice. The bad one is checked with them.
    net.run(1_000);
    assert_eq!(net.cores[0].counters().bad_signatures, 1);
    assert_eq!(net.cores[0].ledger().certified().value(), 1);
    let note = net.cores[0].ledger().certified_from(TreeSize::new(1).unwrap()).unwrap().unwrap();
    assert!(note.lines().filter(|line| line.contains("/node-")).count() >= quorum, "{note}");
}

//! The dates and signatures in checkpoints, with wrong clocks and lies about them.

use jurat_crypto::{KeyUse, Signature};
use jurat_log::Note;
use jurat_member::{Event, Frame, MemberSignatures, Record};
use jurat_pbft::ReplicaId;

use crate::hostile::{
    net::{Net, START, attestation},
    support,
};

/// Member 1's clock is within 16 s of the other honest ones, which the argument for liveness allows.
#[test]
fn a_false_clock_stops_no_honest_member() {
    let mut net = Net::new(3, 1);
    net.run(2_000);
    net.ahead = vec![-16_000, 0, 16_000, 0];
    for _ in 0..180 {
        let lie = 3_600_000;
        net.say(&[0], &Frame::Clock(START + net.now + lie));
        net.say(&[2], &Frame::Clock(START + net.now - lie));
        net.run(500);
    }
    assert_eq!(net.halted, []);
}

fn last_note(net: &Net, member: u16) -> Note {
    Note::parse(net.cores[&member].ledger().notes.values().next_back().unwrap().as_bytes()).unwrap()
}

/// Signs with a point of order 8 added to R. The cofactored equation holds, and the usual one does not.
fn sign_with_torsion(key: &jurat_crypto::SigningKey, message: &[u8]) -> Signature {
    use curve25519_dalek::{EdwardsPoint, Scalar, constants::EIGHT_TORSION};
    use sha2::{Digest as _, Sha512};
    let hash = |parts: &[&[u8]]| Scalar::from_bytes_mod_order_wide(&Sha512::digest(parts.concat()).into());
    let secret = ed25519_dalek::SigningKey::from_bytes(&key.to_seed()).to_scalar();
    let nonce = hash(&[&key.to_seed(), message]);
    let r = (EdwardsPoint::mul_base(&nonce) + EIGHT_TORSION[1]).compress().to_bytes();
    let s = nonce + hash(&[&r, key.verifying_key().as_bytes(), message]) * secret;
    Signature::from_bytes([r, s.to_bytes()].concat().try_into().unwrap())
}

/// Readers of signed notes refuse a whole note if one line by a known key fails.
#[test]
fn every_line_of_a_checkpoint_holds_for_ordinary_ed25519() {
    let entry = attestation(0, 0);
    // The text follows from the batch, so a member knows it. Here it comes from an equal run.
    let mut rehearsal = Net::new(3, 1);
    rehearsal.submit(0, &entry);
    rehearsal.run(100);
    let text = last_note(&rehearsal, 0).text().as_str().to_owned();
    let (seed, time) = (support::seed(4), START / 1000);
    let cosigned = format!("cosignature/v1\ntime {time}\n{text}");
    let signatures = MemberSignatures {
        size: 1,
        log: sign_with_torsion(&seed.signing_key(KeyUse::Log), text.as_bytes()),
        time,
        cosignature: sign_with_torsion(&seed.signing_key(KeyUse::Cosign), cosigned.as_bytes()),
    };
    let mut net = Net::new(3, 1);
    net.submit(0, &entry);
    net.say(&[0, 1, 2], &Frame::Signatures(signatures));
    net.run(100);
    let (note, genesis) = (last_note(&net, 0), support::genesis(4));
    for member in genesis.members() {
        let Some(line) = note.signatures().iter().find(|line| line.is_by(&member.log)) else { continue };
        let key = ed25519_dalek::VerifyingKey::from_bytes(member.log.key().as_bytes()).unwrap();
        let signature = ed25519_dalek::Signature::from_slice(line.bytes()).unwrap();
        let verdict = ed25519_dalek::Verifier::verify(&key, text.as_bytes(), &signature);
        assert!(
            verdict.is_ok(),
            "an honest member serves a line of {} that others refuse:\n{note}",
            member.name
        );
    }
}

/// Returns the dates of a certified note, in seconds since the start.
fn dates(note: &Note) -> Vec<u64> {
    let endorsement = support::genesis(4).policy(&[]).unwrap().check(note).unwrap();
    endorsement.cosigners.iter().map(|cosigner| cosigner.time.value() - START / 1000).collect()
}

#[test]
fn a_clock_that_is_years_ahead_dates_nothing() {
    let mut net = Net::new(3, 10);
    net.submit(0, &attestation(0, 0));
    // The member has accepted the proposal by now, and executes it with the wrong clock.
    net.run(15);
    net.ahead[1] = 100_000_000_000;
    net.say(&[1], &Frame::Clock(START + 100_000_000_000));
    net.run(2_000);
    assert_eq!((net.cores[&1].view().head.0.value(), net.cores[&1].position().signed), (1, None));

    net.ahead[1] = 0;
    net.run(1_000);
    assert_eq!(dates(&last_note(&net, 0)), [0, 2, 0]);
}

#[test]
fn an_idle_log_is_cosigned_again_while_it_has_a_quorum_and_receipts_keep_their_dates() {
    let refreshed = |net: &Net| {
        dates(&Note::parse(net.cores[&0].ledger().refreshed.as_ref().unwrap().as_bytes()).unwrap())
    };
    let mut net = Net::new(3, 1);
    net.submit(0, &attestation(0, 0));
    net.run(610_000);
    assert_eq!(refreshed(&net), [600; 3]);
    assert_eq!(dates(&last_note(&net, 0)), [0; 3]);

    net.cores.remove(&2);
    net.run(400_000);
    assert_eq!(refreshed(&net), [600; 3]);
}

/// The primary cosigns nothing, so the last checkpoint needs the member that returns.
#[test]
fn a_member_that_catches_up_dates_only_the_latest_checkpoint() {
    let mut net = Net::new(0, 1);
    let absent = net.cores.remove(&1).unwrap();
    for sequence in 1..=3 {
        let batch = net.propose(&[2, 3], sequence, &[attestation(sequence, 0)]);
        net.commit(&[2, 3], sequence, &batch);
        net.run(100);
    }
    net.run(130_000);

    net.cores.insert(1, absent);
    net.run(5_000);
    let signed = net.journal.iter().filter_map(|record| match record {
        Record::Cosigned { size, .. } => Some(*size),
        _ => None,
    });
    assert_eq!(signed.collect::<Vec<_>>(), [3]);
    assert_eq!(net.cores[&2].view().certified.value(), 3);
}

#[test]
fn a_member_that_was_cut_off_dates_nothing_on_request_until_it_has_new_statuses() {
    let dates_on_request = |net: &mut Net| {
        let core = net.cores.get_mut(&0).unwrap();
        let (size, root) = core.view().head;
        core.date_again(size, root, (START + net.now) / 1000).is_some()
    };
    let mut net = Net::new(3, 1);
    net.submit(0, &attestation(0, 0));
    net.run(3_000);
    let others = net.cores.split_off(&1);
    net.run(130_000);
    assert!(!dates_on_request(&mut net));

    for member in [1, 2] {
        net.step(0, Event::Frame(ReplicaId(member), Frame::Clock(START + net.now)));
    }
    assert!(!dates_on_request(&mut net));

    net.cores.extend(others);
    net.run(3_000);
    assert!(dates_on_request(&mut net));
}

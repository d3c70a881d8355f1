//! Fork evidence: any two contradictory checkpoints give evidence, and two checkpoints of one log never do.

use jurat_crypto::{Digest, KeyName, SignatureType, SigningKey, Vkey};
use jurat_log::{
    Checkpoint, ConsistencyProof, Cosignature, ForkEvidence, ForkEvidenceError, Note, NoteText, Origin,
    Policy, ProofError, Tree, UnixSeconds,
};
use proptest::{prelude::*, sample::Index};

use crate::properties::tree::{damage, flip, leaves, size};

const LOG: &str = "log.example";

fn vkey(name: &str, kind: SignatureType, seed: u8) -> Vkey {
    let key = SigningKey::from_seed(&[seed; 32]).verifying_key();
    Vkey::new(KeyName::new(name).unwrap(), kind, key)
}

/// A note signed with the log's key number `log` and cosigned by these witnesses.
fn note(leaves: usize, root: Digest, log: u8, witnesses: &[u8]) -> Note {
    let checkpoint = Checkpoint::new(Origin::new(LOG).unwrap(), size(leaves), root);
    let text = checkpoint.to_text();
    let mut note =
        Note::new(text.clone(), text.sign(KeyName::new(LOG).unwrap(), &SigningKey::from_seed(&[log; 32])));
    for witness in witnesses {
        let key = SigningKey::from_seed(&[*witness; 32]);
        let line = Cosignature::sign(&checkpoint, &key, UnixSeconds::new(7).unwrap());
        note.add(line.to_line(KeyName::new(format!("w{witness}")).unwrap(), key.verifying_key())).unwrap();
    }
    note
}

/// A policy with the log keys 1 and 2 and the witnesses 11 and 12.
fn policy() -> Policy {
    let mut text = String::new();
    for log in [1, 2] {
        text += &format!("log {}\n", vkey(LOG, SignatureType::Ed25519, log));
    }
    for witness in [11, 12] {
        let vkey = vkey(&format!("w{witness}"), SignatureType::CosignatureV1, witness);
        text += &format!("witness w{witness} {vkey}\n");
    }
    Policy::parse((text + "quorum w11\n").as_bytes()).unwrap()
}

fn tree(count: usize) -> Tree {
    leaves(count).into_iter().collect()
}

/// A tree that differs from [`tree`] in one leaf.
fn forked(count: usize, leaf: usize) -> Tree {
    let mut leaves = leaves(count);
    leaves[leaf] = flip(leaves[leaf], 3);
    leaves.into_iter().collect()
}

#[test]
fn the_signers_of_both_are_named() {
    let one = note(5, tree(5).root(), 1, &[11]);
    let other = note(5, forked(5, 2).root(), 2, &[11, 12]);
    let evidence = ForkEvidence::same_size(one.clone(), other.clone()).unwrap();
    assert_eq!(ForkEvidence::same_size(other.clone(), one.clone()).unwrap(), evidence);
    let signers = evidence.verify(&policy()).unwrap();
    assert_eq!(signers.both, [vkey("w11", SignatureType::CosignatureV1, 11).into()]);
    let mut counts = [signers.smaller.len(), signers.larger.len()];
    counts.sort_unstable();
    assert_eq!(counts, [2, 3]);

    // Keys outside the policy can't contribute evidence.
    let stranger = note(5, forked(5, 2).root(), 3, &[]);
    let evidence = ForkEvidence::same_size(one.clone(), stranger).unwrap();
    assert!(evidence.verify(&policy()).is_err());
    assert_eq!(ForkEvidence::same_size(one.clone(), one.clone()), Err(ForkEvidenceError::Consistent));
    let other_size = note(6, tree(6).root(), 1, &[]);
    assert!(ForkEvidence::same_size(one, other_size).is_err());
}

#[test]
fn a_file_has_one_spelling() {
    let evidence =
        ForkEvidence::same_size(note(5, tree(5).root(), 1, &[]), note(5, forked(5, 2).root(), 1, &[]))
            .unwrap();
    let file = evidence.to_string();
    let parse = |text: String| ForkEvidence::parse(text.as_bytes());
    assert_eq!(parse(file.clone()), Ok(evidence));
    assert_eq!(parse(file.clone() + "\n"), Err(ForkEvidenceError::Form));
    assert_eq!(parse(file.replacen("v1", "v2", 1)), Err(ForkEvidenceError::Header));
    assert!(parse(file.replacen("checkpoint ", "checkpoint 0", 1)).is_err());
    let (_, notes) = file.split_once("\n\n").unwrap();
    let second = notes.rfind("checkpoint ").unwrap();
    let swapped = format!("jurat/v1/fork-evidence\n\n{}{}", &notes[second..], &notes[..second]);
    assert_eq!(parse(swapped), Err(ForkEvidenceError::Form));
    assert_eq!(ForkEvidence::parse(&[0xff]), Err(ForkEvidenceError::NotUtf8));
    let large = vec![b'\n'; jurat_log::MAX_FORK_EVIDENCE_BYTES + 1];
    assert_eq!(ForkEvidence::parse(&large), Err(ForkEvidenceError::TooLarge(large.len())));
}

proptest! {
    #[test]
    fn two_sizes_contradict_each_other_where_a_leaf_differs(
        new in 2_usize..200, (old, leaf) in any::<(Index, Index)>(), bit: usize,
    ) {
        let old = old.index(new - 1) + 1;
        let leaf = leaf.index(old);
        let (ours, theirs) = (tree(new), forked(old, leaf));
        let smaller = note(old, theirs.root(), 1, &[11]);
        let larger = note(new, ours.root(), 1, &[11]);
        let proof = ConsistencyProof::generate_prefix(&ours, size(old), size(new)).unwrap();
        prop_assert_eq!(proof.prefix_root(size(old), size(new), &ours.root()), ours.root_at(size(old)).map_err(|_| unreachable!()));
        let evidence = ForkEvidence::different_sizes(smaller.clone(), larger.clone(), proof.clone()).unwrap();
        prop_assert_eq!(evidence.verify(&policy()).unwrap().both.len(), 2);
        prop_assert_eq!(ForkEvidence::parse(evidence.to_string().as_bytes()), Ok(evidence.clone()));
        // Other hashes are refused, and so are two checkpoints of one log.
        for changed in damage(proof.hashes(), bit) {
            let changed = ConsistencyProof::new(changed).unwrap();
            prop_assert!(ForkEvidence::different_sizes(smaller.clone(), larger.clone(), changed).is_err());
        }
        let honest = note(old, ours.root_at(size(old)).unwrap(), 1, &[11]);
        prop_assert_eq!(
            ForkEvidence::different_sizes(honest.clone(), larger.clone(), proof.clone()),
            Err(ForkEvidenceError::Consistent)
        );
        for changed in damage(proof.hashes(), bit) {
            let changed = ConsistencyProof::new(changed).unwrap();
            prop_assert!(ForkEvidence::different_sizes(honest.clone(), larger.clone(), changed).is_err());
        }
        // A file with a changed byte accuses no further signer.
        let mut bytes = evidence.to_string().into_bytes();
        let position = bit % bytes.len();
        bytes[position] ^= 1;
        if let Ok(changed) = ForkEvidence::parse(&bytes)
            && let Ok(signers) = changed.verify(&policy())
        {
            prop_assert!(signers.both.iter().all(|key| evidence.verify(&policy()).unwrap().both.contains(key)));
        }
    }
}

#[test]
fn only_two_checkpoints_of_one_log_in_their_order_are_evidence() {
    use ForkEvidenceError::{Form, Header, Origins};

    let (five, other, six) = (
        note(5, tree(5).root(), 1, &[]),
        note(5, forked(5, 2).root(), 1, &[]),
        note(6, tree(6).root(), 1, &[]),
    );
    let signed = |text: NoteText| {
        Note::new(text.clone(), text.sign(KeyName::new(LOG).unwrap(), &SigningKey::from_seed(&[1; 32])))
    };
    let elsewhere = Checkpoint::new(Origin::new("other.example").unwrap(), size(5), forked(5, 2).root());
    assert_eq!(ForkEvidence::same_size(five.clone(), signed(elsewhere.to_text())), Err(Origins));
    let none = ConsistencyProof::default;
    assert_eq!(ForkEvidence::different_sizes(five.clone(), other.clone(), none()), Err(Form));
    assert_eq!(ForkEvidence::different_sizes(six, five.clone(), none()), Err(Form));

    let parse = |text: &str| ForkEvidence::parse(text.as_bytes());
    let header = "jurat/v1/fork-evidence";
    let prose = signed(NoteText::new("no checkpoint\n").unwrap());
    for pair in [[five.clone(), prose.clone()], [prose, five.clone()]] {
        let notes = pair.each_ref().map(|note| format!("checkpoint {}\n{note}", note.to_string().len()));
        let [first, second] = pair;
        for refused in [
            parse(&format!("{header}\n\n{}", notes.concat())),
            ForkEvidence::same_size(first.clone(), second.clone()),
            ForkEvidence::different_sizes(first, second, none()),
        ] {
            assert!(matches!(refused, Err(ForkEvidenceError::Checkpoint(_))), "{refused:?}");
        }
    }

    let file = ForkEvidence::same_size(five, other).unwrap().to_string();
    let hash = format!("{}=\n", "A".repeat(43));
    let too_long = Err(ProofError::TooLong.into());
    assert_eq!(parse(&file.replacen("\n\n", &format!("\n{hash}\n"), 1)), too_long);
    assert_eq!(parse(&format!("{header}\n{}", hash.repeat(ConsistencyProof::MAX_HASHES + 1))), too_long);
    assert_eq!(parse(header), Err(Header));
    for end in [header.len() + 1, header.len() + 2, file.len() - 1] {
        assert_eq!(parse(&file[..end]), Err(Form), "{end}");
    }
}

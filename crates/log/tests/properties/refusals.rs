//! Refusals that only a caller of single functions can reach.

use jurat_crypto::Digest;
use jurat_log::{
    ConsistencyProof, EndorsementError, Failed, LeafIndex, Note, NoteSignature, NoteText, Policy, Receipt,
    ReceiptError, SubjectEntries, SubjectProof, SubjectProofError, Subtree, SubtreeError, Tree, TreeSize,
    UnixSeconds,
    policy::{PolicyDraft, PolicyError, PolicyWord},
    verify_subject,
};

use super::council::{checkpoint, cosignature, cosigner_vkey, log_vkey, members, note, policy};

fn size(size: u64) -> TreeSize {
    TreeSize::new(size).unwrap()
}

#[test]
fn signatures_that_are_verified_together_hold_only_if_each_does() {
    let [own, other] = [1, 2].map(|entries| note(&checkpoint(size(entries), Digest::of(b"")), [1]));
    let keys = [log_vkey(0), cosigner_vkey(1)];
    let holds = |log: &NoteSignature, cosignature: &NoteSignature| {
        NoteSignature::verify_together(own.text(), &[(log, &keys[0]), (cosignature, &keys[1])]).is_ok()
    };
    let (ours, theirs) = (own.signatures(), other.signatures());
    assert!(holds(&ours[0], &ours[1]));
    for (log, cosignature) in
        [(&theirs[0], &ours[1]), (&ours[0], &theirs[1]), (&ours[1], &ours[1]), (&ours[0], &ours[0])]
    {
        assert!(!holds(log, cosignature));
    }
}

#[test]
fn only_a_checkpoint_is_endorsed_or_gets_cosignatures() {
    let checkpoint = checkpoint(size(1), Digest::of(b""));
    let mut other = Note::new(NoteText::new("a text\n").unwrap(), cosignature(&checkpoint, 0));
    assert!(matches!(policy(1).check(&other), Err(EndorsementError::Checkpoint(_))));
    policy(4).add_cosignatures(&mut other, vec![cosignature(&checkpoint, 1)]);
    assert_eq!(other.signatures().len(), 1);
}

#[test]
fn a_policy_is_built_only_from_words_and_from_keys_that_differ() {
    assert_eq!(PolicyWord::new(""), Err(PolicyError::EmptyWord));
    for octet in [b'\n', b' ', 0x7f] {
        assert_eq!(PolicyWord::new([b'a', octet]), Err(PolicyError::WordOctet(octet)));
    }
    let word = PolicyWord::new("!~").unwrap();
    assert_eq!(PolicyDraft::new().with_quorum(Some(&word)), Err(PolicyError::UnknownName(word)));

    let mut twins = members(4);
    twins[3].cosigner = cosigner_vkey(0);
    assert!(matches!(Policy::council(&twins, 3), Err(PolicyError::DuplicateKey(_))));
    assert!(UnixSeconds::try_from(u64::MAX >> 1).is_ok() && UnixSeconds::try_from(1 << 63).is_err());
}

#[test]
fn a_range_lies_within_its_tree() {
    assert!(Subtree::new(2, size(2)).is_ok());
    assert!(matches!(Subtree::new(3, size(2)), Err(SubtreeError::Reversed { .. })));
    let subtree = Subtree::new(2, size(4)).unwrap();
    let position = |index| subtree.position(LeafIndex::new(index).unwrap()).map(LeafIndex::value);
    assert_eq!([1, 2, 3, 4].map(position), [None, Some(0), Some(1), None]);

    let mut tree = Tree::new();
    tree.append(Digest::of(b"a leaf"));
    let proof = ConsistencyProof::generate_prefix(&tree, size(1), size(1)).unwrap();
    assert_eq!(proof.prefix_root(size(1), size(1), &tree.root()), Ok(tree.root()));
    for old in [0, 2] {
        assert!(ConsistencyProof::generate_prefix(&tree, size(old), size(1)).is_err());
        assert!(proof.prefix_root(size(old), size(1), &tree.root()).is_err());
    }
}

#[test]
fn each_field_of_a_proof_is_needed_and_the_last_entry_is_fixed() {
    let indexes = [3, 5].map(|index| LeafIndex::new(index).unwrap());
    let subject = Digest::of(b"a file");
    let hash = data_encoding::BASE64.encode(SubjectEntries::chain(None, &indexes).as_bytes());
    let proof = |end: &str| format!("jurat/v1/subject-proof\nsubject {subject}\n{end}\n");

    let present = format!("present 3 2 {hash}");
    let entries = SubjectProof::parse(proof(&present).as_bytes()).unwrap().claim().unwrap();
    assert!(entries.end_with(SubjectEntries::chain(None, &indexes[..1]), indexes[1]));
    assert!(!entries.end_with(SubjectEntries::chain(None, &[]), indexes[0]));

    for end in [
        present.clone(),
        format!("absent leaf {subject} 3 2 {hash}"),
        format!("absent inner 0 {} {hash} {hash}", "0".repeat(64)),
    ] {
        assert!(SubjectProof::parse(proof(&end).as_bytes()).is_ok());
        for place in 0..end.split(' ').count() {
            let mut words: Vec<_> = end.split(' ').collect();
            words[place] = "?";
            assert_eq!(
                SubjectProof::parse(proof(&words.join(" ")).as_bytes()),
                Err(SubjectProofError::Line(3))
            );
        }
    }
    let without_note = proof(&present) + "\nnot a note\n";
    assert!(matches!(verify_subject(without_note.as_bytes(), &subject, &policy(1)), Err(Failed::Note(_))));
    assert_eq!(Receipt::parse(b"c2sp.org/tlog-proof@v1\nextra AAAA\n"), Err(ReceiptError::NoIndex));
}

//! Cosignatures on plain checkpoints count for the tree, and never for extension lines.

use jurat_crypto::{Digest, KeyName, SignatureType, Vkey};
use jurat_log::{Checkpoint, Cosignature, EndorsementError, Note, NoteSignature, Policy, TreeSize};
use proptest::prelude::*;

use crate::properties::council::{ORIGIN, checkpoint, cosigning_key, log_vkey, note, time};

/// Cosigners 0 to 3 are the members.
const FOLLOWER: u8 = 4;
const OUTSIDER: u8 = 5;

fn vkey(cosigner: u8) -> Vkey {
    let name = match cosigner {
        FOLLOWER => format!("{ORIGIN}/followers/library"),
        OUTSIDER => "witness.example".into(),
        member => format!("{ORIGIN}/{member}"),
    };
    Vkey::new(
        KeyName::new(name).unwrap(),
        SignatureType::CosignatureV1,
        cosigning_key(cosigner).verifying_key(),
    )
}

fn policy() -> Policy {
    let logs = (0..4).map(|member| format!("log {}\n", log_vkey(member)));
    let witnesses = (0..=OUTSIDER).map(|cosigner| format!("witness w{cosigner} {}\n", vkey(cosigner)));
    Policy::parse((logs.chain(witnesses).collect::<String>() + "quorum w5\n").as_bytes()).unwrap()
}

fn whole(root: &[u8]) -> Checkpoint {
    checkpoint(TreeSize::new(7).unwrap(), Digest::of(root))
}

fn cosign(checkpoint: &Checkpoint, cosigner: u8) -> NoteSignature {
    let vkey = vkey(cosigner);
    Cosignature::sign(checkpoint, &cosigning_key(cosigner), time(cosigner))
        .to_line(vkey.name().clone(), *vkey.key())
}

fn cosign_plain(whole: &Checkpoint, cosigner: u8) -> NoteSignature {
    cosign(&Checkpoint::new(whole.origin().clone(), whole.size(), *whole.root()), cosigner)
}

/// Writes the carried line as docs/formats.md describes it.
fn carried(whole: &Checkpoint, cosigner: u8) -> NoteSignature {
    let vkey = vkey(cosigner);
    let name = vkey.name().as_str();
    let id =
        Digest::of(&[name.as_bytes(), b"\n\xffjurat/v1/plain-cosignature", vkey.key().as_bytes()].concat());
    let bytes = [&id.as_bytes()[..4], cosign_plain(whole, cosigner).bytes()].concat();
    format!("\u{2014} {name} {}", data_encoding::BASE64.encode(&bytes)).parse().unwrap()
}

fn with(whole: &Checkpoint, lines: impl IntoIterator<Item = NoteSignature>) -> Note {
    let mut note = note(whole, []);
    lines.into_iter().try_for_each(|line| note.add(line)).unwrap();
    note
}

#[test]
fn only_an_outsiders_line_is_carried_and_other_verifiers_ignore_it() {
    let whole = whole(b"root");
    let mut note = with(&whole, []);
    policy()
        .add_cosignatures(&mut note, (0..=OUTSIDER).map(|cosigner| cosign_plain(&whole, cosigner)).collect());
    assert_eq!(note, with(&whole, [carried(&whole, OUTSIDER)]));
    assert_eq!(note.verify([&log_vkey(0), &vkey(OUTSIDER)]).unwrap().len(), 1);
}

#[test]
fn a_line_for_another_tree_or_under_the_usual_id_is_refused() {
    let own = whole(b"root");
    for line in [carried(&whole(b"other"), OUTSIDER), cosign_plain(&own, OUTSIDER)] {
        assert!(matches!(policy().check(&with(&own, [line])), Err(EndorsementError::BadCosignature(_))));
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    /// One faulty member invents extension lines for a true tree, on which everybody has cosigned.
    #[test]
    fn only_whole_signatures_vouch_for_extension_lines(signers in prop::collection::btree_set(0..=OUTSIDER, 0..=5)) {
        let invented = whole(b"root").with_extension("invented").unwrap();
        let plain = (0..=OUTSIDER).map(|cosigner| carried(&invented, cosigner));
        let lines = plain.chain(signers.iter().map(|cosigner| cosign(&invented, *cosigner)));
        let endorsement = policy().check(&with(&invented, lines)).unwrap();
        prop_assert_eq!(endorsement.extensions_agreed, signers.range(..FOLLOWER).count() >= 3);
        prop_assert_eq!(endorsement.cosigners.len(), signers.range(..OUTSIDER).count() + 1);
    }
}

//! Checkpoints of logs that sign with ECDSA.

use data_encoding::{BASE64, HEXLOWER};
use jurat_crypto::Digest;
use jurat_log::{
    Checkpoint, Endorsement, EndorsementError, ForkEvidence, Note, Policy, policy::MAX_POLICY_ITEMS,
};
use p256::ecdsa::{Signature, SigningKey, signature::Signer as _};

use super::council::{cosignature, cosigner_vkey, log_vkey};

const NAME: &str = "ct.example/log";
const NOTE: u8 = 2;
const TREE_HEAD: u8 = 5;
/// The part of a `SubjectPublicKeyInfo` on P-256 before the point.
const KEY_PREFIX: &[u8] = b"3059301306072a8648ce3d020106082a8648ce3d030107034200";

fn key(number: u8) -> SigningKey {
    SigningKey::from_slice(&[number; 32]).unwrap()
}

fn der() -> Vec<u8> {
    [HEXLOWER.decode(KEY_PREFIX).unwrap(), key(1).verifying_key().to_sec1_bytes().into()].concat()
}

fn id(kind: u8, der: &[u8]) -> Vec<u8> {
    let named = Digest::of_parts(&[NAME.as_bytes(), &[b'\n', kind], Digest::of(der).as_bytes()]);
    (if kind == NOTE { Digest::of(der) } else { named }).as_bytes()[..4].into()
}

fn vkey(kind: u8, der: &[u8]) -> String {
    format!("{NAME}+{}+{}", HEXLOWER.encode(&id(kind, der)), BASE64.encode(&[&[kind], der].concat()))
}

fn text(origin: &str, extensions: &str) -> String {
    format!("{origin}\n7\n{}\n{extensions}", BASE64.encode(&[9; 32]))
}

fn signed(signer: u8, message: &[u8]) -> Vec<u8> {
    let signature: Signature = key(signer).sign(message);
    signature.to_der().as_bytes().into()
}

/// Returns the signature of type 0x05 on the tree of [`text`], with a stated length that may be too large.
fn tree_head(signer: u8, excess: u8) -> Vec<u8> {
    let der = signed(signer, &[&[0, 1][..], &[0; 8], &7_u64.to_be_bytes(), &[9; 32]].concat());
    [&[0; 8][..], &[4, 3, 0, u8::try_from(der.len()).unwrap() + excess], &der].concat()
}

/// Checks a text with these signatures of the log and one cosignature, under a policy for this origin.
fn check(
    kind: u8,
    origin: &str,
    text: &str,
    signatures: &[Vec<u8>],
) -> Result<Endorsement, EndorsementError> {
    policy(kind, origin).check(&note(kind, text, signatures))
}

fn policy(kind: u8, origin: &str) -> Policy {
    let text =
        format!("origin {origin}\nlog {}\nwitness w {}\nquorum w\n", vkey(kind, &der()), cosigner_vkey(0));
    Policy::parse(text.as_bytes()).unwrap()
}

fn note(kind: u8, text: &str, signatures: &[Vec<u8>]) -> Note {
    let line = |signature: &Vec<u8>| {
        format!("\u{2014} {NAME} {}\n", BASE64.encode(&[&id(kind, &der())[..], signature].concat()))
    };
    let mut note =
        Note::parse(format!("{text}\n{}", signatures.iter().map(line).collect::<String>()).as_bytes())
            .unwrap();
    note.add(cosignature(&Checkpoint::parse(note.text()).unwrap(), 0)).unwrap();
    note
}

#[test]
fn a_foreign_log_has_its_origin_in_the_policy_and_is_named_for_its_fork() {
    let policy = policy(NOTE, NAME);
    assert_eq!(policy.origins().collect::<Vec<_>>(), [NAME]);

    let [one, other] = [9, 8].map(|root| {
        let text = format!("{NAME}\n7\n{}\n", BASE64.encode(&[root; 32]));
        note(NOTE, &text, &[signed(1, text.as_bytes())])
    });
    let signers = ForkEvidence::same_size(one, other).unwrap().verify(&policy).unwrap();
    assert_eq!(signers.both, [vkey(NOTE, &der()).parse().unwrap(), cosigner_vkey(0).into()]);
}

#[test]
fn a_foreign_key_signs_only_for_its_origin_and_vouches_for_no_extension_line() {
    let own = text("a log", "a line\n");
    let [genuine, forged] = [1, 2].map(|signer| signed(signer, own.as_bytes()));
    assert!(!check(NOTE, "a log", &own, std::slice::from_ref(&genuine)).unwrap().extensions_agreed);
    for signatures in [vec![forged.clone()], vec![genuine.clone(), forged], vec![vec![0; 70]]] {
        assert!(matches!(check(NOTE, "a log", &own, &signatures), Err(EndorsementError::NoLogSignature(_))));
    }
    assert!(matches!(
        check(NOTE, "another log", &own, std::slice::from_ref(&genuine)),
        Err(EndorsementError::UnknownOrigin(_))
    ));

    // The policy lists this origin too, but with another key.
    let two_logs = format!("a log\nlog {}\norigin another log", log_vkey(0));
    assert!(matches!(check(NOTE, &two_logs, &own, &[genuine]), Err(EndorsementError::NoLogSignature(_))));
}

#[test]
fn a_tree_head_covers_neither_another_origin_nor_extension_lines() {
    assert!(check(TREE_HEAD, NAME, &text(NAME, ""), &[tree_head(1, 0)]).is_ok());
    let mut other_algorithm = tree_head(1, 0);
    other_algorithm[9] = 1;
    for (origin, extensions, signature) in [
        ("another log", "", tree_head(1, 0)),
        (NAME, "a line\n", tree_head(1, 0)),
        (NAME, "", tree_head(2, 0)),
        (NAME, "", tree_head(1, 1)),
        (NAME, "", other_algorithm),
        (NAME, "", vec![0; 7]),
        (NAME, "", tree_head(1, 0)[..11].into()),
    ] {
        let refusal = check(TREE_HEAD, origin, &text(origin, extensions), &[signature]);
        assert!(matches!(refusal, Err(EndorsementError::NoLogSignature(_))), "{origin} {extensions}");
    }
}

#[test]
fn a_policy_has_only_well_formed_foreign_keys_and_not_too_many() {
    let parses = |lines: &str| Policy::parse(format!("{lines}quorum none\n").as_bytes()).is_ok();
    let log = format!("log {}\n", vkey(NOTE, &der()));
    assert!(parses(&log.repeat(MAX_POLICY_ITEMS)) && !parses(&log.repeat(MAX_POLICY_ITEMS + 1)));
    assert!(!parses(&format!("origin\n{log}")));

    let mut off_the_curve = der();
    off_the_curve[90] ^= 1;
    let with_wrong_id = vkey(NOTE, &der()).replace(&HEXLOWER.encode(&id(NOTE, &der())), "00000000");
    for bad in [vkey(3, &der()), vkey(NOTE, &der()[1..]), vkey(NOTE, &off_the_curve), with_wrong_id] {
        assert!(!parses(&format!("log {bad}\n")), "{bad}");
    }
}

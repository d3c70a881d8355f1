//! Attacks by one faulty member of a council, which must fail under any policy. The member rewrites a line of
//! a checkpoint and signs it with all its keys. Honest witnesses outside the council cosign it unread, and
//! signatures of the other members are copied if they still cover the text.

use jurat_crypto::{Digest, KeyName, MlDsaSigningKey, MlDsaVkey, SignatureType, Vkey};
use jurat_log::{
    Check, Checkpoint, Cosignature, InclusionProof, LeafIndex, MlDsaCosignature, Note, NoteSignature,
    NoteText, Policy, Receipt, SubjectMap, Tree, UnixSeconds, leaf_hash, verify_leaf, verify_subject,
};
use proptest::prelude::*;

use crate::properties::{
    council::{ORIGIN, checkpoint_over, cosigning_key, log_key, log_vkey, stamp, time},
    subjects::Memory,
    tree::index,
};

const MEMBERS: u8 = 4;
/// Number of the first witness outside the council; the others follow.
const OUTSIDE: u8 = 50;

fn name(signer: u8) -> KeyName {
    let name = if signer < OUTSIDE {
        format!("{ORIGIN}/member-{signer}")
    } else {
        format!("witness-{signer}.example")
    };
    KeyName::new(name).unwrap()
}

fn vkey(signer: u8) -> Vkey {
    Vkey::new(name(signer), SignatureType::CosignatureV1, cosigning_key(signer).verifying_key())
}

fn ml_dsa_key(signer: u8) -> MlDsaSigningKey {
    MlDsaSigningKey::from_seed(&[signer; 32])
}

fn ml_dsa_vkey(signer: u8) -> MlDsaVkey {
    MlDsaVkey::new(name(signer), ml_dsa_key(signer).verifying_key().clone())
}

fn cosign(checkpoint: &Checkpoint, signer: u8) -> NoteSignature {
    let key = cosigning_key(signer);
    Cosignature::sign(checkpoint, &key, time(signer)).to_line(name(signer), key.verifying_key())
}

fn cosign_ml_dsa(checkpoint: &Checkpoint, signer: u8) -> NoteSignature {
    let (key, vkey) = (ml_dsa_key(signer), ml_dsa_vkey(signer));
    MlDsaCosignature::sign(checkpoint, &name(signer), &key, time(signer)).to_line(&vkey)
}

/// A member's log key of type 0x06.
fn ml_dsa_log_vkey(member: u8) -> MlDsaVkey {
    MlDsaVkey::new(KeyName::new(ORIGIN).unwrap(), ml_dsa_key(member).verifying_key().clone())
}

fn sign_ml_dsa(checkpoint: &Checkpoint, member: u8) -> NoteSignature {
    let (key, vkey) = (ml_dsa_key(member), ml_dsa_log_vkey(member));
    MlDsaCosignature::sign(checkpoint, vkey.name(), &key, time(member)).to_line(&vkey)
}

/// A log of nine leaves with a checkpoint. Leaf 4 is about a file.
struct Log {
    tree: Tree,
    nodes: Memory,
    subjects: SubjectMap,
    checkpoint: Checkpoint,
}

fn attested() -> Digest {
    Digest::of(b"attested")
}

fn log() -> Log {
    let tree: Tree = (0..9_u8).map(|leaf| leaf_hash(&[leaf])).collect();
    let (mut nodes, mut subjects) = (Memory::default(), SubjectMap::EMPTY);
    subjects.extend(&mut nodes, &[(attested(), index(4))]).unwrap();
    let checkpoint = checkpoint_over(tree.size(), tree.root(), &subjects.root());
    Log { tree, nodes, subjects, checkpoint }
}

impl Log {
    fn receipt(&self, note: &Note) -> String {
        let index = LeafIndex::new(4).unwrap();
        let proof = InclusionProof::generate(&self.tree, index, self.tree.size()).unwrap();
        Receipt::without_extra(index, proof, note).to_string()
    }
}

/// Rewrites one line of the checkpoint; the result is still well-formed.
fn rewrite(checkpoint: &Checkpoint, line: usize) -> Checkpoint {
    let text = checkpoint.to_text();
    let mut lines: Vec<String> = text.as_str().lines().map(str::to_owned).collect();
    let other = data_encoding::BASE64.encode(Digest::of(b"").as_bytes());
    let at = line.min(5);
    lines[at] = match line {
        0 => "other.example/log".into(),
        1 => "10".into(),
        2 => other,
        3 => "jurat.batch 3 1234 946684800000".into(),
        4 => format!("jurat.registry {other}"),
        5 => format!("jurat.subjects {other}"),
        // An additional line, which claims that all attestations in the log have SHA-256 digests.
        _ => lines[5].clone() + "\njurat.digests sha256",
    };
    Checkpoint::parse(&NoteText::new(lines.join("\n") + "\n").unwrap()).unwrap()
}

/// Creates the note that member 0 can forge from a checkpoint alone.
fn forged(honest: &Checkpoint, line: usize) -> Note {
    let forged = rewrite(honest, line);
    let text = forged.to_text();
    let mut note = Note::new(text.clone(), text.sign(KeyName::new(ORIGIN).unwrap(), &log_key(0)));
    let mut lines = vec![cosign(&forged, 0), cosign_ml_dsa(&forged, 0), sign_ml_dsa(&forged, 0)];
    // The others sign the tree themselves, so they would have to be faulty too to sign a different one.
    if line > 2 {
        lines.extend((1..MEMBERS).map(|member| cosign_ml_dsa(honest, member)));
        lines.extend((1..MEMBERS).map(|member| sign_ml_dsa(honest, member)));
        lines.extend((OUTSIDE..OUTSIDE + MEMBERS).map(|witness| cosign(&forged, witness)));
    }
    for line in lines {
        note.add(line).unwrap();
    }
    note
}

/// A policy with these groups and all existing witnesses.
fn policy(log_keys: u8, groups: &str) -> Policy {
    let mut text: String = (0..log_keys).map(|member| format!("log {}\n", log_vkey(member))).collect();
    for place in 0..MEMBERS {
        text += &format!("witness own-{place} {}\n", vkey(place));
        text += &format!("witness pq-{place} {}\n", ml_dsa_vkey(place));
        text += &format!("witness out-{place} {}\n", vkey(OUTSIDE + place));
    }
    // A policy may list only some of the witnesses.
    if log_keys == 1 {
        let keep = |line: &&str| line.starts_with("log") || groups.contains(line.split(' ').nth(1).unwrap());
        text = text.lines().filter(keep).map(|line| format!("{line}\n")).collect();
    }
    Policy::parse((text + groups).as_bytes()).unwrap()
}

fn group(name: &str, threshold: &str) -> String {
    format!("group {name} {threshold} {name}-0 {name}-1 {name}-2 {name}-3\n")
}

prop_compose! {
    /// Policies with one to three kinds of witnesses, a threshold for each, and any rule over them.
    fn policies()(
        kinds in prop::sample::subsequence(vec!["own", "pq", "out"], 1..=3),
        thresholds in prop::array::uniform3(prop::sample::select(vec!["any", "2", "3", "all"])),
        top in prop::sample::select(vec!["any", "all"]),
    ) -> Policy {
        let groups: String = kinds.iter().zip(thresholds).map(|(kind, needed)| group(kind, needed)).collect();
        policy(MEMBERS, &format!("{groups}group top {top} {}\nquorum top\n", kinds.join(" ")))
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn one_member_proves_no_time_and_no_absence_under_any_policy(policy in policies(), line in 0_usize..=6) {
        let mut log = log();
        let note = forged(&log.checkpoint, line);
        if let Ok(verified) = verify_leaf(log.receipt(&note).as_bytes(), &leaf_hash(&[4]), &policy) {
            prop_assert_eq!(verified.endorsement.checkpoint.root(), log.checkpoint.root());
            prop_assert_eq!(verified.batch, None);
        }
        // Either the map is now empty, or the forger proves the truth with another date.
        let map = if line == 5 { SubjectMap::EMPTY } else { log.subjects };
        let proof = map.prove(&mut log.nodes, &attested()).unwrap().with_checkpoint(&note).to_string();
        prop_assert!(verify_subject(proof.as_bytes(), &attested(), &policy).is_err());
    }
}

/// Returns one policy of each type that people write. Each lists only the keys that it needs.
fn types_of_policies() -> Vec<(&'static str, Policy)> {
    let logs = |count| (0..count).map(|member| format!("log {}\n", log_vkey(member))).collect::<String>();
    let ml_dsa_logs =
        |count| (0..count).map(|member| format!("log {}\n", ml_dsa_log_vkey(member))).collect::<String>();
    let witnesses = |kind: &str, vkey: fn(u8) -> String| {
        let lines = (0..MEMBERS).map(|place| format!("witness {kind}-{place} {}\n", vkey(place)));
        lines.collect::<String>() + &group(kind, "3") + &format!("quorum {kind}\n")
    };
    let own = witnesses("own", |place| vkey(place).to_string());
    let outside = witnesses("out", |place| vkey(OUTSIDE + place).to_string());
    let ml_dsa = witnesses("pq", |place| ml_dsa_vkey(place).to_string());
    let types = [
        ("a council", logs(MEMBERS) + &own),
        ("a lone log key and the council", logs(1) + &own),
        ("a lone log key and outside witnesses", logs(1) + &outside),
        ("outside witnesses", logs(MEMBERS) + &outside),
        ("ML-DSA witnesses", logs(MEMBERS) + &ml_dsa),
        ("a lone ML-DSA log key and outside witnesses", ml_dsa_logs(1) + &outside),
        ("ML-DSA log keys and witnesses", ml_dsa_logs(MEMBERS) + &ml_dsa),
    ];
    types.map(|(name, text)| (name, Policy::parse(text.as_bytes()).unwrap())).into()
}

#[test]
fn one_member_alters_no_line_under_a_policy_of_any_type() {
    let mut log = log();
    let text = log.checkpoint.to_text();
    let sign = |member| text.sign(KeyName::new(ORIGIN).unwrap(), &log_key(member));
    let mut honest = Note::new(text.clone(), sign(0));
    for place in 0..MEMBERS {
        honest.add(cosign(&log.checkpoint, place)).unwrap();
        honest.add(cosign(&log.checkpoint, OUTSIDE + place)).unwrap();
        honest.add(cosign_ml_dsa(&log.checkpoint, place)).unwrap();
        honest.add(sign_ml_dsa(&log.checkpoint, place)).unwrap();
    }
    for (name, policy) in types_of_policies() {
        let verify =
            |log: &Log, note: &Note| verify_leaf(log.receipt(note).as_bytes(), &leaf_hash(&[4]), &policy);
        verify(&log, &honest).unwrap_or_else(|error| panic!("{name}: {error}"));
        for line in 0..=6 {
            let note = forged(&log.checkpoint, line);
            // No policy takes one member's word for the origin or the tree, whatever proof leads there.
            assert!(line > 2 || policy.check(&note).is_err(), "{name}, line {line}");
            if let Ok(verified) = verify(&log, &note) {
                assert!(line > 2 && verified.batch.is_none(), "{name}, line {line}");
            }
            for map in [SubjectMap::EMPTY, log.subjects] {
                let proof = map.prove(&mut log.nodes, &attested()).unwrap().with_checkpoint(&note);
                let proven = verify_subject(proof.to_string().as_bytes(), &attested(), &policy);
                assert!(proven.is_err(), "{name}, line {line}: {proven:?}");
            }
        }
    }
}

/// Shows what each policy proves with honest signatures.
#[test]
fn time_and_absence_take_a_quorum_of_the_log_s_own_members() {
    let mut log = log();
    let checkpoint = log.checkpoint.clone();
    let text = checkpoint.to_text();
    let sign = |member| text.sign(KeyName::new(ORIGIN).unwrap(), &log_key(member));
    let mut note = Note::new(text.clone(), sign(0));
    for place in 0..MEMBERS {
        note.add(cosign(&checkpoint, place)).unwrap();
        note.add(cosign_ml_dsa(&checkpoint, place)).unwrap();
        note.add(cosign(&checkpoint, OUTSIDE + place)).unwrap();
    }
    let mut all_logs = Note::new(text.clone(), sign(0));
    note.signatures()[1..].iter().for_each(|line| all_logs.add(line.clone()).unwrap());
    (1..3).for_each(|member| all_logs.add(sign(member)).unwrap());

    let proves = |log: &mut Log, note: &Note, policy: &Policy| {
        let verified = verify_leaf(log.receipt(note).as_bytes(), &leaf_hash(&[4]), policy).unwrap();
        let proof = log.subjects.prove(&mut log.nodes, &Digest::of(b"never")).unwrap().with_checkpoint(note);
        let absent = verify_subject(proof.to_string().as_bytes(), &Digest::of(b"never"), policy);
        match verified.batch {
            Some(batch) => assert_eq!((batch, absent.unwrap().entries), (stamp(), None)),
            None => assert_eq!(absent.unwrap_err().check(), Check::Policy),
        }
        verified.batch.is_some()
    };
    // The members' signatures count if the policy lists their keys, whichever witnesses form the quorum.
    for kind in ["own", "pq", "out"] {
        let policy = policy(MEMBERS, &(group(kind, "3") + &format!("quorum {kind}\n")));
        assert!(proves(&mut log, &note, &policy), "{kind}");
    }
    // If the policy lists none of the members' cosigning keys, only the log's signatures remain.
    let others = |kind: &str| {
        let policy = policy(MEMBERS, &(group(kind, "3") + &format!("quorum {kind}\n"))).to_string();
        let listed = policy.lines().filter(|line| !line.starts_with("witness own-"));
        Policy::parse(listed.map(|line| format!("{line}\n")).collect::<String>().as_bytes()).unwrap()
    };
    for kind in ["pq", "out"] {
        assert!(!proves(&mut log, &note, &others(kind)), "{kind}");
        assert!(proves(&mut log, &all_logs, &others(kind)), "{kind} with three log signatures");
    }
    // A log key may belong to any member, and a policy that requires other cosigners than the named member
    // does not trust that member alone.
    for groups in ["own-0 out-0 out-1", "own-1 out-0 out-1", "pq-1 out-0 out-1", "pq-0 out-0 out-1"] {
        let policy = policy(1, &format!("group two 2 {groups}\nquorum two\n"));
        assert!(!proves(&mut log, &forged(&checkpoint, 3), &policy), "{groups}");
    }
    assert!(!proves(&mut log, &note, &policy(1, "quorum out-0\n")));
    assert!(proves(&mut log, &note, &policy(1, "quorum own-0\n")), "a log that is kept alone");
    assert!(proves(&mut log, &note, &policy(1, "group both all own-0 pq-0\nquorum both\n")));
}

/// A source that always serves the same checkpoint can't make it look recent: no minority can give it a new
/// date.
#[test]
fn a_checkpoint_is_as_recent_as_a_quorum_says() {
    let log = log();
    let at = |place: u8, seconds| {
        let (key, name) = (cosigning_key(OUTSIDE + place), name(OUTSIDE + place));
        let time = UnixSeconds::new(seconds).unwrap();
        Cosignature::sign(&log.checkpoint, &key, time).to_line(name, key.verifying_key())
    };
    let text = log.checkpoint.to_text();
    let date_by = |clocks: [u64; 4], groups: &str| {
        let mut note = Note::new(text.clone(), text.sign(KeyName::new(ORIGIN).unwrap(), &log_key(0)));
        for (place, seconds) in (0..).zip(clocks) {
            note.add(at(place, seconds)).unwrap();
        }
        let text = policy(MEMBERS, groups).to_string();
        let listed = text.lines().filter(|line| !line.starts_with("witness own-"));
        let policy = Policy::parse(listed.map(|line| format!("{line}\n")).collect::<String>().as_bytes());
        policy.unwrap().check(&note).unwrap().claimed_time().map(|time| time.0)
    };
    let date = |groups: &str| date_by([100, 90, 80, 4_000_000_000], groups);
    assert_eq!(date_by([100, 90, 0, 0], &(group("out", "3") + "quorum out\n")), None, "zero is no date");
    assert_eq!(date(&(group("out", "3") + "quorum out\n")), Some(90_000));
    assert_eq!(date(&(group("out", "all") + "quorum out\n")), Some(80_000));
    // If no cosignature is required, any date counts.
    assert_eq!(date("quorum none\n"), Some(4_000_000_000_000));
}

/// A log's key may be of type 0x06 (C2SP tlog-checkpoint). It signs the tree in the name of the origin.
#[test]
fn a_log_may_sign_with_ml_dsa() {
    let log = log();
    let (key, origin) = (ml_dsa_key(9), KeyName::new(ORIGIN).unwrap());
    let vkey = MlDsaVkey::new(origin.clone(), key.verifying_key().clone());
    let line = MlDsaCosignature::sign(&log.checkpoint, &origin, &key, time(9)).to_line(&vkey);
    let mut note = Note::new(log.checkpoint.to_text(), line);
    note.add(cosign(&log.checkpoint, OUTSIDE)).unwrap();
    let text = format!("log {vkey} https://log.example\nwitness w {}\nquorum w\n", self::vkey(OUTSIDE));
    let policy = Policy::parse(text.as_bytes()).unwrap();
    assert_eq!(policy.to_string(), text);
    let verified = verify_leaf(log.receipt(&note).as_bytes(), &leaf_hash(&[4]), &policy).unwrap();
    assert_eq!((verified.index, verified.batch), (index(4), None));
    assert_eq!(verified.endorsement.ml_dsa_logs, [vkey.into()]);

    let moved = rewrite(&log.checkpoint, 2).to_text();
    let mut forged = Note::new(moved, note.signatures()[0].clone());
    forged.add(cosign(&rewrite(&log.checkpoint, 2), OUTSIDE)).unwrap();
    assert!(matches!(policy.check(&forged), Err(jurat_log::EndorsementError::BadMlDsaLogSignature(_))));
    let twice = format!("log {}\n{text}", text.split(' ').nth(1).unwrap());
    assert!(Policy::parse(twice.as_bytes()).is_err());
}

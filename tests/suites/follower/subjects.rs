//! A follower computes the subject map from the entries, whatever the log has signed.

use std::fs;

use data_encoding::BASE64;
use jurat_crypto::{Digest, KeyName, KeyUse};
use jurat_log::{
    Checkpoint, ConsistencyProof, Cosignature, Note, NoteText, Origin, Tree, TreeSize, UnixSeconds,
};
use jurat_tests::{Council, jurat, jurat_in, path, until};

use super::{Follower, attest};

/// The checkpoint of a council's log with the root of an empty subject map, signed by three members.
fn false_checkpoint(council: &Council, note: &str) -> Note {
    let text = Note::parse(note.as_bytes()).unwrap().text().to_string();
    let (start, _) = text.split_once("jurat.subjects ").unwrap();
    let empty = "jurat.subjects 47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU=\n";
    let text = NoteText::new(start.to_owned() + empty).unwrap();
    let checkpoint = Checkpoint::parse(&text).unwrap();
    let log = KeyName::new(council.origin()).unwrap();
    let mut note = Note::new(text.clone(), text.sign(log, &council.seed(0).signing_key(KeyUse::Log)));
    for member in 0..3 {
        let key = council.seed(member).signing_key(KeyUse::Cosign);
        let name = KeyName::new(format!("{}/node-{}", council.origin(), member + 1)).unwrap();
        let signed = Cosignature::sign(&checkpoint, &key, UnixSeconds::new(1_800_000_000).unwrap());
        note.add(signed.to_line(name, key.verifying_key())).unwrap();
    }
    note
}

/// Checks that a false map convicts its signer, as does a false root, and that a true checkpoint convicts nobody.
fn assert_is_evidence(council: &Council, lie: &Note) {
    let run = |line: &str| jurat_in(council.dir(), line.replace("NODE", &council.url(0)).split(' '));
    let text = lie.to_string();
    let fork =
        false_checkpoint(council, &text.replace(text.lines().nth(2).unwrap(), &BASE64.encode(&[1; 32])));
    fs::write(council.dir().join("lie"), &text).unwrap();
    fs::write(council.dir().join("forged"), text.replace("47DEQ", "48DEQ")).unwrap();
    fs::write(council.dir().join("fork"), fork.to_string()).unwrap();
    fs::write(council.dir().join("true"), council.http(0).get("/checkpoint").unwrap().body).unwrap();

    let verify = |file: &str| run(&format!("evidence verify {file} -c NODE --log NODE --json"));
    assert_eq!(verify("lie").success().json()["signers"][0], council.policy().logs()[0].vkey.to_string());
    assert_eq!(["true", "forged", "fork"].map(|file| verify(file).code), [Some(1); 3]);
    assert_eq!(run("evidence show lie --json").success().json()["verified"], false);
    run("evidence make lie fork -o fork.evidence").success();
    assert_eq!(verify("fork.evidence").success().json()["both"].as_array().unwrap().len(), 4);
}

/// Each member can sign as the log. A follower that cosigned what one alone has signed could never cosign the
/// council's log again.
#[test]
fn one_member_gets_no_history_of_its_own_cosigned() {
    let council = Council::start();
    attest(&council, 0..5);
    council.until_same_log(5);
    let node = council.url(0);
    let mut follower = Follower::of(&council, &[&node]);
    follower.start();
    follower.until_size(5);
    let mut tree = Tree::default();
    let tiles = council.same_tiles(5);
    let leaves = tiles["/tile/0/000.p/5"].as_chunks().0;
    tree.extend(leaves.iter().map(|leaf| Digest::from_bytes(*leaf)));
    tree.extend([Digest::of(b"an entry that nobody ordered")]);
    let [five, six] = [5, 6].map(|size| TreeSize::new(size).unwrap());
    let origin = Origin::new(council.origin()).unwrap();
    let text = Checkpoint::new(origin, six, tree.root_at(six).unwrap()).to_text();
    let name = KeyName::new(council.origin()).unwrap();
    let note = Note::new(text.clone(), text.sign(name, &council.seed(3).signing_key(KeyUse::Log)));
    let proof = ConsistencyProof::generate(&tree, five, six).unwrap();
    let hashes: String = proof.hashes().iter().map(|hash| BASE64.encode(hash.as_bytes()) + "\n").collect();
    let body = format!("old 5\n{hashes}\n{note}");
    let ask = || follower.http.post("/add-checkpoint", "text/plain", body.as_bytes()).unwrap();
    let early = ask();
    assert_eq!(early.status, 503, "{}", early.text());
    attest(&council, 5..7);
    follower.until_size(7);
    let late = ask();
    assert_eq!((late.status, late.text()), (409, "7\n"), "the council's log is cosigned");
}

#[test]
fn a_false_subject_map_is_neither_cosigned_nor_shown() {
    let council = Council::start();
    let site = council.dir().join("site");
    let export = |size: usize| {
        let url = council.url(0);
        council.until_same_log(size as u64);
        let _ = fs::remove_dir_all(&site);
        jurat(["log", "export", path(&site), "--log", &url, "--policy", path(council.policy_path())])
            .success();
        fs::read_to_string(site.join("checkpoint")).unwrap()
    };
    attest(&council, 0..5);
    let lie = false_checkpoint(&council, &export(5));
    fs::write(site.join("checkpoint"), lie.to_string()).unwrap();
    let mut follower = Follower::of(&council, &[path(&site)]);
    follower.start();
    let alarmed = || {
        let status = follower.status();
        let alarms = status["alarms"].to_string();
        if alarms.contains("false subject maps") {
            Ok(status)
        } else {
            Err(format!("{status}\n{}", follower.log()))
        }
    };
    let status = until("the alarm", alarmed);
    assert_eq!((&status["certified_size"], &status["log_size"]), (&0.into(), &5.into()));
    let origin = Digest::of(council.origin().as_bytes()).to_string();
    assert_eq!(follower.http.get(&format!("/witness/{origin}/checkpoint")).unwrap().status, 404);
    let kept = follower.path().join("witness").join(origin).join("false-subjects");
    let kept: Vec<_> = fs::read_dir(kept).unwrap().map(|file| file.unwrap().path()).collect();
    assert_eq!(kept.len(), 1);
    assert_eq!(fs::read_to_string(&kept[0]).unwrap(), lie.to_string());
    let doctor = jurat(["doctor", path(&follower.path())]);
    assert!(doctor.code == Some(1) && doctor.stdout.contains(path(&kept[0])), "{doctor:?}");
    assert!(doctor.stdout.contains("false subject maps"), "the alarm itself: {doctor:?}");
    assert_is_evidence(&council, &lie);

    // The next true checkpoint is cosigned, and a false map at that size is not.
    attest(&council, 5..7);
    let lie = false_checkpoint(&council, &export(7));
    follower.until_size(7);
    let answer =
        follower.http.post("/add-checkpoint", "text/plain", format!("old 7\n\n{lie}").as_bytes()).unwrap();
    assert_eq!(answer.status, 422, "{}", answer.text());
    assert!(answer.text().contains("does not follow"), "{}", answer.text());
    assert!(follower.status()["alarms"].to_string().contains("2 checkpoints"));

    // A plain checkpoint would displace the cosignature on the subject map.
    let plain = format!("old 7\n\n{}", council.http(0).get("/plain-checkpoint?size=7").unwrap().text());
    assert_eq!(follower.http.post("/add-checkpoint", "text/plain", plain.as_bytes()).unwrap().status, 422);
}

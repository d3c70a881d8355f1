//! Members prove the standing of keys, also after catching up and after rebuilding their search tables.

use std::fs;

use jurat_log::StandingEntry;
use jurat_trust::standing::Topic;

use crate::verify::newsroom::{Newsroom, outcome};

#[test]
fn a_member_that_rebuilds_its_index_and_catches_up_proves_the_same_terms() {
    let room = Newsroom::start();
    let council = &room.council;
    room.enrol("desk");
    room.attest("enrolled", "desk");
    room.attest("foreign", "namesake");
    council.until_same_log(1);
    council.stop(3);
    fs::remove_dir_all(council.members()[3].dir.join("data/index")).unwrap();
    room.submit("federation retire-key desk.pub --with-successors --as fed:node-1 --key {admin}");
    council.run(3);
    council.until_same_log(1);

    let verify =
        |file: &str, source: &str| room.verify(&format!("{file} --federation fed:node-1 {source} --json"));
    let node = format!("--node {}", council.url(3));
    for (file, expected) in [("photo", "unknown-signer"), ("enrolled", "trusted")] {
        let [asked, replayed] = [&node, "--registry {node}"].map(|source| verify(file, source).json());
        assert!(asked["outcome"] == expected && replayed["outcome"] == expected, "{asked} {replayed}");
        for field in ["federation", "role", "standing", "revoked_at", "revoked_by", "proven"] {
            assert_eq!(asked["attestor_key"][field], replayed["attestor_key"][field]);
        }
    }
    assert_eq!(outcome(&verify("foreign", &node)), "1 attestor");

    // The records start after the photo, a time and the enrolment.
    room.run("log withhold {admin} 3 --reason order").success();
    assert_eq!(verify("enrolled", "--node {node}").json()["outcome"], "trusted");

    let start = StandingEntry::subject_of(&Topic::Start.encode());
    assert!(council.http(3).get(&format!("/api/v1/subjects/{start}/proof")).unwrap().body.len() < 4096);
    let refused = room.run(&format!("attest sha256:{start} --key namesake.key -o squat --node {{node}}"));
    assert!(refused.code == Some(1) && refused.stderr.contains("reserved"), "{refused:?}");
}

//! An outside witness is told of a replacement.

use std::fs;

use jurat_crypto::{Digest, KeyName, KeyUse};
use jurat_log::{Checkpoint, Note, Origin, TreeSize};
use jurat_tests::{Council, jurat, path};

use super::Scene;

#[test]
fn a_witness_with_the_newest_history_counts_no_retired_key() {
    let scene = Scene::new(4);
    let (council, outside) = (&scene.council, Council::found());
    outside.run(0);
    outside.until_answers(0);
    let file = council.dir().join("told.json");
    let tell = |dir: &str| {
        fs::write(&file, council.http(0).get("/api/v1/council").unwrap().body).unwrap();
        jurat(["witness", "trust", dir, "--council", path(&file), "--json"])
    };
    let witness = path(&outside.members()[0].dir);
    tell(witness).success();
    let older = council.dir().join("older.json");
    fs::copy(&file, &older).unwrap();
    assert_eq!(tell(path(&council.members()[0].dir)).code, Some(2));

    let change = scene.request(&["replace", "--member", "node-4"], &[0, 1, 2]);
    let _newcomer = scene.start_newcomer();
    jurat(["council", "submit", &change, "--node", &council.url(0)]).success();
    scene.until_newcomer_is_member();
    assert_eq!(tell(witness).success().json()["keys"].as_array().unwrap().len(), 4);

    let refusal = |dir: &str, history: &str| {
        let refused = jurat(["witness", "trust", dir, "--council", history]);
        assert_eq!(refused.code, Some(1), "{refused:?}");
        refused.stderr
    };
    assert!(refusal(witness, path(&older)).contains("doesn't continue"));
    let namesake = council.dir().join("namesake");
    jurat(["init", path(&namesake), "--name", "solo", "--origin", council.origin()]).success();
    assert!(refusal(witness, path(&namesake.join("genesis.json"))).contains("is not of network"));

    // This witness has got the present keys one by one.
    let by_hand = path(&outside.members()[1].dir);
    for key in tell(witness).success().json()["keys"].as_array().unwrap() {
        jurat(["witness", "trust", by_hand, key.as_str().unwrap()]).success();
    }
    assert!(refusal(by_hand, path(&older)).contains("no member in this history"));
    tell(by_hand).success();

    // No history replaces a damaged one, since the witness can't compare them.
    let log = Digest::of(council.origin().as_bytes()).to_string();
    fs::write(outside.members()[1].dir.join("witness").join(log).join("council.json"), "damaged").unwrap();
    let said = refusal(by_hand, path(&file));
    assert!(said.contains("own history can't be read") && said.contains("jurat witness forget"), "{said}");
    assert!(said.contains("neither a genesis") && !said.contains("Get the newest"), "{said}");
    jurat(["witness", "forget", by_hand, council.origin()]).success();
    jurat(["witness", "trust", by_hand, "--council", path(&older)]).success();

    let offer = |signers: [usize; 2]| {
        let (origin, size) = (Origin::new(council.origin()).unwrap(), TreeSize::new(9).unwrap());
        let text = Checkpoint::new(origin, size, Digest::of(b"a log")).to_text();
        let name = KeyName::new(council.origin()).unwrap();
        let [first, second] =
            signers.map(|member| text.sign(name.clone(), &council.seed(member).signing_key(KeyUse::Log)));
        let mut note = Note::new(text, first);
        note.add(second).unwrap();
        let body = format!("old 0\n\n{note}");
        outside.http(0).post("/add-checkpoint", "text/plain", body.as_bytes()).unwrap().status
    };
    assert_eq!(offer([0, 3]), 403, "one faulty member and the retired key");
    assert_eq!(offer([0, 1]), 200);
}

//! A manifest with a copy of a withdrawn file, at nodes that hide or forge the list of such files.

use data_encoding::BASE64;
use jurat_attest::Digest;
use jurat_log::{Attestation, Entry, LeafIndex, Redaction, Tombstone, redaction::Cause};

use super::{Conduct, FOUNDER, Front, Scene};

const LIST: &str = "kind=withdrawn";

impl Scene {
    /// Signs a statement without logging it.
    fn entry_of(&self, what: &str) -> Vec<u8> {
        let envelope = self.run("desk", &format!("attest {what} --print-dsse"));
        Entry::Attestation(Attestation::from_envelope(envelope.success().stdout.trim().as_bytes()).unwrap())
            .encode()
    }

    /// Starts a front that lists these entries as the withdrawn statements.
    fn listing(&self, entries: &[Vec<u8>]) -> Front {
        let records: Vec<_> = entries.iter().map(|entry| BASE64.encode(entry)).collect();
        let page = serde_json::json!({"log_size": 99, "start": 3, "records": records});
        Front::start(self.http(FOUNDER), Conduct::Responding(LIST, format!("200 -\r\n\r\n{page}").leak()))
    }
}

#[test]
fn a_second_node_shows_the_withdrawn_copy_that_the_first_hides() {
    let scene = Scene::new();
    scene.write("release/copy", "early");
    let old = Front::start(scene.http(FOUNDER), Conduct::Responding(LIST, "400 -\r\n\r\n"));
    for first in [&scene.listing(&[]), &old] {
        scene.pin("writer", &[&first.url, &scene.url(FOUNDER)]);
        let run = scene.run("writer", "attest --manifest release");
        assert!(run.code == Some(1) && run.stderr.contains("copy stays withdrawn (\"draft\")"), "{run:?}");
        assert_eq!((first.count(LIST), first.submissions()), (1, 0));
    }

    for response in ["200 -\r\n\r\n{", "200 -\r\n\r\n{\"log_size\": 1, \"start\": 0, \"records\": []}"] {
        let failing = Front::start(scene.http(FOUNDER), Conduct::Responding(LIST, response));
        scene.pin("writer", &[&failing.url]);
        assert_eq!(
            (scene.run("writer", "attest --manifest release").code, failing.submissions()),
            (Some(3), 0)
        );
        let file = format!("other-{}", response.len());
        scene.write(&file, &file);
        let run = scene.run("writer", &format!("attest --private {file} --vouch-again"));
        assert!(run.success().stderr.contains("may vouch for a withdrawn file"), "{run:?}");
    }

    scene.pin("writer", &[&old.url]);
    let run = scene.run("writer", "attest --manifest release");
    assert!(run.success().stderr.contains("may vouch for a withdrawn file"), "{run:?}");
}

#[test]
fn a_withdrawn_empty_file_stops_only_a_manifest_that_has_its_receipt() {
    let scene = Scene::new();
    for file in ["uploads/broken", "project/.gitkeep"] {
        scene.write(file, "");
    }
    scene.run("desk", "attest uploads/broken").success();
    scene.run("desk", "withdraw uploads/broken --reason empty").success();
    assert_eq!(scene.run("desk", "attest --manifest uploads").code, Some(1));
    scene.run("desk", "attest --manifest project").success();
}

#[test]
fn a_forged_list_confirms_no_guess_about_a_file() {
    let scene = Scene::new();
    let files = ["secret", "second", "third"];
    for file in files {
        scene.write(file, file);
    }
    scene.run("desk", "keygen --name desk.example -o node.key").success();
    let signed_by = |key: &str| scene.entry_of(&format!("secret --key {key}"));
    // The signature follows the entry's kind, and the key with its name and type.
    let mut unsigned = signed_by("desk.key");
    unsigned[3 + "desk.example".len() + 33] ^= 1;
    let tombstone = Tombstone::of(LeafIndex::new(1).unwrap(), &signed_by("desk.key")).unwrap();
    let placeholder = Redaction { tombstone, cause: Cause::Withheld("order".into()) }.encode();

    for mode in ["--manifest -o public/", "--private"] {
        let front = scene.listing(&[signed_by("node.key"), unsigned.clone(), placeholder.clone()]);
        scene.pin("writer", &[&front.url]);
        scene.run("writer", &format!("attest {mode} {}", files.join(" "))).success();
        assert_eq!((front.count(LIST), front.count(&Digest::of(b"secret").to_string())), (1, 0));
    }
}

#[test]
fn the_questions_for_a_private_manifest_are_the_same_whatever_it_has() {
    let scene = Scene::new();
    scene.run("desk", "withdraw kept --reason draft").success();
    scene.run("desk", "attest kept --vouch-again").success();
    scene.write("twin", "kept");
    scene.write("other", "other");

    // The first has its receipts beside it.
    for file in ["kept", "twin", "other"] {
        let front = Front::start(scene.http(FOUNDER), Conduct::Honest);
        scene.pin("writer", &[&front.url]);
        scene.run("writer", &format!("attest --private {file}")).success();
        let [kept, early] = ["kept", "early"].map(|it| front.count(&Digest::of(it.as_bytes()).to_string()));
        assert_eq!((kept, early), (1, 1), "{file}: {:?}", front.questions());
    }
}

#[test]
fn a_colleagues_stolen_key_confirms_no_guess_about_an_unreleased_file() {
    let scene = Scene::new();
    let night = scene.run("desk", "keygen --name night -o night.key").success().stdout.clone();
    scene.write("night.pub", &night);
    scene.write("desk.pub", &scene.run("desk", "vkey desk.key").success().stdout);
    for line in [
        "add-attestors desk.pub night.pub --as fed:lab --key lab --key desk.key --key night.key",
        "revoke-key night.pub --stolen-since 2025-01-01 --as fed:lab --key lab",
    ] {
        scene.run("desk", &format!("federation {line}")).success();
    }

    for file in ["secret", "other"] {
        scene.write(file, file);
        let front = scene.listing(&[scene.entry_of("secret --key night.key")]);
        scene.pin("writer", &[&front.url]);
        scene.run("writer", &format!("attest --manifest {file} -o public/")).success();
        assert!(front.count(&Digest::of(b"secret").to_string()) > 0, "the question depends on {file}");
    }
}

//! Withdrawals count if the signer or their federation made them, and no node can hide the signer's.

use std::{
    fs,
    io::{BufRead, BufReader, Write},
    net::TcpListener,
    thread,
};

use data_encoding::HEXLOWER;
use jurat_crypto::{Digest, KeyName, Vkey};
use jurat_log::{Attestation, Receipt, STATEMENT_PAYLOAD_TYPE};
use jurat_tests::{Attestor, Http};
use serde_json::json;

use crate::verify::{
    fixture::KIND,
    newsroom::{Newsroom, outcome},
};

const SOURCES: [&str; 2] = ["--node {node}", "--registry {node}"];

/// Builds a withdrawal by docs/formats.md.
fn withdrawal(of: &Attestation, by: &Attestor, predicate_type: &str) -> Attestation {
    let signed = Digest::of(&of.signed_message());
    let subject =
        Digest::of_parts(&[b"jurat/v1/withdrawal\n", of.attestor().key().as_bytes(), signed.as_bytes()]);
    let statement = format!(
        r#"{{"_type":"https://in-toto.io/Statement/v1","subject":[{{"digest":{{"sha256":"{subject}"}}}}],"predicateType":"{predicate_type}"}}"#
    );
    by.sign(STATEMENT_PAYLOAD_TYPE, statement.as_bytes())
}

/// Serves a node's answers, except that searches find nothing. Returns its URL.
fn censor(node: Http) -> String {
    liar(node, "/api/v1/attestations?", "/api/v1/attestations?after=999999&".into())
}

/// Passes requests on to a node, with a part of their paths replaced. Returns its URL.
pub(crate) fn liar(node: Http, asked: &str, answered: String) -> String {
    let asked = asked.to_owned();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let lines = BufReader::new(&stream).lines().map_while(Result::ok);
            let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
            let Some(path) = head.first().and_then(|line| line.split(' ').nth(1)) else { continue };
            let mut answer = node.get(path).unwrap();
            answer.spoil(path, |path, answer| {
                if path.contains(&asked) {
                    *answer = node.get(&path.replace(&asked, &answered)).unwrap();
                }
            });
            let head = format!(
                "HTTP/1.1 {} -\r\nConnection: close\r\nContent-Length: {}\r\n\r\n",
                answer.status,
                answer.body.len()
            );
            let _ = stream.write_all(&[head.as_bytes(), &answer.body].concat());
        }
    });
    url
}

#[test]
fn only_the_signer_and_their_admins_withdraw() {
    let room = Newsroom::start();
    room.enrol("desk");
    room.enrol("namesake");
    room.attest("other", "desk");
    room.submit("attest other --caption corrected --key desk.key -o apart/");
    let refused = room.run("withdraw photo --reason x --key namesake.key --node {node}");
    assert!(refused.code == Some(1) && refused.stderr.contains("nothing was sent"), "{refused:?}");

    let receipt = Receipt::parse(room.read("photo.jurat").as_bytes()).unwrap();
    let photo = Attestation::from_envelope(receipt.extra()).unwrap();
    room.log(
        &withdrawal(&photo, &Attestor::named("paper.example/desk"), "urn:jurat:withdrawal:v1"),
        "forged",
    );
    for source in SOURCES {
        let found = room.verify(&format!("photo {source} --json")).success().json()["withdrawal"].take();
        assert_eq!((&found["status"], &found["ignored"]), (&json!("not-withdrawn"), &json!(1)));
        assert!(found["as_of"].is_string());
    }

    room.submit("withdraw photo.jurat --reason miscaptioned --key desk.key -o withdrawal");
    room.submit("withdraw other --reason staged --key {admin}");
    assert_eq!(outcome(&room.verify("other --receipts apart --node {node} --json")), "1 withdrawn");
    for (file, reason, federation) in
        [("photo", "miscaptioned", None), ("other", "staged", Some("fed:node-1"))]
    {
        for source in SOURCES {
            let verdict = room.verify(&format!("{file} {source} --json"));
            assert_eq!(outcome(&verdict), "1 withdrawn");
            let found = &verdict.json()["withdrawal"];
            assert_eq!((&found["reason"], &found["federation"]), (&json!(reason), &json!(federation)));
        }
        for source in ["--node", "--log"] {
            let found = room.run(&format!("find {file} {source} {{node}}"));
            assert!(found.stdout.contains("[WITHDRAWN") && found.stdout.contains(reason), "{found:?}");
        }
    }
    let withdrawn = room.verify("photo --node {node}");
    assert!(withdrawn.stdout.starts_with("photo: WITHDRAWN ("), "{withdrawn:?}");
    assert_eq!(outcome(&room.verify("photo --json")), "0 valid");
    assert_eq!(outcome(&room.verify("photo --receipt withdrawal --json")), "1 subject");
    assert_eq!(room.run("withdraw withdrawal --reason x --key desk.key --node {node}").code, Some(1));

    let censor = censor(room.council.http(0));
    assert_eq!(outcome(&room.verify(&format!("photo --node {censor} --json"))), "3 withdrawal");
    assert_eq!(outcome(&room.verify(&format!("photo --registry {censor} --json"))), "1 withdrawn");
    let listed = room.run(&format!("find {} --node {censor}", room.read("desk.pub")));
    assert!(listed.code == Some(1) && listed.stderr.contains("leaves out entry"), "{listed:?}");
}

#[test]
fn what_a_node_could_have_invented_is_marked() {
    let room = Newsroom::start();
    room.enrol("desk");
    room.submit("attest photo --key namesake.key -o second");
    room.submit("withdraw photo --reason x][fed:forged --key {admin}");
    let lying = |asked: &str, answered: String| liar(room.council.http(0), asked, answered);

    let honest = room.run("find photo --node {node}");
    assert!(honest.stdout.contains("an admin of fed:node-1 (the node's word)"), "{honest:?}");
    assert!(honest.stdout.contains("(on the council) (the node's word)"), "{honest:?}");
    assert!(!honest.stdout.contains("[fed:forged") && !honest.stderr.contains("not proven"), "{honest:?}");
    assert!(!room.verify("photo --registry {node} --details").stdout.contains("the node's word"));

    let hex = |file: &str| HEXLOWER.encode(room.read(file).parse::<Vkey>().unwrap().key().as_bytes());
    let disowning = lying(&hex("desk.pub"), hex("namesake.pub"));
    assert_eq!(outcome(&room.verify(&format!("photo --node {disowning} --json"))), "1 withdrawn");
    let behind = Http::new(disowning.trim_start_matches("http://").parse().unwrap());
    let without_proofs = liar(behind, &HEXLOWER.encode(b"standing"), "nothing".into());
    let by_federation =
        format!("photo --receipt second --federation fed:node-1 --node {without_proofs} --json");
    assert_eq!(outcome(&room.verify(&by_federation)), "3 registry");
    let verdict = room.verify(&format!("photo --node {without_proofs} --details")).stdout;
    assert!(
        verdict.starts_with("photo: CAN'T CHECK")
            && verdict.contains("genuine, but")
            && !verdict.contains("not withdrawn"),
        "{verdict}"
    );
    assert!(room.run(&format!("find photo --node {disowning}")).stdout.contains("[NOT PROVEN"));

    let first = Receipt::parse(room.read("photo.jurat").as_bytes()).unwrap().index();
    let omitting = lying("attestations?", format!("attestations?after={first}&"));
    assert!(room.run(&format!("find photo --node {omitting}")).stderr.contains("not proven complete"));

    let without_bundles = lying("/tile/entries/", "/nothing/".into());
    let without_bundles = Http::new(without_bundles.trim_start_matches("http://").parse().unwrap());
    let without_entries = liar(without_bundles, "/tile/redacted/", "/nothing/".into());
    assert!(room.run(&format!("find photo --node {without_entries}")).stdout.contains("[NOT CONFIRMED"));
}

#[test]
fn a_file_leads_to_your_own_statements_or_its_only_receipt() {
    let room = Newsroom::start();
    room.attest("photo", "namesake");
    let refused = room.run("withdraw photo --reason x --key {admin} --node {node}");
    assert!(refused.code == Some(2) && refused.stderr.contains("several receipts"), "{refused:?}");
    let own = room.run("withdraw photo --reason x --key namesake.key --node {node} --json");
    assert_eq!(own.success().json()["withdrawn_index"], 1);

    fs::write(room.path("memo"), "memo").unwrap();
    room.submit("attest memo --private --key desk.key");
    room.submit("withdraw memo --reason x --key desk.key");
    assert_eq!(outcome(&room.verify("memo --node {node} --json")), "1 withdrawn");

    // A plain statement may be in a list that can't be read, so the finding is not what was meant.
    fs::write(room.path("fake"), "fake").unwrap();
    room.submit("attest fake --finding staged --key desk.key");
    room.submit("attest fake --key desk.key -o elsewhere/");
    let without_list = liar(room.council.http(0), "attestations?", "nothing?".into());
    let refused = room.run(&format!("withdraw fake --reason x --key desk.key --node {without_list}"));
    assert!(
        refused.code == Some(3) && refused.stderr.contains("another node; nothing was sent"),
        "{refused:?}"
    );
}

#[test]
fn a_copy_under_another_name_is_found_and_withdrawn() {
    let room = Newsroom::start();
    let ana = Attestor::named("ana");
    let original = ana.attest("release");
    let alias = Vkey::new(KeyName::new("alias").unwrap(), ana.vkey().kind(), *ana.vkey().key());
    let copy = Attestation::new(
        alias.clone(),
        original.payload_type(),
        original.payload().to_vec(),
        *original.signature(),
    );
    fs::write(room.path("release"), "release").unwrap();
    room.log(&copy.unwrap(), "release.jurat");

    let escaped = format!("urn:jurat:{}u0077ithdrawal:v1", '\\');
    for (predicate_type, receipt, expected) in
        [("urn:other", "first", "0 valid"), (&escaped, "second", "1 withdrawn")]
    {
        room.log(&withdrawal(&original, &ana, predicate_type), receipt);
        for source in SOURCES {
            assert_eq!(outcome(&room.verify(&format!("release {source} --json --type {KIND}"))), expected);
        }
    }
    for (source, limit) in [("--node", 2), ("--node", 3), ("--log", 2), ("--log", 3)] {
        let found = room.run(&format!("find {} {source} {{node}} -n {limit} --json", ana.vkey()));
        let rows = found.success().json_lines();
        assert_eq!((rows.len(), found.stderr.contains("--limit")), (limit, limit < 3));
        // The copy is the oldest of three entries.
        let copy = rows.iter().find(|row| row["attestor"] == alias.to_string());
        assert_eq!(
            copy.map(|row| row["withdrawal"]["status"].clone()),
            (limit == 3).then(|| "withdrawn".into())
        );
    }
}

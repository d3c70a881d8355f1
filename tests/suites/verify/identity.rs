//! A verdict says who signed, what they said and by when, and pages get what they need to say the same.

use std::fs;

use data_encoding::BASE64;
use jurat_client::time::{parse_rfc3339, rfc3339};
use jurat_crypto::{Digest, KeyName, KeyUse, Seed};
use jurat_log::NoteText;
use jurat_tests::{Attestor, jurat_in};
use jurat_verify::PLAIN_TYPE;
use serde_json::{Value, json};

use crate::verify::{
    fixture::{Fixture, KIND, Receipt, TIME, flip_line},
    newsroom::{Newsroom, outcome},
    paper::{Claim, Paper},
};

#[test]
fn the_signer_and_the_statement_are_shown_as_signed() {
    let paper = Paper::new("log.example/paper", 1);
    let name = "روزنامه\u{200c}نگار";
    let predicate = "{\n \"n\": 123456789012345678901235, \"is\": \"fake\u{202e} a\u{200c}b\u{e0041}\", \"is\": \"real\"}";
    let claim = Claim { predicate: Some(predicate), ..Claim::by(name) };
    let vkey = claim.by.vkey();
    for (file, renamed) in [("folder/file", false), ("file-2.0", true)] {
        paper.attest(file, format!("{file}.jurat"), &claim);
        let finished = paper.verify([file, "--json", "--type", PLAIN_TYPE]);
        assert!(finished.stdout.contains("123456789012345678901235"));
        let verdict = finished.success().json();
        assert_eq!(
            json!([verdict["subject_name"], verdict["renamed"], verdict["pinned"]]),
            json!(["file", renamed, false])
        );
        assert_eq!(
            verdict["fingerprint"].as_str().unwrap().replace(' ', ""),
            Digest::of(vkey.key().as_bytes()).to_string()[..32]
        );

        let text = paper.verify([file, "--details"]).stdout;
        assert_eq!(text.contains("attested under another name: file\n"), renamed);
        assert!(text.contains(&format!("a key that calls itself {name};")), "{text}");
        assert!(
            text.contains(
                r#"{"n":123456789012345678901235,"is":"fake\u{202e} a\u{200c}b\u{e0041}","is":"real"}"#
            ),
            "{text}"
        );
        assert_eq!(paper.verify([file, "--json", "--attestor", &vkey.to_string()]).json()["pinned"], true);
    }
}

#[test]
fn one_member_cannot_backdate_a_receipt() {
    let fixture = Fixture::new();
    let mut receipt = fixture.receipt.clone();
    // The batch is of 2027-01-15T08:00:00Z. With a second key, the date still can't be over 30 s before that.
    for (dates, bound) in [
        (&[(0, 1), (1, TIME + 30), (2, TIME + 20), (3, TIME + 50)][..], Some("2027-01-15T08:00:21Z")),
        (&[(0, 1), (0, 2), (1, TIME + 30), (2, TIME + 40)], Some("2027-01-15T08:00:31Z")),
        (&[(0, 1), (1, 0), (2, 0)], None),
        (&[(0, 1), (1, TIME - 30), (2, TIME)], Some("2027-01-15T07:59:31Z")),
        (&[(0, 1), (1, 2), (2, TIME)], Some("2027-01-15T07:59:30Z")),
    ] {
        receipt.cosignatures = dates.iter().map(|(member, date)| fixture.cosign(*member, *date)).collect();
        assert_eq!(
            fixture.assert_valid(&receipt.to_text(), &fixture.policy)["no_later_than"].as_str(),
            bound
        );
    }
}

/// Signs a receipt's checkpoint anew, with the seeds of the first members.
fn sign(receipt: &mut Receipt, seeds: &[Seed], date: u64) {
    let text = NoteText::new(receipt.text()).unwrap();
    let checkpoint = jurat_log::Checkpoint::parse(&text).unwrap();
    let origin = checkpoint.origin().as_str();
    receipt.log_signature =
        text.sign(KeyName::new(origin).unwrap(), &seeds[0].signing_key(KeyUse::Log)).to_string();
    let cosign = |(seed, number): (&Seed, u8)| {
        let key = seed.signing_key(KeyUse::Cosign);
        let cosignature = jurat_log::Cosignature::sign(&checkpoint, &key, date.try_into().unwrap());
        cosignature
            .to_line(KeyName::new(format!("{origin}/node-{number}")).unwrap(), key.verifying_key())
            .to_string()
    };
    receipt.cosignatures = seeds.iter().zip(1..).map(cosign).collect();
}

#[test]
fn later_epochs_are_left_open_and_forks_are_refused() {
    let room = Newsroom::start();
    let seeds = [0, 1, 2].map(|member| room.council.seed(member));
    let genuine = Receipt::parse(&room.read("photo.jurat"));
    let judge = |receipt: &Receipt, flags: &str| {
        fs::write(room.path("photo.jurat"), receipt.to_text()).unwrap();
        outcome(&room.verify(&format!("photo --json{flags}")))
    };

    let mut later = genuine.clone();
    later.checkpoint[3] = later.checkpoint[3].replace("jurat.batch 0", "jurat.batch 1");
    for (signers, expected) in
        [(&seeds[..], "0 valid"), (&[Seed::from_bytes([9; 32])], "3 epoch"), (&seeds[..2], "3 epoch")]
    {
        sign(&mut later, signers, 1);
        assert_eq!(judge(&later, ""), expected);
    }
    later.cosignatures[0] = flip_line(&later.cosignatures[0], 20);
    assert_eq!(judge(&later, ""), "1 quorum");

    let unlogged = Attestor::named("ana").attest("photo");
    let envelope = serde_json::from_str(&unlogged.to_envelope()).unwrap();
    let mut fork = Receipt { envelope, index: "index 0".into(), hashes: Vec::new(), ..genuine };
    fork.checkpoint[1] = "1".into();
    fork.checkpoint[2] = BASE64.encode(jurat_log::Entry::Attestation(unlogged).leaf_hash().as_bytes());
    sign(&mut fork, &seeds, 1);
    assert_eq!(judge(&fork, &format!(" --type {KIND}")), "0 valid");
    assert_eq!(judge(&fork, " --node {node}"), "1 history");
    assert_eq!(judge(&fork, " --registry {node}"), "1 history");
}

pub(super) fn settings_of(page: &str) -> Value {
    let (_, rest) = page.split_once("<meta name=\"jurat-page\" content=\"").unwrap();
    serde_json::from_slice(&BASE64.decode(rest.split('"').next().unwrap().as_bytes()).unwrap()).unwrap()
}

#[test]
fn a_federation_is_pinned_by_its_keys_and_thefts_are_shown() {
    let room = Newsroom::start();
    room.enrol("desk");
    room.attest("forgery", "namesake");
    for (flags, expected) in [
        // The photo was logged before its key was enrolled.
        ("photo --federation fed:node-1 --registry {node}", "1 valid"),
        ("photo --federation fed:node-2 --registry {node}", "1 attestor"),
        ("forgery --federation fed:node-1 --registry {node}", "1 attestor"),
        ("forgery --federation fed:node-1 --registry missing", "3 registry"),
        ("forgery --federation fed:node-1 --attestor namesake.pub --registry {node}", "0 valid"),
    ] {
        assert_eq!(outcome(&room.verify(&format!("{flags} --json"))), expected, "{flags}");
    }

    // The primary chooses the batch time, so one just before the theft proves nothing.
    let dated = room.verify("photo --json").json();
    let theft = rfc3339(parse_rfc3339(dated["batch_time"].as_str().unwrap()).unwrap() + 1);
    room.submit(&format!("revoke --key desk.key --stolen-since {theft}"));
    assert!(room.verify("photo --node {node}").stdout.starts_with("photo: STOLEN KEY"));
    for (shown, code) in [
        (room.verify("photo --registry {node} --details"), 1),
        (room.verify("photo --node {node} --details"), 1),
        (room.run("find photo --node {node}"), 0),
    ] {
        for words in ["fed:node-1 (on the council)", "STOLEN KEY", &format!("stolen since {theft}")] {
            assert!(shown.code == Some(code) && shown.stdout.contains(words), "{shown:?}");
        }
    }

    // Only early cosignatures clear the receipt. Without their dates, the batch time doesn't stand in.
    let mut receipt = Receipt::parse(&room.read("photo.jurat"));
    for (date, is_suspect) in [(0, true), (1, false)] {
        sign(&mut receipt, &[0, 1, 2].map(|member| room.council.seed(member)), date);
        fs::write(room.path("photo.jurat"), receipt.to_text()).unwrap();
        let verdict = room.verify("photo --registry {node} --json").json();
        assert_eq!(json!([verdict["receipt_valid"], verdict["valid"]]), json!([true, !is_suspect]));
        assert_eq!(verdict["batch_time"], dated["batch_time"]);
        assert_eq!(verdict["attestor_key"]["signed_after_theft"] == true, is_suspect, "{verdict}");
    }

    let mut page =
        room.command("page -c council.json --federation fed:node-1 --registry {node} --lookup {node}/log/");
    page.args(["--attestor", "The \"Paper\", a=b=namesake.pub", "--files-from", "https://images.example/"]);
    jurat_tests::finish(page).success();
    let page = room.read("verify.html");
    let settings = settings_of(&page);
    assert_eq!(settings["attestors"][0]["label"], "The \"Paper\", a=b");
    assert_eq!(settings["attestors"][0]["vkey"], room.read("namesake.pub"));
    assert_eq!(settings["federations"][0]["keys"][0]["revoked_by"], "itself");
    assert!(page.contains(&format!("connect-src 'self' {} https://images.example;", room.council.url(0))));
    for url in [".", "https://*.example", "https://images.example/photos"] {
        assert_eq!(jurat_in(&room.path("."), ["page", "--files-from", url]).code, Some(2), "{url}");
    }
    for url in ["http://a;b", "http://user:word@localhost", "file:///x"] {
        assert_eq!(jurat_in(&room.path("."), ["page", "--lookup", url]).code, Some(2), "{url}");
    }

    let get = |path| room.council.http(0).get(path).unwrap();
    assert_eq!(settings_of(get("/verify.html").text())["history"], settings["history"]);
    for (path, allowed) in [("/checkpoint", Some("*")), ("/tile/0/999", Some("*")), ("/metrics", None)] {
        assert_eq!(get(path).header("access-control-allow-origin"), allowed, "{path}");
    }
}

//! Folders, private attestations, large predicates and the inputs of release jobs.

use std::{fs, os::unix::fs::symlink};

use data_encoding::BASE64;
use jurat_crypto::Digest;
use jurat_tests::finish;
use serde_json::json;

use super::{Solo, as_windows_saves};

#[test]
fn a_folder_is_one_entry_and_every_difference_is_named() {
    let solo = Solo::start();
    let at = |name: &str| solo.path().join("dir").join(name);
    for name in ["a", "b", "sub/c", ".hidden", "caf\u{e9}", "x.tmp"] {
        solo.write(&format!("dir/{name}"), name);
    }
    symlink("a", at("link")).unwrap();
    assert_eq!(solo.attest("--manifest dir/ --exclude *.tmp").success().json()["log_size"], 1);

    // The folder travels through macOS and Windows.
    fs::rename(at("caf\u{e9}"), at("cafe\u{301}")).unwrap();
    solo.write("dir/Thumbs.db", "cache");
    solo.write("dir.jurat.json", format!("\u{feff}{}\r\n", solo.read("dir.jurat.json")));
    assert_eq!(solo.verify("dir").success().json()["manifest"]["excluded"], json!(["Thumbs.db", "x.tmp"]));
    assert_eq!(solo.verify("dir/sub/c").success().json()["manifest"]["name"], "sub/c");
    assert_eq!(solo.verify("report.txt --manifest dir.jurat.json").json()["failed"], "subject");

    fs::remove_dir_all(at("sub")).unwrap();
    fs::remove_file(at("link")).unwrap();
    for name in ["link", "b", ".new"] {
        solo.write(&format!("dir/{name}"), "a");
    }
    let changed = solo.verify("dir --exclude .new");
    let lists = ["missing", "added", "changed"].map(|list| changed.json()["manifest"][list].clone());
    assert_eq!((changed.code, json!(lists)), (Some(1), json!([["sub/c"], [".new"], ["b", "link"]])));
    assert_eq!(solo.verify("dir/b").code, Some(1));
}

#[test]
fn an_earlier_manifest_is_kept_but_hides_no_loss() {
    let solo = Solo::start();
    solo.write("dir/a", "a");
    solo.attest("--manifest dir").success();
    solo.write("dir/b", "b");
    solo.attest("--manifest dir").success();

    fs::remove_file(solo.path().join("dir/b")).unwrap();
    assert_eq!(solo.verify("dir").json()["manifest"]["missing"], json!(["b"]));
    assert_eq!(solo.verify("dir --manifest dir.jurat.json").success().json()["index"], 0);
    assert_eq!(solo.attest("--manifest dir -o dir/receipts").code, Some(2));
}

#[test]
fn only_a_sound_manifest_under_its_own_type_is_read() {
    let solo = Solo::start();
    solo.write("dir/a", "a");
    solo.run("attest --manifest dir --key ana.key --print-dsse").success();
    solo.attest("dir.jurat.json").success();
    assert_eq!(solo.verify("dir").json()["failed"], "manifest");

    solo.write("hostile", solo.read("dir.jurat.json").replace("\"a\"", "\"../a\""));
    solo.attest("hostile --type urn:jurat:manifest:v1").success();
    assert!(solo.verify("dir --manifest hostile").stdout.contains("'..'"));
    assert_eq!(solo.verify("dir --manifest hostile --type urn:review").json()["failed"], "manifest");
}

#[test]
fn a_private_attestation_cannot_be_guessed_and_keeps_its_date() {
    let solo = Solo::start();
    solo.write("desk/memo", "secret");
    solo.write("desk/other", "public");
    solo.run("attest --private desk/memo --key ana.key --print-dsse").success();
    let manifest = solo.read("desk/memo.jurat.json");
    for _ in 0..2 {
        assert_eq!(solo.attest("--private desk/memo").success().json()["index"], 0);
    }
    assert_eq!(solo.read("desk/memo.jurat.json"), manifest);
    assert_eq!(solo.attest("--private desk/memo -o guess").success().json()["index"], 1);

    assert_eq!(solo.attest("-r desk").success().json()["file"], "desk/other");
    assert_eq!(solo.run("find desk/memo --public --node {node}").code, Some(1));
    let entry = solo.run("log entry 0 --log {node} --json").success().json();
    let payload = BASE64.decode(entry["envelope"]["payload"].as_str().unwrap().as_bytes()).unwrap();
    assert!(!String::from_utf8(payload).unwrap().contains("\"name\""));

    fs::rename(solo.path().join("desk/memo"), solo.path().join("desk/leak")).unwrap();
    assert_eq!(solo.verify("desk").success().json_lines()[0]["manifest"]["private"], true);
}

#[test]
fn predicates_come_from_files_and_only_equal_ones_are_already_attested() {
    let solo = Solo::start();
    let attest = |predicate: &[u8], flags: &str| {
        solo.write("p.json", predicate);
        solo.attest(&format!("report.txt --predicate @p.json {flags}"))
    };
    let text = "{\n  \"serial\": 123456789012345678901234\n}\n";
    for (predicate, index) in
        [(text.into(), 0), (as_windows_saves(text), 0), (text.replace("4\n", "5\n").into(), 1)]
    {
        assert_eq!(attest(&predicate, "").success().json()["index"], index);
    }
    assert!(attest(b"\n{\n \"a\" 1}", "").stderr.contains("line 3 column 6"));
    assert_eq!(attest(json!({ "key": solo.read("ana.key") }).to_string().as_bytes(), "").code, Some(2));

    let large = json!({ "components": vec![1; 50_000] }).to_string();
    assert!(attest(large.as_bytes(), "").stderr.contains("--manifest"));
    attest(large.as_bytes(), "--manifest --type urn:sbom").success();
    assert_eq!(solo.verify("report.txt --type urn:sbom").success().json()["index"], 2);
}

#[test]
fn digests_stand_for_files_and_receipts_can_lie_elsewhere() {
    let solo = Solo::start();
    let [a, b] = [b"a", b"b"].map(|content| Digest::of(content));
    solo.write("SUMS", format!("{a}  a\n{b} *sub/b\n"));
    solo.attest("--checksums SUMS -o receipts").success();
    assert_eq!(solo.verify("--checksums SUMS --receipts receipts").success().json_lines().len(), 2);
    assert_eq!(solo.verify(&format!("sha256:{b} --receipts receipts")).success().json()["renamed"], false);
    for mistyped in [solo.attest("sha256:abc"), solo.verify("SHA256:abc")] {
        assert!((mistyped.stdout + &mistyped.stderr).contains("neither a file nor a SHA-256 digest"));
    }

    solo.write("dist/a", "a");
    assert_eq!(solo.verify("dist --receipts receipts").json_lines()[1]["failed"], "file");
    solo.write("dist/sub/b", "b");
    solo.write("dist/Thumbs.db", "cache");
    let said = solo.run("verify dist --receipts receipts --exclude Thumbs.db --policy council/policy");
    assert!(
        said.success().stderr.contains("Thumbs.db (excluded)") && said.stdout.contains("only a manifest"),
        "{said:?}"
    );
}

#[test]
fn envelopes_find_their_files_and_other_formats_are_named() {
    let solo = Solo::start();
    for (name, content) in [("en", "one"), ("fr", "un"), ("us", "one")] {
        solo.write(&format!("docs/{name}/index"), content);
    }
    let envelopes = solo.run("attest -r docs --key ana.key --print-dsse").success().stdout.clone();
    let bundle = |envelope: &str| {
        format!(r#"{{"mediaType":"application/vnd.dev.sigstore.bundle+json","dsseEnvelope":{envelope}}}"#)
    };
    solo.write("bundles", envelopes.lines().map(bundle).collect::<String>());
    solo.run("attest --dsse bundles -o docs --node {node}").success();
    solo.verify("docs/en/index.jurat docs/fr/index.jurat docs/us/index.jurat").success();

    let payload = BASE64.encode(br#"{"_type":"https://in-toto.io/Statement/v0.1"}"#);
    solo.write(
        "old",
        bundle(
            &json!({ "payload": payload, "signatures": [{ "sig": BASE64.encode(&[0x30; 71]) }] }).to_string(),
        ),
    );
    let said = solo.run("attest --dsse old --node {node}").stderr;
    assert!(
        ["Sigstore", "v0.1", "ECDSA", "jurat attest old"].iter().all(|word| said.contains(word)),
        "{said}"
    );
}

#[test]
fn a_passphrase_is_used_or_refused_and_a_foreign_key_is_not_shown() {
    let solo = Solo::start();
    solo.write("windows", as_windows_saves("gr\u{fc}n \n"));
    solo.write("marked", "\u{feff}gr\u{fc}n ");
    solo.write("latin", b"gr\xfcn ");
    solo.write("large", "x".repeat(70_000));
    solo.run("keygen --name bo -o bo.key --passphrase-file windows").success();
    solo.run("attest report.txt --key bo.key --passphrase-file marked --print-dsse").success();
    for (file, reason) in [("latin", "not UTF-8"), ("large", "more than 65536 bytes")] {
        assert!(
            solo.run(&format!("keygen --name cy -o cy.key --passphrase-file {file}")).stderr.contains(reason)
        );
    }

    let body = "Ab01".repeat(16);
    let mut command = solo.command("attest report.txt --print-dsse");
    command.arg(format!("--key=-----BEGIN PRIVATE KEY-----\n{body}\n-----END PRIVATE KEY-----"));
    let said = finish(command).stderr;
    assert!(said.contains("(not shown)") && !said.contains(&body), "{said}");
}

#[test]
fn a_wildcard_publishes_no_private_file() {
    let solo = Solo::start();
    solo.write("memo", "confidential");
    solo.attest("--private memo").success();
    let all = solo.attest("memo memo.jurat.json memo.jurat.json.jurat report.txt");
    assert!(all.success().stderr.contains("attested privately"));
    assert!(!solo.path().join("memo.jurat").exists());

    solo.write("dir/a", "confidential too");
    solo.attest("--private dir").success();
    assert!(solo.attest("-r dir/ report.txt").success().stderr.contains("attested privately"));
    assert!(!solo.path().join("dir/a.jurat").exists());
}

#[test]
fn an_unsent_manifest_counts_only_for_its_own_content() {
    let solo = Solo::start();
    solo.run("attest --manifest report.txt --key ana.key --print-dsse").success();
    solo.attest("report.txt").success();
    assert_eq!(solo.verify("report.txt").code, Some(3));

    solo.write("report.txt", "edited");
    solo.attest("report.txt").success();
    solo.verify("report.txt").success();
}

//! What a software release needs: a yank by one command, several authors, and things that are not files.

use std::fs;

use jurat_crypto::Digest;
use jurat_tests::{Finished, finish};

use super::newsroom::Newsroom;

const DESK: &str = "--attestor desk.pub";
const BOTH: &str = "--attestor desk.pub --attestor namesake.pub";

/// Returns the exit code, and the outcome in the first line of JSON.
fn judged(room: &Newsroom, line: &str) -> String {
    let finished = room.verify(&format!("{line} --json"));
    format!("{} {}", finished.code.unwrap(), finished.json_lines()[0]["outcome"].as_str().unwrap())
}

fn build(room: &Newsroom, files: &[&str]) {
    for file in files {
        fs::create_dir_all(room.path(file).parent().unwrap()).unwrap();
        fs::write(room.path(file), file).unwrap();
    }
}

#[test]
fn one_command_yanks_a_folder_for_readers_of_any_type() {
    let room = Newsroom::start();
    build(&room, &["dist/app.zip", "dist/arm/app.tar", "dist/gone.zip"]);
    room.submit("attest -r dist --key desk.key");
    room.submit("attest -r dist --key desk.key --type urn:provenance -o provenance");
    room.submit("attest dist/app.zip --manifest --key desk.key --type urn:sbom -o sbom/");
    build(&room, &["dist/app.debug"]);
    room.submit("attest dist --manifest --key desk.key");
    fs::rename(room.path("dist/gone.zip"), room.path("moved.zip")).unwrap();

    let readers = [
        "dist/app.zip --node {node}",
        "dist/app.debug --node {node}",
        "moved.zip --node {node}",
        "dist/arm/app.tar --type urn:provenance --receipts provenance --node {node}",
        "dist/app.zip --type urn:provenance --registry {node}",
        "dist/app.zip --type urn:sbom --receipts sbom --node {node}",
    ];
    let outcomes = || readers.map(|line| judged(&room, &format!("{line} {DESK}")));
    assert_eq!(outcomes(), ["0 trusted"; 6]);
    room.submit("withdraw dist --reason corrupt --key desk.key");
    assert_eq!(outcomes(), ["1 withdrawn"; 6]);
    let shown = room.verify(&format!("{} {DESK}", readers[3])).stdout;
    assert!(shown.contains(": WITHDRAWN (") && shown.contains("\"corrupt\""), "{shown}");

    // A job that is run again succeeds, and a new plain statement brings the provenance back.
    room.submit("withdraw dist --reason corrupt --key desk.key");
    assert_eq!(room.run("attest moved.zip --names --key desk.key --node {node}").code, Some(1));
    room.submit("attest dist/arm/app.tar --vouch-again --key desk.key");
    assert_eq!(judged(&room, &format!("{} {DESK}", readers[3])), "0 trusted");
}

#[test]
fn a_provenance_is_said_to_vouch_only_while_readers_count_it() {
    let room = Newsroom::start();
    for key in ["desk", "namesake"] {
        room.enrol(key);
    }
    let withdraw = |what: &str| room.run(&format!("withdraw {what} --reason bad --node {{node}}"));
    for (file, flags) in
        [("a", "--key desk.key"), ("b", "--key {admin}"), ("c", "--key {admin} --colleagues")]
    {
        room.attest(file, "desk");
        room.submit(&format!("attest {file} --key namesake.key --type urn:provenance -o provenance/"));
        // A job may be run again.
        for _ in 0..2 {
            let yanked = withdraw(&format!("{file} {flags}"));
            assert!(yanked.code == Some(0) && !yanked.stderr.contains("still vouches"), "{yanked:?}");
        }
        let reader = format!("{file} --federation fed:node-1 --type urn:provenance --node {{node}}");
        assert_eq!(judged(&room, &reader), "1 withdrawn");
    }

    build(&room, &["d"]);
    for key in ["desk", "namesake"] {
        room.submit(&format!("attest d --key {key}.key --type urn:provenance -o {key}.jurat"));
    }
    assert!(withdraw("desk.jurat --key desk.key").success().stderr.contains("still vouches"));
}

#[test]
fn a_yank_goes_on_after_a_failure_and_takes_back_no_finding() {
    let room = Newsroom::start();
    build(&room, &["dist/a", "dist/b", "dist/c"]);
    room.submit("attest dist/b dist/c --key desk.key");
    room.submit("attest dist/c --finding broken --key desk.key");
    let mut globbed: Vec<_> = fs::read_dir(room.path("dist"))
        .unwrap()
        .map(|it| format!("dist/{}", it.unwrap().file_name().display()))
        .collect();
    globbed.sort();

    let withdraw =
        |what: &str| room.run(&format!("withdraw {what} --reason bad --key desk.key --node {{node}} --json"));
    let yanked = withdraw(&globbed.join(" "));
    assert!(yanked.code == Some(3) && yanked.stderr.contains("1 of 3 files"), "{yanked:?}");
    let files: Vec<_> = yanked.json_lines().iter().map(|line| line["file"].clone()).collect();
    assert_eq!(files, ["dist/b", "dist/c"]);
    assert!(withdraw("dist").success().stderr.contains("dist/a (no receipt"));
    assert_eq!(withdraw("dist -o receipt").code, Some(2));

    room.submit("withdraw photo --reason bad --key desk.key");
    let outcomes = ["dist/b", "dist/c"].map(|file| judged(&room, &format!("{file} {DESK} --node {{node}}")));
    assert_eq!(outcomes, ["1 withdrawn", "1 disputed"]);
}

#[test]
fn several_authors_must_vouch_and_a_federation_is_one() {
    let room = Newsroom::start();
    let two = |line: &str| judged(&room, &format!("{line} {BOTH} --at-least 2"));
    room.attest("app", "desk");
    assert_eq!(two("app --node {node}"), "1 unknown-signer");
    let shown = room.verify(&format!("app {BOTH} --at-least 2 --node {{node}}")).stdout;
    assert!(
        shown.starts_with("app: TOO FEW SIGNERS (2 trusted authors") && !shown.contains("advice"),
        "{shown}"
    );
    room.submit("attest app --key namesake.key --type urn:failed-rebuild -o failed");
    assert_eq!(two("app --node {node}"), "1 unknown-signer");

    fs::copy(room.path("app"), room.path("rebuilt")).unwrap();
    room.submit("attest rebuilt --key namesake.key");
    room.run("pack app --node {node}").success();
    for line in ["app --node {node}", "app --registry {node}", "evidence.zip --pack"] {
        assert_eq!(room.verify(&format!("{line} {BOTH} --at-least 2")).code, Some(0), "{line}");
    }
    assert_eq!(two("app --offline"), "3 unchecked");
    assert_eq!(judged(&room, &format!("app {BOTH} --at-least 1 --offline")), "0 trusted");
    // Only one of them has signed this name.
    assert_eq!(two("app --strict --node {node}"), "1 trusted");
    room.submit("attest app --key namesake.key");
    assert_eq!(two("app --strict --node {node}"), "0 trusted");
    room.submit("withdraw app --reason differs --key namesake.key");
    assert_eq!(two("app --node {node}"), "1 unknown-signer");

    room.attest("photo", "namesake");
    assert_eq!(two("photo --node {node}"), "0 trusted");
    room.enrol("desk");
    room.enrol("namesake");
    assert_eq!(two("photo --node {node}"), "1 unknown-signer");
}

#[test]
fn a_statement_outside_its_keys_term_is_refused_for_its_one_cause() {
    let room = Newsroom::start();
    room.enrol("desk");
    let shown = room.verify("photo --federation fed:node-1 --node {node}").stdout;
    assert!(
        shown.lines().next().unwrap().ends_with("was logged before the federation enrolled its key)"),
        "{shown}"
    );
}

#[test]
fn an_image_is_known_by_its_whole_name() {
    let room = Newsroom::start();
    for flag in ["--names", "--routine", "--manifest"] {
        let digest = Digest::of(flag.as_bytes());
        let image = |name: &str| format!("registry.example/{name}@sha256:{digest}");
        room.submit(&format!(
            "attest {} {} {flag} --key desk.key",
            image("acme/app:1.4"),
            image("acme/app:1")
        ));
        assert!(!room.path("registry.example").exists());

        for source in ["--offline", "--node {node}"] {
            let code = |what: &str| room.verify(&format!("{what} --strict {DESK} {source}")).code.unwrap();
            let codes =
                ["acme/app:1.4", "acme/app:1", "other/app:1.4", "acme/app:2"].map(|name| code(&image(name)));
            assert_eq!(codes, [0, 0, 1, 1], "{flag} {source}");
            assert_eq!(
                [code(&format!("sha256:{digest}")), code(&format!("app:1.4@sha256:{digest}"))],
                [0, 1]
            );
        }
    }

    let image = format!("registry.example/acme/app:1.4@sha256:{}", Digest::of(b"--names"));
    let signed = room.verify(&format!("{image} {DESK} --json")).success().stdout.clone();
    assert!(signed.contains(r#""registry.example/acme/app:1.4""#), "{signed}");
    room.submit(&format!("withdraw {image} --reason bad --key desk.key"));
    assert_eq!(judged(&room, &format!("{image} {DESK} --node {{node}}")), "1 withdrawn");
}

#[test]
fn standard_input_is_attested_verified_and_withdrawn_unless_it_is_empty() {
    let room = Newsroom::start();
    let piped = |input: &str, line: &str| -> Finished {
        fs::write(room.path("input"), input).unwrap();
        let mut command = std::process::Command::new("sh");
        let jurat = room.command(line);
        command.current_dir(room.path("")).args(["-c", r#"cat input | "$@""#, "sh"]);
        command.arg(jurat.get_program()).args(jurat.get_args()).env("JURAT_CONFIG", "/dev/null");
        finish(command)
    };
    let (attest, verify) =
        ("attest - --key desk.key --node {node}", "verify - --strict --council council.json");
    let verify = |input| piped(input, &format!("{verify} {DESK} --node {{node}}")).code.unwrap();

    piped("tag v1.4", attest).success();
    assert!(room.path(&format!("{}.jurat", Digest::of(b"tag v1.4"))).exists());
    assert!(piped("", attest).stderr.contains("standard input is empty"));
    room.submit("attest photo --caption later --key desk.key");
    assert_eq!(["tag v1.4", "tag v1.5", ""].map(verify), [0, 3, 3]);

    piped("tag v1.4", "withdraw - --reason bad --key desk.key --node {node}").success();
    room.submit("attest photo --caption latest --key desk.key");
    assert_eq!(verify("tag v1.4"), 1);
}

//! The shortest call is the safe one: its exit code, its headline and its JSON agree, and it sends no secret.

use std::{fs, os::unix::fs::symlink};

use jurat_tests::{Council, Place, Relay, until_true};
use jurat_verify::{Anchor, Digest, Location, Outcome, Verifier, Vkey};
use serde_json::json;

use crate::first_use::User;

/// A solo log, and a user who has pinned it behind a relay, with the key `own.key`.
struct Desk {
    log: Council,
    relay: Relay,
    user: User,
}

impl Desk {
    fn start() -> Self {
        let log = Council::found_at(vec![Place::default()]);
        log.run(0);
        log.until_connected();
        let (relay, user) = (Relay::before(log.members()[0].http), User::new());
        user.run("keygen --name paper.example/own -o impostor.key").success();
        let pinned = user.run(&format!("use {} --key own.key", relay.url));
        assert!(pinned.success().stdout.contains("--offline"), "{pinned:?}");
        let again = user.run(&format!("use {}", relay.url));
        assert!(again.success().stderr.is_empty() && !again.stdout.contains("--offline"), "{again:?}");
        Self { log, relay, user }
    }

    /// Attests a new file whose content is its name.
    #[track_caller]
    fn attest(&self, line: &str) {
        let file = line.split(' ').next().unwrap();
        self.user.write(file, file);
        self.submit(&format!("attest {line}"));
    }

    #[track_caller]
    fn submit(&self, line: &str) {
        self.user.run(line).success();
        until_true("the checkpoint to cover the entry", || {
            let size = self.log.status(0).unwrap()["log_size"].to_string();
            self.log.http(0).get("/checkpoint").unwrap().text().lines().nth(1) == Some(&size)
        });
    }

    /// Checks the exit code and the headline, and that the long report and the JSON agree with them.
    #[track_caller]
    fn expect(&self, line: &str, code: i32, words: &str) {
        for flag in ["", "--details"] {
            let finished = self.user.run(&format!("verify {line} {flag}"));
            let headline = finished.stdout.lines().next().unwrap();
            assert!(finished.code == Some(code) && headline.contains(words), "{line}: {finished:?}");
            assert!(code == 0 || !(headline.contains("trusted") || headline.contains("valid")), "{headline}");
        }
        let json = self.user.run(&format!("verify {line} --json"));
        let is_valid = json.json_lines().iter().map(|it| it["valid"] == true).collect::<Vec<_>>();
        assert_eq!(
            (json.code, is_valid[0], !is_valid.contains(&false)),
            (Some(code), code == 0, code == 0),
            "{json:?}"
        );
    }

    /// Returns true if a command tells the node the digest of some content.
    fn reveals(&self, line: &str, content: &str) -> bool {
        let before = self.relay.asked().len();
        self.user.run(line);
        self.relay.asked().split_off(before).concat().contains(&Digest::of(content.as_bytes()).to_string())
    }
}

#[test]
fn only_a_file_that_a_trusted_signer_vouches_for_passes() {
    let desk = Desk::start();
    for line in ["good", "disputed", "withdrawn", "forged -k impostor.key", "scan --type urn:scan", "changed"]
    {
        desk.attest(line);
    }
    desk.submit("attest disputed --finding malware -o findings/");
    desk.submit("withdraw withdrawn --reason backdoor");
    desk.user.write("changed", "");
    desk.attest("restored --caption Sunday");
    let later = desk.user.json("attest restored --caption Saturday");
    desk.submit(&format!("withdraw {} --reason wrong", later["receipt"].as_str().unwrap()));
    desk.user.write("renamed", "good");

    for (line, code, words) in [
        ("good", 0, "good: trusted (a key that you trust signed it)"),
        ("good --strict", 0, "trusted"),
        ("restored", 0, "trusted"),
        ("renamed --receipt good.jurat", 0, "trusted"),
        ("renamed --receipt good.jurat --strict", 1, "REFUSED"),
        ("changed", 1, "NOT VALID"),
        ("disputed", 1, "DISPUTED"),
        ("withdrawn", 1, "WITHDRAWN"),
        ("withdrawn --any-signer", 1, "WITHDRAWN"),
        ("withdrawn --offline", 0, "checked offline"),
        ("forged", 1, "UNKNOWN SIGNER"),
        ("forged --any-signer", 0, "ANY SIGNER"),
        ("scan", 1, "REFUSED"),
        ("scan --any-signer", 1, "REFUSED"),
        ("scan --type urn:scan", 0, "trusted"),
        ("note", 3, "CAN'T CHECK"),
    ] {
        desk.expect(line, code, words);
    }
    let forged = desk.user.run("verify forged --any-signer --json").json();
    assert_eq!(json!([forged["outcome"], forged["pinned"]]), json!(["trusted", false]));
    assert_eq!(desk.user.run("verify disputed --json").json()["receipt_valid"], true);
    assert_eq!(
        ["good note", "note forged good"].map(|it| desk.user.run(&format!("verify {it}")).code),
        [Some(3), Some(1)]
    );

    // A pack is judged as of today, and not as of its own date.
    desk.submit("pack good -o good.zip");
    desk.expect("--pack good.zip", 0, "a complete pack");
    desk.submit("revoke --key own.key");
    desk.expect("--pack good.zip", 1, "a complete pack");
    desk.expect("good --any-signer", 1, "STOLEN KEY");

    desk.log.stop(0);
    desk.expect("good", 3, "CAN'T CHECK");
    assert!(desk.user.run("verify good").stderr.contains("--offline"));
    desk.expect("changed", 1, "NOT VALID");
    desk.expect("good --offline", 0, "checked offline");
}

#[test]
fn a_node_learns_only_of_files_that_are_public_already() {
    let desk = Desk::start();
    for line in ["public", "listed --manifest", "private --private", "foreign --manifest -k impostor.key"] {
        desk.attest(line);
    }
    desk.user.write("bare", "bare");
    for (file, is_sent) in [
        ("public", [true; 2]),
        ("listed", [true; 2]),
        ("private", [false; 2]),
        ("foreign", [false, true]),
        ("bare", [false, true]),
    ] {
        assert_eq!(
            ["", "--online"].map(|flag| desk.reveals(&format!("verify {file} {flag}"), file)),
            is_sent,
            "{file}"
        );
    }
    desk.expect("private", 0, "trusted");
    assert!(desk.user.run("verify bare").stderr.contains("--online"));

    let before = (desk.relay.asked().len(), desk.relay.rounds());
    desk.expect("public --offline", 0, "checked offline");
    assert_eq!(desk.user.run(&format!("verify public --offline -c {}", desk.relay.url)).code, Some(2));
    assert_eq!((desk.relay.asked().len(), desk.relay.rounds()), before);
}

#[test]
fn a_stranger_who_repeats_a_manifest_hides_no_finding() {
    let desk = Desk::start();
    desk.attest("app --manifest");
    desk.submit("attest app --finding malware -o findings/");
    fs::remove_file(desk.user.path("app.jurat.json.jurat")).unwrap();
    desk.submit("attest app --manifest -k impostor.key");
    desk.expect("app", 1, "UNKNOWN SIGNER");
    desk.expect("app --online", 1, "DISPUTED");
}

#[test]
fn asking_a_node_sheds_no_finding_that_a_pack_has_about_a_private_folder() {
    let desk = Desk::start();
    for key in ["own", "impostor"] {
        let admin = jurat_tests::path(&desk.log.members()[0].dir);
        desk.submit(&format!("federation enrol fed:node-1 --key {key}.key"));
        desk.submit(&format!("federation add-attestors {key}.enrol --as fed:node-1 --key {admin}"));
    }
    fs::create_dir(desk.user.path("box")).unwrap();
    desk.user.write("box/app", "app");
    desk.user.write("box/secret", "secret");
    desk.submit("attest box --private");
    desk.attest("app --finding malware --public -k impostor.key -o findings/");
    desk.submit("pack box --public -o box.zip");

    for flag in ["--offline", ""] {
        let finished = desk.user.run(&format!("verify --pack box.zip {flag}"));
        assert!(finished.code == Some(1) && finished.stdout.contains("box: DISPUTED"), "{finished:?}");
    }
    assert!(!desk.reveals("verify --pack box.zip", "secret"));
}

#[test]
fn a_folder_with_more_files_than_a_node_is_asked_about_is_checked() {
    let desk = Desk::start();
    fs::create_dir(desk.user.path("box")).unwrap();
    for number in 0..=10_000 {
        fs::write(desk.user.path(&format!("box/{number}")), format!("file-{number}")).unwrap();
    }
    desk.submit("attest box --manifest");
    desk.user.run("verify box").success();

    desk.attest("file-7 --finding malware");
    let finished = desk.user.run("verify box note");
    assert!(finished.code == Some(1) && finished.stdout.contains("box: DISPUTED"), "{finished:?}");
}

#[test]
fn the_total_of_a_folder_names_further_statements() {
    let desk = Desk::start();
    fs::create_dir(desk.user.path("box")).unwrap();
    desk.attest("box/app");
    desk.attest("box/manual");
    desk.submit("attest box/app --type urn:scan -o scans/");
    let finished = desk.user.run("verify box");
    let shown = &finished.success().stdout;
    assert!(shown.contains("2 files: all trusted") && shown.contains("also states  urn:scan"), "{shown}");
}

#[test]
fn a_copy_of_the_log_is_read_whole() {
    let desk = Desk::start();
    desk.attest("good");
    desk.attest("app");
    desk.submit("withdraw app --reason backdoor");
    desk.submit("log export copy");
    let key: Vkey = desk.user.run("vkey own.key").success().stdout.trim().parse().unwrap();
    let anchor = Anchor::parse(desk.log.http(0).get("/api/v1/council").unwrap().text()).unwrap();
    let verifier =
        Verifier::new(anchor).trust(key.key()).with_log(Location::new(desk.user.path("copy")).unwrap());
    let outcome = |file: &str| verifier.verify_path(desk.user.path(file)).unwrap().outcome();
    assert_eq!(["good", "app"].map(outcome), [Outcome::Trusted, Outcome::Withdrawn]);
}

#[test]
fn any_known_node_is_asked() {
    let desk = Desk::start();
    desk.attest("app");
    desk.submit("withdraw app --reason backdoor");
    desk.submit("council show --keep council.json");
    desk.expect("app -c council.json", 1, "WITHDRAWN");

    fs::remove_dir_all(desk.user.path("config")).unwrap();
    desk.expect("app -c council.json", 1, "UNKNOWN SIGNER");
    desk.expect("app -c council.json --attestor own.key", 0, "checked offline");
    desk.expect(&format!("app -c {} --attestor own.key", desk.relay.url), 1, "WITHDRAWN");
    let mut command = desk.user.command("verify app -c council.json --attestor own.key");
    command.env("JURAT_NODE", &desk.relay.url);
    assert!(jurat_tests::finish(command).stdout.starts_with("app: WITHDRAWN"));
}

#[test]
fn lists_proofs_and_folders_follow_the_same_table() {
    let desk = Desk::start();
    desk.attest("app");
    desk.attest("forged -k impostor.key");
    desk.user.write("SUMS", &format!("{}  app\n", Digest::of(b"app")));
    desk.expect("--checksums SUMS", 0, "trusted");
    for file in ["app", "forged", "note"] {
        desk.user.run(&format!("find {file} --prove -o {file}.proof"));
    }
    desk.expect("app --proof app.proof", 0, "trusted");
    desk.expect("app --proof app.proof --absent", 1, "first attested");
    desk.expect("forged --proof forged.proof", 1, "UNKNOWN SIGNER");
    desk.expect("forged --proof forged.proof --attestor impostor.key", 0, "trusted");
    desk.expect("note --proof note.proof", 1, "no attestation");
    desk.expect("note --proof note.proof --absent", 0, "no attestation");
    fs::remove_file(desk.user.path("forged.jurat")).unwrap();
    desk.expect("forged --proof forged.proof --offline", 3, "CAN'T CHECK");
    desk.expect("forged --proof forged.proof --offline --any-signer", 0, "ANY SIGNER");
    let blob = Digest::of(b"forged").to_string();
    desk.user.write(&blob, "evil");
    desk.expect(&format!("{blob} --proof forged.proof --offline --any-signer"), 1, "NOT VALID");

    desk.user.write("app", "evil");
    desk.expect("--checksums SUMS", 1, "NOT VALID");
    fs::remove_file(desk.user.path("app")).unwrap();
    desk.expect("--checksums SUMS", 0, "by its digest only");
    let elsewhere = tempfile::NamedTempFile::new().unwrap();
    symlink(elsewhere.path(), desk.user.path("app")).unwrap();
    desk.expect("--checksums SUMS", 3, "CAN'T CHECK");

    fs::create_dir(desk.user.path("box")).unwrap();
    desk.attest("box/file");
    for extra in [".profile", ".profile.jurat", "file.jurat.json.jurat", "link"] {
        let path = desk.user.path("box").join(extra);
        if extra == "link" { symlink("file", &path) } else { fs::write(&path, "evil") }.unwrap();
        let code = |flags: &str| desk.user.run(&format!("verify box {flags}")).code.unwrap();
        let excluded = format!("--strict --exclude {extra}");
        assert_eq!([code(""), code("--strict"), code(&excluded)], [0, 3, 0], "{extra}");
        fs::remove_file(path).unwrap();
    }
}

#[test]
fn a_verifier_that_was_given_a_log_asks_it_before_it_trusts() {
    let desk = Desk::start();
    desk.attest("good");
    desk.attest("app");
    desk.submit("pack app -o app.zip");
    let key: Vkey = desk.user.run("vkey own.key").success().stdout.trim().parse().unwrap();
    let anchor = Anchor::parse(desk.log.http(0).get("/api/v1/council").unwrap().text()).unwrap();
    let offline = Verifier::new(anchor).trust(key.key());
    let node = || Location::new(&desk.relay.url).unwrap();

    let given = offline.clone().with_log(node());
    assert!(given.verify_path(desk.user.path("app")).unwrap().trusted().is_ok());
    desk.submit("withdraw app --reason backdoor");
    let [mut asked, mut replayed] = [offline.clone(), offline];
    drop((asked.ask(node()), replayed.replay(node())));

    let receipt = fs::read(desk.user.path("app.jurat")).unwrap();
    for verifier in [&given, &asked, &replayed] {
        let verdict = |file: &str| verifier.verify_path(desk.user.path(file)).unwrap();
        assert!(verdict("good").trusted().is_ok());
        assert_eq!(verdict("note").outcome(), Outcome::Unchecked);
        let tree = verifier.verify_tree(desk.user.path("app")).unwrap();
        let pack = verifier.verify_pack(desk.user.path("app.zip")).unwrap();
        let single = [verdict("app"), verifier.verify_digest("app", &Digest::of(b"app"), &receipt)];
        assert!(single.iter().chain(&tree).chain(&pack).all(|it| it.outcome() == Outcome::Withdrawn));
    }
    assert!(!desk.relay.asked().concat().contains(&Digest::of(b"text").to_string()));

    desk.log.stop(0);
    assert_eq!(given.verify_path(desk.user.path("good")).unwrap().outcome(), Outcome::Unchecked);
    assert!(given.offline().verify_path(desk.user.path("good")).unwrap().trusted().is_ok());
}

#[test]
fn a_pin_remembers_its_proxy_and_plain_http_needs_consent() {
    let desk = Desk::start();
    desk.attest("app");
    let proxy = Relay::before(desk.log.members()[0].http);
    desk.submit(&format!("use --proxy {}", proxy.url));
    let direct = (desk.relay.asked().len(), desk.relay.rounds());
    desk.expect("app", 0, "trusted");
    desk.submit("find app");
    assert!((desk.relay.asked().len(), desk.relay.rounds()) == direct && !proxy.asked().is_empty());

    // A proxy stands in for the network, and the relay catches what would go past it, so no name is looked up.
    let run = |user: &User, line: &str| {
        let mut command = user.command(line);
        command.env("http_proxy", &desk.relay.url).env_remove("no_proxy").env_remove("NO_PROXY");
        jurat_tests::finish(command)
    };
    run(&desk.user, "verify app --node http://other.invalid").success();
    let (plain, network) = (format!("--proxy {}", proxy.url), format!("--network {}", desk.log.network()));
    for (url, flags, is_allowed) in [
        ("http://log.invalid", "", false),
        ("http://log.invalid", &network, true),
        ("http://log.invalid", "--insecure-http", true),
        ("http://ana:secret@log.invalid", &network, false),
        ("http://ana:secret@log.invalid", "--insecure-http", true),
    ] {
        let (user, before) = (User::new(), proxy.asked().len());
        let pinned = run(&user, &format!("use {url} {flags} {plain}"));
        assert_eq!(
            (pinned.code == Some(0), proxy.asked().len() > before),
            (is_allowed, is_allowed),
            "{pinned:?}"
        );
        if is_allowed {
            run(&user, "status").success();
            let typed = run(&user, "status --node http://ben:secret@log.invalid");
            assert_eq!(typed.code == Some(0), flags == "--insecure-http", "{typed:?}");
        } else {
            assert!(
                pinned.stderr.contains("--insecure-http") && !pinned.stderr.contains("secret"),
                "{pinned:?}"
            );
        }
    }
    assert_eq!((desk.relay.asked().len(), desk.relay.rounds()), direct);
    assert!(Location::new("http://ana:secret@log.invalid").is_err());
}

#[test]
fn a_page_takes_the_pinned_signers_and_nodes() {
    let desk = Desk::start();
    let settings = |flags: &str| {
        desk.user.run(&format!("page {flags}")).success();
        let settings =
            super::identity::settings_of(&fs::read_to_string(desk.user.path("verify.html")).unwrap());
        (
            settings["attestors"].as_array().unwrap().iter().map(|it| it["vkey"].clone()).collect::<Vec<_>>(),
            settings["log"].clone(),
        )
    };
    let vkey = |file: &str| json!(desk.user.run(&format!("vkey {file}")).stdout.trim());
    assert_eq!(settings(""), (vec![vkey("own.key")], json!(desk.relay.url)));
    assert_eq!(settings("--attestor impostor.key --lookup ."), (vec![vkey("impostor.key")], json!(".")));
}

//! The library `jurat-attest` against a real node, and the commands' use of the same signer and client.

use std::{
    fs,
    io::{BufRead, BufReader},
    net::TcpListener,
    thread,
};

use jurat_attest::{Anchor, Attester, Claim, Council, Digest, Failure, Signer, Warning, Withdrawn};
use jurat_tests::finish;
use jurat_verify::{Location, Outcome, Verifier};

use super::{Solo, assert_says};

impl Solo {
    fn anchor(&self) -> Anchor {
        Anchor::parse(self.read("council/genesis.json")).unwrap()
    }

    fn attester(&self, key: &str) -> Attester {
        let council = Council::new(self.anchor(), &self.url).unwrap();
        Attester::new(Signer::open(self.path().join(key)).unwrap(), council)
    }

    /// Returns the outcome for a reader who trusts Ana and asks the log.
    fn outcome(&self, file: &str) -> Outcome {
        let ana = Signer::open(self.path().join("ana.key")).unwrap();
        let mut verifier = Verifier::new(self.anchor()).trust(&ana.verifying_key());
        let log = verifier.ask(Location::new(&self.url).unwrap());
        let verdict = verifier.verify_path(self.path().join(file)).unwrap();
        verifier.confirm(verdict, &log, std::time::SystemTime::now()).outcome()
    }
}

fn indexes(withdrawn: &Withdrawn) -> Vec<u64> {
    withdrawn.statements.iter().map(|(target, _)| target.index).collect()
}

#[test]
fn one_attester_serves_many_threads_in_all_forms_and_loses_no_receipt() {
    let solo = Solo::start();
    let desk = solo.attester("ana.key");
    let caption = Claim::caption("A bridge");
    let claims = [
        ("plain", caption.clone()),
        ("listed", caption.clone().in_manifest()),
        ("secret", caption.private()),
    ];
    thread::scope(|scope| {
        for (name, claim) in &claims {
            scope.spawn(|| {
                solo.write(name, *name);
                let attested = desk.attest_bytes(name, name.as_bytes(), claim).unwrap();
                assert_eq!(attested.manifest.is_some(), *name != "plain");
                assert_eq!(attested.save_beside(solo.path().join(*name)).unwrap().warnings, []);
            });
        }
    });
    assert_eq!(["plain", "listed", "secret"].map(|file| solo.outcome(file)), [Outcome::Trusted; 3]);

    solo.run("keygen --name bo.example -o bo.key").success();
    let first = solo.read("plain.jurat");
    let second = solo.attester("bo.key").attest_file(solo.path().join("plain"), &Claim::plain()).unwrap();
    assert_eq!(solo.read("plain.jurat"), first);
    assert_eq!(fs::read_to_string(second.receipt).unwrap(), second.logged.receipt);

    let published = desk.attest_file(solo.path().join("secret"), &Claim::plain());
    assert!(matches!(published, Err(Failure::Private(_))), "{published:?}");
    fs::create_dir(solo.path().join("case")).unwrap();
    let in_case = |content| {
        fs::write(solo.path().join("case/note"), content).unwrap();
        desk.attest_file(solo.path().join("case"), &Claim::plain().in_manifest())
    };
    in_case("first").unwrap();
    let changed = in_case("second");
    assert!(matches!(changed, Err(Failure::Changed(_))), "{changed:?}");
    let unattested = desk.withdraw(solo.path().join("case/note"), "wrong");
    assert!(matches!(unattested, Err(Failure::NotFound(_))), "{unattested:?}");
    solo.run("council new other --members 1").success();
    let other = Council::new(Anchor::parse(solo.read("other/genesis.json")).unwrap(), &solo.url).unwrap();
    let misled = Attester::new(Signer::open(solo.path().join("ana.key")).unwrap(), other);
    assert!(matches!(misled.attest_bytes("a", b"a", &Claim::plain()), Err(Failure::CheckFailed(_))));
    assert_eq!(solo.status()["log_size"], 5);
}

#[test]
fn withdrawing_a_file_takes_back_all_its_captions_and_nothing_else() {
    let solo = Solo::start();
    let desk = solo.attester("ana.key");
    solo.files("album/photo");
    let photo = solo.path().join("album/photo");
    let without_receipt =
        |caption| desk.attest_bytes("photo", b"album/photo", &Claim::caption(caption)).unwrap();
    let attest = |claim: Claim| desk.attest_file(&photo, &claim).unwrap();

    let wrong = without_receipt("the accused").logged.index;
    let folder = desk.attest_file(solo.path().join("album"), &Claim::plain().in_manifest()).unwrap();
    let right = attest(Claim::caption("a neighbour")).logged.index;
    let private = attest(Claim::caption("our source").private()).logged.index;
    assert!(
        matches!(without_receipt("the accused").warnings[..], [Warning::Corrected { by, .. }] if by == right)
    );
    assert_eq!(without_receipt("a neighbour").warnings, []);
    let finding = desk.attest_bytes("photo", b"album/photo", &Claim::finding("staged")).unwrap();
    let finding = finding.save_beside(&photo).unwrap();

    let withdrawal = desk.prepare_withdrawal(&photo, "staged").unwrap();
    assert_eq!(withdrawal.targets.iter().map(|it| it.index).collect::<Vec<_>>(), [wrong, right, private]);
    let manifest = folder.file.canonicalize().unwrap();
    assert_eq!(
        withdrawal.warnings,
        [Warning::OtherStatement(finding.receipt.clone()), Warning::ListedInFolder(manifest)]
    );
    assert!(matches!(desk.withdraw(&photo, "staged"), Err(Failure::StillTrusted(_))));
    let again = desk.attest_bytes("photo", b"album/photo", &Claim::caption("the accused"));
    assert!(matches!(again, Err(Failure::Withdrawn(_))), "{again:?}");
    assert_eq!(indexes(&desk.withdraw(solo.path().join("album"), "all").unwrap()), [folder.logged.index]);

    let size = solo.status()["log_size"].take();
    assert!(desk.withdraw(&photo, "staged").unwrap().warnings.contains(&Warning::AlreadyWithdrawn));
    assert_eq!(solo.status()["log_size"], size);

    solo.write("reader/photo", "album/photo");
    assert_eq!(solo.outcome("reader/photo"), Outcome::Disputed);
    assert_eq!(
        indexes(&desk.withdraw_receipt(&finding.logged.receipt, "mistaken").unwrap()),
        [finding.logged.index]
    );
    assert_eq!(solo.outcome("reader/photo"), Outcome::Withdrawn);

    // A file that is gone is known by its receipts, or by its digest.
    solo.files("gone");
    let gone = solo.path().join("gone");
    let saved = ["a", "b", "c"].map(|caption| desk.attest_file(&gone, &Claim::caption(caption)).unwrap());
    solo.remove("gone");
    assert_eq!(indexes(&desk.withdraw(&saved[1].receipt, "wrong").unwrap()), [saved[1].logged.index]);
    assert_eq!(
        indexes(&desk.withdraw(&gone, "wrong").unwrap()),
        [saved[0].logged.index, saved[2].logged.index]
    );
    let upload = desk.attest_bytes("upload", b"upload", &Claim::plain()).unwrap();
    assert_eq!(
        indexes(&desk.withdraw_digest(&Digest::of(b"upload"), "wrong").unwrap()),
        [upload.logged.index]
    );
    assert!(desk.withdraw_digest(&Digest::of(b"never attested"), "wrong").is_err());
}

#[test]
fn the_digest_of_a_private_file_is_not_sent_to_withdraw_it() {
    let solo = Solo::start();
    let relay = jurat_tests::Relay::before(solo.url.trim_start_matches("http://").parse().unwrap());
    let signer = Signer::open(solo.path().join("ana.key")).unwrap();
    let desk = Attester::new(signer, Council::new(solo.anchor(), &relay.url).unwrap());
    let was_sent = |name: &str, claim: Claim| {
        solo.files(name);
        desk.attest_file(solo.path().join(name), &claim).unwrap();
        assert_eq!(desk.withdraw(solo.path().join(name), "wrong").unwrap().statements.len(), 1);
        relay.asked().concat().contains(&Digest::of(name.as_bytes()).to_string())
    };
    assert!(!was_sent("memo", Claim::plain().private()));
    assert!(was_sent("photo", Claim::plain()));

    let warnings = desk.withdraw(solo.path().join("memo"), "wrong").unwrap().warnings;
    assert!(warnings.contains(&Warning::LogNotAsked(Digest::of(b"memo"))), "{warnings:?}");
    #[cfg(unix)]
    {
        solo.files("vault/source");
        desk.attest_file(solo.path().join("vault/source"), &Claim::plain().private()).unwrap();
        std::os::unix::fs::symlink("vault/source", solo.path().join("link")).unwrap();
        assert!(desk.withdraw(solo.path().join("link"), "wrong").is_err());
        assert!(!relay.asked().concat().contains(&Digest::of(b"vault/source").to_string()));
    }
}

#[test]
fn withdrawing_a_file_guesses_nothing_and_can_be_repeated() {
    let solo = Solo::start();
    let withdraw = |line: &str| solo.run(&format!("withdraw {line} --key ana.key --node {{node}}"));
    solo.files("photo placeholder fake");
    solo.attest("photo placeholder").success();
    solo.write("photo", "placeholder");
    assert_says(&withdraw("photo --reason x"), 2, "has changed since its receipts were made");
    assert_eq!(solo.status()["log_size"], 2);

    solo.attest("fake --type urn:review").success();
    assert_says(&withdraw("fake --reason x"), 0, "the file's only receipt");

    solo.attest("report.txt --caption one").success();
    solo.attest("report.txt --caption two -o second").success();
    withdraw("second --reason x").success();
    let first = withdraw("report.txt --reason y -o withdrawal").success().stdout.clone();
    assert_eq!(withdraw("report.txt --reason y -o withdrawal").success().stdout, first);
}

#[test]
fn the_commands_list_what_they_withdraw_and_warn_of_words_that_go_astray() {
    let solo = Solo::start();
    solo.write("words", "Monday");
    assert_says(&solo.attest("report.txt --caption @words"), 0, "$(cat FILE)");
    solo.attest("report.txt --caption Monday").success();
    assert_says(&solo.attest("report.txt --caption @words"), 0, "stays corrected by the caption in entry 1");
    let withdrawn = solo.run("withdraw report.txt --reason staged --key ana.key --node {node}");
    assert_eq!(
        withdrawn.success().stdout,
        "entry 0 is withdrawn by entry 2\n  caption  @words\nentry 1 is withdrawn by entry 3\n  caption  Monday\n"
    );

    assert_says(
        &solo.attest("words --finding forged --manifest -o apart"),
        2,
        "can't be private or in a manifest",
    );
    assert_eq!(solo.attest("words --finding forged --caption true").code, Some(2));
    solo.attest("words --finding forged").success();
    assert_eq!(solo.outcome("words"), Outcome::Disputed);
}

#[test]
fn a_silent_node_gives_way_and_nothing_is_logged_twice() {
    let solo = Solo::start();
    // The system accepts connections for a listener, whether or not its program runs.
    let frozen = TcpListener::bind("127.0.0.1:0").unwrap();
    frozen.set_nonblocking(true).unwrap();
    let nodes = format!("--node http://{},{{node}}", frozen.local_addr().unwrap());

    for line in [
        "attest report.txt --key ana.key -c council/genesis.json",
        "verify report.txt -c council/genesis.json",
        "withdraw report.txt --reason wrong --key ana.key",
    ] {
        solo.run(&format!("{line} {nodes}")).success();
        // However many clients the command has, the silent node gets only the poll, with its first questions.
        let connections = frozen.incoming().map_while(Result::ok);
        let requests: Vec<_> =
            connections.filter_map(|stream| BufReader::new(stream).lines().next()?.ok()).collect();
        let is_test = |request: &String| {
            let is_opening = request.starts_with("GET /api/v1/evidence?") && !request.contains("size=");
            is_opening
                || request.starts_with("GET /checkpoint")
                || request.starts_with("GET /api/v1/council ")
        };
        assert!(!requests.is_empty() && requests.iter().all(is_test), "{line}: {requests:?}");
    }
    assert_eq!(solo.status()["log_size"], 2);
}

#[test]
fn a_directory_signs_only_for_its_network_and_another_log_is_named() {
    let solo = Solo::start();
    solo.run("council new other --members 1 --origin other.example/log").success();
    solo.run("attest report.txt --key council/node-1 --node {node}").success();
    for line in [
        "attest ana.key",
        "withdraw report.txt --reason wrong",
        "federation configure --min-teams 2 --as fed:unknown",
        "federation enrol fed:node-1",
        "revoke",
    ] {
        assert_says(
            &solo.run(&format!("{line} --key other/node-1 --node {{node}}")),
            1,
            "signs nothing for network",
        );
    }
    assert_eq!(solo.status()["log_size"], 1);
    let shown = solo.run("dm address --node {node} --json").success().json();
    let write = format!("dm write --node {{node}} --to {} --text hello", shown["address"].as_str().unwrap());
    assert_says(&solo.run(&format!("{write} --key other/node-1")), 1, "signs nothing for network");
    solo.write("bo.pub", &solo.run("keygen --name bo -o bo.key").success().stdout);
    assert_says(&solo.run(&format!("{write} --key bo.pub")), 3, "an agent signs but can't decrypt");

    let run = |line: &str, node: &str| {
        let mut command = solo.command(line);
        command.env("JURAT_CONFIG", solo.path().join("settings/config.toml")).env("JURAT_NODE", node);
        finish(command)
    };
    run("use other/genesis.json --key ana.key", "").success();
    for (line, node, reason) in [
        ("attest report.txt", solo.url.as_str(), "because JURAT_NODE names"),
        ("withdraw report.txt --reason wrong --node {node}", "", "because the command line leads to"),
        (
            "federation configure --min-teams 1 --key council/node-1",
            "",
            "not to your default other.example/log",
        ),
    ] {
        assert_says(&run(line, node), 0, reason);
    }
}

#[test]
fn a_wrong_key_is_called_what_it_is() {
    let dir = tempfile::tempdir().unwrap();
    let run = |line: &str| {
        let mut command = jurat_tests::command();
        command.current_dir(dir.path()).args(line.split(' ')).env_remove("SSH_AUTH_SOCK");
        finish(command)
    };
    fs::write(dir.path().join("words"), "correct horse").unwrap();
    fs::write(dir.path().join("ana.pub"), &run("keygen --name ana --passphrase-file words").success().stdout)
        .unwrap();
    for command in ["attest words --print-dsse", "revoke --sign-only out"] {
        for (key, words) in
            [("ana.pub", "a public key"), ("words", "not a key file"), ("ana.key", "--passphrase-file")]
        {
            assert_says(&run(&format!("{command} --key {key}")), 3, words);
        }
    }
    for (attestor, words) in [("desk.pub", "can't read desk.pub: No such file"), ("words", "; words")] {
        assert_says(&run(&format!("verify words --policy none --attestor {attestor}")), 2, words);
    }
}

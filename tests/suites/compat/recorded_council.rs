//! The council that eb3a74d left on disk: rules 5 with their records, a waiting vote, a backup and a user's settings.

use std::{fs, net::SocketAddr};

use jurat_tests::{Calendar, Council, Http, Node, command, finish, until_true};
use serde_json::{Value, json};

use crate::compat::{archive::unpack, council::jurat};

/// 2026-12-31 10:53 UTC, two minutes after the council stopped.
const THEN: u64 = 1_798_714_380;

#[test]
fn a_council_with_records_opens_whole_with_its_backup_and_settings() {
    let calendar = Calendar::showing(THEN);
    let council = Council::saved(8760, |council| {
        let saved = council.with_file_name("saved");
        unpack(include_bytes!("../../compat/eb3a74d.gz"), &saved);
        fs::rename(saved.join("council"), council).unwrap();
    });
    (0..4).for_each(|member| council.run_with(member, |node| calendar.give(node)));
    council.until_connected();
    let run = |line: &str| jurat(calendar, &council, &format!("{line} --json")).success().json_lines();
    let (saved, url) = (council.dir().join("saved"), council.url(3));

    let before: Value = serde_json::from_slice(&fs::read(saved.join("status.json")).unwrap()).unwrap();
    assert_eq!(council.until_same_log(151), 151);
    assert_eq!(council.status(3).unwrap()["root"], before["root"]);
    assert_eq!(run(&format!("registry replay --log {url} --council council.json"))[0]["matches"], true);
    assert_eq!([0, 1, 2, 3].map(|member| council.metric(member, "jurat_erased_entries")), [1; 4]);
    assert_eq!([0, 1, 2, 3].map(|member| council.metric(member, "jurat_withheld_entries")), [0, 1, 0, 0]);

    let verdicts = run("verify --any-signer -r files --council council.json");
    assert_eq!(verdicts.iter().filter(|verdict| verdict["valid"] == true).count(), 90);
    for evidence in ["photos", "special/erased.txt"] {
        run(&format!("verify --any-signer {evidence} --council council.json"));
    }
    // After the pack's own line come the withdrawn caption, the corrected one, and the report. It has no records
    // of keys, so they stay unchecked.
    let packed =
        jurat(calendar, &council, "verify --any-signer --pack evidence.zip --council council.json --json");
    let valid: Vec<_> = packed.json_lines().iter().map(|line| line["receipt_valid"] == true).collect();
    assert_eq!((valid, packed.code), (vec![true, false, true, true], Some(3)));
    outcomes_by_the_saved_settings(calendar, &council);

    let waiting = fs::read_to_string(saved.join("vote-waiting.txt")).unwrap();
    assert_eq!(run(&format!("proposal show {} --node {url}", waiting.trim()))[0]["status"], "pending");
    run(&format!("attest council.json --key sealed.key --passphrase-file passphrase.txt --node {url}"));
    assert_eq!(council.until_same_log(152), 152);
    // The oldest saved council, on which the list of metrics is checked, has no samples with these labels.
    let metrics = council.http(0).get("/metrics").unwrap();
    for sample in ["jurat_member_rejoins{member=\"node-3\"} 1", "jurat_allowance_used_percent{federation="] {
        assert!(metrics.text().contains(sample), "{sample}");
    }
    mail(calendar, &council);

    for member in 0..4 {
        assert_eq!(council.stop(member).code(), Some(0));
        run(&format!("log fsck ../council/node-{}", member + 1));
    }
    restore_the_second_member(calendar, &council);
}

/// The settings pin the history, and trust `you.key`, `desk.key` and `fed:lab`.
fn outcomes_by_the_saved_settings(calendar: Calendar, council: &Council) {
    let saved = council.dir().join("saved");
    for (file, outcome) in [
        ("caption", "trusted"),
        ("corrected", "trusted"),
        ("left", "trusted"),
        ("early-theft", "trusted"),
        ("late-theft", "stolen"),
        ("disputed", "disputed"),
    ] {
        let mut verify = command();
        verify.args(["verify", &format!("special/{file}.txt"), "--json", "--node", &council.url(0)]);
        verify.current_dir(&saved).env_remove("JURAT_CONFIG").env("XDG_CONFIG_HOME", saved.join("settings"));
        calendar.give(&mut verify);
        assert_eq!(finish(verify).json_lines()[0]["outcome"], json!(outcome), "{file}");
    }
}

/// The guest copies the new entry and fetches its waiting tip, and all unread mail opens.
fn mail(calendar: Calendar, council: &Council) {
    let saved = council.dir().join("saved");
    let mirror = fs::read_dir(saved.join("guest/mirrors")).unwrap().next().unwrap().unwrap().path();
    fs::write(mirror.join("sources"), format!("{}\n{}\n", council.url(0), council.url(2))).unwrap();
    let last = council.members()[3].peer;
    let address = SocketAddr::new(last.ip(), last.port() + 1);
    let _guest = Node::start(&[], &saved.join("guest"), &saved.join("log"), |node| {
        calendar.give(node.env("JURAT_HTTP_LISTEN", address.to_string()));
    });
    until_true("the guest to serve the new entry", || {
        Http::new(address).get("/checkpoint").is_ok_and(|answer| answer.text().lines().nth(1) == Some("152"))
    });

    let count = |dir: &str| {
        jurat(calendar, council, &format!("dm inbox {dir} --keep --json")).success().json_lines().len()
    };
    until_true("the guest to have its letter and both tips", || count("guest") == 3);
    assert_eq!(count("../council/node-2"), 1);
}

/// The sealed backup takes the place of its member, which gets the log from the others and withholds as before.
fn restore_the_second_member(calendar: Calendar, council: &Council) {
    let dir = &council.members()[1].dir;
    let backup = council.dir().join("saved/backup-node-2");
    // The backup has the ports of the saved council.
    fs::copy(dir.join("node.toml"), backup.join("node.toml")).unwrap();
    fs::remove_dir_all(dir).unwrap();
    fs::rename(backup, dir).unwrap();
    for member in [0, 2, 3] {
        council.run_with(member, |node| calendar.give(node));
    }
    until_true("a quorum", || council.status(0).is_some_and(|status| status["has_quorum"] == true));

    let rejoin = format!(
        "council rejoin ../council/node-2 --passphrase-file passphrase.txt --council {}",
        council.url(0)
    );
    jurat(calendar, council, &rejoin).success();
    let passphrase = fs::read_to_string(council.dir().join("saved/passphrase.txt")).unwrap();
    council.run_with(1, |node| calendar.give(node.env("JURAT_PASSPHRASE", passphrase.trim())));
    council.until_same_log(153);
    assert_eq!(council.metric(1, "jurat_withheld_entries"), 1);
}

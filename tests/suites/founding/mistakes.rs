//! Operators who mistype, edit their files, come late or change their minds.

use std::fs;

use jurat_tests::{Node, until_true};

use crate::founding::{ORIGIN, Organisation, assert_unusable, founded, founder, founder_at, prepared};

/// With an empty journal, the node could contradict the votes that it has cast in the first network.
#[test]
fn data_that_was_set_aside_returns_with_its_genesis() {
    let [press, ..] = &founded();
    let genesis = press.machine.path().join("genesis.json");
    let first = fs::read_to_string(&genesis).unwrap();
    let second = first.replacen("\"bulletins\": 7", "\"bulletins\": 8", 1);
    let accept = |json: &str| {
        fs::write(&genesis, json).unwrap();
        press.accept("").success();
    };
    let mark = press.node().join("data/mark");
    for json in [&first, &second] {
        accept(json);
        assert!(!mark.exists());
        let node = Node::start(&[], &press.node(), &press.machine.path().join("log"), |_| {});
        until_true("the node to answer", || {
            press.run(&format!("status --node {}", press.url())).stdout.contains("network")
        });
        node.kill();
        fs::write(&mark, json).unwrap();
    }
    for json in [&first, &second] {
        accept(json);
        assert_eq!(&fs::read_to_string(&mark).unwrap(), json);
        press.run("run node --check").success();
    }

    // One wrong digit doesn't make it the data of another network.
    let path = press.node().join("data/format");
    let mut format = fs::read_to_string(&path).unwrap();
    let digit = format.find("network ").unwrap() + 40;
    let other = if format[digit..].starts_with('0') { "1" } else { "0" };
    format.replace_range(digit..=digit, other);
    fs::write(&path, format).unwrap();
    let refused = press.accept("");
    assert!(refused.stderr.contains("format is damaged") && mark.exists(), "{refused:?}");
    // A crash of `accept` between its two moves leaves the data of both networks aside.
    fs::rename(press.node().join("data"), press.node().join("elsewhere")).unwrap();
    fs::write(press.node().join("genesis.json"), &first).unwrap();
    let refused = jurat_tests::jurat(["run", jurat_tests::path(&press.node()), "--check"]);
    assert!(refused.stderr.contains("data was set aside"), "{refused:?}");
}

#[test]
fn a_late_founder_accepts_expired_files_with_the_networks_id() {
    let [press, ..] = prepared();
    let lab_until = |until| {
        fs::write(press.machine.path().join("lab.member"), founder("lab", ORIGIN, until, 1).to_string())
            .unwrap();
    };
    lab_until(4_000_000_000);
    let founded = press
        .run("council found press.member archive.member lab.member court.member --json")
        .success()
        .json();
    lab_until(1_700_000_000);
    let refused = press.accept("");
    assert!(refused.code == Some(1) && refused.stderr.contains("--network"), "{refused:?}");
    press.accept(&format!("--network {}", founded["network"].as_str().unwrap())).success();
}

#[test]
fn unreachable_addresses_are_refused_when_typed_and_when_received() {
    let [press, ..] = prepared();
    let prepare = |peer: &str, http: &str| {
        press
            .run(&format!("council prepare other --name other --origin {ORIGIN} --peer {peer} --http {http}"))
    };
    for peer in
        ["a\"b:1", "a..b:1", "::1:1", "10.0.0.256:1", "224.0.0.1:1", "0.0.0.0:1", "[::ffff:0.0.0.0]:1"]
    {
        assert_eq!(prepare(peer, "https://a.example").code, Some(2), "{peer}");
        let file = founder_at(peer, "paper", ORIGIN, 4_000_000_000, 1).to_string();
        fs::write(press.machine.path().join("paper.member"), file).unwrap();
        assert_unusable(&press, "paper.member", &["paper.member: nobody can reach", "ask paper"]);
    }
    for http in ["http://a:0", "http://a:99999", "http://:80", "https://me:secret@a", "http://a/b?c"] {
        let refused = prepare("a.example:1", http);
        assert!(refused.code == Some(2) && !refused.stderr.contains("secret"), "{refused:?}");
    }
    for host in ["node_1", "a.example.", "1a.example", "[2001:db8::5]", "192.0.2.1"] {
        prepare(&format!("{host}:1"), &format!("https://{host}/log")).success();
    }
}

#[test]
fn a_comment_in_the_configuration_does_not_break_it() {
    let [press, ..] = founded();
    let path = press.node().join("node.toml");
    let edited = fs::read_to_string(&path).unwrap().replace("[peer.addresses]", "[ peer.addresses ] # ours");
    fs::write(&path, edited).unwrap();
    press.accept("").success();
    press.run("run node --check").success();
}

#[test]
fn a_passphrase_seals_the_key_or_the_command_says_that_it_does_not() {
    let [press, ..] = founded();
    fs::write(press.machine.path().join("words"), "correct horse").unwrap();
    assert!(press.prepare("--passphrase-file words").success().stderr.contains("stays unencrypted"));

    let paper = Organisation::new("paper");
    for file in ["words", "genesis.json"] {
        paper.receive(&press.machine.path().join(file));
    }
    let join = "council join node --name paper -c genesis.json --peer 127.0.0.1:1 --http 127.0.0.1:2";
    paper.run(&format!("{join} --passphrase-file words")).success();
    assert!(fs::read_to_string(paper.node().join("node.key")).unwrap().starts_with("JURAT+SEALED+"));
    paper.run(&format!("{join} --passphrase-file words")).success();
}

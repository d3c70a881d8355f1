//! Four organisations found a council with nothing but the commands. Only member files and the genesis travel
//! between their directories, and errors in them are reported precisely.

mod advice;
mod defaults;
mod enrolment;
mod machines;
mod mistakes;
mod safeguards;

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use data_encoding::BASE64;
use jurat_api::time::rfc3339_seconds;
use jurat_council::{Founder, HttpUrl, MemberName, PeerAddress};
use jurat_crypto::Seed;
use jurat_log::{Origin, UnixSeconds};
use jurat_tests::{Finished, Node, Ports, binary, finish, jurat_in, until};
use serde_json::{Value, json};
use tempfile::TempDir;

const NAMES: [&str; 4] = ["press", "archive", "lab", "court"];
const ORIGIN: &str = "log.example/council";

/// An organisation's machine: its node's directory, and the files from the others.
struct Organisation {
    name: &'static str,
    machine: TempDir,
    ports: Ports,
}

impl Organisation {
    fn new(name: &'static str) -> Self {
        Self { name, machine: tempfile::tempdir().unwrap(), ports: Ports::reserve() }
    }

    fn node(&self) -> PathBuf {
        self.machine.path().join("node")
    }

    fn url(&self) -> String {
        format!("http://127.0.0.1:{}", self.ports.base())
    }

    /// A command on this machine.
    fn run(&self, arguments: &str) -> Finished {
        jurat_in(self.machine.path(), arguments.split_whitespace())
    }

    fn prepare(&self, more: &str) -> Finished {
        let peer = format!("127.0.0.1:{}", self.ports.base() + 1);
        let (name, url) = (self.name, self.url());
        self.run(&format!(
            "council prepare node --name {name} --origin {ORIGIN} --peer {peer} --http {url} {more}"
        ))
    }

    /// Checks the genesis with the files that came.
    fn accept(&self, more: &str) -> Finished {
        let files = NAMES.map(|name| format!("{name}.member")).join(" ");
        self.run(&format!("council accept genesis.json {files} --dir node --json {more}"))
    }

    /// Runs a line in a shell that has the passphrase, as the manual's has. It is that of all encrypted keys.
    fn shell(&self, line: &str) -> Finished {
        let mut shell = Command::new("sh");
        shell.args(["-ec", &format!("jurat() {{ \"$0\" \"$@\"; }}; {line}")]).arg(binary());
        shell
            .current_dir(self.machine.path())
            .env("JURAT_PASSPHRASE", "open sesame")
            .env("JURAT_CONFIG", "/dev/null");
        finish(shell)
    }

    /// Starts the node, and waits until it answers.
    fn start(&self) -> Node {
        let node = Node::start(&[], &self.node(), &self.machine.path().join("log"), |node| {
            node.env("JURAT_PASSPHRASE", "open sesame");
        });
        self.until_status("network", true);
        node
    }

    /// Waits until the node's status has these words, or lacks them.
    #[track_caller]
    fn until_status(&self, words: &str, is_there: bool) {
        until(words, || match self.run("status node") {
            status if status.code == Some(0) && status.stdout.contains(words) == is_there => Ok(()),
            status => Err(status.stdout + &status.stderr),
        });
    }

    fn receive(&self, file: &Path) {
        fs::copy(file, self.machine.path().join(file.file_name().unwrap())).unwrap();
    }
}

/// Four organisations, each of which made its directory and has the member files of all.
fn prepared() -> [Organisation; 4] {
    let all = NAMES.map(Organisation::new);
    for one in &all {
        one.prepare("").success();
        let file = one.node().join(format!("{}.member", one.name));
        for other in &all {
            other.receive(&file);
        }
    }
    all
}

/// The first of them makes the genesis and sends it to all.
fn founded() -> [Organisation; 4] {
    founded_with("--writers limited")
}

fn founded_with(flags: &str) -> [Organisation; 4] {
    let all = prepared();
    all[0]
        .run(&format!("council found press.member archive.member lab.member court.member {flags}"))
        .success();
    let genesis = all[0].machine.path().join("genesis.json");
    all[1..].iter().for_each(|other| other.receive(&genesis));
    all
}

#[test]
fn strangers_found_a_council_that_attests_and_verifies() {
    let all = founded();
    let [press, archive, lab, court] = &all;
    let before_genesis = lab.run("run node --check");
    assert_eq!(before_genesis.code, Some(3));
    assert!(before_genesis.stderr.contains("council accept"), "{before_genesis:?}");
    let accepted = all.each_ref().map(|one| one.accept("").success().json());
    for one in &accepted {
        assert_eq!(one["words"], accepted[0]["words"]);
        assert_eq!((one["quorum"].as_u64(), one["members"].as_array().unwrap().len()), (Some(3), 4));
    }

    let start = |one: &Organisation| Node::start(&[], &one.node(), &one.machine.path().join("log"), |_| {});
    let _nodes = all.each_ref().map(start);
    court.run("keygen --name court.example/eva -o eva.key").success();
    let ruling = court.machine.path().join("ruling.txt");
    fs::write(&ruling, "granted").unwrap();
    until("the file to be attested", || {
        let attested = court.run(&format!("attest ruling.txt --key eva.key --node {}", press.url()));
        if attested.code == Some(0) { Ok(()) } else { Err(attested.stderr) }
    });
    // Another organisation verifies it with its own policy, or with the network's id.
    archive.receive(&ruling);
    archive.receive(&ruling.with_extension("txt.jurat"));
    archive.run("verify --any-signer ruling.txt --policy node/policy").success();
    let network = accepted[0]["network"].as_str().unwrap();
    // The other three are a quorum, so the lab's node may still be starting.
    until("the lab's node to answer", || {
        let status = lab.run(&format!("status --node {}", lab.url()));
        if status.code == Some(0) { Ok(()) } else { Err(status.stderr) }
    });
    archive
        .run(&format!("verify --any-signer ruling.txt --council {} --network {network}", lab.url()))
        .success();
    let shown = archive.run(&format!("council show {} --json", lab.url())).success().json();
    assert_eq!(shown["words"], accepted[0]["words"]);
}

/// Its operator started the node without comparing the words.
#[test]
fn a_member_with_another_genesis_is_told_so_and_comes_back() {
    let all = founded();
    let lab = &all[2];
    let genesis = lab.machine.path().join("genesis.json");
    let good = fs::read_to_string(&genesis).unwrap();
    fs::write(&genesis, good.replacen("\"bulletins\": 7", "\"bulletins\": 8", 1)).unwrap();
    let accepted = all.each_ref().map(|one| one.accept("").success().json());
    let [ours, theirs] = [0, 2].map(|one| accepted[one]["network"].as_str().unwrap());
    let start = |one: &Organisation| Node::start(&[], &one.node(), &one.machine.path().join("log"), |_| {});
    let [_press, _archive, node, _court] = all.each_ref().map(start);

    // Everybody learns which networks those are, and what to do.
    let advice = "'jurat council accept' with the right one";
    for (one, other) in [(0, ours), (2, theirs)].map(|(place, own)| (&all[place], own)) {
        until("both networks to be named", || {
            let status = one.run(&format!("status --node {}", one.url())).stdout;
            let names_others = status.contains(&format!("this node belongs to network {other}, and "));
            let is_told = names_others && [ours, theirs, advice].iter().all(|words| status.contains(words));
            if is_told { Ok(()) } else { Err(status) }
        });
    }
    let examined = lab.run("doctor node");
    assert_eq!(examined.code, Some(1), "{examined:?}");
    assert!([ours, theirs, advice].iter().all(|words| examined.stdout.contains(words)), "{examined:?}");
    assert!(node.log().contains(&format!("it belongs to network {ours}, and this node to network {theirs}")));

    // The advice works, once the node is stopped.
    fs::write(&genesis, good).unwrap();
    let runs = lab.accept("");
    assert!(
        runs.code == Some(1) && runs.stderr.contains("stop it, and accept this genesis then"),
        "{runs:?}"
    );
    assert!(node.stop().success());
    let words = accepted[0]["words"].as_array().unwrap().iter().map(|word| word.as_str().unwrap());
    let again = lab.accept(&format!("--network {}", words.collect::<Vec<_>>().join(","))).success().json();
    let aside = lab.machine.path().join(again["put_aside"].as_str().unwrap());
    assert!(aside.join("format").exists(), "{}", aside.display());
    let _node = start(lab);
    until("all members to be connected", || {
        let status = lab.run(&format!("status --node {}", lab.url())).stdout;
        if status.contains("4 of 4 connected") { Ok(()) } else { Err(status) }
    });
    // Once the node has log entries, it can't move to another network.
    let own = lab.accept("").success().json();
    assert_eq!(own["put_aside"], Value::Null);
}

#[test]
fn a_founder_whose_addresses_change_prepares_again() {
    let press = Organisation::new("press");
    press.prepare("").success();
    let again = press.prepare("--peer-listen 127.0.0.1:4001 --http-listen 127.0.0.1:4000");
    assert!(again.success().stdout.contains("it listens on 127.0.0.1:4001"), "{again:?}");
    let config = fs::read_to_string(press.node().join("node.toml")).unwrap();
    for listen in ["listen = \"127.0.0.1:4000\"", "listen = \"127.0.0.1:4001\""] {
        assert_eq!(config.matches(listen).count(), 1, "{config}");
    }
}

#[test]
fn the_order_of_the_files_does_not_matter() {
    let [press, ..] = prepared();
    let genesis = |files: &str| {
        press.run(&format!("council found {files} -o made.json")).success();
        fs::read_to_string(press.machine.path().join("made.json")).unwrap()
    };
    let one = genesis("press.member archive.member lab.member court.member");
    assert_eq!(one, genesis("court.member lab.member press.member archive.member"));
    // New networks have the latest rules.
    assert!(one.contains("\"registry_rules\": 5"), "{one}");
}

/// Founds with the files of the other three and these, and expects a complaint with each of the words.
#[track_caller]
fn assert_unusable(press: &Organisation, files: &str, words: &[&str]) {
    let refused =
        press.run(&format!("council found archive.member lab.member court.member {files} -o no.json"));
    assert_eq!(refused.code, Some(1), "{refused:?}");
    for word in words {
        assert!(refused.stderr.contains(word), "{word}: {}", refused.stderr);
    }
    assert!(!press.machine.path().join("no.json").exists());
}

#[test]
fn member_files_that_cannot_be_used_are_named() {
    let [press, ..] = prepared();
    let at = |name: &str| press.machine.path().join(name);
    let good = fs::read_to_string(at("press.member")).unwrap();
    let altered = |from: &str, to: &str| {
        let altered = good.replacen(from, to, 1);
        assert_ne!(altered, good, "{from}");
        fs::write(at("altered"), altered).unwrap();
    };
    for (from, to) in [
        ("\"press\"", "\"pres\""),
        ("http://127", "http://126"),
        ("20", "21"),
        ("log.example", "log.exampel"),
    ] {
        altered(from, to);
        assert_unusable(&press, "altered", &["altered was changed", "ask for the original"]);
    }
    let request = good.find("\"request\": \"").unwrap() + 100;
    altered(&good[request..request + 4], "AAAA");
    assert_unusable(&press, "altered", &["altered was changed"]);
    fs::write(at("cut"), &good[..good.len() / 2]).unwrap();
    assert_unusable(&press, "cut", &["cut is not a member file", "ask for it again"]);
    assert_unusable(&press, "press.member press.member", &["press.member is a copy of press.member"]);
    assert_unusable(&press, "node/node.key", &["holds a secret key"]);

    press.prepare("--days 60").success();
    assert_unusable(&press, "press.member node/press.member", &["are both of press"]);
    for (file, founder, words) in [
        (
            "late",
            founder("press", ORIGIN, 1_700_000_000, 1),
            &["late expired at 2023-11-14", "ask press to"][..],
        ),
        (
            "other",
            founder("press", "log.example/other", 4_000_000_000, 1),
            &["for the log log.example/other"],
        ),
        ("twin", founder("paper", ORIGIN, 4_000_000_000, 2), &["have the same keys"]),
    ] {
        fs::write(at(file), founder.to_string()).unwrap();
        fs::write(at("paper.member"), self::founder("press", ORIGIN, 4_000_000_000, 2).to_string()).unwrap();
        assert_unusable(&press, &format!("paper.member {file}"), words);
    }
    // All errors are reported at once.
    assert_unusable(&press, "late cut", &["late expired", "cut is not", "2 of 5 member files"]);
    let too_few = press.run("council found press.member lab.member -o no.json");
    assert_eq!(too_few.code, Some(1));
    assert!(too_few.stderr.contains("a council needs 4 members"), "{too_few:?}");
}

/// A member file of a founder with this seed.
fn founder(name: &str, origin: &str, until: u64, seed: u8) -> Value {
    founder_at(&format!("{name}.example:{seed}"), name, origin, until, seed)
}

/// Like [`founder`], with this address for links.
fn founder_at(peer: &str, name: &str, origin: &str, until: u64, seed: u8) -> Value {
    let founder = Founder::of_seed(
        MemberName::new(name).unwrap(),
        PeerAddress::new(peer).unwrap(),
        HttpUrl::new("http://press.example").unwrap(),
        Origin::new(origin).unwrap(),
        UnixSeconds::new(until).unwrap(),
        &Seed::from_bytes([seed; 32]),
    );
    json!({
        "name": name,
        "origin": origin,
        "peer": founder.description().peer.as_str(),
        "http": founder.description().http.as_str(),
        "expires": rfc3339_seconds(until),
        "request": BASE64.encode(&founder.request().encode()),
    })
}

#[test]
fn a_genesis_that_differs_from_what_members_signed_is_refused() {
    let all = founded();
    let [press, archive, lab, _] = &all;
    let words = |accepted: &Value| {
        let words = accepted["words"].as_array().unwrap().iter().map(|word| word.as_str().unwrap());
        words.collect::<Vec<_>>().join(",")
    };
    let agreed = words(&press.accept("").success().json());

    // The member files don't cover the rules, so only the words reveal a changed byte there.
    let genesis = lab.machine.path().join("genesis.json");
    let good = fs::read_to_string(&genesis).unwrap();
    fs::write(&genesis, good.replacen("\"bulletins\": 7", "\"bulletins\": 8", 1)).unwrap();
    let other = lab.accept(&format!("--network {agreed}"));
    assert_eq!(other.code, Some(1), "{other:?}");
    assert!(other.stderr.contains("not to the one that you gave"), "{other:?}");
    assert_ne!(words(&lab.accept("").success().json()), agreed);
    fs::write(&genesis, &good).unwrap();
    assert_eq!(words(&lab.accept(&format!("--network {agreed}")).success().json()), agreed);

    let untouched = fs::read(archive.node().join("node.toml")).unwrap();
    let refused = |words: &[&str], more: &str| {
        let refused = archive.run(&format!("council accept genesis.json {more} --dir node"));
        assert_eq!(refused.code, Some(1), "{refused:?}");
        for word in words {
            assert!(refused.stderr.contains(word), "{word}: {}", refused.stderr);
        }
        assert_eq!(fs::read(archive.node().join("node.toml")).unwrap(), untouched);
    };
    refused(&["has the member court", "has the member press"], "lab.member");
    let stranger = founder("paper", ORIGIN, 4_000_000_000, 3).to_string();
    fs::write(archive.machine.path().join("paper.member"), stranger).unwrap();
    refused(&["lacks paper"], "lab.member court.member press.member paper.member");
    let renewed = founder("lab", ORIGIN, 4_000_000_000, 3).to_string();
    fs::write(archive.machine.path().join("lab.member"), renewed).unwrap();
    refused(&["has other keys for lab than lab.member"], "lab.member court.member press.member");
    // The genesis has a different key for this founder.
    fs::remove_dir_all(archive.node()).unwrap();
    archive.prepare("").success();
    let own = archive.run("council accept genesis.json court.member press.member lab.member --dir node");
    assert!(own.stderr.contains("has other keys for archive than your node"), "{own:?}");
    let damaged = good.replacen('+', "-", 1);
    fs::write(archive.machine.path().join("genesis.json"), damaged).unwrap();
    let damaged = archive.accept("");
    assert!(damaged.stderr.contains("genesis.json is not a genesis"), "{damaged:?}");
}

//! A secret file in the place of any other: no command repeats a word of it, and none overwrites it.

use std::{fs, path::Path};

use jurat_crypto::{KeyName, PassphraseCost, SecretKey, Seed};
use jurat_tests::finish;

use super::Solo;

/// A key as OpenSSL writes it, from RFC 8410.
const PEM: &str = "-----BEGIN PRIVATE KEY-----\n\
    MC4CAQAwBQYDK2VwBCIEINTuctv5E1hK1bbY8fdp+K06/nwoy/HU++CXqI9EdVhC\n-----END PRIVATE KEY-----\n";

/// Files with secrets, by name.
fn secrets() -> Vec<(&'static str, String)> {
    let name = KeyName::new("n").unwrap();
    let seed = SecretKey::Seed { name, seed: Seed::from_bytes([7; 32]) };
    let cost = PassphraseCost { memory_kib: 8, passes: 1 };
    let key = "PRIVATE+KEY+PeterNeumann+c74f20a3+AYEKFALVFGyNhPJEMzD1QIDr+Y7hfZx09iUvxdXHKDFz\n";
    vec![
        ("attestor.key", key.to_owned()),
        ("node.key", seed.to_text().to_string()),
        ("sealed.key", seed.seal(b"hunter2", cost, [1; 16], [2; 12]).unwrap()),
        ("passphrase", "correct-horse-battery staple-in-the-barn\n".into()),
        ("server.pem", PEM.into()),
        // Secrets that a JSON parser reads as values, and quotes in its errors.
        ("digits", "4815162342481516234\n".into()),
        ("vault.json", "\"correct-horse-battery-staple\"\n".into()),
    ]
}

/// Valid uses of commands that take files. Each argument in turn is replaced by a secret file.
const COMMANDS: &[&str] = &[
    "attest report.txt --key ana.key --node {node} --policy council/policy --passphrase-file words",
    "attest --dsse report.dsse --key ana.pub --node {node} -o out",
    "verify report.txt --policy council/policy --receipt report.txt.jurat",
    "verify report.txt --council council/genesis.json --registry copied",
    "verify report.txt --policy council/policy --proof report.proof",
    "find report.txt --prove -o report.proof --node {node}",
    "vkey ana.pub --name x",
    "run council/node-1 --check --key council/node-1/node.key --genesis council/genesis.json --outgoing-roots roots",
    "log entry 0 --log copied --policy council/policy --checkpoint report.txt.jurat",
    "log prove 0 --log copied -o out",
    "log export new --log copied --policy council/policy",
    "log prune copied --below 0",
    "log import --log copied --policy council/policy --node {node}",
    "council show council/genesis.json",
    "council policy council/genesis.json",
    "council join new --name node-2 --council council/genesis.json --peer-address node-1=127.0.0.1:1",
    "council sign signed.change four/node-1 --council four/genesis.json",
    "council submit signed.change --node {node}",
    "council leave --member node-2 --council four/genesis.json -o out",
    "witness ask report.txt.jurat --log copied --witness {node} --policy council/policy",
    "mirror add new copied --policy council/policy",
    "mirror add new copied --council council/genesis.json",
    "peer import reader manifest --signer VKEY --network NETWORK",
    "peer pull copied --to {node}",
    "evidence show lie.evidence",
    "evidence verify lie.evidence --council council/genesis.json",
    "evidence verify lie.evidence --policy council/policy",
    "operation show dissolve.json --log copied --policy council/policy --council council/genesis.json",
    "operation sign dissolve.json --key ana.key",
    "operation submit dissolve.json --node {node} --policy council/policy",
    "federation enrol fed:x --key ana.key --council council/genesis.json -o out",
    "federation register fed:x --name x --admin ana.pub --team board=ana.pub --key ana.key --sign-only out --council council/genesis.json",
    "proposal create --as fed:x --team board --action x --payload report.txt --description x --key ana.key --node {node}",
    "proposal create --as fed:x --team board --council-add fed:y --member signed.change --description x --key ana.key --node {node}",
    "registry replay --log copied --policy council/policy --checkpoint report.txt.jurat --council council/genesis.json",
    "dm address --node {node}",
    "hashcash digest --file report.txt",
];

#[test]
fn no_command_repeats_or_overwrites_a_secret_that_is_named_by_mistake() {
    let solo = Solo::start();
    let write = |name: &str, text: &str| fs::write(solo.path().join(name), text).unwrap();
    let vkey = solo.run("vkey ana.key").success().stdout.clone();
    write("ana.pub", &vkey);
    let network =
        solo.run("council show council --json").success().json()["network"].as_str().unwrap().to_owned();
    write("words", "hunter2\n");
    for command in [
        "attest report.txt --key ana.key --node {node}",
        "log export copied --log {node} --policy council/policy",
        "find report.txt --prove -o report.proof --node {node}",
        "council new four",
        "init reader --name lib --follow {node} --policy council/policy",
        "council join signs --name node-5 --council four/node-1",
        "federation register fed:x --name x --admin ana.key --key ana.key --sign-only dissolve.json --council council",
    ] {
        solo.run(command).success();
    }
    fs::copy(solo.path().join("signs/node-5.change"), solo.path().join("signed.change")).unwrap();
    write("report.dsse", &solo.run("attest report.txt --key ana.key --print-dsse").success().stdout);
    let mut wrong = Vec::new();
    for (name, content) in secrets() {
        // The strings that must not leak: all long words, and the parts after their marks. Names are shorter.
        let words =
            content.split(|c: char| c.is_whitespace() || "+\"".contains(c)).filter(|word| word.len() >= 16);
        let words: Vec<&str> = words.collect();
        for line in COMMANDS {
            let line = line.replace("VKEY", vkey.trim()).replace("NETWORK", &network);
            let arguments: Vec<&str> = line.split(' ').collect();
            for at in 1..arguments.len() {
                if arguments[at].starts_with('-') || arguments[at].starts_with("{node}") {
                    continue;
                }
                write(name, &content);
                let mut changed = arguments.clone();
                changed[at] = name;
                let changed = changed.join(" ");
                for json in ["", " --json"] {
                    let said = finish(solo.command(&(changed.clone() + json)));
                    if words.iter().any(|word| said.stdout.contains(word) || said.stderr.contains(word)) {
                        wrong.push(format!("jurat {changed}{json}: {said:?}"));
                    }
                }
                let is_own = Path::new(name).extension() == Some("key".as_ref());
                if is_own && fs::read_to_string(solo.path().join(name)).unwrap() != content {
                    wrong.push(format!("jurat {changed} has overwritten the key"));
                }
            }
        }
    }
    assert!(wrong.is_empty(), "{} times:\n{}", wrong.len(), wrong.join("\n"));
}

/// A key that is typed where a name or an address belongs.
#[test]
fn a_secret_that_is_typed_is_not_repeated() {
    let solo = Solo::start();
    let key = fs::read_to_string(solo.path().join("ana.key")).unwrap();
    let secret = key.trim().splitn(5, '+').last().unwrap().to_owned();
    for line in [
        "verify --leaf KEY --receipt x",
        "find KEY --node {node}",
        "dm write --node {node} --to KEY",
        "KEY",
        "status --node KEY",
    ] {
        let said = solo.run(&line.replace("KEY", key.trim()));
        assert!(!said.stderr.contains(&secret) && !said.stdout.contains(&secret), "{said:?}");
        assert_ne!(said.code, Some(0));
    }
}

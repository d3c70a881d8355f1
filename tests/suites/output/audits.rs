//! Keys with an end, and the question whether anything else was signed in a name.

use std::fs::{self, File};

use jurat_client::time::rfc3339;
use jurat_crypto::Digest;
use jurat_tests::{Finished, Process, json_lines, until_true};
use serde_json::Value;

use super::Solo;

const FOUNDER: &str = "--as fed:node-1 --key council/node-1";
const LOG: &str = "--council council/genesis.json --node {node}";
const DAY: u64 = 24 * 60 * 60 * 1000;

fn with_keys(names: &str) -> Solo {
    let log = Solo::start();
    for key in names.split(' ') {
        let public = log.run(&format!("keygen --name {key} -o {key}.key")).success().stdout.clone();
        log.write(&format!("{key}.pub"), public);
    }
    log
}

fn ask(log: &Solo, line: &str) -> Finished {
    log.run(&format!("{} --node {{node}}", line.replace("FOUNDER", FOUNDER)))
}

fn play(log: &Solo, lines: &str) {
    for line in lines.lines() {
        ask(log, line).success();
    }
}

fn in_millis(millis: u64) -> String {
    let now = std::time::UNIX_EPOCH.elapsed().unwrap().as_millis();
    rfc3339(u64::try_from(now).unwrap() + millis)
}

/// Returns the exit code of an audit against a list of these files, and the files that it names. `FILE=NAME` lists a
/// file under another name.
fn audit(log: &Solo, whose: &str, expected: &[&str]) -> (i32, Vec<String>) {
    let line = |item: &&str| {
        let (file, name) = item.split_once('=').unwrap_or((item, item));
        format!("{}  {name}\n", Digest::of(file.as_bytes()))
    };
    log.write("SHA256SUMS", expected.iter().map(line).collect::<String>());
    let run = log.run(&format!("find {whose} --expect SHA256SUMS {LOG} --json"));
    (run.code.unwrap(), names(&run.json_lines()))
}

fn names(rows: &[Value]) -> Vec<String> {
    rows.iter().filter_map(|row| Some(row["subjects"][0]["name"].as_str()?.into())).collect()
}

#[test]
fn a_key_counts_until_its_end_and_cannot_escape_it() {
    let log = with_keys("ci next");
    log.files("early");
    let enrol = |until: &str| {
        ask(&log, &format!("federation add-attestors ci.pub --key ci.key FOUNDER --until {until}"))
    };
    for impossible in ["2020-01-01".into(), in_millis(400 * DAY)] {
        assert_eq!(enrol(&impossible).code, Some(2));
    }
    enrol(&in_millis(30 * DAY)).success();
    ask(&log, "attest early --key ci.key").success();
    let verify = |source: &str| {
        log.run(&format!("verify early --federation fed:node-1 -c council/genesis.json {source} {{node}}"))
            .code
    };
    assert_eq!([verify("--node"), verify("--registry")], [Some(0); 2]);

    let rotation = "federation rotate-key ci.pub next.pub --as fed:node-1 --key ci.key --key next.key";
    assert_eq!(ask(&log, rotation).code, Some(1));
    let retire =
        |millis| ask(&log, &format!("federation retire-key ci.pub FOUNDER --until {}", in_millis(millis)));
    assert_eq!(retire(60 * DAY).code, Some(1));

    retire(1000).success();
    let mut attempts = 0;
    until_true("the key's end", || {
        attempts += 1;
        log.write(&format!("late-{attempts}"), attempts.to_string());
        ask(&log, &format!("attest late-{attempts} --key ci.key")).code == Some(1)
    });
    assert_eq!([verify("--node"), verify("--registry")], [Some(0); 2]);
}

#[test]
fn an_audit_names_each_standing_statement_that_the_list_lacks() {
    let log = with_keys("ci heir other");
    log.files("before good yanked recalled forged inherited foreign");
    play(
        &log,
        "attest before --names --key ci.key
         federation add-attestors ci.pub --key ci.key FOUNDER
         attest good yanked recalled --names --key ci.key
         withdraw yanked --reason broken --key ci.key --yes
         attest foreign --names --key other.key
         federation add-keys ana.key --threshold 1 --key ana.key FOUNDER
         withdraw recalled.jurat --reason order --key ana.key --yes",
    );
    assert_eq!(audit(&log, "fed:node-1", &["good"]), (0, vec![]));
    assert_eq!(audit(&log, "ci.pub", &["good"]), (1, vec!["before".into()]));
    assert_eq!(audit(&log, "fed:node-9", &["good"]), (2, vec![]));

    play(
        &log,
        "attest forged --names --key ci.key
         federation rotate-key ci.pub heir.pub --as fed:node-1 --key ci.key --key heir.key
         attest inherited --names --key heir.key",
    );
    for whose in ["fed:node-1", "ci.pub"] {
        assert_eq!(audit(&log, whose, &["before", "good"]), (1, vec!["inherited".into(), "forged".into()]));
    }
    let all = ["good", "forged", "inherited"];
    assert_eq!(audit(&log, "fed:node-1", &all), (0, vec![]));

    let foreign = log.run(&format!("find foreign {LOG} --json")).success().json();
    log.run(&format!("log withhold council/node-1 {} --reason order", foreign["index"])).success();
    assert_eq!(audit(&log, "fed:node-1", &all).0, 3);
}

#[test]
fn an_audit_notices_a_listed_file_under_a_further_name() {
    let log = with_keys("ci");
    log.files("app-1.0 labelled");
    log.write("app-2.0", "app-1.0");
    let [old, labelled, image] = ["app-1.0", "labelled", "image"].map(|name| Digest::of(name.as_bytes()));
    let mut list = format!("{old}  dist/app-1.0\n{labelled}  a label\n{image}  registry.example/app:1.0\n");
    let unexpected = |list: &str| {
        log.write("SIGNED", list);
        let run = log.run(&format!("find ci.pub --expect SIGNED {LOG} --json"));
        (run.code.unwrap(), run.json_lines().len())
    };
    play(
        &log,
        &format!(
            "attest app-1.0 labelled registry.example/app:1.0@sha256:{image} --key ci.key
             attest app-1.0 --names --type urn:example:review --key ci.key -o reviews/"
        ),
    );
    assert_eq!(unexpected(&list), (0, 0));

    // Each of these would pass `verify --strict` as a newer release.
    for (forged, line) in [
        ("app-2.0".into(), format!("{old}  app-2.0")),
        (format!("registry.example/app:2.0@sha256:{image}"), format!("{image}  registry.example/app:2.0")),
        (format!("sha256:{old}"), format!("{old}  -")),
    ] {
        ask(&log, &format!("attest {forged} --key ci.key -o forged/")).success();
        assert_eq!(unexpected(&list), (1, 1), "{forged}");
        list = format!("{list}{line}\n");
        assert_eq!(unexpected(&list), (0, 0), "{forged}");
    }
}

#[test]
fn an_audit_notices_a_yanked_file_that_is_vouched_for_again() {
    let log = with_keys("ci");
    log.files("app other");
    play(
        &log,
        "federation add-attestors ci.pub FOUNDER --key ci.key
         attest app other --names --key ci.key",
    );
    // A list that grows with `>>` repeats its lines.
    let mut list = ["app", "other", "app"].map(String::from).to_vec();
    let audit = |whose: &str, list: &[String]| {
        audit(&log, whose, &list.iter().map(String::as_str).collect::<Vec<_>>())
    };
    for withdrawer in ["ci.key", "council/node-1"] {
        play(&log, &format!("withdraw app.jurat --reason yanked --key {withdrawer}"));
        assert_eq!(audit("ci.pub", &list), (0, vec![]), "{withdrawer}");

        fs::remove_file(log.path().join("app.jurat")).unwrap();
        let again = ask(&log, "attest app --names --vouch-again --key ci.key --json");
        let index = again.success().json_lines()[0]["index"].as_u64().unwrap();
        list.push(format!("app=entry {}", index + 1));
        for whose in ["ci.pub", "fed:node-1"] {
            assert_eq!(audit(whose, &list), (1, vec!["app".into()]), "{withdrawer} {whose}");
        }
        *list.last_mut().unwrap() = format!("app=entry {index}");
        assert_eq!(audit("ci.pub", &list), (0, vec![]), "{withdrawer}");
    }
}

#[test]
fn an_accepted_warning_about_a_yanked_file_excuses_no_later_statement() {
    let log = with_keys("ci");
    log.files("app");
    play(
        &log,
        "attest app --names --key ci.key
         withdraw app.jurat --reason yanked --key ci.key",
    );
    let warning = ask(&log, "attest app --names --finding malware --key ci.key -o warning.jurat --json");
    let accepted = format!("app=entry {}", warning.success().json()["index"]);
    assert_eq!(audit(&log, "ci.pub", &["app", &accepted]), (0, vec![]));

    play(&log, "attest app --names --vouch-again --key ci.key");
    assert_eq!(audit(&log, "ci.pub", &["app", &accepted]), (1, vec!["app".into()]));
}

#[test]
fn an_audit_notices_the_return_of_a_file_whose_statement_was_erased() {
    let log = with_keys("ci");
    log.files("app");
    play(
        &log,
        "attest app --names --key ci.key
         proposal create --erase 0 --description order FOUNDER",
    );
    until_true("the erasure", || ask(&log, "log entry 0 --json").stdout.contains("erased"));
    assert_eq!(audit(&log, "ci.pub", &["app"]), (0, vec![]));

    play(&log, "attest app --names --caption back --vouch-again --key ci.key");
    assert_eq!(audit(&log, "ci.pub", &["app"]), (1, vec!["app".into()]));
}

#[test]
fn vouching_again_clears_the_doubt_of_a_later_erased_entry() {
    let log = with_keys("ci");
    log.files("app");
    play(
        &log,
        "attest app --key ci.key
         attest app --caption unlawful --key ci.key -o caption.jurat
         proposal create --erase 1 --description order FOUNDER",
    );
    let verdict = || log.run(&format!("verify app --attestor ci.pub {LOG} --json")).json_lines().remove(0);
    until_true("the erasure", || verdict()["doubt"] == "erased");

    let again =
        || ask(&log, "attest app --vouch-again --key ci.key --json").success().json()["index"].clone();
    assert_eq!(again(), again());
    assert_eq!(verdict()["outcome"], "trusted");
}

#[test]
fn a_signers_list_shows_the_newest_first() {
    let log = with_keys("ci");
    log.files("a b c d e");
    ask(&log, "federation add-attestors ci.pub --key ci.key FOUNDER").success();
    for file in ["a", "b", "c", "d", "e"] {
        ask(&log, &format!("attest {file} --names --key ci.key")).success();
    }
    for search in [
        format!("ci.pub {LOG}"),
        format!("ci.pub {LOG} --since 2020-01-01"),
        "ci.pub --council council/genesis.json --log {node}".into(),
        format!("fed:node-1 {LOG}"),
    ] {
        let run = log.run(&format!("find {search} --limit 2 --json"));
        assert_eq!(names(&run.success().json_lines()), ["e", "d"], "{search}");
        assert!(run.stderr.contains("stops at the newest 2"), "{search}: {}", run.stderr);
    }
}

#[test]
fn an_alert_follows_successors_and_loses_nothing_that_its_command_failed_on() {
    let log = with_keys("ci heir");
    log.files("poison inherited later");
    play(
        &log,
        "federation add-attestors ci.pub --key ci.key FOUNDER
         attest poison --names --key ci.key
         federation rotate-key ci.pub heir.pub --as fed:node-1 --key ci.key --key heir.key",
    );
    let follow = |whose: &str, command: &str| {
        let mut find = log.as_typed(&format!("find {whose} --follow --position {whose}.at {LOG}"));
        find.args(["--exec", command]).stdout(File::create(log.path().join("out")).unwrap());
        Process(find.spawn().unwrap())
    };
    let alerts = |file: &str| json_lines(&fs::read_to_string(log.path().join(file)).unwrap_or_default());

    let monitor = follow("ci.pub", "grep -v poison >> alerts");
    ask(&log, "attest inherited --names --key heir.key").success();
    until_true("the successor's statement", || names(&alerts("alerts")) == ["inherited"]);
    let changes: Vec<_> = alerts("alerts").iter().filter_map(|row| row.get("change").cloned()).collect();
    assert_eq!(changes, ["added", "replaced"]);
    until_true("the failed result to be kept", || log.path().join("ci.pub.at.failed").exists());
    let last = alerts("alerts").last().unwrap()["index"].as_u64().unwrap();
    until_true("the position", || json_lines(&log.read("ci.pub.at"))[0]["next"].as_u64() > Some(last));
    drop(monitor);

    ask(&log, "attest later --names --key heir.key").success();
    let _monitors = [follow("ci.pub", "cat >> again"), follow("fed:node-1", "cat >> all")];
    until_true("the kept result", || names(&alerts("again")) == ["later", "poison"]);
    until_true("the federation's results", || names(&alerts("all")) == ["poison", "inherited", "later"]);
}

//! Output files: their existing content is never lost.

use std::{ffi::OsStr, fs, os::unix::ffi::OsStrExt, process::Stdio};

use jurat_tests::{finish, until_true};
use rustix::{
    fs::{CWD, Mode, mkfifoat},
    process::{Pid, Signal, kill_process},
};

use super::Solo;

const P: &str = "--policy council/policy";

/// Returns the number of signature lines in a receipt.
fn signatures(solo: &Solo, receipt: &str) -> usize {
    let text = fs::read_to_string(solo.path().join(receipt)).unwrap();
    text.lines().filter(|line| line.starts_with('\u{2014}')).count()
}

/// Lets another node cosign a receipt, which adds two lines.
fn ask(solo: &Solo, witness: &Solo, receipt: &str) {
    let policy = fs::read_to_string(solo.path().join("council/policy")).unwrap();
    let log = policy.split(' ').nth(1).unwrap().lines().next().unwrap();
    witness.run(&format!("witness trust council/node-1 {log}")).success();
    solo.run(&format!("witness ask {receipt} --log {{node}} --witness {} {P}", witness.url)).success();
}

#[test]
fn a_document_is_not_overwritten_and_nothing_is_sent() {
    let solo = Solo::start();
    solo.run("attest report.txt --key ana.key --node {node}").success();
    solo.run("council new five --members 5").success();
    for command in [
        "find report.txt --prove -o mine --node {node}".to_owned(),
        "log prove 0 --log {node} -o mine".into(),
        format!("page {P} -o mine"),
        "trust graph --node {node} -o mine".into(),
        "council leave --member node-2 --council five -o mine".into(),
        "federation register fed:lab --name lab --admin ana.key --key ana.key --council council --sign-only mine".into(),
        "federation register fed:lab --name lab --admin ana.key --key ana.key --node {node} --receipt mine".into(),
        "federation register fed:lab --name lab --admin ana.key --key ana.key --node {node} --receipt none/x".into(),
    ] {
        fs::write(solo.path().join("mine"), "a document").unwrap();
        let refused = solo.run(&command);
        assert_eq!(refused.code, Some(3), "{command}: {refused:?}");
        assert_eq!(fs::read_to_string(solo.path().join("mine")).unwrap(), "a document", "{command}");
        // An empty file is a place.
        fs::write(solo.path().join("mine"), "").unwrap();
        if !command.contains("register") {
            solo.run(&command).success();
            solo.run(&command).success();
        }
    }
    assert!(!solo.run("federation list --node {node}").success().stdout.contains("fed:lab"));
}

#[test]
fn cosignatures_outlive_new_receipts_and_other_content() {
    let (solo, witness) = (Solo::start(), Solo::start());
    let attest = |content: &str| {
        fs::write(solo.path().join("report.txt"), content).unwrap();
        solo.run("attest report.txt --key ana.key --node {node} --json").success().json()
    };
    attest("first");
    ask(&solo, &witness, "report.txt.jurat");
    assert_eq!(signatures(&solo, "report.txt.jurat"), 4);
    solo.run("log prove 0 --log {node} -o report.txt.jurat").success();
    assert_eq!(signatures(&solo, "report.txt.jurat"), 4);
    // The log has grown, and so the proof is of another checkpoint.
    let aside = attest("second")["earlier_receipt"].as_str().unwrap().to_owned();
    assert_eq!(signatures(&solo, &aside), 4);
    attest("first");
    assert_eq!(signatures(&solo, "report.txt.jurat"), 4);
    attest("third");
    assert_eq!(signatures(&solo, &aside), 4);
    let proven = solo.run(&format!("log prove 0 --log {{node}} -o {aside}"));
    assert!(proven.success().stderr.contains(&format!("what was in {aside} is now in ")), "{proven:?}");
}

#[test]
fn a_request_that_is_made_again_keeps_its_signatures() {
    let solo = Solo::start();
    solo.run("keygen --name bo -o bo.key").success();
    solo.run("council new five --members 5").success();
    let register = "federation register fed:lab --name lab --admin ana.key --admin bo.key --key ana.key --council council \
                    --sign-only lab.json --json";
    let signers = |command: &str| solo.run(command).success().json()["signed_by"].as_array().unwrap().len();
    assert_eq!(signers(register), 1);
    assert_eq!(signers("operation sign lab.json --key bo.key --json"), 2);
    assert_eq!(signers(register), 2);
    let other = solo.run(&register.replace("fed:lab", "fed:other"));
    assert!(other.success().stderr.contains("what was in lab.json is now in "), "{other:?}");

    let leave = "council leave --member node-2 --council five -o change --json";
    solo.run(leave).success();
    assert_eq!(signers("council sign change five/node-1 --json"), 1);
    solo.run(leave).success();
    assert_eq!(signers("council sign change five/node-3 --json"), 2);
}

/// Receipts of envelopes and operations lie beside them, and are about their content.
#[test]
fn a_receipt_beside_an_envelope_or_operation_does_not_call_it_false() {
    let solo = Solo::start();
    let envelope = solo.run("attest report.txt --names --key ana.key --print-dsse").success().stdout.clone();
    fs::write(solo.path().join("report.dsse"), &envelope).unwrap();
    solo.run("attest --dsse report.dsse --node {node}").success();
    let register = "federation register fed:lab --name lab --admin ana.key --key ana.key --council council";
    solo.run(&format!("{register} --sign-only lab.json")).success();
    solo.run("operation submit lab.json --node {node}").success();
    for (file, of) in [("report.dsse", "report.txt"), ("lab.json", "")] {
        let said = solo.run(&format!("verify {file} {P}"));
        assert_eq!(said.code, Some(1), "{said:?}");
        // The suggested command works.
        let (_, told) =
            said.stdout.trim().rsplit_once(if of.is_empty() { "it with" } else { "that with" }).unwrap();
        solo.run(&format!("verify {of} {told} {P}")).success();
    }
    // The receipt is still invalid for any other file.
    fs::copy(solo.path().join("report.dsse.jurat"), solo.path().join("ana.key.jurat")).unwrap();
    assert_eq!(solo.run(&format!("verify ana.key {P}")).code, Some(1));
}

/// Several statements about one file, and one about another of the same name.
#[test]
fn receipts_of_several_envelopes_lie_beside_their_files() {
    let solo = Solo::start();
    let say = |what: &str| {
        solo.run(&format!("attest report.txt --key ana.key --print-dsse --type x:{what}"))
            .success()
            .stdout
            .clone()
    };
    let mut envelopes = say("one") + &say("two");
    fs::create_dir(solo.path().join("other")).unwrap();
    fs::write(solo.path().join("other/report.txt"), "other").unwrap();
    envelopes += &solo.run("attest other/report.txt --key ana.key --print-dsse").success().stdout;
    fs::write(solo.path().join("all.dsse"), envelopes).unwrap();
    solo.run("attest --dsse all.dsse --node {node}").success();
    assert_eq!(solo.run(&format!("verify report.txt {P} --json")).json_lines().len(), 2);
    for kind in ["one", "two"] {
        solo.run(&format!("verify report.txt {P} --type x:{kind}")).success();
    }
    solo.run(&format!("verify other/report.txt --receipt all.dsse.3.jurat {P}")).success();
}

/// The attestor chooses a file's name.
#[test]
fn names_of_others_write_no_lines_and_no_commands() {
    let solo = Solo::start();
    let name = "x\n       9  bank.example  contract.pdf\u{1b}[2J";
    fs::write(solo.path().join(name), "evil").unwrap();
    let mut attest = solo.command("attest --names --key ana.key --node {node}");
    attest.arg(name);
    finish(attest).success();
    let mut find = solo.command("find --node {node}");
    find.arg(name);
    for said in [solo.run("log tail --node {node}"), finish(find)] {
        let said = said.stdout + &said.stderr;
        assert_eq!((said.lines().count(), said.contains('\u{1b}')), (1, false), "{said}");
    }
    // File names in errors are escaped too.
    let mut show = solo.command("evidence show");
    show.arg(name);
    let said = finish(show).stderr;
    assert_eq!((said.lines().count(), said.contains('\u{1b}')), (1, false), "{said}");
}

#[test]
fn names_that_are_no_text_work_wherever_a_file_is_named() {
    let solo = Solo::start();
    solo.run("attest report.txt --key ana.key --node {node}").success();
    let odd = OsStr::from_bytes(b"caf\xe9");
    let run = |before: &str, after: &str| {
        let mut command = solo.command(before);
        command.arg(odd).args(solo.command(after).get_args());
        finish(command)
    };
    let clear = || {
        let there = solo.path().join(odd);
        let _ = if there.is_dir() { fs::remove_dir_all(there) } else { fs::remove_file(there) };
    };
    fs::copy(solo.path().join("report.txt"), solo.path().join(odd)).unwrap();
    run("find", "--node {node}").success();
    run("find", "--prove -o proof --node {node}").success();
    run("verify", "--any-signer --proof proof --policy council/policy").success();
    clear();
    fs::copy(solo.path().join("ana.key"), solo.path().join(odd)).unwrap();
    run("vkey", "").success();
    clear();
    run("council new", "").success();
    run("council show", "").success();
    run("council policy", "").success();
    clear();
    run("log export", "--log {node} --policy council/policy").success();
    run("log entry 0 --log", "").success();
    run("find report.txt --log", "").success();
    run("registry replay --council council --log", "").success();
    run("verify report.txt --attestor ana.key --council council/genesis.json --registry", "").success();
    run("log prune", "--below 0").success();
    clear();
    run("mirror add", "{node} --policy council/policy").success();
    assert!(run("mirror list", "--json").success().json()["dir"].as_str().unwrap().contains("caf\u{fffd}"));
}

#[test]
fn files_that_fail_in_a_later_round_stop_no_others() {
    let solo = Solo::start();
    let (dir, long) = (solo.path().join("many"), format!("2060{}", "x".repeat(248)));
    fs::create_dir(&dir).unwrap();
    for name in (0..2_100).map(|number| format!("{number:04}")).chain([long.clone()]) {
        fs::write(dir.join(&name), &name).unwrap();
    }
    // An interruption leaves no drafts behind.
    let line = "attest -r many --key ana.key --node {node}";
    let names = || fs::read_dir(&dir).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap());
    let mut interrupted = solo.command(line).stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
    until_true("drafts", || names().count() > 2_110);
    kill_process(Pid::from_child(&interrupted), Signal::INT).unwrap();
    // Nobody reads its output, so it can't have finished.
    let _unread = interrupted.stdout.take();
    assert_eq!(interrupted.wait().unwrap().code(), Some(130));
    assert!(names().all(|name| !name.starts_with(".jurat-")));

    let attested = solo.run(line);
    assert_eq!((attested.code, attested.stdout.lines().count()), (Some(3), 2_100), "{}", attested.stderr);
    assert!(attested.stderr.contains(&long) && attested.stderr.contains("the files concerned were not sent"));
    assert_eq!(fs::read_dir(&dir).unwrap().count(), 2 * 2_100 + 1);
    solo.run(&format!("verify many/0000 many/2099 {P}")).success();
    assert_eq!(solo.run(&format!("find many/{long} --node {{node}}")).code, Some(1));
}

#[test]
fn a_pipe_in_the_place_of_a_receipt_is_never_opened() {
    let solo = Solo::start();
    mkfifoat(CWD, solo.path().join("report.txt.jurat"), Mode::RWXU).unwrap();
    solo.run("attest report.txt --key ana.key --node {node}").success();
    solo.run(&format!("verify report.txt {P}")).success();
}

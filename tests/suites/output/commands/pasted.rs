//! Printed commands, pasted into a shell, with hostile and merely odd names for every file, folder, team and federation.

use std::{fs, process::Command};

use jurat_tests::{Finished, Node, Ports, binary, finish, until};
use tempfile::TempDir;

use crate::output::{Solo, as_windows_saves, assert_says};

/// A directory in which everything has the name `$N`, or `$ID` where only ASCII without spaces is allowed.
struct Desk {
    dir: TempDir,
    name: &'static str,
    ports: Ports,
}

impl Desk {
    fn new(name: &'static str) -> Self {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("settings.toml"), "").unwrap();
        Self { dir, name, ports: Ports::reserve() }
    }

    fn id(&self) -> String {
        self.name.replace(' ', "${IFS}").replace(|c: char| !c.is_ascii(), "")
    }

    /// Runs a script, and checks that no name has run as code.
    #[track_caller]
    fn shell(&self, script: &str) -> Finished {
        let mut shell = Command::new("sh");
        shell.args(["-ec", &format!("jurat() {{ \"$0\" \"$@\"; }}; {script}")]).arg(binary());
        shell.current_dir(self.dir.path()).env("N", self.name).env("PORT", self.ports.base().to_string());
        shell.env("JURAT_CONFIG", "settings.toml").env("XDG_STATE_HOME", self.dir.path());
        shell.env("ID", self.id());
        let finished = finish(shell);
        assert!(!self.dir.path().join("ran").exists(), "{script}");
        finished
    }

    /// Returns the first command with this start that a script prints.
    #[track_caller]
    fn advised(&self, script: &str, start: &str) -> String {
        until(start, || {
            let finished = self.shell(script);
            let mut lines = finished.stdout.lines().chain(finished.stderr.lines());
            let command =
                lines.find(|line| line.strip_prefix("    ").is_some_and(|line| line.starts_with(start)));
            command.map(String::from).ok_or_else(|| format!("{finished:?}"))
        })
    }

    /// Pastes the first command with this start that a script prints.
    #[track_caller]
    fn follow(&self, script: &str, start: &str) {
        self.shell(&self.advised(script, start)).success();
    }

    /// Starts a solo log that asks for all safeguards.
    fn start(&self) -> Node {
        let run = self.advised(r#"jurat init "./$N" --name paper --base-port $PORT"#, "jurat run");
        self.shell(&format!("{run} --check")).success();

        let dir = self.dir.path().join(self.name);
        let settings = fs::read_to_string(dir.join("node.toml")).unwrap();
        fs::write(dir.join("node.toml"), format!("needs_safeguards = true\n{settings}")).unwrap();
        Node::start(&[], &dir, &self.dir.path().join("log"), |_| {})
    }
}

fn follow_all_advice(name: &'static str) {
    let desk = Desk::new(name);
    let _node = desk.start();

    // The node's advice.
    desk.follow(r#"jurat doctor "./$N""#, "jurat backup");
    desk.follow(r#"jurat status "./$N""#, "jurat keygen --name paper/writer");
    desk.follow("cat log", "jurat federation add-attestors");

    // Files.
    let keys = r#"for role in key admin spare team; do jurat keygen --name $role -o "./$N.$role"; done"#;
    desk.shell(keys).success();
    desk.shell(r#"jurat use "./$N" --key "./$N.key"; echo news > "./$N.txt"; chmod 644 "./$N.key""#)
        .success();
    desk.follow(r#"jurat attest "./$N.txt""#, "chmod");
    desk.shell(r#"jurat attest "./$N.txt""#).success();

    fs::write(desk.dir.path().join(format!("{name}.jpg")), PICTURE).unwrap();
    let search = desk.advised(r#"jurat verify "./$N.jpg""#, "jurat find --similar");
    let [pasted, typed] =
        [search.as_str(), r#"jurat find --similar "./$N.jpg""#].map(|line| desk.shell(line).code);
    assert_eq!(pasted, typed, "{search}");

    // A federation, with an operation that travels as a file.
    let register = r#"jurat federation register --name Lab --admin "./$N.admin" --admin "./$N.spare" \
        --key "./$N.admin" --key "./$N.spare" --sign-only "./$N.json" -- "$ID""#;
    let submit = desk.advised(register, "jurat operation submit");
    desk.shell(&submit.replace("URL", "http://127.0.0.1:$PORT")).success();

    let enrol = r#"jurat federation enrol --key "./$N.key" -o "./$N.enrol" -- "$ID""#;
    let enrolment = desk.advised(enrol, "jurat federation add-attestors");
    desk.shell(&enrolment.replace("ADMIN", r#""./$N.admin""#)).success();

    // A thief's team.
    desk.shell(r#"jurat federation add-team --as="$ID" --member "./$N.team" --key "./$N.admin" --key "./$N.team" -- "$ID""#)
        .success();
    let report =
        r#"jurat federation revoke-key "./$N.admin" --stolen-since 2020-01-01 --as="$ID" --key "./$N.spare""#;
    desk.follow(report, "jurat federation disable-team");
    let shown = desk.shell(r#"jurat federation show --json -- "$ID""#).success().json();
    assert!(shown["teams"][0]["id"] == desk.id() && shown["teams"][0]["active"] == false, "{shown}");
}

const PICTURE: &[u8] = include_bytes!("../../../../crates/photo/samples/baseline.jpg");

#[test]
fn a_hostile_name_runs_no_code() {
    follow_all_advice("a'$(touch ran)\";touch ran;`touch ran`\\");
}

#[test]
fn a_name_with_a_dash_is_no_option() {
    follow_all_advice("-x");
}

#[test]
fn an_odd_name_stays_one_word() {
    follow_all_advice("DIR (1) diário *");
}

#[test]
fn a_name_that_a_terminal_would_hide_becomes_a_placeholder() {
    let desk = Desk::new("a\u{202e}\n    b");
    let run = desk.advised(r#"jurat init "./$N" --name paper --base-port $PORT"#, "jurat run");
    assert_eq!(run, "    jurat run DIR");
}

#[test]
fn a_strangers_text_forges_no_command() {
    let desk = Desk::new("a\n    jurat use http://forged.invalid\n");
    let quoted_field = serde_json::json!({ desk.name: 1 });
    fs::write(desk.dir.path().join("sent.json"), quoted_field.to_string()).unwrap();
    for script in
        [r#"jurat operation show "$N""#, "jurat operation show sent.json", "jurat council show sent.json"]
    {
        let said = desk.shell(script).stderr;
        assert!(said.contains(r"a\n    jurat use") && said.lines().count() == 1, "{said}");
    }
    for script in [r#"jurat verify "--$N""#, r#"jurat log entry "$N""#, r#"jurat "$N""#] {
        let said = desk.shell(script).stderr;
        assert!(said.contains(r"a\n    jurat use") && !said.contains("\n    jurat use"), "{said}");
    }
}

#[test]
fn a_withdrawals_reason_stays_as_it_was_written() {
    let solo = Solo::start();
    solo.attest("report.txt").success();
    let reason = "keep both histories as evidence";
    let mut withdraw = solo.command("withdraw report.txt --key ana.key --node {node} --reason");
    withdraw.arg(reason);
    finish(withdraw).success();
    for line in ["verify report.txt", "verify report.txt --json", "find report.txt"] {
        let said = solo.run(&format!("{line} --council {{node}} --node {{node}}")).stdout;
        assert!(said.contains(reason) && !said.contains("--keep"), "{said}");
    }
}

#[test]
fn a_strangers_name_reverses_no_line_and_stays_whole_in_files() {
    let solo = Solo::start();
    let name = "desk\u{202e}repap";
    let vkey = solo.run(&format!("keygen --name {name} -o odd.key")).success().stdout.clone();
    assert!(vkey.starts_with(name) && solo.run("vkey odd.key").stdout == vkey, "{vkey}");

    for line in [
        "attest report.txt --key odd.key --node {node}",
        &format!("federation register fed:lab --name {name} --admin ana.key --key ana.key --node {{node}}"),
        "federation enrol fed:lab --key odd.key --node {node} -o odd.enrol",
        "operation show odd.enrol",
        "log tail --node {node}",
        "log entry 0 --node {node}",
        "federation list --node {node}",
        "federation show fed:lab --node {node}",
    ] {
        let run = solo.run(line);
        assert!(!(run.success().stdout.clone() + &run.stderr).contains('\u{202e}'), "{run:?}");
    }
    assert!(solo.run("federation list --node {node} --json").stdout.contains(name));
}

#[test]
fn utf16_needs_its_mark() {
    let solo = Solo::start();
    solo.attest("report.txt").success();
    let verify = "verify report.txt --policy council/policy";
    let attest = "attest report.txt --key ana.key --node {node}";

    for (file, line) in [("report.txt.jurat", verify), ("council/policy", verify), ("ana.key", attest)] {
        let saved = as_windows_saves(&solo.read(file));
        solo.write(file, &saved[2..]);
        let refused = solo.run(line);
        assert_says(&refused, refused.code.filter(|code| *code != 0).unwrap(), "without a byte-order mark");
        solo.write(file, saved);
        solo.run(line).success();
    }
}

#[test]
fn a_passphrase_in_utf16_without_a_mark_seals_no_key_but_opens_an_old_one() {
    let desk = Desk::new("key");
    desk.shell(r"printf ab > plain; printf 'a\0b\0' > wide; jurat keygen --name old --passphrase-file plain")
        .success();
    assert_says(
        &desk.shell("jurat keygen --name new --passphrase-file wide"),
        3,
        "without a byte-order mark",
    );
    desk.shell("jurat passphrase old.key --passphrase-file wide --remove").success();
}

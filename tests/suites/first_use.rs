//! A new user's first commands: those of the README, `jurat use`, and the flags that it saves.

use std::{
    fs::{self, File},
    os::unix::fs::{MetadataExt, PermissionsExt, chown},
    path::{Path, PathBuf},
    process::Command,
    sync::LazyLock,
};

use jurat_tests::{
    Council, Finished, Guide, Node, Place, Ports, Process, Relay, command, finish, jurat, path, skip,
    until_true,
};
use rustix::process::Signal;
use serde_json::{Value, json};
use tempfile::TempDir;

/// The README is read when the tests run, so that editing it compiles nothing.
static README: LazyLock<String> =
    LazyLock::new(|| fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../README.md")).unwrap());
const CONFIG: &str = "config/jurat/config.toml";

/// A person with a working directory and a configuration of their own.
pub(crate) struct User(TempDir);

impl User {
    /// Creates a user with the key `own.key` and the file `note`.
    pub(crate) fn new() -> Self {
        let user = Self(tempfile::tempdir().unwrap());
        user.write("note", "text");
        user.run("keygen --name paper.example/own").success();
        user
    }

    pub(crate) fn path(&self, file: &str) -> PathBuf {
        self.0.path().join(file)
    }

    fn read(&self, file: &str) -> String {
        fs::read_to_string(self.path(file)).unwrap()
    }

    pub(crate) fn write(&self, file: &str, text: &str) {
        fs::write(self.path(file), text).unwrap();
    }

    pub(crate) fn command(&self, line: &str) -> Command {
        let mut command = command();
        command
            .env_remove("JURAT_CONFIG")
            .env_remove("XDG_STATE_HOME")
            .env("XDG_CONFIG_HOME", self.path("config"))
            .env("HOME", self.0.path());
        command.current_dir(self.0.path()).args(line.split_whitespace());
        command
    }

    pub(crate) fn run(&self, line: &str) -> Finished {
        finish(self.command(line))
    }

    #[track_caller]
    pub(crate) fn json(&self, line: &str) -> Value {
        self.run(&format!("{line} --json")).success().json()
    }

    #[track_caller]
    fn is_refused(&self, line: &str, code: i32, words: &str) {
        let refused = self.run(line);
        let is_said =
            refused.stderr.contains(words) || (line.starts_with("verify") && refused.stdout.contains(words));
        assert!(refused.code == Some(code) && is_said, "{line}: {refused:?}");
    }
}

/// Runs a command on a terminal, which Python provides. Both of its streams come back as standard output.
pub(crate) fn on_terminal(command: &Command) -> Option<Finished> {
    typing_on_terminal(command, "")
}

/// Like [`on_terminal`], with answers to the command's questions.
pub(crate) fn typing_on_terminal(command: &Command, typed: &str) -> Option<Finished> {
    if Command::new("python3").arg("--version").output().is_err() {
        skip("python3 is not installed");
        return None;
    }
    let mut python = Command::new("python3");
    python.arg(Path::new(env!("CARGO_MANIFEST_DIR")).join("interop/terminal.py")).arg(typed);
    python
        .arg(command.get_program())
        .args(command.get_args())
        .current_dir(command.get_current_dir().unwrap());
    for (name, value) in command.get_envs() {
        match value {
            Some(value) => python.env(name, value),
            None => python.env_remove(name),
        };
    }
    let shown = finish(python);
    Some(Finished { stdout: shown.stdout.replace('\r', "").trim().into(), ..shown })
}

fn solo() -> Council {
    let council = Council::found_at(vec![Place::default()]);
    council.run(0);
    council.until_connected();
    council
}

/// Returns the lines of the README's blocks in one language, in one section.
fn blocks(section: &str, language: &str) -> Vec<Vec<&'static str>> {
    let section = README.split("\n## ").find(|text| text.starts_with(section)).unwrap();
    let blocks = section.split("```").filter_map(|block| block.strip_prefix(language)?.strip_prefix('\n'));
    blocks.map(|block| block.lines().collect()).collect()
}

#[test]
fn the_readme_reaches_a_trusted_verdict_in_five_commands() {
    let (user, ports) = (User::new(), Ports::reserve());
    user.write("README.md", &README);
    let typed = |line: &str, program: &str| {
        let line = line.split('#').next().unwrap().strip_prefix(program).unwrap();
        line.replace("8100", &ports.base().to_string())
    };
    let [first, second] = blocks("Try it", "sh").try_into().unwrap();
    assert_eq!((first.len(), second.len()), (1, 4));

    let start = typed(first[0], "cargo run -- ");
    let mut demo = user.command(&start);
    demo.env("TMPDIR", user.0.path()).stdout(File::create(user.path("terminal")).unwrap());
    let mut demo = Process(demo.spawn().unwrap());
    until_true("the demo's council", || user.read("terminal").contains("Ctrl-C"));
    let mut verdict = String::new();
    for line in &second {
        verdict.clone_from(&user.run(&typed(line, "target/debug/jurat ")).success().stdout);
    }

    assert!(verdict.contains(": trusted ("), "{verdict}");
    if let Some(shown) = on_terminal(&user.command(&typed(second[3], "target/debug/jurat "))) {
        let promised = blocks("Try it", "text").concat();
        assert_eq!(shown.success().stdout.lines().count(), promised.len(), "{shown:?}");
        for (line, promised) in shown.stdout.lines().zip(promised) {
            // Keys and times differ in each run.
            let fixed = if promised.contains(char::is_numeric) { &promised[..26] } else { promised };
            assert!(line.starts_with(fixed), "{promised} in {shown:?}");
        }
    }

    user.is_refused(&start, 3, "another --base-port");
    demo.signal(Signal::INT);
    assert!(demo.wait().success());
    user.is_refused("verify README.md", 3, "--offline");
    user.run("verify README.md --offline").success();
    user.write("README.md", "changed");
    let changed = user.run("verify README.md");
    assert!(changed.code == Some(1) && changed.stdout.contains("the file has changed"), "{changed:?}");

    // The same user goes on to a log of their own.
    let [first, second] = blocks("Start a log that lasts", "sh").try_into().unwrap();
    user.run(&typed(first[0], "target/debug/jurat ")).success();
    let dir = typed(first[1], "target/debug/jurat run ");
    let _node = Node::start(&[], &user.path(&dir), &user.path("node.log"), |_| ());
    until_true("the node", || user.run(&format!("status {dir}")).code == Some(0));
    user.write("LICENSE-MIT", "terms");
    for line in &second {
        verdict.clone_from(&user.run(&typed(line, "target/debug/jurat ")).success().stdout);
    }
    assert!(verdict.contains(": trusted (") && verdict.contains("log.paper.example"), "{verdict}");
}

#[test]
fn the_quick_start_of_the_help_works_as_typed_on_a_fresh_machine() {
    let help = jurat(["-h"]).success().stdout.clone();
    let (_, rest) = help.split_once("Quick start:\n").unwrap();
    let (lines, _) = rest.split_once("\n\n").unwrap();
    let (before, after) = lines.split_once("second terminal\n").unwrap();
    let (before, _) = before.rsplit_once('#').unwrap();

    let page = format!("# Quick start\n```sh\n{}\n```\n```sh\n{after}\n```\n", before.trim_end());
    let printed = Guide::new(&page.replace("\n  ", "\n")).follow("Quick start");
    assert!(printed.contains(": trusted ("), "{printed}");
}

#[test]
fn the_readme_shows_a_tested_program() {
    let program: Vec<&str> = include_str!("../outside/src/bin/download.rs").lines().collect();
    assert_eq!(blocks("In your own application", "rust"), [program]);
}

#[test]
fn only_remembered_signers_are_trusted() {
    let (user, council) = (User::new(), solo());
    let relay = Relay::before(council.members()[0].http);
    user.is_refused("verify note", 2, "'jurat use URL'");
    assert!(user.json("use")["network"].is_null() && !user.path("config").exists());
    let settings = user.json(&format!("use {} --key own.key", relay.url.replace("//", "//me:secret@")));
    assert_eq!((&settings["nodes"], &settings), (&json!([relay.url]), &user.json("use")));
    assert_eq!(user.path(CONFIG).metadata().unwrap().permissions().mode() & 0o077, 0);

    user.write("photo", "pixels");
    user.write("desk.pub", &user.run("keygen --name desk").success().stdout);
    user.run("attest note").success();
    user.run("attest photo --key desk.key").success();
    assert_eq!(user.json("verify note")["outcome"], "trusted");
    user.is_refused("verify photo", 1, "'jurat use --attestor'");
    user.is_refused("verify photo", 1, "UNKNOWN SIGNER");
    assert_eq!(user.run("verify note --attestor desk.pub").code, Some(1));
    user.is_refused(&format!("verify photo -p {}", path(council.policy_path())), 1, "UNKNOWN SIGNER");

    user.run("use --attestor desk.pub").success();
    fs::remove_file(user.path("desk.pub")).unwrap();
    user.run("verify note photo --strict").success();

    for line in
        ["find note", "pack note", "page", "log tail", "registry show", "withdraw note --reason wrong"]
    {
        user.run(line).success();
    }
    user.run("federation enrol fed:node-1").success();
    until_true("the withdrawal", || user.run("verify note --online --json").json()["outcome"] == "withdrawn");
}

#[test]
fn remembered_signers_hold_for_every_copy_of_the_history_and_are_never_dropped_silently() {
    let (user, council) = (User::new(), solo());
    user.run(&format!("use {} --key own.key", council.url(0))).success();
    user.run("council show --keep copy").success();
    user.write("policy", &user.run("council policy").success().stdout);
    user.run("attest note").success();
    user.run("attest note --finding false -o apart").success();

    for flag in ["--council", "--policy"] {
        for file in ["copy", "policy"] {
            user.is_refused(&format!("verify note {flag} {file}"), 1, "DISPUTED");
        }
    }
    user.is_refused(&format!("verify note --council {}", council.url(0)), 1, "DISPUTED");
    user.run("init other --name node-1 --origin log.example/other").success();
    user.is_refused("verify note --council other/genesis.json", 1, "were not used");
}

#[test]
fn a_caption_is_corrected_by_a_withdrawal_and_a_new_one() {
    let (user, council) = (User::new(), solo());
    user.run(&format!("use {} --key own.key", council.url(0))).success();
    user.is_refused("attest note --caption a --predicate {}", 2, "--predicate");
    user.run(r#"attest note --caption "Monday""#).success();
    let verdict = user.run("verify note --strict");
    assert!(verdict.success().stdout.contains("Monday"), "{verdict:?}");

    user.run("withdraw note --reason wrong").success();
    user.run("attest note --caption Sunday --vouch-again").success();
    assert!(user.run("verify note").success().stdout.contains("Sunday"));
}

#[test]
fn another_network_is_refused_until_it_is_named() {
    let (user, ours, theirs) = (User::new(), solo(), solo());
    let (url, other) = (ours.url(0), theirs.url(0));
    user.is_refused(&format!("use {url} {other}"), 1, "different networks");
    user.is_refused("use --federation fed:node-1", 2, "one network");
    user.run(&format!("use {url} --key own.key --federation fed:node-1")).success();
    let config = user.read(CONFIG);
    user.is_refused("use --federation fed:typo", 1, "fed:typo; 'jurat federation list'");
    assert!(user.run("federation list").success().stdout.contains("fed:node-1"));
    user.is_refused(&format!("use {other}"), 1, "--network");
    user.is_refused(&format!("use {other} --network {}", ours.network()), 1, "not of");
    user.is_refused(&format!("use {other} --network {} --attestor note", theirs.network()), 2, "public key");
    assert_eq!(user.read(CONFIG), config);

    user.write(CONFIG, &config.replace(&url, &other));
    user.is_refused("attest note", 1, "nothing was sent");
    user.is_refused(&format!("attest note --node {other} -c {url}"), 1, "nothing was sent");
    assert_eq!(user.json("status")["log_size"], 0);

    user.write(CONFIG, &config);
    user.run(&format!("attest note --node {other}")).success();
    user.run(&format!("federation configure --min-teams 1 --key {}", path(&theirs.members()[0].dir)))
        .success();
    assert_eq!(user.run("verify note").code, Some(1));
    let changed = user.json(&format!("use {other} --network {}", theirs.network()));
    assert_eq!(changed["trusted_federations"], json!([]));
    assert_eq!(changed["other_logs"][0]["trusted_federations"], json!(["fed:node-1"]));
    user.is_refused("verify note", 1, "don't trust this signer in this log");
    user.run("use --key own.key").success();
    user.run("verify note --strict").success();
}

#[test]
fn each_pinned_log_is_asked_about_its_own_files_and_has_its_own_signers() {
    let (user, first, second) = (User::new(), solo(), solo());
    let relay = Relay::before(second.members()[0].http);
    let outcome = |line: &str| user.run(&format!("verify {line} --json")).json()["outcome"].take();
    user.write("desk.pub", &user.run("keygen --name desk").success().stdout);
    for file in ["wrong", "photo"] {
        user.write(file, file);
    }
    user.run(&format!("use {} --key own.key", first.url(0))).success();
    for line in
        ["attest note wrong", "pack note", "find note --prove -o proof", "withdraw wrong --reason mistake"]
    {
        user.run(line).success();
    }

    user.run(&format!("use {} --network {} --attestor desk.pub", relay.url, second.network())).success();
    let asked = relay.asked();
    until_true("the withdrawal", || outcome("wrong --online") == "withdrawn");
    for line in [
        "note --online --strict",
        "--pack evidence.zip --strict",
        "note --proof proof",
        "note --attestor own.key",
    ] {
        user.run(&format!("verify {line}")).success();
    }
    assert_eq!(relay.asked(), asked);
    user.run("attest photo --key desk.key").success();
    assert_eq!(user.json("status")["log_size"], 1);
    user.run("verify note photo --online --strict").success();

    // The same statement in the second log, where nobody has withdrawn it.
    user.run("attest wrong -o copied").success();
    for flags in ["", "--online"] {
        assert_eq!(outcome(&format!("wrong --receipt copied {flags}")), "unknown-signer");
    }

    let [ours, theirs] = [&first, &second].map(|council| council.network().to_string());
    user.is_refused(&format!("use --forget {theirs}"), 2, "default log");
    assert_eq!(user.json(&format!("use {ours}"))["nodes"], json!([first.url(0)]));
    assert_eq!(outcome("photo --online"), "trusted");
    user.is_refused("verify photo --attestor own.key", 1, "--network");
    assert_eq!(user.json("use --forget desk")["other_logs"][0]["trusted_keys"], json!([]));
    assert_eq!(outcome("photo"), "unknown-signer");
    assert_eq!(user.json(&format!("use --forget {}", relay.url))["other_logs"], json!([]));
    assert_eq!(outcome("photo"), "invalid");

    // No list is left, and still nobody passes.
    user.run(&format!("use --forget {ours}")).success();
    user.is_refused(&format!("verify note --council {}", first.url(0)), 1, "UNKNOWN SIGNER");
}

#[test]
fn root_leaves_the_settings_to_their_user() {
    let user = User::new();
    // Any other user can only show that the permissions stay.
    let own = rustix::process::geteuid();
    let owner = if own.is_root() { 65534 } else { own.as_raw() };
    chown(user.0.path(), Some(owner), None).unwrap();
    let council: Value =
        serde_json::from_str(include_str!("../../packages/receipts/changed-council.json")).unwrap();
    user.write("history", &council["history"].to_string());
    let history = user.json("use history")["council"].take();
    fs::set_permissions(user.path(CONFIG), fs::Permissions::from_mode(0o640)).unwrap();
    user.run("use --key own.key").success();

    for file in ["config", "config/jurat", CONFIG, history.as_str().unwrap()] {
        assert_eq!(user.path(file).metadata().unwrap().uid(), owner, "{file}");
    }
    assert_eq!(user.path(CONFIG).metadata().unwrap().mode() & 0o777, 0o640);
}

#[test]
fn a_pin_is_never_shortened_or_silently_replaced() {
    let user = User::new();
    let mut council: Value =
        serde_json::from_str(include_str!("../../packages/receipts/changed-council.json")).unwrap();
    council["short"] = council["history"].clone();
    council["short"]["epochs"].as_array_mut().unwrap().truncate(1);
    for name in ["history", "conflicting", "short"] {
        user.write(name, &council[name].to_string());
    }
    assert_eq!(
        ["short", "history", "short"].map(|file| user.json(&format!("use {file}"))["epoch"].take()),
        [1, 3, 3]
    );
    user.is_refused("verify note --online", 2, "needs a node");
    user.is_refused("use conflicting", 1, "evidence");

    let settings = user.json("use");
    fs::remove_file(settings["council"].as_str().unwrap()).unwrap();
    user.is_refused("use history", 3, "--network");
    assert_eq!(
        user.json(&format!("use history --network {}", settings["network"].as_str().unwrap())),
        settings
    );

    user.write(CONFIG, "mistyped = 1");
    user.is_refused("use history", 2, "line 1");
    assert_eq!(user.read(CONFIG), "mistyped = 1");
}

#[test]
fn either_flag_takes_a_history_or_a_policy() {
    let (user, council) = (User::new(), solo());
    let url = council.url(0);
    user.run(&format!("council show {url} --keep history")).success();
    fs::copy(council.policy_path(), user.path("policy")).unwrap();
    user.run(&format!("init other --name node-1 --origin {}", council.origin())).success();

    for line in [
        "attest note --key own.key --node URL",
        "verify note --attestor own.key",
        "find note --node URL",
        "pack note --node URL -o NEW.zip",
        "log tail --node URL",
        "log export NEW --log URL",
        "registry replay --log URL",
    ] {
        for flag in ["--policy", "--council"] {
            for (file, code) in
                [("history", 0), ("policy", 0), ("other/genesis.json", 1), ("other/policy", 1)]
            {
                let line = line.replace("URL", &url).replace("NEW", &format!("{file}{flag}"));
                let finished = user.run(&format!("{line} {flag} {file}"));
                assert_eq!(finished.code, Some(code), "{line} {flag} {file}: {finished:?}");
            }
        }
    }
    assert!(user.json(&format!("mirror add one {url} --policy history"))["network"].is_string());
    assert!(user.json(&format!("mirror add two {url} --council policy"))["network"].is_null());
    user.is_refused(
        &format!("verify note --council policy --network {}", council.network()),
        2,
        "is a policy",
    );
    user.is_refused(&format!("init guest --name g --guest --follow {url} --council policy"), 2, "history");
}

#[test]
fn a_directory_implies_its_url_and_federation() {
    let (user, council) = (User::new(), solo());
    let dir = path(&council.members()[0].dir);
    let enrolled = user.json(&format!("federation add-attestors own.key --key own.key -k{dir}"));
    assert_eq!(enrolled["federation"], "fed:node-1");
    assert_eq!(user.json(&format!("pending --node={dir}"))["federation"], "fed:node-1");
    user.run(&format!("attest note --key own.key --node {dir}")).success();

    let settings = user.json(&format!("use {dir} --federation fed:node-1"));
    assert_eq!(
        (&settings["nodes"], &settings["federation"]),
        (&json!([council.url(0)]), &json!("fed:node-1"))
    );
    assert_eq!(user.run("verify note --offline --json").json()["outcome"], "unchecked");
    assert_eq!(user.json(&format!("verify note --registry {}", council.url(0)))["outcome"], "trusted");

    user.write("forged", "lies");
    for line in
        ["keygen --name eve", "attest forged -k eve.key", "pack forged", "verify note --online --strict"]
    {
        user.run(line).success();
    }
    let codes = ["forged --offline", "--pack evidence.zip", "forged"]
        .map(|what| user.run(&format!("verify {what}")).code);
    assert_eq!(codes, [Some(3), Some(1), Some(1)]);
    for line in ["use --key own.key", "attest note -k eve.key", "verify note"] {
        user.run(line).success();
    }

    // Only the registry knows the federation of a node that is no founder.
    let guest =
        user.json(&format!("init guest --name g --guest --follow {} --council {dir}", council.url(0)));
    let address = guest["address"].as_str().unwrap();
    user.run(&format!("federation register fed:late --name Late --admin {address} --key guest")).success();
    assert_eq!(user.json("federation configure --min-teams 1 --key guest")["federation"], "fed:late");
}

#[test]
fn an_address_from_the_browser_works_and_wrong_sources_are_named() {
    let (user, council) = (User::new(), solo());
    let url = council.url(0);
    user.is_refused(&format!("use {url} {url}/typo"), 3, &format!("{url}/typo"));
    user.is_refused(&format!("use {}", path(council.policy_path())), 1, "name a node's URL");

    user.run(&format!("use {url}/#check --key own.key")).success();
    user.run("attest note").success();
    user.run("verify note --online --strict").success();
    user.run(&format!("verify note --registry {url}/#entries --strict")).success();
}

#[test]
fn a_colleague_is_enrolled_as_printed_and_is_vouched_for_from_then_on() {
    let (user, council) = (User::new(), solo());
    let url = council.url(0);
    user.run(&format!("use {url} --key own.key")).success();
    user.run("attest note").success();

    let advice = user.run("federation enrol fed:node-1").success().stdout.clone();
    let (_, line) = advice.split_once("jurat ").unwrap();
    user.run(&line.replace("ADMIN", path(&council.members()[0].dir))).success();
    user.write("later", "more text");
    user.run("attest later").success();

    for (file, is_earlier) in [("note", true), ("later", false)] {
        for line in ["find", "verify --details"] {
            let told = user.run(&format!("{line} {file}")).success().stdout.clone();
            assert_eq!(told.contains("the key later joined fed:node-1"), is_earlier, "{told}");
        }
        let again = user.run(&format!("attest {file}"));
        assert_eq!(again.stderr.contains("before its key joined"), is_earlier, "{again:?}");
    }

    user.run("page --federation fed:node-1").success();
    let page = user.run(&format!("page --federation fed:node-1 --lookup {url}"));
    assert!(page.success().stdout.contains("fed:node-1 (on the council), 1 in all"), "{page:?}");
}

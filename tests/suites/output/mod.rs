//! Input and output of commands: nothing is lost on a full disk or a closed pipe, and no secret is repeated.

mod audits;
mod commands;
mod defaults;
mod evidence;
mod import;
mod keys;
mod library;
mod lookups;
mod lost;
mod machines;
mod manifests;
mod model;
mod packs;
mod places;
mod publishing;
mod receipts;
mod secrets;
mod sequences;
mod witnessed;

use std::{fs, path::Path, process::Command};

use jurat_tests::{Finished, Node, Ports, command, finish, until_true};
use serde_json::Value;
use tempfile::TempDir;

/// A text file as `>` writes it in Windows PowerShell: in UTF-16, with CR LF.
fn as_windows_saves(text: &str) -> Vec<u8> {
    format!("\u{feff}{}", text.replace('\n', "\r\n")).encode_utf16().flat_map(u16::to_le_bytes).collect()
}

/// Asserts a command's exit code, and that it printed these words.
#[track_caller]
fn assert_says(run: &Finished, code: i32, words: &str) {
    assert!(run.code == Some(code) && (run.stdout.contains(words) || run.stderr.contains(words)), "{run:?}");
}

/// A log that one node keeps alone, with files and keys around it.
struct Solo {
    dir: TempDir,
    url: String,
    node: Option<Node>,
    _ports: Ports,
}

impl Solo {
    fn start() -> Self {
        Self::founded_with("")
    }

    fn founded_with(flags: &str) -> Self {
        let (dir, ports) = (tempfile::tempdir().unwrap(), Ports::reserve());
        let url = format!("http://127.0.0.1:{}", ports.base());
        let mut solo = Self { dir, url, node: None, _ports: ports };
        let base = solo.url.rsplit(':').next().unwrap().to_owned();
        solo.run(&format!("council new council --members 1 --base-port {base} {flags}")).success();
        let node = solo.path().join("council/node-1");
        solo.node = Some(Node::start(&[], &node, &solo.path().join("node.log"), |_| {}));
        until_true("the node to answer", || solo.run("status --node {node}").code == Some(0));
        solo.run("keygen --name lab.example/ana -o ana.key").success();
        fs::write(solo.path().join("report.txt"), "the content").unwrap();
        solo
    }

    fn path(&self) -> &Path {
        self.dir.path()
    }

    /// Like [`as_typed`](Self::as_typed), but `verify` takes any signer unless it names one.
    fn command(&self, arguments: &str) -> Command {
        if arguments.starts_with("verify ") {
            self.as_typed(&jurat_tests::or_any_signer(arguments))
        } else {
            self.as_typed(arguments)
        }
    }

    /// A command in the log's directory; `{node}` stands for the node's URL.
    fn as_typed(&self, arguments: &str) -> Command {
        let mut command = command();
        let words = arguments.split_whitespace().map(|word| word.replace("{node}", &self.url));
        command.current_dir(self.path()).args(words);
        command
    }

    fn write(&self, name: &str, content: impl AsRef<[u8]>) {
        let path = self.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, content).unwrap();
    }

    /// Writes files whose contents are their names.
    fn files(&self, names: &str) {
        for name in names.split(' ') {
            self.write(name, name);
        }
    }

    fn rename(&self, from: &str, to: &str) {
        fs::rename(self.path().join(from), self.path().join(to)).unwrap();
    }

    fn remove(&self, name: &str) {
        fs::remove_file(self.path().join(name)).unwrap();
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path().join(name)).unwrap()
    }

    fn attest(&self, arguments: &str) -> Finished {
        self.run(&format!("attest {arguments} --key ana.key --node {{node}} --json"))
    }

    fn verify(&self, arguments: &str) -> Finished {
        self.run(&format!("verify {arguments} --policy council/policy --json"))
    }

    /// Returns the node's status.
    fn status(&self) -> Value {
        self.run("status --node {node} --json").success().json()
    }

    #[track_caller]
    fn run(&self, arguments: &str) -> Finished {
        finish(self.command(arguments))
    }
}

#[test]
fn attesting_a_withdrawn_statement_again_is_no_plain_success() {
    let solo = Solo::start();
    let warns = |arguments| solo.attest(arguments).success().stderr.contains("stays withdrawn");
    assert_eq!(["report.txt", "report.txt", "report.txt --type urn:review"].map(warns), [false; 3]);

    solo.run("withdraw report.txt --reason mistaken --key ana.key --node {node}").success();
    for again in ["report.txt", "report.txt --type urn:review"].map(|arguments| solo.attest(arguments)) {
        assert!(again.code == Some(1) && again.stderr.contains("stays withdrawn"), "{again:?}");
    }
}

#[test]
fn likely_commands_work_and_mistakes_are_named() {
    let solo = Solo::start();
    solo.attest("report.txt").success();
    solo.run("status {node}").success();
    solo.run("status council/node-1").success();
    solo.run("find report.txt --node {node} --prove -o report.proof").success();
    solo.run("council new other --members 1 --origin other.example/log").success();
    let fails = |command: &str, code, words| {
        let run = solo.run(command);
        assert!(run.code == Some(code) && format!("{}{}", run.stdout, run.stderr).contains(words), "{run:?}");
    };

    for command in ["entry 0", "prove 0", "consistency --kept report.txt.jurat", "tail", "export copy"] {
        fails(&format!("log {command} --node {{node}} -c other/node-1"), 1, "another log");
        solo.run(&format!("log {command} --node {{node}} -c {{node}}")).success();
    }
    fails("log import --log copy --node {node} -c other/node-1", 1, "another log");
    fails("log import --log copy --node {node}", 2, "--council");
    fails("log export unchecked --log copy", 2, "--council");
    fails("verify report.txt", 2, "--council");
    fails("verify report.txt -c other/node-1", 1, "another log");
    fails("verify report.txt -c {node} --receipt report.proof", 3, "with --proof");
    fails("verify report.txt -c {node} --proof report.txt.jurat", 3, "with --receipt");
    fails("find report.txt --log www -c {node}", 3, "www does not exist");
    fails("keygen --name ana", 3, "never replaces");
    fails("status copy", 3, "node.toml");
    fails(&format!("status {}", solo.url.replace("http:", "https:")), 3, "its HTTP port?");
}

//! Runs the test programs side by side. `cargo test` runs one after the other, and the suites with real nodes
//! spend half of their time waiting.

use std::{
    path::{Path, PathBuf},
    process::{Command, Stdio},
    thread,
};

use crate::{root, steps::on_threads};

/// Number of programs of each kind that run at a time. Each runs as many tests at a time as there are cores.
const AT_ONCE: usize = 2;

/// Parts of the names of the simulator's longest tests, which `cargo xtask full` runs. The kept seeds run for each change.
pub(crate) const LONG_SIMULATIONS: [&str; 3] = ["some_hundred", "every_planted_bug", "the_same_seed"];

/// Arguments that leave out the tests over Tor and Reticulum, which wait minutes for their networks. `cargo xtask interop`
/// and `full` run them.
pub(crate) const WITHOUT_OVERLAYS: &str = "--skip tor:: --skip reticulum::";

/// A program with tests.
#[derive(PartialEq, Eq, Debug)]
struct Program {
    executable: PathBuf,
    /// The folder of its package, in which it runs.
    package: PathBuf,
    source: PathBuf,
}

impl Program {
    /// Returns the program that a message of cargo reports, if it has tests.
    fn of_message(message: &str) -> Option<Self> {
        let after = |name: &str| Some(message.split_once(&format!("\"{name}\":"))?.1);
        let path = |name| Some(Path::new(after(name)?.strip_prefix('"')?.split_once('"')?.0));
        let is_test = after("profile")?.split_once('}')?.0.contains("\"test\":true");
        let (executable, package) = (path("executable")?.into(), path("manifest_path")?.parent()?.into());
        is_test.then_some(Self { executable, package, source: path("src_path")?.into() })
    }

    fn is_simulator(&self) -> bool {
        self.package.ends_with("tests/sim")
    }

    /// Returns true if its tests use real sockets and clocks, so that they must not be starved.
    fn has_deadlines(&self) -> bool {
        let packages = ["tests", "xtask", "client", "engine", "gossip-net", "http", "link", "node", "server"];
        packages.iter().any(|package| self.package.ends_with(package))
    }

    /// Runs the tests, and prints their output in one piece. Returns true if they passed.
    fn run(&self) -> bool {
        let mut command = Command::new("nice");
        command.args(["-n", if self.has_deadlines() { "0" } else { "10" }]).arg(&self.executable);
        if self.is_simulator() {
            command.args(LONG_SIMULATIONS.iter().flat_map(|name| ["--skip", name]));
        }
        if self.source.ends_with("interop/main.rs") {
            command.args(WITHOUT_OVERLAYS.split(' '));
        }
        let output = command.current_dir(&self.package).env("CARGO_MANIFEST_DIR", &self.package).output();
        let (passed, text) = match output {
            Ok(output) => (output.status.success(), [output.stdout, output.stderr].concat()),
            Err(error) => (false, error.to_string().into_bytes()),
        };
        println!("{}{}", self.source.display(), String::from_utf8_lossy(&text));
        passed
    }
}

/// Runs all tests except those in the documentation. Returns true if they passed.
pub(crate) fn run() -> bool {
    let mut cargo = Command::new("cargo");
    cargo.args(["build", "--workspace", "--all-targets", "--message-format", "json-render-diagnostics"]);
    let built = cargo.current_dir(root()).stderr(Stdio::inherit()).output();
    let Some(built) = built.ok().filter(|built| built.status.success()) else { return false };
    let mut programs: Vec<_> =
        String::from_utf8_lossy(&built.stdout).lines().filter_map(Program::of_message).collect();
    // The longest one begins first.
    programs.sort_by_key(|program| (!program.is_simulator(), program.source.clone()));
    let (waiting, computing): (Vec<_>, Vec<_>) = programs.iter().partition(|program| program.has_deadlines());
    let run_all = |programs: &[&Program]| on_threads(AT_ONCE, programs, |program| program.run());
    let passed = thread::scope(|scope| {
        let computed = scope.spawn(|| run_all(&computing));
        [run_all(&waiting), computed.join().unwrap_or_default()].concat()
    });
    for (program, _) in waiting.iter().chain(&computing).zip(&passed).filter(|(_, passed)| !**passed) {
        eprintln!(
            "error: tests in {} failed; to repeat them, run {}",
            program.source.display(),
            program.executable.display()
        );
    }
    let count = passed.iter().filter(|passed| **passed).count();
    eprintln!("{count} of {} test programs passed", programs.len());
    count == programs.len() && count > 0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_programs_with_tests_are_run() {
        let message = r#"{"manifest_path":"/a/tests/Cargo.toml","target":{"src_path":"/a/b.rs","test":true},
            "profile":{"test":true},"executable":"/a/b"}"#;
        let expected =
            Program { executable: "/a/b".into(), package: "/a/tests".into(), source: "/a/b.rs".into() };
        assert_eq!(Program::of_message(message), Some(expected));
        assert_eq!(Program::of_message(&message.replace(r#"{"test":true}"#, r#"{"test":false}"#)), None);
        assert_eq!(Program::of_message(&message.replace(r#""/a/b"}"#, "null}")), None);
    }

    #[test]
    fn a_program_that_fails_or_is_missing_does_not_pass() {
        let passes = |name: &str| {
            Program { executable: name.into(), package: root().into(), source: name.into() }.run()
        };
        assert_eq!(["true", "false", "./missing"].map(passes), [true, false, false]);
    }
}

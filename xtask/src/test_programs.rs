//! Runs a group of tests. Programs with real sockets and clocks run one after the other, under one limit on
//! concurrent councils. The others only compute, and use the processor time that is left.

use std::{
    env,
    io::{self, BufRead, BufReader},
    num::NonZero,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    thread,
    time::Instant,
};

use crate::{
    command::forget_package,
    root, skips,
    steps::{cores, on_threads},
    test_groups::{Group, stale_row},
    test_times::Stopwatch,
};

/// Number of computing programs that run at a time, so that the last test of one doesn't leave cores idle.
const AT_ONCE: usize = 2;

/// A program with tests.
#[derive(PartialEq, Eq, Debug)]
struct Program {
    /// The name of its target in cargo.
    name: String,
    executable: PathBuf,
    /// The folder of its package, in which it runs.
    package: PathBuf,
    /// The names of the tests to run.
    tests: Vec<String>,
}

impl Program {
    /// Returns the program that a message of cargo reports, if it has tests.
    fn of_message(message: &str) -> Option<Self> {
        let after = |name: &str| Some(message.split_once(&format!("\"{name}\":"))?.1);
        let text = |name| Some(after(name)?.strip_prefix('"')?.split_once('"')?.0);
        let is_test = after("profile")?.split_once('}')?.0.contains("\"test\":true");
        is_test.then_some(Self {
            name: text("name")?.into(),
            executable: text("executable")?.into(),
            package: Path::new(text("manifest_path")?).parent()?.into(),
            tests: Vec::new(),
        })
    }

    /// Asks the program for the names of its tests.
    fn with_all_tests(self) -> Result<Self, String> {
        let list = output_of(Command::new(&self.executable).arg("--list"))?;
        let tests = list.lines().filter_map(|line| line.strip_suffix(": test")).map(Into::into).collect();
        Ok(Self { tests, ..self })
    }

    /// Returns true if its tests use real sockets and clocks, so that they must not be starved.
    fn has_deadlines(&self) -> bool {
        let packages = [
            "tests",
            "xtask",
            "backup",
            "client",
            "engine",
            "gossip-net",
            "http",
            "link",
            "node",
            "pbft-net",
            "server",
        ];
        packages.iter().any(|package| self.package.ends_with(package))
    }

    /// Runs the tests on so many threads. Returns true if they passed.
    fn run(&self, threads: usize) -> bool {
        // Only one program with deadlines runs at a time, so it can show its progress.
        let mut kept = String::new();
        let mut show = |line: &str| {
            if self.has_deadlines() {
                println!("{line}");
            } else {
                kept.push_str(&format!("{line}\n"));
            }
        };
        show(&self.name);
        let passed = self.run_timed(threads, &mut show).unwrap_or_else(|error| {
            show(&error.to_string());
            false
        });
        print!("{kept}");
        passed
    }

    /// Like [`run`](Self::run), but passes each line of the output to `show`.
    fn run_timed(&self, threads: usize, show: &mut impl FnMut(&str)) -> io::Result<bool> {
        let mut command = Command::new("nice");
        command.args(["-n", if self.has_deadlines() { "0" } else { "10" }]).arg(&self.executable);
        command.args(["--test-threads", &threads.to_string(), "--exact"]).args(&self.tests);
        command.current_dir(&self.package).env("CARGO_MANIFEST_DIR", &self.package);

        let (mut child, start) = (command.stdout(Stdio::piped()).spawn()?, Instant::now());
        let mut stopwatch = Stopwatch::new(self.tests.clone(), threads);
        let output = child.stdout.take().ok_or(io::ErrorKind::BrokenPipe)?;
        for line in BufReader::new(output).split(b'\n') {
            let line = String::from_utf8_lossy(&line?).into_owned();
            stopwatch.read(&line, start.elapsed());
            show(&line);
            // This is the last line. A process that a test left behind could keep the pipe open for ever.
            if line.starts_with("test result: ") {
                break;
            }
        }
        stopwatch.report(&self.name)?;
        Ok(child.wait()?.success())
    }
}

fn output_of(command: &mut Command) -> Result<String, String> {
    let output = forget_package(command).current_dir(root()).stderr(Stdio::inherit()).output();
    let output = output.ok().filter(|output| output.status.success());
    let output = output.ok_or_else(|| format!("{} failed", command.get_program().display()))?;
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// Returns the maximum number of tests with real nodes at one time. Such a test waits for about half of its time.
fn councils() -> Result<usize, String> {
    match env::var("JURAT_COUNCILS") {
        Ok(text) => text.parse().map(NonZero::get).map_err(|_| "JURAT_COUNCILS takes a number from 1".into()),
        Err(_) => Ok(cores() + 1),
    }
}

/// Builds the programs that cargo's arguments select, and lists their tests.
fn build(selection: &[String]) -> Result<Vec<Program>, String> {
    let build = "test --no-run --message-format json-render-diagnostics";
    let messages = output_of(Command::new("cargo").args(build.split(' ')).args(selection))?;
    messages.lines().filter_map(Program::of_message).map(Program::with_all_tests).collect()
}

/// Like [`build`] for the whole workspace, and checks that each row of the groups still has a test.
fn build_all(groups: &[Group]) -> Result<Vec<Program>, String> {
    // No quick test runs an example, and some examples take long to optimise.
    let targets = (groups == [Group::Quick]).then_some("--tests");
    let programs = build(&["--workspace"].into_iter().chain(targets).map(Into::into).collect::<Vec<_>>())?;
    let tests: Vec<_> = programs
        .iter()
        .flat_map(|program| program.tests.iter().map(|test| (program.name.as_str(), test.as_str())))
        .collect();
    match stale_row(&tests) {
        Some(row) => Err(format!("the row {row} in xtask/src/test_groups.rs matches no test")),
        None => Ok(programs),
    }
}

/// Keeps the tests of these groups whose names begin with `start`, and reports those left out.
fn select(mut programs: Vec<Program>, groups: &[Group], start: &str) -> Result<Vec<Program>, String> {
    for Program { name, tests, .. } in &mut programs {
        tests.retain(|test| test.starts_with(start));
        for test in tests.iter().filter(|test| !groups.contains(&Group::of(name, test))) {
            if let Some(task) = groups.iter().find_map(|group| Group::of(name, test).left_out_by(*group)) {
                let reason = format!("`cargo xtask {task}` runs it");
                skips::report(test, &reason)
                    .map_err(|error| format!("can't list a skipped test: {error}"))?;
            }
        }
        tests.retain(|test| groups.contains(&Group::of(name, test)));
    }

    programs.retain(|program| !program.tests.is_empty());
    // A crate may have only the example in its README, but a name that matches nothing is a mistake.
    if programs.is_empty() && !start.is_empty() {
        return Err(format!("no test of this group has a name that begins with {start:?}"));
    }
    // The simulator takes longest, so it begins first.
    programs.sort_by_key(|program| (!program.package.ends_with("tests/sim"), program.name.clone()));
    Ok(programs)
}

/// Runs the tests that the arguments select. Returns true if they passed.
pub(crate) fn run(arguments: &[String]) -> Result<bool, String> {
    let mut parts = arguments.splitn(2, |word| word == "--");
    let (groups, start) = match parts.next().unwrap_or_default() {
        [groups] => (groups, ""),
        [groups, start] => (groups, start.as_str()),
        _ => return Err("name the groups, with commas between them".into()),
    };
    let named = |name| Group::named(name).ok_or_else(|| format!("there is no group {name:?}"));
    let groups = groups.split(',').map(named).collect::<Result<Vec<_>, _>>()?;
    let councils = councils()?;
    let programs = select(parts.next().map_or_else(|| build_all(&groups), build)?, &groups, start)?;

    let (waiting, computing): (Vec<_>, Vec<_>) = programs.iter().partition(|program| program.has_deadlines());
    let passed = thread::scope(|scope| {
        let computed = scope.spawn(|| on_threads(AT_ONCE, &computing, |program| program.run(cores())));
        let waited: Vec<_> = waiting.iter().map(|program| program.run(councils)).collect();
        [waited, computed.join().unwrap_or_default()].concat()
    });

    for (program, _) in waiting.iter().chain(&computing).zip(&passed).filter(|(_, passed)| !**passed) {
        eprintln!("error: tests of {} in {} failed", program.name, program.package.display());
    }
    let count = passed.iter().filter(|passed| **passed).count();
    eprintln!("{count} of {} test programs passed", programs.len());
    Ok(count == programs.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn program(executable: &str, package: &Path) -> Program {
        Program {
            name: "b".into(),
            executable: executable.into(),
            package: package.into(),
            tests: Vec::new(),
        }
    }

    #[test]
    fn only_programs_with_tests_are_run() {
        let message = r#"{"manifest_path":"/a/tests/Cargo.toml","target":{"name":"b","test":true},
            "profile":{"test":true},"executable":"/a/b"}"#;
        assert_eq!(Program::of_message(message), Some(program("/a/b", "/a/tests".as_ref())));
        assert_eq!(Program::of_message(&message.replace(r#"{"test":true}"#, r#"{"test":false}"#)), None);
        assert_eq!(Program::of_message(&message.replace(r#""/a/b"}"#, "null}")), None);
    }

    #[test]
    fn a_program_that_fails_or_is_missing_does_not_pass() {
        for package in ["crates/log", "tests"] {
            let passes = |name| program(name, &root().join(package)).run(1);
            assert_eq!(["true", "false", "./missing"].map(passes), [true, false, false]);
        }
        assert!(program("false", root()).with_all_tests().is_err());
    }
}

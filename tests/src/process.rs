//! The real `jurat`: commands that run to their end, and nodes that run until they are stopped.

use std::{
    ffi::OsStr,
    fs::{self, File},
    io::Read,
    path::{Path, PathBuf},
    process::{Child, Command, ExitStatus, Stdio},
    sync::OnceLock,
    thread,
};

use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

use crate::{http::json_lines, wait::until};

/// Returns the program under test: `JURAT_BIN`, or one that is built once from this checkout.
#[must_use]
pub fn binary() -> &'static Path {
    static BINARY: OnceLock<PathBuf> = OnceLock::new();
    BINARY.get_or_init(|| std::env::var_os("JURAT_BIN").map_or_else(build, PathBuf::from))
}

/// Builds the program next to the running test: in its target directory, with its profile.
fn build() -> PathBuf {
    let test = std::env::current_exe().expect("a test knows where it is");
    let profile =
        test.ancestors().nth(5).expect("tests lie in <target>/<profile>/build/<package>/<hash>/out");
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["build", "--quiet", "--package", "jurat", "--bin", "jurat", "--target-dir"]);
    cargo.arg(profile.parent().expect("a profile's directory has a parent"));
    cargo.current_dir(env!("CARGO_MANIFEST_DIR"));
    if profile.ends_with("release") {
        cargo.arg("--release");
    } else {
        // With the features of the tests, the program reuses their build.
        cargo.args(["--package", "jurat-features"]);
    }
    // The build script of `ring` watches these variables, and would have all crates above it compiled again.
    for (name, _) in std::env::vars_os() {
        if ["CARGO_PKG_", "CARGO_MANIFEST_"].iter().any(|start| name.to_string_lossy().starts_with(start)) {
            cargo.env_remove(name);
        }
    }
    assert!(cargo.status().expect("cargo runs").success(), "jurat can't be built");
    profile.join("jurat")
}

/// Returns a command for `jurat`, without any environment variables that would configure it.
#[must_use]
pub fn command() -> Command {
    command_of(binary(), &[])
}

/// Returns a command for a build of `jurat`, run by another command if there is one.
fn command_of(build: &Path, under: &[String]) -> Command {
    let mut words = under.iter().map(OsStr::new).chain([build.as_os_str()]);
    let mut command = Command::new(words.next().unwrap_or_default());
    command.args(words);
    for (name, _) in std::env::vars_os() {
        if name.to_string_lossy().starts_with("JURAT_") {
            command.env_remove(name);
        }
    }
    // A test must not get the user's own defaults, or leave anything in their state folder.
    command.env("JURAT_CONFIG", "/dev/null").env("XDG_STATE_HOME", "/dev/null").stdin(Stdio::null());
    command
}

/// The result of a finished command.
#[derive(Debug)]
pub struct Finished {
    /// The exit code; `None` if a signal ended it.
    pub code: Option<i32>,
    /// Standard output.
    pub stdout: String,
    /// Standard error.
    pub stderr: String,
}

impl Finished {
    /// Parses standard output as lines of JSON.
    #[must_use]
    #[track_caller]
    pub fn json_lines(&self) -> Vec<Value> {
        json_lines(&self.stdout)
    }

    /// Parses the only line of JSON on standard output.
    #[must_use]
    #[track_caller]
    pub fn json(&self) -> Value {
        let [value] = self.json_lines().try_into().unwrap_or_else(|_| panic!("not one line: {self:?}"));
        value
    }

    /// Fails if the command did not succeed.
    #[track_caller]
    pub fn success(&self) -> &Self {
        assert_eq!(self.code, Some(0), "{self:?}");
        self
    }
}

/// Runs `jurat` with these arguments in a directory.
#[track_caller]
pub fn jurat_in<A: AsRef<OsStr>>(dir: &Path, arguments: impl IntoIterator<Item = A>) -> Finished {
    let mut command = command();
    command.args(arguments).current_dir(dir);
    finish(command)
}

/// Runs `jurat` with these arguments.
#[track_caller]
pub fn jurat<A: AsRef<OsStr>>(arguments: impl IntoIterator<Item = A>) -> Finished {
    jurat_in(&std::env::temp_dir(), arguments)
}

/// Adds `--any-signer` to the arguments of `jurat verify`, unless they name signers or ask about none.
#[must_use]
pub fn or_any_signer(arguments: &str) -> String {
    let flags = ["--attestor", "--federation", "--absent", "--leaf"];
    let is_needed = !arguments.split(' ').any(|word| flags.contains(&word));
    format!("{arguments}{}", if is_needed { " --any-signer" } else { "" })
}

/// Adds `--offline` to a line of `jurat verify` that names no source, so that a pinned node can't make up for a pack or a receipt.
#[must_use]
pub fn or_offline(line: &str) -> String {
    let has_source = line.split(' ').any(|word| ["--online", "--node", "--registry"].contains(&word));
    format!("{line}{}", if line.starts_with("verify ") && !has_source { " --offline" } else { "" })
}

/// Runs another build of `jurat` with these arguments.
#[track_caller]
pub fn other_jurat<A: AsRef<OsStr>>(build: &Path, arguments: impl IntoIterator<Item = A>) -> Finished {
    let mut command = command_of(build, &[]);
    command.args(arguments).current_dir(std::env::temp_dir());
    finish(command)
}

/// Runs a command to its end.
#[track_caller]
pub fn finish(mut command: Command) -> Finished {
    command.stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut process = Process(command.spawn().expect("the command starts"));
    let (stdout, stderr) = (read(process.0.stdout.take()), read(process.0.stderr.take()));
    let code = process.wait().code();
    let text = |output: thread::JoinHandle<String>| output.join().expect("output is read");
    Finished { code, stdout: text(stdout), stderr: text(stderr) }
}

fn read(from: Option<impl Read + Send + 'static>) -> thread::JoinHandle<String> {
    thread::spawn(move || {
        let mut bytes = Vec::new();
        from.map(|mut from| from.read_to_end(&mut bytes));
        String::from_utf8_lossy(&bytes).into_owned()
    })
}

/// A child process that is killed when the value is dropped.
#[derive(Debug)]
pub struct Process(pub Child);

impl Process {
    /// The process id.
    #[must_use]
    pub fn pid(&self) -> Pid {
        Pid::from_child(&self.0)
    }

    /// Sends a signal. The child's id can't be reused, since the child is not reaped until it is waited for.
    pub fn signal(&self, signal: Signal) {
        kill_process(self.pid(), signal).expect("the process is there");
    }

    /// Waits until the process has ended.
    #[track_caller]
    pub fn wait(&mut self) -> ExitStatus {
        until("a process to end", || match self.0.try_wait() {
            Ok(Some(status)) => Ok(status),
            other => Err(format!("{other:?}")),
        })
    }

    /// Returns true if the process has not ended.
    pub fn is_running(&mut self) -> bool {
        matches!(self.0.try_wait(), Ok(None))
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // This fails if the child is already gone, as it should be.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// A running node. It ends when the value is dropped, and also with the test's process, however that ends.
#[derive(Debug)]
pub struct Node {
    process: Process,
    log: PathBuf,
}

impl Node {
    /// Runs `jurat run DIR`, under another command if there is one, and appends its log to a file.
    pub fn start(under: &[String], dir: &Path, log: &Path, change: impl FnOnce(&mut Command)) -> Self {
        Self::start_build(binary(), under, dir, log, change)
    }

    /// Like [`start`](Self::start), with another build of `jurat`.
    pub fn start_build(
        build: &Path,
        under: &[String],
        dir: &Path,
        log: &Path,
        change: impl FnOnce(&mut Command),
    ) -> Self {
        let output = File::options().create(true).append(true).open(log).expect("a log can be written");
        let mut command = command_of(build, under);
        // The pipe closes when this process dies, whatever kills it, and the node stops.
        command.arg("run").arg(dir).arg("--stop-with-stdin").stdin(Stdio::piped());
        command.stdout(Stdio::null()).stderr(output);
        // A message costs an attempt or two instead of seconds, unless a test is about the price.
        command.env("JURAT_MAIL_EFFORT", "1");
        change(&mut command);
        Self { process: Process(command.spawn().expect("a node starts")), log: log.to_owned() }
    }

    /// The process id.
    #[must_use]
    pub fn pid(&self) -> Pid {
        self.process.pid()
    }

    /// Kills the node with SIGKILL, and waits until it is gone.
    pub fn kill(mut self) {
        self.process.signal(Signal::KILL);
        self.process.wait();
    }

    /// Stops the node with SIGTERM, and waits until it has ended.
    pub fn stop(mut self) -> ExitStatus {
        self.process.signal(Signal::TERM);
        self.process.wait()
    }

    /// Pauses the node with SIGSTOP.
    pub fn pause(&self) {
        self.process.signal(Signal::STOP);
    }

    /// Resumes the node with SIGCONT.
    pub fn resume(&self) {
        self.process.signal(Signal::CONT);
    }

    /// Waits until the node ends by itself.
    #[track_caller]
    pub fn wait(mut self) -> ExitStatus {
        self.process.wait()
    }

    /// Returns true if the node has not ended.
    pub fn is_running(&mut self) -> bool {
        self.process.is_running()
    }

    /// Returns the node's log, from all of its runs together.
    #[must_use]
    pub fn log(&self) -> String {
        fs::read_to_string(&self.log).unwrap_or_default()
    }
}

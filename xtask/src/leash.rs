//! Child processes that are killed when this program ends, for whatever reason.
//!
//! A step runs in a process group of its own, under a second instance of this program that holds the read end
//! of a pipe. When the first instance ends, by SIGKILL or otherwise, the pipe closes and the whole group is
//! killed: cargo, the tests, and the nodes that they started.

use std::{
    io::{self, Read},
    os::unix::process::{CommandExt, ExitStatusExt},
    path::{Path, PathBuf},
    process::{Child, ChildStdin, Command, ExitCode, Stdio},
    sync::OnceLock,
    thread,
    time::{Duration, Instant},
};

use crate::command::CommandLine;

/// First argument of the second instance.
pub(crate) const WORD: &str = "--leashed";

/// The result of a step.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Ended {
    /// It exited with this code; `None` if it was killed.
    Exited(Option<i32>),
    /// It was killed because it took too long.
    TimedOut,
}

/// Runs a line in a directory until it ends, or kills it with all its children after `limit`.
pub(crate) fn run(line: &CommandLine, directory: &Path, limit: Duration) -> io::Result<Ended> {
    let mut process = Command::new(this_program()?);
    process.arg(WORD).args(line.words()).current_dir(directory);
    process.stdin(Stdio::piped()).process_group(0);
    // No test, in any language, may read the developer's settings or update their pinned history and checkpoints.
    process.env("JURAT_CONFIG", "/dev/null").env("XDG_STATE_HOME", "/dev/null");
    line.set_environment(&mut process);
    let mut child = process.spawn()?;
    let leash = child.stdin.take();
    wait(&mut child, leash, Instant::now() + limit)
}

/// Returns the path that this program had at the first call. Once cargo has replaced the file, Linux reports a path that
/// doesn't exist.
fn this_program() -> io::Result<&'static Path> {
    static PATH: OnceLock<PathBuf> = OnceLock::new();
    let present = std::env::current_exe()?;
    Ok(PATH.get_or_init(|| present))
}

fn wait(child: &mut Child, mut leash: Option<ChildStdin>, deadline: Instant) -> io::Result<Ended> {
    loop {
        if let Some(status) = child.try_wait()? {
            return Ok(if leash.is_some() { Ended::Exited(status.code()) } else { Ended::TimedOut });
        }
        if Instant::now() >= deadline {
            leash = None;
        }
        thread::sleep(Duration::from_millis(20));
    }
}

/// Runs as the second instance: executes the words as a command and returns its exit code.
pub(crate) fn run_leashed(words: &[String]) -> ExitCode {
    thread::spawn(|| {
        // Nothing is ever written to the pipe, so reading ends when it closes.
        let _ = io::stdin().read_to_end(&mut Vec::new());
        // Process 0 stands for this process group. Without `unsafe`, only a shell can send the signal.
        let _ = Command::new("sh").args(["-c", "kill -KILL 0"]).status();
    });
    let Some((program, arguments)) = words.split_first() else { return ExitCode::from(2) };
    match Command::new(program).args(arguments).stdin(Stdio::null()).status() {
        Ok(status) => {
            let code = status.code().or_else(|| status.signal().map(|signal| 128 + signal));
            ExitCode::from(code.and_then(|code| u8::try_from(code).ok()).unwrap_or(1))
        }
        Err(error) => {
            eprintln!("can't run {program}: {error}");
            ExitCode::from(127)
        }
    }
}

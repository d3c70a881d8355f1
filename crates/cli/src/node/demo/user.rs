//! The user in the demonstration, who runs the same commands as anybody else.

use std::{
    env,
    path::{Path, PathBuf},
    process::Stdio,
    time::{Duration, Instant},
};

use serde_json::Value;
use tokio::{process::Command, time::sleep};

use super::PATIENCE;
use crate::{Failure, shared::files};

const SETTINGS: &str = "config.toml";
/// Pause before a question is repeated.
const PAUSE: Duration = Duration::from_millis(100);

/// A user with a directory and settings of their own. The real user's settings are neither read nor changed.
pub(super) struct User {
    dir: PathBuf,
}

impl User {
    pub(super) fn new(dir: &Path) -> Result<Self, Failure> {
        files::write_whole(&dir.join(SETTINGS), b"")?;
        Ok(Self { dir: dir.to_owned() })
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.dir.join(name)
    }

    /// Runs a command, and returns the first object that it prints, or `null`.
    pub(super) async fn run(&self, words: &[&str]) -> Result<Value, Failure> {
        let mut command = Command::new(env::current_exe().map_err(Failure::local)?);
        for (name, _) in env::vars_os().filter(|(name, _)| name.as_encoded_bytes().starts_with(b"JURAT_")) {
            command.env_remove(name);
        }
        command.env("JURAT_CONFIG", self.path(SETTINGS)).env("XDG_STATE_HOME", &self.dir);
        command.args(words).arg("--json").current_dir(&self.dir).stdin(Stdio::null()).kill_on_drop(true);

        let ended = command.output().await.map_err(Failure::local)?;
        let [printed, complaints] = [&ended.stdout, &ended.stderr].map(|text| String::from_utf8_lossy(text));
        if !ended.status.success() {
            let reason = complaints.lines().rfind(|line| !line.starts_with(' ')).unwrap_or(&printed);
            return Err(Failure::Local(format!("the step {:?} failed: {reason}", words.join(" "))));
        }
        serde_json::from_str(printed.lines().next().unwrap_or("null")).map_err(Failure::local)
    }

    /// Repeats a question until its answer is right, since news takes a moment to reach every node.
    pub(super) async fn expect(
        &self,
        words: &[&str],
        is_right: impl Fn(&Value) -> bool,
    ) -> Result<Value, Failure> {
        let deadline = Instant::now() + PATIENCE;
        loop {
            let failure = match self.run(words).await {
                Ok(answer) if is_right(&answer) => return Ok(answer),
                Ok(answer) => Failure::CheckFailed(format!(
                    "the step {:?} gave a wrong answer: {answer}",
                    words.join(" ")
                )),
                Err(failure) => failure,
            };
            if Instant::now() > deadline {
                return Err(failure);
            }
            sleep(PAUSE).await;
        }
    }
}

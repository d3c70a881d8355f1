//! The command of `--exec`. A result on which it fails is kept and tried again, and holds up no later one: a thief could
//! otherwise silence the monitor with one statement that the command can't digest.

use std::{
    fs, io,
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

use jurat_os::files;
use jurat_text::names;
use jurat_verify::Found;

use crate::{
    Failure,
    shared::{output::Output, shell},
};

/// Time after which the command gets the results again that it failed on.
const RETRY_AFTER: Duration = Duration::from_mins(1);

/// A command that is run for each result.
pub(super) struct Alerts<'a> {
    command: &'a str,
    output: Output,
    /// The results that the command has failed on, as lines of JSON.
    failed: Vec<String>,
    /// The file that keeps them across a restart, once the position's is known.
    file: Option<PathBuf>,
    next_retry: Instant,
}

impl<'a> Alerts<'a> {
    pub(super) fn new(command: &'a str, output: Output) -> Self {
        Self { command, output, failed: Vec::new(), file: None, next_retry: Instant::now() }
    }

    pub(super) fn send(&mut self, found: &Found) {
        let json = match found {
            Found::Statement(listing) => serde_json::to_string(listing),
            Found::Missing(missing) => serde_json::to_string(missing),
            Found::Change(change) => serde_json::to_string(change),
            _ => return,
        };
        if let Ok(json) = json {
            self.deliver(json);
        }
    }

    /// Saves the failed results, before the position moves past them. The first call reads those of an earlier run.
    pub(super) fn keep_beside(&mut self, position: &Path) -> Result<(), Failure> {
        if self.file.is_none() {
            let file = position.with_added_extension("failed");
            match fs::read_to_string(&file) {
                Ok(lines) => self.failed.extend(lines.lines().map(Into::into)),
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                Err(error) => return Err(Failure::Usage(files::unreadable(&file, &error).to_string())),
            }
            self.file = Some(file);
        }
        self.save()
    }

    /// Runs the command on the failed results, if that is due.
    pub(super) fn retry(&mut self) -> Result<(), Failure> {
        if self.failed.is_empty() || Instant::now() < self.next_retry {
            return Ok(());
        }
        for json in std::mem::take(&mut self.failed) {
            self.deliver(json);
        }
        self.save()
    }

    fn deliver(&mut self, json: String) {
        let cause = match shell::run(self.command, [], format!("{json}\n").as_bytes()) {
            Ok(status) if status.success() => return,
            Ok(status) => status.to_string(),
            Err(error) => error.to_string(),
        };
        self.output
            .complain(&format!("the command failed ({cause}), and gets this result again in a minute"));
        self.failed.push(json);
        self.next_retry = Instant::now() + RETRY_AFTER;
    }

    fn save(&self) -> Result<(), Failure> {
        let Some(file) = &self.file else { return Ok(()) };
        let saved = match self.failed.as_slice() {
            [] if !file.exists() => Ok(()),
            [] => fs::remove_file(file),
            lines => files::replace(file, (lines.join("\n") + "\n").as_bytes(), files::Access::default()),
        };
        saved.map_err(|error| {
            Failure::io(file, &error, format!("can't write {}: {error}", names::shown(file)))
        })
    }
}

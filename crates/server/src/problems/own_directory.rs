//! The directory of a running node, as far as its list of problems needs it.

use std::path::PathBuf;

use jurat_api::status_json::Status;
use jurat_config::{Config, LastRun, layout::SETTINGS};

use super::{Needs, Position, Safeguards, complete_problem, completed};

/// A running node's directory, with the settings of its start.
pub(crate) struct OwnDirectory {
    path: PathBuf,
    config: Config,
    /// True if the node's public advice may name the directory.
    is_public: bool,
}

impl OwnDirectory {
    /// Describes the directory of a node that is starting. An application may run one without a `record`.
    pub(crate) fn new(config: &Config, record: Option<&LastRun>) -> Self {
        let path = record.map(LastRun::dir);
        let is_public = path.is_some() && !config.hides_location();
        let path = path.map_or_else(|| config.council.with_file_name(""), PathBuf::from);
        Self { path, config: config.clone(), is_public }
    }

    /// Returns the node's safeguards, with those required that its settings require at present.
    pub(crate) fn safeguards(&self, position: Position) -> Safeguards<'_> {
        // An edit needs no restart, and an unreadable file changes nothing.
        let present = Config::parse(&self.path.join(SETTINGS));
        let needs = Needs::of(present.as_ref().unwrap_or(&self.config));
        Safeguards { dir: &self.path, config: &self.config, needs, position }
    }

    /// Completes the commands in a status.
    pub(crate) fn complete(&self, mut status: Status) -> Status {
        let dir = self.is_public.then_some(self.path.as_path());
        for problem in &mut status.problems {
            complete_problem(&mut problem.found, &mut problem.advice, dir);
        }
        for alarm in &mut status.alarms {
            *alarm = completed(alarm, dir).to_string();
        }
        status
    }
}

//! Choosing the logs and signers for a photo search, which has no receipt that names a log.

use std::{ffi::OsString, path::PathBuf};

use jurat_trust::FederationId;
use jurat_verify::{Anchor, Verifier};

use super::{Arguments, Choice, Trust};
use crate::{
    Failure,
    shared::{defaults::Pin, network::tell_once},
};

const UNPINNED: &str =
    "no council is pinned, so the history comes from the source itself; 'jurat use URL' pins one";

impl Arguments {
    pub(crate) fn with_log(self, policy: Option<PathBuf>, council: Option<PathBuf>) -> Self {
        Self { policy, council, ..self }
    }

    pub(crate) fn with_signers(self, attestor: Vec<OsString>, federation: Vec<FederationId>) -> Self {
        Self { attestor, federation, ..self }
    }
}

impl Trust<'_> {
    /// Returns the logs to search. Each comes with its remembered nodes, unless the command's source is its own.
    ///
    /// `offered` asks that source for its history, and `names_files` is true if the source is `--log`.
    pub(crate) fn searched_logs(
        &self,
        names_files: bool,
        offered: impl FnOnce() -> Result<Anchor, Failure>,
    ) -> Result<Vec<(Verifier, Option<String>)>, Failure> {
        let keys = self.arguments.keys()?;
        let pins = &self.settings().pins;
        if !self.is_log_named() && !pins.iter().any(Pin::names_log) {
            let choice = Choice { anchor: offered()?, pin: pins.first(), is_default: true };
            tell_once(UNPINNED);
            return Ok(vec![(self.verifier(&choice, &keys, true)?, None)]);
        }

        let mut choices = self.choices(self.uses_remembered_signers())?;
        let is_source_named = names_files || self.is_node_named();
        if is_source_named && choices.len() > 1 {
            let offered = offered()?;
            choices.retain(|choice| choice.anchor.is_of_same_log(&offered));
            if choices.is_empty() {
                return Err(Failure::Rejected(
                    "the source has none of your pinned logs: give --council".into(),
                ));
            }
        }

        let mut logs = Vec::new();
        for choice in &choices {
            let is_first = logs.is_empty();
            let remembered = choice.pin.and_then(|pin| pin.node.clone()).filter(|_| !is_first);
            if is_first || (remembered.is_some() && !is_source_named) {
                logs.push((self.verifier(choice, &keys, is_first)?, remembered));
            }
        }
        Ok(logs)
    }
}

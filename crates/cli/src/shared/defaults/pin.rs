//! The settings that belong to one log.

use std::path::{Path, PathBuf};

use jurat_client::{Proxy, Servers};
use jurat_council::CouncilHistory;
use jurat_text::{Command, names};
use jurat_trust::FederationId;
use jurat_verify::Anchor;
use serde::Deserialize;

use super::beside;
use crate::{
    Failure,
    shared::{client::nodes_in, history::read_history, keys::public_key::PublicKey, signers},
};

/// The keys of the file that belong to one log.
pub(super) const KEYS: [&str; 9] = [
    "council",
    "policy",
    "node",
    "proxy",
    "insecure_http",
    "federation",
    "team",
    "trusted_keys",
    "trusted_federations",
];

/// A pinned log: the default one at the top of the file, or a `[[log]]` below it.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Pin {
    pub(crate) council: Option<PathBuf>,
    pub(crate) policy: Option<PathBuf>,
    pub(crate) node: Option<String>,
    /// The proxy for all requests to this log's nodes.
    pub(crate) proxy: Option<String>,
    /// True if a password for its nodes may go over plain HTTP.
    pub(crate) insecure_http: bool,
    pub(crate) federation: Option<String>,
    pub(crate) team: Option<String>,
    pub(crate) trusted_keys: Vec<PathBuf>,
    pub(crate) trusted_federations: Vec<FederationId>,
}

impl Pin {
    /// Makes the paths relative to the file with the settings.
    pub(super) fn resolve(&mut self, config: &Path) {
        for file in self.council.iter_mut().chain(&mut self.policy) {
            *file = beside(config, file);
        }
        super::resolve_keys(config, &mut self.trusted_keys);
    }

    /// Returns false if the user has named signers or nodes, but no log yet.
    pub(crate) const fn names_log(&self) -> bool {
        self.council.is_some() || self.policy.is_some()
    }

    pub(crate) fn proxy(&self) -> Result<Option<Proxy>, String> {
        self.proxy.as_deref().map(str::parse).transpose()
    }

    /// Returns the remembered URLs, with their passwords.
    pub(crate) fn nodes(&self) -> Vec<String> {
        let servers = self.node.as_deref().and_then(|nodes| Servers::parse(nodes).ok());
        servers.map_or_default(|servers| servers.named().to_vec())
    }

    /// Sends the requests to this log's nodes, and to the other members that a command may fail over to, through its proxy.
    pub(crate) fn use_proxy(&self) {
        let Ok(Some(proxy)) = self.proxy() else { return };
        let members = self.history().ok().flatten().and_then(|it| Anchor::from(it).present_policy().ok());
        let members = members.iter().flat_map(nodes_in).map(String::from);
        for url in self.nodes().into_iter().chain(members) {
            proxy.use_for_server(&url);
        }
    }

    pub(crate) fn history(&self) -> Result<Option<CouncilHistory>, Failure> {
        self.council.as_ref().map(read_history).transpose()
    }

    /// Returns the history with the policy's witnesses, if both are pinned and describe one council.
    pub(crate) fn witnessed(&self) -> Option<Anchor> {
        self.witnessed_by(self.policy.as_deref()?)
    }

    /// Like [`witnessed`](Self::witnessed), with the policy in another file.
    pub(crate) fn witnessed_by(&self, file: &Path) -> Option<Anchor> {
        // A pipe can be read only once.
        if !file.is_file() {
            return None;
        }
        let policy = signers::read_file(file).ok()?;
        Anchor::from(self.history().ok()??).require_witnesses(&policy).ok()
    }

    /// Returns true if an anchor describes this log.
    pub(crate) fn is_log_of(&self, anchor: &Anchor) -> Result<bool, Failure> {
        if self.history()?.is_some_and(|history| anchor.is_of_same_log(&history.into())) {
            return Ok(true);
        }
        let policy = self.policy.as_deref().map(signers::read_file).transpose()?;
        Ok(policy.is_some_and(|policy| anchor.is_of_same_log(&policy)))
    }

    /// Reads the keys that are trusted in this log.
    pub(crate) fn read_keys(&self, config: &Path) -> Result<Vec<PublicKey>, Failure> {
        let unreadable = |file: &Path| {
            let fault =
                if file.exists() { "holds no public key" } else { "is neither a public key nor a file" };
            let forget = Command::new("jurat use").path_option("--forget", file, "FILE").line();
            let [file, config] = [file, config].map(names::shown);
            Failure::Usage(format!(
                "{file} {fault}, but trusted_keys in {config} lists it: restore it, or run:{forget}"
            ))
        };
        self.trusted_keys.iter().map(|key| PublicKey::read(key).map_err(|_| unreadable(key))).collect()
    }
}

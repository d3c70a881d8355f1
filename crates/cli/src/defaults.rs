//! Defaults for node, council, keys and federation, from the environment or one file. They are added to the
//! typed arguments of each command that takes them, unless the user gave another value.

mod completion;
mod editing;
mod typed;

use std::{
    env,
    path::{Path, PathBuf},
};

use jurat_trust::FederationId;
use serde::Deserialize;

pub(crate) use self::{editing::ConfigText, typed::Typed};
use super::{Failure, files, public_key::PublicKey};

const MAX_BYTES: usize = 64 << 10;

/// The user's file, `config.toml`. Paths are relative to it.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct Defaults {
    /// The URLs of the nodes, separated by commas.
    pub(super) node: Option<String>,
    /// `JURAT_NODE`, which goes first. Unlike `node`, it need not belong to the pinned council.
    #[serde(skip)]
    pub(super) node_of_environment: Option<String>,
    /// The pinned history, which commands keep current.
    pub(super) council: Option<PathBuf>,
    /// The keys that `jurat verify` trusts, as vkeys or in files.
    pub(super) trusted_keys: Vec<PathBuf>,
    /// The federations of the pinned council whose attestors it trusts.
    pub(super) trusted_federations: Vec<FederationId>,
    pub(super) policy: Option<PathBuf>,
    /// The key that signs attestations.
    pub(super) attestor_key: Option<PathBuf>,
    pub(super) federation: Option<String>,
    team: Option<String>,
    /// The keys that sign the federation's operations.
    pub(super) federation_keys: Vec<PathBuf>,
    /// Public keys with their owners' names, as vkeys or in files.
    pub(super) known_keys: Vec<PathBuf>,
}

impl Defaults {
    /// Reads the file, if there is one, and then the environment, which overrides it.
    pub(super) fn read() -> Result<Self, Failure> {
        let defaults = match config_path() {
            Some((path, true)) => Self::read_file(&path)?,
            Some((path, false)) => Self::read_if_present(&path)?,
            None => Self::default(),
        };
        Ok(Self::with_environment(defaults))
    }

    /// Overrides defaults with those in the environment.
    pub(super) fn with_environment(mut defaults: Self) -> Self {
        let text = |name| env::var(name).ok().filter(|value| !value.is_empty());
        let path = |name| env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from);
        defaults.node_of_environment = text("JURAT_NODE");
        defaults.policy = path("JURAT_POLICY").or(defaults.policy);
        defaults.attestor_key = path("JURAT_ATTESTOR_KEY").or(defaults.attestor_key);
        defaults.federation = text("JURAT_FEDERATION").or(defaults.federation);
        defaults.team = text("JURAT_TEAM").or(defaults.team);
        if let Some(keys) = text("JURAT_FEDERATION_KEYS") {
            defaults.federation_keys = keys.split(',').map(PathBuf::from).collect();
        }
        defaults
    }

    pub(super) fn read_if_present(path: &Path) -> Result<Self, Failure> {
        if path.exists() { Self::read_file(path) } else { Ok(Self::default()) }
    }

    fn read_file(path: &Path) -> Result<Self, Failure> {
        let ConfigText(text) = ConfigText::read(path)?;
        let mut defaults: Self = toml::from_str(&text).map_err(|error| {
            let before = error.span().and_then(|span| text.get(..span.start)).unwrap_or_default();
            let (line, reason) = (before.matches('\n').count() + 1, error.message().replace('\n', ", "));
            Failure::Usage(format!("{}, line {line}: {reason}", path.display()))
        })?;
        let Defaults { council, policy, trusted_keys, attestor_key, federation_keys, known_keys, .. } =
            &mut defaults;
        for file in policy.iter_mut().chain(council).chain(attestor_key).chain(federation_keys) {
            *file = beside(path, file);
        }
        // A key may be written out instead of being a file.
        for key in known_keys.iter_mut().chain(trusted_keys) {
            if !key.to_str().is_some_and(PublicKey::is_written_out) {
                *key = beside(path, key);
            }
        }
        Ok(defaults)
    }
}

/// Resolves a file named in the configuration.
fn beside(config: &Path, file: &Path) -> PathBuf {
    match (file.strip_prefix("~"), env::home_dir()) {
        (Ok(below), Some(home)) => home.join(below),
        _ => files::directory_of(config).join(file),
    }
}

/// Returns the path of the user's file, and true if the environment names it.
pub(super) fn config_path() -> Option<(PathBuf, bool)> {
    let set = |name| env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from);
    if let Some(path) = set("JURAT_CONFIG") {
        return Some((path, true));
    }
    let folder = set("XDG_CONFIG_HOME").or_else(|| env::home_dir().map(|home| home.join(".config")))?;
    Some((folder.join("jurat").join("config.toml"), false))
}

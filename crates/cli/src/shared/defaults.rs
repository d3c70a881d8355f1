//! Defaults for node, council, keys and federation, from the environment or one file. They are resolved after parsing:
//! [`flags`] gives a command its nodes and identities, and [`super::target`] applies the pins.

mod editing;
mod flags;
mod invocation;
mod pin;
pub(crate) mod places;
mod resolution;
mod typed;

use std::{
    env,
    path::{Path, PathBuf},
};

use clap::error::ErrorKind;
use jurat_text::names;
use jurat_trust::FederationId;
use jurat_verify::Anchor;
use serde::Deserialize;

pub(crate) use self::{
    editing::{ConfigText, List},
    flags::TypedNode,
    invocation::{Invocation, Naming},
    pin::Pin,
    places::config_path,
    typed::Typed,
};
use crate::{
    Failure,
    shared::{
        files,
        keys::{public_key::PublicKey, secrets::without_values},
        output::Output,
    },
};

const MAX_BYTES: usize = 64 << 10;

/// The user's file, `config.toml`. Paths are relative to it. The fields about a log describe the default one.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Defaults {
    /// The URLs of the nodes, separated by commas.
    pub(crate) node: Option<String>,
    /// `JURAT_NODE`, which goes first. Unlike `node`, it need not belong to the pinned council.
    #[serde(skip)]
    pub(crate) node_of_environment: Option<String>,
    /// The pinned history, which commands keep current.
    pub(crate) council: Option<PathBuf>,
    /// The keys that `jurat verify` trusts, as vkeys or in files.
    pub(crate) trusted_keys: Vec<PathBuf>,
    /// The federations of the pinned council whose attestors it trusts.
    pub(crate) trusted_federations: Vec<FederationId>,
    pub(crate) policy: Option<PathBuf>,
    proxy: Option<String>,
    insecure_http: bool,
    /// `JURAT_POLICY`, which goes before every pin.
    #[serde(skip)]
    pub(crate) policy_of_environment: Option<PathBuf>,
    /// The key that signs attestations.
    pub(crate) attestor_key: Option<PathBuf>,
    /// True if `jurat attest` publishes the names of files.
    pub(crate) names: bool,
    pub(crate) federation: Option<String>,
    team: Option<String>,
    /// The keys that sign the federation's operations.
    pub(crate) federation_keys: Vec<PathBuf>,
    /// Public keys with their owners' names, as vkeys or in files.
    pub(crate) known_keys: Vec<PathBuf>,
    /// The pinned logs as the file has them. The default one is put first when the file is read.
    #[serde(rename = "log")]
    pub(crate) pins: Vec<Pin>,
    /// True if the file has a list of trusted signers, even an empty one. No other signer may then pass.
    #[serde(skip)]
    pub(crate) names_signers: bool,
    #[serde(skip)]
    pub(crate) file: PathBuf,
    /// The reason why the command runs without the file.
    #[serde(skip)]
    pub(crate) failure: Option<Failure>,
}

impl Defaults {
    /// Reads the file, if there is one, and then the environment, which overrides it.
    pub(crate) fn read() -> Result<Self, Failure> {
        let defaults = match config_path() {
            Some((path, true)) => ConfigText::read(&path)?.parse(&path)?,
            Some((path, false)) => Self::read_if_present(&path)?,
            None => Self::default(),
        };
        Ok(Self::with_environment(defaults))
    }

    /// Like [`read`](Self::read), but most commands go on after a warning: a node must start, whatever its user's file
    /// contains. `jurat verify` stops, since without the file it would neither ask the log nor use its proxy.
    pub(crate) fn read_for(typed: &Typed<'_>) -> Result<Self, clap::Error> {
        let failure = match Self::read() {
            Ok(defaults) => return Ok(defaults),
            Err(failure) => failure,
        };
        match typed.path.as_str() {
            "verify" => {
                let reason = jurat_text::Message::parse(&without_values(failure.message())).printable();
                let advice = "nothing was verified: mend your settings, or do without them with JURAT_CONFIG=/dev/null";
                return Err(clap::Error::raw(ErrorKind::Io, format!("{reason}\n{advice}\n")));
            }
            // It reads the file itself, and may create it.
            "use" => {}
            _ => Output::new(false).complain(failure.message()),
        }
        Ok(Self::with_environment(Self { failure: Some(failure), ..Self::default() }))
    }

    /// Overrides defaults with those in the environment.
    pub(crate) fn with_environment(mut defaults: Self) -> Self {
        let text = |name| env::var(name).ok().filter(|value| !value.is_empty());
        let path = |name| env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from);
        defaults.node_of_environment = text("JURAT_NODE");
        defaults.policy_of_environment = path("JURAT_POLICY");
        defaults.policy = path("JURAT_POLICY").or(defaults.policy);
        defaults.attestor_key = path("JURAT_ATTESTOR_KEY").or(defaults.attestor_key);
        defaults.federation = text("JURAT_FEDERATION").or(defaults.federation);
        defaults.team = text("JURAT_TEAM").or(defaults.team);
        if let Some(keys) = text("JURAT_FEDERATION_KEYS") {
            defaults.federation_keys = keys.split(',').map(PathBuf::from).collect();
        }
        defaults
    }

    pub(crate) fn read_if_present(path: &Path) -> Result<Self, Failure> {
        if places::is_absent(path) { Ok(Self::default()) } else { ConfigText::read(path)?.parse(path) }
    }

    fn parse(text: &str, path: &Path) -> Result<Self, Failure> {
        let malformed = |error: toml::de::Error| {
            let before = error.span().and_then(|span| text.get(..span.start)).unwrap_or_default();
            let (line, reason) = (before.matches('\n').count() + 1, error.message().replace('\n', ", "));
            Failure::Usage(format!("{}, line {line}: {reason}", path.display()))
        };
        let mut defaults: Self = toml::from_str(text).map_err(malformed)?;
        defaults.names_signers = has_list_of_signers(&toml::from_str(text).map_err(malformed)?);
        defaults.file = path.into();

        let Self { council, policy, trusted_keys, attestor_key, federation_keys, known_keys, pins, .. } =
            &mut defaults;
        for file in policy.iter_mut().chain(council).chain(attestor_key).chain(federation_keys) {
            *file = beside(path, file);
        }
        resolve_keys(path, known_keys);
        resolve_keys(path, trusted_keys);
        for pin in pins {
            pin.resolve(path);
        }

        defaults.pins.insert(0, defaults.default_pin());
        for pin in &defaults.pins {
            pin.proxy().map_err(|error| Failure::Usage(format!("{}: {error}", names::shown(path))))?;
        }
        if defaults.pins.len() > 1 && !defaults.pins.iter().all(Pin::names_log) {
            return Err(Failure::Usage(format!(
                "{}: each [[log]], and the default log above them, needs a council or a policy",
                names::shown(path)
            )));
        }
        Ok(defaults)
    }

    /// Returns the pin of the log that an anchor describes, with its position. A pin that can't be read is an error only
    /// if it `is_needed`.
    pub(crate) fn pin_of(&self, anchor: &Anchor, is_needed: bool) -> Result<Option<(usize, &Pin)>, Failure> {
        for (place, pin) in self.pins.iter().enumerate() {
            match pin.is_log_of(anchor) {
                Ok(true) => return Ok(Some((place, pin))),
                Err(failure) if is_needed => return Err(failure),
                _ => {}
            }
        }
        Ok(None)
    }

    /// Returns the settings of the default log.
    pub(crate) fn default_pin(&self) -> Pin {
        Pin {
            council: self.council.clone(),
            policy: self.policy.clone(),
            node: self.node_of_environment.clone().or_else(|| self.node.clone()),
            proxy: self.proxy.clone(),
            insecure_http: self.insecure_http,
            federation: self.federation.clone(),
            team: self.team.clone(),
            trusted_keys: self.trusted_keys.clone(),
            trusted_federations: self.trusted_federations.clone(),
        }
    }
}

fn has_list_of_signers(table: &toml::Table) -> bool {
    let mut logs = table.get("log").and_then(toml::Value::as_array).into_iter().flatten();
    [List::Keys, List::Federations].iter().any(|list| table.contains_key(list.key()))
        || logs.any(|log| log.as_table().is_some_and(has_list_of_signers))
}

/// Resolves the keys that are named by their files. The others are written out.
fn resolve_keys(config: &Path, keys: &mut [PathBuf]) {
    for key in keys {
        if !key.to_str().is_some_and(PublicKey::is_written_out) {
            *key = beside(config, key);
        }
    }
}

/// Resolves a file named in the configuration.
fn beside(config: &Path, file: &Path) -> PathBuf {
    match (file.strip_prefix("~"), places::home()) {
        (Ok(below), Some(home)) => home.join(below),
        _ => files::directory_of(config).join(file),
    }
}

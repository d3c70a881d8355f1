//! Defaults for node, policy, keys and federation, from the environment or one file. They are added to the
//! typed arguments of each command that takes them, unless the user gave another value.

use std::{
    collections::BTreeMap,
    env,
    ffi::OsString,
    path::{Path, PathBuf},
};

use clap::Command;
use data_encoding::HEXLOWER;
use jurat_crypto::KeyName;
use serde::Deserialize;

use super::{Failure, files, public_key::PublicKey};

const MAX_BYTES: usize = 64 << 10;

/// Commands that use a node if there is one, but must also work without a network.
const WORK_OFFLINE: &[&str] = &["verify", "operation sign", "operation show"];
/// Commands that require a policy.
const NEED_POLICY: &[&str] = &["verify", "log export", "log import", "registry replay", "witness ask"];

/// The user's file, `config.toml`. Paths are relative to it.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct Defaults {
    node: Option<String>,
    pub(super) policy: Option<PathBuf>,
    /// The key that signs attestations.
    attestor_key: Option<PathBuf>,
    federation: Option<String>,
    team: Option<String>,
    /// The keys that sign the federation's operations.
    pub(super) federation_keys: Vec<PathBuf>,
    /// Public keys with their owners' names, as vkeys or in files.
    known_keys: Vec<PathBuf>,
}

/// Names shown beside keys, by the keys in hex.
#[derive(Debug, Default)]
pub(super) struct KeyNames(BTreeMap<String, KeyName>);

impl KeyNames {
    /// Reads the names known to the user. A key that can't be read has no name.
    pub(super) fn read() -> Self {
        let Defaults { known_keys, federation_keys, attestor_key, .. } = Defaults::read().unwrap_or_default();
        let keys = known_keys.iter().chain(&federation_keys).chain(&attestor_key);
        let keys = keys.filter_map(|path| PublicKey::read(path).ok());
        Self(keys.filter_map(|key| Some((HEXLOWER.encode(key.key.as_bytes()), key.name?))).collect())
    }

    /// Returns a key in hex, with its owner's name if that is known.
    pub(super) fn beside(&self, key: &str) -> String {
        self.0.get(key).map_or_else(|| key.to_owned(), |name| format!("{key}  {name}"))
    }
}

impl Defaults {
    /// Reads the file, if there is one, and then the environment, which overrides it.
    pub(super) fn read() -> Result<Self, Failure> {
        let defaults = match config_path() {
            Some((path, true)) => Self::read_file(&path)?,
            Some((path, false)) if path.exists() => Self::read_file(&path)?,
            _ => Self::default(),
        };
        Ok(Self::with_environment(defaults))
    }

    /// Overrides defaults with those in the environment.
    pub(super) fn with_environment(mut defaults: Self) -> Self {
        let text = |name| env::var(name).ok().filter(|value| !value.is_empty());
        let path = |name| env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from);
        defaults.node = text("JURAT_NODE").or(defaults.node);
        defaults.policy = path("JURAT_POLICY").or(defaults.policy);
        defaults.attestor_key = path("JURAT_ATTESTOR_KEY").or(defaults.attestor_key);
        defaults.federation = text("JURAT_FEDERATION").or(defaults.federation);
        defaults.team = text("JURAT_TEAM").or(defaults.team);
        if let Some(keys) = text("JURAT_FEDERATION_KEYS") {
            defaults.federation_keys = keys.split(',').map(PathBuf::from).collect();
        }
        defaults
    }

    fn read_file(path: &Path) -> Result<Self, Failure> {
        let text = String::from_utf8_lossy(&files::read_text(path, MAX_BYTES, "configuration")?).into_owned();
        let mut defaults: Self = toml::from_str(&text).map_err(|error| {
            let before = error.span().and_then(|span| text.get(..span.start)).unwrap_or_default();
            let (line, reason) = (before.matches('\n').count() + 1, error.message().replace('\n', ", "));
            Failure::Usage(format!("{}, line {line}: {reason}", path.display()))
        })?;
        let Defaults { policy, attestor_key, federation_keys, known_keys, .. } = &mut defaults;
        for file in policy.iter_mut().chain(attestor_key).chain(federation_keys) {
            *file = beside(path, file);
        }
        for key in known_keys {
            // The key may be written out instead of being a file.
            let file = beside(path, key);
            if file.exists() {
                *key = file;
            }
        }
        Ok(defaults)
    }

    /// Adds the defaults that the typed command accepts.
    pub(super) fn complete(&self, root: &Command, mut typed: Vec<OsString>) -> Vec<OsString> {
        let end = typed.iter().position(|word| word == "--").unwrap_or(typed.len());
        let added = self.missing(root, &typed[..end]);
        drop(typed.splice(end..end, added));
        typed
    }

    fn missing(&self, root: &Command, typed: &[OsString]) -> Vec<OsString> {
        let (command, path) = command_of(root, typed);
        let takes = |flag: &str| {
            let flag = flag.trim_start_matches('-');
            command.get_arguments().find(|arg| {
                arg.get_long() == Some(flag) || arg.get_all_aliases().is_some_and(|all| all.contains(&flag))
            })
        };
        let is_typed = |flag: &str| {
            let (with_value, short) = (format!("{flag}="), takes(flag).and_then(clap::Arg::get_short));
            typed.iter().map(|word| word.to_string_lossy()).any(|word| {
                word == flag
                    || word.starts_with(&with_value)
                    || short.is_some_and(|short| has_short(command, &word, short))
            })
        };
        let requires = |flag: &str| takes(flag).is_some_and(clap::Arg::is_required_set);
        // These flags need `--log`. A default node would conflict with them, and be blamed in the message.
        let needs_log = takes("--log").is_some_and(|log| takes("--node") != Some(log))
            && ["--policy", "--network", "--checkpoint", "--at"].into_iter().any(is_typed);
        let needs_council = path == "verify" && is_typed("--network");
        let names_other_source =
            (needs_log || is_typed("--council")) && path != "find" && !path.starts_with("log ");
        let names_node = path == "status" && root.clone().try_get_matches_from(typed).is_ok();
        let elsewhere =
            names_other_source || names_node || is_typed("--log") || WORK_OFFLINE.contains(&&*path);
        let replays =
            path != "verify" && takes("--node").is_some() && is_typed("--log") && !is_typed("--council");
        let wanted = [
            ("--node", self.node.as_ref().map(OsString::from), takes("--node").is_some() && !elsewhere),
            (
                "--policy",
                self.policy.as_ref().map(OsString::from),
                (NEED_POLICY.contains(&&*path) && !is_typed("--council") && !needs_council)
                    || (replays && takes("--policy").is_some()),
            ),
            (
                "--key",
                self.attestor_key.as_ref().map(OsString::from),
                matches!(&*path, "attest" | "withdraw") && !is_typed("--dsse"),
            ),
            ("--as", self.federation.as_ref().map(OsString::from), requires("--as")),
            ("--team", self.team.as_ref().map(OsString::from), requires("--team")),
        ];
        let missing = wanted.into_iter().filter(|(flag, _, is_wanted)| *is_wanted && !is_typed(flag));
        missing.filter_map(|(flag, value, _)| Some([flag.into(), value?])).flatten().collect()
    }
}

/// Returns true if a word has this short flag. It may follow flags without a value, as in `-rp`.
fn has_short(command: &Command, word: &str, short: char) -> bool {
    let is_switch = |letter: &char| {
        command
            .get_arguments()
            .any(|arg| arg.get_short() == Some(*letter) && !arg.get_action().takes_values())
    };
    word.strip_prefix('-').and_then(|letters| letters.chars().find(|letter| !is_switch(letter)))
        == Some(short)
}

/// Resolves a file named in the configuration.
fn beside(config: &Path, file: &Path) -> PathBuf {
    match (file.strip_prefix("~"), env::home_dir()) {
        (Ok(below), Some(home)) => home.join(below),
        _ => files::directory_of(config).join(file),
    }
}

/// Returns the typed command, and its words.
pub(super) fn command_of<'a>(root: &'a Command, typed: &[OsString]) -> (&'a Command, String) {
    let (mut command, mut path) = (root, Vec::new());
    for word in typed.iter().skip(1).filter(|word| !word.to_string_lossy().starts_with('-')) {
        let Some(below) = command.find_subcommand(word) else { break };
        command = below;
        path.push(below.get_name());
    }
    (command, path.join(" "))
}

/// Returns the path of the user's file, and true if the environment names it.
fn config_path() -> Option<(PathBuf, bool)> {
    let set = |name| env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from);
    if let Some(path) = set("JURAT_CONFIG") {
        return Some((path, true));
    }
    let folder = set("XDG_CONFIG_HOME").or_else(|| env::home_dir().map(|home| home.join(".config")))?;
    Some((folder.join("jurat").join("config.toml"), false))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn completed(line: &str) -> String {
        let defaults = Defaults {
            node: Some("NODE".into()),
            policy: Some("POLICY".into()),
            attestor_key: Some("KEY".into()),
            federation: Some("FED".into()),
            team: Some("TEAM".into()),
            ..Defaults::default()
        };
        let typed = line.split(' ').map(OsString::from).collect();
        let completed = defaults.complete(&crate::command(), typed);
        completed.join(" ".as_ref()).into_string().unwrap()
    }

    #[test]
    fn a_command_gets_what_it_takes_and_what_was_not_typed() {
        for (typed, added) in [
            ("jurat status", " --node NODE"),
            ("jurat --json status --watch", " --node NODE"),
            ("jurat status --node X", ""),
            ("jurat status node-1", ""),
            ("jurat log export copy -c X", " --node NODE"),
            ("jurat status --node=X", ""),
            ("jurat verify a.pdf", " --policy POLICY"),
            ("jurat verify a.pdf --council council.json", ""),
            ("jurat verify a.pdf -c council.json", ""),
            ("jurat verify a.pdf --network X", ""),
            ("jurat registry show --at 5", ""),
            ("jurat log prove 3 -p X", " --node NODE"),
            ("jurat verify a.pdf -p X", ""),
            ("jurat verify a.pdf -pX", ""),
            ("jurat verify -rp X reports", ""),
            ("jurat verify -r reports", " --policy POLICY"),
            ("jurat attest a.pdf -k X", " --node NODE"),
            ("jurat attest a.pdf -okept", " --node NODE --key KEY"),
            ("jurat registry show --log copy -c council.json", ""),
            ("jurat attest a.pdf", " --node NODE --key KEY"),
            ("jurat attest --dsse a.dsse", " --node NODE"),
            ("jurat run node-1", ""),
            ("jurat log tail", " --node NODE"),
            ("jurat log prove 3", " --node NODE"),
            ("jurat registry show", " --node NODE"),
            ("jurat registry show --log copy", " --policy POLICY"),
            ("jurat registry show --log copy --council council.json", ""),
            ("jurat registry replay --log copy", " --policy POLICY"),
            ("jurat proposal approve 3a5f", " --node NODE --as FED --team TEAM"),
            ("jurat proposal approve 3a5f --as X --team Y", " --node NODE"),
            ("jurat proposal approve 3a5f --sign-only x --council y", " --as FED --team TEAM"),
            ("jurat topic price weather", " --node NODE"),
            ("jurat operation sign x.json --key k", ""),
            ("jurat council show council", ""),
            ("jurat nonsense", ""),
        ] {
            assert_eq!(completed(typed), format!("{typed}{added}"));
        }
        assert_eq!(completed("jurat verify -- -a.pdf"), "jurat verify --policy POLICY -- -a.pdf");
    }
}

//! The keys of `node.toml` that name a file or a folder.

use std::path::{Path, PathBuf};

use crate::Config;

/// A key of `node.toml` whose value is a path.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Setting {
    /// The node's seed.
    Key,
    /// The network's genesis.
    Genesis,
    /// The council's history.
    Council,
    /// The data directory.
    Data,
    /// The witness's records.
    Witness,
    /// The copies of other logs.
    Mirrors,
    /// The policy for the served checkpoint.
    CheckpointPolicy,
    /// Further root certificates.
    Roots,
    /// The keys of a bucket.
    PublishKeys,
    /// The published copy.
    PublishTo,
}

impl Setting {
    /// Returns the key, with its section before a dot.
    pub const fn key(self) -> &'static str {
        match self {
            Self::Key => "key",
            Self::Genesis => "genesis",
            Self::Council => "council",
            Self::Data => "data",
            Self::Witness => "witness",
            Self::Mirrors => "mirrors",
            Self::CheckpointPolicy => "http.checkpoint_policy",
            Self::Roots => "outgoing.roots",
            Self::PublishKeys => "publish.keys",
            Self::PublishTo => "publish.to",
        }
    }

    /// Returns true if a node has this path even without the key.
    pub const fn has_default(self) -> bool {
        !matches!(self, Self::CheckpointPolicy | Self::Roots | Self::PublishKeys | Self::PublishTo)
    }

    /// Returns the path in a configuration, if it has one.
    pub fn get(self, config: &Config) -> Option<&Path> {
        match self {
            Self::Key => Some(&config.key),
            Self::Genesis => Some(&config.genesis),
            Self::Council => Some(&config.council),
            Self::Data => Some(&config.data),
            Self::Witness => Some(&config.witness),
            Self::Mirrors => Some(&config.mirrors),
            Self::CheckpointPolicy => config.http.checkpoint_policy.as_deref(),
            Self::Roots => config.outgoing.roots.as_deref(),
            Self::PublishKeys => config.publish.as_ref()?.keys.as_deref(),
            Self::PublishTo => {
                let to = &config.publish.as_ref()?.to;
                let is_bucket = to.to_string_lossy().contains("://");
                if is_bucket { None } else { Some(to) }
            }
        }
    }

    pub(crate) fn set(self, config: &mut Config, path: PathBuf) {
        match (self, &mut config.publish) {
            (Self::Key, _) => config.key = path,
            (Self::Genesis, _) => config.genesis = path,
            (Self::Council, _) => config.council = path,
            (Self::Data, _) => config.data = path,
            (Self::Witness, _) => config.witness = path,
            (Self::Mirrors, _) => config.mirrors = path,
            (Self::CheckpointPolicy, _) => config.http.checkpoint_policy = Some(path),
            (Self::Roots, _) => config.outgoing.roots = Some(path),
            (Self::PublishKeys, Some(publish)) => publish.keys = Some(path),
            (Self::PublishTo, Some(publish)) => publish.to = path,
            (Self::PublishKeys | Self::PublishTo, None) => {}
        }
    }
}

//! Keys of `node.toml` that [`Config`] has no fields for, since a new field would break the programs that build one.

use std::{path::Path, time::Duration};

use jurat_client::check_private_url;
use jurat_engine::ReplicationMode;
use jurat_link::{check_private, keep_private};
use jurat_member::Limits;
use serde::Deserialize;
use toml::de::{DeTable, DeValue, Deserializer};

use super::{Config, ConfigError};
use crate::{RunError, directory::layout::SETTINGS, on_disk::is_unused};

/// The section and the name of each field of [`LaterSettings`] that is in a section.
const KEYS: &[(&str, &str)] = &[
    ("mail", "file_mib"),
    ("outgoing", "private_only"),
    ("mail", "guest"),
    ("mail", "without_log"),
    ("peer", "timeout"),
    ("http", "witness_interval"),
    ("publish", "synchronous"),
];

/// Default time between two requests to an outside witness, in seconds. Four members then stay below one a second.
const WITNESS_INTERVAL: u64 = 5;

/// The settings beside those of [`Config`].
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default)]
#[expect(clippy::struct_excessive_bools, reason = "each is a key of the file")]
pub struct LaterSettings {
    /// Maximum size of a file in a message, post or answer, in MiB.
    pub file_mib: Option<std::num::NonZeroU32>,
    /// True if the node uses only onion, Reticulum and loopback addresses.
    pub private_only: bool,
    /// True if a follower has mail and gates.
    pub guest: bool,
    /// True if a guest does not copy the log, and so has no gates.
    pub without_log: bool,
    /// Time within which the primary must order some waiting entry, in seconds.
    pub timeout: Option<u64>,
    /// Average time between two requests to an outside witness, in seconds.
    pub witness_interval: Option<u64>,
    /// True if the node needs a person while it lacks a recent backup or a writer.
    pub needs_backup: bool,
    /// True if the node needs a person while it lacks a safeguard, such as an encrypted key.
    pub needs_safeguards: bool,
    /// True if a solo log's signatures wait for its published copy.
    /// With either value, a missing copy is an error.
    pub synchronous: Option<bool>,
    /// True if the data directory was created with the node, so that an empty one is never a first start.
    pub needs_data: bool,
}

impl LaterSettings {
    /// Returns the limits and intervals of a member.
    pub(crate) fn limits(&self) -> Limits {
        let usual = Limits::default();
        self.timeout.map_or(usual, |seconds| usual.with_timeout(seconds.saturating_mul(1_000)))
    }

    /// Returns these settings with the required safeguards as `node.toml` has them at present, so that an edit needs no
    /// restart. An unreadable file changes nothing.
    pub(crate) fn with_present_needs(&self, dir: &Path) -> Self {
        let text = super::read(&dir.join(SETTINGS)).unwrap_or_default();
        let Ok((_, present)) = parse(&text) else { return self.clone() };
        Self {
            needs_backup: present.needs_backup,
            needs_safeguards: present.needs_safeguards,
            ..self.clone()
        }
    }

    pub(crate) fn witness_interval(&self) -> Duration {
        Duration::from_secs(self.witness_interval.unwrap_or(WITNESS_INTERVAL))
    }

    /// Returns true if `publish.synchronous` is in effect while the log is solo. With `http.checkpoint_policy` the copy
    /// waits for the witnesses, so they can't also wait for the copy.
    #[must_use]
    pub const fn is_synchronous(&self, config: &Config) -> bool {
        matches!(self.synchronous, Some(true)) && config.http.checkpoint_policy.is_none()
    }

    /// Refuses a solo log's settings if they ask for a synchronous copy that it can't have.
    pub(crate) fn check_synchronous(&self, dir: &Path, config: &Config) -> Result<(), ConfigError> {
        if config.publish.is_none() || self.synchronous != Some(true) || self.is_synchronous(config) {
            return Ok(());
        }
        let reason = "a solo log can't have both publish.synchronous and http.checkpoint_policy, whose copy waits for the \
                      witnesses: remove the policy, or set 'synchronous = false' if a lost disk may lose the latest receipts";
        Err(ConfigError::Kind { path: dir.join(SETTINGS), reason })
    }

    /// Returns the way in which the log is replicated while it is solo, if it has a copy.
    pub(crate) fn replication(&self, config: &Config) -> Option<ReplicationMode> {
        config.publish.as_ref()?;
        if self.is_synchronous(config) {
            return Some(ReplicationMode::Synchronous);
        }
        if self.synchronous == Some(true) {
            tracing::warn!(
                "publish.synchronous has no effect with http.checkpoint_policy: the copy stays asynchronous"
            );
        }
        Some(ReplicationMode::Asynchronous)
    }

    /// Refuses a solo log without its data: nobody could tell it that it has signed before.
    ///
    /// Unused data that was created in `dir` counts too, since a first start may name another place.
    pub fn check_data(&self, dir: &Path, config: &Config) -> Result<(), RunError> {
        crate::directory::restored::Restored::check(config)?;
        let is_new = |data: &Path| is_unused(data) && data.join("format").exists();
        if !self.needs_data || !is_unused(&config.data) || is_new(&config.data) || is_new(&dir.join("data")) {
            return Ok(());
        }
        Err(RunError::Stopped(format!(
            "{} has no data, and this is a solo log: don't start it without its data, or its key contradicts itself. \
             Mount the volume, or see docs/recovery.md, \"A solo log\"",
            config.data.display()
        )))
    }
}

/// Reads all settings. `private_only` takes effect here, so that it also binds commands that work for the node.
pub(super) fn read_both(path: &Path) -> Result<(Config, LaterSettings), ConfigError> {
    let text = super::read(path)?;
    let (config, later) = parse(&text).map_err(|error| {
        let before = error.span().and_then(|span| text.get(..span.start)).unwrap_or("");
        let line = before.matches('\n').count() + 1;
        ConfigError::Toml { path: path.into(), line, reason: error.message().replace('\n', ", ") }
    })?;

    if later.guest && config.follow.is_none() || later.without_log && !later.guest {
        let reason = "mail.guest is for a node that follows a log, and mail.without_log for a guest";
        return Err(ConfigError::Kind { path: path.into(), reason });
    }
    if !matches!(later.timeout, None | Some(1..=30)) {
        let reason = "peer.timeout is a number of seconds from 1 to 30";
        return Err(ConfigError::Kind { path: path.into(), reason });
    }
    if !matches!(later.witness_interval, None | Some(1..=86_400)) {
        let reason = "http.witness_interval is a number of seconds from 1 to 86400";
        return Err(ConfigError::Kind { path: path.into(), reason });
    }
    if later.private_only {
        keep_private();
    }
    Ok((config, later))
}

fn parse(text: &str) -> Result<(Config, LaterSettings), toml::de::Error> {
    let mut file = DeTable::parse(text)?;
    let mut later = DeTable::parse("")?;
    for key in ["needs_data", "needs_backup", "needs_safeguards"] {
        later.get_mut().extend(file.get_mut().remove_entry(key));
    }
    for (section, key) in KEYS {
        if let Some(DeValue::Table(section)) = file.get_mut().get_mut(*section).map(toml::Spanned::get_mut) {
            later.get_mut().extend(section.remove_entry(*key));
        }
    }
    Ok((
        Config::deserialize(Deserializer::from(file))?,
        LaterSettings::deserialize(Deserializer::from(later))?,
    ))
}

impl Config {
    /// Refuses the public addresses in the settings of a private-only node. Others are refused when they are dialled.
    pub(crate) fn check_private(&self) -> Result<(), RunError> {
        let mut addresses = vec![("http.listen", self.http.listen.to_string())];
        addresses.extend(self.outgoing.proxy.map(|proxy| ("outgoing.proxy", proxy.to_string())));
        if let Some(peer) = &self.peer {
            addresses.push(("peer.listen", peer.listen.to_string()));
            addresses.extend(peer.announce.iter().map(|address| ("peer.announce", address.to_string())));
            addresses.extend(peer.addresses.values().map(|address| ("peer.addresses", address.clone())));
        }

        for (key, address) in addresses {
            let host = address.rsplit_once(':').map_or(&*address, |(host, _)| host);
            check_private(host).map_err(|error| RunError::Outgoing(format!("{key}: {error}")))?;
        }
        let bucket = self.publish.as_ref().and_then(|publish| publish.to.to_str()).unwrap_or_default();
        check_private_url(bucket).map_err(|error| RunError::Outgoing(format!("publish.to: {error}")))
    }
}

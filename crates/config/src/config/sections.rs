//! The sections of `node.toml`, with their defaults.

use std::{collections::BTreeMap, net::SocketAddr, num::NonZeroU32, path::PathBuf, time::Duration};

use jurat_bulletin::BoardLimits;
use jurat_client::outgoing::OutgoingConfig;
use jurat_council::PeerAddress;
use jurat_mail::{MAX_UNREAD_MESSAGES, READ_LIFE};
use jurat_member::Limits;
use serde::{Deserialize, Serialize};

/// Default for the maximum size of a file in a message, post or answer, in MiB.
const FILE_MIB: u32 = 100;

/// Settings of the HTTP interface.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HttpConfig {
    /// Address to listen on.
    pub listen: SocketAddr,
    /// Maximum number of open connections.
    #[serde(default = "default_connections")]
    pub max_connections: usize,
    /// Number of seconds for which a submission waits for its receipt.
    #[serde(default = "default_receipt_timeout")]
    pub receipt_timeout: u64,
    /// Number of seconds for which it waits while the council has no quorum.
    #[serde(default = "default_no_quorum_timeout")]
    pub no_quorum_timeout: u64,
    /// Index of the first published entry. Tiles of hashes and entries that end before it are not served
    /// (C2SP tlog-tiles, "Pruning"). This node and the other members still keep them.
    #[serde(default)]
    pub minimum_index: u64,
    /// Policy that the served checkpoint has to satisfy. Witnesses for which this policy has a URL are asked
    /// to cosign it.
    #[serde(default)]
    pub checkpoint_policy: Option<PathBuf>,
    /// Average time between two requests to an outside witness, in seconds.
    #[serde(default = "default_witness_interval")]
    pub witness_interval: u64,
}

/// Settings of the links to the other members.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PeerConfig {
    /// Address to listen on.
    pub listen: SocketAddr,
    /// Addresses on which the other members listen, by name, as `host:port`.
    #[serde(default)]
    pub addresses: BTreeMap<String, String>,
    /// Address at which the other members reach this node, if it has changed. They are told, and need no new
    /// configuration.
    #[serde(default)]
    pub announce: Option<PeerAddress>,
    /// Time within which the primary must order some waiting entry, in seconds.
    #[serde(default)]
    pub timeout: Option<u64>,
}

impl PeerConfig {
    /// Returns the limits and intervals of a member.
    pub fn limits(&self) -> Limits {
        let usual = Limits::default();
        self.timeout.map_or(usual, |seconds| usual.with_timeout(seconds.saturating_mul(1_000)))
    }
}

/// Settings for mirroring other logs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MirrorConfig {
    /// Interval between requests to a source in seconds, at least 1.
    #[serde(default = "default_mirror_interval")]
    pub interval: u64,
    /// Maximum number of seconds for a source's answer, at least 1. A longer answer has to keep up a minimum
    /// speed.
    #[serde(default = "default_mirror_timeout")]
    pub timeout: u64,
}

impl MirrorConfig {
    /// Returns the maximum duration of a source's answer.
    pub fn timeout(&self) -> Duration {
        duration(self.timeout.max(1))
    }
}

/// Converts configured seconds. More than a century count as one, so that they can be added to a clock's time.
pub fn duration(seconds: u64) -> Duration {
    Duration::from_secs(seconds).min(Duration::from_hours(100 * 365 * 24))
}

impl Default for MirrorConfig {
    fn default() -> Self {
        Self { interval: default_mirror_interval(), timeout: default_mirror_timeout() }
    }
}

/// Settings for publishing the log, for readers who then need no node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PublishConfig {
    /// A directory, or the URL of a folder in a bucket of an S3-compatible store.
    pub to: PathBuf,
    /// Interval between publications in seconds, at least 1.
    #[serde(default = "default_publish_interval")]
    pub interval: u64,
    /// The store's region.
    #[serde(default = "default_publish_region")]
    pub region: String,
    /// File with the store's keys; if absent, they are taken from the environment.
    #[serde(default)]
    pub keys: Option<PathBuf>,
    /// True if a solo log's signatures wait for its published copy. With either value, a missing copy is an error.
    #[serde(default)]
    pub synchronous: Option<bool>,
}

/// Settings for outgoing connections.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct OutgoingSettings {
    /// File of root certificates (PEM) to trust for `https`, in addition to those of the machine.
    pub roots: Option<PathBuf>,
    /// A SOCKS5 proxy for all outgoing connections, including those to members.
    pub proxy: Option<SocketAddr>,
    /// True if the process uses only onion, Reticulum and loopback addresses.
    pub private_only: bool,
}

impl OutgoingSettings {
    /// Returns the settings of an HTTP client.
    #[must_use]
    pub fn of_client(&self) -> OutgoingConfig {
        OutgoingConfig { roots: self.roots.clone(), proxy: self.proxy }
    }
}

/// Limits on the bulletins that are kept. Further bulletins are refused, and the price rises before that.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct BulletinConfig {
    /// Maximum number of bulletins on a topic.
    pub per_topic: usize,
    /// Maximum number of bulletins on all topics.
    pub total: usize,
    /// Maximum size of all content in MiB.
    pub total_mib: usize,
}

impl Default for BulletinConfig {
    fn default() -> Self {
        let limits = BoardLimits::default();
        Self { per_topic: limits.per_topic, total: limits.bulletins, total_mib: limits.bytes >> 20 }
    }
}

impl BulletinConfig {
    /// Returns these settings as the limits of a board.
    pub fn limits(&self) -> BoardLimits {
        let bytes = self.total_mib.saturating_mul(1 << 20);
        BoardLimits { per_topic: self.per_topic, bulletins: self.total, bytes, ..BoardLimits::default() }
    }
}

/// Settings for mail.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct MailConfig {
    /// Maximum number of messages from people who are not members that may wait for their reader; 0 to accept
    /// none.
    pub from_anybody: usize,
    /// Price of such a message without congestion, in the network's unit of effort. By default it takes one
    /// processor a few seconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub effort: Option<u32>,
    /// Number of days after which a read message is erased; 0 to erase it at once. Unread messages stay.
    pub keep_read_days: u32,
    /// True to tell members when their messages were read.
    pub read_receipts: bool,
    /// Maximum size of a file in a message, post or answer, in MiB.
    pub file_mib: NonZeroU32,
    /// True if a follower has mail and gates.
    pub guest: bool,
    /// True if a guest does not copy the log, and so has no gates.
    pub without_log: bool,
}

impl Default for MailConfig {
    fn default() -> Self {
        let keep_read_days = READ_LIFE / (24 * 3600);
        Self {
            from_anybody: MAX_UNREAD_MESSAGES,
            effort: None,
            keep_read_days,
            read_receipts: false,
            file_mib: const { NonZeroU32::new(FILE_MIB).unwrap() },
            guest: false,
            without_log: false,
        }
    }
}

/// Access for the node's owner besides the socket in the data directory.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct OwnerConfig {
    /// Loopback address for the owner's HTTP requests, which need a token.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub listen: Option<SocketAddr>,
}

/// Settings for the node's log messages, which go to standard error.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LogConfig {
    /// Level: `error`, `warn`, `info`, `debug`, `trace`, or a filter such as `jurat=debug`.
    #[serde(default = "default_level")]
    pub level: String,
    /// Format: lines for people, or JSON for programs.
    #[serde(default)]
    pub format: LogFormat,
}

/// The format of log messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "lowercase")]
pub enum LogFormat {
    /// Human-readable lines.
    #[default]
    Text,
    /// One JSON object per line.
    Json,
}

impl Default for LogConfig {
    fn default() -> Self {
        Self { level: default_level(), format: LogFormat::Text }
    }
}

const fn default_mirror_interval() -> u64 {
    300
}

const fn default_mirror_timeout() -> u64 {
    10
}

const fn default_publish_interval() -> u64 {
    10
}

fn default_publish_region() -> String {
    "us-east-1".into()
}

/// Four members then stay below one request a second.
const fn default_witness_interval() -> u64 {
    5
}

const fn default_connections() -> usize {
    1024
}

const fn default_receipt_timeout() -> u64 {
    30
}

const fn default_no_quorum_timeout() -> u64 {
    5
}

fn default_level() -> String {
    "info".into()
}

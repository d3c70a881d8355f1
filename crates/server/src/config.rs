//! The configuration file of a node, and the files that it names.

use std::{
    collections::BTreeMap,
    io,
    net::SocketAddr,
    path::{Path, PathBuf},
    time::Duration,
};

use jurat_bulletin::BoardLimits;
use jurat_client::key_file::{self, KeyFileIoError};
use jurat_client::outgoing::OutgoingConfig;
use jurat_client::url::check_peer;
use jurat_crypto::{KeyFileError, NetworkId, SecretKey, Seed};
use jurat_log::{Origin, Policy, PolicyTextError, read_saved_text, restore_text};
use jurat_member::{
    CouncilHistory, Genesis, MAX_UNREAD_MESSAGES, Member, MemberName, PeerAddress, READ_LIFE,
};
use serde::{Deserialize, Serialize};

/// Contents of `node.toml`. Paths are relative to the directory that contains it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Config {
    /// The node's name among the members.
    pub name: MemberName,
    /// Origin of the log that this node follows; absent on a member of a council.
    #[serde(default)]
    pub follow: Option<String>,
    /// The network's genesis.
    #[serde(default = "default_genesis")]
    pub genesis: PathBuf,
    /// File with the council's history at the time when this node asked to join; absent on a founder's node.
    #[serde(default = "default_council")]
    pub council: PathBuf,
    /// File with the node's seed.
    #[serde(default = "default_key")]
    pub key: PathBuf,
    /// Directory of the log, the index and the journal.
    #[serde(default = "default_data")]
    pub data: PathBuf,
    /// Directory with the logs for which the node's witness cosigns, and the checkpoints that it cosigned.
    #[serde(default = "default_witness")]
    pub witness: PathBuf,
    /// Directory of the copies of other logs.
    #[serde(default = "default_mirrors")]
    pub mirrors: PathBuf,
    /// Settings of the HTTP interface.
    pub http: HttpConfig,
    /// Settings of the links to the other members; absent on a follower.
    #[serde(default)]
    pub peer: Option<PeerConfig>,
    /// Settings for mirroring other logs.
    #[serde(default)]
    pub mirror: MirrorConfig,
    /// Settings for publishing the log; if absent, only the node serves it.
    #[serde(default)]
    pub publish: Option<PublishConfig>,
    /// Settings for outgoing connections.
    #[serde(default)]
    pub outgoing: OutgoingConfig,
    /// Limits on the bulletins that are kept.
    #[serde(default)]
    pub bulletins: BulletinConfig,
    /// Settings for mail.
    #[serde(default)]
    pub mail: MailConfig,
    /// Further access for the node's owner.
    #[serde(default)]
    pub owner: OwnerConfig,
    /// Settings for the node's log messages.
    #[serde(default)]
    pub log: LogConfig,
}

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
        Duration::from_secs(self.timeout.max(1))
    }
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
    pub(super) fn limits(&self) -> BoardLimits {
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
    /// Price of such a message while nothing is crowded, in the network's unit of effort. By default it takes
    /// one processor a few seconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub effort: Option<u32>,
    /// Number of days after which a read message is erased; 0 to erase it at once. Unread messages stay.
    pub keep_read_days: u32,
    /// True to tell members when their messages were read.
    pub read_receipts: bool,
}

impl Default for MailConfig {
    fn default() -> Self {
        let keep_read_days = READ_LIFE / (24 * 3600);
        Self { from_anybody: MAX_UNREAD_MESSAGES, effort: None, keep_read_days, read_receipts: false }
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
    /// For people.
    #[default]
    Text,
    /// For programs, one object a line.
    Json,
}

impl Default for LogConfig {
    fn default() -> Self {
        Self { level: default_level(), format: LogFormat::Text }
    }
}

fn default_genesis() -> PathBuf {
    "genesis.json".into()
}

fn default_council() -> PathBuf {
    "council.json".into()
}

fn default_key() -> PathBuf {
    "node.key".into()
}

fn default_data() -> PathBuf {
    "data".into()
}

fn default_witness() -> PathBuf {
    "witness".into()
}

fn default_mirrors() -> PathBuf {
    "mirrors".into()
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

/// The contents of the files that a member's configuration names.
#[derive(Debug)]
pub struct NodeFiles {
    /// The network's genesis.
    pub genesis: Genesis,
    /// The council's history at the time when this node asked to join.
    pub council: Option<CouncilHistory>,
    /// The node's seed.
    pub seed: Seed,
    /// The node's name and public keys, as known to the other members.
    pub member: Member,
}

/// An error reading or checking a configuration.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    /// A file can't be read.
    #[error("can't read {path}: {error}; is this a node's directory, made by 'jurat council new'?", path = path.display())]
    Read {
        /// The file.
        path: PathBuf,
        /// The reason.
        error: io::Error,
    },
    /// The genesis is missing.
    #[error("there is no {path}: 'jurat council accept' puts it there when the council is founded; if it was lost, take another member's copy", path = path.display())]
    NoGenesis {
        /// Its expected location.
        path: PathBuf,
    },
    /// `node.toml` is not a configuration.
    #[error("{path}, line {line}: {reason}; 'jurat run --help' lists all that can be set", path = path.display())]
    Toml {
        /// The file.
        path: PathBuf,
        /// The line with the error, counted from 1.
        line: usize,
        /// The reason.
        reason: String,
    },
    /// `genesis.json` is not a genesis.
    #[error("{path} is not a genesis: {error}; take a fresh copy from another member", path = path.display())]
    Genesis {
        /// The file.
        path: PathBuf,
        /// The error, with its location.
        error: serde_json::Error,
    },
    /// The file is not a history of this council.
    #[error("{path} is not a history of the council in genesis.json: {reason}; take a fresh copy from a member's /api/v1/council", path = path.display())]
    Council {
        /// The file.
        path: PathBuf,
        /// The reason.
        reason: String,
    },
    /// The policy for the served checkpoint is invalid.
    #[error("http.checkpoint_policy, {path}: {error}", path = path.display())]
    CheckpointPolicy {
        /// The file.
        path: PathBuf,
        /// The reason.
        error: PolicyTextError,
    },
    /// The key file can't be read.
    #[error(transparent)]
    KeyFile(#[from] KeyFileIoError),
    /// The key file contains a single key instead of a node's seed.
    #[error("{path} holds a single key, not a node's seed: put back the node.key that 'jurat council new' made", path = path.display())]
    NotASeed {
        /// The file.
        path: PathBuf,
    },
    /// No member has this name and this seed.
    #[error("{name} with this key is not a member in {path}: the name, the key file and the genesis must belong together, and a node that joined later needs the council's council.json beside them", path = path.display())]
    NotAMember {
        /// The name in the configuration.
        name: MemberName,
        /// The genesis.
        path: PathBuf,
    },
    /// The configuration mixes settings of a member and a follower.
    #[error("{path}: {reason}", path = path.display())]
    Kind {
        /// The file.
        path: PathBuf,
        /// The reason.
        reason: &'static str,
    },
    /// The name of the followed log is invalid.
    #[error("follow = {name:?}: {reason}")]
    Follow {
        /// The name.
        name: String,
        /// The reason.
        reason: String,
    },
    /// The operation needs a member of a council, but this node follows a log.
    #[error("this node follows the log {0}, and is not a member of a council")]
    Follower(String),
    /// An address is configured for a name that does not belong to another member.
    #[error("[peer.addresses] names {0}, which is not another member of the council and never was")]
    UnknownPeer(String),
    /// Nobody could reach the announced address.
    #[error("peer.announce: {0}")]
    Announced(String),
    /// Links and HTTP have the same port.
    #[error("http.listen and peer.listen, {0} and {1}, are one port: give the node two")]
    SamePort(SocketAddr, SocketAddr),
    /// Others could ask for the owner's messages.
    #[error(
        "owner.listen: {0} can be reached from other machines; take a loopback address such as 127.0.0.1:8190"
    )]
    OwnerListen(SocketAddr),
    /// A member's address is missing.
    #[error("[peer.addresses] has no address for member {0}")]
    NoAddress(MemberName),
}

impl Config {
    /// Returns the place of this node's data of a network while the node has the genesis of another.
    #[must_use]
    pub fn data_aside(&self, network: NetworkId) -> PathBuf {
        let mut name = self.data.file_name().unwrap_or_default().to_owned();
        name.push(format!("-of-{}", &network.to_string()[..8]));
        self.data.with_file_name(name)
    }

    /// Reads `node.toml` in a node's directory. The returned paths are relative to the working directory.
    pub fn read(dir: &Path) -> Result<Self, ConfigError> {
        let path = dir.join("node.toml");
        let text = read(&path)?;
        let mut config: Self = toml::from_str(&text).map_err(|error| {
            let before = error.span().and_then(|span| text.get(..span.start)).unwrap_or("");
            let line = before.matches('\n').count() + 1;
            ConfigError::Toml { path: path.clone(), line, reason: error.message().replace('\n', ", ") }
        })?;
        let kind = |reason| Err(ConfigError::Kind { path: path.clone(), reason });
        match (&config.follow, &config.peer) {
            (None, None) => return kind("[peer] is missing: where the other members reach this one"),
            (Some(_), Some(_)) => {
                return kind("a node that follows a log has no [peer]: remove one of the two");
            }
            _ => {}
        }
        for path in [
            &mut config.genesis,
            &mut config.council,
            &mut config.key,
            &mut config.data,
            &mut config.witness,
            &mut config.mirrors,
        ] {
            *path = dir.join(&*path);
        }
        for path in config.outgoing.roots.iter_mut().chain(&mut config.http.checkpoint_policy) {
            *path = dir.join(&*path);
        }
        if let Some(publish) = &mut config.publish {
            if !publish.to.to_string_lossy().contains("://") {
                publish.to = dir.join(&publish.to);
            }
            publish.keys = publish.keys.as_ref().map(|keys| dir.join(keys));
        }
        Ok(config)
    }

    /// Reads the genesis file.
    pub fn read_genesis(&self) -> Result<Genesis, ConfigError> {
        self.links()?;
        if !self.genesis.exists() {
            return Err(ConfigError::NoGenesis { path: self.genesis.clone() });
        }
        serde_json::from_str(&read(&self.genesis)?)
            .map_err(|error| ConfigError::Genesis { path: self.genesis.clone(), error })
    }

    /// Reads the policy for the served checkpoint, if one is configured.
    pub fn checkpoint_policy(&self) -> Result<Option<Policy>, ConfigError> {
        let Some(path) = &self.http.checkpoint_policy else { return Ok(None) };
        let text = std::fs::read(path).map_err(|error| ConfigError::Read { path: path.clone(), error })?;
        let policy = read_saved_text(&text, Policy::parse);
        policy.map(Some).map_err(|error| ConfigError::CheckpointPolicy { path: path.clone(), error })
    }

    /// Returns the origin of the followed log, or `None` on a member's node.
    pub fn followed(&self) -> Result<Option<Origin>, ConfigError> {
        let Some(name) = &self.follow else { return Ok(None) };
        let refused = |reason: String| ConfigError::Follow { name: name.clone(), reason };
        Origin::new(name.as_str()).map(Some).map_err(|error| refused(error.to_string()))
    }

    /// Returns the origin of the council's log, or `None` on a follower.
    pub fn own_log(&self) -> Result<Option<Origin>, ConfigError> {
        if self.follow.is_some() {
            return Ok(None);
        }
        Ok(Some(self.read_genesis()?.origin().clone()))
    }

    /// Returns the settings of a member's links. Fails on a follower.
    pub fn links(&self) -> Result<&PeerConfig, ConfigError> {
        self.peer.as_ref().ok_or_else(|| ConfigError::Follower(self.follow.clone().unwrap_or_default()))
    }

    /// Returns the changed address to announce to the other members, if there is one.
    pub(super) fn announced(&self) -> Result<Option<PeerAddress>, ConfigError> {
        let peer = self.links()?.announce.clone();
        peer.as_ref().map_or(Ok(()), |peer| check_peer(peer.as_str())).map_err(ConfigError::Announced)?;
        Ok(peer)
    }

    /// Refuses to listen for links and for HTTP on one port.
    pub(super) fn check_ports(&self) -> Result<(), ConfigError> {
        let (http, peer) = (self.http.listen, self.links()?.listen);
        if share_port(http, peer) { Err(ConfigError::SamePort(http, peer)) } else { Ok(()) }
    }

    /// Returns the loopback address for the owner's requests, if there is one.
    pub(super) fn owner_listen(&self) -> Result<Option<SocketAddr>, ConfigError> {
        match self.owner.listen.filter(|address| !address.ip().is_loopback()) {
            Some(address) => Err(ConfigError::OwnerListen(address)),
            None => Ok(self.owner.listen),
        }
    }

    /// Reads the node's seed.
    pub fn read_seed(&self, passphrase: Option<&[u8]>) -> Result<Seed, ConfigError> {
        match key_file::read(&self.key, passphrase)? {
            SecretKey::Seed { seed, .. } => Ok(seed),
            SecretKey::Key { .. } => Err(ConfigError::NotASeed { path: self.key.clone() }),
        }
    }

    /// Reads the files that a member's configuration names, and checks that they belong together.
    pub fn read_files(&self, passphrase: Option<&[u8]>) -> Result<NodeFiles, ConfigError> {
        let genesis = self.read_genesis()?;
        let seed = self.read_seed(passphrase)?;
        let council = self.read_council(&genesis)?;
        let not_a_member = || ConfigError::NotAMember { name: self.name.clone(), path: self.genesis.clone() };
        let member =
            Member::of_seed(self.name.clone(), genesis.origin(), &seed).map_err(|_| not_a_member())?;
        let is_same = |founder: &&Member| founder.name == member.name || founder.link == member.link;
        match genesis.members().iter().find(is_same) {
            Some(founder) if *founder == member => {}
            // A member that joined later has the council's history next to the genesis.
            None if council.is_some() => {}
            _ => return Err(not_a_member()),
        }
        Ok(NodeFiles { genesis, council, seed, member })
    }

    fn read_council(&self, genesis: &Genesis) -> Result<Option<CouncilHistory>, ConfigError> {
        if !self.council.exists() {
            return Ok(None);
        }
        let refused = |reason: String| ConfigError::Council { path: self.council.clone(), reason };
        let json = read(&self.council)?;
        let history =
            CouncilHistory::from_kept_json(json.as_bytes()).map_err(|error| refused(error.to_string()))?;
        if history.genesis() != genesis {
            return Err(refused("it begins with another genesis".into()));
        }
        Ok(Some(history))
    }

    /// Checks that all addresses belong to members of this council, and that none is missing. Members that
    /// joined later announced their addresses themselves.
    pub(super) fn check_addresses(&self, history: &CouncilHistory) -> Result<(), ConfigError> {
        let addresses = &self.links()?.addresses;
        let named = |name: &str| history.seats().any(|seat| seat.member.name.as_str() == name);
        if let Some(name) = addresses.keys().find(|name| **name == self.name.as_str() || !named(name)) {
            return Err(ConfigError::UnknownPeer(name.clone()));
        }
        // Founders and earlier members connect to a member that joined later, so it needs no addresses.
        if history.genesis().members().iter().all(|founder| founder.name != self.name) {
            return Ok(());
        }
        let present = history.council().members().filter_map(|id| history.seat(id)).map(|seat| &seat.member);
        let founders = present.filter(|member| history.genesis().members().contains(member));
        let mut others = founders.filter(|member| member.name != self.name);
        match others.find(|member| !addresses.contains_key(member.name.as_str())) {
            Some(member) => Err(ConfigError::NoAddress(member.name.clone())),
            None => Ok(()),
        }
    }
}

/// Whether a process can't listen on both addresses. With port 0 the system chooses another one each time.
#[must_use]
pub fn share_port(one: SocketAddr, other: SocketAddr) -> bool {
    let share_ip = one.ip() == other.ip() || one.ip().is_unspecified() || other.ip().is_unspecified();
    one.port() == other.port() && one.port() != 0 && share_ip
}

fn read(path: &Path) -> Result<String, ConfigError> {
    let read = std::fs::read(path).and_then(|bytes| {
        // Undo changes that editors make. Configurations and genesis files are not signed byte by byte.
        String::from_utf8(restore_text(&bytes).into_owned())
            .map_err(|error| std::io::Error::new(std::io::ErrorKind::InvalidData, error.utf8_error()))
    });
    read.map_err(|error| ConfigError::Read { path: path.into(), error })
}

impl From<KeyFileError> for ConfigError {
    fn from(error: KeyFileError) -> Self {
        Self::KeyFile(KeyFileIoError::from(error))
    }
}

//! The configuration file of a node, and the files that it names.

mod checks;
mod error;
mod sections;

use std::{
    net::SocketAddr,
    path::{Path, PathBuf},
};

use jurat_client::{key_file, url::check_peer};
use jurat_council::{CouncilHistory, Genesis, Member, MemberName, PeerAddress};
use jurat_crypto::{NetworkId, SecretKey, Seed};
use jurat_engine::ReplicationMode;
use jurat_link::{check_private, keep_private};
use jurat_log::{Origin, Policy, decode_text, read_saved_text, restore_text};
use serde::{Deserialize, Serialize};

use crate::directory::layout;
pub use error::ConfigError;
pub use sections::duration;
pub use sections::{
    BulletinConfig, HttpConfig, LogConfig, LogFormat, MailConfig, MirrorConfig, OutgoingSettings,
    OwnerConfig, PeerConfig, PublishConfig,
};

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
    /// File with the council's history, which the node keeps up to date. A founder has none until the first change.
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
    /// True if the data directory was created with the node, so that an empty one is never a first start.
    #[serde(default)]
    pub needs_data: bool,
    /// True if the node needs a person while it lacks a recent backup or a writer.
    #[serde(default)]
    pub needs_backup: bool,
    /// True if the node needs a person while it lacks a safeguard, such as an encrypted key.
    #[serde(default)]
    pub needs_safeguards: bool,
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
    pub outgoing: OutgoingSettings,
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

impl Config {
    /// Returns the place of this node's data of a network while the node has the genesis of another.
    #[must_use]
    pub fn data_aside(&self, network: NetworkId) -> PathBuf {
        let mut name = self.data.file_name().unwrap_or_default().to_owned();
        name.push(format!("-of-{}", &network.to_string()[..8]));
        self.data.with_file_name(name)
    }

    /// Reads `node.toml` in a node's directory. The returned paths are relative to the working directory.
    ///
    /// If the file sets `outgoing.private_only`, this process refuses all public addresses from then on.
    pub fn read(dir: &Path) -> Result<Self, ConfigError> {
        let path = dir.join(layout::SETTINGS);
        let mut config = Self::parse(&path)?;
        if let Some(reason) = config.mistake() {
            return Err(ConfigError::Kind { path, reason });
        }
        // It takes effect here, so that it also binds commands that work for the node.
        if config.outgoing.private_only {
            keep_private();
        }
        for (setting, _) in layout::named_files() {
            if let Some(path) = setting.get(&config).map(|path| dir.join(path)) {
                setting.set(&mut config, path);
            }
        }
        Ok(config)
    }

    /// Reads a file of settings as it is written, without checks or effects.
    pub fn parse(path: &Path) -> Result<Self, ConfigError> {
        let text = read(path)?;
        toml::from_str(&text).map_err(|error| {
            let before = error.span().and_then(|span| text.get(..span.start)).unwrap_or("");
            let line = leading_blank_lines(path) + before.matches('\n').count() + 1;
            ConfigError::Toml { path: path.into(), line, reason: error.message().replace('\n', ", ") }
        })
    }

    /// Returns the value of `publish.synchronous`, if it is set.
    pub fn synchronous(&self) -> Option<bool> {
        self.publish.as_ref()?.synchronous
    }

    /// Returns true if `publish.synchronous` is in effect while the log is solo. With `http.checkpoint_policy` the copy
    /// waits for the witnesses, so they can't also wait for the copy.
    #[must_use]
    pub fn is_synchronous(&self) -> bool {
        self.synchronous() == Some(true) && self.http.checkpoint_policy.is_none()
    }

    /// Returns the way in which the log is replicated while it is solo, if it has a copy.
    pub fn replication(&self) -> Option<ReplicationMode> {
        self.publish.as_ref()?;
        if self.is_synchronous() {
            return Some(ReplicationMode::Synchronous);
        }
        if self.synchronous() == Some(true) {
            tracing::warn!(
                "publish.synchronous has no effect with http.checkpoint_policy: the copy stays asynchronous"
            );
        }
        Some(ReplicationMode::Asynchronous)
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
        let text = read_bounded(path).map_err(|error| ConfigError::Read { path: path.clone(), error })?;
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

    /// Returns true if the node must not publish its paths, which often have a user's name.
    pub fn hides_location(&self) -> bool {
        self.outgoing.proxy.is_some() || check_private("public.example").is_err()
    }

    /// Returns the changed address to announce to the other members, if there is one.
    pub fn announced(&self) -> Result<Option<PeerAddress>, ConfigError> {
        let peer = self.links()?.announce.clone();
        peer.as_ref().map_or(Ok(()), |peer| check_peer(peer.as_str())).map_err(ConfigError::Announced)?;
        Ok(peer)
    }

    /// Refuses to listen for links and for HTTP on one port.
    pub fn check_ports(&self) -> Result<(), ConfigError> {
        let (http, peer) = (self.http.listen, self.links()?.listen);
        if share_port(http, peer) { Err(ConfigError::SamePort(http, peer)) } else { Ok(()) }
    }

    /// Returns the loopback address for the owner's requests, if there is one.
    pub fn owner_listen(&self) -> Result<Option<SocketAddr>, ConfigError> {
        let Some(owner) = self.owner.listen else { return Ok(None) };
        if !owner.ip().is_loopback() {
            return Err(ConfigError::OwnerListen(owner));
        }
        let links = self.peer.iter().map(|peer| ("peer.listen", peer.listen));
        match [("http.listen", self.http.listen)]
            .into_iter()
            .chain(links)
            .find(|(_, other)| share_port(owner, *other))
        {
            Some((key, _)) => Err(ConfigError::OwnerPort(owner, key)),
            None => Ok(Some(owner)),
        }
    }

    /// Logs the settings with which the node runs, but that are probably mistakes.
    pub fn warn_of_mistakes(&self) {
        let warn = |doubt: &str| tracing::warn!(doubt, "a setting is probably a mistake");
        if self.http.max_connections == 0 {
            warn("http.max_connections is 0: the node answers only requests for its state");
        }
        if self.follow.is_some() && self.owner.listen.is_some() && !self.data.join("owner").exists() {
            warn("owner.listen has no effect: a follower has no messages or gates unless it is a guest");
        }
        let log = self.follow.clone().or_else(|| Some(self.own_log().ok()??.to_string()));
        if let (Some(log), Ok(Some(policy))) = (log, self.checkpoint_policy())
            && policy.native_origins().all(|origin| origin.as_str() != log)
        {
            warn(&format!(
                "http.checkpoint_policy has no key of the log {log}: no checkpoint can satisfy it"
            ));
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
        let is_same = |founder: &&Member| founder.link == member.link;
        match genesis.members().iter().find(is_same) {
            Some(founder) if *founder == member => {}
            // A member that joined later has the council's history next to the genesis. It may have a founder's name.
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
        // An address under this node's own name can only be that of the member that it replaces.
        let may_be_successor = self.council.exists();
        if let Some(name) =
            addresses.keys().find(|name| (**name == self.name.as_str() && !may_be_successor) || !named(name))
        {
            return Err(ConfigError::UnknownPeer(name.clone()));
        }
        // Founders and earlier members connect to a member that joined later, so it needs no addresses.
        if may_be_successor || history.genesis().members().iter().all(|founder| founder.name != self.name) {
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

/// Returns true if a process can't listen on both addresses. Port 0 never conflicts, since the system chooses a
/// free one.
#[must_use]
pub fn share_port(one: SocketAddr, other: SocketAddr) -> bool {
    let share_ip = one.ip() == other.ip() || one.ip().is_unspecified() || other.ip().is_unspecified();
    one.port() == other.port() && one.port() != 0 && share_ip
}

/// Maximum size of a configuration, a genesis, a council's history or a policy, in bytes.
const MAX_FILE_BYTES: usize = 16 << 20;

/// Reads a small file of a node, and refuses one of more than 16 MiB.
pub fn read_bounded(path: &Path) -> std::io::Result<Vec<u8>> {
    use std::io::{Error, ErrorKind, Read};

    let mut bytes = Vec::new();
    std::fs::File::open(path)?.take(MAX_FILE_BYTES as u64 + 1).read_to_end(&mut bytes)?;
    if bytes.len() > MAX_FILE_BYTES {
        return Err(Error::new(ErrorKind::FileTooLarge, format!("it has more than {MAX_FILE_BYTES} bytes")));
    }
    Ok(bytes)
}

fn read(path: &Path) -> Result<String, ConfigError> {
    let read = read_bounded(path).and_then(|bytes| {
        // Undo changes that editors make. Configurations and genesis files are not signed byte by byte.
        decode_text(&restore_text(&bytes))
            .map(String::from)
            .map_err(|error| std::io::Error::new(std::io::ErrorKind::InvalidData, error))
    });
    read.map_err(|error| ConfigError::Read { path: path.into(), error })
}

/// Returns the number of lines that [`read`] drops before the text.
fn leading_blank_lines(path: &Path) -> usize {
    let bytes = read_bounded(path).unwrap_or_default();
    decode_text(&bytes).map_or(0, |text| text.lines().take_while(|line| line.trim_ascii().is_empty()).count())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_message_for_a_misspelt_setting_lists_all_the_right_ones() {
        let dir = tempfile::tempdir().unwrap();
        for (section, settings) in [
            ("", "name follow needs_data needs_backup needs_safeguards http log"),
            ("[http]", "listen checkpoint_policy witness_interval"),
            ("[peer]", "listen announce timeout"),
            ("[publish]", "to keys synchronous"),
            ("[outgoing]", "roots proxy private_only"),
            ("[mail]", "effort file_mib guest without_log"),
        ] {
            std::fs::write(dir.path().join("node.toml"), format!("\n{section}\nmisspelt = 1")).unwrap();
            let message = Config::read(dir.path()).unwrap_err().to_string();
            assert!(message.contains("line 3: unknown field `misspelt`"), "{message}");
            for setting in settings.split(' ') {
                assert!(message.contains(&format!("`{setting}`")), "{setting}: {message}");
            }
        }
    }
}

//! The flags and variables of `jurat run` that take precedence over `node.toml`.

use std::{net::SocketAddr, path::PathBuf};

use clap::{Args, FromArgMatches as _};
use jurat_client::url::check_peer;
use jurat_config::{Config, LogFormat, layout};
use jurat_council::PeerAddress;

use crate::Failure;

/// Changes to a node's settings.
#[derive(Debug, Args)]
pub(crate) struct Overrides {
    /// HTTP listen address
    #[arg(long, env = "JURAT_HTTP_LISTEN", value_name = "ADDRESS")]
    http_listen: Option<SocketAddr>,
    /// Maximum number of HTTP connections
    #[arg(long, env = "JURAT_HTTP_MAX_CONNECTIONS", value_name = "N")]
    http_max_connections: Option<usize>,
    /// Seconds that a submission waits for its receipt
    #[arg(long, env = "JURAT_HTTP_RECEIPT_TIMEOUT", value_name = "SECONDS")]
    http_receipt_timeout: Option<u64>,
    /// Seconds that a submission waits while the council has no quorum
    #[arg(long, env = "JURAT_HTTP_NO_QUORUM_TIMEOUT", value_name = "SECONDS")]
    http_no_quorum_timeout: Option<u64>,
    /// The first entry to serve; tiles that end before it are hidden
    #[arg(long, env = "JURAT_HTTP_MINIMUM_INDEX", value_name = "INDEX")]
    http_minimum_index: Option<u64>,
    /// A policy that the served checkpoint must satisfy: witnesses that it lists with a URL are asked to
    /// cosign
    #[arg(long, env = "JURAT_HTTP_CHECKPOINT_POLICY", value_name = "FILE")]
    http_checkpoint_policy: Option<PathBuf>,
    /// Listen address for peer links
    #[arg(long, env = "JURAT_PEER_LISTEN", value_name = "ADDRESS")]
    peer_listen: Option<SocketAddr>,
    /// A member's peer address; repeatable
    #[arg(long, env = "JURAT_PEER_ADDRESSES", value_delimiter = ',', value_name = "NAME=HOST:PORT")]
    peer_address: Vec<String>,
    /// Announce this new peer address to the other members
    #[arg(long, env = "JURAT_PEER_ANNOUNCE", value_name = "HOST:PORT", value_parser = peer_address)]
    peer_announce: Option<PeerAddress>,
    /// The network's genesis
    #[arg(long, env = "JURAT_GENESIS", value_name = "FILE")]
    genesis: Option<PathBuf>,
    /// The node's key file
    #[arg(short = 'k', long, env = "JURAT_KEY", value_name = "FILE")]
    key: Option<PathBuf>,
    /// The data directory
    #[arg(long, env = "JURAT_DATA", value_name = "DIR")]
    data: Option<PathBuf>,
    /// The directory for checkpoints cosigned as a witness
    #[arg(long, env = "JURAT_WITNESS", value_name = "DIR")]
    witness: Option<PathBuf>,
    /// The directory for mirrored logs
    #[arg(long, env = "JURAT_MIRRORS", value_name = "DIR")]
    mirrors: Option<PathBuf>,
    /// Polling interval for mirror sources
    #[arg(long, env = "JURAT_MIRROR_INTERVAL", value_name = "SECONDS")]
    mirror_interval: Option<u64>,
    /// Request timeout for mirror sources
    #[arg(long, env = "JURAT_MIRROR_TIMEOUT", value_name = "SECONDS")]
    mirror_timeout: Option<u64>,
    /// Additional root certificates (PEM) for HTTPS
    #[arg(long, env = "JURAT_OUTGOING_ROOTS", value_name = "FILE")]
    outgoing_roots: Option<PathBuf>,
    /// Maximum number of bulletins per topic
    #[arg(long, env = "JURAT_BULLETINS_PER_TOPIC", value_name = "N")]
    bulletins_per_topic: Option<usize>,
    /// Maximum number of bulletins
    #[arg(long, env = "JURAT_BULLETINS_TOTAL", value_name = "N")]
    bulletins_total: Option<usize>,
    /// Maximum size of all bulletins, in MiB
    #[arg(long, env = "JURAT_BULLETINS_TOTAL_MIB", value_name = "MIB")]
    bulletins_total_mib: Option<usize>,
    /// Maximum number of unread messages sent with 'jurat dm write'; 0 accepts none
    #[arg(long, env = "JURAT_MAIL_FROM_ANYBODY", value_name = "N")]
    mail_from_anybody: Option<usize>,
    /// Base proof-of-work difficulty for 'jurat dm write', in the network's unit [default: several CPU seconds;
    /// 'jurat init' sets an eighth of that]
    #[arg(long, env = "JURAT_MAIL_EFFORT", value_name = "EFFORT")]
    mail_effort: Option<u32>,
    /// Maximum size of a file in a message, post or answer, in MiB
    #[arg(long, env = "JURAT_MAIL_FILE_MIB", value_name = "MIB")]
    mail_file_mib: Option<std::num::NonZeroU32>,
    /// Days to keep read messages; 0 erases them at once
    #[arg(long, env = "JURAT_MAIL_KEEP_READ_DAYS", value_name = "DAYS")]
    mail_keep_read_days: Option<u32>,
    /// Send read receipts to members and guests
    #[arg(long, env = "JURAT_MAIL_READ_RECEIPTS", value_name = "BOOL")]
    mail_read_receipts: Option<bool>,
    /// Loopback listen address for the owner API, which requires a token
    #[arg(long, env = "JURAT_OWNER_LISTEN", value_name = "ADDRESS")]
    owner_listen: Option<SocketAddr>,
    /// A SOCKS5 proxy for all outgoing connections; the node won't start while it is down
    #[arg(long, visible_alias = "proxy", env = "JURAT_OUTGOING_PROXY", hide_env_values = true, value_name = "ADDRESS", value_parser = crate::shared::network::NodeProxy)]
    outgoing_proxy: Option<SocketAddr>,
    /// Refuse all addresses but onion, Reticulum and loopback ones
    #[arg(long, env = "JURAT_OUTGOING_PRIVATE_ONLY")]
    pub(crate) outgoing_private_only: bool,
    /// Check attestations with Jurat's own curve arithmetic, which is faster than curve25519-dalek [default: true]
    #[arg(long, env = "JURAT_VECTOR_ARITHMETIC", value_name = "BOOL")]
    pub(crate) vector_arithmetic: Option<bool>,
    /// Log level: error, warn, info, debug, trace, or a filter
    #[arg(long, env = "JURAT_LOG_LEVEL", value_name = "LEVEL")]
    log_level: Option<String>,
    /// Log format
    #[arg(long, env = "JURAT_LOG_FORMAT", value_name = "FORMAT")]
    log_format: Option<LogFormat>,
}

fn peer_address(text: &str) -> Result<PeerAddress, String> {
    check_peer(text)?;
    PeerAddress::new(text).map_err(|error| error.to_string())
}

impl Overrides {
    /// Reads the variables with which `jurat run` would start in this environment.
    pub(super) fn of_environment() -> Result<Self, Failure> {
        let command = crate::without_empty_variables(Self::augment_args(clap::Command::new("run")));
        command.try_get_matches_from(["run"]).and_then(|matches| Self::from_arg_matches(&matches)).map_err(
            |error| {
                let reason = error.to_string();
                Failure::Rejected(format!(
                    "a variable keeps the node from starting: {}",
                    reason.lines().next().unwrap_or_default().trim_start_matches("error: ")
                ))
            },
        )
    }

    pub(super) fn apply(&self, config: &mut Config) -> Result<(), Failure> {
        set(&mut config.http.listen, self.http_listen.as_ref());
        set(&mut config.http.max_connections, self.http_max_connections.as_ref());
        set(&mut config.http.receipt_timeout, self.http_receipt_timeout.as_ref());
        set(&mut config.http.no_quorum_timeout, self.http_no_quorum_timeout.as_ref());
        set(&mut config.http.minimum_index, self.http_minimum_index.as_ref());
        if self.http_checkpoint_policy.is_some() {
            config.http.checkpoint_policy.clone_from(&self.http_checkpoint_policy);
        }
        if let Some(peer) = &mut config.peer {
            set(&mut peer.listen, self.peer_listen.as_ref());
            peer.announce = self.peer_announce.clone().or(peer.announce.take());
        } else if self.peer_listen.is_some() || self.peer_announce.is_some() || !self.peer_address.is_empty()
        {
            return Err(Failure::Usage("this node follows a log, and has no links to members".into()));
        }
        set(&mut config.genesis, self.genesis.as_ref());
        set(&mut config.key, self.key.as_ref());
        set(&mut config.data, self.data.as_ref());
        set(&mut config.witness, self.witness.as_ref());
        set(&mut config.mirrors, self.mirrors.as_ref());
        set(&mut config.mirror.interval, self.mirror_interval.as_ref());
        set(&mut config.mirror.timeout, self.mirror_timeout.as_ref());
        if self.outgoing_proxy.is_some() {
            config.outgoing.proxy = self.outgoing_proxy;
        }
        if self.outgoing_roots.is_some() {
            config.outgoing.roots.clone_from(&self.outgoing_roots);
        }
        set(&mut config.bulletins.per_topic, self.bulletins_per_topic.as_ref());
        set(&mut config.bulletins.total, self.bulletins_total.as_ref());
        set(&mut config.bulletins.total_mib, self.bulletins_total_mib.as_ref());
        set(&mut config.mail.from_anybody, self.mail_from_anybody.as_ref());
        config.mail.effort = self.mail_effort.or(config.mail.effort);
        set(&mut config.mail.file_mib, self.mail_file_mib.as_ref());
        set(&mut config.mail.keep_read_days, self.mail_keep_read_days.as_ref());
        set(&mut config.mail.read_receipts, self.mail_read_receipts.as_ref());
        config.owner.listen = self.owner_listen.or(config.owner.listen);
        set(&mut config.log.level, self.log_level.as_ref());
        set(&mut config.log.format, self.log_format.as_ref());
        for pair in &self.peer_address {
            let Some((name, address)) = pair.split_once('=') else {
                return Err(Failure::Usage(format!("--peer-address takes NAME=HOST:PORT, not {pair:?}")));
            };
            check_peer(address).map_err(|error| Failure::Usage(format!("--peer-address {name}: {error}")))?;
            let peer = config.peer.iter_mut();
            peer.for_each(|peer| drop(peer.addresses.insert(name.into(), address.into())));
        }
        Ok(())
    }
}

fn set<T: Clone>(field: &mut T, value: Option<&T>) {
    if let Some(value) = value {
        field.clone_from(value);
    }
}

/// Returns the variables of this environment, but for the places of files, as lines for a shell or for systemd.
pub(crate) fn variables() -> String {
    let is_place = |argument: &clap::Arg| {
        layout::named_files().any(|(setting, _)| *argument.get_id() == setting.key().replace('.', "_"))
    };
    let line = |argument: &clap::Arg| {
        let name = argument.get_env()?.to_str()?;
        let value = std::env::var(name).ok().filter(|value| !value.is_empty())?;
        Some(format!("{name}='{}'\n", value.replace('\'', r"'\''")))
    };
    let run = Overrides::augment_args(clap::Command::new("run"));
    run.get_arguments().filter(|argument| !is_place(argument)).filter_map(line).collect()
}

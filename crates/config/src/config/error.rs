//! Errors of a configuration, with advice for the operator.

use std::{io, net::SocketAddr, path::PathBuf};

use jurat_client::{key_file::KeyFileIoError, outgoing::TlsError};
use jurat_council::MemberName;
use jurat_crypto::KeyFileError;
use jurat_log::PolicyTextError;

/// An error reading or checking a configuration.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    /// A file can't be read.
    #[error("can't read {path}: {error}; is this a node's directory, as from 'jurat init', 'jurat council prepare' or 'jurat council new'?", path = path.display())]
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
    #[error("{path} holds a single key, not a node's seed: put back the node's own key file", path = path.display())]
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
    #[error("http.listen and peer.listen, {0} and {1}, are one port: use two different ports")]
    SamePort(SocketAddr, SocketAddr),
    /// The owner's interface would be reachable from other machines.
    #[error(
        "owner.listen: {0} can be reached from other machines; take a loopback address such as 127.0.0.1:8190"
    )]
    OwnerListen(SocketAddr),
    /// A member's address is missing.
    #[error("[peer.addresses] has no address for member {0}")]
    NoAddress(MemberName),
    /// The owner's interface has the port of another setting.
    #[error("owner.listen, {0}, and {1} are one port: use two different ports")]
    OwnerPort(SocketAddr, &'static str),
    /// Other servers or the published copy can't be reached with these settings.
    #[error("{0}")]
    Outgoing(String),
}

impl From<TlsError> for ConfigError {
    fn from(error: TlsError) -> Self {
        Self::Outgoing(error.to_string())
    }
}

impl From<KeyFileError> for ConfigError {
    fn from(error: KeyFileError) -> Self {
        Self::KeyFile(KeyFileIoError::from(error))
    }
}

//! An entry of the peer store: the origin, use and health of a peer.

use alloc::{borrow::ToOwned, string::String};

use jurat_log::UnixMillis;
use serde::{Deserialize, Serialize};

use crate::Address;

/// Number of consecutive failures from which a peer counts as unhealthy.
pub const UNHEALTHY_FAILURES: u32 = 3;

/// Maximum length of the error in a peer's entry, in bytes.
pub const MAX_PEER_ERROR_BYTES: usize = 200;

/// The use of a peer. One address can be in several buckets, each with its own health.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Bucket {
    /// The node asks it for other peers when it starts.
    Bootstrap,
    /// The node fetches records from it.
    Sync,
    /// The node pushes records to it.
    Push,
}

/// The origin of an entry.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Source {
    /// A signed bootstrap manifest.
    Bundle,
    /// The operator.
    Operator,
    /// A bootstrap peer that is used for syncing as well.
    BootstrapPromoted,
    /// Another peer: the only source that strangers can fill.
    Runtime,
}

/// The role of a peer in the network.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Role {
    /// Keeps a log of its own or is in a council.
    Participant,
    /// Passes on what others write.
    Relay,
    /// Serves newcomers.
    Seed,
}

/// The key of an entry of the peer store: one address in one bucket.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct PeerKey {
    /// The use of the peer.
    pub bucket: Bucket,
    /// The address of the peer.
    pub address: Address,
}

/// An entry of the peer store. Times are from the node's own clock.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Peer {
    /// The origin of the entry.
    pub source: Source,
    /// The role of the peer.
    pub role: Role,
    /// False if the peer is turned off.
    pub enabled: bool,
    /// Time at which the entry was added.
    pub added: UnixMillis,
    /// Time of the last change to the entry.
    pub updated: UnixMillis,
    /// Time of the peer's last answer, good or bad.
    pub last_seen: Option<UnixMillis>,
    /// Time of the last successful sync.
    pub last_sync_ok: Option<UnixMillis>,
    /// Time of the last successful push.
    pub last_push_ok: Option<UnixMillis>,
    /// The last error, at most [`MAX_PEER_ERROR_BYTES`].
    pub last_error: Option<String>,
    /// Failures since the last success.
    pub failures: u32,
    /// Earliest time of the next call.
    pub cooldown_until: Option<UnixMillis>,
}

impl Peer {
    /// Creates the entry of a peer of which nothing is known yet.
    #[must_use]
    pub const fn new(source: Source, role: Role, now: UnixMillis) -> Self {
        Self {
            source,
            role,
            enabled: true,
            added: now,
            updated: now,
            last_seen: None,
            last_sync_ok: None,
            last_push_ok: None,
            last_error: None,
            failures: 0,
            cooldown_until: None,
        }
    }

    /// Returns true if the peer has failed fewer than [`UNHEALTHY_FAILURES`] times in a row.
    #[must_use]
    pub const fn is_healthy(&self) -> bool {
        self.failures < UNHEALTHY_FAILURES
    }

    /// Returns true if the peer may not be called at `now`.
    #[must_use]
    pub(crate) fn is_cooling_down(&self, now: UnixMillis) -> bool {
        self.cooldown_until.is_some_and(|until| now < until)
    }

    /// Records a success.
    pub(crate) fn succeeded(&mut self, done: Success, now: UnixMillis) {
        match done {
            Success::Sync => self.last_sync_ok = Some(now),
            Success::Push => self.last_push_ok = Some(now),
        }
        self.last_seen = Some(now);
        self.last_error = None;
        self.failures = 0;
        self.cooldown_until = None;
        self.updated = now;
    }

    /// Records a failure.
    pub(crate) fn failed(&mut self, failure: Failure<'_>, now: UnixMillis) {
        if failure.answered {
            self.last_seen = Some(now);
        }
        let end = failure.error.floor_char_boundary(MAX_PEER_ERROR_BYTES);
        self.last_error = Some(failure.error[..end].to_owned());
        self.failures = self.failures.saturating_add(1);
        self.cooldown_until = Some(failure.cooldown_until);
        self.updated = now;
    }
}

/// A successful operation with a peer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Success {
    /// Records were fetched and verified, or there were none to fetch.
    Sync,
    /// The peer accepted the pushed records.
    Push,
}

/// A failed operation with a peer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Failure<'a> {
    /// A description for the operator; the first [`MAX_PEER_ERROR_BYTES`] are kept.
    pub error: &'a str,
    /// True if the peer answered at all.
    pub answered: bool,
    /// Earliest time of the next call.
    pub cooldown_until: UnixMillis,
}

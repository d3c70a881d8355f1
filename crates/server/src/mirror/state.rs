//! The states of mirrored logs, as shown by the node.

use jurat_api::status_json::SourceShown;
use jurat_client::{time::rfc3339, without_passwords};
use jurat_crypto::Digest;
use jurat_gossip::{FollowCounts, Follower};
use jurat_store::MirroredLog;
use serde::Serialize;

/// The answer to `GET /logs`.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct MirrorsShown {
    /// The logs, by origin.
    pub logs: Vec<LogShown>,
}

/// A mirrored log.
#[derive(Debug, Clone, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct LogShown {
    /// The log's origin.
    pub origin: String,
    /// Path at which this node serves the copy.
    pub path: String,
    /// Entries that the last verified checkpoint covers; null before the first.
    pub log_size: Option<u64>,
    /// Root of the last verified checkpoint, as 64 hex digits.
    pub root: Option<String>,
    /// The last known epoch of the log's council; null if the log was added with a policy.
    pub epoch: Option<u64>,
    /// Number of stored proofs of forks.
    pub forks: usize,
    /// The error that keeps the copy from being written, if there is one.
    pub error: Option<String>,
    /// The log's sources.
    pub sources: Vec<SourceShown>,
    /// Number of its peer files that could not be read.
    #[serde(skip)]
    pub damaged_peers: usize,
    /// Counters of the log's mirroring.
    #[serde(skip)]
    pub counts: FollowCounts,
    /// Last time at which any source was in step with the copy, in milliseconds.
    #[serde(skip)]
    pub last_success: Option<u64>,
}

impl LogShown {
    /// Creates the state of a log of which nothing is known yet.
    pub fn new(log: &MirroredLog) -> Self {
        let origin = log.origin().to_string();
        Self {
            path: format!("/logs/{}", Digest::of(origin.as_bytes())),
            origin,
            log_size: None,
            root: None,
            epoch: None,
            forks: 0,
            error: None,
            sources: Vec::new(),
            damaged_peers: 0,
            counts: FollowCounts::default(),
            last_success: None,
        }
    }

    /// Updates the state from the log's follower.
    pub fn take(&mut self, log: &MirroredLog, follower: &Follower) {
        self.log_size = follower.head().map(|head| head.size().value());
        self.root = follower.head().map(|head| head.root().to_string());
        self.counts = *follower.counts();
        self.last_success =
            follower.sources().filter_map(|source| source.last_success).map(|time| time.0).max();
        let shown = log.sources().iter().zip(follower.sources()).map(|(source, state)| SourceShown {
            source: without_passwords(source),
            log_size: state.size.map(jurat_log::TreeSize::value),
            as_of: state.as_of.map(|time| rfc3339(time.0)),
            last_success: state.last_success.map(|time| rfc3339(time.0)),
            last_error: state.last_error.clone(),
            failures: state.failures,
            forked: state.forked,
        });
        self.sources = shown.collect();
    }
}

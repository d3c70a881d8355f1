//! The registry as a replay of the whole log gives it.

use jurat_api::registry_json::KeyShown;
use jurat_crypto::Digest;
use jurat_log::{BatchStamp, Checkpoint, Redaction};
use jurat_trust::{KeyBytes, Registry, standing::Term};
use serde::Serialize;

use super::standings::Standings;

/// A registry that was rebuilt from a log.
#[non_exhaustive]
pub struct Replayed {
    /// The registry after the checkpoint's batch.
    pub registry: Registry,
    /// The checkpoint up to which the log was read.
    pub checkpoint: Checkpoint,
    /// The checkpoint's statement about its batch and registry.
    pub stamp: BatchStamp,
    /// Number of operations that took effect.
    pub operations: u64,
    /// The first 100 entries that were refused when it was their turn.
    pub refusals: Vec<ReplayRefusal>,
    /// Number of all refused entries.
    pub refused: u64,
    /// The first entry that the source withholds.
    pub withheld: Option<Redaction>,
    pub(crate) standings: Standings,
}

/// An entry that was refused when it was its turn.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct ReplayRefusal {
    /// The index of the entry in the log.
    pub index: u64,
    /// The reason for refusing it.
    pub reason: String,
}

impl Replayed {
    /// Returns the standing of a key.
    pub fn key(&self, key: &KeyBytes) -> KeyShown {
        KeyShown::of(&self.registry, key)
    }

    /// Returns the places in the log at which a key's standing changed. The end of its federation retires it.
    pub fn term(&self, key: &KeyBytes) -> Term {
        self.standings.term(key)
    }

    /// Returns the index of the first record of standing.
    pub(crate) const fn start_index(&self) -> Option<u64> {
        self.standings.start
    }

    /// The digest of the rebuilt registry.
    pub fn digest(&self) -> Digest {
        self.registry.digest()
    }
}

//! Asking a node about many files side by side. Each thread has its own lookup, and all share one checkpoint.

use std::sync::Arc;

use jurat_crypto::Digest;
use jurat_log::{Note, UnixMillis};
use jurat_os::threads::in_parallel;

use super::{Bundles, Cache, EntrySource, Lookup, Node, Redactions};
use crate::{
    Failure,
    rules::{
        answers::{Need, limits::OPEN_REQUESTS},
        verdict::copies::CopyCache,
    },
    source::{
        SharedSource,
        tiles::{OpenedLog, Tiles},
    },
};

/// A node and its checked checkpoint, from which any thread can open a lookup.
#[derive(Clone)]
pub(crate) struct Snapshot {
    tiles: Tiles,
    note: Note,
    node: Node,
    as_of: Option<UnixMillis>,
    superseded: Option<&'static str>,
    target: u64,
    setback: Option<Failure>,
    proves_keys: bool,
    bundles: Arc<Bundles>,
    cache: Option<Arc<Cache>>,
    redactions: Option<Arc<Redactions>>,
    copies: Arc<CopyCache>,
    has_prefetch_failed: bool,
    spares: Vec<SharedSource>,
}

impl Snapshot {
    pub(crate) fn open(&self) -> Result<Lookup, Failure> {
        let log = OpenedLog::new(self.tiles.clone(), &self.note, self.note.clone())?;
        let mut lookup = Lookup::new(log, self.node.clone(), self.as_of).with_target(self.target);
        if self.proves_keys {
            lookup.prove_keys();
        }
        Ok(Lookup {
            claims: EntrySource::Node,
            superseded: self.superseded,
            setback: self.setback.clone(),
            bundles: self.bundles.clone(),
            cache: self.cache.clone(),
            redactions: self.redactions.clone(),
            copies: self.copies.clone(),
            has_prefetch_failed: self.has_prefetch_failed.into(),
            ..lookup.with_spares(self.spares.clone())
        })
    }
}

impl Lookup {
    /// Captures the lookup of a node for other threads.
    pub(crate) fn snapshot(&self) -> Snapshot {
        Snapshot {
            tiles: self.log.source.clone(),
            note: self.log.note.clone(),
            node: self.node.clone(),
            as_of: self.as_of,
            superseded: self.superseded,
            target: self.target,
            setback: self.setback.clone(),
            proves_keys: self.keys.records.is_some(),
            bundles: self.bundles.clone(),
            cache: self.cache.clone(),
            redactions: self.redactions.clone(),
            copies: self.copies.clone(),
            has_prefetch_failed: self.has_prefetch_failed.get(),
            spares: self.dates.spares.clone(),
        }
    }

    /// Fetches the answers about some subjects, so that later questions needn't wait. If the node doesn't send them
    /// together, `rehearse` asks about each, side by side.
    pub(crate) fn prefetch_with(
        &self,
        subjects: &[Digest],
        rehearse: impl Fn(&Self, &Digest) -> Option<()> + Sync,
    ) {
        let offers_evidence = || self.cache.as_deref().is_some_and(Cache::offers_evidence);
        if offers_evidence() {
            self.prefetch(subjects.iter().copied().map(Need::Dated));
        }
        if subjects.len() < 2 || offers_evidence() {
            return;
        }
        let snapshot = self.snapshot();
        in_parallel(OPEN_REQUESTS, subjects.to_vec(), |subjects| {
            let Ok(lookup) = snapshot.open() else { return Vec::new() };
            subjects.iter().map_while(|subject| rehearse(&lookup, subject)).collect()
        });
    }
}

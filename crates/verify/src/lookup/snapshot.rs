//! Asking a node about many files side by side. Each thread has its own lookup, and all share one checkpoint.

use std::collections::BTreeSet;

use jurat_crypto::Digest;
use jurat_log::{Note, UnixMillis};

use super::{Claims, Lookup, Node};
use crate::{
    Failure,
    threads::{OPEN_REQUESTS, in_parallel},
    tiles::{OpenedLog, Tiles},
};

/// A node and its checked checkpoint, from which any thread can open a lookup.
pub(crate) struct Snapshot {
    tiles: Tiles,
    note: Note,
    node: Node,
    as_of: Option<UnixMillis>,
    target: u64,
}

impl Snapshot {
    pub(crate) fn open(&self) -> Result<Lookup, Failure> {
        let log = OpenedLog::new(self.tiles.clone(), &self.note, self.note.clone())?;
        let mut lookup = Lookup::new(log, self.node.clone(), self.as_of).with_target(self.target);
        lookup.prove_keys();
        Ok(Lookup { claims: Claims::Node, ..lookup })
    }
}

impl Lookup {
    /// Returns `None` unless a node answers. The lookup must have been opened with an anchor.
    pub(crate) fn snapshot(&self) -> Option<Snapshot> {
        matches!(self.claims, Claims::Node).then(|| Snapshot {
            tiles: self.log.source.clone(),
            note: self.log.note.clone(),
            node: self.node.clone(),
            as_of: self.as_of,
            target: self.target,
        })
    }

    /// Fetches the lists about a few hundred subjects side by side, so that later questions about them needn't wait.
    pub(super) fn prefetch(&self, subjects: &[Digest], at_hand: &BTreeSet<u64>) {
        if subjects.len() < 2 || !matches!(self.claims, Claims::Node) {
            return;
        }
        let node = &self.node;
        let checkpoint = &self.log.checkpoint;
        in_parallel(OPEN_REQUESTS, subjects.to_vec(), |subjects| {
            let is_settled =
                |subject| node.only_entry(subject, checkpoint).is_some_and(|index| at_hand.contains(&index));
            let open = subjects.iter().filter(|subject| !is_settled(subject));
            // The question itself reports a failure.
            open.map_while(|subject| node.entries_about(subject, None, checkpoint).ok()).collect()
        });
    }

    /// Fetches side by side all answers that `rehearse` needs about each subject, so that later questions needn't wait.
    pub fn prefetch_with(&self, subjects: &[Digest], rehearse: impl Fn(&Self, &Digest) -> Option<()> + Sync) {
        let Some(snapshot) = self.snapshot().filter(|_| subjects.len() > 1) else { return };
        in_parallel(OPEN_REQUESTS, subjects.to_vec(), |subjects| {
            let Ok(lookup) = snapshot.open() else { return Vec::new() };
            subjects.iter().map_while(|subject| rehearse(&lookup, subject)).collect()
        });
    }
}

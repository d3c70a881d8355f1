//! The real restore, with the simulation's copy as its source.

use std::{path::Path, sync::Arc};

use jurat_crypto::Digest;
use jurat_log::{Checkpoint, LeafIndex, Note, redaction::item_hash};
use jurat_store::{DataDir, LogReader, LogStore, StdFs};

use super::{
    World,
    node::{Node, config_in},
    reader::Tiles,
    store,
};
use crate::{
    publisher::CHECKPOINT,
    restore::{Files, Published, ReadFailure, Remains, Restoration, RestoreError, RestoreLoss, SoloNode},
    salvage::Salvage,
};
use jurat_config::{Config, Withheld};

/// The copy at one moment.
struct Snapshot {
    files: store::Files,
    is_bucket: bool,
}

impl Files for Snapshot {
    fn get(&self, path: &str, _: usize) -> Result<Option<Vec<u8>>, ReadFailure> {
        Ok(Tiles { files: &self.files, is_bucket: self.is_bucket }.get(path))
    }
}

/// The log that a restore has written.
pub(super) struct Restored {
    pub(super) checkpoint: Checkpoint,
    /// The leaf hash and the time of each entry.
    pub(super) receipts: Vec<(Digest, u64)>,
    pub(super) withheld: Withheld,
}

impl World {
    /// Plans the restore of a node that has lost its data, or still has its `own` log.
    fn plan(
        &self,
        files: store::Files,
        config: &Config,
        own: Option<&LogReader>,
    ) -> Result<(Remains, Restoration), RestoreError> {
        let files = Snapshot { files, is_bucket: self.cloud.state().disk.is_none() };
        let copy = Published::new("the cloud".into(), Ok(Box::new(files)));
        let history = &self.blank.identity.history;
        let node = SoloNode { config, history, is_synchronous: true, backup: None, published: Some(&copy) };

        // The operator has the receipt of each withheld entry.
        let mut remains = Remains::default();
        for batches in self.branches.values() {
            let entries = (0..).zip(batches.iter().flat_map(|batch| &batch.entries));
            let withheld = entries.filter(|(index, _)| self.ordered.contains(index));
            withheld
                .for_each(|(index, entry)| remains.add_entry(LeafIndex::new(index).unwrap(), entry.clone()));
        }
        let restoration = Restoration::survey(&node, &|| Ok(own.cloned()), &mut remains, &|_| ())?;
        Ok((remains, restoration))
    }

    /// Restores the log from the files of a copy into an empty directory, which must lose nothing. Only if the copy itself
    /// leaves its end open, the operator has to delete a damaged checkpoint, and to accept the loss of undecided entries.
    pub(super) fn restore(&self, mut files: store::Files) -> Restored {
        let dir = tempfile::tempdir().unwrap();
        let config = config_in(dir.path());
        let is_uncertain = self.has_uncertain_end();
        if is_uncertain {
            files.remove(CHECKPOINT);
        }
        let (mut remains, restoration) = self.plan(files, &config, None).unwrap();
        assert!(is_lossless(&restoration, is_uncertain), "a restore has losses: {:?}", restoration.losses);

        let identity = &self.blank.identity;
        let network = identity.history.genesis().network();
        let salvage = Salvage::begin(&config, network, &identity.member.link).unwrap();
        remains.restore(&restoration.plan, &salvage, &identity.history).unwrap();
        salvage.check_reached(&remains.checkpoints).unwrap();
        salvage.finish().unwrap();

        Restored {
            checkpoint: restoration.plan.target().unwrap().clone(),
            receipts: self.receipts_in(&config.data),
            withheld: restoration.withheld,
        }
    }

    /// Returns the leaf hash and the time of each entry in a data directory.
    fn receipts_in(&self, data: &Path) -> Vec<(Digest, u64)> {
        let network = self.blank.identity.history.genesis().network();
        let dir = DataDir::open(Arc::new(StdFs), data, network).unwrap();
        let (store, _) = LogStore::open_existing(&dir).unwrap();
        let log = store.reader();
        let indexes = (0..log.head().size.value()).map(|index| LeafIndex::new(index).unwrap());
        indexes
            .map(|index| (item_hash(&log.entry(index).unwrap()), log.batch_of(index).unwrap().time.0))
            .collect()
    }

    fn has_uncertain_end(&self) -> bool {
        self.read(|log| Ok(log.has_uncertain_end())).unwrap_or(false)
    }

    /// Returns true if `rejoin` has a reason to refuse a node, judged without its code: the copy can't be read, or it
    /// contradicts the node without showing a checkpoint of its own branch. Like `rejoin`, this knows nothing of the receipts.
    fn may_refuse(&self, node: &Node) -> bool {
        let Ok(last) = self.read(|log| log.receipts().map(|_| log.checkpoint.to_text())) else { return true };
        let mut pairs = self.branches[last.as_str()].iter().zip(&node.batches);
        let is_continued = pairs.all(|(copied, own)| copied.checkpoint == own.checkpoint);
        let shown = self.cloud.state().files.get(CHECKPOINT).and_then(|note| Note::parse(note).ok());
        let is_own = |shown: Note| node.batches.iter().any(|own| own.checkpoint.to_text() == *shown.text());
        !is_continued && shown.is_none_or(is_own)
    }

    /// Returns true if `rejoin` would stop on a node's data, or lose something, so that the operator starts a new copy. It
    /// must have a reason for that.
    pub(super) fn needs_new_copy(&self, node: &Node) -> bool {
        let dir = tempfile::tempdir().unwrap();
        let mut files = self.cloud.state().files.clone();
        let is_uncertain = self.has_uncertain_end();
        if is_uncertain {
            files.remove(CHECKPOINT);
        }
        let planned = self.plan(files, &config_in(dir.path()), Some(&node.log()));
        let refusal = match planned {
            Ok((_, restoration)) if is_lossless(&restoration, is_uncertain) => return false,
            Ok((_, restoration)) => format!("{:?}", restoration.losses),
            Err(error) => error.to_string(),
        };
        assert!(self.may_refuse(node), "a restore refuses a copy that it can follow: {refusal}");
        true
    }
}

/// Returns true if a restore lists no loss, apart from the end of a copy that `is_uncertain`.
fn is_lossless(restoration: &Restoration, is_uncertain: bool) -> bool {
    restoration.losses.iter().all(|loss| is_uncertain && matches!(loss, RestoreLoss::UncertainEnd(_)))
}

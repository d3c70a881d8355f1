//! The real restore, with the simulation's copy and backup as its sources.

use std::{path::Path, rc::Rc, sync::Arc};

use jurat_config::{Config, Withheld, layout::BACKUP_LOG};
use jurat_crypto::Digest;
use jurat_log::{Checkpoint, LeafIndex, Note, redaction::item_hash};
use jurat_store::{DataDir, LogReader, LogStore, StdFs};

use super::{
    World,
    backup::NodeBackup,
    node::{Node, config_in},
    reader::CloudTiles,
    store,
};
use crate::{
    examine,
    publisher::CHECKPOINT,
    restore::{
        LogFiles, Operator, Published, ReadFailure, Restoration, RestoreError, RestoreLoss, RestoreRequest,
        RestoreSources, RestoreStop, SoloNode, restore,
    },
};

/// The copy at one moment.
struct Snapshot {
    files: store::Files,
    is_bucket: bool,
}

impl LogFiles for Snapshot {
    fn get(&self, path: &str, _: usize) -> Result<Option<Vec<u8>>, ReadFailure> {
        Ok(CloudTiles { files: &self.files, is_bucket: self.is_bucket }.get(path))
    }
}

/// The log that a restore has written.
pub(super) struct Restored {
    pub(super) checkpoint: Checkpoint,
    /// The leaf hash and the time of each entry.
    pub(super) receipts: Vec<(Digest, u64)>,
    pub(super) withheld: Withheld,
}

/// An operator who accepts no loss, apart from the end of a copy that `is_uncertain`.
struct StrictOperator {
    is_uncertain: bool,
}

impl Operator for StrictOperator {
    type Refusal = Vec<RestoreLoss>;

    fn warn(&self, _: &str) {}

    fn has_partner(&self) -> Result<bool, ReadFailure> {
        unreachable!("the log never grows")
    }

    fn announce_handover(&self) {
        unreachable!("the log never grows")
    }

    fn approve(&self, _: &SoloNode<'_>, restoration: Option<&Restoration>) -> Result<(), Self::Refusal> {
        let restoration = restoration.unwrap();
        if is_lossless(restoration, self.is_uncertain) { Ok(()) } else { Err(restoration.losses.clone()) }
    }
}

impl World {
    fn published(&self, files: store::Files) -> Rc<Published> {
        let files = Snapshot { files, is_bucket: self.cloud.state().disk.is_none() };
        Published::new("the cloud".into(), Ok(Box::new(files)))
    }

    /// Returns the operator's receipts: that of each withheld entry from an index on.
    fn receipts_from(&self, first: u64) -> RestoreSources {
        let mut sources = RestoreSources::default();
        for batches in self.branches.values() {
            let entries = (0..).zip(batches.iter().flat_map(|batch| &batch.entries));
            let withheld = entries.filter(|(index, _)| *index >= first && self.ordered.contains(index));
            withheld
                .for_each(|(index, entry)| sources.add_entry(LeafIndex::new(index).unwrap(), entry.clone()));
        }
        sources
    }

    /// Plans the restore of a node that still has its `own` log, which is in memory.
    fn plan(
        &self,
        files: store::Files,
        config: &Config,
        own: &LogReader,
    ) -> Result<Restoration, RestoreError> {
        let (copy, history) = (self.published(files), &self.blank.identity.history);
        let node = SoloNode { config, history, is_synchronous: true, backup: None, published: Some(&copy) };
        Restoration::survey(&node, &|| Ok(Some(own.clone())), &mut self.receipts_from(0), &|_| ())
    }

    /// Restores the log from the files of a copy and from any backup, which must lose nothing. Only if the copy itself
    /// leaves its end open, the operator has to delete a damaged checkpoint, and to accept the loss of undecided entries.
    ///
    /// The operator has no receipt for an entry in the backup, so a withheld one can come only from there.
    pub(super) fn restore(&self, mut files: store::Files, backup: Option<&NodeBackup>) -> Restored {
        let dir = tempfile::tempdir().unwrap();
        let (dir, config) = (dir.path(), &config_in(dir.path()));
        let is_uncertain = self.has_uncertain_end();
        if is_uncertain {
            files.remove(CHECKPOINT);
        }
        if let Some(backup) = backup {
            backup.copy_to(dir, config);
            self.note(format!("a restore has a backup of size {}", backup.size));
            self.restores_from_backups.update(|count| count + 1);
        }
        let backed_up = backup.map_or(0, |backup| backup.size);

        let identity = &self.blank.identity;
        let request = RestoreRequest {
            dir,
            config,
            written: config,
            files: &identity.files(),
            history: &identity.history,
            is_synchronous: true,
            published: Some(&self.published(files)),
            sources: self.receipts_from(backed_up),
            lost: vec![identity.member.name.clone()],
        };
        let outcome = match restore(request, &StrictOperator { is_uncertain }) {
            Ok(outcome) => outcome,
            Err(RestoreStop::Refused(losses)) => panic!("a restore has losses: {losses:?}"),
            Err(RestoreStop::Failed(error)) => panic!("a restore fails: {error}"),
        };
        let restoration = outcome.restoration.unwrap();
        assert_eq!(restoration.backed_up, backed_up, "a restore has not used its backup");
        assert_eq!(outcome.restored_size, Some(restoration.plan.size()));

        // The node may start, and has forgotten no withholding in its backup.
        config.check_data(dir).unwrap();
        assert!(examine(config, &identity.files()).unwrap().is_some() && !dir.join(BACKUP_LOG).exists());
        let withheld = Withheld::read(&Withheld::path(config)).unwrap();
        let listed = backup.into_iter().flat_map(|backup| backup.withheld.0.keys());
        assert!(listed.chain(restoration.withheld.0.keys()).all(|index| withheld.0.contains_key(index)));

        Restored {
            checkpoint: restoration.plan.target().unwrap().clone(),
            receipts: self.receipts_in(&config.data),
            withheld,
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
        let planned = self.plan(files, &config_in(dir.path()), &node.log());
        let refusal = match planned {
            Ok(restoration) if is_lossless(&restoration, is_uncertain) => return false,
            Ok(restoration) => format!("{:?}", restoration.losses),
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

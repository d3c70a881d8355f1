//! Backups of the simulation's nodes, with the files that a restore reads in those of `jurat backup`.

use std::{fs, path::Path};

use jurat_config::{
    Config, Withheld,
    layout::{BACKUP_LOG, FROM_BACKUP},
};
use jurat_content::StoredBatch;
use jurat_log::{TileCoord, TreeSize};

use super::{CHECKPOINT, World, store::Files};
use crate::batches::BatchFile;

/// A node's log and withheld list at one moment.
pub(super) struct NodeBackup {
    /// Number of entries.
    pub(super) size: u64,
    pub(super) withheld: Withheld,
    tiles: Files,
    batches: String,
}

impl NodeBackup {
    /// Copies the backup into the directory of a node with these settings.
    pub(super) fn copy_to(&self, dir: &Path, config: &Config) {
        let tiles = dir.join(BACKUP_LOG);
        for (name, content) in &self.tiles {
            let path = tiles.join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, content).unwrap();
        }
        fs::write(BatchFile::beside(&tiles).0, &self.batches).unwrap();
        fs::write(Withheld::path(config), self.withheld.to_text()).unwrap();
        fs::write(FROM_BACKUP.path(config), "2023-11-14T22:13:20Z\n").unwrap();
    }
}

impl World {
    /// Replaces the operator's backup by one of a node, unless that has entries without a receipt.
    pub(super) fn back_up(&mut self, node: usize) {
        let node = &self.nodes[node];
        let log = node.log();
        let Some((size, note)) = log.latest_checkpoint().unwrap() else { return };
        if node.released < node.batches.len() {
            return;
        }

        let coords = TileCoord::new_entry_tiles(TreeSize::EMPTY, size);
        let coords = coords.chain(TileCoord::new_tree_tiles(TreeSize::EMPTY, size));
        let mut tiles: Files = coords.map(|coord| (coord.path(), log.served(coord).unwrap())).collect();
        tiles.insert(CHECKPOINT.into(), note.as_bytes().into());
        let batches = (1..).map_while(|sequence| StoredBatch::of(&log, sequence).unwrap());
        let batches = batches.map(|batch| batch.to_line()).collect();
        self.note(format!("node {} is backed up, size {size}", node.id));
        self.backup = Some(NodeBackup { size: size.value(), withheld: node.withheld(), tiles, batches });
    }
}

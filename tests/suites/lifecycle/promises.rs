//! Everything that the log has told its clients, and the check that it still holds.

use std::collections::{BTreeMap, BTreeSet};

use data_encoding::HEXLOWER;
use jurat_log::{Checkpoint, Note, TileCoord, TileKind};
use serde_json::Value;

/// The acknowledgements so far.
#[derive(Default)]
pub(super) struct Promises {
    /// The leaf hash at each index that a receipt or a checkpoint has shown.
    leaves: BTreeMap<u64, String>,
    /// The leaf hashes of the acknowledged entries, with or without a receipt.
    accepted: BTreeSet<String>,
    /// The files whose withdrawal was confirmed.
    pub(super) withdrawn: Vec<String>,
    /// The withheld files, by the indexes of their entries.
    pub(super) withheld: BTreeMap<u64, String>,
}

impl Promises {
    /// Records the node's response to a submission.
    pub(super) fn add(&mut self, response: &Value) {
        let leaf = response["leaf_hash"].as_str().unwrap().to_owned();
        if let Some(index) = response["index"].as_u64() {
            self.place(index, &leaf);
        }
        self.accepted.insert(leaf);
    }

    /// Returns the number of acknowledged submissions.
    pub(super) fn count(&self) -> usize {
        self.accepted.len()
    }

    fn place(&mut self, index: u64, leaf: &str) {
        let known = self.leaves.entry(index).or_insert_with(|| leaf.into());
        assert_eq!(known, leaf, "index {index} has two entries, so an acknowledged entry is lost");
    }

    /// Checks the log whose files `get` returns. Unless it `is_whole`, it may end early.
    pub(super) fn check(&mut self, is_whole: bool, get: impl Fn(&str) -> Vec<u8>) {
        let size = Checkpoint::parse(Note::parse(&get("checkpoint")).unwrap().text()).unwrap().size();
        let tiles = (0..).map_while(|number| TileCoord::in_tree(TileKind::Hashes(0), number, size));
        let hashes: Vec<u8> = tiles.flat_map(|tile| get(&tile.path())).collect();
        let leaves: Vec<String> = hashes.chunks(32).map(|hash| HEXLOWER.encode(hash)).collect();
        for (index, leaf) in (0..).zip(&leaves) {
            self.place(index, leaf);
        }

        if is_whole {
            let logged: BTreeSet<_> = leaves.iter().collect();
            let lost = self.leaves.values().chain(&self.accepted).find(|leaf| !logged.contains(leaf));
            assert_eq!(lost, None, "an acknowledged entry is lost");
        }
    }
}

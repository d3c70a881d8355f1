//! Lists that lack their first entry. A node that has pruned its log gives such lists, and so does one that hides a
//! withdrawn statement from a writer.

use std::collections::BTreeSet;

use jurat_crypto::Digest;
use jurat_log::{LeafIndex, SearchTerm, TILE_WIDTH};

use super::{EntryList, Lookup, Shortfall};
use crate::rules::answers::proofs::entries_in;

const WIDTH: u64 = TILE_WIDTH as u64;

impl Lookup {
    /// Compares a list that [lacks its beginning](Shortfall::Beginning) with the node's bundles. The result keeps that
    /// shortfall only if they are pruned too. Any other list is returned as it is.
    pub fn check_pruning(&self, subject: &Digest, list: EntryList) -> EntryList {
        if list.shortfall != Some(Shortfall::Beginning) {
            return list;
        }
        let checkpoint = &self.log.checkpoint;
        let proof = self.node.proof(subject, checkpoint);
        let Ok(Some(entries)) = proof.and_then(|proof| entries_in(&proof, subject, checkpoint)) else {
            return EntryList { shortfall: Some(Shortfall::Other), ..list };
        };

        let bundle = entries.first.value() / WIDTH;
        let Ok(items) = self.bundles.get(&self.log, bundle) else {
            // Pruning removes whole bundles, from the start of the log.
            let is_full = bundle < self.size() / WIDTH;
            let is_pruned = is_full && (bundle == 0 || self.bundles.get(&self.log, 0).is_err());
            return if is_pruned { list } else { EntryList { shortfall: Some(Shortfall::Other), ..list } };
        };

        // A search leaves out the pruned entries even of the first bundle that is still served.
        let term = SearchTerm::Subject(*subject);
        let is_about = |item: &[u8]| match self.log.redaction(item) {
            Some(redaction) => redaction.tombstone.has(term),
            None => SearchTerm::of_entry(item).contains(&term),
        };
        let in_bundle = (bundle * WIDTH..).zip(items.iter()).filter(|(_, item)| is_about(item));
        let all: BTreeSet<_> = in_bundle.map(|(index, _)| index).chain(list.indexes).collect();
        let leaves: Vec<_> = all.iter().filter_map(|index| LeafIndex::new(*index).ok()).collect();
        EntryList {
            indexes: Vec::from_iter(all),
            shortfall: (!entries.are(&leaves)).then_some(Shortfall::Other),
        }
    }
}

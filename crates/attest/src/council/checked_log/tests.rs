//! The signed lies that a node tells a writer.

#[path = "../../../../../packages/receipts/lies/table.rs"]
mod table;

use std::sync::Arc;

use jurat_verify::{Source, rules::checkpoint};
use serde_json::json;

use super::*;

impl Source for table::Routes {
    fn get(&self, path: &str, _limit: usize) -> Result<Option<Vec<u8>>, Failure> {
        Ok(self.response_to(path))
    }
}

#[test]
fn only_the_present_councils_log_confirms_or_disowns_an_old_receipt() {
    let unused = tempfile::tempdir().unwrap();
    table::check(&table::lies("writers"), &[], |telling| {
        let anchor = Anchor::parse(telling.bytes("anchor")).unwrap();
        let log = CheckedLog {
            view: View::of(Arc::new(telling.routes.clone()), Some(&anchor)).unwrap(),
            anchor: Some(anchor),
            size: 1,
            location: Location::new(unused.path()).unwrap(),
            tree: Mutex::default(),
            present: Mutex::default(),
            largest_receipt: LargestReceipt::default(),
        };

        let receipt = telling.text("receipt");
        let signed = checkpoint(Receipt::parse(receipt.as_bytes()).unwrap().checkpoint()).unwrap();
        let logged = LoggedReceipt {
            index: 0,
            leaf_hash: String::new(),
            log_size: signed.size().value(),
            batch_time: None,
            cosigners: Vec::new(),
            receipt: receipt.into(),
        };
        let refusal = log.check_receipt(&logged).err();
        json!({
            "accepted": refusal.is_none(),
            "disowned": log.disowns(&signed),
            "reason": refusal.map(|failure| failure.to_string()),
        })
    });
}

//! Reports of the files that a command skipped.

use std::path::Path;

use jurat_api::counts;

use jurat_text::names;

/// Maximum number of skipped files that are listed by name.
const NAMED: usize = 10;

/// Skipped files, with the reasons.
#[derive(Debug, Default)]
pub struct LeftOut {
    named: Vec<String>,
    more: usize,
    /// Number of skipped receipts, which are not named.
    pub receipts: usize,
}

impl LeftOut {
    /// Records a skipped file. Only the first ten are named.
    pub fn add(&mut self, path: &Path, reason: &str) {
        if self.named.len() < NAMED {
            self.named.push(format!("{} ({reason})", names::shown(path)));
        } else {
            self.more += 1;
        }
    }

    /// Describes the skipped files, if there are any.
    pub fn describe(&self) -> Option<String> {
        let mut parts = self.named.clone();
        if self.more > 0 {
            parts.push(format!("{} more", self.more));
        }
        match self.receipts {
            0 => {}
            receipts => parts.push(counts::counted(receipts, "receipt", "receipts")),
        }
        (!parts.is_empty()).then(|| format!("left out: {}", parts.join(", ")))
    }
}

//! The detection of a rollback that has lost no entry, but may have lost mail.
//!
//! An idle node renews its cosignature every five minutes, and journals each date before it publishes it. A later date
//! in the copy therefore comes from a run that this disk has forgotten. Unlike a counter, it reveals nothing about mail.

use jurat_crypto::Vkey;
use jurat_log::Note;
use tracing::warn;

/// The check of a node's disk against the checkpoint that its copy had at the start.
pub struct RollbackCheck {
    /// The node's cosigning key.
    pub key: Vkey,
    /// The last date on the node's disk at the start, in seconds since the Unix epoch.
    pub journaled: u64,
    /// Tells the node's mail of the gap.
    pub report: Box<dyn Fn() + Send>,
}

impl RollbackCheck {
    /// Reports a gap in the mail if the node has forgotten its cosignature on this checkpoint.
    pub(super) fn run(&self, checkpoint: &[u8]) {
        let Ok(note) = Note::parse(checkpoint) else { return };
        let signatures = note.verify([&self.key]).unwrap_or_default();
        if signatures.iter().filter_map(|signature| signature.time).any(|date| date.value() > self.journaled)
        {
            warn!("this node's disk was rolled back: the log is complete, but mail may be missing");
            (self.report)();
        }
    }
}

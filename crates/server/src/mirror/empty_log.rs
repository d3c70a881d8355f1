//! Recognition of a log without entries. Only one member signs its checkpoint, so a council's policy refuses that,
//! although nothing is wrong with the source.

use jurat_gossip::Judge;
use jurat_log::{Checkpoint, Note, TreeSize, UnixMillis};

/// The error of a source whose log is empty.
pub(crate) const EMPTY_LOG: &str = "the log has no entries yet";

/// A judge that gives [`EMPTY_LOG`] as its reason for refusing an empty checkpoint.
#[derive(Debug)]
pub(super) struct NamesEmptyLog<J>(pub(super) J);

impl<J: Judge> Judge for NamesEmptyLog<J> {
    fn judge(&self, note: &Note) -> Result<Checkpoint, String> {
        self.0.judge(note).map_err(|reason| match Checkpoint::parse(note.text()) {
            Ok(checkpoint) if checkpoint.size() == TreeSize::EMPTY => EMPTY_LOG.into(),
            _ => reason,
        })
    }

    fn time(&self, note: &Note) -> Option<UnixMillis> {
        self.0.time(note)
    }
}

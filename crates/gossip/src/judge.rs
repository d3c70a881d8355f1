//! The decision which checkpoints a follower accepts.

use alloc::string::{String, ToString};
use core::fmt;

use jurat_log::{Checkpoint, CosignedTimes, Note, Policy, UnixMillis};

/// Decides which checkpoints of a log count. A [`Policy`] implements this; so can a type that knows which
/// policy belongs to which checkpoint, where a log's keys change over time.
pub trait Judge: fmt::Debug + Send {
    /// Returns the accepted checkpoint of a note, or the reason for refusing it, in words for the operator.
    fn judge(&self, note: &Note) -> Result<Checkpoint, String>;

    /// Time of an accepted checkpoint, as far as the signers that count say.
    fn time(&self, _note: &Note) -> Option<UnixMillis> {
        None
    }
}

impl Judge for Policy {
    fn judge(&self, note: &Note) -> Result<Checkpoint, String> {
        self.check(note).map(|accepted| accepted.checkpoint).map_err(|error| error.to_string())
    }

    fn time(&self, note: &Note) -> Option<UnixMillis> {
        let accepted = self.check(note).ok()?;
        CosignedTimes::of(&accepted, self).map(|times| times.as_of).or_else(|| accepted.claimed_time())
    }
}

//! Fatal errors of a member.

use jurat_crypto::Digest;
use jurat_pbft::Sequence;

use super::{clocks::direction, cosigning::Conflict};
use crate::LedgerError;
use jurat_council::StepError;

/// Reasons for which a member must stop.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Halt {
    /// Consensus can't continue on this node.
    #[error(transparent)]
    Consensus(#[from] jurat_pbft::Halt),
    /// The log can't be read or written.
    #[error("the log can't be used: {0}")]
    Ledger(#[from] LedgerError),
    /// An entry that this member voted for is missing.
    #[error("entry {0} of a decided batch is missing here: the data directory is incomplete")]
    MissingEntry(Digest),
    /// The log's root differs from the one already signed for this size.
    #[error(
        "the log's root at size {size} is {other}, but {signed} was signed for it: the data directory was altered"
    )]
    Conflict {
        /// Size of the log.
        size: u64,
        /// The signed root.
        signed: Digest,
        /// The current root.
        other: Digest,
    },
    /// The council certified a change of itself that was not executed here.
    #[error(
        "the council ended its epoch with sequence {0}, which changed nothing here: the data directory or the program differs from the other members'"
    )]
    Link(Sequence),
    /// A change of the council was executed and certified, but does not follow from the council's history.
    #[error("the council's step after sequence {sequence} does not follow from its history: {error}")]
    Step {
        /// Last sequence of the epoch.
        sequence: Sequence,
        /// The error in this step.
        error: Box<StepError>,
    },
    /// The log's last checkpoint belongs to an epoch that the council's history does not reach.
    #[error(
        "the log's last checkpoint is of epoch {0}, beyond the council's history: the data directory is incomplete"
    )]
    Epoch(u64),
    /// The council adopted rules for the registry that this program doesn't know.
    #[error(
        "the council adopted version {0} of the registry's rules, which this program doesn't know: install a newer one"
    )]
    Rules(u8),
    /// No policy can be created for the council's members.
    #[error("can't create a policy for the council: {0}")]
    Council(String),
    /// More members than can be faulty report that this machine's clock is wrong.
    #[error(
        "this machine's clock is {seconds} s {direction} the clocks of {members} other members: set it (for example with NTP) and start again",
        seconds = offset.unsigned_abs() / 1000,
        direction = direction(*offset)
    )]
    Clock {
        /// Difference between their clocks and this one, in milliseconds; positive if theirs are ahead.
        offset: i64,
        /// Number of members that report it.
        members: usize,
    },
}

impl From<Conflict> for Halt {
    fn from(conflict: Conflict) -> Self {
        Self::Conflict { size: conflict.size.value(), signed: conflict.signed, other: conflict.other }
    }
}

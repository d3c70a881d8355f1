//! The errors of this crate.

use std::{
    io,
    panic::{AssertUnwindSafe, catch_unwind},
    path::PathBuf,
};

use jurat_pbft::{CertificateError, CouncilError, Halt, LinkError};
use jurat_store::{DiskError, JournalError};

use crate::{MAX_UPDATE_BYTES, Missing, Position};

/// Any error of the application.
pub type BoxError = Box<dyn std::error::Error + Send + Sync>;

/// An error describing a cluster or a member.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ClusterError {
    /// The number of members is not 1 or 4 to 100, or two have the same key.
    #[error(transparent)]
    Council(#[from] CouncilError),
    /// An address is malformed.
    #[error("{0:?} is not an address of the form HOST:PORT, with at most 255 bytes")]
    Address(String),
}

/// An error starting a node.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum StartError {
    /// `create` was called with a key that is not in the cluster's first council.
    #[error("the key does not belong to a founder of the cluster: a replacement starts with `join`")]
    NotAFounder,
    /// `join` was called with a key of the cluster's first council.
    #[error("the key belongs to a founder of the cluster: a replacement needs a new key")]
    Founder,
    /// The node is not a founder, and was given no address to listen on.
    #[error("the cluster has no address for this key: call `listen`")]
    NoAddress,
    /// `create` or `join` found a member's data.
    #[error("{0:?} already holds this member's data: restart it with `open`")]
    Exists(PathBuf),
    /// `open` found no data.
    #[error("{0:?} holds no member's data: if that is lost, replace the member, and never reuse its key")]
    NotFound(PathBuf),
    /// Another node has the directory open.
    #[error("{0:?} is in use by another node")]
    InUse(PathBuf),
    /// The directory holds something other than this member's data.
    #[error("{0:?} belongs to another key, cluster or application")]
    WrongDirectory(PathBuf),
    /// The node can't listen for other members.
    #[error("can't listen on {address}: {source}")]
    Listen {
        /// The address to listen on.
        address: String,
        /// The operating system's error.
        source: io::Error,
    },
    /// The operating system provided no thread or no randomness.
    #[error("can't start the node: {0}")]
    System(#[from] io::Error),
    /// The node stopped while it was loading its data.
    #[error(transparent)]
    Stopped(#[from] StopReason),
    /// [`Builder::receipts`](crate::Builder::receipts) was given a state machine with another output.
    #[error("`receipts` names another state machine than the one that is started")]
    OtherMachine,
    /// A cluster of one was opened with [`Recovery::Download`](crate::Recovery::Download), and its snapshot lacks updates.
    /// Applying them again could contradict their receipts.
    #[error(
        "the updates in batches {first} to {last} may have receipts, and the stored snapshot lacks them: if the \
         bad release has signed a wrong result, open it with `journal_bytes(0)`, and call `read` until the `snapshot` in \
         its status is at least {last}; otherwise open the correct release without `recover`"
    )]
    #[non_exhaustive]
    ReceiptsAtRisk {
        /// The [`sequence`](Position::sequence) of the first position at risk.
        first: u64,
        /// The [`sequence`](Position::sequence) of the last position at risk.
        last: u64,
    },
}

/// An error of a call to a running node.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The encoded update has this many bytes, which exceeds [`MAX_UPDATE_BYTES`].
    #[error("the update has {0} bytes, and the limit is {MAX_UPDATE_BYTES}")]
    TooLarge(usize),
    /// [`StateMachine::validate`](crate::StateMachine::validate) returned false.
    #[error("the state machine rejects the update as invalid")]
    Invalid,
    /// The update can't be decoded from its own encoding.
    #[error(
        "the update is nested too deeply or has too many elements, or its type needs a self-describing format: {0}"
    )]
    Encoding(String),
    /// The node's queue stayed full until the timeout. The update was not submitted.
    #[error("the node's queue is full, and nothing was submitted: try again later")]
    Busy,
    /// The timeout passed. The update may have been applied, or may be applied later. It may also be one that other members
    /// reject, if the node could not withdraw it in time. For the reason, see
    /// [`Builder::explain_timeouts`](crate::Builder::explain_timeouts).
    #[error(
        "timed out with an unknown outcome: an update may have been applied, may be applied later, or may be one that \
         other members reject; the node's status says what is missing"
    )]
    Timeout,
    /// The node fell behind, and skipped the update's position by installing a snapshot.
    #[error("the outcome is unknown: this node caught up from a snapshot, which has no outputs")]
    Skipped,
    /// This member was replaced. An update that was waiting may have been applied before that.
    #[error("this member was replaced, and the outcome of a waiting update is unknown: use another member")]
    Replaced,
    /// The council refused a request to replace a member.
    #[error(transparent)]
    Replace(#[from] ReplaceError),
    /// The node has stopped. The other members may still apply an update that was waiting.
    #[error("the node has stopped, and the outcome of a waiting update is unknown: {0}")]
    Stopped(StopReason),
    /// Too many other members reject the update, as during an upgrade that changes `validate`. It was not applied.
    #[error("other members reject the update, and it was not applied: they may run another version")]
    Refused,
    /// Too few members have accepted the update, so the node has withdrawn it. It was not applied, and may succeed later.
    #[error(
        "too few members accept the update, and it was not applied: some are down or run another version, so try again later"
    )]
    Cancelled,
    /// The timeout passed for this reason. An update may have been applied, or may be applied later.
    #[error("timed out with an unknown outcome, because {0}")]
    Stalled(Missing),
    /// This node signs no receipts, or too few of the connected members do. The update was not submitted.
    #[error(
        "too few connected members sign receipts, and nothing was submitted: start this one and a quorum with \
         `Builder::receipts`"
    )]
    NoReceipts,
    /// The update was applied, but no quorum has signed its output.
    #[error("the update was applied, but has no receipt: {reason}")]
    #[non_exhaustive]
    Uncertified {
        /// The update's place in the total order.
        position: Position,
        /// The reason for which signatures are missing.
        reason: Shortfall,
    },
    /// The node has dropped the updates at a subscription's cursor. Its history begins at this position.
    #[error("the subscriber has fallen behind: this node has only the updates from batch {} on", .0.sequence)]
    FellBehind(Position),
}

impl Error {
    /// Returns true if the update may take effect despite this error, so that a retry could apply it twice.
    pub const fn is_outcome_unknown(&self) -> bool {
        matches!(
            self,
            Self::Timeout
                | Self::Stalled(_)
                | Self::Uncertified { .. }
                | Self::Skipped
                | Self::Replaced
                | Self::Stopped(_)
        )
    }
}

/// The reason for which an applied update has no receipt.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Shortfall {
    /// The output can't be encoded, or can't be decoded from its own encoding. An equal output would fail again.
    #[error("its output exceeds 16 MiB, or its type needs a self-describing format")]
    Encoding,
    /// So many members have signed other outputs that no quorum is left. This node may be the one that is wrong.
    #[error(
        "other members have other outputs: check that all run one version, and that no output has a `HashMap`"
    )]
    Disputed,
    /// Too few signatures have arrived before the timeout, or before the node stopped.
    #[error("too few members have signed: they are down, slow or faulty, or have caught up from a snapshot")]
    Unsigned,
}

/// The reason for which a member can't be replaced.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ReplaceError {
    /// The old key is not in the council.
    #[error("the key to replace does not belong to a member")]
    NotAMember,
    /// The new key is or was in the council.
    #[error("the new key belongs to a current or former member: generate another")]
    KeyUsed,
    /// The same batch has already replaced another member.
    #[error("another member is being replaced: try again")]
    Concurrent,
    /// The cluster has had the maximum number of members.
    #[error("the cluster has reached its limit of current and former members")]
    TooMany,
}

/// The reason for which a node has stopped.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum StopReason {
    /// The application or its runtime shut the node down.
    #[error("the node was shut down")]
    Shutdown,
    /// The state after this sequence differs from that of other members, or from that of an earlier run.
    #[error(
        "the state machine is not deterministic: its snapshot at sequence {0} differs from that of other members or \
         of an earlier run; check `apply`, `snapshot`, `restore` and the initial state, or after an upgrade see \
         \"Recovering from a bad release\" in docs/pbft-net/operating.md"
    )]
    NotDeterministic(u64),
    /// The state machine can't decode a snapshot or a committed update.
    #[error("the state machine can't read the cluster's data: {0}")]
    Incompatible(String),
    /// The state machine or the node panicked.
    #[error(
        "the state machine or its node panicked; before you start a fix, see \"Recovering from a bad release\" in \
         docs/pbft-net/operating.md"
    )]
    Panicked,
    /// Other members know this key with another directory.
    #[error("this key has run with another directory, and must not vote again: replace it with a new key")]
    KeyReused,
    /// A disk operation failed. The node can be opened again once the disk works.
    #[error("the disk failed: {0}")]
    Disk(String),
    /// Stored data is damaged or missing.
    #[error("{0} is damaged or missing: replace this member with a new key")]
    Damaged(String),
    /// Consensus can't continue, for example because more than a third of the members are faulty.
    #[error(transparent)]
    Consensus(Halt),
}

impl StopReason {
    /// Runs the work of a thread, and turns a panic into an error. The node stops then, so nothing sees a broken state.
    pub(crate) fn catch<T>(work: impl FnOnce() -> Result<T, Self>) -> Result<T, Self> {
        catch_unwind(AssertUnwindSafe(work)).unwrap_or(Err(Self::Panicked))
    }

    pub(crate) fn of_halt(halt: Halt) -> Self {
        match halt {
            Halt::Diverged { sequence, .. } => Self::NotDeterministic(sequence.0),
            other => Self::Consensus(other),
        }
    }
}

impl From<DiskError> for StopReason {
    fn from(error: DiskError) -> Self {
        Self::Disk(error.to_string())
    }
}

impl From<JournalError> for StopReason {
    fn from(error: JournalError) -> Self {
        match error {
            // The store's own messages recommend commands of the `jurat` binary, which don't apply here.
            JournalError::Missing { path }
            | JournalError::Damaged { path, .. }
            | JournalError::Shortened { path, .. }
            | JournalError::Outdated { path, .. }
            | JournalError::Foreign { path } => Self::Damaged(path.display().to_string()),
            other => Self::Disk(other.to_string()),
        }
    }
}

/// An error decoding or verifying a [`Proof`](crate::Proof).
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ProofError {
    /// The bytes are not a proof.
    #[error("the bytes are not a proof")]
    Malformed,
    /// The proof does not cover the given update, or one of its type.
    #[error("the proof is for another update")]
    OtherUpdate,
    /// A replacement in the proof was not certified by this cluster.
    #[error("the proof's council does not follow from this cluster: {0}")]
    Council(#[from] LinkError),
    /// A quorum of this cluster has not signed the batch.
    #[error("the proof is not signed by this cluster: {0}")]
    Signatures(#[from] CertificateError),
}

/// An error decoding or verifying a [`Receipt`](crate::Receipt).
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ReceiptError {
    /// The bytes are not a receipt.
    #[error("the bytes are not a receipt")]
    Malformed,
    /// A replacement in the receipt was not certified by this cluster, or contradicts a known one.
    #[error("the receipt's council does not follow from this cluster: {0}")]
    Council(#[from] LinkError),
    /// A quorum of this cluster has not signed this update and output at this position and time.
    #[error("the receipt was changed, or is not signed by a quorum of this cluster")]
    Signatures(#[from] CertificateError),
    /// So many signers are known to be replaced that their keys and f faulty members could have forged the receipt.
    #[error(
        "too many of the receipt's signers were replaced: it is genuine only if their keys have not leaked"
    )]
    ReplacedSigners,
    /// The receipt is valid, but for another update than the given one.
    #[error("the receipt is for another update")]
    OtherUpdate,
    /// The receipt is valid, but its update or output can't be decoded as the given type.
    #[error("the receipt's update or output has another type")]
    OtherType,
}

//! Records that a replica stores before it sends the messages that depend on them.

use serde::{Deserialize, Serialize};

use crate::{
    Batch, Change, Checkpoint, CheckpointCertificate, CommitProof, EpochLink, NewView, PreparedCertificate,
    Sequence, Signed, ViewChange, Vote,
};

/// An entry of the replica's journal.
///
/// Replayed in order after a crash, the records restore every promise made by a vote. The votes themselves
/// are not stored: signing is deterministic, so the same record gives the same bytes.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Record {
    /// A proposal was accepted. Stored before a primary's PrePrepare or a backup's Prepare is sent.
    Accepted(Signed<Vote>, Batch),
    /// A batch named by a prepared certificate. Only a compacted journal needs this record; in a complete
    /// one, the batch was stored with its proposal.
    Batch(Sequence, Batch),
    /// A batch was prepared. Stored before the Commit is sent.
    Prepared(PreparedCertificate),
    /// A batch was decided. Stored before the batch is executed.
    Decided(Batch, CommitProof),
    /// A checkpoint became stable, so that everything below it can be deleted.
    Stable(CheckpointCertificate),
    /// The replica left its view and called for this one. Stored before the ViewChange is sent.
    ViewChange(Signed<ViewChange>),
    /// A view began. Stored before any vote in it is sent.
    NewView(Signed<NewView>),
    /// The application reached a checkpoint, with the change of the council if this checkpoint ends the
    /// epoch. Stored before the Checkpoint is sent, and prevents the application from ever having a different
    /// state there.
    Checkpoint(Signed<Checkpoint>, Option<Change>),
    /// An epoch ended and the next began. Stored before any vote in the new epoch is sent.
    Epoch(EpochLink),
}

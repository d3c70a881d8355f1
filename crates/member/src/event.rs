//! Events that a member processes, and the effects that it asks of the runtime.

use std::sync::Arc;

use jurat_crypto::Digest;
use jurat_log::TreeSize;
use jurat_pbft::{Evidence, Recipient, ReplicaId, Sequence};
use jurat_trust::{CheckedOperation, OrderedTime};

use super::{CheckedEntry, Frame, Halt, MemberSignatures, Record};
use jurat_codec::EntryBytes;
use jurat_council::{CouncilHistory, OrderRefusal};

/// An input of a member.
#[derive(Clone, Debug)]
#[expect(clippy::large_enum_variant, reason = "most events are frames")]
pub enum Event {
    /// Entries from a client, which passed all checks.
    Submitted(Vec<CheckedEntry>),
    /// Entries from a member after they were checked. Those that failed are only counted.
    Checked {
        /// Id of the sender.
        from: ReplicaId,
        /// Entries that passed all checks.
        entries: Vec<CheckedEntry>,
        /// Number of entries that failed a check.
        refused: usize,
    },
    /// A frame from a member.
    Frame(ReplicaId, Frame),
    /// The link to a member was established.
    Up(ReplicaId),
    /// The link to a member was lost.
    Down(ReplicaId),
    /// The record of this member's signatures is durable, so they may now be counted ([`Sealed::Back`]).
    Signed(MemberSignatures),
    /// Everything through this sequence is stored durably outside the journal.
    Stored(Sequence),
    /// Time has passed without any other event.
    Tick,
}

/// An action that must wait until the journal is durable.
#[derive(Clone, Debug)]
pub enum Sealed {
    /// Send a frame.
    Send(Recipient, Frame),
    /// Pass an event back to [`Core::step`](super::Core::step).
    Back(Event),
}

/// The effect of a batch on the registry, for batches that added entries to the log. Replaying all of them in
/// order on the earlier registry gives the same result.
#[derive(Clone, Debug)]
pub struct RegistryStep {
    /// Time of the batch.
    pub time: OrderedTime,
    /// Operations that took effect, in order.
    pub operations: Vec<Arc<CheckedOperation>>,
    /// Size of the log after the batch.
    pub size: TreeSize,
    /// Root of the log after the batch.
    pub root: Digest,
}

/// Effects that the runtime must perform, in the order of the fields.
#[derive(Debug, Default)]
pub struct Effects {
    /// Records to append to the journal.
    pub records: Vec<Record>,
    /// Frames to send immediately.
    pub frames: Vec<(Recipient, Frame)>,
    /// Actions to perform once all records so far are durable. If a write fails, never perform them and stop
    /// the member.
    pub sealed: Vec<Sealed>,
    /// Received entries to check outside the core. Answer with [`Event::Checked`].
    pub check: Vec<(ReplicaId, Vec<EntryBytes>)>,
    /// Executed entries of each batch, by leaf hash as submitted, with the log's size after the batch.
    pub executed: Vec<(Vec<Digest>, TreeSize)>,
    /// The refused ones among the executed entries, with the reasons. The log marks them as refused.
    pub refused: Vec<(Digest, OrderRefusal)>,
    /// Effects of executed batches on the registry and the log.
    pub registry: Vec<RegistryStep>,
    /// If set, the log is now certified up to this size.
    pub certified: Option<TreeSize>,
    /// If set, the council has changed. Contains its history up to the new one.
    pub council: Option<Arc<CouncilHistory>>,
    /// True if a different node, or none, is now catching up before it joins; see
    /// [`Core::learner`](super::Core::learner).
    pub learner_changed: bool,
    /// Evidence to publish: members are provably faulty.
    pub evidence: Vec<Evidence>,
    /// If set, the member must be stopped.
    pub halt: Option<Halt>,
}

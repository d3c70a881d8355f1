//! A node's view of itself and its cluster, for monitoring.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, PoisonError},
};

use crate::{Evidence, VerifyingKey};

/// A node's view of itself and its cluster.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Status {
    /// The node's relation to the council.
    pub role: Role,
    /// Keys of the council's members.
    pub members: Vec<VerifyingKey>,
    /// Keys of the nodes to which a link is up.
    pub connected: Vec<VerifyingKey>,
    /// Key of the member that proposes batches, or `None` during a view change or if this node is not a member.
    pub primary: Option<VerifyingKey>,
    /// Sequence number of the last applied batch.
    pub applied: u64,
    /// Sequence number of the snapshot on disk.
    pub snapshot: u64,
    /// Proofs of equivocation seen since the start, with the key of each culprit.
    pub evidence: Vec<(VerifyingKey, Evidence)>,
    /// Number of times that each event has happened since the start, if at all.
    pub counters: BTreeMap<Counter, u64>,
    /// The conditions that need an operator's attention now. Each is also logged as a warning when it begins.
    pub problems: Vec<Problem>,
    /// Number of batches that f + 1 members have reported as applied, and this node has not applied yet.
    pub lag: u64,
    /// Number of commits and linearizable reads that wait for the cluster, queued or already sent.
    pub queued: usize,
    /// The reason for which calls would time out now, if one is known.
    pub missing: Option<Missing>,
}

/// The thing that a node's calls wait for.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Missing {
    /// The connected members are fewer than a quorum.
    #[error("too few members are connected: {connected} with this one, and a quorum is {needed}")]
    #[non_exhaustive]
    Members {
        /// Number of connected members, including this one.
        connected: usize,
        /// Number of members in a quorum.
        needed: usize,
    },
    /// The members are changing their primary, or this node has no link to it.
    #[error("this node has no primary: the members are choosing one, or it is not connected")]
    Primary,
    /// A quorum and the primary are connected, but have not ordered this node's bundle in time.
    #[error("too few members have voted in time: they are slow or faulty, or reject the update")]
    Votes,
    /// The node waits to be admitted, or is catching up.
    #[error("this node lacks the current state: it waits to be admitted, or is catching up")]
    State,
    /// The members that sign receipts in time are fewer than a quorum.
    #[error(
        "too few members sign receipts: they are down or slow, or were started without `Builder::receipts`"
    )]
    Signers,
    /// The node knows of no fault. Only a timeout has this reason.
    #[error("the time was too short: no fault is known, so this node or the cluster is slow")]
    Time,
}

/// A condition that needs an operator's attention, although the node keeps running.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Problem {
    /// The time of the latest proposal was too far from this node's clock, so the node could not vote for it.
    #[error("the primary's clock is {ahead_millis} ms ahead of this node's: correct the one that is wrong")]
    #[non_exhaustive]
    ClockSkew {
        /// Key of the member that made the proposal.
        primary: VerifyingKey,
        /// The proposal's time minus this node's, in milliseconds.
        ahead_millis: i64,
    },
    /// Within the last minute, a member has submitted an update that this node's state machine rejects.
    #[error("a member submits updates that this node rejects: it runs another version, or is faulty")]
    #[non_exhaustive]
    RefusedBundle {
        /// Key of the member that submitted the latest such update.
        origin: VerifyingKey,
    },
    /// Within the last minute, too few members have accepted one of this node's bundles.
    #[error("too few members accept an update of this node: they run another version, or others are down")]
    CancelledBundle,
    /// The node is behind, and has received neither a batch nor a part of a snapshot for five seconds.
    #[error(
        "this node is behind, and receives no batches and no snapshot: its links stall, or no member has a certified snapshot"
    )]
    StalledTransfer,
    /// The node's snapshot is damaged or was discarded. It votes again once it has downloaded one.
    #[error("this node's snapshot is damaged or was discarded: it waits for a download from another member")]
    LostSnapshot,
    /// Replaying the journal gave another state than the node had signed, and no quorum has certified either.
    #[error(
        "the state at sequence {sequence} differs from the one that this node signed in an earlier run: if the cluster \
         stalls, stop all members, and open them with `Recovery::SignAgain`"
    )]
    #[non_exhaustive]
    WithheldCheckpoint {
        /// The first such sequence.
        sequence: u64,
    },
    /// Within the last minute, a member has signed other outputs than this node's for one of this node's bundles.
    #[error(
        "a member has signed other outputs than this node's: one of the two runs a bad release, or is faulty"
    )]
    #[non_exhaustive]
    DisputedOutput {
        /// Key of the member that has done so last.
        signer: VerifyingKey,
    },
    /// The node was opened with [`Recovery::Download`](crate::Recovery::Download), and has been offered no snapshot that
    /// includes these batches. It waits for one, because applying them again could contradict their receipts.
    #[error(
        "the updates in batches {first} to {last} may have receipts, and no offered snapshot includes them: this node \
         waits until a quorum of the others has certified one; see \"Recovering from a bad release\" in \
         docs/pbft-net/operating.md"
    )]
    #[non_exhaustive]
    ReceiptsAtRisk {
        /// The [`sequence`](crate::Position::sequence) of the first position at risk.
        first: u64,
        /// The [`sequence`](crate::Position::sequence) of the last position at risk.
        last: u64,
    },
}

/// A node's relation to the council.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Role {
    /// The node waits to be admitted, or has no state until it has downloaded and stored a snapshot.
    Joining,
    /// The node votes.
    Member,
    /// The node was replaced. It only helps other members to learn that.
    Replaced,
}

/// The drops and retries that a node counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub enum Counter {
    /// A connection could not be opened, or its other end was not a member.
    FailedConnections,
    /// A link was closed because its send queue was full.
    OverflowedLinks,
    /// A peer was ignored because its key has run with another directory.
    ReusedKeys,
    /// A frame was malformed, or had an invalid bundle or snapshot.
    InvalidFrames,
    /// The replica ignored a message. Late votes are the usual reason.
    IgnoredMessages,
    /// A bundle was dropped because it was known already, exceeded its member's quota, or followed many invalid ones.
    DroppedBundles,
    /// Bundles were requested because they had not arrived from their origin.
    BundleFetches,
    /// A response was cut short or omitted because its link was congested.
    ThrottledResponses,
    /// The download of a snapshot was given up.
    AbandonedDownloads,
    /// A downloaded snapshot replaced the state.
    InstalledSnapshots,
    /// Another member's bundle had an update that this node's state machine rejects.
    RefusedBundles,
    /// This node cancelled a bundle that too few members accept, or that was left from an earlier start.
    CancelledBundles,
    /// This node gave up collecting signatures for the receipts of a bundle.
    UncertifiedBundles,
    /// This node sent an empty bundle, so that the others reach a snapshot for [`Recovery::Download`](crate::Recovery::Download).
    FillerBundles,
}

/// Counters that the driver and the links share.
#[derive(Clone, Default)]
pub(crate) struct Counters(Arc<Mutex<BTreeMap<Counter, u64>>>);

impl Counters {
    pub(crate) fn add(&self, counter: Counter) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner).entry(counter).or_default() += 1;
    }

    pub(crate) fn read(&self) -> BTreeMap<Counter, u64> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

//! A source of a followed log: its checkpoint, its health, and the time at which it is asked again.

use alloc::string::String;

use jurat_log::{Checkpoint, Note, TreeSize, UnixMillis};

use crate::{SyncTimes, peers::Peer, sync_times::MAX_RETRY_AFTER_SECONDS};

/// Maximum length of a stored failure description, in bytes.
const MAX_ERROR_BYTES: usize = 512;

/// The reason for giving up a source for a round.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum SourceFailure {
    /// The source refused, or did not answer in time.
    Unreachable,
    /// The source has no checkpoint, or one that the policy does not accept.
    Checkpoint,
    /// The source lacks something that its checkpoint covers.
    Missing,
    /// The source sent something that does not belong to the log.
    Wrong,
    /// The source showed a history of the log that differs from the copy here, or from another source's.
    Fork,
}

impl SourceFailure {
    /// All reasons.
    pub const ALL: [Self; 5] = [Self::Unreachable, Self::Checkpoint, Self::Missing, Self::Wrong, Self::Fork];

    /// The reason as one word, for counters and status.
    #[must_use]
    pub const fn word(self) -> &'static str {
        match self {
            Self::Unreachable => "unreachable",
            Self::Checkpoint => "checkpoint",
            Self::Missing => "missing",
            Self::Wrong => "wrong",
            Self::Fork => "fork",
        }
    }
}

/// The state of a source, as shown to the operator.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct SourceState {
    /// Size of the log at the source when it was last asked.
    pub size: Option<TreeSize>,
    /// Time of the source's last checkpoint, as far as its signers say. A source may have stopped long ago.
    pub as_of: Option<UnixMillis>,
    /// Time at which the source was last found to have the followed log.
    pub last_success: Option<UnixMillis>,
    /// The last error; cleared by a success.
    pub last_error: Option<String>,
    /// Number of consecutive failed rounds.
    pub failures: u32,
    /// True if the source contradicts what the copy here had before. It is not asked again.
    pub forked: bool,
    /// Earliest time of the next request.
    pub due: Option<UnixMillis>,
}

/// A checkpoint that the policy accepts and that was not yet compared with ours.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Offer {
    pub(crate) note: Note,
    pub(crate) checkpoint: Checkpoint,
}

/// Progress of a source in the current round.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Standing {
    /// Its part of the round is over, or it has none.
    Done,
    /// It was asked for its checkpoint.
    Asked,
    /// It offers a checkpoint, which is to be compared.
    Offers(Offer),
    /// Its checkpoint, of this size, belongs to the verified log.
    InStep(TreeSize),
}

#[derive(Clone, Debug)]
pub(crate) struct FollowedSource {
    pub(crate) state: SourceState,
    pub(crate) standing: Standing,
    /// The fault in something that the source sent for a tree copied in this round. If its own checkpoint is of
    /// that tree, the source is to blame; if not, the log has forked.
    pub(crate) sent_wrong: Option<String>,
}

impl FollowedSource {
    pub(crate) fn new() -> Self {
        Self { state: SourceState::default(), standing: Standing::Done, sent_wrong: None }
    }

    /// Size up to which the source should have everything.
    pub(crate) fn has(&self) -> Option<TreeSize> {
        match &self.standing {
            Standing::Offers(offer) => Some(offer.checkpoint.size()),
            Standing::InStep(size) => Some(*size),
            Standing::Done | Standing::Asked => None,
        }
    }

    pub(crate) const fn offer(&self) -> Option<&Offer> {
        match &self.standing {
            Standing::Offers(offer) => Some(offer),
            _ => None,
        }
    }

    /// Marks the source as in step. It can still be read from in this round.
    pub(crate) fn succeeded(&mut self, size: TreeSize, times: SyncTimes, now: UnixMillis, jitter: u16) {
        self.standing = Standing::InStep(size);
        self.state.last_success = Some(now);
        self.state.last_error = None;
        self.state.failures = 0;
        self.state.due = Some(after(now, times.rest(0, 0, jitter)));
    }

    /// Records a failure. Nothing more comes from the source in this round.
    pub(crate) fn failed(
        &mut self,
        mut error: String,
        retry_after: u64,
        times: SyncTimes,
        now: UnixMillis,
        jitter: u16,
    ) {
        self.standing = Standing::Done;
        self.sent_wrong = None;
        error.truncate(error.floor_char_boundary(MAX_ERROR_BYTES));
        self.state.last_error = Some(error);
        self.state.failures = self.state.failures.saturating_add(1);
        self.state.due = Some(after(now, times.rest(self.state.failures, retry_after, jitter)));
    }
}

/// The longest rest, in milliseconds: an hour, and a tenth of jitter.
const LONGEST_REST: u64 = MAX_RETRY_AFTER_SECONDS * 1_100;

impl FollowedSource {
    /// Restores what is known from earlier runs: whether the source is used at all, and how long it rests.
    pub(crate) fn remember(&mut self, peer: &Peer, times: SyncTimes, now: UnixMillis) {
        self.state.forked = !peer.enabled;
        self.state.failures = peer.failures;
        self.state.last_error.clone_from(&peer.last_error);
        self.state.last_success = peer.last_sync_ok;
        // A clock that was set back, or a file from elsewhere, must not silence a source for ever.
        let longest = LONGEST_REST.max(times.ceiling.max(times.after_failure).saturating_mul(1_100));
        let until = peer.cooldown_until.map(|until| until.min(after(now, longest)));
        self.state.due = self.state.due.max(until);
    }
}

fn after(now: UnixMillis, rest: u64) -> UnixMillis {
    UnixMillis(now.0.saturating_add(rest))
}

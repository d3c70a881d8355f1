//! The destination of submissions: the council to which this node belongs, or the one that it follows.

use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering},
};

use axum::extract::FromRef;
use jurat_member::EntryBytes;
use tokio::sync::Semaphore;

use super::{
    attestations::{self, Answer, Wait},
    problem::Problem,
    state::Shared,
};
use crate::follower::Following;

/// Total size in KiB of the bodies that are read or parsed at a time.
const BODY_ROOM_KIB: usize = 256 << 10;

/// Memory for the bodies of all requests.
#[derive(Debug)]
pub(crate) struct Bodies {
    /// Remaining memory in KiB.
    pub(crate) room: Arc<Semaphore>,
    /// Number of requests that were refused for lack of memory.
    pub(crate) refused: AtomicU64,
}

impl Default for Bodies {
    fn default() -> Self {
        Self { room: Arc::new(Semaphore::new(BODY_ROOM_KIB)), refused: AtomicU64::default() }
    }
}

/// The destination of submissions.
#[derive(Clone)]
pub(crate) enum Intake {
    /// The council to which this node belongs.
    Council(Arc<Shared>),
    /// The council that this node follows.
    Follower(Arc<Following>),
}

impl FromRef<Arc<Shared>> for Intake {
    fn from_ref(shared: &Arc<Shared>) -> Self {
        Self::Council(shared.clone())
    }
}

impl FromRef<Arc<Following>> for Intake {
    fn from_ref(following: &Arc<Following>) -> Self {
        Self::Follower(following.clone())
    }
}

impl Intake {
    pub(super) fn bodies(&self) -> &Bodies {
        match self {
            Self::Council(shared) => &shared.bodies,
            Self::Follower(following) => &following.bodies,
        }
    }

    /// Submits entries and returns an answer for each. An outer error is about the node or the council, not
    /// an entry.
    pub(super) async fn submit(
        &self,
        parsed: Vec<Result<EntryBytes, Problem>>,
        wait: Option<Wait>,
    ) -> Result<Vec<Answer>, Problem> {
        match self {
            Self::Council(shared) => attestations::submit_to_council(shared, parsed, wait).await,
            Self::Follower(following) => following.pass_on(parsed, wait).await,
        }
    }
}

impl Bodies {
    /// Returns the number of requests that were refused for lack of memory.
    pub(crate) fn refused(&self) -> u64 {
        self.refused.load(Ordering::Relaxed)
    }
}

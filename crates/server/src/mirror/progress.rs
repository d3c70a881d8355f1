//! Progress within a round of mirroring. The checkpoint comes last, so a large log's size shows nothing until the end.

use std::time::{Duration, Instant};

use jurat_gossip::{FollowOutput, Follower};
use jurat_log::{Origin, TILE_WIDTH, TileKind, TreeSize};
use tracing::info;

/// Length of a round at which it is first reported.
const FIRST_REPORT: Duration = Duration::from_secs(1);
/// Time between further reports.
const INTERVAL: Duration = Duration::from_secs(5);

/// The progress of one round.
pub(super) struct RoundProgress {
    /// End of the furthest stored bundle.
    copied: u64,
    next_report: Instant,
}

impl RoundProgress {
    pub(super) fn begin() -> Self {
        Self { copied: 0, next_report: Instant::now() + FIRST_REPORT }
    }

    /// Counts an output, and logs the progress from time to time. Returns true if it did.
    pub(super) fn report(&mut self, output: &FollowOutput, log: &Origin, follower: &Follower) -> bool {
        if let FollowOutput::Store { coord, .. } = output
            && coord.kind() == TileKind::Entries
        {
            self.copied = self.copied.max(coord.index() * TILE_WIDTH as u64 + coord.width() as u64);
        }

        let copied = self.copied.max(follower.head().map_or(0, |head| head.size().value()));
        let sound = follower.sources().filter(|source| !source.forked);
        let of = sound.filter_map(|source| source.size).max().map_or(0, TreeSize::value);
        let is_due = copied < of && Instant::now() >= self.next_report;
        if is_due {
            self.next_report = Instant::now() + INTERVAL;
            info!(%log, copied, of, "mirroring");
        }
        is_due
    }
}

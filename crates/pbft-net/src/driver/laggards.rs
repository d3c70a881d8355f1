//! Helps a member that is far behind, whose link may be only a little faster than the live traffic.
//!
//! It can't use new bundles and votes yet, and would have to fetch them again. So it is sent none, and has its whole link
//! for a snapshot and decided batches. Those batches stay in memory until it has them, up to a limit. A peer is judged by
//! its own reports, so a lie costs only the liar its votes.

use jurat_pbft::{ReplicaId, Sequence};

use super::Driver;

/// Number of rounds of maintenance by which a member is behind when it becomes a laggard.
const FAR: usize = 30;
/// Number of rounds of maintenance by which a laggard is behind when it gets the live traffic again. Fetching alone can't
/// bring it closer than a few round trips.
const NEAR: usize = 10;
/// Number of batches by which a member may be behind before it only announces its waiting bundles.
const OUTDATED: u64 = 8;
/// Time for which a laggard without a link is remembered, in milliseconds.
const LIFETIME: u64 = 30_000;
/// Size of the batches that are kept for laggards alone, in bytes, unless two snapshots are larger. Fewer batches than one
/// snapshot are ordered while a link that is fast enough carries it.
pub(crate) const BACKLOG_BYTES: u64 = 32 << 20;

pub(super) struct Laggard {
    /// The last sequence that the peer has reported.
    pub(super) executed: Sequence,
    /// The last time at which the peer had a link.
    pub(super) linked_at: u64,
}

impl Driver {
    /// Returns true if this member is so far behind that the others have probably ordered its waiting bundles. Sending
    /// those again could fill its link and keep it from ever learning that.
    pub(super) fn is_outdated(&self) -> bool {
        self.replica.reached() > self.replica.executed().plus(OUTDATED)
    }

    pub(super) fn note_progress_of(&mut self, member: ReplicaId, executed: Sequence) {
        let Some(&key) = self.replica.council().key(member) else { return };
        if let Some(peer) = self.peers.linked.values_mut().find(|peer| peer.link.key == key) {
            peer.silent_rounds = None;
        }
        let was_laggard = self.peers.laggards.remove(&key).is_some();
        let rounds = if was_laggard { NEAR } else { FAR };
        let recent = &self.peers.recent;
        if recent.get(rounds).or(recent.back()).is_some_and(|earlier| executed < *earlier) {
            self.peers.laggards.insert(key, Laggard { executed, linked_at: self.elapsed() });
        } else if was_laggard {
            self.resume_traffic(member);
        }
    }

    pub(super) fn maintain_laggards(&mut self) {
        let now = self.elapsed();
        self.peers.recent.truncate(FAR);
        self.peers.recent.push_front(self.state.executed.sequence);
        for peer in self.peers.linked.values_mut() {
            peer.silent_rounds = peer.silent_rounds.map(|rounds| rounds + 1);
            // A node without a state sends no status.
            if peer.silent_rounds > Some(NEAR) && peer.id.is_some() {
                self.peers.laggards.insert(peer.link.key, Laggard { executed: Sequence(0), linked_at: now });
            }
            if let Some(laggard) = self.peers.laggards.get_mut(&peer.link.key) {
                laggard.linked_at = now;
            }
        }
        let council = self.chain.last();
        self.peers
            .laggards
            .retain(|key, laggard| now < laggard.linked_at + LIFETIME && council.id_of(key).is_some());
        self.trim_history();
    }

    /// Drops the batches before the previous snapshot, unless a laggard needs them.
    pub(super) fn trim_history(&mut self) {
        let previous = self.snapshots.previous;
        let needed_after =
            self.peers.laggards.values().map(|laggard| laggard.executed).fold(previous, Sequence::min);
        self.history.forget_through(needed_after);
        self.history.limit_through(previous, BACKLOG_BYTES.max(2 * self.state.period()));
    }
}

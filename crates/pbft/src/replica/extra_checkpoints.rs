//! Extra checkpoints, which replicas sign when their view may soon end.
//!
//! A call for a new view has a certificate for each sequence above the stable checkpoint, and a NewView has a quorum of
//! calls. In a large council, the batches since the last regular checkpoint would fill the lines for many timeouts. So
//! replicas certify their present state first, and their calls name only the batches in flight.
//!
//! An extra checkpoint is an ordinary one at another sequence, and safety never depended on the interval. A council that
//! orders its requests well within a term signs none.

use super::{Mode, Replica, progress::has_passed};
use crate::{Checkpoint, Sequence, StateDigest};

/// The state that a replica needs for extra checkpoints.
#[derive(Clone, Hash, Debug, Default)]
pub(super) struct ExtraCheckpoints {
    /// False unless the application can do without a snapshot of each stable state.
    are_allowed: bool,
    /// The last executed sequence with its state, unless that is unknown or ends the epoch.
    pub(super) latest: Option<Checkpoint>,
}

impl Replica {
    /// Makes this replica sign and accept checkpoints at any sequence. The application must keep all decisions, since
    /// it has no snapshots of these states. `state` is its present one, or `None` if the last batch ended an epoch.
    pub fn allow_extra_checkpoints(&mut self, state: Option<StateDigest>) {
        let latest = state.map(|state| Checkpoint { sequence: self.executed, state, next: None });
        self.extra = ExtraCheckpoints { are_allowed: true, latest };
    }

    /// Returns true if every replica signs a checkpoint at this sequence, whatever its batch.
    pub(super) const fn is_regular(&self, sequence: Sequence) -> bool {
        sequence.0.is_multiple_of(self.config.checkpoint_interval)
    }

    /// Returns true if another member's checkpoint may count.
    pub(super) const fn is_possible(&self, checkpoint: &Checkpoint) -> bool {
        self.extra.are_allowed || checkpoint.next.is_some() || self.is_regular(checkpoint.sequence)
    }

    /// Signs the present state if the view may soon end.
    pub(super) fn sign_extra_checkpoint(&mut self) {
        let Some(Checkpoint { sequence, state, .. }) = self.extra.latest else { return };
        let is_new =
            sequence == self.executed && sequence > self.low() && !self.states.contains_key(&sequence);
        if self.extra.are_allowed && is_new && self.expects_view_change() {
            self.reach_checkpoint(sequence, state, None);
        }
    }

    fn expects_view_change(&self) -> bool {
        let is_at_risk = match self.mode {
            Mode::Following | Mode::Retired => return false,
            Mode::Changing { .. } => true,
            // Half a timeout leaves room for a sync and a message before the first call.
            Mode::Active => {
                let soon = self.now.elapsed.saturating_add(self.timeout() / 2);
                has_passed(self.primary_deadline(), soon)
            }
        };
        // f + 1 members can end the view, but they need the others for a certificate.
        let signers = self.checkpoints.get(&self.executed).map_or(0, alloc::collections::BTreeMap::len);
        signers > self.council.max_faulty() || (is_at_risk && !self.is_copying())
    }
}

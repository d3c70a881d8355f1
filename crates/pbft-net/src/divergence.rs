//! Detects a state machine on whose state no quorum agrees.
//!
//! The replica stops only if a quorum certifies another state. If each member computes a different one, as with the
//! order of a `HashMap`, the council would stall without any error.

use std::collections::BTreeMap;

use jurat_pbft::{Checkpoint, Council, ReplicaId, Sequence, StateDigest};

/// Number of checkpoints kept for each member. A stalled council signs no more than these.
const KEPT: usize = 5;
/// Time for which a diverged member keeps running, so that the others receive its checkpoint, in milliseconds.
const GRACE: u64 = 1_000;

#[derive(Default)]
pub(crate) struct Divergence {
    states: BTreeMap<ReplicaId, BTreeMap<Sequence, StateDigest>>,
    /// The sequence of a disputed checkpoint, and the time at which to stop.
    found: Option<(Sequence, u64)>,
}

impl Divergence {
    pub(crate) fn record(&mut self, member: ReplicaId, checkpoint: &Checkpoint) {
        let states = self.states.entry(member).or_default();
        states.insert(checkpoint.sequence, checkpoint.state);
        if states.len() > KEPT {
            states.pop_first();
        }
    }

    /// Forgets the checkpoints of a member with a new link. It may have restarted with corrected code, and otherwise
    /// repeats them once the cluster stalls.
    pub(crate) fn forget(&mut self, member: ReplicaId) {
        self.states.remove(&member);
    }

    /// Returns true if the member is about to stop.
    pub(crate) const fn is_found(&self) -> bool {
        self.found.is_some()
    }

    /// Returns the sequence of the disputed checkpoint, once it is time to stop.
    pub(crate) fn due(&self, now: u64) -> Option<Sequence> {
        self.found.filter(|(_, deadline)| *deadline <= now).map(|(sequence, _)| sequence)
    }

    /// Looks for a sequence at which so many members contradict this one that its state can't reach a quorum. That takes
    /// more than f members, so liars can't cause it.
    pub(crate) fn check(&mut self, own: ReplicaId, council: &Council, now: u64) {
        for (sequence, state) in self.states.get(&own).into_iter().flatten() {
            let claims = council.members().filter_map(|member| self.states.get(&member)?.get(sequence));
            if claims.filter(|claim| *claim != state).count() > council.size() - council.quorum() {
                self.found.get_or_insert((*sequence, now + GRACE));
                break;
            }
        }
    }
}

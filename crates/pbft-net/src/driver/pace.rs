//! Measures how long members take to send the batches that this one requests.
//!
//! The replica asks another member for a range that is late. On a slow link, the first response is then still on its way,
//! and both copies use up the bandwidth that catching up needs.

use std::collections::BTreeMap;

use jurat_pbft::{Council, ReplicaId, Sequence};

#[derive(Default)]
pub(super) struct Pace {
    /// The last sequence of each member's open request, and the time of the request.
    requests: BTreeMap<ReplicaId, (Sequence, u64)>,
    /// The duration of each member's recent responses, in milliseconds.
    durations: BTreeMap<ReplicaId, u64>,
}

impl Pace {
    pub(super) fn note_request(&mut self, member: ReplicaId, through: Sequence, now: u64) {
        self.requests.insert(member, (through, now));
    }

    /// Records a batch from a member. Returns the time that f + 1 members need, which liars can't raise.
    pub(super) fn note_batch(
        &mut self,
        member: ReplicaId,
        sequence: Sequence,
        now: u64,
        council: &Council,
    ) -> u64 {
        if let Some(&(through, requested_at)) = self.requests.get(&member) {
            let duration = self.durations.entry(member).or_default();
            if sequence == through {
                self.requests.remove(&member);
                *duration /= 2;
            }
            *duration = (now - requested_at).max(*duration);
        }
        self.durations.retain(|member, _| council.contains(*member));
        let mut durations: Vec<_> = self.durations.values().copied().collect();
        durations.sort_unstable_by(|a, b| b.cmp(a));
        durations.get(council.max_faulty()).copied().unwrap_or(0)
    }
}

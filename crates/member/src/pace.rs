//! The pace at which a node copies batches.
//!
//! All answers share the node's line. If they queued for long, the replica would take their senders for slow, and request
//! the same batches from others. So requests grow only while their answers don't queue, and the replica is told how long
//! answers take.

use std::collections::BTreeMap;

use jurat_pbft::ReplicaId;

/// Maximum number of batches that a node requests from a member at once.
const MAX_BATCHES: u64 = 16;
/// Time by which an answer may be slower than the member's fastest one before the requests shrink, in milliseconds.
const MAX_QUEUEING: u64 = 500;

/// The measurements of each member that was asked for batches. Times are in milliseconds.
#[derive(Debug, Default)]
pub(crate) struct Pace(BTreeMap<ReplicaId, Source>);

#[derive(Debug)]
struct Source {
    /// Number of batches in the next request.
    batches: u64,
    awaited: Awaited,
    /// The shortest time from a request to its answer.
    fastest: u64,
    /// The longest such time. It fades with each answer.
    slowest: u64,
}

#[derive(Clone, Copy, Debug)]
enum Awaited {
    Nothing,
    /// The answer to a request of this time.
    Since(u64),
    /// The answer to any of several requests, whose time shows nothing.
    Several,
}

impl Pace {
    /// Records a request, and returns the number of batches for it.
    pub(crate) fn ask(&mut self, member: ReplicaId, now: u64) -> u64 {
        let new = Source { batches: 1, awaited: Awaited::Nothing, fastest: u64::MAX, slowest: 0 };
        let source = self.0.entry(member).or_insert(new);
        source.awaited =
            if matches!(source.awaited, Awaited::Nothing) { Awaited::Since(now) } else { Awaited::Several };
        source.batches
    }

    /// Records an answer that has batches.
    pub(crate) fn note_answer(&mut self, member: ReplicaId, now: u64) {
        let Some(source) = self.0.get_mut(&member) else { return };
        let mut has_queued = true;
        if let Awaited::Since(asked_at) = std::mem::replace(&mut source.awaited, Awaited::Nothing) {
            let took = now.saturating_sub(asked_at);
            source.fastest = source.fastest.min(took);
            source.slowest = took.max(source.slowest - source.slowest / 8);
            has_queued = took - source.fastest > MAX_QUEUEING;
        }
        source.batches =
            if has_queued { source.batches / 2 } else { source.batches * 2 }.clamp(1, MAX_BATCHES);
    }

    /// Returns the time that the answers of more than `faulty` members have recently taken.
    pub(crate) fn slow_answer(&self, faulty: usize) -> u64 {
        let mut times: Vec<_> = self.0.values().map(|source| source.slowest).collect();
        times.sort_unstable_by(|a, b| b.cmp(a));
        times.get(faulty).copied().unwrap_or(0)
    }

    /// Forgets the measurements of a member.
    pub(crate) fn forget(&mut self, member: ReplicaId) {
        self.0.remove(&member);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn answer(pace: &mut Pace, member: u16, took: u64) -> u64 {
        let batches = pace.ask(ReplicaId(member), 0);
        pace.note_answer(ReplicaId(member), took);
        batches
    }

    #[test]
    fn requests_grow_at_any_distance_until_their_answers_queue() {
        let mut pace = Pace::default();
        let batches = [900, 900, 900, 900, 900, 1_500, 1_500, 900].map(|took| answer(&mut pace, 0, took));
        assert_eq!(batches, [1, 2, 4, 8, 16, 16, 8, 4]);
    }

    #[test]
    fn neither_a_liar_nor_a_lost_request_makes_answers_look_slow() {
        let mut pace = Pace::default();
        answer(&mut pace, 0, 9_000);
        answer(&mut pace, 1, 100);
        pace.ask(ReplicaId(2), 0);
        answer(&mut pace, 2, 9_000);
        assert_eq!(pace.slow_answer(1), 100);
    }
}

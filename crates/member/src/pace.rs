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
/// Time for which measurements outlast the last request, in milliseconds. The queues take a while to drain.
const MEMORY: u64 = 10_000;
/// Maximum time for which requests for single entries wait without a break, in delays of the line.
const MAX_HOLD: u64 = 4;

/// The measurements of each member that was asked for batches. Times are in milliseconds.
#[derive(Debug, Default)]
pub(crate) struct Pace {
    sources: BTreeMap<ReplicaId, Source>,
    /// Time at which an entry last arrived that a decided batch lacked.
    supplied_at: u64,
    /// End of the last period in which requests for single entries may wait.
    held_until: u64,
}

#[derive(Debug)]
struct Source {
    /// Number of batches in the next request.
    batches: u64,
    awaited: Awaited,
    /// Time of the last request.
    asked_at: u64,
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
        let new =
            Source { batches: 1, awaited: Awaited::Nothing, asked_at: now, fastest: u64::MAX, slowest: 0 };
        let source = self.sources.entry(member).or_insert(new);
        source.awaited =
            if matches!(source.awaited, Awaited::Nothing) { Awaited::Since(now) } else { Awaited::Several };
        source.asked_at = now;
        source.batches
    }

    /// Records an answer that has batches.
    pub(crate) fn note_answer(&mut self, member: ReplicaId, now: u64) {
        let Some(source) = self.sources.get_mut(&member) else { return };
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
        let mut times: Vec<_> = self.sources.values().map(|source| source.slowest).collect();
        times.sort_unstable_by(|a, b| b.cmp(a));
        times.get(faulty).copied().unwrap_or(0)
    }

    /// Records the arrival of entries that a decided batch lacked.
    pub(crate) const fn note_supply(&mut self, now: u64) {
        self.supplied_at = now;
    }

    /// Returns true if requests for single entries should wait, on a line that delays entries so long. They do while
    /// missing ones are still arriving, or a copy is under way.
    pub(crate) fn holds_back(&mut self, delay: u64, now: u64) -> bool {
        let is_awaited = |source: &Source| {
            !matches!(source.awaited, Awaited::Nothing) && now < source.asked_at + 2 * delay
        };
        if now >= self.supplied_at + delay && !self.sources.values().any(is_awaited) {
            return false;
        }
        // A liar could supply one entry at a time, so requests pass for one delay after each hold.
        if now >= self.held_until + delay {
            self.held_until = now + MAX_HOLD * delay;
        }
        now < self.held_until
    }

    /// Forgets all measurements if no member was asked for a while.
    pub(crate) fn expire(&mut self, now: u64) {
        if self.sources.values().all(|source| source.asked_at + MEMORY <= now) {
            self.sources.clear();
        }
    }

    /// Forgets the measurements of a member.
    pub(crate) fn forget(&mut self, member: ReplicaId) {
        self.sources.remove(&member);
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
    fn requests_wait_for_copies_and_for_entries_but_not_for_ever() {
        let mut pace = Pace::default();
        pace.ask(ReplicaId(0), 1_000);
        assert_eq!([2_999, 3_000].map(|now| pace.holds_back(1_000, now)), [true, false]);

        let trickled = [10_000, 13_999, 14_000, 14_999, 15_000].map(|now| {
            pace.note_supply(now);
            pace.holds_back(1_000, now)
        });
        assert_eq!(trickled, [true, true, false, false, true]);

        pace.note_answer(ReplicaId(0), 1_700);
        let remembered = [MEMORY, 1_000 + MEMORY].map(|now| {
            pace.expire(now);
            pace.slow_answer(0)
        });
        assert_eq!(remembered, [700, 0]);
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

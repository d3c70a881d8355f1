//! Members' entries that wait to be checked. Each member has a queue, and they are served in turn, so that a
//! flood from one does not delay the others.

use std::{
    collections::{BTreeMap, VecDeque},
    ops::Bound::{Excluded, Unbounded},
};

use jurat_codec::EntryBytes;
use jurat_pbft::ReplicaId;

use super::{BATCH, weight};

/// Maximum size of a member's waiting entries in bytes. Further entries are dropped and counted.
const MEMBER_BYTES: usize = 16 << 20;
/// Memory used by a waiting entry, besides its bytes.
const ENTRY_BYTES: usize = 64;

/// The queues of all members.
#[derive(Debug, Default)]
pub(super) struct MemberQueues {
    /// Queues of the members with waiting entries. None is empty.
    queues: BTreeMap<ReplicaId, MemberQueue>,
    /// The member that was served last.
    last: ReplicaId,
}

#[derive(Debug, Default)]
struct MemberQueue {
    /// Waiting entries, in batches of at most [`BATCH`].
    batches: VecDeque<Vec<EntryBytes>>,
    bytes: usize,
}

fn bytes_of(entries: &[EntryBytes]) -> usize {
    entries.iter().map(|entry| entry.0.len() + ENTRY_BYTES).sum()
}

impl MemberQueues {
    /// Adds entries. Returns false if there are none, or if too many of this member's are waiting.
    pub(super) fn push(&mut self, member: ReplicaId, entries: &[EntryBytes]) -> bool {
        let bytes = bytes_of(entries);
        let waiting = self.queues.get(&member).map_or(0, |queue| queue.bytes);
        if entries.is_empty() || waiting + bytes > MEMBER_BYTES {
            return false;
        }

        let heaviest = entries.iter().map(weight).max().unwrap_or(1);
        let queue = self.queues.entry(member).or_default();
        queue.bytes += bytes;
        queue.batches.extend(entries.chunks(BATCH.div_ceil(heaviest)).map(<[_]>::to_vec));
        true
    }

    /// Returns the next entries of the member whose turn it is.
    pub(super) fn pop(&mut self) -> Option<(ReplicaId, Vec<EntryBytes>)> {
        let after = self.queues.range((Excluded(self.last), Unbounded)).next();
        let member = *after.or_else(|| self.queues.first_key_value())?.0;
        let queue = self.queues.get_mut(&member)?;
        let entries = queue.batches.pop_front()?;
        queue.bytes -= bytes_of(&entries);
        if queue.batches.is_empty() {
            self.queues.remove(&member);
        }
        self.last = member;
        Some((member, entries))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entries(count: usize, bytes: usize) -> Vec<EntryBytes> {
        vec![EntryBytes(vec![0; bytes].into()); count]
    }

    #[test]
    fn long_entries_make_short_turns() {
        let mut queues = MemberQueues::default();
        assert!(queues.push(ReplicaId(1), &entries(BATCH, 31 << 10)));
        assert_eq!(queues.pop().unwrap().1.len(), BATCH / 32);
    }

    #[test]
    fn a_flood_of_one_member_keeps_no_other_waiting() {
        let (mut queues, [flooding, honest, other]) = (MemberQueues::default(), [1, 2, 3].map(ReplicaId));
        // The limit holds however small the frames are, and even for empty entries.
        let taken = (0..1_000_000).take_while(|_| queues.push(flooding, &entries(1, 0))).count();
        assert_eq!(taken, MEMBER_BYTES / ENTRY_BYTES);
        assert!(queues.push(honest, &entries(BATCH + 1, 1_000)));
        assert!(queues.push(other, &entries(1, 1_000)));
        assert!(queues.push(honest, &entries(BATCH, 1)));
        let turns: Vec<_> =
            (0..7).filter_map(|_| queues.pop()).map(|(member, entries)| (member.0, entries.len())).collect();
        assert_eq!(turns, [(1, 1), (2, BATCH), (3, 1), (1, 1), (2, 1), (1, 1), (2, BATCH)]);
        assert!(queues.push(flooding, &entries(1, 0)), "there is room again");
        assert_eq!(std::iter::from_fn(|| queues.pop()).count(), taken - 2);
        assert!(queues.queues.is_empty());
    }
}

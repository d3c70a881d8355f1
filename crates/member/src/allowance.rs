//! Limits on the requests and data that one member may send: everything that costs more to process than to
//! send.

use jurat_gossip::{Budget, Verdict};

/// Entries and decisions that a member may request: per second, and as a burst. Looking them up takes work.
const LOOKUPS: (u64, u64) = (50_000, 100_000);
/// Bytes sent to a member in answer to these requests: per second, and as a burst.
const ANSWERED_BYTES: (u64, u64) = (64 << 20, 128 << 20);
/// Entries that a member may send: per second, and as a burst. Each is hashed and looked up before it is
/// known to be useful.
const ENTRIES: (u64, u64) = (100_000, 200_000);
/// Certified checkpoints that a member may request, and that it may send: per second, and as a burst. Honest
/// members do so twice a second.
const CHECKPOINTS: (u64, u64) = (10, 100);
/// Private commitments that a member may submit or forward: per second, and as a burst.
const COMMITMENTS: (u64, u64) = (100, 2_000);
/// Changes of the council that a member may submit: per second, and as a burst. Judging one takes a signature
/// check for each of its signers.
const CHANGES: (u64, u64) = (1, 16);
/// Renewed cosignatures that a member may send: per second, and as a burst.
const REFRESHES: (u64, u64) = (1, 4);
/// Times that all waiting entries are sent to a member whose link comes up: per second, and as a burst.
const GREETINGS: (u64, u64) = (1, 8);
/// Questions and answers of the roll call that a member may send: per second, and as a burst.
const ROLL_CALLS: (u64, u64) = (5, 16);
/// Frames about a lost journal that a member may send: per second, and as a burst.
const RECOVERY_MESSAGES: (u64, u64) = (10, 32);
/// Empty answers that a member gets to its requests for batches: per second, and as a burst. It may ask again at once.
const DECLINES: (u64, u64) = (10, 32);

/// Remaining allowance of a member.
#[derive(Debug)]
pub(super) struct Allowance {
    lookups: Budget,
    entries: Budget,
    answered_bytes: Budget,
    asked_checkpoints: Budget,
    sent_checkpoints: Budget,
    commitments: Budget,
    forwarded_commitments: Option<Budget>,
    /// With the number of allowances that it covers.
    proposed_commitments: Option<(u64, Budget)>,
    changes: Budget,
    refreshes: Budget,
    greetings: Budget,
    roll_calls: Budget,
    recovery_messages: Budget,
    declines: Budget,
    /// Time at which this node, as a member, saw the member's last rejoin take effect.
    pub(super) rejoined_at: Option<u64>,
    /// Number and total bytes of the entries accepted from a node that has left the council.
    handed_over: (usize, usize),
}

impl Allowance {
    pub(super) const fn new(now: u64) -> Self {
        const fn budget((per_second, at_once): (u64, u64), now: u64) -> Budget {
            Budget::new(per_second, at_once, now)
        }
        Self {
            lookups: budget(LOOKUPS, now),
            entries: budget(ENTRIES, now),
            answered_bytes: budget(ANSWERED_BYTES, now),
            asked_checkpoints: budget(CHECKPOINTS, now),
            sent_checkpoints: budget(CHECKPOINTS, now),
            commitments: budget(COMMITMENTS, now),
            forwarded_commitments: None,
            proposed_commitments: None,
            changes: budget(CHANGES, now),
            refreshes: budget(REFRESHES, now),
            greetings: budget(GREETINGS, now),
            roll_calls: budget(ROLL_CALLS, now),
            recovery_messages: budget(RECOVERY_MESSAGES, now),
            declines: budget(DECLINES, now),
            rejoined_at: None,
            handed_over: (0, 0),
        }
    }

    /// Returns true if the member may request this number of entries. `answer` is the maximum size of one
    /// answer, in bytes.
    pub(super) fn may_look_up(&mut self, entries: u64, answer: u64, now: u64) -> bool {
        self.answered_bytes.left(now) >= answer && takes(&mut self.lookups, entries, now)
    }

    /// Like [`may_look_up`](Self::may_look_up), without using up anything.
    pub(super) fn covers(&mut self, entries: u64, answer: u64, now: u64) -> bool {
        self.answered_bytes.left(now) >= answer && self.lookups.left(now) >= entries.min(LOOKUPS.1)
    }

    pub(super) fn may_send_entry(&mut self, now: u64) -> bool {
        takes(&mut self.entries, 1, now)
    }

    /// Returns true if a node that has left the council may hand over another entry of this size. Its pool
    /// cannot have held more than `most_entries` and `most_bytes`.
    pub(super) const fn may_hand_over(
        &mut self,
        bytes: usize,
        most_entries: usize,
        most_bytes: usize,
    ) -> bool {
        let (entries, before) = self.handed_over;
        let fits = entries < most_entries && bytes <= most_bytes.saturating_sub(before);
        if fits {
            self.handed_over = (entries + 1, before + bytes);
        }
        fits
    }

    /// Records the size of an answer sent to the member.
    pub(super) fn answered(&mut self, bytes: u64, now: u64) {
        let _ = self.answered_bytes.spend(bytes, now);
    }

    pub(super) fn may_ask_for_checkpoint(&mut self, now: u64) -> bool {
        takes(&mut self.asked_checkpoints, 1, now)
    }

    pub(super) fn may_send_checkpoint(&mut self, now: u64) -> bool {
        takes(&mut self.sent_checkpoints, 1, now)
    }

    pub(super) fn may_hand_in_commitment(&mut self, now: u64) -> bool {
        takes(&mut self.commitments, 1, now)
    }

    /// Returns true if a backup may forward another commitment to this primary. Each `faulty` member may have spent its
    /// allowance at that backup alone, and a refusal would look like censorship.
    pub(super) fn may_forward_commitment(&mut self, faulty: u64, now: u64) -> bool {
        let new = || Budget::new(faulty * COMMITMENTS.0, faulty * COMMITMENTS.1, now);
        takes(self.forwarded_commitments.get_or_insert_with(new), 1, now)
    }

    /// Returns true if this primary's proposals may bring in another commitment. An honest one takes them from at most
    /// this many `allowances`, and may have saved up a `pool` of them.
    pub(super) fn may_propose_commitment(&mut self, allowances: u64, pool: u64, now: u64) -> bool {
        let at_once = pool.saturating_add(allowances * COMMITMENTS.1);
        let new = || (allowances, Budget::new(allowances * COMMITMENTS.0, at_once, now));
        self.proposed_commitments.take_if(|(covered, _)| *covered != allowances);
        takes(&mut self.proposed_commitments.get_or_insert_with(new).1, 1, now)
    }

    pub(super) fn may_hand_in_change(&mut self, now: u64) -> bool {
        takes(&mut self.changes, 1, now)
    }

    pub(super) fn may_refresh(&mut self, now: u64) -> bool {
        takes(&mut self.refreshes, 1, now)
    }

    pub(super) fn may_call_roll(&mut self, now: u64) -> bool {
        takes(&mut self.roll_calls, 1, now)
    }

    pub(super) fn may_send_recovery_message(&mut self, now: u64) -> bool {
        takes(&mut self.recovery_messages, 1, now)
    }

    pub(super) fn may_be_declined(&mut self, now: u64) -> bool {
        takes(&mut self.declines, 1, now)
    }

    pub(super) fn may_be_greeted(&mut self, now: u64) -> bool {
        takes(&mut self.greetings, 1, now)
    }
}

fn takes(budget: &mut Budget, units: u64, now: u64) -> bool {
    budget.spend(units, now) == Verdict::Take
}

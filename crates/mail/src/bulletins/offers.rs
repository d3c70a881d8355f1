//! Letters on their way to other members, sent in order and no faster than they are accepted.
//!
//! A letter goes to its recipient and, while the recipient is away, to all members, which keep it. Letters that
//! were not accepted are offered again, at longer and longer intervals.

use std::collections::{BTreeMap, VecDeque};

use jurat_crypto::{Digest, VerifyingKey};
use jurat_gossip::{Budget, Verdict};
use jurat_pbft::ReplicaId;

use crate::MailExchange;

/// Bytes of letters sent to one member, per second and at once: a quarter of its quota.
const PACE: (u64, u64) = (2 << 20, 4 << 20);
/// Minimum number of extra bytes that a letter counts for: members limit the number of messages, too.
const EACH: u64 = 256;
/// Time until letters that were not accepted are offered again, in milliseconds. It doubles each time.
const AGAIN_MILLIS: u64 = 60_000;
/// Maximum time until letters are offered again, in milliseconds.
const MAX_AGAIN_MILLIS: u64 = 16 * 60_000;
/// Time between two looks at letters that are waiting for their turn, in milliseconds.
const TURN_MILLIS: u64 = 50;

/// The letters for one member.
#[derive(Debug)]
struct LetterQueue {
    key: VerifyingKey,
    queue: VecDeque<Digest>,
    budget: Budget,
    again_at: u64,
    wait: u64,
}

/// The letters for all members with a link.
#[derive(Debug, Default)]
pub(super) struct Offers(BTreeMap<ReplicaId, LetterQueue>);

impl Offers {
    /// Begins to offer a member all letters that it should have, once there is a link.
    pub(super) fn open(&mut self, member: ReplicaId, key: VerifyingKey, mail: &MailExchange, now: u64) {
        let offer = LetterQueue {
            key,
            queue: mail.letters_for(&key, true).into(),
            budget: Budget::new(PACE.0, PACE.1, now),
            again_at: now + AGAIN_MILLIS,
            wait: AGAIN_MILLIS,
        };
        self.0.insert(member, offer);
    }

    /// Ends the offers to a member whose link is gone.
    pub(super) fn close(&mut self, member: ReplicaId) {
        self.0.remove(&member);
    }

    /// Ends the offers to former members.
    pub(super) fn retain(&mut self, is_member: impl Fn(ReplicaId) -> bool) {
        self.0.retain(|member, _| is_member(*member));
    }

    /// Adds new letters of this node for all members.
    pub(super) fn add(&mut self, letters: &[Digest]) {
        self.0.values_mut().for_each(|offer| offer.queue.extend(letters));
    }

    /// Records that a member accepts letters: those that it refused before may fit now.
    pub(super) fn was_taken(&mut self, member: ReplicaId, now: u64) {
        if let Some(offer) = self.0.get_mut(&member) {
            offer.wait = AGAIN_MILLIS;
            offer.again_at = offer.again_at.min(now + AGAIN_MILLIS);
        }
    }

    /// Returns the letters whose turn it is.
    pub(super) fn next(&mut self, mail: &MailExchange, now: u64) -> Vec<(ReplicaId, Vec<u8>)> {
        let mut letters = Vec::new();
        for (member, offer) in &mut self.0 {
            if now >= offer.again_at && offer.queue.is_empty() {
                offer.queue = mail.letters_for(&offer.key, false).into();
                let is_done = offer.queue.is_empty();
                offer.wait = if is_done { AGAIN_MILLIS } else { (offer.wait * 2).min(MAX_AGAIN_MILLIS) };
                offer.again_at = now + offer.wait;
            }
            while let Some(id) = offer.queue.front() {
                // A letter that was delivered in the meantime is skipped.
                if let Some(letter) = mail.letter(id) {
                    if offer.budget.spend(letter.len() as u64 + EACH, now) != Verdict::Take {
                        break;
                    }
                    letters.push((*member, letter.to_vec()));
                }
                offer.queue.pop_front();
            }
        }
        letters
    }

    /// Latest time of the next letter's turn.
    pub(super) fn next_turn(&self, now: u64) -> u64 {
        let waits = self.0.values().any(|offer| !offer.queue.is_empty());
        if waits { now + TURN_MILLIS } else { u64::MAX }
    }
}

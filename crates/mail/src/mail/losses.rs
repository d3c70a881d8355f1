//! Messages to this node that its reader will never get. The reader sees each, and the author is told if possible.

use std::collections::BTreeMap;

use jurat_bulletin::UnixSeconds;
use jurat_crypto::Digest;
use serde::{Deserialize, Serialize};

use super::{INBOX_LIFE, MailExchange, SENT_LIFE};

/// Maximum number of losses with one author and one reason. All sources count as one author.
pub(super) const MAX_LOSSES_ALIKE: usize = 256;

/// The reason why a message is lost.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum LossReason {
    /// No secret of the recipient opens it.
    #[error("the recipient's node has no key that opens it")]
    Unopened,
    /// Its file or one of its parts is missing.
    #[error("it did not arrive completely")]
    Incomplete,
    /// The inbox never had room for it.
    #[error("the inbox was full until it expired")]
    NoRoom,
    /// The storage key that sealed it is gone.
    #[error("it was stored under a key that is missing from data/owner")]
    Unreadable,
    /// This node confirmed it, and was then restored to an earlier state. Only stored records have this reason.
    #[error("it came after the backup from which this node was restored")]
    RolledBack,
    /// This node was away for so long that all messages written up to this second have expired. Only stored records
    /// have this reason.
    #[error("this node was away for longer than the members keep mail")]
    Away(u32),
}

impl LossReason {
    /// The reasons that an author can be told.
    pub(crate) const TOLD: [Self; 2] = [Self::Unopened, Self::Incomplete];

    /// Returns the number by which an author is told of the loss.
    pub(crate) const fn code(self) -> u8 {
        if matches!(self, Self::Incomplete) { 2 } else { 1 }
    }

    /// Returns the mark that a recipient confirms in place of a lost letter.
    pub(crate) fn mark(self, letter: &Digest) -> Digest {
        Digest::of_parts(&[b"jurat/v1/letter-lost\n", &[self.code()], letter.as_bytes()])
    }
}

/// A lost message to this node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Loss {
    /// The author's link key; `None` for a source, or if the author is unknown.
    pub author: Option<[u8; 32]>,
    /// The earliest second in which the message is known to have existed, or the beginning of an absence.
    pub time: u32,
    /// The cause.
    pub reason: LossReason,
    /// The second in which the reader saw the loss.
    pub seen: Option<u32>,
}

impl Loss {
    pub(crate) const fn new(author: Option<[u8; 32]>, time: u32, reason: LossReason) -> Self {
        Self { author, time, reason, seen: None }
    }

    /// Returns the loss that has to make room for this one, if any: a seen one, or else the oldest.
    fn displaces(&self, losses: &BTreeMap<Digest, Self>) -> Option<Digest> {
        let alike =
            losses.iter().filter(|(_, other)| (other.author, other.reason) == (self.author, self.reason));
        alike.clone().nth(MAX_LOSSES_ALIKE - 1)?;
        alike.min_by_key(|(_, other)| (other.seen.is_none(), other.time)).map(|(id, _)| *id)
    }
}

impl MailExchange {
    /// Returns the losses, the oldest first.
    #[must_use]
    pub fn losses(&self) -> Vec<(Digest, Loss)> {
        let mut losses: Vec<_> = self.records.losses.iter().map(|(id, loss)| (*id, *loss)).collect();
        losses.sort_by_key(|(_, loss)| loss.time);
        losses
    }

    /// Returns the number of messages that wait at the members because the inbox is full.
    #[must_use]
    pub fn deferred(&self) -> usize {
        self.records.deferred.len()
    }

    pub(crate) fn has_seen_loss(&mut self, id: &Digest, now: UnixSeconds) {
        if let Some(loss) = self.records.losses.get(id).copied().filter(|loss| loss.seen.is_none()) {
            self.records.losses.insert(*id, Loss { seen: Some(now.0), ..loss });
        }
    }

    /// Returns the mark to confirm in place of a letter to this node, if that is lost.
    pub(crate) fn loss_mark(&self, id: &Digest) -> Option<Digest> {
        // A letter that never found room may still be offered by a member whose clock is behind.
        let loss = self.records.losses.get(id).filter(|loss| loss.reason != LossReason::NoRoom)?;
        Some(loss.reason.mark(id))
    }

    pub(super) fn lose(&mut self, id: Digest, loss: Loss) {
        self.records.deferred.remove(&id);
        if self.loss_mark(&id).is_some() {
            return;
        }
        if let Some(displaced) = loss.displaces(&self.records.losses) {
            *self.counts.refused.entry("too_many_losses").or_default() += 1;
            // Each start finds all unreadable rows again, and must not report them in turns.
            if loss.reason == LossReason::Unreadable {
                return;
            }
            self.records.losses.remove(&displaced);
        }
        self.records.losses.insert(id, loss);
    }

    /// Notes that a message has to wait at the members until the inbox has room.
    pub(super) fn defer(&mut self, id: Digest, author: Option<[u8; 32]>, written: UnixSeconds) {
        let loss = Loss::new(author, written.0, LossReason::NoRoom);
        if !self.records.deferred.contains_key(&id) && loss.displaces(&self.records.deferred).is_none() {
            self.records.deferred.insert(id, loss);
        }
    }

    /// Gives up the messages that can't come any more, and forgets the losses that were seen long ago.
    pub(super) fn expire_losses(&mut self, now: UnixSeconds) {
        let is_over = |time: u32, life| time.saturating_add(life) < now.0;
        for (id, loss) in self.records.deferred.expire(|loss| is_over(loss.time, INBOX_LIFE)) {
            self.lose(id, loss);
        }
        for (id, _) in self.records.awaited.expire(|arrived| is_over(*arrived, INBOX_LIFE)) {
            self.give_up(&id);
        }
        // An unreadable row stays on the disk, and would be reported again.
        self.records.losses.expire(|loss| {
            loss.reason != LossReason::Unreadable && loss.seen.is_some_and(|seen| is_over(seen, SENT_LIFE))
        });
    }
}

//! Letters to other members, kept until the recipient has them.
//!
//! Each member keeps the letters that their authors send it, and its own. Each author has a share of the room,
//! so that nobody's letters keep those of others out.

use std::collections::BTreeMap;

use jurat_bulletin::{PrivateEvent, PrivatePayload, PrivateRefusal, UnixSeconds};
use jurat_crypto::{Digest, VerifyingKey};
use jurat_log::PrivateCommitment;

use super::{INBOX_LIFE, LossReason, MailExchange, MailRefusal, MailRow, entry_of, shares::Shares};

/// Maximum number of remembered letters that one recipient has reported and that this node did not keep.
const MAX_FILED_ELSEWHERE: usize = 64;

#[derive(Debug)]
pub(super) struct Spooled {
    pub(super) author: [u8; 32],
    pub(super) recipient: [u8; 32],
    /// A number that orders the author's letters as they were written.
    pub(super) sequence: u64,
    pub(super) until: UnixSeconds,
    pub(super) bytes: Vec<u8>,
    pub(super) order: Option<PrivateCommitment>,
}

/// The letters that are waiting here for other members.
#[derive(Debug, Default)]
pub(super) struct Spool {
    letters: BTreeMap<Digest, Spooled>,
    /// The letter and the reason that each possible report of a loss stands for.
    loss_marks: BTreeMap<Digest, (Digest, LossReason)>,
    shares: Shares,
}

impl Spool {
    /// Returns true if there is room for `letters` more letters of an author with `bytes` bytes in all.
    pub(super) fn has_room(&self, author: &VerifyingKey, letters: usize, bytes: usize) -> bool {
        self.shares.has_room(author.as_bytes(), letters, bytes)
    }

    fn insert(&mut self, id: Digest, letter: Spooled) {
        self.shares.add(letter.author, letter.bytes.len());
        self.loss_marks.extend(LossReason::TOLD.map(|reason| (reason.mark(&id), (id, reason))));
        self.letters.insert(id, letter);
    }

    fn remove(&mut self, id: &Digest) {
        if let Some(letter) = self.letters.remove(id) {
            self.shares.subtract(&letter.author, letter.bytes.len());
            for reason in LossReason::TOLD {
                self.loss_marks.remove(&reason.mark(id));
            }
        }
    }

    pub(super) fn get(&self, id: &Digest) -> Option<&Spooled> {
        self.letters.get(id)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&Digest, &Spooled)> {
        self.letters.iter()
    }

    /// Removes letters that have waited long enough. Returns their ids.
    pub(super) fn expire(&mut self, now: UnixSeconds) -> Vec<Digest> {
        let over = self.letters.iter().filter(|(_, letter)| letter.until < now).map(|(id, _)| *id);
        let over: Vec<Digest> = over.collect();
        for id in &over {
            self.remove(id);
        }
        over
    }
}

impl MailExchange {
    /// Keeps a letter to another member.
    pub(super) fn spool(&mut self, event: &PrivateEvent, bytes: &[u8]) -> Result<(), MailRefusal> {
        let PrivatePayload::Mail { recipient, .. } = &event.payload else {
            return Err(PrivateRefusal::Schema.into());
        };
        if self.is_stolen(recipient) {
            return Err(MailRefusal::PrekeyOfNobody);
        }
        if !self.spooled.has_room(&event.author, 1, bytes.len()) {
            return Err(MailRefusal::MailboxFull);
        }
        self.counts.spooled += 1;
        let letter = Spooled {
            author: *event.author.as_bytes(),
            recipient: *recipient,
            sequence: event.sequence,
            until: UnixSeconds(event.time.0.saturating_add(INBOX_LIFE)),
            bytes: bytes.to_vec(),
            order: entry_of(event),
        };
        self.spooled.insert(event.commitment, letter);
        Ok(())
    }

    /// Removes the letters that wait for stolen keys. They were written before the report, but the thief would get them.
    pub(super) fn drop_letters_to_stolen_keys(&mut self) {
        let doomed = self.spooled.iter().filter(|(_, letter)| self.is_stolen(&letter.recipient));
        for id in doomed.map(|(id, _)| *id).collect::<Vec<_>>() {
            self.spooled.remove(&id);
            self.remove(MailRow::Letter(id));
            self.note_handed_over(&id);
        }
    }

    /// Handles a member's notice, sent over its own link, that it has a letter, or has read or lost it.
    pub fn take_notice(&mut self, recipient: &VerifyingKey, id: &Digest, now: UnixSeconds) {
        if super::capabilities().contains(id) || self.was_read_by(recipient, id, now) {
            return;
        }
        let lost = self.spooled.loss_marks.get(id).copied();
        let event = lost.map_or(*id, |(event, _)| event);
        if self.spooled.get(&event).is_some_and(|letter| letter.recipient == *recipient.as_bytes()) {
            self.spooled.remove(&event);
            self.remove(MailRow::Letter(event));
            self.note_handed_over(&event);
            match lost {
                Some((_, reason)) => self.was_lost(&event, reason, now),
                None => self.was_delivered(&event, now),
            }
            return;
        }
        // The notice may overtake the letter itself, which comes from another member.
        let filed = self.filed_elsewhere.entry(*recipient.as_bytes()).or_default();
        if !filed.contains(id) {
            filed.truncate(MAX_FILED_ELSEWHERE - 1);
            filed.push_front(*id);
        }
    }

    /// Returns true if the recipient of a letter to another member has reported that it has the letter.
    pub(super) fn was_filed(&self, event: &PrivateEvent) -> bool {
        let PrivatePayload::Mail { recipient, .. } = &event.payload else { return false };
        self.filed_elsewhere.get(recipient).is_some_and(|filed| filed.contains(&event.commitment))
    }

    /// Returns true if a letter is waiting here for another member.
    #[must_use]
    pub fn waits(&self, id: &Digest) -> bool {
        self.spooled.get(id).is_some()
    }

    /// Returns a letter that is waiting here for another member.
    #[must_use]
    pub fn letter(&self, id: &Digest) -> Option<&[u8]> {
        self.spooled.get(id).map(|letter| &*letter.bytes)
    }

    /// Returns the letters that a member should have from this node: those to it and, to be kept for their
    /// recipients, those that this node wrote. Each author's letters are in the order in which they were
    /// written.
    #[must_use]
    pub fn letters_for(&self, member: &VerifyingKey, with_own: bool) -> Vec<Digest> {
        let own = *self.key.verifying_key().as_bytes();
        let wanted =
            |letter: &Spooled| letter.recipient == *member.as_bytes() || with_own && letter.author == own;
        let wanted = self.spooled.iter().filter(|(_, letter)| wanted(letter));
        // The letters to the member itself come first.
        let place =
            |letter: &Spooled| (letter.recipient != *member.as_bytes(), letter.author, letter.sequence);
        let mut wanted: Vec<_> = wanted.map(|(id, letter)| (place(letter), *id)).collect();
        wanted.sort_unstable();
        wanted.into_iter().map(|(_, id)| id).collect()
    }

    /// Returns the events that are waiting for a member.
    pub fn waiting_for(&self, recipient: &VerifyingKey) -> impl Iterator<Item = &Vec<u8>> {
        let key = *recipient.as_bytes();
        self.spooled
            .iter()
            .filter(move |(_, letter)| letter.recipient == key)
            .map(|(_, letter)| &letter.bytes)
    }

    /// Number of letters waiting for other members, all together: nobody needs to know for whom.
    #[must_use]
    pub fn spooled(&self) -> usize {
        self.spooled.letters.len()
    }
}

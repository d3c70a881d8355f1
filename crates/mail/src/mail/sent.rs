//! States of the letters that this node sent.

use std::collections::BTreeMap;

use jurat_bulletin::UnixSeconds;
use jurat_codec as codec;
use jurat_crypto::{Digest, VerifyingKey};
use serde::{Deserialize, Serialize};

use super::{LossReason, MailExchange, MailRow, WEEK};
use crate::sealed_rows::PlainRow;

/// Time for which the state of a sent letter is remembered, in seconds.
pub const SENT_LIFE: u32 = 90 * 24 * 3600;
/// Maximum number of sent letters whose state is remembered.
pub const MAX_SENT: usize = 8_192;

/// The label in the digest with which a reader reports that a letter was read.
const READ_LABEL: &[u8] = b"jurat/v1/letter-read\n";

/// The state of a letter.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SentState {
    /// The letter is waiting at the members until the recipient's node has it.
    Waiting,
    /// The recipient's node has opened and stored the letter, as this node learned in this second.
    Delivered(UnixSeconds),
    /// The letter was read in this second, and the reader lets senders know.
    Read(UnixSeconds),
    /// No confirmation came in time, or the recipient's node has reported the letter as lost.
    Expired,
}

/// A letter that this node sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SentView {
    /// The id of the letter.
    pub id: Digest,
    /// The recipient.
    pub to: VerifyingKey,
    /// Time of sending.
    pub time: UnixSeconds,
    /// The last second in which it can be delivered.
    pub until: UnixSeconds,
    /// Size of the content, in bytes.
    pub length: usize,
    /// The state of the letter.
    pub state: SentState,
}

/// The stored record of a sent letter.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Sent {
    pub(super) to: [u8; 32],
    pub(super) time: u32,
    /// A number that orders this node's messages as they were written.
    pub(super) sequence: u64,
    pub(super) until: u32,
    pub(super) length: u64,
    /// The events that the recipient does not have yet.
    pub(super) waiting: Vec<[u8; 32]>,
    pub(super) delivered: Option<u32>,
    pub(super) read: Option<u32>,
}

impl Sent {
    fn state(&self, now: UnixSeconds) -> SentState {
        match (self.read, self.delivered) {
            (Some(read), _) => SentState::Read(UnixSeconds(read)),
            (None, Some(delivered)) => SentState::Delivered(UnixSeconds(delivered)),
            _ if self.until < now.0 => SentState::Expired,
            _ => SentState::Waiting,
        }
    }
}

/// Returns the mark with which a reader reports that a letter was read. Only the letter's sender and reader
/// know its digest for sure, and the mark goes from one to the other alone.
pub(crate) fn read_mark(id: &Digest) -> Digest {
    Digest::of_parts(&[READ_LABEL, id.as_bytes()])
}

/// The letters that this node sent.
#[derive(Debug, Default)]
pub(super) struct SentLetters {
    letters: BTreeMap<Digest, Sent>,
    /// The letter of each event that carries it or a part of it, and of each mark that it was read.
    names: BTreeMap<Digest, Digest>,
}

impl SentLetters {
    fn insert(&mut self, id: Digest, sent: Sent) {
        let events = sent.waiting.iter().map(|event| Digest::from_bytes(*event));
        self.names.extend(events.chain([read_mark(&id)]).map(|name| (name, id)));
        self.letters.insert(id, sent);
    }

    fn remove(&mut self, id: &Digest) {
        self.letters.remove(id);
        self.names.retain(|_, letter| letter != id);
    }

    /// Returns the letter with one of these names.
    fn get_mut(&mut self, name: &Digest) -> Option<(Digest, &mut Sent)> {
        let id = *self.names.get(name)?;
        Some((id, self.letters.get_mut(&id)?))
    }
}

impl MailExchange {
    /// The messages that this node sent, the oldest first.
    #[must_use]
    pub fn sent(&self, now: UnixSeconds) -> Vec<SentView> {
        let mut ids: Vec<_> = self.sent.letters.iter().map(|(id, sent)| (sent.sequence, id)).collect();
        ids.sort_unstable();
        ids.into_iter().filter_map(|(_, id)| self.sent_message(id, now)).collect()
    }

    /// Returns a message that this node sent.
    #[must_use]
    pub fn sent_message(&self, id: &Digest, now: UnixSeconds) -> Option<SentView> {
        let sent = self.sent.letters.get(id)?;
        let returned = self.records.returned.get(id).map(|(_, time)| *time);
        Some(SentView {
            id: *id,
            to: VerifyingKey::from_bytes(sent.to).ok()?,
            time: UnixSeconds(sent.time),
            until: UnixSeconds(returned.unwrap_or(sent.until)),
            length: usize::try_from(sent.length).unwrap_or(usize::MAX),
            state: if returned.is_some() { SentState::Expired } else { sent.state(now) },
        })
    }

    /// Returns the reason for which the recipient has reported a message of this node as lost.
    #[must_use]
    pub fn why_lost(&self, id: &Digest) -> Option<LossReason> {
        self.records.returned.get(id).map(|(reason, _)| *reason)
    }

    /// Records that one of this node's letters, or a part of one, is lost.
    pub(super) fn was_lost(&mut self, event: &Digest, reason: LossReason, now: UnixSeconds) {
        if let Some((id, _)) = self.sent.get_mut(event) {
            self.records.returned.insert(id, (reason, now.0));
        }
    }

    /// Remembers a letter, and forgets the oldest if there are too many.
    pub(super) fn note_sent(&mut self, id: Digest, sent: Sent) {
        self.store(MailRow::Sent(id), codec::encode(&sent));
        self.names.correspondents.insert(sent.to);
        self.sent.insert(id, sent);
        if self.sent.letters.len() > MAX_SENT
            && let Some(oldest) =
                self.sent.letters.iter().min_by_key(|(_, sent)| sent.sequence).map(|(id, _)| *id)
        {
            self.forget_sent(oldest);
        }
    }

    fn forget_sent(&mut self, id: Digest) {
        self.sent.remove(&id);
        self.records.returned.remove(&id);
        self.remove(MailRow::Sent(id));
    }

    /// Records that the recipient has one of this node's letters, or a part of one.
    pub(super) fn was_delivered(&mut self, event: &Digest, now: UnixSeconds) {
        let Some((id, sent)) = self.sent.get_mut(event) else { return };
        // A node whose prekeys last for a day erases secrets by the calendar, and confirms letters that it can't open.
        let outlives_secret = sent.until < sent.time.saturating_add(WEEK);
        if outlives_secret && sent.until < now.0 {
            return;
        }
        sent.waiting.retain(|waiting| waiting != event.as_bytes());
        if sent.waiting.is_empty() {
            sent.delivered.get_or_insert(now.0);
        }
        let value = codec::encode(sent);
        self.store(MailRow::Sent(id), value);
    }

    /// Records that a member has read one of this node's letters. Returns false if `mark` does not belong to a
    /// letter for that member.
    pub(super) fn was_read_by(&mut self, reader: &VerifyingKey, mark: &Digest, now: UnixSeconds) -> bool {
        let sent = self.sent.get_mut(mark).filter(|(id, _)| read_mark(id) == *mark);
        let Some((id, sent)) = sent.filter(|(_, sent)| sent.to == *reader.as_bytes()) else { return false };
        if sent.read.is_none() {
            sent.read = Some(now.0);
            let value = codec::encode(sent);
            self.store(MailRow::Sent(id), value);
        }
        true
    }

    /// Forgets letters that were sent long ago.
    pub(super) fn expire_sent(&mut self, now: UnixSeconds) {
        let is_over = |sent: &Sent| sent.time.saturating_add(SENT_LIFE) < now.0;
        let over = self.sent.letters.iter().filter(|(_, sent)| is_over(sent)).map(|(id, _)| *id);
        over.collect::<Vec<_>>().into_iter().for_each(|id| self.forget_sent(id));
    }

    /// Returns all rows that store sent letters.
    pub(super) fn sent_rows(&self) -> impl Iterator<Item = PlainRow<MailRow>> {
        self.sent.letters.iter().map(|(id, sent)| PlainRow::open(MailRow::Sent(*id), codec::encode(sent)))
    }

    pub(super) fn restore_sent(&mut self, id: Digest, value: &[u8]) -> bool {
        let Ok(sent) = codec::decode::<Sent>(value) else { return false };
        // The next letter comes after it, though the clock was set back meanwhile.
        self.sequence = self.sequence.max(sent.sequence);
        self.names.correspondents.insert(sent.to);
        self.sent.insert(id, sent);
        true
    }
}

#[cfg(test)]
mod pins {
    use jurat_pins::check;

    use super::*;

    #[test]
    fn sent_letter() {
        let (waiting, delivered, read) = (vec![[6; 32]], Some(7), Some(8));
        check(
            "sent row",
            &[Sent { to: [1; 32], time: 2, sequence: 3, until: 4, length: 5, waiting, delivered, read }],
        );
    }
}

//! Messages to this node: filed once, and kept until they are erased.
//!
//! A letter is opened when it comes, and stored sealed only by this node's storage key. So it can be read when
//! the prekey that it was sealed to is long gone, and nobody can read it once it is erased. Reading only marks
//! a message. A message in several letters is shown once all of them are there.

use std::collections::BTreeMap;

use jurat_bulletin::{Effort, Message, PrivateEvent, PrivatePayload, Received, UnixSeconds};
use jurat_codec as codec;
use jurat_crypto::{Digest, OpenError, Opened, VerifyingKey};
use jurat_log::{LeafIndex, PrivateCommitment};
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use super::{
    INBOX_LIFE, Loss, LossReason, MailExchange, MailRefusal, MailRow, PREKEY_LIFE, entry_of,
    parts::{Cargo, Head, Place},
};
use crate::{files::Attachment, sealed_rows::PlainRow};

/// Default time for which a read message is kept, in seconds.
pub const READ_LIFE: u32 = 7 * 24 * 3600;
/// Maximum size of all read messages, in bytes. Those that were read first make room for others.
pub const MAX_READ_BYTES: usize = 64 << 20;
/// Time for which letters wait for the rest of their message, in seconds: as long as anything can be delivered.
const PARTS_LIFE: u32 = PREKEY_LIFE + INBOX_LIFE;
/// Time for which the letters of a non-member wait for the rest, in seconds. They raise the price meanwhile.
const SOURCE_PARTS_LIFE: u32 = 24 * 3600;

/// A message to this node's reader, without its content.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LetterHead {
    /// The id of the message.
    pub id: Digest,
    /// The sender's key; for a member, its link key.
    pub from: VerifyingKey,
    /// The kind of sender.
    pub writer: Writer,
    /// Time of sending by the sender's clock, in seconds since the Unix epoch.
    pub time: u32,
    /// Time of arrival by this node's clock, in seconds since the Unix epoch.
    pub arrived: u32,
    /// Time of reading, in seconds since the Unix epoch; `None` if unread.
    pub read: Option<u32>,
    /// Size of the content, in bytes.
    pub length: usize,
    /// The name of the file, if the message is one.
    pub file: Option<String>,
    /// The message that it answers.
    pub reply_to: Option<Digest>,
    /// The message's entry in the log and the place of that, if the message asks to be ordered.
    pub ordered: Option<(PrivateCommitment, LeafIndex)>,
}

/// The kind of a message's author.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Writer {
    /// A member of the council, writing from its node.
    Member,
    /// Anyone else, who paid with work.
    Anybody,
}

/// A letter that this node keeps for its reader: a message, or a part of one.
pub(super) struct Filed {
    pub(super) writer: Writer,
    pub(super) from: VerifyingKey,
    pub(super) time: u32,
    pub(super) arrived: u32,
    /// A number that orders the letters of one sender and second as they were written.
    pub(super) sequence: u64,
    pub(super) order: Option<PrivateCommitment>,
    pub(super) content: Zeroizing<Vec<u8>>,
    place: Place,
    /// The effort of a source's letter to a guest. It is not stored: zero only makes further cheap letters wait.
    pub(super) paid: Effort,
    /// Time at which its message was read.
    pub(super) read: Option<u32>,
}

impl std::fmt::Debug for Filed {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        // The content of letters is secret.
        f.debug_struct("Filed").field("time", &self.time).finish_non_exhaustive()
    }
}

/// The letters of a message, with the head in the first one if there are several.
pub(super) type Letters<'a> = (Option<&'a Head>, Vec<(Digest, &'a Filed)>);

/// The stored record of a letter.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(Debug))]
struct Stored {
    writer: Writer,
    from: [u8; 32],
    time: u32,
    arrived: u32,
    sequence: u64,
    /// Commitment and tag of its entry in the log, if the letter asks to be ordered.
    order: Option<([u8; 32], [u8; 32])>,
    #[serde(with = "serde_bytes")]
    content: Vec<u8>,
}

impl Filed {
    fn new(writer: Writer, time: UnixSeconds, arrived: UnixSeconds, opened: Opened) -> Self {
        let Opened { author: from, letter } = opened;
        let place = Place::of(&letter.content).0;
        let (time, arrived, content) = (time.0, arrived.0, letter.content);
        Self {
            writer,
            from,
            time,
            arrived,
            sequence: 0,
            order: None,
            content,
            place,
            paid: Effort::new(0),
            read: None,
        }
    }

    /// Creates the letter for a message from a non-member.
    pub(super) fn message(Received { time, opened, .. }: Received, now: UnixSeconds) -> Self {
        Self::new(Writer::Anybody, time, now, opened)
    }

    fn encode(&self) -> Vec<u8> {
        let order = self.order.map(|order| (*order.commitment.as_bytes(), *order.tag.as_bytes()));
        let (from, content) = (*self.from.as_bytes(), self.content.to_vec());
        let Self { writer, time, arrived, sequence, .. } = *self;
        codec::encode(&Stored { writer, from, time, arrived, sequence, order, content })
    }

    fn decode(bytes: &[u8]) -> Option<Self> {
        let Stored { writer, from, time, arrived, sequence, order, content } = codec::decode(bytes).ok()?;
        let order = order.map(|(commitment, tag)| PrivateCommitment {
            commitment: Digest::from_bytes(commitment),
            tag: Digest::from_bytes(tag),
        });
        let (from, place) = (VerifyingKey::from_bytes(from).ok()?, Place::of(&content).0);
        let content = content.into();
        Some(Self {
            writer,
            from,
            time,
            arrived,
            sequence,
            order,
            content,
            place,
            paid: Effort::new(0),
            read: None,
        })
    }

    /// Returns the row that stores the letter. Another row stores that it was read.
    pub(super) fn row(&self, id: Digest) -> PlainRow<MailRow> {
        PlainRow::open(MailRow::Kept(id), self.encode())
    }

    pub(super) fn loss(&self, reason: LossReason) -> Loss {
        Loss::new((self.writer == Writer::Member).then(|| *self.from.as_bytes()), self.time, reason)
    }

    /// Returns the first event of the message that this letter continues, if it does.
    pub(super) const fn first(&self) -> Option<&Digest> {
        match &self.place {
            Place::Next { first, .. } => Some(first),
            Place::Whole | Place::First(_) => None,
        }
    }
}

impl MailExchange {
    /// Opens a letter and keeps it, if it opens and its author has sent it.
    pub(super) fn file(
        &mut self,
        id: Digest,
        event: &PrivateEvent,
        now: UnixSeconds,
    ) -> Result<(), MailRefusal> {
        let PrivatePayload::Mail { ciphertext, .. } = &event.payload else { return Err(MailRefusal::Sealed) };
        let Ok(opened) = self.open(ciphertext, &event.author) else {
            self.lose(id, Loss::new(Some(*event.author.as_bytes()), event.time.0, LossReason::Unopened));
            return Err(MailRefusal::Sealed);
        };

        if self.has_departed(event.author.as_bytes()) {
            self.records.orphans.insert(id, ());
        }
        let filed = Filed::new(Writer::Member, event.time, now, opened);
        self.counts.filed += 1;
        self.keep(id, Filed { sequence: event.sequence, order: entry_of(event), ..filed });
        Ok(())
    }

    /// Returns true if a letter arrived after its author had left. The author's key may be in other hands by then.
    #[must_use]
    pub fn is_orphan(&self, id: &Digest) -> bool {
        self.records.orphans.contains_key(id)
    }

    /// Returns true unless a letter to this node is a file or a part of one.
    pub(super) fn has_words(&self, event: &PrivateEvent) -> bool {
        let PrivatePayload::Mail { ciphertext, .. } = &event.payload else { return true };
        self.open(ciphertext, &event.author)
            .ok()
            .is_none_or(|opened| Cargo::of(&opened.letter.content) == Cargo::Words)
    }

    fn open(&self, ciphertext: &[u8], author: &VerifyingKey) -> Result<Opened, OpenError> {
        let context = Message::context(&self.rules, self.key.verifying_key().as_bytes());
        let opened = self.open_sealed(ciphertext, &context).ok_or(OpenError)?;
        // A sender who passes another's letter off as their own is not its author.
        if opened.author == *author { Ok(opened) } else { Err(OpenError) }
    }

    /// Keeps a letter for this node's reader.
    pub(super) fn keep(&mut self, id: Digest, filed: Filed) {
        // A source hands a member the file before its letter.
        if (filed.writer == Writer::Member || self.contact.is_guest)
            && Attachment::of(&filed.content).is_some()
        {
            self.records.awaited.insert(id, filed.arrived);
        }
        self.records.deferred.remove(&id);
        self.changes.push(filed.row(id));
        self.insert(id, filed);
    }

    fn insert(&mut self, id: Digest, filed: Filed) {
        if filed.writer == Writer::Member {
            self.names.correspondents.insert(*filed.from.as_bytes());
        }
        // The letter has found room after all, or its storage key is back.
        if self.records.losses.get(&id).is_some_and(|loss| loss.reason != LossReason::Incomplete) {
            self.records.losses.remove(&id);
        }
        if filed.writer == Writer::Member {
            self.unread_shares.add(*filed.from.as_bytes(), filed.content.len());
        }
        if filed.writer == Writer::Member || self.records.awaited.contains_key(&id) {
            self.unconfirmed.extend(Attachment::of(&filed.content).map(|file| (id, file.id)));
        }
        if let Place::Next { first, index } = filed.place {
            // The first of two letters with the same number counts; the other is removed when its time is over.
            self.parts.entry((*filed.from.as_bytes(), first)).or_default().entry(index).or_insert(id);
        }
        self.inbox.insert(id, filed);
    }

    /// Returns the letters of a message, the first one first, or `None` if one is missing.
    pub(super) fn letters_of(&self, id: &Digest) -> Option<Letters<'_>> {
        let filed = self.inbox.get(id)?;
        let head = match &filed.place {
            Place::Whole => return Some((None, vec![(*id, filed)])),
            Place::First(head) => head,
            Place::Next { .. } => return None,
        };
        let mut letters = vec![(*id, filed)];
        if head.count > 1 {
            let parts = self.parts.get(&(*filed.from.as_bytes(), *id))?;
            for index in 1..head.count {
                let part = parts.get(&index)?;
                letters.push((*part, self.inbox.get(part)?));
            }
        }
        Some((Some(head), letters))
    }

    /// Returns the messages to this node, read or not, in the order in which they were sent. Messages that ask
    /// to be ordered are included only if `place_of` finds their commitments in the log.
    pub fn letters<E>(
        &self,
        place_of: impl Fn(&PrivateCommitment) -> Result<Option<LeafIndex>, E>,
    ) -> Result<Vec<LetterHead>, E> {
        let letters = self.in_order().into_iter().map(|(id, _)| self.waiting_letter(id, &place_of));
        letters.filter_map(Result::transpose).collect()
    }

    /// Returns one of the [`letters`](Self::letters), without looking at the others.
    pub fn waiting_letter<E>(
        &self,
        id: &Digest,
        place_of: impl Fn(&PrivateCommitment) -> Result<Option<LeafIndex>, E>,
    ) -> Result<Option<LetterHead>, E> {
        let Some((filed, (head, parts))) = self.inbox.get(id).zip(self.letters_of(id)) else {
            return Ok(None);
        };
        let ordered = match filed.order {
            None => None,
            Some(order) => match place_of(&order)? {
                Some(index) => Some((order, index)),
                None => return Ok(None),
            },
        };
        let Filed { writer, from, time, read, .. } = *filed;
        Ok(Some(LetterHead {
            id: *id,
            from,
            writer,
            time,
            arrived: parts.iter().map(|(_, part)| part.arrived).max().unwrap_or(filed.arrived),
            read,
            length: head.map_or(filed.content.len(), |head| head.length),
            file: head.and_then(|head| head.file.clone()),
            reply_to: head.and_then(|head| head.reply_to),
            ordered,
        }))
    }

    /// Returns the first letters of all messages, sorted by time. Those of one author keep the order in which they
    /// were written, even if its clock was set back in between.
    fn in_order(&self) -> Vec<(&Digest, &Filed)> {
        let mut filed: Vec<_> = self.inbox.iter().filter(|(_, filed)| filed.first().is_none()).collect();
        filed.sort_by_key(|(_, filed)| (filed.from, filed.sequence, filed.time));
        let mut before = None;
        let mut placed: Vec<_> = filed
            .into_iter()
            .map(|(id, filed)| {
                let least = before.filter(|(from, _)| *from == filed.from).map_or(0, |(_, time)| time);
                let time = filed.time.max(least);
                before = Some((filed.from, time));
                ((time, filed.sequence), (id, filed))
            })
            .collect();
        placed.sort_by_key(|(place, _)| *place);
        placed.into_iter().map(|(_, letter)| letter).collect()
    }

    /// Returns the content of a message to this node, or `None` if it did not arrive as its sender wrote it.
    #[must_use]
    pub fn content(&self, id: &Digest) -> Option<Zeroizing<Vec<u8>>> {
        let (head, letters) = self.letters_of(id)?;
        match head {
            None => letters.first().map(|(_, letter)| letter.content.clone()),
            Some(head) => head.join(letters.iter().map(|(_, letter)| Place::of(&letter.content).1)),
        }
    }

    /// Returns the author of a message if that is a member.
    pub(crate) fn member_who_wrote(&self, id: &Digest) -> Option<VerifyingKey> {
        self.inbox.get(id).filter(|filed| filed.writer == Writer::Member).map(|filed| filed.from)
    }

    /// Returns the read messages of a member, in the order of reading.
    pub(crate) fn read_letters_of(&self, member: &VerifyingKey) -> Vec<Digest> {
        let is_theirs = |filed: &Filed| filed.writer == Writer::Member && filed.from == *member;
        let theirs = self.inbox.iter().filter(|(_, filed)| filed.first().is_none() && is_theirs(filed));
        let mut read: Vec<_> = theirs.filter_map(|(id, filed)| Some((filed.read?, *id))).collect();
        read.sort_unstable();
        read.into_iter().map(|(_, id)| id).collect()
    }

    /// Sets the time for which read messages are kept, in seconds.
    pub const fn keep_read(&mut self, seconds: u32) {
        self.read_life = seconds;
    }

    /// Time for which read messages are kept, in seconds.
    #[must_use]
    pub const fn read_life(&self) -> u32 {
        self.read_life
    }

    /// Marks a message as read. Returns true if it was there and unread.
    pub fn has_read(&mut self, id: &Digest, now: UnixSeconds) -> bool {
        let is_unread = self.inbox.get(id).is_some_and(|filed| filed.read.is_none());
        if !is_unread || self.letters_of(id).is_none() {
            return false;
        }
        self.mark_read(id, now.0);
        self.store(MailRow::Read(*id), now.0.to_be_bytes().to_vec());
        if self.read_life == 0 {
            return self.forget(id);
        }
        self.bound_read();
        true
    }

    /// Marks all letters of a message as read, so that they no longer count as unread for their author's share.
    fn mark_read(&mut self, id: &Digest, read: u32) {
        for letter in self.names_of(id) {
            let Some(filed) = self.inbox.get_mut(&letter).filter(|filed| filed.read.is_none()) else {
                continue;
            };
            filed.read = Some(read);
            if filed.writer == Writer::Member {
                self.unread_shares.subtract(filed.from.as_bytes(), filed.content.len());
            }
        }
    }

    /// Returns the ids of a letter and of those that continue it.
    fn names_of(&self, id: &Digest) -> Vec<Digest> {
        let parts = self.inbox.get(id).and_then(|filed| self.parts.get(&(*filed.from.as_bytes(), *id)));
        [id].into_iter().chain(parts.into_iter().flat_map(BTreeMap::values)).copied().collect()
    }

    /// Erases a message, read or not. Returns true if it was there. No copy of it can be read once the storage
    /// key is renewed, which is due at once.
    pub fn forget(&mut self, id: &Digest) -> bool {
        let was_there = self.drop_message(id);
        if was_there {
            self.rows.spend();
        }
        was_there
    }

    fn drop_message(&mut self, id: &Digest) -> bool {
        let was_there = self.inbox.get(id).is_some_and(|filed| filed.first().is_none());
        if was_there {
            self.names_of(id).iter().for_each(|letter| self.drop_letter(letter));
            self.remove(MailRow::Read(*id));
        }
        was_there
    }

    pub(super) fn drop_letter(&mut self, id: &Digest) {
        if self.records.awaited.remove(id).is_some() {
            self.give_up(id);
        }
        self.records.orphans.remove(id);
        let Some(filed) = self.inbox.remove(id) else { return };
        self.remove(MailRow::Kept(*id));
        self.remove_unsealed(id);
        self.unconfirmed.remove(id);
        if filed.writer == Writer::Member && filed.read.is_none() {
            self.unread_shares.subtract(filed.from.as_bytes(), filed.content.len());
        }
        if let Place::Next { first, index } = filed.place {
            let message = (*filed.from.as_bytes(), first);
            let Some(parts) = self.parts.get_mut(&message) else { return };
            if parts.get(&index) == Some(id) {
                parts.remove(&index);
            }
            if parts.is_empty() {
                self.parts.remove(&message);
            }
        }
    }

    /// Erases messages that were read long enough ago, and parts of messages that can't be completed any more.
    pub(super) fn expire_inbox(&mut self, now: UnixSeconds) {
        let life = self.read_life;
        let was_read = |filed: &Filed| filed.read.is_some_and(|read| read.saturating_add(life) < now.0);
        let read = self.inbox.iter().filter(|(_, filed)| filed.first().is_none() && was_read(filed));
        for id in read.map(|(id, _)| *id).collect::<Vec<_>>() {
            self.drop_message(&id);
        }

        let now = self.agreed_time(now);
        let is_old = |filed: &Filed| {
            let life = if filed.writer == Writer::Anybody { SOURCE_PARTS_LIFE } else { PARTS_LIFE };
            filed.arrived.saturating_add(life) < now.0
        };
        let is_lost = |(id, filed): &(&Digest, &Filed)| {
            let first = filed.first().unwrap_or(id);
            let is_part = || filed.place != Place::Whole && self.letters_of(first).is_none();
            is_old(filed) && (is_part() || !self.names_of(first).contains(id))
        };
        let lost: Vec<Digest> = self.inbox.iter().filter(is_lost).map(|(id, _)| *id).collect();
        for id in &lost {
            self.drop_part(id);
        }
    }

    /// Drops a letter that is of no use without others. Its message is lost, unless that is whole without it.
    pub(super) fn drop_part(&mut self, id: &Digest) {
        // A source that writes to a member and breaks off is never told that its message is written.
        if let Some(filed) =
            self.inbox.get(id).filter(|filed| filed.writer == Writer::Member || self.contact.is_guest)
            && self.letters_of(filed.first().unwrap_or(id)).is_none()
        {
            self.give_up(id);
        }
        self.drop_letter(id);
    }

    /// Removes read messages to make room for others, beginning with the one that was read first.
    fn bound_read(&mut self) {
        let read = self
            .inbox
            .iter()
            .filter_map(|(id, filed)| Some((filed.read?, *filed.first().unwrap_or(id), filed.content.len())));
        let mut read: Vec<_> = read.collect();
        let mut bytes: usize = read.iter().map(|(_, _, length)| length).sum();
        if bytes <= MAX_READ_BYTES {
            return;
        }
        read.sort_unstable();
        for (_, message, length) in read {
            if bytes > MAX_READ_BYTES || !self.inbox.contains_key(&message) {
                bytes -= length;
                self.drop_message(&message);
            }
        }
    }

    /// Number of unread messages.
    #[must_use]
    pub fn unread(&self) -> usize {
        self.unread_letters().count()
    }

    /// Returns the first letter of each unread message.
    pub(super) fn unread_letters(&self) -> impl Iterator<Item = &Filed> {
        self.inbox.values().filter(|filed| filed.read.is_none() && filed.first().is_none())
    }

    /// Returns all rows that store letters to this node.
    pub(super) fn kept_rows(&self) -> impl Iterator<Item = PlainRow<MailRow>> {
        self.inbox.iter().flat_map(|(id, filed)| {
            let read = filed.read.filter(|_| filed.first().is_none());
            let read = read.map(|read| PlainRow::open(MailRow::Read(*id), read.to_be_bytes().to_vec()));
            [filed.row(*id)].into_iter().chain(read)
        })
    }

    /// Restores a stored letter.
    pub(super) fn restore_kept(&mut self, id: Digest, value: &[u8]) -> bool {
        Filed::decode(value).map(|filed| self.insert(id, filed)).is_some()
    }

    /// Restores the mark that a message was read.
    pub(super) fn restore_read(&mut self, id: &Digest, value: &[u8]) -> bool {
        let read = value.first_chunk().map(|read| u32::from_be_bytes(*read));
        read.filter(|_| self.inbox.contains_key(id)).map(|read| self.mark_read(id, read)).is_some()
    }
}

#[cfg(test)]
mod pins {
    use jurat_pins::{check, check_enum, key, pinned};

    use super::*;

    #[test]
    fn kept_letter() {
        check_enum("letter writer", &[Writer::Member, Writer::Anybody]);
        let letter = Stored {
            writer: Writer::Anybody,
            from: *key(2).as_bytes(),
            time: 3,
            arrived: 4,
            sequence: 5,
            order: Some(([6; 32], [7; 32])),
            content: b"content".into(),
        };
        check("kept row", &[letter]);
        let row = &pinned("kept row")[0];
        assert_eq!(Filed::decode(row).unwrap().encode(), *row);
    }
}

//! Mail and prekeys on the links between members.

use jurat_bulletin::Effort;
use jurat_crypto::{Digest, SealingKey, VerifyingKey};
use jurat_pbft::{Now, ReplicaId};

use super::{BulletinExchange, BulletinMessage, unix_seconds};
use crate::{
    EntryBytes, MailRefusal, MailRow, NotReceived, NotSent, Outgoing, SentLetter, StorageKey,
    mail::{Arrival, capabilities, read_mark},
};

/// Time after which letters that ask to be ordered are submitted again if they are not in the log, in
/// milliseconds.
const ORDER_MILLIS: u64 = 60_000;
/// Interval at which prekeys are sent again, in milliseconds. A member whose clock is behind refuses a new prekey, and
/// has to learn it within the day for which its owner keeps the secret of the former one.
pub(super) const PREKEYS_MILLIS: u64 = 4 * 3_600_000;
/// Maximum number of read letters of one member that are reported again when its link comes up.
const MAX_READ_AGAIN: usize = 256;
/// Maximum number of prekeys in one message: one for each possible member.
const MAX_PREKEYS: usize = 64;

impl BulletinExchange {
    /// Restores the keys that seal letters on the disk. Call this before restoring the letters.
    pub fn restore_storage_keys(&mut self, keys: &[StorageKey]) {
        self.mail.restore_storage_keys(keys);
    }

    /// Restores stored mail, once the council is set. Returns the number of unreadable rows.
    pub fn restore_mail_rows(&mut self, now: Now, rows: Vec<(MailRow, Vec<u8>)>) -> usize {
        self.mail.restore_rows(unix_seconds(now), rows)
    }

    /// Restores the secret of a prekey that is used until `until`.
    pub fn restore_secret(&mut self, secret: SealingKey, until: u32) {
        self.mail.keep_secret(secret, until);
    }

    /// Returns the end of the next prekey's use, if one should be published.
    #[must_use]
    pub fn wants_prekey(&self, now: Now) -> Option<u32> {
        self.me.and_then(|_| self.mail.wants_prekey(unix_seconds(now)))
    }

    /// Publishes a prekey whose secret is already stored.
    pub fn publish_prekey(&mut self, secret: SealingKey, now: Now) {
        self.mail.publish(secret, unix_seconds(now));
        self.send_prekeys(None);
    }

    /// Seals a message to a member, in as many letters as needed, and sends them to all members. For an `ordered`
    /// message, a commitment goes into the log, and its reader sees the message once it is there.
    pub fn send_message(
        &mut self,
        to: &VerifyingKey,
        message: &Outgoing<'_>,
        now: Now,
    ) -> Result<SentLetter, NotSent> {
        let sent = self.mail.send_message(to, message, now.wall.0, &mut self.entropy)?;
        Ok(self.spread_letters(sent, now))
    }

    pub(super) fn spread_letters(&mut self, sent: SentLetter, now: Now) -> SentLetter {
        if self.mail.waits(&sent.id) {
            self.note_outgoing(sent.id, now);
        }
        self.offers.add(&sent.events);
        self.offer_letters(now);
        self.effects.order.extend(sent.order);
        sent
    }

    /// Sets the maximum number of unread messages from outside; at 0, none are accepted.
    pub const fn limit_messages(&mut self, unread: usize) {
        self.mail.limit_messages(unread);
    }

    /// Sets the cost of a stranger's message without congestion. The default is the network's effort.
    pub const fn price_messages(&mut self, least: Effort) {
        self.mail.price_messages(least);
    }

    /// Accepts a message from outside. Returns its id.
    pub fn receive_message(&mut self, message: &[u8], now: Now) -> Result<Digest, NotReceived> {
        self.hold_for_guest(message, now)
            .unwrap_or_else(|| self.mail.receive_message(message, unix_seconds(now)))
    }

    /// Sets the time for which read letters and posts are kept, in seconds.
    pub const fn keep_read(&mut self, seconds: u32) {
        self.mail.keep_read(seconds);
        self.gates.keep_read(seconds);
    }

    /// Sets whether members are told that their letters were read.
    pub const fn tell_when_read(&mut self, tells: bool) {
        self.tells_when_read = tells;
    }

    /// Marks a letter as read. Returns true if it was there and unread.
    pub fn has_read_letter(&mut self, id: &Digest, now: Now) -> bool {
        let from = self.mail.member_who_wrote(id);
        let was_unread = self.mail.has_read(id, unix_seconds(now));
        if let Some(from) = from.filter(|_| was_unread && self.tells_when_read) {
            self.guests.confirm(from.as_bytes(), read_mark(id), now);
            let there = self.neighbours.iter().find(|(_, other)| other.is_up && other.key == from);
            let told = there.map(|(member, _)| (*member, BulletinMessage::Filed(read_mark(id))));
            self.effects.send.extend(told);
        }
        was_unread
    }

    /// Erases a letter, read or not. Returns true if it was there.
    pub fn forget_letter(&mut self, id: &Digest) -> bool {
        self.mail.forget(id)
    }

    /// Sends a member whose link has come up everything that it needs to know.
    pub(super) fn greet(&mut self, member: ReplicaId, key: &VerifyingKey, now: Now) {
        self.effects
            .send
            .extend(capabilities().map(|capability| (member, BulletinMessage::Filed(capability))));
        self.send_prekeys(Some(member));
        let packages = self.gates.published(unix_seconds(now));
        self.effects.send.push((member, BulletinMessage::Packages(packages)));
        if self.tells_when_read {
            let read = self.mail.read_letters_of(key).into_iter().rev().take(MAX_READ_AGAIN);
            let told = read.map(|id| (member, BulletinMessage::Filed(read_mark(&id))));
            self.effects.send.extend(told);
        }
        self.offers.open(member, *key, &self.mail, now.elapsed);
        self.offer_letters(now);
    }

    pub(super) fn hear_prekeys(&mut self, from: ReplicaId, prekeys: &[EntryBytes], now: Now) {
        let Some(sender) = self.neighbours.get(&from).map(|member| member.key) else { return };
        let known = self.mail.prekey_begins(&sender);
        let heard = prekeys.iter().take(MAX_PREKEYS);
        let heard: Vec<_> =
            heard.map(|prekey| self.mail.accept_prekey(&prekey.0, unix_seconds(now))).collect();
        if heard.contains(&Err(MailRefusal::BadPrekey)) {
            self.sent_bad(from, now);
        }
        // The owner erases no secret until it sees that the successor has arrived.
        if self.mail.prekey_begins(&sender) != known {
            self.send_prekeys(Some(from));
        }
    }

    pub(super) fn mail_arrives(&mut self, from: &VerifyingKey, letter: &[u8], now: Now) {
        let arrival = self.mail.arrive_from(from, letter, unix_seconds(now));
        self.acknowledge(letter, arrival, now);
    }

    /// Tells the author and the holders of a letter that it is delivered or lost. Returns false if it is neither.
    pub(super) fn acknowledge(&mut self, letter: &[u8], arrival: Arrival, now: Now) -> bool {
        let mark = match arrival {
            Arrival::Filed(id) => Some(id),
            Arrival::Refused => self.mail.loss_mark(&Digest::of(letter)),
            Arrival::Spooled => None,
        };
        // A letter begins with its author.
        let Some((mark, author)) = mark.zip(letter.first_chunk()) else { return false };
        self.send_to_all(&BulletinMessage::Filed(mark));
        self.guests.confirm(author, mark, now);
        true
    }

    /// Handles a member's notice that it has filed or read a letter, or that it understands messages in parts.
    pub(super) fn letter_was_filed(&mut self, from: ReplicaId, key: &VerifyingKey, id: &Digest, now: Now) {
        self.mail.take_notice(key, id, unix_seconds(now));
        self.offers.was_taken(from, now.elapsed);
    }

    pub(super) fn wake_mail(&mut self, now: Now) {
        self.note_contact(now);
        self.mail.wake(unix_seconds(now));
        self.report_tips(now);
        if now.elapsed >= self.prekeys_at {
            self.prekeys_at = now.elapsed + PREKEYS_MILLIS;
            self.send_prekeys(None);
        }
        if now.elapsed >= self.order_at {
            self.order_at = now.elapsed + ORDER_MILLIS;
            if self.me.is_some() {
                self.effects.order.extend(self.mail.orders());
            }
        }
        self.offer_letters(now);
    }

    fn offer_letters(&mut self, now: Now) {
        for (member, letter) in self.offers.next(&self.mail, now.elapsed) {
            self.effects.send.push((member, BulletinMessage::Mail(EntryBytes(letter.into()))));
        }
    }

    fn send_prekeys(&mut self, to: Option<ReplicaId>) {
        // A prekey begins with its owner. Those of guests travel in their cards.
        let of_member =
            |prekey: &Vec<u8>| prekey.first_chunk().is_some_and(|owner| !self.guests.is_guest(owner));
        let prekeys: Vec<_> =
            self.mail.prekeys().filter(of_member).map(|prekey| EntryBytes(prekey.into())).collect();
        let message = BulletinMessage::Prekeys(prekeys);
        match to {
            Some(member) => self.effects.send.push((member, message)),
            None => self.send_to_all(&message),
        }
    }

    pub(super) fn send_to_all(&mut self, message: &BulletinMessage) {
        let there = self.neighbours.iter().filter(|(_, neighbour)| neighbour.is_up);
        self.effects.send.extend(there.map(|(id, _)| (*id, message.clone())));
    }
}

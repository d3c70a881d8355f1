//! Messages from non-members: stamped, sealed to this node's prekey, and submitted over HTTP.
//!
//! Other members hear nothing of them. A sender gets an answer once the message is durable. It waits in the
//! same inbox as the letters of members, but takes none of their room.

use std::collections::BTreeMap;

use data_encoding::HEXLOWER;
use jurat_bulletin::{Effort, Load, Message, MessageRefusal, UnixSeconds};
use jurat_crypto::{Digest, MAX_LETTER_BYTES, SignedPrekey, VerifyingKey};

use super::{
    MailExchange, MailRow,
    inbox::{Filed, Writer},
    parts::{Cargo, MAX_MESSAGE_BYTES, PART_BYTES},
};

/// Default maximum number of unread messages from non-members.
pub const MAX_UNREAD_MESSAGES: usize = 256;

/// Maximum number of messages remembered until they expire. Half of them may make this node open a letter
/// before the price rises.
pub(super) const MAX_REMEMBERED_MESSAGES: usize = 1_024;

/// The reason for refusing a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum NotReceived {
    /// The node is not a member, or its operator accepts no messages.
    #[error("this node accepts no messages")]
    Closed,
    /// The inbox has as many unread messages as it may.
    #[error("this node's inbox is full until its reader empties it")]
    InboxFull,
    /// The message itself was refused.
    #[error(transparent)]
    Refused(#[from] MessageRefusal),
}

/// The reason why there is nobody to answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum NoWriter {
    /// No message here has an id that begins like this.
    #[error("no message here has this id or sender; if the message is erased, name its sender as key:KEY")]
    NoMessage,
    /// More than one message has an id that begins like this.
    #[error("more than one message has an id that begins like this; give more digits")]
    Ambiguous,
    /// The message came from a member's node.
    #[error("a member sent this message: answer with `jurat dm send`")]
    Member,
}

/// Minimum number of digits of an id that identify a message.
const LEAST_DIGITS: usize = 4;

impl MailExchange {
    /// Returns the key of the non-member who wrote a message, to which an answer can be sealed. `named` is the
    /// beginning of the message's id, or its sender's key in hexadecimal. If all messages of the sender are erased,
    /// the key needs the prefix `key:`.
    pub fn outside_writer(&self, named: &str) -> Result<VerifyingKey, NoWriter> {
        if let Some(key) = named.strip_prefix("key:") {
            return parse_key(key).ok_or(NoWriter::NoMessage);
        }
        let begins_so = |id: &Digest| named.len() >= LEAST_DIGITS && id.to_string().starts_with(named);
        let mut found = self.inbox.iter().filter(|(id, _)| begins_so(id)).map(|(_, filed)| filed);
        match (found.next(), found.next()) {
            (Some(_), Some(_)) => Err(NoWriter::Ambiguous),
            (Some(filed), None) if filed.writer == Writer::Anybody => Ok(filed.from),
            (Some(_), None) => Err(NoWriter::Member),
            (None, _) => {
                // Every second id is a valid key, too, and an answer to it would reach nobody.
                let has_written = |key: &VerifyingKey| self.inbox.values().any(|filed| filed.from == *key);
                parse_key(named).filter(has_written).ok_or(NoWriter::NoMessage)
            }
        }
    }

    /// Sets the maximum number of unread messages; at 0, none are accepted.
    pub const fn limit_messages(&mut self, unread: usize) {
        self.max_messages = unread;
    }

    /// Sets the cost of a message without congestion. The default is the network's effort.
    pub const fn price_messages(&mut self, least: Effort) {
        self.messages.ask_at_least(least);
    }

    /// Cost of a message without congestion.
    #[must_use]
    pub const fn least_price(&self) -> Effort {
        self.messages.least()
    }

    /// Returns the terms for writing to this node: the prekey to seal to, and the effort that a message must
    /// promise now. Returns `None` if the node accepts no messages.
    #[must_use]
    pub fn message_terms(&self, now: UnixSeconds) -> Option<(&SignedPrekey, Effort)> {
        let prekey = self.prekey_for_sealing(self.key.verifying_key().as_bytes())?;
        prekey.key_at(now.0)?;
        (self.max_messages > 0 && !self.contact.has_left).then(|| (prekey, self.message_price(Cargo::Words)))
    }

    /// Returns the maximum size of a non-member's message, in bytes. It takes several letters, for which there must be
    /// room.
    #[must_use]
    pub fn longest_message(&self) -> usize {
        self.max_messages.saturating_mul(PART_BYTES).clamp(MAX_LETTER_BYTES, MAX_MESSAGE_BYTES)
    }

    /// Returns the price of a letter. Unfinished messages count, or sending many at once would avoid the rise.
    pub(crate) fn message_price(&self, cargo: Cargo) -> Effort {
        self.messages.price(Load { used: self.unread_of_anybody(cargo).count(), quota: self.max_messages }, 0)
    }

    /// Returns the unread letters of one kind from non-members.
    pub(super) fn unread_of_anybody(&self, cargo: Cargo) -> impl Iterator<Item = &Digest> {
        let is_theirs = move |filed: &Filed| {
            filed.writer == Writer::Anybody && filed.read.is_none() && Cargo::of(&filed.content) == cargo
        };
        self.inbox.iter().filter(move |(_, filed)| is_theirs(filed)).map(|(id, _)| id)
    }

    /// Returns true if whole messages fill the room for one kind of letter.
    pub(super) fn is_full(&self, cargo: Cargo) -> bool {
        let whole = self.unread_of_anybody(cargo).filter_map(|id| self.letters_of(id));
        whole.map(|(_, letters)| letters.len()).sum::<usize>() >= self.max_messages
    }

    /// Keeps unfinished messages from non-members within the room of whole ones. The one that has been silent
    /// longest goes first: senders that never send the rest keep nobody else from writing.
    pub(super) fn bound_unfinished(&mut self) {
        let mut unfinished: BTreeMap<([u8; 32], Digest), (u32, Vec<Digest>)> = BTreeMap::new();
        for (id, filed) in self.inbox.iter().filter(|(_, filed)| filed.writer == Writer::Anybody) {
            let first = *filed.first().unwrap_or(id);
            let whole = self.letters_of(&first);
            if !whole.is_some_and(|(_, letters)| letters.iter().any(|(letter, _)| letter == id)) {
                let (latest, letters) = unfinished.entry((*filed.from.as_bytes(), first)).or_default();
                *latest = filed.arrived.max(*latest);
                letters.push(*id);
            }
        }
        let mut count: usize = unfinished.values().map(|(_, letters)| letters.len()).sum();
        let mut unfinished: Vec<_> = unfinished.into_values().collect();
        unfinished.sort_unstable();
        for (_, letters) in unfinished {
            if count <= self.max_messages {
                break;
            }
            count -= letters.len();
            for letter in &letters {
                self.drop_part(letter);
            }
        }
    }

    /// Accepts a message from a non-member. Returns its id.
    pub fn receive_message(&mut self, bytes: &[u8], now: UnixSeconds) -> Result<Digest, NotReceived> {
        let Some((_, asked)) = self.message_terms(now) else {
            return self.not_received("closed", NotReceived::Closed);
        };
        // A source repeats a message if the line breaks. The first copy may have raised the price or filled the room.
        let claimed = Message::id_and_effort(bytes);
        if claimed.and_then(|(id, _)| self.received.get(&id)).is_some_and(|until| *until >= now) {
            return self.not_received("replayed", MessageRefusal::Replayed.into());
        }
        if self.is_full(Cargo::Words) {
            return self.not_received("inbox_full", NotReceived::InboxFull);
        }
        if let Some((_, refusal)) = self.turned_away.get(&Digest::of(bytes)) {
            return self.not_received("replayed", *refusal);
        }

        let prices = [Cargo::File, Cargo::Attachment].map(|cargo| (cargo, self.message_price(cargo)));
        let received = self.messages.receive(now, bytes, asked, self.ring.keys())?;

        // Only the opened letter shows which room it needs.
        let cargo = Cargo::of(&received.opened.letter.content);
        let promised = claimed.map_or(0, |(_, effort)| effort.amount());
        let price = prices.iter().find(|(of, _)| *of == cargo).map_or(asked, |(_, price)| *price).amount();
        let cheap =
            (promised < price).then_some(("cheap", MessageRefusal::Cheap { promised, asked: price }.into()));
        if let Some((reason, refusal)) =
            self.is_full(cargo).then_some(("inbox_full", NotReceived::InboxFull)).or(cheap)
        {
            self.turned_away.insert(Digest::of(bytes), (self.messages.end_of(received.time), refusal));
            return self.not_received(reason, refusal);
        }

        let (id, until) = (received.id, self.messages.end_of(received.time));
        self.received.insert(id, until);
        self.store(MailRow::Received(id), until.0.to_be_bytes().to_vec());
        self.counts.messages += 1;
        let mut filed = Filed::message(received, now);
        // A writer waits for each answer, so messages arrive in the order in which they were written.
        let earlier = self.inbox.values().filter(|other| other.from == filed.from);
        filed.sequence = earlier.map(|other| other.sequence.saturating_add(1)).max().unwrap_or_default();
        self.keep(id, filed);
        self.store_unless_sealed(MailRow::Message, id, bytes);
        self.bound_unfinished();
        Ok(id)
    }

    /// Restores a message that is stored as it came. Returns true if the row is still needed.
    pub(super) fn restore_message(&mut self, now: UnixSeconds, bytes: &[u8]) -> bool {
        let Ok(received) = self.messages.restore(now, bytes, self.ring.keys()) else { return false };
        let (id, arrived) = (received.id, received.time);
        self.keep(id, Filed::message(received, arrived));
        self.keep_unless_sealed(MailRow::Message, id)
    }

    /// Restores the memory of a message that came. Returns false if it can't come again.
    pub(super) fn restore_received(&mut self, now: UnixSeconds, id: Digest, value: &[u8]) -> bool {
        let until = UnixSeconds(value.first_chunk().map_or(0, |until| u32::from_be_bytes(*until)));
        if until < now {
            return false;
        }
        self.messages.remember(now, id, until);
        self.received.insert(id, until);
        true
    }

    /// Number of refused messages, by reason.
    pub fn messages_refused(&self) -> impl Iterator<Item = (&'static str, u64)> {
        let mut refused = self.messages.refused().clone();
        for (&reason, count) in &self.counts.messages_refused {
            *refused.entry(reason).or_default() += count;
        }
        refused.into_iter()
    }

    fn not_received(&mut self, reason: &'static str, refusal: NotReceived) -> Result<Digest, NotReceived> {
        *self.counts.messages_refused.entry(reason).or_default() += 1;
        Err(refusal)
    }
}

fn parse_key(digits: &str) -> Option<VerifyingKey> {
    VerifyingKey::from_bytes(HEXLOWER.decode(digits.as_bytes()).ok()?.try_into().ok()?).ok()
}

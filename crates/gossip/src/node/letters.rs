//! Sealed messages: the author keeps each one until the recipient confirms that it has stored it.
//!
//! ```text
//! letter's content = kind (1) || author's signed prekey (136) || text              kind 0: a text
//!                  = kind (1) || id of the letter that arrived (16)                 kind 1: an answer to that
//! ```
//!
//! On a text the recipient stores the message, answers, and gives it to the application. The answer is itself a
//! sealed message, so that no node in between can pretend that a message arrived.

use alloc::{collections::BTreeMap, vec::Vec};

use jurat_bulletin::{Inbox, Load, MAX_RISE, Message, UnixSeconds};
use jurat_crypto::{
    Digest, Letter, LetterId, MAX_LETTER_BYTES, SealingPublicKey, SignedPrekey, VerifyingKey, seal,
};
use zeroize::Zeroizing;

use super::{
    Application, Event, MAX_HOPS, Moment, Node, NodeMessage, SealedText, effects::RecordKind,
    stamping::Unstamped,
};

/// Time for which a message is kept for its recipient, in seconds: a week.
pub const MESSAGE_SECONDS: u32 = 7 * 86_400;

/// Maximum size of a sealed text, in bytes.
pub const MAX_TEXT_BYTES: usize = MAX_LETTER_BYTES - 1 - SignedPrekey::BYTES;

/// Maximum number of undelivered messages to other nodes.
pub const MAX_OUTGOING: usize = 4_096;

/// Maximum number of messages to this node that the application has not seen.
pub const MAX_WAITING_MESSAGES: usize = 1_024;

/// Maximum number of remembered message names, so that a message whose author missed the answer is not
/// delivered twice. Older names make room: by then only the author can send the message again.
pub const MAX_REMEMBERED_MESSAGES: usize = 16_384;

/// Time to wait for an answer before sending a message again, in milliseconds.
const AGAIN_MILLIS: u64 = 30_000;

const TEXT: u8 = 0;
const ARRIVED: u8 = 1;

/// An error sending a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum SendError {
    /// The text is too long.
    #[error("a sealed message has at most {MAX_TEXT_BYTES} bytes, this one has {0}")]
    TooLong(usize),
    /// No key is known for sealing messages to the recipient.
    #[error(
        "this node knows no key of the recipient, which must have been a neighbour or on the beacon topic within the last week"
    )]
    Unknown,
    /// Too many messages are waiting for their recipients.
    #[error("{MAX_OUTGOING} messages wait for their recipients; try again when some have arrived")]
    Full,
}

/// A message to another node that has not arrived yet.
#[derive(Debug)]
struct Outgoing {
    to: VerifyingKey,
    id: LetterId,
    until: u32,
    letter: Vec<u8>,
    attempts: u32,
    due: u64,
}

/// The messages of a node.
#[derive(Debug)]
pub(super) struct Letters {
    inbox: Inbox,
    /// Undelivered messages by number, in the order in which they were written.
    outgoing: BTreeMap<u64, Outgoing>,
    next: u64,
    /// Received messages, by author and id.
    incoming: BTreeMap<Digest, Incoming>,
    /// Number of received messages that the application has not seen.
    waiting: usize,
}

#[derive(Clone, Copy, Debug)]
struct Incoming {
    /// Time until which its author may send it again.
    until: u32,
    is_seen: bool,
}

impl Letters {
    pub(super) const fn new(inbox: Inbox) -> Self {
        Self { inbox, outgoing: BTreeMap::new(), next: 0, incoming: BTreeMap::new(), waiting: 0 }
    }

    pub(super) fn next_due(&self) -> Option<u64> {
        self.outgoing.values().map(|outgoing| outgoing.due).min()
    }

    /// Number of messages that have not arrived.
    pub(super) fn outgoing(&self) -> usize {
        self.outgoing.len()
    }

    /// Makes the messages to a node due at once, since there may be a way to it now.
    pub(super) fn hurry(&mut self, to: &VerifyingKey, now: u64) {
        let theirs = self.outgoing.values_mut().filter(|outgoing| outgoing.to == *to);
        theirs.for_each(|outgoing| outgoing.due = now);
    }
}

impl Node {
    /// Seals a text to another node and sends it until it has arrived, at most for a week. Both nodes may be
    /// off in between; [`arrived`](super::Application::arrived) reports the arrival.
    pub fn send(&mut self, recipient: &VerifyingKey, text: &[u8]) -> Result<LetterId, SendError> {
        if text.len() > MAX_TEXT_BYTES {
            return Err(SendError::TooLong(text.len()));
        }
        if self.letters.outgoing.len() >= MAX_OUTGOING {
            return Err(SendError::Full);
        }
        let now = self.now.unix.0;
        let known = self.book.get(recipient).and_then(|known| known.prekey.as_ref());
        let prekey = known.and_then(|prekey| prekey.key_at(now)).cloned().ok_or(SendError::Unknown)?;
        let own = self.prekeys.newest().map_or_default(SignedPrekey::encode);
        let content = [&[TEXT], own.as_slice(), text].concat();
        let (id, letter) = self.seal(recipient, &prekey, content).ok_or(SendError::Unknown)?;
        let until = now.saturating_add(MESSAGE_SECONDS);
        let outgoing = Outgoing { to: *recipient, id, until, letter, attempts: 0, due: 0 };
        let number = self.letters.next;
        self.letters.next += 1;
        self.effects.store.insert(outgoing_name(number), Some(outgoing.record()));
        self.letters.outgoing.insert(number, outgoing);
        Ok(id)
    }

    fn seal(
        &mut self,
        recipient: &VerifyingKey,
        prekey: &SealingPublicKey,
        content: Vec<u8>,
    ) -> Option<(LetterId, Vec<u8>)> {
        let mut id = LetterId([0; 16]);
        self.entropy.fill_bytes(&mut id.0);
        let created = self.now.unix.0;
        let expires = created.saturating_add(MESSAGE_SECONDS);
        let letter = Letter { id, created, expires, content: Zeroizing::new(content) };
        let context = Message::context(&self.rules, recipient.as_bytes());
        let sealed = seal(&letter, &self.key, core::slice::from_ref(prekey), &context, &mut self.entropy);
        Some((id, sealed.ok()?))
    }

    /// Sends due messages to reachable recipients, and gives up expired ones.
    pub(super) fn send_letters(&mut self, application: &mut dyn Application, now: Moment) {
        let due = self.letters.outgoing.iter().filter(|(_, outgoing)| outgoing.due <= now.elapsed);
        let due: Vec<(u64, VerifyingKey, u32)> =
            due.map(|(number, outgoing)| (*number, outgoing.to, outgoing.until)).collect();
        for (number, to, until) in due {
            if until < now.unix.0 {
                self.letters.outgoing.remove(&number);
                self.effects.store.insert(outgoing_name(number), None);
                self.counts.expired_messages += 1;
                continue;
            }
            let has_way = self.next_hop(application, &to).is_some() && !self.stamps.is_full();
            if !has_way {
                self.call(&to, now);
            }
            let Some(outgoing) = self.letters.outgoing.get_mut(&number) else { continue };
            outgoing.due = now.elapsed + AGAIN_MILLIS;
            if has_way {
                // A recipient asks for more work when many write to it. It doesn't say so; instead, each
                // attempt without an answer does more work than the last.
                let base = self.rules.work.messages;
                let effort = base.doubled(self.rules.work.rule, outgoing.attempts.min(MAX_RISE));
                outgoing.attempts += 1;
                let letter = outgoing.letter.clone();
                self.stamps.push(Unstamped::Letter { to, letter, effort }, 0);
            }
        }
    }

    /// Forgets messages that can no longer be sent again.
    pub(super) fn forget_messages(&mut self, now: Moment) {
        self.letters.incoming.retain(|name, incoming| {
            let stays = incoming.until >= now.unix.0;
            if !stays {
                self.effects.store.insert(RecordKind::Incoming.named(name), None);
            }
            stays
        });
    }

    /// Returns the next neighbour on the way to `recipient`.
    fn next_hop(&self, application: &mut dyn Application, recipient: &VerifyingKey) -> Option<VerifyingKey> {
        if self.neighbours.contains_key(recipient) {
            return Some(*recipient);
        }
        application.next_hop(self, recipient).filter(|next| self.neighbours.contains_key(next))
    }

    /// Opens a sealed message to this node, and passes on any other. `hops` is the number of links that it has
    /// crossed.
    pub(super) fn pass_on(&mut self, application: &mut dyn Application, hops: u8, message: Vec<u8>) {
        let receiver = Message::receiver_of(&message).and_then(|key| VerifyingKey::from_bytes(key).ok());
        let Some(receiver) = receiver else {
            self.counts.refused_messages += 1;
            return;
        };
        if receiver == self.me {
            self.open_message(&message);
            return;
        }
        match self.next_hop(application, &receiver).filter(|_| hops < MAX_HOPS) {
            Some(next) => self.tell(next, NodeMessage::Sealed { hops, message }),
            None => self.counts.stranded_messages += 1,
        }
    }

    fn open_message(&mut self, message: &[u8]) {
        let waiting = Load { used: self.letters.waiting, quota: MAX_WAITING_MESSAGES };
        let asked = self.letters.inbox.price(waiting, 0);
        let now = self.now.unix;
        let received = self.letters.inbox.receive(now, message, asked, self.prekeys.secrets());
        let Ok(received) = received else {
            self.counts.refused_messages += 1;
            return;
        };
        let (author, letter) = (received.opened.author, received.opened.letter);
        match letter.content.split_first() {
            Some((&TEXT, content)) if content.len() >= SignedPrekey::BYTES => {
                let prekey = SignedPrekey::decode(&content[..SignedPrekey::BYTES], self.rules.network);
                if let Some(prekey) = prekey.ok().filter(|prekey| *prekey.owner() == author) {
                    self.learn_prekey(author, prekey);
                }
                if self.file(author, &letter, message) {
                    self.answer(&author, letter.id);
                } else {
                    self.counts.refused_messages += 1;
                }
            }
            Some((&ARRIVED, id)) => self.arrived(&author, id),
            _ => self.counts.refused_messages += 1,
        }
    }

    /// Stores a message for the application, unless it is already stored. Returns false if there is no room.
    fn file(&mut self, author: VerifyingKey, letter: &Letter, message: &[u8]) -> bool {
        let name = incoming_name(&author, letter.id);
        if self.letters.incoming.contains_key(&name) {
            return true;
        }
        if self.letters.waiting >= MAX_WAITING_MESSAGES {
            return false;
        }
        if self.letters.incoming.len() >= MAX_REMEMBERED_MESSAGES {
            let seen = self.letters.incoming.iter().filter(|(_, incoming)| incoming.is_seen);
            if let Some(oldest) = seen.min_by_key(|(_, incoming)| incoming.until).map(|(name, _)| *name) {
                self.letters.incoming.remove(&oldest);
                self.effects.store.insert(RecordKind::Incoming.named(&oldest), None);
            }
        }
        // An author whose clock is ahead can't have its messages remembered for longer than others.
        let until = letter.expires.min(self.now.unix.0.saturating_add(MESSAGE_SECONDS));
        self.letters.incoming.insert(name, Incoming { until, is_seen: false });
        self.letters.waiting += 1;
        let record = [&until.to_be_bytes()[..], message].concat();
        self.effects.store.insert(RecordKind::Incoming.named(&name), Some(record));
        self.events.push_back(Event::Message(name, text(author, letter)));
        true
    }

    fn answer(&mut self, author: &VerifyingKey, id: LetterId) {
        let known = self.book.get(author).and_then(|known| known.prekey.as_ref());
        let Some(prekey) = known.and_then(|prekey| prekey.key_at(self.now.unix.0)).cloned() else { return };
        let content = [&[ARRIVED], id.0.as_slice()].concat();
        if let Some((_, letter)) = self.seal(author, &prekey, content)
            && !self.stamps.is_full()
        {
            let effort = self.rules.work.messages;
            self.stamps.push(Unstamped::Letter { to: *author, letter, effort }, 0);
        }
    }

    fn arrived(&mut self, recipient: &VerifyingKey, id: &[u8]) {
        let mut outgoing = self.letters.outgoing.iter();
        let found = outgoing.find(|(_, outgoing)| outgoing.to == *recipient && outgoing.id.0 == id);
        let Some((number, id)) = found.map(|(number, outgoing)| (*number, outgoing.id)) else { return };
        self.letters.outgoing.remove(&number);
        self.effects.store.insert(outgoing_name(number), None);
        self.events.push_back(Event::Arrived(*recipient, id));
    }

    /// Records that the application has seen a message: only its name is kept.
    pub(super) fn message_seen(&mut self, name: &Digest) {
        self.letters.waiting = self.letters.waiting.saturating_sub(1);
        if let Some(incoming) = self.letters.incoming.get_mut(name) {
            incoming.is_seen = true;
            let record = incoming.until.to_be_bytes().to_vec();
            self.effects.store.insert(RecordKind::Incoming.named(name), Some(record));
        }
    }

    /// Restores a message to another node.
    pub(super) fn restore_outgoing(&mut self, name: &[u8; 32], record: &[u8]) -> Option<()> {
        let number = u64::from_be_bytes(*name.first_chunk()?);
        let (to, rest) = record.split_first_chunk::<32>()?;
        let (until, rest) = rest.split_first_chunk::<4>()?;
        let (id, letter) = rest.split_first_chunk::<16>()?;
        let (to, until) = (VerifyingKey::from_bytes(*to).ok()?, u32::from_be_bytes(*until));
        let outgoing =
            Outgoing { to, id: LetterId(*id), until, letter: letter.to_vec(), attempts: 0, due: 0 };
        self.letters.outgoing.insert(number, outgoing);
        self.letters.next = self.letters.next.max(number.saturating_add(1));
        Some(())
    }

    /// Restores a message to this node, or the name of one that was seen.
    pub(super) fn restore_incoming(&mut self, name: &[u8; 32], record: &[u8]) -> Option<()> {
        let (until, message) = record.split_first_chunk::<4>()?;
        let (name, until) = (Digest::from_bytes(*name), u32::from_be_bytes(*until));
        if until < self.now.unix.0 {
            return None;
        }
        if !message.is_empty() {
            let now = self.now.unix;
            let received = self.letters.inbox.restore(now, message, self.prekeys.secrets()).ok()?;
            let text = text(received.opened.author, &received.opened.letter);
            self.letters.waiting += 1;
            self.events.push_back(Event::Message(name, text));
        }
        self.letters.incoming.insert(name, Incoming { until, is_seen: message.is_empty() });
        Some(())
    }
}

impl Outgoing {
    fn record(&self) -> Vec<u8> {
        [self.to.as_bytes(), &self.until.to_be_bytes()[..], &self.id.0, &self.letter].concat()
    }
}

fn text(author: VerifyingKey, letter: &Letter) -> SealedText {
    let text = letter.content.get(1 + SignedPrekey::BYTES..).unwrap_or_default();
    SealedText {
        id: letter.id,
        author,
        time: UnixSeconds(letter.created),
        text: Zeroizing::new(text.to_vec()),
    }
}

fn outgoing_name(number: u64) -> super::RecordName {
    let mut name = [0; 32];
    name[..8].copy_from_slice(&number.to_be_bytes());
    RecordKind::Outgoing.of(&name)
}

fn incoming_name(author: &VerifyingKey, id: LetterId) -> Digest {
    Digest::of_parts(&[author.as_bytes(), &id.0])
}

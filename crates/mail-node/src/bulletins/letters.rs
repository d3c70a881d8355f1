//! Requests of the node's owner about letters, and the answers to them.

use std::io::Read as _;

use data_encoding::{BASE64, HEXLOWER};
use jurat_bulletin::UnixSeconds;
use jurat_client::time::{parse_rfc3339, rfc3339_seconds};
use jurat_crypto::Digest;
use jurat_log::{Entry, PrivateCommitment};
use jurat_mail::{BulletinExchange, LetterHead, MAX_MESSAGE_BYTES, Outgoing, SentState, SentView, Writer};
use jurat_pbft::Now;
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use super::{
    ExchangeThread,
    drafts::{Draft, Packed},
    seconds,
    thefts::marked_name,
};

/// Size of the contents in one answer from which sealed files are left out, in bytes.
const MAX_ANSWER_BYTES: usize = 64 << 20;

/// Minimum number of digits with which an id can be abbreviated.
const SHORTEST_ID: usize = 4;

/// Delay after which a letter counts as late, in milliseconds. Clocks and networks cause shorter ones.
const MUCH_LATER: u64 = 300_000;

/// A message that the owner wants to send.
pub(super) struct ToSend {
    pub(super) to: String,
    pub(super) draft: Draft,
    pub(super) ordered: bool,
    pub(super) reply_to: Option<String>,
}

/// A message that this node sent.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct SentJson {
    /// The message's id, in hexadecimal.
    pub id: String,
    /// The recipient's name.
    pub to: String,
    /// Time of sending.
    pub time: String,
    /// Leaf hash of the message's commitment in hexadecimal, if the council orders it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub commitment: Option<String>,
    /// `waiting`, `delivered`, `read`, `lost`, `expired` without a confirmation, or `undeliverable` if the recipient has left or its
    /// key is reported stolen.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub state: String,
    /// Time at which the message was delivered, read or reported as lost, or until which it is kept for delivery.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub state_time: String,
}

/// A letter to this node's owner.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct LetterJson {
    /// The letter's id, in hexadecimal.
    pub id: String,
    /// The member that wrote it, or its link key in hexadecimal if it has left; with `from_anybody` the signing
    /// key. For a stolen key it is `OWNER (stolen key)`.
    pub from: String,
    /// True if the letter came from a non-member.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub from_anybody: bool,
    /// Time of sending, by the sender's clock.
    pub time: String,
    /// Time of its arrival at this node.
    #[serde(default)]
    pub arrived: String,
    /// The time at which it was read; only with `--all`, if it was read before.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub read: Option<String>,
    /// Size of the content in bytes.
    #[serde(default)]
    pub length: usize,
    /// Name of the file, if the content is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub file: Option<String>,
    /// Id of the message to which this one replies, in hexadecimal.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reply_to: Option<String>,
    /// The content, in base64; absent in lists, beyond 4 MiB, and if the sender did not send what it announced.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub content: Option<String>,
    /// Location of its commitment in the log, if the council has ordered it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ordered: Option<OrderedJson>,
    /// Only if the author's key is reported stolen: the name of that key's rightful owner. A thief may have written this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stolen_key_of: Option<String>,
}

impl LetterJson {
    /// Returns the time of arrival if it differs a lot from the time of sending, in either direction.
    #[must_use]
    pub fn arrived_late(&self) -> Option<&str> {
        are_far_apart(&self.time, &self.arrived).then_some(&self.arrived)
    }

    /// Time at which the council ordered the message, if the sender states a very different time.
    #[must_use]
    pub fn ordered_late(&self) -> Option<&str> {
        let ordered = self.ordered.as_ref()?.time.as_deref()?;
        are_far_apart(&self.time, ordered).then_some(ordered)
    }
}

/// Returns true if two times in RFC 3339 differ by more than clocks and networks explain.
pub(super) fn are_far_apart(one: &str, other: &str) -> bool {
    let times = parse_rfc3339(one).zip(parse_rfc3339(other));
    times.is_some_and(|(one, other)| one.abs_diff(other) > MUCH_LATER)
}

/// The location of an entry in the log.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct OrderedJson {
    /// Index of the entry.
    pub index: u64,
    /// The entry's leaf hash, in hexadecimal.
    pub leaf_hash: String,
    /// Time at which the council ordered the entry.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub time: Option<String>,
}

impl ExchangeThread {
    pub(super) fn send_message(
        &self,
        exchange: &mut BulletinExchange,
        ToSend { to, draft, ordered, reply_to }: ToSend,
        now: Now,
    ) -> Result<SentJson, String> {
        if to.is_empty() && reply_to.as_ref().is_some_and(|id| exchange.mail().outside_writer(id).is_ok()) {
            return Err("this message came from outside the council: answer with `jurat dm answer`".into());
        }
        let answered = reply_to.map(|id| self.answered(exchange, &id, now)).transpose()?;
        let (reply_to, other) = answered.unzip();
        let to =
            if to.is_empty() { other.ok_or("name the recipient, or the message to answer")? } else { to };
        let key = self.recipient(&to, exchange, now)?;
        let sent = match self.pack(draft, reply_to, true)? {
            Packed::Inline(content, file) => {
                let message = Outgoing { content: &content, file: file.as_deref(), reply_to, ordered };
                exchange.send_message(&key, &message, now)
            }
            Packed::Sealed(staged) => exchange
                .send_attachment(&key, &staged.attachment, ordered, now)
                .inspect(|sent| staged.offer(Some(sent.id), seconds(now))),
        }
        .map_err(|error| error.to_string())?;
        let commitment = sent.order.as_ref().map(leaf_hash);
        let view = exchange.mail().sent_message(&sent.id, UnixSeconds(seconds(now)));
        let view = view.ok_or("the message was sent, and forgotten")?;
        Ok(SentJson { commitment, ..self.sent_json(exchange, &view) })
    }

    /// Returns the id of a message to which the owner replies, and the name or address of the other party.
    fn answered(&self, exchange: &BulletinExchange, id: &str, now: Now) -> Result<(Digest, String), String> {
        let (id, key, name) = match self.find_letter(exchange, id) {
            Ok(letter) => (letter.id, letter.from, self.head(exchange, &letter).from),
            Err(reason) => {
                let mut sent = exchange.mail().sent(UnixSeconds(seconds(now)));
                sent.retain(|sent| id.len() >= SHORTEST_ID && sent.id.to_string().starts_with(id));
                let [sent] = &sent[..] else { return Err(reason) };
                (sent.id, sent.to, self.name_of_member(&sent.to))
            }
        };
        // Only a member's successor gets the replies to its letters, and not if a thief may have written them.
        let follows_name = !self.peers.has_guest(&key) && !self.is_stolen(&key);
        Ok((id, if follows_name { name } else { HEXLOWER.encode(key.as_bytes()) }))
    }

    /// Returns the messages that this node sent, oldest first.
    pub(super) fn sent_messages(&self, exchange: &BulletinExchange, now: Now) -> Vec<SentJson> {
        let sent = exchange.mail().sent(UnixSeconds(seconds(now)));
        sent.iter().map(|sent| self.sent_json(exchange, sent)).collect()
    }

    pub(super) fn sent_json(&self, exchange: &BulletinExchange, sent: &SentView) -> SentJson {
        let time = |second: UnixSeconds| rfc3339_seconds(second.0.into());
        let (state, since) = match sent.state {
            SentState::Waiting if self.has_left(&sent.to) => ("undeliverable", sent.until),
            SentState::Waiting => ("waiting", sent.until),
            SentState::Delivered(since) => ("delivered", since),
            SentState::Read(since) => ("read", since),
            SentState::Expired if exchange.mail().why_lost(&sent.id).is_some() => ("lost", sent.until),
            SentState::Expired => ("expired", sent.until),
        };
        SentJson {
            id: sent.id.to_string(),
            to: self.name_of_member(&sent.to),
            time: time(sent.time),
            commitment: None,
            state: state.into(),
            state_time: time(since),
        }
    }

    /// Returns the letters that can be shown, without their content.
    pub(super) fn letters(&self, exchange: &BulletinExchange) -> Result<Vec<LetterJson>, String> {
        let mut letters = self.heads(exchange)?;
        letters.retain(|letter| !self.is_arriving(exchange, letter));
        Ok(letters.iter().map(|letter| self.head(exchange, letter)).collect())
    }

    pub(super) fn heads(&self, exchange: &BulletinExchange) -> Result<Vec<LetterHead>, String> {
        exchange
            .mail()
            .letters(|private| self.commitments.place_of(private))
            .map_err(|error| error.to_string())
    }

    /// Returns the unread letters with their content.
    pub(super) fn unread_letters(&self, exchange: &BulletinExchange) -> Result<Vec<LetterJson>, String> {
        let mut letters = self.letters(exchange)?;
        letters.retain(|letter| letter.read.is_none());
        let mut room = MAX_ANSWER_BYTES;
        for letter in &mut letters {
            self.add_content(letter, exchange, room.min(MAX_MESSAGE_BYTES));
            room = room.saturating_sub(letter.content.as_ref().map_or(0, |_| letter.length));
        }
        Ok(letters)
    }

    /// Returns the letter whose id begins with `id`.
    pub(super) fn letter(&self, exchange: &BulletinExchange, id: &str) -> Result<LetterJson, String> {
        let mut letter = self.head(exchange, &self.find_letter(exchange, id)?);
        self.add_content(&mut letter, exchange, MAX_MESSAGE_BYTES);
        Ok(letter)
    }

    pub(super) fn find_letter(&self, exchange: &BulletinExchange, id: &str) -> Result<LetterHead, String> {
        let mut letters = match id.parse() {
            // Readers ask for each letter of a long list by its whole id.
            Ok(id) => {
                let letter =
                    exchange.mail().waiting_letter(&id, |private| self.commitments.place_of(private));
                letter.map_err(|error| error.to_string())?.into_iter().collect()
            }
            Err(_) => self.heads(exchange)?,
        };
        letters.retain(|letter| id.len() >= SHORTEST_ID && letter.id.to_string().starts_with(id));
        match letters.len() {
            1 => {}
            0 => return Err(format!("there is no message {id}; see `jurat dm inbox --all`")),
            _ => return Err(format!("several messages begin with {id}; use more digits of the id")),
        }
        Ok(letters.swap_remove(0))
    }

    /// Adds the content to a letter, unless it is a sealed file of more than `limit` bytes.
    pub(super) fn add_content(&self, letter: &mut LetterJson, exchange: &BulletinExchange, limit: usize) {
        let Ok(id) = letter.id.parse::<Digest>() else { return };
        let content = match exchange.mail().attachment(&id) {
            None => exchange.mail().content(&id),
            Some(_) if letter.length > limit => None,
            Some((attachment, _)) => {
                let mut content = Zeroizing::new(Vec::new());
                let read = self
                    .bulletins
                    .files
                    .content(attachment)
                    .and_then(|mut file| file.read_to_end(&mut content));
                read.ok().map(|_| content)
            }
        };
        letter.content = content.map(|content| BASE64.encode(&content));
    }

    pub(super) fn head(&self, exchange: &BulletinExchange, letter: &LetterHead) -> LetterJson {
        let (length, file, reply_to) = match exchange.mail().attachment(&letter.id) {
            Some((file, _)) => {
                (usize::try_from(file.content.length).unwrap_or(usize::MAX), file.name, file.reply_to)
            }
            None => (letter.length, letter.file.clone(), letter.reply_to),
        };
        let time = |second: u32| rfc3339_seconds(second.into());
        let from = match letter.writer {
            Writer::Member if !exchange.mail().is_orphan(&letter.id) => self.name_of_member(&letter.from),
            _ => HEXLOWER.encode(letter.from.as_bytes()),
        };
        let stolen_key_of = self.stolen_key_of(&letter.from);
        LetterJson {
            id: letter.id.to_string(),
            from: marked_name(&from, stolen_key_of.as_deref()),
            from_anybody: letter.writer == Writer::Anybody,
            time: time(letter.time),
            arrived: time(letter.arrived),
            read: letter.read.map(time),
            length,
            file,
            reply_to: reply_to.map(|id| id.to_string()),
            content: None,
            ordered: letter.ordered.map(|(order, index)| OrderedJson {
                index: index.value(),
                leaf_hash: leaf_hash(&order),
                time: self.commitments.time_of(index).map(|time| rfc3339_seconds(time.0 / 1_000)),
            }),
            stolen_key_of,
        }
    }
}

/// Returns the leaf hash of a commitment's entry in hexadecimal, which names its receipt.
fn leaf_hash(order: &PrivateCommitment) -> String {
    Entry::PrivateCommitment(*order).leaf_hash().to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_that_are_far_off_are_shown_beside_the_senders() {
        let [sent, soon, later] = ["2026-01-01T00:00:00Z", "2026-01-01T00:05:00Z", "2026-01-01T00:05:01Z"];
        let shown = |time: &str, other: &str| {
            let ordered = OrderedJson { index: 0, leaf_hash: String::new(), time: Some(other.into()) };
            let letter = LetterJson {
                id: String::new(),
                from: "node-1".into(),
                from_anybody: false,
                time: time.into(),
                arrived: other.into(),
                read: None,
                length: 0,
                file: None,
                reply_to: None,
                content: None,
                ordered: Some(ordered),
                stolen_key_of: None,
            };
            assert_eq!(letter.arrived_late(), letter.ordered_late());
            letter.ordered_late().map(str::to_owned)
        };
        assert_eq!(shown(sent, soon), None);
        assert_eq!(shown(sent, later).as_deref(), Some(later));
        assert_eq!(shown(later, sent).as_deref(), Some(sent), "also if the sender's clock was ahead");
    }
}

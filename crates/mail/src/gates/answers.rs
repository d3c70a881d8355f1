//! Answers to people outside the council. They are sealed to the key that signed the message, and all members
//! keep them for a week.
//!
//! ```text
//! answer = a sealed letter to one key, of the context (network, H("jurat/v1/answer"), epoch 0),
//!          whose content is length (u32) || text || zeros
//! ```
//!
//! An answer travels and waits like an invitation to a gate, and only its length hints at its kind. Members give
//! everything that is sealed to one key to anybody who asks. So a person who looks for an answer asks for
//! everything, reveals nothing about themselves, and can neither add nor remove anything.

use jurat_bulletin::UnixSeconds;
use jurat_crypto::{
    Digest, Letter, LetterId, MAX_LETTER_BYTES, NetworkId, OpenError, Opened, SealContext, SealError,
    SealingKey, SealingPublicKey, SigningKey, VerifyingKey, open, seal,
};
use rand::{RngExt as _, rngs::StdRng};
use zeroize::Zeroizing;

use super::{
    GateExchange, ITEM_LIFE, Purpose, answer_number,
    answered::{EXPIRED, NOTICE_WEEKS},
    spool,
};
use crate::mail::Cargo;

/// The topic under which answers are sealed.
const ANSWER: &[u8] = b"jurat/v1/answer";

/// Maximum size of an answer in bytes, including the header that [`Outgoing::shared`](crate::Outgoing::shared)
/// adds to a file.
pub const MAX_ANSWER_BYTES: usize = MAX_LETTER_BYTES - LENGTH_BYTES;
/// Size of the length before the text, in bytes.
const LENGTH_BYTES: usize = 4;
/// Size of a letter's fields before its content, in bytes.
const LETTER_HEADER_BYTES: usize = 28;
/// Minimum size of an answer with its header, in bytes, which is also that of an invitation. Longer answers are
/// padded to the next power of two.
const LEAST_BYTES: usize = 1_024;

/// An error sending an answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum NotAnswered {
    /// This node is not a member, and only members pass answers on.
    #[error("this node is not a member of the council")]
    NoMember,
    /// The members already keep as much from this node as they accept.
    #[error(
        "the members already keep as much from this node as they accept; wait until some of it expires, a week after it was sent"
    )]
    Full,
    /// The text is longer than an answer can be.
    #[error("an answer has at most {MAX_ANSWER_BYTES} bytes, this one has {0}")]
    TooLong(usize),
    /// The answer can't be sealed to this key.
    #[error("can't seal an answer to this key: {0}")]
    Seal(#[from] SealError),
}

/// The content of an answer.
#[derive(Clone, PartialEq, Eq)]
pub struct AnswerLetter {
    /// The id of the answer, which is the same if it is fetched twice.
    pub id: LetterId,
    /// The key of the node that wrote the answer.
    pub author: VerifyingKey,
    /// Time of writing, in seconds since the Unix epoch.
    pub time: u32,
    /// The content, to be parsed with [`Incoming::of`](crate::Incoming::of).
    pub text: Zeroizing<Vec<u8>>,
}

impl std::fmt::Debug for AnswerLetter {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        // The text is secret.
        f.debug_struct("AnswerLetter")
            .field("author", &self.author)
            .field("time", &self.time)
            .finish_non_exhaustive()
    }
}

impl AnswerLetter {
    fn open(sealed: &[u8], key: &SealingKey, context: &SealContext) -> Result<Self, OpenError> {
        Self::of(open(sealed, key, context)?)
    }

    /// Takes the padding off an opened letter.
    pub(super) fn of(opened: Opened) -> Result<Self, OpenError> {
        let Letter { id, created, content, .. } = opened.letter;
        let (length, rest) = content.split_first_chunk().ok_or(OpenError)?;
        let length = usize::try_from(u32::from_be_bytes(*length)).map_err(|_| OpenError)?;
        let text = Zeroizing::new(rest.get(..length).ok_or(OpenError)?.to_vec());
        Ok(Self { id, author: opened.author, time: created, text })
    }
}

/// Opens the answers for the owner of `reader` among the bytes returned by [`GateExchange::answers_made_by`], the
/// oldest first. Returns `None` if the bytes are cut short.
#[must_use]
pub fn open_answers(bytes: &[u8], reader: &SigningKey) -> Option<Vec<AnswerLetter>> {
    open_all(bytes, reader, ANSWER)
}

pub(super) fn open_all(bytes: &[u8], reader: &SigningKey, topic: &[u8]) -> Option<Vec<AnswerLetter>> {
    let (network, mut rest) = bytes.split_first_chunk()?;
    let network = NetworkId(Digest::from_bytes(*network));
    let key = SealingKey::of_signer(reader);
    let mut answers = Vec::new();
    while let Some((length, more)) = rest.split_first_chunk() {
        let length = usize::try_from(u32::from_be_bytes(*length)).ok()?;
        let (sealed, more) = more.split_at_checked(length)?;
        answers.extend(AnswerLetter::open(sealed, &key, &context(network, topic)));
        rest = more;
    }
    answers.sort_by_key(|answer| (answer.time, answer_number(answer), answer.id));
    rest.is_empty().then_some(answers)
}

impl GateExchange {
    /// Answers the author of a message, who signed it with `to`. All members keep the answer for a week; nobody
    /// learns whether it was fetched.
    pub fn answer(
        &mut self,
        to: &VerifyingKey,
        text: &[u8],
        now: UnixSeconds,
        entropy: &mut StdRng,
    ) -> Result<Digest, NotAnswered> {
        if !self.is_member {
            return Err(NotAnswered::NoMember);
        }
        if !self.has_room(Purpose::Answer(Cargo::of(text))) {
            return Err(NotAnswered::Full);
        }

        let readers = [SealingPublicKey::of_signer(to).map_err(|_| SealError::Recipient)?];
        let id = self.next_answer_id(to, entropy);
        let letter =
            |content| Letter { id, created: now.0, expires: now.0.saturating_add(ITEM_LIFE), content };
        let sealed =
            seal(&letter(padded(text)?), &self.key, &readers, &context(self.network, ANSWER), entropy)?;
        let notice = letter(padded(b"")?);
        let seal_notice = |_| seal(&notice, &self.key, &readers, &context(self.network, EXPIRED), entropy);
        let copies = (0..NOTICE_WEEKS).map(seal_notice).collect::<Result<_, _>>()?;

        self.count_answer(to, id, copies, now);
        Ok(self.keep_own(spool::INVITATION, &sealed, now))
    }

    /// Seals a short text so that only its reader can tell it from an answer.
    pub(super) fn seal_like_answer(
        &self,
        topic: &[u8],
        text: &[u8],
        readers: &[SealingPublicKey],
        now: UnixSeconds,
        entropy: &mut StdRng,
    ) -> Option<Vec<u8>> {
        let letter = Letter {
            id: LetterId(entropy.random()),
            created: now.0,
            expires: now.0.saturating_add(ITEM_LIFE),
            content: padded(text).ok()?,
        };
        seal(&letter, &self.key, readers, &context(self.network, topic), entropy).ok()
    }

    /// Spreads a short text among the answers. Returns false if this node has no room for it, or is not a member.
    pub(super) fn spread_like_answer(
        &mut self,
        purpose: Purpose,
        topic: &[u8],
        text: &[u8],
        readers: &[SealingPublicKey],
        now: UnixSeconds,
        entropy: &mut StdRng,
    ) -> bool {
        if !self.is_member || !self.has_room(purpose) {
            return false;
        }
        let sealed = self.seal_like_answer(topic, text, readers, now, entropy);
        sealed.map(|sealed| self.keep_own(spool::INVITATION, &sealed, now)).is_some()
    }

    /// Returns the number of items in [`answers_made_by`](Self::answers_made_by).
    #[must_use]
    pub fn count_answers(&self, second: u32) -> usize {
        self.spool.sealed_to_one(second).count()
    }

    /// Returns the network's id (32), and the kept items up to a second that are sealed to a single key, each after its
    /// length (u32): answers, and invitations that look the same. Their order reveals nothing about their times.
    #[must_use]
    pub fn answers_made_by(&self, second: u32) -> Vec<u8> {
        let mut answers = self.network.0.as_bytes().to_vec();
        for item in self.spool.sealed_to_one(second) {
            let sealed = spool::body(&item);
            // No item is longer than a sealed letter.
            answers.extend_from_slice(&u32::try_from(sealed.len()).unwrap_or_default().to_be_bytes());
            answers.extend_from_slice(sealed);
        }
        answers
    }

    /// A number that changes whenever [`answers_made_by`](Self::answers_made_by) does.
    #[must_use]
    pub const fn answers_version(&self) -> u64 {
        self.spool.version()
    }
}

pub(super) fn context(network: NetworkId, topic: &[u8]) -> SealContext {
    SealContext { network, topic: Digest::of(topic), epoch: 0 }
}

fn padded(text: &[u8]) -> Result<Zeroizing<Vec<u8>>, NotAnswered> {
    let too_long = NotAnswered::TooLong(text.len());
    if text.len() > MAX_ANSWER_BYTES {
        return Err(too_long);
    }
    let length = u32::try_from(text.len()).map_err(|_| too_long)?;
    let letter = (LETTER_HEADER_BYTES + LENGTH_BYTES + text.len()).next_power_of_two().max(LEAST_BYTES);
    let whole = (letter - LETTER_HEADER_BYTES).min(MAX_LETTER_BYTES);
    let mut content = Zeroizing::new(Vec::with_capacity(whole));
    content.extend_from_slice(&length.to_be_bytes());
    content.extend_from_slice(text);
    content.resize(whole, 0);
    Ok(content)
}

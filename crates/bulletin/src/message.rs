//! Messages from one node to another: sealed for the receiver, signed by the sender, stamped.
//!
//! ```text
//! message   = dst (32) || src (32) || time (u32) || nonce (u32) || signature (64) || body
//! signature = under jurat/v1/message, by src, over src || dst || time || body
//! body      = a sealed letter to one key of dst, written by src, of the context (network, dst, epoch 0)
//! ```
//!
//! dst and src are Ed25519 keys. On the wire the promised effort comes first, with the solution if the
//! network's function is Equihash. The stamp covers dst as its audience, and src, signature and body as its
//! content.

use alloc::{collections::BTreeMap, vec::Vec};

use jurat_crypto::{
    Digest, Domain, EquihashLengthError, EquihashSolution, MAX_SEALED_BYTES, OpenError, Opened, SealContext,
    SealingKey, Signature, SigningKey, SolutionError, VerifyingKey, open, recipients_of,
};

use crate::{
    Effort, Load, ReplayError, ReplayMemory, Rules, StampSubject, UnixSeconds, WorkDone, price,
    promise::{self, EFFORT_BYTES, Promise},
    rules::{NotNow, timely},
    work::nonce_of,
};

const MESSAGE: Domain = Domain::new("jurat/v1/message");

/// Size of the fields before a message's body, in bytes.
pub(crate) const MESSAGE_HEADER_BYTES: usize = 32 + 32 + 4 + 4 + 64;

/// A message, received or to be sent.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Message {
    /// The receiver's key.
    pub dst: [u8; 32],
    /// The sender's key.
    pub src: [u8; 32],
    /// Time of sending.
    pub time: UnixSeconds,
    /// The nonce of its stamp.
    pub nonce: u32,
    /// The solution of its stamp, if the network's function is Equihash.
    pub solution: Option<EquihashSolution>,
    /// The sender's signature.
    pub signature: Signature,
    /// The sealed letter.
    pub body: Vec<u8>,
}

/// The reason for dropping a message. The last three have the same text, so that no sender learns which it was;
/// only the receiver's own counters tell them apart.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum MessageRefusal {
    /// The bytes are shorter than an effort and a header.
    #[error("a message has at least {bytes} bytes, this one has {0}", bytes = EFFORT_BYTES + MESSAGE_HEADER_BYTES)]
    Truncated(usize),
    /// The body is too long.
    #[error("a message's body has at most {MAX_SEALED_BYTES} bytes, this one has {0}")]
    TooLong(usize),
    /// The message is for another node.
    #[error("the message is addressed to another node")]
    NotForUs,
    /// The message has expired.
    #[error("the message of {time} has expired")]
    Expired {
        /// Time of the message.
        time: u32,
    },
    /// The message's time is too far ahead.
    #[error("the message's time {time} is too far ahead")]
    Future {
        /// Time of the message.
        time: u32,
    },
    /// The message promises less work than this connection asks for.
    #[error("the message promises effort {promised}, {asked} is asked for")]
    Cheap {
        /// The promised effort.
        promised: u32,
        /// The required effort.
        asked: u32,
    },
    /// The body is not shaped like a sealed letter to exactly one key.
    #[error("the message must be sealed to exactly one key")]
    NotSealed,
    /// The message came before.
    #[error("the message was received before")]
    Replayed,
    /// There are too many messages to remember them all.
    #[error("too many messages, try again in {retry_after} seconds")]
    Full {
        /// Seconds until there is room.
        retry_after: u32,
    },
    /// The bytes before the message should be a solution and are not.
    #[error(transparent)]
    SolutionLength(#[from] EquihashLengthError),
    /// The network's function has solutions and this message has none, or the other way round.
    #[error(transparent)]
    Solution(#[from] SolutionError),
    /// The promised work was not done.
    #[error("the message's stamp does not show the work that it promises")]
    NoWork,
    /// The sender's key is invalid, or did not sign this message.
    #[error("the message was not accepted")]
    Signature,
    /// The body does not open, or has expired by its own time.
    #[error("the message was not accepted")]
    Sealed,
    /// The author of the letter is not the sender of the message.
    #[error("the message was not accepted")]
    Author,
}

impl MessageRefusal {
    /// The name of the reason, for counters.
    #[must_use]
    pub const fn reason(&self) -> &'static str {
        match self {
            Self::Truncated(_) => "truncated",
            Self::TooLong(_) => "too_long",
            Self::NotForUs => "not_for_us",
            Self::Expired { .. } => "expired",
            Self::Future { .. } => "future",
            Self::Cheap { .. } => "cheap",
            Self::NotSealed => "not_sealed",
            Self::Replayed => "replayed",
            Self::Full { .. } => "full",
            Self::SolutionLength(_) => "solution_length",
            Self::Solution(error) => promise::reason(*error),
            Self::NoWork => "no_work",
            Self::Signature => "signature",
            Self::Sealed => "sealed",
            Self::Author => "author",
        }
    }
}

impl From<OpenError> for MessageRefusal {
    fn from(_: OpenError) -> Self {
        Self::Sealed
    }
}

impl Message {
    /// The context for sealing letters to a node.
    #[must_use]
    pub fn context(rules: &Rules, dst: &[u8; 32]) -> SealContext {
        SealContext { network: rules.network, topic: Digest::from_bytes(*dst), epoch: 0 }
    }

    /// Signs a sealed letter to `dst`. Its work still has to be done.
    #[must_use]
    pub fn sign(key: &SigningKey, dst: [u8; 32], time: UnixSeconds, body: Vec<u8>, rules: &Rules) -> Self {
        let src = *key.verifying_key().as_bytes();
        let signature = MESSAGE.sign(key, rules.network, &signed(&src, &dst, time, &body));
        Self { dst, src, time, nonce: 0, solution: None, signature, body }
    }

    /// Returns the message with a stamp.
    #[must_use]
    pub fn stamped(self, stamp: &WorkDone) -> Self {
        Self { nonce: nonce_of(stamp), solution: stamp.proof, ..self }
    }

    /// Returns the receiver's key of an encoded message, so that others can pass it on.
    #[must_use]
    pub fn receiver_of(bytes: &[u8]) -> Option<[u8; 32]> {
        let (_, message) = Promise::split(bytes)?.ok()?;
        MessageFields::split(message).map(|fields| *fields.dst)
    }

    /// Returns the sender of an encoded message, without checking it.
    #[must_use]
    pub fn sender_of(bytes: &[u8]) -> Option<VerifyingKey> {
        let (_, message) = Promise::split(bytes)?.ok()?;
        VerifyingKey::from_bytes(*MessageFields::split(message)?.src).ok()
    }

    /// Returns the id and the promised effort of an encoded message, without checking it.
    #[must_use]
    pub fn id_and_effort(bytes: &[u8]) -> Option<(Digest, Effort)> {
        let (promise, message) = Promise::split(bytes)?.ok()?;
        Some((MessageFields::split(message)?.id(), promise.effort))
    }

    /// The subject that the stamp is bound to.
    #[must_use]
    pub fn subject(&self, effort: Effort, rules: &Rules) -> StampSubject {
        StampSubject {
            network: rules.network,
            audience: self.dst,
            content: Digest::of_parts(&[&self.src, &self.signature.to_bytes(), &self.body]),
            time: self.time,
            effort,
        }
    }

    /// Encodes the effort (u32), the solution if there is one, as before a bulletin, and the message.
    #[must_use]
    pub fn encode(&self, effort: Effort) -> Vec<u8> {
        let promise = Promise { effort, solution: self.solution }.encode();
        let (time, nonce) = (self.time.0.to_be_bytes(), self.nonce.to_be_bytes());
        let signature = self.signature.to_bytes();
        let parts: [&[u8]; 7] = [&promise, &self.dst, &self.src, &time, &nonce, &signature, &self.body];
        parts.concat()
    }
}

fn signed(src: &[u8; 32], dst: &[u8; 32], time: UnixSeconds, body: &[u8]) -> Vec<u8> {
    [src.as_slice(), dst, &time.0.to_be_bytes(), body].concat()
}

/// The fields of an encoded message, borrowed.
struct MessageFields<'a> {
    dst: &'a [u8; 32],
    src: &'a [u8; 32],
    time: UnixSeconds,
    nonce: u32,
    signature: &'a [u8; 64],
    body: &'a [u8],
}

impl<'a> MessageFields<'a> {
    fn id(&self) -> Digest {
        Digest::of_parts(&[self.src, self.signature, self.body])
    }

    fn split(bytes: &'a [u8]) -> Option<Self> {
        let (dst, rest) = bytes.split_first_chunk()?;
        let (src, rest) = rest.split_first_chunk()?;
        let (time, rest) = rest.split_first_chunk::<4>()?;
        let (nonce, rest) = rest.split_first_chunk::<4>()?;
        let (signature, body) = rest.split_first_chunk()?;
        let (time, nonce) = (UnixSeconds(u32::from_be_bytes(*time)), u32::from_be_bytes(*nonce));
        Some(Self { dst, src, time, nonce, signature, body })
    }
}

/// A message that was accepted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Received {
    /// Identifies the message: the digest of sender, signature and body, whatever the stamp.
    pub id: Digest,
    /// Time of sending, according to the sender.
    pub time: UnixSeconds,
    /// The sealed letter as it came.
    pub body: Vec<u8>,
    /// The opened letter. Its author is the sender of the message.
    pub opened: Opened,
}

/// Checks and opens the messages to a node.
#[derive(Debug)]
pub struct Inbox {
    rules: Rules,
    /// Cost of a message without congestion.
    least: Effort,
    address: [u8; 32],
    seen: ReplayMemory,
    refused: BTreeMap<&'static str, u64>,
}

impl Inbox {
    /// Creates the inbox of the node with the key `address`. It remembers at most `capacity` messages at once.
    #[must_use]
    pub const fn new(rules: Rules, address: &VerifyingKey, capacity: usize) -> Self {
        let address = *address.as_bytes();
        let least = rules.work.messages;
        Self { rules, least, address, seen: ReplayMemory::new(capacity), refused: BTreeMap::new() }
    }

    /// Opens a message, or returns the reason for dropping it. A refusal is counted and changes nothing else,
    /// unless the work was done and the sender signed the message: then its stamp is spent, or a flood of
    /// letters that don't open would cost nothing.
    ///
    /// `asked` is the effort that this connection asks for; `keys` are the node's sealing keys, the likeliest
    /// first.
    pub fn receive<'k>(
        &mut self,
        now: UnixSeconds,
        bytes: &[u8],
        asked: Effort,
        keys: impl Iterator<Item = &'k SealingKey>,
    ) -> Result<Received, MessageRefusal> {
        let received = self.check(now, bytes, Some(asked), keys);
        if let Err(refusal) = &received {
            *self.refused.entry(refusal.reason()).or_default() += 1;
        }
        received
    }

    /// Opens a message that was received before and stored. Its time and its promised effort are not checked
    /// again.
    pub fn restore<'k>(
        &mut self,
        now: UnixSeconds,
        bytes: &[u8],
        keys: impl Iterator<Item = &'k SealingKey>,
    ) -> Result<Received, MessageRefusal> {
        self.check(now, bytes, None, keys)
    }

    /// Remembers an earlier message that is no longer stored, so that it is not accepted again until it
    /// expires.
    pub fn remember(&mut self, now: UnixSeconds, id: Digest, until: UnixSeconds) {
        // Noting it once is enough, and no more are stored than were remembered before.
        let _ = self.seen.note(now, id, until);
    }

    /// Returns the last second in which a message of this time could come again.
    #[must_use]
    pub const fn end_of(&self, time: UnixSeconds) -> UnixSeconds {
        UnixSeconds(time.0.saturating_add(self.rules.message_life))
    }

    /// Sets the cost of a message without congestion, in place of the network's.
    pub const fn ask_at_least(&mut self, least: Effort) {
        self.least = least;
    }

    /// Cost of a message without congestion.
    #[must_use]
    pub const fn least(&self) -> Effort {
        self.least
    }

    /// Returns the effort to ask of a connection now. It rises with the memory of messages and with `waiting`,
    /// the place where opened ones wait, since strangers can fill both. `trust` is the receiver's trust in the
    /// other end, 0 to 10 000.
    #[must_use]
    pub fn price(&self, waiting: Load, trust: u16) -> Effort {
        let memory = Load { used: self.seen.len(), quota: self.seen.capacity() };
        price(self.least, self.rules.work.rule, &[memory, waiting], trust)
    }

    /// Number of refused messages, by [`MessageRefusal::reason`].
    #[must_use]
    pub const fn refused(&self) -> &BTreeMap<&'static str, u64> {
        &self.refused
    }

    fn check<'k>(
        &mut self,
        now: UnixSeconds,
        bytes: &[u8],
        asked: Option<Effort>,
        mut keys: impl Iterator<Item = &'k SealingKey>,
    ) -> Result<Received, MessageRefusal> {
        let (id, fields) = self.spend_stamp(now, bytes, asked)?;
        let context = Message::context(&self.rules, fields.dst);
        let opened = keys.find_map(|key| open(fields.body, key, &context).ok()).ok_or(OpenError)?;
        if opened.author.as_bytes() != fields.src {
            return Err(MessageRefusal::Author);
        }
        if opened.letter.expires < now.0 {
            return Err(MessageRefusal::Sealed);
        }
        Ok(Received { id, time: fields.time, body: fields.body.to_vec(), opened })
    }

    /// Makes the checks that need no key, for a node that holds the message for its receiver. Returns its id.
    pub fn check_unopened(
        &mut self,
        now: UnixSeconds,
        bytes: &[u8],
        asked: Effort,
    ) -> Result<Digest, MessageRefusal> {
        self.spend_stamp(now, bytes, Some(asked)).map(|(id, _)| id)
    }

    fn spend_stamp<'b>(
        &mut self,
        now: UnixSeconds,
        bytes: &'b [u8],
        asked: Option<Effort>,
    ) -> Result<(Digest, MessageFields<'b>), MessageRefusal> {
        let truncated = MessageRefusal::Truncated(bytes.len());
        let (Promise { effort, solution }, bytes) = Promise::split(bytes).ok_or(truncated)??;
        let fields = MessageFields::split(bytes).ok_or(truncated)?;
        let (rules, time) = (self.rules, fields.time.0);
        if *fields.dst != self.address {
            return Err(MessageRefusal::NotForUs);
        }
        if fields.body.len() > MAX_SEALED_BYTES {
            return Err(MessageRefusal::TooLong(fields.body.len()));
        }
        rules.work.function.suits(solution.as_ref())?;
        if let Some(asked) = asked {
            timely(now, fields.time, rules.message_life, rules.ahead).map_err(|not_now| match not_now {
                NotNow::Expired => MessageRefusal::Expired { time },
                NotNow::Future => MessageRefusal::Future { time },
            })?;
            if effort < asked {
                return Err(MessageRefusal::Cheap { promised: effort.amount(), asked: asked.amount() });
            }
        }
        if recipients_of(fields.body) != Some(1) {
            return Err(MessageRefusal::NotSealed);
        }
        // The signature is part of the id, so a message that is signed again has a new id; but then the author
        // of the letter inside is not the signer.
        let content = fields.id();
        self.seen.check(now, &content).map_err(|error| match error {
            ReplayError::Seen => MessageRefusal::Replayed,
            ReplayError::Full { until } => {
                MessageRefusal::Full { retry_after: until.saturating_sub(now.0).saturating_add(1) }
            }
        })?;
        let subject = StampSubject {
            network: rules.network,
            audience: self.address,
            content,
            time: fields.time,
            effort,
        };
        if !subject.is_stamped(fields.nonce, solution, &rules.work) {
            return Err(MessageRefusal::NoWork);
        }
        let src = VerifyingKey::from_bytes(*fields.src).map_err(|_| MessageRefusal::Signature)?;
        let statement = signed(fields.src, fields.dst, fields.time, fields.body);
        let signature = Signature::from_bytes(*fields.signature);
        MESSAGE.verify(&src, rules.network, &statement, &signature).map_err(|_| MessageRefusal::Signature)?;
        // The check above has made sure that there is room.
        let end = self.end_of(fields.time);
        self.seen.note(now, content, end).map_err(|_| MessageRefusal::Replayed)?;
        Ok((content, fields))
    }
}

#[cfg(test)]
mod tests;

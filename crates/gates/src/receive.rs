//! Messages from other members, which are delivered, kept until they can be, or refused.

use jurat_crypto::{Digest, VerifyingKey};
use openmls::{
    framing::errors::{MessageDecryptionError, SecretTreeError},
    group::{ProcessMessageError, ValidationError},
    prelude::{
        ContentType, MlsMessageBodyIn, MlsMessageIn, ProcessedMessageContent, ProtocolMessage,
        tls_codec::DeserializeBytes,
    },
};
use zeroize::Zeroizing;

use crate::{
    decide::Advance,
    epoch::EpochKeys,
    gate::Gate,
    identity,
    message::{Message, message_commitment},
    provider::Provider,
    refusal::Refusal,
    written::Written,
};

/// Maximum number of commits of one epoch that are kept until the log decides.
pub const MAX_CANDIDATES: usize = 64;
/// Maximum number of kept messages of later epochs.
pub const MAX_WAITING: usize = 64;

/// A member's post to all others.
#[derive(Clone, PartialEq, Eq)]
pub struct Post {
    /// The id, which is the same for all members: the message's commitment.
    pub id: Digest,
    /// The author.
    pub author: VerifyingKey,
    /// The epoch in which it was posted.
    pub epoch: u64,
    /// The time of writing, if the author states one.
    pub written: Option<Written>,
    /// The content.
    pub content: Zeroizing<Vec<u8>>,
}

impl core::fmt::Debug for Post {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        // The content is secret.
        f.debug_struct("Post")
            .field("author", &self.author)
            .field("epoch", &self.epoch)
            .finish_non_exhaustive()
    }
}

/// The result of receiving a message. Store the gate's state before acting on it.
#[derive(Debug)]
#[expect(clippy::large_enum_variant, reason = "there is one at a time, and it is taken apart at once")]
pub enum Delivery {
    /// A post. It is delivered only once.
    Post(Post),
    /// The message is the commit that the log had decided for: the gate is in a new epoch.
    Advanced(Box<Advance>),
    /// The message is kept: a commit until the log decides, any other until the gate reaches its epoch.
    Waiting,
}

impl Gate {
    /// Receives a message.
    pub fn receive(&mut self, bytes: &[u8]) -> Result<Delivery, Refusal> {
        let message = Message::decode(bytes)?;
        if message.gate != self.id {
            return Err(Refusal::OtherGate);
        }
        self.open_for_messages()?;
        if message.epoch > self.epoch() {
            return self.wait(message.epoch, bytes);
        }
        let keys = self.keys_of(message.epoch)?.clone();
        if let Some(decided) = self.decided.filter(|_| message.epoch == self.epoch())
            && decided.commitment == message_commitment(bytes)
        {
            // The log has decided for this message, whatever it is.
            return self.apply(decided, Some(bytes)).map(Delivery::Advanced).map_err(Refusal::Stopped);
        }
        let inner = self.parse(&message, &keys)?;
        match inner.content_type() {
            ContentType::Application => {
                let id = message_commitment(bytes);
                self.deliver(id, &message, &keys, inner).map(Delivery::Post)
            }
            ContentType::Commit if message.epoch < self.epoch() => Err(Refusal::Decided(message.epoch)),
            ContentType::Commit => self.candidate(bytes),
            ContentType::Proposal => Err(Refusal::Content),
        }
    }

    pub(crate) fn open_for_messages(&self) -> Result<(), Refusal> {
        if self.is_closed() {
            return Err(Refusal::Closed);
        }
        self.stopped.map_or(Ok(()), |stopped| Err(Refusal::Stopped(stopped)))
    }

    /// Returns the MLS message that a member of the epoch covered.
    pub(crate) fn parse(&self, message: &Message<'_>, keys: &EpochKeys) -> Result<ProtocolMessage, Refusal> {
        let inner = message.uncover(self.network, keys)?;
        if keys.sender_ref(&message.nonce, &self.me) == message.sender_ref {
            return Err(Refusal::Own);
        }
        let inner = MlsMessageIn::tls_deserialize_exact_bytes(&inner).map_err(|_| Refusal::Content)?;
        // A plain message would only be signed by its sender, and not be bound to its place in the ratchet.
        let MlsMessageBodyIn::PrivateMessage(inner) = inner.extract() else { return Err(Refusal::Content) };
        let inner = ProtocolMessage::from(inner);
        let same =
            inner.group_id().as_slice() == self.id.0.as_bytes() && inner.epoch().as_u64() == keys.epoch;
        if same { Ok(inner) } else { Err(Refusal::Content) }
    }

    fn keys_of(&self, epoch: u64) -> Result<&EpochKeys, Refusal> {
        let mut keys = self.past.iter().chain([&self.keys]);
        let oldest = self.past.front().unwrap_or(&self.keys).epoch;
        keys.find(|keys| keys.epoch == epoch).ok_or(Refusal::NoKeys { epoch, oldest })
    }

    fn deliver(
        &mut self,
        id: Digest,
        message: &Message<'_>,
        keys: &EpochKeys,
        inner: ProtocolMessage,
    ) -> Result<Post, Refusal> {
        let mut refusal = Refusal::Forged;
        self.atomically(|group, storage| {
            let processed = group
                .process_message(&Provider::reading(storage), inner)
                .map_err(|error| refusal = reason(&error))
                .ok()?;
            let author = identity::named(processed.credential()).ok()?;
            let written = Written::decode(processed.aad());
            let named = keys.sender_ref(&message.nonce, &author) == message.sender_ref;
            let ProcessedMessageContent::ApplicationMessage(content) = processed.into_content() else {
                return None;
            };
            let content = Zeroizing::new(content.into_bytes());
            named.then_some(Post { id, author, epoch: keys.epoch, written, content })
        })
        .map_err(|_| refusal)
    }

    /// Keeps a commit of this epoch until the log decides.
    fn candidate(&mut self, bytes: &[u8]) -> Result<Delivery, Refusal> {
        if self.decided.is_some() {
            return Err(Refusal::Decided(self.epoch()));
        }
        let commitment = message_commitment(bytes);
        if self.candidates.len() >= MAX_CANDIDATES && !self.candidates.contains_key(&commitment) {
            return Err(Refusal::Full);
        }
        self.candidates.insert(commitment, bytes.to_vec());
        Ok(Delivery::Waiting)
    }

    /// Keeps a message of a later epoch. Nobody here can tell who made it, so if there are too many, the
    /// nearest epochs take precedence.
    fn wait(&mut self, epoch: u64, bytes: &[u8]) -> Result<Delivery, Refusal> {
        if self.waiting.values().any(|waiting| waiting == bytes) {
            return Ok(Delivery::Waiting);
        }
        if self.waiting.len() >= MAX_WAITING {
            match self.waiting.last_entry() {
                Some(last) if last.key().0 > epoch => drop(last.remove()),
                _ => return Err(Refusal::Full),
            }
        }
        let last = self.waiting.range((epoch, 0)..=(epoch, u64::MAX)).next_back();
        let number = last.map_or(0, |((_, number), _)| number.saturating_add(1));
        self.waiting.insert((epoch, number), bytes.to_vec());
        Ok(Delivery::Waiting)
    }
}

/// Translates a refusal by openmls.
fn reason<E>(error: &ProcessMessageError<E>) -> Refusal {
    use SecretTreeError::{SecretReuseError, TooDistantInThePast};
    match error {
        ProcessMessageError::ValidationError(ValidationError::UnableToDecrypt(
            MessageDecryptionError::SecretTreeError(SecretReuseError | TooDistantInThePast),
        )) => Refusal::Doubled,
        _ => Refusal::Forged,
    }
}

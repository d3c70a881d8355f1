//! The short interface to mail, for messages that fit into one letter.

use jurat_bulletin::{MailRefusal, UnixSeconds};
use jurat_crypto::{Digest, Letter, LetterId, MAX_LETTER_BYTES, OpenError, Opened, SealError, VerifyingKey};
use jurat_log::{LeafIndex, PrivateCommitment};
use rand::rngs::StdRng;

use super::{Arrival, INBOX_LIFE, LetterHead, MailExchange, NotSent, Outgoing, SentLetter, Writer};

/// An unread message with its content.
#[derive(Debug, Clone)]
pub struct WaitingLetter {
    /// The id of the message.
    pub id: Digest,
    /// The sender's key; for a member, its link key.
    pub from: VerifyingKey,
    /// The kind of sender.
    pub writer: Writer,
    /// Time of sending by the sender's clock, in seconds since the Unix epoch.
    pub time: u32,
    /// The content. Only that is kept of a letter, so the letter's id and times follow from those of the message.
    pub opened: Result<Opened, OpenError>,
    /// The message's entry in the log and the place of that, if the message asks to be ordered.
    pub ordered: Option<(PrivateCommitment, LeafIndex)>,
}

impl MailExchange {
    /// Like [`send_message`](Self::send_message), for content that fits into one letter.
    pub fn send(
        &mut self,
        to: &VerifyingKey,
        content: &[u8],
        ordered: bool,
        now_millis: u64,
        entropy: &mut StdRng,
    ) -> Result<SentLetter, NotSent> {
        if content.len() > MAX_LETTER_BYTES {
            return Err(SealError::TooLong(content.len()).into());
        }
        match self.send_message(
            to,
            &Outgoing { content, ordered, ..Outgoing::default() },
            now_millis,
            entropy,
        ) {
            Err(NotSent::Full) => {
                let own = self.key.verifying_key();
                let until = self.spooled.iter().filter(|(_, letter)| letter.author == *own.as_bytes());
                let until = until.map(|(_, letter)| letter.until.0).min().unwrap_or_default();
                Err(MailRefusal::Full { until }.into())
            }
            sent => sent,
        }
    }

    /// Like [`arrive_from`](Self::arrive_from), for a letter that any member may have passed on. Letters to other
    /// members must come in the order in which they were written.
    pub fn arrive(&mut self, bytes: &[u8], now: UnixSeconds) -> Arrival {
        self.arrive_by(None, bytes, now)
    }

    /// Like [`take_notice`](Self::take_notice), at the time of the last [`wake`](Self::wake).
    pub fn filed_by(&mut self, recipient: &VerifyingKey, id: &Digest) {
        self.take_notice(recipient, id, self.woken);
    }

    /// Returns the unread ones of the [`letters`](Self::letters), with their contents.
    pub fn inbox<E>(
        &self,
        place_of: impl Fn(&PrivateCommitment) -> Result<Option<LeafIndex>, E>,
    ) -> Result<Vec<WaitingLetter>, E> {
        let open = |LetterHead { id, from, writer, time, ordered, .. }| {
            let (short, expires) =
                (LetterId(id.as_bytes().as_chunks().0[0]), time.saturating_add(INBOX_LIFE));
            let letter =
                self.content(&id).map(|content| Letter { id: short, created: time, expires, content });
            let opened = letter.map(|letter| Opened { author: from, letter }).ok_or(OpenError);
            WaitingLetter { id, from, writer, time, opened, ordered }
        };
        Ok(self.letters(place_of)?.into_iter().filter(|letter| letter.read.is_none()).map(open).collect())
    }
}

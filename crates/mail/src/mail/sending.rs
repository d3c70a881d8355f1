//! Letters that this node writes.

use jurat_bulletin::{Message, UnixSeconds, mail_payload, sign_private};
use jurat_crypto::{Digest, Letter, LetterId, VerifyingKey, seal};
use jurat_log::PrivateCommitment;
use rand::{Rng as _, RngExt as _, rngs::StdRng};

use super::{
    MailExchange, MailRow, NotSent, entry_of,
    parts::{MAX_FILE_NAME_BYTES, MAX_MESSAGE_BYTES, Outgoing},
    sent::Sent,
    shares::RESERVE,
};

/// Maximum number of bytes that sealing and encoding add to a letter, besides a third of its length.
const OVERHEAD: usize = 4 * 1024;

/// A letter that was sealed and is kept here.
#[derive(Debug, Clone)]
pub struct SentLetter {
    /// The id of the letter: the digest of its first event.
    pub id: Digest,
    /// The bytes of the first event.
    pub event: Vec<u8>,
    /// The events that carry the letter, to be sent to all members. Those to this node itself are already
    /// filed.
    pub events: Vec<Digest>,
    /// The last second in which it can be delivered.
    pub until: UnixSeconds,
    /// The commitment to order, if the letter asks for it.
    pub order: Option<PrivateCommitment>,
}

impl MailExchange {
    /// Seals a message to a member and spools it.
    pub fn send_message(
        &mut self,
        to: &VerifyingKey,
        message: &Outgoing<'_>,
        now_millis: u64,
        entropy: &mut StdRng,
    ) -> Result<SentLetter, NotSent> {
        self.send_letters(to, message, false, now_millis, entropy)
    }

    /// Seals and spools the letters of a message. The content of an attachment goes into one letter as it is.
    pub(crate) fn send_letters(
        &mut self,
        to: &VerifyingKey,
        message: &Outgoing<'_>,
        is_attachment: bool,
        now_millis: u64,
        entropy: &mut StdRng,
    ) -> Result<SentLetter, NotSent> {
        let now = UnixSeconds(u32::try_from(now_millis / 1000).unwrap_or(u32::MAX));
        if !self.members.contains(to.as_bytes()) || self.has_departed(self.key.verifying_key().as_bytes()) {
            return Err(NotSent::Nobody);
        }
        let length = message.content.len();
        if length > MAX_MESSAGE_BYTES {
            return Err(NotSent::TooLong(length));
        }
        if message.file.is_some_and(|name| name.len() > MAX_FILE_NAME_BYTES) {
            return Err(NotSent::FileName);
        }
        let (prekey, until) = self.usable_prekey(to.as_bytes(), now).ok_or(NotSent::NoPrekey)?;
        let prekey = prekey.key_at(prekey.begins()).ok_or(NotSent::NoPrekey)?.clone();
        let own = *to == self.key.verifying_key();
        let bytes = length / 3 * 4 + OVERHEAD * message.parts();
        let is_file = is_attachment || message.file.is_some() || message.parts() > 1;
        let reserve = if is_file { RESERVE } else { (0, 0) };
        if !own
            && !self.spooled.has_room(
                &self.key.verifying_key(),
                message.parts() + reserve.0,
                bytes + reserve.1,
            )
        {
            return Err(NotSent::Full);
        }
        let (mut events, mut order, mut first) = (Vec::<Digest>::new(), None, None);
        for index in 0..message.parts() {
            let content = if is_attachment {
                message.content.to_vec().into()
            } else {
                message.part(index, events.first())
            };
            let salted = message.ordered && index == 0;
            let salt = salted.then(|| Digest::from_bytes(entropy.random()));
            let mut id = LetterId([0; 16]);
            entropy.fill_bytes(&mut id.0);
            let letter = Letter { id, created: now.0, expires: until.0, content };
            let context = Message::context(&self.rules, to.as_bytes());
            let ciphertext = seal(&letter, &self.key, std::slice::from_ref(&prekey), &context, entropy)?;
            // The sequence follows the clock, so that it need not be remembered over a restart.
            self.sequence = now_millis.max(self.sequence + 1);
            let payload = mail_payload(to, &ciphertext, salt.as_ref());
            let event = sign_private(&self.key, self.rules.network, self.sequence, now, &payload)?;
            let (checked, _) = self.judge(&event)?;
            events.push(checked.commitment);
            first.get_or_insert_with(|| (checked.commitment, event.clone()));
            order = order.or_else(|| entry_of(&checked));
            if own {
                self.file_once(&checked, now).map_err(|_| NotSent::NoPrekey)?;
                self.store_unless_sealed(MailRow::Letter, checked.commitment, &event);
            } else {
                // This can't fail, since there is room.
                let _ = self.spool(&checked, &event);
                self.store(MailRow::Letter(checked.commitment), event);
            }
        }
        // There is at least one part.
        let (id, event) = first.ok_or(NotSent::NoPrekey)?;
        let waiting = if own { Vec::new() } else { events.iter().map(|event| *event.as_bytes()).collect() };
        let (delivered, length) = (own.then_some(now.0), length as u64);
        self.note_sent(
            id,
            Sent {
                to: *to.as_bytes(),
                time: now.0,
                sequence: self.sequence,
                until: until.0,
                length,
                waiting,
                delivered,
                read: None,
            },
        );
        Ok(SentLetter { id, event, events, until, order })
    }
}

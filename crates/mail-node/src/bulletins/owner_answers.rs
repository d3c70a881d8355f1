//! Handling of the owner's requests on the thread that keeps the bulletins.

use jurat_client::key_file;
use jurat_crypto::{Digest, ParseDigestError, SealingKey};
use jurat_mail::{BulletinExchange, INBOX_LIFE};
use jurat_pbft::Now;
use tracing::warn;
use zeroize::Zeroizing;

use super::{
    ExchangeThread, OwnerAnswer, OwnerRequest, drafts::Draft, files::Staged, letters::ToSend, seconds,
};

/// Delay before trying again to erase a secret, in milliseconds.
const ERASE_AGAIN: u64 = 60_000;

impl ExchangeThread {
    pub(super) fn answer_owner(
        &self,
        request: OwnerRequest,
        staged: Option<Staged>,
        exchange: &mut BulletinExchange,
        now: Now,
    ) -> OwnerAnswer {
        let answered = match request {
            OwnerRequest::Send { to, content, ordered, file, reply_to } => {
                let message = ToSend { to, draft: Draft { content, staged, file }, ordered, reply_to };
                self.send_message(exchange, message, now).map(OwnerAnswer::Sent)
            }
            OwnerRequest::Answer { to, content, file } => {
                self.answer_writer(&to, Draft { content, staged, file }, exchange, now).map(OwnerAnswer::Sent)
            }
            // Metrics are read on the thread that requests them.
            OwnerRequest::Metrics => Err("metrics are not this thread's".into()),
            OwnerRequest::ReadLife => Ok(OwnerAnswer::ReadLife(exchange.mail().read_life())),
            OwnerRequest::Sent => Ok(OwnerAnswer::SentMessages(self.sent_messages(exchange, now))),
            // The connection subscribes to changes itself.
            OwnerRequest::Watch => Ok(OwnerAnswer::Changed),
            OwnerRequest::Inbox => self.unread_letters(exchange).map(OwnerAnswer::Letters),
            OwnerRequest::Letters => self.letters(exchange).map(OwnerAnswer::Letters),
            OwnerRequest::Letter { id } => self.letter(exchange, &id).map(OwnerAnswer::Letter),
            OwnerRequest::HasRead { id } => {
                digest(&id).map(|id| OwnerAnswer::Read(exchange.has_read_letter(&id, now)))
            }
            OwnerRequest::Forget { id } => {
                digest(&id).map(|id| OwnerAnswer::Forgotten(exchange.forget_letter(&id)))
            }
            OwnerRequest::Erase { ids } => {
                let ids: Result<Vec<Digest>, String> = ids.iter().map(|id| digest(id)).collect();
                ids.map(|ids| {
                    for id in &ids {
                        exchange.forget_letter(id);
                    }
                    OwnerAnswer::Done
                })
            }
            OwnerRequest::Gate { request } => {
                self.answer_about_gates(request, staged, exchange, now).map(OwnerAnswer::Gate)
            }
        };
        answered.unwrap_or_else(OwnerAnswer::refused)
    }

    /// Publishes a new prekey if it is time. Its secret is stored first, so that letters sealed to it can be
    /// opened even after a crash.
    pub(super) fn publish_prekey(&mut self, exchange: &mut BulletinExchange, now: Now) {
        let Some(until) = exchange.wants_prekey(now) else { return };
        let mut bytes = Zeroizing::new([0; 32]);
        if let Err(error) = key_file::fill(&mut *bytes) {
            warn!(%error, "there is no entropy for a new prekey; this is tried again");
            return;
        }
        let secret = SealingKey::from_bytes(&bytes);
        match self.prekeys.keep(until, &bytes) {
            Ok(()) => {
                self.stored_secrets.insert(until);
                exchange.publish_prekey(secret, now);
            }
            // Members continue to use the last prekey. The next wake-up tries again.
            Err(error) => warn!(%error, "a prekey can't be stored"),
        }
    }

    /// Erases the secrets that the mail has given up. All letters that they opened must be durable.
    pub(super) fn erase_prekeys(&mut self, exchange: &BulletinExchange, now: Now) {
        let needed = exchange.mail().needed_secrets();
        if needed == self.stored_secrets || now.elapsed < self.erase_at {
            return;
        }

        // A file that did not open may be another node's, and stays while it could be of use there.
        let is_foreign = |number: u32| {
            !self.stored_secrets.contains(&number) && number.saturating_add(INBOX_LIFE) >= seconds(now)
        };
        match self.prekeys.erase_unneeded(|number| needed.contains(&number) || is_foreign(number)) {
            Ok(()) => self.stored_secrets = needed,
            Err(error) => {
                warn!(%error, "the secret of a former prekey can't be erased; this is tried again");
                self.erase_at = now.elapsed + ERASE_AGAIN;
            }
        }
    }
}

/// Returns the answer to a request to erase, if the key of the erased items is still on the disk.
pub(super) fn not_erased(error: &std::io::Error) -> OwnerAnswer {
    OwnerAnswer::refused(format!(
        "removed, but still recoverable from the disk: can't replace the key in data/owner/storage-keys: {error}; \
         the node keeps trying"
    ))
}

fn digest(id: &str) -> Result<Digest, String> {
    id.parse().map_err(|error: ParseDigestError| error.to_string())
}

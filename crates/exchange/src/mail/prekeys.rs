//! Prekeys: this node's, whose secrets open its mail, and those of the other members.

use jurat_bulletin::UnixSeconds;
use jurat_crypto::{
    Opened, Prekey, SealContext, SealingKey, SealingPublicKey, SignedPrekey, VerifyingKey, open,
};

use super::{EARLY, INBOX_LIFE, MailExchange, MailRefusal, MailRow, PREKEY_LIFE};

impl MailExchange {
    /// Keeps the secret of one of this node's prekeys, to open letters that were sealed to it until `until`,
    /// and late mail. Returns false if there are too many.
    pub fn keep_secret(&mut self, secret: SealingKey, until: u32) -> bool {
        self.ring_until = self.ring_until.max(until);
        self.ring.keep(secret, until.saturating_add(INBOX_LIFE)).is_ok()
    }

    /// Returns the end of a new prekey's use if one should be published, because the last one has less than
    /// half its life left.
    #[must_use]
    pub fn wants_prekey(&self, now: UnixSeconds) -> Option<u32> {
        let half = now.0.saturating_add(PREKEY_LIFE / 2);
        // A crash may leave a secret whose prekey was never stored, and so never published.
        let published = self.prekeys.get(self.key.verifying_key().as_bytes());
        let lasts = self.ring_until >= half && published.is_some_and(|prekey| prekey.key_at(half).is_some());
        (!lasts).then(|| now.0.saturating_add(PREKEY_LIFE))
    }

    /// Publishes a new prekey, whose secret the caller has already stored.
    pub fn publish(&mut self, secret: SealingKey, now: UnixSeconds) {
        let (from, until) = (now.0.saturating_sub(EARLY), now.0.saturating_add(PREKEY_LIFE));
        let prekey = Prekey { key: secret.public(), from, until };
        if self.keep_secret(secret, until)
            && let Ok(signed) = prekey.sign(&self.key, self.rules.network)
        {
            self.keep_prekey(signed);
        }
    }

    /// Like [`accept_prekey`](Self::accept_prekey), with a refusal's [name](MailRefusal::reason) as the error.
    pub fn learn_prekey(&mut self, bytes: &[u8], now: UnixSeconds) -> Result<(), &'static str> {
        self.accept_prekey(bytes, now).map_err(|refusal| refusal.reason())
    }

    /// Accepts a member's prekey that another member passed on, or returns the reason for refusing it.
    pub fn accept_prekey(&mut self, bytes: &[u8], now: UnixSeconds) -> Result<(), MailRefusal> {
        // The prekey is already known to the byte, as nearly all are, so no signature is checked.
        let owner: Option<&[u8; 32]> = bytes.first_chunk();
        let known = owner.and_then(|owner| self.prekeys.get(owner));
        if known.is_some_and(|known| known.encode() == bytes) {
            return Ok(());
        }
        if owner.is_none_or(|owner| !self.members.contains(owner)) {
            return Err(self.refuse(MailRefusal::PrekeyOfNobody));
        }
        let Ok(prekey) = SignedPrekey::decode(bytes, self.rules.network) else {
            return Err(self.refuse(MailRefusal::BadPrekey));
        };
        let begins_later = known.is_none_or(|known| prekey.begins() > known.begins());
        if !begins_later || prekey.key_at(now.0.saturating_add(EARLY)).is_none() {
            // An older prekey of the same owner, passed on by a member that has not heard of the later one.
            return Err(MailRefusal::OldPrekey);
        }
        self.keep_prekey(prekey);
        Ok(())
    }

    pub(super) fn keep_prekey(&mut self, prekey: SignedPrekey) {
        let owner = *prekey.owner().as_bytes();
        self.store(MailRow::Prekey(owner), prekey.encode());
        self.prekeys.insert(owner, prekey);
    }

    /// Returns the key for sealing an invitation to a member: its current prekey or, while it is away, its last
    /// one. The secret is kept for a week after the prekey's time, so half a week is left to open invitations
    /// that are sealed in the first half.
    #[must_use]
    pub fn key_for_invitations(&self, owner: &VerifyingKey, now: UnixSeconds) -> Option<&SealingPublicKey> {
        let prekey = self.prekeys.get(owner.as_bytes())?;
        let is_recent = prekey.begins().saturating_add(INBOX_LIFE / 2) >= now.0;
        prekey.key_at(now.0).or_else(|| is_recent.then(|| prekey.key_at(prekey.begins()))?)
    }

    /// Opens a letter that was sealed to one of this node's prekeys.
    #[must_use]
    pub fn open_sealed(&self, sealed: &[u8], context: &SealContext) -> Option<Opened> {
        self.ring.keys().find_map(|key| open(sealed, key, context).ok())
    }

    /// Returns all known prekeys, to be passed on.
    pub fn prekeys(&self) -> impl Iterator<Item = Vec<u8>> {
        self.prekeys.values().map(SignedPrekey::encode)
    }

    pub(super) fn restore_prekey(&mut self, owner: &[u8; 32], bytes: &[u8]) -> bool {
        let prekey = SignedPrekey::decode(bytes, self.rules.network).ok();
        let prekey =
            prekey.filter(|prekey| prekey.owner().as_bytes() == owner && self.members.contains(owner));
        prekey.is_some_and(|prekey| self.prekeys.insert(*owner, prekey).is_none())
    }
}

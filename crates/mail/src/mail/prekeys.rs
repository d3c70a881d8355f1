//! Prekeys: this node's, whose secrets open its mail, and those of the other members.

use jurat_bulletin::UnixSeconds;
use jurat_crypto::{
    Opened, Prekey, SealContext, SealingKey, SealingPublicKey, SignedPrekey, VerifyingKey, open,
};

use super::{CLOCKS, EARLY, INBOX_LIFE, MailExchange, MailRefusal, MailRow, PREKEY_LIFE, WEEK};

/// Returns true if a prekey is valid for a month. Its owner then keeps the secret until a successor is published, and
/// holds the mail of others for a month. A node that signs its prekeys for a day keeps both for a week.
fn is_lasting(prekey: &SignedPrekey) -> bool {
    prekey.key_at(prekey.begins().saturating_add(INBOX_LIFE)).is_some()
}

/// Returns the second from which nothing may be sealed to the last prekey of an absent node.
#[must_use]
pub fn end_of_use(prekey: &SignedPrekey) -> u32 {
    let life = if is_lasting(prekey) { INBOX_LIFE } else { WEEK };
    prekey.begins().saturating_add(PREKEY_LIFE + life - CLOCKS)
}

impl MailExchange {
    pub(crate) fn own_prekey(&self) -> Option<&SignedPrekey> {
        self.prekeys.get(self.key.verifying_key().as_bytes())
    }

    /// Returns the time for which all members keep mail, in seconds.
    pub(crate) fn holding_time(&self) -> u32 {
        let mut known = self.contact.holders.iter().filter_map(|member| self.prekeys.get(member));
        if known.all(is_lasting) { INBOX_LIFE } else { WEEK }
    }

    /// Returns a node's latest prekey, unless its key is reported stolen. Whatever is sealed to a node gets its prekey here.
    pub(super) fn prekey_for_sealing(&self, owner: &[u8; 32]) -> Option<&SignedPrekey> {
        self.prekeys.get(owner).filter(|_| !self.is_stolen(owner))
    }

    /// Returns the prekey for writing to a node, and the last second in which such a message is sure to wait for it.
    pub(crate) fn usable_prekey(
        &self,
        owner: &[u8; 32],
        now: UnixSeconds,
    ) -> Option<(&SignedPrekey, UnixSeconds)> {
        let prekey = self.prekey_for_sealing(owner).filter(|prekey| now.0 < end_of_use(prekey))?;
        if !is_lasting(prekey) {
            return Some((prekey, UnixSeconds(end_of_use(prekey).min(now.0.saturating_add(WEEK)))));
        }

        // If it is this node that was away, the owner has probably erased the secret.
        let is_stale = self.is_out_of_touch(now)
            && prekey.begins().saturating_add(WEEK) < now.0
            && !self.ring.opens(prekey);
        (!is_stale).then(|| (prekey, UnixSeconds(now.0.saturating_add(self.holding_time()))))
    }

    /// Returns the time by which a new prekey is due for replacement, if one should be published.
    #[must_use]
    pub fn wants_prekey(&self, now: UnixSeconds) -> Option<u32> {
        let serves = |prekey: &SignedPrekey| {
            let is_fresh = prekey.begins().saturating_add(EARLY).abs_diff(now.0) <= PREKEY_LIFE / 2;
            // A successor starts the time of the old secret, so a returning node collects its mail first. But sources
            // can reach a member that is cut off, and need a valid prekey.
            let can_wait =
                self.is_out_of_touch(now) && (self.contact.is_guest || prekey.key_at(now.0).is_some());
            self.ring.opens(prekey) && is_lasting(prekey) && (is_fresh || can_wait)
        };
        (!self.own_prekey().is_some_and(serves)).then(|| now.0.saturating_add(PREKEY_LIFE))
    }

    /// Publishes a new prekey, whose secret the caller has already stored.
    pub fn publish(&mut self, secret: SealingKey, now: UnixSeconds) {
        // The others take only a prekey that begins after the last.
        let last = self.own_prekey().map(SignedPrekey::begins).filter(|begins| *begins < now.0);
        let from = now.0.saturating_sub(EARLY).max(last.map_or(0, |begins| begins + 1));
        let due = now.0.saturating_add(PREKEY_LIFE);
        let prekey = Prekey { key: secret.public(), from, until: due.saturating_add(INBOX_LIFE) };

        self.keep_secret(secret, due);
        if let Ok(signed) = prekey.sign(&self.key, self.rules.network) {
            self.keep_prekey(signed);
        }
    }

    /// Returns the beginning of a node's latest known prekey.
    pub(crate) fn prekey_begins(&self, owner: &VerifyingKey) -> Option<u32> {
        self.prekeys.get(owner.as_bytes()).map(SignedPrekey::begins)
    }

    /// Accepts a member's prekey that another member passed on, or returns the reason for refusing it.
    pub fn accept_prekey(&mut self, bytes: &[u8], now: UnixSeconds) -> Result<(), MailRefusal> {
        // The prekey is already known to the byte, as nearly all are, so no signature is checked.
        let owner: Option<&[u8; 32]> = bytes.first_chunk();
        let known = owner.and_then(|owner| self.prekeys.get(owner));
        if known.is_some_and(|known| known.encode() == bytes) {
            if owner == Some(self.key.verifying_key().as_bytes()) {
                self.note_published(now);
            }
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
    /// one. An invitation waits for only a week, so a node that has been away for half of that is not invited.
    #[must_use]
    pub fn key_for_invitations(&self, owner: &VerifyingKey, now: UnixSeconds) -> Option<&SealingPublicKey> {
        let prekey = self.prekey_for_sealing(owner.as_bytes())?;
        let is_recent = prekey.begins().saturating_add(WEEK / 2) >= now.0;
        prekey.key_at(prekey.begins()).filter(|_| is_recent)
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

//! Keys for sealing messages to this node: a new one each day, erased when no message sealed to it can still
//! arrive.

use alloc::{collections::BTreeMap, vec::Vec};

use jurat_crypto::{NetworkId, Prekey, PrekeyRing, SealingKey, SignedPrekey, SigningKey};
use rand_core::CryptoRng;
use zeroize::Zeroizing;

use super::{
    MESSAGE_SECONDS,
    effects::{RecordKind, RecordName},
};

/// Time for which one prekey is announced, in seconds.
const RENEWAL_SECONDS: u32 = 86_400;

/// Time for which others may seal to a prekey, in seconds: a node that is off for a week still gets messages.
const USE_SECONDS: u32 = 7 * 86_400;

/// Maximum difference between two clocks, in seconds.
const SKEW_SECONDS: u32 = 3_600;

#[derive(Debug, Default)]
pub(super) struct Prekeys {
    ring: PrekeyRing,
    newest: Option<SignedPrekey>,
    /// Time at which each record expires.
    ends: BTreeMap<RecordName, u32>,
}

impl Prekeys {
    /// The prekey that is announced to others.
    pub(super) const fn newest(&self) -> Option<&SignedPrekey> {
        self.newest.as_ref()
    }

    /// The secret keys, newest first.
    pub(super) fn secrets(&self) -> impl Iterator<Item = &SealingKey> {
        self.ring.keys()
    }

    /// Restores a record: secret (32), end (u32), signed prekey. Returns `None` if it has expired or is
    /// malformed.
    pub(super) fn restore(
        &mut self,
        name: RecordName,
        record: &[u8],
        network: NetworkId,
        now: u32,
    ) -> Option<()> {
        let (secret, rest) = record.split_first_chunk::<32>()?;
        let (end, signed) = rest.split_first_chunk::<4>()?;
        let (end, signed) = (u32::from_be_bytes(*end), SignedPrekey::decode(signed, network).ok()?);
        if end < now {
            return None;
        }
        self.ring.keep(SealingKey::from_bytes(secret), end).ok()?;
        self.ends.insert(name, end);
        if self.newest.as_ref().is_none_or(|newest| newest.begins() < signed.begins()) {
            self.newest = Some(signed);
        }
        Some(())
    }

    /// Erases expired keys and makes a new one if it is due. Returns true if there is a new one.
    pub(super) fn turn(
        &mut self,
        owner: &SigningKey,
        network: NetworkId,
        now: u32,
        entropy: &mut impl CryptoRng,
        store: &mut BTreeMap<RecordName, Option<Vec<u8>>>,
    ) -> bool {
        self.ring.erase_expired(now);
        self.ends.retain(|name, end| {
            let stays = *end >= now;
            if !stays {
                store.insert(*name, None);
            }
            stays
        });
        let renewal = |newest: &SignedPrekey| newest.begins().saturating_add(SKEW_SECONDS + RENEWAL_SECONDS);
        if self.newest.as_ref().is_some_and(|newest| now < renewal(newest)) {
            return false;
        }
        let mut secret = Zeroizing::new([0; 32]);
        entropy.fill_bytes(&mut *secret);
        let secret = SealingKey::from_bytes(&secret);
        let until = now.saturating_add(USE_SECONDS);
        let prekey = Prekey { key: secret.public(), from: now.saturating_sub(SKEW_SECONDS), until };
        let Ok(signed) = prekey.sign(owner, network) else { return false };
        let end = until.saturating_add(MESSAGE_SECONDS);
        let name = RecordKind::Prekey.of(secret.public().as_bytes());
        let record = [secret.to_bytes().as_slice(), &end.to_be_bytes(), &signed.encode()].concat();
        if self.ring.keep(secret, end).is_err() {
            // A clock that jumps makes keys too fast: the newest stays in use until another one expires.
            return false;
        }
        store.insert(name, Some(record));
        self.ends.insert(name, end);
        self.newest = Some(signed);
        true
    }
}

//! The secrets of this node's prekeys, and the rule for erasing them.
//!
//! Others seal to a prekey until they learn of its successor, however long its owner is away. So a secret's time begins
//! to run only when the successor is published. It ends when the mail has been collected, or after a week.

use std::collections::BTreeSet;

use jurat_bulletin::UnixSeconds;
use jurat_crypto::{Digest, SealingKey, SignedPrekey};

use super::{CLOCKS, INBOX_LIFE, MailExchange, PREKEY_LIFE, WEEK};

/// Maximum number of secrets. Only a node whose prekeys nobody accepts gets near it.
const MAX_SECRETS: usize = 64;
/// Time in which members offer every waiting letter several times, in seconds.
const COLLECTION: u32 = 3_600;
/// Running time that a returning guest gets to collect the mail of a secret whose week is over, in seconds.
const LAST_CALL: u32 = 600;

#[derive(Debug)]
struct Secret {
    key: SealingKey,
    /// The digest of the public key.
    name: Digest,
    /// The number under which the caller has stored it.
    number: u32,
    /// The second since which no further mail is expected for it.
    quiet_since: Option<u32>,
    /// Number of seconds in which this node has run since the week ended.
    overdue: u32,
}

/// The secrets, the oldest first.
#[derive(Debug, Default)]
pub(super) struct Ring(Vec<Secret>);

impl Ring {
    /// Returns the secrets, the newest first.
    pub(super) fn keys(&self) -> impl Iterator<Item = &SealingKey> {
        self.0.iter().rev().map(|secret| &secret.key)
    }

    pub(super) fn opens(&self, prekey: &SignedPrekey) -> bool {
        name_of(prekey).is_some_and(|name| self.0.iter().any(|secret| secret.name == name))
    }
}

fn name_of(prekey: &SignedPrekey) -> Option<Digest> {
    prekey.key_at(prekey.begins()).map(|key| Digest::of(key.as_bytes()))
}

impl MailExchange {
    /// Keeps the secret of one of this node's prekeys, which is due for replacement by `until`. Returns false if there
    /// are too many, so that it has displaced the previous one.
    pub fn keep_secret(&mut self, secret: SealingKey, until: u32) -> bool {
        let has_room = self.ring.0.len() < MAX_SECRETS;
        // The prekey that the others still use is among the old ones.
        self.ring.0.truncate(MAX_SECRETS - 1);
        let name = Digest::of(secret.public().as_bytes());
        self.ring.0.push(Secret { key: secret, name, number: until, quiet_since: None, overdue: 0 });
        has_room
    }

    /// Returns the `until` of each secret that is still needed. Erase the others once all changes are durable.
    #[must_use]
    pub fn needed_secrets(&self) -> BTreeSet<u32> {
        self.ring.0.iter().map(|secret| secret.number).collect()
    }

    /// Records that the council has this node's present prekey.
    pub(crate) fn note_published(&mut self, now: UnixSeconds) {
        let Some(present) = self.own_prekey().and_then(name_of) else { return };
        let replaced = &mut self.records.replaced;
        replaced.remove(&present);
        for secret in &self.ring.0 {
            if secret.name != present && !replaced.contains_key(&secret.name) {
                replaced.insert(secret.name, now.0);
            }
        }
    }

    pub(super) fn erase_secrets(&mut self, now: UnixSeconds) {
        // A node that writes offline seals to the last prekey that it knows. Its own next prekey shows that it is back.
        let own = self.key.verifying_key();
        let others = self.members.iter().filter(|other| *other != own.as_bytes());
        let all_heard = others.map(|other| self.prekeys.get(other).map_or(0, SignedPrekey::begins)).min();
        let is_idle = self.contact.is_complete && self.records.deferred.is_empty() && self.rows.has_key();

        self.ring.0.retain_mut(|secret| {
            let Some(replaced) = self.records.replaced.get(&secret.name) else { return true };
            let age = now.0.saturating_sub(*replaced);
            let is_quiet = is_idle && all_heard.is_none_or(|heard| heard > replaced.saturating_add(CLOCKS));
            secret.quiet_since = is_quiet.then(|| secret.quiet_since.unwrap_or(now.0));

            // A source asks for the prekey before an upload, which may take a day.
            let is_collected = age > PREKEY_LIFE
                && secret.quiet_since.is_some_and(|since| now.0.saturating_sub(since) >= COLLECTION);
            // A laptop that was off has kept the secret anyway, and must not erase it just before its first visits.
            secret.overdue += u32::from(age >= WEEK);
            let is_collecting =
                self.contact.is_guest && !self.contact.is_complete && secret.overdue <= LAST_CALL;
            !is_collected && (age < WEEK || is_collecting)
        });
        // The record outlasts its secret, which a crash may leave on the disk.
        if self.ring.0.iter().all(|secret| secret.overdue == 0) {
            self.records.replaced.expire(|replaced| replaced.saturating_add(INBOX_LIFE) < now.0);
        }
    }
}

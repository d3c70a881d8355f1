//! The part of a member's node that handles letters: its messages, its storage and its crashes.

use std::collections::BTreeMap;

use jurat_bulletin::{BoardLimits, Rules};
use jurat_crypto::{Digest, SealingKey, SigningKey, VerifyingKey};
use jurat_mail::{BulletinEffects, BulletinExchange, BulletinMessage, GateRow, MailRow, StorageKey};
use jurat_pbft::{BatchTime, Now, ReplicaId};

use crate::{Plant, dice::Dice, process::EPOCH};

/// The content of a disk. Writes are atomic.
#[derive(Default)]
struct Disk {
    mail: BTreeMap<MailRow, Vec<u8>>,
    gates: BTreeMap<GateRow, Vec<u8>>,
    records: BTreeMap<(u8, Digest), Vec<u8>>,
    /// Secrets of prekeys by the second until which they are used.
    prekeys: BTreeMap<u32, [u8; 32]>,
    storage_keys: BTreeMap<u32, StorageKey>,
}

pub(super) struct Node {
    pub(super) id: ReplicaId,
    pub(super) key: SigningKey,
    disk: Disk,
    running: Option<(BulletinExchange, u64)>,
    /// Changes with each start and end.
    pub(super) life: u32,
    /// Error of its calendar, in milliseconds.
    pub(super) clock_offset: i64,
    /// Number of writes before the one during which it loses power.
    pub(super) writes_left: Option<u64>,
    pub(super) wake_at: u64,
    plant: Option<Plant>,
}

type Messages = Vec<(ReplicaId, BulletinMessage)>;

impl Node {
    pub(super) fn new(id: ReplicaId, key: SigningKey, clock_offset: i64, plant: Option<Plant>) -> Self {
        let (disk, running) = (Disk::default(), None);
        Self { id, key, disk, running, life: 0, clock_offset, writes_left: None, wake_at: 0, plant }
    }

    pub(super) fn exchange(&self) -> Option<&BulletinExchange> {
        self.running.as_ref().map(|(exchange, _)| exchange)
    }

    pub(super) fn clock(&self, now: u64) -> Now {
        let started_at = self.running.as_ref().map_or(now, |(_, started_at)| *started_at);
        Now {
            elapsed: now - started_at,
            wall: BatchTime((EPOCH + now).saturating_add_signed(self.clock_offset)),
        }
    }

    /// Starts the node from its disk, as `jurat run` does.
    pub(super) fn start(
        &mut self,
        now: u64,
        rules: Rules,
        others: &BTreeMap<ReplicaId, VerifyingKey>,
        dice: &mut Dice,
    ) {
        self.life += 1;
        let clock = self.clock(now);
        let seconds = seconds(clock);
        let mut exchange =
            BulletinExchange::new(rules, BoardLimits::default(), self.key.clone(), dice.fork());
        exchange.set_council(Some(self.id), others, clock);
        for (name, row) in &self.disk.records {
            exchange.restore_record(*name, row);
        }
        for (until, secret) in &self.disk.prekeys {
            exchange.restore_secret(SealingKey::from_bytes(secret), *until);
        }
        if self.disk.storage_keys.is_empty() {
            self.disk.storage_keys.insert(seconds, storage_key(seconds, dice));
        }
        let keys: Vec<StorageKey> = self.disk.storage_keys.values().cloned().collect();
        exchange.restore_storage_keys(&keys);
        match self.plant {
            Some(Plant::ForgottenLetters) => {
                self.disk.mail.retain(|row, _| !matches!(row, MailRow::Kept(_) | MailRow::Read(_)));
            }
            Some(Plant::ForgottenFilings) => {
                self.disk.mail.retain(|row, _| !matches!(row, MailRow::Filed(_)));
            }
            _ => {}
        }
        let unreadable = exchange.restore_mail_rows(clock, self.disk.mail.clone().into_iter().collect());
        let gates = self.disk.gates.clone().into_iter().collect();
        let unreadable = unreadable + exchange.restore_gates(clock, keys, gates);
        assert_eq!(unreadable, 0, "a disk that was written whole is read whole");
        self.disk.store(&mut exchange.take_effects());
        self.running = Some((exchange, now));
        self.wake_at = now;
    }

    pub(super) fn end(&mut self) {
        if self.running.take().is_some() {
            self.life += 1;
        }
        self.writes_left = None;
    }

    /// Calls `act` and does the work that is due. Returns the result and the outgoing messages once everything
    /// is stored, or neither if the node loses power first.
    pub(super) fn step<T>(
        &mut self,
        now: u64,
        dice: &mut Dice,
        act: impl FnOnce(&mut BulletinExchange, Now) -> T,
    ) -> (Option<T>, Messages) {
        let clock = self.clock(now);
        let Some((exchange, _)) = &mut self.running else { return (None, Messages::new()) };
        let done = act(exchange, clock);
        if let Some(until) = exchange.wants_prekey(clock) {
            let secret = secret(dice);
            self.disk.prekeys.insert(until, secret);
            exchange.publish_prekey(SealingKey::from_bytes(&secret), clock);
        }
        let new_key = exchange.wants_storage_key(clock);
        if let Some(number) = new_key {
            let key = storage_key(number, dice);
            self.disk.storage_keys.insert(number, key.clone());
            exchange.use_storage_key(key);
        }
        exchange.wake(clock);
        let mut effects = exchange.take_effects();
        if !effects.mail.is_empty()
            && let Some(left) = &mut self.writes_left
        {
            if *left == 0 {
                self.end();
                let is_hasty = self.plant == Some(Plant::HastyFilings);
                return (None, if is_hasty { effects.send } else { Messages::new() });
            }
            *left -= 1;
        }
        self.disk.store(&mut effects);
        apply(&mut self.disk.records, exchange.take_record_changes().into_iter());
        let needed = exchange.mail().needed_secrets();
        self.disk.prekeys.retain(|until, _| needed.contains(until));
        if let Some(number) = new_key {
            self.disk.storage_keys.retain(|key, _| *key >= number);
        }
        (Some(done), effects.send)
    }
}

impl Disk {
    fn store(&mut self, effects: &mut BulletinEffects) {
        apply(&mut self.mail, effects.mail.drain(..));
        apply(&mut self.gates, effects.gates.drain(..));
    }
}

fn apply<R: Ord>(rows: &mut BTreeMap<R, Vec<u8>>, changes: impl Iterator<Item = (R, Option<Vec<u8>>)>) {
    for (row, value) in changes {
        match value {
            Some(value) => rows.insert(row, value),
            None => rows.remove(&row),
        };
    }
}

fn seconds(now: Now) -> u32 {
    u32::try_from(now.wall.0 / 1_000).expect("before 2106")
}

fn secret(dice: &mut Dice) -> [u8; 32] {
    dice.bytes(32).try_into().expect("32 bytes")
}

fn storage_key(number: u32, dice: &mut Dice) -> StorageKey {
    StorageKey { number, key: secret(dice).into() }
}

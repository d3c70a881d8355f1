//! Opening and closing of links, and learning about other nodes.

use jurat_bulletin::{Bulletin, BulletinKey, UnixSeconds};
use jurat_crypto::{SignedPrekey, VerifyingKey};
use rand_core::Rng as _;

use super::{
    Beacon, Company, Moment, Node, NodeMessage, SPARE_LINKS, UNUSED_MILLIS, address_book::Known,
    effects::RecordKind, stamping::Unstamped,
};

/// Maximum time between two beacons of a node, in milliseconds: a day.
const MAX_BEACON_MILLIS: u64 = 86_400_000;

impl Node {
    /// Requests a link to a node. Returns false if its address is unknown, or if this node dials only its
    /// seeds.
    pub(super) fn call(&mut self, node: &VerifyingKey, now: Moment) -> bool {
        if self.company == Company::Seeds {
            return false;
        }
        let jitter = self.jitter();
        let dial = self.book.dial(node, now.elapsed, jitter);
        let is_known = dial.is_ok();
        self.effects.dial.extend(dial.ok().flatten());
        is_known
    }

    /// Does the upkeep of links: dials seeds, and any known node if there is no link at all; closes unused
    /// links; sends a changed greeting; posts a beacon when it is due.
    pub(super) fn keep_links(&mut self, now: Moment) {
        let jitter = self.jitter();
        let is_linked = |node: &VerifyingKey| self.neighbours.contains_key(node);
        let seeds = self.book.seeds_to_dial(is_linked, now.elapsed, jitter);
        self.effects.dial.extend(seeds);
        if self.neighbours.is_empty() {
            let known: alloc::vec::Vec<VerifyingKey> = self.book.nodes().map(|(node, _)| *node).collect();
            let turn = usize::try_from(self.entropy.next_u32()).unwrap_or(0) % known.len().max(1);
            if let Some(node) = known.get(turn) {
                self.call(node, now);
            }
        }
        self.close_unused(now);
        self.turn_prekeys();
        if core::mem::take(&mut self.greet) {
            let greeting = self.greeting();
            for neighbour in self.neighbours.keys().copied().collect::<alloc::vec::Vec<_>>() {
                self.tell(neighbour, NodeMessage::Greeting(greeting.clone()));
            }
        }
        if self.beacon_at <= now.elapsed && !self.stamps.is_full() {
            self.post_beacon(now);
        }
    }

    /// Closes unused links. Spreading talks to strangers now and then, and each needs a link only for that
    /// moment.
    fn close_unused(&mut self, now: Moment) {
        let Some(spare) = self.neighbours.len().checked_sub(SPARE_LINKS).filter(|spare| *spare > 0) else {
            return;
        };
        let unused = self.neighbours.iter().filter(|(node, neighbour)| {
            neighbour.used + UNUSED_MILLIS <= now.elapsed
                && !self.book.is_seed(node)
                && !self.spreader.neighbours().any(|(other, _)| other == **node)
        });
        self.effects.close.extend(unused.map(|(node, _)| *node).take(spare));
    }

    fn post_beacon(&mut self, now: Moment) {
        let Some(prekey) = self.prekeys.newest() else { return };
        let (network, address) = (self.rules.network, self.address.as_ref());
        let content = Beacon::sign(&self.key, network, now.unix, prekey, address);
        self.stamps.push(Unstamped::Post { topic: self.beacon, content }, 0);
        // Twice in a bulletin's life, while its prekey is valid, and not all nodes at once.
        let pause = (u64::from(self.rules.bulletin_life) * 500).min(MAX_BEACON_MILLIS);
        self.beacon_at = now.elapsed + pause - self.entropy.next_u64() % (pause / 4).max(1);
    }

    /// Reads a new bulletin if it is a beacon.
    pub(super) fn heed(&mut self, key: &BulletinKey) {
        if key.topic != self.beacon {
            return;
        }
        let Some(bulletin) = self.board.retrieve(key).map(|posting| posting.bulletin.clone()) else { return };
        if self.heed_beacon(&bulletin).is_some() {
            self.effects.store.insert(known_name(&bulletin), Some(bulletin.content().to_vec()));
        }
    }

    /// Learns from a beacon. Returns `None` if the bulletin is not the beacon of another node, or says nothing
    /// new.
    fn heed_beacon(&mut self, bulletin: &Bulletin) -> Option<()> {
        let beacon = Beacon::open(bulletin, self.rules.network).ok()?;
        let is_old = self.book.get(&beacon.node).is_some_and(|known| known.beacon >= beacon.time);
        if beacon.node == self.me || is_old {
            return None;
        }
        let has_address = beacon.address.is_some();
        let known = self.hear(beacon.node, beacon.time);
        known.address = beacon.address;
        known.beacon = beacon.time;
        self.learn_prekey(beacon.node, beacon.prekey);
        if has_address && self.company == Company::Anybody {
            self.spreader.introduce(beacon.node);
        }
        Some(())
    }

    /// Restores a beacon heard before. Its bulletin has expired, its signature has not.
    pub(super) fn restore_known(&mut self, content: &[u8]) -> Option<()> {
        let bulletin = Bulletin::new(self.beacon, self.now.unix, 0, content.to_vec()).ok()?;
        self.heed_beacon(&bulletin)
    }

    /// Returns the address book's entry of a node that says something about itself.
    pub(super) fn hear(&mut self, node: VerifyingKey, time: UnixSeconds) -> &mut Known {
        let (known, forgotten) = self.book.hear(node, time);
        if let Some(forgotten) = forgotten {
            self.effects.store.insert(RecordKind::Known.of(forgotten.as_bytes()), None);
        }
        known
    }

    /// Keeps the newest prekey of a node.
    pub(super) fn learn_prekey(&mut self, node: VerifyingKey, prekey: SignedPrekey) {
        let now = self.now.unix;
        let known = self.hear(node, now);
        if known.prekey.as_ref().is_none_or(|old| old.begins() <= prekey.begins()) {
            known.prekey = Some(prekey);
        }
    }

    /// Returns a random number, evenly from 0 to 1.
    fn jitter(&mut self) -> f64 {
        f64::from(self.entropy.next_u32()) / f64::from(u32::MAX)
    }
}

/// The record name of a beacon, which begins with the key of its node.
fn known_name(beacon: &Bulletin) -> super::RecordName {
    RecordKind::Known.of(beacon.content().first_chunk().unwrap_or(&[0; 32]))
}

//! Known nodes: their addresses, and the keys for sealing messages to them.

use alloc::{collections::BTreeMap, vec::Vec};

use jurat_bulletin::{DeliveryCode, UnixSeconds};
use jurat_crypto::{SignedPrekey, VerifyingKey};

use super::Dial;
use crate::{Address, Backoff};

/// Maximum number of known nodes. A new one replaces the one that was silent longest.
pub const MAX_KNOWN_NODES: usize = 1_024;

/// First and longest wait between two attempts to reach one address, in milliseconds.
const REDIAL_MILLIS: (u64, u64) = (500, 60_000);

/// An entry of the address book: another node.
#[derive(Clone, Debug)]
pub(super) struct Known {
    pub(super) address: Option<Address>,
    pub(super) prekey: Option<SignedPrekey>,
    pub(super) code: Option<DeliveryCode>,
    /// Time at which the node last said something about itself.
    pub(super) heard: UnixSeconds,
    /// Time at which the node signed its last beacon.
    pub(super) beacon: UnixSeconds,
    attempts: Attempts,
}

/// An address given by the operator.
#[derive(Clone, Debug)]
struct Seed {
    address: Address,
    /// The node that last answered there.
    node: Option<VerifyingKey>,
    attempts: Attempts,
}

/// The schedule for dialling an address.
#[derive(Clone, Debug)]
struct Attempts {
    backoff: Backoff,
    next: u64,
}

impl Attempts {
    const fn new() -> Self {
        Self { backoff: Backoff::new(REDIAL_MILLIS.0, REDIAL_MILLIS.1), next: 0 }
    }

    /// Returns true if it is time to dial. If so, the next attempt waits for longer.
    fn begin(&mut self, now: u64, jitter: f64) -> bool {
        let due = self.next <= now;
        if due {
            self.next = now + self.backoff.failed(jitter);
        }
        due
    }

    const fn succeeded(&mut self) {
        self.backoff.succeeded();
        self.next = 0;
    }
}

/// The operator's addresses and all known nodes.
#[derive(Debug)]
pub(super) struct AddressBook {
    seeds: Vec<Seed>,
    known: BTreeMap<VerifyingKey, Known>,
}

impl AddressBook {
    pub(super) fn new(seeds: Vec<Address>) -> Self {
        let seed = |address| Seed { address, node: None, attempts: Attempts::new() };
        Self { seeds: seeds.into_iter().map(seed).collect(), known: BTreeMap::new() }
    }

    pub(super) fn get(&self, node: &VerifyingKey) -> Option<&Known> {
        self.known.get(node)
    }

    pub(super) fn nodes(&self) -> impl Iterator<Item = (&VerifyingKey, &Known)> {
        self.known.iter()
    }

    /// Returns the entry of a node that has just said something about itself, and the node that was removed to
    /// make room for it.
    pub(super) fn hear(
        &mut self,
        node: VerifyingKey,
        time: UnixSeconds,
    ) -> (&mut Known, Option<VerifyingKey>) {
        let mut forgotten = None;
        if self.known.len() >= MAX_KNOWN_NODES && !self.known.contains_key(&node) {
            forgotten = self.known.iter().min_by_key(|(_, known)| known.heard).map(|(node, _)| *node);
            forgotten.map(|forgotten| self.known.remove(&forgotten));
        }
        let known = self.known.entry(node).or_insert(Known {
            address: None,
            prekey: None,
            code: None,
            heard: time,
            beacon: UnixSeconds(0),
            attempts: Attempts::new(),
        });
        known.heard = known.heard.max(time);
        (known, forgotten)
    }

    /// Records a new link to a node. `dialled` is the address if this node opened it.
    pub(super) fn up(&mut self, node: VerifyingKey, dialled: Option<&Address>) {
        for seed in &mut self.seeds {
            if Some(&seed.address) == dialled {
                seed.node = Some(node);
            }
            if seed.node == Some(node) {
                seed.attempts.succeeded();
            }
        }
        if let Some(known) = self.known.get_mut(&node) {
            known.attempts.succeeded();
        }
    }

    /// Removes a seed that turned out to be this node's own address.
    pub(super) fn forget_seed(&mut self, address: &Address) {
        self.seeds.retain(|seed| seed.address != *address);
    }

    /// Returns true if the operator named this node.
    pub(super) fn is_seed(&self, node: &VerifyingKey) -> bool {
        self.seeds.iter().any(|seed| seed.node == Some(*node))
    }

    /// Returns the seeds to dial now: those without a link.
    pub(super) fn seeds_to_dial(
        &mut self,
        is_linked: impl Fn(&VerifyingKey) -> bool,
        now: u64,
        jitter: f64,
    ) -> Vec<Dial> {
        let lost = self.seeds.iter_mut().filter(|seed| !seed.node.as_ref().is_some_and(&is_linked));
        lost.filter_map(|seed| seed.attempts.begin(now, jitter).then(|| seed.address.clone()))
            .map(|address| Dial { address, is_seed: true })
            .collect()
    }

    /// Returns the address to dial for a node: `Err` if none is known, `None` if it was tried a moment ago.
    pub(super) fn dial(
        &mut self,
        node: &VerifyingKey,
        now: u64,
        jitter: f64,
    ) -> Result<Option<Dial>, Unreachable> {
        let known = self.known.get_mut(node).ok_or(Unreachable)?;
        let address = known.address.clone().ok_or(Unreachable)?;
        let due = known.attempts.begin(now, jitter);
        Ok(due.then_some(Dial { address, is_seed: false }))
    }
}

/// No address of the node is known.
#[derive(Debug)]
pub(super) struct Unreachable;

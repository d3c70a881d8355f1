//! The price check for relayed bulletins, which doesn't depend on their order of arrival.
//!
//! A bulletin paid the price of the moment at which it was posted. A node that catches up receives the early, cheap
//! ones among the late, expensive ones, so the current price would refuse them. Instead, the board accepts a relayed
//! bulletin if each of its bulletins, taken cheapest first, would have met the price for a trusted sender.
//!
//! Most senders pay more than that, which leaves room for cheap bulletins on a busy topic. A node that was offline needs
//! that room, but a flooder can use it too. So the end of each quota is a *reserve* without any discount, which
//! alone costs about twice as much as the whole quota would with the discount.
//!
//! Sorting isn't needed. Each step of the price is a *tier*, and a bulletin belongs to the highest that its stamp
//! covers. The rule holds if, for each tier, the bulletins up to that tier don't raise the price beyond it.

use alloc::collections::BTreeMap;

use crate::{
    BoardLimits, Effort, EffortRule, Load, MAX_CONTENT_BYTES, MAX_RISE, Posting, TRUSTED, TopicId,
    price::price_at, price_for_length,
};

/// A quota divided by this is its reserve. The highest price begins twice as far from the end, so that bulletins
/// in flight at that moment are still accepted.
const RESERVE_DIVISOR: usize = 32;

/// The tier of the reserve. Each lower tier is a number of doublings for load.
const RESERVE_TIER: u32 = MAX_RISE;

/// Returns true if only the reserve of a quota is left.
pub(super) const fn is_in_reserve(load: Load) -> bool {
    load.used >= load.quota - load.quota / RESERVE_DIVISOR
}

/// For each tier, the sum over the bulletins of that tier and all lower ones. The highest tier meets any price, and
/// needs no sum.
type Sums = [usize; RESERVE_TIER as usize];

/// The load of a board, by tier.
#[derive(Debug)]
pub(super) struct Tiers {
    /// The price without load, to which the tiers refer.
    pub(super) base: Effort,
    rule: EffortRule,
    topics: BTreeMap<TopicId, Sums>,
    bulletins: Sums,
    bytes: Sums,
}

impl Tiers {
    pub(super) const fn new(base: Effort, rule: EffortRule) -> Self {
        Self { base, rule, topics: BTreeMap::new(), bulletins: [0; _], bytes: [0; _] }
    }

    pub(super) fn add(&mut self, posting: &Posting) {
        self.update(posting, usize::saturating_add);
    }

    pub(super) fn remove(&mut self, posting: &Posting) {
        self.update(posting, usize::saturating_sub);
    }

    /// Returns the lowest effort with which one more bulletin keeps to the rule.
    pub(super) fn price(&self, limits: &BoardLimits, topic: &TopicId, length: usize) -> Effort {
        let of_topic = self.topics.get(topic).copied().unwrap_or_default();
        let is_full = |tier: &u32| {
            let index = *tier as usize;
            // A bulletin's own bytes don't raise its price, and the longest may have been posted last.
            let bytes = (self.bytes[index] + length).saturating_sub(MAX_CONTENT_BYTES);
            let loads = [
                Load { used: of_topic[index], quota: limits.per_topic },
                Load { used: self.bulletins[index], quota: limits.bulletins },
                Load { used: bytes, quota: limits.bytes },
            ];
            loads.into_iter().any(|load| is_in_reserve(load) || load.rise() > *tier)
        };
        // A bulletin adds to the sums of all higher tiers too, so it must be above the highest full one.
        let tier = (0..RESERVE_TIER).rfind(is_full).map_or(0, |full| full + 1);
        self.price_of_tier(tier, length)
    }

    fn price_of_tier(&self, tier: u32, length: usize) -> Effort {
        let price = match tier {
            // The last doubling applies only to a full quota, so nobody pays it.
            RESERVE_TIER => self.base.doubled(self.rule, MAX_RISE - 1),
            rise => price_at(self.base, self.rule, rise, TRUSTED),
        };
        price_for_length(price, self.rule, length)
    }

    fn update(&mut self, posting: &Posting, apply: fn(usize, usize) -> usize) {
        let topic = posting.bulletin.topic();
        let length = posting.bulletin.content().len();
        let is_paid = |tier: &u32| posting.effort >= self.price_of_tier(*tier, length);
        let tier = (1..=RESERVE_TIER).take_while(is_paid).count();

        let of_topic = self.topics.entry(topic).or_default();
        for (sums, amount) in [(&mut *of_topic, 1), (&mut self.bulletins, 1), (&mut self.bytes, length)] {
            for sum in &mut sums[tier..] {
                *sum = apply(*sum, amount);
            }
        }
        if *of_topic == Sums::default() {
            self.topics.remove(&topic);
        }
    }
}

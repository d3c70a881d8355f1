//! Prices of bulletins and messages: more work where it is crowded, less from trusted senders.

use crate::{Effort, EffortRule};

/// Minimum trust in a sender for a discount, in ten-thousandths.
pub const TRUSTED: u16 = 6_000;
/// Discount for trusted senders, in halvings.
pub(crate) const TRUST_DISCOUNT: u32 = 3;
/// Extra cost at a full quota, in doublings.
pub const MAX_RISE: u32 = 8;

/// Size of the content that one bulletin's price pays for, in bytes.
pub const PAID_BYTES: usize = 8 * 1024;

/// Returns the extra cost of a long bulletin, in doublings: it takes the room of several. It is never more than
/// the discount for trust, so that a member which passes on a bulletin that an older version accepted for less
/// is not refused.
#[must_use]
fn length_rise(bytes: usize) -> u32 {
    let rise = bytes.div_ceil(PAID_BYTES).max(1).next_power_of_two().ilog2();
    if rise > TRUST_DISCOUNT { TRUST_DISCOUNT } else { rise }
}

/// Returns the effort that a bulletin with `length` bytes of content must promise, where a short one costs `quoted`.
///
/// This is for a payer who got the quote from a remote node. With the board at hand, use
/// [`Board::price_for`](crate::Board::price_for).
#[must_use]
pub fn price_for_length(quoted: Effort, rule: EffortRule, length: usize) -> Effort {
    quoted.doubled(rule, length_rise(length))
}

/// The use of a quota.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Load {
    /// The amount in use.
    pub used: usize,
    /// The maximum amount.
    pub quota: usize,
}

impl Load {
    /// Returns the doublings of the price: none up to half the quota, then evenly up to [`MAX_RISE`].
    pub(crate) fn rise(self) -> u32 {
        let beyond = (2 * self.used as u128).saturating_sub(self.quota as u128);
        let rise = beyond * u128::from(MAX_RISE) / (self.quota as u128).max(1);
        u32::try_from(rise).unwrap_or(MAX_RISE).min(MAX_RISE)
    }
}

/// Returns the effort to ask for now.
///
/// `trust` is the receiver's trust in the sender of the stamp, 0 to 10 000.
#[must_use]
pub fn price(base: Effort, rule: EffortRule, loads: &[Load], trust: u16) -> Effort {
    let rise = loads.iter().map(|load| load.rise()).max().unwrap_or(0);
    price_at(base, rule, rise, trust)
}

/// Returns the effort to ask for if the load has doubled the price `rise` times.
pub(crate) fn price_at(base: Effort, rule: EffortRule, rise: u32, trust: u16) -> Effort {
    let asked = base.doubled(rule, rise);
    if trust >= TRUSTED { asked.halved(rule, TRUST_DISCOUNT) } else { asked }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn the_price_follows_load_and_trust() {
        let at = |used, trust| {
            price(Effort::new(7), EffortRule::ZeroBits, &[Load { used, quota: 100 }], trust).amount()
        };
        assert_eq!([0, 50, 63, 75, 100, 1000].map(|used| at(used, 0)), [7, 7, 9, 11, 15, 15]);
        assert_eq!([5_999, 6_000, 10_000].map(|trust| at(0, trust)), [7, 4, 4]);
        assert_eq!(
            price(Effort::new(128), EffortRule::Linear, &[Load { used: 75, quota: 100 }], 0),
            Effort::new(2048)
        );
        assert_eq!(
            price(Effort::new(7), EffortRule::ZeroBits, &[Load { used: 0, quota: 0 }], 0),
            Effort::new(7)
        );
    }

    #[test]
    fn a_long_bulletin_pays_for_the_room_that_it_takes() {
        let lengths = [0, 1, 8_192, 8_193, 16_384, 16_385, 32_769, crate::MAX_CONTENT_BYTES, usize::MAX / 2];
        assert_eq!(lengths.map(length_rise), [0, 0, 0, 1, 1, 2, 3, 3, 3]);
    }

    proptest! {
        #[test]
        fn more_load_never_costs_less_and_nothing_overflows(
            used: usize, more: usize, quota: usize, base: u32, linear: bool,
        ) {
            let rule = if linear { EffortRule::Linear } else { EffortRule::ZeroBits };
            let at = |used| price(Effort::new(base), rule, &[Load { used, quota }], 0);
            prop_assert!(at(used.saturating_add(more)) >= at(used));
        }
    }
}

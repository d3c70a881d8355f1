//! The times that a council's cosignatures prove. The batch time proves none, since the primary chooses it.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};

use crate::{Endorsement, Policy, UnixMillis, UnixSeconds, council_faults};

/// Bounds that hold whenever the clocks of the honest members are right: one of any f + 1 members is honest.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct CosignedTimes {
    /// All entries of the checkpoint existed by this time.
    pub no_later_than: UnixMillis,
    /// An honest member cosigned the checkpoint at this time or later.
    pub as_of: UnixMillis,
}

impl CosignedTimes {
    /// Returns the bounds of a checkpoint that the policy accepted, if more than f members have dated it.
    #[must_use]
    pub fn of(endorsement: &Endorsement, policy: &Policy) -> Option<Self> {
        let origin = endorsement.checkpoint.origin();
        let witnesses = policy.witnesses().iter().map(|witness| witness.vkey.name());
        let members: BTreeSet<_> = witnesses.filter(|name| policy.is_member(name, origin)).collect();
        let seats = policy.log_members(origin.as_str()).max(members.len());
        // A policy that relies on outside witnesses may name just one member of a larger council.
        if seats == 1 && !endorsement.extensions_agreed {
            return None;
        }

        // A member that cosigns with keys of two types still has one clock.
        let mut dates = BTreeMap::new();
        for cosigner in &endorsement.cosigners {
            if cosigner.time != UnixSeconds::UNDATED && members.contains(cosigner.vkey.name()) {
                let date = dates.entry(cosigner.vkey.name()).or_insert(u64::MAX);
                *date = cosigner.time.value().min(*date);
            }
        }
        Self::of_dates(dates.into_values().collect(), council_faults(seats))
    }

    fn of_dates(mut seconds: Vec<u64>, faults: usize) -> Option<Self> {
        seconds.sort_unstable();
        let millis = |seconds: u64| UnixMillis(seconds.saturating_mul(1000));
        Some(Self {
            // Cosignatures round their time down.
            no_later_than: millis(seconds.get(faults)?.saturating_add(1)),
            as_of: millis(*seconds.iter().nth_back(faults)?),
        })
    }
}

#[cfg(test)]
mod tests {
    use proptest::{collection::vec, prelude::*};

    use super::*;

    proptest! {
        #[test]
        fn liars_neither_backdate_nor_refresh(
            honest_millis in vec(50_000_u64..60_000, 0..6),
            lies in vec(prop_oneof![0_u64..100, any::<u64>()], 0..4),
        ) {
            let dates = honest_millis.iter().map(|millis| millis / 1000).chain(lies.iter().copied());
            let times = CosignedTimes::of_dates(dates.collect(), lies.len());
            prop_assert_eq!(times.is_none(), honest_millis.is_empty());
            if let Some(times) = times {
                prop_assert!(honest_millis.iter().any(|signed| *signed <= times.no_later_than.0));
                prop_assert!(honest_millis.iter().any(|signed| *signed >= times.as_of.0));
            }
        }
    }
}

//! The times that a council's cosignatures prove. The batch time alone proves none, since the primary chooses it.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};

use crate::{BatchStamp, Endorsement, Policy, UnixMillis, UnixSeconds, policy::council_faults};

/// Time by which a batch may be dated ahead of the clock of an honest member that votes for it, in milliseconds.
pub const MAX_BATCH_LEAD: u64 = 30_000;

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
    /// Returns the bounds of an accepted checkpoint, if more than f of the policy's members have dated it.
    ///
    /// The policy may be that of a later epoch than the checkpoint's. Only the members that have kept their keys count then.
    #[must_use]
    pub fn of(endorsement: &Endorsement, policy: &Policy) -> Option<Self> {
        let origin = endorsement.checkpoint.origin();
        let witnesses = policy.witnesses().iter().map(|witness| &witness.vkey);
        let keys: Vec<_> = witnesses.filter(|key| policy.is_member(key.name(), origin)).collect();
        let members: BTreeSet<_> = keys.iter().map(|key| key.name()).collect();
        let seats = policy.log_members(origin.as_str()).max(members.len());
        // A policy that relies on outside witnesses may name just one member of a larger council.
        if seats == 1 && !endorsement.extensions_agreed {
            return None;
        }

        // A member that cosigns with keys of two types still has one clock.
        let mut dates = BTreeMap::new();
        for cosigner in &endorsement.cosigners {
            if cosigner.time != UnixSeconds::UNDATED && keys.contains(&&cosigner.vkey) {
                let date = dates.entry(cosigner.vkey.name()).or_insert(u64::MAX);
                *date = cosigner.time.value().min(*date);
            }
        }
        let times = Self::of_dates(dates.into_values().collect(), council_faults(seats))?;
        // A sole operator's key can sign any batch time too, so that time protects nothing.
        let earliest = if seats > 1 { earliest_date(endorsement) } else { UnixMillis(0) };
        Some(Self { no_later_than: times.no_later_than.max(earliest), ..times })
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

/// Returns the earliest time at which an honest member can have voted for a checkpoint's batch, in whole seconds.
///
/// Once f + 1 keys of an epoch have leaked, they can give a genuine checkpoint any date. It takes a whole quorum to
/// change its batch time.
fn earliest_date(endorsement: &Endorsement) -> UnixMillis {
    match BatchStamp::of(&endorsement.checkpoint) {
        Ok(Some(stamp)) if endorsement.extensions_agreed => {
            UnixMillis(stamp.time.0.saturating_sub(MAX_BATCH_LEAD) / 1000 * 1000)
        }
        _ => UnixMillis(0),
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

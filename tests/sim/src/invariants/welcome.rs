//! A primary that feigns an overload can't make a member refuse its clients for long.

use super::{Facts, Invariant, Stepped, Verdict};
use crate::conspiracy::Plot;

/// Time for congestion to build up, to last for 10 s, and to be cleared by the next primary, in milliseconds.
const GRACE: u64 = 15_000;

pub(super) struct Welcome;

impl Invariant for Welcome {
    fn name(&self) -> &'static str {
        "welcome"
    }

    fn stepped(&mut self, facts: &Facts<'_>, stepped: &Stepped<'_>) -> Verdict {
        let is_feigned = facts.setting.plan.plots.iter().any(|plot| matches!(plot, Plot::Feign(_)));
        if is_feigned && facts.now > GRACE && !stepped.core.view().accepts_entries {
            return Err(format!("member {} still refuses clients at {} ms", stepped.member, facts.now));
        }
        Ok(())
    }
}

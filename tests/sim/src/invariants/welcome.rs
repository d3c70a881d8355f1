//! A primary that feigns an overload can't make a member refuse its clients for long, and neither can a flooder.

use std::collections::BTreeSet;

use jurat_pbft::ReplicaId;

use super::{Facts, Invariant, Stepped, Verdict};
use crate::conspiracy::Plot;

/// Time for congestion to build up, to last for 10 s, and to be cleared by the next primary, in milliseconds.
const GRACE: u64 = 15_000;
/// Time for which members may refuse in the remaining 2.3 s of load, in milliseconds. One that is kept behind learns
/// so only with each status.
const MAX_REFUSING: u64 = 800;

#[derive(Default)]
pub(super) struct Welcome {
    refusing: BTreeSet<ReplicaId>,
    stepped_at: u64,
    /// Total time in which any member refused.
    lasted: u64,
}

impl Invariant for Welcome {
    fn name(&self) -> &'static str {
        "welcome"
    }

    fn stepped(&mut self, facts: &Facts<'_>, stepped: &Stepped<'_>) -> Verdict {
        let is_besieged = facts.setting.plan.plots.iter().any(|plot| matches!(plot, Plot::Besiege(_)));
        // Slow checks of the flood delay every batch, so the clients exceed their share and are rightly refused.
        if is_besieged && !facts.setting.plan.has_slow_checks() && !stepped.core.view().accepts_entries {
            return Err(format!("a flood makes member {} refuse its clients", stepped.member));
        }

        let is_feigned = facts.setting.plan.plots.iter().any(|plot| matches!(plot, Plot::Feign(_)));
        if !is_feigned || !(GRACE..facts.setting.plan.calm_from).contains(&facts.now) {
            return Ok(());
        }

        if !self.refusing.is_empty() {
            self.lasted += facts.now - self.stepped_at;
        }
        self.stepped_at = facts.now;
        if stepped.core.view().accepts_entries {
            self.refusing.remove(&stepped.member);
        } else {
            self.refusing.insert(stepped.member);
        }

        if self.lasted > MAX_REFUSING {
            return Err(format!("clients were refused for {} ms after the first {GRACE} ms", self.lasted));
        }
        Ok(())
    }
}

//! A primary that feigns an overload can't make a member refuse its clients for long.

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

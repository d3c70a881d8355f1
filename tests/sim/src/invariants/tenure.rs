//! Backups can't depose an honest primary before its term is over, on a stable network, unless the council is idle
//! while they give one member more entries than it passes on.

use jurat_pbft::{View, ViewChangeReason};

use super::{Facts, Invariant, Stepped, Verdict};
use crate::{Scenario, conspiracy::Plot};

/// Length of a term with the shipped timeout, in milliseconds.
pub(super) const TERM: u64 = 4_000;

#[derive(Default)]
pub(super) struct Tenure {
    /// The highest view of an honest member.
    view: u64,
    /// Time at which the first one reached it.
    since: u64,
}

impl Invariant for Tenure {
    fn name(&self) -> &'static str {
        "tenure"
    }

    fn stepped(&mut self, facts: &Facts<'_>, stepped: &Stepped<'_>) -> Verdict {
        let (plan, replica) = (&facts.setting.plan, stepped.core.replica());
        let is_attacked = plan.scenario == Scenario::Usurpers
            || plan.plots.iter().any(|plot| matches!(plot, Plot::Besiege));
        if !is_attacked || replica.view().0 <= self.view {
            return Ok(());
        }

        let Self { view, since } = std::mem::replace(self, Self { view: replica.view().0, since: facts.now });
        let lasted = facts.now - since;
        let has_waves = plan
            .plots
            .iter()
            .any(|plot| matches!(plot, Plot::Feed(feeding) if feeding.count * plan.traitors.len() > 1));
        let was_idle = has_waves && replica.view_changes().1 != Some(ViewChangeReason::Starvation);
        let least = if was_idle { plan.consensus.view_change_timeout } else { TERM };
        if lasted < least && facts.setting.is_honest(replica.council().primary(View(view))) {
            return Err(format!("member {} leaves view {view} after {lasted} ms", stepped.member));
        }
        Ok(())
    }
}

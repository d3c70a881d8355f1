//! Backups can't depose an honest primary that is not overloaded, on a stable network.

use super::{Facts, Invariant, Stepped, Verdict};
use crate::Scenario;

pub(super) struct Tenure;

impl Invariant for Tenure {
    fn name(&self) -> &'static str {
        "tenure"
    }

    fn stepped(&mut self, facts: &Facts<'_>, stepped: &Stepped<'_>) -> Verdict {
        if facts.setting.plan.scenario == Scenario::Usurpers && stepped.core.replica().view().0 > 0 {
            return Err(format!("member {} leaves the view of an honest primary", stepped.member));
        }
        Ok(())
    }
}

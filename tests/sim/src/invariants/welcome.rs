//! A flooder can't make a member refuse its clients.

use super::{Facts, Invariant, Stepped, Verdict};
use crate::conspiracy::Plot;

pub(super) struct Welcome;

impl Invariant for Welcome {
    fn name(&self) -> &'static str {
        "welcome"
    }

    fn stepped(&mut self, facts: &Facts<'_>, stepped: &Stepped<'_>) -> Verdict {
        let is_besieged = facts.setting.plan.plots.iter().any(|plot| matches!(plot, Plot::Besiege));
        if is_besieged && !stepped.core.view().accepts_entries {
            return Err(format!("a flood makes member {} refuse its clients", stepped.member));
        }
        Ok(())
    }
}

//! Backups can't depose an honest primary that is not overloaded, on a stable network. One that floods and appeals ends
//! at most 3f - 1 views, and does not gain the lead.

use jurat_pbft::{View, max_faulty};

use super::{Facts, Invariant, Stepped, Verdict};
use crate::{Plan, Scenario, conspiracy::Plot};

/// Time within which a primary is passed over, in milliseconds.
const PASSING: u64 = 500;

#[derive(Default)]
pub(super) struct Tenure {
    /// The highest view of an honest member.
    view: u64,
    /// Time at which the first one reached it.
    since: u64,
}

/// Returns the number of honest primaries' views that may end, if the traitors of a plan do nothing but attack those.
fn max_ended(plan: &Plan) -> Option<usize> {
    let credit = (3 * max_faulty(plan.members)).saturating_sub(1) * plan.traitors.len();
    plan.plots.iter().find_map(|plot| match plot {
        Plot::Besiege(siege) => Some(if siege.appeals { credit } else { 0 }),
        _ if plan.scenario != Scenario::Usurpers => None,
        // Slow checks halve the council's rate, so that a wave overloads it.
        Plot::Feed(feeding) if feeding.count > 1 && plan.has_slow_checks() => Some(credit),
        _ => Some(0),
    })
}

impl Invariant for Tenure {
    fn name(&self) -> &'static str {
        "tenure"
    }

    fn stepped(&mut self, facts: &Facts<'_>, stepped: &Stepped<'_>) -> Verdict {
        let Some(most) = max_ended(&facts.setting.plan) else { return Ok(()) };
        let replica = stepped.core.replica();
        if replica.view().0 > self.view {
            *self = Self { view: replica.view().0, since: facts.now };
        }

        let is_honest = |view: &u64| facts.setting.is_honest(replica.council().primary(View(*view)));
        if (0..self.view).filter(is_honest).count() > most {
            return Err(format!(
                "member {} leaves more than {most} views of honest primaries",
                stepped.member
            ));
        }
        if !is_honest(&self.view) && facts.now - self.since > PASSING {
            return Err(format!("a flooder that appealed leads view {}", self.view));
        }
        Ok(())
    }
}

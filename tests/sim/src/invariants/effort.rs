//! A traitor's messages cost an honest member no more work than it can spare.
//!
//! Virtual time does not pass while a member works, so the work is counted in allocations: each signature check
//! takes a few, and hardly anything else takes many.

use super::{Facts, Invariant, PerSecond, Verdict, Worked};
use crate::conspiracy::Plot;

/// Maximum number of allocations per second for one traitor: about a fifth of a processor's time, spent on
/// signatures.
const MOST: u64 = 40_000;

#[derive(Default)]
pub(super) struct Effort(PerSecond);

impl Invariant for Effort {
    fn name(&self) -> &'static str {
        "effort"
    }

    fn worked(&mut self, facts: &Facts<'_>, worked: &Worked) -> Verdict {
        let Worked { member, asker, allocations, bytes } = *worked;
        let is_exceeded = |plot: &Plot| matches!(plot, Plot::Stuff(bulk) if bytes > bulk.max_allocated());
        if facts.setting.plan.plots.iter().any(is_exceeded) {
            return Err(format!("member {member} allocates {bytes} bytes for one frame of member {asker}"));
        }
        if self.0.add(facts.now, (member, asker), allocations) > MOST {
            return Err(format!("member {member} does nothing but check what member {asker} sends"));
        }
        Ok(())
    }
}

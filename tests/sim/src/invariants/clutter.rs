//! Nobody fills the log with changes of the council that no quorum wanted.
//!
//! Even a change without effect stays in the log for ever.

use super::{Facts, Invariant, Stepped, Verdict};

/// Maximum number of changes without effect that operators may cause in a history: they submit few, some of
/// them twice.
const MOST: u64 = 60;

pub(super) struct Clutter;

impl Invariant for Clutter {
    fn name(&self) -> &'static str {
        "clutter"
    }

    fn stepped(&mut self, _: &Facts<'_>, stepped: &Stepped<'_>) -> Verdict {
        let changes = stepped.core.counters().ineffective_changes;
        if changes > MOST {
            let member = stepped.member;
            return Err(format!(
                "member {member} has logged {changes} changes of the council without effect"
            ));
        }
        Ok(())
    }
}

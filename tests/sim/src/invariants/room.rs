//! A pool never holds more than twice its limits, whatever a primary proposes.

use super::{Facts, Invariant, Stepped, Verdict};

pub(super) struct Room;

impl Invariant for Room {
    fn name(&self) -> &'static str {
        "room"
    }

    fn stepped(&mut self, facts: &Facts<'_>, stepped: &Stepped<'_>) -> Verdict {
        let Some((max_entries, max_bytes)) = facts.setting.plan.pool else { return Ok(()) };
        let view = stepped.core.view();
        if view.waiting_entries > 2 * max_entries || view.waiting_bytes > 2 * max_bytes {
            return Err(format!(
                "member {} holds {} entries of {} bytes",
                stepped.member, view.waiting_entries, view.waiting_bytes
            ));
        }
        Ok(())
    }
}

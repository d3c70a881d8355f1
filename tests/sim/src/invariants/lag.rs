//! No member believes that it lags behind a sequence that no honest member has executed.

use super::{Facts, Invariant, Stepped, Verdict};

#[derive(Default)]
pub(super) struct Lag {
    /// The highest sequence that an honest member has executed.
    executed: u64,
}

impl Invariant for Lag {
    fn name(&self) -> &'static str {
        "lag"
    }

    fn stepped(&mut self, _: &Facts<'_>, stepped: &Stepped<'_>) -> Verdict {
        let replica = stepped.core.replica();
        self.executed = self.executed.max(replica.executed().0);
        if replica.reached().0 > self.executed {
            return Err(format!("member {} believes in sequence {}", stepped.member, replica.reached()));
        }
        Ok(())
    }
}

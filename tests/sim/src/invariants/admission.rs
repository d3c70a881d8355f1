//! Strangers add nothing to a log of known writers, and at most their allowance and the batches in flight to a limited
//! one. Members that disagree about an entry keep their honest primary for its term, and never stall a batch.

use jurat_member::{Core, Ledger as _};
use jurat_trust::WriterMode;

use super::{Facts, Invariant, Stepped, Tampered, Verdict, tenure::TERM};
use crate::{Scenario, writers::STRANGER};

#[derive(Default)]
pub(super) struct Admission {
    /// Number of the log's entries that were counted.
    counted: usize,
    /// Size of the stranger's entries among them, in bytes.
    bytes: u64,
}

impl Invariant for Admission {
    fn name(&self) -> &'static str {
        "admission"
    }

    fn stepped(&mut self, facts: &Facts<'_>, stepped: &Stepped<'_>) -> Verdict {
        let plan = &facts.setting.plan;
        let Some(writers) = plan.writers() else { return Ok(()) };
        let replica = stepped.core.replica();
        let is_stalled = stepped.core.stalled_for() >= plan.consensus.view_change_timeout * 3 / 2;
        if plan.scenario == Scenario::Disagreements && (replica.complaints() > facts.now / TERM || is_stalled)
        {
            return Err(format!("member {} complains about an honest primary", stepped.member));
        }

        while let Some(Ok(Some(entry))) =
            facts.log.leaves.get(self.counted).map(|leaf| stepped.core.ledger().entry(leaf))
        {
            self.counted += 1;
            self.bytes +=
                memchr::memmem::find(&entry.0, STRANGER.as_bytes()).map_or(0, |_| entry.0.len() as u64);
        }
        let in_flight = (3 * plan.consensus.max_in_flight + 2) * plan.consensus.max_batch_bytes as u64;
        let most = if writers.mode == WriterMode::Known { 0 } else { writers.strangers + in_flight };
        if self.bytes > most {
            return Err(format!("strangers have added {} bytes, and may add {most}", self.bytes));
        }
        Ok(())
    }

    fn ended(&mut self, facts: &Facts<'_>, cores: &[&Core<Tampered>]) -> Verdict {
        if facts.setting.plan.writers().is_some() && cores.iter().all(|core| core.inadmissible_entries() == 0)
        {
            return Err("no member has refused an entry, so this history shows nothing".into());
        }
        Ok(())
    }
}

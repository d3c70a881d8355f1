//! "No later than" and "as of" are true, and an idle log stays fresh.
//!
//! Only the scenario of tricks is judged. In others, honest clocks have small errors that members tolerate.

use std::collections::BTreeMap;

use jurat_log::CosignedTimes;
use jurat_member::{Core, Frame};
use jurat_pbft::ReplicaId;

use super::{Facts, Invariant, Stepped, Tampered, Verdict};
use crate::{Scenario, process::EPOCH};

/// Time for which an outgrown checkpoint may be dated, in milliseconds: two minutes, and the error of a batch's time.
const MAX_STALE: u64 = 150_000;
/// Maximum age of a member's latest cosignature, in milliseconds.
const MAX_AGE: u64 = 305_000;

/// All times are in milliseconds since the Unix epoch.
#[derive(Default)]
pub(super) struct Dates {
    /// Time at which an honest member first reached each size.
    reached: BTreeMap<u64, u64>,
    /// The date of each member's latest cosignature.
    latest: BTreeMap<ReplicaId, u64>,
}

impl Invariant for Dates {
    fn name(&self) -> &'static str {
        "dates"
    }

    fn stepped(&mut self, facts: &Facts<'_>, stepped: &Stepped<'_>) -> Verdict {
        if facts.setting.plan.scenario != Scenario::Tricks {
            return Ok(());
        }
        let now = EPOCH + facts.now;
        for (_, size) in &stepped.effects.executed {
            self.reached.entry(size.value()).or_insert(now);
        }

        let Some(note) = stepped.certified_note()? else { return Ok(()) };
        let policy = facts.policy_of(&note)?;
        let endorsement = policy.check(&note).map_err(|error| error.to_string())?;
        let times = CosignedTimes::of(&endorsement, &policy).ok_or("a checkpoint proves no time")?;
        let reached = self.reached[&endorsement.checkpoint.size().value()];
        if times.no_later_than.0 < reached {
            return Err(format!("\"no later than\" is {} ms too early", reached - times.no_later_than.0));
        }
        if times.as_of.0 > now {
            return Err(format!("\"as of\" lies {} ms ahead", times.as_of.0 - now));
        }
        Ok(())
    }

    /// One honest date is enough for f liars to complete an "as of".
    fn sent(&mut self, facts: &Facts<'_>, from: ReplicaId, frame: &Frame) -> Verdict {
        let (Scenario::Tricks, Frame::Signatures(signatures)) = (facts.setting.plan.scenario, frame) else {
            return Ok(());
        };
        let date = signatures.time * 1_000;
        if date > EPOCH + facts.now {
            return Err(format!("member {from} dates a checkpoint in the future"));
        }
        let latest = self.latest.entry(from).or_default();
        *latest = date.max(*latest);

        match self.reached.range(signatures.size + 1..).next() {
            Some((_, outgrown)) if date > outgrown + MAX_STALE => Err(format!(
                "member {from} dates a checkpoint {} ms after the log outgrew it",
                date - outgrown
            )),
            _ => Ok(()),
        }
    }

    fn ended(&mut self, facts: &Facts<'_>, cores: &[&Core<Tampered>]) -> Verdict {
        let is_idle =
            |id: &ReplicaId| self.latest.get(id).is_some_and(|date| date + MAX_AGE < EPOCH + facts.now);
        let idle = cores.iter().map(|core| core.replica().id()).find(is_idle);
        idle.map_or(Ok(()), |member| Err(format!("member {member} does not renew its cosignature")))
    }
}

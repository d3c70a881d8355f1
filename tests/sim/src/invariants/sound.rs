//! An honest member stops only because of damage to its machine, and starts with any content of its disk.
//!
//! The store promises that a power cut at any write leaves a directory that opens.

use jurat_member::Halt;
use jurat_pbft::ReplicaId;

use super::{Facts, Violation};
use crate::plan::Trouble;

/// Time after the correction of a clock for which members may still believe that theirs is wrong, in
/// milliseconds.
const CLOCKS_COMPARED: u64 = 5_000;

/// A clock difference that members do not accept from each other, in milliseconds.
const BEYOND: u64 = 30_000;

pub(crate) fn stopped(facts: &Facts<'_>, member: ReplicaId, halt: &Halt) -> Result<(), Violation> {
    let plan = &facts.setting.plan;
    let excused = matches!(halt, Halt::Clock { .. })
        && plan.troubles.iter().any(|planned| match planned.trouble {
            Trouble::Clock { by, lasts, .. } => {
                let ends = (planned.at + lasts).min(plan.calm_from) + CLOCKS_COMPARED;
                by.unsigned_abs() > BEYOND && (planned.at..=ends).contains(&facts.now)
            }
            _ => false,
        });
    if excused {
        Ok(())
    } else {
        Err(Violation { invariant: "sound", what: format!("member {member} stops: {halt}") })
    }
}

pub(crate) fn refused_to_start(member: ReplicaId, why: &str) -> Violation {
    Violation { invariant: "sound", what: format!("member {member} does not start: {why}") }
}

//! Nobody can make an honest member send more than a member could lack.
//!
//! Memory must stay bounded under a flood from any one member, and answers wait in the outbox of a link.

use jurat_pbft::ReplicaId;

use super::{Facts, Invariant, PerSecond, Verdict};

/// Maximum number of bytes per second for one traitor. The whole log of a history has a tenth of that.
const MOST: u64 = 1_000_000;

#[derive(Default)]
pub(super) struct Traffic(PerSecond);

impl Invariant for Traffic {
    fn name(&self) -> &'static str {
        "traffic"
    }

    fn answered(&mut self, facts: &Facts<'_>, from: ReplicaId, to: ReplicaId, bytes: u64) -> Verdict {
        if self.0.add(facts.now, (from, to), bytes) > MOST {
            return Err(format!("member {from} sends member {to} more than {MOST} bytes in a second"));
        }
        Ok(())
    }
}

//! A council whose members stop goes on once they are started again.
//!
//! A single member that stops is a matter for its operator ([`sound`](super::sound)). If all of them stop and
//! nothing is ordered in between, starting them has the same result again, and the network is over.

use std::collections::BTreeMap;

use jurat_pbft::ReplicaId;

use super::{Facts, Violation};

/// Maximum time between members that stop for the same reason, in milliseconds: each is started again after a
/// second.
const TOGETHER: u64 = 4_000;

#[derive(Default)]
pub(crate) struct Revival {
    /// Number of entries in the log when the members stopped.
    size: usize,
    /// Honest members that have stopped since the log last grew.
    stopped: BTreeMap<ReplicaId, String>,
    /// The first member that should not have stopped, with the time.
    first: Option<(u64, Violation)>,
}

impl Revival {
    /// Records a member that stopped without an excuse.
    pub(crate) fn stopped(
        &mut self,
        facts: &Facts<'_>,
        member: ReplicaId,
        violation: Violation,
    ) -> Result<(), Violation> {
        if facts.log.leaves.len() > self.size {
            self.size = facts.log.leaves.len();
            self.stopped.clear();
        }
        self.stopped.insert(member, violation.what.clone());
        self.first.get_or_insert((facts.now, violation));
        let mut honest = facts.history.council().members().filter(|id| facts.setting.is_honest(*id));
        if honest.all(|id| self.stopped.contains_key(&id)) {
            let reasons: Vec<&str> = self.stopped.values().map(String::as_str).collect();
            let what = format!("all honest members stop, and nobody goes on: {}", reasons.join("; "));
            return Err(Violation { invariant: "revival", what });
        }
        Ok(())
    }

    /// Reports the member that stopped alone, once no others can follow it any more; at the end, at once.
    pub(crate) fn look(&self, now: u64, is_end: bool) -> Result<(), Violation> {
        match &self.first {
            Some((at, violation)) if is_end || now > at + TOGETHER => Err(violation.clone()),
            _ => Ok(()),
        }
    }
}

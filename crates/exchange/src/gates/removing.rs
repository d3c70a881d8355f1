//! Removals of members. This node proposes them again if other changes come first, because the members could otherwise
//! go on reading without anybody noticing.
//!
//! A removal is done only when a commit of this node wins. That others have removed the members proves nothing: this
//! node may be behind, and they may have been invited again.

use jurat_bulletin::UnixSeconds;
use jurat_crypto::{Digest, VerifyingKey};
use jurat_gates::GateId;
use rand::rngs::StdRng;
use serde::{Deserialize, Serialize};

use super::{GateExchange, NotDone};

/// Number of times that a removal is repeated without a pause. Each proposal needs room at all members for a week.
pub(super) const QUICK_REPEATS: u8 = 8;
/// Longest pause between two proposals of a removal, in seconds.
pub(super) const MAX_PAUSE: u32 = 3_600;

/// A removal that has not taken effect yet.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Removal {
    /// Commitment of the first proposal, by which callers ask for the outcome.
    change: [u8; 32],
    members: Vec<[u8; 32]>,
    repeats: u8,
    /// Earliest time of the next proposal, in seconds. A restart ends the pause.
    #[serde(skip)]
    due: u32,
}

impl Removal {
    pub(super) const fn change(&self) -> Digest {
        Digest::from_bytes(self.change)
    }

    /// Records another attempt. Beyond the quick ones, each doubles the pause.
    fn repeat(&mut self, now: UnixSeconds) {
        self.repeats = self.repeats.saturating_add(1);
        let pause =
            self.repeats.checked_sub(QUICK_REPEATS).map_or(0, |slow| 2_u32.saturating_pow(slow.into()));
        self.due = now.0.saturating_add(pause.min(MAX_PAUSE));
    }
}

impl GateExchange {
    /// Proposes to remove members. If another change comes first, this node proposes the removal again.
    pub fn remove(
        &mut self,
        id: &GateId,
        removed: &[VerifyingKey],
        now: UnixSeconds,
        entropy: &mut StdRng,
    ) -> Result<Digest, NotDone> {
        let change = self.propose(id, now, |gate, key| gate.remove(removed, key, entropy))?;
        if let Some(held) = self.gates.get_mut(id) {
            let members = removed.iter().map(|key| *key.as_bytes()).collect();
            held.removal = Some(Removal { change: *change.as_bytes(), members, repeats: 0, due: 0 });
        }
        Ok(change)
    }

    /// Proposes the removals again that have lost against other changes. It drops only those whose gates have ended.
    pub(super) fn repeat_removals(&mut self, now: UnixSeconds, entropy: &mut StdRng) {
        let removing = self.gates.iter().filter(|(_, held)| held.removal.is_some());
        for id in removing.map(|(id, _)| *id).collect::<Vec<_>>() {
            let Some(held) = self.gates.get_mut(&id) else { continue };
            let Some(gate) = held.gate.as_ref().filter(|gate| gate.stopped().is_none()) else {
                (held.removal, held.is_dirty) = (None, true);
                continue;
            };
            let is_free = gate.proposed().is_none() && !gate.awaits_commit();
            let Some(mut removal) = held.removal.take_if(|removal| is_free && removal.due <= now.0) else {
                continue;
            };
            let mut members = gate.members();
            members.retain(|key| removal.members.contains(key.as_bytes()));
            // A refusal, as for lack of room, may pass. It counts as an attempt that lost.
            let _ = self.propose(&id, now, |gate, key| match members[..] {
                [] => gate.rotate(key, entropy),
                _ => gate.remove(&members, key, entropy),
            });
            removal.repeat(now);
            self.counts.removals_repeated += 1;
            self.gates.entry(id).and_modify(|held| held.removal = Some(removal));
        }
    }
}

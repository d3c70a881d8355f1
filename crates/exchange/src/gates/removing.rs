//! Removals of members. This node proposes them again if other changes come first, because the members could otherwise
//! go on reading without anybody noticing.

use jurat_bulletin::UnixSeconds;
use jurat_crypto::{Digest, VerifyingKey};
use jurat_gates::{Gate, GateId};
use rand::rngs::StdRng;
use serde::{Deserialize, Serialize};

use super::{GateExchange, NotDone, held::HeldGate};

/// Maximum number of proposals of one removal. Each needs room at all members for a week.
pub(super) const MAX_PROPOSALS: u8 = 16;

/// A removal that has not taken effect yet.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Removal {
    /// Commitment of the first proposal, by which callers ask for the outcome.
    change: [u8; 32],
    members: Vec<[u8; 32]>,
    proposals: u8,
}

impl Removal {
    /// Returns the members that are still in the gate.
    fn remaining(&self, gate: &Gate) -> Vec<VerifyingKey> {
        gate.members().into_iter().filter(|key| self.members.contains(key.as_bytes())).collect()
    }

    pub(super) fn began_with(&self, change: &Digest) -> bool {
        self.change == *change.as_bytes()
    }
}

impl HeldGate {
    /// Updates the removal in a new epoch. A member that has gone is not removed a second time if it is invited again.
    pub(super) fn update_removal(&mut self) {
        let Some((mut removal, gate)) = self.removal.take().zip(self.gate.as_ref()) else { return };
        removal.members = removal.remaining(gate).iter().map(|key| *key.as_bytes()).collect();
        if removal.members.is_empty() {
            self.has_won(&Digest::from_bytes(removal.change));
        } else {
            self.removal = Some(removal);
        }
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
            held.removal = Some(Removal { change: *change.as_bytes(), members, proposals: 1 });
        }
        Ok(change)
    }

    /// Proposes the removals again that have lost against other changes.
    pub(super) fn repeat_removals(&mut self, now: UnixSeconds, entropy: &mut StdRng) {
        let removing = self.gates.iter().filter(|(_, held)| held.removal.is_some());
        for id in removing.map(|(id, _)| *id).collect::<Vec<_>>() {
            let Some(held) = self.gates.get_mut(&id) else { continue };
            let Some(gate) = held.gate.as_ref() else { continue };
            if gate.stopped().is_none() && (gate.proposed().is_some() || gate.awaits_commit()) {
                continue;
            }
            let Some(mut removal) = held.removal.take() else { continue };
            held.is_dirty = true;
            let members = removal.remaining(gate);
            let is_proposed = removal.proposals < MAX_PROPOSALS
                && self.propose(&id, now, |gate, key| gate.remove(&members, key, entropy)).is_ok();
            match self.gates.get_mut(&id).filter(|_| is_proposed) {
                Some(held) => {
                    removal.proposals += 1;
                    held.removal = Some(removal);
                }
                None => self.counts.refuse("removal_lost"),
            }
        }
    }
}

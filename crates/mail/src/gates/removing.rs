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

use super::{GateExchange, NotDone, Purpose, held::HeldGate};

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

/// The removal of members that have left the network. Every node finds them anew, so this is not stored.
#[derive(Debug, Default)]
pub(super) struct Expulsion {
    members: Vec<VerifyingKey>,
    attempts: u32,
    /// Earliest time of the next proposal, in seconds.
    due: u32,
}

impl HeldGate {
    /// Returns the members of the gate that have left the network.
    pub(super) fn departed(&self) -> Vec<VerifyingKey> {
        let is_inside =
            |key: &VerifyingKey| self.gate.as_ref().is_some_and(|gate| gate.members().contains(key));
        self.expulsion.members.iter().copied().filter(is_inside).collect()
    }
}

impl GateExchange {
    /// Returns the members of a gate that have left the network, and whose removal is not ordered yet.
    #[must_use]
    pub fn departed(&self, id: &GateId) -> Vec<VerifyingKey> {
        self.gates.get(id).map_or_default(HeldGate::departed)
    }

    /// Proposes to remove the members that have left the network. All other members do so too, and any of them may win.
    pub(crate) fn expel(
        &mut self,
        has_left: impl Fn(&VerifyingKey) -> bool,
        now: UnixSeconds,
        entropy: &mut StdRng,
    ) {
        let own = self.key.verifying_key();
        let mut due = Vec::new();
        for (id, held) in &mut self.gates {
            let gate = held.gate.as_ref().filter(|gate| gate.stopped().is_none());
            let is_free = gate.is_some_and(|gate| gate.proposed().is_none() && !gate.awaits_commit());
            let expulsion = &mut held.expulsion;
            expulsion.members = gate.map_or_default(jurat_gates::Gate::members);
            expulsion.members.retain(|key| *key != own && has_left(key));

            if expulsion.members.is_empty() {
                *expulsion = Expulsion::default();
            } else if is_free && expulsion.due <= now.0 {
                expulsion.due = now.0.saturating_add(2_u32.saturating_pow(expulsion.attempts).min(MAX_PAUSE));
                expulsion.attempts += 1;
                due.push((*id, expulsion.members.clone()));
            }
        }

        for (id, members) in due {
            // A refusal may pass, and counts as an attempt that lost.
            let _ = self.propose(&id, Purpose::Removal, now, |gate, key| gate.remove(&members, key, entropy));
        }
    }

    /// Proposes to remove members. If another change comes first, this node proposes the removal again.
    pub fn remove(
        &mut self,
        id: &GateId,
        removed: &[VerifyingKey],
        now: UnixSeconds,
        entropy: &mut StdRng,
    ) -> Result<Digest, NotDone> {
        let change =
            self.propose(id, Purpose::Removal, now, |gate, key| gate.remove(removed, key, entropy))?;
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
            let _ = self.propose(&id, Purpose::Removal, now, |gate, key| match members[..] {
                [] => gate.rotate(key, entropy),
                _ => gate.remove(&members, key, entropy),
            });
            removal.repeat(now);
            self.counts.removals_repeated += 1;
            self.gates.entry(id).and_modify(|held| held.removal = Some(removal));
        }
    }
}

#[cfg(test)]
mod pins {
    use jurat_pins::check;

    use super::*;

    #[test]
    fn removal() {
        check("gate removal", &[Removal { change: [1; 32], members: vec![[2; 32]], repeats: 3, due: 0 }]);
    }
}

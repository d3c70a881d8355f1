//! Members that keep their links but have stopped cosigning, as one does whose disk hangs.
//!
//! Checkpoints can't show this: a member that is only slower than the quorum is missing from them too. So late signatures
//! count here. They are not verified, since a member that wants to look healthy can as well sign.

use std::collections::BTreeMap;

use jurat_member::{Core, Event, Frame, Ledger, MembershipState};
use jurat_pbft::ReplicaId;

/// Time for which a member may owe a cosignature without sending any, in milliseconds.
const MAX_SILENCE: u64 = 30_000;
/// Number of checkpoints that it must have missed. It may leave out the one at which it joined or caught up.
const MIN_MISSED: u32 = 2;

/// The cosigning of the other members.
#[derive(Default)]
pub(crate) struct Participation {
    certified: u64,
    members: BTreeMap<ReplicaId, Cosigner>,
}

#[derive(Default)]
struct Cosigner {
    /// Size and date of its latest cosignature.
    signed: (u64, u64),
    /// The last sequence that it reported as executed.
    executed: u64,
    missed: Option<MissedCheckpoints>,
}

/// The checkpoints that were certified since a member last made progress.
struct MissedCheckpoints {
    /// This node's elapsed time and sequence at the first one.
    since: u64,
    sequence: u64,
    missed: u32,
}

impl Participation {
    pub(crate) fn observe(&mut self, event: &Event) {
        match event {
            Event::Frame(from, Frame::Signatures(signatures)) => {
                self.members.entry(*from).or_default().sign(signatures.size, signatures.time);
            }
            // Signatures may be lost with a link.
            Event::Up(member) | Event::Down(member) => _ = self.members.remove(member),
            _ => {}
        }
    }

    /// Returns the names of the members that have stopped cosigning.
    pub(crate) fn update<L: Ledger>(&mut self, core: &Core<L>, now: u64) -> Vec<String> {
        let replica = core.replica();
        let certified = core.view().certified.value();
        // A node that catches up wasn't there when the others signed.
        let is_due = certified > self.certified && core.is_current();
        self.certified = certified;

        let mut stopped = Vec::new();
        for id in replica.council().members().filter(|id| *id != replica.id()) {
            let member = self.members.entry(id).or_default();
            if core.membership() != MembershipState::Member || !replica.is_connected(id) || !core.has_vote(id)
            {
                member.missed = None;
                continue;
            }
            member.execute(replica.status_of(id).map_or(0, |status| status.executed.0));
            if is_due {
                member.expect(certified, replica.executed().0, now);
            }
            if member.has_stopped(now) {
                stopped.extend(core.history().seat(id).map(|seat| seat.member.name.to_string()));
            }
        }
        stopped
    }
}

impl Cosigner {
    fn sign(&mut self, size: u64, date: u64) {
        // A member repeats its last signatures without touching its disk.
        if (size, date) > self.signed {
            self.signed = (size, date);
            self.missed = None;
        }
    }

    fn execute(&mut self, sequence: u64) {
        // A member that is still working its way to the missed checkpoints is only slow.
        if sequence > self.executed {
            self.missed.take_if(|missed| sequence < missed.sequence);
        }
        self.executed = sequence;
    }

    fn expect(&mut self, size: u64, sequence: u64, now: u64) {
        if self.signed.0 < size {
            let missed = self.missed.get_or_insert(MissedCheckpoints { since: now, sequence, missed: 0 });
            missed.missed = missed.missed.saturating_add(1);
        }
    }

    fn has_stopped(&self, now: u64) -> bool {
        self.missed
            .as_ref()
            .is_some_and(|missed| missed.missed >= MIN_MISSED && now >= missed.since + MAX_SILENCE)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Certifies a batch with one entry each second. Returns the seconds until the member counts as stopped.
    fn time_to_alarm(act: impl Fn(&mut Cosigner, u64)) -> Option<u64> {
        let mut member = Cosigner::default();
        (0..200).find(|second| {
            let batch = 100 + second;
            act(&mut member, batch);
            member.expect(batch, batch, second * 1_000);
            member.has_stopped(second * 1_000)
        })
    }

    #[test]
    fn a_member_that_only_executes_or_repeats_itself_has_stopped() {
        assert_eq!(time_to_alarm(|_, _| {}), Some(30));
        assert_eq!(time_to_alarm(Cosigner::execute), Some(30));
        assert_eq!(time_to_alarm(|member, _| member.sign(99, 0)), Some(30));
    }

    #[test]
    fn a_member_that_signs_late_or_catches_up_has_not() {
        assert_eq!(time_to_alarm(|member, batch| member.sign(batch - 60, 0)), None);
        assert_eq!(time_to_alarm(|member, batch| member.execute(batch / 2)), None);
    }

    #[test]
    fn one_missed_checkpoint_of_an_idle_log_is_no_alarm() {
        let mut member = Cosigner::default();
        member.expect(1, 1, 0);
        assert!(!member.has_stopped(10 * MAX_SILENCE));
    }
}

//! The rules for nodes that know of a step. `docs/internals/membership.md`, "Ended epochs", has their reasons.

use jurat_log::{Checkpoint, Cosignature, Note, TreeSize};
use jurat_member::{Effects, Frame, Ledger as _, MembershipState, Sealed};
use jurat_pbft::Message;

use super::{Phase, World};
use crate::process::EPOCH;

/// Minimum time after the siege for which the adversary can offer its dates, in milliseconds.
const DATING: u64 = 6_000;

impl World {
    /// Checks a process other than a twin after a step.
    pub(super) fn check_step(&mut self, p: usize, effects: &Effects) {
        if let Some(history) = &effects.council
            && history.steps().len() == self.script.histories.len()
        {
            self.script.histories.push(history.clone());
            if let Phase::Service(beats) = &mut self.script.phase {
                *beats = 0;
            }
        }
        let verdicts = [
            ("abstention", self.check_abstention(p, effects)),
            ("agreement", self.check_agreement(p, effects)),
            ("readiness", self.check_readiness(p)),
            ("sound", effects.halt.as_ref().map_or(Ok(()), |halt| Err(format!("member {p} stops: {halt}")))),
        ];
        for (rule, verdict) in verdicts {
            if let Err(what) = verdict {
                self.violate(rule, what);
            }
        }
    }

    /// Returns true if a process was told that its epoch has ended.
    fn is_behind_step(&self, p: usize) -> bool {
        let epoch = self.processes[p].core().map(|core| core.replica().council().epoch());
        epoch.is_some_and(|epoch| self.script.told.get(&p).is_some_and(|told| epoch < *told))
    }

    /// A node sends no vote in an epoch whose end it knows.
    fn check_abstention(&self, p: usize, effects: &Effects) -> Result<(), String> {
        let is_vote = |sealed: &Sealed| {
            matches!(sealed, Sealed::Send(_, Frame::Consensus(Message::PrePrepare(..) | Message::Vote(_))))
        };
        if self.is_behind_step(p) && effects.sealed.iter().any(is_vote) {
            return Err(format!("member {p} votes in an epoch that it knows to have ended"));
        }
        Ok(())
    }

    /// Every node executes the true log, so it can cosign and serve no other.
    fn check_agreement(&mut self, p: usize, effects: &Effects) -> Result<(), String> {
        for (leaves, size) in &effects.executed {
            let first = usize::try_from(size.value()).expect("a small log") - leaves.len();
            for (index, leaf) in (first..).zip(leaves) {
                if index == self.script.log.len() {
                    self.script.log.push(*leaf);
                }
                if self.script.log.get(index) != Some(leaf) {
                    return Err(format!("member {p} logs a false entry at index {index}"));
                }
            }
        }
        Ok(())
    }

    /// A node doesn't take its log for current while it knows of a later epoch.
    fn check_readiness(&self, p: usize) -> Result<(), String> {
        let is_current = self.processes[p].core().is_some_and(jurat_member::Core::is_current);
        if self.is_behind_step(p) && is_current {
            return Err(format!("member {p} takes an ended epoch's log for current"));
        }
        Ok(())
    }

    /// No node keeps a checkpoint that f + 1 keys of its epoch date before the log began.
    fn check_dates(&self, p: usize) -> Result<(), String> {
        let (history, mut size) = (self.history(), 0);
        let Some(core) = self.processes[p].core() else { return Ok(()) };
        while let Ok(Some(note)) = core.ledger().certified_from(TreeSize::new(size + 1).expect("a small log"))
        {
            let note = Note::parse(note.as_bytes()).expect("a stored note");
            let checkpoint = Checkpoint::parse(note.text()).expect("a stored checkpoint");
            size = checkpoint.size().value();

            let dates = note.signatures().iter().filter_map(|line| Cosignature::from_bytes(line.bytes()));
            let early = dates.filter(|date| (1..EPOCH / 1000).contains(&date.time().value())).count();
            let council = history.chain().council_of(history.epoch_at(checkpoint.size())).expect("a council");
            if early > council.max_faulty() {
                return Err(format!("member {p} keeps a backdated checkpoint of {size} entries"));
            }
        }
        Ok(())
    }

    /// Describes an honest member that lacks its seat, the last entry, its checkpoint, or earlier checkpoints.
    pub(super) fn lacks(&mut self) -> Option<String> {
        let Some(last_entry) = self.script.last_entry else {
            return Some(format!("the history is still at {:?}", self.script.phase));
        };
        let lack = self.honest_members().into_iter().find_map(|p| {
            let Some(core) = self.processes[p].core() else {
                return Some(format!("member {p} does not run"));
            };
            let (epoch, view) = (core.history().epoch(), core.view());
            let lack = if epoch != self.history().epoch() || core.membership() != MembershipState::Member {
                format!("is a {:?} in epoch {epoch}, with {} entries", core.membership(), view.head.0)
            } else if !self.has_logged(p, &last_entry) {
                "has not logged the last entry".into()
            } else if view.certified != view.head.0 {
                format!("has certified {} of {} entries", view.certified, view.head.0)
            } else if self.now < self.setting.plan.calm_from + DATING {
                "may still copy dates".into()
            } else {
                return None;
            };
            Some(format!("member {p} {lack}"))
        });
        if lack.is_none()
            && let Err(what) = self.honest_members().into_iter().try_for_each(|p| self.check_dates(p))
        {
            self.violate("dates", what);
        }
        lack
    }
}

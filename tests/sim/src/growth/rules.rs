//! The rules of a growing log. `docs/internals/membership.md`, "Growing", has their reasons.

use std::collections::BTreeMap;

use jurat_crypto::Digest;
use jurat_log::{Entry, TreeSize, leaf_hash};
use jurat_member::{Core, Effects, Ledger as _, MembershipState};
use jurat_pbft::{Checkpoint, Epoch};

use super::{LATECOMER, World, people::forgeries};
use crate::{plan::Treason, plant::Tampered};

/// Time after the end of trouble for which a founder with several stories may try to split its newcomers, in milliseconds.
const SIEGE: u64 = 8_000;

#[derive(Default)]
pub(super) struct Rules {
    /// The roots that honest members hold as certified. Those of a hostile founder alone don't count.
    certified: BTreeMap<TreeSize, Digest>,
    /// The end of the solo log at the members that hold a checkpoint of the council.
    takeover: Option<Checkpoint>,
    /// The longest log that each honest process has had.
    furthest: BTreeMap<usize, u64>,
    /// The founder's checkpoint for the first entry, which has that entry's date.
    first_note: Option<String>,
}

fn first_note(core: &Core<Tampered>) -> Option<String> {
    core.ledger().certified_from(TreeSize::new(1).ok()?).ok()?
}

impl World {
    /// Checks an honest process after a step.
    pub(super) fn check_step(&mut self, p: usize, effects: &Effects) {
        let verdicts = [
            ("certified", self.check_certified(p, effects)),
            ("patience", self.check_patience(p, effects)),
            ("authentic", self.check_authentic(p, effects)),
            ("sound", self.check_halt(p, effects)),
        ];
        for (rule, verdict) in verdicts {
            if let Err(what) = verdict {
                self.violate(rule, what);
            }
        }
    }

    /// Honest members never hold conflicting checkpoints of the council, nor of an honest founder.
    fn check_certified(&mut self, p: usize, effects: &Effects) -> Result<(), String> {
        let is_founder_honest = self.treason_of(0).is_none();
        let (Some(size), Some(core)) = (effects.certified, self.processes[p].core()) else { return Ok(()) };
        if p == 0 && self.script.rules.first_note.is_none() {
            self.script.rules.first_note = first_note(core);
        }

        let growth = core.history().growth().filter(|step| step.size < size);
        if let Some(step) = growth {
            let own = step.link.certificate.checkpoint;
            if *self.script.rules.takeover.get_or_insert(own) != own {
                return Err(format!(
                    "member {p} certifies a council that took over another log than the others'"
                ));
            }
        } else if !is_founder_honest {
            return Ok(());
        }

        let root_at = |size| core.ledger().ledger.reader().root_at(size).ok();
        self.script.rules.certified.entry(size).or_insert(root_at(size).expect("a certified size"));
        let other =
            self.script.rules.certified.range(..=size).find(|(size, root)| root_at(**size) != Some(**root));
        other.map_or(Ok(()), |(size, _)| {
            Err(format!("member {p} has another root at size {size} than was certified"))
        })
    }

    /// An honest founder makes the change only after each honest newcomer has copied its log, and never once it has
    /// called the invitation off.
    fn check_patience(&mut self, p: usize, effects: &Effects) -> Result<(), String> {
        if let Some((_, size)) = effects.executed.last() {
            let furthest = self.script.rules.furthest.entry(p).or_default();
            *furthest = size.value().max(*furthest);
        }
        let Some(history) = effects.council.as_ref().filter(|history| p == 0 && history.epoch() == Epoch(1))
        else {
            return Ok(());
        };
        if history.growth().and_then(|step| step.change.invited_at()) <= self.script.people.called_off {
            return Err("the founder makes a change that it has called off".into());
        }

        let needed = self.script.people.size_at_invitation.unwrap_or(0);
        for newcomer in 1..LATECOMER {
            let size = self.script.rules.furthest.get(&newcomer).copied().unwrap_or(0);
            if self.treason_of(newcomer).is_some() {
                self.seen.note("newcomers that lied about their copies");
            } else if size < needed {
                return Err(format!("the log grows while member {newcomer} has {size} of {needed} entries"));
            }
        }
        Ok(())
    }

    /// No honest newcomer logs the founder's forgeries.
    fn check_authentic(&self, p: usize, effects: &Effects) -> Result<(), String> {
        if self.treason_of(0) != Some(Treason::Garbage) || effects.executed.is_empty() {
            return Ok(());
        }
        match forgeries().into_iter().find(|forged| self.has_logged(p, &leaf_hash(&forged.0))) {
            Some(forged) => Err(format!("member {p} logs a forgery: {:?}", Entry::decode(&forged.0))),
            None => Ok(()),
        }
    }

    /// An honest node stops only if the founder has shown it a forgery, or another log than the others.
    fn check_halt(&mut self, p: usize, effects: &Effects) -> Result<(), String> {
        let Some(halt) = &effects.halt else { return Ok(()) };
        if self.treason_of(0) == Some(Treason::Garbage) {
            self.seen.note("forged pasts that newcomers refused");
        } else if self.is_story_shared() {
            return Err(format!("member {p} stops: {halt}"));
        }
        Ok(())
    }

    /// Returns true if all three newcomers are shown the same log.
    pub(super) fn is_story_shared(&self) -> bool {
        self.script.stories[1..LATECOMER].iter().all(|story| *story == self.script.stories[1])
    }

    /// Returns an honest process that holds a checkpoint of the council.
    pub(super) fn certifier(&self) -> Option<usize> {
        let certifies = |core: &Core<Tampered>| {
            core.history().growth().is_some_and(|step| step.size < core.ledger().certified())
        };
        (0..LATECOMER)
            .find(|p| self.treason_of(*p).is_none() && self.processes[*p].core().is_some_and(certifies))
    }

    /// Describes the remaining work, if there is any.
    pub(super) fn lacks(&mut self) -> Option<String> {
        if self.treason_of(0) == Some(Treason::Garbage) {
            let unaware = (1..LATECOMER).find(|p| !self.halted.contains(p));
            return unaware.map(|p| format!("member {p} has not refused the founder's forgeries"));
        }
        // Such a founder can prevent the growth, as any founder can.
        if !self.is_story_shared() {
            if self.now < self.setting.plan.calm_from + SIEGE {
                return Some("the founder goes on".into());
            }
            self.seen.note("founders that told several stories");
            return None;
        }
        if self.setting.plan.traitors.is_empty() && self.script.people.last_entry.is_none() {
            return self.lacks_progress().or(Some("the founder still runs".into()));
        }
        self.lacks_progress()
    }

    /// Describes an honest member that lacks its seat, a promised entry, a checkpoint or a date.
    pub(super) fn lacks_progress(&self) -> Option<String> {
        let first = usize::from(self.script.people.last_entry.is_some());
        (first..=LATECOMER).filter(|p| self.treason_of(*p).is_none()).find_map(|p| {
            let Some(core) = self.processes[p].core() else {
                return Some(format!("member {p} does not run"));
            };
            let (epoch, view) = (core.history().epoch(), core.view());
            let mut promised = self.script.people.promised.values().chain(&self.script.people.last_entry);

            let lack = if epoch != Epoch(2) || core.membership() != MembershipState::Member {
                format!("is a {:?} in epoch {epoch}, with {} entries", core.membership(), view.head.0)
            } else if let Some(leaf) = promised.find(|leaf| !self.has_logged(p, leaf)) {
                format!("has not logged {leaf}, which was promised")
            } else if view.certified != view.head.0 {
                format!("has certified {} of {} entries", view.certified, view.head.0)
            } else if self.treason_of(0).is_none() && first_note(core) != self.script.rules.first_note {
                "gives the first entry another date".into()
            } else {
                return None;
            };
            Some(format!("member {p} {lack}"))
        })
    }
}

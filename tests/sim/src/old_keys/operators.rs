//! The honest operators and their clients.

use std::sync::Arc;

use jurat_council::{CouncilChange, CouncilHistory};
use jurat_crypto::Digest;
use jurat_log::UnixMillis;
use jurat_member::{Event, Frame, Incarnation, MembershipState};
use jurat_pbft::{Epoch, Message};

use super::{Phase, Victim, World};
use crate::{plan::Crash, process::EPOCH};

/// The beats of an epoch at which the disks of the fork are saved, and from which the next change is submitted.
const FORK_BEAT: u64 = 2;
const CHANGE_BEAT: u64 = 5;
/// Number of beats after which a latecomer starts after all, since the next council would have no quorum without it.
const LATE_BEATS: u64 = 30;
/// Time after the siege at which a victim that is still behind gets the newest history, in milliseconds. It may know no
/// honest member's address.
const ADVICE: u64 = 15_000;

impl World {
    /// Logs entries, and makes one change after the other.
    pub(super) fn serve(&mut self, beats: u64) {
        let history = self.history();
        self.script.phase = Phase::Service(beats + 1);
        if beats == FORK_BEAT && history.epoch() == self.script.fork {
            self.save_disks();
        }
        let Some((change, newcomers)) = self.change_after(&history) else {
            if beats == CHANGE_BEAT {
                self.begin_siege();
            }
            return;
        };

        let is_open = |p: &usize| {
            let core = self.processes[*p].core();
            !self.is_victim(*p) && core.is_some_and(|core| core.membership() == MembershipState::Member)
        };
        let open: Vec<usize> = (0..self.setting.plan.all_members()).filter(is_open).collect();
        let Some(p) = open.get(self.dice.below(open.len())).copied() else { return };
        if beats < CHANGE_BEAT + 2 {
            self.submit_next(p);
            self.submit_next(p);
        }
        if beats >= CHANGE_BEAT {
            for newcomer in newcomers {
                if beats == CHANGE_BEAT + LATE_BEATS {
                    self.script.victims.retain(|p, victim| (*p, *victim) != (newcomer, Victim::Latecomer));
                }
                let is_late = self.script.victims.get(&newcomer) == Some(&Victim::Latecomer);
                if !is_late && self.processes[newcomer].given.is_none() {
                    self.restart_with(newcomer, history.clone());
                }
            }
            self.offer(p, &change.to_entry().expect("a short change"), Vec::new());
        }
    }

    /// Returns the planned change that ends a history's last epoch, with its newcomers.
    pub(super) fn change_after(&self, history: &CouncilHistory) -> Option<(CouncilChange, Vec<usize>)> {
        let setting = &self.setting;
        if history.council().size() == 1 {
            let newcomers = [1, 2, 3].map(|member| setting.newcomer(member, Epoch(0)));
            let invitation = CouncilChange::invitation(Epoch(0), UnixMillis(EPOCH), newcomers);
            return Some((setting.signed(invitation, history), vec![1, 2, 3]));
        }
        let companions = if history.growth().is_some() { 2 } else { 0 };
        let wanted = setting.plan.changes.get(history.steps().len() + companions)?.change;
        let change = setting.signed(setting.change(history, wanted, None, &[]), history);
        Some((change, wanted.joins().into_iter().collect()))
    }

    /// Submits a new entry to a process, and returns its leaf hash.
    pub(super) fn submit_next(&mut self, p: usize) -> Digest {
        self.script.submitted += 1;
        let entry = self.entry(self.script.submitted);
        self.offer(p, &entry, Vec::new());
        entry.leaf_hash()
    }

    fn save_disks(&mut self) {
        self.script.has_forked = true;
        for process in &mut self.processes {
            process.snapshot =
                process.core().map(|core| (process.disk.after_kill(), core.replica().executed()));
        }
    }

    fn restart_with(&mut self, p: usize, history: Arc<CouncilHistory>) {
        self.processes[p].end(Crash::Kill);
        self.processes[p].given = Some(history);
        self.starts[p] = Some(self.now + 30);
    }

    /// Tells the victims just enough: from the epoch that each takes for the present one on, the adversary has at most f
    /// keys.
    pub(super) fn prepare_victims(&mut self) {
        let newest = self.history();
        let oldest = self.oldest_safe_history();

        for (p, victim) in self.script.victims.clone() {
            let is_minimal = matches!(victim, Victim::Laggard | Victim::Latecomer) && self.dice.happens(700);
            let history = if is_minimal { oldest.clone() } else { newest.clone() };
            self.trace.note(self.now, || {
                format!("member {p} is a {victim:?}, and knows epoch {}", history.epoch())
            });
            self.seen.note(match victim {
                Victim::Laggard => "old keys against a laggard",
                Victim::Latecomer => "old keys against a latecomer",
                Victim::LostDisk => "old keys against a lost disk",
                Victim::Rollback => "old keys against a rollback",
            });

            if victim == Victim::Laggard && is_minimal {
                self.send_links(p, &history);
            } else {
                self.restart_with(p, history.clone());
            }
            if victim == Victim::LostDisk {
                let nonce = Digest::of(&self.dice.number().to_be_bytes());
                self.processes[p].disk = self.setting.new_disk(&Incarnation::new(nonce));
            } else if victim == Victim::Rollback {
                self.processes[p].disk = self.processes[p].snapshot.take().expect("a saved disk").0;
            }
            self.script.told.insert(p, history.epoch());
        }
    }

    /// Lets the links of a history reach a member, and nothing else.
    fn send_links(&mut self, p: usize, history: &CouncilHistory) {
        let Some(core) = self.processes[p].core() else { return };
        let own = self.processes[p].member;
        let Some(from) = core.replica().council().members().find(|member| *member != own) else { return };
        for step in history.steps() {
            self.step(p, Event::Frame(from, Frame::Consensus(Message::Epoch(step.link.clone()))), Vec::new());
        }
    }

    /// Restarts the laggards, which must still know their links then.
    pub(super) fn restart_laggards(&mut self) {
        for (p, victim) in self.script.victims.clone() {
            if victim == Victim::Laggard {
                self.processes[p].end(Crash::Kill);
                self.starts[p] = Some(self.now + 30);
            }
        }
    }

    /// Submits a last entry, and helps the victims that remain behind.
    pub(super) fn recover(&mut self) {
        if self.script.last_entry.is_none()
            && let Some(p) = self.honest_members().into_iter().find(|p| !self.is_victim(*p))
        {
            self.script.last_entry = Some(self.submit_next(p));
        }
        if self.now == self.setting.plan.calm_from + ADVICE {
            let newest = self.history();
            for p in self.script.victims.clone().into_keys() {
                if self.processes[p].known_history().is_some_and(|known| known.epoch() < newest.epoch()) {
                    self.trace.note(self.now, || format!("member {p} is given the newest history"));
                    self.restart_with(p, newest.clone());
                }
            }
        }
    }
}

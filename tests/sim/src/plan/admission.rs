//! Drawing of conspiracies against admission, in logs with small allowances.

use jurat_council::Genesis;
use jurat_pbft::{Config, Epoch, max_faulty};
use jurat_trust::{RulesVersion, WriterMode, WriterPolicy};

use super::{Plan, Submission, Treason};
use crate::{
    Scenario,
    conspiracy::{Audience, Filler, Moment, Plot, Racing, Telling, Throttling, Topic},
    dice::Dice,
    writers::{BEGIN, STEP},
};

/// Number of entries that clients submit.
const ENTRIES: u64 = 36;

impl Plan {
    /// Returns the terms for writers, unless the log is open.
    pub(crate) fn writers(&self) -> Option<WriterPolicy> {
        let mode = if self.seed.is_multiple_of(2) { WriterMode::Known } else { WriterMode::Limited };
        matches!(self.scenario, Scenario::Gatecrashers | Scenario::Disagreements).then(|| WriterPolicy {
            mode,
            strangers: 8 << 10,
            ..WriterPolicy::default()
        })
    }

    /// Gives a genesis its rules. Half of the histories with crashes or changes of the council have the latest.
    pub(crate) fn with_rules(&self, genesis: Genesis) -> Genesis {
        let is_latest =
            matches!(self.scenario, Scenario::Crashes | Scenario::Membership) && self.seed % 2 == 1;
        match self.writers() {
            Some(writers) => genesis.with_writers(writers),
            None if is_latest => genesis.with_rules_version(RulesVersion::LATEST),
            None => genesis,
        }
    }

    pub(super) fn draw_admission(&mut self, dice: &mut Dice) {
        self.members = dice.pick(&[4, 4, 7]);
        self.consensus = Config {
            max_in_flight: dice.pick(&[2, 4]),
            max_batch_requests: 8,
            max_batch_bytes: 5 << 10,
            batch_delay: 25,
            ..Config::default()
        };
        // Uneven links make members execute a batch at different moments.
        self.latency = 1..=60;
        self.sync = 0..=5;
        self.loss = 0;
        self.skews = vec![0; self.members];
        self.calm_from = BEGIN + ENTRIES * STEP;
        let submission = |entry| Submission { at: BEGIN + entry * STEP, entry, via: 2, leaves: true };
        self.submissions = (0..ENTRIES).map(submission).collect();

        let faulty = max_faulty(self.members);
        let leads = self.scenario == Scenario::Gatecrashers;
        let first = if leads { 0 } else { self.members - faulty };
        self.traitors = (first..first + faulty).map(|member| (member, Treason::Conspiracy)).collect();
        self.plots = vec![Plot::Race(Racing { every: dice.pick(&[20, 40]) })];
        if leads {
            let throttling = Throttling {
                beat: dice.pick(&[10, 60]),
                served: 2,
                filler: Filler::Strangers,
                audience: Audience::All,
            };
            let silence = Telling {
                topic: Topic::Proposals,
                audience: Audience::Nobody,
                moment: Moment::AtOnce,
                epoch: Epoch(0),
                since: 0,
            };
            self.plots = vec![Plot::Tell(silence), Plot::Throttle(throttling)];
        }
    }
}

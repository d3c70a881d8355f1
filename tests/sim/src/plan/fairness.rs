//! Drawing of conspiracies against fair ordering. The network is stable and far-flung, the timeouts are the shipped
//! ones, and the limits are so small that floods reach them.

use jurat_pbft::{Config, Epoch, ReplicaId, max_faulty};

use super::{Plan, Planned, Submission, Treason, Trouble};
use crate::{
    Scenario,
    conspiracy::{Audience, Feeding, Feigning, Filler, Lying, Moment, Plot, Telling, Throttling, Topic},
    dice::Dice,
};

/// Maximum wait of an accepted entry for each traitor, in milliseconds.
pub(super) const WAIT_PER_TRAITOR: u64 = 5_000;
/// Travel time of every frame, in milliseconds.
const LATENCY: u64 = 50;
/// Time at which all links are up, in milliseconds from the start.
const BEGIN: u64 = 300;
/// Number of entries that clients submit in a second beside censors.
const LIGHT_LOAD: u64 = 5;

pub(super) const fn tell(topic: Topic, audience: Audience, moment: Moment) -> Plot {
    Plot::Tell(Telling { topic, audience, moment, epoch: Epoch(0), since: 0 })
}

pub(super) fn small_batches(max_batch_requests: usize) -> Config {
    Config {
        max_in_flight: 2,
        max_batch_requests,
        max_batch_bytes: 8 << 10,
        batch_delay: 25,
        ..Config::default()
    }
}

impl Plan {
    pub(super) fn draw_fairness(&mut self, dice: &mut Dice) {
        self.members = dice.pick(&[4, 4, 7]);
        // Three hostile primaries in a row take ten members, whose histories are costly.
        if self.scenario == Scenario::Censors && Dice::new(self.seed, "ten members", 0).happens(100) {
            self.members = 10;
        }
        // Feints take many entries, so they are played in the smallest council.
        let is_feint = self.scenario == Scenario::Censors && self.seed % 8 == 5;
        if is_feint {
            self.members = 4;
        }
        self.consensus = small_batches(dice.pick(&[8, 12]));
        self.pool = Some((dice.pick(&[400, 800]), 512 << 10));
        self.latency = LATENCY..=LATENCY;
        self.sync = 0..=1;
        self.loss = 0;
        self.duplication = 0;
        self.skews = vec![0; self.members];
        self.submissions.clear();

        let faulty = max_faulty(self.members);
        let first = if self.scenario == Scenario::Censors { 0 } else { self.members - faulty };
        self.traitors = (first..first + faulty).map(|member| (member, Treason::Conspiracy)).collect();
        match self.scenario {
            Scenario::Censors if is_feint => self.draw_feint(dice),
            Scenario::Censors => self.draw_censors(dice),
            Scenario::Usurpers => self.draw_usurpers(dice),
            _ => self.draw_liars(dice),
        }
    }

    /// Draws independent clients of one honest member or of all.
    fn draw_load(&mut self, dice: &mut Dice, per_second: u64, lasts: u64) {
        let mut honest: Vec<_> =
            (0..self.members).filter(|member| !self.traitors.contains_key(member)).collect();
        if dice.happens(400) {
            honest = vec![dice.pick(&honest)];
        }
        self.calm_from = BEGIN + lasts;
        for entry in 0..per_second * lasts / 1_000 {
            let at = dice.within(&(BEGIN..=self.calm_from));
            self.submissions.push(Submission { at, entry, via: dice.pick(&honest), leaves: true });
        }
    }

    fn draw_censors(&mut self, dice: &mut Dice) {
        let batch = self.consensus.max_batch_requests;
        self.draw_load(dice, LIGHT_LOAD, 6_000);

        let slow = Throttling {
            beat: dice.pick(&[150, 300, 800]),
            served: dice.pick(&[0, 1, batch / 2, batch]),
            filler: Filler::Small,
            audience: Audience::All,
        };
        let throttling = match self.seed % 8 {
            2 => Throttling { beat: 6, served: 0, audience: Audience::One, ..slow },
            6 => Throttling { beat: 200, served: 0, audience: Audience::One, filler: Filler::Large },
            7 => Throttling { beat: 100, served: 1, filler: Filler::Changes, ..slow },
            3 => Throttling { served: 0, ..slow },
            _ => slow,
        };
        // A new view begins just within the plain or the doubled timeout. With four members, it is always doubled.
        let is_doubled = self.members == 4 || Dice::new(self.seed, "late views", 0).happens(500);
        let delay = if is_doubled { 1_800 } else { 800 };
        self.plots = vec![
            tell(Topic::Proposals, Audience::Nobody, Moment::AtOnce),
            tell(Topic::Calls, Audience::Nobody, Moment::AtOnce),
            tell(Topic::NewViews, Audience::All, Moment::After(dice.pick(&[0, delay]))),
        ];
        self.plots.push(Plot::Throttle(throttling));
        if dice.happens(400) {
            let audience = dice.pick(&[Audience::One, Audience::All]);
            self.plots.push(Plot::Feed(Feeding { every: 1_000, count: 60, audience }));
            // A flood may also be their way to the lead.
            let later = dice.pick(&[0, 0, 1]);
            self.traitors =
                self.traitors.keys().map(|member| (member + later, Treason::Conspiracy)).collect();
            let taken = self.traitors.len();
            for submission in self.submissions.iter_mut().filter(|of| later > 0 && of.via == taken) {
                submission.via = 0;
            }
        }
    }

    /// Draws a primary that sends its batches late, to all or to the only member that has clients.
    fn draw_feint(&mut self, dice: &mut Dice) {
        let busy: u16 = dice.pick(&[1, 2]);
        self.draw_load(dice, LIGHT_LOAD, 5_000);
        for submission in &mut self.submissions {
            submission.via = busy.into();
        }

        // A member that lags by more than the batches in flight fetches decisions, whatever its lane holds.
        self.consensus.max_in_flight = 16;
        let served = self.consensus.max_batch_requests * 2 / 3;
        let throttling = Throttling { beat: 60, served, filler: Filler::Small, audience: Audience::All };
        let delay = dice.pick(&[700, 850]);
        let victim = dice.happens(500).then_some(ReplicaId(busy));
        self.plots = vec![
            tell(Topic::Everything, Audience::Nobody, Moment::AtOnce),
            Plot::Feign(Feigning { throttling, delay, victim }),
        ];
    }

    fn draw_usurpers(&mut self, dice: &mut Dice) {
        self.draw_load(dice, 1, 8_000);
        let (every, count) = dice.pick(&[(1_130, 1), (5_000, 200)]);
        self.plots = vec![Plot::Feed(Feeding { every, count, audience: Audience::One })];
    }

    fn draw_liars(&mut self, dice: &mut Dice) {
        self.draw_load(dice, 4, 4_000);
        self.plots = vec![Plot::Lie(Lying { by: dice.pick(&[50_000, 3_600_000]) })];
        if dice.happens(500) {
            self.skews[2] = 16_000;
            self.skews[1] = -16_000;
            self.plots.push(tell(Topic::Everything, Audience::Nobody, Moment::AtOnce));
        } else {
            let trouble = Trouble::Clock { member: 1, by: 100_000_000_000, lasts: 2_000 };
            self.troubles.push(Planned { at: dice.pick(&[0, 1_000]), trouble });
        }
    }
}

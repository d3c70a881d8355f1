//! Drawing of a conspiracy: its members, its plots, and the changes and faults that it exploits.
//!
//! A scenario determines which plots are likely to meet. Their parameters are drawn, and now and then one plot
//! is left out or added.

use jurat_pbft::{Config, Epoch, View, max_faulty};

use super::{Membership, Plan, Planned, Treason, Trouble, Wanted};
use crate::{
    Scenario,
    conspiracy::{
        Audience, Beginning, Busywork, Calling, Crossing, Flood, Moment, Plot, Rewriting, Scribbling, Shown,
        Stuff, Telling, Topic, Voting, Work,
    },
    dice::Dice,
};

/// Share of the plots that are left out of their scenario, in thousandths.
const LEFT_OUT: u64 = 50;

/// Approximately the latest date that a batch may have, in milliseconds after the correct time.
const LATEST_DATE: i64 = 29_900;

impl Plan {
    /// Replaces all parts of the plan that the scenario of a conspiracy needs to be different.
    pub(super) fn draw_conspiracy(&mut self, dice: &mut Dice) {
        self.members = match self.scenario {
            Scenario::EpochEnds => dice.pick(&[5, 5, 5, 6, 8]),
            Scenario::HiddenBatches => dice.pick(&[4, 4, 4, 5, 7]),
            _ => dice.pick(&[4, 4, 5, 7]),
        };
        let timeout = dice.pick(&[300, 500, 1_000]);
        let interval = dice.pick(&[4, 8, 32]);
        self.consensus = Config {
            checkpoint_interval: interval,
            window: interval * dice.pick(&[2, 4]),
            max_in_flight: dice.pick(&[2, 8, 8]),
            max_batch_requests: match self.scenario {
                Scenario::EpochEnds => 1,
                Scenario::SlowPrimaries => 2048,
                _ => dice.pick(&[1, 1, 3, 2048]),
            },
            batch_delay: dice.pick(&[0, 5]),
            view_change_timeout: timeout,
            max_view_change_timeout: timeout * 8,
            ..Config::default()
        };
        self.latency = dice.pick(&[0..=1, 1..=3, 1..=3, 1..=10]);
        self.sync = dice.pick(&[0..=1, 1..=4]);
        if self.scenario == Scenario::HiddenBatches {
            // Votes travel longer than requests, so that members may lose patience between a vote and its
            // arrival.
            (self.latency, self.sync) = (0..=1, dice.pick(&[5..=10, 5..=20, 5..=40]));
        }
        (self.loss, self.duplication) = (0, 0);
        self.skews = vec![0; self.members];
        self.calm_from = dice.within(&(1_500..=4_000));
        self.submissions.clear();
        let work = if self.scenario == Scenario::Floods { 80 } else { dice.within(&(12..=40)) };
        self.draw_submissions(dice, work);
        let conspirators = self.draw_conspirators(dice);
        let plots = if self.scenario == Scenario::EpochEnds && conspirators[0] == 1 && dice.happens(600) {
            self.draw_view_after_end(dice)
        } else {
            self.draw_occasion(dice, conspirators[0]);
            self.draw_plots(dice)
        };
        self.plots = plots.into_iter().filter(|_| !dice.happens(LEFT_OUT)).collect();
        if self.plots.is_empty() && Dice::new(self.seed, "silence", 0).happens(500) {
            self.plots.push(super::fairness::tell(Topic::Everything, Audience::Nobody, Moment::AtOnce));
        }
        self.troubles.sort_by_key(|planned| planned.at);
    }

    /// Draws as many conspirators as the council survives, mostly those that lead the first views.
    fn draw_conspirators(&mut self, dice: &mut Dice) -> Vec<usize> {
        let first = match self.scenario {
            Scenario::HiddenBatches | Scenario::SlowPrimaries | Scenario::LateDates => 0,
            Scenario::EpochEnds => dice.pick(&[0, 0, 1]),
            _ => dice.pick(&[0, 0, 1, self.members - 1]),
        };
        let count = max_faulty(self.members);
        let conspirators: Vec<usize> = (0..count).map(|i| (first + i) % self.members).collect();
        self.traitors = conspirators.iter().map(|member| (*member, Treason::Conspiracy)).collect();
        conspirators
    }

    /// Draws the events that the conspirators exploit.
    fn draw_occasion(&mut self, dice: &mut Dice, conspirator: usize) {
        let at = dice.within(&(300..=2_000));
        match self.scenario {
            Scenario::EpochEnds => {
                let honest = (0..self.members).filter(|member| !self.traitors.contains_key(member));
                let honest: Vec<usize> = honest.collect();
                let leaves = if dice.happens(500) { honest[0] } else { dice.pick(&honest) };
                self.changes.push(Wanted::new(at, Membership::Leaves(leaves)));
                // The member is removed because there is something wrong with it.
                let lasts = dice.within(&(500..=4_000));
                let trouble = match dice.below(3) {
                    0 => Trouble::SlowDisk { member: leaves, sync: dice.pick(&[40, 200, 1_000]), lasts },
                    _ => Trouble::Pause { member: leaves, lasts },
                };
                self.troubles.push(Planned { at: at - 15 + dice.within(&(0..=30)), trouble });
            }
            Scenario::Replacements => {
                // The member was honest until it died. That is the one fault that a small council survives.
                self.traitors = [(conspirator, Treason::Death(at))].into();
                let (leaves, joins) = (conspirator, self.members);
                // Most operators replace the member in one step, others add the newcomer first.
                self.changes = if dice.happens(700) {
                    vec![Wanted::new(at + 500, Membership::Replaces { leaves, joins })]
                } else {
                    let [joins, leaves] = [Membership::Joins(joins), Membership::Leaves(leaves)];
                    vec![Wanted::new(at + 500, joins), Wanted::new(at, leaves)]
                };
                self.changes[0].starts_after = dice.within(&(1_000..=60_000));
                self.skews.push(0);
            }
            Scenario::Newcomers => {
                let newcomer = self.members;
                let leaves = dice.below(self.members);
                let replaces = Membership::Replaces { leaves, joins: newcomer };
                let change = if dice.happens(300) { replaces } else { Membership::Joins(newcomer) };
                let mut join = Wanted::new(at, change);
                join.odd_name = dice.pick(&[None, None, Some("council"), Some("none")]);
                self.changes.push(join);
                self.skews.push(0);
                if dice.happens(600) {
                    self.traitors = [(newcomer, Treason::Conspiracy)].into();
                }
            }
            // Calls have the most to show if the epoch is long.
            Scenario::Floods if dice.happens(400) => {}
            Scenario::Floods if self.members > 4 => {
                let leaves = dice.pick(&[conspirator, (conspirator + 1) % self.members]);
                self.changes.push(Wanted::new(at, Membership::Leaves(leaves)));
            }
            Scenario::Floods => {
                self.changes.push(Wanted::new(at, Membership::Joins(self.members)));
                self.skews.push(0);
            }
            Scenario::LateDates => {
                self.skews[conspirator] = LATEST_DATE;
                let behind = i64::try_from(dice.within(&(5_000..=20_000))).unwrap_or_default();
                let other = (conspirator + 1 + dice.below(self.members - 1)) % self.members;
                self.skews[other] = -behind;
            }
            Scenario::Conspiracies => {
                if dice.happens(600) {
                    self.draw_changes(dice);
                }
                if !self.survives_traitors() {
                    self.changes.clear();
                    self.skews.truncate(self.members);
                }
                for _ in 0..dice.below(5) {
                    let (at, trouble) = (dice.within(&(0..=self.calm_from)), self.draw_trouble(dice));
                    self.troubles.push(Planned { at, trouble });
                }
            }
            _ => {}
        }
    }

    /// Draws a removal that needs the votes of the next primary. It lets the others learn the decision only
    /// after they have called for its view, which it can then begin with the proof that the epoch is over.
    fn draw_view_after_end(&mut self, dice: &mut Dice) -> Vec<Plot> {
        let (timeout, leaves) = (self.consensus.view_change_timeout, self.members - 1);
        let at = dice.within(&(100..=600));
        self.changes.push(Wanted::new(at, Membership::Leaves(leaves)));
        let trouble = Trouble::Pause { member: leaves, lasts: timeout * dice.within(&(2..=5)) };
        self.troubles.push(Planned { at, trouble });
        let tell = |topic, audience, moment, epoch| {
            Plot::Tell(Telling { topic, audience, moment, epoch: Epoch(epoch), since: at })
        };
        vec![
            tell(Topic::Checkpoints, Audience::Nobody, Moment::AtOnce, 0),
            tell(Topic::Commits, Audience::Nobody, Moment::AtOnce, 0),
            tell(Topic::Answers, Audience::All, Moment::After(timeout), 0),
            tell(Topic::NewViews, Audience::All, Moment::AtOnce, 1),
            tell(Topic::NewViews, Audience::Nobody, Moment::AtOnce, 0),
            Plot::Begin(Beginning { wait: 4 * timeout, ..draw_beginning(dice) }),
        ]
    }

    fn draw_plots(&self, dice: &mut Dice) -> Vec<Plot> {
        let tell = |topic, audience, moment| Telling { topic, audience, moment, epoch: Epoch(0), since: 0 };
        let always = |topic, audience| Plot::Tell(tell(topic, audience, Moment::AtOnce));
        let travel = self.latency.end() + self.sync.end();
        match self.scenario {
            Scenario::EpochEnds => {
                let later = |telling: Telling, epoch| Plot::Tell(Telling { epoch: Epoch(epoch), ..telling });
                let margin = Moment::AtLast(dice.within(&(1..=2 * travel + 4)));
                vec![
                    always(Topic::Checkpoints, Audience::Nobody),
                    later(tell(Topic::Proposals, Audience::Quorum, Moment::AtOnce), 1),
                    later(tell(Topic::Commits, Audience::One, margin), dice.pick(&[0, 1, 1])),
                    always(Topic::NewViews, Audience::Nobody),
                    Plot::Cross(draw_crossing(dice)),
                    Plot::Begin(draw_beginning(dice)),
                    Plot::Vote(Voting { from: View(1) }),
                ]
            }
            Scenario::HiddenBatches => vec![
                Plot::Tell(tell(Topic::Proposals, Audience::Quorum, Moment::AtLast(dice.within(&(2..=6))))),
                always(Topic::Answers, Audience::Nobody),
                always(Topic::Calls, Audience::Nobody),
                Plot::Call(Calling { prepared: Shown::Latest, stable: dice.happens(800) }),
            ],
            Scenario::SlowPrimaries => {
                let busywork = draw_busywork(dice);
                let proposals = tell(Topic::Proposals, Audience::Nobody, Moment::AtOnce);
                vec![Plot::Tell(Telling { since: busywork.since, ..proposals }), Plot::Keep(busywork)]
            }
            Scenario::Floods => {
                (0..dice.within(&(1..=2))).map(|_| Plot::Flood(self.draw_flood(dice))).collect()
            }
            Scenario::Newcomers => vec![Plot::Rewrite(draw_rewriting(dice))],
            Scenario::Notes => {
                vec![always(Topic::Cosignatures, Audience::Nobody), Plot::Scribble(draw_scribbling(dice))]
            }
            Scenario::LateDates => {
                let since = dice.within(&(500..=self.calm_from));
                let silence = tell(Topic::Everything, Audience::Nobody, Moment::AtOnce);
                vec![Plot::Tell(Telling { since, ..silence })]
            }
            Scenario::Conspiracies => self.draw_any_plots(dice),
            _ => Vec::new(),
        }
    }

    /// Draws some plots of any kind.
    fn draw_any_plots(&self, dice: &mut Dice) -> Vec<Plot> {
        let topics = [
            Topic::Proposals,
            Topic::Prepares,
            Topic::Commits,
            Topic::Checkpoints,
            Topic::Calls,
            Topic::NewViews,
            Topic::Cosignatures,
            Topic::Answers,
        ];
        let travel = self.latency.end() + self.sync.end();
        let mut plots = Vec::new();
        for topic in topics.into_iter().filter(|_| dice.happens(350)).collect::<Vec<_>>() {
            let at_last = Moment::AtLast(dice.within(&(0..=2 * travel + 4)));
            plots.push(Plot::Tell(Telling {
                topic,
                audience: dice.pick(&[Audience::Nobody, Audience::One, Audience::Quorum, Audience::All]),
                moment: dice.pick(&[Moment::AtOnce, at_last]),
                epoch: Epoch(dice.pick(&[0, 0, 1])),
                since: dice.pick(&[0, 0, self.calm_from / 2]),
            }));
        }
        let others = [
            Plot::Call(Calling {
                prepared: dice.pick(&[Shown::Nothing, Shown::Latest, Shown::Oldest]),
                stable: dice.happens(700),
            }),
            Plot::Cross(draw_crossing(dice)),
            Plot::Begin(draw_beginning(dice)),
            Plot::Vote(Voting { from: View(dice.pick(&[0, 1])) }),
            Plot::Keep(draw_busywork(dice)),
            Plot::Flood(self.draw_flood(dice)),
            Plot::Scribble(draw_scribbling(dice)),
            Plot::Rewrite(draw_rewriting(dice)),
        ];
        plots.extend(others.into_iter().filter(|_| dice.happens(350)));
        plots
    }

    fn draw_flood(&self, dice: &mut Dice) -> Flood {
        let stuff = dice.pick(&[Stuff::Statuses, Stuff::Calls, Stuff::Changes]);
        let from = dice.within(&(1_000..=self.calm_from));
        let (every, count) = match stuff {
            Stuff::Statuses => (dice.pick(&[4, 20]), 20),
            Stuff::Calls => (dice.pick(&[5, 10]), 1),
            Stuff::Changes => (dice.pick(&[10, 40]), 5),
        };
        Flood { stuff, every, count, from, until: from + dice.within(&(500..=3_000)) }
    }
}

fn draw_crossing(dice: &mut Dice) -> Crossing {
    Crossing {
        share: dice.pick(&[300, 500, 700]),
        ahead: dice.pick(&[1, 1, 1, 2]),
        prepared: dice.pick(&[Shown::Latest, Shown::Latest, Shown::Oldest, Shown::Nothing]),
    }
}

fn draw_beginning(dice: &mut Dice) -> Beginning {
    Beginning {
        prepared: dice.pick(&[Shown::Latest, Shown::Oldest, Shown::Nothing]),
        wait: dice.pick(&[0, 300, 500, 1_000]),
        audience: dice.pick(&[Audience::All, Audience::All, Audience::Quorum]),
    }
}

fn draw_busywork(dice: &mut Dice) -> Busywork {
    Busywork {
        work: dice.pick(&[Work::Done, Work::Done, Work::Oldest, Work::Youngest]),
        since: dice.within(&(300..=1_500)),
        beat: dice.within(&(200..=950)),
    }
}

fn draw_scribbling(dice: &mut Dice) -> Scribbling {
    Scribbling { lines: dice.within(&(1..=60)), bytes: dice.pick(&[1, 64, 5_900]) }
}

fn draw_rewriting(dice: &mut Dice) -> Rewriting {
    Rewriting { name: dice.pick(&["bank-of-example", "m0", "node-6"]) }
}

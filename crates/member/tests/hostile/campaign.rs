//! All f hostile members flood their way to the lead, and then use their turns against the clients.

use std::collections::VecDeque;

use jurat_member::CheckedEntry;
use jurat_pbft::ReplicaId;
use rand::{SeedableRng as _, rngs::StdRng, seq::IndexedRandom as _};

use crate::hostile::{
    net::Net,
    ordering::small_limits,
    overload::{complain, entries},
    support,
};

const BATCH: usize = 12;
/// Time in which an honest primary orders a batch, in milliseconds.
const BEAT: u64 = 75;

#[derive(Clone, Copy, Debug)]
struct Campaign {
    size: u16,
    /// The first of the hostile members, which lead views in a row.
    first: u16,
    /// Number of honest members that have clients.
    busy: usize,
    /// Number of backups that get a flood of their own in each view.
    flooded: usize,
    /// Number of hostile members that send those floods, one after the other. The rest keep their turns.
    flooders: usize,
    /// True if all hostile members keep their lanes at an honest primary busy.
    crowds: bool,
    /// A hostile primary orders this many entries of clients in every so many beats.
    serves: (usize, u64),
    /// Number of beats after which it slows down to the head of a lane.
    patience: u64,
    /// Number of beats before its `NewView`.
    delay: u64,
    /// The beat of its turn in which it floods the second honest member.
    floods_at: u64,
    /// True if the clients leave the first honest member after view 0.
    clients_move: bool,
}

#[derive(Debug, Default)]
struct Outcome {
    longest_wait: u64,
    refused_percent: u64,
    /// Percentage of refused submissions in the last third of the time.
    refused_percent_at_end: u64,
    /// Number of ended turns of honest and of hostile primaries, without those that were passed over.
    deposed_honest: u64,
    deposed_hostile: u64,
    /// Time of the last view change.
    settled_at: u64,
    most_honest_charges: usize,
}

struct Run {
    campaign: Campaign,
    net: Net,
    honest: Vec<u16>,
    hostile: Vec<u16>,
    invented: u64,
    sequence: u64,
    /// The accepted entries that are not logged, with their times.
    waiting: Vec<(u64, CheckedEntry)>,
    unproposed: VecDeque<CheckedEntry>,
}

impl Campaign {
    /// Plays, and checks the longest wait and that no honest member has used more than its credit.
    fn check(self, seconds: u64) -> Outcome {
        let outcome = self.play(seconds);
        println!("{self:?}: {outcome:?}");
        let faulty = self.size / 3;
        assert!(outcome.longest_wait <= 5_000 * u64::from(faulty));
        assert!(outcome.most_honest_charges < 3 * usize::from(faulty));
        outcome
    }

    /// Plays for some seconds, with clients at half of the council's rate.
    fn play(self, seconds: u64) -> Outcome {
        let mut run = Run::new(self);
        let mut outcome = Outcome::default();
        let mut refused = Vec::new();
        let mut age = 0;
        let beats = seconds * 1_000 / BEAT;

        for beat in 0..beats {
            let view = run.net.view();
            let primary = view as u16 % self.size;
            let is_honest = run.honest.contains(&primary);
            refused.push(run.submit(beat));
            if is_honest {
                run.besiege(primary, age);
            } else {
                run.lead(primary, age);
            }
            run.net.run(BEAT);

            let wait = run.waiting.first().map_or(0, |(since, _)| run.net.now - since);
            run.waiting.retain(|(_, entry)| !run.net.is_logged(entry));
            outcome.longest_wait = outcome.longest_wait.max(wait);
            age += 1;
            if run.net.view() != view {
                let deposed =
                    if is_honest { &mut outcome.deposed_honest } else { &mut outcome.deposed_hostile };
                *deposed += u64::from(age * BEAT > 500);
                outcome.settled_at = run.net.now;
                age = 0;
            }
        }

        let percent = |refused: &[u64]| 200 * refused.iter().sum::<u64>() / (refused.len() * BATCH) as u64;
        Outcome {
            refused_percent: percent(&refused),
            refused_percent_at_end: percent(&refused[refused.len() * 2 / 3..]),
            most_honest_charges: run.honest.iter().map(|id| run.charges(*id)).max().unwrap(),
            ..outcome
        }
    }
}

impl Run {
    fn new(campaign: Campaign) -> Self {
        let Campaign { size, first, .. } = campaign;
        let mut limits = small_limits();
        limits.consensus.max_batch_requests = BATCH;

        let hostile: Vec<_> = (first..first + size / 3).collect();
        let mut net = Net::with_genesis(&support::genesis(size as u8), first, 50, limits);
        net.cores.retain(|id, _| !hostile.contains(id));
        let honest = net.cores.keys().copied().collect();
        Self {
            campaign,
            net,
            honest,
            hostile,
            invented: 0,
            sequence: 1,
            waiting: Vec::new(),
            unproposed: VecDeque::new(),
        }
    }

    fn charges(&self, member: u16) -> usize {
        self.net.cores[&self.honest[0]].replica().charges(ReplicaId(member))
    }

    fn invent(&mut self, count: usize) -> Vec<CheckedEntry> {
        let first = self.invented;
        self.invented += count as u64;
        entries(first..self.invented)
    }

    /// Submits half a batch, and returns the number of refusals.
    fn submit(&mut self, beat: u64) -> u64 {
        let have_moved = self.campaign.clients_move && self.net.view() > 0;
        let busy = if have_moved { &self.honest[1..] } else { &self.honest[..self.campaign.busy] }.to_vec();

        let mut refused = 0;
        for (number, entry) in (beat as usize..).zip(self.invent(BATCH / 2)) {
            if self.net.submit(busy[number % busy.len()], &entry) {
                self.unproposed.push_back(entry.clone());
                self.waiting.push((self.net.now, entry));
            } else {
                refused += 1;
            }
        }
        refused
    }

    /// Keeps the hostile lanes busy at an honest primary, whose view is `age` beats old, and complains.
    fn besiege(&mut self, primary: u16, age: u64) {
        for member in self.hostile.clone() {
            self.net.played = member;
            if self.campaign.crowds {
                let flood = self.invent(BATCH / (1 + self.hostile.len()));
                self.net.hand_in(&[primary], &flood);
            }
            complain(&mut self.net);
        }

        if age.is_multiple_of(100) {
            let flooders = self.hostile.iter().rev().take(self.campaign.flooders);
            self.net.played = *flooders.min_by_key(|id| self.charges(**id)).unwrap();
            let mut backups: Vec<_> = self.honest.iter().copied().filter(|id| *id != primary).collect();
            backups.sort_by_key(|id| *id < primary);
            for backup in backups.into_iter().take(self.campaign.flooded) {
                let flood = self.invent(10 * BATCH);
                self.net.hand_in(&[backup], &flood);
            }
        }
    }

    /// Plays a beat of a hostile primary, whose view is `age` beats old.
    fn lead(&mut self, primary: u16, age: u64) {
        let Campaign { serves, patience, delay, .. } = self.campaign;
        self.net.played = primary;
        if self.net.played_view != self.net.view() {
            if age >= delay && self.net.cores.values().all(|core| core.replica().view().0 == self.net.view())
            {
                self.sequence = self.net.begin_view();
                self.unproposed = self.waiting.iter().map(|(_, entry)| entry.clone()).collect();
            }
            return;
        }

        if age == self.campaign.floods_at {
            let flood = self.invent(30 * BATCH);
            self.net.hand_in(&self.honest[1..2], &flood);
        }

        let (count, every) = if age < patience { serves } else { (BATCH / 4, 11) };
        if age.is_multiple_of(every) {
            self.unproposed.retain(|entry| !self.net.is_logged(entry));
            let batch: Vec<_> = self.unproposed.drain(..count.min(self.unproposed.len())).collect();
            self.net.propose(&self.honest, self.sequence, &batch);
            self.sequence += 1;
        }
    }
}

/// The first primary lets a backlog grow at its successor, and floods so that the successor's turn is short.
const AMBUSH: Campaign = Campaign {
    size: 4,
    first: 0,
    busy: 1,
    flooded: 1,
    flooders: 1,
    crowds: true,
    serves: (1, 1),
    patience: 0,
    delay: 2,
    floods_at: 25,
    clients_move: true,
};

#[test]
fn a_backlog_is_cleared_in_time_although_floods_replace_honest_primaries() {
    for campaign in [
        AMBUSH,
        Campaign { clients_move: false, ..AMBUSH },
        Campaign { patience: 40, floods_at: 35, ..AMBUSH },
        Campaign { size: 7, ..AMBUSH },
    ] {
        campaign.check(5 * u64::from(campaign.size / 3) + 6);
    }
}

/// The flooders come right after the first primary, and flood another backup in each view.
#[test]
fn floods_cost_few_views_and_give_no_flooder_the_lead() {
    for (size, seconds, most) in [(4, 18, 2), (7, 45, 10)] {
        let siege = Campaign {
            size,
            first: 1,
            busy: 3,
            flooded: 2,
            flooders: 2,
            crowds: false,
            clients_move: false,
            ..AMBUSH
        };
        let outcome = siege.check(seconds);
        assert!((1..=most).contains(&outcome.deposed_honest) && outcome.settled_at < seconds * 700);
        // The second flooder has not flooded yet when its first turn comes.
        assert!(outcome.deposed_hostile < u64::from(size / 3) && outcome.refused_percent_at_end <= 2);
    }
}

#[test]
fn clients_that_use_all_honest_members_are_never_refused_beside_busy_hostile_lanes() {
    for (size, busy) in [(4, 3), (7, 5)] {
        let crowd = Campaign { size, first: 1, busy, flooded: 0, clients_move: false, ..AMBUSH };
        let outcome = crowd.check(6);
        assert_eq!((outcome.refused_percent, outcome.settled_at), (0, 0));
    }
}

/// `JURAT_CAMPAIGNS` sets their number. Each takes some seconds.
#[test]
#[expect(clippy::disallowed_methods, reason = "a person chooses the number of seeds")]
fn random_campaigns_keep_to_the_bounds() {
    let count = std::env::var("JURAT_CAMPAIGNS").map_or(1, |count| count.parse().unwrap());
    for seed in (7..).take(count) {
        let mut rng = StdRng::seed_from_u64(seed);
        let mut pick = |values: &[u64]| *values.choose(&mut rng).unwrap();
        let size = pick(&[4, 7]);
        let campaign = Campaign {
            size: size as u16,
            first: pick(&[0, 1, 2, 3]) as u16,
            busy: pick(&[1, 1, 2, size - size / 3]) as usize,
            flooded: pick(&[0, 1, 1, 4]) as usize,
            flooders: pick(&[1, 2]) as usize,
            crowds: pick(&[0, 1, 1]) == 1,
            serves: (pick(&[1, 3, 6, 12]) as usize, pick(&[1, 2, 4])),
            patience: pick(&[0, 40, 400]),
            delay: pick(&[2, 11]),
            floods_at: pick(&[5, 25, 35, u64::MAX]),
            clients_move: pick(&[0, 0, 1]) == 1,
        };
        campaign.check(20 + 30 * (size / 3));
    }
}

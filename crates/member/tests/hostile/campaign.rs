//! All f hostile members flood their way to the lead, and then use their turns against the clients.

use std::collections::VecDeque;

use jurat_member::{CheckedEntry, Frame};
use jurat_pbft::{Epoch, Message, View};

use crate::{net::Net, ordering::small_limits, overload::entries, support};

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
    /// True if one backup gets a flood of its own in each view.
    follows_views: bool,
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
    deposed_honest: u64,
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
    /// Plays for some seconds, with clients at half of the council's rate.
    fn play(self, seconds: u64) -> Outcome {
        let mut run = Run::new(self);
        let mut outcome = Outcome::default();
        let mut refused = 0;
        let mut age = 0;
        let beats = seconds * 1_000 / BEAT;

        for beat in 0..beats {
            let view = run.net.view();
            let primary = view as u16 % self.size;
            let is_honest = run.honest.contains(&primary);
            refused += run.submit(beat);
            if is_honest {
                run.besiege(primary, age);
            } else {
                run.lead(primary, age);
            }
            run.net.run(BEAT);

            let wait = run.waiting.first().map_or(0, |(since, _)| run.net.now - since);
            run.waiting.retain(|(_, entry)| !run.net.is_logged(entry));
            age = if run.net.view() == view { age + 1 } else { 0 };
            outcome.longest_wait = outcome.longest_wait.max(wait);
            outcome.deposed_honest += u64::from(is_honest && age == 0);
        }
        Outcome { refused_percent: 200 * refused / (beats * BATCH as u64), ..outcome }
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
            let flood = self.invent(BATCH / (1 + self.hostile.len()));
            self.net.hand_in(&[primary], &flood);
            let complaint = Message::Complaint(Epoch(0), View(self.net.view()));
            self.net.say(&self.honest, &Frame::Consensus(complaint));
        }

        if self.campaign.follows_views && age.is_multiple_of(100) {
            let backup = *self.honest.iter().find(|id| **id > primary).unwrap_or(&self.honest[0]);
            let flood = self.invent(10 * BATCH);
            self.net.hand_in(&[backup], &flood);
        }
    }

    /// Plays a beat of a hostile primary, whose view is `age` beats old.
    fn lead(&mut self, primary: u16, age: u64) {
        let Campaign { serves, patience, delay, .. } = self.campaign;
        self.net.played = primary;
        if self.net.played_view != self.net.view() {
            if age >= delay {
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
    follows_views: true,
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
        let bound = 5 * u64::from(campaign.size / 3);
        let Outcome { longest_wait, refused_percent, deposed_honest } = campaign.play(bound + 6);
        println!("{campaign:?}: {longest_wait} ms, {refused_percent}% refused, {deposed_honest} replaced");
        assert!(longest_wait <= 1_000 * bound);
    }
}

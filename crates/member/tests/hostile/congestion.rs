//! A primary that makes a member refuse its clients is replaced, and a flood costs few views.

use std::collections::VecDeque;

use crate::hostile::{
    adaptive::flood,
    evasive::council_after_an_overload,
    net::Net,
    ordering::small_limits,
    overload::{Clients, complain, entries, slow_net},
};

/// A primary whose batches are full, and have room for five entries of member 2.
#[derive(Clone, Copy, Debug)]
struct Feint {
    /// Number of beats of 75 ms between two batches.
    every: u64,
    /// Time for which each entry is held back, in milliseconds.
    hold: u64,
    /// Number of batches by which member 2 is kept behind.
    lag: usize,
}

impl Feint {
    /// Gives member 2 half of the council's rate for some `beats`, or until 4.5 s after a view change. Returns the
    /// number of refusals in the last 3 s.
    fn play(self, net: &mut Net, mut sequence: u64, mut beats: u64) -> usize {
        let mut waiting = VecDeque::new();
        let mut withheld = VecDeque::new();
        let others: Vec<_> = net.cores.keys().copied().filter(|id| *id != 2).collect();
        let mut refused = 0;
        let mut beat = 0;
        while beat < beats {
            for entry in entries(5_000 + 4 * beat..5_004 + 4 * beat) {
                if net.submit(2, &entry) {
                    waiting.push_back((net.now, entry));
                } else {
                    refused += usize::from(beat + 40 >= beats);
                }
            }

            if net.view() > net.played_view {
                beats = beats.min(beat + 60);
            } else if beat.is_multiple_of(self.every) {
                let mut bodies = entries(10_000 + 8 * beat..10_008 + 8 * beat);
                for place in &mut bodies[..5] {
                    if let Some((_, entry)) = waiting.pop_front_if(|(at, _)| *at + self.hold <= net.now) {
                        *place = entry;
                    }
                }
                let batch = net.propose(&others, sequence, &bodies);
                net.commit(&others, sequence, &batch);
                withheld.push_back((sequence, batch, bodies));
                sequence += 1;
            }
            // The lag grows so slowly that the member never stands still.
            let lag = self.lag.min(beat as usize / 4);
            for (at, batch, bodies) in withheld.drain(..withheld.len().saturating_sub(lag)) {
                net.propose_batch(&[2], at, &batch);
                net.hand_in(&[2], &bodies);
                net.commit(&[2], at, &batch);
            }
            net.run(75);
            beat += 1;
        }
        refused
    }
}

#[test]
fn a_primary_that_feigns_an_overload_is_replaced() {
    for (every, hold) in [(2, 0), (1, 700), (1, 1_200)] {
        let mut net = slow_net(0);
        let feint = Feint { every, hold, lag: 0 };
        assert_eq!((feint.play(&mut net, 1, 400), net.view()), (0, 1), "{feint:?}");
    }
}

/// The other members see no congestion. A lag within the batches in flight is by itself no reason to fetch decisions.
#[test]
fn a_primary_turns_no_clients_away_by_keeping_their_member_behind() {
    for (in_flight, lag) in [(2, 16), (16, 14)] {
        let mut limits = small_limits();
        limits.consensus.max_batch_requests = 8;
        limits.consensus.max_in_flight = in_flight;

        let mut net = Net::with_limits(0, 50, limits);
        assert_eq!(Feint { every: 1, hold: 0, lag }.play(&mut net, 1, 140), 0, "{lag} batches behind");
    }
}

#[test]
fn a_real_overload_is_no_excuse_for_feigning_one() {
    let (mut net, sequence) = council_after_an_overload();
    assert_eq!(
        (Feint { every: 2, hold: 0, lag: 0 }.play(&mut net, sequence, 400), net.charged_views()),
        (0, 2)
    );
}

/// The primary falls 2 s behind, keeps that distance, and then serves `served` entries a batch and floods its successor.
#[test]
fn entries_that_were_accepted_behind_filler_are_logged_in_time() {
    for served in [0, 1, 2] {
        let mut net = slow_net(0);
        let mut clients = Clients::default();
        let mut next = 1_000_000;
        let mut beat = 0;
        while net.view() == 0 && beat < 120 {
            let count = match beat {
                0..20 => 0,
                20..40 => 5,
                _ => served,
            };
            let batch = [entries(next..next + count), entries(8 * beat + count..8 * beat + 8)].concat();
            next += count;
            beat += 1;
            net.propose(&[1, 2, 3], beat, &batch);
            clients.beat(&mut net, 2, 5);
        }

        flood(&mut net);
        for _ in 0..60 {
            clients.beat(&mut net, 2, 5);
        }
        assert!(beat > 40 && clients.longest_wait <= 5_000, "{served}, {beat}: {} ms", clients.longest_wait);
    }
}

/// The second flood cuts the pace at which the first is relayed.
#[test]
fn flooding_one_backup_and_then_the_others_costs_two_views() {
    let mut net = slow_net(3);
    let mut clients = Clients::default();
    for beat in 0..400 {
        if beat % 70 == 0 {
            net.hand_in(&[2], &entries(100 * beat..100 * beat + 700));
            if beat > 0 {
                net.hand_in(&[0, 1], &entries(100 * beat + 1_000..100 * beat + 1_700));
            }
        }
        complain(&mut net);
        clients.beat(&mut net, 1, 4);
    }
    let seen = (net.view(), clients.longest_wait);
    assert!(seen.0 <= 2 && seen.1 <= 5_000, "{seen:?}");
}

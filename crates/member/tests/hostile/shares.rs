//! A lane that gets less than its share costs its member no clients, and the council few views.

use std::collections::VecDeque;

use crate::{
    adaptive::flood,
    net::commitment,
    overload::{Clients, complain, entries, slow_net},
};

/// Returns the number of refusals among 600 entries that member 2 gets at half of the council's rate, after 200 others.
/// The primary holds each for `hold` milliseconds, and fills its batches with its own.
fn refusals_under_a_primary_that_holds(hold: u64) -> u64 {
    let mut net = slow_net(0);
    let mut waiting = VecDeque::new();
    let mut refused = 0;
    for beat in 0..200 {
        for number in 4 * beat..4 * beat + 4 {
            if net.submit(2, &commitment(number)) {
                waiting.push_back((net.now, commitment(number)));
            } else {
                refused += u64::from(beat >= 50);
            }
        }

        let mut batch = entries(10_000 + 8 * beat..10_008 + 8 * beat);
        for place in &mut batch[..5] {
            if let Some((_, entry)) = waiting.pop_front_if(|(at, _)| *at + hold <= net.now) {
                *place = entry;
            }
        }
        net.propose(&[1, 2, 3], beat + 1, &batch);
        net.run(75);
    }
    refused
}

#[test]
fn a_primary_that_holds_entries_behind_filler_turns_no_clients_away() {
    assert_eq!([700, 1_200, 2_000].map(refusals_under_a_primary_that_holds), [0; 3]);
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

/// The second flood cuts the pace at which the first is relayed. The fourth view is the flooder's own.
#[test]
fn flooding_one_backup_and_then_the_others_costs_one_round_of_views() {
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
    assert!(seen.0 <= 4 && seen.1 <= 5_000, "{seen:?}");
}

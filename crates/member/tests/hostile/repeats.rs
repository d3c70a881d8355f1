//! Entries cross each link once, and the few that went missing are still ordered.

use jurat_member::Event;
use jurat_pbft::{ReplicaId, Sequence};

use crate::hostile::{
    net::{Net, attestation, commitment},
    overload::{Clients, slow_net},
};

#[test]
fn a_backlog_within_a_term_brings_no_copies() {
    let mut net = slow_net(3);
    net.step(2, Event::Submitted((0..300).map(|number| attestation(number, 0)).collect()));
    net.run(4_000);
    for core in net.cores.values() {
        assert_eq!((core.view().head.0.value(), core.counters().repeated_entries), (300, 0));
    }
}

#[test]
fn an_entry_is_ordered_although_its_member_died_after_reaching_one_backup() {
    for (others, beats) in [(0, 10), (1, 46)] {
        let (mut net, mut clients) = (Net::new(3, 50), Clients::default());
        net.hand_in(&[2], &[commitment(0)]);
        (0..beats).for_each(|_| clients.beat(&mut net, 1, others));
        assert!(net.is_logged(&commitment(0)) && net.view() == 0, "{others}{}", net.describe());
    }
}

#[test]
fn events_that_bypass_the_replica_do_not_delay_a_repeat() {
    for start in (0..500).step_by(30) {
        let mut net = Net::new(3, 50);
        net.run(start);
        net.hand_in(&[2], &[commitment(0)]);
        // Two crossings of a link, half a timeout, and the interval between two searches.
        for _ in 0..2 * 50 + 500 + 100 {
            // A node handles events first, and ticks only if a deadline is still due.
            net.now += 1;
            net.step(2, Event::Stored(Sequence(0)));
            net.tick();
            net.run(0);
        }
        assert_eq!(net.cores[&0].view().waiting_entries, 1, "from {start}{}", net.describe());
    }
}

#[test]
fn a_slow_link_carries_an_entry_only_if_its_sender_has_died() {
    for has_died in [false, true] {
        let mut net = Net::new(3, 50);
        net.cores.get_mut(&2).unwrap().set_slow_links([0, 1].map(ReplicaId));
        net.hand_in(&[2], &[commitment(0)]);
        net.run(100);
        if has_died {
            net.step(2, Event::Down(ReplicaId(3)));
        }
        net.run(2_000);
        assert_eq!(net.is_logged(&commitment(0)), has_died, "{}", net.describe());
    }
}

#[test]
fn the_waits_for_entries_that_only_the_primary_was_given_do_not_add_up() {
    let (mut net, mut clients) = (Net::new(3, 50), Clients::default());
    for number in 0..50 {
        net.hand_in(&[0], &[commitment(number)]);
        clients.beat(&mut net, 1, 1);
    }
    assert!(clients.longest_wait <= 2_000 && net.view() == 0, "{} ms", clients.longest_wait);
}

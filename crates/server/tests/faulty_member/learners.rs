//! Nodes that join a council which has just enough working members.

use jurat_council::{CouncilChange, CouncilHistory, MembershipChange, Newcomer, PeerAddress};
use jurat_member::{Frame, MembershipState};

use crate::{
    net::{Net, commitment, id},
    support::{join, newcomer, replace, seed, signed},
};

/// Milliseconds for which a council expects a joining node that doesn't run.
pub(crate) const ABSENCE: u64 = 5_000;

/// Checks that an entry submitted to this member is ordered within a second.
fn assert_orders(net: &mut Net, member: usize, number: u64) {
    let size = net.size(member);
    net.submit(member, vec![commitment(number)]);
    let took = net.run_until(1_000, |net| net.size(member) > size);
    assert!(took < 1_000, "nothing is ordered in epoch {}", net.epoch(member));
}

#[test]
fn a_node_that_joins_counts_once_it_has_caught_up() {
    let mut net = Net::new(4);
    for number in 0..40 {
        assert_orders(&mut net, 0, number);
    }
    net.kill(3);
    let history = net.cores[0].history().clone();
    net.submit_change(1, &signed(&history, join(&history, 5), 3));
    // The new node is not running yet. In a council of five, the three working members could not decide
    // without it.
    for number in 100..110 {
        assert_orders(&mut net, 0, number);
        net.run(500);
    }
    assert_eq!(net.epoch(0), 0);
    assert_eq!(net.cores[0].replica().view().0, 0, "nobody blames the primary");

    net.add();
    (0..3).for_each(|member| net.link(member));
    assert!(net.run_until(10_000, |net| net.epoch(4) == 1) < 10_000, "size {}", net.size(4));
    assert_eq!(net.cores[4].membership(), MembershipState::Member);
    (0..3).for_each(|member| assert_orders(&mut net, member, 200 + member as u64));
    assert_orders(&mut net, 4, 300);
}

#[test]
fn a_healthy_council_waits_for_a_running_node_until_it_has_the_log_or_stalls() {
    for stalls in [false, true] {
        let mut net = Net::new(4);
        (0..20).for_each(|number| assert_orders(&mut net, 0, number));
        let history = net.cores[0].history().clone();
        net.submit_change(1, &signed(&history, join(&history, 5), 3));
        net.run(1_000);

        net.filter = Box::new(|_, to, frame| to != 4 || matches!(frame, Frame::Clock(_)));
        net.add();
        (0..4).for_each(|member| net.link(member));
        net.run(20_000);
        assert_orders(&mut net, 2, 100);
        assert_eq!((net.epoch(0), net.cores[0].replica().view().0), (0, 0));

        if !stalls {
            net.filter = Box::new(|_, _, _| true);
        }
        let most = if stalls { 15_000 } else { 8_000 };
        assert!(net.run_until(most, |net| net.epoch(0) == 1) < most);
        assert_eq!(net.size(4) > 0, !stalls);
        assert!(net.cores[..4].iter().all(|core| core.replica().view_changes().0 == 0));
    }
}

/// Creates the fifth node's request to join, with its address at this port.
fn join_at(history: &CouncilHistory, port: u16) -> CouncilChange {
    let Newcomer { name, http, .. } = newcomer(history, 5);
    let peer = PeerAddress::new(format!("127.0.0.1:{port}")).unwrap();
    let (network, epoch) = (history.genesis().network(), history.epoch());
    let node = Newcomer::of_seed(name, peer, http, &seed(5), network, epoch);
    signed(history, CouncilChange::new(epoch, MembershipChange::Add(node)), 3)
}

#[test]
fn a_node_that_never_comes_keeps_nobody_from_replacing_a_dead_member() {
    let mut net = Net::new(4);
    net.kill(3);
    let history = net.cores[0].history().clone();
    (1..=40).for_each(|port| net.submit_change(0, &join_at(&history, port)));
    net.run(1_000);
    assert_eq!((net.epoch(0), net.cores[0].view().waiting_entries), (0, 16));
    net.submit_change(0, &signed(&history, replace(&history, 3, 6), 3));
    assert!(net.run_until(ABSENCE + 2_000, |net| net.epoch(1) == 1) < ABSENCE + 2_000);
    net.run(2_000);
    assert_eq!(net.cores[0].view().waiting_entries, 0, "the others are void");
}

/// The first request names an address at which nobody answers. It can't be withdrawn, so the next one has to
/// replace it.
#[test]
fn a_node_that_joins_may_correct_its_address() {
    let mut net = Net::new(4);
    net.kill(3);
    let history = net.cores[0].history().clone();
    (1..=3).for_each(|port| net.submit_change(1, &join_at(&history, port)));
    net.run(1_000);
    let called = |net: &Net| {
        let learners = net.cores[..3].iter().map(|core| core.learner().map(|learner| learner.node.peer));
        let learners: Vec<_> = learners.collect();
        learners.iter().all(|learner| *learner == learners[0]).then(|| learners[0].clone()).flatten()
    };
    for port in 1..=3 {
        let address = PeerAddress::new(format!("127.0.0.1:{port}")).unwrap();
        let waited = net.run_until(120_000, |net| called(net).as_ref() == Some(&address));
        assert!(waited < 120_000, "all call {address} at the same time");
    }
    // Once the node answers, the members keep its address, which becomes the one in the history.
    let address = called(&net);
    net.add();
    (0..3).for_each(|member| net.link(member));
    assert!(net.run_until(10_000, |net| net.epoch(4) == 1) < 10_000);
    assert_eq!(net.cores[0].history().seat(id(4)).unwrap().peer, address);
}

#[test]
fn a_dead_member_is_replaced_in_one_step() {
    for members in [4, 7] {
        let mut net = Net::new(members);
        let new = usize::from(members);
        assert_orders(&mut net, 0, 0);
        // Stop as many members as may fail.
        let dead = if members == 4 { vec![3] } else { vec![5, 6] };
        for member in &dead {
            net.kill(*member);
        }
        let history = net.cores[0].history().clone();
        let leaves = u16::try_from(dead[0]).unwrap();
        let change = signed(&history, replace(&history, leaves, members + 1), new - dead.len());
        net.submit_change(0, &change);
        assert!(net.run_until(ABSENCE + 1_000, |net| net.epoch(0) == 1) < ABSENCE + 1_000);
        // The new node is not running yet, and is not needed.
        assert_orders(&mut net, 1, 1);
        net.add();
        (0..new - dead.len()).for_each(|member| net.link(member));
        assert!(net.run_until(10_000, |net| net.size(new) == net.size(0)) < 10_000);
        assert_eq!(net.cores[new].membership(), MembershipState::Member);
        // Now another member may fail.
        net.run(1_000);
        net.kill(1);
        net.run(5_000);
        assert_orders(&mut net, 2, 2);
    }
}

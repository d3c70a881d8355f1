//! Floods and honest overloads cost at most a view a term, and don't spread to other members' clients.

use std::ops::Range;

use jurat_codec::EntryBytes;
use jurat_member::{CheckedEntry, Event, Frame, Limits};
use jurat_pbft::{Message, ReplicaId, View};

use crate::hostile::{
    net::{Net, attestation, check, commitment},
    ordering::small_limits,
    support,
};

/// Creates a council that orders about 106 entries a second.
pub(crate) fn slow_net(played: u16) -> Net {
    let mut limits = small_limits();
    limits.consensus.max_batch_requests = 8;
    Net::with_limits(played, 50, limits)
}

pub(crate) fn entries(numbers: Range<u64>) -> Vec<CheckedEntry> {
    numbers.map(commitment).collect()
}

/// The played member complains about the primary.
pub(crate) fn complain(net: &mut Net) {
    let honest: Vec<_> = net.cores.keys().copied().collect();
    let council = net.cores[&honest[0]].replica().council().clone();
    let view = View(net.view());
    net.say(&honest, &Frame::Consensus(Message::Complaint(council.epoch(), view)));
}

/// Clients of one member, who note how long their accepted entries wait.
#[derive(Default)]
pub(crate) struct Clients {
    submitted: u64,
    waiting: Vec<(u64, CheckedEntry)>,
    pub(crate) longest_wait: u64,
}

impl Clients {
    /// Submits some entries, and lets 100 ms pass.
    pub(crate) fn beat(&mut self, net: &mut Net, member: u16, count: u64) {
        for entry in entries(1_000_000 + self.submitted..1_000_000 + self.submitted + count) {
            if net.submit(member, &entry) {
                self.waiting.push((net.now, entry));
            }
        }
        self.submitted += count;
        net.run(100);
        self.longest_wait =
            self.longest_wait.max(self.waiting.first().map_or(0, |(since, _)| net.now - since));
        self.waiting.retain(|(_, entry)| !net.is_logged(entry));
    }
}

/// Member 3 is down, and is passed over when its turn comes.
#[test]
fn a_backlog_rotates_the_primary_once_a_term_and_doubles_no_timeout() {
    let mut net = slow_net(3);
    (0..3).for_each(|member| net.step(member, Event::Down(ReplicaId(3))));
    net.step(2, Event::Submitted(entries(0..1_500)));
    for view in [1, 2, 4] {
        net.run(4_300);
        assert_eq!((net.view(), net.cores[&1].replica().term_length()), (view, 4_000));
    }
    net.run(4_000);
    assert_eq!((net.view(), net.cores[&0].view().head.0.value()), (4, 1_500));
}

#[test]
fn a_member_accepts_one_window_of_its_clients_entries_at_a_time() {
    let mut net = Net::new(3, 50);
    let accepted = (0..20).take_while(|number| net.submit(1, &attestation(*number, 60_000))).count();
    assert_eq!(accepted, 9);
    net.run(100);
    assert!(!net.submit(1, &commitment(0)) && net.submit(2, &commitment(0)));
    net.run(300);
    assert!(net.submit(1, &commitment(1)));
}

/// The flooder leaves out the primary, or sends it the entries in the opposite order, or in the same.
#[test]
fn a_flood_costs_a_view_a_term_and_hardly_delays_the_clients_of_flooded_members() {
    for (flooded, reversed) in [(&[2][..], &[][..]), (&[2], &[0, 1]), (&[0, 1, 2], &[])] {
        let mut net = slow_net(3);
        let mut flood = entries(0..1_900);
        net.hand_in(flooded, &flood);
        flood.reverse();
        net.hand_in(reversed, &flood);

        let mut clients = Clients::default();
        for _ in 0..80 {
            complain(&mut net);
            clients.beat(&mut net, 2, 2);
        }
        let seen = (net.view(), clients.longest_wait);
        assert!(seen.0 <= 1 && seen.1 <= 2_500, "{flooded:?}, {reversed:?}: {seen:?}");
    }
}

/// A member's timers stand still while it copies batches that were decided without it.
#[test]
fn a_primary_that_leaves_out_each_member_in_turn_is_replaced_in_time() {
    for turn in [3, 8, 20, 100] {
        let mut net = Net::with_limits(0, 50, small_limits());
        let mut status = *net.cores[&1].replica().status_of(ReplicaId(2)).unwrap();
        status.executed.0 = 1_000_000;
        net.say(&[1, 2, 3], &Frame::Consensus(Message::Status(status)));

        let mut clients = Clients::default();
        for beat in 0..60 {
            clients.beat(&mut net, 1, 1);
            let told = [[2, 3], [1, 3], [1, 2]][beat as usize / turn % 3];
            let batch = net.propose(&told, beat + 1, &[commitment(beat)]);
            net.commit(&told, beat + 1, &batch);
        }
        let seen = (net.view(), clients.longest_wait);
        assert!(seen.0 == 1 && seen.1 <= 5_000, "turns of {turn}: {seen:?}");
    }
}

/// These links need twice the timeout, like links of 550 ms with the default one.
#[test]
fn a_slow_network_tries_the_short_timeout_ever_more_rarely() {
    let mut limits = Limits::default();
    limits.consensus.view_change_timeout = 100;
    let mut net = Net::with_limits(4, 55, limits);
    for number in 0..100 {
        // The primary's own entries would save a message.
        net.submit((net.view() as u16 + 1) % 4, &commitment(number));
        net.run(600);
    }
    assert_eq!(net.cores[&0].view().head.0.value(), 100);
    assert!((2..=4).contains(&net.view()), "{}", net.describe());
}

#[test]
fn a_member_tells_which_entries_of_its_clients_it_has_dropped() {
    let mut net = Net::new(3, 1);
    let history = net.cores[&1].history().clone();
    let change = |signers| support::signed(&history, support::join(&history, 5), signers).to_entry().unwrap();
    let unsigned = support::leave(&history, 0).to_entry().unwrap();
    let changes = [change(3), change(4), unsigned].map(|entry| EntryBytes(entry.encode().into()));
    let submitted = [entries(0..2_001), check(changes.into())].concat();
    net.step(1, Event::Submitted(submitted.clone()));

    let dropped: Vec<_> =
        (0..submitted.len()).filter(|at| !net.cores[&1].keeps(submitted[*at].bytes())).collect();
    assert_eq!(dropped, [2_000, 2_003]);
    net.run(100);
    assert!(net.is_logged(&submitted[0]) && net.cores[&1].keeps(submitted[0].bytes()));
}

/// The lane moves all the time, but at a tenth of the rate of its clients.
#[test]
fn a_primary_that_throttles_one_member_is_replaced() {
    let (mut net, mut clients) = (Net::new(0, 50), Clients::default());
    for beat in 0..55 {
        clients.beat(&mut net, 2, 10);
        net.propose(&[1, 2, 3], beat + 1, &[commitment(1_000_000 + beat)]);
    }
    assert!(net.view() == 1 && clients.longest_wait <= 5_000, "{} ms", clients.longest_wait);
}

//! Floods and honest overloads cost few views, and don't spread to other members' clients.

use std::ops::Range;

use jurat_member::{
    CheckedEntry, EntryBytes, Event, Frame, Limits, ProtocolVersion,
    internal::{Extension as _, LateLane},
};
use jurat_pbft::{Message, ReplicaId, View};

use crate::hostile::{
    net::{Net, check, commitment},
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

/// The played member complains about the primary, and appeals for every lane.
pub(crate) fn complain(net: &mut Net) {
    let honest: Vec<_> = net.cores.keys().copied().collect();
    let council = net.cores[&honest[0]].replica().council().clone();
    let view = View(net.view());
    net.say(&honest, &Frame::Consensus(Message::Complaint(council.epoch(), view)));
    for lane in council.members() {
        net.say(&honest, &Frame::Bulletins(LateLane(council.epoch(), view, lane).wrap()));
    }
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

#[test]
fn repeated_bursts_cost_one_view_at_most_and_none_if_they_keep_up_with_forwarding() {
    for (members, most) in [(&[1, 2][..], 1), (&[2], 0)] {
        let mut net = slow_net(3);
        for end in [500, 1_000] {
            let burst = entries(end - 500..end);
            assert!(
                burst.iter().zip(members.iter().cycle()).all(|(entry, member)| net.submit(*member, entry))
            );
            net.run(6_500);
            assert!(net.cores[&0].view().head.0.value() == end && net.view() <= most, "{}", net.describe());
        }
    }
}

#[test]
fn a_lasting_overload_costs_one_view_and_is_turned_away() {
    let mut net = slow_net(3);
    let mut clients = Clients::default();
    for beat in 0..250 {
        if beat == 150 {
            clients.longest_wait = 0;
        }
        for (entry, member) in entries(12 * beat..12 * beat + 12).iter().zip([0, 1].into_iter().cycle()) {
            net.submit(member, entry);
        }
        clients.beat(&mut net, 2, 6);
    }
    assert_eq!(net.view(), 1);
    assert!(clients.longest_wait < 5_000, "{} ms", clients.longest_wait);
}

#[test]
fn an_overloaded_lane_accepts_little_more_than_is_timed() {
    let mut net = slow_net(3);
    let mut clients = Clients::default();
    for beat in 0..200 {
        if beat == 160 {
            clients.longest_wait = 0;
        }
        complain(&mut net);
        clients.beat(&mut net, 2, 18);
    }
    let seen = (net.view(), clients.longest_wait);
    assert!(seen.0 == 1 && seen.1 < 2_000, "{seen:?}");
}

/// The flooder leaves out the primary, or sends it the entries in the opposite order, or in the same.
#[test]
fn a_flood_costs_two_views_at_most_and_does_not_delay_the_clients_of_flooded_members() {
    for (flooded, reversed) in [(&[2][..], &[][..]), (&[2], &[0, 1]), (&[0, 1, 2], &[])] {
        let mut net = slow_net(3);
        let mut flood = entries(0..1_900);
        net.hand_in(flooded, &flood);
        flood.reverse();
        net.hand_in(reversed, &flood);

        let mut clients = Clients::default();
        for _ in 0..140 {
            complain(&mut net);
            clients.beat(&mut net, 2, 2);
        }
        let seen = (net.view(), clients.longest_wait);
        assert!(seen.0 <= 2 && seen.1 <= 1_200, "{flooded:?}, {reversed:?}: {seen:?}");
    }
}

/// Member 1 takes over from an honest primary that was late, and serves `served` entries every 100 ms, except for
/// the `held` oldest.
fn charges_after_an_heir_that_serves(served: usize, held: usize) -> usize {
    let mut net = slow_net(1);
    let burst = entries(0..1_000);
    assert!(burst.iter().all(|entry| net.submit(2, entry)));
    complain(&mut net);
    while net.view() == 0 {
        net.run(10);
        assert!(net.now < 10_000);
    }
    net.run(200);
    let first = net.begin_view();
    net.run(150);

    let waiting: Vec<_> = burst.into_iter().filter(|entry| !net.is_logged(entry)).collect();
    for (sequence, batch) in
        (first..).zip(waiting[held..].chunks(served)).take(if held > 0 { 30 } else { 80 })
    {
        net.propose(&[0, 2, 3], sequence, batch);
        net.run(100);
    }
    net.charged_views()
}

#[test]
fn an_overload_is_no_excuse_for_less_than_half_the_pace() {
    assert_eq!([8, 3].map(|served| charges_after_an_heir_that_serves(served, 0)), [1, 2]);
}

#[test]
fn an_overload_is_no_excuse_for_holding_back_one_entry() {
    assert_eq!(charges_after_an_heir_that_serves(8, 1), 2);
}

/// The primary orders a burst of member 1 at full speed, while an entry of member 2 waits behind it.
fn view_under_a_primary_without_lanes(old: &[u16]) -> u64 {
    let mut net = slow_net(0);
    for (member, old) in (1..4).flat_map(|member| old.iter().map(move |old| (member, *old))) {
        net.step(member, Event::Speaks(ReplicaId(old), ProtocolVersion::OLDEST));
    }
    let burst = entries(0..400);
    assert!(burst[..399].iter().all(|entry| net.submit(1, entry)) && net.submit(2, &burst[399]));
    for (sequence, batch) in (1..).zip(burst.chunks(8)) {
        net.propose(&[1, 2, 3], sequence, batch);
        net.run(100);
    }
    net.view()
}

#[test]
fn an_older_primary_is_excused_unless_it_may_be_pretending() {
    assert_eq!([&[0, 3][..], &[0]].map(view_under_a_primary_without_lanes), [0, 1]);
}

/// The primary serves 60 entries a second, the clients submit 100, and eight batches in flight allow 213.
#[test]
fn a_primary_that_uses_few_of_its_batches_in_flight_is_replaced() {
    let mut limits = small_limits();
    limits.consensus.max_batch_requests = 4;
    limits.consensus.max_in_flight = 8;
    let mut net = Net::with_limits(0, 50, limits);
    let mut waiting = Vec::new();
    for (beat, new) in entries(0..1_800).chunks(10).enumerate() {
        waiting.extend(new.iter().filter(|entry| net.submit(2, entry)).cloned());
        for batch in [2 * beat, 2 * beat + 1] {
            let served: Vec<_> = waiting.drain(..waiting.len().min(3)).collect();
            net.propose(&[1, 2, 3], batch as u64 + 1, &served);
            net.run(50);
        }
    }
    assert_eq!(net.view(), 1);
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
            clients.beat(&mut net, 1, 10);
            let told = [[2, 3], [1, 3], [1, 2]][beat as usize / turn % 3];
            let batch = net.propose(&told, beat + 1, &[commitment(1_000_000 + beat)]);
            net.commit(&told, beat + 1, &batch);
        }
        let seen = (net.view(), clients.longest_wait);
        // Member 1 yields its turn if it has appealed.
        assert!((1..=2).contains(&seen.0) && seen.1 <= 5_000, "turns of {turn}: {seen:?}");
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

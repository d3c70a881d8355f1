//! The calls for a new view name only the batches in flight.

use jurat_member::{Core, Keys, Limits, Record, Start, State};
use jurat_pbft::{BatchTime, Now, Record as Promise, Sequence};

use crate::hostile::{
    net::{Net, START, commitment},
    support,
};

const BATCHES: u64 = 20;

/// Returns a council of honest members that has ordered some batches, and no checkpoint.
fn council() -> Net {
    let mut net = Net::new(99, 50);
    for number in 0..BATCHES {
        net.submit(1, &commitment(number));
        net.run(300);
    }
    assert!(!net.journal.iter().any(|record| matches!(record, Record::Consensus(Promise::Checkpoint(..)))));
    net
}

fn assert_short_view_change(mut net: Net) {
    net.stop(0);
    net.submit(2, &commitment(BATCHES));
    net.run(2_000);
    assert!(net.is_logged(&commitment(BATCHES)) && net.halted.is_empty(), "{}", net.describe());

    let new_view = net.journal.iter().find_map(|record| match record {
        Record::Consensus(Promise::NewView(new_view)) => Some(&new_view.statement),
        _ => None,
    });
    for call in &new_view.unwrap().view_changes {
        assert_eq!(call.statement.stable.as_ref().unwrap().sequence(), Sequence(BATCHES));
        assert_eq!(call.statement.prepared, []);
    }
}

#[test]
fn a_dead_primary_is_replaced_without_the_certificates_of_executed_batches() {
    assert_short_view_change(council());
}

#[test]
fn members_that_have_executed_nothing_since_their_start_certify_their_stored_state() {
    let mut net = council();
    for id in 1..4 {
        let old = net.stop(id);
        let stored = old.state(None);
        let state = State::decode(&stored.state, stored.snapshot.as_deref()).unwrap();
        let keys = Keys { seed: support::seed(id as u8 + 1) };
        let now = Now { elapsed: net.now, wall: BatchTime(START + net.now) };
        let (genesis, ledger, journal) = (old.genesis().clone(), old.ledger().clone(), old.live_records());
        let new = Core::recover(
            genesis,
            Limits::default(),
            &keys,
            ledger,
            Some(state),
            journal,
            Start::without_roll_call(now),
        );
        net.resume(id, new.unwrap());
        net.run(300);
    }
    assert_short_view_change(net);
}

//! A journal that a program with more room for unstored entries has written.

use jurat_member::{Core, Keys, Ledger as _, Limits, Record, Start};
use jurat_pbft::Now;

use crate::hostile::{
    ledger::MemoryLedger,
    net::{Net, attestation},
    support,
};

fn recover(journal: Vec<Record>, room: usize) -> Core<MemoryLedger> {
    let keys = Keys { seed: support::seed(2) };
    let mut ledger = MemoryLedger::new();
    ledger.room = room;
    Core::recover(
        support::genesis(4),
        Limits::default(),
        &keys,
        ledger,
        None,
        journal,
        Start::without_roll_call(Now::default()),
    )
    .unwrap()
}

#[test]
fn a_rotation_after_a_start_with_little_room_keeps_every_decision() {
    let mut net = Net::new(3, 1);
    for number in 0..6 {
        assert!(net.submit(1, &attestation(number, 0)));
        net.run(200);
    }
    let head = net.cores[&1].ledger().head();
    assert_eq!(head.0.value(), 6);

    let rotated = recover(net.journal, 2).live_records();
    assert_eq!(recover(rotated, usize::MAX).ledger().head(), head);
}

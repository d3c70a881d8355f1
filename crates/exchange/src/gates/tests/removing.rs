//! Removals that lose against other changes.

use super::*;
use crate::gates::removing::MAX_PROPOSALS;

#[test]
fn a_removal_that_loses_is_proposed_again_also_after_a_restart() {
    let mut council = Council::new(4);
    let id = council.gate_of(&[0, 1, 2]);
    // The member that is to be removed comes first in the log.
    council.rotate(0, &id).unwrap();
    let removal = council.remove(2, &id, &[0]).unwrap();
    council.wake(2);
    council.restart(2);
    council.step();
    assert_eq!(council.open(2, &id).unwrap(), (2, sorted(&[0, 1, 2])));
    assert_eq!(council.nodes[2].gates.outcome(&id, &removal), Ok(Outcome::Waits));
    council.restart(2);
    council.run();
    assert_eq!(council.nodes[2].gates.outcome(&id, &removal), Ok(Outcome::Counts));
    council.post(1, &id, "secret").unwrap();
    council.run();
    assert_eq!(council.open(1, &id).unwrap(), (3, sorted(&[1, 2])));
    assert_eq!((council.posts(0, &id).len(), council.posts(2, &id).len()), (0, 1));
    assert!(!council.nodes[2].gates.is_waiting());
}

#[test]
fn a_removal_leaves_out_members_that_another_change_has_removed() {
    for (others, epoch) in [(&[3][..], 3), (&[2, 3], 2)] {
        let mut council = Council::new(4);
        let id = council.gate_of(&[0, 1, 2, 3]);
        council.remove(0, &id, others).unwrap();
        let removal = council.remove(1, &id, &[2, 3]).unwrap();
        council.run();
        assert_eq!(council.nodes[1].gates.outcome(&id, &removal), Ok(Outcome::Counts));
        assert_eq!(council.open(0, &id).unwrap(), (epoch, sorted(&[0, 1])));
        council.invite(0, &id, &[3]).unwrap();
        council.run();
        assert_eq!(council.open(1, &id).unwrap().1, sorted(&[0, 1, 3]));
    }
}

#[test]
fn a_removal_is_lost_if_its_author_is_removed_first() {
    let mut council = Council::new(4);
    let id = council.gate_of(&[0, 1, 2]);
    council.remove(0, &id, &[1]).unwrap();
    let removal = council.remove(1, &id, &[0]).unwrap();
    council.run();
    assert_eq!(council.nodes[1].gates.outcome(&id, &removal), Ok(Outcome::Lost));
    assert_eq!(council.open(2, &id).unwrap().1, sorted(&[0, 2]));
}

#[test]
fn a_removal_that_always_loses_ends_and_is_counted() {
    let mut council = Council::new(4);
    let id = council.gate_of(&[0, 1]);
    let removal = council.remove(1, &id, &[0]).unwrap();
    for _ in 0..MAX_PROPOSALS {
        assert_eq!(council.nodes[1].gates.outcome(&id, &removal), Ok(Outcome::Waits));
        assert_eq!(council.rotate(1, &id), Err(NotDone::Gate(GateError::Pending)));
        // The entries of node 1 don't reach the log.
        council.nodes[1].is_up = false;
        council.rotate(0, &id).unwrap();
        council.run();
        let items: Vec<_> = council.nodes[0].gates.items().collect();
        for item in items {
            let item = council.nodes[0].gates.item(&item).unwrap();
            let _ = council.nodes[1].gates.arrive(&item, &public(0), council.now);
        }
        council.wake(1);
    }
    assert_eq!(council.nodes[1].gates.outcome(&id, &removal), Ok(Outcome::Lost));
    assert_eq!(council.nodes[1].gates.counts().refused["removal_lost"], 1);
}

//! Removals that lose against other changes.

use super::*;
use crate::gates::removing::{MAX_PAUSE, QUICK_REPEATS};

impl Council {
    /// Gives one node all items of another.
    fn pass_items(&mut self, from: usize, to: usize) {
        for item in self.nodes[from].gates.items().collect::<Vec<_>>() {
            let item = self.nodes[from].gates.item(&item).unwrap();
            let _ = self.nodes[to].gates.arrive(&item, &public(from), self.now);
        }
    }
}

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
    assert_eq!(council.post(2, &id, "too early"), Err(NotDone::RemovalWaits));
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
    for others in [&[3][..], &[2, 3]] {
        let mut council = Council::new(4);
        let id = council.gate_of(&[0, 1, 2, 3]);
        council.remove(0, &id, others).unwrap();
        let removal = council.remove(1, &id, &[2, 3]).unwrap();
        council.run();
        assert_eq!(council.nodes[1].gates.outcome(&id, &removal), Ok(Outcome::Counts));
        assert_eq!(council.open(0, &id).unwrap(), (3, sorted(&[0, 1])));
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
fn a_node_that_is_behind_removes_a_member_that_was_removed_and_invited_again() {
    let mut council = Council::new(4);
    let id = council.gate_of(&[0, 1, 2]);
    council.nodes[0].is_up = false;
    council.remove(1, &id, &[2]).unwrap();
    council.run();
    council.invite(1, &id, &[2]).unwrap();
    council.run();
    let removal = council.remove(0, &id, &[2]).unwrap();
    council.nodes[0].is_up = true;
    council.run();
    assert_eq!(council.nodes[0].gates.outcome(&id, &removal), Ok(Outcome::Counts));
    assert_eq!(council.open(1, &id).unwrap().1, sorted(&[0, 1]));
}

#[test]
fn a_removal_that_keeps_losing_is_repeated_ever_more_slowly_and_wins_in_the_end() {
    const ROUNDS: u64 = 40;
    let mut council = Council::new(4);
    let id = council.gate_of(&[0, 1]);
    let removal = council.remove(1, &id, &[0]).unwrap();
    council.nodes[1].is_up = false;
    for _ in 0..ROUNDS {
        council.rotate(0, &id).unwrap();
        council.step();
        council.step();
        // The entries of node 1 don't reach the log.
        council.pass_items(0, 1);
        council.wake(1);
        assert_eq!(council.nodes[1].gates.outcome(&id, &removal), Ok(Outcome::Waits));
        assert_eq!(council.rotate(1, &id), Err(NotDone::Gate(GateError::Pending)));
    }
    // In 80 seconds, there is time for the pauses of 1 to 32 seconds.
    assert_eq!(council.nodes[1].gates.counts().removals_repeated, u64::from(QUICK_REPEATS) + 6);
    council.nodes[1].is_up = true;
    council.now.0 += MAX_PAUSE;
    council.run();
    assert_eq!(council.nodes[1].gates.outcome(&id, &removal), Ok(Outcome::Counts));
    assert_eq!(council.open(1, &id).unwrap().1, sorted(&[1]));
}

#[test]
fn a_removal_outlasts_a_time_in_which_the_node_may_not_propose() {
    let mut council = Council::new(4);
    let id = council.gate_of(&[0, 1]);
    council.rotate(0, &id).unwrap();
    let removal = council.remove(1, &id, &[0]).unwrap();
    let others = [0, 2, 3].map(public);
    council.nodes[1].gates.set_members(false, others.iter());
    council.run();
    assert_eq!(council.nodes[1].gates.outcome(&id, &removal), Ok(Outcome::Waits));
    council.nodes[1].gates.set_members(true, others.iter());
    council.run();
    assert_eq!(council.open(1, &id).unwrap().1, sorted(&[1]));
}

#[test]
fn a_commit_that_waited_for_longer_than_items_are_kept_still_reaches_the_members() {
    let mut council = Council::new(4);
    let id = council.gate_of(&[0, 1, 2]);
    council.remove(0, &id, &[2]).unwrap();
    council.now.0 += ITEM_LIFE + 1;
    council.run();
    assert_eq!(council.open(1, &id).unwrap().1, sorted(&[0, 1]));
}

#[test]
fn a_node_does_not_post_while_it_lacks_an_ordered_commit() {
    let mut council = Council::new(4);
    let id = council.gate_of(&[0, 1, 2]);
    let catch_up = |council: &mut Council| {
        council.nodes[1].gates.catch_up(&id, council.log.len() as u64, reader(&council.log), council.now)
    };
    council.nodes[1].is_up = false;
    council.rotate(0, &id).unwrap();
    council.run();
    council.log.extend([None; 5]);
    council.remove(0, &id, &[2]).unwrap();
    council.run();
    assert_eq!(catch_up(&mut council), Err(NotDone::Behind));
    assert_eq!(council.post(1, &id, "too early"), Err(NotDone::Behind));
    // Both commits have arrived, but their gate has not received them yet.
    council.pass_items(0, 1);
    catch_up(&mut council).unwrap();
    council.post(1, &id, "secret").unwrap();
    assert_eq!(council.open(1, &id).unwrap().1, sorted(&[0, 1]));
}

#[test]
fn the_numbers_of_notes_go_on_in_a_gate_that_was_forgotten_and_joined_again() {
    let mut council = Council::new(4);
    let id = council.gate_of(&[0, 1]);
    council.post(0, &id, "old").unwrap();
    council.run();
    let (last, _) = council.nodes[1].gates.read(&id, 0, usize::MAX).unwrap().pop().unwrap();
    council.nodes[1].gates.forget(&id).unwrap();
    council.remove(0, &id, &[1]).unwrap();
    council.run();
    council.invite(0, &id, &[1]).unwrap();
    council.run();
    let new = council.nodes[1].gates.read(&id, last, usize::MAX).unwrap();
    assert!(matches!(new[..], [(_, GateNote { said: Said::Joined, .. })]), "{new:?}");
}

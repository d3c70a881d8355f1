//! Timeouts: cases in which a replica must give up on its primary, and cases in which it must not.

use jurat_pbft::{
    Config, Epoch, Executed, Input, Message, NewView, Phase, Ready, Refusal, Replica, Sequence, StateDigest,
    View, ViewChange,
};

use crate::forge::{at, batch, council, id, key, request, sign, vote};

/// A backup with links to all others. Since time 1 it has a request that its primary never proposes.
fn waiting_backup() -> Replica {
    let mut replica = Replica::new(Config::default(), council(4), key(2)).unwrap();
    for other in [0, 1, 3] {
        replica.step(at(0), Input::ConnectedWithComplaints(id(other)));
    }
    // The replica is idle when the request arrives, and its next status is far in the future.
    replica.step(at(1), Input::Tick);
    replica.step(at(1), Input::Requests(vec![(request(1), 1)]));
    let _ = replica.take_ready();
    replica
}

/// Steps the replica at its deadlines until it complains, and lets f others agree. Returns the time of its call for a view.
fn gives_up(replica: &mut Replica) -> u64 {
    let (now, ready) = complains_with_others(replica);
    assert!(ready.sealed.iter().any(|sent| matches!(sent.message, Message::ViewChange(_))));
    now
}

fn complains_with_others(replica: &mut Replica) -> (u64, Ready) {
    let complaint = Message::Complaint(Epoch(0), replica.view());
    loop {
        let now = replica.next_deadline();
        replica.step(at(now), Input::Tick);
        if replica.take_ready().messages.iter().any(|sent| sent.message == complaint) {
            for other in 0..replica.council().max_faulty() {
                replica.step(at(now), Input::Message(id(other), complaint.clone()));
            }
            return (now, replica.take_ready());
        }
    }
}

#[test]
fn a_request_without_progress_makes_a_replica_call_for_a_view_in_time() {
    assert_eq!(gives_up(&mut waiting_backup()), 1 + Config::default().view_change_timeout);
}

/// Makes a backup give up on its primary, then leads it through view 1, after a `pause`, to a batch that takes `took`
/// milliseconds from its proposal to its execution. Returns the time for which the backup then waits for the
/// next batch.
fn patience_after_a_batch_of(took: u64, pause: u64) -> u64 {
    let mut replica = waiting_backup();
    let begin = gives_up(&mut replica);
    let end = order_in_a_new_view(&mut replica, 1, begin, took, pause);
    gives_up(&mut replica) - end
}

/// Leads a backup through a view of member 1 with one batch. Returns the time at which its next request arrives.
fn order_in_a_new_view(replica: &mut Replica, round: u8, begin: u64, took: u64, pause: u64) -> u64 {
    let council = council(4);
    let view = 4 * u64::from(round) - 3;
    let change =
        |member| sign(&council, member, ViewChange { view: View(view), stable: None, prepared: Vec::new() });
    let new_view =
        NewView { view: View(view), view_changes: [0, 1, 3].map(change).to_vec(), pre_prepares: Vec::new() };
    let mut hear = |from, now, message| replica.step(at(now), Input::Message(id(from), message));
    hear(1, begin, Message::NewView(sign(&council, 1, new_view)));
    let begin = begin + pause;
    let batch = batch(round.into(), begin);
    // The primary's delay before the proposal does not show how fast the network is.
    let (proposed, end) = (begin + 900, begin + 900 + took);
    let proposal = sign(&council, 1, vote(Phase::PrePrepare, view, round.into(), &batch));
    hear(1, proposed, Message::PrePrepare(proposal, batch.clone()));
    for (phase, from) in [(Phase::Prepare, 0), (Phase::Prepare, 3), (Phase::Commit, 0), (Phase::Commit, 3)] {
        hear(from, end, Message::Vote(sign(&council, from, vote(phase, view, round.into(), &batch))));
    }
    let state = StateDigest(jurat_crypto::Digest::of(b"state"));
    replica.step(at(end), Input::Executed(Sequence(round.into()), state));
    assert_eq!(replica.executed(), Sequence(round.into()));
    replica.step(at(end), Input::Requests(vec![(request((round + 1).into()), 1)]));
    let _ = replica.take_ready();
    end
}

#[test]
fn a_timeout_that_was_halved_in_vain_lasts_longer() {
    let base = Config::default().view_change_timeout;
    let mut replica = waiting_backup();
    let mut called = gives_up(&mut replica);
    for (round, pause, patience) in [(1, 64, base), (2, 64, 2 * base)] {
        let end = order_in_a_new_view(&mut replica, round, called, base, pause * base);
        called = gives_up(&mut replica);
        assert_eq!(called - end, patience, "round {round}");
    }
}

#[test]
fn a_timeout_goes_back_as_far_as_the_batches_allow() {
    let base = Config::default().view_change_timeout;
    for (took, patience) in [(0, base), (base / 2, base), (base / 2 + 1, 2 * base), (base, 2 * base)] {
        assert_eq!(patience_after_a_batch_of(took, 0), patience, "after a batch that took {took} ms");
    }
}

#[test]
fn batches_that_look_slow_do_not_keep_a_timeout_doubled() {
    let base = Config::default().view_change_timeout;
    assert_eq!([60, 64].map(|pause| patience_after_a_batch_of(base, pause * base)), [2 * base, base]);
}

/// The process may have been stopped. The others may have continued, and their messages may be waiting.
#[test]
fn a_replica_does_not_blame_the_primary_for_its_own_absence() {
    for absence in [2_000, 60_000] {
        let mut replica = waiting_backup();
        replica.step(at(100), Input::Tick);
        let back = 100 + absence;
        replica.step(at(back), Input::Tick);
        assert_eq!(replica.complaints(), 0);
        let patience = gives_up(&mut replica) - back;
        assert!((500..=Config::default().view_change_timeout).contains(&patience), "{patience}");
    }
}

/// The journal contains the call and the view that the replica left, in which it no longer votes.
#[test]
fn a_replica_that_comes_back_calls_for_the_view_it_called_for() {
    let mut replica = waiting_backup();
    let (now, Ready { records, .. }) = complains_with_others(&mut replica);
    for journal in [records, replica.live_records()] {
        let executed = Executed::default();
        let mut again = Replica::recover(Config::default(), council(4), key(2), executed, journal).unwrap();
        again.step(at(now), Input::Requests(vec![(request(1), 1)]));
        assert_eq!((again.view(), again.is_changing_view()), (View(1), true));
        let batch = batch(1, now);
        let left = sign(&council(4), 0, vote(Phase::PrePrepare, 0, 1, &batch));
        again.step(at(now), Input::Message(id(0), Message::PrePrepare(left, batch)));
        assert_eq!(again.refused().get(&Refusal::StaleView), Some(&1));
        // A member that asks receives the same call again, not a new one.
        let mut status = None;
        again.step(at(now), Input::ConnectedWithComplaints(id(1)));
        for out in again.take_ready().messages {
            if let Message::Status(own) = out.message {
                status = Some(jurat_pbft::Status { view: View(0), changing: false, ..own });
            }
        }
        again.step(at(now), Input::Message(id(1), Message::Status(status.unwrap())));
        let sent = again.take_ready().sealed.into_iter().map(|out| out.message).collect::<Vec<_>>();
        let call = sign(&council(4), 2, ViewChange { view: View(1), stable: None, prepared: Vec::new() });
        assert_eq!(sent, [Message::ViewChange(call)]);
    }
}

/// Many calls by one member, each for a later view, cost little and have no effect.
#[test]
fn one_member_calls_so_often_and_no_more() {
    let mut replica = waiting_backup();
    for view in 1..=1_000 {
        let call = sign(&council(4), 3, ViewChange { view: View(view), stable: None, prepared: Vec::new() });
        replica.step(at(2), Input::Message(id(3), Message::ViewChange(call)));
    }
    assert_eq!((replica.view(), replica.is_changing_view()), (View(0), false));
    assert!(replica.refused()[&Refusal::Overflow] > 980);
    // Other members are still heard: of two callers, at least one is honest.
    let call = sign(&council(4), 0, ViewChange { view: View(1), stable: None, prepared: Vec::new() });
    replica.step(at(2), Input::Message(id(0), Message::ViewChange(call)));
    assert_eq!((replica.view(), replica.is_changing_view()), (View(1), true));
}

/// The primary is not responsible for a slow application.
#[test]
fn the_time_that_executing_takes_is_not_the_primarys() {
    let mut replica = waiting_backup();
    let patience = Config::default().view_change_timeout;
    replica.step(at(100), Input::Requests(vec![(request(2), 1)]));
    let batch = batch(1, 500);
    let proof = crate::forge::commit_proof(&council(4), &[0, 1, 3], 0, 1, &batch);
    replica.step(at(500), Input::Message(id(1), Message::Decided(batch, proof)));
    assert_eq!(replica.take_ready().decisions.len(), 1);
    replica.step(at(9_000), Input::Tick);
    let state = StateDigest(jurat_crypto::Digest::of(b"state"));
    replica.step(at(9_500), Input::Executed(Sequence(1), state));
    assert_eq!(replica.complaints(), 0);
    assert_eq!(gives_up(&mut replica), 9_500 + patience);
}

/// The time of the next view's primary starts when a quorum has called, because it can't begin the view
/// earlier.
#[test]
fn a_view_has_its_time_from_a_quorum_of_calls_on() {
    let mut replica = waiting_backup();
    let mut now = gives_up(&mut replica);
    for (caller, view) in [(0, 1), (3, 2)] {
        let call = ViewChange { view: View(1), stable: None, prepared: Vec::new() };
        let call = Message::ViewChange(sign(&council(4), caller, call));
        replica.step(at(now), Input::Message(id(caller), call));
        replica.step(at(now), Input::Message(id(1), Message::Complaint(Epoch(0), View(1))));
        let end = now + 2 * Config::default().view_change_timeout;
        while now < end {
            now = replica.next_deadline().clamp(now + 1, end);
            replica.step(at(now), Input::Tick);
        }
        assert_eq!(replica.view(), View(view), "after the call of {caller}");
    }
}

/// Three of ten members may be faulty, and lead the first three views.
#[test]
fn faulty_primaries_in_a_row_get_the_same_time_each() {
    let council = council(10);
    let mut replica = Replica::new(Config::default(), council.clone(), key(9)).unwrap();
    (0..9).for_each(|other| replica.step(at(0), Input::ConnectedWithComplaints(id(other))));
    replica.step(at(0), Input::Requests(vec![(request(1), 1)]));
    let mut now = gives_up(&mut replica);
    for (view, seconds) in (1..).zip([1, 1, 2, 2, 2, 4]) {
        for caller in 0..6 {
            let call = ViewChange { view: View(view), stable: None, prepared: Vec::new() };
            replica
                .step(at(now), Input::Message(id(caller), Message::ViewChange(sign(&council, caller, call))));
        }
        now += seconds * 1_000;
        assert_eq!(gives_up(&mut replica), now, "view {view}");
    }
}

//! Attacks by one faulty member that knows the others' timeouts and disks exactly. The test controls this
//! member: it receives everything, chooses the recipients and times of its messages, and signs only with its
//! own key.

use jurat_crypto::Signature;
use jurat_pbft::{
    Batch, BatchTime, Change, CheckpointCertificate, Config, Council, Message, Phase, PreparedCertificate,
    ReplicaId, RequestDigest, Sequence, Signed, View, ViewChange, Vote,
};

use crate::{
    cluster::{Cluster, Lie, Weather},
    forge::{EPOCH_MS, id, request, sign, vote},
};

/// A council whose member 0, the primary of view 0, is controlled by the test. Messages and disks take a
/// millisecond.
fn with_puppet(n: usize) -> Cluster {
    let weather = Weather { loss: 0.0, repeat: 0.0, latency: 1..2, sync: 1..2, skew: 0 };
    let mut cluster = Cluster::new(n, 1, weather, Config::default());
    cluster.nodes[0].lie = Some(Lie::Puppet);
    cluster.run_until(10);
    cluster
}

fn batch(requests: impl IntoIterator<Item = u64>, time: u64) -> Batch {
    Batch { time: BatchTime(EPOCH_MS + time), requests: requests.into_iter().map(request).collect() }
}

/// Member 0 proposes a batch in view 0 to some members.
fn propose(
    cluster: &mut Cluster,
    to: &[usize],
    council: &Council,
    sequence: u64,
    batch: &Batch,
) -> Signed<Vote> {
    let vote = sign(council, 0, vote(Phase::PrePrepare, 0, sequence, batch));
    cluster.say(0, to, &Message::PrePrepare(vote.clone(), batch.clone()));
    vote
}

/// Returns the signatures on a vote that member 0 has received.
fn heard(cluster: &Cluster, vote: Vote) -> Vec<(ReplicaId, Signature)> {
    let mut signatures: Vec<_> = cluster.nodes[0]
        .heard
        .iter()
        .filter_map(|message| match message {
            Message::Vote(signed) if signed.statement == vote => Some((signed.signer, signed.signature)),
            _ => None,
        })
        .collect();
    signatures.sort_unstable_by_key(|(signer, _)| *signer);
    signatures.dedup_by_key(|(signer, _)| *signer);
    signatures
}

fn certificate_of(cluster: &Cluster, proposal: &Signed<Vote>, batch: &Batch) -> PreparedCertificate {
    let Vote { view, sequence, .. } = proposal.statement;
    let prepares = heard(cluster, vote(Phase::Prepare, view.0, sequence.0, batch));
    let pre_prepare = proposal.signature;
    PreparedCertificate { view, sequence, batch: batch.digest(), pre_prepare, prepares }
}

fn execute_all(mut cluster: Cluster, requests: &[RequestDigest], within: u64) {
    let outcome = cluster.run_until_executed(requests, within);
    assert_eq!((cluster.violation, cluster.halted), (None, vec![]));
    outcome.unwrap();
}

/// Member 4 of five leaves. Member 0 completes the certificate of the last checkpoint. It shows the
/// certificate to some members in a ViewChange, together with batches prepared after it, and to the others as
/// its Checkpoint. If the ViewChange led its receivers into the next epoch, they would count it there,
/// against the decisions of that epoch.
#[test]
fn a_call_from_the_epoch_before_outvotes_nobody() {
    let (mut cluster, old) = (with_puppet(5), crate::forge::council(5));
    cluster.nodes[4].sync = Some(40);
    let leave = Change::Remove(id(4));
    let mut requests = vec![cluster.submit_change(1, 1, leave)];
    requests.extend([2, 3].map(|number| cluster.submit(1, number)));
    cluster.run_until(12);
    let (first, beyond) = (batch([1], 10), batch([2], 11));
    propose(&mut cluster, &[1, 2, 3, 4], &old, 1, &first);
    let proposal = propose(&mut cluster, &[1, 2, 3, 4], &old, 2, &beyond);
    cluster.run_until(17);
    let commit = sign(&old, 0, vote(Phase::Commit, 0, 1, &first));
    cluster.say(0, &[1, 2, 3, 4], &Message::Vote(commit));
    cluster.run_until(22);

    let ending = cluster.nodes[0].heard.iter().filter_map(|message| match message {
        Message::Checkpoint(checkpoint) => Some(checkpoint.clone()),
        _ => None,
    });
    let mut ending: Vec<_> = ending.collect();
    assert_eq!(ending.len(), 3, "member 4's disk is slow");
    ending.sort_unstable_by_key(|checkpoint| checkpoint.signer);
    let checkpoint = ending[0].statement;
    let own = sign(&old, 0, checkpoint);
    let signatures = [&own].into_iter().chain(&ending).map(|of| (of.signer, of.signature)).collect();
    let stable = Some(CheckpointCertificate { checkpoint, signatures });
    let prepared = vec![certificate_of(&cluster, &proposal, &beyond)];
    assert_eq!(prepared[0].verify(&old), Ok(()));
    let call = sign(&old, 0, ViewChange { view: View(1), stable, prepared });
    cluster.say(0, &[1, 2], &Message::ViewChange(call));
    cluster.say(0, &[3], &Message::Checkpoint(own));
    cluster.run_until(24);

    // In the new epoch, member 0 is the primary again. Only member 3 learns the decision, a moment before the
    // others' timeouts end.
    let new = old.successor(&leave, Sequence(1)).unwrap();
    let other = batch([3], 23);
    propose(&mut cluster, &[2, 3], &new, 2, &other);
    cluster.run_until(1_020);
    cluster.say(0, &[3], &Message::Vote(sign(&new, 0, vote(Phase::Commit, 0, 2, &other))));
    // Member 0 supports the next view.
    for _ in 0..100 {
        cluster.run_until(cluster.now + 1);
        cluster.say(0, &[1, 2], &Message::Batch(Sequence(2), beyond.clone()));
        for phase in [Phase::Prepare, Phase::Commit] {
            cluster.say(0, &[1, 2], &Message::Vote(sign(&new, 0, vote(phase, 1, 2, &beyond))));
        }
    }
    execute_all(cluster, &requests, 10_000);
}

/// Member 0 shows a batch to two members a moment before their timeouts end, so that only member 0 learns
/// that both prepared it. They forget the batch. Member 0 presents its certificate in every call for a view.
#[test]
fn a_certificate_for_a_batch_that_nobody_else_has_holds_up_nobody() {
    let (mut cluster, council) = (with_puppet(4), crate::forge::council(4));
    cluster.nodes[2].sync = Some(3);
    let wanted = cluster.submit(1, 1);
    let hidden = batch([1], 1_000);
    cluster.run_until(1_008);
    let proposal = propose(&mut cluster, &[1, 3], &council, 1, &hidden);
    cluster.run_until(1_011);
    let certificate = certificate_of(&cluster, &proposal, &hidden);
    assert_eq!(certificate.verify(&council), Ok(()));
    let mut called = 0;
    while cluster.now < 20_000 {
        let views = cluster.nodes[0].heard.iter().filter_map(|message| match message {
            Message::NewView(new_view) => Some(new_view.statement.view.0 + 1),
            Message::ViewChange(call) => Some(call.statement.view.0),
            _ => None,
        });
        for view in called + 1..=views.max().unwrap_or(0).max(1) {
            let call = ViewChange { view: View(view), stable: None, prepared: vec![certificate.clone()] };
            cluster.say(0, &[1, 2, 3], &Message::ViewChange(sign(&council, 0, call)));
            called = view;
        }
        cluster.run_until(cluster.now + 50);
    }
    let done = |i: &usize| cluster.nodes[*i].app.done.contains(&wanted);
    assert!([1, 2, 3].iter().all(done), "nothing is executed in {} ms", cluster.now);
}

/// Member 0 makes member 1 decide with a vote that is not yet on its disk, and asks for the decision. Member
/// 1 then loses power. With the proof, member 0 could convince one member while the others decide
/// differently.
#[test]
fn nobody_is_shown_a_vote_that_may_be_forgotten() {
    let (mut cluster, council) = (with_puppet(4), crate::forge::council(4));
    let wanted = cluster.submit(1, 1);
    cluster.run_until(12);
    let proposed = batch([1], 12);
    propose(&mut cluster, &[1, 2], &council, 1, &proposed);
    // The disk has stored the Prepare, but is slow to store the Commit.
    cluster.run_until(14);
    cluster.nodes[1].sync = Some(100);
    cluster.say(0, &[1], &Message::Vote(sign(&council, 0, vote(Phase::Commit, 0, 1, &proposed))));
    cluster.run_until(18);
    assert!(cluster.nodes[1].app.done.contains(&wanted));
    cluster.say(0, &[1], &Message::FetchDecided(Sequence(1), Sequence(1)));
    cluster.run_until(20);
    cluster.kill(1);
    cluster.nodes[1].sync = None;
    cluster.cut(1, 2);
    cluster.cut(2, 3);
    cluster.start(1);
    let is_proof = |message: &&Message| matches!(message, Message::Decided(..));
    if let Some(proof) = cluster.nodes[0].heard.iter().find(is_proof).cloned() {
        cluster.say(0, &[2], &proof);
    }
    // Member 0 supports the next view, in which members 1 and 3 know nothing of the batch.
    let call = ViewChange { view: View(1), stable: None, prepared: Vec::new() };
    cluster.say(0, &[1, 3], &Message::ViewChange(sign(&council, 0, call)));
    let mut helped = 0;
    while cluster.now < 3_000 && cluster.violation.is_none() {
        cluster.run_until(cluster.now + 1);
        let proposals = cluster.nodes[0].heard.iter().filter_map(|message| match message {
            Message::PrePrepare(_, batch) => Some(batch.clone()),
            _ => None,
        });
        let proposals: Vec<Batch> = proposals.collect();
        for batch in &proposals[helped..] {
            for phase in [Phase::Prepare, Phase::Commit] {
                cluster.say(0, &[1, 3], &Message::Vote(sign(&council, 0, vote(phase, 1, 1, batch))));
            }
        }
        helped = proposals.len();
    }
    assert!(helped > 0, "a view began without member 2");
    cluster.heal();
    execute_all(cluster, &[wanted], 5_000);
}

/// Returns the time for which a primary stays in place if it proposes a batch of `next` every 0.9 s while
/// other requests wait.
fn reign(waiting: u64, next: impl Fn(u64) -> u64) -> u64 {
    let (mut cluster, council) = (with_puppet(4), crate::forge::council(4));
    cluster.submit(1, 0);
    let mut requests = Vec::new();
    for sequence in 1.. {
        let proposed = batch([next(sequence)], cluster.now);
        propose(&mut cluster, &[1, 2, 3], &council, sequence, &proposed);
        cluster.run_until(cluster.now + 900);
        if sequence == 1 {
            requests.extend((1..=waiting).map(|number| cluster.submit(1, number)));
            cluster.run_until(cluster.now + 1);
        }
        let views = cluster.nodes[1..].iter().map(|node| node.replica.as_ref().unwrap().view());
        if views.min() > Some(View(0)) || cluster.now > 60_000 {
            break;
        }
    }
    let reign = cluster.now;
    execute_all(cluster, &requests, 5_000);
    reign
}

#[test]
fn executing_a_request_again_is_no_progress() {
    assert!(reign(10, |_| 0) < 3_000);
}

#[test]
fn a_primary_that_trickles_loses_its_place() {
    // The requests arrive after 0.9 s, and their term ends in the sixth round.
    assert!(reign(3_000, |sequence| sequence - 1) < 5_500);
}

/// The primary orders all requests but one fast enough.
#[test]
fn a_primary_that_leaves_one_request_out_loses_its_place() {
    let (mut cluster, council) = (with_puppet(4), crate::forge::council(4));
    let left_out = cluster.submit(1, 0);
    for sequence in 1..20 {
        let numbers = 600 * sequence..600 * (sequence + 1);
        for number in numbers.clone() {
            cluster.submit(1, number);
        }
        cluster.run_until(cluster.now + 1);
        let proposed = batch(numbers, cluster.now);
        propose(&mut cluster, &[1, 2, 3], &council, sequence, &proposed);
        cluster.run_until(cluster.now + 800);
        if cluster.nodes[1].app.done.contains(&left_out) {
            break;
        }
    }
    assert!(cluster.now < 10_000, "{} ms", cluster.now);
    execute_all(cluster, &[left_out], 1);
}

/// The primary's last batch has the latest time that the others allow. For an honest member whose clock is
/// behind, this time and that of the following batch are too far ahead.
#[test]
fn batches_dated_as_late_as_allowed_hold_up_nobody() {
    for behind in [0, 5_000, 20_000] {
        let (mut cluster, council) = (with_puppet(4), crate::forge::council(4));
        cluster.nodes[3].skew = -behind;
        let first = cluster.submit(1, 1);
        cluster.run_until(20);
        let late = batch([1], cluster.now + 29_900);
        propose(&mut cluster, &[1, 2, 3], &council, 1, &late);
        cluster.run_until(25);
        cluster.say(0, &[1, 2, 3], &Message::Vote(sign(&council, 0, vote(Phase::Commit, 0, 1, &late))));
        cluster.run_until(1_000);
        assert!(cluster.nodes[1].app.done.contains(&first));
        let next = cluster.submit(1, 2);
        execute_all(cluster, &[next], 2_000);
    }
}

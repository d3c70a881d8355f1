//! Conditions that must be met before a replica takes its next step.

use jurat_crypto::Digest;
use jurat_pbft::{
    Batch, BatchTime, Change, Checkpoint, Config, Council, EpochLink, Executed, Halt, Input, Message,
    NewView, Now, Phase, PreparedCertificate, Ready, Recipient, Record, Refusal, Replica, Sequence, Signed,
    StateDigest, Status, View, ViewChange,
};

use crate::forge::{
    EPOCH_MS, at, batch, certificate, commit_proof, council, id, key, prepared, request, sign, vote,
};

/// A backup without any requests.
fn backup(config: Config) -> Replica {
    let mut replica = Replica::new(config, council(4), key(2)).unwrap();
    for other in [0, 1, 3] {
        replica.step(at(0), Input::ConnectedWithComplaints(id(other)));
    }
    let _ = replica.take_ready();
    replica
}

fn step(replica: &mut Replica, input: Input) -> Ready {
    replica.step(at(0), input);
    replica.take_ready()
}

fn proposal(sequence: u64, batch: &Batch) -> Input {
    let vote = sign(&council(4), 0, vote(Phase::PrePrepare, 0, sequence, batch));
    Input::Message(id(0), Message::PrePrepare(vote, batch.clone()))
}

fn held(number: u64) -> Input {
    Input::Requests(vec![(request(number), 8)])
}

fn decided(sequence: u64, batch: &Batch) -> Input {
    let proof = commit_proof(&council(4), &[0, 1, 3], 0, sequence, batch);
    Input::Message(id(1), Message::Decided(batch.clone(), proof))
}

fn prepares(ready: &Ready) -> usize {
    let is_prepare =
        |message: &Message| matches!(message, Message::Vote(vote) if vote.statement.phase == Phase::Prepare);
    ready.sealed.iter().filter(|out| is_prepare(&out.message)).count()
}

#[test]
fn a_deferred_proposal_waits_for_its_time_for_a_release_or_for_a_full_batch() {
    let config = Config { max_batch_requests: 3, ..Config::default() };
    let proposed = |primary: &mut Replica, now, input| {
        primary.step(at(now), input);
        primary.take_ready().sealed.iter().find_map(|out| match &out.message {
            Message::PrePrepare(_, batch) => Some(batch.requests.len()),
            _ => None,
        })
    };
    let deferring = |delay| {
        let mut primary = Replica::new(config, council(4), key(0)).unwrap();
        primary.defer_proposals(at(0), delay);
        assert_eq!([1, 2].map(|number| proposed(&mut primary, 0, held(number))), [None, None]);
        primary
    };
    for (delay, due) in [(40, 40), (u64::MAX, config.view_change_timeout / 8)] {
        let mut primary = deferring(delay);
        assert_eq!(primary.next_deadline(), due);
        assert_eq!([due - 1, due].map(|now| proposed(&mut primary, now, Input::Tick)), [None, Some(2)]);
    }
    assert_eq!(proposed(&mut deferring(40), 1, held(3)), Some(3));
    let mut released = deferring(40);
    released.defer_proposals(at(1), 0);
    assert_eq!(proposed(&mut released, 1, Input::Tick), Some(2));
}

/// Each member that is ahead is asked for its own range while the other requests are still open.
#[test]
fn decisions_are_asked_of_all_who_are_ahead() {
    let (home, mut replica) = (council(4), backup(Config::default()));
    let mut asked = Vec::new();
    for member in [0, 1, 3] {
        let (epoch, digest) = (home.epoch(), *home.digest());
        let [executed, stable] = [Sequence(100), Sequence(96)];
        let status = Status { epoch, view: View(0), changing: false, executed, stable, council: digest };
        for out in step(&mut replica, Input::Message(id(member), Message::Status(status))).messages {
            if let Message::FetchDecided(from, through) = out.message {
                asked.push((out.to, from.0, through.0));
            }
        }
    }
    let expected = [(0, 1, 16), (1, 17, 32), (3, 33, 48)];
    assert_eq!(asked, expected.map(|(member, from, through)| (Recipient::One(id(member)), from, through)));
}

/// A busy council's new entries arrive faster than a member that was away executes old ones.
#[test]
fn waiting_requests_do_not_slow_down_fetching() {
    let (home, mut replica) = (council(4), backup(Config::default()));
    let _ = step(&mut replica, Input::Requests(vec![(request(1000), 100 << 20)]));
    let mut asked = Vec::new();
    for member in [0, 1, 3] {
        let (epoch, digest) = (home.epoch(), *home.digest());
        let [executed, stable] = [Sequence(100), Sequence(96)];
        let status = Status { epoch, view: View(0), changing: false, executed, stable, council: digest };
        asked.extend(questions(&step(&mut replica, Input::Message(id(member), Message::Status(status)))));
    }
    let expected = [(0, 1, 16), (1, 17, 32), (3, 33, 48)];
    assert_eq!(asked, expected.map(|(member, from, through)| (Recipient::One(id(member)), from, through)));
    // Bodies of later decisions count towards the limit: only the next range may then be requested, and that is
    // under way.
    for sequence in 17..=32 {
        let batch = batch(sequence, sequence);
        let proof = commit_proof(&home, &[0, 1, 3], 0, sequence, &batch);
        let proven = replica.prove(at(0), id(1), batch, proof).unwrap();
        let bodies = vec![(request(sequence), 2 << 20)];
        assert_eq!(questions(&step(&mut replica, Input::Proven(proven, bodies))), []);
    }
}

#[test]
fn a_member_that_catches_up_does_not_blame_the_primary() {
    // The claim of a single member may be a lie to protect the primary, and so may that of a learner.
    for (ahead, is_excused) in [(&[0, 1][..], true), (&[0], false), (&[0, 4], false)] {
        let mut replica = backup(Config::default());
        let _ = step(&mut replica, held(0));
        for member in ahead {
            let _ = step(&mut replica, Input::ConnectedWithComplaints(id(*member)));
            let _ = step(&mut replica, claim(*member, 100));
        }
        let mut has_complained = false;
        // This takes longer than the oldest request may wait, and more requests overtake it than may.
        for sequence in 1..=100 {
            has_complained = replica.complaints() > 0;
            let requests: Vec<_> = (100 * sequence..).take(100).map(request).collect();
            let bodies = Input::Requests(requests.iter().map(|request| (*request, 8)).collect());
            let executed = Input::Executed(Sequence(sequence), StateDigest(Digest::of(b"state")));
            for input in [bodies, decided(sequence, &Batch { requests, ..batch(0, sequence) }), executed] {
                replica.step(at(100 * sequence), input);
            }
        }
        assert_eq!((replica.executed(), has_complained), (Sequence(100), !is_excused));
        (101..=111).for_each(|tick| replica.step(at(100 * tick), Input::Tick));
        assert!(replica.is_complaining(), "the request is still waiting after the member has caught up");
    }
}

/// Returns the requests for decisions, with their recipients.
fn questions(ready: &Ready) -> Vec<(Recipient, u64, u64)> {
    let asked = ready.messages.iter().filter_map(|out| match out.message {
        Message::FetchDecided(from, through) => Some((out.to, from.0, through.0)),
        _ => None,
    });
    asked.collect()
}

/// A silent member can delay the others for only a quarter of its time.
#[test]
fn who_holds_up_the_others_loses_its_range() {
    let (home, mut replica) = (council(4), backup(Config::default()));
    let mut asked = Vec::new();
    for member in [0, 1, 3] {
        let (epoch, digest) = (home.epoch(), *home.digest());
        let [executed, stable] = [Sequence(100), Sequence(96)];
        let status = Status { epoch, view: View(0), changing: false, executed, stable, council: digest };
        asked.extend(questions(&step(&mut replica, Input::Message(id(member), Message::Status(status)))));
    }
    let silent = Recipient::One(id(0));
    assert_eq!(asked[0], (silent, 1, 16));
    while let Some((member, from, through)) = asked.pop() {
        if member == silent {
            continue;
        }
        for sequence in from..=through {
            let batch = batch(sequence, sequence);
            let proof = commit_proof(&home, &[0, 1, 3], 0, sequence, &batch);
            let proven = replica.prove(at(0), id(1), batch, proof).unwrap();
            let bodies = vec![(request(sequence), 8)];
            asked.extend(questions(&step(&mut replica, Input::Proven(proven, bodies))));
        }
    }
    for time in [200, 249] {
        replica.step(at(time), Input::Tick);
    }
    assert_eq!(questions(&replica.take_ready()), []);
    replica.step(at(251), Input::Tick);
    let again = questions(&replica.take_ready());
    assert!(again.iter().any(|(member, from, _)| *member != silent && *from == 1), "{again:?}");
}

/// The next range is requested from a member when its last decision arrives, before its answer ends. The end of
/// that answer must not count as an empty answer to the new request.
#[test]
fn an_answer_ends_only_its_own_request() {
    let (home, mut replica) = (council(4), backup(Config::default()));
    for member in [0, 1, 3] {
        let (epoch, digest) = (home.epoch(), *home.digest());
        let [executed, stable] = [Sequence(100), Sequence(96)];
        let status = Status { epoch, view: View(0), changing: false, executed, stable, council: digest };
        let _ = step(&mut replica, Input::Message(id(member), Message::Status(status)));
    }
    let mut bring = |member: usize, from: u64| {
        let mut asked = Vec::new();
        for sequence in from..from + 16 {
            let batch = batch(sequence, sequence);
            let proof = commit_proof(&home, &[0, 1, 3], 0, sequence, &batch);
            let proven = replica.prove(at(0), id(member), batch, proof).unwrap();
            asked.extend(questions(&step(&mut replica, Input::Proven(proven, vec![(request(sequence), 8)]))));
        }
        let answered = Input::Answered(id(member), Some(Sequence(from)));
        asked.extend(questions(&step(&mut replica, answered)));
        asked
    };
    assert_eq!(bring(1, 17), [(Recipient::One(id(1)), 49, 64)]);
    assert_eq!(bring(3, 33), [(Recipient::One(id(3)), 65, 80)]);
}

/// A status in which a node claims to have executed this many sequences.
fn claim(node: usize, executed: u64) -> Input {
    let (home, executed, stable) = (council(4), Sequence(executed), Sequence(0));
    let (epoch, council) = (home.epoch(), *home.digest());
    let status = Status { epoch, view: View(0), changing: false, executed, stable, council };
    Input::Message(id(node), Message::Status(status))
}

/// Lets time pass, and returns the requests for decisions made meanwhile.
fn wait(replica: &mut Replica, from: u64, until: u64) -> Vec<(Recipient, u64, u64)> {
    for time in (from..=until).step_by(50) {
        replica.step(at(time), Input::Tick);
    }
    questions(&replica.take_ready())
}

/// Member 0 claims decisions that nobody has made, and is late with them until it has the longest time.
#[test]
fn a_member_gains_no_time_by_being_late() {
    let mut replica = backup(Config::default());
    let _ = step(&mut replica, claim(0, 100));
    assert_eq!(wait(&mut replica, 0, 16_000).len(), 4, "after 1, 3, 7 and 15 s");
    replica.step(at(16_000), claim(1, 5));
    assert!(wait(&mut replica, 16_000, 17_000).contains(&(Recipient::One(id(1)), 1, 5)));
}

#[test]
fn members_get_more_time_if_all_are_slow() {
    let mut replica = backup(Config::default());
    for member in [0, 1, 3] {
        let _ = step(&mut replica, claim(member, 16));
    }
    wait(&mut replica, 0, 32_000);
    assert_eq!(wait(&mut replica, 32_000, 64_000).len(), 2, "one request in 16 s");
}

/// Member 0 answers with a single decision, at a time of its choice.
#[test]
fn the_rest_of_a_range_is_requested_from_another_member() {
    for time in (0..1_000).step_by(100) {
        let (mut replica, batch) = (backup(Config::default()), batch(1, 0));
        for member in [0, 1, 3] {
            let _ = step(&mut replica, claim(member, 16));
        }
        assert_eq!(wait(&mut replica, 0, time), []);
        for input in [held(1), decided(1, &batch), Input::Answered(id(0), Some(Sequence(1)))] {
            replica.step(at(time), input);
        }
        let asked = questions(&replica.take_ready());
        assert!(matches!(asked[..], [(to, 2, 16)] if to != Recipient::One(id(0))), "{time} ms: {asked:?}");
    }
}

/// Learners and former members have links, but don't count among the f.
#[test]
fn decisions_are_requested_only_from_members() {
    let mut replica = backup(Config::default());
    let _ = step(&mut replica, Input::ConnectedWithComplaints(id(4)));
    assert_eq!(questions(&step(&mut replica, claim(4, 100))), []);
    assert!(replica.status_of(id(4)).is_some() && !replica.is_behind());
}

/// Otherwise a few bytes would cause the work for a full batch, as often as they fit in a frame.
#[test]
fn a_known_decision_is_proven_only_with_its_batch() {
    let (mut replica, batch) = (backup(Config::default()), batch(1, 0));
    let _ = step(&mut replica, decided(1, &batch));
    let unsigned = commit_proof(&council(4), &[], 0, 1, &batch);
    assert_eq!(replica.prove(at(0), id(0), Batch::null(), unsigned), None);
}

/// The primary proposes a request again, to one member, while that member executes it. No other member would
/// order the request, so this one would leave every view.
#[test]
fn a_request_that_arrives_again_during_its_execution_does_not_wait() {
    let mut replica = backup(Config::default());
    let _ = step(&mut replica, held(1));
    let _ = step(&mut replica, proposal(2, &batch(1, 1)));
    let ready = step(&mut replica, decided(1, &batch(1, 0)));
    assert_eq!((ready.decisions.len(), &ready.wanted[0].requests[..]), (1, &[request(1)][..]));
    for input in [held(1), held(2), Input::Executed(Sequence(1), StateDigest(Digest::of(b"state")))] {
        let _ = step(&mut replica, input);
    }
    assert_eq!([1, 2].map(|number| replica.is_waiting(&request(number))), [false, true]);
}

#[test]
fn bodies_that_one_member_keeps_back_are_taken_from_another() {
    let (home, mut replica, batch) = (council(4), backup(Config::default()), batch(1, 0));
    let proof = commit_proof(&home, &[0, 1, 3], 0, 1, &batch);
    let proven = replica.prove(at(0), id(1), batch.clone(), proof.clone()).unwrap();
    assert_eq!(step(&mut replica, Input::Proven(proven, Vec::new())).decisions, []);
    let proven = replica.prove(at(0), id(3), batch.clone(), proof.clone()).unwrap();
    let ready = step(&mut replica, Input::Proven(proven, vec![(request(1), 8)]));
    assert_eq!(ready.decisions.len(), 1);
    assert_eq!(replica.prove(at(0), id(3), batch.clone(), proof.clone()), None, "it is delivered");
    let forged = jurat_pbft::CommitProof { sequence: Sequence(2), ..proof };
    assert_eq!(replica.prove(at(0), id(3), batch, forged), None, "the signatures are for another sequence");
}

#[test]
fn a_proposal_is_accepted_when_its_bodies_are_held() {
    let mut replica = backup(Config::default());
    let ready = step(&mut replica, proposal(1, &batch(1, 0)));
    assert_eq!((prepares(&ready), ready.records.len()), (0, 0));
    assert_eq!(ready.wanted.iter().flat_map(|want| &want.requests).collect::<Vec<_>>(), [&request(1)]);
    assert_eq!(prepares(&step(&mut replica, held(1))), 1);
}

fn heard(phase: Phase, signer: usize, sequence: u64, batch: &Batch) -> Input {
    Input::Message(id(signer), Message::Vote(sign(&council(4), signer, vote(phase, 0, sequence, batch))))
}

/// Makes two other members call for a view, and returns this replica's own call.
fn called_for(replica: &mut Replica, view: u64) -> Option<Signed<ViewChange>> {
    let mut own = None;
    for member in [0, 3] {
        let call = ViewChange { view: View(view), stable: None, prepared: Vec::new() };
        let call = Message::ViewChange(sign(&council(4), member, call));
        let sealed = step(replica, Input::Message(id(member), call)).sealed;
        own = own.or_else(|| {
            sealed.into_iter().find_map(|out| match out.message {
                Message::ViewChange(call) => Some(call),
                _ => None,
            })
        });
    }
    own
}

/// Makes the first checkpoint stable, prepares the next batch and accepts another one, then recovers from the
/// journal, both complete and compacted.
#[test]
fn what_was_promised_is_known_after_a_restart_and_in_the_next_view() {
    let (home, config) = (council(4), Config { checkpoint_interval: 1, ..Config::default() });
    let state = StateDigest(Digest::of(b"own"));
    let mut replica = backup(config);
    let mut records = Vec::new();
    let mut hear = |input| records.extend(step(&mut replica, input).records);
    (1..=4).for_each(|number| hear(held(number)));
    hear(decided(1, &batch(1, 0)));
    hear(Input::Executed(Sequence(1), state));
    let stable = certificate(&home, &[0, 1, 3], Checkpoint { sequence: Sequence(1), state, next: None });
    hear(Input::Message(id(1), Message::Stable(stable.clone())));
    hear(proposal(2, &batch(2, 10)));
    hear(heard(Phase::Prepare, 1, 2, &batch(2, 10)));
    hear(heard(Phase::Prepare, 3, 2, &batch(2, 10)));
    hear(proposal(3, &batch(3, 20)));
    let executed = Executed { sequence: Sequence(1), time: batch(1, 0).time };
    let back = |journal: Vec<Record>| {
        let mut again = Replica::recover(config, home.clone(), key(2), executed, journal).unwrap();
        for other in [0, 1, 3] {
            let _ = step(&mut again, Input::ConnectedWithComplaints(id(other)));
        }
        (1..=4).for_each(|number| drop(step(&mut again, held(number))));
        again
    };
    let short = replica.live_records();
    for mut replica in [back(records), back(short), replica] {
        for sequence in [2, 3] {
            let ready = step(&mut replica, proposal(sequence, &batch(4, 30)));
            let is_known = ready.evidence.len() == 1 || replica.refused().contains_key(&Refusal::NotNeeded);
            assert_eq!((prepares(&ready), is_known), (0, true), "sequence {sequence}");
        }
        let call = called_for(&mut replica, 1).unwrap();
        assert_eq!(call.verify_contents(&home, config.window), Ok(()));
        let ViewChange { stable: named, prepared, .. } = call.statement;
        assert_eq!(named.as_ref(), Some(&stable));
        let prepared: Vec<_> = prepared.iter().map(|of| (of.sequence, of.batch)).collect();
        assert_eq!(prepared, [(Sequence(2), batch(2, 10).digest())]);
    }
}

/// A faulty member may name a batch, or requests in a batch, that nobody else has any more. An honest member
/// sends both on request.
#[test]
fn a_call_counts_once_all_that_it_names_is_here() {
    let (home, hidden) = (council(4), batch(9, 0));
    for supplied in 0..3 {
        let mut replica = backup(Config::default());
        let prepared = vec![prepared(&home, &[1, 3], 0, 1, &hidden)];
        let call = sign(&home, 1, ViewChange { view: View(2), stable: None, prepared });
        let _ = step(&mut replica, Input::Message(id(1), Message::ViewChange(call)));
        let empty = |member| {
            let call = ViewChange { view: View(2), stable: None, prepared: Vec::new() };
            Input::Message(id(member), Message::ViewChange(sign(&home, member, call)))
        };
        let ready = step(&mut replica, empty(3));
        let asked: Vec<_> = ready.messages.into_iter().map(|out| (out.to, out.message)).collect();
        let question = Message::FetchBatch(Sequence(1), hidden.digest());
        assert_eq!(asked, [(Recipient::One(id(1)), question)]);
        assert!(replica.is_changing_view(), "three call, and one names what is not here");
        let supplies = [Input::Message(id(1), Message::Batch(Sequence(1), hidden.clone())), held(9)];
        let mut ready = Ready::default();
        for supply in supplies.into_iter().take(supplied) {
            assert!(replica.is_changing_view());
            ready = step(&mut replica, supply);
        }
        if supplied < 2 {
            let wanted: Vec<_> = ready.wanted.iter().flat_map(|want| &want.requests).copied().collect();
            assert_eq!(wanted, [request(9)][..supplied]);
            assert!(replica.is_changing_view());
            ready = step(&mut replica, empty(0));
        }
        let new_view = ready.sealed.into_iter().find_map(|out| match out.message {
            Message::NewView(new_view) => Some(new_view.statement),
            _ => None,
        });
        let proposals: Vec<_> =
            new_view.unwrap().pre_prepares.iter().map(|vote| vote.statement.batch).collect();
        assert_eq!(proposals, if supplied == 2 { vec![hidden.digest()] } else { vec![] });
    }
}

/// Calls by members 0 and 3 for a view that starts from the checkpoint at sequence `stable`.
fn calls_from(stable: u64, view: u64, prepared: &[PreparedCertificate]) -> [Signed<ViewChange>; 2] {
    let home = council(4);
    let state = StateDigest(Digest::of(b"own"));
    let checkpoint = Checkpoint { sequence: Sequence(stable), state, next: None };
    let stable = Some(certificate(&home, &[0, 1, 3], checkpoint));
    let call = ViewChange { view: View(view), stable, prepared: prepared.to_vec() };
    [0, 3].map(|member| sign(&home, member, call.clone()))
}

/// Makes a replica learn and execute a sequence that the others decided. Returns all its output.
fn learn(replica: &mut Replica, sequence: u64) -> Ready {
    let _ = step(replica, held(sequence));
    let mut ready = step(replica, decided(sequence, &batch(sequence, sequence)));
    assert_eq!(ready.decisions.len(), 1);
    let executed = Input::Executed(Sequence(sequence), StateDigest(Digest::of(b"own")));
    ready.sealed.extend(step(replica, executed).sealed);
    ready
}

/// Earlier proposals would be lost, together with their requests, until the next view.
#[test]
fn a_primary_that_lags_proposes_when_it_has_caught_up() {
    let mut replica = backup(Config { checkpoint_interval: 1, ..Config::default() });
    let _ = step(&mut replica, held(9));
    let proposed = |ready: Ready| -> Vec<_> {
        let proposals = ready.sealed.into_iter().filter_map(|out| match out.message {
            Message::PrePrepare(vote, batch) => Some((vote.statement.sequence.0, batch.requests)),
            _ => None,
        });
        proposals.collect()
    };
    for call in calls_from(3, 2, &[]) {
        let ready = step(&mut replica, Input::Message(call.signer, Message::ViewChange(call)));
        assert_eq!(proposed(ready), []);
    }
    assert_eq!((replica.view(), replica.is_changing_view()), (View(2), false));
    assert_eq!([1, 2].map(|sequence| proposed(learn(&mut replica, sequence))), [vec![], vec![]]);
    assert_eq!(proposed(learn(&mut replica, 3)), [(4, vec![request(9)])]);
}

/// The replica has everything that the proposal needs before its own window reaches the sequence.
#[test]
fn what_was_above_the_window_is_prepared_when_it_lies_within() {
    let home = council(4);
    let mut replica = backup(Config { checkpoint_interval: 1, window: 2, ..Config::default() });
    let beyond = batch(9, 9);
    let [first, last] = calls_from(3, 1, &[prepared(&home, &[1, 3], 0, 4, &beyond)]);
    let own = sign(&home, 1, first.statement.clone());
    let pre_prepares = vec![sign(&home, 1, vote(Phase::PrePrepare, 1, 4, &beyond))];
    let new_view = NewView { view: View(1), view_changes: vec![first, own, last], pre_prepares };
    let _ = step(&mut replica, Input::Message(id(1), Message::NewView(sign(&home, 1, new_view))));
    assert_eq!(replica.view(), View(1));
    let _ = step(&mut replica, Input::Message(id(1), Message::Batch(Sequence(4), beyond)));
    let _ = step(&mut replica, held(9));
    let mut prepared: usize = (1..=3).map(|sequence| prepares(&learn(&mut replica, sequence))).sum();
    assert_eq!(replica.stable(), Sequence(3));
    let soon = 2 * Config::default().status_interval;
    replica.step(at(soon), Input::Tick);
    prepared += prepares(&replica.take_ready());
    assert_eq!(prepared, 1);
}

/// This happens only if more than f members are faulty.
#[test]
fn two_batches_proven_decided_at_one_sequence_stop_a_replica() {
    let mut replica = backup(Config::default());
    for signer in [0, 1, 3] {
        let _ = step(&mut replica, heard(Phase::Commit, signer, 1, &batch(1, 0)));
    }
    assert_eq!(step(&mut replica, decided(1, &batch(2, 0))).halt, Some(Halt::Split(Sequence(1))));
}

/// A batch may change the council, which determines whether the next one is valid.
#[test]
fn a_decision_waits_until_the_one_before_is_executed() {
    let (state, add) = (StateDigest(Digest::of(b"own")), Change::Add(key(9).verifying_key()));
    for (executed, follows) in
        [(Input::Executed(Sequence(1), state), 1), (Input::EpochEnded(Sequence(1), state, add), 0)]
    {
        let mut replica = backup(Config::default());
        for number in [1, 2] {
            let _ = step(&mut replica, held(number));
        }
        let delivered =
            [1, 2].map(|number| step(&mut replica, decided(number, &batch(number, 0))).decisions.len());
        assert_eq!(delivered, [1, 0]);
        assert_eq!(step(&mut replica, executed).decisions.len(), follows);
    }
}

/// This holds whether or not the first proposal could already be accepted.
#[test]
fn a_second_proposal_for_a_sequence_is_evidence_and_nothing_else() {
    for first_is_accepted in [true, false] {
        let mut replica = backup(Config::default());
        let _ = step(&mut replica, held(2));
        if first_is_accepted {
            let _ = step(&mut replica, held(1));
        }
        assert_eq!(prepares(&step(&mut replica, proposal(1, &batch(1, 0)))), usize::from(first_is_accepted));
        let ready = step(&mut replica, proposal(1, &batch(2, 0)));
        assert_eq!((prepares(&ready), ready.records.len(), ready.evidence.len()), (0, 0, 1));
    }
}

#[test]
fn who_left_a_view_accepts_nothing_in_it() {
    let mut replica = backup(Config::default());
    assert_eq!(prepares(&step(&mut replica, proposal(1, &batch(1, 0)))), 0, "waits for its body");
    assert!(called_for(&mut replica, 1).is_some() && replica.is_changing_view());
    assert_eq!(prepares(&step(&mut replica, held(1))), 0);
}

#[test]
fn a_decision_is_delivered_when_its_bodies_are_held() {
    let mut replica = backup(Config::default());
    let ready = step(&mut replica, decided(1, &batch(1, 0)));
    assert!(ready.decisions.is_empty() && ready.wanted.len() == 1);
    assert_eq!(step(&mut replica, held(1)).decisions.len(), 1);
}

/// A decision is final, even if the replica learned it from a proof and never voted on it.
#[test]
fn nothing_is_prepared_where_a_batch_was_delivered() {
    let mut replica = backup(Config::default());
    for number in [1, 2] {
        let _ = step(&mut replica, held(number));
    }
    assert_eq!(step(&mut replica, decided(1, &batch(1, 0))).decisions.len(), 1);
    assert_eq!(prepares(&step(&mut replica, proposal(1, &batch(2, 10)))), 0);
    assert_eq!(replica.refused().get(&Refusal::NotNeeded), Some(&1));
}

/// A view that starts from a checkpoint which this replica has not reached contains proposals above its high
/// watermark.
#[test]
fn nothing_is_prepared_above_the_high_watermark() {
    let home = council(4);
    let checkpoint =
        Checkpoint { sequence: Sequence(32), state: StateDigest(Digest::of(b"state")), next: None };
    let last = batch(1, 0);
    let call = ViewChange {
        view: View(1),
        stable: Some(certificate(&home, &[0, 1, 3], checkpoint)),
        prepared: vec![prepared(&home, &[1, 3], 0, 130, &last)],
    };
    let view_changes = [0, 1, 3].map(|member| sign(&home, member, call.clone())).to_vec();
    let batches = (33..130).map(|sequence| (sequence, Batch::null())).chain([(130, last)]);
    let pre_prepares = batches
        .map(|(sequence, batch)| sign(&home, 1, vote(Phase::PrePrepare, 1, sequence, &batch)))
        .collect();
    let new_view = sign(&home, 1, NewView { view: View(1), view_changes, pre_prepares });
    let mut replica = backup(Config::default());
    let _ = step(&mut replica, held(1));
    let ready = step(&mut replica, Input::Message(id(1), Message::NewView(new_view)));
    assert_eq!(replica.view(), View(1));
    let sequences = ready.sealed.iter().filter_map(|out| match &out.message {
        Message::Vote(vote) if vote.statement.phase == Phase::Prepare => Some(vote.statement.sequence.0),
        _ => None,
    });
    assert_eq!(sequences.collect::<Vec<_>>(), (33..=128).collect::<Vec<_>>());
}

/// A replica that has executed the last batch of the epoch, before the others certify the result.
fn at_the_end_of_its_epoch() -> (Replica, Council, Checkpoint) {
    let mut replica = backup(Config::default());
    let _ = step(&mut replica, held(1));
    let _ = step(&mut replica, decided(1, &batch(1, 0)));
    let (add, state) = (Change::Add(key(9).verifying_key()), StateDigest(Digest::of(b"own")));
    let _ = step(&mut replica, Input::EpochEnded(Sequence(1), state, add));
    let next = council(4).successor(&add, Sequence(1)).unwrap();
    let ending = Checkpoint { sequence: Sequence(1), state, next: Some(*next.digest()) };
    assert!(replica.is_ending_epoch());
    (replica, next, ending)
}

/// The old council may have decided further batches before its last one is executed. Nobody executes them,
/// not even a new member that restarts at this point and receives them first.
#[test]
fn what_was_decided_beyond_the_end_of_an_epoch_is_void_after_a_restart() {
    let (home, state) = (council(4), StateDigest(Digest::of(b"own")));
    let join = Change::Add(key(4).verifying_key());
    let start = |executed, journal| {
        let mut replica = Replica::follow(Config::default(), council(4), key(4), executed, journal);
        let _ = step(&mut replica, Input::ConnectedWithComplaints(id(0)));
        replica
    };
    let mut replica = start(Executed::default(), Vec::new());
    let mut journal = step(&mut replica, held(1)).records;
    journal.extend(step(&mut replica, decided(1, &batch(1, 0))).records);
    journal.extend(step(&mut replica, Input::EpochEnded(Sequence(1), state, join)).records);
    let next = home.successor(&join, Sequence(1)).unwrap();
    let ending = Checkpoint { sequence: Sequence(1), state, next: Some(*next.digest()) };
    let link = EpochLink { change: join, certificate: certificate(&home, &[0, 1, 3], ending) };
    let executed = Executed { sequence: Sequence(1), time: batch(1, 0).time };
    for journal in [replica.live_records(), journal] {
        let mut again = start(executed, journal);
        let _ = step(&mut again, held(2));
        assert_eq!(step(&mut again, decided(2, &batch(2, 10))).decisions, []);
        assert_eq!(step(&mut again, Input::Message(id(0), Message::Epoch(link.clone()))).links.len(), 1);
        assert_eq!((again.council(), again.is_following()), (&next, false));
    }
}

/// If proposals of an old epoch were taken for those of the next, they would be signed again there.
#[test]
fn nobody_is_led_into_the_next_epoch_by_a_view_of_this_one() {
    let (mut replica, next, ending) = at_the_end_of_its_epoch();
    let _ = step(&mut replica, held(2));
    let (home, beyond) = (council(4), batch(2, 10));
    let call = |stable, prepared| ViewChange { view: View(1), stable, prepared };
    let ending = certificate(&home, &[0, 1, 3], ending);
    let liar = sign(&home, 0, call(Some(ending.clone()), vec![prepared(&home, &[1, 3], 0, 2, &beyond)]));
    let ready = step(&mut replica, Input::Message(id(0), Message::ViewChange(liar.clone())));
    assert_eq!((ready.links.len(), replica.council().epoch()), (0, home.epoch()));
    let others = [1, 3].map(|member| sign(&home, member, call(None, vec![])));
    let view_changes = [&[liar][..], &others].concat();
    let pre_prepares = vec![sign(&home, 1, vote(Phase::PrePrepare, 1, 2, &beyond))];
    let new_view = sign(&home, 1, NewView { view: View(1), view_changes, pre_prepares });
    let ready = step(&mut replica, Input::Message(id(1), Message::NewView(new_view)));
    assert_eq!((prepares(&ready), ready.links.len()), (0, 0));
    // The link, however, does lead to the next epoch.
    let link = EpochLink { change: Change::Add(key(9).verifying_key()), certificate: ending };
    let ready = step(&mut replica, Input::Message(id(1), Message::Epoch(link)));
    assert_eq!((ready.links.len(), replica.council()), (1, &next));
}

/// This includes calls, votes, checkpoints and early messages for the next view.
#[test]
fn nothing_that_a_member_said_outlives_the_epoch() {
    let (mut replica, next, ending) = at_the_end_of_its_epoch();
    let home = council(4);
    let far = Checkpoint { sequence: Sequence(32), state: StateDigest(Digest::of(b"far")), next: None };
    let early = vote(Phase::Commit, 1, 2, &batch(2, 10));
    let call = ViewChange { view: View(1), stable: None, prepared: Vec::new() };
    let messages = [
        Message::Checkpoint(sign(&home, 0, far)),
        Message::Vote(sign(&home, 0, early)),
        Message::ViewChange(sign(&home, 0, call)),
    ];
    for (held, message) in (1..).zip(messages) {
        let _ = step(&mut replica, Input::Message(id(0), message));
        assert_eq!(replica.held(id(0)), held);
    }
    let link = EpochLink {
        change: Change::Add(key(9).verifying_key()),
        certificate: certificate(&home, &[0, 1, 3], ending),
    };
    let _ = step(&mut replica, Input::Message(id(1), Message::Epoch(link)));
    assert_eq!((replica.council(), replica.held(id(0))), (&next, 0));
}

/// A single member has nobody to wait for.
#[test]
fn a_member_alone_decides_at_once() {
    let mut replica = Replica::new(Config::default(), council(1), key(0)).unwrap();
    for number in 1..4 {
        let ready = step(&mut replica, held(number));
        assert_eq!(ready.decisions.len(), 1);
        let state = StateDigest(Digest::of(b"own"));
        assert_eq!(step(&mut replica, Input::Executed(Sequence(number), state)).decisions, []);
    }
}

/// A member with different rules is detected as if it belonged to a different council.
#[test]
fn members_compare_their_rules() {
    let status_with = |config| {
        let mut other = Replica::new(config, council(4), key(0)).unwrap();
        let ready = step(&mut other, Input::ConnectedWithComplaints(id(2)));
        ready.messages.into_iter().find(|out| matches!(out.message, Message::Status(_))).unwrap().message
    };
    let usual = Config::default();
    let others = [
        (Config { view_change_timeout: 7, batch_delay: 1, ..usual }, 0),
        (Config { checkpoint_interval: 16, ..usual }, 1),
        (Config { window: 256, ..usual }, 1),
        (Config { max_batch_requests: 7, ..usual }, 1),
        (Config { max_clock_skew: 7, ..usual }, 1),
    ];
    for (config, refused) in others {
        let mut replica = backup(usual);
        let _ = step(&mut replica, Input::Message(id(0), status_with(config)));
        assert_eq!(
            replica.refused().get(&Refusal::OtherCouncil).copied().unwrap_or(0),
            refused,
            "{config:?}"
        );
        let mut alike = backup(config);
        let _ = step(&mut alike, Input::Message(id(0), status_with(config)));
        assert!(alike.refused().is_empty());
    }
}

/// All clocks are set back by two minutes, so the next batch follows the last one by a millisecond. This does
/// not permit batches that are dated far in the past.
#[test]
fn a_batch_may_follow_at_once_on_one_from_the_future() {
    let minutes = |count: u64| count * 60_000;
    for (clock, time, accepted) in [
        (0, minutes(2) + 1, true),
        (0, minutes(2) + 2, false),
        (minutes(2), minutes(2) + 1, true),
        (minutes(9), minutes(2) + 1, false),
    ] {
        let mut replica = backup(Config::default());
        for number in [1, 2] {
            let _ = step(&mut replica, held(number));
        }
        assert_eq!(step(&mut replica, decided(1, &batch(1, minutes(2)))).decisions.len(), 1);
        let _ = step(&mut replica, Input::Executed(Sequence(1), StateDigest(Digest::of(b"own"))));
        replica.step(Now { elapsed: 0, wall: BatchTime(EPOCH_MS + clock) }, proposal(2, &batch(2, time)));
        let prepared = prepares(&replica.take_ready());
        assert_eq!(prepared, usize::from(accepted), "{time} ms, judged at {clock} ms");
    }
}

/// A member alternates between statuses of the last epoch and the current one, and repeats a request. The
/// answers are large, so only a few are sent.
#[test]
fn who_asks_often_is_answered_now_and_then() {
    let (replica, next, ending) = at_the_end_of_its_epoch();
    let mut replica = replica;
    let link = EpochLink {
        change: Change::Add(key(9).verifying_key()),
        certificate: certificate(&council(4), &[0, 1, 3], ending),
    };
    let _ = step(&mut replica, Input::Message(id(1), Message::Epoch(link)));
    assert_eq!(replica.council(), &next);
    // Full batches that are waiting for votes.
    let proposed = |sequence: u64| {
        let requests: Vec<_> = (0..2048).map(|number| request(10_000 * sequence + number)).collect();
        Batch { time: BatchTime(EPOCH_MS + sequence), requests }
    };
    for sequence in 2..8 {
        let batch = proposed(sequence);
        let bodies = batch.requests.iter().map(|request| (*request, 8)).collect();
        let _ = step(&mut replica, Input::Requests(bodies));
        let vote = sign(&next, 0, vote(Phase::PrePrepare, 0, sequence, &batch));
        assert_eq!(prepares(&step(&mut replica, Input::Message(id(0), Message::PrePrepare(vote, batch)))), 1);
    }
    let mut answers = 0;
    for i in 0..2_000 {
        let status = Status {
            epoch: jurat_pbft::Epoch(i % 2),
            view: View(0),
            changing: false,
            executed: Sequence(1),
            stable: Sequence(1),
            council: *next.digest(),
        };
        let ready = step(&mut replica, Input::Message(id(1), Message::Status(status)));
        answers += ready.messages.len() + ready.sealed.len();
    }
    assert!((1..30).contains(&answers), "{answers} answers to 2000 statuses within a millisecond");
    let question = Message::FetchBatch(Sequence(2), proposed(2).digest());
    let ask = |_: &u32| step(&mut replica, Input::Message(id(3), question.clone())).messages.len() == 1;
    let answers = (0..2_000).filter(ask).count();
    assert!((100..300).contains(&answers), "{answers} batches of 64 KB within a millisecond");
    assert!(replica.refused()[&Refusal::Overflow] > 3_000, "what is left out is counted");
}

/// A NewView with old certificates, of which only the last signature is invalid, takes hundreds of checks. So
/// do valid Checkpoints of the far future.
#[test]
fn whoever_has_much_checked_in_vain_is_not_heard_for_a_while() {
    let home = council(4);
    let prepared: Vec<_> =
        (1..=128).map(|sequence| prepared(&home, &[1, 3], 0, sequence, &batch(sequence, 0))).collect();
    let mut proposals: Vec<_> = (1..=128)
        .map(|sequence| sign(&home, 1, vote(Phase::PrePrepare, 1, sequence, &batch(sequence, 0))))
        .collect();
    proposals[127].signature = proposals[0].signature;
    let call = |member, prepared| sign(&home, member, ViewChange { view: View(1), stable: None, prepared });
    let view_changes = vec![call(0, vec![]), call(1, prepared), call(3, vec![])];
    let new_view = sign(&home, 1, NewView { view: View(1), view_changes, pre_prepares: proposals });
    let mut replica = backup(Config::default());
    for _ in 0..20 {
        let _ = step(&mut replica, Input::Message(id(1), Message::NewView(new_view.clone())));
    }
    let checked = replica.refused()[&Refusal::BadCertificate];
    assert!((1..5).contains(&checked), "{checked} times 500 signatures within a millisecond");

    let mut replica = backup(Config::default());
    for sequence in (0..2_000).map(|number| 1_000_000 + 32 * number) {
        let state = StateDigest(Digest::of(b"far"));
        let far = sign(&home, 1, Checkpoint { sequence: Sequence(sequence), state, next: None });
        let _ = step(&mut replica, Input::Message(id(1), Message::Checkpoint(far)));
    }
    let _ = step(&mut replica, heard(Phase::Prepare, 1, 1, &batch(1, 0)));
    assert_eq!(replica.held(id(1)), 1, "the last Checkpoint, and no vote");
    // The other members are heard, and after a moment this one is too.
    let _ = step(&mut replica, heard(Phase::Prepare, 3, 1, &batch(1, 0)));
    replica.step(at(10), heard(Phase::Prepare, 1, 1, &batch(1, 0)));
    assert_eq!([1, 3].map(|member| replica.held(id(member))), [2, 1]);
}

/// A proposal that was waiting for the previous batch comes too late if a different one is proven decided.
#[test]
fn nothing_is_prepared_where_another_batch_is_decided() {
    for other_is_decided in [false, true] {
        let mut replica = backup(Config::default());
        for number in [1, 2] {
            let _ = step(&mut replica, held(number));
        }
        assert_eq!(prepares(&step(&mut replica, proposal(2, &batch(2, 10)))), 0, "waits for sequence 1");
        if other_is_decided {
            let _ = step(&mut replica, decided(2, &batch(3, 10)));
        }
        let ready = step(&mut replica, decided(1, &batch(1, 0)));
        assert_eq!(ready.decisions.len(), 1);
        assert_eq!(prepares(&ready), usize::from(!other_is_decided));
    }
}

#[test]
fn each_batch_is_dated_later_than_the_one_before() {
    for (time, accepted) in [(4, 0), (5, 0), (6, 1)] {
        let mut replica = backup(Config::default());
        for number in [1, 2] {
            let _ = step(&mut replica, held(number));
        }
        assert_eq!(prepares(&step(&mut replica, proposal(1, &batch(1, 5)))), 1);
        let ready = step(&mut replica, proposal(2, &batch(2, time)));
        assert_eq!(prepares(&ready), accepted, "at {time} after 5");
        assert_eq!(replica.refused().contains_key(&Refusal::BadTime), accepted == 0);
    }
}

#[test]
fn a_replica_whose_state_is_not_the_certified_one_stops() {
    let own = StateDigest(Digest::of(b"own"));
    for certified in [own, StateDigest(Digest::of(b"another"))] {
        let mut replica = backup(Config { checkpoint_interval: 1, ..Config::default() });
        let _ = step(&mut replica, held(1));
        assert_eq!(step(&mut replica, decided(1, &batch(1, 0))).decisions.len(), 1);
        let _ = step(&mut replica, Input::Executed(Sequence(1), own));
        let checkpoint = Checkpoint { sequence: Sequence(1), state: certified, next: None };
        let stable = Message::Stable(certificate(&council(4), &[0, 1, 3], checkpoint));
        let halt = step(&mut replica, Input::Message(id(1), stable)).halt;
        let diverged = Halt::Diverged { sequence: Sequence(1), certified, own };
        assert_eq!(halt, (certified != own).then_some(diverged));
    }
}

/// Batches learned from proofs have the times chosen by a later view. The time of the order still never
/// decreases.
#[test]
fn time_goes_forward_whatever_batches_say() {
    let mut replica = backup(Config::default());
    let mut times = Vec::new();
    for (sequence, time) in [(1, 10), (2, 5), (3, 12)] {
        let _ = step(&mut replica, held(sequence));
        let ready = step(&mut replica, decided(sequence, &batch(sequence, time)));
        times.extend(ready.decisions.iter().map(|decision| decision.time.0 - EPOCH_MS));
        let _ = step(&mut replica, Input::Executed(Sequence(sequence), StateDigest(Digest::of(b"own"))));
    }
    assert_eq!(times, [10, 11, 12]);
}

#[test]
fn what_was_not_delivered_is_not_executed() {
    let mut replica = backup(Config::default());
    let own = StateDigest(Digest::of(b"own"));
    for sequence in [1, 2] {
        let _ = step(&mut replica, Input::Executed(Sequence(sequence), own));
        assert_eq!(replica.executed(), Sequence(0));
    }
    let _ = step(&mut replica, held(1));
    let _ = step(&mut replica, decided(1, &batch(1, 0)));
    let _ = step(&mut replica, Input::Executed(Sequence(2), own));
    assert_eq!(replica.executed(), Sequence(0));
    let _ = step(&mut replica, Input::Executed(Sequence(1), own));
    assert_eq!(replica.executed(), Sequence(1));
}

#[test]
fn only_equal_checkpoints_make_one_stable() {
    let mut replica = backup(Config { checkpoint_interval: 1, ..Config::default() });
    let _ = step(&mut replica, held(1));
    let _ = step(&mut replica, decided(1, &batch(1, 0)));
    let [own, other] = [&b"own"[..], b"other"].map(|state| StateDigest(Digest::of(state)));
    let _ = step(&mut replica, Input::Executed(Sequence(1), own));
    let mut stable = |signer, state| {
        let checkpoint = Checkpoint { sequence: Sequence(1), state, next: None };
        let message = Message::Checkpoint(sign(&council(4), signer, checkpoint));
        let records = step(&mut replica, Input::Message(id(signer), message)).records;
        records.iter().any(|record| matches!(record, Record::Stable(_)))
    };
    assert_eq!([stable(0, other), stable(1, own), stable(3, own)], [false, false, true]);
}

#[test]
fn a_replica_never_has_another_state_at_a_checkpoint_it_reached() {
    let [own, other] = [&b"own"[..], b"other"].map(|state| StateDigest(Digest::of(state)));
    let config = Config { checkpoint_interval: 1, ..Config::default() };
    let mut replica = backup(config);
    let mut journal = step(&mut replica, held(1)).records;
    journal.extend(step(&mut replica, decided(1, &batch(1, 0))).records);
    journal.extend(step(&mut replica, Input::Executed(Sequence(1), own)).records);
    for (state, halts) in [(own, false), (other, true)] {
        let executed = Executed::default();
        let mut again = Replica::recover(config, council(4), key(2), executed, journal.clone()).unwrap();
        assert_eq!(again.take_ready().decisions.len(), 1);
        assert_eq!(step(&mut again, Input::Executed(Sequence(1), state)).halt.is_some(), halts);
    }
}

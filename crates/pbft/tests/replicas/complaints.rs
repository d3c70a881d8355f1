//! Complaints: a member leaves its view only together with f others.

use jurat_pbft::{
    Config, Epoch, Input, Message, NewView, Phase, Replica, Status, View, ViewChange, ViewChangeReason,
};

use crate::forge::{at, batch, council, id, key, request, sign, vote};

/// Member 2 of a council, with links to all others.
struct Backup {
    replica: Replica,
    size: usize,
    now: u64,
}

impl Backup {
    fn of(size: usize) -> Self {
        let replica = Replica::new(Config::default(), council(size), key(2)).unwrap();
        let mut backup = Self { replica, size, now: 0 };
        for other in (0..size).filter(|other| *other != 2) {
            backup.step(Input::ConnectedWithComplaints(id(other)));
        }
        backup
    }

    /// Returns the messages that the replica sends because of an input.
    fn step(&mut self, input: Input) -> Vec<Message> {
        self.replica.step(at(self.now), input);
        let ready = self.replica.take_ready();
        ready.messages.into_iter().chain(ready.sealed).map(|sent| sent.message).collect()
    }

    /// Steps the replica at its deadlines for this many milliseconds.
    fn wait(&mut self, time: u64) -> Vec<Message> {
        let (end, mut sent) = (self.now + time, Vec::new());
        while self.now < end {
            assert!(self.replica.next_deadline() > self.now, "a deadline stays in the past");
            self.now = self.replica.next_deadline().min(end);
            sent.extend(self.step(Input::Tick));
        }
        sent
    }

    /// Lets a request wait for one timeout.
    fn time_out(&mut self) -> Vec<Message> {
        self.step(Input::Requests(vec![(request(1), 1)]));
        self.wait(Config::default().view_change_timeout)
    }

    fn hear(&mut self, from: usize, message: Message) -> Vec<Message> {
        self.step(Input::Message(id(from), message))
    }

    fn call_of(&self, member: usize, view: u64) -> jurat_pbft::Signed<ViewChange> {
        sign(&council(self.size), member, ViewChange { view: View(view), stable: None, prepared: Vec::new() })
    }

    fn hear_call(&mut self, from: usize, view: u64) {
        self.hear(from, Message::ViewChange(self.call_of(from, view)));
    }

    fn position(&self) -> (u64, bool) {
        (self.replica.view().0, self.replica.is_changing_view())
    }
}

const fn complaint(view: u64) -> Message {
    Message::Complaint(Epoch(0), View(view))
}

#[test]
fn a_member_that_times_out_alone_complains_and_keeps_its_vote() {
    let mut backup = Backup::of(4);
    assert!(backup.time_out().contains(&complaint(0)) && backup.replica.is_complaining());
    assert!(backup.wait(60_000).contains(&complaint(0)), "a lost complaint is repeated");
    assert_eq!((backup.position(), backup.replica.complaints()), ((0, false), 1));

    let batch = batch(1, backup.now);
    let proposal = sign(&council(4), 0, vote(Phase::PrePrepare, 0, 1, &batch));
    let prepare = sign(&council(4), 2, vote(Phase::Prepare, 0, 1, &batch));
    assert!(backup.hear(0, Message::PrePrepare(proposal, batch.clone())).contains(&Message::Vote(prepare)));
    let proof = crate::forge::commit_proof(&council(4), &[0, 1, 3], 0, 1, &batch);
    backup.hear(1, Message::Decided(batch, proof));
    assert!(!backup.replica.is_complaining());

    // The complaint still counts when the primary neglects the next member.
    backup.hear(3, complaint(0));
    assert_eq!(backup.position(), (1, true));
    assert_eq!(backup.replica.view_changes(), (1, Some(ViewChangeReason::NoProgress)));
}

#[test]
fn complaints_and_calls_of_f_members_change_nothing_and_one_more_changes_the_view() {
    let mut backup = Backup::of(7);
    for _ in 0..3 {
        backup.hear(0, complaint(0));
        backup.hear_call(0, 1);
        backup.hear_call(1, 5);
        // These are about another view, about another epoch, and from a stranger.
        backup.hear(3, complaint(1));
        backup.hear(4, Message::Complaint(Epoch(1), View(0)));
        backup.hear(9, complaint(0));
        backup.wait(1_000);
    }
    assert_eq!(backup.position(), (0, false));
    backup.hear(5, complaint(0));
    assert_eq!(backup.position(), (1, true));
    assert_eq!(backup.replica.view_changes(), (1, Some(ViewChangeReason::Joined)));
}

/// The member may have restarted. If it still complains, it says so again.
#[test]
fn a_complaint_ends_with_its_link() {
    for end in [Input::Disconnected(id(3)), Input::ConnectedWithComplaints(id(3))] {
        let mut backup = Backup::of(4);
        backup.hear(3, complaint(0));
        backup.step(end);
        backup.time_out();
        assert_eq!(backup.position(), (0, false));
    }
}

#[test]
fn a_member_that_waits_alone_for_a_new_view_still_enters_it() {
    for is_alone in [true, false] {
        let mut backup = Backup::of(4);
        backup.hear(3, complaint(0));
        backup.time_out();
        backup.hear_call(0, 1);
        backup.hear_call(3, 1);
        assert!(backup.wait(10_000).contains(&complaint(1)));
        assert_eq!(backup.position(), (1, true), "the complaint of member 3 was about view 0");
        if is_alone {
            let view_changes = [0, 1, 3].map(|member| backup.call_of(member, 1)).to_vec();
            let new_view = NewView { view: View(1), view_changes, pre_prepares: Vec::new() };
            backup.hear(1, Message::NewView(sign(&council(4), 1, new_view)));
            assert_eq!(backup.position(), (1, false));
        } else {
            backup.hear(0, complaint(1));
            assert_eq!(backup.position(), (2, true));
        }
    }
}

#[test]
fn a_member_that_called_alone_knows_that_it_is_left_out() {
    let mut backup = Backup::of(4);
    let sent = backup.step(Input::ConnectedWithComplaints(id(3)));
    let [Message::Status(status)] = sent[..] else { panic!("{sent:?}") };
    backup.time_out();
    // A faulty member complains only to this one.
    backup.hear(1, complaint(0));
    for other in [0, 1, 3] {
        assert!(!backup.replica.is_left_out());
        backup.hear(other, Message::Status(status));
    }
    assert!(backup.replica.is_left_out());
    let moved = Status { view: View(1), changing: true, ..status };
    for news in [Message::Status(moved), Message::ViewChange(backup.call_of(3, 1))] {
        let mut replica = backup.replica.clone();
        replica.step(at(backup.now), Input::Message(id(3), news));
        assert!(!replica.is_left_out());
    }
}

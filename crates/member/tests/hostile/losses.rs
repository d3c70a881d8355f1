//! Members that lose their disks: the dates that they copy, and the stand-ins of a disaster.

use jurat_codec::EntryBytes;
use jurat_crypto::Digest;
use jurat_log::TreeSize;
use jurat_member::{
    Absence, Checkpoints, Event, Frame, Incarnation, Limits, Pause, Record, RecoveryMessage, RollCall, Sizes,
};
use jurat_pbft::{Message, Now, ReplicaId, Roster, Sequence, Status};
use jurat_trust::RulesVersion;

use crate::hostile::{
    net::{Net, check, commitment},
    support,
};

/// The played member of a council in which all are honest.
const NOBODY: u16 = 99;

/// Returns a council whose members call the roll, with one entry in each of these batches.
fn council(played: u16, batches: u64) -> Net {
    let genesis = support::genesis(4).with_rules_version(RulesVersion::LATEST);
    let mut net = Net::with_genesis(&genesis, played, 1, Limits::default());
    (0..4).filter(|id| *id != played).for_each(|id| net.start(id, Vec::new()));
    net.run(600);
    for number in 0..batches {
        assert!(orders(&mut net, 1, number, 60));
    }
    net
}

fn orders(net: &mut Net, member: u16, number: u64, within: u64) -> bool {
    net.submit(member, &commitment(number));
    net.run(within);
    net.is_logged(&commitment(number))
}

/// Returns the journal that `jurat council rejoin` writes.
fn new_journal(net: &Net, lost: &[u8]) -> Vec<Record> {
    let mut life = Incarnation::new(Digest::of(&net.now.to_be_bytes()));
    life.lost = lost.iter().map(|id| support::name(id + 1)).collect();
    vec![Record::Incarnation(life)]
}

fn notes(net: &Net, member: u16, count: usize) -> Vec<String> {
    net.cores[&member].ledger().notes.values().take(count).cloned().collect()
}

fn tell(net: &mut Net, from: u16, to: u16, frame: Frame) {
    net.step(to, Event::Frame(ReplicaId(from), frame));
}

#[test]
fn every_checkpoint_outlasts_the_loss_of_each_disk() {
    let mut net = council(NOBODY, 40);
    let original = notes(&net, 0, 40);
    for member in 0..4 {
        net.start(member, new_journal(&net, &[]));
        assert!(net.cores[&member].is_copying());
        net.run(5_000);

        let core = &net.cores[&member];
        assert!(core.absence().is_none() && !core.is_copying() && !core.is_copying_dates());
        assert_eq!(notes(&net, member, 40), original);
    }
}

#[test]
fn one_member_with_the_dates_is_enough_even_if_it_returns_later() {
    let mut net = council(NOBODY, 6);
    net.run(600);
    let original = notes(&net, 0, 6);
    for (member, kept) in [(0, [2, 6]), (2, [4, 6])] {
        net.cores.get_mut(&member).unwrap().ledger_mut().notes.retain(|size, _| kept.contains(&size.value()));
    }
    let away = net.stop(3);
    net.start(1, new_journal(&net, &[]));
    net.run(3_000);
    assert_eq!(notes(&net, 1, 6), [1, 3, 5].map(|place| original[place].clone()));

    net.resume(3, away);
    net.run(3_000);
    assert_eq!(notes(&net, 1, 6), original);
}

#[test]
fn a_liar_can_neither_forge_nor_delay_a_date() {
    let mut net = council(3, 1);
    net.run(302_000);
    let late = net.cores[&0].ledger().refreshed.clone().unwrap();
    assert!(orders(&mut net, 1, 1, 60));
    let original = notes(&net, 0, 2);
    let uncertified: String =
        original[0].split_inclusive('\n').filter(|line| !line.contains("/node-1")).collect();
    let mut other = council(3, 0);
    assert!(orders(&mut other, 1, 7, 60));

    for (lie, is_taken) in [(uncertified, false), (notes(&other, 0, 1).remove(0), false), (late, true)] {
        net.start(1, new_journal(&net, &[]));
        // At first only the liar answers. It is asked last.
        net.is_delayed = |frame| matches!(frame, Frame::Checkpoints(_));
        tell(&mut net, 3, 1, Frame::Recovery(RecoveryMessage::Notice { stands_in: false }));
        net.run(6_000);

        let answer =
            Checkpoints::Answer(Sizes { after: 0, through: 1 }, vec![EntryBytes(lie.as_bytes().into())]);
        tell(&mut net, 3, 1, Frame::Checkpoints(answer));
        assert_eq!(net.cores[&1].ledger().notes.contains_key(&TreeSize::new(1).unwrap()), is_taken);
        assert_ne!(notes(&net, 1, 2), original);

        net.release();
        net.run(2_000);
        assert_eq!(notes(&net, 1, 2), original);
    }
}

#[test]
fn a_member_whose_key_is_gone_does_not_block_a_disaster() {
    let mut net = council(NOBODY, 2);
    net.stop(0);
    net.start(1, new_journal(&net, &[0, 1]));
    assert!(!orders(&mut net, 2, 2, 3_000));
    assert_eq!(net.cores[&1].absence(), Some(Absence::StandIns("node-1".into())));
    assert!(!net.cores[&2].view().has_quorum && net.cores[&2].accepted_roster().is_none());

    net.start(1, new_journal(&net, &[1, 0]));
    assert!(orders(&mut net, 2, 2, 15_000), "{}", net.describe());
    assert!(net.cores[&1].absence().is_none() && net.cores[&2].view().has_quorum);
}

#[test]
fn of_two_members_that_name_themselves_only_one_stands_in() {
    let mut net = council(NOBODY, 2);
    net.start(0, new_journal(&net, &[0, 3]));
    net.start(3, new_journal(&net, &[3, 0]));
    for _ in 0..20_000 {
        net.run(1);
        let votes = |id| !net.cores[id].replica().is_following() && net.cores[id].history().epoch().0 == 0;
        assert!(!votes(&0) || !votes(&3));
    }
    assert!(net.cores.values().all(|core| core.absence().is_none()), "{}", net.describe());
}

#[test]
fn a_survivor_journals_one_roster_and_only_without_a_quorum() {
    let mut net = council(NOBODY, 0);
    let roster = |lost: [u16; 2]| Roster::new(&support::genesis(4).council().unwrap(), &lost.map(ReplicaId));
    let ask = |net: &mut Net, roster: Roster| {
        let from = roster.stand_ins[0].0;
        tell(net, from, 1, Frame::Recovery(RecoveryMessage::Notice { stands_in: false }));
        tell(net, from, 1, Frame::Recovery(RecoveryMessage::Request(roster)));
        net.cores[&1].accepted_roster().cloned()
    };
    net.run(6_000);
    assert_eq!(ask(&mut net, roster([0, 3])), None);

    net.stop(0);
    net.stop(3);
    assert_eq!(ask(&mut net, roster([0, 3])), None, "links may still come up");
    net.run(6_000);
    assert_eq!(ask(&mut net, roster([0, 2])), None, "a survivor is missing");
    assert_eq!(ask(&mut net, Roster { stand_ins: [0, 3].map(ReplicaId).into(), ..roster([0, 3]) }), None);
    assert_eq!(ask(&mut net, roster([3, 0])), Some(roster([3, 0])));

    for journal in [net.journal.clone(), net.cores[&1].live_records()] {
        net.start(1, journal);
        net.run(6_000);
        assert_eq!(ask(&mut net, roster([0, 3])), Some(roster([3, 0])));
    }
    net.start(0, new_journal(&net, &[0, 3]));
    net.run(3_000);
    let command = "\n    jurat council rejoin DIR --lost 'node-1,node-4' --stand-ins node-4";
    assert!(net.cores[&0].absence().unwrap().to_string().ends_with(command));
}

#[test]
fn a_change_does_not_count_on_a_member_that_is_rejoining() {
    let mut net = council(NOBODY, 1);
    net.stop(2);
    let history = net.cores[&1].history().clone();
    let change = support::signed(&history, support::replace(&history, 3, 5), 3);
    net.submit(1, &check(vec![EntryBytes(change.to_entry().unwrap().encode().into())])[0]);
    net.run(20_000);
    assert_eq!(net.cores[&1].view().waiting_entries, 1);

    // The newcomer never appears, so the change would leave two voters.
    net.start(2, new_journal(&net, &[]));
    net.run(5_000);
    assert!(net.cores[&1].history().steps()[0].change.rejoin().is_some());
}

#[test]
fn a_member_that_is_rejoining_declines_to_serve_at_once() {
    let mut net = council(NOBODY, 0);
    net.start(2, new_journal(&net, &[]));
    let mut core = net.stop(2);
    core.step(Now::default(), Event::Frame(ReplicaId(1), Frame::FetchBatches(Sequence(1), Sequence(1))));
    assert!(core.take_effects().frames.iter().any(|(_, frame)| *frame == Frame::Batches(Vec::new())));
}

#[test]
fn a_member_is_current_only_with_a_quorum_and_all_that_it_reports() {
    let mut net = council(NOBODY, 1);
    assert!(net.cores.values().all(jurat_member::Core::is_current));
    let away = net.stop(3);
    assert!(orders(&mut net, 1, 1, 60) && net.cores[&1].is_current());

    net.resume(3, away);
    for _ in 0..1_000 {
        net.run(1);
        assert_eq!(net.cores[&3].is_current(), net.cores[&3].replica().executed() == Sequence(2));
    }
    assert!(net.cores[&3].is_current());

    net.stop(0);
    net.stop(1);
    assert!(!net.cores[&3].is_current());
}

#[test]
fn one_low_report_does_not_make_a_member_current() {
    let mut net = council(NOBODY, 1);
    let away = net.stop(3);
    assert!(orders(&mut net, 1, 1, 60));
    let low = Status { executed: Sequence(0), ..*net.cores[&1].replica().status_of(ReplicaId(2)).unwrap() };
    net.stop(0);
    net.stop(2);

    net.resume(3, away);
    for id in 0..3 {
        net.step(3, Event::Down(ReplicaId(id)));
    }
    net.step(3, Event::Up(ReplicaId(2)));
    net.step(3, Event::Frame(ReplicaId(2), Frame::Consensus(Message::Status(low))));
    tell(&mut net, 2, 3, Frame::RollCall(RollCall::Answer { has_journal: true, votes: [None, None] }));
    for _ in 0..3_000 {
        net.run(1);
        assert!(!net.cores[&3].is_current() || net.cores[&3].replica().executed() == Sequence(2));
    }
    assert!(net.cores[&3].is_current());
}

#[test]
fn only_the_reports_of_two_members_show_that_a_member_is_behind() {
    let mut net = council(NOBODY, 1);
    let high =
        Status { executed: Sequence(1_000_000), ..*net.cores[&1].replica().status_of(ReplicaId(2)).unwrap() };
    net.stop(0);
    for (reporter, is_behind) in [(2, false), (1, true)] {
        net.step(3, Event::Frame(ReplicaId(reporter), Frame::Consensus(Message::Status(high))));
        net.step(3, Event::Down(ReplicaId(0)));
        assert_eq!(net.cores[&3].goal(), Some(high.executed));
        assert_eq!(net.cores[&3].is_surely_behind(), is_behind);
    }
}

#[test]
fn a_member_gets_no_entries_while_it_asks_for_a_pause_and_the_waiting_ones_afterwards() {
    for is_end_lost in [false, true] {
        let mut net = council(NOBODY, 0);
        net.stop(0);
        net.stop(2);
        tell(&mut net, 3, 1, Frame::Pause(Pause::Begin));
        net.submit(1, &commitment(0));
        net.run(1_000);
        assert_eq!(net.cores[&3].view().waiting_entries, 0);

        if is_end_lost {
            net.run(2_600);
        } else {
            tell(&mut net, 3, 1, Frame::Pause(Pause::End));
        }
        net.run(5);
        assert_eq!(net.cores[&3].view().waiting_entries, 1);
    }
}

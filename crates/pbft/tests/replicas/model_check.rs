//! A bounded model check of the shipped replica with `stateright`. It covers small councils with every order
//! of delivery, loss and timeout up to a depth, over two view changes and the end of an epoch. With as many
//! traitors as a council tolerates, agreement must hold; with one more it must break, which shows that the
//! check can fail.
//!
//! Each scenario is searched breadth first. The depth counts deliveries and timeouts after the scenario's
//! start, and a message that is not delivered within the depth counts as lost. A message for a view or epoch
//! that its recipient has not begun waits in the network, because the replica would have stored it until
//! then. Random walks then continue until no step is left.
//!
//! Agreement also counts as broken if an honest member halts or can be convicted by its votes.

#![expect(clippy::print_stdout, reason = "the check prints its findings")]

use jurat_pbft::{Change, Roster};
use stateright::{Checker as _, Model as _};

use crate::{
    forge::{council, id, key},
    model::{
        Case, DECIDED_IN, TWO_SEQUENCES, World, counterexample, explore,
        rosters::{Disaster, Flaw, NO_DEAD_END, ONE_QUORUM, RECOVERED},
        walk,
    },
};

/// A council of four members with these traitors.
fn four(traitors: &[usize]) -> World {
    World::new(Case { size: 4, traitors: traitors.to_vec(), change: None, asleep: None, view_changes: 2 })
}

/// The primary shows A to members 1 and 2 and B to member 3; 1 and 2 prepare A.
const PREPARED: [&str; 5] = [
    "0 -> 1: PrePrepare A at 1 in view 0",
    "0 -> 2: PrePrepare A at 1 in view 0",
    "0 -> 3: PrePrepare B at 1 in view 0",
    "1 -> 2: Prepare A at 1 in view 0",
    "2 -> 1: Prepare A at 1 in view 0",
];
/// Afterwards, member 1 decides A with the help of the traitor.
const DECIDED: [&str; 2] = ["0 -> 1: Commit A at 1 in view 0", "2 -> 1: Commit A at 1 in view 0"];
/// Members 2 and 3 then leave for the next view.
const LEFT: [&str; 2] = ["2 loses patience", "3 loses patience"];
/// Member 1 then joins them and begins this view without knowing what the traitor knows; both prepare again.
const BEGUN: [&str; 6] = [
    "2 -> 1: ViewChange to 1",
    "3 -> 1: ViewChange to 1",
    "1 -> 2: NewView 1",
    "0 -> 2: Prepare A at 1 in view 1",
    "2 -> 1: Prepare A at 1 in view 1",
    "0 -> 1: Prepare A at 1 in view 1",
];
/// Member 3 then begins the view too, and leaves for a second view, led by member 2.
const LEFT_AGAIN: [&str; 4] =
    ["1 -> 3: NewView 1", "2 loses patience", "3 loses patience", "3 -> 2: ViewChange to 2"];

#[test]
fn with_one_traitor_agreement_holds() {
    let scenarios: [(&str, Vec<&str>, usize); 5] = [
        ("from the beginning", vec![], 2),
        ("after two prepared", PREPARED.to_vec(), 2),
        ("after one decided and two left", [&PREPARED[..], &DECIDED, &LEFT].concat(), 2),
        ("after the new view began", [&PREPARED[..], &DECIDED, &LEFT, &BEGUN].concat(), 2),
        ("after two left it again", [&PREPARED[..], &DECIDED, &LEFT, &BEGUN, &LEFT_AGAIN].concat(), 2),
    ];
    let mut decided = [false; 2];
    for (name, script, depth) in scenarios {
        let report = explore(four(&[0]).play(&script), depth);
        println!("{name}: {} worlds within {depth} steps", report.unique_state_count());
        assert_eq!(counterexample(&report), None, "{name}");
        assert!(report.unique_state_count() > 1_000, "{name}: too few worlds for a check");
        for (decided, name) in decided.iter_mut().zip(DECIDED_IN) {
            *decided |= report.discovery(name).is_some();
        }
    }
    assert_eq!(decided, [true; 2], "both views decide something within reach");
}

/// Random walks reach the full depth of a history, which an exhaustive search does not.
#[test]
fn with_one_traitor_agreement_holds_wherever_one_walks() {
    let report = walk(four(&[0]), 20_000);
    println!("{} worlds, up to {} steps from the beginning", report.state_count(), report.max_depth());
    assert_eq!(counterexample(&report), None);
    for reached in [TWO_SEQUENCES, DECIDED_IN[0]] {
        assert!(report.discovery(reached).is_some(), "no {reached}");
    }
}

/// A member that has complained goes on voting, and leaves the view at a moment that others choose.
#[test]
fn with_complaints_agreement_holds() {
    let start = || {
        World::with_complaints(Case {
            size: 4,
            traitors: vec![0],
            change: None,
            asleep: None,
            view_changes: 2,
        })
    };
    let complained = [&PREPARED[..], &LEFT, &DECIDED].concat();
    let heard = ["0 -> 2: Complaint about 0", "2 -> 3: Complaint about 0"];
    assert_eq!(counterexample(&explore(start().play(&complained), 2)), None);

    let begun = explore(start().play(&complained).play(&heard).play(&BEGUN), 2);
    assert_eq!(counterexample(&begun), None);
    assert!(begun.discovery(DECIDED_IN[1]).is_some());
    assert_eq!(counterexample(&walk(start(), 5_000)), None);
}

/// Members 1 and 2 execute A and prepare C, while member 3 has accepted B. They then sign an extra checkpoint, which the
/// traitor can complete for one of them, or show only in its call.
#[test]
fn with_extra_checkpoints_agreement_holds() {
    let case = Case { size: 4, traitors: vec![0], change: None, asleep: None, view_changes: 2 };
    let start = World::with_complaints(case).with_extra_checkpoints();
    let said = ["Commit A at 1 in view 0", "PrePrepare C at 2 in view 0", "Prepare C at 2 in view 0"];
    let script: Vec<String> = said.iter().flat_map(|what| told(&[1, 2], what)).collect();
    let signed = start.play(&PREPARED).play_all(&script).play(&["1 loses patience", "2 loses patience"]);
    assert_eq!(counterexample(&explore(signed.clone(), 2)), None);
    assert_eq!(counterexample(&walk(signed.clone(), 2_000)), None);

    let called = signed
        .play_all(&told(&[2], "Checkpoint 1"))
        .play_all(&told(&[1, 2, 3], "Complaint about 0"))
        .play(&["2 -> 1: ViewChange to 1, prepared [\"C\"], stable 1"]);
    assert_eq!(counterexample(&explore(called.clone(), 2)), None);

    let said = ["ViewChange to 1", "NewView 1", "Prepare C at 2 in view 1", "Commit C at 2 in view 1"];
    let decided = explore(called.play_all(&said.map(String::from)), 1);
    assert_eq!(counterexample(&decided), None);
    assert!(decided.discovery(DECIDED_IN[1]).is_some());
}

/// The same search must find a counterexample with one more traitor.
#[test]
fn with_two_traitors_a_counterexample_is_found() {
    let start = four(&[0, 2]).play(&[
        "0 -> 1: PrePrepare A at 1 in view 0",
        "0 -> 3: PrePrepare B at 1 in view 0",
        "2 -> 1: Prepare A at 1 in view 0",
        "2 -> 3: Prepare B at 1 in view 0",
        "2 -> 1: Commit A at 1 in view 0",
        "2 -> 3: Commit B at 1 in view 0",
    ]);
    let report = explore(start, 2);
    let steps = counterexample(&report).unwrap();
    println!(
        "after {} worlds, from both one Commit short:\n{}",
        report.unique_state_count(),
        steps.join("\n")
    );
    assert_eq!(steps.len(), 2, "the shortest: one Commit for each");

    let report = walk(four(&[0, 2]), 20_000);
    let steps = counterexample(&report).unwrap();
    println!("after {} worlds, from the beginning:\n{}", report.state_count(), steps.join("\n"));
}

/// Descriptions of a message to each of these members, for [`World::play_all`].
fn told(members: &[usize], what: &str) -> Vec<String> {
    members.iter().map(|member| format!("-> {member}: {what}")).collect()
}

/// Five members, of which member 0 is a traitor and the primary. Batch A removes member 4, which receives
/// nothing. The others execute A and prepare C after it. Only the traitor's Checkpoint is missing to end the
/// epoch.
fn ending() -> World {
    let case = Case {
        size: 5,
        traitors: vec![0],
        change: Some(Change::Remove(id(4))),
        asleep: Some(4),
        view_changes: 2,
    };
    let said =
        ["PrePrepare A at 1", "PrePrepare C at 2", "Prepare A at 1", "Prepare C at 2", "Commit A at 1"];
    let script: Vec<String> = said.iter().flat_map(|what| told(&[1, 2, 3], what)).collect();
    World::new(case).play_all(&script)
}

/// The traitor shows the end of the epoch to members 1 and 2 in a call for a view, and to member 3 as a
/// Checkpoint. It then makes only member 3 decide D.
fn crossed() -> World {
    let calls = told(&[1, 2], "ViewChange to 1, prepared [\"C\"], stable 1, the last");
    let checkpoints = told(&[1, 2, 3], "Checkpoint 1");
    let proposed = told(&[2, 3], "PrePrepare D at 2 in view 0 of epoch 1");
    let prepared = told(&[2, 3], "Prepare D at 2 in view 0 of epoch 1");
    let decided = told(&[3], "Commit D at 2 in view 0 of epoch 1");
    let script = [calls, checkpoints, proposed, prepared, decided].concat();
    let world = ending().play_all(&script);
    assert!(world.decided_sequences(2), "3 decides D");
    world.play(&["1 loses patience", "2 loses patience"])
}

/// Member 1 then begins the next view with the available calls, and prepares the resulting proposals together
/// with member 2.
fn crossed_and_begun() -> World {
    let begun = ["2 -> 1: ViewChange to 1", "0 -> 1: ViewChange to 1", "-> 1: Batch", "1 -> 2: NewView 1"];
    let prepared = told(&[1, 2], "Prepare C at 2 in view 1 of epoch 1");
    let script = [begun.map(String::from).to_vec(), told(&[2], "Batch"), prepared].concat();
    crossed().play_all(&script)
}

/// Member 0 is the primary and leaves; member 1 is a traitor and the next primary. Member 4 executes the last
/// batch of the epoch in view 0, the others in view 1. The traitor begins view 1 for member 4 with the proof
/// that the epoch is over. In the next epoch the traitor is silent, and member 2 leads view 1.
fn begun_with_the_end() -> World {
    let case = Case {
        size: 5,
        traitors: vec![1],
        change: Some(Change::Remove(id(0))),
        asleep: None,
        view_changes: 2,
    };
    let said = ["PrePrepare A at 1", "PrePrepare D at 2", "Prepare A at 1", "Prepare D at 2"];
    let prepared: Vec<String> = said.iter().flat_map(|what| told(&[2, 3, 4], what)).collect();
    let world = World::new(case).play_all(&prepared).play_all(&told(&[4], "Commit A at 1"));
    assert!(world.decided_sequences(1), "4 decides A");
    let world = world.play(&["0 loses patience", "2 loses patience", "3 loses patience"]);
    let said = ["NewView 1", "Prepare A at 1 in view 1", "Commit A at 1 in view 1"];
    let decided: Vec<String> = said.iter().flat_map(|what| told(&[0, 2, 3], what)).collect();
    let world = world.play_all(&decided);
    let ended =
        [told(&[4], "NewView 1, proposes [\"D\"]"), told(&[4], "Batch"), told(&[2, 3, 4], "Checkpoint 1")];
    let world = world.play_all(&ended.concat());
    world.play(&[
        "2 loses patience",
        "3 loses patience",
        "3 -> 2: ViewChange to 1",
        "1 -> 2: ViewChange to 1",
    ])
}

#[test]
fn with_one_traitor_agreement_holds_across_epochs() {
    let scenarios = [
        ("at the end of an epoch", ending(), 2),
        ("after one decided in the next", crossed(), 2),
        ("after a view change in the next", crossed_and_begun(), 2),
        ("after a view that began with the end", begun_with_the_end(), 2),
    ];
    for (name, start, depth) in scenarios {
        let report = explore(start, depth);
        println!("{name}: {} worlds within {depth} steps", report.unique_state_count());
        assert_eq!(counterexample(&report), None, "{name}");
    }
    let report = walk(ending(), 5_000);
    println!("{} worlds, up to {} steps after the end of an epoch", report.state_count(), report.max_depth());
    assert_eq!(counterexample(&report), None);
}

/// Member 0 rejoins as process 4, and batch A renews its key. Its old process still runs, as a traitor.
#[test]
fn agreement_holds_while_a_member_rejoins_beside_its_old_process() {
    let change = Some(Change::Renew { member: id(0), key: key(4).verifying_key() });
    let start = World::new(Case { size: 4, traitors: vec![0], change, asleep: None, view_changes: 1 });
    let lines = |lines: &[&str]| lines.iter().map(ToString::to_string).collect::<Vec<_>>();

    let ending = start.clone().play_all(&lines(&[
        "PrePrepare A",
        "PrePrepare C",
        "Prepare A",
        "Prepare C",
        "Commit A",
    ]));
    let begun = ending.clone().play_all(&lines(&["Checkpoint 1", "Decided", "Epoch ends"]));
    let voted =
        ["4 -> 1: PrePrepare", "4 -> 2: PrePrepare", "1 -> 2", "2 -> 1", "1 -> 4", "2 -> 4", "4 -> 1"];
    assert!(begun.clone().play_all(&lines(&voted)).decided_sequences(2), "the new key completes a quorum");

    for world in [start, ending, begun] {
        assert_eq!(counterexample(&explore(world.clone(), 2)), None);
        assert_eq!(counterexample(&walk(world, 1_000)), None);
    }
}

#[test]
fn a_disaster_loses_no_decision_unless_too_many_stand_in() {
    check_disaster([0, 3]);
    check_disaster([3, 0]);
}

/// Members 0 and 3 lose their disks after 3 has decided A, and the first of `lost` stands in. Of the survivors, only
/// member 2 has prepared A.
fn check_disaster(lost: [usize; 2]) {
    let script =
        [told(&[2, 3], "PrePrepare A"), told(&[0, 2, 3], "Prepare A"), told(&[3], "Commit A")].concat();
    let before = four(&[]).play_all(&script);
    assert!(before.decided_sequences(1));

    let called = |standing_in| {
        before.clone().lose_disks(&lost, standing_in).play(&["1 loses patience", "2 loses patience"])
    };
    assert_eq!(counterexample(&explore(called(1), 3)), None);
    assert_eq!(counterexample(&walk(called(1), 1_000)), None);

    // The call of member 2 arrives last.
    let begun = [
        "0 -> 1: ViewChange",
        "3 -> 1: ViewChange",
        "ViewChange",
        "Batch",
        "NewView 1",
        "Batch",
        "in view 1",
    ]
    .map(String::from);
    let recovered = explore(called(1).play_all(&begun), 1);
    assert_eq!(counterexample(&recovered), None);
    assert!(recovered.discovery(DECIDED_IN[1]).is_some());
    assert!(counterexample(&explore(called(2).play_all(&begun), 1)).is_some());
}

/// The search is exhaustive. Two of four members are lost; or four of seven, of which the first has no key.
#[test]
fn whatever_operators_name_one_quorum_votes_and_none_is_blocked() {
    let findings = |size, orders: &[&[usize]], returning: &[usize], flaw| {
        let ids = |members: &[usize]| members.iter().copied().map(id).collect::<Vec<_>>();
        let rosters: Vec<_> = orders.iter().map(|lost| Roster::new(&council(size), &ids(lost))).collect();
        assert!(rosters.iter().all(|roster| roster.fits(&council(size))));

        let report = Disaster { rosters, returning: ids(returning), flaw }.checker().spawn_bfs().join();
        println!("{size} members, {flaw:?}: {} states", report.unique_state_count());
        assert!(report.discovery(RECOVERED).is_some());
        [ONE_QUORUM, NO_DEAD_END]
            .into_iter()
            .filter(|name| report.discovery(name).is_some())
            .collect::<Vec<_>>()
    };

    let of_four = |flaw| findings(4, &[&[0, 3], &[3, 0]], &[0, 3], flaw);
    assert_eq!(of_four(None), [""; 0]);
    assert!(of_four(Some(Flaw::Forgetful)).contains(&ONE_QUORUM));
    assert_eq!(of_four(Some(Flaw::Unordered)), [NO_DEAD_END]);

    let of_seven =
        |flaw| findings(7, &[&[0, 1, 2, 3], &[1, 2, 0, 3], &[1, 3, 0, 2], &[2, 3, 0, 1]], &[1, 2, 3], flaw);
    assert_eq!(of_seven(None), [""; 0]);
    assert_eq!(of_seven(Some(Flaw::Hasty)), [NO_DEAD_END]);
}

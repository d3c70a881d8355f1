//! The step by which a solo log grows, as a reader of its history checks it.

#![expect(clippy::expect_used, reason = "a test fails by panicking")]

use jurat_council::{ChangeRefusal, CouncilChange, CouncilHistory, EpochStep, policy_for_epoch};
use jurat_log::{Policy, TreeSize, UnixMillis};
use jurat_pbft::ReplicaId;

use crate::support::{genesis, join, newcomer, replace, signed, step};

fn solo() -> CouncilHistory {
    CouncilHistory::new(genesis(1)).expect("a history")
}

fn invite(history: &CouncilHistory, members: [u8; 3]) -> CouncilChange {
    let newcomers = members.map(|member| newcomer(history, member));
    let invitation = CouncilChange::invitation(history.epoch(), UnixMillis(7), newcomers);
    signed(history, invitation, history.council().quorum())
}

#[test]
fn each_size_of_the_solo_log_has_its_own_operator() {
    let mut history = solo();
    history.push(step(&history, signed(&history, replace(&history, 0, 2), 1), 10, 5)).expect("a replacement");
    let operator = |history: &CouncilHistory, size| {
        history.sole_operator(TreeSize::new(size).expect("a size")).map(|seat| seat.id.0)
    };
    assert_eq!(operator(&history, 10), None, "the log has not grown");

    history.push(step(&history, invite(&history, [3, 4, 5]), 20, 9)).expect("a growth");
    assert_eq!(history.council().members().collect::<Vec<_>>(), [1, 2, 3, 4].map(ReplicaId));
    assert_eq!([10, 11, 20, 21].map(|size| operator(&history, size)), [Some(0), Some(1), Some(1), None]);

    history.push(step(&history, signed(&history, join(&history, 6), 3), 30, 12)).expect("a fifth member");
    assert_eq!(CouncilHistory::from_json(history.to_json().as_bytes()).ok(), Some(history));
}

#[test]
fn only_a_solo_log_invites_and_only_three_different_strangers() {
    let (solo, council) = (solo(), CouncilHistory::new(genesis(4)).expect("a history"));
    assert!(invite(&solo, [2, 3, 4]).follow(&solo).is_ok());
    assert!(invite(&council, [5, 6, 7]).follow(&council).is_err());
    assert!(signed(&solo, join(&solo, 2), 1).follow(&solo).is_err());
    for members in [[2, 3, 2], [2, 3, 3], [2, 3, 1]] {
        let refusal = invite(&solo, members).follow(&solo);
        assert!(matches!(refusal, Err(ChangeRefusal::NameTaken(_))), "{members:?}: {refusal:?}");
    }
    let unsigned =
        CouncilChange::invitation(solo.epoch(), UnixMillis(7), [2, 3, 4].map(|n| newcomer(&solo, n)));
    assert!(matches!(unsigned.follow(&solo), Err(ChangeRefusal::TooFew { .. })));
}

#[test]
fn a_growth_that_is_signed_again_for_another_size_continues_nothing() {
    let [known, forged] = [10, 15].map(|size| {
        let mut history = solo();
        history.push(step(&history, invite(&history, [2, 3, 4]), size, 5)).expect("a growth");
        history
    });
    let mut longer = forged;
    longer.push(step(&longer, signed(&longer, join(&longer, 5), 3), 20, 9)).expect("the council's own step");
    assert!(longer.continues(&solo()) && !longer.continues(&known));
}

/// The link names only the first newcomer.
#[test]
fn the_certificate_binds_all_three_newcomers() {
    let mut history = solo();
    let certified = step(&history, invite(&history, [2, 3, 4]), 10, 5);
    for members in [[2, 3, 5], [2, 4, 3]] {
        let other = EpochStep { change: invite(&history, members), ..certified.clone() };
        assert!(history.push(other).is_err(), "{members:?}");
    }
    history.push(certified).expect("the step that was certified");
}

#[test]
fn a_policy_keeps_an_outside_witness_whose_name_a_newcomer_takes() {
    let mut history = solo();
    let own = history.policy_of(history.epoch()).expect("a policy").expect("a policy").to_string();
    let key = genesis(5).members()[4].cosign.to_string();
    let demand = format!("witness node-2 {key}\ngroup both all council node-2\nquorum both");
    let policy = Policy::parse(own.replace("quorum council", &demand).as_bytes()).expect("a policy");

    history.push(step(&history, invite(&history, [2, 3, 4]), 10, 5)).expect("a growth");
    let grown = policy_for_epoch(&policy, &history, history.epoch()).expect("a policy").to_string();
    assert!(grown.contains(&format!("witness node-2-outside {key}\n")), "{grown}");
    assert!(grown.contains("group council 3 node-1 node-2 node-3 node-4\n"), "{grown}");
    assert!(grown.contains(" council node-2-outside\n"), "{grown}");
}

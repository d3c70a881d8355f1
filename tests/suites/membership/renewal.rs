//! Changes by proposal that a rejoin overtakes.

use jurat_tests::Place;

use super::*;

/// Lets these founders approve an action, as their proposal with this number.
fn approved(council: &Council, number: u64, founders: &[Federation], action: &Action) -> ProposalId {
    let proposal = propose(council, number, founders, action);
    for founder in founders {
        operate(council, &founder.decides(number, Act::Approve { proposal, teams: vec![founder.team()] }));
    }
    proposal
}

fn founders(council: &Council, count: usize) -> Vec<Federation> {
    let founders: Vec<_> = (0..count).map(|member| Federation::founder(council, member)).collect();
    for founder in &founders {
        set_up(council, founder);
    }
    founders
}

fn rejoin(council: &Council, member: usize) {
    jurat(["council", "rejoin", path(&council.members()[member].dir)]).success();
    council.run(member);
    until_is(council, member, "member", 1);
}

#[test]
fn a_waiting_replacement_outlasts_a_rejoin_and_restarts() {
    let council = founders_and_newcomer();
    let founders = founders(&council, NEW);
    let paper = Federation::named(&council, "fed:paper");
    operate(&council, &paper.registration());
    let join = joins(&council, 0).joins().unwrap().clone();
    let [link, vote, log, cosign] = *join.keys();
    let name = KeyName::new(join.name.as_str()).unwrap();
    let node = NewMember { federation: paper.id().clone(), name, link, vote, log, cosign };
    let add = approved(&council, 1, &founders[..3], &Action::CouncilAdd(node.into()));
    let remove = approved(&council, 2, &founders[..3], &Action::CouncilRemove(founders[3].id().clone()));
    council.give_history(NEW, &history(&council, 1).to_json());
    council.until_same_log(1);

    // Without this member and the newcomer, the next council could not decide. So the change waits.
    council.stop(2);
    let change = MembershipChange::Replace { leave: ReplicaId(3), join };
    let change = CouncilChange::new(Epoch(0), change).by_proposals(add, remove);
    let body = format!("{{\"change\":\"{}\"}}", BASE64.encode(&change.encode()));
    let answer =
        council.http(1).post("/api/v1/council/changes", "application/json", body.as_bytes()).unwrap();
    assert_eq!(answer.status, 202, "{}", answer.text());
    rejoin(&council, 2);

    (0..NEW).for_each(|member| _ = council.stop(member));
    (0..=NEW).for_each(|member| council.run(member));
    until_is(&council, NEW, "member", 2);
    until_is(&council, 3, "former member", 2);
    assert_eq!(history(&council, NEW).steps()[1].change.proposal(), Some(add));

    until_is(&council, 1, "member", 2);

    // The successor proves the time of the first entry, by the checkpoint that ends with it.
    let leaf = jurat(["log", "entry", "0", "--log", &council.url(1), "--json"]).success().json();
    let receipt = format!("/api/v1/receipts/{}", leaf["leaf_hash"].as_str().unwrap());
    let time = |member| council.http(member).get(&receipt).unwrap().json()["batch_time"].clone();
    assert!(time(1).is_string());
    until_true("the first checkpoint", || time(NEW) == time(1));
}

#[test]
fn a_member_does_not_void_the_request_for_its_removal_by_rejoining() {
    let council = Council::found_at((0..5).map(|_| Place::default()).collect());
    (0..5).for_each(|member| council.run(member));
    council.until_connected();
    let founders = founders(&council, 5);
    let (request, node) = (council.dir().join("request"), council.url(1));
    jurat(["council", "leave", "--member", "node-5", "--council", &node, "-o", path(&request)]).success();
    let remove = approved(&council, 1, &founders[..4], &Action::CouncilRemove(founders[4].id().clone()));

    council.stop(4);
    rejoin(&council, 4);
    until_is(&council, 1, "member", 1);
    let other = CouncilChange::new(Epoch(0), MembershipChange::Remove(ReplicaId(3))).by_proposal(remove);
    assert_refused(&submit(&council, 1, &other), "is for another change");

    jurat(["council", "submit", path(&request), "--proposal", &remove.to_string(), "--node", &node])
        .success();
    until_is(&council, 4, "former member", 2);
}

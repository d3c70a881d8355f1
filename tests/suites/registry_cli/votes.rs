//! The council's votes: any quorum decides, and they follow a member's replacement.

use jurat_tests::{path, until_true};
use serde_json::json;

use crate::registry_cli::{Office, operator};

#[test]
fn any_three_of_four_decide_with_one_command_each_and_two_never() {
    let office = Office::open();
    let node = office.council.url(0);
    let propose = |by, what: &str| {
        let proposed = office.ask(&format!("proposal create {what} --description x {}", operator(by)));
        proposed["proposal"].as_str().unwrap().to_owned()
    };
    let approve = |id: &str, by: &str| office.read(&format!("proposal approve {id} {by}"));

    let id = propose(2, "--writers known");
    assert!(office.read("status").contains(&format!("\n    jurat proposal show {} --node http", &id[..12])));
    assert!(office.run("doctor ../council/node-1").stdout.contains("fed:node-2 proposes log.writers"));
    assert!(office.run("doctor --strict ../council/node-1").stderr.contains("fed:node-2 proposes"));
    assert_eq!(office.ask("pending --as fed:node-1")["decide"][0]["proposal"], id);
    until_true("the gauge to rise", || office.council.metric(0, "jurat_waiting_votes") == 1);
    let rejected = office.read(&format!("proposal reject {id} {}", operator(4)));
    assert!(rejected.contains("waits for 2 of fed:node-1, fed:node-3"), "{rejected}");
    approve(&id, &operator(1));
    assert!(!office.read("status").contains("proposes"));
    assert!(approve(&id, &operator(3)).contains("approved and carried out"));

    // A dissolution does not lower the quorum, and a replaced member's ballot leaves with it.
    office.ask(&format!("federation dissolve {}", operator(3)));
    let id = propose(1, "--set-policy trust.success-step=250");
    assert!(approve(&id, &operator(4)).contains("waits for 1 of fed:node-2, fed:node-3"));
    office.json(&format!("council replace new --member node-4 --name node-4 --council {node}"));
    for number in 1..=3 {
        office.json(&format!("council sign new/node-4.change ../council/node-{number} --council {node}"));
    }
    let submitted = office.read("council submit new/node-4.change");
    assert!(submitted.contains("needs a federation to propose: node-4+"), "{submitted}");
    until_true("the successor to be asked", || {
        office.read(&format!("proposal show {id}")).contains("(node node-4)")
    });
    assert!(approve(&id, &operator(3)).contains("waits for 1 of"));
    assert!(approve(&id, "--key new").contains("approved and carried out"));
    let lone = office.run(&format!("proposal create --writers open --description x --key new --node {node}"));
    assert!(lone.stderr.contains("found no federation of this node"), "{lone:?}");
    assert_eq!(office.run(&format!("federation enrol fed:node-1 --key new --node {node}")).code, Some(2));
    office.ask("federation register fed:new --name new --admin new --key new");
    let proposed = office.read("proposal create --writers open --description x --as fed:new --key new");
    assert!(proposed.contains("waits for 2 of"), "{proposed}");

    let replayed = || office.json(&format!("registry replay --log {node} --council {node}"));
    until_true("the vote to be replayed", || replayed()["policy"]["trust.success-step"] == 250);
}

#[test]
fn under_the_fourth_rules_the_newcomer_votes_and_the_former_member_does_not() {
    let office = Office::under_fourth_rules();
    let node = office.council.url(0);
    let members = office.council.members();
    let dir = |member: usize| path(&members[member].dir);
    let id = |member: usize| format!("fed:{}", members[member].name);
    for member in [0, 1, 3] {
        let admin = format!("--as {} --key {}", id(member), dir(member));
        office.make_keys(&[&format!("board-{member}")]);
        office.ask(&format!("federation configure --min-teams 1 {admin}"));
        office.ask(&format!(
            "federation add-team board --member board-{member}.pub --key board-{member}.key {admin}"
        ));
    }
    office.register("paper");
    office.register("guest");

    office.json(&format!("council replace new --member {} --name new --council {node}", members[3].name));
    for member in 0..3 {
        office.json(&format!("council sign new/new.change {} --council {node}", dir(member)));
    }
    office.ask("council submit new/new.change");
    let lacks_vote = || {
        office.run(&format!("status --node {node}")).stdout.contains("without a vote in the registry: new")
    };
    until_true("status to name the member without a vote", lacks_vote);

    let board =
        |member| format!("--as {} --team board --key {} --key board-{member}.key", id(member), dir(member));
    let propose =
        format!("proposal create --admit fed:guest --description x {} --affects {}", board(0), id(1));
    office.refuses(&format!("{propose} --affects {}", id(3)), "needs 3 federations of the council");

    let adopt = format!("proposal create --adopt-rules 5 --description x {} --node {node}", operator(1));
    let too_few = office.run(&format!("{adopt} --affects {} --affects {}", id(1), id(3)));
    assert!(too_few.stderr.contains("1 more of the members' federations (fed:node-3)"), "{too_few:?}");
    assert!(
        too_few.stdout.contains("federation register fed:new-seat") && !too_few.stdout.contains("configure")
    );

    let summary = office.council.http(0).get("/api/v1/registry").unwrap().json();
    let link = summary["members_without_vote"][0].as_str().unwrap();
    office.ask(&format!("federation add-keys {link} --threshold 1 --as fed:paper --key paper.key --key new"));
    assert!(!lacks_vote());
    let proposed = office.ask(&format!("{propose} --affects fed:paper"));
    for voter in [&board(1), "--as fed:paper --team board --key paper.key --key paper-board.key"] {
        office.ask(&format!("proposal approve {} {voter}", proposed["proposal"].as_str().unwrap()));
    }
    assert_eq!(office.ask("federation show fed:guest")["admitted"], true);

    let replayed = || office.json(&format!("registry replay --log {node} --council {node}"));
    let size = office.ask("registry show")["log_size"].clone();
    until_true("the whole log to be served", || replayed()["log_size"] == size);
    assert_eq!(replayed()["council"], json!([id(0), id(1), id(2), "fed:paper"]));

    for source in [format!("--node {node}"), format!("--log {node} --council {node}")] {
        let has_left = |member| {
            office.run(&format!("federation show {} {source}", id(member))).stdout.contains("has left")
        };
        assert_eq!([0, 3].map(has_left), [false, true]);
    }
}

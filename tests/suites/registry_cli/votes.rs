//! A member is replaced by signatures, and the registry's votes follow.

use jurat_tests::{path, until_true};
use serde_json::json;

use crate::registry_cli::Office;

#[test]
fn the_newcomer_votes_and_the_former_member_does_not() {
    let office = Office::open();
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

//! Three operators adopt the fifth rules by the steps that the command prints, while the fourth is away.

use jurat_tests::{Council, Finished, until_true};

use crate::registry_cli::{Office, operator};

/// Stops the fourth member, adopts the rules, and holds a vote under them. `run` runs a command in a directory beside
/// `council`, in which `node-N-board.key` is the key of any team of `fed:node-N`.
pub(crate) fn adopt_without_the_fourth(council: &Council, run: impl Fn(&str) -> Finished) {
    assert!(council.stop(3).success());
    let node = council.url(0);
    let ask = |line: &str| run(&format!("{line} --node {node}"));
    let adopt = format!("proposal create --adopt-rules 5 --description x {}", operator(1));
    assert!(ask(&adopt).stderr.contains("leave out absent operators"));

    let steps = ask(&format!("{adopt} --affects fed:node-2 --affects fed:node-3")).stdout;
    let mut id = String::new();
    for step in steps.lines().filter_map(|line| line.strip_prefix("  jurat ")) {
        let Some((_, rest)) = step.split_once("--as fed:node-") else {
            run(step).success();
            continue;
        };
        let step = step.replace("ADMIN", &format!("../council/node-{}", &rest[..1]));
        let step = step.replace("TEAM-KEY", &format!("node-{}-board.key", &rest[..1])).replace("ID", &id);
        id += ask(&format!("{step} --json")).success().json()["proposal"].as_str().unwrap_or_default();
    }
    assert_eq!(ask("registry show --json").json()["rules"], 5, "{steps}");

    let propose =
        format!("proposal create --set-policy trust.success-step=250 --description x {} --json", operator(1));
    let proposed = ask(&propose).success().json();
    for number in (2..=council.members().len()).filter(|number| *number != 4) {
        ask(&format!("proposal approve {} {}", proposed["proposal"].as_str().unwrap(), operator(number)))
            .success();
    }
    let replayed = || run(&format!("registry replay --log {node} --council {node} --json")).success().json();
    until_true("the vote to be replayed", || replayed()["policy"]["trust.success-step"] == 250);
}

#[test]
fn founders_that_all_have_teams_do_not_wait_for_the_absent_one_as_a_witness() {
    let office = Office::under_fourth_rules();
    for number in 1..=4 {
        let (admin, board) = (operator(number), format!("node-{number}-board"));
        office.make_keys(&[&board]);
        office.ask(&format!("federation configure --recoverable --min-teams 1 {admin}"));
        office.ask(&format!("federation add-team board --member {board}.pub --key {board}.key {admin}"));
    }
    let stuck = office.run(&format!(
        "proposal create --adopt-rules 5 --description x --affects fed:node-2 --affects fed:node-3 --team board \
         --key node-1-board.key {} --node {}",
        operator(1),
        office.council.url(0)
    ));
    assert!(stuck.success().stderr.contains("it can't pass"), "{stuck:?}");

    office.make_keys(&["ana"]);
    office.ask("federation enrol fed:node-1 --key ana.key");
    let enrol = format!("federation add-attestors ana.enrol {}", operator(1));
    office.refuses(&enrol, "needs version 5");
    adopt_without_the_fourth(&office.council, |line| office.run(line));
    office.ask(&enrol);

    office.council.run(3);
    office.council.until_same_log(1);
}

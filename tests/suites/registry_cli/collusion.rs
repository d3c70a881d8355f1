//! A pair that names a stranger in each deal, so that the registry doesn't count it.

use jurat_tests::{Council, Place};
use serde_json::json;

use super::Office;

#[test]
fn the_report_sees_a_pair_through_the_strangers_in_its_deals() {
    let solo = Council::found_at(vec![Place::default()]);
    solo.run(0);
    solo.until_answers(0);
    let office = Office::of(solo);
    let by = |name: &str| format!("--as fed:{name} --team board --key {name}.key --key {name}-board.key");
    for name in ["lab", "press", "puppet"] {
        office.register(name);
    }
    let deal = |number: usize, proposer: &str, partner: &str| {
        let parties = format!("--affects fed:{partner} --affects fed:puppet");
        let made = office.ask(&format!(
            "proposal create --action data.share --description {number} {parties} {}",
            by(proposer)
        ));
        for approver in [proposer, partner, "puppet"] {
            office.ask(&format!("proposal approve {} {}", made["proposal"].as_str().unwrap(), by(approver)));
        }
    };

    deal(1, "lab", "press");
    deal(2, "lab", "press");
    deal(3, "press", "lab");
    assert_eq!(office.ask("collusion report")["health"], "healthy");
    deal(4, "press", "lab");
    let report = office.ask("collusion report");
    let pair = json!([["fed:lab", "fed:press"]]);
    assert_eq!([&report["rings"], &report["behind_strangers"]], [&pair, &pair]);
    assert_eq!(report["health"], "warning");
    assert!(office.read("collusion report").contains("strangers in their deals"));

    let made = office.ask(&format!(
        "proposal create --action data.share --description more --affects fed:press --affects fed:puppet {}",
        by("lab")
    ));
    let id = made["proposal"].as_str().unwrap();
    for (line, is_of_the_pair) in [
        ("collusion show fed:press".to_owned(), true),
        ("collusion show fed:puppet".into(), false),
        (format!("collusion risk {id} --approver fed:press"), true),
        (format!("collusion risk {id} --approver fed:puppet"), false),
        (format!("proposal check {id}"), true),
    ] {
        let said = office.run(&format!("{line} --node {}", office.council.url(0)));
        assert_eq!(said.stderr.contains("fed:lab and fed:press as a ring"), is_of_the_pair, "{said:?}");
    }

    // The registry's refusals are certified, and stay as they are.
    deal(5, "lab", "press");
}

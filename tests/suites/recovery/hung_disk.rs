//! A member whose disk hangs keeps its links, but neither it nor the others take it for healthy.

use std::fs;

use jurat_tests::{Council, preload, until_true};

use super::{attest, run};

#[test]
fn a_hung_disk_is_a_problem_at_every_member_until_it_answers() {
    let council = Council::found();
    let switch = council.dir().join("hang");
    (0..3).for_each(|member| council.run(member));
    council.run_with(3, |node| _ = node.env("LD_PRELOAD", preload("hung_disk")).env("HANG_WHILE", &switch));
    council.until_connected();
    attest(&council, 0, "first");
    let is_listed = |member: usize| {
        let found =
            if member == 3 { "the disk hangs" } else { "node-4 is connected, but has stopped cosigning" };
        council.status(member).unwrap()["problems"].to_string().contains(found)
    };

    fs::write(&switch, "").unwrap();
    for name in ["second", "third", "fourth", "fifth"] {
        attest(&council, 0, name);
    }
    until_true("all members to list the problem", || (0..4).all(is_listed));
    assert_eq!(run(&council, "status council/node-1").stdout.matches("NOT COSIGNING").count(), 1);
    assert_eq!(council.http(3).get("/readyz").unwrap().status, 503);

    fs::remove_file(&switch).unwrap();
    until_true("the problem to end", || !(0..4).any(is_listed));
}

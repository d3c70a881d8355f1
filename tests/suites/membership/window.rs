//! Operators see which members have not learnt of a change.

use jurat_tests::{jurat, path, until};
use serde_json::{Value, json};

use super::{NEW, founders_and_newcomer, history, until_is};

/// The place of the member that misses the change.
const ABSENT: usize = 3;

#[test]
fn submit_status_and_doctor_name_a_member_that_has_missed_a_change() {
    let council = founders_and_newcomer();
    let members = council.members();
    let (node, absent) = (council.url(1), &members[ABSENT].name);
    council.give_history(NEW, &history(&council, 1).to_json());
    council.run(NEW);
    assert_eq!(
        super::submit(&council, 1, &super::change(&council, 0, super::joins(&council, 0), &[0, 1, 2])).status,
        200
    );
    (0..=NEW).for_each(|member| until_is(&council, member, "member", 1));

    // The four others end the epoch, and three of them form the next one's quorum.
    council.kill(ABSENT);
    let leave = council.dir().join("leave.change");
    jurat(["council", "leave", "--member", &members[0].name, "--council", &node, "-o", path(&leave)])
        .success();
    for signer in [0, 1, 2, NEW] {
        jurat(["council", "sign", path(&leave), path(&members[signer].dir)]).success();
    }
    let submitted = jurat(["council", "submit", path(&leave), "--node", &node]);
    submitted.success();
    let said = submitted.stdout.lines().find(|line| line.contains("have not reported epoch 2"));
    assert!(said.is_some_and(|line| line.contains(absent)), "{}", submitted.stdout);

    let until_named = |names: Value| {
        until("the members in an older epoch", || {
            let status = council.status(1).ok_or("no answer")?;
            if status["in_older_epoch"] == names { Ok(()) } else { Err(status.to_string()) }
        });
    };
    until_named(json!([absent]));
    let doctor = jurat(["doctor", path(&members[1].dir)]);
    assert!(doctor.stdout.contains(&format!("have not reported epoch 2: {absent}")), "{}", doctor.stdout);

    // With the newest history, the member knows of the change before it has a link.
    council.give_history(ABSENT, &history(&council, 1).to_json());
    council.run(ABSENT);
    until_is(&council, ABSENT, "member", 2);
    until_named(Value::Null);
}

//! The signed lies of old keys, as a mirror judges and dates their checkpoints.

#[path = "../../../../../packages/receipts/lies/table.rs"]
mod table;

use jurat_api::time::rfc3339_seconds;
use jurat_log::SubjectProof;

use self::table::Telling;
use super::*;

fn council_and_note(telling: &Telling) -> (FollowedCouncil, Note) {
    let history = CouncilHistory::from_json(telling.bytes("anchor")).unwrap();
    let proof = SubjectProof::parse(telling.bytes("proof")).unwrap();
    (FollowedCouncil::new(history), Note::parse(proof.checkpoint().unwrap().as_bytes()).unwrap())
}

#[test]
fn only_present_members_date_a_mirrors_checkpoint() {
    let mut lies = table::lies("proofs");
    lies.retain(|it| it.lie.text("anchor").starts_with('{'));
    assert!(!lies.is_empty());
    for it in &lies {
        for telling in [&it.honest, &it.lie] {
            let (council, note) = council_and_note(telling);
            // A saved proof keeps the word of former members, but a mirror's date is a claim about today.
            let is_former = telling.expect["dated_by"]["former_members"] == true;
            let expected = if is_former { None } else { telling.expect["as_of"].as_str() };
            let time = council.time(&note).map(|time| rfc3339_seconds(time.0 / 1000));
            assert_eq!(time.as_deref(), expected, "{}", it.name);
        }
    }
}

#[test]
fn a_mirror_takes_no_checkpoint_from_before_a_change() {
    let it = table::named("proofs", "present members refresh a size before the change");
    let [at_change, before] = [&it.honest, &it.lie].map(|telling| {
        let (council, note) = council_and_note(telling);
        council.judge(&note)
    });
    assert!(at_change.is_ok() && before.unwrap_err().starts_with("the source is behind"));
}

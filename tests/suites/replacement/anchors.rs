//! A reader's history grows, and is proof against histories that are cut short, foreign or conflicting.

use std::fs;

use jurat_tests::jurat_in;
use serde_json::Value;

const COUNCIL: &str = include_str!("../../../packages/receipts/changed-council.json");

#[test]
fn the_newest_history_is_kept_and_a_conflict_becomes_evidence() {
    let dir = tempfile::tempdir().unwrap();
    let run = |line: &str| jurat_in(dir.path(), line.split(' '));
    let mut council: Value = serde_json::from_str(COUNCIL).unwrap();
    council["short"] = council["history"].clone();
    council["short"]["epochs"].as_array_mut().unwrap().truncate(1);
    for name in ["history", "conflicting", "short"] {
        fs::write(dir.path().join(name), council[name].to_string()).unwrap();
    }
    run("council new other --members 4").success();

    let keep = |source: &str| run(&format!("council show {source} --keep kept.json --json"));
    assert_eq!(
        keep(&format!("other --network {}", council["history"]["network"].as_str().unwrap())).code,
        Some(1)
    );
    assert_eq!(
        ["short", "history", "short"].map(|source| keep(source).success().json()["epoch"].clone()),
        [1, 3, 3]
    );
    let kept = fs::read(dir.path().join("kept.json")).unwrap();
    assert_eq!(keep("other").code, Some(1));
    assert_eq!(run("council show history --keep other/policy").code, Some(1));

    let conflict = keep("conflicting");
    assert_eq!((conflict.code, fs::read(dir.path().join("kept.json")).unwrap()), (Some(1), kept));
    let advised = conflict.stderr.split_once("\n    jurat ").unwrap().1.trim_end();
    let verdict = run(&format!("{advised} --json")).success().json();
    assert!(verdict["epoch"] == 0 && verdict["both"].as_array().unwrap().len() >= 2, "{verdict}");
    assert_eq!(run("evidence verify short -c kept.json").code, Some(1));
    assert_eq!(run("evidence verify conflicting -c other").code, Some(1));
}

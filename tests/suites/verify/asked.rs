//! Requirements that scripts set for attestor, claim and time, and the limits of what a policy proves.

use std::fs;

use jurat_tests::{Attestor, jurat_in};
use serde_json::{Value, json};

use crate::verify::paper::{Claim, Paper};

#[test]
fn an_attestor_and_a_kind_of_claim_can_be_asked_for() {
    let paper = Paper::new("log.example/paper", 1);
    let failed = Claim {
        by: Attestor::named("lab.example/ana"),
        kind: "https://example.com/test-result",
        predicate: Some(r#"{"result":"FAILED"}"#),
    };
    paper.attest("a", "a.jurat", &failed);
    let verdict = paper.verify(["a", "--json", "--type", failed.kind]).success().json();
    let claimed = (&verdict["predicate_type"], &verdict["predicate"]["result"]);
    assert_eq!(claimed, (&json!("https://example.com/test-result"), &json!("FAILED")));
    assert!(paper.verify(["a"]).stdout.contains(r#"says         {"result":"FAILED"}"#));

    let ana = failed.by.vkey().to_string();
    // A stranger can give their key any name.
    let stranger = Attestor::named("stranger").vkey();
    let stranger = jurat_crypto::Vkey::new(failed.by.vkey().name().clone(), stranger.kind(), *stranger.key());
    let stranger = stranger.to_string();
    for (asked, code, failed) in [
        (&["--attestor", &ana][..], 1, None),
        (&["--attestor", &stranger, "--attestor", &ana, "--type", failed.kind], 0, None),
        (&["--attestor", &ana, "--type", "https://example.com/test-result"], 0, None),
        (&["--attestor", &stranger], 1, Some("attestor")),
        (&["--type", "https://example.com/seen"], 1, Some("type")),
    ] {
        let finished = paper.verify(["a", "--json"].iter().chain(asked));
        let verdict = finished.json();
        assert_eq!((finished.code, verdict["failed"].as_str()), (Some(code), failed), "{asked:?}");
        assert_eq!(json!([verdict["valid"], verdict["receipt_valid"]]), json!([code == 0, failed.is_none()]));
    }
    fs::write(paper.path("ana.pub"), format!("{ana}\r\n")).unwrap();
    paper.verify(["a", "--attestor", "ana.pub", "--type", failed.kind]).success();
    // Whatever was typed there may be secret.
    let typed = paper.verify(["a", "--attestor", "PRIVATE+KEY+ana+1+secret"]);
    assert_eq!(typed.code, Some(2));
    assert!(!format!("{typed:?}").contains("secret"), "{typed:?}");
}

#[test]
fn a_policy_that_asks_for_other_signatures_proves_no_time() {
    let paper = Paper::new("log.example/paper", 1);
    paper.attest("a", "a.jurat", &Claim::by("ana"));
    let agreed = paper.verify(["a", "--details"]).success().stdout.clone();
    assert!(agreed.contains("no later than 2026-01-01T00:00:01Z, by the members' clocks"), "{agreed}");
    fs::write(paper.path("pq"), paper.ml_dsa_policy()).unwrap();
    let say = |more: &[&str]| {
        let arguments = ["verify", "a", "--policy", "pq", "--any-signer", "--details"].iter().chain(more);
        jurat_in(paper.path(".").as_path(), arguments)
    };
    let verdict = say(&["--json"]).success().json();
    assert_eq!((&verdict["valid"], &verdict["batch_time"]), (&json!(true), &Value::Null));
    assert_eq!(verdict["no_later_than"], "2026-01-01T00:00:01Z", "the members date these cosignatures, too");

    // A single member could be the one that lies.
    let policy = paper.ml_dsa_policy();
    let first = |kind| policy.lines().find(|line| line.starts_with(kind)).unwrap();
    fs::write(paper.path("pq"), format!("{}\n{}\nquorum q0\n", first("log"), first("witness"))).unwrap();
    let text = say(&[]).success().stdout.clone();
    assert!(text.contains("this policy proves no time"), "{text}");
    assert!(!text.contains("no later than"), "{text}");
}

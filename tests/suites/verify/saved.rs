//! Policies and receipts as people have them: saved on Windows, sent by mail, opened in an editor.

use std::fs;

use jurat_verify::{Anchor, Outcome, Verifier};

use crate::verify::paper::{Claim, Paper};

/// The ways in which a text is saved, with their names.
fn saved(text: &str) -> Vec<(&'static str, Vec<u8>)> {
    let crlf = text.replace('\n', "\r\n");
    let utf16 = |to_bytes: fn(u16) -> [u8; 2]| {
        format!("\u{feff}{crlf}").encode_utf16().flat_map(to_bytes).collect::<Vec<u8>>()
    };
    vec![
        ("as it was", text.into()),
        ("CR LF", crlf.clone().into()),
        ("a byte-order mark", format!("\u{feff}{text}").into()),
        ("a byte-order mark and CR LF", format!("\u{feff}{crlf}").into()),
        ("UTF-16, little-endian", utf16(u16::to_le_bytes)),
        ("UTF-16, big-endian", utf16(u16::to_be_bytes)),
        ("blanks at the ends of lines", text.replace('\n', " \t\n").into()),
        ("an empty line at the end", format!("{text}\n").into()),
        ("an empty line at the start", format!("\n{text}").into()),
    ]
}

#[test]
fn a_receipt_and_a_policy_hold_however_they_were_saved() {
    let paper = Paper::new("log.example/paper", 1);
    paper.attest("a", "a.jurat", &Claim::by("ana"));
    let receipt = fs::read_to_string(paper.path("a.jurat")).unwrap();
    let outcome = || {
        let anchor = Anchor::parse(fs::read(paper.path("policy")).unwrap()).unwrap();
        let verifier = Verifier::new(anchor).trust(Claim::by("ana").by.vkey().key());
        verifier.verify_path(paper.path("a")).unwrap().outcome()
    };
    let mut receipts = saved(&receipt);
    receipts.push(("no line feed at the end", receipt.trim_end().into()));
    for (how, bytes) in receipts {
        fs::write(paper.path("a.jurat"), bytes).unwrap();
        assert_eq!(outcome(), Outcome::Trusted, "the receipt with {how}");
    }
    let policy = paper.policy();
    let mut policies = saved(&policy);
    policies.push(("no line feed at the end", policy.trim_end().into()));
    for (how, bytes) in policies {
        fs::write(paper.path("policy"), bytes).unwrap();
        assert_eq!(outcome(), Outcome::Trusted, "the policy with {how}");
    }
    // Any other change is still detected.
    let altered = receipt.replace("jurat.batch 0 1 ", "jurat.batch 0 2 ").replace('\n', "\r\n");
    fs::write(paper.path("a.jurat"), altered).unwrap();
    assert_eq!(outcome(), Outcome::Invalid);
}

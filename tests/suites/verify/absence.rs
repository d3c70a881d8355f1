//! Files that an earlier log names without a SHA-256 digest. No proof may claim that nobody attested them.

use std::fs;

use jurat_crypto::Digest;
use jurat_log::STATEMENT_PAYLOAD_TYPE;
use jurat_tests::Attestor;
use serde_json::json;
use sha2::{Digest as _, Sha512};

use crate::verify::paper::Paper;

#[test]
fn absence_is_not_claimed_of_a_file_that_was_attested_by_another_digest() {
    let paper = Paper::new("log.example/paper", 1);
    let sha512 = data_encoding::HEXLOWER.encode(&Sha512::digest("attested"));
    let statement = json!({
        "_type": "https://in-toto.io/Statement/v1",
        "subject": [{"digest": {"sha512": sha512}}],
        "predicateType": "https://example.com/seen",
    });
    let attestation = Attestor::named("ana").sign(STATEMENT_PAYLOAD_TYPE, statement.to_string().as_bytes());
    let note = paper.write_log(attestation);
    for file in ["attested", "never"] {
        fs::write(paper.path(file), file).unwrap();
        let proof =
            format!("jurat/v1/subject-proof\nsubject {}\nabsent\n\n{note}", Digest::of(file.as_bytes()));
        fs::write(paper.path(format!("{file}.proof")), proof).unwrap();
    }
    let verify = |file: &str, more: &[&str]| {
        let proof = format!("{file}.proof");
        paper.verify([file, "--proof", &proof, "--json"].iter().chain(more))
    };
    for (file, code) in [("attested", 1), ("never", 0)] {
        let unasked = verify(file, &[]);
        let verdict = unasked.json();
        assert_eq!(json!([unasked.code, verdict["valid"], verdict["proof_valid"]]), json!([1, false, true]));
        assert_eq!((&verdict["entries"], &verdict["absent"]), (&json!(0), &json!(null)));
        assert_eq!(verdict["stale"], true, "the paper's checkpoint is old");
        let alone = verify(file, &["--absent"]);
        let verdict = alone.json();
        assert_eq!(
            (alone.code, &verdict["valid"], &verdict["checked"]),
            (Some(3), &json!(false), &json!(false))
        );
        let with_log = verify(file, &["--absent", "--log", "log"]);
        assert_eq!(with_log.code, Some(code), "{with_log:?}");
        assert_eq!(with_log.json()["valid"], code == 0);
    }
    // For a missing file, only the SHA-256 digest is known.
    let digest = Digest::of(b"never").to_string();
    let alone = paper.verify([&digest, "--proof", "never.proof", "--absent", "--log", "log"]);
    assert_eq!(alone.code, Some(3), "{alone:?}");
}

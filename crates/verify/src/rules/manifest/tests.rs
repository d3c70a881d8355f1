//! Tests of the format of manifests, with the vectors that all verifiers share.

use std::path::Path;

use proptest::prelude::*;
use serde_json::Value;

use super::*;

fn vectors(kind: &str) -> Vec<Value> {
    let all: Value =
        serde_json::from_str(include_str!("../../../../../tests/vectors/manifests/cases.json")).unwrap();
    all[kind].as_array().unwrap().clone()
}

#[test]
fn manifests_are_read_as_the_vectors_say() {
    for case in vectors("manifests") {
        let parsed = Manifest::parse(case["text"].as_str().unwrap().as_bytes());
        assert_eq!(parsed.is_ok(), case["valid"], "{}: {parsed:?}", case["name"]);
    }
}

#[test]
fn patterns_match_as_the_vectors_say() {
    for case in vectors("patterns") {
        let exclusions = Exclusions::new(vec![case["pattern"].as_str().unwrap().into()]).unwrap();
        assert_eq!(exclusions.cover(case["path"].as_str().unwrap()), case["excluded"], "{case}");
    }
}

#[test]
fn a_million_subjects_are_refused_by_their_number() {
    let text = format!(r#"{{"subject":[{}{{}}]}}"#, "{},".repeat(1_000_000));
    assert!(Manifest::parse(text.as_bytes()).unwrap_err().contains("more than 500000"));
}

#[test]
fn a_manifest_nests_256_levels_deep() {
    let of_depth = |depth: usize| {
        let predicate = format!("{}\"[{{\"{}", r#"{"a":"#.repeat(depth - 1), "}".repeat(depth - 1));
        let predicate = RawValue::from_string(predicate).unwrap();
        let subjects = vec![Item { name: None, content: Content::File(Digest::of(b"")) }];
        Manifest {
            subjects,
            predicate_type: "urn:test".into(),
            predicate: Some(&predicate),
            ..Manifest::default()
        }
        .to_bytes()
    };
    let deepest = String::from_utf8(of_depth(256).unwrap()).unwrap();
    assert!(Manifest::parse(deepest.as_bytes()).is_ok());

    let deeper = deepest.replace("\"[{\"", "[]");
    for refusal in [of_depth(257).unwrap_err(), Manifest::parse(deeper.as_bytes()).unwrap_err()] {
        assert!(refusal.contains("nested deeper than 256 levels"), "{refusal}");
    }
}

proptest! {
    #[test]
    fn a_written_manifest_reads_back_and_stays_in_its_folder(
        names in prop::collection::vec("[aAbé\"]{0,3}[./:\\\\\u{301}]{0,2}[ab.]{0,2}", 1..3),
    ) {
        let item = |name: &String| Item { name: Some(name.clone()), content: Content::File(Digest::of(name.as_bytes())) };
        let manifest = Manifest {
            subjects: names.iter().map(item).collect(),
            exclusions: Some(Exclusions::default()),
            predicate_type: "urn:test".into(),
            ..Manifest::default()
        };
        if let Ok(bytes) = manifest.to_bytes() {
            prop_assert_eq!(Manifest::parse(&bytes).unwrap().subjects, manifest.subjects);
            let mut parts = names.iter().flat_map(|name| Path::new(name).components());
            prop_assert!(parts.all(|part| matches!(part, std::path::Component::Normal(_))));
        }
    }
}

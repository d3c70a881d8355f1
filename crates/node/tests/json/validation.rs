//! Checks lines of output against the shipped `docs/json.schema.json`.

use std::{collections::BTreeMap, sync::LazyLock};

use boon::{Compiler, SchemaIndex, Schemas};
use serde_json::{Value, json};

use crate::json::{
    output_schema,
    page::anchor_of,
    schema::{DEFINITIONS, visit},
};

static VALIDATOR: LazyLock<Validator> = LazyLock::new(Validator::new);

struct Validator {
    schemas: Schemas,
    /// The schema of each section, by its anchor.
    sections: BTreeMap<String, SchemaIndex>,
}

impl Validator {
    fn new() -> Self {
        const URL: &str = "urn:jurat:output";

        // The schema allows unknown fields for the sake of later releases, but this release must print none.
        let mut document = output_schema::shipped();
        visit(&mut document, &|schema| {
            if schema.get("properties").is_some() {
                schema["additionalProperties"] = false.into();
            }
        });
        let names = document["$defs"].as_object().unwrap().keys();
        let anchors: Vec<_> =
            names.filter(|name| name.starts_with(output_schema::COMMAND)).cloned().collect();

        let mut compiler = Compiler::new();
        compiler.enable_format_assertions();
        compiler.enable_content_assertions();
        compiler.add_resource(URL, document).unwrap();

        let mut schemas = Schemas::new();
        let compile = |anchor: String| {
            let index = compiler.compile(&format!("{URL}{DEFINITIONS}{anchor}"), &mut schemas).unwrap();
            (anchor, index)
        };
        let sections = anchors.into_iter().map(compile).collect();
        Self { schemas, sections }
    }
}

/// Checks that a line fits the section with this heading, and has no other fields.
pub(crate) fn check(heading: &str, line: &Value) -> Result<(), String> {
    let section = VALIDATOR.sections[&anchor_of(heading)];
    VALIDATOR.schemas.validate(line, section).map_err(|error| format!("{error:#}"))
}

/// Returns true if a line fits any section.
pub(crate) fn is_described(line: &Value) -> bool {
    VALIDATOR.sections.values().any(|section| VALIDATOR.schemas.validate(line, *section).is_ok())
}

#[test]
fn wrong_values_and_unknown_fields_are_noticed() {
    let line = json!({ "topic": "ab".repeat(32), "bulletins": 1 });
    assert_eq!(check("jurat topic list", &line), Ok(()));
    assert!(is_described(&line));

    for (field, value, complaint) in [
        ("topic", json!("ab"), "does not match pattern"),
        ("bulletins", json!(null), "want integer, but got null"),
        ("colour", json!("red"), "additionalProperties 'colour' not allowed"),
    ] {
        let mut wrong = line.clone();
        wrong[field] = value;
        let error = check("jurat topic list", &wrong).unwrap_err();
        assert!(error.contains(complaint), "{error}");
        assert!(!is_described(&wrong));
    }
}

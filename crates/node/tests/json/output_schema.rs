//! `docs/json.schema.json`: the tables of `docs/json.md`, for validators and code generators.

use std::fs;

use serde_json::{Value, json};

use crate::{
    json::{
        layout,
        page::{self, HEADING, PAGE, anchor_of, type_in},
        schema::{DEFINITIONS, reference_to},
    },
    pages::{in_repository, keep_current},
};

/// The start of the name of each section's definition.
pub(crate) const COMMAND: &str = "jurat-";
const FILE: &str = "docs/json.schema.json";
const HEAD: &str = r#"{
  "$schema": "https://json-schema.org/draft/2020-12/schema",
  "title": "The output of jurat --json",
  "description": "Each section of json.md has a definition under the name of its anchor, such as jurat-verify.",
  "$defs": {"#;

/// Returns the file as it is shipped, after checking that it is current.
pub(crate) fn shipped() -> Value {
    let read = |path| fs::read_to_string(in_repository(path)).unwrap().replace('\r', "");
    keep_current(FILE, |_| of_page(&read(PAGE)));
    serde_json::from_str(&read(FILE)).unwrap()
}

fn of_page(page: &str) -> String {
    let mut schemas = Vec::new();
    for section in page.split(HEADING).skip(1) {
        let heading = section.lines().next().unwrap();
        let lines: Vec<_> = section.lines().filter_map(type_in).map(|(name, _)| reference_to(name)).collect();
        if !lines.is_empty() {
            let schema = json!({ "description": format!("A line of {heading}."), "anyOf": lines });
            schemas.push((anchor_of(heading), schema));
        }
    }
    schemas.extend(page::definitions(page));

    // A type may occur only in a field that its command leaves out.
    let all: String = schemas.iter().map(|(_, schema)| schema.to_string()).collect();
    schemas
        .retain(|(name, _)| name.starts_with(COMMAND) || all.contains(&format!("\"{DEFINITIONS}{name}\"")));

    let members = layout::members(schemas.iter().map(|(name, schema)| (name.as_str(), schema)), "    ");
    format!("{HEAD}\n    {members}\n  }}\n}}\n")
}

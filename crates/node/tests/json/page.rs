//! The structure of `docs/json.md`: a section for each command, with comments that name the types of its lines.

use serde_json::Value;

use crate::json::{
    definitions::{self, Definitions},
    schema::referred_name,
};

pub(crate) const PAGE: &str = "docs/json.md";
pub(crate) const HEADING: &str = "\n## ";
const MARKER: &str = "<!-- fields of ";

/// Returns the anchor of a heading, as GitHub and mdBook make it.
pub(crate) fn anchor_of(heading: &str) -> String {
    heading.replace(['`', ','], "").replace(' ', "-").to_lowercase()
}

/// Returns the type that a line of the page names, and the fields that the command prints it `without`.
pub(crate) fn type_in(line: &str) -> Option<(&str, &str)> {
    let named = line.strip_prefix(MARKER)?.split_once(" -->")?.0;
    Some(named.split_once(" without ").unwrap_or((named, "")))
}

/// Returns the definitions of the types, as the commands print them.
pub(crate) fn definitions(page: &str) -> Definitions {
    let mut generator = definitions::generator();
    jurat_cli::schema::define_lines(&mut generator);
    let mut definitions = definitions::of(generator);

    for (name, absent) in page.lines().filter_map(type_in) {
        assert!(definitions.contains_key(name), "add {name} to crates/cli/src/schema.rs");
        absent.split_whitespace().for_each(|field| remove(&mut definitions, name, field));
    }
    definitions
}

/// Removes an optional field, such as `time`, or `risks.bars` from the objects in a list.
fn remove(definitions: &mut Definitions, name: &str, path: &str) {
    let fields: &mut Value = &mut definitions[name]["properties"];
    match path.split_once('.') {
        Some((list, rest)) => {
            let inner = referred_name(&fields[list]["items"]).unwrap().to_owned();
            remove(definitions, &inner, rest);
        }
        None => assert!(fields.as_object_mut().unwrap().remove(path).is_some(), "{name} has no {path}"),
    }
}

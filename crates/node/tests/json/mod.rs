//! Generates the descriptions of JSON: schemas and tables from the Rust types and their comments, and examples from a
//! run of the program. A test fails if its part is stale, unless `JURAT_WRITE_DOCS` is set: then it rewrites the part.

#![expect(clippy::unwrap_used, reason = "tests fail by panicking")]

mod definitions;
mod examples;
mod openapi;
mod output_schema;
mod run;
mod shape;
mod source;
#[path = "../../../member/tests/support/mod.rs"]
mod support;
mod tables;

use crate::pages::keep_current;

const PAGE: &str = "docs/json.md";

#[test]
fn schemas_are_those_of_the_types() {
    keep_current("crates/server/src/http/openapi.json", openapi::renew);
    keep_current("docs/json.schema.json", |_| {
        output_schema::of_page(
            &std::fs::read_to_string(source::in_repository(PAGE)).unwrap().replace('\r', ""),
        )
    });
}

#[test]
fn tables_are_those_of_the_types() {
    keep_current(PAGE, tables::renew);
}

#[test]
fn commands_print_what_the_page_shows() {
    let printed = run::all_commands();
    keep_current(PAGE, |page| examples::renew(page, &printed));
}

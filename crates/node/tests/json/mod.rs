//! Generates the descriptions of JSON: schemas and tables from the Rust types and their comments, and examples from a
//! run of the program. A test fails if its part is stale, unless `JURAT_WRITE_DOCS` is set: then it rewrites the part.

#![expect(clippy::unwrap_used, reason = "tests fail by panicking")]

mod definitions;
mod examples;
mod layout;
mod openapi;
mod output_schema;
mod page;
mod phrases;
mod run;
mod schema;
#[path = "../../../member/tests/support/mod.rs"]
mod support;
mod tables;
mod validation;

use crate::{json::page::PAGE, pages::keep_current};

#[test]
fn schemas_are_those_of_the_types() {
    keep_current("crates/server/src/http/openapi.json", openapi::renew);
    output_schema::shipped();
}

#[test]
fn tables_are_those_of_the_types() {
    keep_current(PAGE, tables::renew);
}

#[test]
fn commands_print_what_the_page_and_the_schema_describe() {
    let printed = run::all_commands();
    for (command, lines) in &printed {
        for line in lines {
            assert_eq!(validation::check(command, line), Ok(()), "{command}: {}", line.line);
        }
    }
    keep_current(PAGE, |page| examples::renew(page, &printed));
}

//! The examples in `docs/json.md`. The blocks of JSON in a section are its command's outputs, in order.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use crate::json::{page::HEADING, run::Printed, validation};

const BLOCK: &str = "```json\n";
/// Maximum length of a value that stays on one line, in bytes.
const LINE_BYTES: usize = 100;

/// Keys and times differ in each run, so the page stays as it is while all examples have the right shape. Otherwise
/// all are replaced, so that they remain about one log.
pub(crate) fn renew(page: &str, outputs: &BTreeMap<&str, Vec<Printed>>) -> String {
    for command in outputs.keys() {
        assert!(page.contains(&format!("{HEADING}`{command}`\n")), "{command} has no section");
    }

    let mut is_stale = false;
    let mut sections = Vec::new();
    for section in page.split(HEADING) {
        let command = section.lines().next().unwrap().trim_matches('`');
        let printed = outputs.get(command).map_or(&[][..], Vec::as_slice);
        assert_eq!(section.matches(BLOCK).count(), printed.len(), "examples of {command}");

        let mut parts = section.split(BLOCK);
        let mut renewed = parts.next().unwrap().to_owned();
        for (part, printed) in parts.zip(printed) {
            let (example, rest) = part.split_once("```").unwrap();
            let example: Value = serde_json::from_str(example).unwrap_or_default();
            is_stale |= validation::check(command, &example).is_err() || fields(&example) != fields(printed);
            renewed += &format!("{BLOCK}{}\n```{rest}", laid_out(&printed.line));
        }
        sections.push(renewed);
    }
    if is_stale { sections.join(HEADING) } else { page.into() }
}

/// Spreads compact JSON over lines. Unlike a [`Value`], this keeps the order of fields.
fn laid_out(json: &str) -> String {
    if !json.starts_with(['{', '[']) {
        return json.into();
    }
    let (open, rest) = json.split_at(1);
    let (inside, close) = rest.split_at(rest.len() - 1);
    let member = |member| split(member, ':').map(laid_out).collect::<Vec<_>>().join(": ");
    let members: Vec<String> = split(inside, ',').map(member).collect();

    let has_only_words = open == "[" && members.iter().all(|member| member.len() < 16);
    if json.len() <= LINE_BYTES || has_only_words {
        format!("{open}{}{close}", members.join(", "))
    } else {
        format!("{open}\n  {}\n{close}", members.join(",\n").replace('\n', "\n  "))
    }
}

/// Splits JSON at the separators that are outside of all strings and brackets.
fn split(json: &str, separator: char) -> impl Iterator<Item = &str> {
    let mut depth = 0;
    let mut in_string = false;
    let mut is_escaped = false;
    json.split(move |c: char| {
        match c {
            _ if is_escaped => is_escaped = false,
            '\\' => is_escaped = true,
            '"' => in_string = !in_string,
            '{' | '[' if !in_string => depth += 1,
            '}' | ']' if !in_string => depth -= 1,
            _ => {}
        }
        c == separator && depth == 0 && !in_string
    })
}

/// Returns the names of all fields. Fields in an array of objects are named like `members[].name`.
fn fields(value: &Value) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    for (name, value) in value.as_object().into_iter().flatten() {
        match value.as_array().map_or(&[][..], |elements| elements) {
            [element @ Value::Object(_), ..] => {
                names.extend(fields(element).into_iter().map(|inner| format!("{name}[].{inner}")));
            }
            _ => {
                names.insert(name.clone());
            }
        }
    }
    names
}

#[test]
fn only_blanks_between_values_are_added() {
    assert_eq!(laid_out(r#"{"z":"\",:{\\","a":[{},1]}"#), r#"{"z": "\",:{\\", "a": [{}, 1]}"#);
}

//! The tables of fields in `docs/json.md`. Each follows a comment that names its type.

use serde_json::Value;

use crate::json::{
    definitions::Definitions,
    page::{self, HEADING, anchor_of, type_in},
    schema::{field_names, is_required, referred_name, without_null},
};

/// Minimum number of fields that are worth a link. Fewer are repeated, unless they are a whole object.
const MIN_LINKED_FIELDS: usize = 3;

pub(crate) fn renew(old: &str) -> String {
    let definitions = page::definitions(old);
    let mut page =
        Page { definitions: &definitions, text: String::new(), heading: "", described: Vec::new() };
    let mut lines = old.split_inclusive('\n').peekable();
    while let Some(line) = lines.next() {
        page.text += line;
        if let Some(heading) = line.strip_prefix(HEADING.trim_start()) {
            page.heading = heading.trim_end();
        }
        if let Some((name, _)) = type_in(line) {
            while lines.next_if(|line| *line != "\n").is_some() {}
            page.add_table(fields_of(&definitions[name]));
        }
    }
    page.text
}

#[derive(Clone, Copy, PartialEq)]
struct Field<'a> {
    name: &'a str,
    schema: &'a Value,
    is_optional: bool,
}

fn fields_of(object: &Value) -> Vec<Field<'_>> {
    let field =
        |name| Field { name, schema: &object["properties"][name], is_optional: !is_required(object, name) };
    field_names(object).into_iter().map(field).collect()
}

/// The page so far. It describes each type once, and links to that place afterwards.
struct Page<'a> {
    definitions: &'a Definitions,
    text: String,
    heading: &'a str,
    described: Vec<Described<'a>>,
}

/// An object that has its place on the page.
struct Described<'a> {
    heading: &'a str,
    /// The start of its fields' names, such as `members[].`.
    prefix: String,
    fields: Vec<Field<'a>>,
    /// The fields that have rows of their own in this place.
    rows: Vec<Field<'a>>,
}

impl<'a> Page<'a> {
    fn add_table(&mut self, fields: Vec<Field<'a>>) {
        if let Some(place) = self.place_of_object(&fields) {
            self.text += &format!("Each line has the fields of {place}.\n");
        } else {
            self.text += "| field | type | meaning |\n|---|---|---|\n";
            self.add_rows("", fields);
        }
    }

    /// Adds rows for an object that is new. It may share fields with earlier ones, since a type can include another.
    fn add_rows(&mut self, prefix: &str, fields: Vec<Field<'a>>) {
        let own = self.described.len();
        let mut left = fields.clone();
        self.described.push(Described {
            heading: self.heading,
            prefix: prefix.into(),
            fields,
            rows: Vec::new(),
        });

        while let Some(&field) = left.first() {
            if let Some((shared, sentence)) = self.shared(&left, own) {
                self.text += &format!("| `{prefix}…` | | {sentence} |\n");
                left.retain(|field| !shared.contains(field));
            } else {
                self.add_field(prefix, field);
                self.described[own].rows.push(left.remove(0));
            }
        }
    }

    fn add_field(&mut self, prefix: &str, Field { name, schema, is_optional }: Field<'a>) {
        let comment = schema["description"].as_str().unwrap();
        let kind = type_name(schema);
        let optional = if is_optional { ", optional" } else { "" };
        let words = unnamed_words(schema, comment).unwrap_or_default();
        self.text += &format!("| `{prefix}{name}` | {kind}{optional} | {comment}{words}");

        let inner = object_in(schema).map_or_default(|name| fields_of(&self.definitions[name]));
        if inner.is_empty() {
            self.text += " |\n";
        } else if let Some(place) = self.place_of_object(&inner) {
            self.text += &format!(" It has the fields of {place}. |\n");
        } else {
            let brackets = if kind.starts_with("array") { "[]" } else { "" };
            self.text += " |\n";
            self.add_rows(&format!("{prefix}{name}{brackets}."), inner);
        }
    }

    /// Returns the largest group of fields that includes the first one and is described elsewhere, and a sentence
    /// that says where.
    fn shared(&self, fields: &[Field<'a>], own: usize) -> Option<(Vec<Field<'a>>, String)> {
        let group_of = |earlier: &Described<'a>| {
            let (group, sentence);
            let place = self.place_of(earlier);
            if earlier.fields.iter().all(|field| fields.contains(field)) {
                group = earlier.fields.clone();
                sentence = format!("All fields of {place}.");
            } else {
                group = fields.iter().copied().filter(|field| earlier.rows.contains(field)).collect();
                let names: Vec<_> = group.iter().map(|field| format!("`{}`", field.name)).collect();
                sentence = format!("{}, as in {place}.", names.join(", "));
            }
            (group.len() >= MIN_LINKED_FIELDS && group.contains(&fields[0])).then_some((group, sentence))
        };
        self.described[..own].iter().rev().filter_map(group_of).max_by_key(|(group, _)| group.len())
    }

    fn place_of_object(&self, fields: &[Field<'a>]) -> Option<String> {
        self.described.iter().find(|earlier| earlier.fields == fields).map(|earlier| self.place_of(earlier))
    }

    fn place_of(&self, Described { heading, prefix, .. }: &Described<'_>) -> String {
        let link = format!("[{heading}](#{})", anchor_of(heading));
        match (prefix.trim_end_matches(['.', '[', ']']), *heading == self.heading) {
            ("", true) => "the rows above".into(),
            ("", false) => link,
            (field, true) => format!("`{field}` above"),
            (field, false) => format!("`{field}` of {link}"),
        }
    }
}

/// Returns the type of an object, which may be null or in a list.
fn object_in(schema: &Value) -> Option<&str> {
    let inner = schema.get("items").or(schema["anyOf"].get(0));
    inner.map_or(referred_name(schema), object_in)
}

fn type_name(schema: &Value) -> String {
    match without_null(schema) {
        Some(other) => format!("{} or null", type_name(&other)),
        None if referred_name(schema).is_some() => "object".into(),
        None => schema["type"].as_str().unwrap_or("any").into(),
    }
}

/// Returns a sentence with a field's possible values, unless its comment has them all.
fn unnamed_words(schema: &Value, comment: &str) -> Option<String> {
    let words = schema["anyOf"].get(0).unwrap_or(schema)["enum"].as_array()?;
    let words: Vec<_> = words.iter().filter_map(Value::as_str).map(|word| format!("`{word}`")).collect();
    words.iter().any(|word| !comment.contains(word)).then(|| format!(" One of {}.", words.join(", ")))
}

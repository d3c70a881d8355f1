//! The tables of fields in `docs/json.md`. Each follows a comment that names its type.

use crate::json::shape::{Field, Shape};

pub(crate) const HEADING: &str = "\n## ";
const MARKER: &str = "<!-- fields of ";
/// Minimum number of fields that are worth a link. Fewer are repeated, unless they are a whole nested object.
const MIN_LINKED_FIELDS: usize = 3;

/// Returns the anchor of a heading, as GitHub and mdBook make it.
pub(crate) fn anchor_of(heading: &str) -> String {
    heading.replace(['`', ','], "").replace(' ', "-").to_lowercase()
}

/// Returns the type that the first table in a text describes. A command may print it `without` some fields.
pub(crate) fn shape_in(text: &str) -> Option<Shape> {
    let named = text.split_once(MARKER)?.1.split_once(" -->")?.0;
    let (path, absent) = named.split_once(" without ").unwrap_or((named, ""));
    let mut shape = Shape::of(path);
    absent.split_whitespace().for_each(|field| remove(&mut shape, field));
    Some(shape)
}

/// Removes a field such as `risks.bars`.
fn remove(shape: &mut Shape, path: &str) {
    match shape {
        Shape::List(inner) => remove(inner, path),
        Shape::Object { fields, .. } => {
            let (name, rest) = path.split_once('.').unwrap_or((path, ""));
            let place = fields.iter().position(|field| field.name == name).unwrap();
            if rest.is_empty() {
                fields.remove(place);
            } else {
                remove(&mut fields[place].shape, rest);
            }
        }
        _ => unreachable!("{shape:?} has no field {path}"),
    }
}

pub(crate) fn renew(old: &str) -> String {
    let mut page = Page::default();
    let mut lines = old.split_inclusive('\n').peekable();
    while let Some(line) = lines.next() {
        page.text += line;
        if let Some(heading) = line.strip_prefix(HEADING.trim_start()) {
            page.heading = heading.trim_end();
        }
        if let Some(shape) = shape_in(line) {
            while lines.next_if(|line| line.starts_with('|')).is_some() {}
            page.text += "| field | type | meaning |\n|---|---|---|\n";
            page.add("", shape.fields());
        }
    }
    page.text
}

/// The page so far. It describes each type once, and links to that place afterwards.
#[derive(Default)]
struct Page<'a> {
    text: String,
    heading: &'a str,
    described: Vec<Described<'a>>,
}

/// The fields of an object that have rows of their own.
struct Described<'a> {
    heading: &'a str,
    /// The start of their names, such as `members[].`.
    prefix: String,
    fields: Vec<Field>,
}

impl Page<'_> {
    /// Adds a row for each field, and for the fields inside it.
    fn add(&mut self, prefix: &str, mut fields: &[Field]) {
        let own = self.described.len();
        self.described.push(Described { heading: self.heading, prefix: prefix.into(), fields: Vec::new() });

        while let [field, rest @ ..] = fields {
            if let Some((count @ MIN_LINKED_FIELDS.., place)) = self.earlier(fields) {
                let names: Vec<_> = fields[..count].iter().map(|it| format!("`{}`", it.name)).collect();
                self.text +=
                    &format!("| `{prefix}…` | | The fields {}, as in {place}. |\n", names.join(", "));
                fields = &fields[count..];
            } else {
                self.add_field(prefix, field);
                self.described[own].fields.push(field.clone());
                fields = rest;
            }
        }
    }

    fn add_field(&mut self, prefix: &str, Field { name, comment, shape, is_optional }: &Field) {
        let kind = type_name(shape);
        let optional = if *is_optional { ", optional" } else { "" };
        let words = unnamed_words(shape, comment).unwrap_or_default();
        self.text += &format!("| `{prefix}{name}` | {kind}{optional} | {comment}{words}");

        let inner = shape.fields();
        if let Some(earlier) = self.described.iter().find(|it| !inner.is_empty() && it.fields == inner) {
            self.text += &format!(" It has the fields of {}. |\n", self.place_of(earlier));
        } else {
            let brackets = if kind.starts_with("array") { "[]" } else { "" };
            self.text += " |\n";
            self.add(&format!("{prefix}{name}{brackets}."), inner);
        }
    }

    /// Returns the largest number of leading fields that one earlier object describes, and its place.
    fn earlier(&self, fields: &[Field]) -> Option<(usize, String)> {
        let count =
            |earlier: &Described<'_>| fields.iter().take_while(|it| earlier.fields.contains(it)).count();
        let best = self.described.iter().rev().max_by_key(|earlier| count(earlier))?;
        Some((count(best), self.place_of(best)))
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

fn type_name(shape: &Shape) -> String {
    match shape {
        Shape::Any => "any".into(),
        Shape::Boolean => "boolean".into(),
        Shape::Integer | Shape::BasisPoints => "integer".into(),
        Shape::Text | Shape::Time | Shape::Base64 | Shape::Hex { .. } | Shape::Word(_) => "string".into(),
        Shape::Nullable(inner) if **inner == Shape::Any => type_name(inner),
        Shape::Nullable(inner) => format!("{} or null", type_name(inner)),
        Shape::List(_) | Shape::Tuple(_) => "array".into(),
        Shape::Map(_) | Shape::Object { .. } | Shape::OneOf { .. } => "object".into(),
    }
}

/// Returns a sentence with a field's possible values, unless its comment has them all.
fn unnamed_words(shape: &Shape, comment: &str) -> Option<String> {
    match shape {
        Shape::Nullable(inner) => unnamed_words(inner, comment),
        Shape::Word(words) if !words.iter().all(|word| comment.contains(&format!("`{word}`"))) => {
            Some(format!(" One of `{}`.", words.join("`, `")))
        }
        _ => None,
    }
}

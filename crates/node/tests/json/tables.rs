//! The tables of fields in `docs/json.md`. Each follows a comment that names its type.

use crate::json::shape::{Field, Shape};

const MARKER: &str = "<!-- fields of ";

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
    let mut page = String::new();
    let mut lines = old.split_inclusive('\n').peekable();
    while let Some(line) = lines.next() {
        page += line;
        if let Some(shape) = shape_in(line) {
            while lines.next_if(|line| line.starts_with('|')).is_some() {}
            page += "| field | type | meaning |\n|---|---|---|\n";
            let mut table = Table::default();
            table.add("", shape.fields());
            page += &table.rows;
        }
    }
    page
}

/// The rows of one table. Tables repeat each other, so that each is complete.
#[derive(Default)]
struct Table<'a> {
    rows: String,
    /// The objects whose fields have rows, each with the name of the field that holds it.
    objects: Vec<(String, &'a [Field])>,
}

impl<'a> Table<'a> {
    /// Adds a row for each field, and for the fields inside it.
    fn add(&mut self, prefix: &str, fields: &'a [Field]) {
        for Field { name, comment, shape, is_optional } in fields {
            let kind = type_name(shape);
            let optional = if *is_optional { ", optional" } else { "" };
            let words = unnamed_words(shape, comment).unwrap_or_default();
            self.rows += &format!("| `{prefix}{name}` | {kind}{optional} | {comment}{words}");

            // Listing a nested object at each place where it occurs would take hundreds of rows.
            let inner = shape.fields();
            let is_nested = !prefix.is_empty();
            let earlier = self.objects.iter().find(|(_, fields)| *fields == inner);
            if is_nested && let Some((earlier, _)) = earlier {
                self.rows += &format!(" It has the same fields as `{earlier}` above. |\n");
                continue;
            }

            self.rows += " |\n";
            if !inner.is_empty() {
                let brackets = if kind.starts_with("array") { "[]" } else { "" };
                self.objects.push((format!("{prefix}{name}"), inner));
                self.add(&format!("{prefix}{name}{brackets}."), inner);
            }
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

//! The tables of fields in `docs/json.md`. Each follows a comment that names its type.

use crate::json::shape::{Field, Shape};

const MARKER: &str = "<!-- fields of ";
/// Minimum number of consecutive repeated fields that are replaced by a link.
const MIN_SHARED_FIELDS: usize = 2;

/// Returns the type that the first table in a text describes.
pub(crate) fn shape_in(text: &str) -> Option<Shape> {
    Some(Shape::of(text.split_once(MARKER)?.1.split_once(" -->")?.0))
}

pub(crate) fn renew(page: &str) -> String {
    let mut writer = Writer::default();
    let mut lines = page.split_inclusive('\n').peekable();
    while let Some(line) = lines.next() {
        writer.page += line;
        if let Some(heading) = line.strip_prefix("## ") {
            writer.heading = heading.trim_end();
        } else if let Some(shape) = shape_in(line) {
            while lines.next_if(|line| line.starts_with('|')).is_some() {}
            writer.page += "| field | type | |\n|---|---|---|\n";
            writer.rows("", shape.fields());
        }
    }
    writer.page
}

#[derive(Default)]
struct Writer<'a> {
    page: String,
    heading: &'a str,
    listed: Vec<Listed<'a>>,
}

/// An object whose fields are on the page.
struct Listed<'a> {
    heading: &'a str,
    prefix: String,
    fields: Vec<Field>,
}

impl Writer<'_> {
    fn rows(&mut self, prefix: &str, fields: &[Field]) {
        // A nested object can repeat the fields above it, so they are listed as they are written.
        let own = self.listed.len();
        self.listed.push(Listed { heading: self.heading, prefix: prefix.into(), fields: Vec::new() });

        let mut rest = fields;
        while let Some(field) = rest.first() {
            if let Some((count, place)) = self.shared_run(rest) {
                let names: Vec<String> =
                    rest[..count].iter().flat_map(|field| names(prefix, field)).collect();
                self.page += &format!("| `{}` | | As in {place}. |\n", names.join("`, `"));
                rest = &rest[count..];
            } else {
                self.row(prefix, field);
                rest = &rest[1..];
            }
            self.listed[own].fields = fields[..fields.len() - rest.len()].into();
        }
    }

    fn row(&mut self, prefix: &str, Field { name, comment, shape, is_optional }: &Field) {
        let kind = type_name(shape);
        let brackets = if kind.starts_with("array") { "[]" } else { "" };
        // Each section names the fields in its command's own lists.
        let reference = self.reference(shape.fields(), prefix.is_empty() && !brackets.is_empty());

        let optional = if *is_optional { ", optional" } else { "" };
        let more = reference.clone().or_else(|| unnamed_words(shape, comment)).unwrap_or_default();
        self.page += &format!("| `{prefix}{name}` | {kind}{optional} | {comment}{more} |\n");
        if reference.is_none() && !shape.fields().is_empty() {
            self.rows(&format!("{prefix}{name}{brackets}."), shape.fields());
        }
    }

    /// Returns the number of leading fields that one earlier object has too, and a link to that object.
    fn shared_run(&self, fields: &[Field]) -> Option<(usize, String)> {
        (MIN_SHARED_FIELDS..=fields.len())
            .rev()
            .find_map(|count| Some((count, self.place(&fields[..count], false)?)))
    }

    /// Returns a sentence that points to an earlier list of these fields.
    fn reference(&self, fields: &[Field], only_siblings: bool) -> Option<String> {
        Some(format!(" See {}.", self.place(fields, only_siblings)?))
    }

    /// Returns a link to the first object that has all these fields.
    fn place(&self, fields: &[Field], only_siblings: bool) -> Option<String> {
        let is_sibling = |listed: &Listed<'_>| listed.heading == self.heading && !listed.prefix.is_empty();
        let mut earlier = self.listed.iter().filter(|listed| !only_siblings || is_sibling(listed));
        let has_all = |listed: &&Listed<'_>| fields.iter().all(|field| listed.fields.contains(field));
        let Listed { heading, prefix, .. } = earlier.find(has_all).filter(|_| !fields.is_empty())?;

        let link = format!("[{heading}](#{})", heading.replace(['`', ','], "").replace(' ', "-"));
        Some(match prefix.trim_end_matches(['.', '[', ']']) {
            "" => link,
            field if *heading == self.heading => format!("`{field}`"),
            field => format!("`{field}` of {link}"),
        })
    }
}

/// Returns the name of a field and, for a command's own list, the names of its elements' fields.
fn names(prefix: &str, field: &Field) -> Vec<String> {
    let mut names = vec![format!("{prefix}{}", field.name)];
    if prefix.is_empty() && type_name(&field.shape).starts_with("array") {
        names.extend(field.shape.fields().iter().map(|inner| format!("{}[].{}", field.name, inner.name)));
    }
    names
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

//! The phrases in a field's comment that become constraints, so that the comment and the schema can't disagree.

use serde_json::Value;

/// Narrows the schema of a field that is not null to what its comment states.
pub(crate) fn narrow(schema: &mut Value, comment: &str) {
    let bounds = if schema["type"] == "array" { ["minItems", "maxItems"] } else { ["minimum", "maximum"] };
    for (phrase, bound) in ["at least ", "at most "].into_iter().zip(bounds) {
        if let Some((_, rest)) = comment.split_once(phrase)
            && let Some(Ok(number)) = rest.split([' ', ',', ';', '.']).next().map(str::parse::<u64>)
        {
            schema[bound] = number.into();
        }
    }
    narrow_form(schema, comment);
}

/// Narrows a string or a number, or those in a list.
fn narrow_form(schema: &mut Value, comment: &str) {
    match schema["type"].as_str() {
        Some("array") if schema.get("items").is_some() => narrow_form(&mut schema["items"], comment),
        Some("integer") if comment.contains("in basis points") => schema["maximum"] = 10_000.into(),
        Some("string") if schema.get("enum").is_none() => {
            if let Some((keyword, value)) = form_of_string(comment) {
                schema[keyword] = value;
            }
        }
        _ => {}
    }
}

fn form_of_string(comment: &str) -> Option<(&'static str, Value)> {
    if let Some((before, _)) = comment.split_once(" hex digits")
        && let Some(Ok(digits)) = before.rsplit(' ').next().map(str::parse::<usize>)
    {
        Some(("pattern", format!("^[0-9a-f]{{{digits}}}$").into()))
    } else if let Some((_, rest)) = comment.split_once("One of `") {
        let sentence = rest.split_inclusive('.').next()?;
        Some(("enum", sentence.split('`').step_by(2).collect()))
    } else if comment.contains("in RFC 3339") {
        Some(("format", "date-time".into()))
    } else if comment.contains(", in base64") {
        Some(("contentEncoding", "base64".into()))
    } else {
        comment.starts_with("URI of ").then(|| ("format", "uri".into()))
    }
}

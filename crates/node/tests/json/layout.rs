//! Writes definitions with one line for each field, so that a change of a field is a change of a line.

use serde_json::Value;

use crate::json::schema::field_names;

/// Writes named schemas as the members of an object.
pub(crate) fn members<'a>(schemas: impl IntoIterator<Item = (&'a str, &'a Value)>, indent: &str) -> String {
    let members = schemas.into_iter().map(|(name, schema)| format!("\"{name}\": {}", definition(schema)));
    members.collect::<Vec<_>>().join(",\n").replace('\n', &format!("\n{indent}"))
}

fn definition(schema: &Value) -> String {
    let line = |object: &Value, key: &str| Some(format!("\"{key}\": {}", object.get(key)?));
    let block = |lines: Vec<String>| format!("{{\n  {}\n}}", lines.join(",\n").replace('\n', "\n  "));

    let mut lines: Vec<_> =
        ["type", "description", "anyOf", "required"].iter().filter_map(|key| line(schema, key)).collect();
    if let Some(properties) = schema.get("properties") {
        let fields = field_names(schema).into_iter().filter_map(|name| line(properties, name));
        lines.push(format!("\"properties\": {}", block(fields.collect())));
    }
    assert_eq!(lines.len(), schema.as_object().unwrap().len(), "a keyword would be lost: {schema}");
    block(lines)
}

//! Corrections to derived schemas, for types that are serialised in a way of their own.

use schemars::Schema;
use serde_json::{Value, json};

/// Makes an object's nullable fields optional, for a type that leaves its nulls out.
pub fn without_nulls(schema: &mut Schema) {
    let fields = schema.get("properties").cloned().unwrap_or_default();
    if let Some(Value::Array(required)) = schema.get_mut("required") {
        required.retain(|name| !name.as_str().is_some_and(|name| is_nullable(&fields[name])));
    }
}

fn is_nullable(schema: &Value) -> bool {
    schema["type"][1] == "null" || schema["anyOf"][1] == json!({ "type": "null" })
}

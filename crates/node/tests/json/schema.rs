//! Functions on JSON Schemas.

use schemars::{
    Schema,
    transform::{RecursiveTransform, Transform as _},
};
use serde_json::{Value, json};

/// The start of a reference to a definition.
pub(crate) const DEFINITIONS: &str = "#/$defs/";

/// Applies a change to a schema, and then to all schemas inside it.
pub(crate) fn visit(schema: &mut Value, change: &impl Fn(&mut Value)) {
    let change_object = |schema: &mut Schema| {
        if schema.as_object().is_some() {
            let mut value = std::mem::take(schema).to_value();
            change(&mut value);
            *schema = value.try_into().unwrap();
        }
    };
    RecursiveTransform(change_object).transform(schema.try_into().unwrap());
}

pub(crate) fn reference_to(name: &str) -> Value {
    json!({ "$ref": format!("{DEFINITIONS}{name}") })
}

/// Returns the name of the definition that a schema refers to.
pub(crate) fn referred_name(schema: &Value) -> Option<&str> {
    schema["$ref"].as_str()?.strip_prefix(DEFINITIONS)
}

/// Returns the names of an object's fields: the required ones in the order of the type, and then the optional ones in
/// that of the alphabet. Only `required` is a list, so `schemars` keeps no other order.
pub(crate) fn field_names(object: &Value) -> Vec<&str> {
    let required = object["required"].as_array().into_iter().flatten().filter_map(Value::as_str);
    let all = object["properties"].as_object().into_iter().flatten().map(|(name, _)| name.as_str());
    required.chain(all.filter(|name| !is_required(object, name))).collect()
}

pub(crate) fn is_required(object: &Value, field: &str) -> bool {
    object["required"].as_array().is_some_and(|names| names.contains(&field.into()))
}

pub(crate) fn or_null(mut schema: Value) -> Value {
    if schema["type"].is_string() && schema.get("enum").is_none() {
        schema["type"] = json!([schema["type"], "null"]);
        return schema;
    }
    json!({ "anyOf": [schema, { "type": "null" }] })
}

/// Returns the schema of the other values, if a schema allows null.
pub(crate) fn without_null(schema: &Value) -> Option<Value> {
    if schema["type"][1] == "null" {
        let mut other = schema.clone();
        other["type"] = schema["type"][0].clone();
        return Some(other);
    }
    (schema["anyOf"][1]["type"] == "null").then(|| schema["anyOf"][0].clone())
}

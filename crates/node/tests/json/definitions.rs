//! The schemas that `schemars` derives, reduced to what a reader of the JSON can rely on.

use schemars::{SchemaGenerator, generate::SchemaSettings};
use serde_json::{Map, Value, json};

use crate::json::{
    phrases,
    schema::{is_required, or_null, referred_name, visit, without_null},
};

/// The schemas of objects, by the names of their types.
pub(crate) type Definitions = Map<String, Value>;

pub(crate) fn generator() -> SchemaGenerator {
    SchemaSettings::draft2020_12().for_serialize().into_generator()
}

/// Returns a generator's definitions. Strings, numbers and words have none, and are described where they are used.
pub(crate) fn of(mut generator: SchemaGenerator) -> Definitions {
    let (mut objects, mut scalars) = (Definitions::new(), Definitions::new());
    for (name, mut schema) in generator.take_definitions(false) {
        // `schemars` tells types of one name apart by numbers, which depend on the order of their use.
        assert!(!name.ends_with(char::is_numeric), "{name}: give the type a `schemars(rename)`");

        visit(&mut schema, &simplify);
        if schema.get("properties").is_some() || schema.get("anyOf").is_some() {
            objects.insert(name, schema);
        } else {
            schema.as_object_mut().unwrap().remove("description");
            scalars.insert(name, schema);
        }
    }
    for schema in objects.values_mut() {
        inline(schema, &scalars);
        visit(schema, &narrow_fields);
    }
    objects
}

/// Replaces the references to these definitions by their content.
pub(crate) fn inline(schema: &mut Value, definitions: &Definitions) {
    visit(schema, &|schema| {
        if let Some(mut definition) = referred_name(schema).and_then(|name| definitions.get(name)).cloned() {
            if let Some(description) = schema.get("description") {
                definition["description"] = description.clone();
            }
            *schema = definition;
        }
    });
}

fn simplify(schema: &mut Value) {
    let keywords = schema.as_object_mut().unwrap();
    // These are about reading the type in Rust. Other readers must accept new fields.
    keywords.remove("default");
    keywords.remove("format");
    keywords.retain(|keyword, value| keyword != "additionalProperties" || *value != false);

    // Later paragraphs of a comment are for developers.
    if let Some(Value::String(comment)) = keywords.get_mut("description") {
        *comment = comment.split("\n\n").next().unwrap().replace('\n', " ");
    }
    if let Some(Value::Array(variants)) = keywords.remove("oneOf") {
        keywords.extend(merged(&variants).as_object().unwrap().clone());
    }
    if keywords.contains_key("properties") {
        keywords.entry("required").or_insert(json!([]));
    }
}

/// Describes an enum as a list of words, or as an object with an optional field for each variant.
fn merged(variants: &[Value]) -> Value {
    if variants.iter().all(|variant| variant["type"] == "string") {
        // A variant with a comment has its own schema, and those without share one.
        let words =
            |variant: &Value| variant["enum"].as_array().cloned().unwrap_or(vec![variant["const"].clone()]);
        return json!({ "type": "string", "enum": variants.iter().flat_map(words).collect::<Value>() });
    }
    let mut object = json!({ "type": "object" });
    for variant in variants {
        let name = variant["required"][0].as_str().unwrap();
        object["properties"][name] = variant["properties"][name].clone();
        object["properties"][name]["description"] = variant["description"].clone();
    }
    object
}

/// Adds what the fields' comments state. An optional field is left out instead of being null.
fn narrow_fields(object: &mut Value) {
    let fields = object.get("properties").and_then(Value::as_object).cloned().unwrap_or_default();
    for (name, mut field) in fields {
        let comment = field.as_object_mut().unwrap().remove("description");
        let comment = comment.unwrap_or_else(|| unreachable!("`{name}` needs a comment: {object}"));

        let mut narrowed = without_null(&field).unwrap_or(field.clone());
        phrases::narrow(&mut narrowed, comment.as_str().unwrap());
        if without_null(&field).is_some() && is_required(object, &name) {
            narrowed = or_null(narrowed);
        }
        narrowed["description"] = comment;
        object["properties"][name] = narrowed;
    }
}

//! Shapes as JSON Schema.

use serde_json::{Value, json};

use crate::json::shape::{Field, Shape};

/// The shapes that a document defines once, and refers to elsewhere.
pub(crate) struct Definitions {
    /// Their place in the document, such as `#/$defs`.
    pub(crate) pointer: &'static str,
    pub(crate) shapes: Vec<(String, Shape)>,
}

impl Definitions {
    /// Writes them as the members of an object.
    pub(crate) fn members(&self, indent: &str) -> String {
        let members =
            self.shapes.iter().map(|(name, shape)| format!("\"{name}\": {}", self.definition(shape)));
        members.collect::<Vec<_>>().join(",\n").replace('\n', &format!("\n{indent}"))
    }

    /// Writes a schema with one line for each field, in the order of the type.
    fn definition(&self, shape: &Shape) -> String {
        let schema = self.inline(shape);
        let line = |object: &Value, key: &str| Some(format!("\"{key}\": {}", object.get(key)?));
        let block = |lines: Vec<String>| format!("{{\n  {}\n}}", lines.join(",\n").replace('\n', "\n  "));

        let mut lines: Vec<_> = ["type", "description", "anyOf", "required"]
            .iter()
            .filter_map(|key| line(&schema, key))
            .collect();
        if let Some(properties) = schema.get("properties") {
            let fields = shape.fields().iter().filter_map(|field| line(properties, &field.name));
            lines.push(format!("\"properties\": {}", block(fields.collect())));
        }
        block(lines)
    }

    fn schema(&self, shape: &Shape) -> Value {
        match self.shapes.iter().find(|(_, named)| named == shape) {
            Some((name, _)) => json!({ "$ref": format!("{}/{name}", self.pointer) }),
            None => self.inline(shape),
        }
    }

    fn inline(&self, shape: &Shape) -> Value {
        match shape {
            Shape::Any => json!({}),
            Shape::Boolean => json!({ "type": "boolean" }),
            Shape::Integer => json!({ "type": "integer", "minimum": 0 }),
            Shape::BasisPoints => json!({ "type": "integer", "minimum": 0, "maximum": 10_000 }),
            Shape::Text => json!({ "type": "string" }),
            Shape::Time => json!({ "type": "string", "format": "date-time" }),
            Shape::Base64 => json!({ "type": "string", "contentEncoding": "base64" }),
            Shape::Hex { digits } => {
                json!({ "type": "string", "pattern": format!("^[0-9a-f]{{{digits}}}$") })
            }
            Shape::Word(words) => json!({ "type": "string", "enum": words }),
            Shape::Nullable(inner) => or_null(self.schema(inner)),
            Shape::List(inner) => json!({ "type": "array", "items": self.schema(inner) }),
            Shape::Tuple(shapes) => {
                assert!(shapes.iter().all(|shape| *shape == shapes[0]), "give the parts of {shapes:?} names");
                let count = shapes.len();
                json!({ "type": "array", "items": self.schema(&shapes[0]), "minItems": count, "maxItems": count })
            }
            Shape::Map(inner) => json!({ "type": "object", "additionalProperties": self.schema(inner) }),
            Shape::Object { comment, fields, .. } => {
                let required = fields.iter().filter(|field| !field.is_optional);
                let required: Value = required.map(|field| field.name.as_str()).collect();
                let properties: Value = fields.iter().map(|field| self.property(field)).collect();
                json!({ "type": "object", "description": comment, "required": required, "properties": properties })
            }
            Shape::OneOf { comment, variants } => {
                let variants: Value = variants.iter().map(|(_, shape)| self.schema(shape)).collect();
                json!({ "description": comment, "anyOf": variants })
            }
        }
    }

    fn property(&self, field: &Field) -> (String, Value) {
        let mut schema = self.schema(&field.shape);
        schema["description"] = field.comment.as_str().into();
        if field.comment.starts_with("URI of ") {
            schema["format"] = "uri".into();
        }

        let bounds =
            if schema["type"] == "array" { ["minItems", "maxItems"] } else { ["minimum", "maximum"] };
        for (phrase, bound) in ["at least ", "at most "].into_iter().zip(bounds) {
            if let Some((_, rest)) = field.comment.split_once(phrase)
                && let Some(Ok(number)) = rest.split([' ', ',', ';', '.']).next().map(str::parse::<u64>)
            {
                schema[bound] = number.into();
            }
        }
        (field.name.clone(), schema)
    }
}

fn or_null(mut schema: Value) -> Value {
    if schema["type"].is_string() && schema.get("enum").is_none() {
        schema["type"] = json!([schema["type"], "null"]);
        return schema;
    }
    json!({ "anyOf": [schema, { "type": "null" }] })
}

//! The schemas at the end of `openapi.json`. The routes and the schemas of signed formats before them are written by
//! hand.

use serde_json::{Value, json};

use crate::json::{
    definitions::{self, Definitions},
    layout,
    schema::{reference_to, referred_name, visit},
};

/// The variants of a submission's answer that have no type of their own.
const VARIANTS: [&str; 2] = ["Accepted", "Refused"];

pub(crate) fn renew(description: &str) -> String {
    let mut generator = definitions::generator();
    let bodies = jurat_server::schema::define_bodies(&mut generator);
    let mut definitions = definitions::of(generator);
    narrow_to_served(&mut definitions);

    // Each name in the description, with that of its type.
    let mut names: Vec<_> =
        bodies.iter().map(|(name, schema)| (*name, referred_name(schema.as_value()).unwrap())).collect();
    names.extend(VARIANTS.map(|name| (name, name)));

    let mut schemas: Vec<_> =
        names.iter().map(|(name, of_type)| (*name, definitions.remove(*of_type).unwrap())).collect();
    for (_, schema) in &mut schemas {
        definitions::inline(schema, &definitions);
        visit(schema, &|schema| {
            if let Some((name, _)) = names.iter().find(|(_, of_type)| referred_name(schema) == Some(of_type))
            {
                schema["$ref"] = format!("#/components/schemas/{name}").into();
            }
        });
    }
    let members = layout::members(schemas.iter().map(|(name, schema)| (*name, schema)), "      ");

    let (by_hand, _) = description.split_once(&format!("\n      \"{}\": {{", names[0].0)).unwrap();
    let renewed = format!("{by_hand}\n      {members}\n    }}\n  }}\n}}\n");

    let parsed: Value = serde_json::from_str(&renewed).unwrap();
    for reference in renewed.split("\"#/").skip(1).filter_map(|rest| rest.split('"').next()) {
        let is_defined = parsed.pointer(&format!("/{reference}")).is_some();
        assert!(is_defined, "add {reference} to crates/server/src/schema.rs");
    }
    renewed
}

/// Names the variants of an answer, and narrows the types that allow more than a node sends.
fn narrow_to_served(definitions: &mut Definitions) {
    let variants = definitions["Answer"]["anyOf"].take();
    let [receipt, _also_a_receipt, accepted, refused] =
        serde_json::from_value::<[Value; 4]>(variants).unwrap();
    definitions.extend([("Accepted".into(), accepted), ("Refused".into(), refused)]);

    let [accepted, refused] = VARIANTS.map(reference_to);
    definitions["Answer"]["anyOf"] = json!([receipt, accepted, refused]);
    definitions["Taken"]["properties"]["records"]["items"] =
        json!({ "description": "An answer without a receipt.", "anyOf": [accepted, refused] });

    // `jurat dm address` prints the same type without them.
    let required = definitions["MessageTermsJson"]["required"].as_array_mut().unwrap();
    required.extend(["max_file".into(), "time".into()]);
}

//! Reads the tables of signed lies, and compares results with them. The tests of several crates include this file.

#![allow(dead_code, reason = "each crate uses only a part")]
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::{collections::BTreeMap, fs, path::Path};

use data_encoding::BASE64;
use serde_json::Value;

/// A lie beside its honest twin.
#[expect(clippy::struct_field_names, reason = "the fields are those of the tables")]
pub(crate) struct Lie {
    pub(crate) name: String,
    pub(crate) honest: Telling,
    pub(crate) lie: Telling,
}

/// The inputs of a verifier, and the fields that its result must have.
pub(crate) struct Telling {
    given: BTreeMap<String, Vec<u8>>,
    pub(crate) routes: Routes,
    pub(crate) expect: Value,
}

/// The responses of a node, by path.
#[derive(Clone)]
pub(crate) struct Routes(pub(crate) BTreeMap<String, Vec<u8>>);

impl Telling {
    pub(crate) fn get(&self, name: &str) -> Option<&[u8]> {
        self.given.get(name).map(Vec::as_slice)
    }

    pub(crate) fn bytes(&self, name: &str) -> &[u8] {
        &self.given[name]
    }

    pub(crate) fn text(&self, name: &str) -> &str {
        str::from_utf8(self.bytes(name)).unwrap()
    }
}

impl Routes {
    /// Returns the response to a path with its query, or `None` for status 404.
    pub(crate) fn response_to(&self, path: &str) -> Option<Vec<u8>> {
        let without_limit: Vec<_> = path.split('&').filter(|part| !part.starts_with("limit=")).collect();
        self.0.get(&without_limit.join("&")).or_else(|| self.0.get(path.split('?').next()?)).cloned()
    }
}

/// Returns the lies of a table that the Rust crates have a check for.
pub(crate) fn lies(table: &str) -> Vec<Lie> {
    let path =
        Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../../packages/receipts/lies/{table}.json"));
    let table: Value = serde_json::from_slice(&fs::read(path).unwrap()).unwrap();
    let bytes = |number: &Value| piece(&table["pieces"], number);
    let telling = |row: &Value| {
        let given = row["given"].as_object().unwrap().iter().map(|(name, text)| (name.clone(), bytes(text)));
        let route = |pair: &Value| (String::from_utf8(bytes(&pair[0])).unwrap(), bytes(&pair[1]));
        let routes = Routes(items(&row["routes"]).iter().map(route).collect());
        Telling { given: given.collect(), routes, expect: row["expect"].clone() }
    };

    let is_for_rust =
        |row: &&Value| items(&row["only"]).is_empty() || items(&row["only"]).contains(&"rust".into());
    let lie = |row: &Value| Lie {
        name: row["name"].as_str().unwrap().into(),
        honest: telling(&row["honest"]),
        lie: telling(&row["lie"]),
    };
    items(&table["lies"]).iter().filter(is_for_rust).map(lie).collect()
}

/// Returns one lie of a table.
pub(crate) fn named(table: &str, name: &str) -> Lie {
    lies(table).into_iter().find(|lie| lie.name == name).unwrap()
}

/// Fails unless a verifier gives the expected result for each lie and its twin. It isn't asked for the `ignored` fields.
pub(crate) fn check(lies: &[Lie], ignored: &[&str], verifier: impl Fn(&Telling) -> Value) {
    assert!(!lies.is_empty());
    let mut differences = Vec::new();
    for Lie { name, honest, lie } in lies {
        for (twin, telling) in [("honest", honest), ("lie", lie)] {
            let found = verifier(telling);
            let reason = found.get("outcome_reason").unwrap_or(&found["reason"]);
            for (field, expected) in telling.expect.as_object().unwrap() {
                if !ignored.contains(&field.as_str()) && !fits(&found[field], expected) {
                    differences.push(format!(
                        "{name} ({twin}): {field} is {}, not {expected}; {reason}",
                        found[field]
                    ));
                }
            }
        }
    }
    assert!(differences.is_empty(), "\n{}", differences.join("\n"));
}

/// A field that is missing counts as null, or as false.
fn fits(found: &Value, expected: &Value) -> bool {
    if let Some(wordings) = expected.get("says") {
        let text = found.as_str().unwrap_or_default();
        return items(wordings).iter().any(|wording| text.contains(wording.as_str().unwrap()));
    }
    match expected {
        _ if let Some(values) = expected.get("any") => items(values).contains(found),
        Value::Object(fields) => fields.iter().all(|(name, value)| {
            found.get(name).map_or(value.is_null() || *value == false, |found| fits(found, value))
        }),
        _ => found == expected,
    }
}

fn items(list: &Value) -> &[Value] {
    list.as_array().unwrap()
}

fn piece(pieces: &Value, number: &Value) -> Vec<u8> {
    let count = |number: &Value| usize::try_from(number.as_u64().unwrap()).unwrap();
    match &pieces[count(number)] {
        Value::String(text) => text.as_bytes().into(),
        Value::Array(parts) => parts.iter().map(|part| piece(pieces, part)).collect::<Vec<_>>().concat(),
        other => match other["repeat"].as_str() {
            Some(character) => character.repeat(count(&other["times"])).into(),
            None => BASE64.decode(other["base64"].as_str().unwrap().as_bytes()).unwrap(),
        },
    }
}

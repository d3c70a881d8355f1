//! Tests through the public interface. The page's tests share the cases in `samples/cases.json`.

#[cfg(feature = "decode")]
mod files;
mod finding;
mod hashing;

use serde_json::Value;

use crate::Area;

fn cases(kind: &str) -> Vec<Value> {
    let all: Value = serde_json::from_str(include_str!("../samples/cases.json")).unwrap();
    all[kind].as_array().unwrap().clone()
}

fn area([left, top, right, bottom]: [f64; 4]) -> Area {
    Area::new(left, top, right, bottom).unwrap()
}

//! The program and the whole node of Jurat, a transparency log that independent organisations run together.
//!
#![cfg_attr(any(doc, doctest), doc = include_str!("../README.md"))]

pub use jurat_cli as cli;
pub use jurat_client::{bulletin_json, key_file, message_json, registry_json, stamp_json, time};
pub use jurat_codec as codec;
pub use jurat_member as core;
pub use jurat_server as runtime;

//! The program and the whole node of Jurat, a transparency log that independent organisations run together.
//!
// The first definition of a link wins, so these replace the README's relative paths.
//! [`jurat-cli`]: jurat_cli
//! [`jurat-client`]: jurat_client
//! [`jurat-codec`]: jurat_codec
//! [`jurat-member`]: jurat_member
//! [`jurat-server`]: jurat_server
//!
#![cfg_attr(any(doc, doctest), doc = include_str!("../README.md"))]

pub use jurat_cli as cli;
pub use jurat_client::{bulletin_json, key_file, message_json, registry_json, stamp_json, time};
pub use jurat_codec as codec;
pub use jurat_member as core;
pub use jurat_server as runtime;

//! The JSON of a Jurat node's HTTP interface, for servers and clients alike.
//!
#![cfg_attr(any(doc, doctest), doc = include_str!("../README.md"))]

pub mod bulletin_json;
#[doc(hidden)]
pub mod internal;
pub mod log_json;
pub mod message_json;
pub mod registry_json;
pub mod stamp_json;
pub mod status_json;
pub mod time;
pub mod url;

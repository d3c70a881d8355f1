//! Files, threads and resource limits for Jurat's client libraries and commands.
//!
#![cfg_attr(any(doc, doctest), doc = include_str!("../README.md"))]

pub mod descriptors;
pub mod files;
#[cfg(feature = "tokio")]
pub mod runtime;
pub mod threads;
pub mod waits;

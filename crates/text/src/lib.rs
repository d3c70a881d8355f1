//! Text that stays text, in a shell and in a terminal.
//!
#![cfg_attr(any(doc, doctest), doc = include_str!("../README.md"))]

mod built;
mod command;
mod message;
pub mod names;
mod secrets;
mod terminal;

pub use command::Command;
pub use message::Message;
pub use secrets::without_values;
pub use terminal::{printable, printable_lines, replace_hidden};

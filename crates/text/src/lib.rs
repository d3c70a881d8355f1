//! Text that stays text, in a shell and in a terminal.
//!
#![cfg_attr(any(doc, doctest), doc = include_str!("../README.md"))]

mod built;
mod command;
mod message;
mod terminal;

pub use command::Command;
pub use message::Message;
pub use terminal::{printable, replace_hidden};

#![doc = include_str!("../README.md")]

pub mod bulletin_json;
mod client;
pub mod key_file;
pub mod message_json;
pub mod outgoing;
pub mod registry_json;
pub mod solving;
pub mod stamp_json;
pub mod time;
pub mod url;

pub use client::{Answer, Client, ClientError, Lines, LoggedReceipt, Problem, ReceiptChecker};

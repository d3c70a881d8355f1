//! Code that several groups of commands use. It imports no command, as `cargo xtask tidy` checks.

pub(crate) mod advice;
pub(crate) mod asked_nodes;
pub(crate) mod change_file;
pub(crate) mod client;
pub(crate) mod confirmation;
pub(crate) mod context;
pub(crate) mod defaults;
pub(crate) mod files;
#[cfg(unix)]
pub(crate) mod handover;
pub(crate) mod history;
pub(crate) mod keys;
pub(crate) mod log_source;
pub(crate) mod logging;
pub(crate) mod memory;
pub(crate) mod needs;
pub(crate) mod network;
pub(crate) mod node_data;
pub(crate) mod node_dir;
pub(crate) mod operation_arguments;
pub(crate) mod output;
pub(crate) mod owner;
pub(crate) mod registry;
pub(crate) mod remains;
pub(crate) mod seats;
pub(crate) mod shell;
pub(crate) mod signals;
pub(crate) mod signers;
pub(crate) mod status;
pub(crate) mod target;
mod toml_values;
pub(crate) mod wildcards;
pub(crate) mod writers;

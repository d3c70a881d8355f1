//! The binary and the whole node of Jurat, a transparency log that independent organisations run together.
//!
#![cfg_attr(any(doc, doctest), doc = include_str!("../README.md"))]

pub use jurat_client::key_file;

/// Describes a council: its members, its genesis and the history of its changes.
pub mod core {
    pub use jurat_council::{
        CouncilHistory, Genesis, GenesisError, HistoryError, Member, MemberName, MemberNameError,
        RulesVersion,
    };
}

/// Runs a node inside your application.
pub mod runtime {
    pub use jurat_server::{Listening, RunError, run_dir};
}

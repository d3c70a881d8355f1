//! Answers to guests, and to sources who write to a node.

use serde::{Deserialize, Serialize};

/// The member that answers at a URL.
#[derive(Debug, Serialize, Deserialize)]
pub struct HostJson {
    /// Its link key, in hexadecimal.
    pub address: String,
}

/// The next step of a source's upload.
#[derive(Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum UploadTermsJson {
    /// The file has to be paid for, with stamps of this effort.
    Effort(u32),
    /// The file is paid for, and the node has this many chunks.
    Have(u32),
}

/// The progress of an upload.
#[derive(Debug, Serialize, Deserialize)]
pub struct ProgressJson {
    /// Number of chunks that the node has.
    pub have: u32,
}

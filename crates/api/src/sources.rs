//! Answers to guests, and to sources who write to a node.

use serde::{Deserialize, Serialize};

use crate::message_json::{MessageTermsJson, ReceivedJson};

/// The member that answers at a URL.
#[derive(Debug, Serialize, Deserialize)]
pub struct HostJson {
    /// Its link key, in hexadecimal.
    pub address: String,
}

/// All that a source has to know before it does any work.
#[derive(Debug, Serialize, Deserialize)]
pub struct SourceTermsJson {
    /// The terms that every version states.
    #[serde(flatten)]
    pub message: MessageTermsJson,
    /// Maximum size of a sealed file, in bytes. Earlier versions take none.
    pub max_file: Option<u64>,
    /// The node's time in RFC 3339, by which a source can check its clock.
    pub time: Option<String>,
}

/// Confirmation of an accepted message.
#[derive(Debug, Serialize, Deserialize)]
pub struct WrittenJson {
    /// The message.
    #[serde(flatten)]
    pub received: ReceivedJson,
    /// Number of members that are known to have stored the message.
    #[serde(default)]
    pub copies: usize,
    /// True if the recipient is the member itself, which has opened and stored the message.
    #[serde(default)]
    pub delivered: bool,
    /// Only for a guest: the number of all members.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub members: Option<usize>,
    /// Only for a guest: the time until which the message waits, in RFC 3339.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<String>,
}

/// The next step of a source's upload.
#[derive(Debug, Serialize, Deserialize)]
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

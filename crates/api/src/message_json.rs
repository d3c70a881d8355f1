//! Messages from strangers as JSON, in the answers of nodes and the output of commands.

use data_encoding::HEXLOWER;
use jurat_bulletin::{Effort, Rules};
use jurat_crypto::{MAX_LETTER_BYTES, SignedPrekey};
use serde::{Deserialize, Serialize};

use crate::stamp_json::StampTermsJson;

/// Requirements for writing to a node.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct MessageTermsJson {
    /// The node's link key, as 64 hex digits. Authors get this address from the node's operator.
    pub address: String,
    /// The signed prekey to which messages are sealed, as 272 hex digits.
    pub prekey: String,
    /// Requirements for a message's stamp.
    #[serde(flatten)]
    pub stamp: StampTermsJson,
    /// Number of seconds within which a message has to be submitted.
    pub life: u32,
    /// Maximum size of one letter's content, in bytes.
    pub max_content: usize,
    /// Maximum size of a message in several letters, in bytes.
    pub max_message: usize,
    /// Only over HTTP: the maximum size of a sealed file, in bytes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_file: Option<u64>,
    /// Only over HTTP: the node's time in RFC 3339, by which a source can check its clock.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub time: Option<String>,
}

impl MessageTermsJson {
    /// Creates the requirements of a node under its network's rules.
    #[must_use]
    pub fn new(prekey: &SignedPrekey, effort: Effort, max_message: usize, rules: &Rules) -> Self {
        Self {
            address: HEXLOWER.encode(prekey.owner().as_bytes()),
            prekey: HEXLOWER.encode(&prekey.encode()),
            stamp: StampTermsJson::new(effort, rules.work.messages, rules),
            life: rules.message_life,
            max_content: MAX_LETTER_BYTES,
            max_message,
            max_file: None,
            time: None,
        }
    }
}

/// Confirmation of an accepted message.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct ReceivedJson {
    /// The message's id, as 64 hex digits.
    pub id: String,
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

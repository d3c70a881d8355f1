//! Bodies of submissions other than envelopes.

use serde::{Deserialize, Serialize};

/// The body of a submission.
#[derive(Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct SubmittedRecords {
    /// The entries, byte for byte, in base64; at least 1 and at most 1024.
    pub records: Vec<String>,
}

/// The body of a submission, as sent by `jurat council submit`.
#[derive(Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct SubmittedChange {
    /// A `CouncilChange` in the layout of `docs/formats.md`, in base64.
    pub change: String,
}

/// The body of a submission as JSON.
#[derive(Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct SubmittedOperation {
    /// A signed operation in the layout of `docs/formats.md`, in base64.
    pub operation: String,
}

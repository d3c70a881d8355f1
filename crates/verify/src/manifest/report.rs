//! The part of a verdict that is about its manifest.

use std::path::PathBuf;

use serde::Serialize;
use serde_json::value::RawValue;

use super::folder::Differences;
use crate::names;

/// The manifest behind a verdict, as `--json` prints it.
#[derive(Debug, Clone, Serialize)]
pub struct ManifestReport {
    /// The manifest's path.
    #[serde(serialize_with = "names::serialize")]
    pub path: PathBuf,
    /// Its digest.
    pub sha256: String,
    /// True if it is private.
    pub private: bool,
    /// True if it describes a folder.
    pub folder: bool,
    /// The number of its subjects.
    pub subjects: usize,
    /// URI of the kind of claim.
    pub predicate_type: String,
    /// The claim itself; null above 64 KiB.
    pub predicate: Option<Box<RawValue>>,
    /// The patterns that it excludes.
    pub exclude: Vec<String>,
    /// The signed name of a single file.
    pub name: Option<String>,
    #[serde(flatten)]
    pub differences: Differences,
    #[serde(skip)]
    pub is_renamed: bool,
}

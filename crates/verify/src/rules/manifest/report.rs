//! The part of a verdict that is about its manifest.

use std::path::PathBuf;

use jurat_text::names;
use serde::Serialize;
use serde_json::value::RawValue;

use crate::rules::{dated_by::DatedBy, manifest::Differences};

/// The manifest behind a verdict, as `--json` prints it.
#[derive(Debug, Clone, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[non_exhaustive]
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
    /// The differences between the folder and the manifest.
    #[serde(flatten)]
    pub differences: Differences,
    /// Only for a folder in a pack: the signer's earlier manifests that prove an earlier date for some of its files.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub earlier: Vec<Earlier>,
    /// True if a single file has another name than the signed one.
    #[serde(skip)]
    pub is_renamed: bool,
}

/// A manifest of an earlier state of a folder.
#[derive(Debug, Clone, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[non_exhaustive]
pub struct Earlier {
    /// The manifest's path.
    #[serde(serialize_with = "names::serialize")]
    pub path: PathBuf,
    /// Its entry's place in the log.
    pub index: u64,
    /// The [time](formats.md#times) by which that entry was logged, or null.
    pub no_later_than: Option<String>,
    /// Those who vouch for that time.
    #[serde(skip)]
    pub dated_by: DatedBy,
    /// The unchanged files that it is the first to list.
    pub files: Vec<String>,
}

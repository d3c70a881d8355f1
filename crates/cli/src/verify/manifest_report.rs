//! The part of a verdict that is about its manifest.

use std::path::PathBuf;

use serde::Serialize;
use serde_json::value::RawValue;

use super::lines::line;
use crate::{manifest::folder::Differences, names, statement::shortened};

/// Maximum number of paths of one kind that people are shown; `--json` has all.
const MAX_SHOWN_PATHS: usize = 20;

/// The manifest behind a verdict, as `--json` prints it.
#[derive(Debug, Clone, Serialize)]
pub(super) struct ManifestReport {
    /// The manifest's path.
    #[serde(serialize_with = "names::serialize")]
    pub(super) path: PathBuf,
    /// Its digest.
    pub(super) sha256: String,
    /// True if it is private.
    pub(super) private: bool,
    /// True if it describes a folder.
    pub(super) folder: bool,
    /// The number of its subjects.
    pub(super) subjects: usize,
    /// URI of the kind of claim.
    pub(super) predicate_type: String,
    /// The claim itself; null above 64 KiB.
    pub(super) predicate: Option<Box<RawValue>>,
    /// The patterns that it excludes.
    pub(super) exclude: Vec<String>,
    /// The signed name of a single file.
    pub(super) name: Option<String>,
    #[serde(flatten)]
    pub(super) differences: Differences,
    #[serde(skip)]
    pub(super) is_renamed: bool,
}

impl ManifestReport {
    /// Describes the manifest in lines of a verdict.
    pub(super) fn describe(&self) -> String {
        let Differences { missing, added, changed, excluded } = &self.differences;
        let mut text = paths("missing", missing) + &paths("added", added) + &paths("changed", changed);

        let scope = match (self.folder, &self.name) {
            (true, _) if self.subjects == 1 => ", a folder of 1 file".to_owned(),
            (true, None) => format!(", a folder of {} files", self.subjects),
            (true, Some(_)) => {
                format!(", a folder of {} files, of which only this one was checked", self.subjects)
            }
            (false, _) => String::new(),
        };
        let private = if self.private { " (private)" } else { "" };
        text += &line("manifest", &format!("{}{private}{scope}", names::shown(&self.path)));
        text += &match self.name.as_deref().map(shortened) {
            Some(name) if self.is_renamed => {
                line("WARNING", &format!("the file was attested under another name: {name}"))
            }
            Some(name) => line("signed name", &name),
            None if self.exclude.is_empty() => String::new(),
            None => line("excludes", &shortened(&self.exclude.join(" "))),
        };
        text += &paths("not checked", excluded);

        text += &line("statement", &shortened(&self.predicate_type));
        match self.predicate.as_deref().map(RawValue::get) {
            Some("{}") => text,
            Some(predicate) => text + &line("says", &shortened(predicate)),
            None => text + &line("says", "see the manifest"),
        }
    }
}

fn paths(label: &str, paths: &[String]) -> String {
    let named = paths.iter().take(MAX_SHOWN_PATHS).map(|path| line(label, &names::shown(path.as_ref())));
    let more = paths.len().saturating_sub(MAX_SHOWN_PATHS);
    named.chain((more > 0).then(|| line(label, &format!("and {more} more (all with --json)")))).collect()
}

//! The differences between a folder and its manifest.

use std::collections::BTreeMap;

use jurat_crypto::Digest;
use serde::Serialize;

use super::{Content, Item, exclusions::Exclusions};

/// The paths in which a folder differs from its manifest, and those that were not compared.
#[derive(Debug, Clone, Default, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Differences {
    /// Listed paths that the folder lacks.
    pub missing: Vec<String>,
    /// Paths that the manifest lacks.
    pub added: Vec<String>,
    /// Paths with another content.
    pub changed: Vec<String>,
    /// Paths that were not compared.
    pub excluded: Vec<String>,
    /// Only if there are any: links that lead out of the folder. The content behind them was not checked.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub uncovered_links: Vec<String>,
}

impl Differences {
    /// Compares the files of a folder in a pack with a manifest. A pack holds no links, so they are not compared.
    pub(crate) fn of_packed(
        files: &BTreeMap<&str, Digest>,
        subjects: &[Item],
        exclusions: &Exclusions,
    ) -> Self {
        let (excluded, mut unlisted): (BTreeMap<&str, _>, _) =
            files.clone().into_iter().partition(|(name, _)| exclusions.cover(name));
        let mut differences =
            Self { excluded: excluded.into_keys().map(String::from).collect(), ..Self::default() };
        for item in subjects {
            match (unlisted.remove(item.name()), item.content) {
                (Some(digest), content) if content == Content::File(digest) => {}
                (Some(_), _) => differences.changed.push(item.name().into()),
                (None, Content::File(_)) => differences.missing.push(item.name().into()),
                (None, Content::Link(_)) => differences.excluded.push(item.name().into()),
            }
        }
        Self { added: unlisted.into_keys().map(String::from).collect(), ..differences }
    }

    pub(crate) fn count(&self) -> usize {
        self.missing.len() + self.added.len() + self.changed.len()
    }

    /// Counts the differences in words, if there are any.
    pub(crate) fn summary(&self) -> Option<String> {
        let [missing, added, changed] = [&self.missing, &self.added, &self.changed].map(Vec::len);
        (self.count() > 0).then(|| format!("{missing} missing, {added} added, {changed} changed"))
    }
}

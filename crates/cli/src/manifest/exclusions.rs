//! Patterns for `--exclude`. The language is small, because every verifier must read signed patterns alike.

use std::path::Path;

use super::paths;
use crate::Failure;

/// Maximum number of patterns.
pub(super) const MAX_PATTERNS: usize = 256;
/// Maximum length of a pattern, in bytes.
const MAX_PATTERN_BYTES: usize = 255;
/// Files that macOS and Windows leave in a folder when somebody looks at it.
const LITTER: [&str; 4] = [".DS_Store", "._*", "Thumbs.db", "desktop.ini"];

/// Patterns of paths that don't count.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Exclusions(Vec<Pattern>);

#[derive(Debug, Clone, PartialEq, Eq)]
struct Pattern {
    text: String,
    parts: Vec<glob::Pattern>,
    /// True if the pattern matches from the top of the folder, not at any depth.
    is_anchored: bool,
}

impl Exclusions {
    /// Parses patterns as a manifest has them.
    pub(super) fn new(texts: Vec<String>) -> Result<Self, String> {
        if texts.len() > MAX_PATTERNS {
            return Err(format!("there are more than {MAX_PATTERNS} patterns"));
        }
        texts.into_iter().map(Pattern::new).collect::<Result<_, _>>().map(Self)
    }

    /// Parses patterns as people type them.
    pub(crate) fn typed(texts: &[String]) -> Result<Self, Failure> {
        Self::new(texts.iter().map(|text| simplified(text)).collect())
            .map_err(|reason| Failure::Usage(format!("--exclude: {reason}")))
    }

    /// Like [`typed`](Self::typed), and also excludes the files that file managers leave behind.
    pub(crate) fn with_litter(texts: &[String]) -> Result<Self, Failure> {
        Self::typed(&[&LITTER.map(String::from), texts].concat())
    }

    pub(crate) fn texts(&self) -> Vec<String> {
        self.0.iter().map(|pattern| pattern.text.clone()).collect()
    }

    /// Returns true if a path, spelled as in a manifest, or a folder above it is excluded.
    pub(crate) fn cover(&self, path: &str) -> bool {
        self.0.iter().any(|pattern| pattern.matches(path))
    }

    /// Like [`cover`](Self::cover), for a path of this system.
    pub(crate) fn cover_path(&self, path: &Path) -> bool {
        !self.0.is_empty() && self.cover(&paths::spell(path))
    }

    /// Returns true if a path on the command line is excluded. The names of the folders above it don't count.
    pub(crate) fn cover_named(&self, path: &Path) -> bool {
        self.0.iter().any(|pattern| match path.file_name() {
            Some(name) if !pattern.is_anchored => pattern.matches(&paths::spell(name.as_ref())),
            _ => !path.is_dir() && pattern.matches(&paths::spell(path)),
        })
    }
}

impl Pattern {
    fn new(text: String) -> Result<Self, String> {
        if text.len() > MAX_PATTERN_BYTES {
            return Err(format!("a pattern has more than {MAX_PATTERN_BYTES} bytes"));
        }
        let part = |part: &str| {
            let is_plain = !part.is_empty() && !part.contains(['[', ']', '\\']) && !part.contains("**");
            glob::Pattern::new(part).ok().filter(|_| is_plain)
        };
        match text.strip_prefix('/').unwrap_or(&text).split('/').map(part).collect() {
            Some(parts) => Ok(Self { is_anchored: text.contains('/'), text, parts }),
            None => Err(format!("{text:?} is not a pattern: use names, * and ?, as in *.tmp or build/cache")),
        }
    }

    fn matches(&self, path: &str) -> bool {
        let mut names = path.split('/');
        self.parts.iter().all(|part| {
            if self.is_anchored {
                names.next().is_some_and(|name| part.matches(name))
            } else {
                names.any(|name| part.matches(name))
            }
        })
    }
}

/// Translates the habits of `.gitignore` and of shells.
fn simplified(text: &str) -> String {
    let text = text.trim_end_matches('/');
    let inside = text.strip_suffix("/**");
    let text = inside.unwrap_or(text);
    paths::normal(&match text.strip_prefix("**/") {
        Some(name) if !name.contains('/') => name.into(),
        _ if inside.is_some() || text.starts_with("./") => {
            format!("/{}", text.trim_start_matches("./").trim_start_matches('/'))
        }
        _ => text.into(),
    })
}

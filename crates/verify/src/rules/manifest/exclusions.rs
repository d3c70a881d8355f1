//! Patterns of excluded paths. The language is small, because every verifier must read signed patterns alike.

use std::path::Path;

use super::paths;

/// Maximum number of patterns.
pub(crate) const MAX_PATTERNS: usize = 256;
/// Maximum length of a pattern, in bytes.
const MAX_PATTERN_BYTES: usize = 255;

/// Patterns of paths that don't count.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Exclusions(Vec<Pattern>);

#[derive(Debug, Clone, PartialEq, Eq)]
struct Pattern {
    text: String,
    parts: Vec<glob::Pattern>,
    /// True if the pattern matches from the top of the folder, not at any depth.
    is_anchored: bool,
}

impl Exclusions {
    /// Parses patterns as a manifest has them.
    pub fn new(texts: Vec<String>) -> Result<Self, String> {
        if texts.len() > MAX_PATTERNS {
            return Err(format!("there are more than {MAX_PATTERNS} patterns"));
        }
        texts.into_iter().map(Pattern::new).collect::<Result<_, _>>().map(Self)
    }

    pub(crate) fn texts(&self) -> Vec<String> {
        self.0.iter().map(|pattern| pattern.text.clone()).collect()
    }

    /// Returns true if a path, spelled as in a manifest, or a folder above it is excluded.
    pub fn cover(&self, path: &str) -> bool {
        self.0.iter().any(|pattern| pattern.matches(path))
    }

    /// Like [`cover`](Self::cover), for a path of this system.
    pub fn cover_path(&self, path: &Path) -> bool {
        !self.0.is_empty() && self.cover(&paths::spell(path))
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

//! Exclusions as other tools may read them: in any case, at any depth, as an extension, or as a list or a choice in braces.

use std::path::{self, Path, PathBuf};

use super::Omission;
use crate::rules::manifest::{exclusions::Exclusions, paths};

/// An exclusion in lower case, with all its readings.
pub(super) struct LooseOmission {
    patterns: Exclusions,
    /// The end of the names that it means, if it is an extension.
    extension: Option<String>,
    /// True if the text says that it begins at the top of a folder.
    is_anchored: bool,
    /// The directory from which the text starts, if it may be a path.
    start: Option<PathBuf>,
}

impl LooseOmission {
    pub(super) fn of(omission: &Omission) -> Self {
        let text = omission.pattern.texts().concat().to_lowercase();
        let bare = text.strip_prefix('.').unwrap_or(&text);
        let is_extension =
            !omission.typed.ends_with('/') && bare.chars().all(|it| it.is_alphanumeric() || it == '.');

        let mut texts = vec![text.clone()];
        if let Some((start, rest)) = text.split_once('{')
            && let Some((choices, end)) = rest.split_once('}')
        {
            texts.extend(choices.split(',').map(|choice| format!("{start}{choice}{end}")));
        }
        texts.extend(text.split([',', ' ']).filter(|part| part.starts_with("*.")).map(String::from));
        texts.retain(|text| Exclusions::new(vec![text.clone()]).is_ok());
        // With one name, a leading slash means the top of the named folder.
        let start = match omission.typed.trim_end_matches(['/', '*']).strip_prefix('/') {
            Some(path) => path.contains('/').then(|| "/".into()),
            None => path::absolute(".").ok(),
        };
        Self {
            patterns: Exclusions::new(texts).unwrap_or_default(),
            extension: is_extension.then(|| format!(".{bare}")),
            is_anchored: text.starts_with('/'),
            start: start.filter(|_| text.contains('/')),
        }
    }

    /// Returns true if any reading excludes a file, which has the path `inner` inside the named folder.
    pub(super) fn cover(&self, file: &Path, inner: &Path) -> bool {
        let inner = lower_case(inner);
        let mut starts = inner.match_indices('/').map(|(slash, _)| slash + 1);
        self.extension.as_ref().is_some_and(|extension| inner.ends_with(extension))
            || self.patterns.cover(&inner)
            || (!self.is_anchored && starts.any(|start| self.patterns.cover(&inner[start..])))
            || self.cover_as_path(file)
    }

    fn cover_as_path(&self, file: &Path) -> bool {
        let Some(start) = &self.start else { return false };
        let Ok(whole) = path::absolute(file) else { return false };
        whole.strip_prefix(start).is_ok_and(|path| self.patterns.cover(&lower_case(path)))
    }
}

fn lower_case(path: &Path) -> String {
    paths::spell(path).to_lowercase()
}

//! The files to which the rules are applied.

use std::{
    collections::BTreeMap,
    fs, io,
    path::{Component, Path, PathBuf},
};

/// Maximum size of a text file in bytes. Larger files are data, and only their names matter.
const MAX_TEXT_BYTES: u64 = 1 << 20;

/// Contents of files by their relative paths, with `/` as the separator. Files that are not text are empty.
#[derive(Default)]
pub(super) struct Repository {
    files: BTreeMap<String, String>,
}

impl Repository {
    /// Reads a checkout, except files that git ignores.
    pub(super) fn read(root: &Path) -> io::Result<Self> {
        let mut repository = Self::default();
        let mut folders = vec![PathBuf::new()];
        while let Some(folder) = folders.pop() {
            for entry in fs::read_dir(root.join(&folder))? {
                let entry = entry?;
                let name = entry.file_name().to_string_lossy().into_owned();
                let path = folder.join(&name);
                let kind = entry.file_type()?;
                if is_ignored(&name) {
                    continue;
                }
                if kind.is_dir() {
                    folders.push(path);
                } else if kind.is_file() {
                    let text = match entry.metadata()?.len() {
                        0..=MAX_TEXT_BYTES => String::from_utf8(fs::read(entry.path())?).unwrap_or_default(),
                        _ => String::new(),
                    };
                    repository.files.insert(path.to_string_lossy().into_owned(), text);
                }
            }
        }
        Ok(repository)
    }

    /// Creates a checkout for tests.
    #[cfg(test)]
    pub(super) fn of<const N: usize>(files: [(&str, &str); N]) -> Self {
        Self { files: files.map(|(path, text)| (path.into(), text.into())).into() }
    }

    /// Returns the content of a file.
    pub(super) fn text(&self, path: &str) -> Option<&str> {
        self.files.get(path).map(String::as_str)
    }

    /// Returns all files with their contents.
    pub(super) fn files(&self) -> impl Iterator<Item = (&str, &str)> {
        self.files.iter().map(|(path, text)| (path.as_str(), text.as_str()))
    }

    /// Returns the files below a folder, with paths relative to it.
    pub(super) fn below(&self, folder: &str) -> impl Iterator<Item = (&str, &str)> {
        let prefix = format!("{folder}/");
        self.files().filter_map(move |(path, text)| Some((path.strip_prefix(&prefix)?, text)))
    }

    /// Returns the direct subfolders of a folder.
    pub(super) fn folders(&self, folder: &str) -> Vec<&str> {
        let mut names: Vec<&str> =
            self.below(folder).filter_map(|(path, _)| Some(path.split_once('/')?.0)).collect();
        names.dedup();
        names
    }

    /// Returns true if a path, relative to the file that mentions it, leads to a file or folder.
    pub(super) fn has(&self, from: &str, path: &str) -> bool {
        resolve(from, path).is_some_and(|path| {
            path.is_empty() || self.text(&path).is_some() || self.below(&path).next().is_some()
        })
    }

    /// Returns the text that a link in the file `from` shows. For a folder, that is its README.
    pub(super) fn page(&self, from: &str, path: &str) -> Option<&str> {
        if path.is_empty() {
            return self.text(from);
        }
        self.text(&resolve(from, path)?).or_else(|| self.text(&resolve(from, &format!("{path}/README.md"))?))
    }
}

/// Follows a path from the file that mentions it. Returns `None` if it leaves the repository.
fn resolve(from: &str, path: &str) -> Option<String> {
    let mut resolved = PathBuf::from(from);
    resolved.pop();
    for part in Path::new(path).components() {
        match part {
            Component::ParentDir => resolved.pop().then_some(())?,
            Component::CurDir => {}
            part => resolved.push(part),
        }
    }
    Some(resolved.to_string_lossy().into_owned())
}

/// Returns true for names that are in `.gitignore`.
fn is_ignored(name: &str) -> bool {
    let is_key_or_receipt = Path::new(name).extension().is_some_and(|extension| extension == "jurat");
    ["target", "artifacts", ".git", "node_modules", "__pycache__", "you.key"].contains(&name)
        || name.trim_start_matches('.').starts_with("jurat-demo")
        || (name.starts_with('.') && name.contains(".jurat."))
        || is_key_or_receipt
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_are_followed_from_the_file_that_names_them() {
        let repository = Repository::of([("README.md", ""), ("docs/a/b.md", ""), ("docs/c.md", "")]);
        for there in ["../c.md", "../../README.md", "../../docs", "b.md", "./b.md", "../.."] {
            assert!(repository.has("docs/a/x.md", there), "{there}");
        }
        for missing in ["c.md", "../../../README.md", "../../doc"] {
            assert!(!repository.has("docs/a/x.md", missing), "{missing}");
        }
        assert_eq!(repository.folders("docs"), ["a"]);
    }
}

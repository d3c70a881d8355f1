//! The content of a folder, and its differences from a manifest.
//!
//! Paths come only from listing the folder, never from a manifest, and links are not followed. So nothing
//! outside the folder is read.

use std::{
    collections::{BTreeMap, HashMap},
    fs, io,
    path::{MAIN_SEPARATOR, Path, PathBuf},
};

use jurat_crypto::Digest;
use serde::Serialize;

use super::{Content, Item, MAX_SUBJECTS, exclusions::Exclusions, paths};
use crate::{
    Failure, files, names,
    output::Output,
    threads::{busy_threads, in_parallel},
};

/// Maximum number of files, links and subfolders that are listed.
const MAX_ENTRIES: usize = 2 * MAX_SUBJECTS;

/// The entries of a folder and of its subfolders.
#[derive(Default)]
pub(crate) struct Folder {
    /// Everything but subfolders, sorted by name.
    pub(crate) entries: Vec<Entry>,
    subfolders: Vec<String>,
    pub(crate) excluded: Vec<String>,
}

pub(crate) struct Entry {
    /// The path as a manifest spells it.
    pub(crate) name: String,
    pub(crate) path: PathBuf,
    pub(crate) kind: Kind,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    File,
    Link,
    /// An entry that no manifest can describe, with the reason.
    Unfit(&'static str),
}

/// The paths in which a folder differs from its manifest, and those that were not compared.
#[derive(Debug, Clone, Default, Serialize)]
pub(crate) struct Differences {
    /// Listed paths that the folder lacks.
    pub(crate) missing: Vec<String>,
    /// Paths that the manifest lacks.
    pub(crate) added: Vec<String>,
    /// Paths with another content.
    pub(crate) changed: Vec<String>,
    /// Paths that were not compared.
    pub(crate) excluded: Vec<String>,
}

impl Folder {
    pub(crate) fn list(root: &Path, exclusions: &Exclusions) -> Result<Self, Failure> {
        let mut folder = Self::default();
        let mut pending = vec![(root.to_owned(), String::new())];
        while let Some((dir, prefix)) = pending.pop() {
            let below = folder.add(&dir, &prefix, exclusions);
            pending.extend(below.map_err(|error| files::unreadable(&dir, &error))?);
        }

        folder.entries.sort_unstable_by(|one, other| one.name.cmp(&other.name));
        folder.excluded.sort_unstable();
        Ok(folder)
    }

    /// Adds the entries of one directory, and returns its subfolders with their prefixes.
    fn add(
        &mut self,
        dir: &Path,
        prefix: &str,
        exclusions: &Exclusions,
    ) -> io::Result<Vec<(PathBuf, String)>> {
        let mut below = Vec::new();
        for entry in fs::read_dir(dir)? {
            if self.entries.len() + self.subfolders.len() + self.excluded.len() == MAX_ENTRIES {
                return Err(io::Error::other(format!("the folder has more than {MAX_ENTRIES} entries")));
            }
            let entry = entry?;
            let own_name = entry.file_name();
            let name = [prefix, &paths::normal(&own_name.to_string_lossy())].concat();
            if exclusions.cover(&name) {
                self.excluded.push(name);
                continue;
            }

            let kind = match entry.file_type()? {
                _ if own_name.to_str().is_none() => Kind::Unfit("has a name that is not UTF-8"),
                kind if kind.is_file() => Kind::File,
                kind if kind.is_symlink() => Kind::Link,
                kind if kind.is_dir() => {
                    below.push((entry.path(), format!("{name}/")));
                    self.subfolders.push(name);
                    continue;
                }
                _ => Kind::Unfit("is neither a file nor a link"),
            };
            self.entries.push(Entry { name, path: entry.path(), kind });
        }
        Ok(below)
    }

    /// Hashes the folder for a new manifest. Names are checked first, since hashing may take hours.
    pub(crate) fn into_subjects(self, output: Output) -> Result<Vec<Item>, Failure> {
        let refused = |reason| Failure::Usage(format!("{reason}: rename it, or leave it out with --exclude"));
        if self.entries.len() > MAX_SUBJECTS {
            let message =
                format!("a manifest lists at most {MAX_SUBJECTS} files: attest each subfolder by itself");
            return Err(Failure::Usage(message));
        }
        for entry in &self.entries {
            if let Kind::Unfit(reason) = entry.kind {
                return Err(refused(format!("{} {reason}", names::shown(&entry.path))));
            }
        }
        let all = self.entries.iter().map(|entry| &entry.name).chain(&self.subfolders);
        paths::check_all(all.map(String::as_str)).map_err(refused)?;

        hash(self.entries, output)
    }

    /// Compares the folder with the subjects of a manifest. Added files are not read.
    pub(crate) fn compare(self, subjects: &[Item], output: Output) -> Result<Differences, Failure> {
        let mut differences = Differences { excluded: self.excluded, ..Differences::default() };
        let mut unseen: HashMap<_, _> = subjects.iter().map(|item| (item.name(), item.content)).collect();
        let mut present = Vec::new();
        let mut expected = Vec::new();
        for entry in self.entries {
            match unseen.remove(entry.name.as_str()) {
                None => differences.added.push(entry.name),
                Some(_) if matches!(entry.kind, Kind::Unfit(_)) => differences.changed.push(entry.name),
                Some(content) => {
                    present.push(entry);
                    expected.push(content);
                }
            }
        }

        let pairs = hash(present, output)?.into_iter().zip(expected);
        let changed = pairs.filter(|(item, expected)| item.content != *expected);
        differences.changed.extend(changed.filter_map(|(item, _)| item.name));
        differences.changed.sort_unstable();
        differences.missing = unseen.into_keys().map(String::from).collect();
        differences.missing.sort_unstable();
        Ok(differences)
    }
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

    /// Counts the differences in words, if there are any.
    pub(crate) fn summary(&self) -> Option<String> {
        let [missing, added, changed] = [&self.missing, &self.added, &self.changed].map(Vec::len);
        (missing + added + changed > 0)
            .then(|| format!("{missing} missing, {added} added, {changed} changed"))
    }
}

impl Entry {
    fn content(&self) -> Result<Content, Failure> {
        if self.kind == Kind::File {
            return files::digest(&self.path).map(Content::File);
        }
        let target = fs::read_link(&self.path).map_err(|error| files::unreadable(&self.path, &error))?;
        Ok(Content::Link(match target.to_str() {
            Some(text) => Digest::of(paths::normal(&text.replace(MAIN_SEPARATOR, "/")).as_bytes()),
            None => Digest::of(target.as_os_str().as_encoded_bytes()),
        }))
    }
}

fn hash(entries: Vec<Entry>, output: Output) -> Result<Vec<Item>, Failure> {
    let bar = output.progress(entries.len() as u64, "hashing");
    let item = |entry: Entry| {
        let content = entry.content()?;
        bar.inc(1);
        Ok(Item { name: Some(entry.name), content })
    };
    let items = in_parallel(busy_threads(), entries, |some| some.into_iter().map(item).collect());
    bar.finish_and_clear();
    items.into_iter().collect()
}

//! The content of a folder on the disk, and its comparison with a manifest.
//!
//! Paths come only from listing the folder, never from a manifest, and links are not followed. So nothing
//! outside the folder is read.

use std::{
    collections::HashMap,
    fs, io,
    path::{MAIN_SEPARATOR, Path, PathBuf},
};

use jurat_crypto::Digest;
use jurat_os::{
    files,
    threads::{busy_threads, in_parallel},
};
use jurat_text::names;

use crate::{
    Failure,
    rules::manifest::{Content, Differences, Item, MAX_SUBJECTS, exclusions::Exclusions, paths},
};

/// Maximum number of files, links and subfolders that are listed.
pub(crate) const MAX_ENTRIES: usize = 2 * MAX_SUBJECTS;

/// A function that is called after each hashed file, with the number of files to hash.
pub type OnHashed<'a> = &'a (dyn Fn(usize) + Sync);

/// The contents of the files that were read, so that none is read again for another manifest.
pub struct Hashes<'a> {
    known: HashMap<PathBuf, Content>,
    progress: OnHashed<'a>,
}

/// The entries of a folder and of its subfolders.
#[derive(Default)]
#[non_exhaustive]
pub struct Folder {
    /// Everything but subfolders, sorted by name.
    pub entries: Vec<Entry>,
    subfolders: Vec<String>,
    /// The paths that a pattern excludes.
    pub excluded: Vec<String>,
}

/// Anything in a folder except a subfolder.
pub struct Entry {
    /// The path as a manifest spells it.
    pub name: String,
    /// The path on the disk.
    pub path: PathBuf,
    /// The type of the file.
    pub kind: EntryKind,
}

/// The type of a folder's entry.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum EntryKind {
    /// A regular file.
    File,
    /// A symbolic link.
    Link,
    /// An entry that no manifest can describe, with the reason.
    Unfit(&'static str),
}

impl Folder {
    /// Lists a folder and its subfolders, without reading any file.
    pub fn list(root: &Path, exclusions: &Exclusions) -> Result<Self, Failure> {
        Self::list_part(root, "", exclusions)
    }

    /// Lists a subfolder. `prefix` is its path in the whole folder, with a final slash.
    pub(crate) fn list_part(root: &Path, prefix: &str, exclusions: &Exclusions) -> Result<Self, Failure> {
        let mut folder = Self::default();
        let mut pending = vec![(root.to_owned(), prefix.to_owned())];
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
                _ if own_name.to_str().is_none() => EntryKind::Unfit("has a name that is not UTF-8"),
                kind if kind.is_file() => EntryKind::File,
                kind if kind.is_symlink() => EntryKind::Link,
                kind if kind.is_dir() => {
                    below.push((entry.path(), format!("{name}/")));
                    self.subfolders.push(name);
                    continue;
                }
                _ => EntryKind::Unfit("is neither a file nor a link"),
            };
            self.entries.push(Entry { name, path: entry.path(), kind });
        }
        Ok(below)
    }

    /// Hashes the folder for a new manifest. Names are checked first, since hashing may take hours.
    pub fn into_subjects(self, progress: OnHashed<'_>) -> Result<Vec<Item>, Failure> {
        let refused = |reason| Failure::Usage(format!("{reason}: rename it, or exclude it"));
        if self.entries.len() > MAX_SUBJECTS {
            let message =
                format!("a manifest lists at most {MAX_SUBJECTS} files: attest each subfolder by itself");
            return Err(Failure::Usage(message));
        }
        for entry in &self.entries {
            if let EntryKind::Unfit(reason) = entry.kind {
                return Err(refused(format!("{} {reason}", names::shown(&entry.path))));
            }
        }
        let all = self.entries.iter().map(|entry| &entry.name).chain(&self.subfolders);
        paths::check_all(all.map(String::as_str)).map_err(refused)?;

        let contents = hash(self.entries.iter().collect(), progress)?;
        let item = |(entry, content): (Entry, _)| Item { name: Some(entry.name), content };
        Ok(self.entries.into_iter().zip(contents).map(item).collect())
    }

    /// Returns the links that lead to nothing that is listed, so that a manifest doesn't cover their content.
    pub fn uncovered_links(&self, root: &Path, exclusions: &Exclusions) -> Vec<String> {
        let root = root.canonicalize().unwrap_or_else(|_| root.into());
        let is_covered = |link: &Entry| {
            link.path
                .canonicalize()
                .is_ok_and(|real| real.strip_prefix(&root).is_ok_and(|inner| !exclusions.cover_path(inner)))
        };
        let links = self.entries.iter().filter(|entry| entry.kind == EntryKind::Link && !is_covered(entry));
        links.map(|link| link.name.clone()).collect()
    }

    /// Compares the folder with the subjects of a manifest. Added files are not read.
    pub(crate) fn compare(self, subjects: &[Item], hashes: &mut Hashes<'_>) -> Result<Differences, Failure> {
        let mut differences = Differences { excluded: self.excluded, ..Differences::default() };
        let mut unseen: HashMap<_, _> = subjects.iter().map(|item| (item.name(), item.content)).collect();
        let mut present = Vec::new();
        let mut expected = Vec::new();
        for entry in self.entries {
            match unseen.remove(entry.name.as_str()) {
                None => differences.added.push(entry.name),
                Some(_) if matches!(entry.kind, EntryKind::Unfit(_)) => differences.changed.push(entry.name),
                Some(content) => {
                    present.push(entry);
                    expected.push(content);
                }
            }
        }

        hashes.read(&present)?;
        let pairs = present.into_iter().zip(expected);
        let changed = pairs.filter(|(entry, expected)| hashes.known.get(&entry.path) != Some(expected));
        differences.changed.extend(changed.map(|(entry, _)| entry.name));
        differences.changed.sort_unstable();
        differences.missing = unseen.into_keys().map(String::from).collect();
        differences.missing.sort_unstable();
        Ok(differences)
    }
}

impl Entry {
    /// Hashes the file, or the text of the link.
    pub fn content(&self) -> Result<Content, Failure> {
        if self.kind == EntryKind::File {
            return Ok(files::digest(&self.path).map(Content::File)?);
        }
        let target = fs::read_link(&self.path).map_err(|error| files::unreadable(&self.path, &error))?;
        Ok(Content::Link(match target.to_str() {
            Some(text) => Digest::of(paths::normal(&text.replace(MAIN_SEPARATOR, "/")).as_bytes()),
            None => Digest::of(target.as_os_str().as_encoded_bytes()),
        }))
    }
}

impl<'a> Hashes<'a> {
    pub(crate) fn new(progress: OnHashed<'a>) -> Self {
        Self { known: HashMap::new(), progress }
    }

    /// Returns the digest of a file, or of the file behind a link.
    pub(crate) fn file(&mut self, path: &Path) -> Result<Digest, Failure> {
        if let Some(Content::File(digest)) = self.known.get(path) {
            return Ok(*digest);
        }
        let digest = files::digest(path)?;
        if !path.is_symlink() {
            self.known.insert(path.into(), Content::File(digest));
        }
        Ok(digest)
    }

    /// Records the digest of a regular file that was hashed elsewhere.
    pub(crate) fn insert(&mut self, path: &Path, digest: Digest) {
        self.known.insert(path.into(), Content::File(digest));
    }

    fn read(&mut self, entries: &[Entry]) -> Result<(), Failure> {
        let unread: Vec<_> = entries.iter().filter(|entry| !self.known.contains_key(&entry.path)).collect();
        let contents = hash(unread.clone(), self.progress)?;
        self.known.extend(unread.into_iter().map(|entry| entry.path.clone()).zip(contents));
        Ok(())
    }
}

fn hash(entries: Vec<&Entry>, progress: OnHashed<'_>) -> Result<Vec<Content>, Failure> {
    let all = entries.len();
    let contents = in_parallel(busy_threads(), entries, |some| {
        some.into_iter().map(Entry::content).inspect(|_| progress(all)).collect()
    });
    contents.into_iter().collect()
}

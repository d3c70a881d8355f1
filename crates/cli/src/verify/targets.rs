//! The selection of files to check, and of their receipts. The user may name a file, a directory, a receipt, or
//! everything that a shell finds for `DIR/*`.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    ffi::{OsStr, OsString},
    fs,
    ops::Bound,
    os::unix::fs::FileTypeExt as _,
    path::{Path, PathBuf},
};

use crate::files::{RECEIPT_SUFFIX, receipt_path};

/// A file with the receipts that must be valid.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Target {
    pub(super) file: PathBuf,
    /// The receipts; empty if there are none.
    pub(super) receipts: BTreeSet<PathBuf>,
    /// The reason why the file's receipts are not known, or why it can't have any.
    pub(super) problem: Option<String>,
}

/// Collects targets in the order in which they are named, without duplicates.
#[derive(Default)]
struct Collector {
    targets: Vec<Target>,
    places: HashMap<PathBuf, usize>,
    /// The sorted names in directories that were already listed.
    listed: BTreeMap<PathBuf, BTreeSet<OsString>>,
}

/// Returns the targets for these paths.
pub(super) fn of(paths: &[PathBuf]) -> Vec<Target> {
    let mut collector = Collector::default();
    for path in paths {
        collector.name(path);
    }
    collector.targets
}

impl Collector {
    /// Adds a path that the user named.
    fn name(&mut self, path: &Path) {
        if path.is_dir() {
            return self.directory(path);
        }
        let mut receipts = self.receipts_of(path);
        if receipts.is_empty() && path.is_symlink() {
            // The target of a link was attested in its own directory.
            receipts = path.canonicalize().map(|file| self.receipts_of(&file)).unwrap_or_default();
        }
        match attested_file(path) {
            // A receipt that has a receipt was attested itself.
            Some(file) if receipts.is_empty() => self.add(file, [path.into()].into(), None),
            _ => self.add(path.into(), receipts, None),
        }
    }

    /// Adds the files in a directory, as `jurat attest -r` does: no hidden files, and no links, which could
    /// lead out of it or in circles. A receipt whose file is gone is also added.
    fn directory(&mut self, dir: &Path) {
        let entries = fs::read_dir(dir).and_then(Iterator::collect::<Result<Vec<_>, _>>);
        let mut entries = match entries {
            Ok(entries) => entries,
            Err(error) => {
                return self.add(dir.into(), BTreeSet::new(), Some(format!("can't be listed: {error}")));
            }
        };
        entries.sort_by_cached_key(fs::DirEntry::file_name);
        for entry in entries {
            let (path, hidden) = (entry.path(), entry.file_name().as_encoded_bytes().starts_with(b"."));
            match entry.file_type() {
                Ok(kind) if kind.is_dir() && !hidden => self.directory(&path),
                Ok(kind) if kind.is_file() && !hidden => self.name(&path),
                _ => {}
            }
        }
    }

    fn add(&mut self, file: PathBuf, receipts: BTreeSet<PathBuf>, problem: Option<String>) {
        let place = *self.places.entry(file.clone()).or_insert(self.targets.len());
        match self.targets.get_mut(place) {
            Some(target) => target.receipts.extend(receipts),
            None => self.targets.push(Target { file, receipts, problem }),
        }
    }

    /// Returns the receipts of a file: `FILE.jurat`, and `FILE.KEYID.jurat` of further attestors and logs.
    fn receipts_of(&mut self, file: &Path) -> BTreeSet<PathBuf> {
        let Some(name) = file.file_name() else { return BTreeSet::new() };
        let dir = file.parent().map(Path::to_path_buf).unwrap_or_default();
        let names = self.listed.entry(dir.clone()).or_insert_with(|| {
            let listed = if dir.as_os_str().is_empty() { fs::read_dir(".") } else { fs::read_dir(&dir) };
            listed.into_iter().flatten().flatten().map(|entry| entry.file_name()).collect()
        });
        let mut start = name.to_owned();
        start.push(".");
        let same_start = names.range::<OsStr, _>((Bound::Included(start.as_os_str()), Bound::Unbounded));
        let same_start =
            same_start.take_while(|name| name.as_encoded_bytes().starts_with(start.as_encoded_bytes()));
        let mut receipts: BTreeSet<PathBuf> = same_start
            .map(|receipt| file.with_file_name(receipt))
            .filter(|receipt| receipt_names(receipt).any(|of| of == *file))
            .collect();
        // Files in a directory that can't be listed may still be readable.
        receipts.extend(Some(receipt_path(file)).filter(|receipt| receipt.exists()));
        // Opening a pipe would wait for its writer.
        receipts.retain(|receipt| !receipt.metadata().is_ok_and(|there| there.file_type().is_fifo()));
        receipts
    }
}

/// Returns the files to which a receipt could belong by its name: for `a.txt.0f1e2d3c.jurat`, both `a.txt` and
/// `a.txt.0f1e2d3c`.
fn receipt_names(receipt: &Path) -> impl Iterator<Item = PathBuf> {
    let file = (receipt.extension() == Some(OsStr::new(RECEIPT_SUFFIX))).then(|| receipt.with_extension(""));
    let is_key_id = |id: &OsStr| id.len() == 8 && id.as_encoded_bytes().iter().all(u8::is_ascii_hexdigit);
    let further = file.as_ref().filter(|file| file.extension().is_some_and(is_key_id));
    let further = further.map(|file| file.with_extension(""));
    file.into_iter().chain(further)
}

/// Returns the file to which a receipt belongs by its name, preferring one that exists.
fn attested_file(path: &Path) -> Option<PathBuf> {
    let names: Vec<PathBuf> = receipt_names(path).collect();
    names.iter().find(|file| file.exists()).or(names.first()).cloned()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the targets for these paths in a directory with these files.
    fn meant(files: &[&str], paths: &[&str]) -> Vec<(String, Vec<String>)> {
        let dir = tempfile::tempdir().unwrap();
        for file in files {
            let file = dir.path().join(file);
            fs::create_dir_all(file.parent().unwrap()).unwrap();
            fs::write(file, "").unwrap();
        }
        let name = |path: &Path| path.strip_prefix(dir.path()).unwrap().to_str().unwrap().to_owned();
        let paths: Vec<PathBuf> = paths.iter().map(|path| dir.path().join(path)).collect();
        let targets = of(&paths).into_iter();
        targets
            .map(|target| (name(&target.file), target.receipts.iter().map(|r| name(r)).collect()))
            .collect()
    }

    fn target(file: &str, receipts: &[&str]) -> (String, Vec<String>) {
        (file.into(), receipts.iter().map(|receipt| (*receipt).to_owned()).collect())
    }

    #[test]
    fn what_a_shell_finds_is_each_file_once_with_all_its_receipts() {
        let files = ["a", "a.jurat", "a.0f1e2d3c.jurat", "a.b", "a.b.jurat", "lost.jurat", "new"];
        let all = [
            target("a", &["a.0f1e2d3c.jurat", "a.jurat"]),
            target("a.b", &["a.b.jurat"]),
            target("lost", &["lost.jurat"]),
            target("new", &[]),
        ];
        assert_eq!(
            meant(&files, &["a", "a.0f1e2d3c.jurat", "a.b", "a.b.jurat", "a.jurat", "lost.jurat", "new"]),
            all
        );
        assert_eq!(meant(&files, &[""]), all);
        assert_eq!(meant(&files, &["a"]), all[..1]);
        // Naming one receipt selects only that one.
        assert_eq!(meant(&files, &["a.jurat"]), [target("a", &["a.jurat"])]);
        assert_eq!(meant(&files, &["a.0f1e2d3c.jurat"]), [target("a", &["a.0f1e2d3c.jurat"])]);
        assert_eq!(meant(&files, &["none"]), [target("none", &[])]);
    }

    #[test]
    fn names_that_look_like_others_are_told_apart() {
        // One receipt was attested itself, and the name of one file ends like a key's id.
        let files = ["a", "a.jurat", "a.jurat.jurat", "b.0f1e2d3c", "b.0f1e2d3c.jurat"];
        assert_eq!(meant(&files, &["a.jurat"]), [target("a.jurat", &["a.jurat.jurat"])]);
        assert_eq!(meant(&files, &["b.0f1e2d3c.jurat"]), [target("b.0f1e2d3c", &["b.0f1e2d3c.jurat"])]);
        let deep = ["dir/.hidden", "dir/x", "dir/x.jurat", "dir/sub/y", "dir/sub/y.jurat"];
        let all = [target("dir/sub/y", &["dir/sub/y.jurat"]), target("dir/x", &["dir/x.jurat"])];
        assert_eq!(meant(&deep, &["dir"]), all);
    }
}

//! A read-only view of the real file system. All writes stay in memory.

use std::{
    collections::BTreeMap,
    fs::{File, OpenOptions},
    io,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use super::{Lock, StdFs, Vfs, VfsFile, file_lock, offsets::FileExt as _};
use crate::DiskError;

/// Size of the unit in which changed parts of a file are copied, in bytes.
const PAGE: usize = 4096;

/// Shows the real files without changing them. With it, a program can go through its whole start to find out
/// whether it would succeed. Clones see each other's writes.
///
/// Memory use: everything that was written.
#[derive(Clone, Debug, Default)]
pub struct ScratchFs(Arc<Mutex<BTreeMap<PathBuf, Changed>>>);

/// New state of a name.
#[derive(Clone, Debug)]
enum Changed {
    File(Arc<Scratch>),
    Dir,
    Removed,
}

impl ScratchFs {
    fn names(&self) -> MutexGuard<'_, BTreeMap<PathBuf, Changed>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn changed(&self, path: &Path) -> Option<Changed> {
        self.names().get(path).cloned()
    }

    /// Returns the file at this path; later writes to it are kept in memory.
    fn file(&self, path: &Path, action: &'static str) -> Result<Arc<Scratch>, DiskError> {
        let failed = |error| DiskError::new(action, path, error);
        match self.changed(path) {
            Some(Changed::File(file)) => Ok(file),
            Some(_) => Err(failed(io::ErrorKind::NotFound.into())),
            None => {
                // Opened for writing too, because without that permission the program could not start.
                let below = OpenOptions::new().read(true).write(true).open(path).map_err(failed)?;
                let len = below.metadata().map_err(failed)?.len();
                let content = ScratchContent { below: Some((below, len)), pages: BTreeMap::new(), len };
                let file = Arc::new(Scratch { path: path.into(), content: Mutex::new(content) });
                self.names().insert(path.into(), Changed::File(file.clone()));
                Ok(file)
            }
        }
    }
}

impl Vfs for ScratchFs {
    fn create(&self, path: &Path) -> Result<Box<dyn VfsFile>, DiskError> {
        if self.file_len(path)?.is_some() {
            return Err(DiskError::new("create", path, io::ErrorKind::AlreadyExists.into()));
        }
        let file = Arc::new(Scratch { path: path.into(), content: Mutex::default() });
        self.names().insert(path.into(), Changed::File(file.clone()));
        Ok(Box::new(file))
    }

    fn open(&self, path: &Path) -> Result<Box<dyn VfsFile>, DiskError> {
        Ok(Box::new(self.file(path, "open")?))
    }

    fn read(&self, path: &Path, max: u64) -> Result<Vec<u8>, DiskError> {
        if self.changed(path).is_none() {
            return StdFs.read(path, max);
        }
        let file = self.file(path, "read")?;
        let len = file.len()?;
        if len > max {
            return Err(DiskError::new("read", path, io::ErrorKind::FileTooLarge.into()));
        }
        let mut bytes = vec![0; usize::try_from(len).unwrap_or(usize::MAX)];
        file.read_at(0, &mut bytes)?;
        Ok(bytes)
    }

    fn file_len(&self, path: &Path) -> Result<Option<u64>, DiskError> {
        match self.changed(path) {
            Some(Changed::File(file)) => file.len().map(Some),
            Some(_) => Ok(None),
            None => StdFs.file_len(path),
        }
    }

    fn rename(&self, from: &Path, to: &Path) -> Result<(), DiskError> {
        let file = self.file(from, "rename")?;
        let mut names = self.names();
        names.insert(from.into(), Changed::Removed);
        names.insert(to.into(), Changed::File(file));
        Ok(())
    }

    fn remove_file(&self, path: &Path) -> Result<(), DiskError> {
        self.names().insert(path.into(), Changed::Removed);
        Ok(())
    }

    fn create_dir_all(&self, path: &Path) -> Result<(), DiskError> {
        for dir in path.ancestors().filter(|dir| !dir.exists()) {
            self.names().insert(dir.into(), Changed::Dir);
        }
        Ok(())
    }

    fn remove_dir(&self, path: &Path) -> Result<(), DiskError> {
        self.remove_file(path)
    }

    fn list(&self, path: &Path) -> Result<Vec<String>, DiskError> {
        let mut found = match StdFs.list(path) {
            Err(error) if error.is_not_found() && matches!(self.changed(path), Some(Changed::Dir)) => {
                Vec::new()
            }
            found => found?,
        };
        for (changed, what) in self.names().iter().filter(|(changed, _)| changed.parent() == Some(path)) {
            let name = changed.file_name().unwrap_or_default().to_string_lossy().into_owned();
            found.retain(|known| *known != name);
            if !matches!(what, Changed::Removed) {
                found.push(name);
            }
        }
        found.sort_unstable();
        Ok(found)
    }

    fn sync_dir(&self, _: &Path) -> Result<(), DiskError> {
        Ok(())
    }

    /// Locks the real file, so that nobody changes the data that is being examined. A missing file is not
    /// created.
    fn try_lock(&self, path: &Path) -> Result<Option<Lock>, DiskError> {
        let file = match File::open(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Some(Lock(Box::new(())))),
            file => file.map_err(|error| DiskError::new("lock", path, error))?,
        };
        file_lock::try_lock(file, path)
    }
}

/// A file with the data written to it.
#[derive(Debug)]
struct Scratch {
    path: PathBuf,
    content: Mutex<ScratchContent>,
}

#[derive(Debug, Default)]
struct ScratchContent {
    /// The real file, with the number of its bytes that are still valid.
    below: Option<(File, u64)>,
    /// Changed pages, by number.
    pages: BTreeMap<u64, Box<[u8; PAGE]>>,
    len: u64,
}

impl ScratchContent {
    /// Returns a page. Parts that were never written are zeros.
    fn page(&self, number: u64) -> io::Result<Box<[u8; PAGE]>> {
        if let Some(page) = self.pages.get(&number) {
            return Ok(page.clone());
        }
        let (mut page, start) = (Box::new([0; PAGE]), number * PAGE as u64);
        if let Some((below, len)) = &self.below {
            let there = usize::try_from(len.saturating_sub(start)).unwrap_or(PAGE).min(PAGE);
            below.read_exact_at(&mut page[..there], start)?;
        }
        Ok(page)
    }

    /// Passes the number of each page that a byte range touches to `show`, with the matching parts of the
    /// page and of the range.
    fn for_each_page(
        offset: u64,
        len: usize,
        mut show: impl FnMut(u64, std::ops::Range<usize>, std::ops::Range<usize>) -> io::Result<()>,
    ) -> io::Result<()> {
        let mut done = 0;
        while done < len {
            let at = offset + done as u64;
            let within = usize::try_from(at % PAGE as u64).unwrap_or(0);
            let part = (PAGE - within).min(len - done);
            show(at / PAGE as u64, within..within + part, done..done + part)?;
            done += part;
        }
        Ok(())
    }
}

impl Scratch {
    fn content(&self) -> MutexGuard<'_, ScratchContent> {
        self.content.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl VfsFile for Arc<Scratch> {
    fn len(&self) -> Result<u64, DiskError> {
        Ok(self.content().len)
    }

    fn read_at(&self, offset: u64, buffer: &mut [u8]) -> Result<(), DiskError> {
        let content = self.content();
        let mut read = || {
            if offset.saturating_add(buffer.len() as u64) > content.len {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
            ScratchContent::for_each_page(offset, buffer.len(), |page, within, part| {
                buffer[part].copy_from_slice(&content.page(page)?[within]);
                Ok(())
            })
        };
        read().map_err(|error| DiskError::new("read", &self.path, error))
    }

    fn write_at(&self, offset: u64, data: &[u8]) -> Result<(), DiskError> {
        let mut content = self.content();
        let written = ScratchContent::for_each_page(offset, data.len(), |number, within, part| {
            let mut page = content.page(number)?;
            page[within].copy_from_slice(&data[part]);
            content.pages.insert(number, page);
            Ok(())
        });
        content.len = content.len.max(offset + data.len() as u64);
        written.map_err(|error| DiskError::new("write", &self.path, error))
    }

    fn set_len(&self, len: u64) -> Result<(), DiskError> {
        let mut content = self.content();
        if let Some((_, below)) = &mut content.below {
            *below = len.min(*below);
        }
        let (last, rest) = (len / PAGE as u64, usize::try_from(len % PAGE as u64).unwrap_or(0));
        content.pages.retain(|number, _| *number <= last);
        if let Some(page) = content.pages.get_mut(&last) {
            page[rest..].fill(0);
        }
        content.len = len;
        Ok(())
    }

    fn sync(&self) -> Result<(), DiskError> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use proptest::prelude::*;

    use super::*;

    #[derive(Clone, Debug)]
    enum Change {
        Write(u64, Vec<u8>),
        SetLen(u64),
    }

    fn change() -> impl Strategy<Value = Change> {
        let bytes = prop::collection::vec(any::<u8>(), 0..9000);
        prop_oneof![
            (0..20_000_u64, bytes).prop_map(|(at, bytes)| Change::Write(at, bytes)),
            (0..20_000_u64).prop_map(Change::SetLen),
        ]
    }

    fn apply(fs: &dyn Vfs, path: &Path, changes: &[Change]) -> Vec<u8> {
        let file = fs.open(path).unwrap();
        for change in changes {
            match change {
                Change::Write(at, bytes) => file.write_at(*at, bytes).unwrap(),
                Change::SetLen(len) => file.set_len(*len).unwrap(),
            }
        }
        fs.read(path, 1 << 20).unwrap()
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(64))]
        #[test]
        fn a_file_changes_as_a_real_one_would_and_stays(
            content in prop::collection::vec(any::<u8>(), 0..10_000),
            changes in prop::collection::vec(change(), 0..6),
        ) {
            let dir = tempfile::tempdir().unwrap();
            let path = dir.path().join("file");
            fs::write(&path, &content).unwrap();
            let shown = apply(&ScratchFs::default(), &path, &changes);
            prop_assert_eq!(&fs::read(&path).unwrap(), &content);
            prop_assert_eq!(shown, apply(&StdFs, &path, &changes));
        }
    }

    #[test]
    fn names_come_and_go_in_memory_alone() {
        let dir = tempfile::tempdir().unwrap();
        let (at, scratch) = (|name: &str| dir.path().join(name), ScratchFs::default());
        fs::write(at("a"), "a").unwrap();
        fs::write(at("b"), "b").unwrap();
        scratch.rename(&at("a"), &at("c")).unwrap();
        scratch.remove_file(&at("b")).unwrap();
        scratch.create_dir_all(&at("new/below")).unwrap();
        scratch.create(&at("new/below/d")).unwrap().write_at(0, b"d").unwrap();
        assert_eq!(scratch.list(dir.path()).unwrap(), ["c", "new"]);
        assert_eq!(scratch.list(&at("new/below")).unwrap(), ["d"]);
        assert_eq!(scratch.read(&at("c"), 9).unwrap(), b"a");
        assert!(scratch.open(&at("a")).err().unwrap().is_not_found());
        assert!(scratch.create(&at("c")).is_err());
        assert!(scratch.try_lock(&at("lock")).unwrap().is_some());
        assert_eq!(StdFs.list(dir.path()).unwrap(), ["a", "b"]);
    }
}

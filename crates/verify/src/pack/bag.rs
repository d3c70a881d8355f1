//! BagIt bags (RFC 8493) in ZIP archives or directories. An archive is read in place, and nothing is extracted.

use std::{
    cell::Cell,
    collections::BTreeMap,
    fs::File,
    io::{self, BufReader, BufWriter, Read, Seek, SeekFrom, Write},
    path::{Path, PathBuf},
    rc::Rc,
};

use jurat_crypto::Digest;
use jurat_os::files;
use zip::{CompressionMethod, ZipArchive, ZipWriter, write::SimpleFileOptions};

use crate::{
    files::{
        folder::{EntryKind, Folder},
        omissions::is_litter,
    },
    rules::manifest::{exclusions::Exclusions, paths},
};

/// Maximum number of entries in an archive.
const MAX_ENTRIES: usize = 60_000;
/// Maximum size of an archive's directory, and of the bag's list of checksums and its metadata, in bytes.
const MAX_LIST_BYTES: usize = 32 << 20;
/// An archive may expand to this many times its size, plus `MAX_LIST_BYTES`. Packs are written uncompressed, so this
/// limits only those that were zipped again.
const MAX_EXPANSION: u64 = 100;
/// Number of bytes at the end of an archive that hold its end records and the longest comment.
const TAIL_BYTES: u64 = 66_000;

const DECLARATION: &str = "bagit.txt";
const CHECKSUMS: &str = "manifest-sha256.txt";
pub(super) const INFO: &str = "bag-info.txt";
const PAYLOAD: &str = "data/";

/// Writes a bag.
pub(crate) struct BagWriter<'a> {
    zip: ZipWriter<BufWriter<FailsOnce<'a>>>,
    root: String,
    checksums: Vec<String>,
    bytes: u64,
}

/// A file that skips all writes after the first that has failed. An unfinished `ZipWriter` writes when it is dropped, and
/// prints any error itself.
struct FailsOnce<'a> {
    file: &'a File,
    has_failed: bool,
}

impl Write for FailsOnce<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.has_failed {
            io::Seek::seek_relative(self, bytes.len().try_into().map_err(io::Error::other)?)?;
            return Ok(bytes.len());
        }
        self.file
            .write(bytes)
            .inspect_err(|error| self.has_failed = error.kind() != io::ErrorKind::Interrupted)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl io::Seek for FailsOnce<'_> {
    fn seek(&mut self, position: io::SeekFrom) -> io::Result<u64> {
        io::Seek::seek(&mut self.file, position)
    }
}

impl<'a> BagWriter<'a> {
    pub(crate) fn new(file: &'a File, root: &str) -> io::Result<Self> {
        let mut bag = Self {
            zip: ZipWriter::new(BufWriter::new(FailsOnce { file, has_failed: false })),
            root: root.into(),
            checksums: Vec::new(),
            bytes: 0,
        };
        bag.add_tag(DECLARATION, "BagIt-Version: 1.0\nTag-File-Character-Encoding: UTF-8\n")?;
        Ok(bag)
    }

    /// Adds a file to the payload. The caller reads the bag back, which shows whether the digest is right.
    pub(crate) fn add(
        &mut self,
        name: &str,
        content: impl Read,
        length: u64,
        digest: &Digest,
    ) -> io::Result<()> {
        self.start(&format!("{PAYLOAD}{name}"), length)?;
        self.bytes += io::copy(&mut content.take(length), &mut self.zip)?;
        self.checksums.push(checksum_line(name, digest) + "\n");
        Ok(())
    }

    pub(crate) fn add_bytes(&mut self, name: &str, bytes: &[u8]) -> io::Result<()> {
        self.add(name, bytes, bytes.len() as u64, &files::digest_of_stream(bytes)?)
    }

    /// Ends the bag. `more_info` has further lines for its metadata.
    pub(crate) fn finish(mut self, more_info: &str) -> io::Result<()> {
        let info = format!(
            "Bag-Software-Agent: jurat pack\nPayload-Oxum: {}.{}\n{more_info}",
            self.bytes,
            self.checksums.len()
        );
        self.add_tag(INFO, &info)?;
        self.add_tag(CHECKSUMS, &self.checksums.concat())?;
        self.zip.finish()?.flush()
    }

    fn add_tag(&mut self, name: &str, text: &str) -> io::Result<()> {
        self.start(name, text.len() as u64)?;
        self.zip.write_all(text.as_bytes())
    }

    fn start(&mut self, name: &str, length: u64) -> io::Result<()> {
        let options = SimpleFileOptions::default()
            .compression_method(CompressionMethod::Stored)
            .large_file(length >= u32::MAX.into());
        Ok(self.zip.start_file(format!("{}/{name}", self.root), options)?)
    }
}

/// A bag whose payload matches its checksums.
pub(crate) struct Bag {
    container: Container,
    /// The position and digest of each file, by its path below `data/`.
    pub payload: BTreeMap<String, (usize, Digest)>,
    /// The bag's metadata, which no checksum covers.
    pub info: Vec<u8>,
}

enum Container {
    Zip(Archive),
    Directory(Vec<PathBuf>),
}

impl Bag {
    /// Returns true if a directory, or the only one in it, is a bag that has all these paths.
    pub(crate) fn is_unpacked_in(dir: &Path, names: &[&str]) -> bool {
        let is_bag = |dir: &Path| {
            dir.join(DECLARATION).is_file() && names.iter().all(|name| dir.join(PAYLOAD).join(name).exists())
        };
        let mut inner = dir
            .read_dir()
            .into_iter()
            .flatten()
            .flatten()
            .filter(|entry| !is_left_by_system(&entry.file_name().to_string_lossy()));
        is_bag(dir) || (inner.next().is_some_and(|only| is_bag(&only.path())) && inner.next().is_none())
    }

    /// Returns whether a file is a ZIP with a bag that has all these paths, or `None` if it begins like a bag and
    /// can't be opened.
    pub(crate) fn has(path: &Path, names: &[&str]) -> Option<bool> {
        let start = files::read_up_to(path, 512, "archive").unwrap_or_default();
        if !start.starts_with(b"PK\x03\x04") {
            return Some(false);
        }
        let Ok(zip) = open_archive(path) else {
            return (!String::from_utf8_lossy(&start).contains(DECLARATION)).then_some(false);
        };
        let mut wanted = names.iter().map(|name| format!("{PAYLOAD}{name}"));
        Some(wanted.all(|wanted| zip.file_names().flatten().any(|name| name.contains(&wanted))))
    }

    pub(crate) fn open(path: &Path) -> io::Result<Self> {
        let (container, entries) = if path.is_dir() {
            list_directory(path)?
        } else {
            let mut zip = open_archive(path)?;
            let entries = list(&mut zip, path.metadata()?.len())?;
            (Container::Zip(zip), entries)
        };
        let roots = entries.keys().filter_map(|name| name.strip_suffix(DECLARATION));
        let root =
            roots.min_by_key(|root| root.len()).ok_or_else(|| io::Error::other("it has no bagit.txt"))?;

        let mut bag = Self { container, payload: BTreeMap::new(), info: Vec::new() };
        let mut checksums = Vec::new();
        for (name, &place) in &entries {
            let inner = name.strip_prefix(root).unwrap_or_default();
            if let Some(name) = inner.strip_prefix(PAYLOAD) {
                let digest = files::digest_of_stream(bag.entry(place)?)?;
                bag.payload.insert(name.into(), (place, digest));
            } else if inner == CHECKSUMS {
                checksums = bag.read(place, MAX_LIST_BYTES)?;
            } else if inner == INFO {
                bag.info = bag.read(place, MAX_LIST_BYTES)?;
            } else if inner != DECLARATION && !is_checksum_list(inner) && !is_left_by_system(name) {
                return Err(io::Error::other(format!("{name:?} is not part of the bag")));
            }
        }
        bag.compare(&String::from_utf8_lossy(&checksums))?;
        Ok(bag)
    }

    /// Reads an entry of at most `limit` bytes.
    pub(crate) fn read(&mut self, place: usize, limit: usize) -> io::Result<Vec<u8>> {
        let (name, size) = match &mut self.container {
            Container::Zip(zip) => {
                let entry = zip.by_index_data(place)?;
                (entry.name()?.to_string(), entry.size())
            }
            Container::Directory(files) => {
                (files[place].display().to_string(), files[place].metadata()?.len())
            }
        };
        if size > limit as u64 {
            return Err(io::Error::other(format!("{name:?} has more than {limit} bytes")));
        }
        let mut bytes = Vec::new();
        self.entry(place)?.take(size + 1).read_to_end(&mut bytes)?;
        Ok(bytes)
    }

    /// Reads the first bytes of an entry.
    pub(super) fn read_start(&mut self, place: usize, length: u64) -> io::Result<Vec<u8>> {
        let mut bytes = Vec::new();
        self.entry(place)?.take(length).read_to_end(&mut bytes)?;
        Ok(bytes)
    }

    /// Opens an entry. One byte beyond its stated size is read, so that hidden content changes the digest.
    fn entry(&mut self, place: usize) -> io::Result<Box<dyn Read + '_>> {
        Ok(match &mut self.container {
            Container::Zip(zip) => {
                let entry = zip.by_index(place)?;
                let limit = entry.size().saturating_add(1);
                Box::new(entry.take(limit))
            }
            Container::Directory(files) => Box::new(File::open(&files[place])?),
        })
    }

    /// Compares the payload with the bag's list, and drops the unlisted files that a system has added.
    fn compare(&mut self, checksums: &str) -> io::Result<()> {
        let mut unlisted: BTreeMap<_, _> = self
            .payload
            .iter()
            .map(|(name, (_, digest))| (checksum_line(name, digest), name.clone()))
            .collect();
        for (digest, name) in checksums.lines().filter_map(|line| line.split_once(' ')) {
            let name = paths::normal(name.trim_start());
            if unlisted.remove(&format!("{digest}  {name}")).is_none() {
                return Err(io::Error::other(format!("{name:?} was changed or taken out")));
            }
        }
        for (line, name) in unlisted {
            if !is_left_by_system(&name) {
                return Err(io::Error::other(format!("a file was added: {line}")));
            }
            self.payload.remove(&name);
        }
        Ok(())
    }
}

/// Returns true for the lists that an archive may add for any algorithm (RFC 8493, sections 2.1.3 and 2.2.1).
fn is_checksum_list(name: &str) -> bool {
    let algorithm = name.strip_prefix("tag").unwrap_or(name).strip_prefix("manifest-");
    let algorithm = algorithm.and_then(|rest| rest.strip_suffix(".txt"));
    algorithm
        .is_some_and(|name| name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte)))
}

fn checksum_line(name: &str, digest: &Digest) -> String {
    format!("{digest}  {PAYLOAD}{name}")
}

/// Returns true for a file that a file manager adds, and for the folder in which macOS zips such files.
fn is_left_by_system(name: &str) -> bool {
    name == "__MACOSX" || name.rsplit('/').next().is_some_and(is_litter)
}

/// Like [`list`], for a bag that was unpacked.
fn list_directory(dir: &Path) -> io::Result<(Container, BTreeMap<String, usize>)> {
    let folder = Folder::list(dir, &Exclusions::default());
    let entries = folder.map_err(|failure| io::Error::other(failure.message()))?.entries;
    if entries.len() > MAX_ENTRIES {
        return Err(io::Error::other(format!("it has more than {MAX_ENTRIES} entries")));
    }
    if let Some(entry) = entries.iter().find(|entry| entry.kind != EntryKind::File) {
        return Err(io::Error::other(format!("{:?} is a link, or not a file", entry.name)));
    }
    paths::check_all(entries.iter().map(|entry| entry.name.as_str())).map_err(io::Error::other)?;

    let places = entries.iter().map(|entry| entry.name.clone()).zip(0..).collect();
    Ok((Container::Directory(entries.into_iter().map(|entry| entry.path).collect()), places))
}

/// Returns the positions of an archive's files by name, unless the archive would be unsafe to extract.
fn list(zip: &mut Archive, length: u64) -> io::Result<BTreeMap<String, usize>> {
    let mut entries = Vec::new();
    let mut room = length.saturating_mul(MAX_EXPANSION).saturating_add(MAX_LIST_BYTES as u64);
    for place in 0..zip.len() {
        let entry = zip.by_index_data(place)?;
        // macOS writes names in UTF-8 without saying so.
        let name = paths::normal(str::from_utf8(entry.name_raw()).unwrap_or(&entry.name()?));
        paths::check(name.strip_suffix('/').unwrap_or(&name)).map_err(io::Error::other)?;
        room = room.checked_sub(entry.size()).ok_or_else(|| {
            io::Error::other(format!("it expands to more than {MAX_EXPANSION} times its size"))
        })?;
        if entry.is_symlink() {
            return Err(io::Error::other(format!("{name:?} is a link")));
        }
        if !entry.is_dir() {
            entries.push((name, place));
        }
    }

    paths::check_all(entries.iter().map(|(name, _)| name.as_str())).map_err(io::Error::other)?;
    if zip.has_duplicate_names() || zip.has_overlapping_entries()? {
        return Err(io::Error::other("two of its entries have the same name, or overlap"));
    }
    if !(0..zip.len()).any(|place| zip.by_index_data(place).is_ok_and(|entry| entry.header_start() == 0)) {
        return Err(io::Error::other("it has other data before its first entry"));
    }
    zip.validate_header_consistency()?;
    Ok(entries.into_iter().collect())
}

type Archive = ZipArchive<Metered>;

/// Opens an archive. The library has no limits of its own, and reserves memory for all announced entries.
fn open_archive(path: &Path) -> io::Result<Archive> {
    let too_many = || io::Error::other(format!("it has more than {MAX_ENTRIES} entries"));
    let mut file = File::open(path)?;
    if announced_entries(&mut file)? > MAX_ENTRIES as u64 {
        return Err(too_many());
    }

    let allowance = Rc::new(Cell::new(MAX_LIST_BYTES as u64));
    let zip = ZipArchive::new(Metered { file: BufReader::new(file), allowance: allowance.clone() })?;
    allowance.set(u64::MAX);
    if zip.len() > MAX_ENTRIES { Err(too_many()) } else { Ok(zip) }
}

/// Returns the highest number of entries in a ZIP64 end record (APPNOTE 4.3.14). Other archives have at most 65 535.
fn announced_entries(file: &mut File) -> io::Result<u64> {
    let mut tail = Vec::new();
    file.seek(SeekFrom::Start(file.metadata()?.len().saturating_sub(TAIL_BYTES)))?;
    file.take(TAIL_BYTES).read_to_end(&mut tail)?;

    let records = tail.windows(40).filter(|record| record.starts_with(b"PK\x06\x06"));
    Ok(records.filter_map(|record| record.last_chunk().copied().map(u64::from_le_bytes)).max().unwrap_or(0))
}

/// A file of which only a limited number of bytes can be read.
struct Metered {
    file: BufReader<File>,
    allowance: Rc<Cell<u64>>,
}

impl Read for Metered {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.file.read(buffer)?;
        let left = self.allowance.get().checked_sub(read as u64);
        self.allowance.set(left.ok_or_else(|| io::Error::other("its directory is missing or too large"))?);
        Ok(read)
    }
}

impl Seek for Metered {
    fn seek(&mut self, position: SeekFrom) -> io::Result<u64> {
        self.file.seek(position)
    }

    fn stream_position(&mut self) -> io::Result<u64> {
        self.file.stream_position()
    }
}

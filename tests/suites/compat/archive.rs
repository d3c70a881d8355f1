//! Data directories of earlier releases, small enough to keep beside the tests.
//!
//! An archive is gzip over a line of JSON that lists the files, the block numbers of each file (`u32`, big
//! endian), and every distinct block once. The members of a council keep nearly the same files, and gzip
//! alone can't see that: it looks back only 32 KiB.

use std::{
    collections::HashMap,
    fs,
    io::{Read, Write},
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
};

use flate2::{Compression, read::GzDecoder, write::GzEncoder};

const BLOCK: usize = 512;

/// A file's path, its mode and its length.
type Listed = (PathBuf, u32, usize);

/// Writes the files of an archive into a directory.
pub(crate) fn unpack(archive: &[u8], dir: &Path) {
    let mut bytes = Vec::new();
    GzDecoder::new(archive).read_to_end(&mut bytes).unwrap();
    let end = bytes.iter().position(|byte| *byte == b'\n').unwrap();
    let files: Vec<Listed> = serde_json::from_slice(&bytes[..end]).unwrap();
    let count: usize = files.iter().map(|(_, _, length)| length.div_ceil(BLOCK)).sum();
    let (numbers, blocks) = bytes[end + 1..].split_at(4 * count);
    let mut numbers = numbers.as_chunks().0.iter().copied().map(u32::from_be_bytes);
    for (path, mode, length) in files {
        let path = dir.join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        let numbers = numbers.by_ref().take(length.div_ceil(BLOCK));
        let mut content: Vec<u8> =
            numbers.flat_map(|number| &blocks[number as usize * BLOCK..][..BLOCK]).copied().collect();
        content.truncate(length);
        fs::write(&path, content).unwrap();
        fs::set_permissions(&path, PermissionsExt::from_mode(mode)).unwrap();
    }
}

/// Makes an archive of the files in a directory.
pub(crate) fn pack(dir: &Path) -> Vec<u8> {
    let (mut files, mut numbers, mut blocks) = (Vec::<Listed>::new(), Vec::new(), Vec::new());
    let mut known = HashMap::new();
    for path in files_in(dir) {
        let content = fs::read(&path).unwrap();
        for block in content.chunks(BLOCK) {
            let mut padded = block.to_vec();
            padded.resize(BLOCK, 0);
            let next = u32::try_from(known.len()).unwrap();
            let number = *known.entry(padded.clone()).or_insert_with(|| {
                blocks.extend(padded);
                next
            });
            numbers.extend(number.to_be_bytes());
        }
        let mode = fs::metadata(&path).unwrap().permissions().mode();
        files.push((path.strip_prefix(dir).unwrap().into(), mode, content.len()));
    }
    let mut out = GzEncoder::new(Vec::new(), Compression::best());
    for part in [&serde_json::to_vec(&files).unwrap(), &b"\n"[..], &numbers, &blocks] {
        out.write_all(part).unwrap();
    }
    out.finish().unwrap()
}

/// All files below a directory, by path.
fn files_in(dir: &Path) -> Vec<PathBuf> {
    let mut paths: Vec<_> = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path()).collect();
    paths.sort();
    paths.into_iter().flat_map(|path| if path.is_dir() { files_in(&path) } else { vec![path] }).collect()
}

#[test]
fn what_is_packed_comes_out_again() {
    let [from, to] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let files = [("a/long", vec![7; 3 * BLOCK + 5]), ("a/b/same", vec![7; BLOCK]), ("empty", Vec::new())];
    fs::create_dir_all(from.path().join("a/b")).unwrap();
    for (path, content) in &files {
        fs::write(from.path().join(path), content).unwrap();
    }
    fs::set_permissions(from.path().join("empty"), PermissionsExt::from_mode(0o600)).unwrap();
    unpack(&pack(from.path()), to.path());
    assert_eq!(files_in(to.path()).len(), files.len());
    for (path, content) in files {
        assert_eq!(fs::read(to.path().join(path)).unwrap(), content, "{path}");
    }
    assert_eq!(fs::metadata(to.path().join("empty")).unwrap().permissions().mode() & 0o777, 0o600);
}

//! Stale lines in lists of checksums. Such a line would be logged for ever, and displace its file's good receipt.
//!
//! A list doesn't say in which directory it was made, so a file with a line's name may be a mere namesake.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};

use jurat_verify::internal::evidence::Claimed;

use super::Selected;
use crate::{
    Digest, Failure,
    checksums::{self, Line},
    files::{self, directory_of, receipt_path},
    names,
    threads::{busy_threads, in_parallel},
};

/// A line that is not known to be stale.
pub(super) struct Checked {
    pub(super) line: Line,
    pub(super) namesake: Option<Namesake>,
    /// True if its file has a receipt and is gone, while others of the list are at hand.
    pub(super) is_missing: bool,
}

/// A line that is not attested.
pub(super) enum Refused {
    Stale(Failure),
    /// The file beside the list can't be read.
    Unreadable(Selected, Failure),
}

/// A file beside the list that has a line's name, and other content.
pub(super) enum Namesake {
    /// The list was made in another directory, whose file fits the line.
    Unrelated,
    /// The line may or may not mean this file.
    Doubtful(PathBuf),
}

/// Compares lines with their files, and fails those that are stale. `out` is the directory of the receipts.
pub(super) fn check(list: &Path, lines: Vec<Line>, out: Option<&Path>) -> Vec<Result<Checked, Refused>> {
    let origins = origins(list);
    let store = out.unwrap_or(directory_of(list));
    // These directories have a file for every line, so the list may have been made there.
    let has_all = |dir: &&PathBuf| lines.iter().all(|line| dir.join(inner(line)).is_file());
    let homes: Vec<_> = origins.iter().filter(has_all).collect();

    let read = |line: Line| {
        let digest = beside(&line).map(|file| files::digest(file));
        (line, digest)
    };
    let read = in_parallel(busy_threads(), lines, |lines| lines.into_iter().map(read).collect());
    let fitting = read.iter().filter(|(line, digest)| *digest == Some(Ok(line.digest))).count();
    let is_made_here = read.iter().all(|(_, digest)| digest.is_some()) || 2 * fitting > read.len();

    let check = |(line, digest): (Line, Option<Result<Digest, Failure>>)| {
        let digest = digest.transpose().map_err(|failure| {
            let file = beside(&line).unwrap_or(&line.file).clone();
            Refused::Unreadable(Selected { file, below: line.below.clone(), digest: None }, failure)
        })?;
        if digest == Some(line.digest) {
            return Ok(Checked { line, namesake: None, is_missing: false });
        }
        let fits = |dir: &&PathBuf| files::digest(&dir.join(inner(&line))) == Ok(line.digest);
        // A path that is absolute, or leads out of the list's directory, has only one meaning.
        let is_explicit = line.name != inner(&line) && checksums::base_of(list).join(&line.name).is_file();
        let namesake = match beside(&line) {
            Some(file) if is_explicit => return Err(stale(list, &line, file)),
            Some(_) if homes.iter().any(fits) => Some(Namesake::Unrelated),
            Some(file) if is_made_here => return Err(stale(list, &line, file)),
            file => file.map(|file| Namesake::Doubtful(file.clone())),
        };
        let is_missing = digest.is_none()
            && fitting > 0
            && homes.is_empty()
            && receipt_path(&store.join(inner(&line))).is_file();
        match attested_namesake(&line, store, &origins) {
            Some(file) => Err(stale(list, &line, &file)),
            None => Ok(Checked { line, namesake, is_missing }),
        }
    };
    in_parallel(busy_threads(), read, |lines| lines.into_iter().map(check).collect())
}

/// Returns a line's path below the list's directory.
fn inner(line: &Line) -> PathBuf {
    line.below.join(line.file.file_name().unwrap_or_default())
}

/// Returns the file that a line means if the list was made in its own directory.
fn beside(line: &Line) -> Option<&PathBuf> {
    if line.file.is_file() { Some(&line.file) } else { line.copy.as_ref() }
}

fn stale(list: &Path, line: &Line, file: &Path) -> Refused {
    let [list, file] = [list, file].map(names::shown);
    Refused::Stale(Failure::False(format!(
        "{list}, line {}, is stale: {file} has another digest; not attested: write the list again",
        line.number
    )))
}

/// Returns the file nearby whose receipt a line would displace, unless another of that name fits the line.
fn attested_namesake(line: &Line, store: &Path, origins: &[PathBuf]) -> Option<PathBuf> {
    let inner = inner(line);
    let receipt = receipt_path(&store.join(&inner));
    if !receipt.is_file() {
        return None;
    }
    let attested = Claimed::by(&receipt)?.digests;
    if attested.contains(&line.digest) {
        return None;
    }
    let mut found = None;
    for file in origins.iter().map(|dir| dir.join(&inner)).filter(|file| file.is_file()) {
        match files::digest(&file) {
            Ok(digest) if digest == line.digest => return None,
            Ok(digest) if attested.contains(&digest) => found = found.or(Some(file)),
            _ => {}
        }
    }
    found
}

/// Returns the directories in which a list may have been made, as by `(cd dist && sha256sum *) > SHA256SUMS`: its own, the
/// working directory, and their subfolders.
pub(super) fn origins(list: &Path) -> Vec<PathBuf> {
    let near = BTreeSet::from([Path::new("."), directory_of(list)]);
    let inner = near.iter().flat_map(|dir| dir.read_dir()).flatten().flatten().map(|entry| entry.path());
    near.iter().map(PathBuf::from).chain(inner).filter(|dir| dir.is_dir()).collect()
}

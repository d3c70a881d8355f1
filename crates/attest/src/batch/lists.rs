//! Stale lines in lists of checksums. Such a line would be logged for ever, and displace its file's good receipt.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};

use jurat_verify::internal::evidence::Claimed;

use crate::{
    Failure,
    checksums::Line,
    files::{self, directory_of, receipt_path},
    names,
    threads::{busy_threads, in_parallel},
};

/// Compares lines with their files, and fails those that are stale. `out` is the directory of the receipts.
pub(super) fn check(list: &Path, lines: Vec<Line>, out: Option<&Path>) -> Vec<Result<Line, Failure>> {
    let origins = origins(list);
    let check = |line: Line| {
        let present = if line.file.is_file() { Some(&line.file) } else { line.copy.as_ref() };
        let differing = if let Some(file) = present {
            (files::digest(file)? != line.digest).then(|| file.clone())
        } else {
            attested_namesake(&line, out.unwrap_or(directory_of(list)), &origins)
        };
        let Some(file) = differing else { return Ok(line) };
        let [list, file] = [list, &file].map(names::shown);
        Err(Failure::False(format!(
            "{list}, line {}, is stale: {file} has another digest; not attested: write the list again",
            line.number
        )))
    };
    in_parallel(busy_threads(), lines, |lines| lines.into_iter().map(check).collect())
}

/// Returns the file nearby whose receipt a line would displace, unless another of that name fits the line.
fn attested_namesake(line: &Line, store: &Path, origins: &[PathBuf]) -> Option<PathBuf> {
    let inner = line.below.join(line.file.file_name()?);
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
            Ok(digest) if attested.contains(&digest) => found = Some(file),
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

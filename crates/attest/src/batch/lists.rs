//! Stale lines in lists of checksums. Such a line would be logged for ever, and displace its file's good receipt.

use std::path::Path;

use jurat_os::{
    files,
    threads::{busy_threads, in_parallel},
};
use jurat_text::names;
use jurat_verify::files::checksums::Line;

use super::Selected;
use crate::Failure;

/// A line that is not attested.
pub(super) enum RefusedLine {
    Stale(Failure),
    /// The line's file can't be read.
    Unreadable(Selected, Failure),
}

/// Refuses each line whose file is at hand, and has another digest.
pub(super) fn check(list: &Path, lines: Vec<Line>) -> Vec<Result<Line, RefusedLine>> {
    let check = |line: Line| {
        let at_hand = if line.file.is_file() { Some(line.file.clone()) } else { line.copy.clone() };
        let Some(file) = at_hand else { return Ok(line) };
        match files::digest(&file) {
            Ok(digest) if digest == line.digest => Ok(line),
            Ok(_) => Err(RefusedLine::Stale(Failure::Changed(format!(
                "{}, line {}, is stale: {} has another digest; not attested: write the list again, or move it to its files",
                names::shown(list),
                line.number,
                names::shown(&file)
            )))),
            Err(failure) => Err(RefusedLine::Unreadable(
                Selected { file, below: line.below, digest: None },
                failure.into(),
            )),
        }
    };
    in_parallel(busy_threads(), lines, |lines| lines.into_iter().map(check).collect())
}

//! Receipts from the node: they are checked, written, and put in their places once they are on the disk.

use std::{collections::BTreeSet, path::PathBuf, time::Duration};

use jurat_client::{LoggedReceipt, ReceiptChecker};
use jurat_log::{Attestation, Origin};
use jurat_os::{
    files::{self, directory_of},
    threads::{busy_threads, in_parallel},
};
use tempfile::TempPath;

use super::Prepared;
use crate::{
    Council, Failure, Warning,
    council::{CheckedLog, lines::LineProblem},
    place::{Fresh, Kept, Place},
};

/// Number of threads that sync receipts one by one. A disk does many such syncs together.
const WRITERS: usize = 64;

/// A logged statement whose receipt is on the disk.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Saved {
    /// The attested file, or its manifest if it has one.
    pub file: PathBuf,
    /// Path of the receipt.
    pub receipt: PathBuf,
    /// Only if the file has changed: new path of the receipt for its earlier content.
    pub earlier_receipt: Option<PathBuf>,
    /// The file itself, or those in its manifest, that had a receipt or a manifest's line for other content.
    pub changed: Vec<PathBuf>,
    /// The receipt as the node sent it, with the entry's place in the log.
    pub logged: LoggedReceipt,
    /// Warnings for the attestor. A [`Batch`](crate::Batch) reports its warnings as events instead.
    pub warnings: Vec<Warning>,
    /// The other files of a photo, each with its own copy of the receipt.
    pub other_sizes: Vec<Self>,
}

/// Returns true if a line of the node's answer refuses the signer's key, and so all its new statements.
pub(super) fn refuses_key(line: &str) -> bool {
    serde_json::from_str(line).is_ok_and(|it: LineProblem| {
        matches!(&*it.error.title, "not a known writer" | "the key is not in use")
    })
}

/// A receipt that was checked and written, but may not be on the disk yet.
pub(super) struct Draft {
    prepared: Prepared,
    line: LoggedReceipt,
    origin: Origin,
    /// `None` if there is already a file in its place.
    text: Option<TempPath>,
}

/// A receipt in its place, with its statement.
pub(super) struct Placed {
    pub(super) saved: Saved,
    pub(super) attestation: Attestation,
    /// See [`Prepared::stands_alone`].
    pub(super) stands_alone: bool,
}

/// Checks many receipts, and writes each beside its place.
pub(super) fn draft_all(
    chunk: Vec<Prepared>,
    lines: &[&str],
    retry_after: Option<Duration>,
    council: &Council,
    log: &CheckedLog,
) -> Vec<Result<Draft, Failure>> {
    in_parallel(busy_threads(), chunk.into_iter().zip(lines).collect(), |answers| {
        let mut checker = ReceiptChecker::new(None);
        answers
            .into_iter()
            .map(|(prepared, line)| draft(prepared, line, retry_after, &mut checker, council, log))
            .collect()
    })
}

/// Syncs drafts and puts them in their places. Returns the result of each.
pub(super) fn keep_all(
    drafts: Vec<Result<Draft, Failure>>,
    log: &CheckedLog,
) -> Vec<Result<Placed, Failure>> {
    // One sync for many files takes about as long as one for a single file.
    let directories = drafts.iter().flatten().filter_map(|draft| Some(directory_of(draft.text.as_deref()?)));
    let are_synced = drafts.len() > WRITERS && files::sync_file_systems(directories).unwrap_or(false);
    let is_all_new = drafts.iter().flatten().all(|draft| draft.text.is_some());
    let is_all_old = drafts.iter().flatten().all(|draft| draft.prepared.stands_alone && draft.text.is_none());
    // Renaming locks the directory, so several threads would only wait for each other. Old receipts are only read.
    let threads = if (are_synced && is_all_new) || is_all_old { 1 } else { WRITERS };
    let with_new_names =
        drafts.iter().flatten().filter_map(|draft| Some(directory_of(draft.text.as_deref()?).into()));
    let with_new_names: BTreeSet<PathBuf> = with_new_names.collect();
    let mut kept: Vec<_> = in_parallel(threads, drafts, |drafts| {
        drafts.into_iter().map(|draft| keep(draft?, are_synced, log)).collect()
    });

    let sync = |dir: PathBuf| files::sync_directory(&dir).map_err(|error| files::unwritable(&dir, &error));
    let synced =
        in_parallel(WRITERS, Vec::from_iter(with_new_names), |dirs| dirs.into_iter().map(sync).collect());
    kept.extend(synced.into_iter().filter_map(Result::err).map(|error| Err(error.into())));
    kept
}

/// Checks that the answer is a receipt of the submitted attestation, and writes it.
fn draft(
    prepared: Prepared,
    line: &str,
    retry_after: Option<Duration>,
    checker: &mut ReceiptChecker<'_>,
    council: &Council,
    log: &CheckedLog,
) -> Result<Draft, Failure> {
    let (line, origin) = council
        .accept_line(line, &prepared.attestation, retry_after, checker, log)
        .map_err(|failure| failure.about(&prepared.file.display()))?;
    let text = prepared.place.draft(&line.receipt).map_err(|failure| with_advice(failure, line.index))?;
    Ok(Draft { prepared, line, origin, text })
}

/// Puts a receipt in its place.
fn keep(draft: Draft, is_synced: bool, log: &CheckedLog) -> Result<Placed, Failure> {
    let Draft { prepared, line, origin, text } = draft;
    let synced = match &text {
        Some(text) if !is_synced => files::sync(text).map_err(|error| files::unwritable(text, &error)),
        _ => Ok(()),
    };
    let Prepared { file, place, attestation, sizes, mut changed, stands_alone, .. } = prepared;
    synced.map_err(|failure| with_advice(failure.into(), line.index))?;

    let anchor = log.anchor.as_ref();
    let fresh = Fresh {
        attestation: &attestation,
        receipt: &line.receipt,
        origin: &origin,
        anchor,
        is_disowned: &|known| log.disowns(known),
    };
    let save = |file, place: Place, draft| {
        Saved::write(file, &place, &fresh, draft, &line).map_err(|failure| with_advice(failure, line.index))
    };
    let mut saved = save(file, place, text)?;
    for (file, place) in sizes {
        let changed = changed.extract_if(.., |other| *other == file).collect();
        saved.other_sizes.push(Saved { changed, ..save(file, place, None)? });
    }
    saved.changed = changed;
    Ok(Placed { saved, attestation, stands_alone })
}

impl Saved {
    /// Puts a file's receipt in its place, after moving dead ones away.
    pub(crate) fn write(
        file: PathBuf,
        place: &Place,
        fresh: &Fresh<'_>,
        draft: Option<TempPath>,
        logged: &LoggedReceipt,
    ) -> Result<Self, Failure> {
        let is_in_place = draft.is_none() && place.has(fresh.receipt);
        let warnings = place.set_dead_aside(fresh, is_in_place)?;
        let Kept { path, earlier } = if is_in_place {
            Kept { path: place.path().into(), earlier: None }
        } else {
            place.keep(fresh.attestation, fresh.receipt, fresh.origin, draft, fresh.anchor)?
        };
        Ok(Self {
            file,
            receipt: path,
            earlier_receipt: earlier,
            changed: Vec::new(),
            logged: logged.clone(),
            warnings,
            other_sizes: Vec::new(),
        })
    }
}

fn with_advice(failure: Failure, index: u64) -> Failure {
    failure.remarking(&format!("it is entry {index} of the log; attest it again to get the receipt"))
}

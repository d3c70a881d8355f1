//! Receipts from the node: they are checked, written, and put in their places once they are on the disk.

use std::{panic::resume_unwind, thread};

use jurat_log::{Entry, Policy};
use serde::Deserialize;
use tempfile::TempPath;

use super::{Attested, Prepared, place::Kept};
use crate::{
    Failure,
    client::{LoggedReceipt, Problem},
    files::{self, directory_of},
};

/// Number of threads that check and write receipts.
const WRITERS: usize = 64;

/// A line of the node's answer.
#[derive(Debug, Deserialize)]
#[serde(untagged)]
enum Line {
    Receipt(LoggedReceipt),
    Refused { error: Problem },
}

/// A receipt that was checked and written, but may not be on the disk yet.
struct Draft<'a> {
    prepared: &'a Prepared,
    line: LoggedReceipt,
    /// `None` if there is already a file in its place.
    text: Option<TempPath>,
}

/// Checks and writes many receipts at a time. Returns the result of each.
pub(super) fn take(
    chunk: &[Prepared],
    lines: &[&[u8]],
    policy: Option<&Policy>,
) -> Vec<Result<Attested, Failure>> {
    let answers = chunk.iter().zip(lines).collect();
    let drafts = in_parallel(answers, |(prepared, line)| draft(prepared, line, policy));
    // A disk syncs many files in the time of one, if it is asked once.
    let directories = drafts.iter().flatten().filter_map(|draft| Some(directory_of(draft.text.as_deref()?)));
    let are_synced = chunk.len() > WRITERS && files::sync_file_systems(directories).unwrap_or(false);
    in_parallel(drafts, |draft| keep(draft?, are_synced, policy))
}

fn in_parallel<T: Send, R: Send>(mut all: Vec<T>, act: impl Fn(T) -> R + Sync) -> Vec<R> {
    let share = all.len().div_ceil(WRITERS).max(1);
    let act = &act;
    thread::scope(|scope| {
        let mut writers = Vec::new();
        while !all.is_empty() {
            let rest = all.split_off(share.min(all.len()));
            let some = std::mem::replace(&mut all, rest);
            writers.push(scope.spawn(move || some.into_iter().map(act).collect::<Vec<_>>()));
        }
        let outcomes = writers.into_iter().map(thread::ScopedJoinHandle::join);
        outcomes.flat_map(|outcomes| outcomes.unwrap_or_else(|panic| resume_unwind(panic))).collect()
    })
}

/// Checks that the answer is a receipt of the submitted attestation, and writes it.
fn draft<'a>(prepared: &'a Prepared, line: &[u8], policy: Option<&Policy>) -> Result<Draft<'a>, Failure> {
    let file = prepared.file.display();
    let line: Line = serde_json::from_slice(line).map_err(|error| {
        Failure::Unreachable(format!("{file}: the node's answer makes no sense: {error}"))
    })?;
    let line = match line {
        Line::Receipt(line) => line,
        Line::Refused { error } => return Err(Failure::from(error).about(&file)),
    };
    let leaf = Entry::Attestation(prepared.attestation.clone()).leaf_hash();
    line.check(&leaf, policy).map_err(|reason| Failure::False(format!("{file}: {reason}")))?;
    let text = prepared.place.draft(&line.receipt).map_err(|failure| with_advice(failure, line.index))?;
    Ok(Draft { prepared, line, text })
}

/// Puts a receipt in its place.
fn keep(draft: Draft<'_>, is_synced: bool, policy: Option<&Policy>) -> Result<Attested, Failure> {
    let Draft { prepared, line, text } = draft;
    let synced = match &text {
        Some(text) if !is_synced => files::sync(text).map_err(|error| files::unwritable(text, &error)),
        _ => Ok(()),
    };
    let kept = synced.and_then(|()| prepared.place.keep(&prepared.attestation, &line.receipt, text, policy));
    let Kept { path: receipt, earlier: earlier_receipt } =
        kept.map_err(|failure| with_advice(failure, line.index))?;
    Ok(Attested {
        file: prepared.file.clone(),
        receipt,
        earlier_receipt,
        index: line.index,
        leaf_hash: line.leaf_hash,
        log_size: line.log_size,
        batch_time: line.batch_time,
        cosigners: line.cosigners,
    })
}

fn with_advice(failure: Failure, index: u64) -> Failure {
    let how = format!("it is entry {index} of the log; attest it again to get the receipt");
    failure.map(|message| format!("{message}; {how}"))
}

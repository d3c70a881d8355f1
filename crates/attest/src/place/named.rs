//! Receipts of any kind of entry, at a place that the user named.

use std::path::{Path, PathBuf};

use jurat_log::Receipt;
use jurat_os::files::{self, directory_of};

use super::{
    cant_write,
    dead::{are_forked, evidence_path},
    merge::{has_line, is_earlier, joined, note_of, origin_of},
    read,
    room::{ROOM_FOR_CHECKPOINT, Trials},
};
use crate::Failure;

/// Checks, before anything is sent, that a receipt can be written to a place that the user named, and that
/// there is room for it.
pub fn check_receipt_place(path: &Path) -> Result<(), Failure> {
    check_named(path)?;
    // A link may lead to another disk, and the capacity of a device is unknown.
    let place = path.canonicalize().unwrap_or_else(|_| path.to_owned());
    if place.exists() && !place.is_file() {
        return Ok(());
    }
    Trials::default().reserve(directory_of(&place), &[ROOM_FOR_CHECKPOINT]).map_err(|error| {
        let (path, error) = (path.display(), files::cause(&error));
        Failure::Local(format!("can't write the receipt {path}: {error}; nothing was sent"))
    })
}

fn check_named(path: &Path) -> Result<(), Failure> {
    Ok(files::check_place(path, "a receipt", |there| Receipt::parse(there).is_ok())?)
}

/// Writes a receipt of any kind of entry to a place that the user named. Cosignatures that were collected for
/// the same checkpoint stay. The old receipt is set aside if it is about another entry or history, proves an earlier time, or
/// has cosignatures that the new one lacks. Returns the path at which it is kept then.
pub fn write_receipt(path: &Path, receipt: &str) -> Result<Option<PathBuf>, Failure> {
    if !path.exists() && files::write_new(path, receipt.as_bytes())? {
        return Ok(None);
    }
    let _lock = files::lock_directory_of(path)?;
    check_named(path)?;
    let known = if path.is_file() { read(path).map_err(|error| cant_write(path, &error))? } else { None };
    let Some(known) = known.filter(|known| !known.is_empty()) else {
        return Ok(files::write_whole(path, receipt.as_bytes()).map(|()| None)?);
    };
    if origin_of(&known) == origin_of(receipt) && are_forked(&known, receipt) {
        let evidence = evidence_path(path, &known);
        files::write_whole(&evidence, known.as_bytes())?;
        return Ok(files::write_whole(path, receipt.as_bytes()).map(|()| Some(evidence))?);
    }
    let parts = |receipt: &str| {
        let parsed = Receipt::parse(receipt.as_bytes()).ok()?;
        Some(((parsed.index(), parsed.extra().to_vec(), origin_of(receipt)), note_of(receipt)?))
    };
    if let (Some((entry, before)), Some((new_entry, now))) = (parts(&known), parts(receipt))
        && entry == new_entry
    {
        if before.text() == now.text() {
            let joined = joined(receipt, &known);
            files::write_whole(path, joined.as_deref().unwrap_or(receipt).as_bytes())?;
            return Ok(None);
        }
        if !is_earlier(&known, receipt) && before.signatures().iter().all(|line| has_line(&now, line)) {
            return Ok(files::write_whole(path, receipt.as_bytes()).map(|()| None)?);
        }
    }
    let aside = files::copy_aside(path)?;
    Ok(files::write_whole(path, receipt.as_bytes()).map(|()| Some(aside))?)
}

/// Adds the signatures of `cosigned` to the receipt at a path. Returns false if another command has replaced it by
/// a receipt of another entry or checkpoint.
pub fn add_signatures(path: &Path, cosigned: &str) -> Result<bool, Failure> {
    let _lock = files::lock_directory_of(path)?;
    let known = read(path).map_err(|error| cant_write(path, &error))?.unwrap_or_default();
    let subject = |receipt: &str| {
        Some((Receipt::parse(receipt.as_bytes()).ok()?.index(), note_of(receipt)?.text().clone()))
    };
    if subject(&known) != subject(cosigned) {
        return Ok(false);
    }
    Ok(files::write_whole(path, joined(cosigned, &known).as_deref().unwrap_or(cosigned).as_bytes())
        .map(|()| true)?)
}

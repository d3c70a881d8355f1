//! The check of a receipt on the disk.

use std::path::Path;

use jurat_crypto::Digest;
use jurat_log::MAX_RECEIPT_BYTES;
use jurat_os::files::{self, FileError};

use crate::{
    Verifier,
    rules::{
        assessment::Judged,
        report::Report,
        saved::{is_receipt, restore_signed},
    },
};

impl Verifier {
    pub(crate) fn judge_receipt(&self, file: &Path, receipt: &Path, sha256: &Digest) -> Judged {
        let unchecked =
            |error: FileError| Judged::Fails(Report::unchecked(file, "receipt", error.to_string()));
        // Reading one byte more than the limit is enough to refuse the file.
        let bytes = match files::read_start(receipt, MAX_RECEIPT_BYTES + 1, "receipt") {
            Ok(bytes) => bytes,
            Err(error) => return unchecked(error),
        };
        let judged = self.criteria.judge_bytes(file, &bytes, sha256);
        // A receipt that holds is not a key file, and no editor has changed it. Looking for either is slow.
        if matches!(judged, Judged::Holds(_)) {
            return judged;
        }
        match files::refuse_secret(receipt, &bytes, "receipt") {
            Err(error) => unchecked(error),
            Ok(()) if is_receipt(&bytes) => judged,
            Ok(()) => self.criteria.judge_bytes(file, &restore_signed(bytes, is_receipt), sha256),
        }
    }
}

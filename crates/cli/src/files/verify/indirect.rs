//! Receipts that concern the content of the file beside them instead of the file itself: those of envelopes and
//! operations.

use std::path::Path;

use data_encoding::{BASE64, BASE64URL};
use jurat_log::{
    Attestation, MAX_ENVELOPE_BYTES, MAX_RECEIPT_BYTES, Receipt, Statement, Subject, validate_attestation,
};
use jurat_text::names;
use jurat_verify::rules::{is_receipt, restore_signed};
use serde_json::Value;

use crate::{registry::operation, shared::files};

/// Explains how to check a receipt that belongs to the envelope or the operation in the file. It proves nothing
/// about the file: others may have attested only the files that its envelope names.
pub(super) fn explain(file: &Path, receipt: &Path) -> Option<String> {
    // A pipe can be read only once.
    let content =
        files::read_up_to(Some(receipt).filter(|path| path.is_file())?, MAX_RECEIPT_BYTES, "receipt");
    let content = restore_signed(content.ok()?, is_receipt);
    let (parsed, receipt) = (Receipt::parse(&content).ok()?, names::shown(receipt));
    if parsed.extra().is_empty() {
        let leaf = operation::leaf_hash(file)?;
        return Some(format!(
            "{receipt} is the receipt of the operation in this file: check it with --leaf {leaf} --receipt {receipt}"
        ));
    }
    let attestation = Attestation::from_envelope(parsed.extra()).ok()?;
    let envelope = files::read_text(file, MAX_ENVELOPE_BYTES, "envelope").ok()?;
    let envelope: Value = serde_json::from_slice(&envelope).ok()?;
    let payload = envelope["payload"].as_str()?.as_bytes();
    if BASE64.decode(payload).or_else(|_| BASE64URL.decode(payload)).ok()? != attestation.payload() {
        return None;
    }
    let statement = validate_attestation(&attestation).ok()?;
    Some(format!(
        "{receipt} is the receipt of the envelope in this file, which is about {}: check that with --receipt {receipt}",
        subjects(&statement)
    ))
}

fn subjects(statement: &Statement) -> String {
    let name = |subject: &Subject| subject.name().unwrap_or("a file without a name").to_owned();
    statement.subjects().iter().map(name).collect::<Vec<_>>().join(", ")
}

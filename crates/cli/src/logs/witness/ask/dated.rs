//! Second receipts, under a checkpoint that ML-DSA dates.
//!
//! A member dates only its largest tree, so its ML-DSA cosignature on an older receipt has the time 0. Once Ed25519 can
//! be forged, that can't tell the receipt from one that is made then. The first receipt stays, since its Ed25519
//! cosignatures prove the earlier time until that day.

use std::path::{Path, PathBuf};

use jurat_crypto::Digest;
use jurat_log::{
    InclusionProof, MlDsaCosignature, Note, NoteKey, NoteSignature, Policy, Receipt, UnixSeconds,
};
use jurat_verify::Anchor;

use super::{Witnesses, parse, read_receipt};
use crate::{
    Failure,
    shared::{
        context::Context,
        files,
        log_source::{LogArguments, OpenedLog, prove_failure},
        signers::policy_for,
    },
};

/// Number of times that the witnesses are asked for the latest checkpoint. On a busy log, it is soon an older one.
const ATTEMPTS: usize = 3;

/// Returns true if a note satisfies a policy without its undated ML-DSA cosignatures.
pub(super) fn is_dated(note: &Note, policy: &Policy) -> bool {
    let is_undated = |line: &NoteSignature| {
        let mut keys = policy.witnesses().iter().map(|witness| &witness.vkey);
        keys.any(|key| {
            matches!(key, NoteKey::MlDsa44(_)) && key.name() == line.name() && key.id() == line.id()
        }) && MlDsaCosignature::from_bytes(line.bytes())
            .is_none_or(|signed| signed.time() == UnixSeconds::UNDATED)
    };
    let mut lines = note.signatures().iter().filter(|line| !is_undated(line)).cloned();
    let Some(first) = lines.next() else { return false };
    let mut dated = Note::new(note.text().clone(), first);
    lines.all(|line| dated.add(line).is_ok()) && policy.check(&dated).is_ok()
}

/// Writes second receipts, all under one checkpoint.
pub(super) struct Dating<'a, 'w> {
    anchor: &'a Anchor,
    witnesses: &'a mut Witnesses<'w>,
    /// The log at a dated checkpoint.
    log: Option<OpenedLog>,
    /// True once the witnesses have dated nothing. They are not asked again for the next receipt.
    has_failed: bool,
}

impl<'a, 'w> Dating<'a, 'w> {
    pub(super) const fn new(anchor: &'a Anchor, witnesses: &'a mut Witnesses<'w>) -> Self {
        Self { anchor, witnesses, log: None, has_failed: false }
    }

    /// Returns the path of a receipt's second one. An existing one stays if it is dated, since its date is earlier.
    pub(super) fn second_receipt(&mut self, context: &Context, file: &Path) -> Result<PathBuf, Failure> {
        let first = read_receipt(file)?;
        let checkpoint = parse(&note_of(&first)?)?;
        let entry = format!("ML-DSA {} {}", checkpoint.origin(), first.index());
        let path = second_path(file, &Digest::of(entry.as_bytes()));
        if path.exists() {
            let known = read_receipt(&path)?;
            if known.extra() == first.extra() && self.is_dated(&note_of(&known)?) {
                return Ok(path);
            }
        }

        let output = self.witnesses.output;
        let log = self.dated_log(context, &first)?;
        log.confirm(&checkpoint)?;
        let proof =
            InclusionProof::generate(&log.reader, first.index(), log.size()).map_err(prove_failure)?;
        let mut text = String::new();
        Receipt::write_head(&mut text, first.extra(), first.index(), &proof, "\n");
        text += &log.note.to_string();

        if path.exists() {
            files::tell_aside(&path, &files::copy_aside(&path)?, output);
        }
        files::write_whole(&path, text.as_bytes())?;
        Ok(path)
    }

    fn is_dated(&self, note: &Note) -> bool {
        policy_for(self.anchor, note).is_ok_and(|policy| is_dated(note, &policy))
    }

    /// Returns the log at a dated checkpoint that is at least as large as a receipt's.
    fn dated_log(&mut self, context: &Context, receipt: &Receipt) -> Result<&OpenedLog, Failure> {
        let size = parse(&note_of(receipt)?)?.size();
        let covers = |log: &OpenedLog| log.size() >= size;
        if !self.has_failed && !self.log.as_ref().is_some_and(covers) {
            // A node with `http.checkpoint_policy` has collected the cosignatures already.
            let served = LogArguments::latest_of(self.witnesses.source).within(context).open(None).ok();
            self.log = match served.filter(|log| covers(log) && self.is_dated(&log.note)) {
                Some(served) => Some(served),
                None => self.ask_for_latest(context)?,
            };
            self.has_failed = self.log.is_none();
        }
        let reason = "too few witnesses have dated the log's latest checkpoint. Ask again; on a busy log, give --log a \
                      node that has this policy as its http.checkpoint_policy";
        self.log.as_ref().ok_or_else(|| Failure::Incomplete(reason.into()))
    }

    fn ask_for_latest(&mut self, context: &Context) -> Result<Option<OpenedLog>, Failure> {
        for _ in 0..ATTEMPTS {
            let mut log = LogArguments::latest_of(self.witnesses.source).within(context).open_certified()?;
            let mut note = log.note.clone();
            let policy = policy_for(self.anchor, &note)?;
            self.witnesses.cosign(&mut note, &log, &policy)?;
            if is_dated(&note, &policy) {
                log.note = note;
                return Ok(Some(log));
            }
        }
        Ok(None)
    }
}

fn note_of(receipt: &Receipt) -> Result<Note, Failure> {
    Note::parse(receipt.checkpoint().as_bytes()).map_err(|error| Failure::Malformed(error.to_string()))
}

/// Returns `NAME.ID.jurat` for the receipts `NAME.jurat` and `NAME.OTHER.jurat`, so that `verify` finds it beside `NAME`.
fn second_path(first: &Path, id: &Digest) -> PathBuf {
    let is_receipt = first.extension().is_some_and(|extension| extension == "jurat");
    let mut file = if is_receipt { first.with_extension("") } else { first.to_owned() };
    let is_id = |text: &str| text.len() == 8 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    if file.extension().and_then(|extension| extension.to_str()).is_some_and(is_id)
        && file.with_extension("").exists()
        && !file.exists()
    {
        file.set_extension("");
    }
    files::affixed("", &file, &format!(".{}.jurat", &id.to_string()[..8]))
}

//! A reader's trust, and the checks of a single receipt.

use std::{path::Path, sync::Arc};

use jurat_crypto::{Digest, VerifyingKey};
use jurat_log::{
    Attestation, EndorsementError, Failed, MAX_RECEIPT_BYTES, Note, Receipt, SubjectProof,
    verify_receipt_with,
};
use jurat_os::files;
use jurat_trust::{FederationId, KeyBytes, KeyRole, Term};

use crate::{
    Anchor, Failure, Verdict,
    rules::{
        advice::Advice,
        anchor::{FailedCheck, checkpoint},
        assessment::{Assessment, Holds, Judged},
        keys::Keys,
        report::Report,
        saved::{is_receipt, restore_signed},
    },
    source::log::GivenLog,
};

/// Judges files for a reader who relies on a council, and trusts some keys and federations.
///
/// [With a log](Self::with_log), it asks about withdrawals, findings and thefts before it trusts a file. Without one, it
/// has only the evidence at hand.
#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "each is a choice of the reader")]
pub struct Verifier {
    pub(crate) anchor: Anchor,
    attestors: Arc<Vec<KeyBytes>>,
    pub(crate) federations: Vec<FederationId>,
    pub(crate) predicate_type: Option<String>,
    pub(crate) min_authors: usize,
    requires_signer: bool,
    trusts_any_signer: bool,
    pub(crate) log: Option<GivenLog>,
    /// True if a node learns only of files that have a public receipt, or that a trusted signer's manifest lists.
    pub(crate) is_discreet: bool,
    /// True if a verdict must hold the statements about all equal files, and not only those that decide it.
    pub(crate) reads_every_copy: bool,
}

impl Verifier {
    /// Creates a verifier that trusts no signer yet, so that no file is [trusted](crate::Outcome::Trusted).
    pub fn new(anchor: Anchor) -> Self {
        Self {
            anchor,
            attestors: Arc::default(),
            federations: Vec::new(),
            predicate_type: None,
            min_authors: 1,
            requires_signer: false,
            trusts_any_signer: false,
            log: None,
            is_discreet: false,
            reads_every_copy: false,
        }
    }

    /// Trusts one more key. To get it from its text, parse a [`Vkey`](crate::Vkey) and take its `key()`.
    #[must_use]
    pub fn trust(mut self, key: &VerifyingKey) -> Self {
        Arc::make_mut(&mut self.attestors).push(key.into());
        self
    }

    /// Trusts each attestor of a federation, for what was logged between the key's enrolment and its retirement, and
    /// before the federation was dissolved, suspended or quarantined. Only a [`Log`](crate::Log) or a pack
    /// proves who they are; without one, their files are unchecked.
    #[must_use]
    pub fn trust_federation(mut self, id: FederationId) -> Self {
        self.federations.push(id);
        self
    }

    /// Also trusts whoever signed a file's receipts, for a reader who wants only a date. **Anybody can get a receipt for any
    /// file.** Those signers' withdrawals, findings and thefts still count.
    #[must_use]
    pub fn trust_any_signer(self) -> Self {
        Self { trusts_any_signer: true, ..self }
    }

    /// Treats all signers who are not trusted as strangers, even if nobody is. Without this, a verifier that trusts nobody
    /// reports the withdrawals and thefts of whoever signed a receipt.
    #[must_use]
    pub fn require_signer(self) -> Self {
        Self { requires_signer: true, ..self }
    }

    /// Accepts only statements of this predicate type, whatever they say. Findings of any type still count. So does a
    /// yank: an author who has withdrawn their plain statements about a file no longer vouches with any type.
    #[must_use]
    pub fn require_type(self, uri: impl Into<String>) -> Self {
        Self { predicate_type: Some(uri.into()), ..self }
    }

    /// Demands standing statements by at least this many trusted [authors](crate::Author), as `jurat verify --at-least`
    /// does. All keys of a federation are one author. Only a log or a pack proves that, so without either a number above 1
    /// leaves a file unchecked. With too few authors, the outcome is [`UnknownSigner`](crate::Outcome::UnknownSigner).
    #[must_use]
    pub fn require_authors(self, at_least: usize) -> Self {
        Self { min_authors: at_least, ..self }
    }

    /// The anchor, with the epochs that were learnt from logs.
    pub const fn anchor(&self) -> &Anchor {
        &self.anchor
    }

    /// Judges content by its SHA-256 digest and one receipt, without reading a disk. `name` is the file's name, which is
    /// compared with the signed one.
    pub fn verify_digest(&self, name: &str, digest: &Digest, receipt: &[u8]) -> Verdict {
        let file = Path::new(name);
        let receipt = restore_signed(receipt.into(), is_receipt);
        self.with_open_log(|verifier, confirm| {
            let judged = verifier.judge_bytes(file, &receipt, digest);
            confirm(verifier.conclude(file, Some(*digest), vec![verifier.assess(file, file, judged, None)]))
        })
    }

    /// Returns the verifier for one file, with the signers of its receipts if any signer will do.
    pub(crate) fn for_evidence(&self, assessments: &[Assessment]) -> Self {
        let genuine =
            assessments.iter().filter(|_| self.trusts_any_signer).filter_map(|it| it.holds.as_ref());
        genuine.fold(self.clone(), |verifier, holds| verifier.trust(holds.verified.attestor.key()))
    }

    pub(crate) fn judge_receipt(&self, file: &Path, receipt: &Path, sha256: &Digest) -> Judged {
        let unchecked =
            |failure: Failure| Judged::Fails(Report::unchecked(file, "receipt", failure.message().into()));
        // Reading one byte more than the limit is enough to refuse the file.
        let bytes = match files::read_start(receipt, MAX_RECEIPT_BYTES + 1, "receipt") {
            Ok(bytes) => bytes,
            Err(failure) => return unchecked(failure.into()),
        };
        let judged = self.judge_bytes(file, &bytes, sha256);
        // A receipt that holds is not a key file, and no editor has changed it. Looking for either is slow.
        if matches!(judged, Judged::Holds(_)) {
            return judged;
        }
        match files::refuse_secret(receipt, &bytes, "receipt") {
            Err(failure) => unchecked(failure.into()),
            Ok(()) if is_receipt(&bytes) => judged,
            Ok(()) => self.judge_bytes(file, &restore_signed(bytes, is_receipt), sha256),
        }
    }

    pub(crate) fn judge_bytes(&self, file: &Path, bytes: &[u8], sha256: &Digest) -> Judged {
        let unchecked = |reason: &str| Judged::Fails(Report::unchecked(file, "receipt", reason.into()));
        let parsed = Receipt::parse(bytes).ok();
        let checkpoint = parsed.as_ref().and_then(|receipt| checkpoint(receipt.checkpoint()));
        let rule = match self.anchor.rule(checkpoint.as_ref()) {
            Ok(Ok(rule)) => rule,
            Ok(Err(reason)) => return Judged::Fails(Report::bad(file, "epoch", reason)),
            Err(failure) => return unchecked(failure.message()),
        };

        let mut verified = match verify_receipt_with(bytes, sha256, &rule.policy, &|note| rule.check(note)) {
            Ok(verified) => verified,
            Err(failed) => {
                let is_foreign = matches!(failed, Failed::Endorsement(EndorsementError::UnknownOrigin(_)));
                let explained = self.anchor.explain(&failed, checkpoint.as_ref());
                let is_foreign = is_foreign || explained.lacks_witness();
                let FailedCheck { check, reason, checked } = explained;
                let reason = if is_proof(bytes) { Advice::IsProof.to_string() } else { reason };
                let may_need_history = self.anchor.may_be_too_new(&failed, checkpoint.as_ref());
                let report = Report { checked, may_need_history, ..Report::bad(file, check, reason) };
                return if is_foreign { Judged::Foreign(report) } else { Judged::Fails(report) };
            }
        };

        let note = parsed.as_ref().map_or_default(Receipt::checkpoint);
        if let Err(failed) = rule.check_witnesses(note, &mut verified.endorsement) {
            let judged = if failed.lacks_witness() { Judged::Foreign } else { Judged::Fails };
            return judged(Report {
                checked: failed.checked,
                ..Report::bad(file, failed.check, failed.reason)
            });
        }

        self.anchor.remember_receipt_text(note);

        match Attestation::from_envelope(parsed.as_ref().map_or_default(Receipt::extra)) {
            Ok(attestation) => Judged::Holds(Box::new(Holds::new(verified, rule, attestation))),
            Err(error) => unchecked(&error.to_string()),
        }
    }

    /// Completes the judgement of a receipt. `inner_type` is the predicate type in the manifest, if there is one.
    pub(crate) fn assess(
        &self,
        file: &Path,
        source: &Path,
        judged: Judged,
        inner_type: Option<&str>,
    ) -> Assessment {
        match judged {
            Judged::Fails(report) => Assessment::failed(report, source),
            Judged::Foreign(report) => Assessment { is_unwanted: true, ..Assessment::failed(report, source) },
            Judged::Holds(holds) => {
                let is_unwanted = self.objection(&holds, inner_type, None).is_some();
                let report = Report::good(file, &holds);
                Assessment { holds: Some(holds), is_unwanted, ..Assessment::failed(report, source) }
            }
        }
    }

    /// Returns the demand of the reader that a genuine receipt is known not to meet, with the reason.
    pub(crate) fn objection(
        &self,
        holds: &Holds,
        inner_type: Option<&str>,
        keys: Option<&Keys>,
    ) -> Option<(&'static str, String)> {
        let by = &holds.verified.attestor;
        if self.has_pins() && !self.trusts_any_signer && self.names(&by.key().into(), keys) == Some(false) {
            let reason = format!(
                "the file was attested by a key that calls itself {by}, not by an attestor that you asked for"
            );
            return Some(("attestor", reason));
        }

        let kind = inner_type.unwrap_or(holds.verified.statement.predicate_type());
        let wanted = self.predicate_type.as_ref().filter(|wanted| *wanted != kind)?;
        Some(("type", format!("the attestation is of the type {kind}, not {wanted}")))
    }

    pub(crate) fn has_pins(&self) -> bool {
        self.requires_signer || self.trusts_anybody()
    }

    #[cfg(feature = "photos")]
    pub(crate) fn pinned_keys(&self) -> &[KeyBytes] {
        &self.attestors
    }

    #[doc(hidden)]
    pub fn trusts_anybody(&self) -> bool {
        self.trusts_any_signer || !self.attestors.is_empty() || !self.federations.is_empty()
    }

    /// Returns whether the reader named a key, or a federation whose attestor it ever was; `None` if that is not proven.
    pub(crate) fn names(&self, key: &KeyBytes, keys: Option<&Keys>) -> Option<bool> {
        self.pins(key, keys, |_| true)
    }

    /// Returns true if the reader trusts a key for the entry at an index.
    pub(crate) fn trusts(&self, key: &KeyBytes, index: u64, keys: Option<&Keys>) -> bool {
        self.pins(key, keys, |term| term.covers(index)) == Some(true)
    }

    fn pins(&self, key: &KeyBytes, keys: Option<&Keys>, accept: impl Fn(Term) -> bool) -> Option<bool> {
        let is_pinned = self.attestors.contains(key);
        if is_pinned || self.federations.is_empty() {
            return Some(is_pinned);
        }
        let known = keys?.membership(key)?;
        let is_enrolled = known
            .holder
            .is_some_and(|(id, role)| role == KeyRole::Attestor && self.federations.contains(&id));
        Some(is_enrolled && accept(known.term))
    }
}

/// Returns true if these are the bytes of a subject proof with its checkpoint.
pub fn is_proof(bytes: &[u8]) -> bool {
    let is_note = |note: &str| Note::parse(note.as_bytes()).is_ok();
    SubjectProof::parse(bytes).is_ok_and(|proof| proof.checkpoint().is_some_and(is_note))
}

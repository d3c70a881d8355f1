//! A reader's criteria, and the checks of a single receipt against them.

use std::{path::Path, sync::Arc};

use jurat_crypto::{Digest, VerifyingKey};
use jurat_log::{Attestation, EndorsementError, Failed, Receipt, verify_receipt_with};
use jurat_trust::{FederationId, KeyBytes, KeyRole, standing::Term};

use super::{
    advice::Advice,
    anchor::{Anchor, FailedCheck, checkpoint},
    assessment::{Assessment, Judged, VerifiedReceipt},
    keys::Keys,
    report::Report,
    saved::is_proof,
};

/// The council that a reader relies on, the signers whom they trust, and the statements that they accept.
#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "each is a choice of the reader")]
pub(crate) struct Criteria {
    pub(crate) anchor: Anchor,
    attestors: Arc<Vec<KeyBytes>>,
    pub(crate) federations: Vec<FederationId>,
    pub(crate) predicate_type: Option<String>,
    pub(crate) min_authors: usize,
    pub(crate) requires_signer: bool,
    pub(crate) trusts_any_signer: bool,
    /// True if a node learns only of files that have a public receipt, or that a trusted signer's manifest lists.
    pub(crate) is_discreet: bool,
    /// True if a verdict must hold the statements about all equal files, and not only those that decide it.
    pub(crate) reads_every_copy: bool,
}

impl Criteria {
    pub(crate) fn new(anchor: Anchor) -> Self {
        Self {
            anchor,
            attestors: Arc::default(),
            federations: Vec::new(),
            predicate_type: None,
            min_authors: 1,
            requires_signer: false,
            trusts_any_signer: false,
            is_discreet: false,
            reads_every_copy: false,
        }
    }

    pub(crate) fn trust(&mut self, key: &VerifyingKey) {
        Arc::make_mut(&mut self.attestors).push(key.into());
    }

    /// Returns the criteria for one file, with the signers of its receipts if any signer will do.
    pub(crate) fn for_evidence(&self, assessments: &[Assessment]) -> Self {
        let receipts =
            assessments.iter().filter(|_| self.trusts_any_signer).filter_map(|it| it.genuine.as_ref());
        let mut criteria = self.clone();
        receipts.for_each(|genuine| criteria.trust(genuine.verified.attestor.key()));
        criteria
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
            Ok(attestation) => Judged::Holds(Arc::new(VerifiedReceipt::new(verified, rule, attestation))),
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
            Judged::Holds(genuine) => {
                let is_unwanted = self.objection(&genuine, inner_type, None).is_some();
                let report = Report::good(file, &genuine);
                Assessment { genuine: Some(genuine), is_unwanted, ..Assessment::failed(report, source) }
            }
        }
    }

    /// Returns the demand of the reader that a genuine receipt is known not to meet, with the reason.
    pub(crate) fn objection(
        &self,
        genuine: &VerifiedReceipt,
        inner_type: Option<&str>,
        keys: Option<&Keys>,
    ) -> Option<(&'static str, String)> {
        let by = &genuine.verified.attestor;
        if self.has_pins() && !self.trusts_any_signer && self.names(&by.key().into(), keys) == Some(false) {
            let reason = format!(
                "the file was attested by a key that calls itself {by}, not by an attestor that you asked for"
            );
            return Some(("attestor", reason));
        }

        let kind = inner_type.unwrap_or(genuine.verified.statement.predicate_type());
        let wanted = self.predicate_type.as_ref().filter(|wanted| *wanted != kind)?;
        Some(("type", format!("the attestation is of the type {kind}, not {wanted}")))
    }

    pub(crate) fn has_pins(&self) -> bool {
        self.requires_signer || self.trusts_anybody()
    }

    pub(crate) fn trusts_anybody(&self) -> bool {
        self.trusts_any_signer || !self.attestors.is_empty() || !self.federations.is_empty()
    }

    #[cfg(feature = "photos")]
    pub(crate) fn pinned_keys(&self) -> &[KeyBytes] {
        &self.attestors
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

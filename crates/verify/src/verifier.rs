//! A reader's choice of council, signers and log.

use std::{convert::Infallible, path::Path};

use jurat_crypto::{Digest, VerifyingKey};
use jurat_trust::FederationId;

use crate::{
    Anchor, Verdict,
    rules::{
        Need,
        criteria::Criteria,
        saved::{is_receipt, restore_signed},
    },
    source::log::GivenLog,
};

/// Judges files for a reader who relies on a council, and trusts some keys and federations.
///
/// [With a log](Self::with_log), it asks about withdrawals, findings and thefts before it trusts a file. Without one, it
/// has only the evidence at hand.
#[derive(Debug, Clone)]
pub struct Verifier {
    pub(crate) criteria: Criteria,
    pub(crate) log: Option<GivenLog>,
    /// The first questions about a file, which go with the poll of its log.
    pub(crate) expected: Vec<Need>,
}

impl Verifier {
    /// Creates a verifier that trusts no signer yet, so that no file is [trusted](crate::Outcome::Trusted).
    pub fn new(anchor: Anchor) -> Self {
        Self { criteria: Criteria::new(anchor), log: None, expected: Vec::new() }
    }

    /// Trusts one more key. To get it from its text, parse a [`Vkey`](crate::Vkey) and take its `key()`.
    #[must_use]
    pub fn trust(mut self, key: &VerifyingKey) -> Self {
        self.criteria.trust(key);
        self
    }

    /// Trusts each attestor of a federation, for what was logged between the key's enrolment and its retirement, and
    /// before the federation was dissolved, suspended or quarantined. Only a [`Log`](crate::Log) or a pack
    /// proves who they are; without one, their files are unchecked.
    #[must_use]
    pub fn trust_federation(mut self, id: FederationId) -> Self {
        self.criteria.federations.push(id);
        self
    }

    /// Also trusts whoever signed a file's receipts, for a reader who wants only a date. **Anybody can get a receipt for any
    /// file.** Those signers' withdrawals, findings and thefts still count.
    #[must_use]
    pub fn trust_any_signer(mut self) -> Self {
        self.criteria.trusts_any_signer = true;
        self
    }

    /// Treats all signers who are not trusted as strangers, even if nobody is. Without this, a verifier that trusts nobody
    /// reports the withdrawals and thefts of whoever signed a receipt.
    #[must_use]
    pub fn require_signer(mut self) -> Self {
        self.criteria.requires_signer = true;
        self
    }

    /// Accepts only statements of this predicate type, whatever they say. Findings of any type still count. So does a
    /// yank: an author who has withdrawn their plain statements about a file no longer vouches with any type.
    #[must_use]
    pub fn require_type(mut self, uri: impl Into<String>) -> Self {
        self.criteria.predicate_type = Some(uri.into());
        self
    }

    /// Demands standing statements by at least this many trusted [authors](crate::Author), as `jurat verify --at-least`
    /// does. All keys of a federation are one author. Only a log or a pack proves that, so without either a number above 1
    /// leaves a file unchecked. With too few authors, the outcome is [`UnknownSigner`](crate::Outcome::UnknownSigner).
    #[must_use]
    pub fn require_authors(mut self, at_least: usize) -> Self {
        self.criteria.min_authors = at_least;
        self
    }

    /// The anchor, with the epochs that were learnt from logs.
    pub const fn anchor(&self) -> &Anchor {
        &self.criteria.anchor
    }

    /// Returns false if no signer is trusted yet.
    pub fn trusts_anybody(&self) -> bool {
        self.criteria.trusts_anybody()
    }

    /// Judges content by its SHA-256 digest and one receipt, without reading a disk. `name` is the file's name, which is
    /// compared with the signed one.
    pub fn verify_digest(&self, name: &str, digest: &Digest, receipt: &[u8]) -> Verdict {
        let file = Path::new(name);
        let receipt = restore_signed(receipt.into(), is_receipt);
        let judge = |Self { criteria, .. }: &Self| {
            let judged = criteria.judge_bytes(file, &receipt, digest);
            Ok(criteria.conclude(file, Some(*digest), vec![criteria.assess(file, file, judged, None)]))
        };
        let Ok(verdict) = self.judge_with_log::<Infallible>(judge);
        verdict
    }
}

//! The parts of a receipt, and the answer that is written from them.

use std::{fmt::Write as _, sync::Arc};

use jurat_api::log_json::ReceiptAnswer;
use jurat_crypto::Digest;
use jurat_log::{
    AttestationView, Entry, EntryError, InclusionProof, LeafIndex, Receipt, Redaction, TreeSize,
};
use serde_json::json;

/// A certified checkpoint, prepared once for all entries of its batch.
#[derive(Debug)]
pub(crate) struct Certified {
    pub(crate) size: TreeSize,
    pub(crate) note: String,
    batch_time: Option<String>,
    cosigners: Vec<String>,
    /// The JSON of an answer between the leaf hash and the receipt's first line.
    json_before_receipt: String,
    /// The JSON of an answer from the checkpoint on.
    json_from_note: String,
}

impl Certified {
    pub(crate) fn new(
        size: TreeSize,
        note: String,
        batch_time: Option<String>,
        cosigners: Vec<String>,
    ) -> Self {
        let (time, names, quoted) = (json!(batch_time), json!(cosigners), json!(note).to_string());
        Self {
            json_before_receipt: format!(
                r#"","log_size":{size},"batch_time":{time},"cosigners":{names},"receipt":""#
            ),
            json_from_note: [&quoted[1..], "}"].concat(),
            size,
            note,
            batch_time,
            cosigners,
        }
    }
}

/// An entry of the certified log, with everything that its receipt consists of.
#[derive(Debug)]
pub struct ProvenEntry {
    leaf: Digest,
    is_refused: bool,
    /// Index of the decision that erased the entry.
    erased_by: Option<LeafIndex>,
    /// The envelope of an attestation; empty for other entries.
    envelope: String,
    index: LeafIndex,
    proof: InclusionProof,
    certified: Arc<Certified>,
}

impl ProvenEntry {
    /// `leaf` is the hash of the entry's bytes, as they are in the log.
    pub(crate) fn new(
        leaf: Digest,
        bytes: &[u8],
        index: LeafIndex,
        proof: InclusionProof,
        certified: Arc<Certified>,
    ) -> Result<Self, EntryError> {
        let erased = Redaction::decode(bytes);
        let envelope = crate::attestors::with_keys(|keys| match AttestationView::of_entry(bytes, keys) {
            Some(attestation) => Ok(attestation.to_envelope()),
            None if erased.is_some() => Ok(String::new()),
            None => Entry::decode_with(bytes, keys).map(|_| String::new()),
        })?;
        let (leaf, is_refused) = match &erased {
            Some(erased) => (erased.tombstone.leaf_hash, erased.tombstone.is_refused()),
            None => (leaf, jurat_log::is_refused(bytes)),
        };
        let erased_by = erased.and_then(|erased| erased.decision());
        Ok(Self { leaf, is_refused, erased_by, envelope, index, proof, certified })
    }

    /// Returns the index of the decision that erased the entry. The receipt then lacks the attestation.
    #[must_use]
    pub const fn erased_by(&self) -> Option<LeafIndex> {
        self.erased_by
    }

    /// Returns true if the log has the entry as refused, which makes it void.
    #[must_use]
    pub const fn is_refused(&self) -> bool {
        self.is_refused
    }

    /// Writes the receipt, and returns it with its details.
    #[must_use]
    pub fn to_answer(&self) -> ReceiptAnswer {
        let Certified { size, note, batch_time, cosigners, .. } = &*self.certified;
        let mut receipt = String::with_capacity(self.json_len());
        Receipt::write_head(&mut receipt, self.envelope.as_bytes(), self.index, &self.proof, "\n");
        ReceiptAnswer {
            is_refused: self.is_refused,
            index: self.index.value(),
            leaf_hash: self.leaf.to_string(),
            log_size: size.value(),
            batch_time: batch_time.clone(),
            cosigners: cosigners.clone(),
            receipt: receipt + note,
        }
    }

    /// Appends the JSON of the [answer](Self::to_answer), without making a copy of each part first.
    pub fn write_json(&self, json: &mut String) {
        // Writing to a string can't fail.
        let _ = write!(json, r#"{{"index":{},"leaf_hash":"{}"#, self.index, self.leaf);
        json.push_str(&self.certified.json_before_receipt);
        Receipt::write_head(json, self.envelope.as_bytes(), self.index, &self.proof, r"\n");
        json.push_str(&self.certified.json_from_note);
    }

    /// Returns a size in bytes that the [JSON](Self::write_json) stays below.
    #[must_use]
    pub fn json_len(&self) -> usize {
        let shared = self.certified.json_before_receipt.len() + self.certified.json_from_note.len();
        192 + self.envelope.len() * 4 / 3 + 46 * self.proof.hashes().len() + shared
    }
}

#[cfg(test)]
mod tests {
    use jurat_crypto::{KeyName, SigningKey};
    use jurat_log::{Attestation, PrivateCommitment, RefusedEntry};

    use super::*;

    #[test]
    fn the_written_json_is_that_of_the_answer() {
        let (key, leaf) = (SigningKey::from_seed(&[1; 32]), Digest::of(b"a"));
        let attestation = Attestation::sign(&key, KeyName::new("é\"").unwrap(), "\\", vec![7; 100]).unwrap();
        let entries = [
            (Entry::Attestation(attestation.clone()), attestation.to_envelope(), false),
            (Entry::Refused(RefusedEntry::Attestation(attestation)), String::new(), true),
            (
                Entry::PrivateCommitment(PrivateCommitment { commitment: leaf, tag: leaf }),
                String::new(),
                false,
            ),
        ];
        for (entry, extra, is_refused) in entries {
            for (note, time, hashes) in [("a\"\\\t\n\n\u{2014} b\n", Some("noon"), 63), ("a", None, 0)] {
                let names = vec!["ana".into(), "b\"".into()];
                let certified = Certified::new(TreeSize::MAX, note.into(), time.map(Into::into), names);
                let proof = InclusionProof::new(vec![leaf; hashes]).unwrap();
                let proven =
                    ProvenEntry::new(leaf, &entry.encode(), LeafIndex::MAX, proof.clone(), certified.into())
                        .unwrap();
                let (answer, mut json) = (proven.to_answer(), String::new());
                proven.write_json(&mut json);
                assert_eq!(json, serde_json::to_string(&answer).unwrap());
                assert!(json.len() < proven.json_len());
                let receipt = Receipt::parse(answer.receipt.as_bytes()).unwrap();
                assert_eq!(
                    (receipt.extra(), receipt.proof(), receipt.checkpoint()),
                    (extra.as_bytes(), &proof, note)
                );
                assert_eq!((receipt.index(), answer.is_refused), (LeafIndex::MAX, is_refused));
            }
        }
    }

    #[test]
    fn bytes_that_are_no_entry_have_no_receipt() {
        let certified = Certified::new(TreeSize::MAX, "a".into(), None, Vec::new());
        let proof = InclusionProof::new(Vec::new()).unwrap();
        let proven = ProvenEntry::new(Digest::of(b""), &[1, 1], LeafIndex::MAX, proof, certified.into());
        assert_eq!(proven.unwrap_err(), EntryError::Truncated("attestor's name"));
    }
}

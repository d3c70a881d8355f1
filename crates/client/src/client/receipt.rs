//! Receipts in the answers of nodes.

use jurat_crypto::Digest;
use jurat_log::{Attestation, BatchStamp, Checkpoint, Entry, Note, Policy, Receipt};
use serde::Deserialize;

use crate::time::parse_rfc3339;

/// A receipt, with the node's description of it.
#[derive(Debug, Clone, Deserialize)]
pub struct LoggedReceipt {
    /// The entry's index in the log.
    pub index: u64,
    /// The entry's leaf hash, in hexadecimal.
    pub leaf_hash: String,
    /// Size of the tree to which the receipt leads.
    pub log_size: u64,
    /// The time of the entry's batch, as agreed by the council.
    pub batch_time: Option<String>,
    /// Names of the cosigners of the tree.
    pub cosigners: Vec<String>,
    /// The receipt itself, in the format of a `.jurat` file.
    pub receipt: String,
}

impl LoggedReceipt {
    /// Reads a line of a node's answer to a submission.
    pub fn of_line(line: &str) -> serde_json::Result<Self> {
        serde_json::from_str(line)
    }

    /// Checks that the receipt is about the submitted entry, whatever the node claims, and that it leads to
    /// the root that it names. With a policy, also checks the signatures of that root.
    pub fn check(&self, leaf: &Digest, policy: Option<&Policy>) -> Result<(), String> {
        ReceiptChecker::new(policy).check_entry(self, leaf, None).map(drop)
    }
}

/// Checks many receipts. Those of a batch share their checkpoint, whose signatures are verified only once.
#[derive(Debug)]
pub struct ReceiptChecker<'a> {
    policy: Option<&'a Policy>,
    /// The last note that passed, with its checkpoint.
    last: Option<(String, Checkpoint)>,
    /// The last time in an answer, as text and in milliseconds.
    time: (Option<String>, Option<u64>),
}

impl<'a> ReceiptChecker<'a> {
    /// Creates a checker. Without a policy it verifies no signatures.
    pub const fn new(policy: Option<&'a Policy>) -> Self {
        Self { policy, last: None, time: (None, None) }
    }

    /// Checks a receipt like [`LoggedReceipt::check`], and that it contains the attestation, without which nobody
    /// could verify it. Returns its checkpoint.
    pub fn check(
        &mut self,
        logged: &LoggedReceipt,
        attestation: &Attestation,
    ) -> Result<&Checkpoint, String> {
        let leaf = Entry::Attestation(attestation.clone()).leaf_hash();
        self.check_entry(logged, &leaf, Some(attestation.to_envelope().as_bytes()))
    }

    fn check_entry(
        &mut self,
        logged: &LoggedReceipt,
        leaf: &Digest,
        extra: Option<&[u8]>,
    ) -> Result<&Checkpoint, String> {
        let wrong = |error: &dyn std::fmt::Display| format!("the node's receipt is wrong: {error}");
        let receipt = Receipt::parse(logged.receipt.as_bytes()).map_err(|error| wrong(&error))?;
        if logged.leaf_hash != leaf.to_string() || receipt.index().value() != logged.index {
            return Err(wrong(&"it is about another entry"));
        }
        let known = match self.last.take().filter(|(note, _)| note == receipt.checkpoint()) {
            Some(known) => known,
            None => {
                let note = Note::parse(receipt.checkpoint().as_bytes()).map_err(|error| wrong(&error))?;
                let checkpoint = Checkpoint::parse(note.text()).map_err(|error| wrong(&error))?;
                if let Some(policy) = self.policy {
                    policy.check(&note).map_err(|error| wrong(&error))?;
                }
                (receipt.checkpoint().to_owned(), checkpoint)
            }
        };
        let (_, checkpoint) = &*self.last.insert(known);
        receipt
            .proof()
            .verify(receipt.index(), checkpoint.size(), leaf, checkpoint.root())
            .map_err(|error| wrong(&error))?;
        let stamp = BatchStamp::of(checkpoint).map_err(|error| wrong(&error))?;
        if self.time.0 != logged.batch_time {
            self.time = (logged.batch_time.clone(), logged.batch_time.as_deref().and_then(parse_rfc3339));
        }
        let told = logged.batch_time.as_ref().map(|_| self.time.1);
        if logged.log_size != checkpoint.size().value()
            || told.is_some_and(|time| time != stamp.map(|stamp| stamp.time.0))
        {
            return Err(wrong(&"the node's answer has another size or time than the receipt"));
        }
        if extra.is_some_and(|extra| extra != receipt.extra()) {
            return Err(wrong(&"it does not contain the attestation"));
        }
        Ok(checkpoint)
    }
}

#[cfg(test)]
mod tests {
    use jurat_crypto::{KeyName, SigningKey};
    use jurat_log::{InclusionProof, LeafIndex, Origin, SubjectRoot, TreeSize, UnixMillis};

    use super::*;

    #[test]
    fn a_node_says_of_a_receipt_what_is_in_it() {
        let (leaf, size) = (Digest::of(b"leaf"), TreeSize::new(1).unwrap());
        let stamp = BatchStamp { epoch: 0, sequence: 1, time: UnixMillis(1_000), registry: leaf };
        let origin = Origin::new("log.example").unwrap();
        let text = Checkpoint::stamped(origin, size, leaf, stamp, &SubjectRoot::EMPTY).to_text();
        let key = SigningKey::from_seed(&[1; 32]);
        let note = Note::new(text.clone(), text.sign(KeyName::new("log.example").unwrap(), &key));
        let receipt = Receipt::without_extra(LeafIndex::default(), InclusionProof::default(), &note);
        let told = |log_size, time: &str| LoggedReceipt {
            index: 0,
            leaf_hash: leaf.to_string(),
            log_size,
            batch_time: Some(time.into()),
            cosigners: Vec::new(),
            receipt: receipt.to_string(),
        };
        assert_eq!(told(1, "1970-01-01T00:00:01.000Z").check(&leaf, None), Ok(()));
        assert!(told(2, "1970-01-01T00:00:01.000Z").check(&leaf, None).is_err());
        assert!(told(1, "2000-01-01T00:00:00.000Z").check(&leaf, None).is_err());

        // The genuine receipt of another entry, under its own leaf hash and under that of the entry that was sent.
        let sent = Digest::of(b"sent");
        for leaf_hash in [leaf, sent].map(|claimed| claimed.to_string()) {
            let lie = LoggedReceipt { leaf_hash, ..told(1, "1970-01-01T00:00:01.000Z") };
            assert!(lie.check(&sent, None).is_err());
        }
    }
}

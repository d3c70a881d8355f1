//! Creation of receipts from the stored log.

use std::sync::{
    Arc, Mutex, PoisonError,
    atomic::{AtomicU64, Ordering},
};

use jurat_api::{log_json::ReceiptAnswer, time::rfc3339};
use jurat_council::CouncilHistory;
use jurat_crypto::Digest;
use jurat_log::{BatchStamp, Checkpoint, LeafIndex, Note, Policy, Receipt, TreeSize, UnixMillis};
use jurat_store::{LogError, LogReader};
use tokio::sync::watch;

use crate::proven_entry::{Certified, ProvenEntry};

/// An error creating a receipt.
#[derive(Debug, thiserror::Error)]
pub enum NoReceipt {
    /// The log can't be read.
    #[error(transparent)]
    Log(#[from] LogError),
    /// The stored data is damaged.
    #[error("the stored log is damaged: {0}")]
    Damaged(&'static str),
}

/// The keys whose cosignatures are named in answers.
#[derive(Clone, Debug)]
pub enum Cosigners {
    /// The present and former members of a council.
    Council(watch::Receiver<Arc<CouncilHistory>>),
    /// The witnesses in a policy.
    Policy(Policy),
}

impl Cosigners {
    /// Returns the names of the cosigners of a checkpoint of this size. Their signatures are not verified
    /// here.
    fn of(&self, note: &Note, size: TreeSize) -> Vec<String> {
        match self {
            Self::Council(history) => {
                let history = history.borrow();
                let members = history.members_of(history.epoch_at(size)).map(|seat| &seat.member);
                members
                    .filter(|member| note.signatures().iter().any(|line| line.is_by(&member.cosign)))
                    .map(|member| member.name.to_string())
                    .collect()
            }
            Self::Policy(policy) => {
                let witnesses = policy.witnesses().iter().filter(|witness| {
                    note.signatures()
                        .iter()
                        .any(|line| line.name() == witness.vkey.name() && line.id() == witness.vkey.id())
                });
                witnesses.map(|witness| witness.name.to_string()).collect()
            }
        }
    }

    fn certified(&self, size: TreeSize, note: &Note, checkpoint: &Checkpoint) -> Arc<Certified> {
        let batch_time = self.batch_time(note, checkpoint).map(|time| rfc3339(time.0));
        Arc::new(Certified::new(size, note.to_string(), batch_time, self.of(note, size)))
    }

    /// Returns the time at which a checkpoint's batch was ordered, if the log's members agreed on it. Under a
    /// policy that requires other signatures, a single member could have written the time.
    pub fn batch_time(&self, note: &Note, checkpoint: &Checkpoint) -> Option<UnixMillis> {
        let is_agreed = match self {
            Self::Council(_) => true,
            Self::Policy(policy) => policy.check(note).is_ok_and(|endorsement| endorsement.extensions_agreed),
        };
        BatchStamp::of(checkpoint).ok().flatten().filter(|_| is_agreed).map(|stamp| stamp.time)
    }
}

/// Creates receipts from the stored log.
pub struct Receipts {
    reader: LogReader,
    cosigners: Cosigners,
    /// The last used checkpoint, and the lowest index for which it was used. Entries of a batch are usually
    /// requested together.
    last: Mutex<Option<(LeafIndex, Arc<Certified>)>>,
    /// The value of [`LogReader::backfilled`] for which `last` holds.
    backfilled: AtomicU64,
}

impl Receipts {
    /// Creates receipts from this log, with cosigners named by the council's history.
    #[must_use]
    pub const fn new(reader: LogReader, history: watch::Receiver<Arc<CouncilHistory>>) -> Self {
        Self::naming(reader, Cosigners::Council(history))
    }

    /// Creates receipts from this log, with cosigners named by `cosigners`.
    pub const fn naming(reader: LogReader, cosigners: Cosigners) -> Self {
        Self { reader, cosigners, last: Mutex::new(None), backfilled: AtomicU64::new(0) }
    }

    /// Returns the receipt of the entry at an index. It uses the first certified checkpoint that covers the
    /// entry, which proves the earliest time. Returns `None` if there is no such checkpoint yet.
    pub fn receipt(&self, index: LeafIndex) -> Result<Option<ReceiptAnswer>, NoReceipt> {
        Ok(self.prove(index, None)?.as_ref().map(ProvenEntry::to_answer))
    }

    /// Returns the receipt of the entry that was submitted with this leaf hash, if it is in the log and
    /// certified.
    pub fn receipt_of(&self, leaf: &Digest) -> Result<Option<ReceiptAnswer>, NoReceipt> {
        Ok(self.prove_leaf(leaf)?.as_ref().map(ProvenEntry::to_answer))
    }

    /// Returns the parts of the [receipt of a leaf hash](Self::receipt_of).
    pub(crate) fn prove_leaf(&self, leaf: &Digest) -> Result<Option<ProvenEntry>, NoReceipt> {
        self.reader.index_of(leaf)?.map_or(Ok(None), |index| self.prove(index, Some(leaf)))
    }

    /// Returns the parts of the [receipt at an index](Self::receipt). `name` is the entry's leaf hash as it was
    /// submitted, if that is known.
    pub(crate) fn prove(
        &self,
        index: LeafIndex,
        name: Option<&Digest>,
    ) -> Result<Option<ProvenEntry>, NoReceipt> {
        let Some(certified) = self.certified(index)? else { return Ok(None) };
        let bytes = self.reader.entry(index)?;
        let proof = self.reader.inclusion_proof(index, certified.size)?;
        let leaf = name.filter(|_| !jurat_log::is_refused(&bytes)).copied();
        let leaf = leaf.unwrap_or_else(|| jurat_log::leaf_hash(&bytes));
        let proven = ProvenEntry::new(leaf, &bytes, index, proof, certified);
        proven.map(Some).map_err(|_| NoReceipt::Damaged("an entry can't be read"))
    }

    fn certified(&self, index: LeafIndex) -> Result<Option<Arc<Certified>>, NoReceipt> {
        let mut last = self.last.lock().unwrap_or_else(PoisonError::into_inner);
        let backfilled = self.reader.backfilled();
        if self.backfilled.swap(backfilled, Ordering::Relaxed) != backfilled {
            *last = None;
        }

        if let Some((from, certified)) = &*last
            && (*from..).contains(&index)
            && certified.size.contains(index)
        {
            return Ok(Some(certified.clone()));
        }
        let Some((size, text)) = self.reader.checkpoint_covering(index)? else { return Ok(None) };
        if let Some((from, certified)) = &mut *last
            && *certified.note == *text
        {
            *from = index;
            return Ok(Some(certified.clone()));
        }
        let damaged = || NoReceipt::Damaged("a checkpoint can't be read");
        let note = Note::parse(text.as_bytes()).map_err(|_| damaged())?;
        let checkpoint = Checkpoint::parse(note.text()).map_err(|_| damaged())?;
        let certified = self.cosigners.certified(size, &note, &checkpoint);
        *last = Some((index, certified.clone()));
        Ok(Some(certified))
    }
}

/// Verifies every part of another node's receipt for an entry, and returns it as this node's own answer.
/// `judge` decides which checkpoints count.
pub fn verified(
    told: &ReceiptAnswer,
    bytes: &[u8],
    cosigners: &Cosigners,
    judge: &dyn Fn(&Note) -> Result<Checkpoint, String>,
) -> Result<ReceiptAnswer, String> {
    let told = Receipt::parse(told.receipt.as_bytes()).map_err(|error| error.to_string())?;
    let note = Note::parse(told.checkpoint().as_bytes()).map_err(|error| error.to_string())?;
    let checkpoint = judge(&note)?;
    let (size, leaf) = (checkpoint.size(), jurat_log::leaf_hash(bytes));
    told.proof()
        .verify(told.index(), size, &leaf, checkpoint.root())
        .map_err(|error| format!("the entry is not in the checkpoint's tree: {error}"))?;
    let certified = cosigners.certified(size, &note, &checkpoint);
    let proven = ProvenEntry::new(leaf, bytes, told.index(), told.proof().clone(), certified);
    Ok(proven.map_err(|error| error.to_string())?.to_answer())
}

#[cfg(test)]
mod tests {
    use jurat_crypto::{KeyName, SignatureType, SigningKey, Vkey};
    use jurat_log::{Cosignature, Origin, SubjectRoot, UnixSeconds};

    use super::*;

    #[test]
    fn a_time_that_one_member_wrote_is_not_passed_on() {
        let (origin, key) = (Origin::new("log.example").unwrap(), |seed| SigningKey::from_seed(&[seed; 32]));
        let (log, witness) = (KeyName::new("log.example").unwrap(), KeyName::new("w.example").unwrap());
        let (root, registry) = (Digest::of(b"root"), Digest::of(b"registry"));
        let stamp = BatchStamp { epoch: 0, sequence: 1, time: UnixMillis(7), registry };
        let size = TreeSize::new(1).unwrap();
        let checkpoint = Checkpoint::stamped(origin, size, root, stamp, &SubjectRoot::EMPTY);
        let text = checkpoint.to_text();
        let mut note = Note::new(text.clone(), text.sign(log.clone(), &key(0)));
        let cosignature = Cosignature::sign(&checkpoint, &key(9), UnixSeconds::new(1).unwrap());
        note.add(cosignature.to_line(witness.clone(), key(9).verifying_key())).unwrap();
        let member = |seed| Vkey::new(log.clone(), SignatureType::Ed25519, key(seed).verifying_key());
        let logs: String = (0..4).map(|seed| format!("log {}\n", member(seed))).collect();
        let outside = Vkey::new(witness, SignatureType::CosignatureV1, key(9).verifying_key());
        let policy = Policy::parse(format!("{logs}witness w {outside}\nquorum w\n").as_bytes()).unwrap();
        let cosigners = Cosigners::Policy(policy);
        assert_eq!(cosigners.batch_time(&note, &checkpoint), None);
        (1..3).for_each(|seed| note.add(text.sign(log.clone(), &key(seed))).unwrap());
        assert_eq!(cosigners.batch_time(&note, &checkpoint), Some(UnixMillis(7)));
    }
}

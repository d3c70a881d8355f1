//! The proof that a pack has every statement about its files. Its checksums prove nothing, since anyone can write
//! them again; the subject map in a signed checkpoint does.

use std::collections::{BTreeMap, BTreeSet};

use jurat_crypto::Digest;
use jurat_log::{
    Attestation, Checkpoint, Failed, LeafIndex, Policy, Receipt, Subject, SubjectProof, SubjectRoot,
    internal::{Redaction, Tombstone, withdrawal_subject},
    validate_attestation, verify_receipt, verify_subject,
};

use super::contents::{Contents, receipt_name};
use crate::{
    Anchor, Failure, PackScope,
    advice::Advice,
    anchor::checkpoint,
    report::as_of,
    withdrawal::{Claim, Status, Withdrawal},
};

/// All statements about the files of a pack, and all withdrawals of these.
pub(crate) struct Statements {
    pub scope: PackScope,
    entries: BTreeMap<LeafIndex, Attestation>,
    redacted: BTreeMap<LeafIndex, Redaction>,
    /// The indexes of both, ascending, by key in the subject map.
    lists: BTreeMap<Digest, Vec<LeafIndex>>,
}

impl Statements {
    pub(crate) fn verify(contents: &Contents, anchor: &Anchor) -> Result<Self, Failure> {
        let (scope, checkpoint) = date(contents, anchor)?;
        let mut statements =
            Self { scope, entries: BTreeMap::new(), redacted: BTreeMap::new(), lists: BTreeMap::new() };
        for (index, receipt) in &contents.receipts {
            statements
                .add(*index, receipt, anchor)
                .map_err(|failure| failure.map(|reason| format!("{}: {reason}", receipt_name(*index))))?;
        }
        for (index, bytes) in &contents.stand_ins {
            let redaction = proven_stand_in(*index, bytes, &checkpoint);
            statements.add_stand_in(
                redaction.ok_or_else(|| wrong(format!("the stand-in for entry {index} is not proven")))?,
            );
        }
        statements.lists.values_mut().for_each(|list| list.sort_unstable());

        let mut subjects = BTreeMap::new();
        let files: BTreeMap<_, _> = contents.files.iter().map(|(name, digest)| (digest, name)).collect();
        for (digest, name) in files {
            subjects.insert(*digest, format!("statements about {name:?}"));
            subjects.extend(statements.about(digest).map(|(index, attestation)| {
                (withdrawal_subject(attestation), format!("withdrawals of entry {index}"))
            }));
        }
        let root = SubjectRoot::of(&checkpoint).map_err(wrong)?;
        for (subject, what) in &subjects {
            statements
                .check_list(subject, contents, &root)
                .map_err(|reason| wrong(format!("{what}: {reason}")))?;
        }

        let listed: BTreeSet<_> = subjects.keys().flat_map(|subject| statements.list(subject)).collect();
        if listed.len() != contents.receipts.len() + contents.stand_ins.len()
            || subjects.len() != contents.proofs.len()
        {
            return Err(wrong("it has receipts or proofs of a file that was taken out"));
        }
        Ok(statements)
    }

    fn add(&mut self, index: u64, bytes: &[u8], anchor: &Anchor) -> Result<(), Failure> {
        let receipt = Receipt::parse(bytes).map_err(wrong)?;
        let attestation = Attestation::from_envelope(receipt.extra()).map_err(wrong)?;
        let statement = validate_attestation(&attestation).map_err(wrong)?;
        let subjects: BTreeSet<_> = statement.subjects().iter().filter_map(Subject::sha256).collect();
        let first = subjects.first().ok_or_else(|| wrong("it names no SHA-256 digest"))?;

        let (verified, _) =
            under_anchor(anchor, receipt.checkpoint(), |policy| verify_receipt(bytes, first, policy))?;
        if verified.index.value() != index
            || verified.endorsement.checkpoint.origin().as_str() != self.scope.origin
        {
            return Err(wrong("it is the receipt of another entry"));
        }
        for subject in subjects {
            self.lists.entry(Tombstone::key_of(&subject)).or_default().push(verified.index);
        }
        self.entries.insert(verified.index, attestation);
        Ok(())
    }

    fn add_stand_in(&mut self, redaction: Redaction) {
        let index = redaction.tombstone.index;
        for key in redaction.tombstone.keys() {
            self.lists.entry(*key).or_default().push(index);
        }
        self.scope.redacted.push((&redaction).into());
        self.redacted.insert(index, redaction);
    }

    /// Compares the receipts of a subject with its proof. All proofs must lead to one root, or an older proof could
    /// hide a withdrawal.
    fn check_list(&self, subject: &Digest, contents: &Contents, root: &SubjectRoot) -> Result<(), String> {
        let proof = contents.proofs.get(subject).and_then(|bytes| SubjectProof::parse(bytes).ok());
        let proof =
            proof.filter(|proof| proof.subject() == subject).ok_or("their proof is missing or damaged")?;
        let proven =
            proof.verify(root).map_err(|_| "their proof is not of the same checkpoint as the others")?;

        let list = self.list(subject);
        if proven.map_or(list.is_empty(), |proven| proven.are(list)) {
            return Ok(());
        }
        let count = proven.map_or(0, |proven| proven.count);
        Err(format!("the log had {count} and the pack has {}: one was taken out or replaced", list.len()))
    }

    fn list(&self, subject: &Digest) -> &[LeafIndex] {
        self.lists.get(&Tombstone::key_of(subject)).map_or(&[], Vec::as_slice)
    }

    pub(crate) fn about(&self, subject: &Digest) -> impl Iterator<Item = (u64, &Attestation)> {
        self.list(subject).iter().filter_map(|index| Some((index.value(), self.entries.get(index)?)))
    }

    /// Returns the erased and withheld entries about a subject.
    pub(crate) fn missing(&self, subject: &Digest) -> impl Iterator<Item = &Redaction> {
        self.list(subject).iter().filter_map(|index| self.redacted.get(index))
    }

    /// Returns whether a statement had been withdrawn. Only the registry knows whether another key had that right.
    pub(crate) fn withdrawal(&self, attestation: &Attestation) -> Withdrawal {
        let subject = withdrawal_subject(attestation);
        let is_own = |claim: &Claim| claim.by.key() == attestation.attestor().key();
        let claims = self.about(&subject).filter_map(|(index, attestation)| Claim::of(index, attestation));
        let withheld = self.missing(&subject).find(|redaction| redaction.decision().is_none());

        let found = match (claims.min_by_key(|claim| !is_own(claim)), withheld) {
            (Some(claim), _) if is_own(&claim) => claim.upheld(None),
            (_, Some(withheld)) => Withdrawal::unknown(&withheld.to_string()),
            (None, None) => Withdrawal { status: Status::NotWithdrawn, ..Withdrawal::default() },
            (Some(Claim { index, .. }), None) => Withdrawal::unknown(&format!(
                "another key withdraws it in entry {index}, which counts only for an admin of the signer's federation; {}",
                Advice::Replay
            )),
        };
        Withdrawal { as_of: self.scope.as_of.clone(), log_size: Some(self.scope.log_size), ..found }
    }
}

/// Decodes the stand-in for an entry, if the checkpoint covers its decision, or its own leaf if it is only withheld.
fn proven_stand_in(index: u64, bytes: &[u8], checkpoint: &Checkpoint) -> Option<Redaction> {
    let proof = Receipt::parse(bytes).ok()?;
    let redaction = Redaction::decode(proof.extra())?;
    let tombstone = &redaction.tombstone;
    let (leaf, hash) = redaction.proving_leaf().unwrap_or((tombstone.index, tombstone.leaf_hash));
    proof.proof().verify(leaf, checkpoint.size(), &hash, checkpoint.root()).ok()?;
    (tombstone.index.value() == index).then_some(redaction)
}

/// Verifies the checkpoint as of which a pack claims to be complete.
fn date(contents: &Contents, anchor: &Anchor) -> Result<(PackScope, Checkpoint), Failure> {
    let (subject, bytes) = contents.proofs.first_key_value().ok_or_else(|| wrong("it has no proofs"))?;
    let proof = SubjectProof::parse(bytes).map_err(wrong)?;
    let (verified, policy) = under_anchor(anchor, proof.checkpoint().unwrap_or_default(), |policy| {
        verify_subject(bytes, subject, policy)
    })?;

    let checkpoint = verified.endorsement.checkpoint.clone();
    let scope = PackScope {
        files: contents.files.len(),
        statements: contents.receipts.len(),
        origin: checkpoint.origin().to_string(),
        log_size: checkpoint.size().value(),
        as_of: as_of(&verified.endorsement, &policy),
        redacted: Vec::new(),
    };
    Ok((scope, checkpoint))
}

/// Verifies something under the policy that the reader's anchor has for a checkpoint's note.
fn under_anchor<T>(
    anchor: &Anchor,
    note: &str,
    verify: impl FnOnce(&Policy) -> Result<T, Failed>,
) -> Result<(T, Policy), Failure> {
    let checkpoint = checkpoint(note);
    let policy = anchor.rule(checkpoint.as_ref())?.map_err(Failure::False)?.policy;
    match verify(&policy).map_err(|failed| anchor.explain(&failed, checkpoint.as_ref())) {
        Ok(verified) => Ok((verified, policy)),
        Err(failed) if failed.checked => Err(Failure::False(failed.reason)),
        Err(failed) => Err(Failure::Unreachable(failed.reason)),
    }
}

fn wrong(reason: impl std::fmt::Display) -> Failure {
    Failure::False(reason.to_string())
}

#[cfg(test)]
mod tests {
    use jurat_log::{InclusionProof, Origin, TreeSize, internal::Erasure, leaf_hash, node_hash};

    use super::*;

    #[test]
    fn the_maker_of_a_pack_can_not_invent_or_alter_an_erasure() {
        let tombstone = Tombstone::of(LeafIndex::default(), b"an entry").unwrap();
        let proof = InclusionProof::new(vec![tombstone.leaf_hash]).unwrap();
        let decision = Erasure { proposal: Digest::of(b"proposal"), tombstone };
        let root = node_hash(&decision.tombstone.leaf_hash, &leaf_hash(&decision.encode()));
        let checkpoint =
            Checkpoint::new(Origin::new("log.example").unwrap(), TreeSize::new(2).unwrap(), root);
        let holds = |index, stand_in: &Redaction| {
            let mut text = String::new();
            Receipt::write_head(&mut text, &stand_in.encode(), stand_in.decision().unwrap(), &proof, "\n");
            proven_stand_in(index, (text + checkpoint.to_text().as_str()).as_bytes(), &checkpoint).is_some()
        };

        let mut erased = decision.logged_at(LeafIndex::new(1).unwrap());
        assert!(holds(0, &erased) && !holds(1, &erased));
        erased.tombstone.signer[0] ^= 1;
        assert!(!holds(0, &erased));
    }
}

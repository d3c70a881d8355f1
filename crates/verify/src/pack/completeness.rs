//! The proof that a pack has every statement about its files. Its checksums prove nothing, since anyone can write
//! them again; the subject map in a signed checkpoint does.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use jurat_api::PhotoStatement;
use jurat_crypto::Digest;
use jurat_log::{
    Attestation, Checkpoint, Endorsement, EndorsementError, Failed, InclusionProof, Note, Receipt, Redaction,
    Subject, SubjectProof, SubjectRoot, Tombstone, validate_attestation, verify_receipt_with, verify_subject,
    withdrawal_subject,
};
use jurat_trust::KeyBytes;

use super::{
    contents::{Contents, receipt_name},
    inclusion,
    linked::sizes_in,
    recording::{Recorded, Recording},
};
use crate::{
    Anchor, DatedBy, Failure, PackScope, Statement,
    files::evidence::MAX_CANDIDATES,
    rules::{
        anchor::{Rule, checkpoint, has_only_members},
        answers::Answers,
        assessment::VerifiedReceipt,
        dated_by::Date,
        keys::Keys,
        statement::StatementKind,
        theft::Timeline,
        withdrawal::WithdrawalStatus,
    },
};

/// Checks the receipts and proofs of a pack. The records of keys are checked when a verdict needs them, as a node's are.
pub(super) fn verify(contents: &Contents, anchor: &Anchor) -> Result<Recording, Failure> {
    let mut recording = begin(contents, anchor)?;
    for (index, receipt) in &contents.receipts {
        let added = recording.add(*index, receipt, contents.inclusions.get(index), anchor);
        added.map_err(|failure| failure.about(&receipt_name(*index)))?;
    }
    for (index, bytes) in &contents.stand_ins {
        let redaction = proven_stand_in(*index, bytes, &recording.checkpoint);
        recording.add_stand_in(
            redaction.ok_or_else(|| wrong(format!("the stand-in for entry {index} is not proven")))?,
        );
    }
    recording.lists.values_mut().for_each(|list| list.sort_unstable());

    let mut subjects = BTreeMap::new();
    let mut files: BTreeMap<_, _> =
        contents.files.iter().map(|(name, digest)| (*digest, format!("{name:?}"))).collect();
    // A verdict that needs the proof about a size, and doesn't find it, says so itself.
    // The second pass finds the sizes that share only the original with a packed file.
    for _ in 0..2 {
        let attestations =
            files.keys().flat_map(|digest| recording.about(digest)).map(|(_, attestation)| attestation);
        for size in sizes_in(attestations).into_iter().filter(|size| contents.proofs.contains_key(size)) {
            files.entry(size).or_insert_with(|| "another size of a photo".into());
        }
    }
    for (digest, name) in &files {
        subjects.insert(*digest, format!("statements about {name}"));
        subjects.extend(recording.about(digest).map(|(index, attestation)| {
            (withdrawal_subject(attestation), format!("withdrawals of entry {index}"))
        }));
    }
    let root = SubjectRoot::of(&recording.checkpoint).map_err(wrong)?;
    for (subject, what) in &subjects {
        recording
            .check_list(subject, contents, &root)
            .map_err(|reason| wrong(format!("{what}: {reason}")))?;
    }

    let listed: BTreeSet<_> = subjects.keys().flat_map(|subject| recording.list(subject)).collect();
    if listed.len() != contents.receipts.len() + contents.stand_ins.len()
        || subjects.len() != contents.proofs.len()
    {
        return Err(wrong("it has receipts or proofs of a file that was taken out"));
    }
    recording.proven = subjects.into_keys().collect();
    recording.crowded = crowded(contents, &recording);
    Ok(recording)
}

/// Returns [`Recording::crowded`].
fn crowded(contents: &Contents, recording: &Recording) -> BTreeMap<Digest, Vec<u64>> {
    let mut seen = BTreeSet::new();
    let mut shared: BTreeSet<_> =
        contents.files.values().copied().filter(|digest| !seen.insert(*digest)).collect();
    shared.retain(|digest| recording.list(digest).len() > MAX_CANDIDATES);
    // A file can be made to have the digest under which withdrawals are listed, and these are never left out.
    for entry in recording.entries.values() {
        shared.remove(&withdrawal_subject(&entry.genuine.attestation));
    }

    let grave = |digest: &Digest| {
        let adds_sizes = |photo: PhotoStatement| {
            photo.original.digest == *digest && photo.files().any(|file| file.digest != *digest)
        };
        let captions = decisive_captions(recording, digest);
        let is_grave = |Recorded { genuine, .. }: &Recorded| {
            genuine.claim == StatementKind::Finding
                || captions.contains(&genuine.verified.index.value())
                || PhotoStatement::parse(genuine.attestation.payload()).is_some_and(adds_sizes)
        };
        let indexes = recording.list(digest).iter().map(|index| index.value());
        indexes.filter(|index| recording.entries.get(index).is_none_or(is_grave)).collect()
    };
    shared.into_iter().map(|digest| (digest, grave(&digest))).collect()
}

/// Returns the entries that can decide the current caption of a content, if its captions differ. Among the standing
/// statements that every reader treats alike, those are the first and the last. So that each file's account shows a
/// withdrawal, the result also has the first and the last withdrawn caption of each key.
fn decisive_captions(recording: &Recording, digest: &Digest) -> BTreeSet<u64> {
    let about = recording.about(digest).map(|(index, entry)| Statement::of_entry(index, entry.clone()));
    let captioned: Vec<_> = about.filter(|statement| statement.caption().is_some()).collect();
    let mut decisive = BTreeSet::new();
    if captioned.iter().map(Statement::caption).collect::<BTreeSet<_>>().len() < 2 {
        return decisive;
    }

    let (answers, keys): (&dyn Answers, _) = (recording, recording.keys.as_ref());
    let mut first_indexes = BTreeMap::new();
    let (mut ends, mut withdrawn) = (BTreeMap::new(), BTreeMap::new());
    for statement in &captioned {
        let (index, key) = (statement.index, statement.attestor().key());
        // Anyone can log a statement again. It counts at its first index, so that an old caption corrects nothing.
        let first = *first_indexes.entry(withdrawal_subject(&statement.attestation)).or_insert(index);
        let is_stolen =
            keys.and_then(|keys| keys.standing(key, index, None)).is_some_and(|key| key.signed_after_theft);
        match answers.withdrawal(&statement.attestation).status {
            WithdrawalStatus::Withdrawn => {
                withdrawn.entry(KeyBytes::from(key)).or_insert([index; 2])[1] = index;
            }
            WithdrawalStatus::NotWithdrawn if first == index && !is_stolen => {
                let membership = keys.and_then(|keys| keys.membership(&key.into()));
                let is_in_term = membership.is_some_and(|known| known.term.covers(index));
                let kind = (KeyBytes::from(key), statement.predicate_type(), is_in_term);
                ends.entry(kind).or_insert([index; 2])[1] = index;
            }
            WithdrawalStatus::NotWithdrawn | WithdrawalStatus::Unknown => decisive.extend([first, index]),
        }
    }
    decisive.extend(ends.into_values().chain(withdrawn.into_values()).flatten());
    decisive
}

impl Recording {
    fn add(
        &mut self,
        index: u64,
        bytes: &[u8],
        inclusion: Option<&InclusionProof>,
        anchor: &Anchor,
    ) -> Result<(), Failure> {
        let receipt = Receipt::parse(bytes).map_err(wrong)?;
        let attestation = Attestation::from_envelope(receipt.extra()).map_err(wrong)?;
        let statement = validate_attestation(&attestation).map_err(wrong)?;
        let subjects: BTreeSet<_> = statement.subjects().iter().filter_map(Subject::sha256).collect();
        let first = subjects.first().ok_or_else(|| wrong("it names no SHA-256 digest"))?;

        let (verified, rule) = under_anchor(
            anchor,
            receipt.checkpoint(),
            |rule| verify_receipt_with(bytes, first, &rule.policy, &|note| rule.check(note)),
            |verified| &mut verified.endorsement,
        )?;
        if verified.index.value() != index
            || verified.endorsement.checkpoint.origin().as_str() != self.scope.origin
        {
            return Err(wrong("it is the receipt of another entry"));
        }
        let pack = &self.checkpoint;
        // The checkpoint of a change is of the ended epoch, although present members give the pack its date.
        let is_weaker = self.time.is_some()
            && !self.scope.dated_by.former_members
            && DatedBy::of_entries(&verified.endorsement, &rule).former_members;
        match inclusion {
            Some(proof) => proof
                .verify(verified.index, pack.size(), &verified.leaf_hash, pack.root())
                .map_err(|_| wrong("the log has another entry at its index"))?,
            None if is_weaker || inclusion::is_needed(&verified.endorsement.checkpoint, pack) => {
                self.unproven.extend(subjects.iter().map(|subject| (*subject, index)));
            }
            None => {}
        }
        for subject in subjects {
            self.lists.entry(Tombstone::key_of(&subject)).or_default().push(verified.index);
        }
        self.timeline.add(&verified.endorsement);
        let logged_by = Date::of(&verified.endorsement, &rule);
        let genuine = VerifiedReceipt::new(verified, rule, attestation);
        self.entries.insert(index, Recorded { genuine, logged_by });
        Ok(())
    }

    fn add_stand_in(&mut self, redaction: Redaction) {
        let index = redaction.tombstone.index;
        for key in redaction.tombstone.keys() {
            self.lists.entry(*key).or_default().push(index);
        }
        self.scope.redacted.push((&redaction).into());
        self.redacted.insert(index.value(), redaction);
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

/// Verifies the checkpoint as of which a pack claims to be complete, and returns a recording without entries.
fn begin(contents: &Contents, anchor: &Anchor) -> Result<Recording, Failure> {
    let (subject, bytes) = contents.proofs.first_key_value().ok_or_else(|| wrong("it has no proofs"))?;
    let proof = SubjectProof::parse(bytes).map_err(wrong)?;
    let (verified, _) = under_anchor(
        anchor,
        proof.checkpoint().unwrap_or_default(),
        |rule| verify_subject(bytes, subject, &rule.policy),
        |verified| &mut verified.endorsement,
    )?;

    let checkpoint = verified.endorsement.checkpoint.clone();
    let recency = anchor.recency(&verified.endorsement);
    let time = recency.time;
    let scope = PackScope {
        files: contents.files.len(),
        statements: contents.receipts.len(),
        origin: checkpoint.origin().to_string(),
        log_size: checkpoint.size().value(),
        as_of: recency.as_of(),
        dated_by: recency.dated_by,
        has_keys: !contents.records.is_empty(),
        redacted: Vec::new(),
    };

    let records = contents.records.clone();
    let mut keys = Keys::new(checkpoint.clone(), time);
    keys.prove_with(move |subject| {
        records.get(subject).cloned().ok_or_else(|| Failure::Incomplete("the pack lacks the record".into()))
    });
    Ok(Recording {
        keys: scope.has_keys.then_some(keys),
        scope,
        checkpoint,
        time,
        entries: BTreeMap::new(),
        timeline: Timeline::default(),
        redacted: BTreeMap::new(),
        lists: BTreeMap::new(),
        proven: BTreeSet::new(),
        unproven: BTreeMap::new(),
        crowded: BTreeMap::new(),
    })
}

/// Verifies something under the policy that the reader's anchor has for a checkpoint's note. The reader's witnesses
/// join the cosigners of its endorsement.
fn under_anchor<T>(
    anchor: &Anchor,
    note: &str,
    verify: impl FnOnce(&Rule) -> Result<T, Failed>,
    endorsement: fn(&mut T) -> &mut Endorsement,
) -> Result<(T, Arc<Rule>), Failure> {
    let checkpoint = checkpoint(note);
    let rule = anchor.rule(checkpoint.as_ref())?.map_err(Failure::CheckFailed)?;
    let failed = match verify(&rule) {
        Ok(mut verified) => {
            let note = Note::parse(note.as_bytes()).map_err(wrong)?;
            match rule.witnessed(&note) {
                None => return Ok((verified, rule)),
                Some(Ok(mut witnessed)) => {
                    let cosigners = &mut endorsement(&mut verified).cosigners;
                    witnessed.cosigners.retain(|cosigner| !cosigners.contains(cosigner));
                    cosigners.extend(witnessed.cosigners);
                    return Ok((verified, rule));
                }
                Some(Err(error)) => error.into(),
            }
        }
        Err(failed) => failed,
    };

    // The packer can't know which witnesses a reader will demand, and these cosign only some checkpoints.
    let lacks_cosignatures = matches!(failed, Failed::Endorsement(EndorsementError::NoQuorum { .. }));
    if lacks_cosignatures && !has_only_members(rule.witnesses.as_ref().unwrap_or(&rule.policy)) {
        return Err(Failure::Incomplete(format!(
            "{failed}; your policy demands outside witnesses, so ask for a pack that was made with that policy"
        )));
    }
    let failed = anchor.explain(&failed, checkpoint.as_ref());
    Err(if failed.checked { Failure::CheckFailed(failed.reason) } else { Failure::Incomplete(failed.reason) })
}

fn wrong(reason: impl std::fmt::Display) -> Failure {
    Failure::CheckFailed(reason.to_string())
}

#[cfg(test)]
mod tests {
    use jurat_log::{Erasure, InclusionProof, LeafIndex, Origin, TreeSize, leaf_hash, node_hash};

    use super::*;

    #[test]
    fn the_maker_of_a_pack_can_not_invent_or_alter_an_erasure() {
        let tombstone = Tombstone::of(LeafIndex::default(), b"an entry").unwrap();
        let proof = InclusionProof::new(vec![tombstone.leaf_hash]).unwrap();
        let decision = Erasure { proposal: Digest::of(b"proposal"), tombstone };
        let root = node_hash(&decision.tombstone.leaf_hash, &leaf_hash(&decision.encode()));
        let checkpoint =
            Checkpoint::new(Origin::new("log.example").unwrap(), TreeSize::new(2).unwrap(), root);
        let genuine = |index, stand_in: &Redaction| {
            let mut text = String::new();
            Receipt::write_head(&mut text, &stand_in.encode(), stand_in.decision().unwrap(), &proof, "\n");
            proven_stand_in(index, (text + checkpoint.to_text().as_str()).as_bytes(), &checkpoint).is_some()
        };

        let mut erased = decision.logged_at(LeafIndex::new(1).unwrap());
        assert!(genuine(0, &erased) && !genuine(1, &erased));
        erased.tombstone.signer[0] ^= 1;
        assert!(!genuine(0, &erased));
    }
}

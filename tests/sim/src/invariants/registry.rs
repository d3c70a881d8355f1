//! Honest members that have executed the same operations have the same registry, and it follows from the log
//! alone.
//!
//! The registry is a fold over the log.

use std::collections::BTreeMap;

use jurat_council::standing::{Recorder, standing_in};
use jurat_crypto::Digest;
use jurat_log::{
    BatchStamp, Checkpoint, Entry, Erasure, LeafIndex, Note, OpaqueOperation, Redaction, RefusedEntry,
};
use jurat_member::{Core, Ledger as _};
use jurat_pbft::{ReplicaId, Sequence};
use jurat_trust::{KeyStanding, OrderedTime, ProposalId, Rejection, SignedOperation, standing::Standing};

use super::{Facts, Invariant, Stepped, Tampered, Verdict};

#[derive(Default)]
pub(super) struct Registry {
    digests: BTreeMap<Sequence, Digest>,
    /// The last sequence at which each member's registry was compared, since digests take time.
    seen: BTreeMap<ReplicaId, Sequence>,
}

impl Registry {
    fn compare(&mut self, member: ReplicaId, core: &Core<Tampered>) -> Verdict {
        let sequence = core.replica().executed();
        if self.seen.insert(member, sequence) == Some(sequence) {
            return Ok(());
        }
        let digest = core.registry().digest();
        let first = *self.digests.entry(sequence).or_insert(digest);
        if first == digest {
            Ok(())
        } else {
            Err(format!("member {member} has registry {digest} after sequence {sequence}, others {first}"))
        }
    }
}

/// Lets the registry judge an operation. The outer error concerns its bytes and signatures.
fn apply(
    registry: &mut jurat_trust::Registry,
    operation: &OpaqueOperation,
    recorder: &mut Recorder,
    index: LeafIndex,
) -> Result<Result<(), Rejection>, String> {
    let operation = SignedOperation::decode(operation.as_bytes()).map_err(|error| error.to_string())?;
    let operation = operation.verify(registry.network()).map_err(|error| error.to_string())?;
    let at = registry.time();
    let occasion = registry.occasion(index.value());
    let applied = registry.apply(&operation, at);
    Ok(applied.map(|_| drop(recorder.after_operation(registry, operation.operation(), occasion, &|_| None))))
}

/// Replays the registry operations of a log, with nothing but the log.
fn follows_from_log(facts: &Facts<'_>, core: &Core<Tampered>) -> Verdict {
    let text = |error: &dyn std::fmt::Display| error.to_string();
    let mut registry = facts.setting.genesis.registry().map_err(|error| text(&error))?;
    let reader = core.ledger().ledger.reader();
    let size = core.ledger().certified();
    let mut recorder = Recorder::default();
    for index in 0..size.value() {
        let index = LeafIndex::new(index).map_err(|error| text(&error))?;
        let bytes = reader.entry(index).map_err(|error| text(&error))?;
        let is_approved =
            |erasure: Erasure| registry.decided_erasure(&ProposalId(erasure.proposal)).is_some();
        let proof = Redaction::decode(&bytes).and_then(|erased| erased.proving_leaf());
        if Erasure::decode(&bytes).is_some_and(is_approved)
            || proof.is_some_and(|(decision, hash)| reader.leaf_hash(decision).ok() == Some(hash))
        {
            continue;
        }

        if let Some(record) = standing_in(&bytes) {
            // A federation's seat depends on the council's history, and not on the log alone.
            if !matches!(record, Standing::Federation(_)) && recorder.last(&record.topic()) != Some(&record) {
                return Err(format!("entry {index} is not the standing that follows from the log"));
            }
            continue;
        }

        let applied = match Entry::decode(&bytes).map_err(|error| text(&error))? {
            Entry::OrderedTime(ordered) => registry.advance(OrderedTime(ordered.time.0)).map(drop),
            Entry::RegistryOperation(operation) => apply(&mut registry, &operation, &mut recorder, index)?,
            Entry::Refused(RefusedEntry::RegistryOperation(operation)) => {
                match apply(&mut registry, &operation, &mut recorder, index)? {
                    Ok(()) => return Err(format!("entry {index} is marked as refused, and is not")),
                    Err(_) => Ok(()),
                }
            }
            Entry::Refused(RefusedEntry::Attestation(refused))
                if matches!(registry.key_standing(refused.attestor().key()), KeyStanding::Revoked(_)) =>
            {
                Ok(())
            }
            Entry::Refused(RefusedEntry::Attestation(_)) => {
                return Err(format!("entry {index} is marked as refused, and no key was revoked"));
            }
            Entry::Erasure(_) | Entry::Standing(_) => {
                return Err(format!("entry {index} does not follow from the registry"));
            }
            Entry::Attestation(_) | Entry::PrivateCommitment(_) | Entry::CouncilChange(_) => Ok(()),
        };
        applied.map_err(|rejection| format!("entry {index} has no effect: {rejection}"))?;
    }
    let Some(note) = core.ledger().certified_from(size).map_err(|error| text(&error))? else { return Ok(()) };
    let note = Note::parse(note.as_bytes()).map_err(|error| text(&error))?;
    let checkpoint = Checkpoint::parse(note.text()).map_err(|error| text(&error))?;
    let Some(stamp) = BatchStamp::of(&checkpoint).map_err(|error| text(&error))? else { return Ok(()) };
    registry.advance(OrderedTime(stamp.time.0)).map_err(|rejection| text(&rejection))?;
    if registry.digest() == stamp.registry {
        Ok(())
    } else {
        Err(format!("the log of {size} entries replays to another registry than was certified"))
    }
}

impl Invariant for Registry {
    fn name(&self) -> &'static str {
        "registry"
    }

    fn stepped(&mut self, _: &Facts<'_>, stepped: &Stepped<'_>) -> Verdict {
        self.compare(stepped.member, stepped.core)
    }

    fn started(&mut self, _: &Facts<'_>, member: ReplicaId, core: &Core<Tampered>) -> Verdict {
        self.seen.remove(&member);
        self.compare(member, core)
    }

    fn ended(&mut self, facts: &Facts<'_>, cores: &[&Core<Tampered>]) -> Verdict {
        cores.iter().try_for_each(|core| follows_from_log(facts, core))
    }
}

//! The keys that can be held to a checkpoint. Evidence needs no quorum: one key of the log convicts itself.

use std::path::Path;

use jurat_api::counts;
use jurat_council::{CouncilHistory, Seat};
use jurat_log::{
    Checkpoint, ForkEvidence, Note, NoteKey, Policy,
    policy::{PolicyDraft, PolicyError, PolicyWord},
};
use jurat_verify::rules::Signers;

use super::{fork::Fork, proves};
use crate::Failure;

/// Verifies a fork. Under a history, each side needs the log key of a member of its own epoch.
pub(super) fn verify_fork(file: &Path, evidence: &ForkEvidence, trust: &Signers) -> Result<Fork, Failure> {
    let sides = [evidence.smaller(), evidence.larger()];
    let policy = policy_for(trust, &sides)?;
    let signers = evidence.verify(&policy).map_err(|error| proves(file, "no fork", &error))?;

    if let Signers::Council(history) = trust {
        for (side, keys) in sides.into_iter().zip([&signers.smaller, &signers.larger]) {
            if !members_for(history, side).any(|seat| keys.contains(&seat.member.log.clone().into())) {
                let reason =
                    format!("no signer was a member when the log had {}", counts::entries(side.size()));
                return Err(proves(file, "no fork", &reason));
            }
        }
    }
    Ok(Fork::verified(file, evidence, &signers))
}

/// Returns the keys of a checkpoint's log that have signed it. Fails if there are none.
pub(super) fn of_checkpoint(file: &Path, note: &Note, trust: &Signers) -> Result<Vec<String>, Failure> {
    let checkpoint = Checkpoint::parse(note.text()).map_err(|error| proves(file, "nothing", &error))?;
    let policy = policy_for(trust, &[&checkpoint])?;

    let keys = policy
        .logs()
        .iter()
        .map(|log| &log.vkey)
        .filter(|key| key.name().as_str() == checkpoint.origin().as_str());
    let signers = keys.filter(|key| note.verify([*key]).is_ok_and(|valid| !valid.is_empty()));
    let signers: Vec<String> = signers.map(ToString::to_string).collect();
    if signers.is_empty() {
        Err(proves(file, "nothing", &"no known key of the log has signed it"))
    } else {
        Ok(signers)
    }
}

fn members_for<'h>(
    history: &'h CouncilHistory,
    checkpoint: &Checkpoint,
) -> impl Iterator<Item = &'h Seat> + use<'h> {
    history.members_of(history.epoch_at(checkpoint.size()))
}

fn policy_for(trust: &Signers, checkpoints: &[&Checkpoint]) -> Result<Policy, Failure> {
    match trust {
        Signers::Policy(policy) => Ok(policy.clone()),
        Signers::Council(history) => {
            let seats = checkpoints.iter().flat_map(|checkpoint| members_for(history, checkpoint));
            listing(seats).map_err(Failure::internal)
        }
    }
}

/// Returns a policy that lists the keys of these seats, each once, and has no quorum.
fn listing<'h>(seats: impl Iterator<Item = &'h Seat>) -> Result<Policy, PolicyError> {
    let mut draft = PolicyDraft::new();
    let mut listed = Vec::new();
    for Seat { id, member, .. } in seats {
        if !listed.contains(&&member.log) {
            listed.push(&member.log);
            draft.add_log(member.log.clone(), None)?;
            draft.add_witness(
                PolicyWord::new(id.0.to_string())?,
                NoteKey::from(member.cosign.clone()),
                None,
            )?;
        }
    }
    draft.with_quorum(None)
}

//! The decision whether a file's past allows a new statement about it.

use std::path::Path;

use jurat_api::PhotoStatement;
use jurat_log::Attestation;
use jurat_text::names;
use jurat_verify::rules::is_renamed;

use super::{NodeLog, Plain, Reader, digests_in, past::Past};
use crate::{Digest, Failure, Warning, batch::Prepared, naming, photo::has_other_sizes, revision::Reviser};

/// The result of looking at a file's past. A past that a later attempt may show is a failure instead.
pub(super) enum Admission {
    /// The statement may be sent. Nobody could close the gap, and there is no sign that it hides anything.
    Admitted { gap: Option<Failure> },
    /// The statement would undo a decision, or may. The warning says which.
    Barred(Warning),
}

impl Admission {
    /// Decides about a statement, after replacing it by an earlier one that says the same.
    pub(super) fn of(
        prepared: &mut Prepared,
        past: &Result<Past, Failure>,
        reader: &Reader,
    ) -> Result<Self, Failure> {
        if let Ok(past) = past {
            past.prefer_earlier(&mut prepared.attestation);
            if only_repeats_pruned(prepared, past, reader) {
                return Ok(Self::Admitted { gap: past.gap().cloned() });
            }
            if let Some(obstacle) = obstacle(prepared, past) {
                return Ok(Self::Barred(obstacle));
            }
        }
        demand_answer(&prepared.file, past, reader)?;
        Ok(Self::Admitted { gap: past.as_ref().map_or_else(Some, Past::gap).cloned() })
    }
}

/// The log takes a statement only once, so an unchanged archive revives nothing, whatever the node has pruned.
fn only_repeats_pruned(prepared: &Prepared, past: &Past, reader: &Reader) -> bool {
    prepared.place.entries().iter().any(|(index, known)| {
        // A receipt of another log may have the same index by chance.
        let is_of_this_log = |log: &NodeLog| {
            let mut notes = prepared.place.checkpoints_for(*index, known);
            Ok(log.anchor.as_ref().is_some_and(|anchor| notes.any(|note| anchor.endorse(&note).is_ok())))
        };
        *known == prepared.attestation
            && past.is_only_pruned(*index)
            && reader.read(is_of_this_log, |_| true).unwrap_or(false)
    })
}

/// Returns a warning if the author has retracted a file, or may have.
fn obstacle(Prepared { file, attestation, place, .. }: &Prepared, past: &Past) -> Option<Warning> {
    let size = |digest: Digest| other_size(attestation, &digest, file);
    if let Some((digest, reason)) = past.retraction.clone() {
        return Some(Warning::Skipped { file: file.clone(), size: size(digest), reason });
    }
    if let Some((entry, about)) = past.hidden(place.content()) {
        return Some(Warning::Hidden {
            file: file.clone(),
            size: about.and_then(size),
            index: entry.index,
            is_erased: entry.is_erased,
        });
    }
    past.is_pruned().then(|| Warning::Pruned { file: file.clone() })
}

/// Fails if a request has failed that a later attempt may get answered.
fn demand_answer(file: &Path, past: &Result<Past, Failure>, reader: &Reader) -> Result<(), Failure> {
    let outage = past.as_ref().map_or_else(Some, Past::outage).filter(|_| reader.offers_lookups());
    outage.map_or(Ok(()), |outage| Err(unknown_past(file, outage)))
}

pub(crate) fn unknown_past(file: &Path, outage: &Failure) -> Failure {
    let file = names::shown(file);
    let outage = outage.clone().into_inconclusive();
    outage.map(|outage| {
        format!("not attested: can't look up whether {file} was withdrawn: {outage}; try again")
    })
}

/// Fails for a new statement about a file that was attested before, since a gap may hide its withdrawal or its other sizes.
pub(super) fn demand_no_evidence(
    Prepared { file, attestation, place, .. }: &Prepared,
    past: Option<&Past>,
    gap: &Failure,
) -> Result<(), Failure> {
    let is_repeated = place.statements().any(|known| known == attestation)
        || past.is_some_and(|past| past.has(attestation));
    let has_evidence = digests_in(attestation).iter().any(|digest| place.vouches_for(digest))
        || past.is_some_and(|past| past.statements().next().is_some());
    if is_repeated || !has_evidence {
        return Ok(());
    }
    Err(unshown_past(file, gap))
}

/// Returns the gap of a [`Retraction::Unshown`](super::contents::Retraction::Unshown).
pub(crate) fn no_lookups() -> Failure {
    Failure::Unsupported("it offers no look-ups".into())
}

pub(crate) fn unshown_past(file: &Path, gap: &Failure) -> Failure {
    Failure::Incomplete(format!(
        "not attested: {} was attested before, and the node doesn't show what became of that: {gap}; ask another node, or \
         attest it alone with --vouch-again",
        names::shown(file)
    ))
}

/// Decides about the only file of a call, and completes its statement. Returns the warnings that the attestor should get
/// before it is sent.
pub(crate) fn admit_alone(
    prepared: &mut Prepared,
    reviser: &Reviser<'_>,
    reader: &Reader,
) -> Result<Vec<Warning>, Failure> {
    let Reviser { signer, claim } = reviser;
    let past = Past::of(reader, &prepared.attestation);
    let mut warnings = Vec::new();
    let gap = match Admission::of(prepared, &past, reader)? {
        Admission::Admitted { gap } => gap,
        Admission::Barred(obstacle) if claim.vouches_again => {
            demand_answer(&prepared.file, &past, reader)?;
            warnings.push(obstacle.overruled());
            None
        }
        Admission::Barred(obstacle) => return Err(obstacle.refusal()),
    };

    if let Ok(past) = &past {
        if claim.is_routine
            && let Some(doubt) =
                past.skipped_as_undecided(&prepared.file, &prepared.attestation, claim, reader)?
        {
            return Err(doubt.refusal());
        }
        warnings.extend(reviser.revise(prepared, past)?);
        if past.retraction.is_none() {
            warnings.extend(caution(prepared, past));
        }
        if past.is_spent(&prepared.attestation, claim.vouches_again) {
            let last = past.statements().map(|it| it.found.index).max().unwrap_or(0);
            prepared.attestation =
                claim.sign_subjects(signer, &naming::revised(&prepared.attestation, last))?;
        }
        let not_enrolled = |log: &NodeLog| Ok(log.not_enrolled(&prepared.file, &prepared.attestation));
        warnings.extend(reader.read(not_enrolled, |_| true).unwrap_or_default());
    }
    if let Some(gap) = gap {
        if !claim.vouches_again {
            demand_no_evidence(prepared, past.as_ref().ok(), &gap)?;
        }
        warnings.push(Warning::NotChecked { files: vec![prepared.file.clone()], reason: gap.to_string() });
    }
    Ok(warnings)
}

/// Returns a warning if a new statement's caption undoes a correction, or may.
fn caution(Prepared { file, attestation, .. }: &Prepared, past: &Past) -> Option<Warning> {
    let caption = Plain::of(attestation).filter(|_| !past.has(attestation))?.caption?;
    if past.is_outdated(&caption) {
        let current = past.current().and_then(|it| it.caption.clone());
        return Some(Warning::OldCaption { file: file.clone(), current });
    }
    Some(Warning::OverrulesUndecided { file: file.clone(), index: past.undecided_after(&caption)? })
}

/// Returns the name that a photo's statement gives to a digest, unless the writer's own file may have that digest.
fn other_size(attestation: &Attestation, digest: &Digest, file: &Path) -> Option<String> {
    let photo = PhotoStatement::parse(attestation.payload()).filter(has_other_sizes)?;
    let names: Option<Vec<_>> =
        photo.files().filter(|size| size.digest == *digest).map(|size| size.name.clone()).collect();
    names.filter(|names| names.iter().all(|name| is_renamed(name, file)))?.pop()
}

impl NodeLog {
    /// Returns a warning if a new caption can't replace a federation's, because none has enrolled its key.
    pub(super) fn not_enrolled(&self, file: &Path, new: &Attestation) -> Option<Warning> {
        let plain = Plain::of(new).filter(|plain| plain.caption.is_some())?;
        let federation = self.federation_beside(plain.digests.first()?, new.attestor())?;
        Some(Warning::NotEnrolled { file: file.into(), federation })
    }
}

//! The files and captions that an author has taken back. A routine run leaves them so, and a single call gets a warning.

use std::{collections::BTreeMap, path::Path};

use jurat_log::Attestation;
use jurat_verify::internal::{PhotoStatement, statement::is_renamed};

use super::{
    NodeLog, Plain, Reader, digests_in,
    past::Past,
    replacements::{Effect, not_checked},
    suspects::Suspects,
};
use crate::{
    Claim, Council, Digest, Failure, Warning, batch::Prepared, council::CheckedLog, event::Reporter, names,
    photo::has_other_sizes, place::Place, revision::Reviser, threads::in_parallel,
};

/// Maximum number of threads that ask about files. They mostly wait for the node.
const MAX_ASKERS: usize = 16;
/// Maximum number of a batch's files that are searched for a federation that has not enrolled the signer.
const MAX_SAMPLES: usize = 16;

/// The way in which a batch treats retracted files.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Revival {
    /// The log is not asked: the statements are findings, endorse manifests, or were signed elsewhere.
    Unasked,
    /// One file was named, so its attestor means it.
    Announced,
    /// The files are several, come from a folder, or have a routine claim.
    Prevented,
}

impl Revival {
    /// Returns the warnings that the attestor should get before the first round of a batch is sent.
    pub(crate) fn forewarnings(
        self,
        council: &Council,
        log: &CheckedLog,
        first: &[Prepared],
    ) -> Vec<Warning> {
        let Some(Prepared { file, attestation, .. }) = first.first().filter(|_| log.had(0)) else {
            return Vec::new();
        };
        match self {
            Self::Announced => forewarnings(&Reader::about(council, attestation), file, attestation),
            Self::Prevented if Plain::of(attestation).is_some_and(|plain| plain.caption.is_some()) => {
                let samples = &first[..first.len().min(MAX_SAMPLES)];
                // The sieve reports a log that can't be asked.
                let reader =
                    Reader::of(council).holding(samples.iter().flat_map(|it| it.place.entries()).cloned());
                if reader.enrolment_of(attestation.attestor()) != Ok(None) {
                    return Vec::new();
                }
                let ask = |log: &NodeLog| {
                    Ok(samples.iter().find_map(|it| log.not_enrolled(&it.file, &it.attestation)))
                };
                Vec::from_iter(reader.read(ask, |_| true).unwrap_or_default())
            }
            Self::Prevented | Self::Unasked => Vec::new(),
        }
    }
}

/// Keeps retracted files and outdated captions out of the rounds of a batch, if their revival is [prevented](Revival::Prevented).
pub(crate) struct Sieve<'a> {
    council: &'a Council,
    revival: Revival,
    reviser: Option<Reviser<'a>>,
    /// `None` once the log could not be read, as a pruned one can't. Each file then gets its question.
    suspects: Option<Suspects>,
}

impl<'a> Sieve<'a> {
    pub(crate) fn new(
        council: &'a Council,
        log: &CheckedLog,
        revival: Revival,
        reviser: Option<Reviser<'a>>,
    ) -> Self {
        let revival = if log.had(0) { revival } else { Revival::Unasked };
        Self { council, revival, reviser, suspects: Some(Suspects::default()) }
    }

    /// Returns the statements of a round that are to be sent, and reports the others. `later` files are in later rounds.
    pub(crate) fn sift(
        &mut self,
        mut round: Vec<Prepared>,
        later: usize,
        reporter: &Reporter<'_>,
    ) -> Vec<Prepared> {
        if self.revival != Revival::Prevented {
            return round;
        }
        let view = self.council.view();
        let reader = Reader::new(self.council, view.clone());
        let is_current = self.catch_up(&reader, round.len() + later);
        self.sift_replaced(&mut round, self.suspects.as_ref().filter(|_| is_current), reporter);
        let may_change =
            |new: &Attestation| self.reviser.as_ref().is_some_and(|reviser| reviser.may_change(new));
        let is_doubtful = |new: &Attestation| match &self.suspects {
            Some(suspects) if is_current => {
                suspects.include(new) || (may_change(new) && suspects.precede(new))
            }
            _ => true,
        };
        // Files with equal content share one question.
        let mut doubtful: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for prepared in round.iter().filter(|it| is_doubtful(&it.attestation)) {
            doubtful.entry(digests_in(&prepared.attestation)).or_default().push(prepared);
        }
        if doubtful.is_empty() {
            return round;
        }

        let council = self.council;
        let pasts = BTreeMap::from_iter(in_parallel(MAX_ASKERS, Vec::from_iter(doubtful), |some| {
            let places = some.iter().flat_map(|(_, copies)| copies).map(|it| &it.place);
            let with_receipts =
                Reader::new(council, view.clone()).holding(places.flat_map(Place::entries).cloned());
            let without_receipts = Reader::new(council, view.clone());
            let past_of = |(files, copies): (_, Vec<&Prepared>)| {
                // A receipt hides an erasure that the node fails to list. That is harmless only if nothing new is logged.
                let is_repeated =
                    copies.iter().all(|it| it.place.statements().any(|known| *known == it.attestation));
                let reader = if is_repeated { &with_receipts } else { &without_receipts };
                Some((files, Past::of(reader, &copies.last()?.attestation)))
            };
            some.into_iter().filter_map(past_of).collect()
        }));
        let mut unchecked = Vec::new();
        let mut failure = None;
        round.retain_mut(|prepared| {
            let Some(past) = pasts.get(&digests_in(&prepared.attestation)) else { return true };
            match self.admit(prepared, past, &reader, reporter) {
                Ok(true) => {}
                Ok(false) => return false,
                Err(failure) => {
                    reporter.fail(failure);
                    return false;
                }
            }
            if let Some(gap) = past.as_ref().map_or_else(Some, Past::gap) {
                failure.get_or_insert(gap);
                unchecked.push(prepared.file.clone());
            }
            true
        });
        reporter
            .warn_of(failure.map(|gap| Warning::NotChecked { files: unchecked, reason: gap.to_string() }));
        round
    }

    /// Takes out the changed files that still show a withdrawn photo, and names the others whose earlier content was withdrawn.
    fn sift_replaced(&self, round: &mut Vec<Prepared>, suspects: Option<&Suspects>, reporter: &Reporter<'_>) {
        let mut questions = Vec::new();
        for (place, prepared) in round.iter().enumerate() {
            for replaced in &prepared.replaced {
                let mut earlier = replaced.earlier.iter();
                if suspects.is_none_or(|suspects| earlier.any(|(content, _)| suspects.include_file(content)))
                {
                    questions.push((place, replaced, prepared.attestation.attestor()));
                }
            }
        }
        if questions.is_empty() {
            return;
        }

        let council = self.council;
        let effects = in_parallel(MAX_ASKERS, questions, |some| {
            let reader = Reader::of(council);
            some.into_iter()
                .map(|(place, replaced, signer)| (place, Effect::of(&reader, replaced, signer)))
                .collect()
        });
        let mut is_sent = vec![true; round.len()];
        let mut unchecked = Vec::new();
        for (place, effect) in effects {
            is_sent[place] &= matches!(effect, Ok(Effect::None | Effect::Unchecked(_) | Effect::Signed(_)));
            match effect {
                Ok(Effect::None) => {}
                Ok(Effect::Unchecked(gap)) => unchecked.push((round[place].file.clone(), gap)),
                Ok(Effect::Signed(warning) | Effect::Skipped(warning)) => reporter.warn(warning),
                Err(failure) => reporter.fail(failure),
            }
        }
        reporter.warn_of(not_checked(unchecked));
        let mut is_sent = is_sent.into_iter();
        round.retain(|_| is_sent.next() == Some(true));
    }

    /// Revises a statement. Returns false if its file is skipped.
    fn admit(
        &self,
        prepared: &mut Prepared,
        past: &Result<Past, Failure>,
        reader: &Reader,
        reporter: &Reporter<'_>,
    ) -> Result<bool, Failure> {
        // The log takes a statement only once, so an unchanged archive revives nothing, whatever the node has pruned.
        let is_repeated = |(index, known): &(u64, Attestation)| {
            // A receipt of another log may have the same index by chance.
            let is_of_this_log = |log: &NodeLog| {
                let mut notes = prepared.place.checkpoints_for(*index, known);
                Ok(log.anchor.as_ref().is_some_and(|anchor| notes.any(|note| anchor.endorse(&note).is_ok())))
            };
            *known == prepared.attestation
                && past.as_ref().is_ok_and(|past| past.is_only_pruned(*index))
                && reader.read(is_of_this_log, |_| true).unwrap_or(false)
        };
        if prepared.place.entries().iter().any(is_repeated) {
            return Ok(true);
        }

        let claim = self.reviser.as_ref().map(|reviser| &reviser.claim);
        if let Some(skipped) =
            skipped(&prepared.file, prepared.place.content(), &prepared.attestation, claim, past, reader)?
        {
            reporter.warn(skipped);
            return Ok(false);
        }
        if let (Some(reviser), Ok(past)) = (&self.reviser, past) {
            let revised = reviser.revise(prepared, past);
            reporter.warn_of(revised.map_err(|failure| failure.about(&names::shown(&prepared.file)))?);
        }
        Ok(true)
    }

    /// Updates the suspects, if the unread part of the log is small beside this number of files. Returns true if it did.
    fn catch_up(&mut self, reader: &Reader, files: usize) -> bool {
        let Some(mut suspects) = self.suspects.take() else { return false };
        let read = |log: &NodeLog| log.check_age().and_then(|()| suspects.catch_up(&log.lookup, files));
        let Ok(is_current) = reader.read(read, |_| true) else { return false };
        self.suspects = Some(suspects);
        is_current
    }
}

/// Returns the warning with which a routine run skips a file, if its author has retracted it or may have, or may have
/// corrected the `claim`. Fails if only a later run can tell. `own` is the file's digest, if the statement has several.
pub(crate) fn skipped(
    file: &Path,
    own: Option<Digest>,
    new: &Attestation,
    claim: Option<&Claim>,
    past: &Result<Past, Failure>,
    reader: &Reader,
) -> Result<Option<Warning>, Failure> {
    if let Ok(past) = past {
        if let Some((digest, reason)) = past.retraction.clone() {
            return Ok(Some(Warning::Skipped {
                file: file.into(),
                size: other_size(new, &digest, file),
                reason,
            }));
        }
        if let Some((entry, about)) = past.hidden(own) {
            return Ok(Some(Warning::Hidden {
                size: about.and_then(|digest| other_size(new, &digest, file)),
                file: file.into(),
                index: entry.index,
                is_erased: entry.is_erased,
            }));
        }
        if past.is_pruned() {
            return Ok(Some(Warning::Pruned { file: file.into() }));
        }
    }
    match past.as_ref().map_or_else(Some, Past::outage) {
        Some(outage) if reader.offers_lookups() => {
            let file = names::shown(file);
            let failure = Failure::Unreachable(format!(
                "skipped: can't look up whether {file} was withdrawn: {outage}; try again"
            ));
            Err(match outage.refusal() {
                Some(refusal) => failure.caused_by(refusal.clone()),
                None => failure,
            })
        }
        _ => match (past, claim) {
            (Ok(past), Some(claim)) => past.skipped_as_undecided(file, new, claim, reader),
            _ => Ok(None),
        },
    }
}

/// Returns the warnings that the attestor of one file should get before its statement is sent.
pub(crate) fn forewarnings(reader: &Reader, file: &Path, attestation: &Attestation) -> Vec<Warning> {
    let unchecked = |gap: &Failure| Warning::NotChecked { files: vec![file.into()], reason: gap.to_string() };
    let past = match Past::of(reader, attestation) {
        Ok(past) => past,
        Err(gap) => return vec![unchecked(&gap)],
    };

    let mut warnings = Vec::new();
    if past.retraction.is_none() {
        let hidden = past
            .hidden(None)
            .map(|(entry, _)| Failure::Unreachable(format!("entry {} is erased", entry.index)));
        warnings.extend(past.gap().or(hidden.as_ref()).map(unchecked));
    }
    if !past.has(attestation) {
        let caption = Plain::of(attestation).and_then(|plain| plain.caption);
        if let Some((digest, reason)) = past.retraction.clone() {
            let size = other_size(attestation, &digest, file);
            warnings.push(Warning::VouchesAgain { file: file.into(), size, reason });
        } else if caption.as_ref().is_some_and(|caption| past.is_outdated(caption)) {
            let current = past.current().and_then(|it| it.caption.clone());
            warnings.push(Warning::OldCaption { file: file.into(), current });
        } else if let Some(index) = caption.and_then(|caption| past.undecided_after(&caption)) {
            warnings.push(Warning::OverrulesUndecided { file: file.into(), index });
        }
    }
    warnings.extend(reader.read(|log| Ok(log.not_enrolled(file, attestation)), |_| true).unwrap_or_default());
    warnings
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
    fn not_enrolled(&self, file: &Path, new: &Attestation) -> Option<Warning> {
        let plain = Plain::of(new).filter(|plain| plain.caption.is_some())?;
        let federation = self.federation_beside(plain.digests.first()?, new.attestor())?;
        Some(Warning::NotEnrolled { file: file.into(), federation })
    }
}

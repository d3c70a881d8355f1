//! The files and captions that an author has taken back. A routine run leaves them so, and a single call is refused.

use std::collections::BTreeMap;

use jurat_log::Attestation;
use jurat_os::threads::in_parallel;
use jurat_text::names;
use jurat_verify::rules::Need;

use super::{
    NodeLog, Plain, Reader,
    admission::{Admission, admit_alone, demand_no_evidence},
    digests_in,
    past::Past,
    replacements::{Effect, not_checked},
    suspects::{Precedent, Suspects},
};
use crate::{
    Council, Failure, Warning, batch::Prepared, council::CheckedLog, event::Reporter, naming, place::Place,
    revision::Reviser,
};

/// Maximum number of threads that ask about files. They mostly wait for the node.
const MAX_ASKERS: usize = 16;
/// Maximum number of a batch's files that are searched for a federation that has not enrolled the signer.
const MAX_SAMPLES: usize = 16;

/// The way in which a batch treats retracted files.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ResignPolicy {
    /// The statements are findings, were signed elsewhere, or endorse manifests, which have a check of their own.
    Unasked,
    /// One file was named, so the call fails unless it vouches again.
    Refused,
    /// The files are several, come from a folder, or have a routine claim.
    Prevented,
}

impl ResignPolicy {
    /// Returns the questions that the log is about to get, if a batch has only one file.
    pub(crate) fn first_needs(self, first: &[Prepared]) -> Vec<Need> {
        match (self, first) {
            (Self::Refused | Self::Prevented, [only]) => Reader::needs_about(&only.attestation),
            _ => Vec::new(),
        }
    }

    /// Returns the warnings that the attestor should get before the first round of a batch is sent. Fails if a file that
    /// was named alone is refused.
    pub(crate) fn forewarnings(
        self,
        council: &Council,
        log: &CheckedLog,
        first: &mut [Prepared],
        reviser: Option<&Reviser<'_>>,
    ) -> Result<Vec<Warning>, Failure> {
        let Some(attestation) = first.first().map(|it| it.attestation.clone()).filter(|_| log.had(0)) else {
            return Ok(Vec::new());
        };
        let attestation = &attestation;
        Ok(match (self, reviser) {
            (Self::Refused, Some(reviser)) => {
                let mut warnings = std::mem::take(&mut first[0].revivals);
                warnings.extend(admit_alone(&mut first[0], reviser, &Reader::about(council, attestation))?);
                warnings.dedup();
                warnings
            }
            (Self::Prevented, _) if Plain::of(attestation).is_some_and(|plain| plain.caption.is_some()) => {
                let samples = &first[..first.len().min(MAX_SAMPLES)];
                // The sieve reports a log that can't be asked.
                let reader =
                    Reader::of(council).holding(samples.iter().flat_map(|it| it.place.entries()).cloned());
                if reader.enrolment_of(attestation.attestor()) != Ok(None) {
                    return Ok(Vec::new());
                }
                let ask = |log: &NodeLog| {
                    Ok(samples.iter().find_map(|it| log.not_enrolled(&it.file, &it.attestation)))
                };
                Vec::from_iter(reader.read(ask, |_| true).unwrap_or_default())
            }
            _ => first.iter_mut().flat_map(|it| std::mem::take(&mut it.revivals)).collect(),
        })
    }
}

/// Keeps retracted files and outdated captions out of the rounds of a batch, if their revival is [prevented](ResignPolicy::Prevented).
pub(crate) struct RetractionFilter<'a> {
    council: &'a Council,
    revival: ResignPolicy,
    reviser: Option<Reviser<'a>>,
    /// `None` once the log could not be read, as a pruned one can't. Each file then gets its question.
    suspects: Option<Suspects>,
}

impl<'a> RetractionFilter<'a> {
    pub(crate) fn new(
        council: &'a Council,
        log: &CheckedLog,
        revival: ResignPolicy,
        reviser: Option<Reviser<'a>>,
    ) -> Self {
        let revival = if log.had(0) { revival } else { ResignPolicy::Unasked };
        Self { council, revival, reviser, suspects: Some(Suspects::default()) }
    }

    /// Returns the statements of a round that are to be sent, and reports the others. `later` files are in later rounds.
    pub(crate) fn sift(
        &mut self,
        mut round: Vec<Prepared>,
        later: usize,
        reporter: &Reporter<'_>,
    ) -> Vec<Prepared> {
        if self.revival != ResignPolicy::Prevented {
            return round;
        }
        let view = self.council.view();
        let reader = Reader::new(self.council, view.clone());
        let is_current = self.catch_up(&reader, round.len() + later);
        self.sift_replaced(&mut round, self.suspects.as_ref().filter(|_| is_current), reporter);
        let may_change =
            |new: &Attestation| self.reviser.as_ref().is_some_and(|reviser| reviser.may_change(new));
        let suspects = self.suspects.as_ref().filter(|_| is_current);
        // Files with equal content share one question.
        let mut doubtful: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for prepared in &mut round {
            let new = &prepared.attestation;
            let precedent = suspects.map_or(Precedent::Suspect, |suspects| suspects.precedent_of(new));
            prepared.stands_alone = precedent == Precedent::Itself;
            if precedent == Precedent::Suspect
                || (precedent == Precedent::Others && (may_change(new) || naming::has_hash(new)))
            {
                doubtful.entry(digests_in(new)).or_default().push(&*prepared);
            }
        }
        if doubtful.is_empty() {
            return round;
        }

        // The threads share these responses. Each reports its own failure to open the log.
        let prefetch = |log: &NodeLog| {
            log.lookup.prefetch(doubtful.keys().flatten().copied().map(Need::Proof));
            Ok(())
        };
        let _ = reader.read(prefetch, |()| true);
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
        round.retain_mut(|prepared| {
            let Some(past) = pasts.get(&digests_in(&prepared.attestation)) else { return true };
            match self.admit(prepared, past, &reader, reporter) {
                Ok(Admission::Admitted { gap }) => {
                    prepared.stands_alone =
                        past.as_ref().is_ok_and(|past| past.has_only(&prepared.attestation));
                    unchecked.extend(gap.map(|gap| (prepared.file.clone(), gap)));
                    return true;
                }
                Ok(Admission::Barred(skipped)) => reporter.warn(skipped),
                Err(failure) => reporter.fail(failure),
            }
            false
        });
        reporter.warn_of(not_checked(unchecked));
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

    /// Decides about a statement, and revises it.
    fn admit(
        &self,
        prepared: &mut Prepared,
        past: &Result<Past, Failure>,
        reader: &Reader,
        reporter: &Reporter<'_>,
    ) -> Result<Admission, Failure> {
        let admission = Admission::of(prepared, past, reader)?;
        let Admission::Admitted { gap } = &admission else { return Ok(admission) };
        if let (Some(reviser), Ok(past)) = (&self.reviser, past) {
            let Prepared { file, attestation, .. } = &*prepared;
            if let Some(doubt) = past.skipped_as_undecided(file, attestation, &reviser.claim, reader)? {
                return Ok(Admission::Barred(doubt));
            }
            let revised = reviser.revise(prepared, past);
            reporter.warn_of(revised.map_err(|failure| failure.about(&names::shown(&prepared.file)))?);
        }
        if let Some(gap) = gap {
            demand_no_evidence(prepared, past.as_ref().ok(), gap)?;
        }
        Ok(admission)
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

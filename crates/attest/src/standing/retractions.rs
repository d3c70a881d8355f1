//! The files that an author has taken back. A routine run skips them, and one that is named alone gets a warning.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
};

use jurat_log::{Attestation, internal::withdrawal_subject};
use jurat_verify::internal::{Need, PhotoStatement, statement::is_renamed};

use super::{NodeLog, Plain, Reader, authorship::Authorship, digests_in, suspects::Suspects};
use crate::{
    Council, Digest, Failure, Warning, batch::Prepared, council::CheckedLog, event::Reporter,
    threads::in_parallel,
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
    /// The files are several, or come from a folder.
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
            Self::Announced => forewarnings(&Reader::of(council), file, attestation),
            Self::Prevented if Plain::of(attestation).is_some_and(|plain| plain.caption.is_some()) => {
                // The sieve reports a log that can't be asked.
                let reader = Reader::of(council);
                if reader.enrolment_of(attestation.attestor()) != Ok(None) {
                    return Vec::new();
                }
                let samples = &first[..first.len().min(MAX_SAMPLES)];
                let ask = |log: &NodeLog| {
                    Ok(samples.iter().find_map(|it| log.not_enrolled(&it.file, &it.attestation)))
                };
                Vec::from_iter(reader.read(ask, |_| true).unwrap_or_default())
            }
            Self::Prevented | Self::Unasked => Vec::new(),
        }
    }
}

/// Keeps retracted files out of the rounds of a batch, if their revival is [prevented](Revival::Prevented).
pub(crate) struct Sieve<'a> {
    council: &'a Council,
    revival: Revival,
    /// `None` once the log could not be read, as a pruned one can't. Each file then gets its question.
    suspects: Option<Suspects>,
}

impl<'a> Sieve<'a> {
    pub(crate) fn new(council: &'a Council, log: &CheckedLog, revival: Revival) -> Self {
        let revival = if log.had(0) { revival } else { Revival::Unasked };
        Self { council, revival, suspects: Some(Suspects::default()) }
    }

    /// Returns the statements of a round that are to be sent, and reports the others. `later` files are in later rounds.
    pub(crate) fn sift(
        &mut self,
        mut round: Vec<Prepared>,
        later: usize,
        reporter: &Reporter<'_>,
    ) -> Vec<Prepared> {
        if self.revival == Revival::Prevented {
            let skipped = self.retracted_in(&round, later, reporter);
            round.retain(|prepared| !skipped.contains(&prepared.file));
        }
        round
    }

    fn retracted_in(
        &mut self,
        round: &[Prepared],
        later: usize,
        reporter: &Reporter<'_>,
    ) -> BTreeSet<PathBuf> {
        let view = self.council.view();
        let suspects = self.suspects(&Reader::new(view.clone()), round.len() + later);
        let doubtful = round
            .iter()
            .map(|it| &it.attestation)
            .filter(|new| suspects.is_none_or(|suspects| suspects.include(new)));
        // Files with equal content share one question.
        let doubtful: BTreeMap<_, _> = doubtful.map(|new| (digests_in(new), new)).collect();
        let mut skipped = BTreeSet::new();
        if doubtful.is_empty() {
            return skipped;
        }

        let answers = BTreeMap::from_iter(in_parallel(MAX_ASKERS, Vec::from_iter(doubtful), |some| {
            let reader = Reader::new(view.clone());
            some.into_iter()
                .map(|(files, new)| (files, reader.read(|log| log.retraction(new), |_| true)))
                .collect()
        }));
        let mut unchecked = Vec::new();
        let mut failure = None;
        for Prepared { file, attestation, .. } in round {
            match answers.get(&digests_in(attestation)) {
                None | Some(Ok(None)) => {}
                Some(Ok(Some((digest, reason)))) => {
                    let size = other_size(attestation, digest, file);
                    reporter.warn(Warning::Skipped { file: file.clone(), size, reason: reason.clone() });
                    skipped.insert(file.clone());
                }
                Some(Err(gap)) => {
                    failure.get_or_insert(gap);
                    unchecked.push(file.clone());
                }
            }
        }
        reporter
            .warn_of(failure.map(|gap| Warning::NotChecked { files: unchecked, reason: gap.to_string() }));
        skipped
    }

    /// Returns the suspects as of now, if the unread part of the log is small beside this number of files.
    fn suspects(&mut self, reader: &Reader, files: usize) -> Option<&Suspects> {
        let mut suspects = self.suspects.take()?;
        let is_current = reader.read(|log| suspects.catch_up(&log.lookup, files), |_| true).ok()?;
        let suspects = &*self.suspects.insert(suspects);
        is_current.then_some(suspects)
    }
}

/// Returns the warnings that the attestor of one file should get before its statement is sent.
pub(crate) fn forewarnings(reader: &Reader, file: &Path, attestation: &Attestation) -> Vec<Warning> {
    let answer = reader.read(|log| forewarnings_at(log, file, attestation), |_| true);
    answer
        .unwrap_or_else(|gap| vec![Warning::NotChecked { files: vec![file.into()], reason: gap.to_string() }])
}

fn forewarnings_at(log: &NodeLog, file: &Path, attestation: &Attestation) -> Result<Vec<Warning>, Failure> {
    let mut warnings = Vec::new();
    let id = withdrawal_subject(attestation);
    if let Some((digest, retracted)) = log.retracted(attestation)?
        && retracted.withdrawn().all(|found| withdrawal_subject(&found.attestation) != id)
    {
        let size = other_size(attestation, &digest, file);
        warnings.push(Warning::VouchesAgain { file: file.into(), size, reason: log.last_reason(&retracted) });
    }
    warnings.extend(log.not_enrolled(file, attestation));
    Ok(warnings)
}

/// Returns the name that a photo's statement gives to a digest, unless the writer's own file may have that digest.
fn other_size(attestation: &Attestation, digest: &Digest, file: &Path) -> Option<String> {
    let photo = PhotoStatement::parse(attestation.payload()).filter(|it| !it.renditions.is_empty())?;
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

    /// Returns the first retracted file of a new statement, with the author's statements about it.
    fn retracted(&self, new: &Attestation) -> Result<Option<(Digest, Authorship)>, Failure> {
        let digests = digests_in(new);
        self.lookup.prefetch(digests.iter().copied().map(Need::Proof));
        for digest in digests {
            let authorship = self.authorship(&digest, new.attestor());
            if authorship.is_retracted() {
                return Ok(Some((digest, authorship)));
            }
            authorship.gap.map_or(Ok(()), Err)?;
        }
        Ok(None)
    }

    /// Returns the first retracted file of a new statement, with the reason of its newest withdrawal.
    fn retraction(&self, new: &Attestation) -> Result<Option<(Digest, Option<String>)>, Failure> {
        Ok(self.retracted(new)?.map(|(digest, retracted)| (digest, self.last_reason(&retracted))))
    }
}

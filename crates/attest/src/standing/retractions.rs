//! The files that an author has taken back. A routine run skips them, and one that is named alone gets a warning.

use std::{
    collections::{BTreeSet, HashSet},
    path::{Path, PathBuf},
};

use jurat_log::{
    Attestation, Entry,
    internal::{Redaction, Tombstone, withdrawal_subject},
};
use jurat_verify::internal::{PhotoStatement, Seen, each_entry, statement::is_renamed};

use super::{LogView, Plain, authorship::Authorship, digests_in};
use crate::{
    Council, Digest, Failure, Warning, batch::Prepared, council::CheckedLog, event::Reporter,
    threads::in_parallel,
};

/// Number of entries that can be read in bundles for the cost of one question about a file.
const ENTRIES_PER_QUESTION: u64 = 64;
/// Maximum number of threads that ask about files. They mostly wait for the node.
const MAX_ASKERS: usize = 16;
/// Number of files for which another thread is worth the requests that open the log.
const FILES_PER_ASKER: usize = 16;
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
        let open = || LogView::open(council, log.anchor.as_ref());
        match self {
            Self::Announced => forewarnings(open().as_ref(), file, attestation),
            Self::Prevented if Plain::of(attestation).is_some_and(|plain| plain.caption.is_some()) => {
                // The sieve reports a log that can't be asked.
                let view = open().ok().filter(|view| view.enrolment_of(attestation.attestor()) == Ok(None));
                let mut samples = first.iter().take(MAX_SAMPLES);
                Vec::from_iter(samples.find_map(|it| view.as_ref()?.not_enrolled(&it.file, &it.attestation)))
            }
            Self::Prevented | Self::Unasked => Vec::new(),
        }
    }
}

/// Keeps retracted files out of the rounds of a batch, if their revival is [prevented](Revival::Prevented).
pub(crate) struct Sieve<'a> {
    council: &'a Council,
    log: &'a CheckedLog,
    revival: Revival,
    /// The files of which a statement may be withdrawn, by their keys in the subject map, if the whole log was read. Only
    /// these need a question.
    suspects: Option<HashSet<Digest>>,
}

impl<'a> Sieve<'a> {
    /// Prepares for a number of files. A log that is small beside them is read whole.
    pub(crate) fn new(council: &'a Council, log: &'a CheckedLog, revival: Revival, files: usize) -> Self {
        let revival = if log.had(0) { revival } else { Revival::Unasked };
        let is_small = !log.had(ENTRIES_PER_QUESTION.saturating_mul(files as u64));
        // If this fails, as in a pruned log, each file gets its question, which reports any failure.
        let suspects = if revival == Revival::Prevented && is_small {
            LogView::open(council, log.anchor.as_ref()).and_then(LogView::suspects).ok()
        } else {
            None
        };
        Self { council, log, revival, suspects }
    }

    /// Returns the statements of a round that are to be sent, and reports the others.
    pub(crate) fn sift(&self, mut round: Vec<Prepared>, reporter: &Reporter<'_>) -> Vec<Prepared> {
        if self.revival == Revival::Prevented {
            let skipped = self.retracted_in(&round, reporter);
            round.retain(|prepared| !skipped.contains(&prepared.file));
        }
        round
    }

    fn retracted_in(&self, round: &[Prepared], reporter: &Reporter<'_>) -> BTreeSet<PathBuf> {
        let mut skipped = BTreeSet::new();
        let doubtful: Vec<_> = round.iter().filter(|it| self.may_be_retracted(&it.attestation)).collect();
        if doubtful.is_empty() {
            return skipped;
        }

        let askers = doubtful.len().div_ceil(FILES_PER_ASKER).min(MAX_ASKERS);
        let answers = in_parallel(askers, doubtful.clone(), |files| self.ask(&files));
        let mut unchecked = Vec::new();
        let mut failure = None;
        for (Prepared { file, .. }, answer) in doubtful.into_iter().zip(answers) {
            match answer {
                Ok(None) => {}
                Ok(Some(warning)) => {
                    reporter.warn(warning);
                    skipped.insert(file.clone());
                }
                Err(gap) => {
                    failure.get_or_insert(gap);
                    unchecked.push(file.clone());
                }
            }
        }
        reporter
            .warn_of(failure.map(|gap| Warning::NotChecked { files: unchecked, reason: gap.to_string() }));
        skipped
    }

    fn may_be_retracted(&self, attestation: &Attestation) -> bool {
        let Some(suspects) = &self.suspects else { return true };
        !suspects.is_empty()
            && digests_in(attestation).iter().any(|digest| suspects.contains(&Tombstone::key_of(digest)))
    }

    /// Returns the warning about each file that is to be skipped.
    fn ask(&self, files: &[&Prepared]) -> Vec<Result<Option<Warning>, Failure>> {
        let mut view = LogView::open(self.council, self.log.anchor.as_ref());
        let mut answers = Vec::with_capacity(files.len());
        for Prepared { file, attestation, .. } in files {
            let answer = view.as_ref().map_err(Failure::clone).and_then(|view| {
                Ok(view.retracted(attestation)?.map(|(digest, retracted)| Warning::Skipped {
                    file: file.clone(),
                    size: other_size(attestation, &digest, file),
                    reason: view.last_reason(&retracted),
                }))
            });
            // A gap may concern one file. A node that proves nothing would keep each of the others waiting.
            if answer.is_err() {
                view = view.and_then(|view| view.list(&Digest::of(b""), None).map(|_| view));
            }
            answers.push(answer);
        }
        answers
    }
}

/// Returns the warnings that the attestor of one file should get before its statement is sent.
pub(crate) fn forewarnings(
    view: Result<&LogView, &Failure>,
    file: &Path,
    attestation: &Attestation,
) -> Vec<Warning> {
    let answer = view.map_err(Failure::clone).and_then(|view| Ok((view, view.retracted(attestation)?)));
    let (view, retracted) = match answer {
        Ok(answer) => answer,
        Err(gap) => return vec![Warning::NotChecked { files: vec![file.into()], reason: gap.to_string() }],
    };

    let mut warnings = Vec::new();
    let id = withdrawal_subject(attestation);
    if let Some((digest, retracted)) = retracted
        && retracted.withdrawn().all(|found| withdrawal_subject(&found.attestation) != id)
    {
        let size = other_size(attestation, &digest, file);
        warnings.push(Warning::VouchesAgain {
            file: file.into(),
            size,
            reason: view.last_reason(&retracted),
        });
    }
    warnings.extend(view.not_enrolled(file, attestation));
    warnings
}

/// Returns the name that a photo's statement gives to a digest, unless the writer's own file may have that digest.
fn other_size(attestation: &Attestation, digest: &Digest, file: &Path) -> Option<String> {
    let photo = PhotoStatement::parse(attestation.payload()).filter(|it| !it.renditions.is_empty())?;
    let names: Option<Vec<_>> =
        photo.files().filter(|size| size.digest == *digest).map(|size| size.name.clone()).collect();
    names.filter(|names| names.iter().all(|name| is_renamed(name, file)))?.pop()
}

impl LogView {
    /// Returns a warning if a new caption can't replace a federation's, because none has enrolled its key.
    fn not_enrolled(&self, file: &Path, new: &Attestation) -> Option<Warning> {
        let plain = Plain::of(new).filter(|plain| plain.caption.is_some())?;
        let federation = self.federation_beside(plain.digests.first()?, new.attestor())?;
        Some(Warning::NotEnrolled { file: file.into(), federation })
    }

    /// Returns the first retracted file of a new statement, with the author's statements about it.
    fn retracted(&self, new: &Attestation) -> Result<Option<(Digest, Authorship)>, Failure> {
        for digest in digests_in(new) {
            let authorship = self.authorship(&digest, new.attestor());
            if authorship.is_retracted() {
                return Ok(Some((digest, authorship)));
            }
            authorship.gap.map_or(Ok(()), Err)?;
        }
        Ok(None)
    }

    /// Reads the whole log, and returns the keys of the files in the statements that anybody may have withdrawn.
    fn suspects(mut self) -> Result<HashSet<Digest>, Failure> {
        self.lookup.lag().map_or(Ok(()), Err)?;
        let mut withdrawals = Seen::default();
        each_entry(&mut self.lookup.log, 0, |index, entry| {
            withdrawals.note(index, entry);
            Ok(())
        })?;

        let mut suspects = HashSet::new();
        if withdrawals.is_empty() {
            return Ok(suspects);
        }
        each_entry(&mut self.lookup.log, 0, |_, entry| {
            // A withheld entry may be a withdrawn one. Its subjects are the node's word, but they decide only about a warning.
            if let Some(stand_in) = Redaction::decode(entry)
                && stand_in.decision().is_none()
            {
                suspects.extend(stand_in.tombstone.keys());
            }
            if let Ok(Entry::Attestation(attestation)) = Entry::decode(entry)
                && !withdrawals.about(&withdrawal_subject(&attestation)).is_empty()
            {
                suspects.extend(digests_in(&attestation).iter().map(Tombstone::key_of));
            }
            Ok(())
        })?;
        Ok(suspects)
    }
}

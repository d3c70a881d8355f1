//! Statements that were sent although the log had them, and what has become of them since.

use std::path::{Path, PathBuf};

use jurat_log::{Attestation, withdrawal_subject};
use jurat_verify::rules::{Need, WithdrawalStatus};

use super::{NodeLog, Plain, Reader};
use crate::{Council, Failure, Warning};

/// Maximum number of repeated statements that are looked up.
const MAX_LOOKUPS: usize = 32;

/// A statement that the log had already. The answer to it is the old receipt, which looks like a success.
pub(crate) struct Repetition {
    pub(crate) file: PathBuf,
    pub(crate) index: u64,
    pub(crate) attestation: Attestation,
}

/// The first repetitions of a submission, and the number of the others.
#[derive(Default)]
pub(crate) struct Repetitions {
    first: Vec<Repetition>,
    others: usize,
    /// Those of one key that are known to be neither withdrawn nor corrected.
    standing: Vec<Repetition>,
}

impl Repetitions {
    pub(crate) fn add(&mut self, repetition: Repetition) {
        if self.first.len() < MAX_LOOKUPS {
            self.first.push(repetition);
        } else {
            self.others += 1;
        }
    }

    /// Adds a statement that is known to be neither withdrawn nor corrected.
    pub(crate) fn add_standing(&mut self, repetition: Repetition) {
        self.standing.push(repetition);
    }

    /// Has the standing statements looked up too, unless the earliest is no older than its key's enrolment.
    fn add_unenrolled(&mut self, council: &Council) {
        let mut standing = std::mem::take(&mut self.standing);
        standing.sort_by_key(|repetition| repetition.index);
        let Some(earliest) = standing.first() else { return };
        if Reader::of(council).read(|log| Ok(log.precedes_enrolment(earliest)), |_| true) != Ok(false) {
            for repetition in standing {
                self.add(repetition);
            }
        }
    }

    /// Asks the log what has become of the statements.
    pub(crate) fn look_up(mut self, council: &Council) -> Vec<Warning> {
        self.add_unenrolled(council);
        if self.first.is_empty() {
            return Vec::new();
        }
        let reader =
            Reader::of(council).holding(self.first.iter().map(|it| (it.index, it.attestation.clone())));
        let needs = self.first.iter().flat_map(|Repetition { index, attestation, .. }| {
            let file = Plain::of(attestation).and_then(|plain| plain.digests.first().copied());
            [Need::Entry(*index), Need::List(withdrawal_subject(attestation))]
                .into_iter()
                .chain(file.map(Need::Proof))
        });
        let mut needs: Vec<_> = needs.collect();

        let mut warnings = Vec::new();
        let mut unknown = self.others;
        for repetition in &self.first {
            let ask = |log: &NodeLog| {
                log.lookup.prefetch(std::mem::take(&mut needs));
                log.flaw_of(repetition)
            };
            match reader.read(ask, |_| true) {
                Ok(flaw) => warnings.extend(flaw),
                Err(_) => unknown += 1,
            }
        }
        if unknown > 0 {
            warnings.push(Warning::NotLookedUp(unknown));
        }
        warnings
    }
}

impl NodeLog {
    /// Returns the reason why a repeated statement doesn't count as a new one would.
    fn flaw_of(
        &self,
        repetition @ Repetition { file, index, attestation }: &Repetition,
    ) -> Result<Option<Warning>, Failure> {
        let file = file.clone();
        let withdrawal = self.lookup.withdrawal(attestation);
        match withdrawal.status {
            WithdrawalStatus::Withdrawn => return Ok(Some(Warning::Withdrawn { file })),
            WithdrawalStatus::Unknown => return Err(Failure::Incomplete(withdrawal.describe())),
            WithdrawalStatus::NotWithdrawn => {}
        }
        if let Some(correction) = self.correction_of(&file, *index, attestation)? {
            return Ok(Some(correction));
        }
        Ok(self.precedes_enrolment(repetition).then_some(Warning::BeforeEnrolment { file }))
    }

    fn precedes_enrolment(&self, Repetition { index, attestation, .. }: &Repetition) -> bool {
        self.lookup.standing(attestation.attestor().key(), *index, None).is_some_and(|key| key.enrolled_later)
    }

    /// Returns a warning if the author has given a file other words since a statement, or may have.
    fn correction_of(
        &self,
        file: &Path,
        index: u64,
        attestation: &Attestation,
    ) -> Result<Option<Warning>, Failure> {
        let Some(Plain { digests, caption }) = Plain::of(attestation) else { return Ok(None) };
        let Some(digest) = digests.first() else { return Ok(None) };
        let authorship = self.authorship(digest, attestation.attestor());
        let file = file.into();
        if let Some(current) = authorship.current().filter(|it| it.index > index && it.caption != caption) {
            return Ok(Some(Warning::Corrected { file, by: current.index }));
        }
        match caption.and_then(|caption| authorship.undecided_after(&caption)) {
            Some(index) => Ok(Some(Warning::StaysUndecided { file, index })),
            None => authorship.gaps.reason.map_or(Ok(None), Err),
        }
    }
}

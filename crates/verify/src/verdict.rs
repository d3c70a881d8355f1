//! The verdict on one file or folder.

mod inquiry;
mod lines;
#[cfg(test)]
mod memory_log;
#[cfg(test)]
mod tests;

use std::{
    fmt,
    path::{Path, PathBuf},
    time::{SystemTime, UNIX_EPOCH},
};

use jurat_api::time::rfc3339_seconds;
use jurat_crypto::Digest;
use jurat_log::{UnixMillis, internal::Redaction};

use crate::{
    Doubt, Failure, Log, Outcome, Statement, Verifier,
    advice::Advice,
    assessment::Assessment,
    lookup::Lookup,
    names,
    outcome::{Decision, Facts, Fate},
    report::{Conclusion, Report},
    statement::{shortened, system_time},
};

/// The verdict on a file or folder. Call [`trusted`](Self::trusted) for a yes or no.
#[derive(Debug, Clone)]
#[must_use = "a verdict may be that the file is forged"]
pub struct Verdict {
    case: Case,
    /// The assessments that are reported, with the log's answers.
    lines: Vec<Assessment>,
    facts: Facts,
    decision: Decision,
    log_asked: bool,
    as_of: Option<UnixMillis>,
}

/// A reader's question, with the evidence at hand.
#[derive(Debug, Clone)]
struct Case {
    verifier: Verifier,
    file: PathBuf,
    digest: Option<Digest>,
    assessments: Vec<Assessment>,
    /// The entries about the file for which its pack has only stand-ins.
    missing: Vec<Redaction>,
}

/// A log that is asked about a case.
#[derive(Clone, Copy)]
struct Asked<'a> {
    lookup: Result<&'a Lookup, &'a Failure>,
    is_replay: bool,
    now: UnixMillis,
}

/// The reason why [`Verdict::trusted`] says no.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum NotTrusted {
    /// The outcome is not [`Outcome::Trusted`], for this reason.
    #[error("{0}: {1}")]
    Outcome(Outcome, String),
    /// The file was signed under this other name. It may be an old release in the place of a new one.
    #[error("it was signed under another name: {0}")]
    Renamed(String),
    /// The statement has this type and isn't plain, so it may say that the file is false. See [`Verifier::require_type`].
    #[error("the statement says more than a caption, and you did not ask for its type, {0}")]
    NotPlain(String),
}

impl Verifier {
    /// Judges a file again, with what a log says: withdrawals, findings, thefts, and statements whose receipts are not at
    /// hand. This replaces the answers of any log before. `now` tells whether the log is stale.
    pub fn confirm(&self, verdict: Verdict, log: &Log, now: SystemTime) -> Verdict {
        // The log may have been opened for a reader who relies on another council.
        let foreign = log.lookup.as_ref().ok().and_then(|lookup| self.anchor.endorse(&lookup.log.note).err());
        let lookup = foreign.as_ref().map_or(log.lookup.as_ref(), Err);
        let now =
            now.duration_since(UNIX_EPOCH).unwrap_or_default().as_millis().try_into().unwrap_or(u64::MAX);

        let case = Case { verifier: self.clone(), ..verdict.case };
        case.judge(Some(Asked { lookup, is_replay: log.is_replay, now: UnixMillis(now) }))
    }

    /// Returns the offline verdict on a file, from all of its evidence.
    pub(crate) fn conclude(
        &self,
        file: &Path,
        digest: Option<Digest>,
        assessments: Vec<Assessment>,
    ) -> Verdict {
        Case { verifier: self.clone(), file: file.into(), digest, assessments, missing: Vec::new() }
            .judge(None)
    }
}

impl Case {
    fn judge(self, asked: Option<Asked<'_>>) -> Verdict {
        let gather = || {
            let answered: Vec<_> =
                self.assessments.iter().map(|given| lines::answer(given, &self.verifier, asked)).collect();
            (inquiry::gather(&self, &answered, asked), answered)
        };
        let ((mut facts, answered), are_keys_proven) = match asked.and_then(|asked| asked.lookup.ok()) {
            Some(lookup) => lookup.proves_keys(gather),
            None => (gather(), true),
        };
        if !are_keys_proven && facts.has_pins {
            let open = if facts.theirs.is_empty() {
                "whose key signed it"
            } else {
                "that nobody reported the key stolen"
            };
            facts
                .doubts
                .push((Doubt::KeyUnproven, format!("this source can't prove {open}; {}", Advice::Replay)));
        }

        Verdict {
            case: self,
            lines: lines::sift(answered),
            decision: facts.decide(),
            facts,
            log_asked: asked.is_some(),
            as_of: asked.and_then(|asked| asked.lookup.ok()?.as_of),
        }
    }
}

impl Verdict {
    /// Returns the statement that vouches for the file, as `jurat verify --strict` demands: the outcome is trusted, the
    /// file has its signed name, and the statement is plain or of the [required type](Verifier::require_type).
    pub fn trusted(&self) -> Result<&Statement, NotTrusted> {
        let Some(statement) = self.facts.voucher().filter(|_| self.outcome() == Outcome::Trusted) else {
            return Err(NotTrusted::Outcome(self.outcome(), names::printable(self.reason())));
        };
        if statement.is_renamed {
            return Err(NotTrusted::Renamed(shortened(statement.name().unwrap_or_default())));
        }
        if !statement.is_plain() && self.case.verifier.predicate_type.is_none() {
            return Err(NotTrusted::NotPlain(shortened(statement.predicate_type())));
        }
        Ok(statement)
    }

    /// The file or folder.
    pub fn path(&self) -> &Path {
        &self.case.file
    }

    /// The outcome, which is the same in the command, the packages for other languages, and the pages.
    pub const fn outcome(&self) -> Outcome {
        self.decision.outcome
    }

    /// The kind of doubt, if the outcome is unchecked.
    pub const fn doubt(&self) -> Option<Doubt> {
        self.decision.doubt
    }

    /// The reason for the outcome, for people.
    pub fn reason(&self) -> &str {
        &self.decision.reason
    }

    /// The statement on which the outcome rests, such as the finding against a disputed file. It is no sign of trust.
    pub const fn statement(&self) -> Option<&Statement> {
        self.decision.statement.as_ref()
    }

    /// Number of statements about the file that are not by a trusted key.
    pub const fn strangers(&self) -> usize {
        self.facts.strangers
    }

    /// False if the verdict rests only on the evidence at hand.
    pub const fn log_asked(&self) -> bool {
        self.log_asked
    }

    /// The time up to which the log is known, if it was asked and has proven one.
    pub fn as_of(&self) -> Option<SystemTime> {
        self.as_of.and_then(system_time)
    }
}

#[doc(hidden)]
impl Verdict {
    /// Adds the entries about the file for which its pack has only stand-ins.
    pub fn with_missing<'a>(mut self, missing: impl IntoIterator<Item = &'a Redaction>) -> Self {
        self.case.missing.extend(missing.into_iter().cloned());
        if self.case.missing.is_empty() { self } else { self.case.judge(None) }
    }

    /// Returns the assessments that are reported, each with the file's outcome.
    pub fn lines(&self) -> Vec<Assessment> {
        let mut lines = self.lines.clone();
        for line in &mut lines {
            line.report.conclusion = Conclusion {
                outcome: Some(self.outcome()),
                outcome_reason: Some(self.reason().into()),
                doubt: self.doubt(),
                log_asked: self.log_asked,
                as_of: self.as_of.map(|time| rfc3339_seconds(time.0 / 1000)),
                strangers: self.strangers(),
                decisive: self.statement().map(Into::into),
            };
        }
        lines
    }

    pub fn reports(&self) -> Vec<Report> {
        self.lines().into_iter().map(|line| line.report).collect()
    }

    /// Returns the receipts and manifests that were passed over because they are about other content.
    pub fn left_out(&self) -> Vec<&Path> {
        let is_sifted = self.lines.iter().any(Assessment::counts);
        let others = self
            .case
            .assessments
            .iter()
            .filter(|other| is_sifted && other.is_about_other_content() && !other.is_unwanted);
        others.map(|other| other.source.as_path()).collect()
    }

    /// Returns a standing finding by a trusted key or, if the reader trusts nobody, by a receipt's signer.
    pub fn finding(&self) -> Option<&Statement> {
        self.facts.finding(Fate::Stands)
    }

    /// Returns true if the log was searched for findings about the files of a folder.
    pub const fn covers_parts(&self) -> bool {
        self.facts.covers_parts
    }

    /// Says for people whether the log was asked, and as of when.
    pub fn basis(&self) -> String {
        match self.as_of {
            Some(time) => format!("as of {}", rfc3339_seconds(time.0 / 1000)),
            None if self.log_asked => "the log gave no dated answer".into(),
            None => "the log was not asked".into(),
        }
    }
}

/// Describes the verdict on one line, with control characters escaped.
impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (file, reason) = (names::shown(self.path()), names::printable(self.reason()));
        write!(f, "{file}: {} ({}): {reason}", self.outcome(), self.basis())
    }
}

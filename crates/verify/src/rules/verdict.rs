//! The verdict on one file or folder.

pub(crate) mod copies;
mod inquiry;
mod lines;
mod summary;
pub(crate) mod tally;

use std::{
    fmt,
    path::{Path, PathBuf},
    sync::Arc,
    time::SystemTime,
};

use jurat_api::time::rfc3339_seconds;
use jurat_crypto::Digest;
use jurat_log::{Checkpoint, UnixMillis, withdrawal_subject};
use jurat_text::{names, printable};

use crate::{
    Failure,
    rules::{
        account::Account,
        advice::Advice,
        answers::{Answers, Need},
        assessment::{Assessment, VerifiedReceipt},
        criteria::Criteria,
        dated_by::DatedBy,
        growth::Early,
        keys::Keys,
        outcome::{Decision, Doubt, Facts, Outcome, Question, StatementStatus},
        report::{Conclusion, Report},
        statement::{Statement, shortened, system_time},
    },
};

/// Maximum number of a file's reports that repeat its account, which grows with the number of reports.
const MAX_ACCOUNTS: usize = 64;

/// The verdict on a file or folder. Call [`trusted`](Self::trusted) for a yes or no.
#[derive(Debug, Clone)]
#[must_use = "a verdict may be that the file is forged"]
pub struct Verdict {
    case: Case,
    /// The assessments that are reported, with the log's answers.
    lines: Vec<Assessment>,
    pub(crate) facts: Facts,
    account: Account,
    decision: Decision,
    log_asked: bool,
    /// True if the answers are those of the file's pack.
    is_by_pack: bool,
    as_of: Option<UnixMillis>,
    answer_dated_by: DatedBy,
    /// The backers of the deciding statement, if it dates from before a solo log grew and has no receipt at hand.
    early: Option<Early>,
}

/// A file on which a log has yet to speak.
pub(crate) struct Unconfirmed {
    case: Case,
    /// The verdict by the file's pack, if it is in one.
    by_pack: Option<Box<Verdict>>,
}

/// A reader's question, with the evidence at hand.
#[derive(Debug, Clone)]
struct Case {
    criteria: Criteria,
    file: PathBuf,
    digest: Option<Digest>,
    assessments: Arc<[Assessment]>,
    /// The checkpoint of the pack that has the file.
    pack: Option<Checkpoint>,
    /// The digests of the pack's manifests that list the file, and whose entries are erased or withheld.
    unread_manifests: Vec<Digest>,
}

/// A log that is asked about a case.
#[derive(Clone, Copy)]
pub(crate) struct Asked<'a> {
    pub(crate) answers: Result<&'a dyn Answers, &'a Failure>,
    pub(crate) way: Way,
    /// The reason why the answers may be out of date.
    pub(crate) staleness: Option<&'a str>,
    /// Those who vouch for the time of the answers.
    pub(crate) dated_by: &'a DatedBy,
}

/// The way in which a log is asked.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Way {
    /// A node answers, and so learns each question.
    Node,
    Replay,
    /// A pack has recorded the answers.
    Pack,
}

impl<'a> Asked<'a> {
    fn keys(self) -> Option<&'a Keys> {
        self.answers.ok()?.keys()
    }
}

/// The reason why [`Verdict::trusted`] says no.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum NotTrusted {
    /// The outcome is not [`Outcome::Trusted`], for this reason.
    #[error("{0}: {1}")]
    Outcome(Outcome, String),
    /// The file was signed under this other name, which is empty unless it is public. It may be an old release in the place
    /// of a new one.
    #[error("it was signed under another name{}", crate::rules::statement::other_name(Some(.0)))]
    Renamed(String),
    /// The statement has this type and isn't plain, so it may say that the file is false. See [`Verifier::require_type`](crate::Verifier::require_type).
    #[error("the statement says more than a caption, and you did not ask for its type, {0}")]
    NotPlain(String),
}

impl Criteria {
    /// Judges a file with the answers of a log, in place of any earlier ones.
    pub(crate) fn judge_again(&self, file: &Unconfirmed, asked: Asked<'_>) -> Verdict {
        let confirmed = Case { criteria: self.clone(), ..file.case.clone() }.judge(Some(asked));
        match &file.by_pack {
            Some(earlier) if confirmed.may_miss_news_of(earlier) => {
                Verdict { log_asked: true, ..*earlier.clone() }
            }
            _ => confirmed,
        }
    }

    /// Returns the offline verdict on a file, from all of its evidence.
    pub(crate) fn conclude(
        &self,
        file: &Path,
        digest: Option<Digest>,
        assessments: Vec<Assessment>,
    ) -> Verdict {
        self.unconfirmed(file, digest, assessments).offline()
    }

    /// Like [`conclude`](Self::conclude), but leaves the judgement to a log.
    pub(crate) fn unconfirmed(
        &self,
        file: &Path,
        digest: Option<Digest>,
        assessments: Vec<Assessment>,
    ) -> Unconfirmed {
        let case = Case {
            criteria: self.clone(),
            file: file.into(),
            digest,
            assessments: assessments.into(),
            pack: None,
            unread_manifests: Vec::new(),
        };
        Unconfirmed { case, by_pack: None }
    }

    /// Returns the verdict on a file in a pack, from its evidence and the answers that the pack has recorded.
    #[cfg(feature = "pack")]
    pub(crate) fn conclude_by_pack(
        &self,
        file: &Path,
        digest: Option<Digest>,
        assessments: Vec<Assessment>,
        unread_manifests: Vec<Digest>,
        pack: &dyn Answers,
        dated_by: &DatedBy,
    ) -> Verdict {
        let checkpoint = Some(pack.checkpoint().clone());
        let case = Case {
            criteria: self.clone(),
            file: file.into(),
            digest,
            assessments: assessments.into(),
            pack: checkpoint,
            unread_manifests,
        };
        case.judge(Some(Asked { answers: Ok(pack), way: Way::Pack, staleness: None, dated_by }))
    }
}

impl From<Verdict> for Unconfirmed {
    fn from(verdict: Verdict) -> Self {
        if verdict.is_by_pack {
            Self { case: verdict.case.clone(), by_pack: Some(verdict.into()) }
        } else {
            Self { case: verdict.case, by_pack: None }
        }
    }
}

impl Unconfirmed {
    /// Returns the verdict from the evidence at hand.
    pub(crate) fn offline(self) -> Verdict {
        self.by_pack.map_or_else(|| self.case.judge(None), |verdict| *verdict)
    }

    /// The checkpoint of the pack that has the file.
    pub(crate) const fn pack_checkpoint(&self) -> Option<&Checkpoint> {
        self.case.pack.as_ref()
    }

    /// Returns the first questions to a node. Beyond the file's digest, if a node may learn that, they name only what the
    /// receipts at hand have published, and only for those whose checkpoint the log `reaches`.
    pub(crate) fn first_needs(&self, reaches: impl Fn(&Checkpoint) -> bool) -> Vec<Need> {
        if inquiry::has_fault(&self.case) {
            return Vec::new();
        }
        let mut needs = Vec::from_iter(inquiry::digest_to_announce(&self.case).map(Need::Dated));
        for genuine in self.case.wanted_receipts().filter(|it| reaches(&it.verified.endorsement.checkpoint)) {
            let receipt = &genuine.verified;
            needs.extend(receipt.subject.sha256().map(Need::Dated));
            needs.extend([
                Need::Held(receipt.index.value()),
                Need::List(withdrawal_subject(&genuine.attestation)),
                Need::Key(receipt.attestor.key().into()),
                Need::Tree(receipt.endorsement.checkpoint.size().value()),
            ]);
        }
        needs
    }
}

impl Case {
    /// The genuine receipts at hand that are of a kind that the reader asked for.
    fn wanted_receipts(&self) -> impl Iterator<Item = &VerifiedReceipt> {
        self.assessments.iter().filter(|given| given.counts()).filter_map(|given| given.genuine.as_deref())
    }

    fn judge(mut self, asked: Option<Asked<'_>>) -> Verdict {
        let keys = asked.and_then(Asked::keys);
        let gathered = Keys::relied_on(keys, || {
            if let Some(keys) = keys {
                self.settle_folder(keys);
            }
            let answered: Vec<_> =
                self.assessments.iter().map(|given| lines::answer(given, &self.criteria, asked)).collect();
            // The lines say whom the reader has named, so any further signers are added only after them.
            let for_file = self.criteria.for_evidence(&self.assessments);
            let named = std::mem::replace(&mut self.criteria, for_file);
            let facts = inquiry::gather(&self, &answered, asked);
            self.criteria = named;
            (facts, answered)
        });

        let mut unproven = None;
        let (mut facts, answered) = gathered.noting_gap(&mut unproven);
        if unproven.is_some() && facts.has_pins {
            let open = if facts.theirs.is_empty() {
                "whose key signed it"
            } else {
                "that nobody reported the key stolen"
            };
            facts
                .doubts
                .push((Doubt::KeyUnproven, format!("this source can't prove {open}; {}", Advice::Replay)));
        }

        let is_by_pack = asked.is_some_and(|asked| asked.way == Way::Pack);
        // The account asks its questions last, so that an unproven answer to one of them changes no outcome.
        let account = Account::of(&facts, asked.and_then(|asked| asked.answers.ok()), &self.criteria.anchor);
        let decision = facts.decide(&account);
        let lines = lines::sift(answered);
        let index = decision.statement.as_ref().map(Statement::index);
        let early = index
            .filter(|index| lines.iter().all(|line| line.report.index != Some(*index)))
            .and_then(|index| Early::of(index, asked?.answers.ok()?, &self.criteria.anchor));
        Verdict {
            case: self,
            lines,
            decision,
            early,
            facts,
            account,
            log_asked: asked.is_some() && !is_by_pack,
            is_by_pack,
            as_of: asked.and_then(|asked| asked.answers.ok()?.time()),
            answer_dated_by: asked.map_or_default(|asked| asked.dated_by.clone()),
        }
    }

    /// Chooses again among a folder's manifests, now that it is known whose keys signed them.
    fn settle_folder(&mut self, keys: &Keys) {
        let Some(states) = self.assessments.iter().find_map(|given| given.states.clone()) else { return };
        if self.criteria.federations.is_empty() {
            return;
        }
        let were_named = self.assessments.iter().any(|given| given.report.receipt.is_some());
        let mut assessments = states.assess(&self.file, &self.criteria, Some(keys));

        let are_several = assessments.iter().filter(|given| !given.is_spare).count() > 1;
        if were_named || are_several {
            for given in &mut assessments {
                given.report.receipt = Some(given.source.clone());
            }
        }
        self.assessments = assessments.into();
    }
}

impl Verdict {
    /// Returns the statement that vouches for the file, as `jurat verify --strict` demands: the file is
    /// [trusted](Self::trusted_under_any_name), and has its signed name.
    pub fn trusted(&self) -> Result<&Statement, NotTrusted> {
        let statement = self.trusted_under_any_name()?;
        // One author must not lend the name to the statements of the others.
        let (renamed, named): (Vec<&Statement>, Vec<_>) =
            self.facts.vouchers(&self.account).partition(|it| it.is_renamed);
        let shortfall = renamed.first().copied().filter(|_| named.len() < self.facts.min_authors);
        if let Some(other) = Some(statement).filter(|it| it.is_renamed).or(shortfall) {
            return Err(NotTrusted::Renamed(shortened(other.name().unwrap_or_default())));
        }
        Ok(statement)
    }

    /// Returns the statement that vouches for the file's content, as `jurat verify` demands: the outcome is trusted, and
    /// the statement is plain or of the [required type](crate::Verifier::require_type).
    ///
    /// If its author has corrected the caption, this is the correction, with its own date. The [account](Self::account) has
    /// the first date.
    pub fn trusted_under_any_name(&self) -> Result<&Statement, NotTrusted> {
        let Some(statement) =
            self.facts.voucher(&self.account).filter(|_| self.outcome() == Outcome::Trusted)
        else {
            return Err(NotTrusted::Outcome(self.outcome(), printable(self.reason())));
        };
        if !statement.is_plain() && self.case.criteria.predicate_type.is_none() {
            return Err(NotTrusted::NotPlain(shortened(statement.predicate_type())));
        }
        Ok(statement)
    }

    /// All that became of the file: its first date, its current words, its sizes, withdrawals and findings. A file that
    /// is invalid has no account.
    pub fn account(&self) -> Option<&Account> {
        (self.outcome() != Outcome::Invalid).then_some(&self.account)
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

    /// False if the verdict rests only on the evidence at hand, which may be a pack.
    pub const fn log_asked(&self) -> bool {
        self.log_asked
    }

    /// The questions that neither a log nor a pack was asked. The outcome may miss bad news of these kinds.
    ///
    /// Offline, that is all of them. A node is not asked for findings about a private file, since it would learn the
    /// digest. A pack [may have no records of keys](crate::PackScope::has_keys), and may lack the findings about some sizes
    /// of a photo.
    pub fn not_asked(&self) -> &[Question] {
        &self.facts.not_asked
    }

    /// The time up to which the log is known, if the log or a pack has proven one.
    pub fn as_of(&self) -> Option<SystemTime> {
        self.as_of.and_then(system_time)
    }

    /// Those who vouch for [`as_of`](Self::as_of).
    pub const fn answer_dated_by(&self) -> &DatedBy {
        &self.answer_dated_by
    }

    /// Returns true if an earlier verdict has bad news that this one's source has not disproved.
    fn may_miss_news_of(&self, earlier: &Self) -> bool {
        let has_gaps = matches!(self.doubt(), Some(Doubt::Incomplete | Doubt::KeyUnproven));
        // A node is not asked for the findings about private files.
        let is_unsearched = self.outcome() == Outcome::Trusted && !self.covers_parts();
        match (earlier.outcome(), earlier.doubt()) {
            (Outcome::Disputed, _) => has_gaps || is_unsearched,
            (Outcome::Withdrawn | Outcome::Stolen, _) => has_gaps,
            (_, doubt) => doubt == Some(Doubt::VoidedFinding) && is_unsearched,
        }
    }

    /// Number of statements that another source may prove to be before or after the theft or the end of their key.
    pub(crate) fn undecided(&self) -> usize {
        self.facts.unsettled.len()
    }
}

impl Verdict {
    /// Returns the assessments that are reported, each with the file's outcome.
    pub fn lines(&self) -> Vec<Assessment> {
        let mut lines = self.lines.clone();
        for (place, line) in lines.iter_mut().enumerate() {
            if let Some(early) = self.early.as_ref().filter(|_| line.report.is_absent) {
                line.report.sole_operator = Some(early.operator.clone());
                line.report.council_since = Some(early.council_since.clone());
            }
            line.report.conclusion = Conclusion {
                valid: self.trusted_under_any_name().is_ok(),
                outcome: Some(self.outcome()),
                outcome_reason: Some(self.reason().into()),
                doubt: self.doubt(),
                log_asked: self.log_asked,
                as_of: self.as_of.map(|time| rfc3339_seconds(time.0 / 1000)),
                not_asked: self.not_asked().to_vec(),
                strangers: self.strangers(),
                decisive: self.statement().map(Into::into),
                account: if place < MAX_ACCOUNTS { self.account().map(Into::into) } else { None },
            };
        }
        lines
    }

    /// Returns the reports of the [lines](Self::lines), as `--json` prints them.
    pub fn reports(&self) -> Vec<Report> {
        self.lines().into_iter().map(|line| line.report).collect()
    }

    /// Like [`reports`](Self::reports), but each has only the checks of its own receipt, and no conclusion.
    pub fn checks(&self) -> impl Iterator<Item = &Report> + Clone {
        self.lines.iter().map(|line| &line.report)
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
        self.facts.finding(StatementStatus::Stands)
    }

    /// Returns true if the log was searched for findings about the files of a folder.
    pub fn covers_parts(&self) -> bool {
        !self.not_asked().contains(&Question::Findings)
    }

    /// Says for people whether the log was asked, as of when and on whose word, and what it was not asked.
    pub fn basis(&self) -> String {
        let time = self.as_of.map(|time| rfc3339_seconds(time.0 / 1000) + &self.answer_dated_by.clauses());
        let basis = match time {
            Some(time) if self.is_by_pack => format!("by the pack, as of {time}"),
            Some(time) => format!("as of {time}"),
            None if self.is_by_pack => "by the pack".into(),
            None if self.log_asked => return "the log gave no dated answer".into(),
            None => return "the log was not asked".into(),
        };
        let gap = match self.not_asked() {
            // Nothing that the log could say changes that outcome.
            _ if self.outcome() == Outcome::Invalid => "",
            [] => "",
            [Question::Findings] if self.is_by_pack => {
                "; it can't show findings about all sizes of the photo"
            }
            [Question::Findings] => "; findings were not looked for",
            [Question::Keys] => "; it can't show thefts",
            [Question::Findings, Question::Keys] => "; it can't show findings or thefts",
            _ => "; nothing was looked up",
        };
        basis + gap
    }
}

/// Describes the verdict on one line, with control characters escaped.
impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (file, reason) = (names::shown(self.path()), printable(self.reason()));
        write!(f, "{file}: {} ({}): {reason}", self.outcome(), self.basis())
    }
}

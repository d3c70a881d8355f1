//! The rules that turn all statements about a file into one outcome.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
};

use serde::Serialize;

use crate::rules::{
    account::{
        Account, Author, captioned,
        links::{Links, Tie},
        replaces,
    },
    statement::{Statement, StatementKind},
    theft::{WAYS_OUT, WAYS_OUT_OF_LINK},
};

/// The answer about a file: the first of these that applies.
///
/// A statement is *theirs* if a trusted key signed it, or if it is a finding by a colleague of such a key. It *stands* unless
/// it was withdrawn, or a thief may have signed it. If they have made a plain statement, one of another kind counts only
/// for a reader who asks for its type. It doesn't even then if its author has withdrawn a plain statement, and has none that
/// stands.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Outcome {
    /// The file has changed, or its evidence is forged or from another history.
    Invalid,
    /// A standing statement of theirs is a finding.
    Disputed,
    /// All their statements were withdrawn.
    Withdrawn,
    /// A thief may have signed all of their statements that were not withdrawn.
    Stolen,
    /// Evidence is missing or in doubt.
    Unchecked,
    /// A statement of theirs stands. This says who signed, not what they said.
    Trusted,
    /// The evidence holds, but none of it is theirs, or [too few](crate::Verifier::require_authors) of them vouch.
    UnknownSigner,
}

/// The reason why a file is unchecked: the first of these that applies.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Doubt {
    /// The file has no evidence, or some that can't be checked.
    NoEvidence,
    /// The source failed, or may have left something out. That includes the proof of whether a stolen key's statement is
    /// older than the theft, if the statement would change what the file says.
    Incomplete,
    /// A finding of theirs no longer stands, which may be a thief's doing, or the statement that links it to the file
    /// was withdrawn or may be a thief's.
    VoidedFinding,
    /// Their last word about the file, or a colleague's, was erased.
    Erased,
    /// The source's answer is undated, over an hour old, or dated over a day ahead.
    Stale,
    /// Nothing proves whose a key is, or that it was not reported stolen.
    KeyUnproven,
}

/// Something that only the log can tell about a file. See [`Verdict::not_asked`](crate::Verdict::not_asked).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Question {
    /// Whether the log has findings or other statements about the file, or about the files of the folder.
    Findings,
    /// Whether a statement was withdrawn.
    Withdrawals,
    /// Whether a key was reported stolen, and whose it is.
    Keys,
}

/// Writes the outcome as JSON has it, such as `unknown-signer`.
impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

/// The present state of a statement.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum StatementStatus {
    Stands,
    Withdrawn,
    /// It was withdrawn, but only by keys that were retired or possibly stolen by then.
    DoubtfullyWithdrawn,
    /// It was logged after the theft of its key.
    Void,
    /// Its key was stolen, and it may be older or later than the theft.
    Undecided,
}

impl StatementStatus {
    /// Returns true if a thief may have signed the statement.
    pub(crate) const fn is_suspect(self) -> bool {
        matches!(self, Self::Void | Self::Undecided)
    }
}

/// Everything that is known about a file.
#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "each is a fact of its own")]
pub(crate) struct Facts {
    /// The reason why the evidence is false.
    pub(crate) fault: Option<String>,
    pub(crate) doubts: Vec<(Doubt, String)>,
    /// False if the reader trusts nobody. The receipts' signers then count as theirs, for withdrawals and thefts alone.
    pub(crate) has_pins: bool,
    /// True if the reader asks for a type, so that each statement of that type vouches.
    pub(crate) wants_type: bool,
    /// The number of authors who must vouch. It matters only above 1.
    pub(crate) min_authors: usize,
    /// Their statements, oldest first.
    pub(crate) theirs: Vec<(Statement, StatementStatus)>,
    /// The captions and findings of their colleagues whom the reader doesn't trust, oldest first. The findings are theirs too.
    pub(crate) colleagues: Vec<(Statement, StatementStatus)>,
    pub(crate) links: Links,
    /// Their findings about sizes that are not firmly tied to the file, oldest first.
    pub(crate) loose_findings: Vec<(Statement, Tie)>,
    /// The entries that another source may prove to be before or after the theft or the end of their key.
    pub(crate) unsettled: BTreeSet<u64>,
    /// True if the log was searched for statements about the file, or about the files of the folder.
    pub(crate) is_searched: bool,
    /// Index of the last statement by them or a colleague that was erased, and of which no receipt is at hand.
    pub(crate) erased: Option<u64>,
    /// True if anybody else's was erased. It is not among the `strangers`, who can be read.
    pub(crate) has_erased_stranger: bool,
    pub(crate) strangers: usize,
    pub(crate) not_asked: Vec<Question>,
    /// The reason why a statement by a key that the reader named is not theirs.
    pub(crate) near_miss: Option<String>,
}

/// An outcome with its grounds.
#[derive(Debug, Clone)]
pub(crate) struct Decision {
    pub(crate) outcome: Outcome,
    pub(crate) doubt: Option<Doubt>,
    pub(crate) reason: String,
    pub(crate) statement: Option<Statement>,
}

impl Facts {
    pub(crate) fn with(&self, wanted: StatementStatus) -> impl Iterator<Item = &Statement> {
        self.theirs.iter().filter(move |(_, fate)| *fate == wanted).map(|(statement, _)| statement)
    }

    /// Returns the statements on which the outcome depends. A download's provenance neither spoils its plain statement, nor
    /// hides what became of that.
    fn deciding(&self) -> impl Iterator<Item = &(Statement, StatementStatus)> {
        let skips_others = !self.wants_type && self.theirs.iter().any(|(statement, _)| statement.is_plain());
        self.theirs
            .iter()
            .filter(move |(statement, _)| !skips_others || statement.nature != StatementKind::Other)
    }

    /// Returns the deciding statements that have a fate.
    fn deciding_with(&self, wanted: StatementStatus) -> impl Iterator<Item = &Statement> {
        self.deciding().filter(move |(_, fate)| *fate == wanted).map(|(statement, _)| statement)
    }

    /// Returns the deciding statements that a thief may have signed.
    fn suspects(&self) -> impl Iterator<Item = &Statement> {
        self.deciding().filter(|(_, fate)| fate.is_suspect()).map(|(statement, _)| statement)
    }

    /// Returns the first standing statement that has to be read, since it decides and is not plain.
    fn first_remark(&self) -> Option<&Statement> {
        self.deciding_with(StatementStatus::Stands).find(|statement| !statement.is_plain())
    }

    pub(crate) fn finding(&self, fate: StatementStatus) -> Option<&Statement> {
        self.with(fate).find(|statement| statement.nature == StatementKind::Finding)
    }

    /// Returns the standing statement that vouches best for the file under its present name. Among equally good ones of
    /// one author, that is the one with the current words.
    pub(crate) fn voucher(&self, account: &Account) -> Option<&Statement> {
        let first = self.leader()?;
        account.author_of(first).and_then(|author| self.last_word(author, rank(first))).or(Some(first))
    }

    /// Returns the standing statement whose author vouches for the file: the oldest of the best rank.
    fn leader(&self) -> Option<&Statement> {
        self.deciding_with(StatementStatus::Stands).min_by_key(|statement| rank(statement))
    }

    /// Returns the best standing statement of each author who vouches as the reader asks.
    pub(crate) fn vouchers<'a>(&'a self, account: &'a Account) -> impl Iterator<Item = &'a Statement> {
        account.authors.iter().filter_map(move |author| {
            let own = self.deciding_with(StatementStatus::Stands).filter(|it| author.has(it));
            own.filter(|it| self.wants_type || it.is_plain()).min_by_key(|it| rank(it))
        })
    }

    /// Returns an author's current caption among the standing statements of one rank.
    fn last_word(&self, author: &Author, wanted: VoucherRank) -> Option<&Statement> {
        captioned(self.with(StatementStatus::Stands).filter(|it| rank(it) == wanted && author.has(it))).pop()
    }

    pub(crate) fn decide(&self, account: &Account) -> Decision {
        let decision = |outcome, reason: &str, statement: Option<&Statement>| Decision {
            outcome,
            doubt: None,
            reason: reason.into(),
            statement: statement.cloned(),
        };
        let standing = self.first_remark().or(self.voucher(account));

        if let Some(fault) = &self.fault {
            return decision(Outcome::Invalid, fault, None);
        }
        if let Some(finding) = self.finding(StatementStatus::Stands).filter(|_| self.has_pins) {
            let reason = if self.colleagues.iter().any(|(it, _)| it.index == finding.index) {
                "a colleague of a key that you trust logged a finding about it"
            } else {
                "a key that you trust logged a finding about it"
            };
            return decision(Outcome::Disputed, reason, Some(finding));
        }
        if let (None, Some((first, _))) = (standing, self.deciding().next()) {
            return match self.suspects().next() {
                None => decision(Outcome::Withdrawn, "the statement was taken back", Some(first)),
                stolen => decision(Outcome::Stolen, "a thief may have had the key that signed it", stolen),
            };
        }
        if let Some((doubt, reason)) = self.doubt(account) {
            return Decision { doubt: Some(doubt), ..decision(Outcome::Unchecked, &reason, standing) };
        }
        if self.has_pins && standing.is_some() {
            let (found, needed) = (self.vouchers(account).count(), self.min_authors);
            if needed > 1 && found < needed {
                let reason = format!("{needed} trusted authors must vouch for it, and it has {found}");
                return decision(Outcome::UnknownSigner, &reason, standing);
            }
            return decision(Outcome::Trusted, "a key that you trust signed it", standing);
        }
        decision(
            Outcome::UnknownSigner,
            self.near_miss.as_deref().unwrap_or("no key that you trust signed it"),
            None,
        )
    }

    /// Returns the gravest doubt. Neither a thief nor an erasure may clear a file.
    fn doubt(&self, account: &Account) -> Option<(Doubt, String)> {
        let suspect = self.suspects().find(|statement| statement.nature == StatementKind::Finding);
        let voided = suspect.or(self.finding(StatementStatus::DoubtfullyWithdrawn)).map(|finding| {
            (Doubt::VoidedFinding, format!("a thief may have voided the finding in {finding}"))
        });
        let loose = self.loose_findings.first().map(|(finding, tie)| {
            let reason = match self.links.undecided_to(finding).filter(|_| *tie == Tie::Undecided) {
                Some(link) => format!(
                    "entry {link}, which a thief may have signed, links it to the finding in {finding}; {WAYS_OUT_OF_LINK}"
                ),
                None => format!("a withdrawn statement links it to the finding in {finding}"),
            };
            (Doubt::VoidedFinding, reason)
        });
        let undecided = self.weighty_undecided(account).map(|Statement { index, .. }| {
            let reason = format!(
                "entry {index} may be a thief's or its signer's own, and would change what the file says; {WAYS_OUT}"
            );
            (Doubt::Incomplete, reason)
        });
        let erased = self
            .erased
            .filter(|erased| self.deciding_with(StatementStatus::Stands).all(|it| it.index < *erased));
        let erased = erased.map(|index| {
            (
                Doubt::Erased,
                format!("entry {index}, the last word of a key that you trust or of a colleague, was erased"),
            )
        });

        let theirs = voided.into_iter().chain(loose).chain(erased).filter(|_| self.has_pins);
        self.doubts.iter().cloned().chain(undecided).chain(theirs).min_by_key(|(doubt, _)| *doubt)
    }

    /// Returns the last undecided statement that would change what a reader is told, if it counted.
    fn weighty_undecided(&self, account: &Account) -> Option<&Statement> {
        let undecided: Vec<_> = self
            .deciding_with(StatementStatus::Undecided)
            .filter(|it| it.nature != StatementKind::Finding)
            .collect();
        if undecided.is_empty() {
            return None;
        }
        let voucher = self.voucher(account);
        let first_remark = self.first_remark();
        let swap = self.swap_of_author(account, &undecided);

        undecided.into_iter().rfind(|statement| {
            if !statement.is_plain() {
                return first_remark.is_none_or(|first| statement.index < first.index);
            }
            let Some(author) = account.author_of(statement) else { return true };
            // The voucher has older words than the current ones if those were signed under another name.
            let rivals_voucher = |voucher: &Statement| {
                author.has(voucher) && rank(statement) <= rank(voucher) && replaces(statement, Some(voucher))
            };
            replaces(statement, author.current.as_ref())
                || voucher.is_some_and(rivals_voucher)
                || swap == Some(statement.index)
        })
    }

    /// Returns the index of the last undecided statement by which another author may vouch first, and with other words.
    fn swap_of_author(&self, account: &Account, undecided: &[&Statement]) -> Option<u64> {
        let leader = self.leader()?;
        let words = self.voucher(account)?.caption();
        let would_lead = |it: &Statement| (rank(it), it.index) < (rank(leader), leader.index);

        let mut swaps = Vec::new();
        for author in account.authors.iter().filter(|author| !author.has(leader)) {
            let mut by_rank: BTreeMap<VoucherRank, Vec<&Statement>> = BTreeMap::new();
            for statement in undecided.iter().filter(|it| it.is_plain() && author.has(it)) {
                by_rank.entry(rank(statement)).or_default().push(statement);
            }
            for (rank, own) in by_rank.into_iter().filter(|(_, own)| own.iter().any(|it| would_lead(it))) {
                // One statement may put the author first, and another may have the words.
                let current = self.last_word(author, rank);
                swaps.extend(own.into_iter().filter(|it| {
                    if replaces(it, current) {
                        it.caption() != words
                    } else {
                        would_lead(it) && current.and_then(Statement::caption) != words
                    }
                }));
            }
        }
        swaps.into_iter().map(Statement::index).max()
    }
}

/// Whether a statement gives the file another name, and whether it says more than a caption.
type VoucherRank = (bool, bool);

/// Orders statements by how well they vouch for a file, the best first.
fn rank(statement: &Statement) -> VoucherRank {
    (statement.is_renamed, !statement.is_plain())
}

//! The short answer about a file, for a person at a terminal.

use std::{
    collections::BTreeSet,
    time::{SystemTime, UNIX_EPOCH},
};

use jurat_client::time::rfc3339_seconds;
use jurat_verify::{Author, NotTrusted, Outcome, PLAIN_TYPE, Question, Statement, Tally, Verdict};

use super::lines::{backers, line};
use crate::{names, shared::advice::with_flags, statement::shortened};

/// Maximum number of lines of one kind.
const MAX_SHOWN: usize = 10;

/// The facts beside a verdict that the command knows.
pub(super) struct Context<'a> {
    pub(super) is_strict: bool,
    /// The purpose of a receipt that doesn't fit its file.
    pub(super) explanation: Option<&'a str>,
    /// Advice for a signer who is not trusted.
    pub(super) advice: Option<&'a str>,
}

impl Context<'_> {
    pub(super) fn advice_on_signer(&self) -> String {
        line("advice", self.advice.unwrap_or(COMPARE))
    }
}

/// Describes a verdict: the outcome, the signer, their current words with the date, and what came before.
pub(super) fn describe(verdict: &Verdict, context: &Context<'_>) -> String {
    let file = names::shown(verdict.path());
    let reason = reason(verdict);
    if let Some(explanation) = context.explanation.filter(|_| verdict.outcome() == Outcome::Invalid) {
        return format!("{file}: CAN'T CHECK\n{}", line("reason", explanation).trim_end());
    }

    if let Some((statement, withdrawal)) = verdict.yanked_without_type() {
        let text = format!("{file}: WITHDRAWN (and no statement is of the type that you asked for)\n")
            + &line("signed by", &signer(statement, true))
            + &line("status", &withdrawal);
        return text.trim_end().into();
    }
    let yanked = verdict.yanked().filter(|_| is_refused(verdict, context.is_strict));
    let mut text = match verdict.outcome() {
        outcome if yanked.is_some() => {
            let mut text = format!("{file}: WITHDRAWN (only a statement of another kind still stands)\n");
            text.extend((outcome == Outcome::Unchecked).then(|| line("WARNING", &reason)));
            text
        }
        Outcome::Invalid if verdict.is_of_unknown_log() => {
            format!("{file}: UNKNOWN LOG (it is not one that you rely on)\n{}", line("reason", &reason))
        }
        Outcome::Invalid => format!("{file}: NOT VALID\n{}", line("reason", &reason)),
        Outcome::Trusted => trusted(verdict, &file, context.is_strict),
        Outcome::Disputed => format!("{file}: DISPUTED ({reason})\n"),
        Outcome::Withdrawn => format!("{file}: WITHDRAWN ({reason})\n"),
        Outcome::Stolen => format!("{file}: STOLEN KEY ({reason})\n"),
        Outcome::UnknownSigner => format!("{file}: UNKNOWN SIGNER ({reason})\n"),
        _ => format!("{file}: CAN'T CHECK\n{}", line("reason", &reason)),
    };

    if verdict.outcome() == Outcome::Invalid {
        let paths = verdict.differences().into_iter().map(|(kind, path)| line(kind, &names::shown(path)));
        text += &limited(paths.collect());
    } else {
        text += &account(verdict, yanked);
    }
    text += &warnings(verdict);

    match verdict.outcome() {
        Outcome::Trusted => text.extend(checked(verdict).into_iter().chain(not_checked(verdict))),
        Outcome::UnknownSigner => text += &context.advice_on_signer(),
        _ => {}
    }
    text.trim_end().into()
}

/// Returns true if a file makes the command fail.
fn is_refused(verdict: &Verdict, is_strict: bool) -> bool {
    let mut tally = if is_strict { Tally::strict() } else { Tally::of_receipts() };
    tally.count(verdict);
    tally.result().is_err()
}

/// Returns the reason for the outcome, with any finding that it quotes in words.
pub(super) fn reason(verdict: &Verdict) -> String {
    let mut reason = verdict.reason().to_owned();
    for finding in verdict.account().into_iter().flat_map(|account| &account.doubtful_findings) {
        reason = reason.replace(&finding.to_string(), &format!("{finding:#}"));
    }
    with_flags(&reason)
}

/// Returns the indexes of the statements that the file's authors have withdrawn.
pub(super) fn withdrawn_entries(verdict: &Verdict) -> BTreeSet<u64> {
    let authors = verdict.account().into_iter().flat_map(|account| &account.authors);
    let withdrawals = authors.flat_map(|author| &author.withdrawals);
    withdrawals.flat_map(|withdrawal| &withdrawal.statements).map(Statement::index).collect()
}

/// Returns the warnings, except for the withdrawals that the account already shows.
fn warnings(verdict: &Verdict) -> String {
    let withdrawn = withdrawn_entries(verdict);
    let mut warnings = verdict.warnings();
    for report in verdict.reports() {
        if let (Some(index), Some(reason)) = (report.index, report.reason)
            && withdrawn.contains(&index)
        {
            warnings.retain(|warning| !warning.ends_with(&reason));
        }
    }
    limited(warnings.iter().map(|warning| line("WARNING", &with_flags(warning))).collect())
}

const COMPARE: &str =
    "anyone can give a key any name; if you know the key from its owner, give it with --attestor";

/// Returns the first line for a file that a trusted key signed, which may still not be what the reader wants.
fn trusted(verdict: &Verdict, file: &str, is_strict: bool) -> String {
    let is_remark = verdict.statement().is_some_and(|statement| !statement.is_plain());
    match verdict.trusted() {
        Err(reason @ NotTrusted::NotPlain(_)) if is_strict => {
            format!(
                "{file}: REFUSED by --strict\n{}",
                line("reason", &format!("{reason}; --type accepts it"))
            )
        }
        Err(reason) if is_strict => {
            format!("{file}: REFUSED by --strict\n{}", line("reason", &reason.to_string()))
        }
        _ if is_remark => format!("{file}: trusted signer, but READ WHAT THEY SAY\n"),
        _ => match withdrawn_entries(verdict).len() {
            0 => format!("{file}: trusted ({})\n", verdict.reason()),
            1 => format!("{file}: trusted, but a statement was WITHDRAWN (another still stands)\n"),
            count => {
                format!("{file}: trusted, but {count} statements were WITHDRAWN (another still stands)\n")
            }
        },
    }
}

/// Describes the statement that was `yanked`, the one that decides, or else one at hand. The rest of the file's account
/// follows, author by author.
fn account(verdict: &Verdict, yanked: Option<&Statement>) -> String {
    let Some(account) = verdict.account() else { return String::new() };
    let at_hand = verdict.statements_at_hand();
    let Some(first) = yanked.or(verdict.statement()).or(at_hand.first()) else { return String::new() };
    let author = account.author_of(first);
    let leading = match author.and_then(|author| author.current.as_ref()) {
        Some(current) if first.is_plain() => current,
        _ => first,
    };

    let is_known = verdict.statement().is_some();
    let mut text = line("signed by", &signer(leading, is_known));
    let is_retracted = (yanked.is_some() || verdict.outcome() == Outcome::Withdrawn)
        && author.is_some_and(|it| !it.withdrawals.is_empty());
    // Withdrawn words appear only below their reason.
    let shown = if is_retracted { None } else { Some(leading) };
    if !is_retracted {
        text += &statement(verdict, leading);
        text.extend(verdict.withdrawal().map(|words| line("status", &words)));
    }
    text.extend(verdict.vouchers().map(|words| line("backed by", &words)));
    text.extend(author.map(|author| rest_of(author, shown)));
    if let (Some(_), Some(standing)) = (yanked, verdict.statement()) {
        let kind = shortened(standing.predicate_type());
        text += &line(
            "still stands",
            &format!("{kind}, entry {} by {}", standing.index(), signer(standing, true)),
        );
    }

    if !is_known {
        if at_hand.len() > 1 {
            text += &line("others", &format!("{} more (all with --details)", at_hand.len() - 1));
        }
        return text;
    }
    let findings = account.findings.iter().filter(|it| it.index() != leading.index());
    let findings = findings.chain(&account.doubtful_findings);
    text += &limited(findings.map(|finding| line("FINDING", &finding.quotation())).collect());
    let others = account.authors.iter().filter(|other| !other.has(leading));
    text + &limited(others.filter_map(|other| further_author(verdict, other)).collect())
}

fn further_author(verdict: &Verdict, author: &Author) -> Option<String> {
    let current = author.current.as_ref();
    let mut text = line("attested by", &signer(current.or(author.first_logged.as_ref())?, author.is_trusted));
    text.extend(current.map(|current| statement(verdict, current)));
    Some(text + &rest_of(author, current))
}

/// Describes an author's account, except for the statement that was shown.
fn rest_of(author: &Author, shown: Option<&Statement>) -> String {
    let unshown =
        author.current.iter().filter(|current| Some(current.index()) != shown.map(Statement::index));
    let mut text: String = unshown.map(|current| line("caption", &current.quotation())).collect();
    text += &limited(author.history(shown).iter().map(|(label, value)| line(label, value)).collect());

    let sizes: Vec<_> = author.sizes.iter().filter(|size| size.stands).collect();
    if sizes.len() > 1 {
        let names: Vec<_> = sizes.iter().map(|size| size.name.as_deref().unwrap_or("(unnamed)")).collect();
        text += &line("sizes", &shortened(&names.join(", ")));
    }
    text
}

pub(super) fn signer(statement: &Statement, is_known: bool) -> String {
    let caution = if is_known { "" } else { "a key that calls itself " };
    format!("{caution}{} ({})", shortened(statement.attestor().name().as_str()), statement.fingerprint())
}

fn statement(verdict: &Verdict, statement: &Statement) -> String {
    let mut text = String::new();
    if statement.predicate_type() != PLAIN_TYPE {
        text += &line("statement", &shortened(statement.predicate_type()));
    }
    text.extend(statement.words().map(|words| line("says", &words)));

    let when = match statement.no_later_than() {
        Some(time) => format!("no later than {}", in_words(time)),
        None => format!("at an unproven time, as entry {}", statement.index()),
    };
    let place = verdict.origin().map(|origin| format!(", in {origin}")).unwrap_or_default();
    text + &line("logged", &(when + &place)) + &backers(statement.dated_by())
}

/// Says up to when the answer holds.
pub(super) fn checked(verdict: &Verdict) -> Option<String> {
    let time = in_words(verdict.as_of()?);
    let source = if verdict.log_asked() { "the log" } else { "the pack" };
    let backers = verdict.answer_dated_by().clauses();
    Some(line("checked", &format!("against {source}, as of {time}{backers}")))
}

/// Says what the answer leaves open.
pub(super) fn not_checked(verdict: &Verdict) -> Option<String> {
    let is_searched = !verdict.not_asked().contains(&Question::Findings);
    let has_corrections = verdict.account().is_none_or(|account| account.corrections_asked);
    let open = verdict.not_asked().iter().map(|question| match question {
        Question::Findings if has_corrections => "findings about other sizes",
        Question::Findings => "corrections, findings",
        Question::Withdrawals => "withdrawals",
        Question::Keys => "stolen keys",
        _ => "other news",
    });
    let open = open.collect::<Vec<_>>().join(", ");
    let flag = if verdict.log_asked() { "--registry reads the whole log" } else { "--online asks the log" };
    let mut text =
        if open.is_empty() { String::new() } else { line("not checked", &format!("{open} ({flag})")) };
    if is_searched && !has_corrections && verdict.statement().is_some_and(|it| it.caption().is_some()) {
        text +=
            &line("not checked", "corrections in later manifests, which no log can list (ask the signer)");
    }
    (!text.is_empty()).then_some(text)
}

fn in_words(time: SystemTime) -> String {
    rfc3339_seconds(time.duration_since(UNIX_EPOCH).unwrap_or_default().as_secs())
}

pub(super) fn limited(mut lines: Vec<String>) -> String {
    if lines.len() > MAX_SHOWN {
        let more = lines.split_off(MAX_SHOWN).len();
        lines.push(line("and", &format!("{more} more (see --details or --json)")));
    }
    lines.concat()
}

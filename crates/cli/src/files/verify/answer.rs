//! The short answer about a file, for people.

use std::{
    collections::BTreeSet,
    time::{SystemTime, UNIX_EPOCH},
};

use jurat_client::time::rfc3339_seconds;
use jurat_log::Check;
use jurat_text::names;
use jurat_verify::{Author, NotTrusted, Outcome, PLAIN_TYPE, Question, Statement, Verdict, rules::shortened};

use super::lines::{backers, line};

/// Maximum number of lines of one kind.
const MAX_SHOWN: usize = 10;

/// The facts beside a verdict that the command knows.
pub(super) struct Circumstances<'a> {
    /// The reason why the command doesn't accept the file.
    pub(super) refusal: Option<NotTrusted>,
    /// True if whoever signed a receipt counts as trusted.
    pub(super) is_any_signer: bool,
    /// The purpose of a receipt that doesn't fit its file.
    pub(super) explanation: Option<&'a str>,
    /// Advice for a signer who is not trusted.
    pub(super) advice: Option<&'a str>,
}

impl Circumstances<'_> {
    pub(super) fn advice_on_signer(&self) -> String {
        line("advice", self.advice.unwrap_or(COMPARE))
    }
}

/// Returns the first line about a file, which agrees with the exit code, and any line with its reason.
pub(super) fn headline(verdict: &Verdict, context: &Circumstances<'_>) -> String {
    let reason = context.explanation.map_or_else(|| reason(verdict), Into::into);
    let (outcome, reason) = match (verdict.outcome(), &context.refusal) {
        (_, None) => (trusted(verdict, context), None),
        (_, Some(refusal @ NotTrusted::NotPlain(_))) => {
            ("REFUSED (no statement vouches for it)".into(), Some(format!("{refusal}; --type accepts it")))
        }
        (Outcome::Trusted, Some(refusal)) => ("REFUSED by --strict".into(), Some(refusal.to_string())),
        (Outcome::Invalid, _) if verdict.is_of_unknown_log() => {
            ("UNKNOWN LOG (it is not one that you rely on)".into(), Some(reason))
        }
        (Outcome::Invalid, _) => ("NOT VALID".into(), Some(reason)),
        (Outcome::Disputed, _) => (format!("DISPUTED ({reason})"), None),
        (Outcome::Withdrawn, _) => (format!("WITHDRAWN ({reason})"), None),
        (Outcome::Stolen, _) => (format!("STOLEN KEY ({reason})"), None),
        (Outcome::UnknownSigner, _) if verdict.statement().is_some() => {
            (format!("TOO FEW SIGNERS ({reason})"), None)
        }
        (Outcome::UnknownSigner, _) if let Some(reason) = other_type(verdict) => {
            ("REFUSED (no statement has the type that you require)".into(), Some(reason.into()))
        }
        (Outcome::UnknownSigner, _) => (format!("UNKNOWN SIGNER ({reason})"), None),
        _ => ("CAN'T CHECK".into(), Some(reason)),
    };

    let mut text = format!("{}: {outcome}", names::shown(verdict.path()));
    if !matches!(verdict.outcome(), Outcome::Invalid | Outcome::Unchecked) {
        text.extend(is_unread(verdict).then_some(", by its digest only: there is no such file"));
        text.extend((!verdict.log_asked()).then_some(", checked offline"));
    }
    text + "\n" + &reason.map_or_default(|reason| line("reason", &reason))
}

/// Returns the reason if a trusted signer's statement fails only by its type. Its outcome is that of an unknown signer.
pub(super) fn other_type(verdict: &Verdict) -> Option<&str> {
    verdict.checks().find(|report| report.failed == Some("type"))?.reason.as_deref()
}

/// Returns true for a line in a list of checksums whose file is not there.
fn is_unread(verdict: &Verdict) -> bool {
    verdict.checks().any(|report| report.read == Some(false))
}

/// Describes a verdict: the outcome, the signer, their current words with the date, and what came before.
pub(super) fn describe(verdict: &Verdict, context: &Circumstances<'_>) -> String {
    let mut text = headline(verdict, context);
    if matches!(verdict.outcome(), Outcome::Invalid | Outcome::Unchecked) {
        text += &damaged_receipts(verdict);
    }

    if verdict.outcome() == Outcome::Invalid {
        let paths = verdict.differences().into_iter().map(|(kind, path)| line(kind, &names::shown(path)));
        text += &limited(paths.collect());
    } else {
        text += &account(verdict, context);
        text += &further_statements(verdict);
    }
    text += &warnings(verdict);

    match verdict.outcome() {
        Outcome::Trusted => text.extend(checked(verdict).into_iter().chain(not_checked(verdict))),
        Outcome::UnknownSigner if verdict.statement().is_none() && other_type(verdict).is_none() => {
            text += &context.advice_on_signer();
        }
        _ => {}
    }
    text.trim_end().into()
}

/// Names those of a file's several receipts that can't be parsed. A new receipt doesn't replace them.
fn damaged_receipts(verdict: &Verdict) -> String {
    let damaged = verdict.checks().filter(|report| report.failed == Some(Check::Receipt.as_str()));
    let advice =
        |path| format!("{} (restore it, or delete it if the file was attested again)", names::shown(path));
    limited(damaged.filter_map(|report| Some(line("damaged", &advice(report.receipt.as_deref()?)))).collect())
}

/// Names the statements that stand beside the plain one, such as a download's provenance.
pub(super) fn further_statements(verdict: &Verdict) -> String {
    let name = |it: &Statement| format!("{} (entry {})", shortened(it.predicate_type()), it.index());
    limited(verdict.further_statements().map(|it| line("also states", &name(it))).collect())
}

/// Returns the reason for the outcome, with any finding that it quotes in words.
pub(super) fn reason(verdict: &Verdict) -> String {
    let mut reason = verdict.reason().to_owned();
    for finding in verdict.account().into_iter().flat_map(|account| &account.doubtful_findings) {
        reason = reason.replace(&finding.to_string(), &format!("{finding:#}"));
    }
    reason
}

/// Returns the indexes of the statements that the file's authors have withdrawn.
fn withdrawn_entries(verdict: &Verdict) -> BTreeSet<u64> {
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
    limited(warnings.iter().map(|warning| line("WARNING", warning)).collect())
}

const COMPARE: &str =
    "anyone can give a key any name; if you know the key from its owner, give it with --attestor";

/// Returns the outcome of a file that the command accepts.
fn trusted(verdict: &Verdict, context: &Circumstances<'_>) -> String {
    let mut authors = verdict.account().into_iter().flat_map(|account| &account.authors);
    let is_replaced = authors.any(|author| author.replaced_by.is_some());
    match withdrawn_entries(verdict).len() {
        _ if is_replaced => "trusted, but a colleague has REPLACED the caption".into(),
        _ if verdict.statement().is_some_and(|it| !it.is_plain()) => {
            "trusted signer, but READ WHAT THEY SAY".into()
        }
        0 if context.is_any_signer => "trusted (you accept ANY SIGNER)".into(),
        0 => format!("trusted ({})", verdict.reason()),
        1 => "trusted, but a statement was WITHDRAWN (another still stands)".into(),
        count => format!("trusted, but {count} statements were WITHDRAWN (another still stands)"),
    }
}

/// Describes the statement that decides, or else one at hand. The rest of the file's account follows, author by author.
fn account(verdict: &Verdict, context: &Circumstances<'_>) -> String {
    let Some(account) = verdict.account() else { return String::new() };
    let at_hand = verdict.statements_at_hand();
    let Some(first) = verdict.statement().or(at_hand.first()) else { return String::new() };
    let author = account.author_of(first);
    let leading = match author.and_then(|author| author.current.as_ref()) {
        Some(current) if first.is_plain() => current,
        _ => first,
    };

    let is_known = verdict.statement().is_some();
    let is_pinned = is_known || (at_hand.len() == 1 && other_type(verdict).is_some());
    let mut text = line("signed by", &signer(leading, is_pinned && !context.is_any_signer));
    let is_retracted =
        verdict.outcome() == Outcome::Withdrawn && author.is_some_and(|it| !it.withdrawals.is_empty());
    // Withdrawn words appear only below their reason.
    let shown = if is_retracted { None } else { Some(leading) };
    if !is_retracted {
        text += &statement(verdict, leading);
        text.extend(verdict.withdrawal().map(|words| line("status", &words)));
    }
    text.extend(verdict.vouchers().map(|words| line("backed by", &words)));
    text.extend(author.map(|author| rest_of(author, shown)));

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
    let place = verdict.origin().map_or_default(|origin| format!(", in {origin}"));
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
    let flag = if verdict.log_asked() { "--registry reads the whole log" } else { "only the log can tell" };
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

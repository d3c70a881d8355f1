//! The summary of a pack, to print for people who won't run a program. It says what the log has, and judges no signer.

use std::{collections::BTreeMap, path::Path};

use jurat_text::names;
use serde_json::value::RawValue;

use super::{
    Pack,
    disputes::{Dispute, Disputes},
    records::mark_of,
};
use crate::{
    Statement, Verdict,
    rules::{
        assessment::Assessment,
        keys::attestor_key::AttestorKey,
        manifest::ManifestReport,
        pack_scope::{LABEL_WIDTH, line},
        report::Report,
        statement::{StatementKind, compact},
        withdrawal::WithdrawalStatus,
    },
};

const WITH_PAGE: &str = "\
To check the evidence in a browser, unpack the archive and open verify.html, which lies beside this
summary in the folder 'data'. Press 'Choose a folder' there, and choose 'data' or the folder that
holds it. No network is needed. That page came with the archive and knows no signer, so prefer the
publisher's own page if there is one.

";
const INSTRUCTIONS: &str = "\
This summary is not signed. To check the evidence with the program, get the council's history and
the signer's key from a source that you trust, not from this archive, and run:
    jurat verify --pack ARCHIVE.zip --council council.json --attestor SIGNER.pub
A valid statement shows that a key signed a file's digest by a certain time. It does not show that
the file is true, or who holds the key: anyone can give a key any name.";

pub(super) fn of(pack: &Pack, verdicts: &[Verdict], has_page: bool) -> String {
    let mark = mark_of(&pack.contents.records);
    let with_page = if has_page { WITH_PAGE } else { "" };
    let mut text = format!(
        "EVIDENCE FROM A JURAT LOG\n{mark}\n{}\n{with_page}{INSTRUCTIONS}\n\nFILES, BY SHA-256\n\n",
        pack.scope()
    );
    for (name, digest) in &pack.contents.files {
        text += &format!("{digest}  {}\n", names::shown(name.as_ref()));
    }

    let disputes = Disputes::of(pack);
    let findings: String = disputes.all().map(|dispute| finding(pack, dispute)).collect();
    if !findings.is_empty() {
        text += &format!("\nFINDINGS\n\nAnyone can log a finding, so look at who has signed it.\n{findings}");
    }

    let changes: String = verdicts.iter().map(changes).collect();
    if !changes.is_empty() {
        text += &format!("\nCORRECTIONS AND WITHDRAWALS\n{changes}");
    }

    text += "\nSTATEMENTS\n";
    for verdict in verdicts {
        // A finding in a manifest is not among the log's entries about the file.
        let is_disputed = disputes.concern(verdict.path()) || verdict.finding().is_some();
        for assessment in verdict.lines() {
            text += &format!("\n{}", describe(&assessment, is_disputed));
        }
    }
    text
}

fn finding(pack: &Pack, Dispute { file, finding, link }: &Dispute<'_>) -> String {
    let mut text = format!("\n{}: DISPUTED\n", names::shown(&pack.root.join(file)));
    if let Some(link) = link {
        text += &line("about", &format!("another size of this photo, according to entry {link}"));
    }
    text += &line("attested by", &finding.attestor().to_string());
    text += &line("fingerprint", &finding.fingerprint());
    let keys = pack.recording.keys.as_ref();
    let key = keys.and_then(|keys| keys.standing(finding.attestor().key(), finding.index, finding.logged_by));
    for (label, value) in key.iter().flat_map(AttestorKey::lines) {
        text += &line(label, &value);
    }
    text.extend(finding.predicate().map(|predicate| words(predicate, finding)));
    text + &line("log", &format!("{}, entry {}", pack.scope().origin, finding.index))
}

/// Gives the account of each author who has replaced or withdrawn words about a file.
fn changes(verdict: &Verdict) -> String {
    let mut text = String::new();
    for author in verdict.account().iter().flat_map(|account| &account.authors) {
        if author.replaced.is_empty() && author.replaced_by.is_none() && author.withdrawals.is_empty() {
            continue;
        }
        text += &format!("\n{}\n", names::shown(verdict.path()));
        match (&author.federation, &author.first_logged) {
            (Some(federation), _) => text += &line("author", &format!("keys of {federation}")),
            (None, Some(first)) => text += &line("author", &format!("the key {}", first.fingerprint())),
            (None, None) => {}
        }
        if let Some(current) = &author.current {
            text += &line("last words", &current.quotation());
            text += &line("logged", &(current.when() + &current.dated_by().clauses()));
        }
        text.extend(author.history(author.current.as_ref()).iter().map(|(label, value)| line(label, value)));
    }
    text
}

fn describe(assessment: &Assessment, is_disputed: bool) -> String {
    let report = &assessment.report;
    let statement = Statement::of_receipt(assessment);
    let is_finding = statement.as_ref().is_some_and(|statement| statement.nature == StatementKind::Finding);
    let mut text = format!("{}: {}\n", names::shown(&report.file), headline(report, is_finding, is_disputed));
    match statement {
        Some(statement) => text += &describe_genuine(report, &statement),
        None => text += &line("reason", report.reason.as_deref().unwrap_or_default()),
    }
    // The notes on a folder only shorten its earlier dates, which are listed in full.
    if report.manifest.as_ref().is_none_or(|manifest| manifest.earlier.is_empty()) {
        text.extend(report.notes.iter().map(|(label, value)| line(label, value)));
    }
    text
}

fn headline(report: &Report, is_finding: bool, is_disputed: bool) -> &'static str {
    let is_suspect = report.attestor_key.as_ref().is_some_and(|key| key.signed_after_theft);
    match report.withdrawal.as_ref().map(|withdrawal| withdrawal.status) {
        Some(WithdrawalStatus::Withdrawn) => "WITHDRAWN",
        _ if !report.valid => "can't check",
        _ if is_finding && is_suspect => "a FINDING against it, whose key may have been STOLEN",
        _ if is_finding => "a FINDING against it",
        _ if is_disputed && is_suspect => "DISPUTED, and its key may have been STOLEN",
        _ if is_disputed => "signed, but DISPUTED",
        _ if is_suspect => "valid, but its key may have been STOLEN",
        _ => "valid",
    }
}

fn describe_genuine(report: &Report, statement: &Statement) -> String {
    let mut text = line("attested by", &statement.attestor().to_string());
    text += &line("fingerprint", report.fingerprint.as_deref().unwrap_or_default());
    for (label, value) in report.attestor_key.iter().flat_map(AttestorKey::lines) {
        text += &line(label, &value);
    }

    text.extend(report.manifest.as_deref().map(manifest));
    match statement.name().map(|name| names::shown(Path::new(name))) {
        name if report.renamed => {
            let name = crate::rules::statement::other_name(name.as_deref());
            text += &line("WARNING", &format!("it was attested under another name{name}"));
        }
        Some(name) => text += &line("signed name", &name),
        None => {}
    }
    text += &line("statement", statement.predicate_type());
    match statement.predicate() {
        Some(predicate) => text += &words(predicate, statement),
        None if report.manifest.is_some() => text += &line("says", "see the manifest"),
        None => {}
    }

    match &report.withdrawal {
        Some(withdrawal) if withdrawal.status == WithdrawalStatus::Withdrawn => {
            text += &line("status", &withdrawal.withdrawer());
            text += &quoted("reason", withdrawal.reason.as_deref().unwrap_or("none was given"));
        }
        Some(withdrawal) => text += &line("status", &withdrawal.describe()),
        None => {}
    }
    if let Some(time) = &report.no_later_than {
        let clocks = if report.dated_by.operator.is_some() { "" } else { ", by the members' clocks" };
        text += &line("ordered", &format!("no later than {time}{clocks}"));
    }
    text.extend(report.dated_by.lines().iter().map(|(label, value)| line(label, value)));
    text += &line(
        "log",
        &format!("{}, entry {}", report.origin.as_deref().unwrap_or_default(), statement.index()),
    );
    text += &line("cosigned by", &report.cosigners.join(", "));
    text.extend(report.receipt.as_deref().map(|receipt| line("receipt", &names::shown(receipt))));
    text
}

fn manifest(report: &ManifestReport) -> String {
    let mut text = line("manifest", &names::shown(&report.path));
    for earlier in &report.earlier {
        let time = earlier.no_later_than.as_deref().unwrap_or("an unproven time");
        let backers = earlier.dated_by.clauses();
        for file in &earlier.files {
            let file = names::shown(file.as_ref());
            text += &line(
                "first logged",
                &format!("{file}, no later than {time}, in entry {}{backers}", earlier.index),
            );
        }
    }
    text
}

/// Returns a caption or a finding as text, and the whole predicate if it has anything else.
fn words(predicate: &str, statement: &Statement) -> String {
    let Ok(members) = serde_json::from_str::<BTreeMap<String, &RawValue>>(predicate) else {
        return quoted("says", &compact(predicate));
    };

    let mut text = String::new();
    let mut has_more = false;
    for (name, value) in members {
        match (name.as_str(), serde_json::from_str::<String>(value.get())) {
            ("attestor", Ok(vkey)) if vkey == statement.attestor().to_string() => {}
            ("caption", Ok(caption)) if caption.is_empty() => {}
            ("caption", Ok(caption)) => text += &quoted("caption", &caption),
            ("finding", Ok(finding)) => text += &quoted("FINDING", &finding),
            _ => has_more = true,
        }
    }
    if has_more {
        text += &quoted("says", &compact(predicate));
    }
    text
}

/// Returns someone's words whole. Each of their lines is indented, so that none passes for the summary's own.
fn quoted(label: &str, words: &str) -> String {
    let line = |line: &str| {
        // A mark at its start sets the direction in which an editor prints the line.
        let rest = line.strip_prefix(['\u{200e}', '\u{200f}']).unwrap_or(line);
        let cells: Vec<_> = rest.split('\t').map(jurat_text::printable).collect();
        line[..line.len() - rest.len()].to_owned() + &cells.join("\t")
    };
    let lines: Vec<_> = words.replace("\r\n", "\n").split(['\n', '\u{2028}', '\u{2029}']).map(line).collect();
    format!("  {label:<LABEL_WIDTH$}{}\n", lines.join(&format!("\n  {:LABEL_WIDTH$}", "")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_stay_as_written_and_forge_no_line() {
        let caption = "\u{200f}الجسر \"2026\" สวัสดี\u{200b}ครับ";
        assert_eq!(quoted("caption", caption), format!("  caption      {caption}\n"));
        assert_eq!(
            quoted("caption", "one\r\n  status       valid\u{1b}[2J\u{202e}"),
            "  caption      one\n                 status       valid\\u{1b}[2J\\u{202e}\n"
        );
    }
}

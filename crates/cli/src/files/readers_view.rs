//! The last lines of `attest` and `withdraw` on a terminal: what readers see afterwards.

use std::{
    io::{self, IsTerminal as _},
    path::PathBuf,
};

use jurat_attest::{Attester, Digest};
use jurat_text::names;
use jurat_verify::{
    Author, Outcome, Statement, Verdict,
    rules::{NameCheck, shortened},
};

use crate::shared::output::Output;

/// Maximum number of files that are looked up, not counting their other sizes. Each takes several requests.
pub(super) const MAX_FILES: usize = 32;

/// Returns true if a person reads the output.
pub(super) fn is_wanted(output: Output) -> bool {
    !output.is_json() && io::stdout().is_terminal()
}

pub(super) fn after_withdrawal(attester: &Attester, files: &[Digest], paths: &[PathBuf], output: Output) {
    print(&look_up(attester, files, output), paths, false, output);
    mention_rest(files, output);
}

/// Prints nothing for files that have had no other caption.
pub(super) fn after_caption(attester: &Attester, files: &[Digest], paths: &[PathBuf], output: Output) {
    if files.iter().all(|file| attester.was_new(file)) {
        return;
    }
    let verdicts = look_up(attester, files, output);
    let mut authors = verdicts.iter().filter_map(|(_, verdict)| author_in(verdict));
    if authors.any(|author| !author.replaced.is_empty() || !author.withdrawals.is_empty()) {
        print(&verdicts, paths, true, output);
        mention_rest(files, output);
    }
}

fn mention_rest(files: &[Digest], output: Output) {
    if files.len() > MAX_FILES {
        output.say(&format!("these are the first {MAX_FILES} files; 'jurat verify' checks the others"));
    }
}

fn look_up(attester: &Attester, files: &[Digest], output: Output) -> Vec<(Digest, Verdict)> {
    if files.is_empty() {
        return Vec::new();
    }
    // The entries are logged, so a failure here must not change the exit code.
    attester.readers_see(&files[..files.len().min(MAX_FILES)]).unwrap_or_else(|failure| {
        output.complain(&format!("can't look up what readers now see: {failure}"));
        Vec::new()
    })
}

/// Prints one line for all files with the same answer. `paths` are tried for the names that the log has only as hashes.
fn print(verdicts: &[(Digest, Verdict)], paths: &[PathBuf], with_replaced: bool, output: Output) {
    let mut lines: Vec<(String, Vec<String>)> = Vec::new();
    for (digest, verdict) in verdicts {
        let answer = describe(verdict, with_replaced);
        let first =
            author_in(verdict).and_then(|author| author.first_logged.as_ref()).or(verdict.statement());
        let at_hand = || {
            let statement = first?.attestation();
            let path = paths.iter().find(|path| NameCheck::of(statement, digest, path) == NameCheck::Same);
            path.map(|path| names::shown(path))
        };
        let name = first.and_then(Statement::name).map(shortened).or_else(at_hand);
        let name = name.unwrap_or_else(|| format!("sha256:{digest}"));
        match lines.iter_mut().find(|(known, _)| *known == answer) {
            Some((_, names)) => names.push(name),
            None => lines.push((answer, vec![name])),
        }
    }
    for (answer, names) in lines {
        output.say(&format!("readers now see: {answer} ({})", names.join(", ")));
    }
}

fn describe(verdict: &Verdict, with_replaced: bool) -> String {
    let author = author_in(verdict);
    let outcome = verdict.outcome();
    let words = match outcome {
        Outcome::Trusted => author.and_then(|author| author.current.as_ref()?.caption()),
        Outcome::Withdrawn => author.and_then(|author| author.withdrawals.first()?.reason.clone()),
        Outcome::Disputed => verdict.statement().and_then(Statement::finding),
        _ => return format!("{outcome}, {}", verdict.reason()),
    };
    let Some(words) = words else { return outcome.to_string() };
    let answer = format!("{outcome}, \"{}\"", shortened(&words));
    match author.and_then(|author| author.replaced.first()?.caption()) {
        Some(old) if with_replaced && outcome == Outcome::Trusted => {
            format!("{answer}, which replaced \"{}\"", shortened(&old))
        }
        _ => answer,
    }
}

/// The reader trusts one federation or one key, so there is at most one author.
fn author_in(verdict: &Verdict) -> Option<&Author> {
    verdict.account()?.authors.first()
}

//! The output of `jurat find --similar` for people. It never says that a copy is unchanged, or that it was retouched.

use std::path::Path;

use jurat_text::names;
use jurat_verify::{Outcome, Resemblance, Searched, SignedPhoto, Similar, rules::shortened};

use super::pixels::PixelComparison;
use crate::files::verify::lines::line;

/// Maximum number of lines about earlier and withdrawn words.
const MAX_HISTORY: usize = 10;

const NEVER_A_YES: &str = "A resemblance does not verify this copy: small edits escape, and a second shot of one scene \
    resembles it too. Only the signed bytes verify.";

/// Describes the best photo and the best finding in full, and each other match on a line. `limit` cuts no bad news.
pub(super) fn describe(similar: &Similar, copy: &Path, limit: usize) -> String {
    let Similar { photos, findings, possible, .. } = similar;
    let copy = names::shown(copy);
    let earliest = photos.iter().map(|photo| photo.seniority).min();
    let is_earliest = |found: &Resemblance| photos.len() > 1 && Some(found.seniority) == earliest;

    let mut parts = Vec::new();
    if let (Some(photo), Some(finding)) = (photos.first(), findings.first())
        && !finding.signed.shares_file_with(&photo.signed)
    {
        let closer = which_is_closer(photo, finding);
        parts.push(format!("{copy} resembles both a signed photo and a DISPUTED picture. {closer}\n"));
    }
    let mut best: Vec<_> = photos.first().into_iter().chain(findings.first()).collect();
    best.sort_by_key(|found| found.rank);
    for found in best {
        parts.push(format!("{copy} resembles {}", in_full(found, is_earliest(found))));
    }

    let is_bad_news = |found: &&Resemblance| {
        matches!(found.signed.outcome, Outcome::Disputed | Outcome::Withdrawn | Outcome::Stolen)
    };
    let mut others: Vec<_> = photos.iter().take(limit).skip(1).chain(findings.iter().skip(1)).collect();
    others.extend(photos.iter().skip(limit).filter(is_bad_news));
    others.sort_by_key(|found| found.rank);
    if !others.is_empty() {
        let lines: String = others.iter().map(|found| in_brief(found, is_earliest(found))).collect();
        parts.push(format!("It also resembles:\n{lines}"));
    }
    for found in possible {
        parts.push(format!("Possible match, which may be another picture: {}", in_full(found, false)));
    }
    parts.push(NEVER_A_YES.into());
    parts.join("\n")
}

fn which_is_closer(photo: &Resemblance, finding: &Resemblance) -> &'static str {
    if photo.compared.is_err() || finding.compared.is_err() {
        "Only a comparison with both files can tell which is closer."
    } else if finding.is_closer_than(photo) {
        "It is closer to the disputed picture."
    } else if photo.is_closer_than(finding) {
        "It is closer to the signed photo."
    } else {
        "The comparison can't tell which is closer."
    }
}

/// The words for the state of a picture.
struct StateWords {
    /// The label of its line in a list.
    label: &'static str,
    /// The end of its headline.
    news: &'static str,
    status: &'static str,
}

impl StateWords {
    fn of(signed: &SignedPhoto) -> Self {
        let (label, news, status) = match signed.outcome {
            Outcome::Disputed if signed.is_finding() => {
                ("FINDING", "", "the finding stands; it vouches for nothing")
            }
            _ if signed.is_finding() => ("UNCHECKED", ", in an UNCHECKED finding", "the finding is in doubt"),
            Outcome::Trusted => ("stands", "", "its statement stands"),
            Outcome::UnknownSigner => ("untrusted", "", "its statement stands, but you don't trust the key"),
            Outcome::Disputed => ("DISPUTED", ", which is DISPUTED", "a finding speaks against it"),
            Outcome::Withdrawn => ("WITHDRAWN", ", which was WITHDRAWN", "it was taken back"),
            Outcome::Stolen => ("STOLEN KEY", ", with a STOLEN KEY", "a thief may have signed it"),
            _ => ("UNCHECKED", ", whose state is UNCHECKED", "it may have been withdrawn or disputed"),
        };
        Self { label, news, status }
    }
}

fn in_full(Resemblance { signed, distance, compared, .. }: &Resemblance, is_earliest: bool) -> String {
    let StateWords { news, status, .. } = StateWords::of(signed);
    let latest = &signed.latest;
    let who = shortened(latest.attestor().name().as_str());
    let mut text = if signed.is_finding() {
        format!("a picture that {who} DISPUTES{news}\n")
    } else {
        format!("a photo signed by {who}{news}\n")
    };

    let standing = match (signed.searched, &signed.federation) {
        (Searched::Predecessor, _) => ", since replaced by a key that you trust".into(),
        (_, Some(federation)) => format!(", of {federation}"),
        (_, None) => String::new(),
    };
    text += &line("key", &format!("{}{standing}", latest.fingerprint()));
    text.extend(words(signed).map(|words| line("says", &words)));
    text += &line("logged", &format!("{} of {}", latest.when(), signed.origin));
    text.extend(latest.dated_by().lines().iter().map(|(label, value)| line(label, value)));
    if is_earliest {
        text += &line("earliest", "of the photos that were found");
    }
    let mut history = signed.author.iter().flat_map(|author| author.history(Some(latest)));
    text.extend(history.by_ref().take(MAX_HISTORY).map(|(label, value)| line(label, &value)));
    if history.next().is_some() {
        text += &line("and", "more (all with --json)");
    }

    let name = signed.name().map_or_default(|name| shortened(name) + ", ");
    let label = if signed.is_finding() { "about" } else { "original" };
    text += &line(label, &format!("{name}sha256:{}", signed.digest()));
    text += &match &signed.detail {
        Some(withdrawal) if signed.outcome == Outcome::Withdrawn => line("status", withdrawal),
        Some(reason) => line("status", status) + &line("reason", reason),
        None => line("status", status),
    };
    text + &match compared {
        Ok(compared) => PixelComparison::new(compared).describe(),
        Err(reason) => line(
            "not compared",
            &format!("only the hashes are near ({distance} of 256 bits differ); {reason}"),
        ),
    }
}

fn in_brief(Resemblance { signed, distance, compared, .. }: &Resemblance, is_earliest: bool) -> String {
    let name = signed.name().map_or_else(|| "a picture".into(), shortened);
    let verb = if signed.is_finding() { "disputed" } else { "signed" };
    let who = shortened(signed.statement.attestor().name().as_str());
    let federation = signed.federation.as_ref().map_or_default(|id| format!(" of {id}"));
    let mark = if is_earliest { " (the earliest)" } else { "" };

    let when = signed.statement.when() + &signed.statement.dated_by().clauses();
    let mut parts = vec![format!("{name}{mark}, {verb} by {who}{federation} {when}")];
    parts.push(match compared {
        Ok(compared) => PixelComparison::new(compared).summary(),
        Err(_) => format!("not compared, {distance} bits away"),
    });
    parts.extend(words(signed));
    parts.extend(signed.detail.clone());
    line(StateWords::of(signed).label, &parts.join("; "))
}

fn words(signed: &SignedPhoto) -> Option<String> {
    match signed.latest.finding() {
        Some(finding) => Some(format!("\"{}\"", shortened(&finding))),
        None => signed.latest.words(),
    }
}

//! Verdicts on a pack: one on its completeness, then one for each statement about each file.

use std::{
    collections::{BTreeMap, BTreeSet, HashSet},
    path::{Path, PathBuf},
};

use jurat_crypto::Digest;
use jurat_log::internal::Redaction;
use jurat_member::CouncilHistory;

use super::{
    Arguments, Demands, Judged,
    completeness::{PackScope, Statements},
    finding::{Finding, sift},
    lines::line,
    manifest::{Checked, Loaded},
    verdict::Verdict,
};
use crate::{
    Failure,
    manifest::{Content, Manifest, PREDICATE_TYPE, paths},
    names,
    pack_file::{Contents, receipt_name},
    sidecar::Sidecar,
    signers::{Trust, extend_history},
    statement::shortened,
    withdrawal::{Status, Withdrawal},
};

/// Maximum number of missing entries that are named beside each statement. The pack's own verdict names all.
const MAX_NAMED: usize = 3;

const INSTRUCTIONS: &str = "\
This summary is not signed. To check the evidence, get the council's history from a source that
you trust, not from this archive, and run: jurat verify --pack ARCHIVE.zip --council council.json
A valid statement shows that a key signed a file's digest by a certain time. It does not show that
the file is true, who holds the key, or whether the key was revoked.";

/// Checks a pack against the reader's anchor, and reports each verdict with its text.
pub(super) fn judge(path: &Path, demands: &mut Demands<'_>, report: &mut dyn FnMut(&Verdict, String)) {
    let (contents, statements) = match open(path, &mut demands.trust) {
        Ok(opened) => opened,
        Err(failure) => {
            let mut verdict = Verdict::bad(path, "pack", failure.message().into());
            verdict.checked = matches!(failure, Failure::False(_));
            return report(&verdict, verdict.complaint());
        }
    };

    let scope = &statements.scope;
    let unsigned = line("not checked", "SUMMARY.txt and verify.html, which nobody signs");
    let (verdict, headline) = if scope.is_complete() {
        (Verdict::complete(path, scope.clone()), "a complete pack")
    } else {
        let reason = "it lacks withheld entries, which could say anything; get a pack from another node";
        (Verdict::unchecked(path, "pack", reason.into()), "can't check: an INCOMPLETE pack")
    };
    let name = names::shown(path);
    report(
        &verdict,
        format!("{name}: {headline}; its files follow\n{}{}", scope.describe(), unsigned.trim_end()),
    );
    Pack { root: path, contents: &contents, statements: &statements, demands }.judge(report);
}

/// Checks the contents of a new pack as a reader will, and returns its extent and the summary to print.
pub(crate) fn summarise_pack(contents: &Contents, trust: Trust) -> Result<(PackScope, String), Failure> {
    let statements = Statements::verify(contents, &trust)
        .map_err(|failure| failure.map(|reason| format!("the node's evidence does not hold: {reason}")))?;
    let demands = Demands { arguments: &Arguments::default(), trust, attestors: Vec::new(), lookup: None };

    let mut summary = format!(
        "EVIDENCE FROM A JURAT LOG\n\n{}\n{INSTRUCTIONS}\n\nFILES, BY SHA-256\n\n",
        statements.scope.describe()
    );
    for (name, digest) in &contents.files {
        summary += &format!("{digest}  {}\n", names::shown(name.as_ref()));
    }
    summary += "\nSTATEMENTS\n";
    let pack = Pack { root: Path::new("files"), contents, statements: &statements, demands: &demands };
    pack.judge(&mut |_, text| summary += &format!("\n{text}\n"));
    Ok((statements.scope, summary))
}

fn open(path: &Path, trust: &mut Trust) -> Result<(Contents, Statements), Failure> {
    let contents = Contents::read(path).map_err(|error| Failure::False(shortened(&error.to_string())))?;
    let offered = CouncilHistory::from_json(&contents.history)
        .map_err(|error| Failure::False(format!("its council.json is not valid: {error}")))?;
    // The pack's history can only continue the reader's, by steps that the reader's council signed.
    if let Trust::Council(known) = trust {
        if offered.genesis().network() != known.genesis().network() {
            return Err(Failure::False("it belongs to another network than your council".into()));
        }
        extend_history(known, offered)?;
    }
    let statements = Statements::verify(&contents, trust)?;
    Ok((contents, statements))
}

fn describe_missing(redaction: &Redaction) -> String {
    format!("a statement about this file can't be read: {redaction}")
}

fn is_endorsement(judged: &Judged) -> bool {
    matches!(judged, Judged::Holds(holds) if holds.verified.statement.predicate_type() == PREDICATE_TYPE)
}

/// A pack that is proven to account for every entry about its files.
struct Pack<'a> {
    /// The path below which its files are shown.
    root: &'a Path,
    contents: &'a Contents,
    statements: &'a Statements,
    demands: &'a Demands<'a>,
}

/// The findings that rest on the manifests in a pack.
#[derive(Default)]
struct Indirect<'a> {
    by_file: BTreeMap<&'a str, Vec<Finding>>,
    /// The files that need no statement of their own: the manifests that were used, and the files of folders.
    covered: BTreeSet<&'a str>,
}

impl<'a> Pack<'a> {
    fn judge(&self, report: &mut dyn FnMut(&Verdict, String)) {
        let mut indirect = Indirect::default();
        for (name, bytes) in &self.contents.manifests {
            let of_folder = self.apply_manifest(name, &Loaded::new(name.as_ref(), bytes), &mut indirect);
            self.conclude(of_folder, report);
        }

        for (name, digest) in &self.contents.files {
            let file = self.root.join(name);
            let is_covered = indirect.covered.contains(name.as_str());
            let mut findings = indirect.by_file.remove(name.as_str()).unwrap_or_default();
            let mut receipts = self.receipts(&file, digest);
            if is_covered && self.contents.manifests.contains_key(name) {
                // Its endorsements are reported with the files that it lists.
                receipts.retain(|(_, judged)| !is_endorsement(judged));
            }
            for (receipt, judged) in receipts {
                findings.push(self.demands.finding(&file, &receipt, judged, None));
            }

            if is_covered {
                findings.retain(|finding| !finding.is_unwanted);
            }
            if let Some(verdict) = self.lack(&file, digest, is_covered || !findings.is_empty()) {
                report(&verdict, verdict.complaint());
            }
            let missing = self.statements.missing(digest).take(MAX_NAMED);
            let missing: String =
                missing.map(|redaction| line("missing", &describe_missing(redaction))).collect();
            self.conclude(findings, &mut |verdict, text| {
                report(verdict, format!("{text}\n{missing}").trim_end().into());
            });
        }
    }

    /// Returns the verdict on a file that has a withheld statement, or none that can be read.
    fn lack(&self, file: &Path, digest: &Digest, has_statement: bool) -> Option<Verdict> {
        match self.statements.missing(digest).min_by_key(|redaction| redaction.decision()) {
            Some(missing) if missing.decision().is_none() || !has_statement => {
                Some(Verdict::unchecked(file, "subject", describe_missing(missing)))
            }
            _ if has_statement => None,
            _ => {
                Some(Verdict::bad(file, "subject", "no attestation named its SHA-256 digest by then".into()))
            }
        }
    }

    /// Returns the findings on a manifest's folder. If that is not in the pack, notes those on single files.
    fn apply_manifest(&self, name: &'a str, loaded: &Loaded, indirect: &mut Indirect<'a>) -> Vec<Finding> {
        let Ok(manifest) = &loaded.parsed else { return Vec::new() };
        if self.statements.about(&loaded.digest).next().is_none() {
            return Vec::new();
        }
        let findings = |name: &str, checked: Checked<'_>| {
            let file = self.root.join(name);
            loaded.findings(self.demands, &file, self.receipts(&file, &loaded.digest), checked)
        };

        if let Some(folder) = self.folder_of(name, manifest) {
            indirect.covered.extend(self.below(&folder).map(|(name, ..)| name).chain([name]));
            let files = self.below(&folder).map(|(_, inner, digest)| (inner, digest)).collect();
            return findings(&folder, Checked::Packed(&files));
        }

        let listed: HashSet<_> = manifest.subjects.iter().map(|item| item.content).collect();
        for (file, digest) in
            self.contents.files.iter().filter(|(_, digest)| listed.contains(&Content::File(**digest)))
        {
            indirect.covered.insert(name);
            indirect.by_file.entry(file).or_default().extend(findings(file, Checked::File(digest, None)));
        }
        Vec::new()
    }

    /// Returns the folder in the pack after which a folder's manifest is named.
    fn folder_of(&self, name: &str, manifest: &Manifest<'_>) -> Option<String> {
        let sidecar = Sidecar::of(name.as_ref()).filter(|_| manifest.exclusions.is_some())?;
        sidecar.owners().map(|owner| paths::spell(&owner)).find(|folder| self.below(folder).next().is_some())
    }

    /// Returns the files of a folder: their names in the pack and in the folder, and their digests.
    fn below(&self, folder: &str) -> impl Iterator<Item = (&'a str, &'a str, Digest)> + use<'a> {
        let prefix = format!("{folder}/");
        let files = self.contents.files.range(prefix.clone()..);
        files.map_while(move |(name, digest)| Some((name.as_str(), name.strip_prefix(&prefix)?, *digest)))
    }

    fn receipts(&self, file: &Path, digest: &Digest) -> Vec<(PathBuf, Judged)> {
        let judge = |(index, _)| {
            let name = PathBuf::from(receipt_name(index));
            let judged = self.demands.judge_bytes(file, &name, self.contents.receipts.get(&index)?, digest);
            Some((name, judged))
        };
        self.statements.about(digest).filter_map(judge).collect()
    }

    /// Returns true if the pack's answer replaces that of the reader's log. An older log can't settle a doubt.
    fn prevails(&self, packed: &Withdrawal, verdict: &Verdict) -> bool {
        match (&self.demands.lookup, packed.status) {
            (None, _) | (_, Status::Withdrawn) => true,
            (Some(Ok(log)), Status::Unknown) => verdict.valid && Some(log.size()) < packed.log_size,
            _ => false,
        }
    }

    /// Reports the findings that count, with their withdrawals. A log that the reader named may know later ones.
    fn conclude(&self, mut findings: Vec<Finding>, report: &mut dyn FnMut(&Verdict, String)) {
        sift(&mut findings);
        for mut finding in findings {
            let withdrawal =
                finding.holds.as_ref().map(|holds| self.statements.withdrawal(&holds.attestation));
            if let Some(withdrawal) = withdrawal.filter(|packed| self.prevails(packed, &finding.verdict)) {
                finding.verdict = finding.verdict.with_withdrawal(withdrawal);
            }
            finding.verdict.receipt = Some(finding.source.clone());
            report(&finding.verdict, finding.describe());
        }
    }
}

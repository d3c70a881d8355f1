//! Matching of files with receipts and manifests. Those named after a file come first; if none of them is about its
//! content, the others nearby are searched.

use std::{
    cell::RefCell,
    collections::HashSet,
    path::{Path, PathBuf},
    rc::Rc,
};

use jurat_crypto::Digest;

use super::{
    Demands,
    finding::{Finding, sift},
    manifest::{Checked, Loaded},
    pool::{Pool, digests_in},
    targets::Target,
    verdict::Verdict,
};
use crate::{
    Failure, checksums,
    files::{self, affixed, receipt_path},
    manifest::{self, paths},
    names,
    output::Output,
    sidecar::{Kind, MANIFEST_SUFFIX, Sidecar, Sidecars, is_hidden},
};

/// Maximum number of receipts and manifests under other names that are tried for one file. A folder may have
/// thousands of empty files.
const MAX_CANDIDATES: usize = 64;

pub(super) struct Matcher<'a> {
    demands: &'a Demands<'a>,
    pool: Pool,
    output: Output,
    sidecars: RefCell<Sidecars>,
    /// The manifest that was read last, which the next file often needs too.
    last: RefCell<Option<Rc<Loaded>>>,
}

impl<'a> Matcher<'a> {
    pub(super) fn new(demands: &'a Demands<'a>, sidecars: Sidecars, output: Output) -> Self {
        Self {
            demands,
            pool: Pool::new(sidecars.all()),
            output,
            sidecars: sidecars.into(),
            last: RefCell::default(),
        }
    }

    /// Returns the findings on a file that count.
    pub(super) fn judge(&self, target: &Target) -> Vec<Finding> {
        let file = &target.file;
        let unchecked = |check, reason| vec![Finding::failed(Verdict::unchecked(file, check, reason), file)];
        let mut findings = match self.findings(target) {
            Ok(findings) if findings.is_empty() => return unchecked("receipt", no_receipt(file)),
            Ok(findings) => findings,
            Err(failure) => return unchecked("file", failure.message().into()),
        };

        let are_several = findings.len() > 1;
        for other in sift(&mut findings) {
            let source = names::shown(&other.source);
            self.output.complain(&format!(
                "left out: {source} (about other content than {} has)",
                names::shown(file)
            ));
        }
        for Finding { verdict, source, .. } in &mut findings {
            let is_obvious = target.receipts.contains(source) || !target.manifests.is_empty();
            verdict.receipt = (are_several || !is_obvious).then(|| source.clone());
            verdict.renamed &= checksums::typed(file).is_none();
        }
        findings
    }

    fn findings(&self, target: &Target) -> Result<Vec<Finding>, Failure> {
        let Target { file, receipts, manifests, .. } = target;
        if let Some(problem) = &target.problem {
            return Err(Failure::Unreachable(problem.clone()));
        }
        if !manifests.is_empty() && target.digest.is_none() && file.is_dir() {
            return Ok(manifests
                .iter()
                .flat_map(|path| self.by_manifest(file, path, Checked::Folder(self.output)))
                .collect());
        }
        // Without any receipt there is no need to hash a large file, or to wait for the writer of a pipe.
        if target.is_bare()
            && file.exists()
            && (!file.is_file() || (self.pool.is_empty() && enclosing(file).is_none()))
        {
            return Ok(Vec::new());
        }

        let digest = target.digest.map_or_else(|| files::digest(file), Ok)?;
        let mut findings: Vec<_> = receipts.iter().map(|path| self.by_receipt(file, path, &digest)).collect();
        findings.extend(
            manifests.iter().flat_map(|path| self.by_manifest(file, path, Checked::File(&digest, None))),
        );
        if !target.is_open {
            return Ok(findings);
        }

        // No other receipt makes up for a damaged one, and an unknown origin may be damage.
        if findings
            .iter()
            .all(|finding| matches!(finding.verdict.failed, Some("subject" | "attestor" | "type")))
        {
            findings.extend(self.search(target, &digest));
        } else {
            self.add_earlier(&mut findings, target, &digest);
        }
        if findings.iter().all(Finding::is_about_other_content)
            && let Some((path, name)) = enclosing(file)
        {
            findings.extend(self.by_manifest(file, &path, Checked::File(&digest, Some(&name))));
        }
        Ok(findings)
    }

    fn by_receipt(&self, file: &Path, receipt: &Path, digest: &Digest) -> Finding {
        self.demands.finding(file, receipt, self.demands.judge_receipt(file, receipt, digest), None)
    }

    fn by_manifest(&self, file: &Path, path: &Path, checked: Checked<'_>) -> Vec<Finding> {
        let unchecked = |check, reason| Finding::failed(Verdict::unchecked(file, check, reason), path);
        let loaded = match self.load(path) {
            Ok(loaded) => loaded,
            Err(failure) => return vec![unchecked("manifest", failure.message().into())],
        };
        let receipts = self.receipts_of(&loaded);
        if receipts.is_empty() {
            let finding = unchecked("receipt", no_receipt(path));
            return vec![Finding { is_unwanted: loaded.is_outdated(file, checked), ..finding }];
        }

        let judge = |receipt: PathBuf| {
            let is_trimmed = digests_in(&receipt, Kind::Receipt).contains(&loaded.trimmed_digest);
            let digest = if is_trimmed { &loaded.trimmed_digest } else { &loaded.digest };
            let judged = self.demands.judge_receipt(file, &receipt, digest);
            (receipt, judged)
        };
        loaded.findings(self.demands, file, receipts.into_iter().map(judge).collect(), checked)
    }

    fn load(&self, path: &Path) -> Result<Rc<Loaded>, Failure> {
        let loaded = match self.last.take().filter(|last| last.path == path) {
            Some(last) => last,
            None => Rc::new(Loaded::new(path, &manifest::read(path)?)),
        };
        self.last.replace(Some(loaded.clone()));
        Ok(loaded)
    }

    fn receipts_of(&self, manifest: &Loaded) -> Vec<PathBuf> {
        if let Some(named) = &self.demands.arguments.receipt {
            return vec![named.clone()];
        }
        let mut receipts = self.sidecars.borrow_mut().beside(&manifest.path, Kind::Receipt);
        let digest = &manifest.trimmed_digest;
        if !receipts.iter().any(|receipt| digests_in(receipt, Kind::Receipt).contains(digest)) {
            let found = self.pool.about(digest).into_iter().filter(|sidecar| sidecar.kind == Kind::Receipt);
            receipts.extend(found.take(MAX_CANDIDATES).map(|sidecar| sidecar.path.clone()));
        }
        receipts
    }

    /// Returns the genuine receipts of a file's content that have other names: the earliest of each entry.
    fn search(&self, target: &Target, digest: &Digest) -> Vec<Finding> {
        let mut found: Vec<Finding> = Vec::new();
        let candidates = self.pool.about(digest).into_iter().take(MAX_CANDIDATES);
        for sidecar in
            candidates.filter(|sidecar| target.is_bare() || self.was_left_behind(sidecar, target, digest))
        {
            let findings = match sidecar.kind {
                Kind::Receipt => vec![self.by_receipt(&target.file, &sidecar.path, digest)],
                Kind::Manifest => self.by_manifest(&target.file, &sidecar.path, Checked::File(digest, None)),
            };
            for finding in findings.into_iter().filter(|finding| finding.holds.is_some()) {
                match found.iter_mut().find(|known| known.is_of_same_entry(&finding)) {
                    Some(known) if finding.precedes(known) => *known = finding,
                    Some(_) => {}
                    None => found.push(finding),
                }
            }
        }
        found
    }

    /// Returns true if a sidecar's content has moved to the target. A file that was overwritten with a copy of its
    /// neighbour, or swapped with it, must stay invalid.
    fn was_left_behind(&self, sidecar: &Sidecar, target: &Target, digest: &Digest) -> bool {
        if self.demands.arguments.receipts.is_some() || target.digest.is_some() {
            return is_hidden(&sidecar.path);
        }
        if target.receipts.contains(&sidecar.path) || target.manifests.contains(&sidecar.path) {
            return false;
        }
        let expected = claimed_digests(target);
        // A date in a sidecar's name looks like a receipt's id, so the target itself may seem to own it.
        let others = sidecar.owners().filter(|owner| *owner != target.file && owner.is_file());
        let mut contents = others.map(|owner| files::digest(&owner));
        contents
            .all(|content| content.is_ok_and(|content| content != *digest && !expected.contains(&content)))
    }

    /// Adds receipts that prove an earlier time than the file's own. One of the same entry replaces the later one.
    fn add_earlier(&self, findings: &mut Vec<Finding>, target: &Target, digest: &Digest) {
        let has_store = self.demands.arguments.receipts.is_some();
        let strays =
            self.pool.strays_about(digest, &target.file).into_iter().filter(|stray| {
                !target.receipts.contains(&stray.path) && (!has_store || is_hidden(&stray.path))
            });
        for stray in strays.take(MAX_CANDIDATES) {
            let finding = self.by_receipt(&target.file, &stray.path, digest);
            let is_earliest = findings.iter().any(|known| finding.precedes(known))
                && !findings.iter().any(|known| known.precedes(&finding));
            match findings.iter_mut().find(|known| known.is_of_same_entry(&finding)) {
                Some(known) if finding.precedes(known) => *known = finding,
                None if is_earliest => findings.push(finding),
                _ => {}
            }
        }
    }
}

/// Removes the files that seem to be gone, but were only renamed: a file without a receipt has their content.
pub(super) fn drop_renamed(targets: &mut Vec<Target>) {
    let is_gone = |target: &Target| !target.is_open && target.digest.is_none() && !target.file.exists();
    if !targets.iter().any(is_gone) {
        return;
    }

    let mut unclaimed = HashSet::new();
    for target in targets.iter_mut().filter(|target| target.is_bare() && target.file.is_file()) {
        target.digest = target.digest.or_else(|| files::digest(&target.file).ok());
        unclaimed.extend(target.digest);
    }
    targets.retain(|target| {
        !(is_gone(target) && claimed_digests(target).iter().any(|digest| unclaimed.contains(digest)))
    });
}

fn claimed_digests(target: &Target) -> Vec<Digest> {
    let receipts = target.receipts.iter().flat_map(|path| digests_in(path, Kind::Receipt));
    receipts.chain(target.manifests.iter().flat_map(|path| digests_in(path, Kind::Manifest))).collect()
}

/// Returns the manifest of the nearest folder above a file, and the file's name in it.
fn enclosing(file: &Path) -> Option<(PathBuf, String)> {
    let real = files::directory_of(file).canonicalize().ok()?.join(file.file_name()?);
    real.ancestors().skip(1).find_map(|folder| {
        let manifest = Some(affixed("", folder, MANIFEST_SUFFIX)).filter(|path| path.is_file())?;
        Some((manifest, paths::spell(real.strip_prefix(folder).ok()?)))
    })
}

fn no_receipt(file: &Path) -> String {
    format!("there is no receipt {}", names::shown(&receipt_path(file)))
}

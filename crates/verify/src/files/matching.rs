//! Which evidence decides about a file. Its own does: whatever is named after it, and the manifests of the folders
//! above it that list its path. Only a file without any is matched by content.

mod folders;
mod read_ahead;
pub(crate) mod survey;

use std::{
    collections::HashMap,
    path::{Path, PathBuf},
    rc::Rc,
};

use jurat_crypto::Digest;
use jurat_os::files::{located, reference};
use jurat_text::names;

use crate::{
    Failure, PinnedLog, Selection, Survey, Verdict, Verifier,
    files::{
        checksums,
        evidence::{
            Claimed, EnclosingFolder, Evidence, MAX_CANDIDATES,
            pool::Pool,
            sidecar::{Sidecar, SidecarKind, is_aside, is_hidden, receipt_path},
        },
        folder::{Hashes, OnHashed},
        targets::{ListedFile, Target},
    },
    rules::{
        assessment::{Assessment, unchecked},
        manifest::{Content, Endorsed, Item, LoadedManifest},
        report::Report,
    },
};

impl Verifier {
    /// Checks a file, or a folder that has a manifest, with the evidence that `jurat attest` left beside it or
    /// beside a folder above it, and with the verifier's [log](Self::with_log) if it has one.
    ///
    /// If there is evidence under the file's name and none of it matches, the file has changed and is
    /// [`Invalid`](crate::Outcome::Invalid). So is a folder that matches only an older manifest. A file without
    /// evidence is [`Unchecked`](crate::Outcome::Unchecked). An error means that the file can't be read.
    pub fn verify_path(&self, path: impl AsRef<Path>) -> Result<Verdict, Failure> {
        self.verify_one(path.as_ref(), None)
    }

    /// Like [`verify_path`](Self::verify_path), with the evidence in a directory that `jurat attest -o` wrote.
    pub fn verify_path_with(
        &self,
        path: impl AsRef<Path>,
        receipts: impl AsRef<Path>,
    ) -> Result<Verdict, Failure> {
        self.verify_one(path.as_ref(), Some(receipts.as_ref()))
    }

    /// Checks everything in a directory, as `jurat verify -r` does. Files that are gone get a verdict too, if their
    /// evidence shows it. Hidden files and links are skipped, unless a folder's manifest lists them.
    ///
    /// The result is never empty: a directory with nothing to check is an error.
    pub fn verify_tree(&self, dir: impl AsRef<Path>) -> Result<Vec<Verdict>, Failure> {
        let mut survey = Survey::of(&Selection { paths: vec![dir.as_ref().into()], ..Selection::default() })?;
        let mut verdicts = Vec::new();
        survey.verify(&[PinnedLog::new(self.clone())], &|_| {}, |verdict| verdicts.push(verdict))?;
        if verdicts.is_empty() {
            return Err(Failure::NotFound(format!("{} has no file to check", names::shown(dir.as_ref()))));
        }
        Ok(verdicts)
    }

    /// Returns the verdict on content whose receipts are not at hand. It is unchecked until a log [confirms](Self::confirm) it.
    pub fn verify_without_receipt(&self, digest: &Digest) -> Verdict {
        let name = format!("sha256:{digest}");
        let file = Path::new(&name);
        self.criteria.conclude(file, Some(*digest), vec![Assessment::absent(file, no_receipt(file))])
    }

    fn verify_one(&self, path: &Path, store: Option<&Path>) -> Result<Verdict, Failure> {
        let mut evidence = Evidence::new(store);
        evidence.stored()?;
        let mut target = Target::of(path, Path::new(""), &mut evidence);
        if self.log.is_some() {
            // It is judged again if the log shows a later epoch.
            survey::hash_if_stream(&mut target);
        }
        self.judge_with_log(|verifier| Matcher::new(verifier, &mut evidence, &|_| {}).verdict(&target))
    }
}

/// Judges files and folders. It hashes each file once, and checks the receipts of each manifest once.
pub(crate) struct Matcher<'a> {
    verifier: &'a Verifier,
    evidence: &'a mut Evidence,
    pool: Pool,
    receipt: Option<&'a Path>,
    hashes: Hashes<'a>,
    endorsed: HashMap<PathBuf, Rc<Endorsed>>,
}

/// The assessments of a file's own evidence.
#[derive(Default)]
struct Own {
    /// Those that are reported.
    shown: Vec<Assessment>,
    /// Failures that matter only if nothing holds, such as the manifests of other versions.
    reserve: Vec<Assessment>,
    /// Manifests without a receipt, which are no evidence.
    unsent: Vec<PathBuf>,
    /// True if a private manifest lists the file with its present content.
    is_private: bool,
}

impl<'a> Matcher<'a> {
    /// Starts after all targets were looked up, since a search by content covers their directories.
    pub(crate) fn new(verifier: &'a Verifier, evidence: &'a mut Evidence, progress: OnHashed<'a>) -> Self {
        let pool = evidence.pool();
        Self {
            verifier,
            evidence,
            pool,
            receipt: None,
            hashes: Hashes::new(progress),
            endorsed: HashMap::new(),
        }
    }

    /// Returns the verdict on a target. An error means that it can't be read.
    pub(crate) fn verdict(&mut self, target: &Target) -> Result<Verdict, Failure> {
        let (digest, assessments) = self.assess(target)?;
        Ok(self.verifier.criteria.conclude(&target.file, digest, assessments))
    }

    /// Returns the digest of a file, which is not read again if it was assessed.
    pub(crate) fn digest(&mut self, file: &Path) -> Result<Digest, Failure> {
        self.hashes.file(file)
    }

    /// Returns a manifest, which is not read again if it was assessed.
    pub(crate) fn manifest(&mut self, path: &Path) -> Result<Rc<LoadedManifest>, Failure> {
        self.evidence.manifest(path)
    }

    /// Returns the assessments of a target, and its digest if it is a file.
    pub(crate) fn assess(&mut self, target: &Target) -> Result<(Option<Digest>, Vec<Assessment>), Failure> {
        let Target { file, named, .. } = target;
        if let Some(problem) = &target.problem {
            return Err(Failure::Local(problem.clone()));
        }
        if let Some(ListedFile::Unreadable(reason)) = target.listed {
            return Err(Failure::Local(format!("it was not compared with its line in the list: {reason}")));
        }
        if let (Some(listed), Some(ListedFile::Compared)) = (target.digest, target.listed) {
            let present = self.hashes.file(file)?;
            if present != listed {
                let reason = format!(
                    "the file differs from its line in the list: its digest is {present}, not {listed}"
                );
                return Ok((
                    Some(present),
                    vec![Assessment::failed(Report::bad(file, "subject", reason), file)],
                ));
            }
        }
        let (digest, mut assessments) = match target.digest {
            Some(digest) => (Some(digest), self.file(target, digest)),
            None if !named.manifests.is_empty() && file.is_dir() => (None, self.folder(target)?),
            // Without any receipt there is no need to wait for the writer of a pipe.
            None if named.is_empty() && file.exists() && !file.is_file() => (None, Vec::new()),
            None => self.hashes.file(file).map(|digest| (Some(digest), self.file(target, digest)))?,
        };

        let are_several = assessments.iter().filter(|one| !one.is_spare).count() > 1;
        for Assessment { report, source, .. } in &mut assessments {
            let is_obvious = (named.receipts.contains(source) && !is_aside(source, file))
                || !named.manifests.is_empty()
                || !target.is_open;
            report.receipt = (are_several || !is_obvious).then(|| source.clone());
            report.renamed &= checksums::typed(file).is_none() || reference(file).is_some();
        }
        if assessments.is_empty() {
            assessments.push(Assessment::absent(file, no_receipt(file)));
        }
        if let Some(digest) = &digest {
            self.note_private_signers(digest, &mut assessments);
        }
        Ok((digest, assessments))
    }

    fn file(&mut self, target: &Target, digest: Digest) -> Vec<Assessment> {
        let is_placed = target.is_open && checksums::typed(&target.file).is_none();
        let above = if is_placed { self.evidence.enclosing(&target.file) } else { Vec::new() };
        let own = self.own(target, &digest, &above);

        let is_private = own.is_private;
        let mut assessments = self.choose(own, target, digest, &above);
        for assessment in &mut assessments {
            assessment.is_private = is_private;
        }
        assessments
    }

    /// Returns the assessments to report: those of the file's own evidence, or else those that match its content.
    fn choose(
        &mut self,
        own: Own,
        target: &Target,
        digest: Digest,
        above: &[EnclosingFolder],
    ) -> Vec<Assessment> {
        let file = &target.file;
        let Own { mut shown, mut reserve, unsent, .. } = own;
        reserve.sort_by_cached_key(|one| {
            (!one.is_unwanted, Claimed::by(&one.source).map(|it| it.position.index))
        });
        let newest = reserve.pop();

        if shown.iter().any(Assessment::counts) {
            warn_of_later_content(&mut shown, newest.as_ref());
        } else {
            shown.extend(newest);
        }
        if shown.iter().any(|one| one.genuine.is_some()) {
            self.add_strays(&mut shown, target, &digest);
            return shown;
        }

        let others = if target.is_open { self.by_content(file, &digest, above) } else { Vec::new() };
        if shown.is_empty() && !others.is_empty() {
            return others;
        }
        for changed in shown.iter_mut().filter(|one| one.is_about_other_content()) {
            if let (Some(reason), Some(other)) = (&mut changed.report.reason, others.first()) {
                *reason += &format!(
                    "; the file has changed to content that {} attests under another name",
                    names::shown(&other.source)
                );
            }
        }
        if shown.is_empty() {
            shown =
                unsent.last().map_or_else(|| self.unlisted(file, above), |path| vec![unfinished(file, path)]);
        }
        shown
    }

    fn own(&mut self, target: &Target, digest: &Digest, above: &[EnclosingFolder]) -> Own {
        let file = &target.file;
        let is_spare = |path: &Path| target.is_open && is_aside(path, file);
        let mut own = Own::default();
        let mut spares = Vec::new();
        for path in &target.named.receipts {
            let list = if is_spare(path) { &mut spares } else { &mut own.shown };
            list.push(self.by_receipt(file, path, digest));
        }

        for path in &target.named.manifests {
            let endorsed = match self.endorsed(path) {
                Ok(endorsed) => endorsed,
                Err(failure) => {
                    own.shown.push(unchecked(file, "manifest", failure.message().into(), path));
                    continue;
                }
            };
            let subject = self.subject(&endorsed.manifest, file, digest);
            let is_current = !is_spare(path) && (subject.is_some() || endorsed.manifest.parsed.is_err());
            own.is_private |= endorsed.manifest.is_private() && subject.is_some();
            match (endorsed.receipts.is_empty(), is_current) {
                (true, true) => own.shown.push(unfinished(file, path)),
                (true, false) => own.unsent.push(path.clone()),
                (false, true) => own.shown.extend(endorsed.of_file(file, subject)),
                (false, false) => spares.extend(endorsed.of_file(file, subject)),
            }
        }

        for (endorsed, name) in self.manifests_of(above) {
            // A link's text says nothing about the file behind it.
            let is_own = |item: &&Item| matches!(item.content, Content::File(_)) || !file.is_symlink();
            let Some(item) = endorsed.manifest.at(name).filter(is_own) else { continue };
            own.is_private |= endorsed.manifest.is_private() && item.is_file(digest);
            own.unsent.extend(endorsed.receipts.is_empty().then(|| endorsed.manifest.path.clone()));
            spares.extend(endorsed.of_file(file, Some(item).filter(|item| item.is_file(digest))));
        }

        for spare in spares {
            if spare.genuine.is_some() {
                add_spare(&mut own.shown, spare);
            } else {
                own.reserve.push(spare);
            }
        }
        own
    }

    /// Returns the subject that vouches for a file, in a manifest that was named or that is named after the file.
    fn subject<'m>(
        &mut self,
        manifest: &'m LoadedManifest,
        file: &Path,
        digest: &Digest,
    ) -> Option<&'m Item> {
        let above = manifest.exclusions().map_or_default(|_| self.evidence.enclosing(file));
        let home = above
            .iter()
            .find(|folder| located(&manifest.path).is_some_and(|path| folder.manifests.contains(&path)));
        match home.and_then(|folder| manifest.at(&folder.name)) {
            Some(item) => item.is_file(digest).then_some(item),
            None => manifest.subject_for(&located(file).unwrap_or_else(|| file.into()), digest),
        }
    }

    /// Returns the genuine evidence of a file's content that has other names.
    fn by_content(&mut self, file: &Path, digest: &Digest, above: &[EnclosingFolder]) -> Vec<Assessment> {
        let sidecars: Vec<_> = self.pool.about(digest).into_iter().take(MAX_CANDIDATES).cloned().collect();
        let mut found = Vec::new();
        for sidecar in &sidecars {
            for assessment in self.by_sidecar(file, sidecar, digest) {
                add(&mut found, assessment);
            }
        }
        for (endorsed, _) in self.manifests_of(above) {
            let all = endorsed.of_file(file, endorsed.manifest.with_content(digest));
            all.into_iter().filter(|one| one.genuine.is_some()).for_each(|one| add_spare(&mut found, one));
        }
        found
    }

    /// Adds what an unchanged file left behind under a former name, if that proves an earlier time, or if it alone
    /// is what the reader asked for.
    fn add_strays(&mut self, shown: &mut Vec<Assessment>, target: &Target, digest: &Digest) {
        if !target.is_open {
            return;
        }
        // In a store, or with a list of digests, no receipt has its file beside it.
        let is_beside = self.evidence.store().is_none() && target.digest.is_none();
        let is_stray = |stray: &&Sidecar| is_beside || is_hidden(&stray.path);
        let strays: Vec<_> = self
            .pool
            .strays_about(digest)
            .into_iter()
            .filter(is_stray)
            .take(MAX_CANDIDATES)
            .cloned()
            .collect();
        for stray in &strays {
            for stray in self.by_sidecar(&target.file, stray, digest) {
                let is_needed = stray.counts() && shown.iter().all(|known| known.is_unwanted);
                if is_needed || shown.iter().any(|known| stray.precedes(known)) {
                    add_spare(shown, stray);
                }
            }
        }
    }

    /// Returns the failure of a file that was added to an attested folder.
    fn unlisted(&mut self, file: &Path, above: &[EnclosingFolder]) -> Vec<Assessment> {
        let mut manifests = self.manifests_of(above).into_iter();
        let speaks_of = |manifest: &LoadedManifest, name| {
            manifest.at(name).is_none()
                && manifest.exclusions().is_none_or(|exclusions| !exclusions.cover(name))
        };
        let nearest =
            manifests.find(|(one, name)| !one.receipts.is_empty() && speaks_of(&one.manifest, *name));
        nearest.map_or_default(|(endorsed, _)| endorsed.of_file(file, None))
    }

    /// Returns the readable manifests of the folders above a file, each with the file's path in it.
    fn manifests_of<'n>(&mut self, above: &'n [EnclosingFolder]) -> Vec<(Rc<Endorsed>, &'n str)> {
        let all =
            above.iter().flat_map(|folder| folder.manifests.iter().map(|path| (path, folder.name.as_str())));
        all.filter_map(|(path, name)| Some((self.endorsed(path).ok()?, name))).collect()
    }

    /// Returns the assessments of a sidecar that hold.
    fn by_sidecar(&mut self, file: &Path, sidecar: &Sidecar, digest: &Digest) -> Vec<Assessment> {
        let mut all = match sidecar.kind {
            SidecarKind::Receipt => vec![self.by_receipt(file, &sidecar.path, digest)],
            SidecarKind::Manifest => self
                .endorsed(&sidecar.path)
                .map_or_default(|it| it.of_file(file, it.manifest.with_content(digest))),
        };
        all.retain(|one| one.genuine.is_some());
        all
    }

    fn by_receipt(&self, file: &Path, receipt: &Path, digest: &Digest) -> Assessment {
        self.verifier.criteria.assess(file, receipt, self.verifier.judge_receipt(file, receipt, digest), None)
    }

    pub(crate) fn endorsed(&mut self, path: &Path) -> Result<Rc<Endorsed>, Failure> {
        if let Some(known) = self.endorsed.get(path) {
            return Ok(known.clone());
        }
        let manifest = self.evidence.manifest(path)?;
        let mut receipts = match self.receipt {
            Some(named) => vec![named.into()],
            None => self.evidence.receipts_of_manifest(&manifest),
        };
        if receipts.is_empty() {
            let found = self
                .pool
                .about(&manifest.trimmed_digest)
                .into_iter()
                .filter(|it| it.kind == SidecarKind::Receipt);
            receipts.extend(found.take(MAX_CANDIDATES).map(|sidecar| sidecar.path.clone()));
        }

        let judged = receipts.into_iter().map(|receipt| {
            let is_trimmed = Claimed::names_digest(&receipt, &manifest.trimmed_digest);
            let digest = if is_trimmed { &manifest.trimmed_digest } else { &manifest.digest };
            let judged = self.verifier.judge_receipt(path, &receipt, digest);
            (receipt, judged)
        });
        let endorsed = Rc::new(Endorsed::new(&self.verifier.criteria, manifest.clone(), judged.collect()));
        self.endorsed.insert(path.into(), endorsed.clone());
        Ok(endorsed)
    }
}

/// Adds an assessment that holds. Of two receipts of one entry, the earlier stays.
fn add(all: &mut Vec<Assessment>, new: Assessment) {
    match all.iter_mut().find(|known| known.is_of_same_entry(&new)) {
        Some(known) if new.precedes(known) => *known = Assessment { is_spare: known.is_spare, ..new },
        Some(_) => {}
        None => all.push(new),
    }
}

fn add_spare(all: &mut Vec<Assessment>, new: Assessment) {
    add(all, Assessment { is_spare: true, ..new });
}

/// Notes that a file has an earlier version's content, if evidence of other content is later than all that holds.
fn warn_of_later_content(shown: &mut [Assessment], other: Option<&Assessment>) {
    // The receipt of a file's earlier content is hidden, even if its entry is the later one.
    let is_rival = |other: &&Assessment| {
        other.is_about_other_content() && !other.is_unwanted && !is_aside(&other.source, &other.report.file)
    };
    let Some(other) = other.filter(is_rival) else { return };
    let index = Claimed::by(&other.source).map(|claimed| claimed.position.index);
    if shown.iter().all(|one| one.report.index < index) {
        let warning =
            format!("other content was attested under this name later: {}", names::shown(&other.source));
        for one in shown {
            one.report.notes.push(("WARNING", warning.clone()));
        }
    }
}

/// Returns the assessment of a manifest that has no receipt.
fn unfinished(file: &Path, manifest: &Path) -> Assessment {
    let reason = format!("{}; if attesting the manifest failed, repeat that command", no_receipt(manifest));
    unchecked(file, "receipt", reason, manifest)
}

fn no_receipt(file: &Path) -> String {
    format!("there is no receipt {}", names::shown(&receipt_path(file)))
}

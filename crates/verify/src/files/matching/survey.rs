//! Verdicts on many files, each in the log that its receipts choose.

use std::{
    collections::{HashMap, HashSet},
    fmt, mem,
    path::{Path, PathBuf},
    rc::Rc,
    time::{Duration, Instant},
};

use jurat_crypto::Digest;
use jurat_log::Check;
use jurat_os::files;

use crate::{
    Failure, Outcome, PinnedLog, Verdict,
    files::{
        evidence::{Claimed, Evidence},
        matching::{Matcher, read_ahead::with_digests},
        targets::{Request, Target, Targets},
    },
    rules::{
        answers::Need,
        assessment::{Assessment, unchecked},
        manifest::Endorsed,
    },
};

/// Time after which the files that were read so far get their verdicts, so that large files don't hold up the output.
const MAX_DELAY: Duration = Duration::from_secs(1);

/// The files to verify, and the places of their evidence. Start from the default, and set the fields that you need.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct Selection {
    /// Files, their receipts, directories, or digests as `sha256:HEX` or `NAME@sha256:HEX`.
    pub paths: Vec<PathBuf>,
    /// A list such as `SHA256SUMS`. Each listed file must have its digest; one that isn't there is judged by the digest alone.
    pub checksums: Option<PathBuf>,
    /// Names such as `*.tmp`, or paths, to leave out.
    pub exclude: Vec<String>,
    /// The directory with the evidence, as `jurat attest -o` wrote it.
    pub receipts: Option<PathBuf>,
    /// The only receipt to use.
    pub receipt: Option<PathBuf>,
    /// The only manifest to use.
    pub manifest: Option<PathBuf>,
    /// Also checks a folder's hidden files, links, thumbnails and recycle bins, as `jurat verify --strict` does.
    pub skips_nothing: bool,
}

/// The files and folders that a [`Selection`] means, ready to be verified. This is `jurat verify`.
pub struct Survey {
    targets: Targets,
    receipt: Option<PathBuf>,
}

/// A matcher that serves several logs, so that each file is hashed once.
struct SharedMatcher<'a> {
    matcher: Matcher<'a>,
    logs: &'a [PinnedLog<'a>],
    /// The checked receipts of manifests, for each log.
    endorsed: Vec<HashMap<PathBuf, Rc<Endorsed>>>,
}

/// A file's evidence, as one log sees it.
struct FileEvidence {
    /// The log's place in the panel.
    log: usize,
    digest: Option<Digest>,
    assessments: Vec<Assessment>,
}

impl Selection {
    /// Returns true if a receipt or a manifest is selected for a path, or is named after it.
    pub fn has_evidence(&self, path: &Path) -> bool {
        self.manifest.is_some()
            || self.receipt.is_some()
            || !Evidence::new(self.receipts.as_deref()).named(path, Path::new("")).is_empty()
    }

    /// Returns true if a path looks like a pack, or like the directory into which one was unpacked.
    #[cfg(feature = "pack")]
    pub fn is_pack(&self, path: &Path) -> bool {
        crate::pack::contents::Contents::is_pack(path).unwrap_or_else(|| !self.has_evidence(path))
    }
}

impl Survey {
    /// Lists the files and their evidence. A directory is one thing if it has a manifest, and otherwise stands for its files.
    pub fn of(selection: &Selection) -> Result<Self, Failure> {
        let targets = Targets::of(&Request {
            paths: &selection.paths,
            checksums: selection.checksums.as_deref(),
            exclude: &selection.exclude,
            store: selection.receipts.as_deref(),
            receipt: selection.receipt.as_deref(),
            manifest: selection.manifest.as_deref(),
            skips_nothing: selection.skips_nothing,
        })?;
        Ok(Self { targets, receipt: selection.receipt.clone() })
    }

    /// The files and folders that will get a verdict.
    pub fn paths(&self) -> impl Iterator<Item = &Path> {
        self.targets.list.iter().map(|target| target.file.as_path())
    }

    /// True if there is only one file. Its log is then opened after it is read, so that the poll can ask about it.
    pub fn is_single_file(&self) -> bool {
        self.targets.walked.is_empty()
            && matches!(self.targets.list.as_slice(), [only] if !only.file.is_dir())
    }

    /// Describes the skipped files for people, such as hidden ones and links, if there are any.
    pub fn left_out(&self) -> Option<String> {
        self.targets.left_out.describe()
    }

    /// Reports one verdict for each file, in the log of its receipts. If it has receipts in several logs, the gravest
    /// outcome is reported. A file without any is judged in the first log, and no other learns its digest.
    ///
    /// `progress` is called after each hashed file of a folder, with the number of its files.
    pub fn verify(
        &mut self,
        logs: &[PinnedLog<'_>],
        progress: &(dyn Fn(usize) + Sync),
        mut report: impl FnMut(Verdict),
    ) -> Result<(), Failure> {
        let is_single = self.is_single_file();
        let Targets { list, walked, evidence, omissions, may_lack_files, .. } = &mut self.targets;
        let first = logs.first().ok_or_else(|| Failure::Usage("no log is pinned".into()))?;
        if logs.len() == 1 && !is_single {
            // Its later epochs are then known in time, and nothing is read twice.
            first.open()?;
        } else {
            list.iter_mut().for_each(hash_if_stream);
        }

        let matcher = Matcher {
            receipt: self.receipt.as_deref(),
            ..Matcher::new(first.verifier(), evidence, progress)
        };
        let mut panel = SharedMatcher { matcher, logs, endorsed: vec![HashMap::new(); logs.len()] };
        with_digests(list, |digest_at| panel.judge_files(list, digest_at, &mut report))?;
        for dir in &*walked {
            let compare = |log| {
                let faults = panel.with(log, |matcher| matcher.subfolder(dir, omissions, logs[log].keys()));
                Some((log, faults.unwrap_or_else(|failure| Some(unread(dir, &failure)))?))
            };
            // An older manifest in one log must not hide a fault in another.
            match (0..logs.len()).filter_map(compare).min_by_key(|(_, faults)| faults.is_empty()) {
                None => *may_lack_files = true,
                Some((_, faults)) if faults.is_empty() => {}
                Some((log, assessments)) => {
                    let view = FileEvidence { log, digest: None, assessments };
                    panel.conclude(vec![(dir, vec![view])], &mut report)?;
                }
            }
        }
        Ok(())
    }

    /// True if a directory was [verified](Self::verify) without a manifest. A file that was deleted with its receipt then
    /// goes unnoticed.
    pub const fn may_lack_files(&self) -> bool {
        self.targets.may_lack_files
    }

    /// The exclusions that have matched nothing.
    pub fn unused_exclusions(&self) -> impl Iterator<Item = &str> {
        self.targets.omissions.unused().map(|(pattern, _)| pattern)
    }
}

impl fmt::Debug for Survey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Survey").field("files", &self.targets.list.len()).finish_non_exhaustive()
    }
}

impl<'a> SharedMatcher<'a> {
    /// Reports the verdicts on the targets, in their order.
    fn judge_files(
        &mut self,
        list: &[Target],
        digest_at: &dyn Fn(usize) -> Option<Digest>,
        mut report: impl FnMut(Verdict),
    ) -> Result<(), Failure> {
        let at_once = if self.logs.iter().any(PinnedLog::is_asked) { Need::FILES_AT_ONCE } else { 1 };
        let mut targets = list.iter().enumerate().peekable();
        while targets.peek().is_some() {
            let start = Instant::now();
            let mut files = Vec::new();
            let mut failure = None;
            for (place, target) in targets.by_ref().take(at_once) {
                if let Some(digest) = digest_at(place) {
                    self.matcher.hashes.insert(&target.file, digest);
                }
                match self.opened_views(target) {
                    Ok(views) => files.push((target.file.as_path(), views)),
                    Err(unopened) => failure = Some(unopened),
                }
                if failure.is_some() || start.elapsed() > MAX_DELAY {
                    break;
                }
            }
            self.conclude(files, &mut report)?;
            failure.map_or(Ok(()), Err)?;
        }
        Ok(())
    }

    /// Uses the matcher for one log.
    fn with<T>(&mut self, log: usize, assess: impl FnOnce(&mut Matcher<'a>) -> T) -> T {
        self.matcher.verifier = self.logs[log].verifier();
        mem::swap(&mut self.matcher.endorsed, &mut self.endorsed[log]);
        let result = assess(&mut self.matcher);
        mem::swap(&mut self.matcher.endorsed, &mut self.endorsed[log]);
        result
    }

    /// Like [`views`](Self::views), with the later epochs that their logs know.
    fn opened_views(&mut self, target: &Target) -> Result<Vec<FileEvidence>, Failure> {
        let views = self.views(target);
        Ok(if self.open(&target.file, &views)? { self.views(target) } else { views })
    }

    /// Returns the views of the logs from which the target has receipts. If none of them holds, that is only the log that
    /// explains the failure.
    fn views(&mut self, target: &Target) -> Vec<FileEvidence> {
        let logs = 0..self.logs.len();
        let view = |log| {
            let assessed = self.with(log, |matcher| matcher.assess(target));
            let read = target
                .listed
                .map(|listed| listed == crate::files::targets::ListedFile::Compared && assessed.is_ok());
            let (digest, mut assessments) =
                assessed.unwrap_or_else(|failure| (None, unread(&target.file, &failure)));
            for assessment in &mut assessments {
                assessment.report.read = read;
            }
            FileEvidence { log, digest, assessments }
        };
        let mut views: Vec<FileEvidence> = logs.map(view).collect();
        if views.len() == 1 {
            return views;
        }

        let all = views.iter().flat_map(|view| &view.assessments);
        let holding: HashSet<_> =
            all.filter(|one| one.genuine.is_some()).map(|one| one.source.clone()).collect();
        if holding.is_empty() {
            let closest = views.into_iter().min_by_key(|view| {
                let strange =
                    view.assessments.iter().filter(|one| fails_on_checkpoint(one) && one.report.checked);
                (!self.is_named_by(view), strange.count())
            });
            return closest.into_iter().collect();
        }
        // One log's good receipt must not count as a forgery in another, even if both have one origin.
        for view in &mut views {
            view.assessments.retain(|one| !(fails_on_checkpoint(one) && holding.contains(&one.source)));
        }
        // A receipt that fails in its own log, perhaps for lack of a later epoch, may be the one that was withdrawn.
        views.retain(|view| {
            let mut all = view.assessments.iter();
            all.clone().any(|one| one.genuine.is_some())
                || (all.any(|one| !one.report.is_absent && !one.is_beside_the_point())
                    && self.is_named_by(view))
        });
        views
    }

    /// Returns true if a receipt claims to be from the view's log.
    fn is_named_by(&self, view: &FileEvidence) -> bool {
        let anchor = self.logs[view.log].verifier().anchor();
        let receipts = view.assessments.iter().filter(|one| !one.report.is_absent);
        receipts
            .filter_map(|one| Claimed::by(&one.source))
            .any(|claimed| anchor.has_origin(&claimed.position.origin))
    }

    /// Opens the logs of these views. Returns true if a history has grown, so that more receipts may hold.
    fn open(&mut self, file: &Path, views: &[FileEvidence]) -> Result<bool, Failure> {
        let mut has_grown = false;
        for view in views {
            let log = &self.logs[view.log];
            let known = log.verifier().anchor().epoch();
            let case = || log.verifier().criteria.unconfirmed(file, view.digest, view.assessments.clone());
            if log.open_for(|| case().first_needs(|_| true))?.0.anchor().epoch() > known {
                self.endorsed[view.log].clear();
                has_grown = true;
            }
        }
        Ok(has_grown)
    }

    /// Reports the gravest verdict on each file, in their order. Each log is asked about all of its files together.
    fn conclude(
        &self,
        mut files: Vec<(&Path, Vec<FileEvidence>)>,
        mut report: impl FnMut(Verdict),
    ) -> Result<(), Failure> {
        // For each file, the number of logs that have yet to judge it, and their verdicts so far.
        let mut ranked: Vec<_> = files.iter().map(|(_, views)| (views.len(), Vec::new())).collect();
        let mut next = 0;
        for (number, log) in self.logs.iter().enumerate() {
            let mut places = Vec::new();
            let mut cases = Vec::new();
            for (place, (file, views)) in files.iter_mut().enumerate() {
                for view in views.extract_if(.., |view| view.log == number) {
                    places.push(place);
                    cases.push(log.verifier().criteria.unconfirmed(file, view.digest, view.assessments));
                }
            }

            let mut places = places.into_iter();
            log.judge(cases, &mut |verdict| {
                if let Some((open, verdicts)) = places.next().map(|place| &mut ranked[place]) {
                    *open -= 1;
                    verdicts.reserve_exact(1);
                    verdicts.push((rank(&verdict, log.verifier().trusts_anybody()), verdict));
                }
                // A verdict is large, so it is passed on as early as the order allows.
                while let Some((0, verdicts)) = ranked.get_mut(next) {
                    if let Some((_, gravest)) = mem::take(verdicts).into_iter().min_by_key(|(rank, _)| *rank)
                    {
                        report(gravest);
                    }
                    next += 1;
                }
            })?;
        }
        debug_assert_eq!(next, ranked.len(), "each file has a view");
        Ok(())
    }
}

/// Orders the verdicts of several logs on one file, the decisive one first. A log in which nobody is trusted comes
/// last, so that strangers can't cast doubt on a file by attesting it there. In any other, a doubt may hide bad news.
fn rank(verdict: &Verdict, trusts_anybody: bool) -> (bool, u8) {
    let is_of_strangers =
        !trusts_anybody && verdict.statement().is_none() && verdict.outcome() != Outcome::Invalid;
    (is_of_strangers, verdict.outcome() as u8)
}

/// Returns true if a receipt fails as one of another log does.
fn fails_on_checkpoint(assessment: &Assessment) -> bool {
    assessment.report.failed.is_some_and(|check| check == Check::LogSignature.as_str() || check == "epoch")
}

/// Hashes a pipe in advance, since it can't be read again for another log.
pub(super) fn hash_if_stream(target: &mut Target) {
    let is_stream = target.file.metadata().is_ok_and(|found| !found.is_file() && !found.is_dir());
    if is_stream && target.digest.is_none() && !target.named.is_empty() {
        target.digest = files::digest(&target.file).ok();
    }
}

fn unread(file: &Path, failure: &Failure) -> Vec<Assessment> {
    vec![unchecked(file, "file", failure.message().into(), file)]
}

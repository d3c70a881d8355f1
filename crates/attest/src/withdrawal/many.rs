//! Withdrawing many files with few requests, and with the result of withdrawing one after the other.

use std::{
    collections::HashSet,
    path::{Path, PathBuf},
};

use jurat_verify::files::sidecar::Sidecar;

use super::{
    Submitted, Withdrawal,
    held::{Named, Surroundings},
    preparation::{Preparer, Scope},
};
use crate::{Attester, Digest, Failure, Warning, council::lines::LINES_AT_ONCE};

/// Takes the result for a path.
type Report<'a, 'r> = &'r mut dyn FnMut(&Path, Result<Submitted<'a>, Failure>);

impl Attester {
    /// Like [`withdraw`](Self::withdraw) for many paths, such as those of a [`Yank`](crate::Yank). Hundreds share a request.
    ///
    /// `report` gets each path with its result, which has to be [finished](Submitted::finish). A failure doesn't stop the others.
    pub fn withdraw_many<'a>(
        &'a self,
        paths: &[PathBuf],
        reason: &str,
        mut report: impl FnMut(&Path, Result<Submitted<'a>, Failure>),
    ) {
        self.withdraw_in_waves(paths, reason, Scope::Own, &mut report);
    }

    /// Like [`withdraw_many`](Self::withdraw_many), but [retracts](Self::retract) each path.
    pub fn retract_many<'a>(
        &'a self,
        paths: &[PathBuf],
        reason: &str,
        mut report: impl FnMut(&Path, Result<Submitted<'a>, Failure>),
    ) {
        self.withdraw_in_waves(paths, reason, Scope::Federation, &mut report);
    }

    fn withdraw_in_waves<'a>(
        &'a self,
        paths: &[PathBuf],
        reason: &str,
        scope: Scope,
        report: Report<'a, '_>,
    ) {
        let paths: Vec<_> = paths.iter().map(PathBuf::as_path).collect();
        let mut around = Surroundings::of(&paths);
        // A manifest is withdrawn before the files that it lists are looked up.
        let kinds = paths.chunk_by(|one, next| may_list_others(one) == may_list_others(next));
        for some in kinds.flat_map(|kind| kind.chunks(LINES_AT_ONCE)) {
            let mut wave = Vec::new();
            for path in some {
                match Named::at(path, &mut around) {
                    Ok(named) => wave.push((*path, named)),
                    Err(failure) => report(path, Err(failure)),
                }
            }
            // A photo's other sizes and equal files take further passes, as long as each does a fair share of the work.
            let mut open = usize::MAX;
            while wave.len() > 1 && wave.len() < open - open / 8 {
                open = wave.len();
                wave = self.withdraw_together(wave, reason, scope, report);
            }
            for (path, named) in &wave {
                let preparer = Preparer::open(self, reason, &named.needs());
                report(
                    path,
                    preparer.and_then(|it| it.prepare_named(path, named, scope)).map(Withdrawal::send),
                );
            }
        }
    }

    /// Sends those withdrawals together that no other can change, and returns the paths of the rest.
    fn withdraw_together<'a, 'p>(
        &'a self,
        wave: Vec<(&'p Path, Named)>,
        reason: &str,
        scope: Scope,
        report: Report<'a, '_>,
    ) -> Vec<(&'p Path, Named)> {
        let needs: Vec<_> = wave.iter().flat_map(|(_, named)| named.needs()).collect();
        let preparer = match Preparer::open(self, reason, &needs) {
            Ok(preparer) => preparer,
            Err(failure) => {
                for (path, _) in wave {
                    report(path, Err(failure.clone()));
                }
                return Vec::new();
            }
        };
        preparer.prefetch(&wave);

        let mut together = Vec::new();
        let mut later = Vec::new();
        let mut taken = HashSet::new();
        for (path, named) in wave {
            let Ok(withdrawal) = preparer.prepare_named(path, &named, scope) else {
                later.push((path, named));
                continue;
            };
            let is_apart = withdrawal.concerns().all(|subject| !taken.contains(&subject));
            taken.extend(withdrawal.concerns());
            if is_apart && withdrawal.warnings.iter().all(outlasts_other_withdrawals) {
                together.push((path, withdrawal));
            } else {
                later.push((path, named));
            }
        }

        let Some((_, first)) = together.first() else { return later };
        let signed: Vec<_> = together.iter().flat_map(|(_, withdrawal)| withdrawal.signed()).collect();
        let mut results = self.council.submit_all(&signed, &first.log).into_iter();
        for (path, withdrawal) in together {
            let results = results.by_ref().take(withdrawal.targets.len()).collect();
            report(path, Ok(Submitted { withdrawal, results }));
        }
        later
    }
}

impl Withdrawal<'_> {
    /// Returns the digests of its files and of its statements.
    fn concerns(&self) -> impl Iterator<Item = Digest> {
        self.files.iter().copied().chain(self.targets.iter().map(|target| target.subject))
    }
}

/// Returns true for a folder, and for the receipt of a manifest.
fn may_list_others(path: &Path) -> bool {
    path.is_dir() || Sidecar::of(path).and_then(|receipt| Sidecar::of(&receipt.owner(path))).is_some()
}

/// Returns false if a warning may be about a statement that another path withdraws, or about a gap that may close.
const fn outlasts_other_withdrawals(warning: &Warning) -> bool {
    matches!(
        warning,
        Warning::AlreadyWithdrawn
            | Warning::SeveralFiles(_)
            | Warning::OnlyReceipt(_)
            | Warning::LogNotAsked(_)
    )
}

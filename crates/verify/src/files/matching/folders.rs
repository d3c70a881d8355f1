//! Comparison of a folder on the disk with its manifests.

mod private_parts;

use std::{path::Path, sync::Arc};

use super::{Matcher, unchecked, unfinished};
use crate::{
    Failure,
    files::{
        evidence::{
            EnclosingFolder, parent,
            sidecar::{is_aside, with_own_name},
        },
        folder::Folder,
        omissions::Omissions,
        targets::Target,
    },
    rules::{
        assessment::Assessment,
        keys::Keys,
        manifest::{Differences, LoadedManifest, states::States},
    },
};

impl Matcher<'_> {
    pub(super) fn folder(&mut self, target: &Target) -> Result<Vec<Assessment>, Failure> {
        let dir = &target.file;
        let named = with_own_name(dir);
        let mut states = States::default();
        for path in &target.named.manifests {
            let is_hidden = target.is_open && is_aside(path, &named);
            let failures = if is_hidden { &mut states.reserve } else { &mut states.faults };
            let endorsed = match self.endorsed(path) {
                Ok(endorsed) => endorsed,
                Err(failure) => {
                    failures.push(unchecked(dir, "manifest", failure.message().into(), path));
                    continue;
                }
            };

            failures.extend(endorsed.applied(dir, |_| {}).into_iter().filter(|one| one.genuine.is_none()));
            if endorsed.receipts.is_empty() {
                // Alone, it would fail either way, so the folder need not be hashed.
                let has_others = target.named.manifests.len() > 1;
                let matches = has_others
                    && self.compare(dir, "", &endorsed.manifest)?.is_some_and(|found| found.count() == 0);
                if matches { failures } else { &mut states.reserve }.push(unfinished(dir, path));
            } else if endorsed.receipts.iter().any(|one| one.genuine.is_some()) {
                match self.compare(dir, "", &endorsed.manifest)? {
                    Some(differences) => {
                        // Only a manifest that matches the folder leads to questions about its files.
                        if differences.count() == 0 {
                            states.private.extend(self.private_parts(dir, &endorsed.manifest));
                        }
                        states.add(dir, &endorsed, &differences, is_hidden, |_| {});
                    }
                    None => {
                        states.reserve.extend(endorsed.refusing(dir, "manifest", "it is not about a folder"));
                    }
                }
            }
        }

        if target.is_open
            && let Some(first) = target.named.manifests.first()
        {
            states.lost = self.evidence.lost_manifests(parent(first), &named);
        }
        Ok(Arc::new(states).assess(dir, &self.verifier.criteria, None))
    }

    /// Returns the failure of a part of an attested folder, if it has one that the verdicts on its files can't show.
    /// `None` means that no manifest covers the directory.
    pub(super) fn subfolder(
        &mut self,
        dir: &Path,
        omissions: &mut Omissions,
        keys: Option<&Keys>,
    ) -> Result<Option<Vec<Assessment>>, Failure> {
        let root = omissions.enter(dir);
        for EnclosingFolder { folder, manifests, name } in
            self.evidence.enclosing(&dir.canonicalize().unwrap_or_default())
        {
            let prefix = format!("{name}/");
            let mut all: Vec<_> = manifests.iter().filter_map(|path| self.endorsed(path).ok()).collect();
            all.retain(|endorsed| endorsed.receipts.iter().any(Assessment::counts));
            if all.iter().all(|endorsed| endorsed.manifest.below(&prefix).is_empty()) {
                continue;
            }

            let mut states = States::default();
            for endorsed in
                all.iter().filter(|one| one.manifest.exclusions().is_some_and(|it| !it.cover(&name)))
            {
                let mut differences = self.compare(dir, &prefix, &endorsed.manifest)?.unwrap_or_default();
                let Differences { missing, added, changed, .. } = &mut differences;
                // A new file has a verdict of its own, and so has one that was attested by itself.
                added.retain(|name| all.iter().any(|other| other.manifest.at(name).is_some()));
                for list in [missing, added, changed] {
                    list.retain(|name| {
                        let inner = Path::new(name.strip_prefix(&prefix).unwrap_or(name));
                        let file = dir.join(inner);
                        !omissions.cover(&root, inner)
                            && (!file.exists() || self.evidence.named(&file, parent(inner)).is_empty())
                    });
                }
                let is_hidden = is_aside(&endorsed.manifest.path, &folder);
                states.add(dir, endorsed, &differences, is_hidden, |_| {});
            }
            return Ok(Some(states.faults_of_part(&self.verifier.criteria, keys)));
        }
        Ok(None)
    }

    /// Compares a directory with the part of a manifest below `prefix`, unless the manifest is not about a folder.
    fn compare(
        &mut self,
        dir: &Path,
        prefix: &str,
        manifest: &LoadedManifest,
    ) -> Result<Option<Differences>, Failure> {
        let Some(exclusions) = manifest.exclusions() else { return Ok(None) };
        let folder = Folder::list_part(dir, prefix, exclusions)?;
        let uncovered_links =
            if prefix.is_empty() { folder.uncovered_links(dir, exclusions) } else { Vec::new() };
        Ok(Some(Differences { uncovered_links, ..folder.compare(manifest.below(prefix), &mut self.hashes)? }))
    }
}

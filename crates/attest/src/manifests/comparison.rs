//! The comparison of a new manifest with the evidence about its files, and with all else that lies in its place.

use std::{
    collections::HashSet,
    ffi::OsStr,
    path::{Path, PathBuf},
    rc::Rc,
};

use jurat_verify::{
    files::{
        parent,
        sidecar::{Sidecar, with_own_name},
    },
    rules::manifest::{Content, Item, LoadedManifest, Manifest},
};

use super::{Writer, stored};
use crate::{
    Failure,
    changes::{Absence, Absent, AttestedState, Changes, Line, Neighbour, Origin},
};

impl Writer<'_> {
    /// Compares the files in the manifest of `root` with their evidence, and finds those of its latest state that it lacks.
    pub(super) fn compare(
        &mut self,
        manifest: &Manifest<'_>,
        states: &[AttestedState],
        root: &Path,
        base: &Path,
    ) -> Changes {
        let inquiry = self.finder.inquiry;
        let mut changes = Changes::default();
        let Some(exclusions) = &manifest.exclusions else {
            for item in &manifest.subjects {
                changes.note(root, self.finder.for_manifest(root, base, None).compare(item.content, inquiry));
            }
            return changes;
        };

        let contents: HashSet<_> = manifest.subjects.iter().map(|item| item.content).collect();
        for item in &manifest.subjects {
            let file = root.join(item.name());
            let line = AttestedState::last_line(states, item.name());
            // Attesting a changed file gives it another receipt, and keeps the old one under a hidden name.
            let is_settled = |line: &Line| {
                line.confirms(item.content, inquiry)
                    || (Sidecar::of(&file).is_some() && contents.contains(&line.content()))
            };
            if line.as_ref().is_some_and(is_settled) {
                continue;
            }
            // The receipt of a link is about its target.
            let is_new_link = line.is_none() && matches!(item.content, Content::Link(_));
            let past = self.finder.for_manifest(&file, &stored(root, base, item), line);
            if !past.is_empty() {
                let status = if is_new_link {
                    past.compare_file(&file, inquiry)
                } else {
                    past.compare(item.content, inquiry)
                };
                changes.note(&file, status);
            }
        }

        let Some(latest) = states.first() else { return changes };
        let names: HashSet<_> = manifest.subjects.iter().map(Item::name).collect();
        let top = self.omissions.enter(root);
        let mut absent = Vec::new();
        for item in latest.manifest.subjects().iter().filter(|item| !names.contains(item.name())) {
            if !self.omissions.cover(&top, item.name().as_ref()) && !exclusions.cover(item.name()) {
                let file = root.join(item.name());
                let past = self.finder.for_manifest(
                    &file,
                    &stored(root, base, item),
                    Some(latest.line(item.content)),
                );
                absent.push(Absent { file, traces: past.traces(inquiry) });
            }
        }
        // A copy that was there before doesn't make up for a file.
        let added = manifest.subjects.iter().filter(|item| latest.manifest.at(item.name()).is_none());
        let fates = self.fates(&mut absent, &added.map(|item| item.content).collect());
        for (Absent { file, .. }, fate) in absent.into_iter().zip(fates) {
            changes.missing.extend(matches!(fate, Absence::Lost | Absence::Foreign).then_some(file));
        }
        changes
    }

    /// Returns the files that match none in a folder's manifest, although other evidence in its place or in the folder has
    /// them. The folder's latest state has settled any that is older. A folder without a state also gets the neighbour that
    /// it was compared with.
    pub(super) fn lost_strays(
        &mut self,
        manifest: &Manifest<'_>,
        states: &[AttestedState],
        root: &Path,
        base: &Path,
    ) -> (Vec<PathBuf>, Option<Origin>) {
        let Some(exclusions) = &manifest.exclusions else { return (Vec::new(), None) };
        let contents = manifest.subjects.iter().map(|item| item.content).collect();
        let named: Vec<_> = self.named.iter().map(|it| with_own_name(&it.file)).collect();
        let is_named = |name: Option<&OsStr>| named.iter().any(|other| other.file_name() == name);

        let mut neighbours = self.finder.neighbours(root, parent(base));
        let mut absent = self.finder.absent_in_store(root, &neighbours);
        absent.retain(|it| !is_named(it.file.strip_prefix(root).ok().and_then(|name| name.iter().next())));
        neighbours.retain(|it| !is_named(Some(&it.name)));
        let mut origin = None;
        if let Some(neighbour) = self.origin_among(&neighbours, &contents, states) {
            let inherited = self.finder.inherited(root, neighbour);
            origin = states.is_empty().then(|| Origin {
                folder: neighbour.name.clone().into(),
                files: inherited.iter().map(|it| it.file.clone()).collect(),
            });
            absent.extend(inherited);
        }
        for Absent { traces, .. } in &mut absent {
            traces.retain(|trace| states.first().is_none_or(|latest| trace.entry.index > latest.index()));
        }
        let new =
            manifest.subjects.iter().filter(|item| AttestedState::last_line(states, item.name()).is_none());
        let new_evidence: Vec<_> = new.filter_map(|item| Sidecar::of(&root.join(item.name()))).collect();
        absent.extend(self.finder.absent_beside(&new_evidence));

        let top = self.omissions.enter(root);
        let mut is_excluded = |name: &Path| self.omissions.cover(&top, name) || exclusions.cover_path(name);
        absent.retain(|it| !it.traces.is_empty() && !it.file.strip_prefix(root).is_ok_and(&mut is_excluded));
        let fates = self.fates(&mut absent, &contents);
        let lost = absent.into_iter().zip(fates).filter(|(_, fate)| *fate == Absence::Lost);
        (lost.map(|(it, _)| it.file).collect(), origin)
    }

    /// Returns the neighbour that a folder was renamed or copied from: the most alike, or else the one that a store's job
    /// attested last, if that is gone. Once it has a manifest, a copy has a history of its own.
    fn origin_among<'n>(
        &self,
        neighbours: &'n [Neighbour],
        contents: &HashSet<Content>,
        states: &[AttestedState],
    ) -> Option<&'n Neighbour> {
        let is_open =
            |it: &Neighbour| states.first().is_none_or(|own| it.is_gone && it.latest.index() > own.index());
        let alike =
            neighbours.iter().filter(|it| is_open(it)).filter_map(|it| Some((it, it.likeness(contents)?)));
        let authors = alike.filter(|(it, _)| it.latest.may_be_authors(self.finder.inquiry));
        let closest = authors.max_by_key(|(_, likeness)| *likeness).map(|(it, _)| it);
        closest.or_else(|| neighbours.last().filter(|it| it.is_gone && self.finder.has_store()))
    }

    /// Explains absent names. For a private manifest, the node learns of none of its files.
    fn fates(&self, absent: &mut [Absent], present: &HashSet<Content>) -> Vec<Absence> {
        for Absent { traces, .. } in &mut *absent {
            if self.claim.is_private() && traces.iter().any(|trace| trace.is_line) {
                traces.retain(|trace| trace.is_line);
            }
        }
        Absent::fates(absent, present, self.finder.inquiry)
    }

    /// Names the losses in a file or folder that can't be described, and returns the failure of the run. Describing stops at
    /// the first file that fails, which must not hide the others.
    pub(super) fn explain(
        &mut self,
        failure: Failure,
        known: &[Rc<LoadedManifest>],
        root: &Path,
        base: &Path,
    ) -> Failure {
        let mut pasts = Vec::new();
        if root.is_dir() {
            let own = known.iter().filter(|other| other.exclusions().is_some()).cloned().collect();
            let exclusions = self.omissions.signed(root).unwrap_or_default();
            if let Some(latest) = self.finder.states(own).first() {
                for item in latest.manifest.subjects().iter().filter(|item| !exclusions.cover(item.name())) {
                    let file = root.join(item.name());
                    let past = self.finder.for_manifest(
                        &file,
                        &stored(root, base, item),
                        Some(latest.line(item.content)),
                    );
                    pasts.push((file, past));
                }
            }
        } else {
            pasts.push((root.into(), self.finder.for_manifest(root, base, None)));
        }
        pasts.retain(|(_, past)| !past.is_empty());
        let mut changes = self.finder.compare_files(pasts);
        changes.unreadable.retain(|(_, other)| self.refuses_changes || *other != failure);
        changes.judge(self.refuses_changes, self.finder.inquiry, self.reporter).err().unwrap_or(failure)
    }
}

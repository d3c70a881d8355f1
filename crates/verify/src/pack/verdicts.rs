//! Which of a pack's statements belong to which of its files and folders. Each statement is checked once, and goes to the
//! files that it names, so equal files cost no more than different ones. The verdicts follow as they would at a node.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap, HashSet},
    path::{Path, PathBuf},
    rc::Rc,
    sync::Arc,
};

use jurat_crypto::Digest;
use jurat_log::Redaction;
use jurat_text::names;

use super::{Pack, contents::receipt_name};
use crate::{
    Verdict,
    files::evidence::sidecar::{Sidecar, is_aside},
    rules::{
        answers::Answers,
        assessment::{Assessment, Judged},
        manifest::{Content, Differences, Earlier, Endorsed, Item, LoadedManifest, paths, states::States},
        report::Report,
        statement::{NameCheck, SignedFile, SignedName, is_renamed, signed_name},
        withdrawal::WithdrawalStatus,
    },
};

/// Maximum number of missing entries that are repeated with each file.
const MAX_REPEATED: usize = 3;

/// The statements of a pack on their way to its files.
struct Sorter<'a> {
    pack: &'a Pack,
    root: &'a Path,
    /// The files by their content, and by the last part of their names.
    copies: BTreeMap<Digest, BTreeMap<&'a str, Vec<&'a str>>>,
    by_file: HashMap<&'a str, Vec<Assessment>>,
    /// The statements about each content, each with whether it names a file in the pack.
    by_content: HashMap<Digest, Vec<(Assessment, bool)>>,
    /// The failures of files whose manifests list other content.
    changed: HashMap<&'a str, Vec<Assessment>>,
    /// The files that need no statement of their own: the manifests that were used, and the files of folders.
    covered: BTreeSet<&'a str>,
    /// The digests of the manifests that have stand-ins in place of receipts, by each content that they list.
    unread: HashMap<Digest, BTreeSet<Digest>>,
}

pub(super) fn of(pack: &Pack) -> Vec<Verdict> {
    let mut copies: BTreeMap<_, BTreeMap<_, Vec<_>>> = BTreeMap::new();
    for (name, digest) in &pack.contents.files {
        copies.entry(*digest).or_default().entry(last_part(name)).or_default().push(name.as_str());
    }
    let mut sorter = Sorter {
        pack,
        root: &pack.root,
        copies,
        by_file: HashMap::new(),
        by_content: HashMap::new(),
        changed: HashMap::new(),
        covered: BTreeSet::new(),
        unread: HashMap::new(),
    };

    let mut verdicts = sorter.apply_manifests();
    sorter.apply_receipts();
    sorter.match_by_content();
    verdicts.extend(pack.contents.files.iter().filter_map(|(name, digest)| sorter.verdict(name, digest)));
    verdicts
}

impl<'a> Sorter<'a> {
    /// Returns the verdicts on folders, and notes the statements about single files.
    fn apply_manifests(&mut self) -> Vec<Verdict> {
        let pack = self.pack;
        let mut folders: BTreeMap<String, (Vec<&str>, Vec<Endorsed>)> = BTreeMap::new();
        for (name, bytes) in &pack.contents.manifests {
            let manifest = Rc::new(LoadedManifest::new(name.as_ref(), bytes));
            let mut endorsed =
                Endorsed::new(&pack.verifier.criteria, manifest.clone(), self.receipts(&manifest.digest));
            // Other statements about a manifest are reported with it, as with any file.
            endorsed.receipts = endorsed
                .receipts
                .into_iter()
                .filter(|one| one.genuine.is_some())
                .map(|one| self.identified(one))
                .collect();
            if endorsed.receipts.is_empty() {
                self.note_unread(&manifest);
                continue;
            }

            let owners = Sidecar::of(name.as_ref()).map_or_default(|sidecar| sidecar.owners());
            let owners: Vec<_> = owners.iter().map(|owner| paths::spell(owner)).collect();
            let folder = owners.iter().find(|folder| self.below(folder).next().is_some());
            let Some(folder) = folder.filter(|_| manifest.exclusions().is_some()) else {
                self.apply_to_files(name, &endorsed, &owners);
                continue;
            };
            let (names, manifests) = folders.entry(folder.clone()).or_default();
            names.push(name);
            manifests.push(endorsed);
        }

        let mut verdicts = Vec::new();
        for (folder, (names, manifests)) in folders {
            let assessments = self.assess_folder(&folder, &manifests);
            // A folder's manifest speaks for everything inside it, even for a subfolder with an outdated one.
            if assessments.iter().any(Assessment::counts)
                || !names.iter().all(|name| self.covered.contains(name))
            {
                let contents = self.below(&folder).map(|(_, _, digest)| digest);
                verdicts.push(self.conclude(&folder, None, assessments, self.unread_about(contents)));
            }
            self.covered.extend(self.below(&folder).map(|(name, ..)| name).chain(names));
        }
        verdicts
    }

    /// Notes a manifest whose entries are erased or withheld. It may have been the last word about its files.
    fn note_unread(&mut self, manifest: &LoadedManifest) {
        if self.pack.recording.missing(&manifest.digest).next().is_none() {
            return;
        }
        for item in manifest.subjects() {
            if let Content::File(digest) = item.content {
                self.unread.entry(digest).or_default().insert(manifest.digest);
            }
        }
    }

    fn unread_about(&self, contents: impl IntoIterator<Item = Digest>) -> Vec<Digest> {
        let manifests = contents.into_iter().filter_map(|digest| self.unread.get(&digest)).flatten();
        manifests.copied().collect::<BTreeSet<_>>().into_iter().collect()
    }

    fn assess_folder(&self, folder: &str, manifests: &[Endorsed]) -> Vec<Assessment> {
        let path = self.root.join(folder);
        let files = self.below(folder).map(|(_, inner, digest)| (inner, digest)).collect();
        let mut states = States::default();
        for endorsed in manifests {
            let manifest = &endorsed.manifest;
            let Some(exclusions) = manifest.exclusions() else { continue };
            let differences = Differences::of_packed(&files, manifest.subjects(), exclusions);
            let is_hidden = is_aside(&manifest.path, folder.as_ref());
            states.add(&path, endorsed, &differences, is_hidden, |assessment| {
                add_earlier_dates(assessment, manifest, manifests);
            });
        }
        Arc::new(states).assess(&path, &self.pack.verifier.criteria, self.pack.recording.keys())
    }

    /// Applies the manifest of one file, or that of a folder of which only some files were packed.
    fn apply_to_files(&mut self, name: &'a str, endorsed: &Endorsed, owners: &[String]) {
        let manifest = &endorsed.manifest;
        let owner = owners.iter().find_map(|owner| self.pack.contents.files.get_key_value(owner));
        let mut files: Vec<_> = owner.map(|(file, digest)| (file.as_str(), *digest)).into_iter().collect();
        let mut seen = HashSet::new();
        for item in manifest.subjects().iter().filter(|item| seen.insert(item.content)) {
            let Content::File(digest) = item.content else { continue };
            let Some(copies) = self.copies.get(&digest) else { continue };
            self.covered.insert(name);
            if manifest.exclusions().is_some() {
                files.extend(copies.values().flatten().map(|file| (*file, digest)));
            } else {
                let is_placed = owner.is_some_and(|(_, content)| *content == digest);
                let statements = endorsed.of_file(self.root, Some(item)).into_iter();
                self.by_content.entry(digest).or_default().extend(statements.map(|one| (one, is_placed)));
            }
        }

        for (file, digest) in files {
            let subject = manifest.subject_for(file.as_ref(), &digest);
            let list = if subject.is_some() { &mut self.by_file } else { &mut self.changed };
            // As on a disk, a folder's manifest is reported only if it adds something to the file's own evidence.
            let is_spare = subject.is_some() && manifest.exclusions().is_some();
            let assessments = endorsed.of_file(&self.root.join(file), subject).into_iter();
            list.entry(file).or_default().extend(assessments.map(|one| Assessment { is_spare, ..one }));
        }
    }

    fn apply_receipts(&mut self) {
        for (digest, copies) in &self.copies {
            // A manifest's endorsements are reported with the files that it lists.
            let is_applied = copies
                .values()
                .flatten()
                .all(|name| self.covered.contains(name) && self.pack.contents.manifests.contains_key(*name));
            let by_hash: HashMap<_, _> =
                copies.iter().map(|(name, files)| (SignedName::hash(name, digest), files)).collect();
            for (receipt, judged) in self.receipts(digest) {
                let assessment =
                    self.identified(self.pack.verifier.criteria.assess(self.root, &receipt, judged, None));
                if is_applied && assessment.genuine.as_ref().is_some_and(|genuine| genuine.is_endorsement()) {
                    continue;
                }

                let subjects =
                    assessment.genuine.iter().flat_map(|it| SignedFile::copies_in(&it.attestation, digest));
                let names: BTreeSet<_> = subjects.filter_map(|it| Some(it.name?.hashed(digest))).collect();
                let files: Vec<_> =
                    names.iter().filter_map(|name| by_hash.get(name).copied()).flatten().collect();
                for file in &files {
                    self.by_file.entry(file).or_default().push(moved(&assessment, &self.root.join(file)));
                }
                self.by_content.entry(*digest).or_default().push((assessment, !files.is_empty()));
            }
        }
    }

    /// Shows each statement that names no file once, and gives each file without a statement the first of a copy.
    fn match_by_content(&mut self) {
        let mut vacated: HashMap<&Option<String>, Vec<(SignedFile, &Path)>> = HashMap::new();
        for (digest, statements) in &self.by_content {
            for (one, _) in statements.iter().filter(|(_, is_placed)| !is_placed) {
                let subjects =
                    one.genuine.iter().flat_map(|it| SignedFile::copies_in(&it.attestation, digest));
                let of_signer = vacated.entry(&one.report.fingerprint).or_default();
                of_signer.extend(subjects.map(|subject| (subject, one.source.as_path())));
            }
        }

        for (digest, statements) in &self.by_content {
            let mut ranked: Vec<_> = statements.iter().map(|(one, _)| one).collect();
            ranked.sort_by_cached_key(|one| (!one.counts(), !self.is_unwithdrawn(one), one.report.renamed));
            let mut unplaced = statements.iter().filter(|(_, is_placed)| !is_placed).map(|(one, _)| one);

            let mut files: Vec<_> =
                self.copies.get(digest).into_iter().flat_map(BTreeMap::values).flatten().copied().collect();
            files.sort_by_key(|name| (self.covered.contains(name), self.by_file.contains_key(name)));
            for name in files {
                let file = self.root.join(name);
                let own = self.by_file.entry(name).or_default();
                let is_bare = !self.covered.contains(name) && !own.iter().any(Assessment::counts);
                let mut sources: HashSet<_> = own.iter().map(|one| one.source.clone()).collect();
                let shared = unplaced.by_ref().chain(ranked.first().copied().filter(|_| is_bare));
                own.extend(
                    shared.filter(|one| sources.insert(one.source.clone())).map(|one| moved(one, &file)),
                );

                // The signer attested other content under this name, and no file of that name has it.
                let signers: BTreeSet<_> = own.iter().map(|one| &one.report.fingerprint).collect();
                let mut rivals = signers.iter().filter_map(|signer| vacated.get(*signer)).flatten();
                if own.iter().all(|one| one.report.renamed)
                    && let Some((_, receipt)) = rivals.find(|(subject, _)| subject.has_name_of(&file))
                {
                    let report =
                        Report::bad(&file, "subject", "other content was attested under its name".into());
                    self.changed.entry(name).or_default().push(Assessment::failed(report, receipt));
                }
            }
        }
    }

    fn verdict(&mut self, name: &str, digest: &Digest) -> Option<Verdict> {
        let file = self.root.join(name);
        let is_covered = self.covered.contains(name);
        let mut assessments = self.by_file.remove(name).unwrap_or_default();
        if is_covered {
            assessments.retain(|one| !one.is_unwanted);
        } else if assessments.iter().all(|one| one.report.renamed)
            && let Some(changed) = self.changed.remove(name)
        {
            assessments = changed;
        }

        let unread = self.unread_about([*digest]);
        let recording = &self.pack.recording;
        let missing =
            || std::iter::once(digest).chain(&unread).flat_map(|subject| recording.missing(subject));
        for assessment in &mut assessments {
            assessment
                .report
                .notes
                .extend(missing().take(MAX_REPEATED).map(|entry| ("missing", describe(entry))));
        }
        let has_statement = is_covered || !assessments.is_empty();
        let lack = match missing().min_by_key(|entry| entry.decision()) {
            Some(entry) if entry.decision().is_none() || !has_statement => {
                Some(Report::unchecked(&file, "subject", describe(entry)))
            }
            _ if has_statement => None,
            _ => {
                Some(Report::bad(&file, "subject", "no attestation named its SHA-256 digest by then".into()))
            }
        };
        assessments.extend(lack.map(|report| Assessment::failed(report, &file)));
        (!assessments.is_empty()).then(|| self.conclude(name, Some(*digest), assessments, unread))
    }

    fn conclude(
        &self,
        name: &str,
        digest: Option<Digest>,
        mut assessments: Vec<Assessment>,
        unread: Vec<Digest>,
    ) -> Verdict {
        let file = self.root.join(name);
        for Assessment { report, source, .. } in &mut assessments {
            report.receipt = (*source != file).then(|| source.clone());
        }
        let recording = &self.pack.recording;
        self.pack.verifier.criteria.conclude_by_pack(
            &file,
            digest,
            assessments,
            unread,
            recording,
            &recording.scope.dated_by,
        )
    }

    /// Marks a statement as unwanted if the pack's records show that its signer is in none of the reader's federations.
    fn identified(&self, mut assessment: Assessment) -> Assessment {
        if let Some(genuine) = &assessment.genuine {
            let inner_type =
                assessment.report.manifest.as_ref().map(|manifest| manifest.predicate_type.as_str());
            let objection =
                self.pack.verifier.criteria.objection(genuine, inner_type, self.pack.recording.keys());
            assessment.is_unwanted = objection.is_some();
        }
        assessment
    }

    fn is_unwithdrawn(&self, assessment: &Assessment) -> bool {
        let answers: &dyn Answers = &self.pack.recording;
        let status =
            assessment.genuine.as_ref().map(|genuine| answers.withdrawal(&genuine.attestation).status);
        status == Some(WithdrawalStatus::NotWithdrawn)
    }

    /// Returns the files of a folder: their names in the pack and in the folder, and their digests.
    fn below(&self, folder: &str) -> impl Iterator<Item = (&'a str, &'a str, Digest)> + use<'a> {
        let prefix = format!("{folder}/");
        let files = self.pack.contents.files.range(prefix.clone()..);
        files.map_while(move |(name, digest)| Some((name.as_str(), name.strip_prefix(&prefix)?, *digest)))
    }

    /// Returns the receipts about a content. They were verified when the pack was opened.
    fn receipts(&self, digest: &Digest) -> Vec<(PathBuf, Judged)> {
        let judge = |(index, _)| {
            let mut genuine = self.pack.recording.entries.get(&index)?.genuine.clone();
            genuine.verified.subject = genuine.verified.statement.subject(digest)?.clone();
            Some((PathBuf::from(receipt_name(index)), Judged::Holds(genuine.into())))
        };
        self.pack.recording.about(digest).filter_map(judge).collect()
    }
}

/// Returns the assessment of a statement for one of the files with its content.
fn moved(assessment: &Assessment, file: &Path) -> Assessment {
    let mut moved = assessment.clone();
    let report = &mut moved.report;
    report.file = file.into();
    if let Some(manifest) = &mut report.manifest {
        manifest.is_renamed = manifest.name.as_ref().is_some_and(|name| is_renamed(name, file));
        report.renamed = manifest.is_renamed;
    } else if let Some(genuine) = &assessment.genuine
        && let Some(digest) = genuine.verified.subject.sha256()
    {
        let check = NameCheck::of(&genuine.attestation, &digest, file);
        report.renamed = check == NameCheck::Renamed;
        report.has_signed_name = check == NameCheck::Same;
        report.subject_name = signed_name(&genuine.verified.statement, &digest, file).map(Into::into);
    }
    moved
}

/// Adds to the verdict on a folder which of its files the signer's earlier manifests had already listed. That proves a
/// date, whatever became of those statements.
fn add_earlier_dates(assessment: &mut Assessment, current: &LoadedManifest, all: &[Endorsed]) {
    let mut earlier: Vec<_> = all
        .iter()
        .filter_map(|other| {
            Some((other.receipt_before(current, std::slice::from_ref(&*assessment))?, &other.manifest))
        })
        .collect();
    earlier.sort_by_key(|(receipt, _)| receipt.report.index);

    let Report { manifest: Some(report), notes, .. } = &mut assessment.report else { return };
    let mut dated = HashSet::new();
    for (receipt, manifest) in earlier {
        let unchanged = manifest.unchanged_in(current).map(Item::name);
        let files: Vec<String> = unchanged.filter(|name| dated.insert(*name)).map(Into::into).collect();
        let (Some(first), Some(index)) = (files.first(), receipt.report.index) else { continue };

        let no_later_than = receipt.report.no_later_than.clone();
        let dated_by = receipt.report.dated_by.clone();
        let time = no_later_than.as_ref().map_or_default(|time| format!(", no later than {time}"))
            + &dated_by.clauses();
        let others = if files.len() > 1 { format!(" and {} more", files.len() - 1) } else { String::new() };
        notes.push((
            "earlier",
            format!("entry {index} already listed {}{others}{time}", names::shown(first.as_ref())),
        ));
        report.earlier.push(Earlier { path: manifest.path.clone(), index, no_later_than, dated_by, files });
    }
}

fn last_part(name: &str) -> &str {
    name.rsplit('/').next().unwrap_or(name)
}

fn describe(missing: &Redaction) -> String {
    format!("a statement about this file can't be read: {missing}")
}

//! Verdicts on the contents of a pack. Each statement is checked once, and goes to the files that it names. So equal
//! files cost no more than different ones.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap, HashSet},
    path::{Path, PathBuf},
    rc::Rc,
};

use jurat_crypto::Digest;
use jurat_log::{Subject, internal::Redaction};

use super::{Pack, contents::receipt_name};
use crate::{
    Verdict, Verifier,
    assessment::{Assessment, Judged},
    evidence::sidecar::{Sidecar, is_aside},
    manifest::{Content, Endorsed, Loaded, PREDICATE_TYPE, folder::Differences, paths},
    matching::folders::{State, settle},
    report::Report,
    statement::{Nature, is_renamed, signed_name},
};

/// Maximum number of missing entries, and of findings about a copy, that are repeated with each file.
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
}

pub(super) fn of(pack: &Pack, root: &Path) -> Vec<Verdict> {
    let mut copies: BTreeMap<_, BTreeMap<_, Vec<_>>> = BTreeMap::new();
    for (name, digest) in &pack.contents.files {
        copies.entry(*digest).or_default().entry(last_part(name)).or_default().push(name.as_str());
    }
    let mut sorter = Sorter {
        pack,
        root,
        copies,
        by_file: HashMap::new(),
        by_content: HashMap::new(),
        changed: HashMap::new(),
        covered: BTreeSet::new(),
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
        let mut folders: BTreeMap<String, (Vec<&str>, Vec<State>)> = BTreeMap::new();
        for (name, bytes) in &pack.contents.manifests {
            let manifest = Rc::new(Loaded::new(name.as_ref(), bytes));
            let mut endorsed =
                Endorsed::new(&pack.verifier, manifest.clone(), self.receipts(&manifest.digest));
            // Other statements about a manifest are reported with it, as with any file.
            endorsed.receipts = endorsed
                .receipts
                .into_iter()
                .filter(|one| one.holds.is_some())
                .map(|one| self.dated(one))
                .collect();
            if endorsed.receipts.is_empty() {
                continue;
            }

            let owners = Sidecar::of(name.as_ref()).map(|sidecar| sidecar.owners()).unwrap_or_default();
            let owners: Vec<_> = owners.iter().map(|owner| paths::spell(owner)).collect();
            let folder = owners.iter().find(|folder| self.below(folder).next().is_some());
            let Some((folder, exclusions)) = folder.zip(manifest.exclusions()) else {
                self.apply_to_files(name, &endorsed, &owners);
                continue;
            };
            let files = self.below(folder).map(|(_, inner, digest)| (inner, digest)).collect();
            let differences = Differences::of_packed(&files, manifest.subjects(), exclusions);
            let (names, states) = folders.entry(folder.clone()).or_default();
            names.push(name);
            states.push(State {
                endorsed: endorsed.into(),
                differences,
                is_hidden: is_aside(name.as_ref(), folder.as_ref()),
            });
        }

        let mut verdicts = Vec::new();
        for (folder, (names, states)) in folders {
            let assessments = settle(&self.root.join(&folder), &states);
            // A folder's manifest speaks for everything inside it, even for a subfolder with an outdated one.
            if assessments.iter().any(Assessment::counts)
                || !names.iter().all(|name| self.covered.contains(name))
            {
                let missing =
                    states.iter().flat_map(|state| pack.statements.missing(&state.endorsed.manifest.digest));
                verdicts.push(self.conclude(&folder, None, assessments).with_missing(missing));
            }
            self.covered.extend(self.below(&folder).map(|(name, ..)| name).chain(names));
        }
        verdicts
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
            list.entry(file).or_default().extend(endorsed.of_file(&self.root.join(file), subject));
        }
    }

    fn apply_receipts(&mut self) {
        for (digest, copies) in &self.copies {
            // A manifest's endorsements are reported with the files that it lists.
            let is_applied = copies
                .values()
                .flatten()
                .all(|name| self.covered.contains(name) && self.pack.contents.manifests.contains_key(*name));
            for (receipt, judged) in self.receipts(digest) {
                let assessment = self.dated(self.pack.verifier.assess(self.root, &receipt, judged, None));
                let statement = assessment.holds.as_ref().map(|holds| &holds.verified.statement);
                if is_applied
                    && statement.is_some_and(|statement| statement.predicate_type() == PREDICATE_TYPE)
                {
                    continue;
                }

                let subjects =
                    statement.iter().flat_map(|it| it.subjects()).filter(|it| it.sha256() == Some(*digest));
                let names: BTreeSet<_> =
                    subjects.filter_map(Subject::name).map(|name| paths::normal(last_part(name))).collect();
                let files: Vec<_> =
                    names.iter().filter_map(|name| copies.get(name.as_str())).flatten().collect();
                for file in &files {
                    self.by_file.entry(file).or_default().push(moved(&assessment, &self.root.join(file)));
                }
                self.by_content.entry(*digest).or_default().push((assessment, !files.is_empty()));
            }
        }
    }

    /// Shows each statement that names no file once, and gives each file without a statement the first of a copy.
    fn match_by_content(&mut self) {
        let unplaced = self.by_content.values().flatten().filter(|(_, is_placed)| !is_placed);
        let vacated: HashMap<_, _> = unplaced
            .filter_map(|(one, _)| {
                Some(((one.report.subject_name.as_deref()?, &one.report.fingerprint), &one.source))
            })
            .collect();

        for (digest, statements) in &self.by_content {
            let mut ranked: Vec<_> = statements.iter().map(|(one, _)| one).collect();
            ranked.sort_by_key(|one| (!one.counts(), !one.report.valid, one.report.renamed));
            let findings: Vec<_> = ranked
                .iter()
                .filter(|one| is_their_finding(one, &self.pack.verifier))
                .take(MAX_REPEATED)
                .copied()
                .collect();
            let mut unplaced = statements.iter().filter(|(_, is_placed)| !is_placed).map(|(one, _)| one);

            let mut files: Vec<_> =
                self.copies.get(digest).into_iter().flat_map(BTreeMap::values).flatten().copied().collect();
            files.sort_by_key(|name| (self.covered.contains(name), self.by_file.contains_key(name)));
            for name in files {
                let file = self.root.join(name);
                let own = self.by_file.entry(name).or_default();
                let is_bare = !self.covered.contains(name) && !own.iter().any(Assessment::counts);
                let mut sources: HashSet<_> = own.iter().map(|one| one.source.clone()).collect();
                let shared = unplaced
                    .by_ref()
                    .chain(findings.iter().copied())
                    .chain(ranked.first().copied().filter(|_| is_bare));
                own.extend(
                    shared.filter(|one| sources.insert(one.source.clone())).map(|one| moved(one, &file)),
                );

                // The signer attested other content under this name, and no file of that name has it.
                let rival =
                    own.iter().find_map(|one| vacated.get(&(last_part(name), &one.report.fingerprint)));
                if let Some(receipt) = rival {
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
            assessments.retain(|one| !one.is_unwanted || is_their_finding(one, &self.pack.verifier));
        } else if assessments.iter().all(|one| one.report.renamed)
            && let Some(changed) = self.changed.remove(name)
        {
            assessments = changed;
        }

        let missing = || self.pack.statements.missing(digest);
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
        (!assessments.is_empty())
            .then(|| self.conclude(name, Some(*digest), assessments).with_missing(missing()))
    }

    fn conclude(&self, name: &str, digest: Option<Digest>, mut assessments: Vec<Assessment>) -> Verdict {
        let file = self.root.join(name);
        for Assessment { report, source, .. } in &mut assessments {
            report.receipt = (*source != file).then(|| source.clone());
        }
        self.pack.verifier.conclude(&file, digest, assessments)
    }

    /// Adds whether a statement had been withdrawn by the pack's date.
    fn dated(&self, mut assessment: Assessment) -> Assessment {
        if let Some(holds) = &assessment.holds {
            assessment.report =
                assessment.report.with_withdrawal(self.pack.statements.withdrawal(&holds.attestation));
        }
        assessment
    }

    /// Returns the files of a folder: their names in the pack and in the folder, and their digests.
    fn below(&self, folder: &str) -> impl Iterator<Item = (&'a str, &'a str, Digest)> + use<'a> {
        let prefix = format!("{folder}/");
        let files = self.pack.contents.files.range(prefix.clone()..);
        files.map_while(move |(name, digest)| Some((name.as_str(), name.strip_prefix(&prefix)?, *digest)))
    }

    fn receipts(&self, digest: &Digest) -> Vec<(PathBuf, Judged)> {
        let judge = |(index, _)| {
            let name = PathBuf::from(receipt_name(index));
            let judged =
                self.pack.verifier.judge_bytes(self.root, self.pack.contents.receipts.get(&index)?, digest);
            Some((name, judged))
        };
        self.pack.statements.about(digest).filter_map(judge).collect()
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
    } else if let Some(holds) = assessment.holds.as_ref().filter(|_| report.subject_name.is_some()) {
        let name = holds
            .verified
            .subject
            .sha256()
            .and_then(|digest| signed_name(&holds.verified.statement, &digest, file));
        report.renamed = name.is_some_and(|name| is_renamed(name, file));
        report.subject_name = name.map(Into::into);
    }
    moved
}

/// Returns true for a finding by a key that the reader trusts. It counts whatever type the reader asked for.
fn is_their_finding(assessment: &Assessment, verifier: &Verifier) -> bool {
    assessment.holds.as_ref().is_some_and(|holds| {
        holds.claim == Nature::Finding
            && verifier.objection(holds, verifier.predicate_type.as_deref(), None).is_none()
    })
}

fn last_part(name: &str) -> &str {
    name.rsplit('/').next().unwrap_or(name)
}

fn describe(missing: &Redaction) -> String {
    format!("a statement about this file can't be read: {missing}")
}

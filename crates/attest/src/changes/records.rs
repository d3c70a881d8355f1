//! The evidence about a name: its receipts, its own manifests, and its lines in the manifests of folders.

use std::{
    cmp::Reverse,
    collections::{HashMap, HashSet},
    path::{Path, PathBuf},
    rc::Rc,
    sync::Arc,
};

use jurat_api::PhotoStatement;
use jurat_log::{Attestation, WITHDRAWAL_TYPE, validate_attestation};
use jurat_verify::{
    files::{
        Evidence, parent,
        sidecar::{SidecarKind, is_aside},
    },
    rules::{
        EntryPosition, StatementKind,
        manifest::{Content, LoadedManifest, paths},
    },
};

use super::{Replaced, Status};
use crate::{
    Digest,
    naming::SignedFile,
    place::{self, Place},
    standing::digests_in,
    trust::Inquiry,
};

/// Maximum number of a file's earlier contents about which the log is asked. A journal may change every night.
const MAX_EARLIER: usize = 8;

/// The entry in a receipt. It is not verified.
pub(crate) struct Entry {
    pub(crate) receipt: PathBuf,
    pub(crate) index: u64,
    pub(crate) attestation: Attestation,
}

/// A manifest with one of its receipts.
#[derive(Clone)]
pub(crate) struct AttestedState {
    pub(crate) manifest: Rc<LoadedManifest>,
    entry: Arc<Entry>,
}

/// The content that a signed manifest gives a name.
#[derive(Clone)]
pub(crate) struct Line {
    content: Content,
    /// The digest of the manifest.
    manifest: Digest,
    entry: Arc<Entry>,
}

/// One form of evidence about a name.
enum EvidenceForm {
    /// The receipts in one directory, which are read only if they are needed.
    Receipts {
        place: Place,
        paths: Vec<PathBuf>,
    },
    Lines(Vec<Line>),
}

/// The evidence about one name. The form that the run adds to comes first.
pub(crate) struct NameHistory {
    file: PathBuf,
    forms: Vec<EvidenceForm>,
}

/// One signed statement about a name.
struct Record {
    contents: Vec<Content>,
    /// The digest of the manifest, if the statement is in one.
    manifest: Option<Digest>,
    entry: Arc<Entry>,
}

/// The content that one statement gives a name.
#[derive(Clone)]
pub(crate) struct Trace {
    pub(crate) content: Content,
    /// The digest under which the log has the statement: that of the content, or of its manifest.
    pub(crate) subject: Digest,
    pub(crate) is_line: bool,
    pub(crate) entry: Arc<Entry>,
}

impl Entry {
    fn read(receipt: &Path) -> Option<Self> {
        let (index, attestation) = place::entry_at(receipt)?;
        Some(Self { receipt: receipt.into(), index, attestation })
    }
}

impl AttestedState {
    pub(crate) fn index(&self) -> u64 {
        self.entry.index
    }

    pub(crate) fn entry(&self) -> Arc<Entry> {
        self.entry.clone()
    }

    pub(crate) fn is_own(&self, inquiry: &Inquiry) -> bool {
        inquiry.is_own(&self.entry)
    }

    pub(crate) fn may_be_authors(&self, inquiry: &Inquiry) -> bool {
        inquiry.may_be_authors(&self.entry)
    }

    /// Returns the line about a name in the first of a folder's states that lists it.
    pub(crate) fn last_line(states: &[Self], name: &str) -> Option<Line> {
        states.iter().find_map(|state| Some(state.line(state.manifest.at(name)?.content)))
    }

    pub(crate) fn line(&self, content: Content) -> Line {
        Line { content, manifest: self.manifest.trimmed_digest, entry: self.entry.clone() }
    }
}

impl Line {
    pub(crate) const fn content(&self) -> Content {
        self.content
    }

    /// Returns true if the signer has given the name this content, so that no other evidence matters.
    pub(crate) fn confirms(&self, present: Content, inquiry: &Inquiry) -> bool {
        self.content == present && inquiry.is_own(&self.entry)
    }
}

impl NameHistory {
    fn new(file: &Path, mut forms: Vec<EvidenceForm>) -> Self {
        forms.retain(|form| match form {
            EvidenceForm::Receipts { paths, .. } => !paths.is_empty(),
            EvidenceForm::Lines(lines) => !lines.is_empty(),
        });
        Self { file: file.into(), forms }
    }

    /// Adds a line, which a search from a file in a folder that is gone can't find.
    pub(crate) fn with(mut self, line: Option<Line>) -> Self {
        self.forms.extend(line.map(|line| EvidenceForm::Lines(vec![line])));
        self
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.forms.is_empty()
    }

    pub(super) fn is_of_link(&self) -> bool {
        matches!(self.forms.first(), Some(EvidenceForm::Lines(lines)) if matches!(lines[0].content, Content::Link(_)))
    }

    pub(crate) fn compare(&self, present: Content, inquiry: &Inquiry) -> Status {
        let forms: Vec<_> = self.forms.iter().map(|form| self.records(form, inquiry)).collect();
        let is_own = |record: &&Record| inquiry.is_own(&record.entry);
        let fits = |record: &Record| record.contents.contains(&present);

        let with_own = forms.iter().find(|records| records.iter().any(|record| is_own(&record)));
        let Some(deciding) = with_own.or_else(|| forms.iter().find(|records| !records.is_empty())) else {
            let damaged = self.damaged_receipts();
            return if damaged.is_empty() { Status::New } else { Status::Unknown(damaged) };
        };
        if deciding.iter().all(fits) || deciding.iter().filter(is_own).any(fits) {
            return Status::Unchanged;
        }

        let (Content::File(digest) | Content::Link(digest)) = present;
        let mut others = forms.iter().flatten().filter(|record| !is_own(record) && fits(record));
        if others.any(|record| inquiry.accepts(&record.entry, &record.manifest.unwrap_or(digest))) {
            Status::Unchanged
        } else {
            Status::Changed
        }
    }

    /// Returns the statements that vouch for the name, those of the form that the run adds to first.
    pub(crate) fn traces(&self, inquiry: &Inquiry) -> Vec<Trace> {
        let trace = |Record { contents, manifest, entry }: Record| {
            if let Some(subject) = manifest {
                return Some(Trace { content: *contents.first()?, subject, is_line: true, entry });
            }
            validate_attestation(&entry.attestation)
                .ok()
                .filter(|it| it.predicate_type() != WITHDRAWAL_TYPE)?;
            let subject = content_in(&entry.attestation, &self.file)?;
            Some(Trace { content: Content::File(subject), subject, is_line: false, entry })
        };
        self.forms.iter().flat_map(|form| self.records(form, inquiry)).filter_map(trace).collect()
    }

    /// Returns the manifests' lines that give the name a content, unless the signer has a receipt for that content itself.
    pub(crate) fn only_manifests_of(&self, digest: &Digest, inquiry: &Inquiry) -> Vec<Trace> {
        if !self.forms.iter().any(|form| matches!(form, EvidenceForm::Lines(_))) {
            return Vec::new();
        }
        let mut traces = self.traces(inquiry);
        traces.retain(|trace| trace.content == Content::File(*digest));
        if traces.iter().any(|trace| !trace.is_line && inquiry.is_own(&trace.entry)) {
            return Vec::new();
        }
        traces.retain(|trace| trace.is_line && inquiry.may_be_authors(&trace.entry));
        traces
    }

    /// Returns the name's receipts in a directory, except those that were set aside.
    pub(super) fn visible_receipts(&self, dir: &Path) -> Vec<PathBuf> {
        self.receipt_paths()
            .filter(|path| parent(path) == dir && !is_aside(path, &self.file))
            .cloned()
            .collect()
    }

    /// Returns the entries among the name's receipts that have made a digest public.
    pub(crate) fn publications(&self, digest: &Digest) -> Vec<Arc<Entry>> {
        let entries = self.receipt_paths().filter_map(|path| Entry::read(path));
        entries.filter(|entry| digests_in(&entry.attestation).contains(digest)).map(Arc::new).collect()
    }

    /// Returns the other contents that the file has had in public statements, even those whose receipts were set aside.
    pub(crate) fn replaced_by(&self, digest: &Digest) -> Option<Replaced> {
        let mut entries: Vec<_> = self.receipt_paths().filter_map(|path| Entry::read(path)).collect();
        entries.retain(|entry| !place::is_finding(&entry.attestation));
        // A withdrawn picture may return after many other contents.
        let is_photo = |entry: &Entry| PhotoStatement::parse(entry.attestation.payload()).is_some();
        entries.sort_by_cached_key(|entry| {
            (is_aside(&entry.receipt, &self.file), !is_photo(entry), Reverse(entry.index))
        });

        let mut seen = HashSet::from([*digest]);
        let mut earlier = Vec::new();
        for Entry { attestation, .. } in entries {
            let content = content_in(&attestation, &self.file).filter(|content| seen.insert(*content));
            earlier.extend(content.map(|content| (content, attestation)));
        }
        earlier.truncate(MAX_EARLIER);
        (!earlier.is_empty()).then(|| Replaced { file: self.file.clone(), digest: *digest, earlier })
    }

    fn receipt_paths(&self) -> impl Iterator<Item = &PathBuf> {
        self.forms.iter().flat_map(|form| match form {
            EvidenceForm::Receipts { paths, .. } => &paths[..],
            EvidenceForm::Lines(_) => &[],
        })
    }

    fn damaged_receipts(&self) -> Vec<PathBuf> {
        let places = self.forms.iter().filter_map(|form| match form {
            EvidenceForm::Receipts { place, .. } => place.damaged_receipt(),
            EvidenceForm::Lines(_) => None,
        });
        places.map(PathBuf::from).collect()
    }

    fn records(&self, form: &EvidenceForm, inquiry: &Inquiry) -> Vec<Record> {
        let of_line = |Line { content, manifest, entry }: Line| Record {
            contents: vec![content],
            manifest: Some(manifest),
            entry,
        };
        let of_entry = |entry: Entry| Record {
            contents: digests_in(&entry.attestation).into_iter().map(Content::File).collect(),
            manifest: None,
            entry: entry.into(),
        };
        match form {
            EvidenceForm::Lines(lines) => lines.iter().cloned().map(of_line).collect(),
            EvidenceForm::Receipts { place, paths } => {
                self.current(place, paths, inquiry).into_iter().map(of_entry).collect()
            }
        }
    }

    /// Returns the receipts at a place that stand for the file's present content.
    fn current(&self, place: &Place, paths: &[PathBuf], inquiry: &Inquiry) -> Vec<Entry> {
        let (aside, visible): (Vec<_>, Vec<_>) =
            paths.iter().partition(|path| !place.is_named() && is_aside(path, &self.file));
        let entries = visible.into_iter().filter_map(|path| Entry::read(path));
        let (findings, mut entries): (Vec<_>, Vec<_>) =
            entries.partition(|entry| place::is_finding(&entry.attestation));

        // A new content moves only one of a key's receipts aside, so those in the further places may be outdated.
        let usual = place.usual_paths(&inquiry.signer);
        if entries.iter().any(|entry| inquiry.is_own(entry) && usual.contains(&entry.receipt)) {
            entries.retain(|entry| !inquiry.is_own(entry) || usual.contains(&entry.receipt));
        }
        // A finding accepts no change, but may have moved its signer's receipt of the earlier content aside.
        for finding in findings {
            let is_signers = |entry: &Entry| entry.attestation.attestor() == finding.attestation.attestor();
            if !entries.iter().any(is_signers) {
                let earlier = aside.iter().filter_map(|path| Entry::read(path));
                entries.extend(
                    earlier.filter(|entry| is_signers(entry) && !place::is_finding(&entry.attestation)),
                );
            }
        }
        // A place that the user named may have served another file.
        if place.is_named() {
            let has_name = |it: &SignedFile| it.has_name_of(&self.file);
            entries.retain(|entry| SignedFile::all_in(&entry.attestation).iter().any(has_name));
        }
        entries
    }
}

/// Returns the digest that a statement has for a file: that under its name, or else the first.
fn content_in(attestation: &Attestation, file: &Path) -> Option<Digest> {
    let subjects = SignedFile::all_in(attestation);
    let named = subjects.iter().find(|it| it.has_name_of(file));
    named.or(subjects.first())?.digest
}

/// Finds the evidence about names. It lists each directory and reads each manifest once.
pub(crate) struct Finder<'a> {
    pub(super) evidence: Evidence,
    pub(crate) inquiry: &'a Inquiry,
    /// The attested folders around each directory that was asked about, the nearest first.
    around: HashMap<PathBuf, Rc<[AttestedFolder]>>,
    /// The states of each folder above a file.
    folders: HashMap<PathBuf, Rc<[AttestedState]>>,
}

pub(super) struct AttestedFolder {
    /// The start of the names in its manifests that lie in the directory.
    pub(super) prefix: String,
    pub(super) states: Rc<[AttestedState]>,
}

impl<'a> Finder<'a> {
    /// Searches beside the files, and in the directory that `-o` names.
    pub(crate) fn new(out: Option<&Path>, inquiry: &'a Inquiry) -> Self {
        let evidence = Evidence::new(out.filter(|out| out.is_dir()));
        Self { evidence, inquiry, around: HashMap::new(), folders: HashMap::new() }
    }

    /// Returns the evidence about a file whose new receipt goes to a place.
    pub(crate) fn for_receipt(&mut self, file: &Path, place: &Place) -> NameHistory {
        let mut forms = vec![self.receipts(file, place)];
        forms.extend(self.manifests(file, parent(place.path())));
        if parent(place.path()) != parent(file) {
            forms.push(self.receipts(file, &Place::beside(file)));
        }
        NameHistory::new(file, forms)
    }

    /// Returns the evidence about a file that goes into a manifest. `line` is its last one in that of its folder, and `base`
    /// the path after which the run's `-o` would name its evidence.
    pub(crate) fn for_manifest(&mut self, file: &Path, base: &Path, line: Option<Line>) -> NameHistory {
        let mut forms = vec![EvidenceForm::Lines(Vec::from_iter(line))];
        forms.extend(self.manifests(file, parent(base)));
        forms.push(self.receipts(file, &Place::beside(base)));
        if parent(base) != parent(file) {
            forms.push(self.receipts(file, &Place::beside(file)));
        }
        NameHistory::new(file, forms)
    }

    /// Returns only the receipts at a place.
    pub(super) fn at_place(&mut self, file: &Path, place: &Place) -> NameHistory {
        NameHistory::new(file, vec![self.receipts(file, place)])
    }

    fn receipts(&mut self, file: &Path, place: &Place) -> EvidenceForm {
        let paths = if place.is_named() {
            vec![place.path().into()]
        } else {
            Vec::from_iter(self.evidence.named_in(parent(place.path()), file).receipts)
        };
        EvidenceForm::Receipts { place: place.clone(), paths }
    }

    /// Returns a file's lines in its own manifests, in `dir` and beside it, and in the manifest of the nearest folder.
    fn manifests(&mut self, file: &Path, dir: &Path) -> Vec<EvidenceForm> {
        let mut forms = vec![self.own_manifests(file, dir)];
        if dir != parent(file) {
            forms.push(self.own_manifests(file, parent(file)));
        }
        let name = paths::spell(Path::new(file.file_name().unwrap_or_default()));
        let line = |folder: &AttestedFolder| {
            AttestedState::last_line(&folder.states, &format!("{}{name}", folder.prefix))
        };
        forms.push(EvidenceForm::Lines(Vec::from_iter(self.folders_around(file).iter().find_map(line))));
        forms
    }

    fn own_manifests(&mut self, file: &Path, dir: &Path) -> EvidenceForm {
        let listing = self.evidence.listing(dir);
        let own = listing.named_after(file).filter(|sidecar| sidecar.kind == SidecarKind::Manifest);
        let mut own: Vec<_> = own.filter_map(|sidecar| self.evidence.manifest(&sidecar.path).ok()).collect();
        own.retain(|manifest| manifest.exclusions().is_none());
        let states = self.signed(own);
        let lines =
            states.iter().flat_map(|state| state.manifest.subjects().iter().map(|it| state.line(it.content)));
        EvidenceForm::Lines(lines.collect())
    }

    pub(super) fn folders_around(&mut self, file: &Path) -> Rc<[AttestedFolder]> {
        if let Some(known) = self.around.get(parent(file)) {
            return known.clone();
        }
        let mut folders = Vec::new();
        for above in self.evidence.enclosing(file) {
            if !self.folders.contains_key(&above.folder) {
                let all = above.manifests.iter().filter_map(|path| self.evidence.manifest(path).ok());
                let own = all.filter(|manifest| manifest.exclusions().is_some()).collect();
                let states = self.states(own).into();
                self.folders.insert(above.folder.clone(), states);
            }
            let prefix = above.name.trim_end_matches(|letter| letter != '/').into();
            folders.push(AttestedFolder { prefix, states: self.folders[&above.folder].clone() });
        }
        self.around.entry(parent(file).into()).or_insert(folders.into()).clone()
    }

    /// Returns the states of a folder, the latest first. A later one whose signer can't accept a change comes last.
    pub(crate) fn states(&mut self, manifests: Vec<Rc<LoadedManifest>>) -> Vec<AttestedState> {
        let mut states = self.signed(manifests);
        let inquiry = self.inquiry;
        let Some(latest) = states.first().map(|state| state.manifest.trimmed_digest) else { return states };
        let mut of_latest = states.iter().take_while(|state| state.manifest.trimmed_digest == latest);
        // The log need not be asked if the signer has signed the latest manifest too, or if there is no other.
        let first = of_latest.position(|state| state.is_own(inquiry)).or_else(|| {
            let has_rival = states.iter().any(|state| state.manifest.trimmed_digest != latest);
            let counts = |state: &AttestedState| {
                state.is_own(inquiry) || inquiry.accepts(&state.entry, &state.manifest.trimmed_digest)
            };
            if has_rival { states.iter().position(counts) } else { None }
        });
        states.rotate_left(first.unwrap_or(0));
        states
    }

    /// Pairs manifests with their receipts, the latest first. One without a receipt may never have been signed, and a
    /// finding vouches for nothing.
    fn signed(&mut self, manifests: Vec<Rc<LoadedManifest>>) -> Vec<AttestedState> {
        let mut states = Vec::new();
        for manifest in
            manifests.into_iter().filter(|it| it.parsed.is_ok() && it.nature != StatementKind::Finding)
        {
            let entries = self.evidence.receipts_of_manifest(&manifest);
            let entries = entries.iter().filter_map(|path| Entry::read(path));
            states.extend(
                entries.map(|entry| AttestedState { manifest: manifest.clone(), entry: entry.into() }),
            );
        }
        states.sort_by_key(|state| Reverse(state.index()));
        states
    }

    /// Returns the manifests of a file or folder in `dir`, or their receipts, that are damaged or lost. An intact one makes up
    /// for them, unless they have a later state of a folder.
    pub(crate) fn damaged(&mut self, known: &[Rc<LoadedManifest>], dir: &Path, file: &Path) -> Vec<PathBuf> {
        let mut intact = Vec::new();
        let mut damaged = Vec::new();
        for manifest in known {
            let positions = self.evidence.positions_of(manifest);
            if manifest.parsed.is_err() {
                damaged.push((manifest.path.clone(), positions));
            } else if positions.is_empty() {
                let receipt = Place::beside(&manifest.path).damaged_receipt().map(PathBuf::from);
                damaged.extend(receipt.map(|receipt| (receipt, Vec::new())));
            } else {
                intact.extend(positions);
            }
        }
        let lost = self.evidence.lost_manifests(dir, file);
        damaged.extend(lost.into_iter().map(|(path, position)| (path, vec![position])));
        let is_latest =
            |position: &EntryPosition| file.is_dir() && intact.iter().all(|other| position.follows(other));
        damaged.retain(|(_, positions)| intact.is_empty() || positions.iter().any(is_latest));
        damaged.into_iter().map(|(path, _)| path).collect()
    }
}

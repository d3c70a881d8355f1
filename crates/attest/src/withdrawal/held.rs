//! The evidence at hand about something that is to be withdrawn.

use std::{
    collections::{BTreeSet, HashMap},
    io::ErrorKind,
    path::{Path, PathBuf},
    rc::Rc,
};

use jurat_api::PhotoStatement;
use jurat_log::{
    Attestation, MAX_RECEIPT_BYTES, Origin, Receipt, Subject, validate_attestation, withdrawal_subject,
};
use jurat_os::files;
use jurat_text::names;
use jurat_verify::{
    files::{
        Evidence, PrivateFiles, checksums, parent,
        sidecar::{RECEIPT_SUFFIX, Sidecar},
    },
    rules::{
        NameCheck, Need, StatementKind, checkpoint, is_receipt,
        manifest::{self, Content, Item, LoadedManifest},
        restore_signed,
    },
};

use crate::{
    Digest, Failure,
    naming::SignedFile,
    place,
    standing::{Found, Plain, caption_in, public_files_in},
};

/// The meaning of a path.
pub(super) enum Named {
    Digest(Digest),
    Receipt(Box<HeldReceipt>),
    File(Box<AttestedFile>),
}

/// The evidence around some paths. Each directory is listed once for all of them.
pub(super) struct Surroundings<'a> {
    /// The paths that are no links, by their directories.
    neighbours: HashMap<&'a Path, Vec<&'a Path>>,
    evidence: Evidence,
    /// The private files among those, for the directories that were needed so far.
    private: HashMap<PathBuf, Rc<PrivateFiles>>,
}

/// A file or folder, which may have changed or be gone, with the evidence around it.
pub(super) struct AttestedFile {
    pub(super) path: PathBuf,
    /// The digest of its present content, if it is a file.
    pub(super) digest: Option<Digest>,
    /// The receipts that are named after it or its manifests, or the reasons why they can't be read.
    pub(super) receipts: Vec<(PathBuf, Result<HeldReceipt, Failure>)>,
    /// The manifests of the folders above it that list its content, each with its receipts.
    pub(super) folders: Vec<(PathBuf, Vec<HeldReceipt>)>,
    private: Rc<PrivateFiles>,
}

/// A receipt. Nothing in it is verified yet.
#[derive(Clone)]
pub(super) struct HeldReceipt {
    pub(super) path: PathBuf,
    pub(super) receipt: Receipt,
    pub(super) attestation: Attestation,
    /// Its claim, if it is a plain statement, or endorses a plain manifest of one file.
    pub(super) plain: Option<Plain>,
    /// True if it is a finding, or endorses a manifest that is one.
    pub(super) is_finding: bool,
}

impl<'a> Surroundings<'a> {
    pub(super) fn of(paths: &[&'a Path]) -> Self {
        let mut neighbours: HashMap<_, Vec<_>> = HashMap::new();
        for path in paths.iter().filter(|path| !path.is_symlink()) {
            neighbours.entry(parent(path)).or_default().push(*path);
        }
        Self { neighbours, evidence: Evidence::default(), private: HashMap::new() }
    }

    /// Returns what is private around one path. A manifest near another must not keep its statements from being searched for.
    fn private_around(&mut self, path: &Path) -> Rc<PrivateFiles> {
        let mut read = |paths: &[&Path]| Rc::new(PrivateFiles::of_named(&mut self.evidence, paths));
        match self.neighbours.get(parent(path)).filter(|_| !path.is_symlink()) {
            Some(paths) => self.private.entry(parent(path).into()).or_insert_with(|| read(paths)).clone(),
            None => read(&[path]),
        }
    }
}

impl Named {
    pub(super) fn at(path: &Path, around: &mut Surroundings<'_>) -> Result<Self, Failure> {
        if let Some(digest) = checksums::typed(path) {
            return Ok(Self::Digest(digest));
        }
        if path.extension() == Some(RECEIPT_SUFFIX.as_ref()) {
            return HeldReceipt::read(path).map(|held| Self::Receipt(held.into()));
        }

        let evidence = &mut around.evidence;
        let receipts = evidence.receipts_of(path);
        if receipts.is_empty() && path.is_dir() {
            let advice = match evidence.enclosing(path).first() {
                Some(above) => format!("withdraw all of {}, which has one", names::shown(&above.folder)),
                None => "name that receipt, or its files".into(),
            };
            return Err(Failure::NotFound(format!(
                "{} is a folder, and has no manifest with a receipt beside it: {advice}",
                names::shown(path)
            )));
        }
        if receipts.is_empty() {
            // A receipt can have any name. Otherwise only the log knows of the file, and must not learn a key's digest.
            match HeldReceipt::read(path) {
                Ok(held) => return Ok(Self::Receipt(held.into())),
                Err(failure) if !path.is_file() || files::holds_secret(path) => return Err(failure),
                Err(_) => {}
            }
        }
        let private = around.private_around(path);
        AttestedFile::read(path, receipts, &mut around.evidence, private).map(|file| Self::File(file.into()))
    }

    /// Returns the first look-ups. They name only what the user has typed, or what the receipts at hand have published.
    pub(super) fn needs(&self) -> Vec<Need> {
        match self {
            Self::Digest(digest) => vec![Need::Proof(*digest)],
            // It may be of another log, which this one must not learn about.
            Self::Receipt(_) => Vec::new(),
            Self::File(file) => {
                let Some(digest) = file.digest else { return Vec::new() };
                file.held()
                    .filter(|held| held.publishes(&digest))
                    .flat_map(|held| held.needs(&[digest]))
                    .collect()
            }
        }
    }

    /// Returns the look-ups about what the receipts at hand have published in the log with this origin.
    pub(super) fn needs_in(&self, origin: &Origin) -> Vec<Need> {
        let all = match self {
            Self::Digest(_) => return self.needs(),
            Self::Receipt(held) => vec![&**held],
            Self::File(file) => file.held().collect(),
        };
        let own = all.into_iter().filter(|held| held.is_of(origin));
        own.flat_map(|held| held.needs(&public_files_in(&held.attestation))).collect()
    }
}

impl AttestedFile {
    fn read(
        path: &Path,
        receipts: Vec<PathBuf>,
        evidence: &mut Evidence,
        private: Rc<PrivateFiles>,
    ) -> Result<Self, Failure> {
        let digest = if path.is_file() { Some(files::digest(path)?) } else { None };

        let own = evidence.named(path, Path::new("")).manifests;
        let own: Vec<Rc<LoadedManifest>> =
            own.iter().filter_map(|manifest| evidence.manifest(manifest).ok()).collect();
        let receipts = receipts.into_iter().map(|receipt| {
            let held = HeldReceipt::read(&receipt).map(|held| held.beside(&own));
            (receipt, held)
        });

        let mut folders = Vec::new();
        if let Some(digest) = &digest {
            for manifest in evidence.enclosing(path).into_iter().flat_map(|folder| folder.manifests) {
                if let Ok(loaded) = evidence.manifest(&manifest)
                    && loaded.with_content(digest).is_some()
                {
                    let receipts = evidence.receipts_of_manifest(&loaded);
                    folders.push((
                        manifest,
                        receipts.iter().filter_map(|it| HeldReceipt::read(it).ok()).collect(),
                    ));
                }
            }
        }

        Ok(Self { path: path.into(), digest, receipts: receipts.collect(), folders, private })
    }

    /// Returns the receipts that can be read.
    pub(super) fn held(&self) -> impl Iterator<Item = &HeldReceipt> {
        self.receipts.iter().filter_map(|(_, held)| held.as_ref().ok())
    }

    /// Returns true if the file was attested privately, and no receipt at hand has published this digest.
    pub(super) fn is_secret(&self, digest: &Digest) -> bool {
        let manifest = self.private.manifest_of_path(&self.path).or(self.private.manifest_of_content(digest));
        manifest.is_some() && !self.held().any(|held| held.publishes(digest))
    }
}

impl HeldReceipt {
    /// Returns the look-ups for withdrawing the statement, as one about these files.
    fn needs(&self, files: &[Digest]) -> Vec<Need> {
        let key = self.attestation.attestor().key().into();
        let mut needs = Vec::from_iter(files.iter().copied().map(Need::Proof));
        needs.extend([
            Need::Key(key),
            Need::List(withdrawal_subject(&self.attestation)),
            Need::Entry(self.receipt.index().value()),
        ]);
        needs.extend(PhotoStatement::parse(self.attestation.payload()).map(|_| Need::Photos(key)));
        needs
    }

    pub(super) fn is_of(&self, origin: &Origin) -> bool {
        checkpoint(self.receipt.checkpoint()).is_some_and(|checkpoint| checkpoint.origin() == origin)
    }

    fn publishes(&self, digest: &Digest) -> bool {
        validate_attestation(&self.attestation).is_ok_and(|statement| statement.subject(digest).is_some())
    }

    fn read(path: &Path) -> Result<Self, Failure> {
        Self::of_bytes(path, files::read_up_to(path, MAX_RECEIPT_BYTES + 1, "receipt")?)
    }

    /// Reads the receipts beside a path that are named after the files in photo statements, even if those files are gone.
    pub(super) fn of_sizes<'a>(path: &Path, statements: impl Iterator<Item = &'a Attestation>) -> Vec<Self> {
        let mut evidence = Evidence::default();
        let mut receipts = BTreeSet::new();
        let photos = statements.filter(|statement| PhotoStatement::parse(statement.payload()).is_some());
        let sizes: Vec<_> = photos.flat_map(SignedFile::all_in).collect();
        if sizes.is_empty() {
            return Vec::new();
        }
        let listing = evidence.listing(parent(path));
        for file in listing.all.iter().flat_map(Sidecar::owners) {
            if sizes.iter().any(|size| size.has_name_of(&file)) {
                receipts.extend(evidence.receipts_of(&file));
            }
        }
        receipts.iter().filter_map(|receipt| Self::read(receipt).ok()).collect()
    }

    pub(super) fn of_bytes(path: &Path, bytes: Vec<u8>) -> Result<Self, Failure> {
        let unreadable = || {
            Failure::io(
                path,
                &ErrorKind::InvalidData.into(),
                format!("{} is not the receipt of an attestation", names::shown(path)),
            )
        };
        let bytes = restore_signed(bytes, is_receipt);
        let receipt = Receipt::parse(&bytes).map_err(|_| unreadable())?;
        let attestation = Attestation::from_envelope(receipt.extra()).map_err(|_| unreadable())?;
        Ok(Self {
            path: path.into(),
            plain: Plain::of(&attestation),
            is_finding: place::is_finding(&attestation),
            receipt,
            attestation,
        })
    }

    /// Takes over what a manifest says, if the receipt is that of one of these.
    fn beside(self, manifests: &[Rc<LoadedManifest>]) -> Self {
        let Ok(statement) = validate_attestation(&self.attestation) else { return self };
        if statement.predicate_type() != manifest::PREDICATE_TYPE {
            return self;
        }
        let digest = statement.subjects().first().and_then(Subject::sha256);
        let endorsed =
            digest.and_then(|digest| manifests.iter().find(|manifest| manifest.has_digest(&digest)));
        let is_finding =
            self.is_finding || endorsed.is_some_and(|manifest| manifest.nature == StatementKind::Finding);
        Self { plain: endorsed.and_then(|manifest| plain_in(manifest)), is_finding, ..self }
    }

    /// Returns true if the statement has a digest under the name of a file.
    pub(super) fn has_name_of(&self, digest: &Digest, file: &Path) -> bool {
        NameCheck::of(&self.attestation, digest, file) == NameCheck::Same
    }

    pub(super) fn to_found(&self) -> Found {
        Found {
            index: self.receipt.index().value(),
            attestation: self.attestation.clone(),
            caption: self.plain.as_ref().and_then(|plain| plain.caption.clone()),
        }
    }
}

/// Returns what a manifest says, if it only vouches for one file.
fn plain_in(loaded: &LoadedManifest) -> Option<Plain> {
    let [Item { content: Content::File(digest), .. }] = loaded.subjects() else { return None };
    let is_of_folder = loaded.exclusions().is_some();
    if is_of_folder || loaded.nature != StatementKind::Plain {
        return None;
    }
    let caption = loaded.report(&loaded.digest).predicate.and_then(|predicate| caption_in(predicate.get()));
    Some(Plain { digests: vec![*digest], caption })
}

//! Making a pack: its files are selected, a node is asked about them, and the result is checked as a reader would.

use std::{
    cmp::Reverse,
    collections::BTreeMap,
    fs::File,
    io,
    path::{Path, PathBuf},
    sync::Arc,
    time::SystemTime,
};

use jurat_council::CouncilHistory;
use jurat_os::files;
use jurat_text::{names, printable};

use super::{
    Pack,
    bag::{BagWriter, INFO},
    collector::Collector,
    contents::{Contents, PAGE, SUMMARY},
    records,
    selection::{Chosen, PackSelection},
    summary,
};
use crate::{
    Anchor, Failure, Source, Verdict, Verifier,
    files::evidence::{Evidence, sidecar::MANIFEST_SUFFIX},
    rules::{answers::Need, manifest::paths, report::Report, statement::unix_millis},
    source::{
        SharedSource,
        history::history_at,
        lookup::Lookup,
        view::{Candidate, View},
    },
};

/// The folder below which a draft shows its files.
pub(super) const ROOT: &str = "files";
/// Number of bytes of a file that are searched for a secret key.
const MAX_KEY_BYTES: usize = 4096;

/// Makes packs, as `jurat pack` does.
///
/// The node learns the digest of every file, so a file that was attested privately needs [`public`](Self::public). The files'
/// manifests are packed whole.
///
/// ```no_run
/// use jurat_verify::{Anchor, Location, PackEvent, Packer};
///
/// # fn main() -> Result<(), Box<dyn std::error::Error>> {
/// let packer = Packer::new(Anchor::parse(std::fs::read("council.json")?)?);
/// let draft = packer.collect(&["report.pdf".into()], Location::new("https://log.example")?, &|event| {
///     if let PackEvent::Notice(notice) = event {
///         eprintln!("{notice}");
///     }
/// })?;
/// draft.write("evidence.zip".as_ref(), "evidence", None)?;
/// # Ok(())
/// # }
/// ```
#[derive(Debug, Clone)]
pub struct Packer {
    anchor: Anchor,
    pub(super) store: Option<PathBuf>,
    pub(super) holds_key: fn(&Path) -> bool,
    pub(super) is_public: bool,
}

/// Progress while a pack is collected.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub enum PackEvent<'a> {
    /// Something that the user may not expect, such as a file that is left out.
    Notice(&'a str),
    /// One more file of a folder with this many was hashed.
    Hashed(usize),
    /// The node has answered about one more of this many files.
    Collected(usize),
}

/// The reason why no pack was made.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum PackError {
    /// A reader would find a file or folder not valid: it has changed, or nobody attested it.
    #[error(
        "no pack was written, since it would not verify: {}: {reason}{}",
        names::shown(path),
        if *others > 0 { format!(" (and {others} more)") } else { String::new() }
    )]
    #[non_exhaustive]
    NotValid {
        /// The first such file.
        path: PathBuf,
        /// The check that it fails, for people.
        reason: String,
        /// Number of further failures.
        others: usize,
    },
    /// This folder has manifests, but none of them holds.
    #[error("{} has no manifest that holds", names::shown(.0))]
    NoManifest(PathBuf),
    /// A folder's manifest lists this file, which holds a secret key.
    #[error("{} holds a secret key, which is never packed", names::shown(.0))]
    SecretKey(PathBuf),
    /// A file was attested privately, and the packer is not [`public`](Packer::public). The node has not learnt its digest.
    #[error(
        "{} was attested privately in {}, and packing it tells the node its digest",
        names::shown(file),
        names::shown(manifest)
    )]
    #[non_exhaustive]
    Private {
        /// The first such file.
        file: PathBuf,
        /// Its private manifest.
        manifest: PathBuf,
    },
    /// A file can't be read, or the node has failed or lied.
    #[error(transparent)]
    Failed(#[from] Failure),
}

/// A pack that is collected and checked, but not yet written.
#[derive(Debug)]
pub struct Draft {
    pack: Pack,
    verdicts: Vec<Verdict>,
    sources: BTreeMap<String, Chosen>,
    store: Option<PathBuf>,
}

impl Packer {
    /// Creates a packer that checks the node's answers against an anchor.
    pub fn new(anchor: Anchor) -> Self {
        let holds_key = |path: &Path| {
            // Opening a pipe would wait for its writer.
            path.is_file()
                && files::read_start(path, MAX_KEY_BYTES, "file")
                    .is_ok_and(|start| jurat_crypto::is_secret(&start))
        };
        Self { anchor, store: None, holds_key, is_public: false }
    }

    /// Takes the receipts and manifests from a directory that `jurat attest -o` wrote.
    #[must_use]
    pub fn receipts(self, dir: impl Into<PathBuf>) -> Self {
        Self { store: Some(dir.into()), ..self }
    }

    /// Also packs files that were attested privately. The node learns their digests, and the pack has their manifests.
    #[must_use]
    pub fn public(self) -> Self {
        Self { is_public: true, ..self }
    }

    /// Replaces the test for files that hold a secret key, which are never packed. By default, a text that only has the
    /// words with which a key begins is refused too.
    #[must_use]
    pub fn recognise_keys(self, holds_key: fn(&Path) -> bool) -> Self {
        Self { holds_key, ..self }
    }

    /// Selects files and folders with their manifests, and asks a member or follower for all that its log says about them.
    pub fn collect(
        &self,
        paths: &[PathBuf],
        node: impl Source,
        report: &(dyn Fn(PackEvent<'_>) + Sync),
    ) -> Result<Draft, PackError> {
        let source: SharedSource = Arc::new(node);
        let (_, anchor, _) = self.open(&source)?;
        let mut selection = PackSelection::of(paths, self, &Verifier::new(anchor), report)?;

        // Hashing may have taken hours, and the pack must have the withdrawals of that time too.
        let (view, anchor, history) = self.open(&source)?;
        let verifier = Verifier::new(anchor.clone());
        let pack_at = |node: &Candidate, selection: &PackSelection| {
            let lookup = view.open(node)?;
            lookup.lag().map_or(Ok(()), Err)?;
            let contents =
                Contents { history: history.to_json().into(), ..ask(lookup, &anchor, selection, report)? };
            let pack = Pack::new(ROOT.as_ref(), contents, verifier.clone())
                .map_err(|failure| failure.about(&"the node's evidence does not hold"))?;
            let verdicts = pack.verdicts();
            Ok((pack, verdicts))
        };
        // Another node may have the earlier receipt that decides a stolen key's statement.
        let is_complete = |(pack, verdicts): &(Pack, Vec<Verdict>)| {
            pack.scope().is_complete() && verdicts.iter().all(|verdict| verdict.undecided() == 0)
        };
        let draft = |selection: &PackSelection| view.read(|node| pack_at(node, selection), is_complete);
        let mut first = draft(&selection)?;
        let (pack, verdicts) =
            if selection.add_needed_manifests(&mut first.0, report)? { draft(&selection)? } else { first };

        refuse_invalid(&verdicts, &selection)?;
        Ok(Draft { pack, verdicts, sources: selection.sources, store: self.store.clone() })
    }

    /// Returns the present view, the anchor with its later epochs, and the history that goes into the pack.
    fn open(&self, source: &SharedSource) -> Result<(View, Anchor, CouncilHistory), Failure> {
        let view = View::of(source.clone(), Some(&self.anchor))?;
        let is_ours = |history: &&CouncilHistory| self.anchor.is_of_same_log(&(*history).clone().into());
        let longest = view.histories().iter().filter(is_ours).min_by_key(|history| Reverse(history.epoch()));
        let history = longest.cloned().map_or_else(|| history_at(&*view.first().source), Ok)?;
        let mut anchor = self.anchor.clone();
        for offered in view.histories().iter().chain([&history]) {
            anchor.extend(offered.clone()).map_err(|failure| failure.about(&"the node's history"))?;
        }
        Ok((view, anchor, history))
    }
}

/// Asks a node about the selected files.
fn ask(
    lookup: Lookup,
    anchor: &Anchor,
    selection: &PackSelection,
    report: &dyn Fn(PackEvent<'_>),
) -> Result<Contents, Failure> {
    let notice = |text: &str| report(PackEvent::Notice(text));
    let mut collector = Collector::new(lookup, anchor, &selection.receipts);
    if let Some(warning) = collector.lookup.staleness(unix_millis(SystemTime::now())) {
        notice(&warning);
    }
    if selection.sources.keys().any(|name| name.ends_with(MANIFEST_SUFFIX)) {
        notice("manifests are packed whole, and the node learns each file's digest");
    }

    for files in Vec::from_iter(&selection.sources).chunks(Need::FILES_AT_ONCE) {
        collector.prefetch(&files.iter().map(|(_, source)| source.digest).collect::<Vec<_>>());
        for (name, source) in files {
            collector.add(name, source)?;
            report(PackEvent::Collected(selection.sources.len()));
        }
    }
    for (name, source) in &selection.sources {
        if !collector.contents.files.contains_key(name) {
            notice(&format!("left out: {} (not in this log)", names::shown(&source.path)));
        }
    }
    if collector.contents.files.is_empty() {
        return Err(Failure::Usage("there is no file to pack".into()));
    }

    collector.add_other_sizes()?;
    collector.add_records()?;
    Ok(collector.contents)
}

/// Refuses a pack in which a reader would find a file not valid. Withdrawals and erased entries pass, since a pack is also
/// the way to prove those.
fn refuse_invalid(verdicts: &[Verdict], selection: &PackSelection) -> Result<(), PackError> {
    let mut failed = Vec::new();
    for verdict in verdicts {
        let reports = verdict.checks();
        // The log may know a later version under the file's name, whose receipt is not at hand.
        let is_named =
            |report: &Report| report.has_signed_name || (!report.renamed && report.manifest.is_some());
        match verdict.path().strip_prefix(ROOT).ok().and_then(|name| selection.changed.get(name)) {
            Some(changed) if !reports.clone().any(is_named) => failed.push(changed),
            _ => failed.extend(reports.filter(|report| !report.valid)),
        }
    }

    failed.retain(|report| report.checked && report.withdrawal.is_none());
    match failed.split_first() {
        Some((first, others)) => Err(not_valid(first, others.len())),
        None => Ok(()),
    }
}

pub(super) fn not_valid(first: &Report, others: usize) -> PackError {
    PackError::NotValid { path: first.file.clone(), reason: first.reason.clone().unwrap_or_default(), others }
}

impl Draft {
    /// The pack, as a reader who trusts no key would open it.
    pub const fn pack(&self) -> &Pack {
        &self.pack
    }

    /// Describes the withdrawals, thefts and missing entries of which readers will be told, each on one line.
    pub fn bad_news(&self) -> Vec<String> {
        let mut news = Vec::new();
        for report in self.verdicts.iter().flat_map(Verdict::checks) {
            let file = names::shown(&report.file);
            if let Some(reason) = &report.reason {
                news.push(format!("{file}: {}", printable(reason)));
            } else if report.attestor_key.as_ref().is_some_and(|key| key.signed_after_theft) {
                news.push(format!(
                    "{file}: a thief may have signed entry {}",
                    report.index.unwrap_or_default()
                ));
            }
        }
        news
    }

    /// Returns false if a file's statements were all erased, or one is withheld.
    pub fn has_statements_of_all(&self) -> bool {
        let mut reports = self.verdicts.iter().flat_map(Verdict::checks);
        reports.all(|report| report.valid || report.withdrawal.is_some())
    }

    /// Returns the attested folder that would no longer verify if a new file were written at this path.
    pub fn folder_spoiled_by(&self, zip: &Path) -> Option<PathBuf> {
        let mut evidence = Evidence::new(self.store.as_deref());
        for above in evidence.enclosing(zip) {
            let mut manifests = above.manifests.iter().filter_map(|path| evidence.manifest(path).ok());
            // Which of several manifests decides is a question of trust, so any that lacks an exclusion counts.
            if manifests
                .any(|manifest| manifest.exclusions().is_some_and(|excluded| !excluded.cover(&above.name)))
            {
                return Some(above.folder);
            }
        }
        None
    }

    /// Writes the ZIP to a new or empty file, with a summary to print. `name` is the folder into which it unpacks, and
    /// `page` the HTML of a page that verifies, such as `jurat page` writes.
    ///
    /// The result is read back, which detects a file that has changed since it was hashed. After an error, delete it.
    pub fn write(&self, zip: &Path, name: &str, page: Option<&str>) -> io::Result<()> {
        let file = File::options().write(true).create(true).truncate(false).open(zip)?;
        if file.metadata()?.len() > 0 {
            return Err(io::ErrorKind::AlreadyExists.into());
        }

        let contents = &self.pack.contents;
        let mut bag = BagWriter::new(&file, &paths::spell(name.as_ref()))?;
        contents.write(&mut bag, |name| &self.sources[name].path)?;
        let info = contents.linked_lines() + &records::to_lines(&contents.records)?;
        if let Some(page) = page {
            // A browser can't look above the folder that its reader chooses, and the page lies in `data`.
            bag.add_bytes(PAGE, format!("{page}\n<!-- {INFO}\n{info}-->\n").as_bytes())?;
        }
        bag.add_bytes(SUMMARY, summary::of(&self.pack, &self.verdicts, page.is_some()).as_bytes())?;
        bag.finish(&info)?;

        file.sync_all()?;
        Contents::read(zip).map(drop)
    }
}

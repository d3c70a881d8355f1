//! A monitor of a key or a federation. It reads every entry, so that no source can leave one out.

mod audit;
mod expected;
mod keys;
mod position;

use std::{
    fmt,
    path::{Path, PathBuf},
    sync::Arc,
    time::SystemTime,
};

use jurat_api::time::rfc3339;
use jurat_council::standing::standing_in;
use jurat_crypto::VerifyingKey;
use jurat_log::validate_attestation;
use jurat_text::printable;
use jurat_trust::{KeyBytes, OrderedTime, Revoker, standing::Standing};

use self::{
    keys::{Concern, KeySet},
    position::Cursor,
};
use crate::{
    Anchor, Failure, Found, Listing, Missing, Source, Statement, Warning,
    rules::statement::system_time,
    source::{SharedSource, lookup::Lookup, query::warn_if_stale, tiles::scan, view::View},
};

pub use self::{
    audit::Audit,
    keys::{KeyChange, Watched},
};

/// Number of entries after which a long pass saves its position.
const SAVE_EVERY: u64 = 1 << 17;

/// Reports everything that a key and its successors sign in a log, or a federation's keys, and each change of these keys.
/// This is `jurat find --follow`.
pub struct Watch {
    anchor: Anchor,
    source: SharedSource,
    position: Cursor,
    /// The file that keeps the position. It may be a directory until the log has named its origin.
    file: Option<PathBuf>,
    is_restored: bool,
    /// The revocation that [`poll`](Self::poll) reported last.
    reported: Option<String>,
}

/// An entry that a watched key signed, or may have signed. The numbers are indexes in the log.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub enum Sighting {
    /// A statement or a withdrawal. Whether it still stands is not checked.
    Statement(Box<Statement>),
    /// An operation on the registry, such as a thief's rotation.
    Operation(u64),
    /// An entry by the key that the council has erased.
    Erased(u64),
    /// An entry that the source withholds. Nothing proves whose it is, so look for it in another copy of the log.
    Withheld(u64),
    /// A watched key was added, replaced, retired or revoked.
    Change(Box<KeyChange>),
    /// The first key was rotated, revoked or reported stolen, as these words say. A watch reports it once, and again if it changes.
    Revoked(String),
}

impl Watch {
    /// Creates a watch that begins with the log's first entry.
    pub fn new(anchor: Anchor, watched: impl Into<Watched>, source: impl Source) -> Self {
        Self {
            anchor,
            source: Arc::new(source),
            position: Cursor::new(KeySet::new(watched.into())),
            file: None,
            is_restored: false,
            reported: None,
        }
    }

    /// Keeps the position and the latest checkpoint in a file, and continues from there if it exists. So a fork is noticed
    /// across a restart. After a crash, an entry may be reported twice, but none is skipped.
    ///
    /// In a directory, the file is named after what is watched and the log, so all sources of a log share it.
    #[must_use]
    pub fn remembering(self, file_or_directory: impl Into<PathBuf>) -> Self {
        Self { file: Some(file_or_directory.into()), is_restored: false, ..self }
    }

    /// Continues from the [position](Self::position) of an earlier watch. A fork before that position goes unnoticed,
    /// and so do the keys that were added before it, so prefer [`remembering`](Self::remembering).
    #[must_use]
    pub fn starting_at(mut self, position: u64) -> Self {
        self.position.next = position;
        self
    }

    /// Index of the first unread entry.
    pub const fn position(&self) -> u64 {
        self.position.next
    }

    /// Reads the new entries, and reports the key's in order. Returns the time up to which the log is then known, if the
    /// anchor proves one: a source that is more than an hour behind may be holding entries back.
    ///
    /// After a failure that [may pass](Failure::may_pass), the next call continues where this one stopped. An
    /// [alarm](Failure::is_alarm) means a fork or an altered entry.
    pub fn poll(&mut self, mut report: impl FnMut(Sighting)) -> Result<Option<SystemTime>, Failure> {
        let mut reported = self.reported.take();
        let as_of = self.read(
            |found| match Sighting::of(found) {
                Some(Sighting::Revoked(words)) if reported.as_ref() == Some(&words) => {}
                Some(Sighting::Revoked(words)) => report(Sighting::Revoked(reported.insert(words).clone())),
                Some(sighting) => report(sighting),
                None => {}
            },
            |_| Ok(()),
        );
        self.reported = reported;
        as_of
    }

    /// Like [`poll`](Self::poll), with the results of a [`Query`](crate::Query), and with every warning that still applies.
    ///
    /// `flush` is called with the path of the [remembered](Self::remembering) position before that is saved. It should
    /// make the reported entries safe, and fail if it can't.
    pub fn read(
        &mut self,
        mut report: impl FnMut(Found),
        mut flush: impl FnMut(&Path) -> Result<(), Failure>,
    ) -> Result<Option<SystemTime>, Failure> {
        let view = View::of(self.source.clone(), Some(&self.anchor))?;
        view.update(&mut self.anchor)?;
        let mut lookup = view.open_files(|node| Lookup::of_log(node, Some(&self.anchor)))?;
        self.restore(&lookup)?;
        let is_news = self.position.advance(&lookup, self.anchor.network(), self.file.as_deref())?;

        let (file, position) = (&self.file, &mut self.position);
        let key = position.keys.watched.key().copied();
        let mut save = |position: &mut Cursor| match file {
            Some(file) if !position.is_saved => flush(file).and_then(|()| position.save(file)),
            _ => Ok(()),
        };
        // A place that can't be written is better found before the pass than after it.
        save(position)?;
        if is_news {
            let scanned = scan::each_entry(&mut lookup.log, position.next, |index, entry| {
                position.keys.read(index, entry, |concern| report(found(index, concern)));
                if let Some(words) = key.and_then(|key| recorded_revocation(&key, index, entry)) {
                    position.revocation = Some(words);
                }
                position.next = index + 1;
                position.is_saved = false;
                if position.next.is_multiple_of(SAVE_EVERY) { save(position) } else { Ok(()) }
            });
            scanned.and(save(position))?;
        }

        warn_if_stale(&lookup, &mut report);
        if let Some(lack) = position.keys.lack() {
            report(Found::Warning(Warning::Incomplete(lack)));
        }
        if lookup.as_of.is_none() {
            report(Found::Warning(Warning::Undated));
        }
        // No source can hide a record. Logs under earlier rules have none, and only their nodes can tell.
        let told = || lookup.key(&key?)?.answer.revocation_in_words();
        if let Some(words) = position.revocation.clone().or_else(told) {
            report(Found::Warning(Warning::Revoked(printable(&format!("the key was {words}")))));
        }
        Ok(lookup.as_of.and_then(system_time))
    }

    /// Reads the remembered position, once.
    fn restore(&mut self, lookup: &Lookup) -> Result<(), Failure> {
        let Some(file) = &mut self.file else { return Ok(()) };
        if self.is_restored {
            return Ok(());
        }
        let origin = lookup.log.checkpoint.origin();
        if file.is_dir() {
            file.push(self.position.file_name(origin));
        }
        if file.exists() {
            self.position.restore(file, origin)?;
        }
        self.is_restored = true;
        Ok(())
    }
}

fn found(index: u64, concern: Concern) -> Found {
    match concern {
        Concern::Statement(attestation) => Listing::of_entry(index, &attestation).into(),
        Concern::Missing(redaction) => Found::Missing(Missing::of(&redaction)),
        Concern::Operation => Found::Operation(index),
        Concern::Change(change) => Found::Change(Box::new(change)),
    }
}

/// Describes the key's revocation, if an entry is the council's record of one.
fn recorded_revocation(key: &VerifyingKey, index: u64, entry: &[u8]) -> Option<String> {
    let Standing::Key(record) = standing_in(entry)? else { return None };
    if record.key != KeyBytes::from(key) || record.revocation.is_none() {
        return None;
    }
    let report = record.report(None, None, OrderedTime(0));
    let what = match report.revoked_by {
        None => "replaced by a newer key",
        Some(Revoker::Federation) => "revoked by its federation",
        Some(_) => "revoked by a holder of the key",
    };
    let claim = report
        .stolen_since
        .map(|since| format!("; the revoker claims that it was stolen since {}", rfc3339(since.0)));
    Some(format!("{what}, as entry {index} records{}", claim.unwrap_or_default()))
}

impl fmt::Debug for Watch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Watch")
            .field("watched", &self.position.keys.watched)
            .field("next", &self.position.next)
            .finish_non_exhaustive()
    }
}

impl Sighting {
    fn of(found: Found) -> Option<Self> {
        Some(match found {
            Found::Statement(listing) => Self::Statement(Box::new(listing.statement()?)),
            Found::Missing(missing) if missing.is_erased() => Self::Erased(missing.index()),
            Found::Missing(missing) => Self::Withheld(missing.index()),
            Found::Operation(index) => Self::Operation(index),
            Found::Change(change) => Self::Change(change),
            Found::Warning(Warning::Revoked(words)) => Self::Revoked(words),
            Found::Warning(_) => return None,
        })
    }
}

impl fmt::Display for Sighting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Statement(statement) => {
                statement.fmt(f)?;
                // Without a name, only the digest tells a monitor which file was signed.
                let content = validate_attestation(statement.attestation()).ok();
                let file = content.as_ref().and_then(|content| content.subjects().first());
                let digest =
                    file.filter(|file| file.name().is_none()).and_then(|file| file.digests().get("sha256"));
                digest.map_or(Ok(()), |digest| write!(f, " (sha256:{})", printable(digest)))
            }
            Self::Operation(index) => write!(f, "entry {index} is an operation on the registry"),
            Self::Erased(index) => write!(f, "entry {index} was erased"),
            Self::Withheld(index) => write!(f, "entry {index} is withheld, and could be anyone's"),
            Self::Change(change) => f.write_str(change.to_string().trim_start()),
            Self::Revoked(words) => f.write_str(words),
        }
    }
}

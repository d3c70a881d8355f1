//! Places of receipts, chosen so that none is ever lost: beside their files, one for each attestor and log.
//!
//! ```text
//! FILE.jurat              the first receipt
//! FILE.KEYID.jurat        that of another attestor or log, or of another statement
//! FILE.ID.jurat           further ones, by 8 hex digits of a hash of log and entry
//! .FILE.ID.jurat          that of earlier content or of an accepted loss, out of the way of DIR/*
//! .FILE.jurat.ID          one that was replaced by a later receipt
//! .FILE.jurat.ID.fork     one of an entry that the log has lost
//! ```

mod dead;
mod merge;
pub(crate) mod named;
mod room;
#[cfg(test)]
mod tests;

use std::{
    cell::RefCell,
    collections::BTreeMap,
    ffi::OsString,
    fs,
    io::{self, ErrorKind},
    iter::once_with,
    path::{Path, PathBuf},
    string::FromUtf8Error,
};

use jurat_crypto::{Digest, KeyCache, Vkey};
use jurat_log::{
    Attestation, Entry, MAX_RECEIPT_BYTES, Note, Origin, Receipt, STATEMENT_PAYLOAD_TYPE, Subject,
    validate_attestation,
};
use jurat_os::files::{self, directory_of};
use jurat_verify::{
    Anchor,
    files::sidecar::{RECEIPT_SUFFIX, entry_id, receipt_path},
    rules::{StatementKind, checkpoint, is_receipt, restore_signed},
};
use tempfile::TempPath;

use self::merge::{is_earlier, merged, origin_of};
pub(crate) use self::{
    dead::Fresh,
    room::{Sent, retain_named, retain_writable},
};
use crate::{Failure, council::CheckedLog, naming};

/// The place for the receipt of a file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Place {
    first: PathBuf,
    /// True if the user named the place. Then a receipt does not avoid other files of that name.
    is_named: bool,
    /// True if the directory had no receipts when the batch began. That saves six look-ups for each file.
    is_vacant: bool,
    /// The file's content, if its statement is about other files too.
    content: Option<Digest>,
    statements: Vec<(u64, Attestation)>,
    /// The contents for which those vouch.
    vouched: Vec<Digest>,
    /// The positions in `statements` whose receipts have a valid inclusion proof.
    intact: Vec<usize>,
}

/// A receipt that was written.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Kept {
    pub(crate) path: PathBuf,
    /// The new place of the receipt for the file's earlier content.
    pub(crate) earlier: Option<PathBuf>,
}

/// The file that is already at a place.
enum Occupant {
    Nothing,
    /// An empty file, which holds nothing that could be lost.
    Empty,
    /// A receipt of the same entry.
    Same(String),
    /// A receipt by the same attestor in the same log, of content that the file no longer has.
    Earlier(PathBuf),
    /// Any other file, which stays.
    Other,
}

impl Place {
    /// Returns the place beside the file.
    pub(crate) fn beside(file: &Path) -> Self {
        Self {
            first: receipt_path(file),
            is_named: false,
            is_vacant: false,
            content: None,
            statements: Vec::new(),
            vouched: Vec::new(),
            intact: Vec::new(),
        }
    }

    /// Returns a place that the user named.
    pub(crate) fn named(path: &Path) -> Self {
        Self {
            first: path.into(),
            is_named: true,
            is_vacant: false,
            content: None,
            statements: Vec::new(),
            vouched: Vec::new(),
            intact: Vec::new(),
        }
    }

    /// Returns the place for another file in the same directory. One that the user named has none.
    pub(crate) fn neighbour(&self, file: &Path) -> Option<Self> {
        let name = file.file_name().filter(|_| !self.is_named)?;
        Some(Self::beside(&self.first.with_file_name(name)))
    }

    /// Says which subject of the statement the file is, so that a receipt for its earlier content gives way.
    pub(crate) fn of_content(self, content: Digest) -> Self {
        Self { content: Some(content), ..self }
    }

    pub(crate) const fn content(&self) -> Option<Digest> {
        self.content
    }

    /// Reads a key's statements in the usual receipts at this place, once for all later steps.
    pub(crate) fn with_statements_by(self, attestor: &Vkey) -> Self {
        if self.is_vacant {
            return self;
        }
        let known = |path: PathBuf| receipt_at(&path).filter(|(_, known)| known.attestor() == attestor);
        let mut found: Vec<_> = self.usual_paths(attestor).into_iter().filter_map(known).collect();
        found.sort_by_key(|(receipt, _)| receipt.index());
        let intact = (0..found.len()).filter(|at| leads_to_root(&found[*at].0, &found[*at].1)).collect();
        let found: Vec<_> =
            found.into_iter().map(|(receipt, known)| (receipt.index().value(), known)).collect();
        let parsed = found.iter().filter_map(|(_, known)| validate_attestation(known).ok());
        let vouched = parsed
            .filter(|it| StatementKind::of(it.predicate_type(), it.predicate()) != StatementKind::Finding)
            .flat_map(|it| Vec::from_iter(it.subjects().iter().filter_map(Subject::sha256)))
            .collect();
        Self { statements: found, vouched, intact, ..self }
    }

    /// Returns the [statement](Self::statements) with a payload, unless its receipt is damaged. The log checks its signature.
    pub(crate) fn intact_statement(&self, payload: &[u8]) -> Option<&Attestation> {
        let mut intact = self.intact.iter().map(|at| &self.statements[*at].1);
        intact.find(|known| known.payload_type() == STATEMENT_PAYLOAD_TYPE && known.payload() == payload)
    }

    /// Returns true if the first path has exactly this receipt, as it has for most files of a repeated run.
    pub(crate) fn has(&self, receipt: &str) -> bool {
        let fits = |there: fs::Metadata| there.is_file() && there.len() == receipt.len() as u64;
        !self.is_vacant
            && self.first.metadata().is_ok_and(fits)
            && fs::read(&self.first).is_ok_and(|known| known == receipt.as_bytes())
    }

    /// The statements that were [read](Self::with_statements_by), oldest first. Their signatures are not verified.
    pub(crate) fn statements(&self) -> impl DoubleEndedIterator<Item = &Attestation> {
        self.statements.iter().map(|(_, known)| known)
    }

    /// The [statements](Self::statements), each with the index that its receipt claims.
    pub(crate) fn entries(&self) -> &[(u64, Attestation)] {
        &self.statements
    }

    /// Returns the checkpoints of the usual receipts that claim this index for a statement.
    pub(crate) fn checkpoints_for(&self, index: u64, statement: &Attestation) -> impl Iterator<Item = Note> {
        self.usual_paths(statement.attestor()).into_iter().filter_map(move |path| {
            let receipt = Receipt::parse(read(&path).ok()??.as_bytes()).ok()?;
            let is_it = receipt.index().value() == index
                && Attestation::from_envelope(receipt.extra()).is_ok_and(|known| known == *statement);
            Note::parse(receipt.checkpoint().as_bytes()).ok().filter(|_| is_it)
        })
    }

    /// Returns true if one of the usual receipts has a statement in this log.
    pub(crate) fn has_logged(&self, statement: &Attestation, log: &CheckedLog) -> bool {
        let mut notes = self.statements.iter().flat_map(|(index, _)| self.checkpoints_for(*index, statement));
        notes.any(|note| log.is_named_in(&note))
    }

    /// Returns true if one of the [statements](Self::statements) vouches for this content.
    pub(crate) fn vouches_for(&self, content: &Digest) -> bool {
        self.vouched.contains(content)
    }

    /// Returns the first two paths for a key's receipt. The name of the third depends on the log.
    pub(crate) fn usual_paths(&self, attestor: &Vkey) -> [PathBuf; 2] {
        [self.first.clone(), self.with_id(&attestor.id().to_string())]
    }

    pub(crate) const fn is_named(&self) -> bool {
        self.is_named
    }

    /// Returns the path that is tried first, if the file there is not a readable receipt. A place that the user named may
    /// hold anything.
    pub(crate) fn damaged_receipt(&self) -> Option<&Path> {
        let may_have_receipt = !self.is_vacant && !self.is_named && self.first.is_file();
        (may_have_receipt && entry_at(&self.first).is_none()).then_some(&self.first)
    }

    /// Returns the path that is tried first.
    pub(crate) fn path(&self) -> &Path {
        &self.first
    }

    /// Returns the places for a receipt, in the order in which they are tried.
    fn candidates(
        &self,
        attestation: &Attestation,
        origin: Option<&Origin>,
    ) -> impl Iterator<Item = PathBuf> {
        once_with(|| self.first.clone())
            .chain(once_with(|| self.with_id(&attestation.attestor().id().to_string())))
            .chain(once_with(move || self.with_id(&id(attestation, origin))))
    }

    fn with_id(&self, id: &str) -> PathBuf {
        let is_receipt = self.first.extension().is_some_and(|extension| extension == RECEIPT_SUFFIX);
        let stem = if is_receipt { self.first.file_stem() } else { self.first.file_name() };
        let mut name = stem.unwrap_or_default().to_owned();
        name.push(format!(".{id}.{RECEIPT_SUFFIX}"));
        self.first.with_file_name(name)
    }

    /// Returns the attestor's earlier attestation of the file, if it says the same.
    pub(crate) fn said_before(&self, wanted: &Attestation) -> Option<Attestation> {
        naming::said_before(self.statements(), wanted).cloned()
    }

    /// Writes a receipt beside its place, without making sure that it survives a power cut. Returns `None` if
    /// there is already a file.
    pub(crate) fn draft(&self, receipt: &str) -> Result<Option<TempPath>, Failure> {
        if !self.is_vacant && self.first.exists() {
            return Ok(None);
        }
        let draft = files::unsynced(&self.first, receipt.as_bytes());
        // Close the file: there are more of them than a process may have open.
        draft.map(|draft| Some(draft.into_temp_path())).map_err(|error| cant_write(&self.first, &error))
    }

    /// Puts a receipt in its place. If there is a [`draft`](Self::draft) of it, that is already on the disk.
    pub(crate) fn keep(
        &self,
        attestation: &Attestation,
        receipt: &str,
        origin: &Origin,
        mut draft: Option<TempPath>,
        anchor: Option<&Anchor>,
    ) -> Result<Kept, Failure> {
        if let Some(draft) = draft.take_if(|_| self.is_vacant)
            && files::put_new(draft, &self.first)?
        {
            return Ok(Kept { path: self.first.clone(), earlier: None });
        }
        let origin = Some(origin);
        for path in self.candidates(attestation, origin) {
            let unwritable = |error: io::Error| cant_write(&path, &error);
            if !path.exists() {
                let whole =
                    with_earlier(&aside(&path, attestation, origin), receipt, anchor).map_err(unwritable)?;
                let is_new = match draft.take().filter(|_| *whole == *receipt) {
                    Some(draft) => files::put_new(draft, &path)?,
                    None => files::write_new(&path, whole.as_bytes())?,
                };
                if is_new {
                    return Ok(Kept { path, earlier: None });
                }
            }
            // Most files of a repeated run need no change, and so no lock.
            if read(&path)
                .is_ok_and(|known| known.is_some_and(|known| makes_redundant(&known, receipt, anchor)))
            {
                return Ok(Kept { path, earlier: None });
            }
            // Another thread or process may want the same place, so the file is read and replaced under a lock.
            let _lock = files::lock_directory_of(&path)?;
            match occupant(&path, attestation, origin, self.content).map_err(unwritable)? {
                Occupant::Nothing | Occupant::Other => {}
                Occupant::Empty => {
                    let whole = with_earlier(&aside(&path, attestation, origin), receipt, anchor)
                        .map_err(unwritable)?;
                    files::write_whole(&path, whole.as_bytes())?;
                    return Ok(Kept { path, earlier: None });
                }
                Occupant::Same(known) => {
                    update(&path, &known, receipt, anchor)?;
                    return Ok(Kept { path, earlier: None });
                }
                Occupant::Earlier(hidden) if hidden.metadata().is_ok_and(|there| !there.is_file()) => {
                    let error = io::Error::other("it is not a file, and the earlier receipt belongs there");
                    return Err(cant_write(&hidden, &error));
                }
                Occupant::Earlier(hidden) => {
                    let receipt = with_earlier(&aside(&path, attestation, origin), receipt, anchor)
                        .map_err(unwritable)?;
                    match read(&hidden).map_err(unwritable)? {
                        // The place must not be free in between: taking a free place needs no lock.
                        None if fs::hard_link(&path, &hidden).is_ok() => {}
                        None => files::write_whole(&hidden, &fs::read(&path).map_err(unwritable)?)?,
                        // The file had this content once before.
                        Some(older) => {
                            let known = read(&path).map_err(unwritable)?.unwrap_or_default();
                            update(&hidden, &older, &known, anchor)?;
                        }
                    }
                    // A link that the hidden name now shares must keep its target.
                    let access = files::Access { replaces_link: true, ..files::Access::default() };
                    files::replace(&path, receipt.as_bytes(), access).map_err(unwritable)?;
                    return Ok(Kept { path, earlier: Some(hidden) });
                }
            }
        }
        let first = self.first.display();
        Err(Failure::Local(format!("{first} and the places beside it are taken by other files")))
    }
}

/// Returns true if the `known` receipt is of the same entry and log, and another would add nothing to it.
fn makes_redundant(known: &str, other: &str, anchor: Option<&Anchor>) -> bool {
    let entry = |receipt: &str| {
        Some((Receipt::parse(receipt.as_bytes()).ok()?.extra().to_vec(), origin_of(receipt)?))
    };
    known == other
        || (entry(known).is_some_and(|known| Some(known) == entry(other))
            && !is_earlier(other, known)
            && merged(known, other, anchor) == known)
}

/// Merges another receipt of the same entry into the `known` one at a path. If the result proves a later time than
/// one of the two, that one is kept in a hidden file.
fn update(path: &Path, known: &str, other: &str, anchor: Option<&Anchor>) -> Result<(), Failure> {
    let merged = merged(known, other, anchor);
    if let Some(earliest) = [known, other].into_iter().find(|receipt| is_earlier(receipt, &merged)) {
        files::write_whole(&files::aside_path(path, &Digest::of(earliest.as_bytes())), earliest.as_bytes())?;
    }
    if merged == known { Ok(()) } else { Ok(files::write_whole(path, merged.as_bytes())?) }
}

/// Marks the places beside files in directories that have no receipts.
pub(crate) fn note_vacancies<'a>(places: impl Iterator<Item = &'a mut Place>) {
    let mut directories: BTreeMap<OsString, bool> = BTreeMap::new();
    for place in places.filter(|place| !place.is_named) {
        let dir = directory_of(&place.first);
        let is_vacant = || has_receipts(dir).is_ok_and(|has_receipts| !has_receipts);
        place.is_vacant = *directories.entry(dir.into()).or_insert_with(is_vacant);
    }
}

/// Returns true if a directory has any receipt, even a hidden one.
fn has_receipts(dir: &Path) -> io::Result<bool> {
    for entry in fs::read_dir(dir)? {
        // Some file systems ignore case.
        if Path::new(&entry?.file_name())
            .extension()
            .is_some_and(|end| end.eq_ignore_ascii_case(RECEIPT_SUFFIX))
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns the index and the statement that a receipt claims.
pub(crate) fn entry_at(path: &Path) -> Option<(u64, Attestation)> {
    receipt_at(path).map(|(receipt, statement)| (receipt.index().value(), statement))
}

fn receipt_at(path: &Path) -> Option<(Receipt, Attestation)> {
    thread_local! {
        /// Parsing a key costs more than the rest of a receipt, and a folder has few.
        static KEYS: RefCell<KeyCache> = const { RefCell::new(KeyCache::new()) };
    }
    let receipt = Receipt::parse(read(path).ok()??.as_bytes()).ok()?;
    let entry = KEYS.with_borrow_mut(|keys| {
        Entry::decode_with(&Attestation::entry_of_envelope(receipt.extra(), keys).ok()?, keys).ok()
    });
    let Entry::Attestation(statement) = entry? else { return None };
    Some((receipt, statement))
}

/// Returns true if a receipt's proof leads from its statement to its checkpoint, which is not verified.
fn leads_to_root(receipt: &Receipt, statement: &Attestation) -> bool {
    let leaf = Entry::Attestation(statement.clone()).leaf_hash();
    checkpoint(receipt.checkpoint())
        .is_some_and(|it| receipt.proof().verify(receipt.index(), it.size(), &leaf, it.root()).is_ok())
}

/// Returns the checkpoint of a receipt. It is not verified.
pub(crate) fn checkpoint_at(path: &Path) -> Option<Note> {
    let receipt = Receipt::parse(read(path).ok()??.as_bytes()).ok()?;
    Note::parse(receipt.checkpoint().as_bytes()).ok()
}

pub(crate) fn is_finding(attestation: &Attestation) -> bool {
    validate_attestation(attestation)
        .is_ok_and(|it| StatementKind::of(it.predicate_type(), it.predicate()) == StatementKind::Finding)
}

fn id(attestation: &Attestation, origin: Option<&Origin>) -> String {
    entry_id(attestation, origin.map_or("", Origin::as_str))
}

fn cant_write(path: &Path, error: &io::Error) -> Failure {
    Failure::io(path, error, format!("can't write the receipt {}: {}", path.display(), files::cause(error)))
}

/// Reads a file as text. Returns `None` if there is no file. One that is too long or is not text can't be a
/// receipt.
fn read(path: &Path) -> io::Result<Option<String>> {
    let length = match path.metadata() {
        // Opening a pipe would wait for its writer.
        Ok(there) if !there.is_file() => return Ok(Some("not a file".into())),
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        there => there.map_or(0, |there| usize::try_from(there.len()).unwrap_or(0)),
    };
    let file = match fs::File::open(path) {
        Ok(file) => file,
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(error),
    };
    let mut bytes = Vec::with_capacity(length.min(MAX_RECEIPT_BYTES) + 1);
    io::Read::read_to_end(&mut io::Read::take(file, MAX_RECEIPT_BYTES as u64 + 1), &mut bytes)?;
    Ok(Some(
        String::from_utf8(restore_signed(bytes, is_receipt)).unwrap_or_else(FromUtf8Error::into_utf8_lossy),
    ))
}

fn occupant(
    path: &Path,
    attestation: &Attestation,
    origin: Option<&Origin>,
    content: Option<Digest>,
) -> io::Result<Occupant> {
    let Some(text) = read(path)? else { return Ok(Occupant::Nothing) };
    if text.is_empty() {
        return Ok(Occupant::Empty);
    }
    let Ok(receipt) = Receipt::parse(text.as_bytes()) else { return Ok(Occupant::Other) };
    let Ok(known) = Attestation::from_envelope(receipt.extra()) else { return Ok(Occupant::Other) };
    let same_log = origin.is_none() || origin_of(&text).as_ref() == origin;
    if !same_log || known.attestor() != attestation.attestor() {
        return Ok(Occupant::Other);
    }
    if known == *attestation {
        return Ok(Occupant::Same(text));
    }
    let (Ok(before), Ok(now)) = (validate_attestation(&known), validate_attestation(attestation)) else {
        return Ok(Occupant::Other);
    };
    let still_holds = match content {
        Some(content) => before.subject(&content).is_some(),
        None => {
            now.subjects().iter().filter_map(Subject::sha256).any(|digest| before.subject(&digest).is_some())
        }
    };
    if still_holds {
        return Ok(Occupant::Other);
    }
    Ok(Occupant::Earlier(aside(path, &known, origin)))
}

/// Returns the path at which a receipt is kept while its file has other content.
fn aside(path: &Path, attestation: &Attestation, origin: Option<&Origin>) -> PathBuf {
    let file = path.with_file_name(path.file_stem().unwrap_or_default());
    files::hidden_path(&file, &format!(".{}.{RECEIPT_SUFFIX}", id(attestation, origin)))
}

/// Returns the path at which a receipt is kept once the file `base` no longer has its content.
pub(crate) fn aside_of(receipt: &Path, base: &Path) -> Option<PathBuf> {
    let origin = origin_of(&read(receipt).ok()??);
    Some(aside(&receipt_path(base), &entry_at(receipt)?.1, origin.as_ref()))
}

/// Gives a receipt of the file `base` a hidden name. It replaces no other content.
pub(crate) fn set_aside(receipt: &Path, base: &Path) -> Result<(), Failure> {
    let hidden = match aside_of(receipt, base).filter(|hidden| !hidden.exists()) {
        Some(hidden) => hidden,
        None => files::aside_path(receipt, &files::digest(receipt)?),
    };
    fs::rename(receipt, &hidden).map_err(|error| cant_write(&hidden, &error))
}

/// Adds the cosignatures of a receipt that was set aside to a new one, if the file has its earlier content
/// again.
fn with_earlier(aside: &Path, receipt: &str, anchor: Option<&Anchor>) -> io::Result<String> {
    let earlier = read(aside)?;
    Ok(earlier.map_or_else(|| receipt.into(), |earlier| merged(&earlier, receipt, anchor)))
}

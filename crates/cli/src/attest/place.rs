//! Places of receipts, chosen so that none is ever lost: beside their files, one for each attestor and log.
//!
//! ```text
//! FILE.jurat              the first receipt
//! FILE.KEYID.jurat        that of another attestor or log, or of another statement
//! FILE.ID.jurat           further ones, by 8 hex digits of a hash of log and entry
//! .FILE.ID.jurat          that of earlier content, out of the way of DIR/*
//! ```

use std::{
    collections::BTreeMap,
    ffi::OsString,
    fs,
    io::{self, ErrorKind, Write},
    iter::once_with,
    path::{Path, PathBuf},
};

use jurat_crypto::Digest;
use jurat_log::{Attestation, Entry, MAX_RECEIPT_BYTES, Origin, Policy, Receipt, validate_attestation};
use tempfile::TempPath;

use super::{
    Prepared,
    merge::{has_line, joined, merged, note_of, origin_of, says_the_same},
};
use crate::{
    Failure,
    files::{self, RECEIPT_SUFFIX, directory_of, receipt_path},
    output::Output,
};

/// Approximate size of a receipt without its attestation, in bytes: a proof and the signatures of a large
/// council.
const ROOM_FOR_CHECKPOINT: usize = 16 * 1024;
/// Length in bytes up to which all common file systems accept a name.
const PORTABLE_NAME_BYTES: usize = 128;
/// Maximum number of bytes written to check for free space.
const MAX_ROOM: usize = 64 << 20;

/// The place for the receipt of a file.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct Place {
    first: PathBuf,
    /// True if the user named the place. Then a receipt does not avoid other files of that name.
    is_named: bool,
}

/// A receipt that was written.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Kept {
    pub(super) path: PathBuf,
    /// The new place of the receipt for the file's earlier content.
    pub(super) earlier: Option<PathBuf>,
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
    pub(super) fn beside(file: &Path) -> Self {
        Self { first: receipt_path(file), is_named: false }
    }

    /// Returns a place that the user named.
    pub(super) fn named(path: &Path) -> Self {
        Self { first: path.into(), is_named: true }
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

    /// Returns the attestor's earlier attestation of the file, if it has the same content. Attested again, it
    /// gives the same entry, and its receipts can be joined.
    pub(super) fn said_before(&self, wanted: &Attestation) -> Option<Attestation> {
        let attestor = wanted.attestor();
        let known = |path: PathBuf| {
            let receipt = Receipt::parse(read(&path).ok()??.as_bytes()).ok()?;
            let known = Attestation::from_envelope(receipt.extra()).ok()?;
            let is_same = known.attestor() == attestor
                && says_the_same(
                    &validate_attestation(&known).ok()?,
                    &validate_attestation(wanted).ok()?,
                    &attestor.to_string(),
                )
                && known.verify_signature().is_ok();
            is_same.then_some(known)
        };
        // The name of the third place depends on the log, which is not known yet.
        self.candidates(wanted, None).take(2).find_map(known)
    }

    /// Writes a receipt beside its place, without making sure that it survives a power cut. Returns `None` if
    /// there is already a file.
    pub(super) fn draft(&self, receipt: &str) -> Result<Option<TempPath>, Failure> {
        if self.first.exists() {
            return Ok(None);
        }
        let draft = files::unsynced(&self.first, receipt.as_bytes());
        // Close the file: there are more of them than a process may have open.
        draft.map(|draft| Some(draft.into_temp_path())).map_err(|error| cant_write(&self.first, &error))
    }

    /// Puts a receipt in its place. If there is a [`draft`](Self::draft) of it, that is already on the disk.
    pub(super) fn keep(
        &self,
        attestation: &Attestation,
        receipt: &str,
        origin: &Origin,
        mut draft: Option<TempPath>,
        policy: Option<&Policy>,
    ) -> Result<Kept, Failure> {
        let origin = Some(origin);
        for path in self.candidates(attestation, origin) {
            let unwritable = |error: io::Error| cant_write(&path, &error);
            if !path.exists() {
                let whole =
                    with_earlier(&aside(&path, attestation, origin), receipt, policy).map_err(unwritable)?;
                let is_new = match draft.take().filter(|_| *whole == *receipt) {
                    Some(draft) => files::put_new(draft, &path)?,
                    None => files::write_new(&path, whole.as_bytes())?,
                };
                if is_new {
                    return Ok(Kept { path, earlier: None });
                }
            }
            // Another thread or process may want the same place, so the file is read and replaced under a lock.
            let _lock = files::lock_directory_of(&path);
            match occupant(&path, attestation, origin).map_err(unwritable)? {
                Occupant::Nothing | Occupant::Other => {}
                Occupant::Empty => {
                    let whole = with_earlier(&aside(&path, attestation, origin), receipt, policy)
                        .map_err(unwritable)?;
                    files::write_whole(&path, whole.as_bytes())?;
                    return Ok(Kept { path, earlier: None });
                }
                Occupant::Same(known) => {
                    let merged = merged(&known, receipt, policy);
                    if merged != known {
                        files::write_whole(&path, merged.as_bytes())?;
                    }
                    return Ok(Kept { path, earlier: None });
                }
                Occupant::Earlier(hidden) => {
                    let receipt = with_earlier(&aside(&path, attestation, origin), receipt, policy)
                        .map_err(unwritable)?;
                    let new = files::temporary(&path, receipt.as_bytes()).map_err(unwritable)?;
                    match read(&hidden).map_err(unwritable)? {
                        // The place must not be free in between: taking a free place needs no lock.
                        None if fs::hard_link(&path, &hidden).is_ok() => {}
                        None => files::write_whole(&hidden, &fs::read(&path).map_err(unwritable)?)?,
                        // The file had this content once before.
                        Some(older) => {
                            let known = read(&path).map_err(unwritable)?.unwrap_or_default();
                            files::write_whole(&hidden, merged(&older, &known, policy).as_bytes())?;
                        }
                    }
                    new.persist(&path).map_err(|error| cant_write(&path, &error.error))?;
                    return Ok(Kept { path, earlier: Some(hidden) });
                }
            }
        }
        let first = self.first.display();
        Err(Failure::Unreachable(format!("{first} and the places beside it are taken by other files")))
    }

    /// Checks that the receipt's name can be created, as far as possible before the log is known.
    fn check_name(&self, attestation: &Attestation) -> Result<(), Failure> {
        for path in self.candidates(attestation, None) {
            match occupant(&path, attestation, None).map_err(|error| no_place(&path, &error))? {
                Occupant::Other if self.is_named => {
                    return Err(Failure::Unreachable(format!(
                        "{} is there already, and not a receipt of this; choose another place",
                        path.display()
                    )));
                }
                Occupant::Other => {}
                Occupant::Same(_) => return Ok(()),
                Occupant::Earlier(free) => return check_free(&free),
                Occupant::Nothing | Occupant::Empty => return check_free(&path),
            }
        }
        Ok(())
    }
}

/// Returns 8 hex digits that identify an entry in a log.
fn id(attestation: &Attestation, origin: Option<&Origin>) -> String {
    let leaf = Entry::Attestation(attestation.clone()).leaf_hash();
    let origin = origin.map_or("", Origin::as_str);
    Digest::of_parts(&[leaf.as_bytes(), origin.as_bytes()]).to_string()[..8].to_owned()
}

/// Keeps only the files whose receipts can be written, as far as names and free space are concerned. This is
/// checked before anything is sent, and `failed` is called for each of the others.
pub(super) fn retain_writable(prepared: &mut Vec<Prepared>, mut failed: impl FnMut(Failure)) {
    prepared.retain(|file| file.place.check_name(&file.attestation).map_err(&mut failed).is_ok());
    let mut directories: BTreeMap<OsString, usize> = BTreeMap::new();
    for Prepared { place, attestation, .. } in &*prepared {
        // A receipt has the payload in base64 of base64.
        let length = attestation.payload().len() * 16 / 9 + ROOM_FOR_CHECKPOINT;
        *directories.entry(directory_of(&place.first).into()).or_default() += length;
    }
    directories.retain(|dir, length| {
        let unwritable = |error| {
            let (dir, error) = (dir.display(), files::cause(&error));
            failed(Failure::Unreachable(format!(
                "can't write receipts to {dir}: {error}; nothing was sent; -o names another place"
            )));
        };
        check_room(Path::new(dir), *length).map_err(unwritable).is_err()
    });
    prepared.retain(|file| !directories.contains_key(directory_of(&file.place.first).as_os_str()));
}

/// Checks that a directory has room for `length` bytes.
fn check_room(dir: &Path, length: usize) -> io::Result<()> {
    let mut file = tempfile::Builder::new().prefix(".jurat-").tempfile_in(dir)?;
    // Reserving blocks is much faster than writing them, where the file system can do it.
    #[cfg(target_os = "linux")]
    if rustix::fs::fallocate(&file, rustix::fs::FallocateFlags::empty(), 0, length.min(MAX_ROOM) as u64)
        .is_ok()
    {
        return Ok(());
    }
    file.write_all(&vec![0; length.min(MAX_ROOM)])?;
    file.as_file().sync_data()
}

/// Checks that a file of this name can be created, if its directory accepts files.
fn check_free(path: &Path) -> Result<(), Failure> {
    // Every file system accepts such names. Trying each would take longer than writing the receipts.
    let name = path.file_name().unwrap_or_default().as_encoded_bytes();
    if path.as_os_str().as_encoded_bytes().ends_with(name)
        && (1..=PORTABLE_NAME_BYTES).contains(&name.len())
        && name.iter().all(|byte| byte.is_ascii_alphanumeric() || b"._- ".contains(byte))
    {
        return Ok(());
    }
    match fs::File::options().write(true).create_new(true).open(path) {
        Ok(_) => fs::remove_file(path),
        Err(error) if error.kind() == ErrorKind::AlreadyExists => Ok(()),
        Err(error) => Err(error),
    }
    .map_err(|error| no_place(path, &error))
}

fn no_place(path: &Path, error: &io::Error) -> Failure {
    let (path, error) = (path.display(), files::cause(error));
    Failure::Unreachable(format!(
        "can't write the receipt {path}: {error}; nothing was sent; -o names another place"
    ))
}

fn cant_write(path: &Path, error: &io::Error) -> Failure {
    Failure::Unreachable(format!("can't write the receipt {}: {}", path.display(), files::cause(error)))
}

/// Reads a file as text. Returns `None` if there is no file. One that is too long or is not text can't be a
/// receipt.
fn read(path: &Path) -> io::Result<Option<String>> {
    let file = match fs::File::open(path) {
        Ok(file) => file,
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(error),
    };
    if !file.metadata()?.is_file() {
        return Ok(Some("not a file".into()));
    }
    let mut bytes = Vec::new();
    io::Read::read_to_end(&mut io::Read::take(file, MAX_RECEIPT_BYTES as u64 + 1), &mut bytes)?;
    Ok(Some(String::from_utf8_lossy(&files::restore_signed(bytes, files::is_receipt)).into_owned()))
}

fn occupant(path: &Path, attestation: &Attestation, origin: Option<&Origin>) -> io::Result<Occupant> {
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
    let still_holds = before.subjects().iter().any(|subject| {
        now.subjects().iter().any(|other| subject.sha256().is_some() && subject.sha256() == other.sha256())
    });
    if still_holds {
        return Ok(Occupant::Other);
    }
    Ok(Occupant::Earlier(aside(path, &known, origin)))
}

/// Returns the path at which a receipt is kept while its file has other content.
fn aside(path: &Path, attestation: &Attestation, origin: Option<&Origin>) -> PathBuf {
    let mut name = OsString::from(".");
    name.push(path.file_stem().unwrap_or_default());
    name.push(format!(".{}.{RECEIPT_SUFFIX}", id(attestation, origin)));
    path.with_file_name(name)
}

/// Adds the cosignatures of a receipt that was set aside to a new one, if the file has its earlier content
/// again.
fn with_earlier(aside: &Path, receipt: &str, policy: Option<&Policy>) -> io::Result<String> {
    let earlier = read(aside)?;
    Ok(earlier.map_or_else(|| receipt.into(), |earlier| merged(&earlier, receipt, policy)))
}

/// Checks, before anything is sent, that a receipt can be written to a place that the user named, and that
/// there is room for it.
pub(crate) fn check_receipt_place(path: &Path) -> Result<(), Failure> {
    check_named(path)?;
    // A link may lead to another disk, and the capacity of a device is unknown.
    let place = path.canonicalize().unwrap_or_else(|_| path.to_owned());
    if place.exists() && !place.is_file() {
        return Ok(());
    }
    check_room(directory_of(&place), ROOM_FOR_CHECKPOINT).map_err(|error| {
        let (path, error) = (path.display(), files::cause(&error));
        Failure::Unreachable(format!("can't write the receipt {path}: {error}; nothing was sent"))
    })
}

fn check_named(path: &Path) -> Result<(), Failure> {
    files::check_place(path, "a receipt", |there| Receipt::parse(there).is_ok())
}

/// Writes a receipt of any kind of entry to a place that the user named. Cosignatures that were collected for
/// the same checkpoint stay. A receipt of another entry is set aside, and so is one with cosignatures that the
/// new one lacks.
pub(crate) fn write_receipt(path: &Path, receipt: &str, output: Output) -> Result<(), Failure> {
    let _lock = files::lock_directory_of(path);
    if !path.exists() && files::write_new(path, receipt.as_bytes())? {
        return Ok(());
    }
    check_named(path)?;
    let known = if path.is_file() { read(path).map_err(|error| cant_write(path, &error))? } else { None };
    let Some(known) = known.filter(|known| !known.is_empty()) else {
        return files::write_whole(path, receipt.as_bytes());
    };
    let parts = |receipt: &str| {
        let parsed = Receipt::parse(receipt.as_bytes()).ok()?;
        Some(((parsed.index(), parsed.extra().to_vec(), origin_of(receipt)), note_of(receipt)?))
    };
    if let (Some((entry, before)), Some((new_entry, now))) = (parts(&known), parts(receipt))
        && entry == new_entry
    {
        if before.text() == now.text() {
            let joined = joined(receipt, &known);
            return files::write_whole(path, joined.as_deref().unwrap_or(receipt).as_bytes());
        }
        if before.signatures().iter().all(|line| has_line(&now, line)) {
            return files::write_whole(path, receipt.as_bytes());
        }
    }
    files::copy_aside(path, output)?;
    files::write_whole(path, receipt.as_bytes())
}

/// Adds the signatures of `cosigned` to the receipt at a path. Returns false if another command has replaced it by
/// a receipt of another entry or checkpoint.
pub(crate) fn add_signatures(path: &Path, cosigned: &str) -> Result<bool, Failure> {
    let _lock = files::lock_directory_of(path);
    let known = read(path).map_err(|error| cant_write(path, &error))?.unwrap_or_default();
    let subject = |receipt: &str| {
        Some((Receipt::parse(receipt.as_bytes()).ok()?.index(), note_of(receipt)?.text().clone()))
    };
    if subject(&known) != subject(cosigned) {
        return Ok(false);
    }
    files::write_whole(path, joined(cosigned, &known).as_deref().unwrap_or(cosigned).as_bytes())
        .map(|()| true)
}

#[cfg(test)]
mod tests {
    use jurat_crypto::{KeyName, SigningKey};
    use jurat_log::{
        Checkpoint, InclusionProof, LeafIndex, Note, NoteText, STATEMENT_PAYLOAD_TYPE, Statement, Subject,
        TreeSize,
    };

    use super::*;

    fn key(seed: u8) -> SigningKey {
        SigningKey::from_seed(&[seed; 32])
    }

    fn name(text: &str) -> KeyName {
        KeyName::new(text).unwrap()
    }

    /// Returns an attestor's attestation of a file with this content.
    fn attestation(attestor: u8, content: &str, kind: &str) -> Attestation {
        let vkey = jurat_crypto::Vkey::new(
            name("ana"),
            jurat_crypto::SignatureType::Ed25519,
            key(attestor).verifying_key(),
        );
        let subject = Subject::file("file", &Digest::of(content.as_bytes()));
        let payload = Statement::compose(&[subject], kind, None, &vkey).unwrap();
        Attestation::sign(&key(attestor), name("ana"), STATEMENT_PAYLOAD_TYPE, payload).unwrap()
    }

    /// Returns the receipt of an entry that is alone in its log, signed by these keys; 10 is the log's own key.
    fn receipt(attestation: &Attestation, origin: &str, signers: &[u8]) -> String {
        let leaf = Entry::Attestation(attestation.clone()).leaf_hash();
        let checkpoint = Checkpoint::new(Origin::new(origin).unwrap(), TreeSize::new(1).unwrap(), leaf);
        let text: NoteText = checkpoint.to_text();
        let signer = |seed: &u8| if *seed == 10 { name(origin) } else { name(&format!("signer-{seed}")) };
        let mut lines = signers.iter().map(|seed| text.sign(signer(seed), &key(*seed)));
        let mut note = Note::new(text.clone(), lines.next().unwrap());
        lines.for_each(|line| note.add(line).unwrap());
        Receipt::new(attestation, LeafIndex::default(), InclusionProof::default(), &note).to_string()
    }

    impl Place {
        fn put(
            &self,
            said: &Attestation,
            receipt: &str,
            draft: Option<TempPath>,
            policy: Option<&Policy>,
        ) -> Result<Kept, Failure> {
            self.keep(said, receipt, &origin_of(receipt).unwrap(), draft, policy)
        }
    }

    fn is_writable(place: &Place, said: &Attestation) -> bool {
        let mut prepared =
            vec![Prepared { file: "file".into(), place: place.clone(), attestation: said.clone() }];
        retain_writable(&mut prepared, |_| {});
        !prepared.is_empty()
    }

    fn names(dir: &Path) -> Vec<String> {
        let mut names: Vec<String> = fs::read_dir(dir)
            .unwrap()
            .map(|entry| entry.unwrap().file_name().into_string().unwrap())
            .collect();
        names.sort();
        names
    }

    #[test]
    fn the_name_of_a_missing_directory_is_no_place() {
        let dir = tempfile::tempdir().unwrap();
        for (name, is_free) in [("receipts", true), ("receipts/", false), ("receipts/..", false)] {
            assert_eq!(check_free(&dir.path().join(name)).is_ok(), is_free, "{name}");
        }
    }

    #[test]
    fn attesting_again_without_a_policy_leaves_the_receipt_as_it_is() {
        let dir = tempfile::tempdir().unwrap();
        let place = Place::beside(&dir.path().join("file"));
        let said = attestation(1, "text", "t");
        let known = receipt(&said, "log", &[10, 11, 20]);
        place.put(&said, &known, None, None).unwrap();
        // A dishonest node signs in the names of others.
        for signers in [[10, 11, 12].as_slice(), &[10, 11, 20, 21]] {
            let kept = place.put(&said, &receipt(&said, "log", signers), None, None).unwrap();
            assert_eq!(fs::read_to_string(kept.path).unwrap(), known);
        }
        assert_eq!(names(dir.path()), ["file.jurat"]);
        assert_eq!(place.said_before(&said), Some(said));
    }

    #[test]
    fn with_a_policy_a_new_receipt_keeps_the_cosignatures_that_were_collected() {
        let dir = tempfile::tempdir().unwrap();
        let place = Place::beside(&dir.path().join("file"));
        let said = attestation(1, "text", "t");
        let log = jurat_crypto::Vkey::new(
            name("log"),
            jurat_crypto::SignatureType::Ed25519,
            key(10).verifying_key(),
        );
        let policy = Policy::parse(format!("log {log}\nquorum none\n").as_bytes()).unwrap();
        for signers in [[10, 11, 20], [10, 11, 12]] {
            place.put(&said, &receipt(&said, "log", &signers), None, Some(&policy)).unwrap();
        }
        let text = fs::read_to_string(dir.path().join("file.jurat")).unwrap();
        let signers = text.lines().filter(|line| line.starts_with('\u{2014}')).count();
        assert_eq!((signers, text.contains("signer-20")), (4, true), "{text}");
    }

    #[test]
    fn another_attestor_log_or_statement_has_a_receipt_of_its_own() {
        let dir = tempfile::tempdir().unwrap();
        let place = Place::beside(&dir.path().join("file"));
        let keep = |said: &Attestation, origin| {
            assert!(is_writable(&place, said));
            place.put(said, &receipt(said, origin, &[10]), None, None).unwrap().path
        };
        let (ana, bo) = (attestation(1, "text", "t"), attestation(2, "text", "t"));
        let (other, origin) = (attestation(1, "text", "u"), Origin::new("log").unwrap());
        let paths = [keep(&ana, "log"), keep(&bo, "log"), keep(&ana, "other"), keep(&other, "log")];
        let expected = [
            "file.jurat".to_owned(),
            format!("file.{}.jurat", bo.attestor().id()),
            format!("file.{}.jurat", ana.attestor().id()),
            format!("file.{}.jurat", id(&other, Some(&origin))),
        ];
        assert_eq!(paths, expected.clone().map(|name| dir.path().join(name)));
        // In a second run, each receipt keeps its place.
        assert_eq!([keep(&ana, "log"), keep(&bo, "log"), keep(&ana, "other")], paths[..3]);
        let mut sorted = expected.to_vec();
        sorted.sort();
        assert_eq!(names(dir.path()), sorted);
    }

    #[test]
    fn writers_that_want_the_same_place_lose_no_receipt() {
        let earlier = receipt(&attestation(1, "earlier text", "t"), "log", &[10]);
        let said = ["t", "u", "v", "w"].map(|kind| attestation(1, "text", kind));
        let receipts = said.each_ref().map(|said| receipt(said, "log", &[10]));
        for there in [None, Some(""), Some(earlier.as_str())].repeat(30) {
            let dir = tempfile::tempdir().unwrap();
            let (place, start) =
                (Place::beside(&dir.path().join("file")), std::sync::Barrier::new(said.len()));
            if let Some(there) = there {
                fs::write(&place.first, there).unwrap();
            }
            std::thread::scope(|scope| {
                for (said, receipt) in said.iter().zip(&receipts) {
                    scope.spawn(|| {
                        start.wait();
                        place.put(said, receipt, place.draft(receipt).unwrap(), None).unwrap()
                    });
                }
            });
            let read = |name: &String| fs::read_to_string(dir.path().join(name)).unwrap();
            let kept: Vec<String> = names(dir.path()).iter().map(read).collect();
            assert!(receipts.iter().all(|receipt| kept.contains(receipt)), "{:?}", names(dir.path()));
            assert_eq!(kept.contains(&earlier), there == Some(&earlier));
        }
    }

    #[test]
    fn signatures_are_added_only_to_the_receipt_that_they_were_asked_for() {
        let dir = tempfile::tempdir().unwrap();
        let (path, said) = (dir.path().join("file.jurat"), attestation(1, "text", "t"));
        fs::write(&path, receipt(&said, "log", &[10, 11])).unwrap();
        assert!(
            !add_signatures(&path, &receipt(&attestation(1, "old text", "t"), "log", &[10, 13])).unwrap()
        );
        assert!(add_signatures(&path, &receipt(&said, "log", &[10, 12])).unwrap());
        assert_eq!(fs::read_to_string(path).unwrap(), receipt(&said, "log", &[10, 12, 11]));
    }

    #[test]
    fn a_true_proof_without_the_attestation_is_no_receipt() {
        let said = attestation(1, "text", "t");
        let passes = |receipt| {
            let leaf_hash = Entry::Attestation(said.clone()).leaf_hash().to_string();
            let logged = jurat_client::LoggedReceipt {
                index: 0,
                leaf_hash,
                log_size: 1,
                batch_time: None,
                cosigners: vec![],
                receipt,
            };
            jurat_client::ReceiptChecker::new(None).check(&logged, &said).is_ok()
        };
        let whole = receipt(&said, "log", &[10]);
        assert!(!passes(whole.split_inclusive('\n').filter(|line| !line.starts_with("extra ")).collect()));
        assert!(passes(whole));
    }

    #[test]
    fn the_receipt_of_earlier_content_is_kept_aside() {
        let dir = tempfile::tempdir().unwrap();
        let place = Place::beside(&dir.path().join("file"));
        let (before, now) = (attestation(1, "text", "t"), attestation(1, "new text", "t"));
        place.put(&before, &receipt(&before, "log", &[10]), None, None).unwrap();
        let kept = place.put(&now, &receipt(&now, "log", &[10]), None, None).unwrap();
        assert_eq!(fs::read_to_string(kept.path).unwrap(), receipt(&now, "log", &[10]));
        assert_eq!(fs::read_to_string(kept.earlier.unwrap()).unwrap(), receipt(&before, "log", &[10]));
        assert_eq!(place.said_before(&before), None);
    }

    #[test]
    fn what_is_not_a_receipt_stays_and_a_named_place_must_be_free() {
        let dir = tempfile::tempdir().unwrap();
        let (file, said) = (dir.path().join("file"), attestation(1, "text", "t"));
        fs::write(dir.path().join("file.jurat"), "notes of mine").unwrap();
        let kept = Place::beside(&file).put(&said, &receipt(&said, "log", &[10]), None, None).unwrap();
        assert_eq!(kept.path, dir.path().join(format!("file.{}.jurat", said.attestor().id())));
        assert_eq!(fs::read_to_string(dir.path().join("file.jurat")).unwrap(), "notes of mine");
        assert!(!is_writable(&Place::named(&dir.path().join("file.jurat")), &said));
        assert!(is_writable(&Place::named(&dir.path().join("free")), &said));
        let long = dir.path().join("x".repeat(250));
        assert!(!is_writable(&Place::beside(&long), &said));
        assert!(!is_writable(&Place::beside(Path::new("/nowhere/file")), &said));
    }
}

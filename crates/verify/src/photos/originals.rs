//! The signed files with which a copy is compared. Their addresses are the signer's choice, so the user names their sources.

use std::{
    cell::OnceCell,
    ffi::OsStr,
    path::{Path, PathBuf},
    time::Duration,
};

use jurat_api::{PhotoFile, PhotoStatement};
use jurat_client::{
    NotFetched, origin_of,
    outgoing::{Outgoing, OutgoingConfig},
};
use jurat_crypto::Digest;
use jurat_os::files;
use jurat_photo::{CLOSE_DISTANCE, Comparison, Error, Format, Hash, MAX_FILE_BYTES, Picture, Search, Shape};
use jurat_text::names;

use super::SignedPhoto;
use crate::{
    Failure,
    files::folder::Folder,
    rules::{manifest::exclusions::Exclusions, statement::SignedFile},
    source::online::Workers,
};

/// Number of bytes that tell the format of a picture.
pub const FORMAT_BYTES: usize = 64;
/// Maximum size of a file that is fetched, in bytes.
const MAX_FETCHED_BYTES: usize = 32 << 20;
/// Time limit for fetching one file.
const PATIENCE: Duration = Duration::from_mins(1);
/// Maximum number of a photo's addresses that are tried.
const MAX_REQUESTS: usize = 4;
/// A file with this many pixels on its longer side has all the detail that a comparison uses.
const AMPLE_PIXELS: u32 = 640;

/// The places from which the reader takes signed files.
#[derive(Debug, Default)]
pub(super) struct Originals {
    origins: Vec<String>,
    dirs: Vec<PathBuf>,
    /// The files in those directories, once a hit has needed them.
    local: OnceCell<Vec<PathBuf>>,
}

/// The result of comparing a copy with a signed photo.
pub(super) enum Compared {
    /// It resembles the file at this address or path.
    Resembles(String, Box<Comparison>),
    /// It is another picture, although its hash is near.
    Differs,
    /// No file could be compared.
    Unavailable {
        reason: String,
        /// The origin that the user would have to allow.
        origin: Option<String>,
    },
}

impl Originals {
    pub(super) fn add(&mut self, place: &OsStr) -> Result<(), Failure> {
        let url = place.to_str().map(|url| url.trim_end_matches('/'));
        // A path would suggest that files come only from that folder.
        match url.filter(|url| url.matches('/').count() == 2).and_then(origin_of) {
            Some(origin) => self.origins.push(origin),
            None if Path::new(place).is_dir() => self.dirs.push(place.into()),
            None => {
                return Err(Failure::Usage(
                    "give a directory, or an origin such as https://images.example, without a path".into(),
                ));
            }
        }
        Ok(())
    }

    pub(super) fn compare(&self, signed: &SignedPhoto, search: &mut Search) -> Compared {
        let mut files: Vec<&PhotoFile> = signed.files.iter().collect();
        files.sort_by_key(|file| rank(&signed.photo, file));
        let addressed = files.iter().filter_map(|file| Some((*file, file.url.as_ref()?)));
        let is_allowed = |url: &str| origin_of(url).is_some_and(|origin| self.origins.contains(&origin));
        let (allowed, barred): (Vec<_>, Vec<_>) = addressed.partition(|(_, url)| is_allowed(url));

        // Files on this machine come first, since fetching one tells its server. A barred address only gives the reason.
        let local = files.iter().filter_map(|file| Some((*file, self.find(file, signed)?)));
        let remote = allowed.into_iter().take(MAX_REQUESTS).chain(barred.into_iter().take(1));
        let remote = remote.map(|(file, url)| (file, (url.clone(), self.fetch(url))));

        let mut reason = None;
        let mut origin = None;
        let mut with_crop = None;
        for (file, (place, content)) in local.chain(remote) {
            let problem = match content {
                Ok(content) if Digest::of(&content) != file.digest => "it is not the signed file".into(),
                Ok(content) => match Picture::decode(&content) {
                    Ok(picture) => {
                        // A close-up may have the shape of its photo, but not its hash.
                        let is_whole =
                            picture.hash().distance(&Hash::from_bytes(signed.photo.pdq)) <= CLOSE_DISTANCE;
                        let comparison = search.compare(&picture);
                        match (is_whole, comparison.confirmed) {
                            (true, true) => return Compared::Resembles(place, comparison.into()),
                            (true, false) => return with_crop.unwrap_or(Compared::Differs),
                            (false, true) => {
                                with_crop =
                                    with_crop.or(Some(Compared::Resembles(place.clone(), comparison.into())));
                            }
                            (false, false) => {}
                        }
                        "it is a crop, and doesn't show what the copy shows".into()
                    }
                    Err(error) => error.to_string(),
                },
                Err(NotFetched::Origin(refused)) => {
                    let problem = format!("you haven't allowed files from {refused}");
                    origin.get_or_insert(refused);
                    problem
                }
                Err(NotFetched::Failed(problem)) => problem,
            };
            reason.get_or_insert(format!("{place}: {problem}"));
        }

        let reason = reason.unwrap_or_else(|| "it has no address, and none of its files is at hand".into());
        with_crop.unwrap_or(Compared::Unavailable { reason, origin })
    }

    /// Looks for a signed file in the directories, by its name and content.
    fn find(&self, file: &PhotoFile, signed: &SignedPhoto) -> Option<(String, Result<Vec<u8>, NotFetched>)> {
        let list = || {
            let folders = self.dirs.iter().filter_map(|dir| Folder::list(dir, &Exclusions::default()).ok());
            folders.flat_map(|folder| folder.entries).map(|entry| entry.path).collect()
        };
        let statements = [&signed.latest, &signed.statement].into_iter();
        let subjects: Vec<_> =
            statements.flat_map(|it| SignedFile::copies_in(it.attestation(), &file.digest)).collect();
        let name = file.name.as_ref().and_then(|name| Path::new(name).file_name());
        let has_name =
            |path: &Path| path.file_name() == name || subjects.iter().any(|it| it.has_name_of(path));
        let mut named = self.local.get_or_init(list).iter().filter(|path| has_name(path) && path.is_file());
        named.find_map(|path| {
            let content = read_picture(path).ok().filter(|content| Digest::of(content) == file.digest)?;
            Some((names::shown(path), Ok(content)))
        })
    }

    fn fetch(&self, url: &str) -> Result<Vec<u8>, NotFetched> {
        let failed = |error: &dyn std::fmt::Display| NotFetched::Failed(error.to_string());
        let outgoing = Outgoing::new(&OutgoingConfig::default(), PATIENCE).map_err(|error| failed(&error))?;
        let origins = self.origins.clone();
        let url = url.to_owned();
        let fetching =
            async move { outgoing.fetch_within(&origins, &url, MAX_FETCHED_BYTES, PATIENCE).await };
        let fetched = Workers::start().and_then(|workers| workers.run(fetching));
        Ok(fetched.map_err(|failure| failed(&failure))??.into())
    }
}

/// Reads a file that is small enough to be decoded.
pub fn read_picture(path: &Path) -> Result<Vec<u8>, Failure> {
    if path.metadata().is_ok_and(|file| file.len() > MAX_FILE_BYTES) {
        return Err(Failure::Malformed(format!("{}: {}", names::shown(path), Error::FileTooLarge)));
    }
    Ok(files::read_content(path, usize::try_from(MAX_FILE_BYTES).unwrap_or_default(), "picture")?)
}

/// Returns true if a file has the shape of the photo.
fn has_its_shape(photo: &PhotoStatement, file: &PhotoFile) -> bool {
    let shape = |(width, height)| Shape::new(width, height);
    shape(photo.size).zip(file.size.and_then(shape)).is_some_and(|(whole, own)| whole.is_like(own))
}

/// Orders a photo's files: the smallest with ample detail is first, and crops are last.
fn rank(photo: &PhotoStatement, file: &PhotoFile) -> (bool, bool, u32) {
    let side = file.size.map_or(0, |(width, height)| width.max(height));
    (!has_its_shape(photo, file), side < AMPLE_PIXELS, side.abs_diff(AMPLE_PIXELS))
}

/// Returns the format of a file, if it is a picture. One that can't be read has none.
pub fn format_of(path: &Path) -> Option<Format> {
    // Opening a pipe would wait for its writer.
    Format::of(&path.is_file().then(|| files::read_start(path, FORMAT_BYTES, "picture"))?.ok()?)
}

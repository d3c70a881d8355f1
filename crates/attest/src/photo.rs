//! Photos: one statement for all sizes of a picture, with the hash by which readers find its copies.

pub(crate) mod earlier;
pub(crate) mod inheritance;

use std::{
    path::{Path, PathBuf},
    sync::{Mutex, RwLock},
};

use jurat_api::{MAX_RENDITIONS, PhotoStatement, url::escape};
use jurat_client::origin_of;
use jurat_os::files;
use jurat_photo::{Error, Format, Hash, MAX_FILE_BYTES, MAX_PIXELS, Picture, held_pixels, inner_picture};
use jurat_text::names::shown;
use jurat_verify::{
    photos::{FORMAT_BYTES, format_of, read_picture},
    rules::StatementKind,
};
use serde::Serialize;

use crate::{Claim, Digest, Failure, Warning, naming::SignedName};

/// Maximum number of photos of a batch that are decoded at a time.
pub(crate) const MAX_DECODERS: usize = 4;

/// The other sizes of a photo, and the address at which you serve them. Give it to [`Claim::photo`].
#[derive(Debug, Clone, Default)]
#[must_use]
pub struct Photo {
    pub(crate) renditions: Vec<PathBuf>,
    pub(crate) prefix: Option<String>,
}

/// The subjects of a new photo statement.
pub(crate) struct Described {
    /// The subjects, as JSON.
    pub(crate) subjects: String,
    /// The file that was named, with the digest of the content that is signed.
    pub(crate) first: (PathBuf, Digest),
    /// The photo's other files that are at hand.
    pub(crate) others: Vec<(PathBuf, Digest)>,
    pub(crate) warnings: Vec<Warning>,
}

/// A file of a photo.
struct Decoded<'a> {
    path: &'a Path,
    digest: Digest,
    /// Its pixels, or the reason why it was not decoded.
    picture: Result<Picture, Error>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Subject {
    #[serde(skip_serializing_if = "Option::is_none")]
    name: Option<String>,
    digest: Digests,
    #[serde(skip_serializing_if = "Option::is_none")]
    download_location: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    annotations: Option<Annotations>,
}

#[derive(Serialize)]
struct Digests {
    sha256: String,
}

#[derive(Default, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
struct Annotations {
    #[serde(skip_serializing_if = "Option::is_none")]
    pdq: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    width: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    height: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    name_hash: Option<String>,
}

impl Photo {
    /// Describes a photo that has no other size and no address.
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds another size, crop or format of the photo, up to 16. It gets a receipt too, and a withdrawal or a finding reaches
    /// it. One that shows another picture is refused.
    pub fn rendition(mut self, path: impl Into<PathBuf>) -> Self {
        self.renditions.push(path.into());
        self
    }

    /// Says that each file is served, unchanged, under its name in the folder with this URL. Readers fetch one to compare it
    /// with their copy. The addresses, and so the names, are public for ever.
    pub fn published_under(self, url: &str) -> Self {
        Self { prefix: Some(url.into()), ..self }
    }

    /// Decodes the photo at a path and its renditions, and refuses them or returns their warnings, as attesting would.
    ///
    /// Call it first if a [GPS position](Warning::Position) must stop the work.
    pub fn check(&self, path: impl AsRef<Path>) -> Result<Vec<Warning>, Failure> {
        self.check_form()?;
        Ok(self.describe(path.as_ref(), Path::new(""), &Claim::plain())?.warnings)
    }

    /// Returns true if it says nothing that an earlier statement could contradict.
    pub(crate) const fn is_bare(&self) -> bool {
        self.renditions.is_empty() && self.prefix.is_none()
    }

    pub(crate) fn check_form(&self) -> Result<(), Failure> {
        if self.renditions.len() > MAX_RENDITIONS {
            return Err(Failure::Usage(format!("a photo has at most {MAX_RENDITIONS} renditions")));
        }
        let is_folder = |url: &str| {
            (url.starts_with("https://") || url.starts_with("http://"))
                && origin_of(url).is_some()
                && !url.contains(|c: char| c.is_whitespace() || "?#\\".contains(c))
        };
        // The text is not repeated, since it may have a password.
        if self.prefix.as_deref().is_some_and(|url| !is_folder(url)) {
            return Err(Failure::Usage(
                "the address of a photo's folder is a URL such as https://images.example/2026/, without a password or a query"
                    .into(),
            ));
        }
        Ok(())
    }

    /// Decodes the files. `below` is the photo's folder inside an archive, which becomes a part of its address.
    pub(crate) fn describe(
        &self,
        original: &Path,
        below: &Path,
        claim: &Claim,
    ) -> Result<Described, Failure> {
        let mut all = vec![Decoded::read(original)?];
        for path in &self.renditions {
            // A pattern of the shell may name the original again.
            if all.iter().all(|known| known.path != path) {
                all.push(Decoded::read(path)?);
            }
        }
        let (hashed, model) = model_among(&all)?;

        let mut warnings = Vec::new();
        if model.is_plain() {
            warnings.push(Warning::PlainPhoto(original.into()));
        }
        if claim.nature() == StatementKind::Finding && inner_picture(model).is_some() {
            warnings.push(Warning::Screenshot(original.into()));
        }
        let mut subjects: Vec<Subject> = Vec::new();
        for file in &all {
            let address = self.address(file.path, below);
            if address.is_some() && subjects.iter().any(|known| known.download_location == address) {
                let path = shown(file.path);
                return Err(Failure::Usage(format!(
                    "{path} would get the address of another file with its name"
                )));
            }
            match &file.picture {
                Ok(picture) if file.path != hashed && !model.has_rendition(picture) => {
                    return Err(Failure::Rejected(format!(
                        "{} shows another picture than {}, so it is not a rendition; nothing was sent",
                        shown(file.path),
                        shown(hashed)
                    )));
                }
                Ok(picture) if picture.has_position() && address.is_some() => {
                    warnings.push(Warning::Position(file.path.into()));
                }
                Ok(_) => {}
                Err(Error::Unsupported(format)) => {
                    warnings.push(Warning::NotDecoded { file: file.path.into(), format: format.to_string() });
                }
                // An original may be a camera's raw file or a huge scan, but readers must be able to open a rendition.
                Err(_) if file.path == original => {
                    warnings.push(Warning::NotDecoded { file: file.path.into(), format: "this file".into() });
                }
                Err(error) => return Err(Failure::Malformed(format!("{}: {error}", shown(file.path)))),
            }

            let is_original = subjects.is_empty();
            let measured = if is_original { Some(model) } else { file.picture.as_ref().ok() };
            let (name, name_hash) = match claim.name_of(file.path, &file.digest) {
                Some(SignedName::Plain(name)) => (Some(name), None),
                Some(SignedName::Hashed(hash)) => (None, Some(hash)),
                None => (None, None),
            };
            let annotations = Annotations {
                pdq: is_original.then(|| model.hash().to_string()),
                width: measured.map(Picture::width),
                height: measured.map(Picture::height),
                name_hash,
            };
            subjects.push(Subject {
                name,
                digest: Digests { sha256: file.digest.to_string() },
                download_location: address,
                annotations: Some(annotations).filter(|it| *it != Annotations::default()),
            });
        }

        let subjects = serde_json::to_string(&subjects).map_err(Failure::internal)?;
        let others = all[1..].iter().map(|file| (file.path.into(), file.digest)).collect();
        Ok(Described { subjects, first: (original.into(), all[0].digest), others, warnings })
    }

    fn address(&self, file: &Path, below: &Path) -> Option<String> {
        let parts =
            below.iter().chain(file.file_name()).map(|part| format!("/{}", escape(&part.to_string_lossy())));
        Some(self.prefix.as_ref()?.trim_end_matches('/').to_owned() + &parts.collect::<String>())
    }
}

/// Returns the picture that is hashed: the original, or else its largest rendition that can be decoded.
fn model_among<'a>(all: &'a [Decoded<'_>]) -> Result<(&'a Path, &'a Picture), Failure> {
    let original = &all[0];
    let problem = match &original.picture {
        Ok(picture) => return Ok((original.path, picture)),
        Err(Error::Unsupported(format)) => format!("{format} can't be decoded"),
        Err(error) => error.to_string(),
    };
    let decoded = all.iter().filter_map(|file| Some((file.path, file.picture.as_ref().ok()?)));
    decoded.max_by_key(|(_, picture)| u64::from(picture.width()) * u64::from(picture.height())).ok_or_else(|| {
        Failure::Malformed(format!(
            "{}: {problem}; you can attest it alone, with a JPEG, PNG or WebP of it as a rendition (--rendition), \
             which is hashed in its place",
            shown(original.path)
        ))
    })
}

impl<'a> Decoded<'a> {
    fn read(path: &'a Path) -> Result<Self, Failure> {
        let start = files::read_start(path, FORMAT_BYTES, "picture")?;
        let error = match Format::of(&start) {
            None if files::holds_secret(path) => {
                return Err(Failure::Malformed(format!(
                    "{} is a secret key, and not a picture",
                    shown(path)
                )));
            }
            None => Error::NotAPicture,
            Some(format) if !format.is_supported() => Error::Unsupported(format),
            Some(_) if path.metadata().is_ok_and(|file| file.len() > MAX_FILE_BYTES) => Error::FileTooLarge,
            Some(_) => {
                let content = read_picture(path)?;
                return Ok(Self { path, digest: Digest::of(&content), picture: decode_in_turn(&content) });
            }
        };
        // Such a file may be far larger than any that is decoded, so it is never held in memory.
        Ok(Self { path, digest: files::digest(path)?, picture: Err(error) })
    }
}

/// Decodes a large picture only while no other is decoded, so that a batch needs no more memory than the largest picture.
fn decode_in_turn(content: &[u8]) -> Result<Picture, Error> {
    static MEMORY: RwLock<()> = RwLock::new(());
    // A poisoned lock is held all the same.
    if held_pixels(content) > MAX_PIXELS / MAX_DECODERS as u64 {
        let _alone = MEMORY.write();
        Picture::decode(content)
    } else {
        let _shared = MEMORY.read();
        Picture::decode(content)
    }
}

/// Returns true if a statement links several files. Further names of its original don't count.
pub(crate) fn has_other_sizes(photo: &PhotoStatement) -> bool {
    photo.renditions.iter().any(|size| size.digest != photo.original.digest)
}

/// Returns the PDQ hashes of a file in all orientations, if it is a picture that can be decoded.
pub(crate) fn hashes_of(path: &Path) -> Option<Vec<Hash>> {
    // Many more threads ask the log than may hold a picture. A poisoned lock is held all the same.
    static ONE_AT_A_TIME: Mutex<()> = Mutex::new(());
    format_of(path)?;
    let _turn = ONE_AT_A_TIME.lock();
    Some(jurat_photo::turned_hashes(&decode_in_turn(&read_picture(path).ok()?).ok()?))
}

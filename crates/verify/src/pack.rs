//! Packs: files with every statement about them, and the proof that there were no others.

mod bag;
mod collector;
mod completeness;
pub(crate) mod contents;
mod disputes;
mod folder_manifests;
mod inclusion;
mod linked;
mod packer;
mod recording;
mod records;
mod selection;
mod summary;
mod verdicts;

use std::{
    fmt,
    path::{Path, PathBuf},
};

use jurat_council::CouncilHistory;

use self::{contents::Contents, recording::Recording};
pub use self::{
    contents::is_named_zip,
    linked::parse_linked,
    packer::{Draft, PackError, PackEvent, Packer},
    records::parse_records,
};
use crate::{Failure, PackScope, Verdict, Verifier, rules::statement::shortened};

/// A pack that is proven to account for every entry about its files, from [`Verifier::open_pack`].
///
/// Anyone can make a pack of true files, at any checkpoint, and leave out its records of keys. So check that it has the
/// files that you expect, and read its [scope](Self::scope).
pub struct Pack {
    /// The path below which the files are shown.
    root: PathBuf,
    contents: Contents,
    verifier: Verifier,
    recording: Recording,
}

impl Verifier {
    /// Opens a ZIP that `jurat pack` or a [`Packer`] wrote, or the directory into which it was unpacked. It works offline.
    ///
    /// A [negative](Failure::is_negative) failure means that the pack is damaged, or lacks a statement about one of its files.
    /// Any other means that this anchor can't check it, as when a policy demands a witness that has not cosigned it.
    pub fn open_pack(&self, path: impl AsRef<Path>) -> Result<Pack, Failure> {
        let path = path.as_ref();
        Pack::new(path, read(path)?, self.clone())
    }

    /// Returns the [verdicts](Pack::verdicts) on a pack. Unlike [`open_pack`](Self::open_pack), this refuses one that is
    /// not [complete](PackScope::is_complete).
    pub fn verify_pack(&self, path: impl AsRef<Path>) -> Result<Vec<Verdict>, Failure> {
        let pack = self.open_pack(path)?;
        pack.scope().check_complete()?;
        Ok(pack.verdicts())
    }
}

impl Pack {
    fn new(root: &Path, contents: Contents, mut verifier: Verifier) -> Result<Self, Failure> {
        let offered = CouncilHistory::from_json(&contents.history)
            .map_err(|error| Failure::CheckFailed(format!("its council.json is not valid: {error}")))?;
        // The pack's history can only continue the reader's, by steps that the reader's council signed.
        verifier.criteria.anchor.extend(offered)?;
        let recording = completeness::verify(&contents, &verifier.criteria.anchor)?;
        Ok(Self { root: root.into(), contents, verifier, recording })
    }

    /// Lists the paths of the files in a pack, without checking its proofs.
    pub fn list(path: impl AsRef<Path>) -> Result<Vec<PathBuf>, Failure> {
        Ok(read(path.as_ref())?.files.into_keys().map(PathBuf::from).collect())
    }

    /// The pack's date and size, and what it can't show.
    pub const fn scope(&self) -> &PackScope {
        &self.recording.scope
    }

    /// The reader's verifier, with the later epochs that the pack proves. It can [confirm](Verifier::confirm) the verdicts.
    pub const fn verifier(&self) -> &Verifier {
        &self.verifier
    }

    /// Judges each attested folder and each file, as a node would have at the pack's date. A file inside such a folder
    /// has a verdict only if it has statements of its own.
    ///
    /// If the verifier has a [log](Verifier::with_log), that brings the verdicts up to date.
    pub fn verdicts(&self) -> Vec<Verdict> {
        self.verifier
            .with_open_log(Vec::new(), |verifier, log| verifier.confirm_if_asked(verdicts::of(self), log))
    }
}

impl fmt::Debug for Pack {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Pack").field("root", &self.root).field("scope", self.scope()).finish_non_exhaustive()
    }
}

fn read(path: &Path) -> Result<Contents, Failure> {
    Contents::read(path).map_err(|error| Failure::CheckFailed(shortened(&error.to_string())))
}

//! `jurat attest --manifest` and `--private`. A manifest is on the disk before its digest is signed, because an
//! entry whose salt is lost proves nothing.
//!
//! ```text
//! NAME.jurat.json         the first manifest
//! NAME.ID.jurat.json      further statements about the same content
//! .NAME.ID.jurat.json     those about earlier content
//! ```

use std::{
    fs,
    path::{Path, PathBuf},
};

use data_encoding::HEXLOWER;
use jurat_client::key_file;
use jurat_crypto::Digest;

use super::{
    Arguments,
    claim::{Claim, on_one_line},
    selection::Selected,
};
use crate::{
    Failure,
    files::{self, affixed, directory_of},
    left_out::LeftOut,
    manifest::{self, Content, Item, Manifest, exclusions::Exclusions, folder::Folder, paths},
    names,
    output::Output,
    sidecar::{Kind, MANIFEST_SUFFIX, Sidecars, further_manifest},
};

/// Writes the manifests of one command.
pub(super) struct Writer<'a> {
    pub(super) arguments: &'a Arguments,
    pub(super) claim: &'a Claim,
    pub(super) output: Output,
    pub(super) sidecars: Sidecars,
}

impl Writer<'_> {
    /// Writes the manifest of a file or folder beside `base`, and returns it as the file to attest.
    pub(super) fn write(&mut self, selected: &Selected, base: &Path) -> Result<Selected, Failure> {
        let predicate = on_one_line(self.claim.predicate.as_deref().unwrap_or("{}"));
        let (subjects, exclusions) = self.subjects(selected, base)?;
        let mut manifest = Manifest {
            subjects,
            exclusions,
            salt: None,
            predicate_type: self.claim.predicate_type.clone(),
            predicate: Some(serde_json::from_str(&predicate).map_err(Failure::unreachable)?),
        };

        let visible = self.sidecars.beside(base, Kind::Manifest);
        if self.arguments.private {
            let hidden = self.sidecars.beside(&affixed(".", base, ""), Kind::Manifest);
            let known = visible.iter().chain(&hidden).find_map(|path| salt_of_same(path, &manifest));
            manifest.salt = Some(known.map_or_else(new_salt, Ok)?);
        }
        let bytes = manifest
            .to_bytes()
            .map_err(|reason| Failure::Usage(reason).about(&names::shown(&selected.file)))?;
        let digest = Digest::of(&bytes);

        for path in &visible {
            self.retire(path, base, &manifest)?;
        }
        let file = self.store(base, &bytes, &digest)?;
        Ok(Selected { file, below: PathBuf::new(), digest: Some(digest) })
    }

    fn subjects(&self, selected: &Selected, base: &Path) -> Result<(Vec<Item>, Option<Exclusions>), Failure> {
        let Selected { file, digest, .. } = selected;
        if digest.is_some() || !file.is_dir() {
            let digest = digest.map_or_else(|| files::digest(file), Ok)?;
            let item = Item { name: self.claim.name_of(file, &digest), content: Content::File(digest) };
            return Ok((vec![item], None));
        }

        let exclusions = Exclusions::with_litter(&self.arguments.exclude)?;
        refuse_inside(file, directory_of(base), &exclusions)?;
        let folder = Folder::list(file, &exclusions)?;

        let mut left_out = LeftOut::default();
        for name in &folder.excluded {
            left_out.add(&file.join(name), "excluded");
        }
        left_out.report(self.output);
        if let Some(entry) = folder.entries.iter().find(|entry| !paths::suits_windows(&entry.name)) {
            let name = names::shown(&entry.path);
            self.output
                .complain(&format!("Windows can't store a name like {name}, so a copy there won't verify"));
        }
        Ok((folder.into_subjects(self.output)?, Some(exclusions)))
    }

    /// Hides a manifest of earlier content. Otherwise a folder would stay valid after losing its newest files.
    fn retire(&self, path: &Path, base: &Path, current: &Manifest<'_>) -> Result<(), Failure> {
        let Ok(bytes) = manifest::read(path) else { return Ok(()) };
        let Ok(known) = Manifest::parse(manifest::trimmed(&bytes)) else { return Ok(()) };
        let further = further_manifest(base, &Digest::of(manifest::trimmed(&bytes)));
        // A date in the name of a neighbour looks like an id.
        let is_own = path == further || path == affixed("", base, MANIFEST_SUFFIX);
        if !is_own || known.subjects == current.subjects {
            return Ok(());
        }

        let hidden = affixed(".", &further, "");
        fs::rename(path, &hidden).map_err(|error| files::unwritable(&hidden, &error))?;
        self.output
            .complain(&format!("the manifest of the earlier content is kept in {}", names::shown(&hidden)));
        Ok(())
    }

    /// Stores a manifest durably without replacing any file, and returns its path.
    fn store(&self, base: &Path, bytes: &[u8], digest: &Digest) -> Result<PathBuf, Failure> {
        let places = [affixed("", base, MANIFEST_SUFFIX), further_manifest(base, digest)];
        let has_it = |path: &Path| {
            path.is_file() && manifest::read(path).is_ok_and(|known| manifest::trimmed(&known) == bytes)
        };
        if let Some(path) = places.iter().find(|path| has_it(path)) {
            return Ok(path.clone());
        }

        let write = if self.arguments.private { files::write_new_private } else { files::write_new };
        for path in places {
            if write(&path, bytes)
                .map_err(|failure| failure.map(|text| text + "; -o names another directory"))?
            {
                files::sync_directory_of(&path)?;
                return Ok(path);
            }
        }
        Err(Failure::Unreachable(format!(
            "other files have the names for the manifest of {}",
            names::shown(base)
        )))
    }
}

/// Returns the salt of a stored manifest that says the same. With it, attesting again gives the first entry.
fn salt_of_same(path: &Path, wanted: &Manifest<'_>) -> Option<String> {
    let bytes = manifest::read(path).ok()?;
    let mut known = Manifest::parse(manifest::trimmed(&bytes)).ok()?;
    let salt = known.salt.take().filter(|salt| salt.parse::<Digest>().is_ok())?;
    (known.to_bytes() == wanted.to_bytes()).then_some(salt)
}

fn new_salt() -> Result<String, Failure> {
    let mut salt = [0; 32];
    key_file::fill(&mut salt).map_err(Failure::unreachable)?;
    Ok(HEXLOWER.encode(&salt))
}

/// Refuses to write a folder's manifest into that folder, where it would be an added file.
fn refuse_inside(folder: &Path, dir: &Path, exclusions: &Exclusions) -> Result<(), Failure> {
    let real = |path: &Path| path.canonicalize().map_err(|error| files::unreadable(path, &error));
    if real(dir)?.strip_prefix(real(folder)?).is_ok_and(|below| !exclusions.cover_path(below)) {
        return Err(Failure::Usage(format!(
            "the manifest would change {}: give -o a directory outside it, or one that --exclude names",
            names::shown(folder)
        )));
    }
    Ok(())
}

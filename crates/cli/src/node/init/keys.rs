//! The key files of a new federation: its spare admin key and its first writer's.

use std::path::Path;

use jurat_attest::Signer;
use jurat_client::key_file;
use jurat_crypto::KeyName;
use jurat_text::names;
use zeroize::Zeroizing;

use super::undo::Undo;
use crate::{
    Failure,
    files::keygen,
    shared::{files, keys::passphrase},
};

/// Refuses a key that would be published with the copy, or stolen with the node.
pub(crate) fn check_outside(key: &Path, place: &Path) -> Result<(), Failure> {
    let Ok(place) = place.canonicalize() else { return Ok(()) };
    let real = key.canonicalize().or_else(|_| files::directory_of(key).canonicalize());
    if real.is_ok_and(|real| real.starts_with(&place)) {
        let [key, place] = [key, &place].map(names::shown);
        return Err(Failure::Usage(format!("{key} is a secret of yours: keep it outside {place}")));
    }
    Ok(())
}

/// Writes a new key, which is named after its owner and the file.
pub(crate) fn generate(
    path: &Path,
    owner: &str,
    passphrase: Option<&[u8]>,
    undo: &mut Undo,
) -> Result<Signer, Failure> {
    let name = format!("{owner}/{}", path.file_stem().unwrap_or_default().display());
    let name = KeyName::new(name).map_err(|error| {
        Failure::Usage(format!("can't name a key after the file {}: {error}", names::shown(path)))
    })?;
    let (secret, _) = keygen::generate(name)?;
    key_file::write(path, &secret, passphrase).map_err(Failure::from)?;
    undo.add_file(path);
    // The registry must not get a key that a power cut can still take.
    files::sync_directory_of(path)?;
    Ok(secret.into())
}

/// Opens an existing key, whose passphrase need not be the node's.
pub(crate) fn open(path: &Path, passphrase: Option<&[u8]>) -> Result<Signer, Failure> {
    let given = || Ok(passphrase.map(|passphrase| Zeroizing::new(passphrase.to_vec())));
    Signer::open_with(path, given).or_else(|failure| match passphrase::ask_for(path)? {
        Some(typed) => Signer::open_with(path, || Ok(Some(typed))),
        None => Err(failure),
    })
}

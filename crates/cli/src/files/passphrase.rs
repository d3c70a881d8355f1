//! `jurat passphrase`

use std::path::PathBuf;

use clap::Args;
use jurat_client::key_file::{self, KeyFileIoError};
use jurat_crypto::SecretKey;
use jurat_text::names;
use serde::Serialize;

use crate::{
    Failure,
    shared::{
        files,
        keys::{
            key_text::KeyText,
            passphrase::{self, PassphraseArguments},
        },
        node_dir::NodeDir,
        output::Output,
    },
};

/// Encrypt a key with a passphrase, or change or remove its passphrase
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat passphrase ana.key\n\
    The key stays the same. A running node continues, and needs the new passphrase at its next start.")]
pub(crate) struct Arguments {
    /// A key file, or the directory of a node or a backup
    #[arg(value_name = "KEY|DIR")]
    place: PathBuf,
    /// Read the new passphrase from this file's first line [default: prompt]
    #[arg(long, value_name = "FILE")]
    new_passphrase_file: Option<PathBuf>,
    /// Remove the passphrase
    #[arg(long, conflicts_with = "new_passphrase_file")]
    remove: bool,
    #[command(flatten)]
    passphrase: PassphraseArguments,
}

/// The result, as `--json` prints it.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct Resealed {
    /// The key file.
    #[serde(serialize_with = "jurat_text::names::serialize")]
    key: PathBuf,
    /// True if the key had another passphrase, and false if it had none.
    was_sealed: bool,
    /// True, or false with `--remove`.
    sealed: bool,
}

pub(crate) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let place = &arguments.place;
    let key = if place.is_dir() { NodeDir::in_force(place)?.config.key } else { place.clone() };
    let text = KeyText::read(&key)?;
    // A disk without permissions shows every file as open. Sealing is the remedy there, and unsealing is not safe.
    let exposure =
        key_file::read_text(&key, 0).err().filter(|error| matches!(error, KeyFileIoError::Open { .. }));
    if let Some(exposure) = exposure.as_ref().filter(|_| arguments.remove) {
        return Err(Failure::local(exposure));
    }
    let old = arguments.passphrase.read_for(&key)?;
    let secret = text.open(old.as_deref().map(Vec::as_slice))?;

    let sealed = !arguments.remove;
    let new = sealed.then(|| passphrase::read_new(arguments.new_passphrase_file.as_deref())).transpose()?;
    let new_text = KeyText::encode(&key, &secret, new.as_deref().map(Vec::as_slice))?;
    let access = files::Access { owner: files::Owner::Required, ..files::Access::default() };
    files::replace(&key, new_text.as_bytes(), access).map_err(|error| files::unwritable(&key, &error))?;

    let shown = names::shown(&key);
    let was_sealed = text.is_sealed();
    output.result(&Resealed { key, was_sealed, sealed }, || match (was_sealed, sealed) {
        (_, false) => format!("{shown} has no passphrase: whoever can read the file has the key"),
        (true, _) => {
            format!("{shown} is sealed with the new passphrase; earlier copies and backups keep the old one")
        }
        _ => format!("{shown} is sealed with the new passphrase; earlier copies and backups stay unsealed"),
    });
    if sealed && matches!(secret, SecretKey::Seed { .. }) {
        output.say(
            "the node needs it to start: give 'jurat run' --passphrase-file, or give the service a credential: \
             docs/operating.md, \"Key encryption\"",
        );
    }
    output.complain_of(exposure.map(|exposure| format!("warning: before you use it: {exposure}")));
    Ok(())
}

//! `jurat passphrase`

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use clap::Args;
use jurat_client::key_file;
use jurat_crypto::SecretKey;
use jurat_server::Config;
use serde::Serialize;

use crate::{
    Failure, files, names,
    output::Output,
    passphrase::{self, PassphraseArguments},
};

/// Seal a key with a passphrase, or change its passphrase
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat passphrase ana.key\n\
    The key stays the same. A running node continues, and needs the new passphrase at its next start.")]
pub(super) struct Arguments {
    /// A key file, or the directory of a node or a backup
    #[arg(value_name = "KEY|DIR")]
    place: PathBuf,
    /// A file whose first line is the new passphrase. Without it, a terminal is asked
    #[arg(long, value_name = "FILE")]
    new_passphrase_file: Option<PathBuf>,
    #[command(flatten)]
    passphrase: PassphraseArguments,
}

/// The result, as `--json` prints it.
#[derive(Debug, Serialize)]
struct Resealed {
    /// The key file.
    #[serde(serialize_with = "crate::names::serialize")]
    key: PathBuf,
    /// True if the key had another passphrase, and false if it had none.
    was_sealed: bool,
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let place = &arguments.place;
    let key =
        if place.is_dir() { Config::read(place).map_err(Failure::unreachable)?.key } else { place.clone() };
    let was_sealed = key_file::is_sealed(&key);
    let old = arguments.passphrase.read_for(&key)?;
    let secret = key_file::read(&key, old.as_deref().map(Vec::as_slice)).map_err(Failure::unreachable)?;

    replace(&key, &secret, &passphrase::read_new(arguments.new_passphrase_file.as_deref())?)?;

    let shown = names::shown(&key);
    let copies = if was_sealed { "keep the old one" } else { "stay unsealed" };
    output.result(&Resealed { key, was_sealed }, || {
        format!("{shown} is sealed with the new passphrase; earlier copies and backups {copies}")
    });
    if matches!(secret, SecretKey::Seed { .. }) {
        output.say("the node needs it to start: use 'jurat run --passphrase-file', or set JURAT_PASSPHRASE");
    }
    Ok(())
}

/// Replaces a key file or the target of a link, and keeps its owner and mode. A crash leaves the old file or the new.
fn replace(key: &Path, secret: &SecretKey, passphrase: &[u8]) -> Result<(), Failure> {
    let unwritable = |error: io::Error| files::unwritable(key, &error);
    let key = key.canonicalize().map_err(unwritable)?;
    let old = key.metadata().map_err(unwritable)?;

    let staging =
        tempfile::TempDir::with_prefix_in(".jurat-", files::directory_of(&key)).map_err(unwritable)?;
    let new = staging.path().join("key");
    key_file::write(&new, secret, Some(passphrase)).map_err(Failure::unreachable)?;
    // The old file may be the only copy.
    key_file::read(&new, Some(passphrase)).map_err(Failure::unreachable)?;

    let sealed = fs::read(&new).and_then(|sealed| {
        let mut file = tempfile::NamedTempFile::new_in(staging.path())?;
        io::Write::write_all(&mut file, &sealed)?;
        inherit(file.as_file(), &old)?;
        Ok(file)
    });
    sealed.map_err(unwritable)?.persist(&key).map_err(|failed| unwritable(failed.error))?;
    files::sync_directory_of(&key)
}

/// Gives an open file the owner and the mode of another, durably. A path could be swapped by the directory's owner.
fn inherit(file: &fs::File, old: &fs::Metadata) -> io::Result<()> {
    #[cfg(unix)]
    {
        use std::os::unix::fs::{MetadataExt as _, fchown};
        // A user may own a key without being in its group.
        let group = (rustix::process::geteuid().is_root() || old.mode() & 0o070 != 0).then_some(old.gid());
        fchown(file, Some(old.uid()), group)?;
    }
    file.set_permissions(old.permissions())?;
    file.sync_all()
}

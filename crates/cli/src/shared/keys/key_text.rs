//! The text of a key file, whatever the file's permissions. Backups often lie on disks that have none.

use std::path::{Path, PathBuf};

use data_encoding::BASE64;
use jurat_backup::read_small;
use jurat_client::key_file;
use jurat_crypto::{KeyName, PassphraseCost, SecretKey, Seed};
use jurat_log::restore_text;
use jurat_text::names;
use zeroize::Zeroizing;

use crate::{Failure, shared::remains::file_failure};

/// Maximum size of a key file, in bytes.
const MAX_BYTES: usize = 4096;

/// The content of a key file.
pub(crate) struct KeyText {
    path: PathBuf,
    text: Zeroizing<String>,
}

impl KeyText {
    pub(crate) fn read(path: &Path) -> Result<Self, Failure> {
        let missing = || {
            Failure::NotFound(format!("can't read a key in {}: there is no such file", names::shown(path)))
        };
        let bytes = read_small(path, MAX_BYTES).map_err(file_failure)?.ok_or_else(missing)?;
        let text = String::from_utf8_lossy(&restore_text(&bytes)).into_owned();
        Ok(Self { path: path.into(), text: Zeroizing::new(text) })
    }

    /// Creates the content for a file. A sealed key is opened once, since it may replace the only copy.
    pub(crate) fn encode(
        path: &Path,
        secret: &SecretKey,
        passphrase: Option<&[u8]>,
    ) -> Result<Self, Failure> {
        let text = key_file::encode(path, secret, passphrase).map_err(Failure::from)?;
        let encoded = Self { path: path.into(), text };
        encoded.open(passphrase)?;
        Ok(encoded)
    }

    pub(crate) fn as_bytes(&self) -> &[u8] {
        self.text.as_bytes()
    }

    pub(crate) fn is_sealed(&self) -> bool {
        SecretKey::is_sealed(&self.text)
    }

    pub(crate) fn open(&self, passphrase: Option<&[u8]>) -> Result<SecretKey, Failure> {
        key_file::open(&self.text, passphrase).map_err(|error| self.refused(&error))
    }

    /// Returns a node's seed. Without its passphrase, a sealed one is only checked for its length.
    pub(crate) fn seed(&self, passphrase: Option<&[u8]>) -> Result<Option<Seed>, Failure> {
        if self.is_sealed() && passphrase.is_none() {
            let is_whole = self.has_length_of_sealed_seed() == Some(true);
            return if is_whole {
                Ok(None)
            } else {
                Err(self.refused(&"this is not a node's whole sealed key"))
            };
        }
        match self.open(passphrase)? {
            SecretKey::Seed { seed, .. } => Ok(Some(seed)),
            SecretKey::Key { .. } => Err(self.refused(&"this is a single key, not a node's seed")),
        }
    }

    /// Compares the text with another sealed seed of the same name, which has the same length.
    fn has_length_of_sealed_seed(&self) -> Option<bool> {
        fn parts(text: &str) -> Option<(&str, usize)> {
            let line = text.lines().map(str::trim).find(|line| SecretKey::is_sealed(line))?;
            let (name, sealed) = line.splitn(3, '+').nth(2)?.split_once('+')?;
            Some((name, BASE64.decode(sealed.as_bytes()).ok()?.len()))
        }
        let own = parts(&self.text)?;
        let other = SecretKey::Seed { name: KeyName::new(own.0).ok()?, seed: Seed::from_bytes([0; 32]) };
        let other =
            other.seal(b"length", PassphraseCost { memory_kib: 8, passes: 1 }, [0; 16], [0; 12]).ok()?;
        Some(parts(&other)? == own)
    }

    fn refused(&self, reason: &dyn std::fmt::Display) -> Failure {
        Failure::Local(format!("{}: {reason}", names::shown(&self.path)))
    }
}

//! Secrets of 32 bytes on disk, sealed under the node's key. Each is in a file of its own, named by a number, and erased
//! when it is no longer needed.
//!
//! A file system may keep older copies of a block. An overwritten secret is out of reach for somebody who
//! reads files, but not for somebody who reads the disk itself.

use std::{
    fs::{self, File, OpenOptions},
    io::{self, Read, Write},
    path::{Path, PathBuf},
};

use jurat_crypto::SigningKey;
use jurat_mail::{SEALED_SECRET_BYTES, SecretSeal};
use zeroize::Zeroizing;

use jurat_config::{
    mail_files::make_private_dir,
    replacement::{Kind, replace},
};

/// A directory of secrets. The names of its files reveal nothing but their numbers.
#[derive(Debug)]
pub(super) struct SecretFiles {
    dir: PathBuf,
    seal: SecretSeal,
}

impl SecretFiles {
    /// Opens a directory of secrets, which only the owner can enter, and creates it if necessary.
    pub(super) fn open(private: &Path, name: &str, link: &SigningKey) -> io::Result<Self> {
        let dir = private.join(name);
        make_private_dir(&dir)?;
        Ok(Self { dir, seal: SecretSeal::new(link) })
    }

    /// Reads the secrets that are still needed, by number. Erases the others. One that does not open stays, since the
    /// node may have been given the wrong files.
    pub(super) fn read(
        &self,
        is_needed: impl Fn(u32) -> bool,
    ) -> io::Result<Vec<(u32, Zeroizing<[u8; 32]>)>> {
        let mut secrets = Vec::new();
        for entry in fs::read_dir(&self.dir)?.collect::<io::Result<Vec<_>>>()? {
            let path = entry.path();
            let number = path.file_name().and_then(|name| name.to_str()?.parse::<u32>().ok());
            let bytes = read_start(&path, SEALED_SECRET_BYTES)?;
            match (number, <[u8; 32]>::try_from(&**bytes)) {
                (Some(number), Ok(secret)) if is_needed(number) => {
                    self.migrate(&path, &secret)?;
                    secrets.push((number, secret.into()));
                }
                (Some(number), _) if is_needed(number) && bytes.len() == SEALED_SECRET_BYTES => {
                    secrets.extend(self.seal.open(&bytes).map(|secret| (number, secret)));
                }
                // The secret is no longer needed, or a crash interrupted its writing before it was used.
                _ => erase(&path)?,
            }
        }
        secrets.sort_by_key(|(number, _)| *number);
        Ok(secrets)
    }

    /// Erases the secrets that are no longer needed.
    pub(super) fn erase_unneeded(&self, is_needed: impl Fn(u32) -> bool) -> io::Result<()> {
        self.read(is_needed).map(drop)
    }

    /// Stores a secret durably.
    pub(super) fn keep(&self, number: u32, secret: &[u8; 32]) -> io::Result<()> {
        write_new(&self.dir.join(number.to_string()), &self.sealed(secret)?)
    }

    /// Seals a secret that an earlier version stored as it is. The plain copy is overwritten once the other is durable.
    fn migrate(&self, path: &Path, secret: &[u8; 32]) -> io::Result<()> {
        let mut plain = OpenOptions::new().write(true).open(path)?;
        replace(path, &self.sealed(secret)?, Kind::Secret)?;
        plain.write_all(&[0; 32])?;
        plain.sync_all()
    }

    fn sealed(&self, secret: &[u8; 32]) -> io::Result<Vec<u8>> {
        Ok(self.seal.seal(secret, rand::random()).ok_or(io::ErrorKind::InvalidInput)?)
    }
}

/// Reads at most `limit` bytes of a secret, and one more to show that the file is too long.
pub(super) fn read_start(path: &Path, limit: usize) -> io::Result<Zeroizing<Vec<u8>>> {
    // A buffer that grows would leave copies of the secret in memory.
    let mut bytes = Zeroizing::new(Vec::with_capacity(limit + 1));
    File::open(path)?.take(limit as u64 + 1).read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Writes a secret to a new file, durably, for the node's user alone.
pub(super) fn write_new(path: &Path, secret: &[u8]) -> io::Result<()> {
    let mut options = OpenOptions::new();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    let mut file = options.write(true).create_new(true).open(path)?;
    let written = file.write_all(secret).and_then(|()| file.sync_all());
    let written = written.and_then(|()| path.parent().map_or(Ok(()), |dir| File::open(dir)?.sync_all()));
    if written.is_err() {
        // On a full disk, each attempt would leave an empty file.
        let _ = fs::remove_file(path);
    }
    written
}

/// Overwrites a file and removes it.
fn erase(path: &Path) -> io::Result<()> {
    let length = fs::metadata(path)?.len();
    let mut file = OpenOptions::new().write(true).open(path)?;
    io::copy(&mut io::repeat(0).take(length), &mut file)?;
    file.sync_all()?;
    fs::remove_file(path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_plain_secret_is_sealed_and_then_opens_only_with_the_nodes_key() {
        let dir = tempfile::tempdir().unwrap();
        let open =
            |seed| SecretFiles::open(dir.path(), "secrets", &SigningKey::from_seed(&[seed; 32])).unwrap();
        let own = open(1);
        let path = dir.path().join("secrets/5");
        fs::write(&path, [7; 32]).unwrap();

        for _ in 0..2 {
            assert_eq!(*own.read(|_| true).unwrap()[0].1, [7; 32]);
            assert!(fs::read(&path).unwrap().windows(8).all(|bytes| bytes != [7; 8]));
            assert!(open(2).read(|_| true).unwrap().is_empty());
        }
    }

    #[test]
    fn secrets_are_kept_as_long_as_they_are_needed_and_then_erased() {
        let dir = tempfile::tempdir().unwrap();
        let files = SecretFiles::open(dir.path(), "secrets", &SigningKey::from_seed(&[1; 32])).unwrap();
        for (number, seed) in [(1_000, 1), (2_000, 2)] {
            files.keep(number, &[seed; 32]).unwrap();
        }
        assert!(files.keep(2_000, &[3; 32]).is_err(), "none is replaced");
        fs::write(dir.path().join("secrets/3000"), [1; 5]).unwrap();
        let long = dir.path().join("secrets/4000");
        fs::write(&long, [1; 5000]).unwrap();
        assert_eq!(read_start(&long, 32).unwrap().len(), 33);
        let read = |from: u32| -> Vec<u32> {
            let secrets = files.read(|number| number >= from).unwrap();
            secrets.iter().map(|(number, _)| *number).collect()
        };
        assert_eq!(read(1_000), [1_000, 2_000]);
        assert_eq!(read(1_001), [2_000]);
        assert_eq!(fs::read_dir(dir.path().join("secrets")).unwrap().count(), 1);
        assert_eq!(*files.read(|_| true).unwrap()[0].1, [2; 32]);
    }
}

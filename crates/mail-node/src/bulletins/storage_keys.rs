//! The files of the keys that seal letters and gates. An erased letter is gone once its key is.

use std::io;

use jurat_client::key_file;
use jurat_mail::{BulletinExchange, StorageKey};
use jurat_pbft::Now;
use zeroize::Zeroizing;

use super::secret_files::SecretFiles;

/// The storage keys of a node.
#[derive(Debug)]
pub(super) struct StorageKeys {
    files: SecretFiles,
    /// Number of the key in use, while former keys are still on the disk.
    erase_below: Option<u32>,
}

impl StorageKeys {
    pub(super) const fn new(files: SecretFiles) -> Self {
        Self { files, erase_below: None }
    }

    /// Reads all keys. If there is none, creates one with the number `now`, and also returns true.
    pub(super) fn read(&self, now: u32) -> io::Result<(Vec<StorageKey>, bool)> {
        let keys = self.files.read(|_| true)?;
        if keys.is_empty() {
            return Ok((vec![self.create(now)?], true));
        }
        Ok((keys.into_iter().map(|(number, key)| StorageKey { number, key }).collect(), false))
    }

    /// Seals the letters and gates with a new key if one is due. The key is stored first. After an error the last key
    /// stays in use, and the next call tries again.
    pub(super) fn renew(&mut self, exchange: &mut BulletinExchange, now: Now) -> io::Result<()> {
        if let Some(number) = exchange.wants_storage_key(now) {
            exchange.use_storage_key(self.create(number)?);
            self.erase_below = Some(number);
        }
        Ok(())
    }

    /// Erases the former keys. Call this once all rows sealed with the new key are durable. After an error the next
    /// call tries again.
    pub(super) fn erase_former(&mut self) -> io::Result<()> {
        if let Some(number) = self.erase_below {
            self.files.erase_unneeded(|key| key >= number)?;
            self.erase_below = None;
        }
        Ok(())
    }

    fn create(&self, number: u32) -> io::Result<StorageKey> {
        let mut key = Zeroizing::new([0; 32]);
        key_file::fill(&mut *key)?;
        self.files.keep(number, &key)?;
        Ok(StorageKey { number, key })
    }
}

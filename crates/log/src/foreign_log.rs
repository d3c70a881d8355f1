//! Logs in a policy that sign with ECDSA, or under another name than their origin.

use alloc::vec::Vec;

use jurat_crypto::KeyName;

use crate::{EndorsementError, Note, Origin, Policy, log_key::LogKey, policy::PolicyWord};

/// One key of such a log. It is never a council member's, so it proves nothing about extension lines.
#[derive(Clone, Debug)]
pub(crate) struct ForeignLog {
    pub(crate) origin: Origin,
    pub(crate) key: LogKey,
    pub(crate) url: Option<PolicyWord>,
}

impl Policy {
    /// Returns the origins of all logs, repeated for each key.
    pub fn origins(&self) -> impl Iterator<Item = &str> {
        let foreign = self.foreign_logs.iter().map(|log| log.origin.as_str());
        self.native_origins().map(KeyName::as_str).chain(foreign)
    }

    /// Returns the URLs of all logs.
    pub fn log_urls(&self) -> impl Iterator<Item = &PolicyWord> {
        let ml_dsa = self.ml_dsa_logs.iter().map(|log| &log.url);
        let foreign = self.foreign_logs.iter().map(|log| &log.url);
        self.logs.iter().map(|log| &log.url).chain(ml_dsa).chain(foreign).flatten()
    }

    /// Returns the foreign keys of this origin that have signed a note. Fails if a line of theirs is invalid.
    pub(crate) fn foreign_signers(
        &self,
        origin: &Origin,
        note: &Note,
    ) -> Result<Vec<&LogKey>, EndorsementError> {
        let logs = self.foreign_logs.iter().filter(|log| log.origin == *origin);
        let signed = note.verify_lines(&logs.map(|log| &log.key).collect::<Vec<_>>());
        let signed = signed.map_err(|_| EndorsementError::NoLogSignature(origin.clone()))?;
        Ok(signed.into_iter().map(|(key, _)| key).collect())
    }
}

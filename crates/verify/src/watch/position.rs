//! The progress of a watch, and its file.

use std::path::Path;

use jurat_api::internal::counts;
use jurat_crypto::{Digest, VerifyingKey};
use jurat_log::{MAX_NOTE_BYTES, Origin, internal::fingerprint};
use serde::{Deserialize, Serialize};

use crate::{Failure, anchor::checkpoint, files, lookup::Lookup, names};

/// Maximum size of a position's file, in bytes. JSON's escapes make a note longer.
const MAX_BYTES: usize = 2 * MAX_NOTE_BYTES;

/// The progress of a watch.
#[derive(Serialize, Deserialize)]
pub(super) struct Position {
    fingerprint: String,
    /// The network whose members signed, if a council's history was used.
    network: Option<String>,
    /// The latest signed checkpoint. Every later one must extend it, and it is evidence if one doesn't.
    checkpoint: Option<String>,
    /// Index of the first unread entry.
    pub(super) next: u64,
    /// The latest revocation of the key among the entries that were read, in words.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) revocation: Option<String>,
    #[serde(skip)]
    pub(super) is_saved: bool,
}

impl Position {
    pub(super) fn new(key: &VerifyingKey) -> Self {
        Self {
            fingerprint: fingerprint(key),
            network: None,
            checkpoint: None,
            next: 0,
            revocation: None,
            is_saved: false,
        }
    }

    pub(super) fn file_name(key: &VerifyingKey, origin: &Origin) -> String {
        format!("{}.position", Digest::of_parts(&[key.as_bytes(), origin.as_str().as_bytes()]))
    }

    /// Reads a saved position. Any other file is refused, so that it is never overwritten.
    pub(super) fn read(file: &Path, key: &VerifyingKey, origin: &Origin) -> Result<Self, Failure> {
        let foreign =
            || Failure::Usage(format!("{} is not a position of this key in this log", names::shown(file)));
        let saved = files::read_up_to(file, MAX_BYTES, "position")?;
        let saved: Self = serde_json::from_slice(&saved).map_err(|_| foreign())?;
        let known = saved.checkpoint.as_deref().and_then(checkpoint).ok_or_else(foreign)?;
        if saved.fingerprint != fingerprint(key)
            || known.origin() != origin
            || saved.next > known.size().value()
        {
            return Err(foreign());
        }
        Ok(saved)
    }

    /// Moves on to a log's checkpoint, if that extends the known one. Returns true if there are unread entries.
    pub(super) fn advance(
        &mut self,
        lookup: &Lookup,
        network: Option<String>,
        file: Option<&Path>,
    ) -> Result<bool, Failure> {
        let with_evidence = |message| match file {
            Some(file) => format!("{message}; the earlier checkpoint is in {}", names::shown(file)),
            None => message,
        };
        if self.network.is_some() && network.is_some() && self.network != network {
            return Err(Failure::False(with_evidence(
                "the log belongs to another network than before".into(),
            )));
        }
        let known = self.checkpoint.as_deref().and_then(checkpoint);
        let seen = known.as_ref().map_or(self.next, |known| known.size().value());
        if lookup.size() < seen {
            return Err(Failure::Unreachable(format!(
                "the checkpoint is stale: it has {}, and {seen} were seen already",
                counts::entries(lookup.size())
            )));
        }
        if let Some(known) = &known {
            lookup.log.confirm(known).map_err(|failure| failure.map(with_evidence))?;
        }

        self.is_saved &= lookup.size() == seen;
        self.checkpoint = Some(lookup.log.note.to_string());
        self.network = network.or(self.network.take());
        Ok(self.next < lookup.size())
    }

    /// Replaces the file, or the target of a link, whole or not at all.
    pub(super) fn save(&mut self, file: &Path) -> Result<(), Failure> {
        let json = serde_json::to_vec(&*self).map_err(Failure::unreachable)?;
        files::replace(file, &json, files::Access::default())
            .map_err(|error| Failure::Unreachable(format!("can't write {}: {error}", names::shown(file))))?;
        self.is_saved = true;
        Ok(())
    }
}

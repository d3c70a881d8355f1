//! The progress of a watch, and its file.

use std::path::Path;

use data_encoding::HEXLOWER;
use jurat_api::counts;
use jurat_crypto::Digest;
use jurat_log::{MAX_NOTE_BYTES, Origin};
use jurat_os::files;
use jurat_text::names;
use jurat_trust::KeyBytes;
use serde::{Deserialize, Serialize};

use super::keys::{KeySet, Watched};
use crate::{Failure, rules::anchor::checkpoint, source::lookup::Lookup};

/// Maximum size of a position's file, in bytes. JSON's escapes make a note longer, and a federation can have many keys.
const MAX_BYTES: usize = 2 * MAX_NOTE_BYTES + (64 << 20);

/// The progress of a watch.
pub(super) struct Cursor {
    /// The keys that are watched from the next entry on.
    pub(super) keys: KeySet,
    /// The network whose members signed, if a council's history was used.
    network: Option<String>,
    /// The latest signed checkpoint. Every later one must extend it, and it is evidence if one doesn't.
    checkpoint: Option<String>,
    /// Index of the first unread entry.
    pub(super) next: u64,
    /// The latest revocation of the first key among the entries that were read, in words.
    pub(super) revocation: Option<String>,
    pub(super) is_saved: bool,
}

/// A position as its file has it.
#[derive(Serialize, Deserialize)]
struct Saved {
    /// Of the first key, or else the federation's id.
    fingerprint: String,
    network: Option<String>,
    checkpoint: Option<String>,
    next: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    revocation: Option<String>,
    /// In hex. Absent in the files of releases that followed no successor.
    keys: Option<Vec<String>>,
}

impl Cursor {
    pub(super) const fn new(keys: KeySet) -> Self {
        Self { keys, network: None, checkpoint: None, next: 0, revocation: None, is_saved: false }
    }

    pub(super) fn file_name(&self, origin: &Origin) -> String {
        let watched: &[u8] = match &self.keys.watched {
            Watched::Key(key) => key.as_bytes(),
            Watched::Federation(id) => id.as_str().as_bytes(),
        };
        format!("{}.position", Digest::of_parts(&[watched, origin.as_str().as_bytes()]))
    }

    /// Continues from a saved position. Any other file is refused, so that it is never overwritten.
    pub(super) fn restore(&mut self, file: &Path, origin: &Origin) -> Result<(), Failure> {
        let foreign = || {
            let what = if self.keys.watched.key().is_some() { "key" } else { "federation" };
            Failure::Usage(format!("{} is not a position of this {what} in this log", names::shown(file)))
        };
        let saved = files::read_up_to(file, MAX_BYTES, "position")?;
        let saved: Saved = serde_json::from_slice(&saved).map_err(|_| foreign())?;
        let known = saved.checkpoint.as_deref().and_then(checkpoint).ok_or_else(foreign)?;
        if saved.fingerprint != self.keys.watched.to_string()
            || known.origin() != origin
            || saved.next > known.size().value()
        {
            return Err(foreign());
        }
        let key = |hex: &String| Some(KeyBytes(HEXLOWER.decode(hex.as_bytes()).ok()?.try_into().ok()?));
        let keys: Vec<_> = saved.keys.iter().flatten().map(key).collect::<Option<_>>().ok_or_else(foreign)?;

        // If the key may have a successor that nobody followed, the log is read again.
        self.next = if saved.keys.is_none() && saved.revocation.is_some() { 0 } else { saved.next };
        self.keys.keys.extend(keys);
        (self.network, self.checkpoint, self.revocation) =
            (saved.network, saved.checkpoint, saved.revocation);
        Ok(())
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
            return Err(Failure::Fork(with_evidence(
                "the log belongs to another network than before".into(),
            )));
        }
        let known = self.checkpoint.as_deref().and_then(checkpoint);
        let seen = known.as_ref().map_or(self.next, |known| known.size().value());
        if lookup.size() < seen {
            let shown = lookup.size();
            let message = format!(
                "the checkpoint is stale: it has {}, and {seen} were seen already",
                counts::entries(shown)
            );
            return Err(Failure::ShorterLog { shown, known: seen, message });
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
        let saved = Saved {
            fingerprint: self.keys.watched.to_string(),
            network: self.network.clone(),
            checkpoint: self.checkpoint.clone(),
            next: self.next,
            revocation: self.revocation.clone(),
            keys: Some(self.keys.keys.iter().map(ToString::to_string).collect()),
        };
        let json = serde_json::to_vec(&saved).map_err(Failure::internal)?;
        files::replace(file, &json, files::Access::default()).map_err(|error| {
            Failure::io(file, &error, format!("can't write {}: {error}", names::shown(file)))
        })?;
        self.is_saved = true;
        Ok(())
    }
}

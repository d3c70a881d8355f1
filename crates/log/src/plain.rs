//! Plain checkpoints, which have no extension lines, and cosignatures on them.
//!
//! Many witnesses cosign only plain checkpoints. Such a cosignature is carried in the note of the whole
//! checkpoint, under a key id of its own:
//!
//! ```text
//! id = first 4 bytes of SHA-256( name || LF || 0xff || "jurat/v1/plain-cosignature" || public key )
//! ```
//!
//! Under the witness's usual id, other verifiers would take the line for a forgery and refuse the note. Under
//! this one they ignore it. C2SP signed-note reserves the type 0xff for such extensions.

use alloc::vec::Vec;

use jurat_crypto::{KeyId, KeyName, VerifyError, Vkey};
use sha2::{Digest as _, Sha256};

use crate::{Note, NoteKey, NoteSignature, NoteText, Origin, Policy, UnixSeconds, note_key::LineKey};

const LABEL: &[u8] = b"\n\xffjurat/v1/plain-cosignature";

/// Returns the first three lines of a checkpoint: origin, size and root.
#[must_use]
pub fn plain_text(text: &NoteText) -> NoteText {
    NoteText::checked(text.as_str().split_inclusive('\n').take(3).collect())
}

/// Returns true if a witness of this name is a member or a follower of the log.
#[must_use]
pub fn is_inside(name: &KeyName, origin: &Origin) -> bool {
    name.as_str().strip_prefix(origin.as_str()).is_some_and(|rest| rest.starts_with('/'))
}

/// Returns the cosignatures in a verified note that cover only its plain checkpoint, as the witnesses made them.
#[must_use]
pub fn plain_cosignatures(policy: &Policy, origin: &Origin, note: &Note) -> Vec<NoteSignature> {
    let keys = policy.cosigning_keys(origin);
    let original = |line: &NoteSignature| {
        let key = keys.iter().find(|key| key.has_made(line))?;
        let is_plain = key.plain_id == Some(line.id()) || !matches!(key.vkey, NoteKey::Ed25519(_));
        is_plain.then(|| with_id(line, key.vkey.id()))
    };
    note.signatures().iter().filter_map(original).collect()
}

/// The key of a witness, for the checkpoints of one log.
pub(crate) struct CosigningKey<'p> {
    pub(crate) vkey: &'p NoteKey,
    /// Id of its cosignatures on the plain checkpoint, if they count.
    plain_id: Option<KeyId>,
}

impl Policy {
    /// Returns the keys of all witnesses.
    ///
    /// Members and followers vouch for the extension lines, so they have to sign the whole text. Otherwise their
    /// signature on a true tree could be put under a false time or subject map.
    pub(crate) fn cosigning_keys(&self, origin: &Origin) -> Vec<CosigningKey<'_>> {
        let keys = self.witnesses().iter().map(|witness| {
            let is_outside = !self.is_of_council && !is_inside(witness.vkey.name(), origin);
            let plain_id = match &witness.vkey {
                NoteKey::Ed25519(vkey) if is_outside => Some(plain_id(vkey)),
                _ => None,
            };
            CosigningKey { vkey: &witness.vkey, plain_id }
        });
        keys.collect()
    }
}

impl CosigningKey<'_> {
    /// Converts a line from the witness's answer to the line that a note with this text carries. Returns `None`
    /// if it is not a valid cosignature by this key.
    pub(crate) fn carried(&self, line: &NoteSignature, text: &NoteText) -> Option<NoteSignature> {
        if !self.has_made(line) {
            return None;
        }
        let ids = [self.vkey.id()].into_iter().chain(self.plain_id);
        ids.map(|id| with_id(line, id)).find(|line| self.check(line, text).is_ok())
    }
}

impl LineKey for CosigningKey<'_> {
    fn has_made(&self, line: &NoteSignature) -> bool {
        self.vkey.has_made(line) || (self.plain_id == Some(line.id()) && line.name() == self.vkey.name())
    }

    fn check(&self, line: &NoteSignature, text: &NoteText) -> Result<Option<UnixSeconds>, VerifyError> {
        if self.plain_id == Some(line.id()) {
            self.vkey.check(line, &plain_text(text))
        } else {
            self.vkey.check(line, text)
        }
    }
}

fn plain_id(vkey: &Vkey) -> KeyId {
    let hash = Sha256::digest([vkey.name().as_str().as_bytes(), LABEL, vkey.key().as_bytes()].concat());
    KeyId([hash[0], hash[1], hash[2], hash[3]])
}

fn with_id(line: &NoteSignature, id: KeyId) -> NoteSignature {
    NoteSignature::from_parts(line.name().clone(), id, line.bytes().to_vec())
}

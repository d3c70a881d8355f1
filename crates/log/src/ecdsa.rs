//! ECDSA keys on the curve P-256, with which other logs sign their checkpoints.
//!
//! ```text
//! type 0x02   id        = SHA-256( key )[..4]                                       C2SP signed-note
//!             signature = DER, over the note's text
//! type 0x05   id        = SHA-256( name || LF || 0x05 || SHA-256( key ) )[..4]      C2SP static-ct-api
//!             signature = time[8] || 0x04 0x03 || length[2] || DER, over a tree head of RFC 6962
//! ```
//!
//! In both types, the key is a `SubjectPublicKeyInfo` in DER.

use alloc::{string::String, vec::Vec};
use core::fmt;

use data_encoding::{BASE64, HEXLOWER};
use jurat_crypto::{Digest, KeyId, KeyName, VerifyError, VkeyError};
use p256::{
    ecdsa::{Signature, VerifyingKey, signature::Verifier as _},
    pkcs8::DecodePublicKey as _,
};

use crate::{Checkpoint, NoteSignature, NoteText, UnixSeconds, note_key::LineKey, text::decode_base64};

const NOTE: u8 = 0x02;
const TREE_HEAD: u8 = 0x05;

/// Length of a key on P-256, in bytes.
const KEY_BYTES: usize = 91;
/// SHA-256 and ECDSA (RFC 5246, section 7.4.1.4.1).
const ALGORITHMS: [u8; 2] = [4, 3];
/// The version `v1` and the signature type `tree_hash` (RFC 6962, section 3.5).
const TREE_HEAD_PREFIX: [u8; 2] = [0, 1];

/// A named key of type 0x02 or 0x05.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct EcdsaVkey {
    pub(crate) name: KeyName,
    id: KeyId,
    kind: u8,
    key: VerifyingKey,
    text: String,
}

impl EcdsaVkey {
    /// Parses a vkey string.
    pub(crate) fn parse(text: &str) -> Result<Self, VkeyError> {
        let (name, rest) = text.split_once('+').ok_or(VkeyError::Parts)?;
        let (stated, typed) = rest.split_once('+').ok_or(VkeyError::Parts)?;
        let stated = HEXLOWER.decode(stated.as_bytes()).ok().and_then(|id| id.try_into().ok());
        let stated = KeyId(stated.ok_or(VkeyError::IdSyntax)?);
        let typed = decode_base64(&BASE64, typed).ok_or(VkeyError::Base64)?;
        let (&kind, der) = typed.split_first().ok_or(VkeyError::Base64)?;

        let hash = match kind {
            NOTE => Digest::of(der),
            TREE_HEAD => Digest::of(&[name.as_bytes(), &[b'\n', kind], Digest::of(der).as_bytes()].concat()),
            _ => return Err(VkeyError::UnknownType(kind)),
        };
        let id = KeyId(core::array::from_fn(|position| hash.as_bytes()[position]));
        if id != stated {
            return Err(VkeyError::WrongId { stated, derived: id });
        }
        if der.len() != KEY_BYTES {
            return Err(VkeyError::Length { needed: KEY_BYTES, actual: der.len() });
        }

        let key = VerifyingKey::from_public_key_der(der).map_err(|_| VkeyError::UnknownType(kind))?;
        Ok(Self { name: KeyName::new(name)?, id, kind, key, text: text.into() })
    }

    /// Splits a signature of type 0x05 into the signed tree head and the signature in DER.
    fn tree_head<'s>(&self, signature: &'s [u8], text: &NoteText) -> Option<(Vec<u8>, &'s [u8])> {
        let checkpoint = Checkpoint::parse(text).ok()?;
        // A tree head covers neither the origin nor extension lines, so anyone could choose them.
        if checkpoint.origin().as_str() != self.name.as_str() || checkpoint.extension_lines().next().is_some()
        {
            return None;
        }

        let (time, rest) = signature.split_first_chunk::<8>()?;
        let (length, der) = rest.strip_prefix(&ALGORITHMS)?.split_first_chunk()?;
        let size = checkpoint.size().value().to_be_bytes();
        let head = [&TREE_HEAD_PREFIX[..], time, &size, checkpoint.root().as_bytes()].concat();
        (usize::from(u16::from_be_bytes(*length)) == der.len()).then_some((head, der))
    }
}

impl LineKey for EcdsaVkey {
    fn has_made(&self, line: &NoteSignature) -> bool {
        line.id() == self.id && *line.name() == self.name
    }

    fn check(&self, line: &NoteSignature, text: &NoteText) -> Result<Option<UnixSeconds>, VerifyError> {
        let (message, der) = match self.kind {
            TREE_HEAD => self.tree_head(line.bytes(), text).ok_or(VerifyError)?,
            _ => (text.as_str().into(), line.bytes()),
        };
        let signature = Signature::from_der(der).map_err(|_| VerifyError)?;
        self.key.verify(&message, &signature).map(|()| None).map_err(|_| VerifyError)
    }
}

impl fmt::Display for EcdsaVkey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

//! Keys of logs, including the types with which only other programs sign.

use alloc::{boxed::Box, vec::Vec};
use core::{fmt, str::FromStr};

use jurat_crypto::{KeyName, VerifyError, Vkey, VkeyError};

#[cfg(feature = "ecdsa")]
use crate::ecdsa::EcdsaVkey;
use crate::{
    Note, NoteKey, NoteSignature, NoteText, NoteVerifyError, Origin, UnixSeconds, note_key::LineKey,
};

/// The named public key of a log or a witness, of any type. A log's key need not be named after its origin.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LogKey(Kind);

#[derive(Clone, PartialEq, Eq, Debug)]
enum Kind {
    Note(NoteKey),
    #[cfg(feature = "ecdsa")]
    Ecdsa(Box<EcdsaVkey>),
}

impl LogKey {
    /// The key's name.
    #[must_use]
    pub fn name(&self) -> &KeyName {
        match &self.0 {
            Kind::Note(key) => key.name(),
            #[cfg(feature = "ecdsa")]
            Kind::Ecdsa(key) => &key.name,
        }
    }

    /// Returns the key if it may be that of a council member: Ed25519, and named after the log.
    #[must_use]
    pub fn as_member_of(&self, origin: &Origin) -> Option<&Vkey> {
        self.ed25519().filter(|key| key.name().as_str() == origin.as_str())
    }

    /// Returns the key if it is not a foreign one: Ed25519 or ML-DSA-44, and named after the log.
    pub(crate) fn as_native_of(&self, origin: &Origin) -> Option<&NoteKey> {
        match &self.0 {
            Kind::Note(key) if key.name().as_str() == origin.as_str() => Some(key),
            _ => None,
        }
    }

    fn ed25519(&self) -> Option<&Vkey> {
        match &self.0 {
            Kind::Note(NoteKey::Ed25519(key)) => Some(key),
            #[cfg(any(feature = "ecdsa", feature = "ml-dsa"))]
            _ => None,
        }
    }

    fn line_key(&self) -> &dyn LineKey {
        match &self.0 {
            Kind::Note(key) => key,
            #[cfg(feature = "ecdsa")]
            Kind::Ecdsa(key) => &**key,
        }
    }

    /// Checks that one of the keys has signed a note, and that all lines in their names are valid.
    pub(crate) fn verify(note: &Note, keys: &[Self]) -> Result<(), NoteVerifyError> {
        let keys: Vec<&Self> = keys.iter().collect();
        match note.verify_lines(&keys).map_err(Self::ed25519) {
            Ok(signers) if !signers.is_empty() => Ok(()),
            Err(Some(key)) => Err(NoteVerifyError::BadSignature(Box::new(key.clone()))),
            _ => Err(NoteVerifyError::NoKnownSigner),
        }
    }
}

impl LineKey for LogKey {
    fn has_made(&self, line: &NoteSignature) -> bool {
        self.line_key().has_made(line)
    }

    fn check(&self, line: &NoteSignature, text: &NoteText) -> Result<Option<UnixSeconds>, VerifyError> {
        self.line_key().check(line, text)
    }
}

impl From<Vkey> for LogKey {
    fn from(key: Vkey) -> Self {
        Self(Kind::Note(key.into()))
    }
}

impl From<NoteKey> for LogKey {
    fn from(key: NoteKey) -> Self {
        Self(Kind::Note(key))
    }
}

impl FromStr for LogKey {
    type Err = VkeyError;

    fn from_str(text: &str) -> Result<Self, VkeyError> {
        match text.parse() {
            #[cfg(feature = "ecdsa")]
            Err(VkeyError::UnknownType(_)) => Ok(Self(Kind::Ecdsa(Box::new(EcdsaVkey::parse(text)?)))),
            parsed => parsed.map(Kind::Note).map(Self),
        }
    }
}

impl fmt::Display for LogKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Kind::Note(key) => key.fmt(f),
            #[cfg(feature = "ecdsa")]
            Kind::Ecdsa(key) => key.fmt(f),
        }
    }
}

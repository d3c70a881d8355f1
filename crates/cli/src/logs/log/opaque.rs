//! Entries of other programs' logs, whose format is unknown.

use std::fmt;

use data_encoding::BASE64;
use serde::{Serialize, Serializer};

use jurat_text::printable;

/// The bytes of an entry. They are base64 in JSON; people see text as text.
#[derive(Debug)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[cfg_attr(feature = "schema", schemars(with = "String", extend("contentEncoding" = "base64")))]
pub(super) struct Opaque(pub(super) Vec<u8>);

impl Serialize for Opaque {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&BASE64.encode(&self.0))
    }
}

impl fmt::Display for Opaque {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match str::from_utf8(&self.0) {
            Ok(text) => write!(f, "(text)  {}", printable(text)),
            Err(_) => write!(f, "(base64)  {}", BASE64.encode(&self.0)),
        }
    }
}

//! Keys as people see them: by their fingerprints, and by their names where those are known.

use std::collections::BTreeMap;

use data_encoding::HEXLOWER;
use jurat_crypto::VerifyingKey;
use jurat_log::fingerprint;
use jurat_text::printable;

use crate::shared::{defaults::Defaults, keys::public_key::PublicKey};

/// Names of keys, by the keys in hex.
#[derive(Debug, Default)]
pub(crate) struct KeyNames(BTreeMap<String, String>);

impl KeyNames {
    /// Reads the names known to the user. A key that can't be read has no name.
    pub(crate) fn read() -> Self {
        let Defaults { known_keys, federation_keys, attestor_key, .. } = Defaults::read().unwrap_or_default();
        let keys = known_keys.iter().chain(&federation_keys).chain(&attestor_key);
        let keys = keys.filter_map(|path| PublicKey::read(path).ok());
        Self(keys.filter_map(|key| Some((hex(&key.key), key.name?.to_string()))).collect())
    }

    /// Adds the names that others gave to keys. The user's own names take precedence.
    pub(crate) fn with(self, names: impl IntoIterator<Item = (String, String)>) -> Self {
        Self(names.into_iter().chain(self.0).collect())
    }

    /// Describes a key that is given in hex.
    pub(crate) fn describe(&self, key: &str) -> String {
        let name = self.0.get(key).map_or_else(String::new, |name| format!(" ({name})"));
        printable(&(fingerprint_of(key) + &name))
    }

    /// Describes these keys wherever a text has them in hex.
    pub(crate) fn describe_in(&self, text: String, keys: &[String]) -> String {
        keys.iter().fold(text, |text, key| text.replace(key, &self.describe(key)))
    }
}

pub(crate) fn hex(key: &VerifyingKey) -> String {
    HEXLOWER.encode(key.as_bytes())
}

pub(crate) fn key_of_hex(key: &str) -> Option<VerifyingKey> {
    VerifyingKey::from_bytes(HEXLOWER.decode(key.as_bytes()).ok()?.try_into().ok()?).ok()
}

/// Returns the fingerprint of a key in hex. Anything else that a node may have sent stays as it is.
pub(crate) fn fingerprint_of(key: &str) -> String {
    key_of_hex(key).map_or_else(|| key.to_owned(), |key| fingerprint(&key))
}

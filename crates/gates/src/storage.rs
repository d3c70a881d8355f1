//! The map in which openmls keeps its state. A value that can't be decoded is an error, and a value that is
//! replaced or removed is erased.
//!
//! ```text
//! key   = label || JSON of what openmls looks up || version 1 (u16)
//! value = JSON; the lists of own leaves and of proposal references are arrays of the bytes of their items' JSON
//! ```
//!
//! Stored states contain these keys and values, so they must not change. They are those of the crate
//! `openmls_memory_storage`, which panics on a damaged value.

use std::{
    collections::BTreeMap,
    io,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use serde::{Serialize, de::DeserializeOwned};
use zeroize::Zeroizing;

use crate::bytes::append;

mod methods;

/// The values are shared, so that a copy of the map does not copy secrets.
pub(crate) type Values = BTreeMap<Vec<u8>, Arc<Zeroizing<Vec<u8>>>>;

/// The state of openmls for one gate, or for a node's key packages.
#[derive(Default)]
pub(crate) struct Storage(Mutex<Values>);

/// An error: a value can't be encoded or decoded. It has no details, because they could quote a secret.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("a value of the group's state is damaged")]
pub(crate) struct DamagedValue;

/// The key of a value.
struct Key(Vec<u8>);

impl Key {
    fn new(label: &str, name: &impl Serialize) -> Result<Self, DamagedValue> {
        Ok(Self::of_parts(label, &[&encode(name)?]))
    }

    fn of_parts(label: &str, parts: &[&[u8]]) -> Self {
        Self([label.as_bytes(), &parts.concat(), &1_u16.to_be_bytes()].concat())
    }
}

impl Storage {
    pub(crate) const fn new(values: Values) -> Self {
        Self(Mutex::new(values))
    }

    /// Locks the map. The lock exists because openmls writes through shared references.
    pub(crate) fn values(&self) -> MutexGuard<'_, Values> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn read<V: DeserializeOwned>(&self, key: &Key) -> Result<Option<V>, DamagedValue> {
        self.values().get(&key.0).map(|value| decode(value)).transpose()
    }

    fn write(&self, key: Key, value: &impl Serialize) -> Result<(), DamagedValue> {
        let value = Arc::new(encode(value)?);
        self.values().insert(key.0, value);
        Ok(())
    }

    fn remove(&self, key: &Key) {
        self.values().remove(&key.0);
    }

    fn read_list<V: DeserializeOwned>(&self, key: &Key) -> Result<Vec<V>, DamagedValue> {
        self.items(key)?.iter().map(|item| decode(item)).collect()
    }

    fn push(&self, key: Key, item: &impl Serialize) -> Result<(), DamagedValue> {
        let mut items = self.items(&key)?;
        items.push(encode(item)?.to_vec());
        self.write(key, &items)
    }

    /// Returns the encoded own leaves or proposal references. Both are public, so they need not be erased.
    fn items(&self, key: &Key) -> Result<Vec<Vec<u8>>, DamagedValue> {
        Ok(self.read(key)?.unwrap_or_default())
    }
}

fn encode(value: &impl Serialize) -> Result<Zeroizing<Vec<u8>>, DamagedValue> {
    let mut json = Json::default();
    serde_json::to_writer(&mut json, value).map_err(|_| DamagedValue)?;
    Ok(json.0)
}

fn decode<V: DeserializeOwned>(json: &[u8]) -> Result<V, DamagedValue> {
    serde_json::from_slice(json).map_err(|_| DamagedValue)
}

/// JSON that leaves no copy behind while it grows.
#[derive(Default)]
struct Json(Zeroizing<Vec<u8>>);

impl io::Write for Json {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        append(&mut self.0, bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests;

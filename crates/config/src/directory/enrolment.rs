//! The operations that give a new member's federation its spare admin key and its first writer.
//!
//! `council accept` and `council join` sign them while the keys are at hand, and the node submits them once it has a seat
//! and a quorum. The file contains no secret. The node keeps it, and checks in the registry which operations have taken effect.

use std::{
    io::{self, ErrorKind},
    path::PathBuf,
};

use data_encoding::BASE64;
use jurat_trust::{FederationId, SignedOperation};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error as _, ser::Error as _};

use super::layout::ENROLMENT;
use crate::{Config, config::read_bounded};

/// A member's first operations.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Enrolment {
    /// The id of the network for which they are signed.
    pub network: String,
    /// The member's federation.
    pub federation: FederationId,
    /// Adds the spare admin key, or registers a newcomer's federation with it.
    pub spare: PreparedKey,
    /// Enrols the first writer.
    pub writer: PreparedKey,
}

/// A key with the operation that brings it into the registry.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct PreparedKey {
    /// The name of the key's file. It has no folder, since the node's advice is public.
    #[serde(serialize_with = "quote", deserialize_with = "unquote")]
    pub file: String,
    /// The operation, with all its signatures.
    #[serde(serialize_with = "encode", deserialize_with = "decode")]
    pub operation: SignedOperation,
}

impl Enrolment {
    /// Returns the path of a node's file.
    #[must_use]
    pub fn path(config: &Config) -> PathBuf {
        ENROLMENT.path(config)
    }

    /// Reads a node's file, if it has one.
    pub fn read(config: &Config) -> io::Result<Option<Self>> {
        match read_bounded(&Self::path(config)) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            json => Ok(Some(serde_json::from_slice(&json?)?)),
        }
    }
}

/// The file has a key's name as one word for a shell.
fn quote<S: Serializer>(name: &str, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(&shlex::try_quote(name).map_err(S::Error::custom)?)
}

fn unquote<'de, D: Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
    let word = String::deserialize(deserializer)?;
    Ok(shlex::split(&word).map_or(word, |words| words.join(" ")))
}

fn encode<S: Serializer>(operation: &SignedOperation, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(&BASE64.encode(&operation.encode()))
}

fn decode<'de, D: Deserializer<'de>>(deserializer: D) -> Result<SignedOperation, D::Error> {
    let bytes = BASE64.decode(String::deserialize(deserializer)?.as_bytes()).map_err(D::Error::custom)?;
    SignedOperation::decode(&bytes).map_err(D::Error::custom)
}

//! Key packages, with which others can invite a node that is offline.
//!
//! ```text
//! package   = owner's Ed25519 key (32) || until (u32) || last resort 0 or 1 (1) || signature (64) || MLS KeyPackage
//! signature = under jurat/v1/gate-package, by the owner, over until || last resort || MLS KeyPackage
//! ```
//!
//! The MLS package is signed by the same key, but it does not include the network. It has dates, but members
//! would not all judge them alike.

use jurat_crypto::{Domain, NetworkId, Signature, SigningKey, VerifyingKey};
use openmls::prelude::{
    KeyPackage, KeyPackageIn, ProtocolVersion,
    tls_codec::{DeserializeBytes, Serialize},
};

use crate::{
    bytes::Reader,
    crypto::{Crypto, SUITE},
    entropy::Entropy,
    identity,
    provider::always,
};

const PACKAGE: Domain = Domain::new("jurat/v1/gate-package");
/// Maximum size of a package, in bytes.
pub const MAX_PACKAGE_BYTES: usize = 2048;

/// The reason why nobody can be invited with a package.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum PackageError {
    /// The bytes are too short, too long, or have something left over.
    #[error("these {0} bytes are not a key package")]
    Shape(usize),
    /// The owner did not sign it for this network.
    #[error("the key package's owner did not sign it for this network")]
    Signature,
    /// The MLS package inside is damaged, badly signed or of another ciphersuite.
    #[error("the MLS key package is not valid")]
    Mls,
    /// The MLS package does not name the owner.
    #[error("the MLS key package does not name its owner")]
    Foreign,
}

/// A checked key package with its owner.
#[derive(Clone, PartialEq, Debug)]
pub struct SignedPackage {
    owner: VerifyingKey,
    until: u32,
    signature: Signature,
    package: KeyPackage,
    encoded: Vec<u8>,
}

impl SignedPackage {
    /// Signs a new package.
    pub(crate) fn sign(
        package: KeyPackage,
        until: u32,
        key: &SigningKey,
        network: NetworkId,
    ) -> Option<Self> {
        let encoded = package.tls_serialize_detached().ok()?;
        let signature = PACKAGE.sign(key, network, &signed(until, package.last_resort(), &encoded));
        Some(Self { owner: key.verifying_key(), until, signature, package, encoded })
    }

    /// Decodes and checks a package, except for its date.
    pub fn decode(bytes: &[u8], network: NetworkId) -> Result<Self, PackageError> {
        let shape = PackageError::Shape(bytes.len());
        if bytes.len() > MAX_PACKAGE_BYTES {
            return Err(shape);
        }
        let mut reader = Reader(bytes);
        let mut read = || Some((*reader.array()?, reader.u32()?, reader.u8()?, *reader.array()?, reader.0));
        let (owner, until, last_resort, signature, encoded) = read().ok_or(shape)?;
        let owner = VerifyingKey::from_bytes(owner).map_err(|_| PackageError::Signature)?;
        let last_resort = match last_resort {
            0 => false,
            1 => true,
            _ => return Err(shape),
        };
        let signature = Signature::from_bytes(signature);
        PACKAGE
            .verify(&owner, network, &signed(until, last_resort, encoded), &signature)
            .map_err(|_| PackageError::Signature)?;

        let crypto = Crypto(Entropy::none().into());
        let package = KeyPackageIn::tls_deserialize_exact_bytes(encoded)
            .ok()
            .and_then(|package| package.validate(&crypto, ProtocolVersion::Mls10).ok())
            .filter(|package| package.ciphersuite() == SUITE && *package.life_time() == always())
            .filter(|package| package.last_resort() == last_resort)
            .ok_or(PackageError::Mls)?;
        if identity::of_leaf(package.leaf_node()) != Ok(owner) {
            return Err(PackageError::Foreign);
        }
        // Only one spelling is accepted, so that the signed bytes are the ones that are decoded again.
        if package.tls_serialize_detached().ok().as_deref() != Some(encoded) {
            return Err(PackageError::Mls);
        }
        Ok(Self { owner, until, signature, package, encoded: encoded.to_vec() })
    }

    /// Encodes the package for publication.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let mut bytes = self.owner.as_bytes().to_vec();
        bytes.extend_from_slice(&self.until.to_be_bytes());
        bytes.push(self.last_resort().into());
        bytes.extend_from_slice(&self.signature.to_bytes());
        bytes.extend_from_slice(&self.encoded);
        bytes
    }

    /// The owner of the package.
    #[must_use]
    pub const fn owner(&self) -> &VerifyingKey {
        &self.owner
    }

    /// The last second in which the package is valid, in seconds since the Unix epoch.
    #[must_use]
    pub const fn until(&self) -> u32 {
        self.until
    }

    /// Returns true if the package stays when it is used. It is meant for when all others are used up.
    #[must_use]
    pub fn last_resort(&self) -> bool {
        self.package.last_resort()
    }

    pub(crate) const fn key_package(&self) -> &KeyPackage {
        &self.package
    }
}

fn signed(until: u32, last_resort: bool, encoded: &[u8]) -> Vec<u8> {
    [until.to_be_bytes().as_slice(), &[last_resort.into()], encoded].concat()
}

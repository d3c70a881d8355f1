//! Nodes that want to join a council: their name, keys and addresses, with proof that they hold the keys.

use std::fmt;

use jurat_crypto::{Domain, KeyName, KeyUse, NetworkId, Seed, Signature, SignatureType, VerifyingKey, Vkey};
use jurat_log::Origin;
use jurat_pbft::Epoch;
use serde::{Deserialize, Serialize};

use super::{
    GenesisError, LayoutError, Member, MemberName,
    layout::{Read, Reader, push_text},
};

/// Domain label of a request to join, which the node signs with each of its keys.
const JOIN: Domain = Domain::new("jurat/v1/council-join");

/// Address of a member for the other members: `host:port`, at most 255 printable ASCII characters.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct PeerAddress(String);

/// URL at which a member serves the log: `http` or `https`, at most 255 printable ASCII characters, without a
/// trailing slash.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct HttpUrl(String);

/// The text is not a valid address of a member.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum AddressError {
    /// The text is not an address for other members.
    #[error("{0:?} is not HOST:PORT of at most 255 printable ASCII characters")]
    Peer(String),
    /// The text is not a URL at which a log can be served.
    #[error(
        "{0:?} is not http://HOST:PORT or https://HOST, of at most 255 printable ASCII characters, without a slash at its end"
    )]
    Http(String),
}

const MAX_ADDRESS_BYTES: usize = 255;

fn is_plain(text: &str) -> bool {
    text.len() <= MAX_ADDRESS_BYTES && text.bytes().all(|byte| byte.is_ascii_graphic())
}

impl PeerAddress {
    /// Creates an address if it is valid.
    pub fn new(address: impl Into<String>) -> Result<Self, AddressError> {
        let address = address.into();
        let (host, port) = address.rsplit_once(':').unwrap_or_default();
        let is_port = port.parse::<u16>().is_ok_and(|number| number > 0 && number.to_string() == port);
        if is_plain(&address) && !host.is_empty() && is_port {
            Ok(Self(address))
        } else {
            Err(AddressError::Peer(address))
        }
    }

    /// The address as text.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl HttpUrl {
    /// Creates a URL if it is valid.
    pub fn new(url: impl Into<String>) -> Result<Self, AddressError> {
        let url = url.into();
        let host = url.strip_prefix("http://").or_else(|| url.strip_prefix("https://")).unwrap_or_default();
        if is_plain(&url) && !host.is_empty() && !host.starts_with('/') && !host.ends_with('/') {
            Ok(Self(url))
        } else {
            Err(AddressError::Http(url))
        }
    }

    /// The URL as text.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

macro_rules! text {
    ($name:ident) => {
        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(&self.0)
            }
        }

        impl TryFrom<String> for $name {
            type Error = AddressError;

            fn try_from(text: String) -> Result<Self, AddressError> {
                Self::new(text)
            }
        }

        impl From<$name> for String {
            fn from(text: $name) -> Self {
                text.0
            }
        }
    };
}

text!(PeerAddress);
text!(HttpUrl);

/// The uses of a member's keys, in the order in which the keys are listed and sign.
const USES: [KeyUse; 4] = [KeyUse::Link, KeyUse::Vote, KeyUse::Log, KeyUse::Cosign];

/// A node that wants to join.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Newcomer {
    /// Name of the node among the members.
    pub name: MemberName,
    /// Link, vote, log and cosigning keys of the node.
    keys: [VerifyingKey; 4],
    /// Address for the other members.
    pub peer: PeerAddress,
    /// URL at which the node will serve the log.
    pub http: HttpUrl,
    /// Signatures by each key over the epoch and all fields above.
    proofs: [Signature; 4],
}

/// An error verifying the description of a joining node.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum NewcomerError {
    /// The log's origin, followed by the name, is not a valid key name.
    #[error("{0} can't be named after this log's origin: {1}")]
    Name(MemberName, GenesisError),
    /// The same key is listed for two uses.
    #[error("{0} uses one key for two purposes")]
    SameKey(MemberName),
    /// The signature by one of the keys is missing or invalid.
    #[error("{0} has not proven that it holds its {1} key, for this epoch and network")]
    Unproven(MemberName, &'static str),
}

impl Newcomer {
    /// Describes the holder of a seed, who thereby asks to join at the end of this epoch.
    #[must_use]
    pub fn of_seed(
        name: MemberName,
        peer: PeerAddress,
        http: HttpUrl,
        seed: &Seed,
        network: NetworkId,
        epoch: Epoch,
    ) -> Self {
        let signers = USES.map(|key_use| seed.signing_key(key_use));
        let keys = signers.each_ref().map(jurat_crypto::SigningKey::verifying_key);
        let message = message(epoch, &name, &keys, &peer, &http);
        let proofs = signers.map(|signer| JOIN.sign(&signer, network, &message));
        Self { name, keys, peer, http, proofs }
    }

    /// Describes a member that rejoins. Its request has no addresses, and proves its keys in another way.
    #[expect(clippy::large_types_passed_by_value, reason = "the keys are stored")]
    pub(super) fn without_addresses(name: MemberName, keys: [VerifyingKey; 4]) -> Self {
        let peer = PeerAddress("unchanged.invalid:1".into());
        let http = HttpUrl("http://unchanged.invalid".into());
        Self { name, keys, peer, http, proofs: [Signature::from_bytes([0; 64]); 4] }
    }

    /// Link, vote, log and cosigning keys of the node.
    #[must_use]
    pub const fn keys(&self) -> &[VerifyingKey; 4] {
        &self.keys
    }

    /// Returns the member that the node would be in the council of this origin's log.
    pub fn member(&self, origin: &Origin) -> Result<Member, NewcomerError> {
        let [link, vote, log, cosign] = self.keys;
        let key_name = |name: String| {
            KeyName::new(name).map_err(|_| NewcomerError::Name(self.name.clone(), GenesisError::Origin))
        };
        let own = key_name(self.name.to_string())?;
        let cosigner = key_name(format!("{origin}/{}", self.name))?;
        Ok(Member {
            name: self.name.clone(),
            link: Vkey::new(own.clone(), SignatureType::Ed25519, link),
            vote: Vkey::new(own, SignatureType::Ed25519, vote),
            log: Vkey::new(key_name(origin.to_string())?, SignatureType::Ed25519, log),
            cosign: Vkey::new(cosigner, SignatureType::CosignatureV1, cosign),
        })
    }

    /// Key that would sign votes.
    #[must_use]
    pub const fn vote(&self) -> &VerifyingKey {
        &self.keys[1]
    }

    /// Verifies that the four keys are distinct, and that the holder of each asks to join this network at the
    /// end of this epoch.
    pub fn verify(&self, network: NetworkId, epoch: Epoch) -> Result<(), NewcomerError> {
        if (1..USES.len()).any(|i| self.keys[..i].contains(&self.keys[i])) {
            return Err(NewcomerError::SameKey(self.name.clone()));
        }
        let message = message(epoch, &self.name, &self.keys, &self.peer, &self.http);
        for ((key, proof), key_use) in
            self.keys.iter().zip(&self.proofs).zip(["link", "vote", "log", "cosigning"])
        {
            JOIN.verify(key, network, &message, proof)
                .map_err(|_| NewcomerError::Unproven(self.name.clone(), key_use))?;
        }
        Ok(())
    }

    pub(super) fn layout(&self, out: &mut Vec<u8>) {
        describe(out, &self.name, &self.keys, &self.peer, &self.http);
        for proof in &self.proofs {
            out.extend_from_slice(&proof.to_bytes());
        }
    }

    pub(super) fn read(reader: &mut Reader<'_>) -> Result<Self, LayoutError> {
        let name = reader.text("name")?;
        let name = MemberName::new(name).map_err(|error| LayoutError::Text(error.0, "name of a member"))?;
        let part = "newcomer's keys";
        let keys = [reader.key(part)?, reader.key(part)?, reader.key(part)?, reader.key(part)?];
        let address = |error| match error {
            AddressError::Peer(text) => LayoutError::Text(text, "address HOST:PORT"),
            AddressError::Http(text) => LayoutError::Text(text, "URL of a node"),
        };
        let peer = PeerAddress::new(reader.text("peer address")?).map_err(address)?;
        let http = HttpUrl::new(reader.text("URL")?).map_err(address)?;
        let part = "newcomer's proofs";
        let proofs = [
            reader.signature(part)?,
            reader.signature(part)?,
            reader.signature(part)?,
            reader.signature(part)?,
        ];
        Ok(Self { name, keys, peer, http, proofs })
    }
}

/// Returns the message that each of the node's keys signs.
fn message(
    epoch: Epoch,
    name: &MemberName,
    keys: &[VerifyingKey; 4],
    peer: &PeerAddress,
    http: &HttpUrl,
) -> Vec<u8> {
    let mut out = epoch.0.to_be_bytes().to_vec();
    describe(&mut out, name, keys, peer, http);
    out
}

fn describe(
    out: &mut Vec<u8>,
    name: &MemberName,
    keys: &[VerifyingKey; 4],
    peer: &PeerAddress,
    http: &HttpUrl,
) {
    push_text(out, name.as_str());
    for key in keys {
        out.extend_from_slice(key.as_bytes());
    }
    push_text(out, peer.as_str());
    push_text(out, http.as_str());
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_such_that_one_can_connect() {
        for good in ["127.0.0.1:8101", "[::1]:8101", "node-5.example:1"] {
            assert_eq!(PeerAddress::new(good).unwrap().as_str(), good);
        }
        for bad in ["", "host", "host:", ":8101", "host:0", "host:08101", "host:65536", "a b:1", "ü:1"] {
            assert!(PeerAddress::new(bad).is_err(), "{bad}");
        }
        assert!(PeerAddress::new(format!("{}:1", "h".repeat(254))).is_err());
        for good in ["http://127.0.0.1:8100", "https://log.example/node-5"] {
            assert_eq!(HttpUrl::new(good).unwrap().as_str(), good);
        }
        for bad in [
            "",
            "http://",
            "log.example",
            "ftp://log.example",
            "http://log.example/",
            "http:///x",
            "http://a b",
        ] {
            assert!(HttpUrl::new(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn a_newcomer_proves_each_key_for_one_network_and_epoch() {
        let (network, epoch) = (NetworkId(jurat_crypto::Digest::of(b"net")), Epoch(3));
        let newcomer = |seed: u8| {
            let (peer, http) = (PeerAddress::new("h:1").unwrap(), HttpUrl::new("http://h:2").unwrap());
            let name = MemberName::new("node-5").unwrap();
            Newcomer::of_seed(name, peer, http, &Seed::from_bytes([seed; 32]), network, epoch)
        };
        let (good, other) = (newcomer(5), newcomer(6));
        assert_eq!(good.verify(network, epoch), Ok(()));
        assert!(good.verify(NetworkId(jurat_crypto::Digest::of(b"other")), epoch).is_err());
        assert!(good.verify(network, Epoch(4)).is_err());
        for (i, key_use) in ["link", "vote", "log", "cosigning"].into_iter().enumerate() {
            let mut stolen = good.clone();
            stolen.proofs[i] = other.proofs[i];
            assert_eq!(
                stolen.verify(network, epoch),
                Err(NewcomerError::Unproven(good.name.clone(), key_use))
            );
        }
        let mut twice = good.clone();
        twice.keys[3] = twice.keys[0];
        assert_eq!(twice.verify(network, epoch), Err(NewcomerError::SameKey(good.name)));
    }
}

//! Beacons: signed posts on one topic by which nodes announce their presence, their address and the key for
//! sealing messages to them.
//!
//! ```text
//! text of the signed post = signed prekey (136) || address, which may be empty
//! ```

use alloc::{string::ToString, vec::Vec};

use jurat_bulletin::{Bulletin, SignedPost, Topic, UnixSeconds};
use jurat_crypto::{NetworkId, SignedPrekey, SigningKey, VerifyingKey};

use crate::Address;

/// An announcement of a node on the beacon topic.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Beacon {
    /// The node.
    pub node: VerifyingKey,
    /// Time of the announcement.
    pub time: UnixSeconds,
    /// The key for sealing messages to the node.
    pub prekey: SignedPrekey,
    /// The address at which the node listens; `None` if nobody can dial it.
    pub address: Option<Address>,
}

/// The bulletin is not a beacon.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the bulletin is not a node's beacon")]
pub struct NotABeacon;

impl Beacon {
    /// Signs the content of a bulletin that announces the owner of `key`.
    #[must_use]
    pub fn sign(
        key: &SigningKey,
        network: NetworkId,
        time: UnixSeconds,
        prekey: &SignedPrekey,
        address: Option<&Address>,
    ) -> Vec<u8> {
        let mut text = prekey.encode();
        if let Some(address) = address {
            text.extend_from_slice(address.to_string().as_bytes());
        }
        SignedPost::sign(key, network, Topic::beacon().id(), time, &text)
    }

    /// Reads a bulletin of the beacon topic.
    pub fn open(bulletin: &Bulletin, network: NetworkId) -> Result<Self, NotABeacon> {
        if bulletin.topic() != Topic::beacon().id() {
            return Err(NotABeacon);
        }
        let post = SignedPost::open(bulletin, network).map_err(|_| NotABeacon)?;
        let (prekey, address) = post.text.split_at_checked(SignedPrekey::BYTES).ok_or(NotABeacon)?;
        let prekey = SignedPrekey::decode(prekey, network).map_err(|_| NotABeacon)?;
        if *prekey.owner() != post.author {
            return Err(NotABeacon);
        }
        let address = str::from_utf8(address).map_err(|_| NotABeacon)?;
        let address = match address {
            "" => None,
            text => {
                let address: Address = text.parse().map_err(|_| NotABeacon)?;
                // Only the normal form is accepted, so that no node is known under two spellings of one
                // address.
                Some(address).filter(|address| address.as_str() == text).ok_or(NotABeacon).map(Some)?
            }
        };
        Ok(Self { node: post.author, time: post.time, prekey, address })
    }
}

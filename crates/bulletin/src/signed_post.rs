//! Signed posts: bulletins whose content shows its author and time.
//!
//! ```text
//! content   = author's Ed25519 key (32) || time (u32) || signature (64) || text
//! signature = under jurat/v1/signed-post, by author, over topic id (32) || time || text
//! ```
//!
//! The time is part of the content, so that the same text can be posted again a second later.

use alloc::vec::Vec;

use jurat_crypto::{Domain, NetworkId, Signature, SigningKey, VerifyingKey};

use crate::{Bulletin, MAX_CONTENT_BYTES, TopicId, UnixSeconds};

const SIGNED_POST: Domain = Domain::new("jurat/v1/signed-post");

/// Size of the fields before the text, in bytes.
const HEADER: usize = 32 + 4 + 64;

/// Maximum size of the text, in bytes.
pub const MAX_SIGNED_TEXT_BYTES: usize = MAX_CONTENT_BYTES - HEADER;

/// A text with a verified author.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SignedPost {
    /// The author, who signed it.
    pub author: VerifyingKey,
    /// Time of writing, according to the author.
    pub time: UnixSeconds,
    /// The text.
    pub text: Vec<u8>,
}

/// An error: the content of a bulletin is not a signed post of this topic and network.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the bulletin is not signed by whoever it names")]
pub struct NotSigned;

impl SignedPost {
    /// Signs a text. Returns the content of a bulletin for this topic.
    #[must_use]
    pub fn sign(
        key: &SigningKey,
        network: NetworkId,
        topic: TopicId,
        time: UnixSeconds,
        text: &[u8],
    ) -> Vec<u8> {
        let signature = SIGNED_POST.sign(key, network, &signed(topic, time, text)).to_bytes();
        [key.verifying_key().as_bytes(), &time.0.to_be_bytes()[..], &signature, text].concat()
    }

    /// Reads a bulletin and verifies its author's signature.
    pub fn open(bulletin: &Bulletin, network: NetworkId) -> Result<Self, NotSigned> {
        let (author, rest) = bulletin.content().split_first_chunk::<32>().ok_or(NotSigned)?;
        let (time, rest) = rest.split_first_chunk::<4>().ok_or(NotSigned)?;
        let (signature, text) = rest.split_first_chunk::<64>().ok_or(NotSigned)?;
        let author = VerifyingKey::from_bytes(*author).map_err(|_| NotSigned)?;
        let time = UnixSeconds(u32::from_be_bytes(*time));
        let statement = signed(bulletin.topic(), time, text);
        let signature = Signature::from_bytes(*signature);
        SIGNED_POST.verify(&author, network, &statement, &signature).map_err(|_| NotSigned)?;
        Ok(Self { author, time, text: text.to_vec() })
    }
}

fn signed(topic: TopicId, time: UnixSeconds, text: &[u8]) -> Vec<u8> {
    [topic.0.as_bytes(), &time.0.to_be_bytes()[..], text].concat()
}

#[cfg(test)]
mod tests {
    use jurat_crypto::Digest;

    use super::*;
    use crate::Topic;

    #[test]
    fn a_post_shows_its_author_on_its_topic_and_network_only() {
        let (key, time) = (SigningKey::from_seed(&[1; 32]), UnixSeconds(1_700_000_000));
        let [home, away] = ["home", "away"].map(|name| NetworkId(Digest::of(name.as_bytes())));
        let [here, there] = [b"here", b"ther"].map(|name| Topic::new(name.to_vec()).id());
        let content = SignedPost::sign(&key, home, here, time, b"hello");
        let on = |topic, content: &[u8]| Bulletin::new(topic, UnixSeconds(5), 0, content.to_vec()).unwrap();
        let post = SignedPost { author: key.verifying_key(), time, text: b"hello".to_vec() };
        assert_eq!(SignedPost::open(&on(here, &content), home), Ok(post));
        assert_eq!(SignedPost::open(&on(here, &content), away), Err(NotSigned));
        assert_eq!(SignedPost::open(&on(there, &content), home), Err(NotSigned));
        for cut in 0..content.len() {
            assert_eq!(SignedPost::open(&on(here, &content[..cut]), home), Err(NotSigned));
        }
        for bit in 0..content.len() * 8 {
            let mut changed = content.clone();
            changed[bit / 8] ^= 1 << (bit % 8);
            assert_eq!(SignedPost::open(&on(here, &changed), home), Err(NotSigned), "bit {bit}");
        }
    }
}

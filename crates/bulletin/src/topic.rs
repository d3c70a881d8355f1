//! Topics of bulletins, identified by the digest of a descriptor.

use alloc::vec::Vec;

use jurat_crypto::{Digest, VerifyingKey};

/// The digest of a topic's descriptor.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct TopicId(pub Digest);

/// Eight random bytes that are part of a node's own topic. A node that changes them leaves the old topic
/// behind, and with it everyone who harvested it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct DeliveryCode(pub [u8; 8]);

/// A topic with the descriptor that defines it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Topic {
    descriptor: Vec<u8>,
    id: TopicId,
}

impl Topic {
    /// Creates the topic of a descriptor.
    #[must_use]
    pub fn new(descriptor: Vec<u8>) -> Self {
        let id = TopicId(Digest::of(&descriptor));
        Self { descriptor, id }
    }

    /// The topic on which all nodes announce themselves.
    #[must_use]
    pub fn beacon() -> Self {
        Self::new(b"node beacon channel".to_vec())
    }

    /// The topic for reaching a node: delivery code, then the node's public key.
    #[must_use]
    pub fn of_node(code: DeliveryCode, node: &VerifyingKey) -> Self {
        Self::new([code.0.as_slice(), node.as_bytes()].concat())
    }

    /// The descriptor, which defines the topic.
    #[must_use]
    pub fn descriptor(&self) -> &[u8] {
        &self.descriptor
    }

    /// The topic's id in bulletins.
    #[must_use]
    pub const fn id(&self) -> TopicId {
        self.id
    }
}

#[cfg(test)]
mod tests {
    use jurat_crypto::SigningKey;

    use super::*;

    #[test]
    fn all_nodes_have_one_beacon() {
        assert_eq!(Topic::beacon().descriptor(), b"node beacon channel");
        assert_eq!(Topic::beacon().id().0, Digest::of(b"node beacon channel"));
    }

    #[test]
    fn a_node_that_changes_its_delivery_code_has_another_topic() {
        let node = SigningKey::from_seed(&[1; 32]).verifying_key();
        let topics = [[0; 8], [1; 8]].map(|code| Topic::of_node(DeliveryCode(code), &node));
        assert_ne!(topics[0].id(), topics[1].id());
        assert_eq!(topics[0].descriptor().len(), 40);
        assert_eq!(&topics[0].descriptor()[8..], node.as_bytes());
    }
}

//! The interface of applications: handlers for bulletins, messages, actions and links.

use alloc::vec::Vec;

use jurat_bulletin::{Bulletin, UnixSeconds};
use jurat_crypto::{LetterId, VerifyingKey};
use zeroize::Zeroizing;

use super::{ActionCode, Node};

/// The handlers of an application. Each does nothing by default.
///
/// [`Node::process`] calls them, one after the other. Their requests to the node are done before `process`
/// returns, or by one of the next calls.
pub trait Application {
    /// Handles a new bulletin on a topic that this node [subscribes](Node::subscribe) to, including its own
    /// posts. Each comes once; after a crash perhaps a second time.
    fn bulletin(&mut self, node: &mut Node, bulletin: &Bulletin) {
        let _ = (node, bulletin);
    }

    /// Handles a sealed message that was [sent](Node::send) to this node. Each comes once; after a crash
    /// perhaps a second time.
    fn message(&mut self, node: &mut Node, message: &SealedText) {
        let _ = (node, message);
    }

    /// Handles the news that a recipient has stored a message [sent](Node::send) by this node.
    fn arrived(&mut self, node: &mut Node, recipient: &VerifyingKey, message: LetterId) {
        let _ = (node, recipient, message);
    }

    /// Handles a neighbour's request of the application's own kind: see [`Node::act`]. Actions in transit are
    /// lost when a link breaks.
    fn action(&mut self, node: &mut Node, action: &Action) {
        let _ = (node, action);
    }

    /// Handles a new link to a neighbour, or the loss of one.
    fn neighbour(&mut self, node: &mut Node, neighbour: &VerifyingKey, is_linked: bool) {
        let _ = (node, neighbour, is_linked);
    }

    /// Returns the neighbour that brings a sealed message closer to a recipient to which this node has no link.
    ///
    /// With `None`, the default, a message of this node waits until there is a link, and one of another node is
    /// dropped.
    fn next_hop(&mut self, node: &Node, recipient: &VerifyingKey) -> Option<VerifyingKey> {
        let _ = (node, recipient);
        None
    }
}

/// An application that handles nothing, for a node that only passes on what others send.
impl Application for () {}

/// The content of a sealed message.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SealedText {
    /// The id of the message.
    pub id: LetterId,
    /// The author, who has signed the message.
    pub author: VerifyingKey,
    /// Time of writing, according to the author.
    pub time: UnixSeconds,
    /// The text.
    pub text: Zeroizing<Vec<u8>>,
}

/// A neighbour's request to the application.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Action {
    /// The neighbour.
    pub from: VerifyingKey,
    /// The kind of request.
    pub code: ActionCode,
    /// The body, in the application's own format.
    pub body: Vec<u8>,
}

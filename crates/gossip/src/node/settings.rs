//! Settings and counters of a node.

use alloc::vec::Vec;

use jurat_bulletin::{BoardLimits, Rules, TopicId, UnixSeconds};
use jurat_crypto::SigningKey;

use crate::{Address, ViewSize};

/// A point in time on both clocks that a node needs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Moment {
    /// The calendar time, which may be set back.
    pub unix: UnixSeconds,
    /// Milliseconds on a monotonic clock.
    pub elapsed: u64,
}

/// The bulletins that a node keeps and passes on.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Carry {
    /// All bulletins: the node connects others. At least one node on each way between two subscribers must do
    /// this.
    #[default]
    Everything,
    /// Bulletins on topics that the node subscribes to. Nothing else is sent to it.
    Subscribed,
}

/// The nodes that a node opens links to.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Company {
    /// All nodes that it hears of and that spreading needs.
    #[default]
    Anybody,
    /// Its seeds alone, for networks of friends. Others may still open links to it.
    Seeds,
}

/// The initial settings of a node.
pub struct NodeSettings {
    /// The node's key. The public half identifies the node.
    pub key: SigningKey,
    /// The rules of the network, including the cost of posts and messages. All its nodes need the same.
    pub rules: Rules,
    /// Limits on the stored bulletins.
    pub limits: BoardLimits,
    /// The kinds of bulletins that the node keeps.
    pub carry: Carry,
    /// The number of neighbours: see [`ViewSize::of`]. All nodes need the same.
    pub view: ViewSize,
    /// The address at which other nodes reach this one, if they can.
    pub address: Option<Address>,
    /// Addresses of the first nodes to contact.
    pub seeds: Vec<Address>,
    /// The other nodes to open links to.
    pub company: Company,
    /// Topics to subscribe to from the start, so that nothing is missed that arrived while the node was off.
    pub subscriptions: Vec<TopicId>,
    /// Passes all stored bulletins to the application again, for one that keeps its state in memory.
    pub replay: bool,
}

impl NodeSettings {
    /// Returns the settings of a node that others can't dial, in a network of up to 33 nodes.
    #[must_use]
    pub fn new(key: SigningKey, rules: Rules) -> Self {
        Self {
            key,
            rules,
            limits: BoardLimits::default(),
            carry: Carry::default(),
            view: ViewSize::FullMesh,
            address: None,
            seeds: Vec::new(),
            company: Company::default(),
            subscriptions: Vec::new(),
            replay: false,
        }
    }
}

/// Numbers of dropped items since the start, by reason.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct NodeCounts {
    /// Messages from nodes without a link.
    pub strangers: u64,
    /// Messages from neighbours that sent too much, or too much that was bad.
    pub over_quota: u64,
    /// Actions that are too long, and actions and sealed messages that arrived while too many events waited for
    /// the application.
    pub refused_events: u64,
    /// Refused sealed messages to this node.
    pub refused_messages: u64,
    /// Sealed messages to other nodes that could not be passed on.
    pub stranded_messages: u64,
    /// Messages of this node that did not arrive within [`MESSAGE_SECONDS`](super::MESSAGE_SECONDS).
    pub expired_messages: u64,
    /// Posts of this node that were refused.
    pub refused_posts: u64,
    /// Stored records that had expired or could not be read.
    pub refused_records: u64,
}

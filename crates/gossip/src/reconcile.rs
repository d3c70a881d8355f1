//! Reconciliation: two nodes find the difference between their sets of items, at the cost of the difference and
//! not of the sets.
//!
//! One side sends [`Hello`](ReconcileMessage::Hello) with a sketch of its set. The other answers with coded
//! symbols: sums over its items, of which any number can be made, each item being in fewer and fewer of them
//! ("Practical Rateless Set Reconciliation", Yang, Gilad and Alizadeh, SIGCOMM 2024). The first side removes
//! its own items from the sums. The rest can be decoded to the difference as soon as there are about 1.4
//! symbols for each item of it. If there are too few, the first side asks for more, usually once. Unlike in the
//! paper, a symbol doesn't count its items: a decoded item is looked up in the local set, which tells whose it
//! is.
//!
//! Items are named by 8 bytes of a digest, keyed afresh by both sides, so that nobody can prepare items that
//! hide each other. Only the peer knows the key, and it can lie about its set in any case. At the end
//! [`Initiator::confirm`] compares sums of 16 bytes over whole sets, which reveals a difference that was not
//! found.
//!
//! Both sides hold all the items of a session. A set of more than [`MAX_RECONCILED`] is reconciled in parts, by
//! the first bits of its items.

mod estimate;
mod items;
mod message;
mod peel;
mod session;
mod symbol;

use jurat_crypto::Digest;

pub use self::{
    items::MAX_RECONCILED,
    message::{MAX_SYMBOLS_SENT, MAX_WANTED, ReconcileMessage, SYMBOL_BYTES, SketchBytes, SymbolBytes},
    session::{Answer, Difference, Initiator, Progress, Responder},
};

/// Random bytes that one side contributes to a session, new for each.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ReconcileSalt(pub [u8; 16]);

/// The name of an item within one session.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct ShortId(pub(crate) u64);

/// An error reconciling two sets.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ReconcileError {
    /// The set has more items than one session accepts.
    #[error("{0} items are more than the {MAX_RECONCILED} of one session")]
    TooMany(usize),
    /// Two items of this side have one name in this session: try again with another salt.
    #[error("two items have one name in this session")]
    Collision,
    /// The bytes are not a reconciliation message.
    #[error("not a reconciliation message: {0}")]
    Malformed(&'static str),
    /// The message is not expected in the current state.
    #[error("a {0} was not expected")]
    Unexpected(&'static str),
    /// The symbols don't follow the previous ones.
    #[error("symbols from {got} on were sent where {expected} follows")]
    OutOfOrder {
        /// Number of the next symbol.
        expected: u32,
        /// Number of the first symbol that was sent.
        got: u32,
    },
    /// The symbols are not sums over any set.
    #[error("the symbols contradict themselves")]
    Contradiction,
    /// All symbols that could be needed were sent, and they don't give the difference.
    #[error("{0} symbols did not give the difference")]
    Undecodable(u32),
    /// A fetched item is not among the missing ones, or was fetched twice.
    #[error("item {0} is not one of those that were missing")]
    NotMissing(Digest),
    /// The sets still differ after the exchange.
    #[error("the sets still differ after what was exchanged")]
    StillDifferent,
}

//! Links between members: TCP connections with Noise XX and bounded queues.
//!
//! The member with the lower id connects to the one with the higher id, so that there is one link for each
//! pair. A link authenticates both ends by the link keys of the council's members and of those that left
//! recently. A connection without such a key is closed before any of its other data is processed.
//!
//! The first frames agree on a version of the protocol.

mod addresses;
mod admission;
mod congestion;
mod connections;
mod counters;
mod dialling;
mod greeting;
mod inflow;
mod outbox;
mod outgrown;
mod peers;

pub(crate) use addresses::Addresses;
pub(crate) use connections::Links;
pub use connections::MailSink;
pub use counters::LinkCounters;
pub(crate) use greeting::Greeting;
pub(crate) use inflow::{Inflow, Room};
pub(crate) use outbox::{Outbox, Parcel};
pub(crate) use outgrown::OUTGROWN;
pub use peers::{Known, Peer, Peers};

type Sender = jurat_link::Sender<tokio::net::tcp::OwnedWriteHalf>;
type Receiver = jurat_link::Receiver<tokio::net::tcp::OwnedReadHalf>;

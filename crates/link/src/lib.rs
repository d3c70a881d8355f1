#![doc = include_str!("../README.md")]

mod channel;
mod elsewhere;
mod handshake;
mod primitives;

pub use channel::{ChannelError, Receiver, Sender, Session};
pub use elsewhere::exchange_networks;
pub use handshake::{HandshakeError, Identity, Role, shake_hands};

//! Frames between two Ed25519 keys over any byte stream, encrypted with Noise XX.
//!
#![cfg_attr(any(doc, doctest), doc = include_str!("../README.md"))]

mod channel;
mod dialer;
mod elsewhere;
mod handshake;
mod onion;
mod primitives;
mod private;

pub use channel::{ChannelError, Receiver, Sender, Session};
pub use dialer::Dialer;
pub use elsewhere::exchange_networks;
pub use handshake::{HandshakeError, Identity, Role, shake_hands};
pub use onion::{check_reachable, is_mistyped_onion, is_onion};
pub use private::{check_private, is_private_host, keep_private};

//! Gossip nodes over TCP, with their store: build an application by handling what reaches it.
//!
#![cfg_attr(any(doc, doctest), doc = include_str!("../README.md"))]
//!
//! # Items by task
//!
//! | to | use |
//! |---|---|
//! | start and stop a node | [`Host`], [`Handle`] |
//! | handle events | [`Application`], [`Bulletin`], [`SealedText`], [`Action`] |
//! | post and send | [`Node`], [`Topic`] |
//! | choose links, and what to carry | [`Company`], [`Carry`], [`BoardLimits`] |

mod address;
mod handle;
mod host;
mod link;
#[cfg(test)]
mod pins;
mod records;
mod runner;

pub use handle::{Handle, Stopped};
pub use host::{Host, StartError};
pub use records::RecordError;

pub use jurat_bulletin::{
    BoardLimits, Bulletin, ContentId, DeliveryCode, Effort, EffortRule, NotSigned, Posting, Rules,
    SignedPost, Topic, TopicId, UnixSeconds, WorkRules,
};
pub use jurat_crypto::{Digest, LetterId, NetworkId, SigningKey, VerifyingKey};
pub use jurat_gossip::{
    Action, ActionCode, Address, AddressError, Application, Carry, Company, Node, NodeCounts, PublishError,
    SealedText, SendError,
};

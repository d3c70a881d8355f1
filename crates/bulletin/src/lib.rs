//! Bulletins, sealed messages and mailboxes of the Jurat network.
//!
#![cfg_attr(any(doc, doctest), doc = include_str!("../README.md"))]
//!
//! # Items by task
//!
//! | to | use |
//! |---|---|
//! | set a network's proof of work | [`Rules`], [`WorkRules`], [`Effort`] |
//! | write a bulletin, and stamp it | [`Topic`], [`Bulletin`], [`SignedPost`], [`Posting`] |
//! | accept, keep and query bulletins | [`Board`], [`BoardLimits`], [`Refusal`] |
//! | send and receive sealed messages | [`Message`], [`Inbox`], [`ReplayMemory`] |
//! | check private events, and hold mail | [`PrivateRules`], [`sign_private`], [`Mailboxes`] |
//! | talk to the Python node `gossip` | [`compat`] |
#![cfg_attr(not(test), no_std)]

extern crate alloc;

mod board;
mod bulletin;
pub mod compat;
mod mailbox;
mod message;
mod posting;
mod price;
mod private;
mod promise;
mod replay;
mod rules;
mod signed_post;
mod topic;
mod work;
mod work_json;

pub use board::{
    Accepted, Board, BoardLimits, BulletinKey, Origin, Refusal, Subscriber, TooManySubscriptions,
};
pub use bulletin::{
    Bulletin, BulletinError, ContentId, HEADER_BYTES, Header, MAX_CONTENT_BYTES, UnixSeconds,
};
pub use mailbox::{Delivery, MAIL_LIFE, MAX_WAITING, MailRefusal, Mailboxes, SenderToken, WaitingMail};
pub use message::{Inbox, Message, MessageRefusal, Received};
pub use posting::Posting;
pub use price::{Load, MAX_RISE, PAID_BYTES, TRUSTED, price, price_for_length};
pub use private::{
    Authors, Freshness, MAX_PAYLOAD_BYTES, PrivateEvent, PrivatePayload, PrivateRefusal, PrivateRules,
    SequenceDomain, mail_payload, sign_private,
};
pub use replay::{ReplayError, ReplayMemory};
pub use rules::Rules;
pub use signed_post::{MAX_SIGNED_TEXT_BYTES, NotSigned, SignedPost};
pub use topic::{DeliveryCode, Topic, TopicId};
pub use work::{Effort, EffortRule, StampSubject, WorkDone, WorkRules};
pub use work_json::{WorkError, WorkJson};

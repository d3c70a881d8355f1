//! Talking to a node of a Jurat network: requests over HTTPS or a proxy, keys and stamps.
//!
// The first definition of a link wins, so these replace the README's relative paths.
//! [`jurat-api`]: jurat_api
//!
#![cfg_attr(any(doc, doctest), doc = include_str!("../README.md"))]
//!
//! ## The API by task
//!
//! | to | use |
//! |---|---|
//! | submit an attestation | [`Client::attest`], and a [`ReceiptChecker`] for the signatures of its [`LoggedReceipt`] |
//! | call any other route | [`Client::get`], [`Client::post`], [`Client::lines`] |
//! | read a response of any status | [`Client::send`], with a [`Request`] |
//! | handle an error | [`ClientError`], [`Refusal`], [`RefusalKind`] |
//! | read and write keys | [`key_file`] |
//! | compute a proof of work | [`solving`] |
//! | choose proxies, certificates and nodes | [`outgoing`] |
//! | check or print a URL | [`url`](mod@url) |

mod client;
#[cfg(feature = "download")]
pub mod download;
pub mod key_file;
pub mod outgoing;
pub mod solving;
pub mod url;

pub use client::{
    Answer, Client, ClientError, Lines, LoggedReceipt, Problem, ReceiptChecker, Refusal, RefusalKind, Request,
};
pub use jurat_api::{bulletin_json, message_json, registry_json, stamp_json, time};
pub use outgoing::{
    confined::{NotFetched, origin_of},
    failover::{Next, Role, Servers, retry_after},
    known_nodes::{KnownNodes, Notice},
    password::{
        allow_insecure_http, check_password, is_insecure_http_allowed, is_insecure_url, without_passwords,
    },
    proxy::{Proxy, is_loopback_url},
    redirect::SendError,
    reticulum::{Line, base_url, check_private_url, http_url, is_private_url, is_url},
    silence::Lapse,
};

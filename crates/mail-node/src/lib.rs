//! Bulletins, mail and gates in a running Jurat node: their thread, routes, owner's socket and guests.
//!
#![cfg_attr(any(doc, doctest), doc = include_str!("../README.md"))]

mod bulletins;
mod guest;
mod http;

pub use bulletins::{
    Bulletins, GateAnswer, GateJson, GateRequest, LetterJson, MailStartError, NodeRole, NoteJson,
    OrderedJson, OutcomeJson, OwnerAccess, OwnerAnswer, OwnerRequest, PlacedNoteJson, PostedJson, SentJson,
    files::{FileContent, FileError, Files, MAX_CHUNKS_AT_ONCE, files_dir, intact_chunks, write_chunks},
    health::{Health, LossJson, SentReport, TroubledReader},
    lost_keys::lost_keys,
    reader_requests::{HeldFile, HeldNote, ReaderAnswer, ReaderRequest, Selection, SendStatus},
    refusal::{OwnerRefusal, Unavailable},
    socket as owner_socket,
    thefts::marked_name,
};
pub use guest::{ContactAlarm, Contacts, FollowedLog, Guest};
pub use http::{MailRoutes, metrics::BulletinMetrics};

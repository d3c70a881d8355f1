//! What a Jurat node serves and publishes beside its tiles: pages, lists of photos and batches.
//!
#![cfg_attr(any(doc, doctest), doc = include_str!("../README.md"))]

mod pages;
mod photos;
mod stored_batch;

pub use pages::{PageSettings, PinnedAttestor, PinnedFederation, PinnedKey, policies_of};
pub use photos::{
    PhotoLists, row_of,
    tags::{EntryFilter, EntryTags},
    withdrawn::Withdrawn,
};
pub use stored_batch::{StoredBatch, stored_batches};

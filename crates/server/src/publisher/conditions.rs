//! The conditional writes that a store honours, which only a trial shows.
//!
//! Ceph sends entity tags in quotes and matches them only without. Other stores answer 501, or ignore every condition.

use hyper::StatusCode;
use object_store::{PutMode, UpdateVersion};

use super::{
    place::PublishError,
    store::{Request, Store},
    transport::StoreError,
};

/// The guarantees that a synchronous copy lacks in a store without conditional writes.
pub const WITHOUT_CONDITIONS: &str = "the copy's store has no conditional writes, so a clone of this node can destroy the \
    copy, and a late request can take acknowledged entries or their dates out of it. They are lost if the node's disk fails \
    before the node has put them back";
/// The advice for such a store.
pub const BETTER_STORES: &str = "a directory, Amazon S3, Cloudflare R2 and SeaweedFS are safe from both: \
    docs/mirrors.md, \"Stores\"";

/// The content of the trial's file. It never changes, so a request that is repeated finds the same tag.
const CONTENT: &[u8] = b"A Jurat node tries conditional writes with this file. It can be removed.\n";
/// A well-formed tag of other content.
const OTHER_TAG: &str = "\"00000000000000000000000000000000\"";
/// The codes with which stores refuse a header as a bad request.
const UNKNOWN_CONDITION: [&str; 3] = ["NotImplemented", "InvalidArgument", "InvalidRequest"];

/// The result of a trial.
#[derive(Clone, Copy, Debug)]
pub(super) struct Conditions {
    /// True if `If-None-Match` lets a file be created only once.
    creates: bool,
    /// The spelling in which `If-Match` tells the right tag from a wrong one, if there is any.
    tags: Option<Spelling>,
}

#[derive(Clone, Copy, Debug)]
enum Spelling {
    AsSent,
    Unquoted,
}

impl Spelling {
    fn condition(self, tag: &str) -> PutMode {
        let tag = match self {
            Self::AsSent => tag,
            Self::Unquoted => tag.trim_matches('"'),
        };
        PutMode::Update(UpdateVersion { e_tag: Some(tag.into()), version: None })
    }
}

impl Conditions {
    /// Tries true and false conditions on a file that nobody else writes. Also returns the result of removing it.
    pub(super) fn probe(store: &mut impl Store) -> (Result<Self, PublishError>, Result<(), PublishError>) {
        let name = format!("probe-{:016x}", rand::random::<u64>());
        (Self::try_on(store, &name), store.send_one(&name, Request::Delete).map(drop))
    }

    fn try_on(store: &mut impl Store, name: &str) -> Result<Self, PublishError> {
        // The file exists already if the answer to an earlier attempt was lost.
        let exists = is_stored(store, name, PutMode::Create)?
            || store.send_one(name, Request::Get)?.is_some_and(|file| file.content.is_some());
        if !exists {
            store.send_one(name, Request::Put(CONTENT.into(), PutMode::Overwrite))?;
        }
        let creates = exists && !is_stored(store, name, PutMode::Create)?;

        for spelling in [Spelling::AsSent, Spelling::Unquoted] {
            if let Some(file) = store.send_one(name, Request::Get)?
                && let PutMode::Update(UpdateVersion { e_tag: Some(tag), .. }) = file.version
                && is_stored(store, name, spelling.condition(&tag))?
                && !is_stored(store, name, spelling.condition(OTHER_TAG))?
            {
                return Ok(Self { creates, tags: Some(spelling) });
            }
        }
        Ok(Self { creates, tags: None })
    }

    /// Returns true if several nodes can publish to the store without undoing each other's writes.
    pub(super) const fn are_complete(self) -> bool {
        self.creates && self.tags.is_some()
    }

    /// Returns a condition as the store understands it, or none.
    pub(super) fn adapt(self, wanted: PutMode) -> PutMode {
        match (wanted, self.tags) {
            (PutMode::Create, _) if self.creates => PutMode::Create,
            (PutMode::Update(UpdateVersion { e_tag: Some(tag), .. }), Some(spelling)) => {
                spelling.condition(&tag)
            }
            _ => PutMode::Overwrite,
        }
    }
}

/// Returns false if the store finds a condition false, or doesn't know it.
fn is_stored(store: &mut impl Store, name: &str, condition: PutMode) -> Result<bool, PublishError> {
    match store.send_one(name, Request::Put(CONTENT.into(), condition)) {
        Err(PublishError::Store(_, StoreError::Refused { status: StatusCode::NOT_IMPLEMENTED, .. })) => {
            Ok(false)
        }
        // An expired token and a broken upload have this status too, and say nothing about the condition.
        Err(PublishError::Store(_, StoreError::Refused { status: StatusCode::BAD_REQUEST, reason, .. }))
            if UNKNOWN_CONDITION.iter().any(|code| reason.contains(code)) =>
        {
            Ok(false)
        }
        response => Ok(response?.is_some()),
    }
}

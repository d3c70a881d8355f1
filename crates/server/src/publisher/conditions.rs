//! The conditional writes that a store honours, which only a trial shows.
//!
//! Ceph sends entity tags in quotes and matches them only without. Other stores answer 501, or ignore every condition.

use hyper::StatusCode;
use object_store::{Error, PutMode, UpdateVersion};

use super::{bucket::Client, transport::StoreError};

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
    /// Tries true and false conditions on a file that nobody else writes.
    pub(super) async fn probe(client: &Client, name: &str) -> Result<Self, Error> {
        // The file exists already if the answer to an earlier attempt was lost.
        let exists = is_stored(client, name, PutMode::Create).await? || client.get(name).await?.0.is_some();
        if !exists {
            client.put(name, CONTENT.into(), PutMode::Overwrite).await?;
        }
        let creates = exists && !is_stored(client, name, PutMode::Create).await?;

        for spelling in [Spelling::AsSent, Spelling::Unquoted] {
            if let (_, PutMode::Update(UpdateVersion { e_tag: Some(tag), .. })) = client.get(name).await?
                && is_stored(client, name, spelling.condition(&tag)).await?
                && !is_stored(client, name, spelling.condition(OTHER_TAG)).await?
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
async fn is_stored(client: &Client, name: &str, condition: PutMode) -> Result<bool, Error> {
    match client.put(name, CONTENT.into(), condition).await {
        Ok(_) => Ok(true),
        Err(Error::Precondition { .. } | Error::AlreadyExists { .. }) => Ok(false),
        Err(error) => match StoreError::of(&error) {
            StoreError::Refused { status: StatusCode::NOT_IMPLEMENTED, .. } => Ok(false),
            // An expired token and a broken upload have this status too, and say nothing about the condition.
            StoreError::Refused { status: StatusCode::BAD_REQUEST, reason, .. }
                if UNKNOWN_CONDITION.iter().any(|code| reason.contains(code)) =>
            {
                Ok(false)
            }
            _ => Err(error),
        },
    }
}

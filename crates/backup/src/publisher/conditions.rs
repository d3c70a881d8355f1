//! The conditional writes that a store honours, which only a trial shows.
//!
//! Ceph sends entity tags in quotes and matches them only without. Other stores answer 501, or ignore every condition.
//! SeaweedFS 4.09 checks a condition and stores the file a moment later, so only writes that race show its fault.

use std::time::Duration;

use hyper::StatusCode;
use object_store::{PutMode, UpdateVersion};

use super::{
    destination::PublishError,
    store::{Request, Store},
    transport::StoreError,
};

/// The guarantees that a synchronous copy lacks in a store without conditional writes.
pub const WITHOUT_CONDITIONS: &str = "the copy's store has no conditional writes, or they are not atomic, so a clone of this node \
    can destroy the copy, and a late request can take acknowledged entries or their dates out of it. They are lost if the node's disk fails \
    before the node has put them back";
/// The advice for such a store.
pub const BETTER_STORES: &str = "a directory, Amazon S3, Cloudflare R2 and SeaweedFS 4.18 are safe from both: \
    docs/mirrors.md, \"Stores\"";

/// The content of the trial's file until the races. It doesn't change, so a request that is repeated finds the same tag.
const CONTENT: &[u8] = b"A Jurat node tries conditional writes with this file. It can be removed.\n";
/// A well-formed tag of other content.
const OTHER_TAG: &str = "\"00000000000000000000000000000000\"";
/// The codes with which stores refuse a header as a bad request.
const UNKNOWN_CONDITION: [&str; 3] = ["NotImplemented", "InvalidArgument", "InvalidRequest"];

/// Number of writes in one race.
const RACERS: u8 = 8;
/// Number of races to replace the file. One may end without an overlap of its writes.
const REPLACEMENT_RACES: u8 = 4;
/// Time after which no further race begins. Receipts wait for the trial, and some stores allow one write per second.
const RACE_TIME: Duration = Duration::from_secs(2);

/// The result of a trial.
#[derive(Clone, Copy, Debug)]
pub(super) struct Conditions {
    /// True if `If-None-Match` lets a file be created only once.
    creates: bool,
    /// The spelling in which `If-Match` tells the right tag from a wrong one, if there is any.
    tags: Option<Spelling>,
    /// True if two writes with the same condition have both succeeded.
    has_two_winners: bool,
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
    /// Tries true, false and racing conditions on a file that nobody else writes. Also returns the result of removing it.
    pub(super) fn probe(store: &mut impl Store) -> (Result<Self, PublishError>, Result<(), PublishError>) {
        let name = format!("probe-{:016x}", rand::random::<u64>());
        let found = Self::try_on(store, &name).and_then(|found| match found.race(store, &name) {
            Ok(has_two_winners) => Ok(Self { has_two_winners, ..found }),
            // A store may refuse all writes of a race, which proves nothing.
            Err(PublishError::Store(
                _,
                StoreError::Refused { status: StatusCode::CONFLICT | StatusCode::TOO_MANY_REQUESTS, .. },
            )) => Ok(found),
            Err(error) => Err(error),
        });
        (found, store.send_one(&name, Request::Delete).map(drop))
    }

    /// Lets writes race to replace a file, and then to create it. Returns true if a race has had several winners.
    fn race(self, store: &mut impl Store, name: &str) -> Result<bool, PublishError> {
        if !self.are_complete() {
            return Ok(false);
        }
        let deadline = store.now() + RACE_TIME;
        for race in 0..REPLACEMENT_RACES {
            let version = store.send_one(name, Request::Get)?.map(|file| file.version);
            // Without a tag, the writes would have no condition.
            if let Some(version @ PutMode::Update(UpdateVersion { e_tag: Some(_), .. })) = version
                && winners(store, name, &self.adapt(version), race)? > 1
            {
                return Ok(true);
            }
            if store.now() > deadline {
                return Ok(false);
            }
        }
        // A store that forbids deletions still keeps a log, and the caller reports that this file stays.
        if store.send_one(name, Request::Delete).is_err() {
            return Ok(false);
        }
        Ok(winners(store, name, &PutMode::Create, REPLACEMENT_RACES)? > 1)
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
                return Ok(Self { creates, tags: Some(spelling), has_two_winners: false });
            }
        }
        Ok(Self { creates, tags: None, has_two_winners: false })
    }

    /// Returns true if several nodes can publish to the store without undoing each other's writes.
    pub(super) const fn are_safe(self) -> bool {
        self.are_complete() && !self.has_two_winners
    }

    /// Returns true if the store refuses a write whose condition is false. That is worth having even if it isn't atomic.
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

/// Sends writes with one condition at once, and returns the number of those that have succeeded.
fn winners(store: &mut impl Store, name: &str, condition: &PutMode, race: u8) -> Result<usize, PublishError> {
    // Each write has content that the file has never had, and so ends the condition that it has met.
    let write = |racer| {
        let content = [CONTENT, format!("This is write {racer} of race {race}.\n").as_bytes()].concat();
        (name.to_owned(), Request::Put(content, condition.clone()))
    };
    Ok(store.send((0..RACERS).map(write).collect())?.iter().flatten().count())
}

/// Returns false if the store finds a condition false, or doesn't know it.
fn is_stored(store: &mut impl Store, name: &str, condition: PutMode) -> Result<bool, PublishError> {
    match store.send_one(name, Request::Put(CONTENT.into(), condition)) {
        Err(PublishError::Store(_, StoreError::Refused { status: StatusCode::NOT_IMPLEMENTED, .. })) => {
            Ok(false)
        }
        // An expired token and a broken upload have this status too, and say nothing about the condition.
        Err(PublishError::Store(
            _,
            StoreError::Refused { status: StatusCode::BAD_REQUEST, code: Some(code), .. },
        )) if UNKNOWN_CONDITION.contains(&code.as_str()) => Ok(false),
        response => Ok(response?.is_some()),
    }
}

#[cfg(test)]
mod tests {
    use std::{collections::BTreeMap, time::Instant};

    use jurat_crypto::Digest;

    use super::*;
    use crate::publisher::destination::Fetched;

    /// The way in which a store treats writes to one name that arrive together.
    #[derive(Clone, Copy, PartialEq, Eq, Debug)]
    enum Race {
        Atomic,
        /// It checks `If-None-Match` before it stores any of them.
        EarlyCreate,
        /// It checks `If-Match` before it stores any of them.
        EarlyReplace,
        /// It refuses all of them, as it does a false condition.
        Conflict,
        Throttled,
    }

    /// A store that keeps only the condition that each file is unchanged.
    struct Racing(Race, BTreeMap<String, PutMode>);

    impl Store for Racing {
        fn send(&mut self, requests: Vec<(String, Request)>) -> Result<Vec<Option<Fetched>>, PublishError> {
            let Self(race, files) = self;
            let before = files.clone();
            let mut responses = Vec::new();
            for (name, request) in &requests {
                let version_in =
                    |files: &BTreeMap<_, PutMode>| files.get(name).cloned().unwrap_or(PutMode::Create);
                let is_raced = requests.iter().filter(|(other, _)| other == name).count() > 1;
                match request {
                    Request::Get => {}
                    Request::Delete => drop(files.remove(name)),
                    Request::Put(..) if is_raced && *race == Race::Throttled => {
                        let status = StatusCode::TOO_MANY_REQUESTS;
                        let refusal = StoreError::Refused {
                            status,
                            code: None,
                            reason: String::new(),
                            retry_after: Duration::ZERO,
                        };
                        return Err(PublishError::Store(name.clone(), refusal));
                    }
                    Request::Put(content, condition) => {
                        let early = if *condition == PutMode::Create {
                            Race::EarlyCreate
                        } else {
                            Race::EarlyReplace
                        };
                        let seen = version_in(if *race == early { &before } else { files });
                        if seen != *condition || (is_raced && *race == Race::Conflict) {
                            responses.push(None);
                            continue;
                        }
                        let e_tag = Some(Digest::of(content).to_string());
                        files.insert(name.clone(), PutMode::Update(UpdateVersion { e_tag, version: None }));
                    }
                }
                responses.push(Some(Fetched { version: version_in(files), ..Fetched::absent(name.clone()) }));
            }
            Ok(responses)
        }

        fn now(&self) -> Instant {
            Instant::now()
        }

        fn sleep(&mut self, _: Duration) -> Result<(), PublishError> {
            Ok(())
        }
    }

    #[test]
    fn only_two_winners_make_a_store_unsafe_and_it_keeps_its_conditions() {
        for (race, is_safe) in [
            (Race::Atomic, true),
            (Race::EarlyCreate, false),
            (Race::EarlyReplace, false),
            (Race::Conflict, true),
            (Race::Throttled, true),
        ] {
            let mut store = Racing(race, BTreeMap::new());
            let (found, removal) = Conditions::probe(&mut store);
            let found = found.unwrap();
            assert_eq!(found.are_safe(), is_safe, "{race:?}");
            assert!(found.are_complete() && found.adapt(PutMode::Create) == PutMode::Create, "{race:?}");
            assert!(removal.is_ok() && store.1.is_empty(), "{race:?}");
        }
    }
}

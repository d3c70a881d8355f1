//! The lists of photos, which readers search on their own machines.

use std::collections::BTreeSet;

use axum::{
    Json,
    extract::{Query, State, rejection::QueryRejection},
    http::{StatusCode, header},
    response::{IntoResponse, Response},
};
use jurat_api::{MAX_PHOTO_KEYS, PhotoKind};
use jurat_crypto::Digest;
use jurat_http::{
    Lane, Problem, Reads,
    headers::{BRIEF, OCTETS},
};
use jurat_log::LeafIndex;
use jurat_trust::KeyBytes;

use super::LogView;

type Fields = Result<Query<Vec<(String, String)>>, QueryRejection>;

/// `GET /photos/signers`: the enrolled attestors that have photos.
pub(crate) async fn signers(State(log): State<LogView>, reads: Reads) -> Result<Response, Problem> {
    let read = move || {
        catch_up(&log)?;
        Ok(([(header::CACHE_CONTROL, BRIEF)], Json(log.photos.signers())).into_response())
    };
    reads.run(Lane::Page, read).await
}

/// `GET /api/v1/photos?key=&key=&after=`: the rows of these keys' photos, by index.
pub(crate) async fn rows(
    State(log): State<LogView>,
    reads: Reads,
    query: Fields,
) -> Result<Response, Problem> {
    page(PhotoKind::Photo, log, reads, query).await
}

/// `GET /api/v1/photos/findings?key=&key=&after=`: the rows of the pictures that these keys dispute, by index.
pub(crate) async fn findings(
    State(log): State<LogView>,
    reads: Reads,
    query: Fields,
) -> Result<Response, Problem> {
    page(PhotoKind::Finding, log, reads, query).await
}

async fn page(kind: PhotoKind, log: LogView, reads: Reads, query: Fields) -> Result<Response, Problem> {
    let Query(fields) =
        query.map_err(|error| Problem::new(StatusCode::BAD_REQUEST, "not a query", error.body_text()))?;
    let (keys, after) = parse(&fields)?;
    let read = move || {
        catch_up(&log)?;
        let page = rows_of(&log, kind, &keys, after)?;
        Ok(([(header::CONTENT_TYPE, OCTETS), (header::CACHE_CONTROL, BRIEF)], page).into_response())
    };
    reads.run(Lane::Page, read).await
}

/// Returns the body of a page.
pub(super) fn rows_of(
    log: &LogView,
    kind: PhotoKind,
    keys: &BTreeSet<KeyBytes>,
    after: Option<LeafIndex>,
) -> Result<Vec<u8>, Problem> {
    let from = after.map_or(0, |after| after.size_through().value()).max(log.minimum_index.value());
    let withheld = log.withheld()?;
    let size = log.reader.public_size();
    let is_served = |index| {
        LeafIndex::new(index).is_ok_and(|index| size.contains(index) && !withheld.0.contains_key(&index))
    };
    Ok(log.photos.page(kind, keys, from, is_served).iter().flat_map(|row| row.to_bytes()).collect())
}

/// Refuses to answer from lists that are behind, since a reader would take them for complete.
pub(super) fn catch_up(log: &LogView) -> Result<(), Problem> {
    if log.photos.catch_up().map_err(|error| Problem::internal(&error))? {
        return Ok(());
    }
    let detail = "this node is still indexing its log: ask again, or ask another node";
    Err(Problem::new(StatusCode::SERVICE_UNAVAILABLE, "not ready", detail).retry_after(1))
}

fn parse(fields: &[(String, String)]) -> Result<(BTreeSet<KeyBytes>, Option<LeafIndex>), Problem> {
    let wrong =
        |name: &str, reason: &str| Problem::new(StatusCode::BAD_REQUEST, "not a query", reason).field(name);
    let mut keys = BTreeSet::new();
    let mut after = None;
    for (name, value) in fields {
        match name.as_str() {
            "key" => {
                let key: Digest =
                    value.parse().map_err(|_| wrong(name, "a key has 64 lower-case hex digits"))?;
                keys.insert(KeyBytes(*key.as_bytes()));
            }
            "after" if after.is_none() => {
                after = Some(value.parse().map_err(|_| wrong(name, "it is the index of an entry"))?);
            }
            _ => return Err(wrong(name, "this query has any number of key, and one after")),
        }
    }
    if !(1..=MAX_PHOTO_KEYS).contains(&keys.len()) {
        return Err(wrong("key", &format!("give 1 to {MAX_PHOTO_KEYS} keys")));
    }
    Ok((keys, after))
}

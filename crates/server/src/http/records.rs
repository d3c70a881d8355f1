//! The log for simple peers: an interface in plain JSON for following a log and submitting records, in any
//! programming language. `docs/simple-peers.md` describes it.
//!
//! A record is an entry of the log, byte for byte, in base64. Answers can be verified against the root of the
//! size that they name. Only a checkpoint shows that a council stands behind that root.

mod newest;
pub(crate) mod proofs;
mod selection;
mod words;

use std::{fmt::Display, num::NonZeroU32, str::FromStr};

use axum::{
    Json,
    body::Body,
    extract::{Query, State, rejection::QueryRejection},
    http::{Request, StatusCode, header},
    response::{IntoResponse, Response},
};
use data_encoding::BASE64;
use jurat_api::{Growth, Stretch, SubmittedRecords, counts};
use jurat_codec::EntryBytes;
use jurat_http::{Answer, Lane, Problem, Reads, headers::BRIEF};
use jurat_log::{Entry, LeafIndex, TreeSize};
use jurat_store::{LogError, LogReader};
use serde::{Deserialize, Serialize};

use self::selection::{Kind, Selection};
use super::{PAGE_BYTES, hidden, intake::Intake, state::LogView};

/// Maximum number of records in an answer and in a request.
const MAX_RECORDS: u64 = 1024;

/// `?start=&count=`: a range of records.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Span {
    start: u64,
    count: u64,
    #[serde(default)]
    order: Order,
    /// Public keys, with commas.
    key: Option<String>,
    /// The id of a federation whose attestors are added to the keys.
    federation: Option<String>,
    /// The ids by which withdrawals name statements, with commas.
    statement: Option<String>,
    kind: Option<Kind>,
    /// The id of the federation whose files a finding has to dispute.
    against: Option<String>,
    words: Option<String>,
    since: Option<String>,
    until: Option<String>,
    /// Seconds between the sizes in a series of the log's growth.
    interval: Option<NonZeroU32>,
}

/// The end of the range that comes first.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Order {
    #[default]
    Oldest,
    Newest,
}

/// `?old_size=&size=`: two sizes of the log.
#[derive(Debug, Clone, Copy, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Sizes {
    old_size: u64,
    /// The larger size; the current size if absent.
    size: Option<u64>,
}

/// `?stamp=`: the nonce that pays for a submission.
#[derive(Debug, Deserialize)]
struct Payment {
    stamp: Option<u64>,
}

/// The answer to a submission.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct Taken {
    /// Number of records that are in the log, or durable on this node and still to be ordered.
    accepted: usize,
    /// An answer for each record, in the same order.
    records: Vec<Answer>,
}

/// `GET /records?start=&count=`: a range of records.
pub(crate) async fn records(
    State(log): State<LogView>,
    reads: Reads,
    span: Result<Query<Span>, QueryRejection>,
) -> Response {
    let answer = match span {
        Ok(Query(span)) => reads.run(Lane::Page, move || read_records(&log, &span).map(brief)).await,
        Err(error) => Err(wrong_query(&error)),
    };
    answer.map_err(for_simple_peers).into_response()
}

/// `GET /consistency-proof?old_size=&size=`: a proof that the log only grew.
pub(crate) async fn consistency(
    State(log): State<LogView>,
    reads: Reads,
    sizes: Result<Query<Sizes>, QueryRejection>,
) -> Response {
    let answer = match sizes {
        Ok(Query(sizes)) => reads.run(Lane::Lookup, move || prove(&log.reader, sizes).map(brief)).await,
        Err(error) => Err(wrong_query(&error)),
    };
    answer.map_err(for_simple_peers).into_response()
}

/// `POST /records`: submits records.
pub(crate) async fn submit(State(intake): State<Intake>, request: Request<Body>) -> Response {
    match take(intake, request).await {
        Ok(taken) => (Answer::retry_after(&taken.records), Json(taken)).into_response(),
        Err(problem) => problem.into_response(),
    }
}

async fn take(intake: Intake, request: Request<Body>) -> Result<Taken, Problem> {
    let (parts, body) = request.into_parts();
    let (body, room) = intake.0.bodies().read(&parts, body).await?;
    let Query(Payment { stamp }) = Query::try_from_uri(&parts.uri).map_err(|error| wrong_query(&error))?;
    room.spend_on(move |room| take_records(intake, body, stamp, room)).await
}

async fn take_records(
    intake: Intake,
    body: axum::body::Bytes,
    stamp: Option<u64>,
    _room: jurat_http::Room,
) -> Result<Taken, Problem> {
    let bad = |detail: String| Problem::new(StatusCode::BAD_REQUEST, "not records", detail).field("records");
    // Each string takes memory when it is parsed, even an empty one. Records have no commas.
    let commas = body.split(|byte| *byte == b',').count() as u64 - 1;
    if commas > 16 * MAX_RECORDS {
        return Err(bad(format!("too many records; a request has 1 to {MAX_RECORDS}")));
    }
    let submitted: SubmittedRecords =
        serde_json::from_slice(&body).map_err(|error| bad(error.to_string()))?;
    let count = submitted.records.len() as u64;
    if !(1..=MAX_RECORDS).contains(&count) {
        return Err(bad(format!("{count} records; a request has 1 to {MAX_RECORDS}")));
    }
    let parsed =
        tokio::task::spawn_blocking(move || submitted.records.iter().map(|text| parse(text)).collect());
    let parsed = parsed.await.map_err(|error| Problem::internal(&error))?;
    let records = intake.0.submit(parsed, None, stamp).await?;
    let accepted = records.iter().filter(|answer| !matches!(answer, Answer::Refused { .. })).count();
    Ok(Taken { accepted, records })
}

/// Decodes a record. Only entries of kinds that anybody may submit are accepted.
fn parse(text: &str) -> Result<EntryBytes, Problem> {
    let bad = |detail: String| Problem::new(StatusCode::BAD_REQUEST, "not a record", detail);
    let bytes = BASE64.decode(text.as_bytes()).map_err(|error| bad(format!("not base64: {error}")))?;
    match Entry::decode(&bytes).map_err(|error| bad(error.to_string()))? {
        Entry::Attestation(_) | Entry::RegistryOperation(_) => Ok(EntryBytes(bytes.into())),
        Entry::CouncilChange(_) => Err(bad("council changes go to /api/v1/council/changes".into())),
        Entry::PrivateCommitment(_) => {
            Err(bad("only members can submit private commitments, each at its own node".into()))
        }
        Entry::OrderedTime(_) | Entry::Refused(_) | Entry::Erasure(_) | Entry::Standing(_) => Err(bad(
            "ordered times and refused entries are written by the council and can't be submitted".into(),
        )),
    }
}

/// Simple peers expect 429 from a busy node.
fn for_simple_peers(problem: Problem) -> Problem {
    let Some(seconds) = problem.retry_after else { return problem };
    Problem::new(StatusCode::TOO_MANY_REQUESTS, "too many requests", problem.detail).retry_after(seconds)
}

fn brief<T: Serialize>(answer: T) -> Response {
    ([(header::CACHE_CONTROL, BRIEF)], Json(answer)).into_response()
}

pub(super) fn wrong_query(error: &QueryRejection) -> Problem {
    Problem::new(StatusCode::BAD_REQUEST, "wrong query", error.body_text())
}

fn wrong(field: &str, detail: String) -> Problem {
    Problem::new(StatusCode::BAD_REQUEST, "wrong query", detail).field(field)
}

/// Parses a field whose values are separated by commas.
pub(super) fn list<T: FromStr<Err: Display>>(
    field: &str,
    text: Option<&str>,
    limit: usize,
) -> Result<Vec<T>, Problem> {
    let Some(text) = text else { return Ok(Vec::new()) };
    if text.split(',').count() > limit {
        return Err(wrong(field, format!("{field} has at most {limit} values")));
    }
    text.split(',')
        .map(|value| value.parse().map_err(|error| wrong(field, format!("{field}: {error}"))))
        .collect()
}

fn read_records(log: &LogView, span: &Span) -> Result<Stretch, Problem> {
    let Span { start, count, .. } = *span;
    let reader = &log.reader;
    let log_size = reader.public_size().value();
    if !(1..=MAX_RECORDS).contains(&count) {
        let detail = format!("count is 1 to {MAX_RECORDS}, not {count}");
        return Err(wrong("count", detail));
    }
    if start < log.minimum_index.value() {
        return Err(log.pruned());
    }
    let selection = Selection::of(span, log)?;
    if span.order == Order::Newest {
        return newest::read(log, &*log.withheld()?, span, &selection)
            .map_err(|error| Problem::internal(&error));
    }
    if !selection.is_empty() || span.interval.is_some() {
        return Err(wrong("order", "filters and interval need order=newest".into()));
    }
    if start > log_size {
        let detail = format!("the log has {}", counts::entries(log_size));
        return Err(Problem::new(StatusCode::NOT_FOUND, "no such records", detail).field("start"));
    }
    // The answer may have fewer records than requested if they are long.
    let entries = reader
        .entries_within(start..start.saturating_add(count).min(log_size), PAGE_BYTES)
        .map_err(|error| Problem::internal(&error))?;

    let withheld = log.withheld()?;
    let mut records = Vec::new();
    for (index, entry) in (start..).map_while(|index| LeafIndex::new(index).ok()).zip(&entries) {
        match withheld.redaction(reader, index, entry) {
            None => records.push(BASE64.encode(entry)),
            Some(redaction) if records.is_empty() => return Err(hidden::unavailable(&redaction)),
            Some(_) => break,
        }
    }
    Ok(Stretch { log_size, start, records, newest: None })
}

fn prove(reader: &LogReader, Sizes { old_size, size }: Sizes) -> Result<Growth, Problem> {
    let head = reader.public_size();
    let log_size = size.unwrap_or(head.value());
    if old_size == 0 {
        return Err(wrong(
            "old_size",
            "every log begins empty, so there is nothing to prove: use an old size of 1 or more".into(),
        ));
    }
    let (Ok(old), Ok(new)) = (TreeSize::new(old_size), TreeSize::new(log_size)) else {
        return Err(wrong("size", "a log has fewer than 2^63 entries".into()));
    };
    if new > head || old > new {
        let detail = format!(
            "from {old} to {new}: the log has {}, and the old size comes first",
            counts::entries(head)
        );
        return Err(wrong("old_size", detail));
    }
    let failed = |error: LogError| Problem::internal(&error);
    let proof = reader.consistency_proof(old, new).map_err(failed)?;
    let root = reader.root_at(new).map_err(failed)?.to_string();
    let proof = proof.hashes().iter().map(ToString::to_string).collect();
    Ok(Growth { old_size, log_size, root, proof })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn who_finds_no_turn_is_asked_to_come_back() {
        let busy = Problem::new(StatusCode::SERVICE_UNAVAILABLE, "overloaded", "").retry_after(1);
        let refused = for_simple_peers(busy).into_response();
        assert_eq!(refused.status(), StatusCode::TOO_MANY_REQUESTS);
        assert_eq!(refused.headers()[header::RETRY_AFTER], "1");
    }
}

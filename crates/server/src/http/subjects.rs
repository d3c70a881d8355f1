//! Proofs of all attestations of a file in the log.

use axum::{
    Json,
    extract::{Path, Query, State, rejection::QueryRejection},
    http::StatusCode,
};
use jurat_api::log_json::ProvenSubject;
use jurat_crypto::Digest;
use jurat_http::{Lane, Problem, Reads};
use jurat_log::TreeSize;

use super::state::LogView;
use crate::subjects::{NoProof, Prover};

/// The lanes in which a proof is tried, each with its maximum work in rows of the subject map. A proof takes between
/// microseconds and minutes, and in this way cheap ones never wait for costly ones.
const ATTEMPTS: [(Lane, u64); 3] =
    [(Lane::Lookup, 1 << 12), (Lane::RecentProof, 1 << 21), (Lane::OldProof, u64::MAX)];
/// Number of later entries beyond which a checkpoint's proofs skip the lane for recent ones.
const RECENT_ENTRIES: u64 = 20_000;

/// `GET /api/v1/subjects/<SHA-256>/proof?size=`: a proof of what the log has about a file.
pub(crate) async fn proof(
    State(log): State<LogView>,
    Path(sha256): Path<String>,
    reads: Reads,
    query: Result<Query<Vec<(String, String)>>, QueryRejection>,
) -> Result<Json<ProvenSubject>, Problem> {
    let (sha256, size) = parse(&sha256, query)?;
    let age = size.map_or(0, |size| log.reader.head().size.value().saturating_sub(size.value()));

    for (lane, rows) in ATTEMPTS {
        if lane == Lane::RecentProof && age > RECENT_ENTRIES {
            continue;
        }
        let (seat, log) = (reads.seat(lane)?, log.clone());
        let attempt = seat.run(move |is_wanted| {
            let proven = Prover::at(&log.reader, size).and_then(|it| it.prove(&sha256, rows, is_wanted));
            let proven = proven.map_err(|error| problem(&error))?;
            proven.map_or(Ok(None), |proven| log.with_standing(&sha256, proven, rows))
        });
        if let Some(proven) = attempt.await? {
            return Ok(Json(proven));
        }
    }
    Err(Problem::internal(&"the subject map has no end"))
}

pub(super) fn problem(error: &NoProof) -> Problem {
    match error {
        NoProof::Log(_) | NoProof::Damaged(_) => Problem::internal(error),
        _ => Problem::new(StatusCode::NOT_FOUND, "no such proof", error.to_string()),
    }
}

fn parse(
    sha256: &str,
    query: Result<Query<Vec<(String, String)>>, QueryRejection>,
) -> Result<(Digest, Option<TreeSize>), Problem> {
    let wrong = |field: &str, reason: String| {
        Problem::new(StatusCode::BAD_REQUEST, "can't prove this", reason).field(field)
    };
    let digest = sha256
        .parse()
        .map_err(|_| wrong("sha256", "the SHA-256 digest of a file has 64 lower-case hex digits".into()))?;
    let Query(fields) =
        query.map_err(|error| Problem::new(StatusCode::BAD_REQUEST, "not a query", error.body_text()))?;
    let size = match fields.as_slice() {
        [] => None,
        [(name, value)] if name == "size" => {
            let size = value.parse().map_err(|error| wrong(name, format!("the size of a log: {error}")))?;
            Some(size)
        }
        [(name, _), ..] => {
            return Err(wrong(name, "the only field of this query is size, given once".into()));
        }
    };
    Ok((digest, size))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wrong_request_names_the_field() {
        let (digest, query) = (Digest::of(b"file").to_string(), |fields: &[(&str, &str)]| {
            Ok(Query(fields.iter().map(|(name, value)| ((*name).into(), (*value).into())).collect()))
        });
        assert_eq!(parse(&digest, query(&[])).unwrap(), (Digest::of(b"file"), None));
        let size = TreeSize::new(7).unwrap();
        assert_eq!(parse(&digest, query(&[("size", "7")])).unwrap(), (Digest::of(b"file"), Some(size)));
        let field = |digest: &str, fields: &[(&str, &str)]| parse(digest, query(fields)).unwrap_err().field;
        assert_eq!(field("abc", &[]).as_deref(), Some("sha256"));
        assert_eq!(field(&digest.to_uppercase(), &[]).as_deref(), Some("sha256"));
        for fields in [&[("size", "-1")][..], &[("size", "01")], &[("size", "1"), ("size", "1")]] {
            assert_eq!(field(&digest, fields).as_deref(), Some("size"));
        }
        assert_eq!(field(&digest, &[("at", "1")]).as_deref(), Some("at"));
    }
}

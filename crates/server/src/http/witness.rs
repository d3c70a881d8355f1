//! The witness over HTTP (C2SP tlog-witness).

use axum::{
    body::Body,
    extract::{Path, State},
    http::{HeaderValue, StatusCode, header},
    response::{IntoResponse, Response},
};
use jurat_crypto::Digest;
use jurat_http::{
    Lane, Problem, Reads,
    headers::{BRIEF, TEXT},
};
use jurat_log::witness::{Cosignatures, MAX_ADD_CHECKPOINT_BYTES};

use crate::witness::{NodeWitness, WitnessError};

/// `POST /add-checkpoint`: cosigns the latest checkpoint of a log.
pub(crate) async fn add_checkpoint(State(witness): State<NodeWitness>, body: Body) -> Response {
    cosign(witness, body, NodeWitness::add_checkpoint).await
}

/// `POST /api/v1/undated-cosignatures`: cosigns any certified checkpoint of the member's own log.
pub(crate) async fn cosign_undated(State(witness): State<NodeWitness>, body: Body) -> Response {
    cosign(witness, body, NodeWitness::cosign_undated).await
}

async fn cosign(
    witness: NodeWitness,
    body: Body,
    sign: fn(&NodeWitness, &[u8]) -> Result<Cosignatures, WitnessError>,
) -> Response {
    let Ok(body) = axum::body::to_bytes(body, MAX_ADD_CHECKPOINT_BYTES).await else {
        let detail = format!("a request has at most {MAX_ADD_CHECKPOINT_BYTES} bytes");
        return plain(StatusCode::BAD_REQUEST, detail);
    };
    // This verifies signatures and waits for the disk.
    let outcome = tokio::task::spawn_blocking(move || sign(&witness, &body)).await;
    match outcome {
        Ok(Ok(cosignatures)) => plain(StatusCode::OK, cosignatures.to_string()),
        Ok(Err(error @ (WitnessError::Malformed(_) | WitnessError::NotCheckpoint(_)))) => {
            plain(StatusCode::BAD_REQUEST, format!("{error}\n"))
        }
        Ok(Err(WitnessError::Refused(refusal))) => {
            let status = StatusCode::from_u16(refusal.status()).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
            let content_type = HeaderValue::from_static(refusal.content_type());
            (status, [(header::CONTENT_TYPE, content_type)], refusal.body()).into_response()
        }
        Ok(Err(
            error @ (WitnessError::NotCertified { .. }
            | WitnessError::OtherRoot { .. }
            | WitnessError::FalseSubjects { .. }),
        )) => plain(StatusCode::UNPROCESSABLE_ENTITY, format!("{error}\n")),
        Ok(Err(error @ WitnessError::TooFewSigners { .. })) => {
            plain(StatusCode::FORBIDDEN, format!("{error}\n"))
        }
        Ok(Err(
            error @ (WitnessError::NotCopied { .. }
            | WitnessError::ClockUnconfirmed
            | WitnessError::ClockJump(_)
            | WitnessError::Stopping),
        )) => plain(StatusCode::SERVICE_UNAVAILABLE, format!("{error}\n")),
        Ok(Err(error)) => Problem::internal(&error).into_response(),
        Err(error) => Problem::internal(&error).into_response(),
    }
}

/// `GET /witness/<hex SHA-256 of the origin>/checkpoint`: the latest checkpoint of a log that this witness
/// cosigned.
pub(crate) async fn checkpoint(
    State(witness): State<NodeWitness>,
    Path(origin): Path<String>,
    reads: Reads,
) -> Response {
    let not_cosigned = || {
        let detail = "this witness has cosigned no checkpoint of a log whose origin has this SHA-256 digest";
        Problem::new(StatusCode::NOT_FOUND, "nothing cosigned", detail).into_response()
    };
    let Ok(origin) = origin.parse::<Digest>() else { return not_cosigned() };
    match reads.run(Lane::Lookup, move || Ok(witness.checkpoint(&origin))).await {
        Ok(Ok(Some(record))) => {
            let headers = [(header::CONTENT_TYPE, TEXT), (header::CACHE_CONTROL, BRIEF)];
            (headers, record).into_response()
        }
        Ok(Ok(None)) => not_cosigned(),
        Ok(Err(error)) => Problem::internal(&error).into_response(),
        Err(problem) => problem.into_response(),
    }
}

fn plain(status: StatusCode, text: String) -> Response {
    (status, [(header::CONTENT_TYPE, TEXT)], text).into_response()
}

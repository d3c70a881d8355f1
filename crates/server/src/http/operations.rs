//! Submission of registry operations.

use axum::{
    body::{Body, Bytes},
    extract::State,
    http::{HeaderMap, Request, StatusCode},
    response::Response,
};
use data_encoding::BASE64;
use jurat_api::SubmittedOperation;
use jurat_http::Problem;
use jurat_log::{Entry, MAX_OPERATION_ENTRY_BYTES, OpaqueOperation};
use jurat_trust::SignedOperation;

use super::intake::Intake;

/// `POST /api/v1/operations`: submits a signed operation, as bytes or in JSON.
pub(crate) async fn submit(State(intake): State<Intake>, request: Request<Body>) -> Response {
    let entry_of = async |headers: &HeaderMap, body: Bytes| entry_of(headers, &body);
    jurat_http::submit_one(intake.0, request, entry_of).await
}

fn entry_of(headers: &HeaderMap, body: &[u8]) -> Result<Entry, Problem> {
    let malformed =
        |status, detail: String| Problem::new(status, "not a registry operation", detail).field("operation");
    let unreadable = |error: &dyn std::fmt::Display| malformed(StatusCode::BAD_REQUEST, error.to_string());
    let operation = if jurat_http::has_media_type(headers, "application/json") {
        let submitted: SubmittedOperation =
            serde_json::from_slice(body).map_err(|error| unreadable(&error))?;
        let bytes = BASE64.decode(submitted.operation.as_bytes()).map_err(|error| unreadable(&error))?;
        SignedOperation::decode(&bytes)
    } else {
        SignedOperation::decode(body)
    };
    let operation = operation.map_err(|error| unreadable(&error))?;
    // The registry's limit on the size of an operation is above that of the log.
    let operation = OpaqueOperation::new(operation.encode()).map_err(|error| {
        let detail = format!(
            "{error}. The limit for an operation with all its signatures is {MAX_OPERATION_ENTRY_BYTES} bytes: store long \
             content elsewhere, and put its digest into the payload"
        );
        malformed(StatusCode::PAYLOAD_TOO_LARGE, detail)
    })?;
    Ok(Entry::RegistryOperation(operation))
}

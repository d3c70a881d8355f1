//! Submission of attestations as DSSE envelopes.

use std::sync::Arc;

use axum::{
    body::Bytes,
    extract::Request,
    http::StatusCode,
    response::{IntoResponse, Response},
};
use jurat_codec::EntryBytes;
use jurat_engine::entry_of_envelope;
use jurat_log::{AttestationError, EnvelopeError, MAX_ENVELOPE_BYTES};

use crate::{
    BoxFuture, Destination, Problem,
    answer::{ndjson_response, single_response},
    has_media_type,
    submission::{SubmitOptions, options_of},
};

/// Media type of a body with an envelope on each line.
pub(crate) const NDJSON: &str = "application/x-ndjson";
/// Maximum number of attestations in one request.
const MAX_LINES: usize = 4096;
/// Memory that an attestation takes besides its envelope until its request is answered, mostly for its proof.
const BYTES_PER_ENTRY: usize = 2048;
/// Memory for the reason why a line is no attestation.
const BYTES_PER_REFUSAL: usize = 256;

/// Submits a DSSE envelope as JSON, or several as NDJSON, one per line.
pub fn submit_attestations(destination: Arc<dyn Destination>, request: Request) -> BoxFuture<Response> {
    Box::pin(async move { submit(destination, request).await.into_response() })
}

async fn submit(destination: Arc<dyn Destination>, request: Request) -> Result<Response, Problem> {
    let (parts, body) = request.into_parts();
    let SubmitOptions { wait, stamp } = options_of(&parts.uri)?;
    let (body, room) = destination.bodies().read(&parts, body).await?;
    let is_ndjson = has_media_type(&parts.headers, NDJSON);
    // The header is a part of the connection's buffer, which would otherwise stay in memory until the answer.
    drop(parts);
    let envelopes = if is_ndjson { envelopes_in(body)? } else { vec![body] };
    room.spend_on(move |mut room| async move {
        let parsed = parse_all(envelopes).await;
        room.take(
            parsed.iter().map(|line| if line.is_ok() { BYTES_PER_ENTRY } else { BYTES_PER_REFUSAL }).sum(),
        )?;
        let answers = destination.submit(parsed, wait, stamp).await?;
        Ok(if is_ndjson { ndjson_response(answers) } else { single_response(answers) })
    })
    .await
}

/// Returns the lines of a body that are not blank.
#[expect(clippy::needless_pass_by_value, reason = "the body is freed with its last line")]
fn envelopes_in(body: Bytes) -> Result<Vec<Bytes>, Problem> {
    let mut start = 0;
    let mut lines = memchr::memchr_iter(b'\n', &body)
        .chain([body.len()])
        .map(|end| &body[std::mem::replace(&mut start, end + 1)..end])
        .filter(|line| !line.iter().all(u8::is_ascii_whitespace));
    let envelopes: Vec<Bytes> = lines.by_ref().take(MAX_LINES).map(|line| body.slice_ref(line)).collect();
    match envelopes.len() + lines.count() {
        1..=MAX_LINES => Ok(envelopes),
        count => {
            let detail = format!("{count} lines; a request has 1 to {MAX_LINES}");
            Err(Problem::new(StatusCode::BAD_REQUEST, "wrong number of attestations", detail))
        }
    }
}

async fn parse_all(lines: Vec<Bytes>) -> Vec<Result<EntryBytes, Problem>> {
    let parse = |lines: Vec<Bytes>| lines.iter().map(|line| parse(line)).collect::<Vec<_>>();
    if lines.len() <= 128 && lines.iter().map(Bytes::len).sum::<usize>() <= MAX_ENVELOPE_BYTES {
        return parse(lines);
    }
    // Parsing takes some milliseconds, so it doesn't run on the threads that serve sockets.
    tokio::task::spawn_blocking(move || parse(lines)).await.unwrap_or_default()
}

fn parse(envelope: &[u8]) -> Result<EntryBytes, Problem> {
    entry_of_envelope(envelope).map_err(|error| envelope_problem(&error))
}

fn envelope_problem(error: &EnvelopeError) -> Problem {
    let status = match error {
        EnvelopeError::TooLarge(_) | EnvelopeError::Attestation(AttestationError::TooLong(_)) => {
            StatusCode::PAYLOAD_TOO_LARGE
        }
        _ => StatusCode::BAD_REQUEST,
    };
    let field = match error {
        EnvelopeError::Json(error) => error.place.as_str(),
        EnvelopeError::Base64(field) => field,
        EnvelopeError::Signatures(_) => "signatures",
        EnvelopeError::KeyId(_) => "signatures[0].keyid",
        EnvelopeError::SignatureLength(_) => "signatures[0].sig",
        EnvelopeError::Attestation(error) => match error {
            AttestationError::KeyType(_) => "signatures[0].keyid",
            AttestationError::TooLong(_) => "payload",
            _ => "payloadType",
        },
        EnvelopeError::TooLarge(_) | EnvelopeError::NotUtf8 => "the envelope",
    };
    Problem::new(status, "not an attestation", error.to_string()).field(field)
}

//! Sealed files from and to people outside the network. Only those who know a file's id can ask for it.

use std::sync::Arc;

use axum::{
    Json,
    body::Body,
    extract::{Query, State},
    http::{Request, StatusCode, Uri, header},
    response::{IntoResponse, Response},
};
use jurat_api::{ProgressJson, UploadTermsJson};
use jurat_crypto::{Digest, VerifyingKey};
use jurat_http::{Lane, Problem, Reads, headers::OCTETS};
use jurat_mail::{FileId, NotPaid};
use serde::Deserialize;

use super::MailRoutes;
use crate::bulletins::files::FileError;

/// Maximum number of chunks in an answer, which stays in memory for as long as its client takes.
const MAX_CHUNKS_SERVED: u32 = 8;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Range {
    #[serde(default)]
    from: u32,
    count: Option<u32>,
}

/// `GET /api/v1/uploads/{address}/{file}`: the price of a file, or the progress of its upload.
pub(crate) async fn terms(
    State(node): State<Arc<MailRoutes>>,
    reads: Reads,
    uri: Uri,
) -> Result<Json<UploadTermsJson>, Problem> {
    let to = address_in(&uri)?;
    let id = file_in(&uri)?;
    reads.run(Lane::Mail, move || Ok(node.bulletins.upload_terms(&to, &id)?)).await.map(Json)
}

/// `POST /api/v1/uploads/{address}/{file}`: pays for a file.
pub(crate) async fn pay(
    State(node): State<Arc<MailRoutes>>,
    reads: Reads,
    request: Request<Body>,
) -> Result<Json<ProgressJson>, Problem> {
    let (parts, body) = request.into_parts();
    let to = address_in(&parts.uri)?;
    let id = file_in(&parts.uri)?;
    let (payment, _room) = node.council.bodies().read(&parts, body).await?;
    let have =
        reads.run(Lane::Delivery, move || Ok(node.bulletins.take_payment(&to, &id, &payment)?)).await?;
    Ok(Json(ProgressJson { have }))
}

/// `POST /api/v1/files/{file}?from=`: adds chunks to a file that is paid for.
pub(crate) async fn append(
    State(node): State<Arc<MailRoutes>>,
    reads: Reads,
    request: Request<Body>,
) -> Result<Json<ProgressJson>, Problem> {
    let (parts, body) = request.into_parts();
    let id = file_in(&parts.uri)?;
    let from = range_in(&parts.uri)?.from;
    let (chunks, _room) = node.council.bodies().read(&parts, body).await?;
    let have = reads.run(Lane::Delivery, move || Ok(node.bulletins.take_chunks(&id, from, &chunks)?)).await?;
    Ok(Json(ProgressJson { have }))
}

/// `GET /api/v1/files/{file}?from=&count=`: chunks of a file.
pub(crate) async fn chunks(
    State(node): State<Arc<MailRoutes>>,
    reads: Reads,
    uri: Uri,
) -> Result<Response, Problem> {
    let id = file_in(&uri)?;
    let Range { from, count } = range_in(&uri)?;
    let count = count.unwrap_or(1).min(MAX_CHUNKS_SERVED);
    let chunks = reads
        .run(Lane::Mail, move || {
            Ok(node
                .bulletins
                .files
                .read(&id, from, count)
                .map_err(FileError::from)?
                .ok_or(FileError::Unknown)?)
        })
        .await?;
    Ok(([(header::CONTENT_TYPE, OCTETS)], chunks).into_response())
}

fn file_in(uri: &Uri) -> Result<FileId, Problem> {
    let id = uri.path().rsplit('/').next().and_then(FileId::parse);
    id.ok_or_else(|| Problem::new(StatusCode::BAD_REQUEST, "not a file", "a file's id has 72 hex digits"))
}

fn address_in(uri: &Uri) -> Result<VerifyingKey, Problem> {
    let digits = uri.path().rsplit('/').nth(1).and_then(|digits| digits.parse::<Digest>().ok());
    let key = digits.and_then(|digits| VerifyingKey::from_bytes(*digits.as_bytes()).ok());
    key.ok_or_else(|| {
        Problem::new(StatusCode::BAD_REQUEST, "not an address", "an address is a key of 64 hex digits")
    })
}

fn range_in(uri: &Uri) -> Result<Range, Problem> {
    let range = Query::try_from_uri(uri).map(|Query(range)| range);
    range.map_err(|error| Problem::new(StatusCode::BAD_REQUEST, "not a range", error.body_text()))
}

impl From<FileError> for Problem {
    fn from(error: FileError) -> Self {
        let problem = |status, title| Self::new(status, title, error.to_string());
        let unprocessable = StatusCode::UNPROCESSABLE_ENTITY;
        match error {
            FileError::Unknown => problem(StatusCode::NOT_FOUND, "no such file"),
            FileError::Forged => problem(unprocessable, "not accepted"),
            FileError::NotPaid(NotPaid::TooLong(_)) => problem(StatusCode::PAYLOAD_TOO_LARGE, "too long"),
            FileError::NotPaid(NotPaid::Cheap(price)) => problem(unprocessable, "too cheap").price(price),
            FileError::NotPaid(NotPaid::NotNow) => problem(unprocessable, "not now"),
            FileError::NotPaid(NotPaid::NoWork) => problem(unprocessable, "no work"),
            FileError::NoRoom | FileError::NotPaid(NotPaid::Full) | FileError::Disk(_) => {
                problem(StatusCode::INSUFFICIENT_STORAGE, "no room")
            }
        }
    }
}

//! Answers about submitted entries, and the responses that carry them.

use axum::{
    Json,
    body::Body,
    http::{HeaderName, HeaderValue, StatusCode, header},
    response::{IntoResponse, Response},
};
use jurat_api::log_json::ReceiptAnswer;
use jurat_council::OrderRefusal;
use jurat_crypto::Digest;
use jurat_engine::{ProvenEntry, Receipts};
use serde::{Deserialize, Serialize, Serializer};

use crate::{Problem, refusals};

/// The answer about one entry.
#[derive(Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(untagged)]
pub enum Answer {
    /// The entry is in the certified log.
    Receipt(ReceiptAnswer),
    /// Like [`Receipt`](Self::Receipt), before the receipt is written.
    #[serde(skip_deserializing, serialize_with = "serialize_proven")]
    #[cfg_attr(feature = "schema", schemars(with = "ReceiptAnswer"))]
    Proven(ProvenEntry),
    /// The entry is durable on the node.
    Accepted {
        /// Leaf hash of the entry, as 64 hex digits. Its receipt is at `/api/v1/receipts/<leaf hash>`.
        leaf_hash: String,
    },
    /// The entry was refused, or has no receipt yet.
    Refused {
        /// The reason.
        error: Problem,
    },
}

fn serialize_proven<S: Serializer>(proven: &ProvenEntry, serializer: S) -> Result<S::Ok, S::Error> {
    proven.to_answer().serialize(serializer)
}

impl Answer {
    /// Returns the header with the longest wait that one of these answers asks for.
    #[must_use]
    pub fn retry_after(answers: &[Self]) -> Option<[(HeaderName, HeaderValue); 1]> {
        let wait =
            |answer: &Self| if let Self::Refused { error } = answer { error.retry_after } else { None };
        answers.iter().filter_map(wait).max().map(|seconds| [(header::RETRY_AFTER, seconds.into())])
    }

    /// Returns the size in bytes to reserve for the answer's JSON.
    fn room(&self) -> usize {
        if let Self::Proven(proven) = self { proven.json_len() } else { 0 }
    }

    fn write_json(&self, json: &mut String) {
        match self {
            Self::Proven(proven) => proven.write_json(json),
            // This can't fail: answers consist of strings and numbers.
            _ => json.push_str(&serde_json::to_string(self).unwrap_or_default()),
        }
    }
}

/// Returns the response about a single entry, with a status of its own.
pub(crate) fn single_response(answers: Vec<Answer>) -> Response {
    const JSON: HeaderValue = HeaderValue::from_static("application/json");
    let (status, answer) = match answers.into_iter().next() {
        Some(Answer::Refused { error }) => return error.into_response(),
        Some(answer @ (Answer::Receipt(_) | Answer::Proven(_))) => (StatusCode::OK, answer),
        Some(answer @ Answer::Accepted { .. }) => (StatusCode::ACCEPTED, answer),
        None => return StatusCode::INTERNAL_SERVER_ERROR.into_response(),
    };
    let mut body = String::with_capacity(answer.room());
    answer.write_json(&mut body);
    (status, [(header::CONTENT_TYPE, JSON)], Body::from(body)).into_response()
}

/// Returns the response about several entries, one per line.
pub(crate) fn ndjson_response(answers: Vec<Answer>) -> Response {
    const NDJSON: HeaderValue = HeaderValue::from_static("application/x-ndjson");
    let mut body = String::with_capacity(answers.iter().map(Answer::room).sum());
    let retry_after = Answer::retry_after(&answers);
    for answer in answers {
        answer.write_json(&mut body);
        body.push('\n');
    }
    ([(header::CONTENT_TYPE, NDJSON)], retry_after, Body::from(body)).into_response()
}

/// Returns the receipt or the refusal of an entry, once it is certified. `why` returns the reason for a refusal,
/// if it is known. An outer error is about the node.
pub fn certified_by(
    receipts: &Receipts,
    leaf: &Digest,
    why: impl FnOnce() -> Option<OrderRefusal>,
) -> Result<Option<Result<ReceiptAnswer, Problem>>, Problem> {
    let receipt = receipts.receipt_of(leaf).map_err(|error| Problem::internal(&error))?;
    Ok(receipt.map(|receipt| {
        if receipt.is_refused { Err(refusals::of_logged(why().as_ref(), receipt)) } else { Ok(receipt) }
    }))
}

/// Answers with the result of `certified` for the entry with this leaf hash.
pub fn receipt_response(
    leaf_hash: &str,
    certified: impl FnOnce(&Digest) -> Result<Option<Result<ReceiptAnswer, Problem>>, Problem>,
) -> Response {
    let Ok(leaf) = leaf_hash.parse::<Digest>() else {
        let detail = "a leaf hash has 64 lower-case hex digits";
        return Problem::new(StatusCode::BAD_REQUEST, "not a leaf hash", detail)
            .field("leaf_hash")
            .into_response();
    };
    match certified(&leaf) {
        Ok(Some(Ok(receipt))) => Json(receipt).into_response(),
        Ok(None) => {
            let detail = "no entry with this leaf hash is logged and certified here; if one was accepted, submit it again to get its \
                          receipt or the reason against it";
            Problem::new(StatusCode::NOT_FOUND, "no such receipt", detail).into_response()
        }
        Ok(Some(Err(problem))) | Err(problem) => problem.into_response(),
    }
}

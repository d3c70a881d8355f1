//! Answers about submitted entries, and the responses that carry them.

use axum::{
    Json,
    body::Body,
    http::{HeaderValue, StatusCode, header},
    response::{IntoResponse, Response},
};
use jurat_crypto::Digest;
use jurat_engine::{ReceiptAnswer, Receipts};
use jurat_member::OrderRefusal;
use serde::{Deserialize, Serialize};

use crate::{Problem, refusals};

/// Size in bytes that the answer with a receipt rarely exceeds.
const ANSWER_BYTES: usize = 3072;

/// The answer about one entry.
#[derive(Debug, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Answer {
    /// The entry is in the certified log.
    Receipt(ReceiptAnswer),
    /// The entry is durable on the node.
    Accepted {
        /// Leaf hash of the entry. Its receipt is at `/api/v1/receipts/<leaf hash>`.
        leaf_hash: String,
    },
    /// The entry was refused, or has no receipt yet.
    Refused {
        /// The reason.
        error: Problem,
    },
}

/// Returns the response about a single entry, with a status of its own.
pub(crate) fn single_response(answers: Vec<Answer>) -> Response {
    const JSON: HeaderValue = HeaderValue::from_static("application/json");
    let (status, answer) = match answers.into_iter().next() {
        Some(Answer::Refused { error }) => return error.into_response(),
        Some(answer @ Answer::Receipt(_)) => (StatusCode::OK, answer),
        Some(answer @ Answer::Accepted { .. }) => (StatusCode::ACCEPTED, answer),
        None => return StatusCode::INTERNAL_SERVER_ERROR.into_response(),
    };
    let mut body = Vec::with_capacity(ANSWER_BYTES);
    append(&mut body, answer);
    (status, [(header::CONTENT_TYPE, JSON)], Body::from(body)).into_response()
}

/// Returns the response about several entries, one per line.
pub(crate) fn ndjson_response(answers: Vec<Answer>) -> Response {
    const NDJSON: HeaderValue = HeaderValue::from_static("application/x-ndjson");
    let receipts = answers.iter().filter(|answer| matches!(answer, Answer::Receipt(_))).count();
    let mut body = Vec::with_capacity(receipts * ANSWER_BYTES);
    for answer in answers {
        append(&mut body, answer);
        body.push(b'\n');
    }
    ([(header::CONTENT_TYPE, NDJSON)], Body::from(body)).into_response()
}

/// Appends an answer as JSON. Most of it is the receipt, which is copied line by line if it needs no other escapes.
#[expect(
    clippy::needless_bitwise_bool,
    reason = "a loop without branches is compiled to vector instructions"
)]
fn append(body: &mut Vec<u8>, mut answer: Answer) {
    let is_plain = |byte: u8| ((byte >= b' ') | (byte == b'\n')) & (byte != b'"') & (byte != b'\\');
    let text = match &mut answer {
        Answer::Receipt(ReceiptAnswer { receipt, .. })
            if receipt.bytes().fold(true, |all, byte| all & is_plain(byte)) =>
        {
            Some(std::mem::take(receipt).into_bytes())
        }
        _ => None,
    };
    // This can't fail: answers consist of strings and numbers.
    let _ = serde_json::to_writer(&mut *body, &answer);
    let Some(text) = text else { return };
    // The receipt is the last field.
    let (close, mut start) = (br#""}"#, 0);
    body.truncate(body.len() - close.len());
    for end in memchr::memchr_iter(b'\n', &text) {
        body.extend_from_slice(&text[start..end]);
        body.extend_from_slice(br"\n");
        start = end + 1;
    }
    body.extend_from_slice(&text[start..]);
    body.extend_from_slice(close);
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
            let detail = "no entry with this leaf hash is logged and certified here";
            Problem::new(StatusCode::NOT_FOUND, "no such receipt", detail).into_response()
        }
        Ok(Some(Err(problem))) | Err(problem) => problem.into_response(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn receipts_are_written_as_any_other_json() {
        for receipt in ["", "\n", "a\n\n\u{2014} b\nc", "a\"\n", "\\n", "\t\n"] {
            let answer = Answer::Receipt(ReceiptAnswer {
                is_refused: false,
                index: 1,
                leaf_hash: "00".into(),
                log_size: 2,
                batch_time: None,
                cosigners: vec!["ana".into()],
                receipt: receipt.into(),
            });
            let (expected, mut body) = (serde_json::to_vec(&answer).unwrap(), Vec::new());
            append(&mut body, answer);
            assert_eq!(body, expected, "{receipt:?}");
        }
    }
}

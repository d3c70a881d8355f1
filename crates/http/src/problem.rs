//! Error responses as problem JSON (RFC 9457).

use std::borrow::Cow;

use axum::{
    Json,
    http::{HeaderName, HeaderValue, StatusCode, header},
    response::{IntoResponse, Response},
};
use jurat_api::log_json::ReceiptAnswer;
use serde::{Deserialize, Serialize};

/// An error response, with advice for the caller.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Problem {
    /// URI of the kind of problem, for programs. It is derived from the title, which therefore never changes.
    #[serde(rename = "type", default = "unknown_kind")]
    pub kind: Box<str>,
    /// Short description of the kind of problem.
    pub title: Cow<'static, str>,
    /// The HTTP status, at least 400 and at most 599. In a line of NDJSON, it is that of this line alone.
    pub status: u16,
    /// Description of this occurrence, with advice.
    pub detail: String,
    /// The invalid field of the request, such as `payload.subject[0].digest`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub field: Option<Box<str>>,
    /// Receipt of the entry, if it is in the log as refused.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub logged: Option<Box<ReceiptAnswer>>,
    /// The effort that a bulletin must promise now, if this one promises too little. With status 402, the zero bits
    /// of the stamp that the request needs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub price: Option<u32>,
    /// Number of seconds after which to retry.
    #[serde(skip)]
    pub retry_after: Option<u32>,
}

impl Problem {
    /// Creates a problem, whose type follows from its title.
    pub fn new(status: StatusCode, title: &'static str, detail: impl Into<String>) -> Self {
        Self {
            kind: kind_of(title).into(),
            title: title.into(),
            status: status.as_u16(),
            detail: detail.into(),
            field: None,
            logged: None,
            price: None,
            retry_after: None,
        }
    }

    /// Names the invalid field of the request.
    #[must_use]
    pub fn field(mut self, field: impl Into<Box<str>>) -> Self {
        self.field = Some(field.into());
        self
    }

    /// Names the effort that a bulletin has to promise.
    #[must_use]
    pub const fn price(mut self, effort: u32) -> Self {
        self.price = Some(effort);
        self
    }

    /// Adds the header `Retry-After`.
    #[must_use]
    pub const fn retry_after(mut self, seconds: u32) -> Self {
        self.retry_after = Some(seconds);
        self
    }

    /// Returns true if only this writer has to wait, while the node serves others.
    #[must_use]
    pub fn is_about_writer(&self) -> bool {
        matches!(&*self.title, "allowance used up" | "no room for strangers")
    }

    /// Creates the answer to an internal error, such as an unreadable log. The caller can't do anything about
    /// it.
    pub fn internal(error: &dyn std::fmt::Display) -> Self {
        tracing::error!(%error, "a request failed");
        Self::new(StatusCode::INTERNAL_SERVER_ERROR, "the node can't read its log", error.to_string())
    }
}

/// Returns the URI of a kind of problem, such as `urn:jurat:problem:not-an-attestation` for "not an
/// attestation".
fn kind_of(title: &str) -> String {
    let words = title.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    format!("urn:jurat:problem:{}", words.collect::<Vec<_>>().join("-"))
}

/// Returns the default type of a problem in RFC 9457.
fn unknown_kind() -> Box<str> {
    "about:blank".into()
}

impl IntoResponse for Problem {
    fn into_response(self) -> Response {
        const PROBLEM: HeaderValue = HeaderValue::from_static("application/problem+json");
        const TYPE: HeaderName = header::CONTENT_TYPE;
        let status = StatusCode::from_u16(self.status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
        let retry_after = self.retry_after;
        let mut response = (status, Json(self)).into_response();
        response.headers_mut().insert(TYPE, PROBLEM);
        if let Some(seconds) = retry_after {
            response.headers_mut().insert(header::RETRY_AFTER, seconds.into());
        }
        response
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_problem_has_a_type_also_if_another_version_left_it_out() {
        let problem = Problem::new(StatusCode::BAD_REQUEST, "the node can't read its log", "why");
        let json = serde_json::to_value(&problem).unwrap();
        assert_eq!(json["type"], "urn:jurat:problem:the-node-can-t-read-its-log");
        let told: Problem = serde_json::from_str(r#"{"title":"t","status":400,"detail":"d"}"#).unwrap();
        assert_eq!(&*told.kind, "about:blank");
    }
}

//! The node's HTTP client in the form that `object_store` requires, so that publishing has the same proxy, roots and
//! retries as everything else.

use std::time::Duration;

use http_body_util::{BodyExt, Full, Limited};
use hyper::{Method, Request, Response, StatusCode, body::Bytes, header};
use jurat_client::{
    Next, Servers,
    outgoing::{Outgoing, root_cause},
    retry_after,
};
use jurat_log::{MAX_ENTRY_BYTES, TILE_WIDTH};
use object_store::{
    ClientOptions,
    client::{HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpService},
};
use tokio::time::{sleep, timeout};

use super::progress::PublishProgress;

/// Maximum size of an answer in bytes: that of a bundle, which is larger than any page.
const MAX_ANSWER_BYTES: usize = TILE_WIDTH * (2 + MAX_ENTRY_BYTES);
/// Minimum speed in bytes per second. A large file gets additional time at this speed.
const LEAST_BYTES_PER_SECOND: usize = 16 * 1024;
/// Times after which a request without a response is sent again, if receipts wait for it. Both are well below the time
/// after which the engine reports an outage.
const HEDGE_AFTER: [Duration; 2] = [Duration::from_secs(2), Duration::from_secs(5)];
/// Speed in bytes per second at which an upload is not overdue yet. A second one would only compete for a slow link.
const USUAL_BYTES_PER_SECOND: usize = 128 * 1024;
/// Maximum length of a store's error message in characters.
const MAX_REASON: usize = 200;

/// The reason why a request has failed.
#[derive(Clone, Debug, thiserror::Error)]
pub(super) enum StoreError {
    /// `code` is the store's name for the error, such as `AccessDenied`.
    #[error("the store answers {status}{reason}")]
    Refused { status: StatusCode, code: Option<String>, reason: String, retry_after: Duration },
    #[error("{0}")]
    Other(String),
}

impl StoreError {
    /// Finds the reason in an error of the library, whose own text may quote a URL with a token.
    pub(super) fn of(error: &object_store::Error) -> Self {
        let mut causes = std::iter::successors(Some(error as &dyn std::error::Error), |cause| cause.source());
        let own = causes.find_map(|cause| cause.downcast_ref::<Self>()).cloned();
        own.unwrap_or_else(|| Self::Other(root_cause(error).chars().take(MAX_REASON).collect()))
    }
}

/// The way to a folder of a store.
#[derive(Clone, Debug)]
pub(super) struct Endpoint {
    pub(super) outgoing: Outgoing,
    pub(super) url: Servers,
    pub(super) patience: Duration,
    /// True if receipts wait for the requests.
    pub(super) is_synchronous: bool,
}

/// Sends the requests of one store. It follows no redirects, because a signature covers the host and the path.
#[derive(Clone, Debug)]
pub(super) struct Transport {
    pub(super) endpoint: Endpoint,
    pub(super) progress: PublishProgress,
}

/// A write that may still take effect. It is reported if it is dropped before the store has responded.
struct Unanswered<'a> {
    name: Option<String>,
    progress: &'a PublishProgress,
}

impl Drop for Unanswered<'_> {
    fn drop(&mut self) {
        if let Some(name) = self.name.take() {
            self.progress.unanswered(name);
        }
    }
}

impl Transport {
    async fn attempt(&self, request: &Request<Bytes>) -> (Result<Response<Bytes>, StoreError>, Next) {
        let patience = self.endpoint.patience
            + Duration::from_secs((request.body().len() / LEAST_BYTES_PER_SECOND) as u64);
        let late = |_| Err(format!("no answer within {} s", patience.as_secs()));
        let answer = match timeout(patience, self.hedged(request)).await.unwrap_or_else(late) {
            Ok(answer) => answer,
            Err(reason) => return (Err(StoreError::Other(reason)), Next::Again),
        };

        let status = answer.status();
        let has = |name| request.headers().contains_key(name);
        let is_expected = match status {
            StatusCode::NOT_FOUND => request.method() != Method::PUT || has(header::IF_MATCH),
            StatusCode::CONFLICT | StatusCode::PRECONDITION_FAILED => {
                has(header::IF_MATCH) || has(header::IF_NONE_MATCH)
            }
            status => status.is_success(),
        };
        if is_expected {
            return (Ok(answer), Next::Done);
        }

        let next = match Next::after(&answer) {
            // S3 asks its clients to repeat a request after an internal error.
            Next::Elsewhere if status == StatusCode::INTERNAL_SERVER_ERROR => Next::Again,
            next => next,
        };
        let xml = String::from_utf8_lossy(answer.body());
        let (code, mut reason) = (element(&xml, "Code"), explanation(&xml));
        // A wrong key or signature has this status too, with another code.
        if status == StatusCode::FORBIDDEN && (reason.is_empty() || code == Some("AccessDenied")) {
            reason = format!(
                "{}; the credentials need {}",
                reason.trim_end_matches('.'),
                permission_for(request.method())
            );
        }
        (
            Err(StoreError::Refused {
                status,
                code: code.map(Into::into),
                reason,
                retry_after: retry_after(answer.headers()),
            }),
            next,
        )
    }

    /// Returns the first result of a request and its repetitions. An overdue request stays open, since it may only be slow.
    async fn hedged(&self, request: &Request<Bytes>) -> Result<Response<Bytes>, String> {
        let upload = Duration::from_secs((request.body().len() / USUAL_BYTES_PER_SECOND) as u64);
        let again = async |delay: Duration| {
            sleep(delay + upload).await;
            self.progress.retried();
            self.exchange(request).await
        };
        let repeats = if self.endpoint.is_synchronous {
            hedges(request, self.changed_by(request).as_deref())
        } else {
            [false; 2]
        };
        tokio::select! {
            answer = self.exchange(request) => answer,
            answer = again(HEDGE_AFTER[0]), if repeats[0] => answer,
            answer = again(HEDGE_AFTER[1]), if repeats[1] => answer,
        }
    }

    /// Returns the file that a request changes, if a synchronous copy depends on it.
    fn changed_by(&self, request: &Request<Bytes>) -> Option<String> {
        if !self.endpoint.is_synchronous || request.method() == Method::GET {
            return None;
        }
        let url = request.uri().to_string();
        Some(url.strip_prefix(self.endpoint.url.preferred())?.trim_start_matches('/').to_owned())
    }

    async fn exchange(&self, request: &Request<Bytes>) -> Result<Response<Bytes>, String> {
        let mut write = Unanswered { name: self.changed_by(request), progress: &self.progress };
        let answer = self.endpoint.outgoing.request(request.clone().map(Full::new)).await;
        let (mut head, body) = answer.map_err(|error| root_cause(&error))?.into_parts();
        // A gateway that gives up does not cancel the request behind it.
        if !head.status.is_server_error() {
            write.name = None;
        }
        let body = Limited::new(body, MAX_ANSWER_BYTES)
            .collect()
            .await
            .map_err(|error| error.to_string())?
            .to_bytes();
        // The library needs the length, which an answer in chunks lacks.
        head.headers.insert(header::CONTENT_LENGTH, body.len().into());
        Ok(Response::from_parts(head, body))
    }
}

#[async_trait::async_trait]
impl HttpService for Transport {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let (head, body) = request.into_parts();
        let request = Request::from_parts(head, body.collect().await?.to_bytes());

        let mut is_repeated = false;
        let attempt = |_| {
            if std::mem::replace(&mut is_repeated, true) {
                self.progress.retried();
            }
            self.attempt(&request)
        };
        let answer = self.endpoint.url.ask(self.endpoint.patience, attempt).await;
        Ok(answer.map_err(|error| HttpError::new(HttpErrorKind::Unknown, error))?.map(Into::into))
    }
}

impl HttpConnector for Transport {
    fn connect(&self, _: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(self.clone()))
    }
}

/// Returns for each of [`HEDGE_AFTER`] whether a request is repeated then. `changed` is the file that it changes.
fn hedges(request: &Request<Bytes>, changed: Option<&str>) -> [bool; 2] {
    let Some(name) = changed else { return [true; 2] };
    // Two attempts of the probe could refuse each other, and so deny the store's conditions.
    if name.starts_with("probe-") {
        return [false; 2];
    }
    // Without a condition, the slower attempt may undo a later write, so only a long silence is worth that risk.
    let has_condition =
        [header::IF_MATCH, header::IF_NONE_MATCH].iter().any(|name| request.headers().contains_key(name));
    [has_condition || (request.method() == Method::PUT && name.starts_with("tile/")), true]
}

/// Returns the permissions that a request needs, by their names in S3.
fn permission_for(method: &Method) -> &'static str {
    match *method {
        Method::PUT => "s3:PutObject, and s3:GetObject for conditional writes",
        Method::DELETE => "s3:DeleteObject",
        _ => "s3:GetObject, and s3:ListBucket to learn that a file is missing",
    }
}

/// Extracts the error message from the XML of a store's answer.
fn explanation(xml: &str) -> String {
    let parts = ["Code", "Message"].into_iter().filter_map(|name| element(xml, name));
    let text: String = parts.map(|part| format!(": {part}")).collect();
    text.chars().filter(|char| !char.is_control()).take(MAX_REASON).collect()
}

fn element<'a>(xml: &'a str, name: &str) -> Option<&'a str> {
    Some(xml.split_once(&format!("<{name}>"))?.1.split_once("</")?.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_request_that_can_undo_nothing_is_repeated_early() {
        for (method, condition, changed, expected) in [
            (Method::GET, None, None, [true, true]),
            (Method::PUT, None, Some("tile/0/000"), [true, true]),
            (Method::PUT, Some(header::IF_MATCH), Some("checkpoint"), [true, true]),
            (Method::PUT, Some(header::IF_NONE_MATCH), Some("decisions/1"), [true, true]),
            (Method::PUT, None, Some("decisions/0"), [false, true]),
            (Method::DELETE, None, Some("tile/entries/000"), [false, true]),
            (Method::PUT, Some(header::IF_NONE_MATCH), Some("probe-0"), [false, false]),
        ] {
            let mut request = Request::builder().method(&method).body(Bytes::new()).unwrap();
            request.headers_mut().extend(condition.map(|name| (name, header::HeaderValue::from_static("*"))));
            assert_eq!(hedges(&request, changed), expected, "{method} {changed:?}");
        }
    }

    #[test]
    fn a_store_explains_itself_briefly() {
        let xml = "<?xml version=\"1.0\"?>\n<Error><Code>AccessDenied</Code><Message>Access\nDenied</Message></Error>";
        assert_eq!(explanation(xml), ": AccessDenied: AccessDenied");
        assert_eq!(explanation("<html>"), "");
        assert_eq!(explanation(&format!("<Code>{}</Code>", "x".repeat(1_000))).len(), MAX_REASON);
    }
}

//! Requests, and the step that each response to one calls for.

use http_body_util::Full;
use hyper::{Method, StatusCode, body::Bytes, header};

use super::{Answer, ClientError, RefusalKind};
use crate::outgoing::failover::{Kind, Next};

/// A request for [`Client::send`](crate::Client::send). Any node of the log can serve it.
#[derive(Clone)]
#[must_use]
pub struct Request<'a> {
    pub(super) path: &'a str,
    /// Type and content of a POST.
    pub(super) body: Option<(&'a str, Bytes)>,
    /// True if the time limit starts anew whenever the answer makes progress.
    pub(super) is_patient: bool,
    /// True if any response ends the request.
    pub(super) is_optional: bool,
    /// Tells whether a successful answer leaves nothing to ask other nodes for.
    pub(super) is_complete: &'a (dyn Fn(&[u8]) -> bool + Sync),
}

impl<'a> Request<'a> {
    /// A GET request for a path, such as `/status`.
    pub fn get(path: &'a str) -> Self {
        Self { path, body: None, is_patient: false, is_optional: false, is_complete: &|_| true }
    }

    /// A POST request.
    pub fn post(path: &'a str, content_type: &'a str, body: Vec<u8>) -> Self {
        Self { body: Some((content_type, body.into())), ..Self::get(path) }
    }

    /// Marks a request with a long response. The other nodes are asked too, until a successful one `is_complete`.
    ///
    /// The time limit covers sending and waiting. It starts anew when the response begins, and with every 64 KiB of it.
    pub fn until(self, is_complete: &'a (dyn Fn(&[u8]) -> bool + Sync)) -> Self {
        Self { is_patient: true, is_complete, ..self }
    }

    /// Marks a request that others can replace. After a refusal, it is neither repeated nor sent to another node.
    pub fn optional(self) -> Self {
        Self { is_optional: true, ..self }
    }

    pub(super) fn to(&self, node: &str) -> Result<hyper::Request<Full<Bytes>>, ClientError> {
        let request = hyper::Request::builder().uri(format!("{node}{}", self.path));
        let request = match &self.body {
            None => request.body(Full::default()),
            Some((content_type, body)) => request
                .method(Method::POST)
                .header(header::CONTENT_TYPE, *content_type)
                .body(Full::new(body.clone())),
        };
        request.map_err(|error| ClientError::Address(error.to_string()))
    }

    /// Corrects the step that the status of an answer calls for.
    pub(super) fn next(&self, answer: &Answer, by_status: Next) -> Next {
        if self.is_optional {
            Next::Done
        } else if by_status == Next::Done && answer.is_foreign(self.path) {
            Next::Down
        } else if answer.status.is_success() && !(self.is_complete)(&answer.body) {
            Next::Elsewhere
        } else if answer.status == StatusCode::NOT_FOUND && answer.refusal().kind() == RefusalKind::NoSuchPath
        {
            // A follower can have the largest checkpoint, but only members serve the registry.
            Next::Missing
        } else if answer.price().is_some() || self.path == "/readyz" {
            // A higher price, or "not ready", is the news that the caller asked for.
            Next::Done
        } else if by_status == Next::Done && answer.status.is_client_error() && self.may_be_repeated() {
            Next::Refused
        } else {
            self.after_failure(by_status)
        }
    }

    pub(super) fn kind(&self) -> Kind {
        match &self.body {
            None => Kind::Read,
            Some((_, body)) if self.may_be_repeated() => Kind::Submission(body.len()),
            Some(_) => Kind::Exclusive,
        }
    }

    /// Returns false for a message, which a node would refuse as a replay. A log takes an entry only once, however often
    /// and wherever it is submitted.
    pub(super) fn may_be_repeated(&self) -> bool {
        self.body.is_none() || !self.path.starts_with("/api/v1/messages")
    }

    /// Keeps a message from being sent again if it may have arrived.
    pub(super) fn after_failure(&self, next: Next) -> Next {
        if next == Next::Again && !self.may_be_repeated() { Next::Down } else { next }
    }
}

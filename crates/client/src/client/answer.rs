//! Responses of any status.

use std::time::Duration;

use hyper::{StatusCode, body::Bytes};

use super::{Problem, Refusal};
use crate::outgoing::impostor::{is_foreign_content, is_web_page};

/// A response of any status, from [`Client::send`](crate::Client::send).
#[derive(Debug)]
#[non_exhaustive]
pub struct Answer {
    /// The HTTP status.
    pub status: StatusCode,
    /// The whole body.
    pub body: Bytes,
    /// The delay that the header `Retry-After` asks for.
    pub retry_after: Option<Duration>,
}

impl Answer {
    /// Wraps a response that has no `Retry-After`.
    #[must_use]
    pub const fn new(status: StatusCode, body: Bytes) -> Self {
        Self { status, body, retry_after: None }
    }

    /// Returns the body of a successful response, or the refusal.
    pub fn success(self) -> Result<Bytes, Refusal> {
        if self.status.is_success() { Ok(self.body) } else { Err(self.refusal()) }
    }

    /// Reads the response as a refusal, whatever its status.
    #[must_use]
    pub fn refusal(&self) -> Refusal {
        let mut problem = self.problem();
        // RFC 9457 lets a problem leave out its status.
        if problem.status == 0 {
            problem.status = self.status.as_u16();
        }
        Refusal::new(problem, self.retry_after)
    }

    /// Returns true if no node would give this answer. A node explains every refusal with a [`Problem`].
    pub(super) fn is_foreign(&self, path: &str) -> bool {
        if self.status.is_success() {
            is_foreign_content(path, &self.body)
        } else {
            serde_json::from_slice::<Problem>(&self.body).is_err()
        }
    }

    /// Returns the required price if the node refused a bulletin as too cheap.
    #[must_use]
    pub fn price(&self) -> Option<u32> {
        self.status.is_client_error().then(|| self.problem().price).flatten()
    }

    fn problem(&self) -> Problem {
        serde_json::from_slice(&self.body).unwrap_or_else(|_| Problem {
            title: format!("the node answered {}", self.status),
            detail: match self.status {
                StatusCode::UNAUTHORIZED => {
                    "it needs the right password, as USER:PASSWORD@ before the host in its URL".into()
                }
                _ if is_web_page(&self.body) => {
                    "this web page comes from a proxy, or from a server that is no node".into()
                }
                _ => String::from_utf8_lossy(&self.body).chars().take(200).collect(),
            },
            field: None,
            price: None,
            status: self.status.as_u16(),
        })
    }
}

//! Downloads from addresses that somebody else chose. No request goes to an origin that the user has not allowed.

use std::time::Duration;

use http_body_util::{BodyExt as _, Full, LengthLimitError, Limited};
use hyper::{Request, StatusCode, body::Bytes};
use tokio::time::timeout;
use url::Url;

use super::{
    Outgoing,
    redirect::{MAX_REDIRECTS, target},
    root_cause,
};

/// The reason why a file was not downloaded.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum NotFetched {
    /// The address, or a redirect, leads to this origin, which is not allowed.
    #[error("it leads to {0}, from which files may not be fetched")]
    Origin(String),
    /// Anything else went wrong.
    #[error("{0}")]
    Failed(String),
}

/// Returns the origin of an HTTP or HTTPS URL in its one spelling. A URL with a password has none.
pub fn origin_of(url: &str) -> Option<String> {
    let url = Url::parse(url).ok()?;
    let has_login = !url.username().is_empty() || url.password().is_some();
    (matches!(url.scheme(), "http" | "https") && !has_login).then(|| url.origin().ascii_serialization())
}

impl Outgoing {
    /// Downloads at most `limit` bytes within `patience`, only from these `origins`.
    pub async fn fetch_within(
        &self,
        origins: &[String],
        url: &str,
        limit: usize,
        patience: Duration,
    ) -> Result<Bytes, NotFetched> {
        let late = NotFetched::Failed(format!("it did not arrive within {} s", patience.as_secs()));
        timeout(patience, self.follow_within(origins, url, limit)).await.unwrap_or(Err(late))
    }

    async fn follow_within(&self, origins: &[String], url: &str, limit: usize) -> Result<Bytes, NotFetched> {
        let malformed = || NotFetched::Failed("it is not the address of a public file".into());
        // The request goes to the URL as it was checked, since two parsers may find different hosts in one text.
        let mut url = Url::parse(url).map_err(|_| malformed())?.to_string();
        for _ in 0..=MAX_REDIRECTS {
            let origin = origin_of(&url).ok_or_else(malformed)?;
            if !origins.contains(&origin) {
                return Err(NotFetched::Origin(origin));
            }

            let request = Request::get(&url).body(Full::default()).map_err(|_| malformed())?;
            let from = request.uri().clone();
            let answer =
                self.request(request).await.map_err(|error| NotFetched::Failed(root_cause(&error)))?;
            if let Some(next) = target(&from, &answer) {
                url = next.to_string();
                continue;
            }
            if answer.status() != StatusCode::OK {
                return Err(NotFetched::Failed(format!("the answer is {}", answer.status())));
            }

            return match Limited::new(answer.into_body(), limit).collect().await {
                Ok(body) => Ok(body.to_bytes()),
                Err(error) if error.is::<LengthLimitError>() => {
                    Err(NotFetched::Failed(format!("it has more than {limit} bytes")))
                }
                Err(error) => Err(NotFetched::Failed(root_cause(&*error))),
            };
        }
        Err(NotFetched::Failed(format!("it redirects more than {MAX_REDIRECTS} times")))
    }
}

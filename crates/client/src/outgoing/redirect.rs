//! Redirects. A server may move, but it may not use that to weaken or misdirect a request.

use std::net::IpAddr;

use http_body_util::Full;
use hyper::{
    Request, Response, StatusCode, Uri,
    body::{Bytes, Incoming},
    header,
};
use jurat_link::is_onion;
use url::Url;

use super::{
    Outgoing, TlsError,
    connector::{ConnectError, port_of},
    failover::Next,
    password,
    proxy::{address_of, is_loopback},
    reticulum::is_destination,
    root_cause,
};

/// Maximum number of redirects that one request follows.
pub(super) const MAX_REDIRECTS: usize = 5;

const IS_IT_RUNNING: &str = "is it running?";
/// The question about a port whose program hangs up, or speaks another protocol.
const IS_IT_HTTP: &str = "is this the address of its HTTP port?";

/// The reason why a request has no answer.
#[derive(Debug, thiserror::Error)]
#[error("{reason}")]
#[non_exhaustive]
pub struct SendError {
    /// The reason, for people.
    pub reason: String,
    /// The prospects of another attempt.
    pub next: Next,
    /// The question that most likely leads to the cause, unless the reason names it.
    pub(crate) question: Option<&'static str>,
}

impl SendError {
    /// Creates an error that another attempt would not mend.
    pub fn down(reason: impl Into<String>) -> Self {
        Self { reason: reason.into(), next: Next::Down, question: Some(IS_IT_RUNNING) }
    }

    /// Creates the error of a connection that broke.
    pub fn broken(error: &dyn std::error::Error) -> Self {
        Self { reason: root_cause(error), next: Next::Again, question: Some(IS_IT_HTTP) }
    }

    fn of_connection(error: &dyn std::error::Error) -> Self {
        let question = match error.source().and_then(|cause| cause.downcast_ref()) {
            Some(ConnectError::Tls(TlsError::Handshake { .. })) => Some(IS_IT_HTTP),
            Some(ConnectError::Tls(_)) => None,
            _ => Some(IS_IT_RUNNING),
        };
        Self { question, ..Self::down(root_cause(error)) }
    }
}

impl Outgoing {
    /// Like [`request`](Self::request), but follows redirects.
    pub async fn send(&self, mut request: Request<Full<Bytes>>) -> Result<Response<Incoming>, SendError> {
        password::move_to_header(&mut request);
        for _ in 0..=MAX_REDIRECTS {
            let answer = self.request(request.clone()).await.map_err(|error| {
                if error.is_connect() { SendError::of_connection(&error) } else { SendError::broken(&error) }
            })?;
            let Some(to) = target(request.uri(), &answer) else { return Ok(answer) };

            let around = self.routes.goes_around(request.uri(), &to).then_some("would go around the proxy");
            if let Some(fault) = fault(&request, answer.status(), &to).or(around) {
                return Err(SendError::down(format!("it redirects to {to}, which {fault}")));
            }
            if !keeps_password(request.uri(), &to) {
                request.headers_mut().remove(header::AUTHORIZATION);
            }
            *request.uri_mut() = to;
        }
        Err(SendError::down(format!("it redirects more than {MAX_REDIRECTS} times")))
    }
}

/// Returns the URL to which an answer redirects.
pub(super) fn target<B>(from: &Uri, answer: &Response<B>) -> Option<Uri> {
    let is_redirect = matches!(answer.status().as_u16(), 301..=303 | 307 | 308);
    let location = answer.headers().get(header::LOCATION).filter(|_| is_redirect)?.to_str().ok()?;
    let mut to = Url::parse(&from.to_string()).ok()?.join(location).ok()?;
    to.set_password(None).and(to.set_username("")).ok()?;
    to.as_str().parse().ok().filter(|_| matches!(to.scheme(), "http" | "https"))
}

/// Returns the reason not to follow a redirect.
fn fault<B>(request: &Request<B>, status: StatusCode, to: &Uri) -> Option<&'static str> {
    let is_encrypted = |url: &Uri| {
        url.scheme_str() == Some("https")
            || url.host().is_some_and(|host| is_onion(host) || is_destination(host))
    };
    let from = request.uri();
    if is_encrypted(from) && !is_encrypted(to) {
        Some("is not encrypted")
    } else if scope(to) < scope(from) {
        Some("is an internal address")
    } else if !request.method().is_safe() && !matches!(status.as_u16(), 307 | 308) {
        Some("gets a submission only if you name it, or by a redirect with status 307 or 308")
    } else {
        None
    }
}

/// Returns true if both URLs name one server, or the second is the first with TLS.
fn keeps_password(from: &Uri, to: &Uri) -> bool {
    let is_same_host = from.host().zip(to.host()).is_some_and(|(from, to)| from.eq_ignore_ascii_case(to));
    is_same_host && (port_of(from) == port_of(to) || (port_of(from), port_of(to)) == (80, 443))
}

/// The part of the network from which a host can be reached, as far as its spelling shows.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Scope {
    Link,
    Machine,
    Site,
    World,
}

fn scope(url: &Uri) -> Scope {
    let host = url.host().unwrap_or_default();
    match address_of(host) {
        _ if is_loopback(host) => Scope::Machine,
        Some(IpAddr::V4(address)) if address.is_link_local() => Scope::Link,
        Some(IpAddr::V6(address)) if address.is_unicast_link_local() => Scope::Link,
        Some(IpAddr::V4(address)) if address.is_private() => Scope::Site,
        Some(IpAddr::V6(address)) if address.is_unique_local() => Scope::Site,
        _ => Scope::World,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_redirect_neither_weakens_nor_misdirects() {
        for (method, from, status, location, expected) in [
            ("GET", "https://a.example/x/y", 301, "../z", "with password"),
            ("POST", "http://a.example/x", 308, "https://a.example/x", "with password"),
            ("GET", "https://a.example", 302, "//b.example", "without"),
            ("GET", "https://a.example", 302, "https://a.example:8443", "without"),
            ("GET", "https://a.example", 302, "http://a.example", "is not encrypted"),
            ("GET", "http://a.onion", 302, "http://a.example", "is not encrypted"),
            ("GET", "http://a.example", 302, "http://0x7f.1", "is an internal"),
            ("GET", "http://a.example", 302, "http://[::ffff:127.0.0.1]", "is an internal"),
            ("POST", "http://a.example", 302, "/login", "gets a submission only"),
        ] {
            let request = Request::builder().method(method).uri(from).body(()).unwrap();
            let answer = Response::builder().status(status).header("location", location).body(()).unwrap();
            let to = target(request.uri(), &answer).unwrap();
            let followed = if keeps_password(request.uri(), &to) { "with password" } else { "without" };
            assert!(
                fault(&request, answer.status(), &to).unwrap_or(followed).starts_with(expected),
                "{location}"
            );
        }
    }
}

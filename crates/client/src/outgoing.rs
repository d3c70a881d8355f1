//! Requests to other machines over HTTP and HTTPS, directly or through a proxy. The node and the commands
//! share this client.

pub(crate) mod confined;
mod connector;
pub(crate) mod failover;
pub(crate) mod impostor;
pub(crate) mod known_nodes;
pub(crate) mod password;
pub(crate) mod progress;
pub(crate) mod proxy;
pub(crate) mod redirect;
pub(crate) mod reticulum;
pub(crate) mod silence;
mod tls;

use std::{net::SocketAddr, path::PathBuf, sync::Arc, time::Duration};

use http_body_util::{BodyExt as _, Full, Limited};
use hyper::{
    Request, Response, StatusCode,
    body::{Bytes, Incoming},
    header::{self, HeaderValue},
};
use hyper_util::{
    client::legacy::{Client, Error},
    rt::TokioExecutor,
};
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

pub use jurat_link::Dialer;
pub use tls::{CertificateFault, TlsError};

use connector::Connector;
use proxy::Routes;
use tls::Tls;

/// Some firewalls refuse requests that name no program.
const USER_AGENT: HeaderValue = HeaderValue::from_static(concat!("jurat/", env!("CARGO_PKG_VERSION")));

/// Settings for outgoing connections.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OutgoingConfig {
    /// File of root certificates (PEM) to trust for `https`, in addition to those of the machine.
    #[serde(default)]
    pub roots: Option<PathBuf>,
    /// A SOCKS5 proxy, such as Tor's. If set, all outgoing connections go through it, including those to
    /// members and to the sources of mirrored logs, and only the proxy resolves names. If it is not set, HTTP requests
    /// obey `HTTPS_PROXY`, `HTTP_PROXY`, `ALL_PROXY` and `NO_PROXY`.
    #[serde(default)]
    pub proxy: Option<SocketAddr>,
}

/// An HTTP client. Clones share their connections.
#[derive(Clone, Debug)]
pub struct Outgoing {
    client: Client<Connector, Full<Bytes>>,
    routes: Arc<Routes>,
}

impl Outgoing {
    /// Creates a client. Each connection, including its TLS handshake, has to be established within
    /// `timeout`.
    pub fn new(config: &OutgoingConfig, timeout: Duration) -> Result<Self, TlsError> {
        Self::with_timeouts(config, timeout, timeout)
    }

    /// Like [`new`](Self::new), with a time limit of its own for the TCP connection to the server or the proxy.
    pub(crate) fn with_timeouts(
        config: &OutgoingConfig,
        tcp_timeout: Duration,
        timeout: Duration,
    ) -> Result<Self, TlsError> {
        let routes = Arc::new(Routes::new(config.proxy));
        let tls = Arc::new(Tls::new(config.roots.as_deref())?);
        let connector = Connector { routes: routes.clone(), tls, tcp_timeout, timeout };
        let mut builder = Client::builder(TokioExecutor::new());
        if jurat_os::descriptors::lacks_descriptors() {
            builder.pool_max_idle_per_host(0);
        }
        Ok(Self { client: builder.build(connector), routes })
    }

    /// Returns true if `other` may be asked in place of `named` without leaving a proxy.
    pub(crate) fn may_stand_in(&self, named: &str, other: &str) -> bool {
        matches!((named.parse(), other.parse()), (Ok(named), Ok(other)) if !self.routes.goes_around(&named, &other))
    }

    /// Sends a request, follows redirects, and returns the status and body of the answer, which may have at most `limit` bytes
    /// and has to arrive within `patience`. An error is a reason for people.
    pub async fn exchange(
        &self,
        request: Request<Full<Bytes>>,
        patience: Duration,
        limit: usize,
    ) -> Result<(StatusCode, Bytes), String> {
        let patience = reticulum::Line::to(&request.uri().to_string()).extend(patience, 0);
        let exchange = async {
            let answer = self.send(request).await.map_err(|error| error.reason)?;
            let status = answer.status();
            let body = Limited::new(answer.into_body(), limit).collect().await;
            Ok((status, body.map_err(|error| error.to_string())?.to_bytes()))
        };
        let late = |_| Err(format!("no answer within {} s", patience.as_secs()));
        timeout(patience, exchange).await.unwrap_or_else(late)
    }

    /// Sends a request and returns the answer as soon as its header has arrived.
    pub async fn request(&self, mut request: Request<Full<Bytes>>) -> Result<Response<Incoming>, Error> {
        password::move_to_header(&mut request);
        request.headers_mut().entry(header::USER_AGENT).or_insert(USER_AGENT);
        if let Ok(Some(proxy)) = self.routes.to(request.uri())
            && let Some(login) = proxy.authorization().filter(|_| proxy.forwards(request.uri()))
        {
            request.headers_mut().insert(header::PROXY_AUTHORIZATION, login);
        }
        self.client.request(request).await
    }
}

/// Returns the message of the innermost error, such as "connection refused".
pub fn root_cause(error: &dyn std::error::Error) -> String {
    let mut cause = error;
    while let Some(source) = cause.source() {
        cause = source;
    }
    cause.to_string()
}

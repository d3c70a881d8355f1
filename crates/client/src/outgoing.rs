//! Requests to other machines over HTTP and HTTPS, directly or through a proxy. The node and the commands
//! share this client.

mod connector;
mod dialer;
mod tls;

use std::{net::SocketAddr, path::PathBuf, time::Duration};

use http_body_util::{BodyExt as _, Full, Limited};
use hyper::{
    Request, Response, StatusCode,
    body::{Bytes, Incoming},
};
use hyper_util::{
    client::legacy::{Client, Error},
    rt::TokioExecutor,
};
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

pub use dialer::Dialer;
pub use tls::{CertificateFault, TlsError};

use connector::Connector;

/// Settings for outgoing connections.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OutgoingConfig {
    /// File of root certificates (PEM) to trust for `https`, in addition to those of the machine.
    #[serde(default)]
    pub roots: Option<PathBuf>,
    /// A SOCKS5 proxy, such as Tor's. If set, all outgoing connections go through it, including those to
    /// members and to the sources of mirrored logs, and only the proxy resolves names.
    #[serde(default)]
    pub proxy: Option<SocketAddr>,
}

/// An HTTP client. Clones share their connections.
#[derive(Clone, Debug)]
pub struct Outgoing(Client<Connector, Full<Bytes>>);

impl Outgoing {
    /// Creates a client. Each connection, including its TLS handshake, has to be established within
    /// `timeout`.
    pub fn new(config: &OutgoingConfig, timeout: Duration) -> Result<Self, TlsError> {
        let connector = Connector::new(config, timeout)?;
        Ok(Self(Client::builder(TokioExecutor::new()).build(connector)))
    }

    /// Sends a request and returns the status and body of the answer, which may have at most `limit` bytes
    /// and has to arrive within `patience`. An error is a reason for people.
    pub async fn exchange(
        &self,
        request: Request<Full<Bytes>>,
        patience: Duration,
        limit: usize,
    ) -> Result<(StatusCode, Bytes), String> {
        let exchange = async {
            let answer = self.request(request).await.map_err(|error| root_cause(&error))?;
            let status = answer.status();
            let body = Limited::new(answer.into_body(), limit).collect().await;
            Ok((status, body.map_err(|error| error.to_string())?.to_bytes()))
        };
        let late = |_| Err(format!("no answer within {} s", patience.as_secs()));
        timeout(patience, exchange).await.unwrap_or_else(late)
    }

    /// Sends a request and returns the answer as soon as its header has arrived.
    pub async fn request(&self, request: Request<Full<Bytes>>) -> Result<Response<Incoming>, Error> {
        self.0.request(request).await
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

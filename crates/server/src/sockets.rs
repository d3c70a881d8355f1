//! The sockets that a node needs before it starts.

use std::{net::SocketAddr, time::Duration};

use jurat_client::outgoing::Dialer;
use jurat_config::{ConfigError, OutgoingSettings};
use tokio::net::TcpListener;

use crate::RunError;

/// The addresses on which a running node listens.
#[derive(Debug, Clone, Copy)]
pub struct Listening {
    /// Address of the HTTP interface.
    pub http: SocketAddr,
    /// Address for links; `None` on a follower.
    pub peer: Option<SocketAddr>,
}

pub(crate) fn local_address(listener: &TcpListener) -> Result<SocketAddr, RunError> {
    Ok(listener.local_addr()?)
}

/// Maximum time for the proxy's answer at the start.
const PROXY_PATIENCE: Duration = Duration::from_secs(5);

/// Creates the dialer for outgoing connections. Fails if a proxy is configured and does not answer.
pub(crate) async fn reach_proxy(config: &OutgoingSettings) -> Result<Dialer, RunError> {
    let dialer = Dialer::new(config.proxy);
    let checked = tokio::time::timeout(PROXY_PATIENCE, dialer.check()).await;
    let failed = |reason: String| {
        RunError::from(ConfigError::Outgoing(format!(
            "{reason}; start the proxy, or remove outgoing.proxy to connect without it"
        )))
    };
    match checked {
        Ok(checked) => checked.map_err(|error| failed(error.to_string()))?,
        Err(_) => {
            return Err(failed(format!("the proxy has not answered in {} s", PROXY_PATIENCE.as_secs())));
        }
    }
    Ok(dialer)
}

//! The sockets that a node needs before it starts.

use std::{net::SocketAddr, time::Duration};

use jurat_client::outgoing::Dialer;
use tokio::net::{TcpListener, TcpSocket};

use crate::{OutgoingSettings, RunError};

/// The addresses on which a running node listens.
#[derive(Debug, Clone, Copy)]
pub struct Listening {
    /// Address of the HTTP interface.
    pub http: SocketAddr,
    /// Address for links; `None` on a follower.
    pub peer: Option<SocketAddr>,
}

/// Maximum number of connections that wait to be accepted. The system drops further attempts, and their clients
/// try again only after a second.
const BACKLOG: u32 = 4096;

pub(crate) fn listen(
    what: &'static str,
    address: SocketAddr,
    flag: &'static str,
) -> Result<TcpListener, RunError> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() };
    let listener = socket.and_then(|socket| {
        socket.set_reuseaddr(true)?;
        socket.bind(address)?;
        socket.listen(BACKLOG)
    });
    listener.map_err(|error| RunError::Listen { what, address, error, flag })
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
        RunError::Outgoing(format!(
            "{reason}; start the proxy, or remove outgoing.proxy to connect without it"
        ))
    };
    match checked {
        Ok(checked) => checked.map_err(|error| failed(error.to_string()))?,
        Err(_) => {
            return Err(failed(format!("the proxy has not answered in {} s", PROXY_PATIENCE.as_secs())));
        }
    }
    Ok(dialer)
}

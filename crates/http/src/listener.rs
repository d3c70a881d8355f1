//! Listening sockets.

use std::{io, net::SocketAddr};

use tokio::net::{TcpListener, TcpSocket};

/// Maximum number of connections that wait to be accepted. The system drops further attempts, and their clients
/// try again only after a second.
const BACKLOG: u32 = 4096;

/// An address on which a node can't listen.
#[derive(Debug, thiserror::Error)]
#[error("can't listen for {what} on {address}: {error}; free the port, or set {flag}")]
pub struct ListenError {
    /// The service that would listen.
    pub what: &'static str,
    /// The address.
    pub address: SocketAddr,
    /// The reason.
    pub error: io::Error,
    /// The flag that changes the address.
    pub flag: &'static str,
}

/// Listens for a service. An error names the service, and the `flag` that changes its address.
pub fn listen(
    what: &'static str,
    address: SocketAddr,
    flag: &'static str,
) -> Result<TcpListener, ListenError> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() };
    let listener = socket.and_then(|socket| {
        socket.set_reuseaddr(true)?;
        socket.bind(address)?;
        socket.listen(BACKLOG)
    });
    listener.map_err(|error| ListenError { what, address, error, flag })
}

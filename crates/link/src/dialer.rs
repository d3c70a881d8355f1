//! Outgoing TCP connections: all direct, or all through a SOCKS5 proxy (RFC 1928), which then resolves all
//! names.

use std::{
    io::{self, ErrorKind},
    net::{IpAddr, SocketAddr},
    time::Duration,
};

use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpStream, lookup_host},
    task::JoinSet,
    time::timeout,
};

use crate::onion::check_reachable;

/// Maximum length of a host name in SOCKS5.
const MAX_NAME: usize = 255;
/// Time after which the next address of a name is tried as well (RFC 8305, section 5).
const ATTEMPT_DELAY: Duration = Duration::from_millis(250);

/// Establishes TCP connections, directly or through a proxy.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Dialer {
    /// The proxy for all connections; none are made without it.
    proxy: Option<SocketAddr>,
}

impl Dialer {
    /// Creates a dialer that connects only through this proxy, or directly if there is none.
    pub const fn new(proxy: Option<SocketAddr>) -> Self {
        Self { proxy }
    }

    /// Returns true if connections go through a proxy.
    #[must_use]
    pub const fn is_proxied(self) -> bool {
        self.proxy.is_some()
    }

    /// Connects to `HOST:PORT`.
    pub async fn connect(self, address: &str) -> io::Result<TcpStream> {
        let wrong = || io::Error::new(ErrorKind::InvalidInput, format!("{address:?} is not HOST:PORT"));
        let (host, port) = address.rsplit_once(':').ok_or_else(wrong)?;
        let port = port.parse().map_err(|_| wrong())?;
        self.connect_to(host.trim_start_matches('[').trim_end_matches(']'), port).await
    }

    /// Connects to a host name or an IP address.
    async fn connect_to(self, host: &str, port: u16) -> io::Result<TcpStream> {
        check_reachable(host, self.is_proxied())?;
        let stream = match self.proxy {
            Some(proxy) => through(proxy, host, port).await?,
            None => connect_to_any(lookup_host((host, port)).await?.collect()).await?,
        };
        stream.set_nodelay(true)?;
        Ok(stream)
    }

    /// Checks that the proxy accepts connections, if one is set.
    pub async fn check(self) -> io::Result<()> {
        match self.proxy {
            Some(proxy) => greet(proxy).await.map(drop),
            None => Ok(()),
        }
    }
}

/// Returns the first connection that succeeds. A firewall may drop packets silently, so no address waits until the one
/// before it has failed.
async fn connect_to_any(addresses: Vec<SocketAddr>) -> io::Result<TcpStream> {
    let mut untried = addresses.into_iter();
    let mut attempts = JoinSet::new();
    let mut failure = io::Error::new(ErrorKind::InvalidInput, "the name has no address");
    loop {
        let ended = match untried.next() {
            Some(address) => {
                attempts.spawn(TcpStream::connect(address));
                let Ok(ended) = timeout(ATTEMPT_DELAY, attempts.join_next()).await else { continue };
                ended
            }
            None => attempts.join_next().await,
        };
        match ended.transpose()? {
            Some(Ok(stream)) => return Ok(stream),
            Some(Err(error)) => failure = error,
            None => return Err(failure),
        }
    }
}

/// Connects to the proxy and agrees on access without a password.
async fn greet(proxy: SocketAddr) -> io::Result<TcpStream> {
    let failed = |error: io::Error| io::Error::new(error.kind(), format!("the proxy at {proxy}: {error}"));
    let mut stream = TcpStream::connect(proxy).await.map_err(failed)?;
    stream.write_all(&[5, 1, 0]).await.map_err(failed)?;
    let mut answer = [0; 2];
    stream.read_exact(&mut answer).await.map_err(failed)?;
    match answer {
        [5, 0] => Ok(stream),
        [5, _] => Err(failed(io::Error::other("it asks for a password"))),
        _ => Err(failed(io::Error::other("it does not speak SOCKS5"))),
    }
}

async fn through(proxy: SocketAddr, host: &str, port: u16) -> io::Result<TcpStream> {
    let mut request = vec![5, 1, 0];
    match host.parse::<IpAddr>() {
        Ok(IpAddr::V4(address)) => {
            request.push(1);
            request.extend(address.octets());
        }
        Ok(IpAddr::V6(address)) => {
            request.push(4);
            request.extend(address.octets());
        }
        Err(_) => {
            let length = u8::try_from(host.len()).ok().filter(|length| *length > 0);
            let length = length.ok_or_else(|| {
                io::Error::new(ErrorKind::InvalidInput, format!("a name has 1 to {MAX_NAME} bytes"))
            })?;
            request.extend([3, length]);
            request.extend(host.as_bytes());
        }
    }
    request.extend(port.to_be_bytes());
    let mut stream = greet(proxy).await?;
    stream.write_all(&request).await?;
    let mut head = [0; 4];
    stream.read_exact(&mut head).await?;
    let [5, reply, _, kind] = head else {
        return Err(io::Error::other(format!("the proxy at {proxy} does not speak SOCKS5")));
    };
    if reply != 0 {
        let reason = refusal(reply);
        return Err(io::Error::other(format!("the proxy at {proxy} can't reach {host}:{port}: {reason}")));
    }
    // The address from which the proxy connects. It is not needed.
    let length = match kind {
        1 => 4,
        4 => 16,
        3 => usize::from(stream.read_u8().await?),
        _ => return Err(io::Error::other(format!("the proxy at {proxy} does not speak SOCKS5"))),
    };
    let mut from = [0; MAX_NAME + 2];
    stream.read_exact(from.get_mut(..length + 2).unwrap_or_default()).await?;
    Ok(stream)
}

/// Describes a reply code of RFC 1928, section 6.
fn refusal(reply: u8) -> String {
    let known = match reply {
        1 => "it failed",
        2 => "its rules don't allow it",
        3 => "the network is unreachable",
        4 => "the host is unreachable",
        5 => "the connection was refused",
        6 => "it took too long",
        7 => "it doesn't support this request",
        8 => "it doesn't support this kind of address",
        other => return format!("reply {other}"),
    };
    known.into()
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use tokio::net::{TcpListener, TcpSocket};

    use super::*;

    #[tokio::test]
    async fn a_silent_or_closed_address_gives_way_to_the_next() {
        let [closed, silent] = [(); 2].map(|()| {
            let socket = TcpSocket::new_v4().unwrap();
            socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
            socket
        });
        // Linux drops further connections while a listener's queue is full.
        let silent = silent.listen(0).unwrap();
        let _queued = TcpStream::connect(silent.local_addr().unwrap()).await.unwrap();
        let open = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let addresses = [silent.local_addr(), closed.local_addr(), open.local_addr()].map(Result::unwrap);

        let stream = timeout(Duration::from_mins(1), connect_to_any(addresses.into())).await.unwrap();
        assert_eq!(stream.unwrap().peer_addr().unwrap(), addresses[2]);
        assert_eq!(
            connect_to_any(vec![addresses[1]]).await.unwrap_err().kind(),
            ErrorKind::ConnectionRefused
        );
    }
}

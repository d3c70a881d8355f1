//! Connections of the HTTP client: hyper-util's connectors for TCP, SOCKS5 and tunnels, with TLS for `https` URLs.

use std::{
    future::{Ready, ready},
    io,
    net::{SocketAddr, ToSocketAddrs as _},
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
    time::Duration,
    vec,
};

use hyper::{
    Uri,
    rt::{Read, ReadBufCursor, Write},
};
use hyper_util::{
    client::legacy::connect::{
        Connected, Connection, HttpConnector,
        dns::Name,
        proxy::{SocksV5, Tunnel},
    },
    rt::TokioIo,
};
use tokio::{
    io::{AsyncRead, AsyncWrite},
    time::{Instant, timeout},
};
use tower_service::Service;

use super::{
    proxy::{Proxy, Routes},
    reticulum::{self, Line},
    root_cause,
    tls::{Tls, TlsError},
};

/// An error establishing a connection.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ConnectError {
    #[error("{0}")]
    Unreachable(String),
    #[error("the proxy at {0}: {1}")]
    Proxy(String, String),
    #[error("no connection within {0} s")]
    NoAnswer(u64),
    #[error(transparent)]
    Tls(#[from] TlsError),
    #[error("no TLS handshake within {0} s")]
    Slow(u64),
}

/// Establishes the connections of the HTTP client.
#[derive(Clone, Debug)]
pub(super) struct Connector {
    pub(super) routes: Arc<Routes>,
    pub(super) tls: Arc<Tls>,
    /// Time limit for a TCP connection. It is divided among the addresses of a name.
    pub(super) tcp_timeout: Duration,
    /// Time limit for the whole way to a server, and again for the TLS handshake.
    pub(super) timeout: Duration,
}

impl Connector {
    async fn connect(self, url: Uri) -> Result<Stream, ConnectError> {
        let proxy = self.routes.to(&url).map_err(ConnectError::Unreachable)?;
        let open = async {
            let Some(proxy) = proxy else { return self.tcp(&url).await };
            self.through(&proxy, &url).await.map_err(|reason| ConnectError::Proxy(proxy.to_string(), reason))
        };
        let limit = Line::to(&url.to_string()).extend(self.timeout, 0);
        let stream = timeout(limit, open).await.map_err(|_| ConnectError::NoAnswer(limit.as_secs()))??;
        self.secure(&url, stream).await
    }

    async fn tcp(&self, url: &Uri) -> Result<Stream, ConnectError> {
        let mut tcp = HttpConnector::new_with_resolver(Resolver);
        tcp.enforce_http(false);
        tcp.set_nodelay(true);
        tcp.set_connect_timeout(Some(self.tcp_timeout));

        let start = Instant::now();
        match tcp.call(url.clone()).await {
            Ok(stream) => Ok(Stream::new(stream.into_inner())),
            Err(_) if start.elapsed() >= self.tcp_timeout => {
                Err(ConnectError::NoAnswer(self.tcp_timeout.as_secs()))
            }
            Err(error) => Err(ConnectError::Unreachable(root_cause(&error))),
        }
    }

    /// Adds TLS if the URL asks for it.
    async fn secure(&self, url: &Uri, stream: Stream) -> Result<Stream, ConnectError> {
        if url.scheme_str() != Some("https") {
            return Ok(stream);
        }
        let handshake = self.tls.connect(url.host().unwrap_or_default(), stream.io.into_inner());
        let stream = timeout(self.timeout, handshake)
            .await
            .map_err(|_| ConnectError::Slow(self.timeout.as_secs()))??;
        Ok(Stream::new(stream))
    }

    async fn through(&self, proxy: &Proxy, url: &Uri) -> Result<Stream, String> {
        let address = proxy.address.clone();
        let stream = self.tcp(&address).await.map_err(|error| error.to_string())?;
        let stream = self.secure(&address, stream).await.map_err(|error| error.to_string())?;
        if proxy.forwards(url) {
            return Ok(Stream { is_forwarded: true, ..stream });
        }

        // Without a port, the library would ask for 443 whatever the scheme.
        let host = url.host().unwrap_or_default();
        let port = if reticulum::is_destination(host) { reticulum::PORT } else { port_of(url) };
        let server = format!("{host}:{port}");
        let failed = |error: &dyn std::error::Error| format!("can't reach {server}: {}", root_cause(error));
        let to: Uri = server.parse().map_err(|error| failed(&error))?;
        if proxy.is_socks() {
            let mut socks = SocksV5::new(address, Opened(Some(stream)));
            if let Some((user, password)) = &proxy.login {
                socks = socks.with_auth(user.into(), password.into());
            }
            socks.call(to).await.map_err(|error| failed(&error))
        } else {
            let mut tunnel = Tunnel::new(address, Opened(Some(stream)));
            if let Some(login) = proxy.authorization() {
                tunnel = tunnel.with_auth(login);
            }
            tunnel.call(to).await.map_err(|error| failed(&error))
        }
    }
}

/// Returns the port of a URL, or the usual one of its scheme.
pub(super) fn port_of(url: &Uri) -> u16 {
    url.port_u16().unwrap_or(if url.scheme_str() == Some("https") { 443 } else { 80 })
}

impl Service<Uri> for Connector {
    type Response = Stream;
    type Error = ConnectError;
    type Future = Pin<Box<dyn Future<Output = Result<Stream, ConnectError>> + Send>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), ConnectError>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, url: Uri) -> Self::Future {
        Box::pin(self.clone().connect(url))
    }
}

/// The system's resolver. Unlike the library's, it also works in a process that may start no thread.
#[derive(Clone)]
struct Resolver;

impl Service<Name> for Resolver {
    type Response = vec::IntoIter<SocketAddr>;
    type Error = io::Error;
    type Future = Pin<Box<dyn Future<Output = io::Result<Self::Response>> + Send>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, name: Name) -> Self::Future {
        Box::pin(async { jurat_os::runtime::unblock(move || (name.as_str(), 0).to_socket_addrs()).await? })
    }
}

/// Hands an open connection to the library's proxy handshakes, which would hide the reason why opening it failed.
struct Opened(Option<Stream>);

impl Service<Uri> for Opened {
    type Response = Stream;
    type Error = io::Error;
    type Future = Ready<io::Result<Stream>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, _: Uri) -> Self::Future {
        ready(self.0.take().ok_or_else(|| io::ErrorKind::NotConnected.into()))
    }
}

/// A bidirectional stream of bytes.
trait Duplex: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Duplex for T {}

/// A connection, in the form that the HTTP client requires.
pub(super) struct Stream {
    io: TokioIo<Box<dyn Duplex>>,
    /// True if the other end is a proxy that needs the whole URL in each request.
    is_forwarded: bool,
}

impl Stream {
    fn new(stream: impl AsyncRead + AsyncWrite + Send + Unpin + 'static) -> Self {
        Self { io: TokioIo::new(Box::new(stream)), is_forwarded: false }
    }
}

impl Connection for Stream {
    fn connected(&self) -> Connected {
        Connected::new().proxy(self.is_forwarded)
    }
}

impl Read for Stream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: ReadBufCursor<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_read(context, buffer)
    }
}

impl Write for Stream {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.io).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_shutdown(context)
    }
}

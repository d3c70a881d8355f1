//! A minimal HTTP client, so that the nodes are measured and not the load generator.

use std::{
    io::{Read, Write},
    net::TcpStream,
    path::Path,
    time::Duration,
};

use tokio::{
    io::{AsyncBufReadExt, AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufReader},
    net::UnixStream,
};

/// Sends a GET request on a new connection. Returns the status and body.
pub fn get(address: &str, path: &str) -> Result<(u16, String), String> {
    get_within(address, path, Duration::from_secs(5))
}

/// Like [`get`], with another timeout.
pub fn get_within(address: &str, path: &str, timeout: Duration) -> Result<(u16, String), String> {
    let request = format!("GET {path} HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\r\n");
    exchange(address, request.as_bytes(), timeout)
}

/// Sends a POST request on a new connection. Returns the status and body.
pub fn post(address: &str, path: &str, content_type: &str, body: &[u8]) -> Result<(u16, String), String> {
    let head = format!(
        "POST {path} HTTP/1.0\r\nHost: {address}\r\nContent-Type: {content_type}\r\nContent-Length: {}\r\n\r\n",
        body.len()
    );
    exchange(address, &[head.as_bytes(), body].concat(), Duration::from_mins(2))
}

fn exchange(address: &str, request: &[u8], timeout: Duration) -> Result<(u16, String), String> {
    let fail = |error: std::io::Error| error.to_string();
    let mut stream = TcpStream::connect(address).map_err(fail)?;
    stream.set_read_timeout(Some(timeout)).map_err(fail)?;
    stream.write_all(request).map_err(fail)?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer).map_err(fail)?;
    let status = answer.split(' ').nth(1).and_then(|status| status.parse().ok()).ok_or("no status")?;
    let body = answer.split_once("\r\n\r\n").map_or(String::new(), |(_, body)| body.to_owned());
    Ok((status, body))
}

/// A connection that stays open.
pub struct Connection<S = tokio::net::TcpStream> {
    stream: BufReader<S>,
    address: String,
}

impl Connection<UnixStream> {
    /// Connects to the owner's socket of a node.
    pub async fn to_owner(socket: &Path) -> Result<Self, String> {
        let stream = UnixStream::connect(socket).await.map_err(|error| error.to_string())?;
        Ok(Self { stream: BufReader::new(stream), address: "node".into() })
    }
}

impl Connection {
    pub async fn open(address: &str) -> Result<Self, String> {
        let stream = tokio::net::TcpStream::connect(address).await.map_err(|error| error.to_string())?;
        stream.set_nodelay(true).map_err(|error| error.to_string())?;
        Ok(Self { stream: BufReader::new(stream), address: address.to_owned() })
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> Connection<S> {
    /// Sends a GET request. Returns the status and body.
    pub async fn get(&mut self, path: &str) -> Result<(u16, Vec<u8>), String> {
        let request = format!("GET {path} HTTP/1.1\r\nHost: {}\r\n\r\n", self.address);
        self.ask(request.as_bytes()).await
    }

    /// Sends a POST request. Returns the status and body.
    pub async fn post(
        &mut self,
        path: &str,
        content_type: &str,
        body: &[u8],
    ) -> Result<(u16, Vec<u8>), String> {
        let head = format!(
            "POST {path} HTTP/1.1\r\nHost: {}\r\nContent-Type: {content_type}\r\nContent-Length: {}\r\n\r\n",
            self.address,
            body.len()
        );
        self.ask(&[head.as_bytes(), body].concat()).await
    }

    async fn ask(&mut self, request: &[u8]) -> Result<(u16, Vec<u8>), String> {
        let fail = |error: std::io::Error| error.to_string();
        self.stream.get_mut().write_all(request).await.map_err(fail)?;
        let (mut status, mut length, mut line) = (0, 0, String::new());
        loop {
            line.clear();
            if self.stream.read_line(&mut line).await.map_err(fail)? == 0 {
                return Err("connection closed".into());
            }
            let line = line.trim_end().to_ascii_lowercase();
            if line.is_empty() {
                break;
            }
            if let Some(rest) = line.strip_prefix("http/1.1 ") {
                status = rest.split(' ').next().and_then(|status| status.parse().ok()).unwrap_or(0);
            }
            if let Some(rest) = line.strip_prefix("content-length: ") {
                length = rest.parse().unwrap_or(0);
            }
        }
        let mut body = vec![0; length];
        self.stream.read_exact(&mut body).await.map_err(fail)?;
        Ok((status, body))
    }
}

/// Returns the first of a server's metrics that has this name, or `None` if the server doesn't answer.
pub fn metric(address: &str, name: &str) -> Option<f64> {
    let (_, metrics) = get(address, "/metrics").ok()?;
    let line = metrics.lines().find(|line| line.split([' ', '{']).next() == Some(name))?;
    line.rsplit(' ').next()?.parse().ok()
}

//! A plain HTTP/1.1 client with one connection for each request. The suites control every byte of it.

use std::{
    io::{self, Read, Write},
    net::{SocketAddr, TcpStream},
    time::Duration,
};

use jurat_api::evidence::{EvidenceQuery, parts, write_part};
use serde_json::Value;

/// Maximum time for an answer, longer than the node's own deadlines.
const TIMEOUT: Duration = Duration::from_mins(1);

/// A client for one node, with the time for which the node may be silent.
#[derive(Debug, Clone, Copy)]
pub struct Http {
    address: SocketAddr,
    timeout: Duration,
}

/// The answer to a request.
#[derive(Debug, Clone)]
pub struct Answer {
    /// The status.
    pub status: u16,
    /// The header fields, with names in lower case.
    pub headers: Vec<(String, String)>,
    /// The body.
    pub body: Vec<u8>,
}

impl Http {
    /// Creates a client for the node at this address.
    #[must_use]
    pub const fn new(address: SocketAddr) -> Self {
        Self { address, timeout: TIMEOUT }
    }

    /// Returns the client with another time limit.
    #[must_use]
    pub const fn within(self, timeout: Duration) -> Self {
        Self { timeout, ..self }
    }

    /// Sends `GET path`.
    pub fn get(self, path: &str) -> io::Result<Answer> {
        self.exchange(
            &format!("GET {path} HTTP/1.1\r\nHost: {}\r\nConnection: close\r\n\r\n", self.address),
            &[],
        )
    }

    /// Sends `POST path` with a body.
    pub fn post(self, path: &str, content_type: &str, body: &[u8]) -> io::Result<Answer> {
        let head = format!(
            "POST {path} HTTP/1.1\r\nHost: {}\r\nConnection: close\r\nContent-Type: {content_type}\r\n\
             Content-Length: {}\r\n\r\n",
            self.address,
            body.len()
        );
        self.exchange(&head, body)
    }

    /// Opens a connection on which anything can be sent.
    pub fn connect(self) -> io::Result<TcpStream> {
        let stream = TcpStream::connect_timeout(&self.address, self.timeout)?;
        stream.set_read_timeout(Some(self.timeout))?;
        stream.set_write_timeout(Some(self.timeout))?;
        stream.set_nodelay(true)?;
        Ok(stream)
    }

    fn exchange(self, head: &str, body: &[u8]) -> io::Result<Answer> {
        let mut stream = self.connect()?;
        stream.write_all(head.as_bytes())?;
        // A node may answer and close before it has read everything.
        let _ = stream.write_all(body);
        let mut answer = Vec::new();
        match stream.read_to_end(&mut answer) {
            Err(error) if answer.is_empty() => Err(error),
            _ => Answer::parse(&answer),
        }
    }
}

impl Answer {
    /// Tells a lie about the answer to a path, and also about each part of it if it is a verdict's evidence.
    ///
    /// Single entries are left out, so that the reader has to fetch their bundles.
    pub fn spoil(&mut self, path: &str, lie: impl Fn(&str, &mut Self)) {
        lie(path, self);
        if self.status != 200 || !path.contains(EvidenceQuery::PATH) {
            return;
        }
        let whole = std::mem::take(&mut self.body);
        for (name, body) in parts(&whole).filter(|(name, _)| !name.starts_with("entry/")) {
            let mut part = Self { status: 200, headers: Vec::new(), body: body.into() };
            lie(&format!("/{name}"), &mut part);
            if part.status == 200 {
                write_part(&mut self.body, name, &part.body);
            }
        }
    }

    /// Parses an answer that ends with the connection.
    pub fn parse(bytes: &[u8]) -> io::Result<Self> {
        let bad = |what: &str| io::Error::new(io::ErrorKind::InvalidData, what.to_owned());
        let end = bytes.windows(4).position(|four| four == b"\r\n\r\n").ok_or_else(|| bad("no header"))?;
        let head = std::str::from_utf8(&bytes[..end]).map_err(|_| bad("header is not UTF-8"))?;
        let mut lines = head.split("\r\n");
        let status = lines.next().and_then(|line| line.split(' ').nth(1)?.parse().ok());
        let headers = lines
            .filter_map(|line| line.split_once(':'))
            .map(|(name, value)| (name.to_ascii_lowercase(), value.trim().to_owned()))
            .collect();
        let answer = Self {
            status: status.ok_or_else(|| bad("no status"))?,
            headers,
            body: bytes[end + 4..].to_vec(),
        };
        match answer.header("content-length").map(str::parse::<usize>) {
            Some(Ok(length)) if answer.body.len() != length => Err(bad("the body was cut off")),
            _ => Ok(answer),
        }
    }

    /// Returns a header field.
    #[must_use]
    pub fn header(&self, name: &str) -> Option<&str> {
        self.headers.iter().find(|(known, _)| known == name).map(|(_, value)| value.as_str())
    }

    /// The body as text.
    #[must_use]
    #[track_caller]
    pub fn text(&self) -> &str {
        std::str::from_utf8(&self.body).unwrap_or_else(|_| panic!("not UTF-8: {:?}", self.body))
    }

    /// The body as JSON.
    #[must_use]
    #[track_caller]
    pub fn json(&self) -> Value {
        serde_json::from_slice(&self.body)
            .unwrap_or_else(|error| panic!("{error}: {}", String::from_utf8_lossy(&self.body)))
    }

    /// The body as lines of JSON.
    #[must_use]
    #[track_caller]
    pub fn json_lines(&self) -> Vec<Value> {
        json_lines(self.text())
    }
}

/// Parses lines of JSON.
#[must_use]
#[track_caller]
pub fn json_lines(text: &str) -> Vec<Value> {
    let value = |line| serde_json::from_str(line).unwrap_or_else(|error| panic!("{error}: {line}"));
    text.lines().map(value).collect()
}

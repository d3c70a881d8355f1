//! A client of one node.

mod error;
mod lines;
mod receipt;

use std::{fmt, net::SocketAddr, time::Duration};

use http_body_util::{BodyExt, Full, Limited};
use hyper::{Method, Request, Response, StatusCode, Uri, body::Bytes, body::Incoming, header};
use jurat_log::Attestation;
use tokio::time::{Instant, timeout_at};

use crate::{
    outgoing::{Outgoing, OutgoingConfig, root_cause},
    url::check_onion,
};

pub use error::{ClientError, Problem};
pub use lines::Lines;
pub use receipt::{LoggedReceipt, ReceiptChecker};

/// Maximum size of an answer in bytes.
const MAX_ANSWER: usize = 256 << 20;
/// Number of bytes of a long answer that must arrive within each further time limit.
const LEAST_PROGRESS: usize = 64 << 10;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// A client of one node over HTTP. Clones share their connections.
#[derive(Debug, Clone)]
pub struct Client {
    outgoing: Outgoing,
    node: String,
    timeout: Duration,
}

/// A node's answer to a request.
#[derive(Debug)]
pub struct Answer {
    /// The HTTP status.
    pub status: StatusCode,
    /// The whole body.
    pub body: Bytes,
}

impl Client {
    /// Creates a client of the node at an address such as `http://127.0.0.1:8100`. Each answer has to arrive
    /// within `timeout`. A node waits up to half a minute for a receipt.
    pub fn new(node: &str, timeout: Duration) -> Result<Self, ClientError> {
        Self::through(None, node, timeout)
    }

    /// Like [`new`](Self::new), but connects through a SOCKS5 proxy, which also resolves the node's name.
    pub fn through(proxy: Option<SocketAddr>, node: &str, timeout: Duration) -> Result<Self, ClientError> {
        let node = node.trim_end_matches('/').to_owned();
        let uri: Uri =
            node.parse().map_err(|error| ClientError::Address(format!("{node:?} is not a URL: {error}")))?;
        if !matches!(uri.scheme_str(), Some("http" | "https")) || uri.host().is_none() {
            let message = format!("{node:?}: nodes are reached by http://HOST:PORT or https://HOST");
            return Err(ClientError::Address(message));
        }
        check_onion(&node).map_err(ClientError::Address)?;
        // Building a circuit to an onion service takes a while.
        let connect_timeout = if proxy.is_some() { timeout } else { CONNECT_TIMEOUT.min(timeout) };
        let outgoing =
            Outgoing::new(&OutgoingConfig { proxy, ..OutgoingConfig::default() }, connect_timeout)?;
        Ok(Self { outgoing, node, timeout })
    }

    /// Submits an attestation and waits until it is in the log. The returned receipt is checked to be about
    /// this attestation and to lead to the root that it names. Only a [`Policy`](jurat_log::Policy) can tell
    /// whether the right members signed that root.
    pub async fn attest(&self, attestation: &Attestation) -> Result<LoggedReceipt, ClientError> {
        let envelope = attestation.to_envelope().into_bytes();
        let answer = self.post("/api/v1/attestations?wait=receipt", "application/json", envelope).await?;
        let receipt: LoggedReceipt = serde_json::from_slice(&answer.success()?)
            .map_err(|error| ClientError::Nonsense(error.to_string()))?;
        ReceiptChecker::new(None).check(&receipt, attestation).map_err(ClientError::Receipt)?;
        Ok(receipt)
    }

    /// Sends a GET request to a path of the node's interface.
    pub async fn get(&self, path: &str) -> Result<Answer, ClientError> {
        self.ask(Method::GET, path, None).await
    }

    /// Sends a POST request to a path of the node's interface.
    pub async fn post(&self, path: &str, content_type: &str, body: Vec<u8>) -> Result<Answer, ClientError> {
        self.ask(Method::POST, path, Some((content_type, body))).await
    }

    /// Like [`post`](Self::post), for long answers. The time limit covers sending the request and waiting. It starts anew
    /// when the answer begins, and with every 64 KiB of it.
    pub async fn post_patiently(
        &self,
        path: &str,
        content_type: &str,
        body: Vec<u8>,
    ) -> Result<Answer, ClientError> {
        let answer = self.within_timeout(self.send(Method::POST, path, Some((content_type, body)))).await?;
        let (status, mut frames) = (answer.status(), Limited::new(answer.into_body(), MAX_ANSWER));
        let (mut body, mut deadline) = (Vec::new(), Instant::now() + self.timeout);
        let stalled = |_| self.unreachable("its answer began, but then came too slowly".into());
        while let Some(frame) = timeout_at(deadline, frames.frame()).await.map_err(stalled)? {
            let frame = frame.map_err(|error| self.unreachable(error.to_string()))?;
            let before = body.len();
            body.extend_from_slice(frame.data_ref().map_or(&[][..], |bytes| bytes));
            if body.len() / LEAST_PROGRESS > before / LEAST_PROGRESS {
                deadline = Instant::now() + self.timeout;
            }
        }
        Ok(Answer { status, body: body.into() })
    }

    /// Returns the lines of a streamed answer, such as that of `/api/v1/events`.
    pub async fn lines(&self, path: &str) -> Result<Lines, ClientError> {
        let answer = self.within_timeout(self.send(Method::GET, path, None)).await?;
        if answer.status().is_success() {
            return Ok(Lines::new(self.node.clone(), answer.into_body()));
        }
        Err(self.within_timeout(self.whole(answer)).await?.problem().into())
    }

    async fn ask(
        &self,
        method: Method,
        path: &str,
        body: Option<(&str, Vec<u8>)>,
    ) -> Result<Answer, ClientError> {
        self.within_timeout(async { self.whole(self.send(method, path, body).await?).await }).await
    }

    async fn send(
        &self,
        method: Method,
        path: &str,
        body: Option<(&str, Vec<u8>)>,
    ) -> Result<Response<Incoming>, ClientError> {
        let mut request = Request::builder().method(method).uri(format!("{}{path}", self.node));
        let body = match body {
            None => Full::default(),
            Some((content_type, body)) => {
                request = request.header(header::CONTENT_TYPE, content_type);
                Full::new(body.into())
            }
        };
        let request = request.body(body).map_err(|error| ClientError::Address(error.to_string()))?;
        self.outgoing.request(request).await.map_err(|error| self.unreachable(root_cause(&error)))
    }

    async fn whole(&self, answer: Response<Incoming>) -> Result<Answer, ClientError> {
        let status = answer.status();
        let body = Limited::new(answer.into_body(), MAX_ANSWER).collect().await;
        let body = body.map_err(|error| self.unreachable(error.to_string()))?.to_bytes();
        Ok(Answer { status, body })
    }

    async fn within_timeout<T>(
        &self,
        work: impl Future<Output = Result<T, ClientError>>,
    ) -> Result<T, ClientError> {
        let late = |_| self.unreachable(format!("no answer within {} s", self.timeout.as_secs()));
        tokio::time::timeout(self.timeout, work).await.map_err(late)?
    }

    fn unreachable(&self, reason: String) -> ClientError {
        ClientError::Unreachable { node: self.node.clone(), reason }
    }
}

/// Formats the client as the node's address.
impl fmt::Display for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.node)
    }
}

impl Answer {
    /// Returns the body of a successful answer, or the node's problem as an error.
    pub fn success(self) -> Result<Bytes, ClientError> {
        if self.status.is_success() { Ok(self.body) } else { Err(self.problem().into()) }
    }

    /// Returns the required price if the node refused a bulletin as too cheap.
    #[must_use]
    pub fn price(&self) -> Option<u32> {
        self.status.is_client_error().then(|| self.problem().price).flatten()
    }

    /// Returns the problem that the node reports.
    #[must_use]
    pub fn problem(&self) -> Problem {
        serde_json::from_slice(&self.body).unwrap_or_else(|_| Problem {
            title: format!("the node answered {}", self.status),
            detail: String::from_utf8_lossy(&self.body).chars().take(200).collect(),
            field: None,
            price: None,
            status: self.status.as_u16(),
        })
    }
}

#[cfg(test)]
mod tests {
    use tokio::{
        io::{AsyncReadExt as _, AsyncWriteExt as _},
        net::TcpListener,
    };

    use super::*;

    /// Returns the length of an answer that comes in ten pieces, which together take longer than the time limit.
    async fn answered_in_pieces_of(bytes: usize) -> Result<usize, ClientError> {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        tokio::spawn(async move {
            let (mut stream, _) = listener.accept().await?;
            stream.read_u8().await?;
            stream
                .write_all(format!("HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n", 10 * bytes).as_bytes())
                .await?;
            for _ in 0..10 {
                tokio::time::sleep(Duration::from_millis(500)).await;
                stream.write_all(&vec![0; bytes]).await?;
            }
            // Closing with unread bytes would reset the connection.
            stream.read_to_end(&mut Vec::new()).await
        });
        let client = Client::new(&url, Duration::from_secs(4))?;
        Ok(client.post_patiently("/", "text/plain", Vec::new()).await?.body.len())
    }

    #[tokio::test]
    async fn a_long_answer_gets_time_as_long_as_it_makes_progress() {
        let (steady, dripping) =
            tokio::join!(answered_in_pieces_of(LEAST_PROGRESS), answered_in_pieces_of(1));
        assert_eq!(steady.unwrap(), 10 * LEAST_PROGRESS);
        assert!(dripping.unwrap_err().to_string().contains("too slowly"));
    }
}

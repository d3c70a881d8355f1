//! A client of a node, or of several nodes of one log.

mod answer;
mod error;
mod lines;
mod payment;
mod receipt;
mod refusal;
mod request;

use std::{fmt, net::SocketAddr, time::Duration};

use http_body_util::BodyExt;
use hyper::{
    Response,
    body::{Bytes, Incoming},
    header,
};
use jurat_log::Attestation;
use tokio::time::{Instant, timeout};

use crate::{
    Line, Next, Role, SendError, Servers,
    outgoing::{Outgoing, OutgoingConfig, failover::asked_delay, progress::Progress},
    without_passwords,
};

pub use answer::Answer;
pub use error::{ClientError, Problem};
pub use lines::Lines;
pub use receipt::{LoggedReceipt, ReceiptChecker};
pub use refusal::{Refusal, RefusalKind};
pub use request::Request;

/// Maximum size of an answer in bytes.
const MAX_ANSWER: usize = 256 << 20;
/// Number of bytes of a long answer that must arrive within each further time limit.
const LEAST_PROGRESS: usize = 64 << 10;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// A client of a node over HTTP. Clones share their connections.
///
/// It follows redirects, and repeats requests while the node is busy. If it knows several nodes, it turns to the next when
/// one is down, is silent for two seconds, stalls in mid-response, or answers like no node.
/// It pays the hashcash that a node asks for a submission.
#[derive(Debug, Clone)]
pub struct Client {
    outgoing: Outgoing,
    nodes: Servers,
    timeout: Duration,
}

impl Client {
    /// Creates a client of the node at an address such as `http://127.0.0.1:8100`. Each answer has to arrive
    /// within `timeout`. A node waits up to half a minute for a receipt. Several nodes of one log are separated by
    /// commas.
    pub fn new(node: &str, timeout: Duration) -> Result<Self, ClientError> {
        Self::through(None, node, timeout)
    }

    /// Like [`new`](Self::new), but connects through a SOCKS5 proxy, which also resolves the node's name.
    pub fn through(proxy: Option<SocketAddr>, node: &str, timeout: Duration) -> Result<Self, ClientError> {
        let nodes = Servers::parse(node).map_err(ClientError::Address)?;
        nodes
            .named()
            .iter()
            .try_for_each(|url| crate::outgoing::password::check_password(url))
            .map_err(ClientError::Address)?;
        let config = OutgoingConfig { proxy, ..OutgoingConfig::default() };
        let outgoing = Outgoing::with_timeouts(&config, CONNECT_TIMEOUT.min(timeout), timeout)?;
        Ok(Self { outgoing, nodes, timeout })
    }

    /// Submits an attestation and waits until it is in the log. The returned receipt is checked to be about
    /// this attestation and to lead to the root that it names. Only a [`Policy`](jurat_log::Policy) can tell
    /// whether the right members signed that root.
    pub async fn attest(&self, attestation: &Attestation) -> Result<LoggedReceipt, ClientError> {
        let envelope = attestation.to_envelope().into_bytes();
        let body = self.post("/api/v1/attestations?wait=receipt", "application/json", envelope).await?;
        let receipt: LoggedReceipt =
            serde_json::from_slice(&body).map_err(|error| ClientError::Nonsense(error.to_string()))?;
        ReceiptChecker::new(None).check(&receipt, attestation).map_err(ClientError::Receipt)?;
        Ok(receipt)
    }

    /// Returns the body at a path, such as `/status`. An error status is [`ClientError::Refused`].
    pub async fn get(&self, path: &str) -> Result<Bytes, ClientError> {
        Ok(self.send(Request::get(path)).await?.success()?)
    }

    /// Posts to a path, and returns the body of the response. An error status is [`ClientError::Refused`].
    pub async fn post(&self, path: &str, content_type: &str, body: Vec<u8>) -> Result<Bytes, ClientError> {
        Ok(self.send(Request::post(path, content_type, body)).await?.success()?)
    }

    /// Returns the response whatever its status, for a protocol in which an error status has a body of its own.
    pub async fn send(&self, request: Request<'_>) -> Result<Answer, ClientError> {
        self.ask_and_pay(request).await
    }

    /// Returns the lines of a streamed answer, such as that of `/api/v1/events`.
    pub async fn lines(&self, path: &str) -> Result<Lines, ClientError> {
        let read = |answer: Response<Incoming>, start| async move {
            let next = Next::after(&answer);
            if answer.status().is_success() {
                let kind = answer.headers().get(header::CONTENT_TYPE);
                if kind.is_some_and(|kind| kind.as_bytes().starts_with(b"text/html")) {
                    return Err(SendError::down("it answers with a web page"));
                }
                return Ok((Ok(answer.into_body()), next));
            }
            let refusal = self.whole(answer, start, false).await?;
            let next = Request::get(path).next(&refusal, next);
            Ok((Err(refusal.refusal()), next))
        };
        let body = self.ask_nodes(&Request::get(path), read).await??;
        Ok(Lines::new(self.to_string(), body))
    }

    async fn ask(&self, question: Request<'_>) -> Result<Answer, ClientError> {
        let question = &question;
        let read = |answer: Response<Incoming>, start| async move {
            let by_status = Next::after(&answer);
            let answer = self.whole(answer, start, question.is_patient).await?;
            let next = question.next(&answer, by_status);
            Ok((answer, next))
        };
        Box::pin(self.ask_nodes(question, read)).await
    }

    /// Sends a request until a node's answer stands. `read` gets each answer, and the time at which its request began.
    async fn ask_nodes<T, F>(
        &self,
        question: &Request<'_>,
        read: impl Fn(Response<Incoming>, Instant) -> F + Copy,
    ) -> Result<T, ClientError>
    where
        F: Future<Output = Result<(T, Next), SendError>>,
    {
        let attempt = |node: String, progress: Progress| async move {
            let request = match question.to(&node) {
                Ok(request) => request,
                Err(error) => return (Err(error), Next::Down),
            };
            let exchange = async {
                let start = Instant::now();
                let line = Line::to(&node);
                let limit =
                    line.extend(self.timeout, question.body.as_ref().map_or(0, |(_, body)| body.len()));
                let mut answer =
                    timeout(limit, self.outgoing.send(request)).await.map_err(|_| late(limit))??;
                answer.extensions_mut().insert(line);
                progress.advance(0);
                answer.extensions_mut().insert(progress);
                read(answer, start).await
            };
            match Box::pin(exchange).await {
                Ok((answer, next)) => (Ok(answer), next),
                Err(error) => (Err(self.unreachable(&node, &error)), question.after_failure(error.next)),
            }
        };
        let awaited =
            if question.path.contains("wait=receipt") { "the council's receipt" } else { "an answer" };
        let probe = question.may_be_repeated().then_some(&self.outgoing);
        self.nodes.ask_for(awaited, question.kind(), self.timeout, probe, attempt).await
    }

    async fn whole(
        &self,
        mut answer: Response<Incoming>,
        start: Instant,
        is_patient: bool,
    ) -> Result<Answer, SendError> {
        let line = answer.extensions().get().copied().unwrap_or(Line::Internet);
        let is_patient = is_patient || line == Line::Radio;
        let progress: Progress = answer.extensions_mut().remove().unwrap_or_default();
        let left = |since: Instant, received: usize| {
            line.extend(self.timeout, received % LEAST_PROGRESS).saturating_sub(since.elapsed())
        };
        let late = |_| {
            if is_patient {
                SendError::down("its answer began, but then came too slowly")
            } else {
                late(self.timeout)
            }
        };
        let mut since = if is_patient { Instant::now() } else { start };
        let mut body = Vec::new();

        while let Some(frame) = timeout(left(since, body.len()), answer.frame()).await.map_err(late)? {
            let bytes = frame.map_err(|error| SendError::broken(&error))?.into_data().unwrap_or_default();
            let length = body.len() + bytes.len();
            if length > MAX_ANSWER {
                return Err(SendError::down(format!("its answer has more than {MAX_ANSWER} bytes")));
            }
            if is_patient && length / LEAST_PROGRESS > body.len() / LEAST_PROGRESS {
                since = Instant::now();
            }
            progress.advance(bytes.len());
            body.extend_from_slice(&bytes);
        }
        Ok(Answer { status: answer.status(), body: body.into(), retry_after: asked_delay(answer.headers()) })
    }

    fn unreachable(&self, node: &str, error: &SendError) -> ClientError {
        let mut reason = error.to_string();
        if self.nodes.count() > 1 {
            reason += &format!(" (all {} known nodes were tried)", self.nodes.count());
        }
        reason.extend(error.question.map(|question| format!("; {question}")));
        ClientError::Unreachable { node: without_passwords(node), reason }
    }
}

/// Choosing among the nodes, for a program that ranks them itself.
impl Client {
    /// Asks only the nodes that were named.
    #[must_use]
    pub fn alone(mut self) -> Self {
        self.nodes.drop_stand_ins();
        self
    }

    /// Adds a node that is asked if the others fail, unless its URL is unusable or would go around their proxy.
    pub fn add_spare(&mut self, node: &str) {
        if self.outgoing.may_stand_in(self.nodes.preferred(), node) {
            let _ = self.nodes.add(node, Role::Spare);
        }
    }

    /// Returns the nodes for another client: the one that answered last comes first, and passwords are included.
    pub fn nodes(&self) -> String {
        self.nodes.list()
    }

    /// Returns the nodes, with what is known about their health.
    pub const fn servers(&self) -> &Servers {
        &self.nodes
    }

    /// Returns a client of other nodes, with the same connections and proxy.
    #[must_use]
    pub fn among(&self, nodes: Servers) -> Self {
        Self { nodes, outgoing: self.outgoing.clone(), timeout: self.timeout }
    }

    /// Returns a client with the same nodes and connections, and another time limit for responses.
    #[must_use]
    pub fn with_timeout(&self, timeout: Duration) -> Self {
        Self { timeout, ..self.clone() }
    }

    /// Returns the connections, so that downloads need no handshakes of their own.
    pub const fn outgoing(&self) -> &Outgoing {
        &self.outgoing
    }
}

fn late(limit: Duration) -> SendError {
    SendError::down(format!("no answer within {} s", limit.as_secs()))
}

/// Formats the client as the address of the node that answered last, without a password.
impl fmt::Display for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&without_passwords(self.nodes.preferred()))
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
        Ok(client.send(Request::post("/", "text/plain", Vec::new()).until(&|_| true)).await?.body.len())
    }

    /// Starts a server that gives one answer to everything, and returns its URL.
    async fn answering(status: &'static str, body: &'static str) -> String {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        tokio::spawn(async move {
            while let Ok((mut stream, _)) = listener.accept().await {
                let head =
                    format!("HTTP/1.1 {status}\r\nConnection: close\r\nContent-Length: {}", body.len());
                stream.read_u8().await.unwrap();
                stream.write_all(format!("{head}\r\n\r\n{body}").as_bytes()).await.unwrap();
                let _ = stream.read_to_end(&mut Vec::new()).await;
            }
        });
        url
    }

    #[tokio::test]
    async fn a_server_that_answers_like_no_node_gives_way_and_a_nodes_refusal_stands() {
        let node = answering("200 OK", r#"{"genesis":{}}"#).await;
        for (path, status, body, gives_way) in [
            ("/api/v1/registry", "200 OK", "\n<!DOCTYPE html><title>For sale</title>", true),
            ("/api/v1/registry", "404 Not Found", "no such page", true),
            ("/api/v1/council", "200 OK", r#"{"ok":true}"#, true),
            ("/status", "200 OK", "OK", true),
            ("/api/v1/registry", "404 Not Found", r#"{"title":"not found","detail":""}"#, false),
        ] {
            let first = answering(status, body).await;
            let client = Client::new(&format!("{first},{node}"), Duration::from_mins(1)).unwrap();
            let answer = client.send(Request::get(path)).await.unwrap();
            assert_eq!(answer.body != body, gives_way, "{body}");
            assert_eq!(client.to_string() == node, gives_way, "{body}");
        }
    }

    #[tokio::test]
    async fn a_web_page_is_named_and_not_quoted() {
        for (body, detail) in [("<!DOCTYPE HTML>\n<html>", "this web page"), ("no such page", "no such page")]
        {
            let client =
                Client::new(&answering("404 Not Found", body).await, Duration::from_mins(1)).unwrap();
            let error = client.get("/status").await.unwrap_err();
            let problem = error.refusal().unwrap().problem();
            assert!(problem.detail.starts_with(detail), "{problem:?}");
        }
    }

    #[tokio::test]
    async fn a_long_answer_gets_time_as_long_as_it_makes_progress() {
        let (steady, dripping) =
            tokio::join!(answered_in_pieces_of(LEAST_PROGRESS), answered_in_pieces_of(1));
        assert_eq!(steady.unwrap(), 10 * LEAST_PROGRESS);
        assert!(dripping.unwrap_err().to_string().contains("too slowly"));
    }
}

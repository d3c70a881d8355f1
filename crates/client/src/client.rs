//! A client of a node, or of several nodes of one log.

mod error;
mod lines;
mod payment;
mod receipt;
mod refusal;

use std::{fmt, net::SocketAddr, time::Duration};

use http_body_util::{BodyExt, Full};
use hyper::{Method, Request, Response, StatusCode, body::Bytes, body::Incoming, header};
use jurat_log::Attestation;
use tokio::time::{Instant, timeout};

use crate::{
    Line, Next, Role, SendError, Servers,
    outgoing::{
        Outgoing, OutgoingConfig,
        failover::{Kind, asked_delay},
        impostor::{is_foreign_content, is_web_page},
        progress::Progress,
    },
    without_passwords,
};

pub use error::{ClientError, Problem};
pub use lines::Lines;
pub use receipt::{LoggedReceipt, ReceiptChecker};
pub use refusal::{Refusal, Reply};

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

/// A node's answer to a request.
#[derive(Debug)]
pub struct Answer {
    /// The HTTP status.
    pub status: StatusCode,
    /// The whole body.
    pub body: Bytes,
}

/// A request that can be sent to any node.
#[derive(Clone)]
struct Question<'a> {
    path: &'a str,
    /// Type and content of a POST.
    body: Option<(&'a str, Bytes)>,
    /// True if the time limit starts anew whenever the answer makes progress.
    is_patient: bool,
    /// Tells whether a successful answer leaves nothing to ask other nodes for.
    is_complete: &'a (dyn Fn(&[u8]) -> bool + Sync),
}

impl<'a> Question<'a> {
    fn get(path: &'a str) -> Self {
        Self { path, body: None, is_patient: false, is_complete: &|_| true }
    }

    fn post(path: &'a str, content_type: &'a str, body: Vec<u8>) -> Self {
        Self { body: Some((content_type, body.into())), ..Self::get(path) }
    }

    fn to(&self, node: &str) -> Result<Request<Full<Bytes>>, ClientError> {
        let request = Request::builder().uri(format!("{node}{}", self.path));
        let request = match &self.body {
            None => request.body(Full::default()),
            Some((content_type, body)) => request
                .method(Method::POST)
                .header(header::CONTENT_TYPE, *content_type)
                .body(Full::new(body.clone())),
        };
        request.map_err(|error| ClientError::Address(error.to_string()))
    }

    /// Corrects the step that the status of an answer calls for.
    fn next(&self, answer: &Answer, by_status: Next) -> Next {
        if by_status == Next::Done && answer.is_foreign(self.path) {
            Next::Down
        } else if answer.status.is_success() && !(self.is_complete)(&answer.body) {
            Next::Elsewhere
        } else if answer.status == StatusCode::NOT_FOUND && answer.problem().title == "no such path" {
            // A follower can have the largest checkpoint, but only members serve the registry.
            Next::Missing
        } else if answer.price().is_some() || self.path == "/readyz" {
            // A higher price, or "not ready", is the news that the caller asked for.
            Next::Done
        } else if by_status == Next::Done && answer.status.is_client_error() && self.may_be_repeated() {
            Next::Refused
        } else {
            self.after_failure(by_status)
        }
    }

    fn kind(&self) -> Kind {
        match &self.body {
            None => Kind::Read,
            Some((_, body)) if self.may_be_repeated() => Kind::Submission(body.len()),
            Some(_) => Kind::Exclusive,
        }
    }

    /// Returns false for a message, which a node would refuse as a replay. A log takes an entry only once, however often
    /// and wherever it is submitted.
    fn may_be_repeated(&self) -> bool {
        self.body.is_none() || !self.path.starts_with("/api/v1/messages")
    }

    /// Keeps a message from being sent again if it may have arrived.
    fn after_failure(&self, next: Next) -> Next {
        if next == Next::Again && !self.may_be_repeated() { Next::Down } else { next }
    }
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

    /// Asks only the nodes that were named.
    #[doc(hidden)]
    #[must_use]
    pub fn alone(mut self) -> Self {
        self.nodes.drop_stand_ins();
        self
    }

    /// Adds a node that is asked if the others fail, unless its URL is unusable or would go around their proxy.
    #[doc(hidden)]
    pub fn add_spare(&mut self, node: &str) {
        if self.outgoing.may_stand_in(self.nodes.preferred(), node) {
            let _ = self.nodes.add(node, Role::Spare);
        }
    }

    /// Returns the nodes for another client: the one that answered last comes first, and passwords are included.
    #[doc(hidden)]
    pub fn nodes(&self) -> String {
        self.nodes.list()
    }

    #[doc(hidden)]
    pub const fn servers(&self) -> &Servers {
        &self.nodes
    }

    /// Returns a client of other nodes, with the same connections and proxy.
    #[doc(hidden)]
    #[must_use]
    pub fn among(&self, nodes: Servers) -> Self {
        Self { nodes, outgoing: self.outgoing.clone(), timeout: self.timeout }
    }

    /// Returns a client with the same nodes and connections, and another time limit for responses.
    #[doc(hidden)]
    #[must_use]
    pub fn with_timeout(&self, timeout: Duration) -> Self {
        Self { timeout, ..self.clone() }
    }

    /// Returns the connections, so that downloads need no handshakes of their own.
    #[doc(hidden)]
    pub const fn outgoing(&self) -> &Outgoing {
        &self.outgoing
    }

    /// Submits an attestation and waits until it is in the log. The returned receipt is checked to be about
    /// this attestation and to lead to the root that it names. Only a [`Policy`](jurat_log::Policy) can tell
    /// whether the right members signed that root.
    pub async fn attest(&self, attestation: &Attestation) -> Result<LoggedReceipt, ClientError> {
        Ok(self.try_attest(attestation).await??)
    }

    /// Like [`attest`](Self::attest), but a refusal is the inner error, and has its `Retry-After`.
    pub async fn try_attest(
        &self,
        attestation: &Attestation,
    ) -> Result<Result<LoggedReceipt, Refusal>, ClientError> {
        let envelope = attestation.to_envelope().into_bytes();
        let reply =
            self.post_reply("/api/v1/attestations?wait=receipt", "application/json", envelope).await?;
        let body = match reply.success() {
            Ok(body) => body,
            Err(refusal) => return Ok(Err(refusal)),
        };
        let receipt: LoggedReceipt =
            serde_json::from_slice(&body).map_err(|error| ClientError::Nonsense(error.to_string()))?;
        ReceiptChecker::new(None).check(&receipt, attestation).map_err(ClientError::Receipt)?;
        Ok(Ok(receipt))
    }

    /// Sends a GET request to a path of the node's interface.
    pub async fn get(&self, path: &str) -> Result<Answer, ClientError> {
        Ok(self.get_reply(path).await?.answer)
    }

    /// Like [`get`](Self::get), with the header `Retry-After`.
    pub async fn get_reply(&self, path: &str) -> Result<Reply, ClientError> {
        self.ask(Question::get(path)).await
    }

    /// Sends a POST request to a path of the node's interface.
    pub async fn post(&self, path: &str, content_type: &str, body: Vec<u8>) -> Result<Answer, ClientError> {
        Ok(self.post_reply(path, content_type, body).await?.answer)
    }

    /// Like [`post`](Self::post), with the header `Retry-After`.
    pub async fn post_reply(
        &self,
        path: &str,
        content_type: &str,
        body: Vec<u8>,
    ) -> Result<Reply, ClientError> {
        self.ask_and_pay(Question::post(path, content_type, body)).await
    }

    /// Like [`post`](Self::post), for long answers. The time limit covers sending the request and waiting. It starts anew
    /// when the answer begins, and with every 64 KiB of it.
    pub async fn post_patiently(
        &self,
        path: &str,
        content_type: &str,
        body: Vec<u8>,
    ) -> Result<Answer, ClientError> {
        Ok(self.post_until(path, content_type, body, |_| true).await?.answer)
    }

    /// Like [`post_patiently`](Self::post_patiently), but also asks the other nodes while the answer is not complete.
    #[doc(hidden)]
    pub async fn post_until(
        &self,
        path: &str,
        content_type: &str,
        body: Vec<u8>,
        is_complete: impl Fn(&[u8]) -> bool + Sync,
    ) -> Result<Reply, ClientError> {
        self.ask_and_pay(Question {
            is_patient: true,
            is_complete: &is_complete,
            ..Question::post(path, content_type, body)
        })
        .await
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
            let next = Question::get(path).next(&refusal, next);
            Ok((Err(refusal.problem()), next))
        };
        let body = self.ask_nodes(&Question::get(path), read).await??;
        Ok(Lines::new(self.to_string(), body))
    }

    async fn ask(&self, question: Question<'_>) -> Result<Reply, ClientError> {
        let question = &question;
        let read = |answer: Response<Incoming>, start| async move {
            let by_status = Next::after(&answer);
            let retry_after = asked_delay(answer.headers());
            let answer = self.whole(answer, start, question.is_patient).await?;
            let next = question.next(&answer, by_status);
            Ok((Reply { answer, retry_after }, next))
        };
        Box::pin(self.ask_nodes(question, read)).await
    }

    /// Sends a request until a node's answer stands. `read` gets each answer, and the time at which its request began.
    async fn ask_nodes<T, F>(
        &self,
        question: &Question<'_>,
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
        Ok(Answer { status: answer.status(), body: body.into() })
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

fn late(limit: Duration) -> SendError {
    SendError::down(format!("no answer within {} s", limit.as_secs()))
}

/// Formats the client as the address of the node that answered last, without a password.
impl fmt::Display for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&without_passwords(self.nodes.preferred()))
    }
}

impl Answer {
    /// Returns the body of a successful answer, or the node's problem as an error.
    pub fn success(self) -> Result<Bytes, ClientError> {
        if self.status.is_success() { Ok(self.body) } else { Err(self.problem().into()) }
    }

    /// Returns true if no node would give this answer. A node explains every refusal with a [`Problem`].
    fn is_foreign(&self, path: &str) -> bool {
        if self.status.is_success() {
            is_foreign_content(path, &self.body)
        } else {
            serde_json::from_slice::<Problem>(&self.body).is_err()
        }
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
            detail: match self.status {
                StatusCode::UNAUTHORIZED => {
                    "it needs the right password, as USER:PASSWORD@ before the host in its URL".into()
                }
                _ if is_web_page(&self.body) => {
                    "this web page comes from a proxy, or from a server that is no node".into()
                }
                _ => String::from_utf8_lossy(&self.body).chars().take(200).collect(),
            },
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
            let answer = client.get(path).await.unwrap();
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
            let problem = client.get("/status").await.unwrap().problem();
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

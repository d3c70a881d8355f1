//! Submission of several attestations in one request, which has a line for each.

use std::time::{Duration, Instant};

use jurat_client::{Client, LoggedReceipt, Problem, ReceiptChecker, Refusal, RefusalKind};
use jurat_log::{Attestation, Origin};
use serde::Deserialize;

use super::{CheckedLog, Council};
use crate::Failure;

/// Maximum number of attestations sent in one request. The open requests of a batch together fill a node's window.
pub(crate) const LINES_AT_ONCE: usize = 512;
/// Maximum size of the attestations sent in one request, in bytes.
pub(crate) const BYTES_AT_ONCE: usize = 4 << 20;
/// The pause that an overloaded node asks for.
const OVERLOAD_PAUSE: Duration = Duration::from_secs(1);

/// A node's answer, with one line for each attestation.
pub(crate) struct Lines {
    pub(crate) text: String,
    /// The longest delay that a refused line asks for.
    pub(crate) retry_after: Option<Duration>,
}

/// A line of the node's answer that is not a receipt.
#[derive(Debug, Deserialize)]
pub(crate) struct LineProblem {
    pub(crate) error: Problem,
}

impl Council {
    /// Submits attestations in their order, and returns the checked receipt of each.
    pub(crate) fn submit_all(
        &self,
        all: &[&Attestation],
        log: &CheckedLog,
    ) -> Vec<Result<LoggedReceipt, Failure>> {
        let submit = |some: &[&Attestation]| match some {
            [only] => vec![self.submit(only, log)],
            _ => self.submit_together(some, log).unwrap_or_else(|failure| vec![Err(failure); some.len()]),
        };
        let longest = all.iter().map(|attestation| attestation.to_envelope().len()).max().unwrap_or(0);
        all.chunks((BYTES_AT_ONCE / (longest + 1)).clamp(1, LINES_AT_ONCE)).flat_map(submit).collect()
    }

    fn submit_together(
        &self,
        all: &[&Attestation],
        log: &CheckedLog,
    ) -> Result<Vec<Result<LoggedReceipt, Failure>>, Failure> {
        let body: String = all.iter().map(|attestation| attestation.to_envelope() + "\n").collect();
        let posting = post(log.node()?, all.len(), body.into(), Duration::ZERO);
        let Lines { text, retry_after } = self.location.spawn(posting).wait()??;

        let mut checker = ReceiptChecker::new(None);
        let accept = |(line, attestation): (&str, &&Attestation)| {
            let (logged, _) = self
                .accept_line(line, attestation, retry_after, &mut checker, log)
                .map_err(|failure| self.with_cause(failure, attestation.attestor()))?;
            self.recent.note_entry(logged.index, attestation);
            Ok(logged)
        };
        Ok(lines_of(&text).into_iter().zip(all).map(accept).collect())
    }

    /// Returns the receipt in a line if it is that of the attestation, with its log's origin. Otherwise, the other nodes
    /// get the attestation.
    pub(crate) fn accept_line(
        &self,
        line: &str,
        attestation: &Attestation,
        retry_after: Option<Duration>,
        checker: &mut ReceiptChecker<'_>,
        log: &CheckedLog,
    ) -> Result<(LoggedReceipt, Origin), Failure> {
        let answer = match LoggedReceipt::of_line(line) {
            Ok(line) => Ok(line),
            Err(error) => match serde_json::from_str(line) {
                // The other nodes have had their turn at an entry that may pass later.
                Ok(LineProblem { error }) if error.may_pass() => {
                    return Err(Refusal::new(error, retry_after).into());
                }
                Ok(LineProblem { error }) => Err(Failure::from(Refusal::new(error, None))),
                Err(_) => Err(Failure::BadResponse(format!("the node's answer makes no sense: {error}"))),
            },
        };
        let mut check = |line: LoggedReceipt| {
            let origin = checker.check(&line, attestation).map_err(Failure::CheckFailed)?.origin().clone();
            log.check_receipt(&line).map(|()| (line, origin))
        };
        let accepted = answer.and_then(&mut check);
        if accepted.is_err() && log.has_other_nodes() {
            return self.send(attestation, log).and_then(check);
        }
        accepted
    }
}

/// Submits `count` attestations and returns the node's answer. Sending them again does no harm, since a log takes each
/// only once.
pub(crate) async fn post(
    client: Client,
    count: usize,
    body: Vec<u8>,
    deadline: Duration,
) -> Result<Lines, Failure> {
    let path = "/api/v1/attestations?wait=receipt";
    let start = Instant::now();
    let reply = loop {
        let request = jurat_client::Request::post(path, "application/x-ndjson", body.clone());
        let reply = client.send(request.until(&|answer| is_settled(answer, count))).await?;
        let is_overloaded = reply.status == 503 && reply.refusal().kind() == RefusalKind::Overloaded;
        if !is_overloaded || start.elapsed() >= deadline {
            break reply;
        }
        tokio::time::sleep(OVERLOAD_PAUSE).await;
    };

    let retry_after = reply.retry_after;
    let text = String::from_utf8(reply.success()?.into()).unwrap_or_default();
    match lines_of(&text).len() {
        lines if lines == count => Ok(Lines { text, retry_after }),
        lines => Err(Failure::BadResponse(format!("the node answered {lines} of {count} attestations"))),
    }
}

/// Returns false if the node could not get some entry logged, as happens when it is cut off from the other members.
fn is_settled(answer: &[u8], count: usize) -> bool {
    let lines = lines_of(str::from_utf8(answer).unwrap_or_default());
    if lines.len() != count {
        return false;
    }
    // A text search rules out nearly all lines without parsing them.
    let candidates = lines.into_iter().filter(|line| line.contains("\"error\""));
    let mut refusals = candidates.filter_map(|line| serde_json::from_str::<LineProblem>(line).ok());
    refusals.all(|refusal| refusal.error.status < 500)
}

pub(crate) fn lines_of(answer: &str) -> Vec<&str> {
    answer.lines().filter(|line| !line.is_empty()).collect()
}

#[cfg(test)]
mod tests {
    use std::{
        io::{self, Read as _, Write as _},
        iter::repeat_n,
        net::TcpListener,
        thread,
    };

    use super::*;

    /// Returns true if a submission outlasts nine refusals with this title.
    async fn outlasts(title: &str, deadline: Duration) -> bool {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let body = format!(r#"{{"title":"{title}","detail":""}}"#);
        let rest = format!("Content-Length: {}\r\nConnection: close\r\n\r\n{body}", body.len());
        thread::spawn(move || {
            for status in repeat_n("503 Busy", 9).chain(["200 OK"]) {
                let (mut stream, _) = listener.accept().unwrap();
                stream.read_exact(&mut [0]).unwrap();
                write!(stream, "HTTP/1.1 {status}\r\n{rest}").unwrap();
                // Closing with unread data would reset the connection.
                let _ = io::copy(&mut stream, &mut io::sink());
            }
        });

        post(Client::new(&url, Duration::from_mins(1)).unwrap(), 1, Vec::new(), deadline).await.is_ok()
    }

    #[tokio::test]
    async fn an_import_waits_for_room_and_for_nothing_else() {
        let seen = tokio::join!(
            outlasts("overloaded", Duration::from_mins(5)),
            outlasts("overloaded", Duration::ZERO),
            outlasts("no quorum", Duration::from_mins(5))
        );
        assert_eq!(seen, (true, false, false));
    }
}

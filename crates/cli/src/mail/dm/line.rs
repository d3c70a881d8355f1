//! Requests of a source over a line that may be slow, and may break every few seconds.

use std::{
    thread::sleep,
    time::{Duration, Instant},
};

use jurat_client::{Answer, ClientError, Request};
use jurat_mail_node::MAX_CHUNKS_AT_ONCE;
use serde::de::DeserializeOwned;
use tokio::runtime::Runtime;

use crate::{
    Failure,
    shared::{client::Client, output::Output},
};

/// Time for which a request is repeated once the node has answered any. A stamped message lives for longer.
const PATIENCE: Duration = Duration::from_mins(3);
const PAUSE: Duration = Duration::from_millis(500);
/// Time within which a request must be done for the next one to be larger.
const QUICK: Duration = Duration::from_secs(2);

/// The line to one node.
pub(super) struct Line {
    client: Client,
    runtime: Runtime,
    output: Output,
    /// True once the node has answered. Before that, a failure more likely is a wrong URL.
    has_answered: bool,
    has_broken: bool,
    /// Number of chunks for the next request.
    window: u32,
}

impl Line {
    pub(super) fn new(client: Client, output: Output) -> Result<Self, Failure> {
        Ok(Self {
            client,
            runtime: crate::runtime()?,
            output,
            has_answered: false,
            has_broken: false,
            window: 1,
        })
    }

    pub(super) fn get(&mut self, path: &str) -> Result<Answer, Failure> {
        self.ask(|_| Ok((path.into(), None)))
    }

    /// Requests a resource that the caller can do without, so the request is not repeated.
    pub(super) fn get_once(&self, path: &str) -> Option<Answer> {
        self.runtime.block_on(self.client.send(Request::get(path))).ok()
    }

    pub(super) fn post(&mut self, path: &str, body: &[u8]) -> Result<Answer, Failure> {
        self.ask(|_| Ok((path.into(), Some(body.into()))))
    }

    /// Like [`ask`](Self::ask), for requests that carry chunks. Their number follows the speed of the line.
    pub(super) fn carry(
        &mut self,
        request: impl FnMut(u32) -> Result<(String, Option<Vec<u8>>), Failure>,
    ) -> Result<Answer, Failure> {
        let began = Instant::now();
        let answer = self.ask(request)?;
        let window = if began.elapsed() < QUICK { self.window * 2 } else { self.window / 2 };
        self.window = window.clamp(1, MAX_CHUNKS_AT_ONCE);
        Ok(answer)
    }

    /// Repeats a request until it is answered. `request` gets a number of chunks, and returns the path and any body.
    fn ask(
        &mut self,
        mut request: impl FnMut(u32) -> Result<(String, Option<Vec<u8>>), Failure>,
    ) -> Result<Answer, Failure> {
        let began = Instant::now();
        loop {
            let answer = match request(self.window)? {
                (path, Some(body)) => self.runtime.block_on(self.client.send(Request::post(
                    &path,
                    "application/octet-stream",
                    body,
                ))),
                (path, None) => self.runtime.block_on(self.client.send(Request::get(&path))),
            };
            let is_broken = match &answer {
                Ok(answer) => matches!(answer.status.as_u16(), 408 | 502..=504),
                Err(error) => matches!(error, ClientError::Unreachable { .. }),
            };
            if !is_broken || !self.has_answered || began.elapsed() > PATIENCE {
                self.has_answered = !is_broken;
                return Ok(answer?);
            }

            if !std::mem::replace(&mut self.has_broken, true) {
                self.output.complain("the line to the node broke; trying again");
            }
            self.window = 1;
            sleep(PAUSE);
        }
    }
}

/// Parses a successful answer.
pub(super) fn parsed<T: DeserializeOwned>(answer: Answer) -> Result<T, Failure> {
    serde_json::from_slice(&answer.success()?).map_err(Failure::bad_response)
}

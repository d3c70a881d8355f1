//! Streamed answers, which a node continues whenever something happens.

use http_body_util::BodyExt;
use hyper::body::Incoming;

use super::ClientError;
use crate::outgoing::root_cause;

const MAX_LINE: usize = 1 << 20;

/// The lines of a streamed answer.
#[derive(Debug)]
pub struct Lines {
    node: String,
    body: Incoming,
    text: Vec<u8>,
}

impl Lines {
    pub(super) const fn new(node: String, body: Incoming) -> Self {
        Self { node, body, text: Vec::new() }
    }

    /// Returns the next line without its line ending, or `None` at the end of the answer.
    pub async fn next(&mut self) -> Result<Option<String>, ClientError> {
        loop {
            if let Some(end) = self.text.iter().position(|byte| *byte == b'\n') {
                let line = self.text.drain(..=end).collect::<Vec<u8>>();
                return Ok(Some(String::from_utf8_lossy(line.trim_ascii_end()).into_owned()));
            }
            if self.text.len() > MAX_LINE {
                return Err(ClientError::Nonsense(format!("a line has more than {MAX_LINE} bytes")));
            }
            match self.body.frame().await {
                None => return Ok(None),
                Some(Err(error)) => {
                    return Err(ClientError::Unreachable {
                        node: self.node.clone(),
                        reason: format!("{}; is it running?", root_cause(&error)),
                    });
                }
                Some(Ok(frame)) => self.text.extend(frame.into_data().unwrap_or_default()),
            }
        }
    }
}

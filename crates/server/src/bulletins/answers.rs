//! Answers to people who wrote from outside the network. They are sealed, and everyone gets all of them at
//! once.

use std::sync::{Mutex, PoisonError};

use data_encoding::{BASE64, HEXLOWER};
use hyper::body::Bytes;
use jurat_client::time::rfc3339_seconds;
use jurat_member::{BulletinExchange, GateExchange, Outgoing};
use jurat_pbft::Now;
use zeroize::Zeroizing;

use super::{SentJson, seconds};

/// All answers as one response body, which is rebuilt only when they change.
#[derive(Debug, Default)]
pub(super) struct AnswerCache(Mutex<Option<(u64, Bytes)>>);

impl AnswerCache {
    /// Returns the current value of [`GateExchange::answers`].
    pub(super) fn get(&self, gates: &GateExchange) -> Bytes {
        let mut cached = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let version = gates.answers_version();
        if let Some((_, body)) = cached.as_ref().filter(|(of, _)| *of == version) {
            return body.clone();
        }
        let body = Bytes::from(gates.answers());
        *cached = Some((version, body.clone()));
        body
    }
}

/// Answers the author of a message from outside the network.
pub(super) fn answer_writer(
    to: &str,
    (content, file): (&str, Option<&str>),
    exchange: &mut BulletinExchange,
    now: Now,
) -> Result<SentJson, String> {
    let content = BASE64.decode(content.as_bytes()).map(Zeroizing::new);
    let content = content.map_err(|_| "the answer is not base64")?;
    let writer = exchange.mail().outside_writer(to).map_err(|error| error.to_string())?;
    let answer = Outgoing { content: &content, file, ..Outgoing::default() }.shared();
    let answer = answer.map_err(|error| error.to_string())?;
    let id = exchange.answer(&writer, &answer, now).map_err(|error| error.to_string())?;
    let time = rfc3339_seconds(seconds(now).into());
    Ok(SentJson {
        id: id.to_string(),
        to: HEXLOWER.encode(writer.as_bytes()),
        time,
        commitment: None,
        state: String::new(),
        state_time: String::new(),
    })
}

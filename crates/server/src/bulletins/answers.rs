//! Answers to people who wrote from outside the network. They are sealed, and everyone gets all of them at
//! once.

use std::sync::{Mutex, PoisonError};

use data_encoding::HEXLOWER;
use hyper::body::Bytes;
use jurat_client::time::rfc3339_seconds;
use jurat_member::{BulletinExchange, GateExchange, Outgoing};
use jurat_pbft::Now;

use super::{
    Keeper, SentJson,
    drafts::{Draft, Packed, Route},
    gate_requests::text,
    seconds,
};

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

impl Keeper {
    /// Answers the author of a message from outside the network.
    pub(super) fn answer_writer(
        &self,
        to: &str,
        draft: Draft,
        exchange: &mut BulletinExchange,
        now: Now,
    ) -> Result<SentJson, String> {
        let writer = exchange.mail().outside_writer(to).map_err(text)?;
        let route = Route { takes_files: true, has_room: exchange.gates().has_room_for_files() };
        let id = match self.pack(draft, None, route)? {
            Packed::Inline(content, file) => {
                let answer = Outgoing { content: &content, file: file.as_deref(), ..Outgoing::default() };
                exchange.answer(&writer, &answer.shared().map_err(text)?, now)
            }
            Packed::Sealed(staged) => exchange
                .answer(&writer, &staged.attachment.encode(), now)
                .inspect(|_| staged.offer(None, seconds(now))),
        }
        .map_err(text)?;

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
}

//! Answers to people who wrote from outside the network. They are sealed, and everyone gets all of them at
//! once.

use std::{
    sync::{Mutex, PoisonError},
    time::Duration,
};

use data_encoding::HEXLOWER;
use hyper::body::Bytes;
use jurat_client::time::rfc3339_seconds;
use jurat_mail::{BulletinExchange, GateExchange, Outgoing};
use jurat_pbft::Now;

use super::{
    ExchangeThread, SentJson,
    drafts::{Draft, Packed},
    gate_requests::text,
    seconds,
};

/// Age at which an answer or invitation is served, in whole seconds of the clock. It reaches the other members
/// meanwhile, so it doesn't appear at its author first.
const SERVED_AT: u32 = 3;

/// All answers as one response body, which is rebuilt only when they change.
#[derive(Debug, Default)]
pub(super) struct AnswerCache(Mutex<Cached>);

#[derive(Debug, Default)]
struct Cached {
    /// The version of the kept items, and the second of the last look at them.
    version: Option<u64>,
    second: u32,
    count: usize,
    body: Bytes,
}

impl AnswerCache {
    /// Returns the [answers](GateExchange::answers) that are served in a second.
    pub(super) fn get(&self, gates: &GateExchange, second: u32) -> Bytes {
        let mut cached = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let version = Some(gates.answers_version());
        let made_by = second.saturating_sub(SERVED_AT);

        if cached.version != version
            || (cached.second != second && cached.count != gates.count_answers(made_by))
        {
            let body = gates.answers_made_by(made_by).into();
            *cached = Cached { version, second, count: gates.count_answers(made_by), body };
        }
        cached.second = second;
        cached.body.clone()
    }
}

/// Waits until an answer that has just been made can be fetched.
pub(super) async fn until_served(now: Now) {
    tokio::time::sleep(Duration::from_millis(u64::from(SERVED_AT) * 1_000 - now.wall.0 % 1_000)).await;
}

impl ExchangeThread {
    /// Answers the author of a message from outside the network.
    pub(super) fn answer_writer(
        &self,
        to: &str,
        draft: Draft,
        exchange: &mut BulletinExchange,
        now: Now,
    ) -> Result<SentJson, String> {
        let writer = exchange.mail().outside_writer(to).map_err(text)?;
        // An answer is sealed to the writer's own key, and a node's key can write as a source too.
        if let Some(owner) = self.stolen_key_of(&writer) {
            return Err(super::thefts::refusal(&owner));
        }
        let id = match self.pack(draft, None, exchange.gates().has_room_for_files())? {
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

//! The stream of server-sent events that tells the node's owner of messages and posts.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use axum::{
    body::Body,
    extract::State,
    response::{IntoResponse, Response},
};
use serde::Serialize;
use tokio::{sync::mpsc, time::timeout};

use super::{
    Bulletins, GateAnswer, GateJson, GateRequest, LetterJson, NoteJson, PlacedNoteJson,
    owner_http::{ask_gates, letters, notes},
    owner_streams::Outflow,
};

/// Interval at which a stream looks for letters without a notification. It sends a comment if there are none,
/// so that a broken connection is noticed.
const QUIET: Duration = Duration::from_secs(5);
/// Maximum number of events that wait for a slow reader.
const WAITING_EVENTS: usize = 16;

/// `GET /v1/events`: a stream of all unread messages, oldest first, and of each new one.
pub(super) async fn events(State(bulletins): State<Arc<Bulletins>>) -> Response {
    let (events, waiting) = mpsc::channel(WAITING_EVENTS);
    tokio::spawn(async move {
        let (mut changes, mut told) = (bulletins.changes(), Told::default());
        loop {
            let text = told.messages(&bulletins).await + &told.posts(&bulletins).await;
            let text = if text.is_empty() { ": quiet\n\n".to_owned() } else { text };
            if events.send(Ok(text.into())).await.is_err() {
                return;
            }
            let _ = timeout(QUIET, changes.changed()).await;
        }
    });
    (crate::http::events::STREAM_HEADERS, Body::new(Outflow(waiting))).into_response()
}

/// The messages and posts that a stream has passed.
#[derive(Default)]
struct Told {
    /// The ids in the last list; `None` before the first.
    messages: Option<BTreeSet<String>>,
    /// The last number in each gate.
    posts: BTreeMap<String, u64>,
}

impl Told {
    async fn messages(&mut self, bulletins: &Arc<Bulletins>) -> String {
        let Ok(letters) = letters(bulletins).await else { return String::new() };
        // A message that arrives later is new, even if another reader was faster.
        let is_new = |letter: &&LetterJson| {
            self.messages.as_ref().map_or(letter.read.is_none(), |known| !known.contains(&letter.id))
        };
        let text = letters.iter().filter(is_new).map(|letter| event("message", &letter.id, letter)).collect();
        self.messages = Some(letters.into_iter().map(|letter| letter.id).collect());
        text
    }

    async fn posts(&mut self, bulletins: &Arc<Bulletins>) -> String {
        let mut text = String::new();
        let Ok(GateAnswer::Gates(gates)) = ask_gates(bulletins, GateRequest::List { gate: None }).await
        else {
            return text;
        };
        self.posts.retain(|id, _| gates.iter().any(|gate| gate.id == *id));
        for GateJson { id, name, read, .. } in gates {
            let after = self.posts.entry(id.clone()).or_insert(read);
            while let Ok(notes) = notes(bulletins, id.clone(), *after).await {
                let Some(last) = notes.last() else { break };
                *after = last.number;
                for note in notes {
                    let note = NoteJson { content: None, ..note };
                    let placed = PlacedNoteJson { gate: &id, name: &name, note: &note };
                    text += &event("post", &format!("{id}-{}", note.number), &placed);
                }
            }
        }
        text
    }
}

fn event(kind: &str, id: &str, data: &impl Serialize) -> String {
    let data = serde_json::to_string(data).unwrap_or_default();
    format!("event: {kind}\nid: {id}\ndata: {data}\n\n")
}

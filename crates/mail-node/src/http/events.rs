//! `GET /api/v1/events`: new bulletins as server-sent events.

use std::{
    pin::Pin,
    sync::Arc,
    task::{Context, Poll, ready},
    time::Duration,
};

use axum::{
    Extension,
    body::Body,
    extract::{Query, State, rejection::QueryRejection},
    http::{HeaderMap, StatusCode},
    response::{IntoResponse, Response},
};
use hyper::body::{Bytes, Frame};
use jurat_bulletin::{ContentId, Posting, TopicId, UnixSeconds};
use jurat_client::bulletin_json::BulletinJson;
use jurat_http::{ClientAddress, Problem};
use jurat_mail::PersistedPosting;
use tokio::time::{Instant, Interval, MissedTickBehavior, interval_at};

use super::{MailRoutes, topics::topic_of};
use crate::bulletins::{Bulletins, LastSeen, MAX_STREAMS, MAX_STREAMS_OF_ONE, StreamItem, StreamQueue};

/// Maximum number of topics of a stream.
const MAX_TOPICS: usize = 16;
/// Interval at which something is sent while nothing happens, so that a broken connection is noticed.
const QUIET: Duration = Duration::from_secs(15);

/// Header in which a reconnecting reader names the last event that it saw (HTML, "Server-sent events").
const LAST_EVENT_ID: &str = "last-event-id";

/// Headers of an event stream. Without the last one, nginx holds events back until its buffer is full.
pub(crate) const STREAM_HEADERS: [(&str, &str); 3] =
    [("content-type", "text/event-stream"), ("cache-control", "no-store"), ("x-accel-buffering", "no")];

/// `GET /api/v1/events?topic=&topic=`: a stream of new bulletins on these topics.
pub(crate) async fn events(
    State(node): State<Arc<MailRoutes>>,
    Extension(ClientAddress(reader)): Extension<ClientAddress>,
    headers: HeaderMap,
    query: Result<Query<Vec<(String, String)>>, QueryRejection>,
) -> Response {
    let topics = match topics(query) {
        Ok(topics) => topics,
        Err(problem) => return problem.into_response(),
    };
    let last = headers.get(LAST_EVENT_ID).and_then(|id| last_seen(id.to_str().ok()?));
    let Some(queue) = node.bulletins.subscribe(topics, reader, last).await else {
        let detail =
            format!("{MAX_STREAMS} streams are open already, or {MAX_STREAMS_OF_ONE} from this address");
        let problem = Problem::new(StatusCode::SERVICE_UNAVAILABLE, "too many streams", detail);
        return problem.retry_after(60).into_response();
    };
    let mut quiet = interval_at(Instant::now() + QUIET, QUIET);
    quiet.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let stream = Stream { queue, bulletins: node.bulletins.clone(), quiet, greeted: false };
    (STREAM_HEADERS, Body::new(stream)).into_response()
}

/// Parses the id of the last event that a reader saw. Browsers send the id of any event, so an id in another
/// format is ignored.
fn last_seen(id: &str) -> Option<LastSeen> {
    let (time, content) = id.split_once('-')?;
    Some(LastSeen { time: UnixSeconds(time.parse().ok()?), content: ContentId(content.parse().ok()?) })
}

fn topics(query: Result<Query<Vec<(String, String)>>, QueryRejection>) -> Result<Vec<TopicId>, Problem> {
    let wrong = |detail: String| Problem::new(StatusCode::BAD_REQUEST, "not a query", detail);
    let Query(fields) = query.map_err(|error| wrong(error.body_text()))?;
    if let Some((name, _)) = fields.iter().find(|(name, _)| name != "topic") {
        return Err(wrong("the only field of this query is topic".into()).field(name.as_str()));
    }
    if fields.is_empty() || fields.len() > MAX_TOPICS {
        let detail = format!("a stream has 1 to {MAX_TOPICS} topics, not {}", fields.len());
        return Err(wrong(detail).field("topic"));
    }
    fields.iter().map(|(_, topic)| topic_of(topic)).collect()
}

/// A response body that continues until the reader leaves or the node stops.
struct Stream {
    queue: Arc<StreamQueue>,
    bulletins: Arc<Bulletins>,
    quiet: Interval,
    greeted: bool,
}

impl Drop for Stream {
    fn drop(&mut self) {
        self.bulletins.unsubscribe(self.queue.id);
    }
}

impl hyper::body::Body for Stream {
    type Data = Bytes;
    type Error = std::convert::Infallible;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Self::Error>>> {
        // Send something at once, so that the reader knows when the stream begins.
        if !self.greeted {
            self.greeted = true;
            return Poll::Ready(Some(Ok(Frame::data(Bytes::from_static(b": listening\n\n")))));
        }
        let text = match self.queue.poll_next(context) {
            Poll::Ready(None) => return Poll::Ready(None),
            Poll::Ready(Some(item)) => {
                self.quiet.reset();
                event(&item, &self.bulletins)
            }
            Poll::Pending => {
                ready!(self.quiet.poll_tick(context));
                ": quiet\n\n".to_owned()
            }
        };
        Poll::Ready(Some(Ok(Frame::data(text.into()))))
    }
}

fn event(item: &StreamItem, bulletins: &Bulletins) -> String {
    match item {
        StreamItem::Missed(count) => format!("event: missed\ndata: {{\"missed\":{count}}}\n\n"),
        StreamItem::Bulletin(PersistedPosting { key, bytes }) => {
            let json =
                Posting::decode(bytes).ok().map(|posting| BulletinJson::new(&posting, &bulletins.rules));
            let json = json.and_then(|json| serde_json::to_string(&json).ok()).unwrap_or_default();
            format!("event: bulletin\nid: {}-{}\ndata: {json}\n\n", key.time.0, key.content.0)
        }
    }
}

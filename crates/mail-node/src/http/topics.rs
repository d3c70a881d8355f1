//! Read access to topics, their bulletins and prices.

use std::{collections::BTreeSet, fmt::Display, str::FromStr, sync::Arc};

use axum::{
    Json,
    extract::{Path, Query, State, rejection::QueryRejection},
    http::StatusCode,
    response::{IntoResponse, Response},
};
use jurat_bulletin::{Board, ContentId, Posting, Rules, TopicId, UnixSeconds, WorkRules};
use jurat_client::bulletin_json::{BulletinJson, PriceJson, TopicBulletinsJson, TopicJson, TopicsJson};
use jurat_crypto::Digest;
use jurat_http::{Lane, Problem, Reads};
use jurat_member::trust_of_node;
use jurat_trust::FederationId;
use serde::{Deserialize, Serialize};

use super::MailRoutes;

/// Maximum number of topics or bulletins in one answer.
const MAX_LIMIT: usize = 1_000;
const DEFAULT_LIMIT: usize = 100;
/// Approximate maximum of content in one answer, in bytes. A single bulletin may be larger.
const ANSWER_BYTES: usize = 1 << 20;

type Fields = Result<Query<Vec<(String, String)>>, QueryRejection>;

/// `GET /api/v1/topics?after=&limit=`: the topics that have bulletins.
pub(crate) async fn list(State(node): State<Arc<MailRoutes>>, reads: Reads, query: Fields) -> Response {
    let asked = fields(query).and_then(|fields| ListQuery::parse(&fields));
    answer(&reads, &node, asked, |asked, board, _| {
        let mut topics: Vec<TopicJson> = board
            .list(asked.after, asked.limit + 1)
            .map(|(topic, bulletins)| TopicJson { topic: topic.0.to_string(), bulletins })
            .collect();
        let more = topics.len() > asked.limit;
        topics.truncate(asked.limit);
        let next = topics.last().filter(|_| more).map(|topic| topic.topic.clone());
        TopicsJson { topics, next }
    })
    .await
}

/// `GET /api/v1/topics/{topic}?equals=&starts_with=&ends_with=&content_id=&order=&after=&limit=`: the matching
/// bulletins of a topic.
pub(crate) async fn bulletins(
    State(node): State<Arc<MailRoutes>>,
    reads: Reads,
    Path(topic): Path<String>,
    query: Fields,
) -> Response {
    let asked =
        topic_of(&topic).and_then(|topic| fields(query).and_then(|fields| TopicQuery::parse(topic, &fields)));
    answer(&reads, &node, asked, |asked, board, rules| asked.answer(board, rules)).await
}

/// `?sender=`: the sender for whom to calculate the price.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct PriceQuery {
    /// The federation that would post.
    sender: Option<FederationId>,
}

/// `GET /api/v1/topics/{topic}/price?sender=`: the current price of a bulletin on a topic.
pub(crate) async fn price(
    State(node): State<Arc<MailRoutes>>,
    reads: Reads,
    Path(topic): Path<String>,
    query: Result<Query<PriceQuery>, QueryRejection>,
) -> Response {
    let sender = query.map(|Query(query)| query.sender);
    let sender = sender.map_err(|error| wrong("sender", &error.body_text()));
    let asked = topic_of(&topic).and_then(|topic| sender.map(|sender| (topic, sender)));
    let own = node.clone();
    answer(&reads, &node, asked, move |(topic, sender), board, rules| {
        let trust =
            |sender| trust_of_node(&own.member.registry.read().registry, own.member.peers.own_key(), sender);
        let trust = sender.as_ref().map(trust);
        let work = WorkRules { bulletins: board.least(), ..rules.work };
        let rules = Rules { work, ..*rules };
        PriceJson { trust, ..PriceJson::new(&topic, board.price_for(&topic, 0, trust.unwrap_or(0)), &rules) }
    })
    .await
}

async fn answer<Q: Send + 'static, A: Serialize + Send + 'static>(
    reads: &Reads,
    node: &Arc<MailRoutes>,
    asked: Result<Q, Problem>,
    look: impl FnOnce(Q, &Board, &Rules) -> A + Send + 'static,
) -> Response {
    let asked = match asked {
        Ok(asked) => asked,
        Err(problem) => return problem.into_response(),
    };
    let bulletins = node.bulletins.clone();
    let read = move || {
        let answer = look(asked, bulletins.read().board(), &bulletins.rules);
        Ok(Json(answer).into_response())
    };
    reads.run(Lane::Mail, read).await.into_response()
}

fn fields(query: Fields) -> Result<Vec<(String, String)>, Problem> {
    query
        .map(|Query(fields)| fields)
        .map_err(|error| Problem::new(StatusCode::BAD_REQUEST, "not a query", error.body_text()))
}

/// Parses a topic's id from a path or query.
pub(super) fn topic_of(text: &str) -> Result<TopicId, Problem> {
    read("topic", text).map(TopicId)
}

#[derive(Debug)]
struct ListQuery {
    after: Option<TopicId>,
    limit: usize,
}

impl ListQuery {
    fn parse(fields: &[(String, String)]) -> Result<Self, Problem> {
        let mut asked = Self { after: None, limit: DEFAULT_LIMIT };
        for (name, value) in once(fields)? {
            match name {
                "after" => asked.after = Some(TopicId(read(name, value)?)),
                "limit" => asked.limit = limit(value)?,
                _ => return Err(wrong(name, &"not a field of this query, which has after and limit")),
            }
        }
        Ok(asked)
    }
}

/// The bulletin with which a list begins.
#[derive(Debug)]
enum Order {
    Oldest,
    Newest,
}

#[derive(Debug)]
struct TopicQuery {
    topic: TopicId,
    equals: Option<Vec<u8>>,
    starts_with: Vec<u8>,
    ends_with: Vec<u8>,
    content_id: Option<ContentId>,
    order: Order,
    after: Option<(UnixSeconds, ContentId)>,
    limit: usize,
}

impl TopicQuery {
    fn parse(topic: TopicId, fields: &[(String, String)]) -> Result<Self, Problem> {
        let mut asked = Self {
            topic,
            equals: None,
            starts_with: Vec::new(),
            ends_with: Vec::new(),
            content_id: None,
            order: Order::Oldest,
            after: None,
            limit: DEFAULT_LIMIT,
        };
        for (name, value) in once(fields)? {
            let text = || value.as_bytes().to_vec();
            match name {
                "equals" => asked.equals = Some(text()),
                "starts_with" => asked.starts_with = text(),
                "ends_with" => asked.ends_with = text(),
                "content_id" => asked.content_id = Some(ContentId(read(name, value)?)),
                "order" => asked.order = order(value)?,
                "after" => asked.after = Some(place(value)?),
                "limit" => asked.limit = limit(value)?,
                _ => {
                    let known = "not a field of this query, which has equals, starts_with, ends_with, content_id, order, after and limit";
                    return Err(wrong(name, &known));
                }
            }
        }
        Ok(asked)
    }

    fn matches(&self, posting: &Posting) -> bool {
        let content = posting.bulletin.content();
        self.content_id.is_none_or(|id| id == posting.bulletin.content_id())
            && self.equals.as_ref().is_none_or(|equals| equals == content)
            && content.starts_with(&self.starts_with)
            && content.ends_with(&self.ends_with)
    }

    fn answer(&self, board: &Board, rules: &Rules) -> TopicBulletinsJson {
        match self.order {
            Order::Oldest => self.page(board.query(&self.topic, self.after, usize::MAX), rules),
            Order::Newest => self.page(board.newest_first(&self.topic, self.after), rules),
        }
    }

    fn page<'a>(&self, postings: impl Iterator<Item = &'a Posting>, rules: &Rules) -> TopicBulletinsJson {
        let mut found = postings.filter(|posting| self.matches(posting)).peekable();
        let (mut bulletins, mut bytes, mut last) = (Vec::new(), 0, None);
        while let Some(posting) = found.next_if(|posting| {
            let length = posting.bulletin.content().len();
            bulletins.len() < self.limit && (bytes == 0 || bytes + length <= ANSWER_BYTES)
        }) {
            bytes += posting.bulletin.content().len();
            last = Some(format!("{}-{}", posting.bulletin.time().0, posting.bulletin.content_id().0));
            bulletins.push(BulletinJson::new(posting, rules));
        }
        let next = last.filter(|_| found.peek().is_some());
        TopicBulletinsJson { topic: self.topic.0.to_string(), bulletins, next }
    }
}

/// Returns the fields of a query. Fails if one is given twice.
fn once(fields: &[(String, String)]) -> Result<impl Iterator<Item = (&str, &str)>, Problem> {
    let mut seen = BTreeSet::new();
    for (name, _) in fields {
        if !seen.insert(name) {
            return Err(wrong(name, &"it can be given only once"));
        }
    }
    Ok(fields.iter().map(|(name, value)| (name.as_str(), value.as_str())))
}

/// Parses the place after which the next page begins: a bulletin's time in seconds, a dash, and its content
/// id.
fn place(text: &str) -> Result<(UnixSeconds, ContentId), Problem> {
    let parse = || {
        let (time, content) = text.split_once('-')?;
        Some((UnixSeconds(time.parse().ok()?), ContentId(content.parse::<Digest>().ok()?)))
    };
    parse().ok_or_else(|| wrong("after", &"it is the \"next\" of an earlier answer"))
}

fn order(value: &str) -> Result<Order, Problem> {
    match value {
        "oldest" => Ok(Order::Oldest),
        "newest" => Ok(Order::Newest),
        _ => Err(wrong("order", &"it is oldest or newest")),
    }
}

fn limit(value: &str) -> Result<usize, Problem> {
    let limit = read("limit", value)?;
    if (1..=MAX_LIMIT).contains(&limit) {
        Ok(limit)
    } else {
        Err(wrong("limit", &format!("it is 1 to {MAX_LIMIT}")))
    }
}

fn read<T: FromStr<Err: Display>>(name: &str, value: &str) -> Result<T, Problem> {
    value.parse().map_err(|error| wrong(name, &error))
}

fn wrong(name: &str, reason: &dyn Display) -> Problem {
    Problem::new(StatusCode::BAD_REQUEST, "not a query", reason.to_string()).field(name)
}

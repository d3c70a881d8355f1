//! The owner's HTTP interface, with which scripts and bridges do all that the commands do.

use std::{io, sync::Arc, time::Duration};

use axum::{
    Json, Router,
    body::{Body, Bytes, to_bytes},
    extract::{DefaultBodyLimit, Path, Query, State},
    http::{StatusCode, header},
    middleware::map_response,
    response::{IntoResponse, Response},
    routing::{get, post},
};
use data_encoding::BASE64;
use http_body_util::BodyExt as _;
use hyper::server::conn::http1;
use hyper_util::{
    rt::{TokioIo, TokioTimer},
    service::TowerToHyperService,
};
use jurat_http::Problem;
use jurat_mail::{FileState, MAX_MESSAGE_BYTES};
use serde::Deserialize;
use tokio::io::{AsyncRead, AsyncWrite};

use super::{
    Bulletins, GateAnswer, GateRequest, LetterJson, NoteJson, OwnerAnswer, OwnerRequest,
    owner_events::events,
    owner_streams::{Inflow, body_of},
    reader_requests::{HeldFile, ReaderAnswer, ReaderRequest, Selection},
    refusal::{OwnerRefusal, Unavailable},
};

/// Maximum time for the header of a request.
const HEADER_TIMEOUT: Duration = Duration::from_secs(10);
/// Maximum size of the text with which axum rejects a request, in bytes.
const MAX_REJECTION: usize = 4_096;

/// Serves one connection. Without `bulletins` it is beyond the limit, and its request is refused.
pub(super) async fn serve(
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    bulletins: Option<Arc<Bulletins>>,
) -> io::Result<()> {
    let mut builder = http1::Builder::new();
    builder.timer(TokioTimer::new()).header_read_timeout(HEADER_TIMEOUT).keep_alive(bulletins.is_some());
    let service =
        TowerToHyperService::new(bulletins.map_or_else(|| Router::new().fallback(too_many), router));
    builder.serve_connection(TokioIo::new(stream), service).await.map_err(io::Error::other)
}

pub(super) fn router(bulletins: Arc<Bulletins>) -> Router {
    Router::new()
        .route("/v1/request", post(request))
        .route("/v1/messages", get(messages).post(send))
        .route("/v1/messages/{id}", get(message).delete(erase))
        .route("/v1/messages/{id}/content", get(content))
        .route("/v1/messages/{id}/read", post(read))
        .route("/v1/messages/{id}/answers", post(answer))
        .route("/v1/sent", get(sent))
        .route("/v1/health", get(health))
        .route("/v1/losses/{id}/read", post(see_loss))
        .route("/v1/gates", get(gates))
        .route("/v1/gates/{gate}/posts", get(posts).post(say))
        .route("/v1/gates/{gate}/posts/{number}/content", get(post_content))
        .route("/v1/events", get(events))
        .layer(DefaultBodyLimit::max(MAX_MESSAGE_BYTES * 4 / 3 + 128 * 1024))
        .layer(map_response(as_problem))
        .with_state(bulletins)
}

async fn too_many() -> Problem {
    Problem::new(StatusCode::SERVICE_UNAVAILABLE, "too many connections", Unavailable::TooMany.to_string())
        .retry_after(1)
}

/// Turns the errors that axum makes itself into problem JSON.
async fn as_problem(response: Response) -> Response {
    let status = response.status();
    let kind = response.headers().get(header::CONTENT_TYPE);
    if status.is_success() || kind.is_some_and(|kind| kind == "application/problem+json") {
        return response;
    }
    let (title, detail) = match status {
        StatusCode::NOT_FOUND => ("no such path", "docs/owner-api.md lists the paths".into()),
        StatusCode::METHOD_NOT_ALLOWED => {
            ("no such method here", "the path accepts the methods in the Allow header".into())
        }
        StatusCode::PAYLOAD_TOO_LARGE => {
            ("too long", format!("content in JSON has at most {MAX_MESSAGE_BYTES} bytes; nothing was sent"))
        }
        _ => {
            let text = to_bytes(response.into_body(), MAX_REJECTION).await.unwrap_or_default();
            ("not a request", String::from_utf8_lossy(&text).into_owned())
        }
    };
    Problem::new(status, title, detail).into_response()
}

fn stopping() -> Problem {
    Problem::new(StatusCode::SERVICE_UNAVAILABLE, "the node stops", "try again once it runs")
}

/// Returns the problem for a refusal, which has this status and title unless the node is at fault.
fn refusal(status: StatusCode, title: &'static str, refusal: OwnerRefusal) -> Problem {
    match refusal {
        OwnerRefusal::Unavailable(cause) => {
            Problem::new(StatusCode::SERVICE_UNAVAILABLE, "not now", cause.to_string()).retry_after(5)
        }
        OwnerRefusal::Other(reason) => Problem::new(status, title, reason),
    }
}

type Owner = State<Arc<Bulletins>>;

/// Makes a request to the node. A refusal becomes an error.
async fn ask(bulletins: &Arc<Bulletins>, request: OwnerRequest) -> Result<OwnerAnswer, Problem> {
    accepted(bulletins.owner_asks(request).await)
}

/// Like [`ask`], for the requests of the commands that read.
async fn ask_reader(bulletins: &Bulletins, request: ReaderRequest) -> Result<ReaderAnswer, Problem> {
    match bulletins.reader_asks(request).await.ok_or_else(stopping)? {
        ReaderAnswer::Refused(reason) => {
            Err(refusal(StatusCode::UNPROCESSABLE_ENTITY, "the node refuses this", reason))
        }
        answer => Ok(answer),
    }
}

/// Makes a request whose content is a body of any length.
async fn ask_with(
    bulletins: Arc<Bulletins>,
    request: OwnerRequest,
    mut body: Body,
) -> Result<OwnerAnswer, Problem> {
    let mut inflow = Inflow::new(bulletins);
    while let Some(frame) = body.frame().await {
        let frame = frame
            .map_err(|error| Problem::new(StatusCode::BAD_REQUEST, "not a request", error.to_string()))?;
        inflow.push(&frame.into_data().unwrap_or_default()).await?;
    }
    accepted(inflow.send(request).await?)
}

fn accepted(answer: Option<OwnerAnswer>) -> Result<OwnerAnswer, Problem> {
    match answer.ok_or_else(stopping)? {
        OwnerAnswer::Refused(reason) => {
            Err(refusal(StatusCode::UNPROCESSABLE_ENTITY, "the node refuses this", reason))
        }
        answer => Ok(answer),
    }
}

/// `POST /v1/request`: any request of the commands, as JSON.
async fn request(State(bulletins): Owner, body: Bytes) -> Result<Json<OwnerAnswer>, Problem> {
    let request = serde_json::from_slice(&body)
        .map_err(|error| Problem::new(StatusCode::BAD_REQUEST, "not a request", error.to_string()))?;
    ask(&bulletins, request).await.map(Json)
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Which {
    /// Include messages that were read.
    #[serde(default)]
    all: bool,
}

/// `GET /v1/messages?all=`: the messages, without their content.
async fn messages(
    State(bulletins): Owner,
    Query(Which { all }): Query<Which>,
) -> Result<Json<Vec<LetterJson>>, Problem> {
    let mut letters = letters(&bulletins).await?;
    letters.retain(|letter| all || letter.read.is_none());
    Ok(Json(letters))
}

pub(super) async fn letters(bulletins: &Bulletins) -> Result<Vec<LetterJson>, Problem> {
    match ask_reader(bulletins, ReaderRequest::Letters).await? {
        ReaderAnswer::Letters(letters) => Ok(letters.into_iter().map(|(letter, _)| letter).collect()),
        _ => Ok(Vec::new()),
    }
}

async fn find(bulletins: &Bulletins, id: String) -> Result<LetterJson, Problem> {
    let not_found = |reason| refusal(StatusCode::NOT_FOUND, "no such message", reason);
    let found = match bulletins.reader_asks(ReaderRequest::WholeLetter(id)).await.ok_or_else(stopping)? {
        ReaderAnswer::Letters(mut letters) => letters.pop(),
        ReaderAnswer::Refused(reason) => return Err(not_found(reason)),
        _ => None,
    };
    found.map(|(letter, _)| letter).ok_or_else(|| not_found(OwnerRefusal::Other(String::new())))
}

/// `GET /v1/messages/{id}`: a message. This does not mark it as read.
async fn message(State(bulletins): Owner, Path(id): Path<String>) -> Result<Json<LetterJson>, Problem> {
    find(&bulletins, id).await.map(Json)
}

/// `GET /v1/messages/{id}/content`: the bytes of a message's content.
async fn content(State(bulletins): Owner, Path(id): Path<String>) -> Result<Response, Problem> {
    content_of(&bulletins, ReaderRequest::Letter(id)).await
}

/// `GET /v1/gates/{gate}/posts/{number}/content`: the bytes of a post's content.
async fn post_content(
    State(bulletins): Owner,
    Path((gate, number)): Path<(String, u64)>,
) -> Result<Response, Problem> {
    content_of(&bulletins, ReaderRequest::Notes(gate, Selection::One(number))).await
}

async fn content_of(bulletins: &Bulletins, request: ReaderRequest) -> Result<Response, Problem> {
    let not_found = |reason| refusal(StatusCode::NOT_FOUND, "no such message", reason);
    let found = match bulletins.reader_asks(request).await.ok_or_else(stopping)? {
        ReaderAnswer::Letters(mut letters) => letters.pop().map(|(letter, file)| (letter.content, file)),
        ReaderAnswer::Notes(mut notes) => {
            notes.pop_if(|held| held.note.kind == "post").map(|held| (held.note.content, held.file))
        }
        ReaderAnswer::Refused(reason) => return Err(not_found(reason)),
        _ => None,
    };

    let body = match found.ok_or_else(|| not_found(OwnerRefusal::Other("no post has this number".into())))? {
        (Some(content), _) => BASE64.decode(content.as_bytes()).ok().map(Body::from),
        (None, Some(HeldFile { state: FileState::Arriving(_), .. })) => {
            return Err(Problem::new(
                StatusCode::SERVICE_UNAVAILABLE,
                "not yet",
                "the file is still arriving",
            )
            .retry_after(5));
        }
        (None, file) => file.and_then(|file| bulletins.files.content(file.attachment()?).ok()).map(body_of),
    };
    let detail = "its sender did not send what it announced, or its file is gone";
    let body =
        body.ok_or_else(|| Problem::new(StatusCode::UNPROCESSABLE_ENTITY, "damaged message", detail))?;
    Ok(([(header::CONTENT_TYPE, "application/octet-stream")], body).into_response())
}

/// `POST /v1/messages/{id}/read`: marks a message as read.
async fn read(State(bulletins): Owner, Path(id): Path<String>) -> Result<StatusCode, Problem> {
    let id = find(&bulletins, id).await?.id;
    ask(&bulletins, OwnerRequest::HasRead { id }).await.map(|_| StatusCode::NO_CONTENT)
}

/// `DELETE /v1/messages/{id}`: erases a message.
async fn erase(State(bulletins): Owner, Path(id): Path<String>) -> Result<StatusCode, Problem> {
    let id = find(&bulletins, id).await?.id;
    ask(&bulletins, OwnerRequest::Forget { id }).await.map(|_| StatusCode::NO_CONTENT)
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Addressed {
    #[serde(default)]
    to: String,
    file: Option<String>,
    reply_to: Option<String>,
    #[serde(default)]
    ordered: bool,
}

/// `POST /v1/messages?to=&file=&reply_to=&ordered=`: sends the body as a message.
async fn send(
    State(bulletins): Owner,
    Query(Addressed { to, file, reply_to, ordered }): Query<Addressed>,
    body: Body,
) -> Result<Response, Problem> {
    let request = OwnerRequest::Send { to, content: String::new(), ordered, file, reply_to };
    ask_with(bulletins, request, body).await.map(created)
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Named {
    file: Option<String>,
}

/// `POST /v1/messages/{id}/answers?file=`: sends the body as an answer to a source.
async fn answer(
    State(bulletins): Owner,
    Path(to): Path<String>,
    Query(Named { file }): Query<Named>,
    body: Body,
) -> Result<Response, Problem> {
    ask_with(bulletins, OwnerRequest::Answer { to, content: String::new(), file }, body).await.map(created)
}

fn created(answer: OwnerAnswer) -> Response {
    match answer {
        OwnerAnswer::Sent(sent) => (StatusCode::CREATED, Json(sent)).into_response(),
        OwnerAnswer::Gate(GateAnswer::Posted(posted)) => (StatusCode::CREATED, Json(posted)).into_response(),
        _ => StatusCode::CREATED.into_response(),
    }
}

/// `GET /v1/sent`: the messages that this node sent, with their states.
async fn sent(State(bulletins): Owner) -> Result<Response, Problem> {
    report(&bulletins, ReaderRequest::Sent).await
}

/// `GET /v1/health`: alarms, losses, the last contact with the council, and what is still to be sent.
async fn health(State(bulletins): Owner) -> Result<Response, Problem> {
    report(&bulletins, ReaderRequest::Health).await
}

/// `POST /v1/losses/{id}/read`: marks a loss as seen.
async fn see_loss(State(bulletins): Owner, Path(id): Path<String>) -> Result<Response, Problem> {
    report(&bulletins, ReaderRequest::SeenLosses(vec![id])).await
}

async fn report(bulletins: &Bulletins, request: ReaderRequest) -> Result<Response, Problem> {
    match ask_reader(bulletins, request).await? {
        ReaderAnswer::Sent(sent) => Ok(Json(sent).into_response()),
        ReaderAnswer::Health(health) => Ok(Json(health).into_response()),
        _ => Ok(StatusCode::NO_CONTENT.into_response()),
    }
}

pub(super) async fn ask_gates(
    bulletins: &Arc<Bulletins>,
    request: GateRequest,
) -> Result<GateAnswer, Problem> {
    match ask(bulletins, OwnerRequest::Gate { request }).await? {
        OwnerAnswer::Gate(answer) => Ok(answer),
        _ => Ok(GateAnswer::Done),
    }
}

/// `GET /v1/gates`: the gates.
async fn gates(State(bulletins): Owner) -> Result<Json<GateAnswer>, Problem> {
    ask_gates(&bulletins, GateRequest::List { gate: None }).await.map(Json)
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct After {
    #[serde(default)]
    after: u64,
}

/// `GET /v1/gates/{gate}/posts?after=`: posts and changes after a number.
async fn posts(
    State(bulletins): Owner,
    Path(gate): Path<String>,
    Query(After { after }): Query<After>,
) -> Result<Json<Vec<NoteJson>>, Problem> {
    notes(&bulletins, gate, after).await.map(Json)
}

pub(super) async fn notes(bulletins: &Bulletins, gate: String, after: u64) -> Result<Vec<NoteJson>, Problem> {
    match ask_reader(bulletins, ReaderRequest::Notes(gate, Selection::After(after))).await? {
        ReaderAnswer::Notes(notes) => Ok(notes.into_iter().map(|held| held.note).collect()),
        _ => Ok(Vec::new()),
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Posted {
    file: Option<String>,
    reply_to: Option<String>,
}

/// `POST /v1/gates/{gate}/posts?file=&reply_to=`: posts the body.
async fn say(
    State(bulletins): Owner,
    Path(gate): Path<String>,
    Query(Posted { file, reply_to }): Query<Posted>,
    body: Body,
) -> Result<Response, Problem> {
    let request = GateRequest::Post { gate, content: String::new(), file, reply_to };
    ask_with(bulletins, OwnerRequest::Gate { request }, body).await.map(created)
}

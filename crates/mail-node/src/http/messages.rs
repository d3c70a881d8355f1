//! Messages from strangers to this node.

use std::{sync::Arc, time::Duration};

use axum::{
    Json,
    body::Body,
    extract::State,
    http::{Request, StatusCode, Uri},
    response::{IntoResponse, Response},
};
use jurat_api::message_json::{MessageTermsJson, ReceivedJson};
use jurat_bulletin::{Message, MessageRefusal};
use jurat_client::time::rfc3339_seconds;
use jurat_crypto::Digest;
use jurat_http::{Lane, Problem, Reads};
use jurat_mail::{Custody, NotReceived};
use tokio::time::{sleep, timeout};

use super::{MailRoutes, bulletins::not_taken};

/// Maximum time for which a source waits until the other members have its message.
const COPYING: Duration = Duration::from_secs(5);
/// Interval at which the copies are counted meanwhile.
const COUNT_EVERY: Duration = Duration::from_millis(100);

/// `GET /api/v1/messages?to=`: the prekey for sealing a message, and the current price.
pub(crate) async fn terms(
    State(node): State<Arc<MailRoutes>>,
    reads: Reads,
    uri: Uri,
) -> Result<Json<MessageTermsJson>, Problem> {
    let to = uri
        .query()
        .and_then(|query| query.split('&').find_map(|pair| pair.strip_prefix("to="))?.parse().ok());
    let look = move || {
        let bulletins = &node.bulletins;
        let terms = bulletins.message_terms(to).ok_or_else(|| refused(&NotReceived::Closed))?;
        let max_file = Some(bulletins.files.shelf().max_file());
        Ok(Json(MessageTermsJson {
            max_file,
            time: Some(rfc3339_seconds(bulletins.second().into())),
            ..terms
        }))
    };
    reads.run(Lane::Mail, look).await
}

/// `POST /api/v1/messages`: submits a message in the layout of `docs/formats.md`.
pub(crate) async fn receive(State(node): State<Arc<MailRoutes>>, request: Request<Body>) -> Response {
    match take(&node, request).await {
        Ok(received) => (StatusCode::CREATED, Json(received)).into_response(),
        Err(problem) => problem.into_response(),
    }
}

async fn take(node: &MailRoutes, request: Request<Body>) -> Result<ReceivedJson, Problem> {
    let (parts, body) = request.into_parts();
    let (body, room) = node.council.bodies().read(&parts, body).await?;
    let guest = Message::receiver_of(&body).filter(|to| to != node.link_key.verifying_key().as_bytes());
    let id = node.bulletins.receive(body.into()).await.map_err(|error| not_taken(&error, refused))?;
    drop(room);

    let custody = match guest {
        Some(guest) => await_copies(node, guest, id).await,
        None => None,
    };
    Ok(ReceivedJson {
        id: id.to_string(),
        copies: custody.map_or(1, |custody| custody.copies),
        delivered: guest.is_none(),
        members: custody.map(|custody| custody.members),
        until: custody.map(|custody| rfc3339_seconds(custody.until.0.into())),
    })
}

/// Waits a little for all linked members to store a message for a guest. Returns the highest count.
async fn await_copies(node: &MailRoutes, guest: [u8; 32], id: Digest) -> Option<Custody> {
    let mut best: Option<Custody> = None;
    let count = async {
        let look = || node.bulletins.call(move |exchange, now| exchange.custody(&guest, id, now));
        while let Some(custody) = look().await.flatten() {
            best = best.filter(|best| best.copies > custody.copies).or(Some(custody));
            if custody.copies >= custody.linked {
                break;
            }
            sleep(COUNT_EVERY).await;
        }
    };
    let _ = timeout(COPYING, count).await;
    best
}

fn refused(refusal: &NotReceived) -> Problem {
    let problem = |status, title| Problem::new(status, title, refusal.to_string());
    let unprocessable = StatusCode::UNPROCESSABLE_ENTITY;
    match refusal {
        NotReceived::Closed => problem(StatusCode::NOT_FOUND, "no messages"),
        // The inbox stays full until its reader makes room, so the delay is a guess.
        NotReceived::InboxFull => problem(StatusCode::TOO_MANY_REQUESTS, "full").retry_after(600),
        NotReceived::Refused(refusal) => match *refusal {
            MessageRefusal::Truncated(_) => problem(StatusCode::BAD_REQUEST, "not a message"),
            MessageRefusal::SolutionLength(_) => {
                problem(StatusCode::BAD_REQUEST, "not a message").field("solution")
            }
            MessageRefusal::TooLong(_) => problem(StatusCode::PAYLOAD_TOO_LARGE, "too long").field("body"),
            MessageRefusal::NotForUs => problem(unprocessable, "for another").field("dst"),
            MessageRefusal::Expired { .. } | MessageRefusal::Future { .. } => {
                problem(unprocessable, "not now").field("time")
            }
            MessageRefusal::Cheap { asked, .. } => {
                problem(unprocessable, "too cheap").field("effort").price(asked)
            }
            MessageRefusal::NotSealed => problem(unprocessable, "not sealed").field("body"),
            MessageRefusal::Replayed => problem(StatusCode::CONFLICT, "known already"),
            MessageRefusal::Full { retry_after } => {
                problem(StatusCode::TOO_MANY_REQUESTS, "full").retry_after(retry_after)
            }
            MessageRefusal::Solution(_) => problem(unprocessable, "no work").field("solution"),
            MessageRefusal::NoWork => problem(unprocessable, "no work").field("nonce"),
            // The sender learns no more than that one of them failed.
            MessageRefusal::Signature | MessageRefusal::Sealed | MessageRefusal::Author => {
                problem(unprocessable, "not accepted")
            }
        },
    }
}

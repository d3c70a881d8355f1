//! Visits of guests. Requests and replies are sealed, so a proxy in between learns only their sizes.

use std::sync::Arc;

use axum::{
    Json,
    body::Body,
    extract::State,
    http::{Request, StatusCode, header},
    response::{IntoResponse, Response},
};
use data_encoding::HEXLOWER;
use jurat_api::HostJson;
use jurat_codec::EntryBytes;
use jurat_crypto::VerifyingKey;
use jurat_http::{Lane, Problem, Reads, headers::OCTETS};
use jurat_mail::{GuestRequest, GuestStanding, NotHosted, Ticket, TicketError};

use super::MailRoutes;
use crate::{
    bulletins::{fresh_entropy, guest_standing, reports_theft, seconds},
    guest::UNVOUCHED,
};

/// Maximum size of a request or a reply, in bytes.
pub(crate) const MAX_VISIT_BYTES: usize = 1 << 20;
/// Maximum number of a file's chunks in one of them.
pub(crate) const MAX_CHUNKS: u32 = 24;

/// `GET /api/v1/guests`: the key to which visits are sealed.
pub(super) async fn host(State(node): State<Arc<MailRoutes>>) -> Json<HostJson> {
    Json(HostJson { address: HEXLOWER.encode(node.link_key.verifying_key().as_bytes()) })
}

/// `POST /api/v1/guests`: a visit in the layout of `docs/formats.md`.
pub(super) async fn visit(
    State(node): State<Arc<MailRoutes>>,
    reads: Reads,
    request: Request<Body>,
) -> Result<Response, Problem> {
    let (parts, body) = request.into_parts();
    let (body, _room) = node.council.bodies().read(&parts, body).await?;
    let now = seconds(node.member.clock.now());
    let (ticket, guest, errand) = blocking(&reads, &node, move |node| open(node, &body, now)).await?;
    let federation = blocking(&reads, &node, move |node| voucher(node, &guest)).await?;

    let reply = match errand {
        GuestRequest::Mail(visit) => {
            let hosted =
                node.bulletins.call(move |exchange, now| exchange.host(&guest, federation, visit, now));
            let reply = hosted.await.unwrap_or(Err(NotHosted::Hasty)).map_err(not_hosted)?;
            ticket.seal_reply(&reply, &mut fresh_entropy())
        }
        GuestRequest::Upload { offer, from, chunks } => {
            let take = move |node: &MailRoutes| {
                Ok(node.bulletins.files.host(&guest, &federation, &offer, from, &chunks.0, now).ok())
            };
            ticket.seal_reply(&blocking(&reads, &node, take).await?, &mut fresh_entropy())
        }
        GuestRequest::Download { id, from, count } => {
            let read = move |node: &MailRoutes| {
                node.bulletins
                    .files
                    .read(&id, from, count.min(MAX_CHUNKS))
                    .map_err(|error| Problem::internal(&error))
            };
            let chunks = blocking(&reads, &node, read).await?.unwrap_or_default();
            ticket.seal_reply(&EntryBytes(chunks.into()), &mut fresh_entropy())
        }
    };
    Ok(([(header::CONTENT_TYPE, OCTETS)], reply.unwrap_or_default()).into_response())
}

fn open(node: &MailRoutes, body: &[u8], now: u32) -> Result<(Ticket, VerifyingKey, GuestRequest), Problem> {
    if body.len() > MAX_VISIT_BYTES {
        let detail = format!("a visit has at most {MAX_VISIT_BYTES} bytes");
        return Err(Problem::new(StatusCode::PAYLOAD_TOO_LARGE, "too long", detail));
    }
    Ticket::open(body, &node.link_key, node.bulletins.rules.network, now).map_err(|error| match error {
        TicketError::Unreadable => Problem::new(StatusCode::BAD_REQUEST, "not a visit", error.to_string()),
        TicketError::Clock(_) => Problem::new(StatusCode::FORBIDDEN, "not now", error.to_string()),
    })
}

fn voucher(node: &MailRoutes, guest: &VerifyingKey) -> Result<String, Problem> {
    let history = node.member.history.borrow().clone();
    let seen = node.member.registry.for_admission().read();
    let detail = match guest_standing(&seen.registry, &history, guest) {
        Some(GuestStanding::Vouched(federation)) => return Ok(federation),
        Some(GuestStanding::Dismissed) if reports_theft(&seen.registry.key_report(&guest.into())) => {
            "the node's key is revoked as stolen: set up a new node with 'jurat init --guest'"
        }
        Some(GuestStanding::Dismissed) => {
            "the node's key is revoked, or its federation is not active and seated or admitted"
        }
        None => &format!("{UNVOUCHED}: see 'jurat federation add-attestors'"),
    };
    Err(Problem::new(StatusCode::FORBIDDEN, "not a guest", detail))
}

fn not_hosted(reason: NotHosted) -> Problem {
    match reason {
        NotHosted::Hasty => {
            Problem::new(StatusCode::TOO_MANY_REQUESTS, "overloaded", reason.to_string()).retry_after(1)
        }
        NotHosted::Seat | NotHosted::Full => {
            Problem::new(StatusCode::FORBIDDEN, "not a guest", reason.to_string())
        }
    }
}

/// Does work that may wait for a lock or the disk, on one of a limited number of threads.
async fn blocking<T: Send + 'static>(
    reads: &Reads,
    node: &Arc<MailRoutes>,
    work: impl FnOnce(&MailRoutes) -> Result<T, Problem> + Send + 'static,
) -> Result<T, Problem> {
    let node = node.clone();
    reads.run(Lane::Delivery, move || work(&node)).await
}

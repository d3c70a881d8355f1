//! Items that stay for existing programs. Nodes don't use them.

use std::{mem::MaybeUninit, ops::Range, sync::Arc};

use axum::{Router, extract::Request, middleware::map_request, routing::post};
use tokio::{
    net::TcpListener,
    sync::{OwnedSemaphorePermit, Semaphore, watch},
};

use crate::{
    BoxFuture, Destination, HttpStats, Wait, attestations::NDJSON, bodies::is_media_type, serve,
    submit_attestations,
};

/// A request's turn to read a tile. The thread that reads must own it, since it goes on if the client hangs up.
pub type TileTurn = Option<Arc<OwnedSemaphorePermit>>;

/// Gives each request a [`TileTurn`], of which there is one for each processor core.
pub(crate) fn with_tile_turns(service: Router) -> Router {
    let turns =
        Arc::new(Semaphore::new(std::thread::available_parallelism().map_or(1, std::num::NonZero::get)));
    service.layer(map_request(move |mut request: Request| {
        let turns = turns.clone();
        async move {
            let is_tile = request.method().is_safe() && request.uri().path().contains("/tile/");
            let turn: TileTurn = if is_tile { turns.acquire_owned().await.ok().map(Arc::new) } else { None };
            request.extensions_mut().insert(turn);
            request
        }
    }))
}

/// Like [`serve`], and routes `POST /api/v1/attestations` to `destination`.
pub fn serve_member(
    listener: TcpListener,
    service: Router,
    destination: Arc<dyn Destination>,
    max_connections: usize,
    stats: Arc<HttpStats>,
    stop: watch::Receiver<bool>,
) -> BoxFuture<()> {
    let submit =
        post(move |request| submit_attestations(destination, request)).fallback_service(service.clone());
    let router = Router::new().route("/api/v1/attestations", submit).fallback_service(service);
    serve(listener, router, max_connections, stats, stop)
}

/// Maximum size of a plain request with its body, in bytes.
const MAX_BYTES: usize = 8 << 10;
/// Maximum number of fields in the header of a plain request.
const MAX_FIELDS: usize = 32;
/// The first line of each plain request, with the event for which it waits.
const FIRST_LINES: [(&[u8], Option<Wait>); 2] = [
    (b"POST /api/v1/attestations?wait=receipt HTTP/1.1\r\n", Some(Wait::Receipt)),
    (b"POST /api/v1/attestations HTTP/1.1\r\n", None),
];

/// The kind of request with which some bytes begin.
#[derive(PartialEq, Eq, Debug)]
pub enum RequestKind {
    /// A whole submission of one envelope, which has exactly one stated length and leaves the connection open.
    Plain {
        /// Position of the body, with which the request ends.
        body: Range<usize>,
        /// The event for which the client waits.
        wait: Option<Wait>,
    },
    /// More bytes may make a plain request.
    Incomplete,
    /// Any other request, valid or not.
    Other,
}

impl RequestKind {
    /// Classifies the bytes that have arrived on a connection.
    pub fn of(bytes: &[u8]) -> Self {
        Self::if_plain(bytes).unwrap_or(Self::Other)
    }

    fn if_plain(bytes: &[u8]) -> Option<Self> {
        let (_, wait) =
            FIRST_LINES.into_iter().find(|(line, _)| bytes.starts_with(line) || line.starts_with(bytes))?;
        let (mut head, mut fields) =
            (httparse::Request::new(&mut []), [const { MaybeUninit::uninit() }; MAX_FIELDS]);
        let httparse::Status::Complete(start) = head.parse_with_uninit_headers(bytes, &mut fields).ok()?
        else {
            return (bytes.len() < MAX_BYTES).then_some(Self::Incomplete);
        };
        let mut length = None;
        for &httparse::Header { name, value } in &*head.headers {
            let is = |wanted| name.eq_ignore_ascii_case(wanted);
            if is("content-length") && length.is_none() && value.iter().all(u8::is_ascii_digit) {
                length = Some(str::from_utf8(value).ok()?.parse::<u16>().ok()?);
            } else if ["content-length", "transfer-encoding", "expect", "upgrade"].into_iter().any(is)
                || (is("connection") && !value.eq_ignore_ascii_case(b"keep-alive"))
                || (is("content-type") && is_media_type(value, NDJSON))
            {
                return None;
            }
        }
        let end = Some(start + usize::from(length?)).filter(|end| *end <= MAX_BYTES)?;
        Some(if end <= bytes.len() { Self::Plain { body: start..end, wait } } else { Self::Incomplete })
    }
}

//! The HTTP server, which accepts a limited number of connections until the node stops.

use std::{
    convert::Infallible,
    future::poll_fn,
    net::IpAddr,
    pin::pin,
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use axum::{
    Router,
    body::HttpBody as _,
    http::{HeaderValue, Method, StatusCode, header},
    response::{IntoResponse, Response},
};
use hyper::{
    Request,
    body::Incoming,
    server::conn::http1,
    service::{Service, service_fn},
};
use hyper_util::{
    rt::{TokioIo, TokioTimer},
    server::graceful::GracefulShutdown,
    service::TowerToHyperService,
};
use tokio::{
    net::TcpListener,
    sync::{OwnedSemaphorePermit, Semaphore, watch},
    time::{sleep, timeout},
};
use tracing::{debug, warn};

use crate::{
    BoxFuture, HttpStats, Problem,
    connection::{AnswerBody, RequestBody, Written, configure},
    delay::Delay,
    open_files::room_for_connections,
    places::{Place, Places},
};

/// Maximum time for the header of a request.
const HEADER_TIMEOUT: Duration = Duration::from_secs(10);
/// Number of connections beyond the limit that may still request the state of the node.
const SPARE_CONNECTIONS: usize = 32;
/// Paths that such connections may request.
const ALWAYS_SERVED: [&str; 4] = ["/healthz", "/readyz", "/status", "/metrics"];
/// Maximum number of accepted connections that the node has not read yet. Further ones stay in the kernel's
/// queue, so that a flood can't displace a client whose request has already arrived. More could take all spare places.
const UNREAD_CONNECTIONS: usize = SPARE_CONNECTIONS;
/// Time for requests under way to complete when the node stops.
const DRAIN: Duration = Duration::from_secs(2);

/// Address from which a request comes: that of the client, or of a proxy in front of this node.
#[derive(Debug, Clone, Copy)]
pub struct ClientAddress(pub IpAddr);

/// A request's turn to read a tile. The thread that reads must own it, since it goes on if the client hangs up.
pub type TileTurn = Option<Arc<OwnedSemaphorePermit>>;

/// Serves HTTP on at most `max_connections` connections until `stop` changes.
pub fn serve(
    listener: TcpListener,
    service: Router,
    max_connections: usize,
    stats: Arc<HttpStats>,
    stop: watch::Receiver<bool>,
) -> BoxFuture<()> {
    Box::pin(serve_with(listener, service, (), max_connections, stats, stop))
}

/// Work around every request. A layer of the router would cost several allocations for each.
pub trait RequestHook: Clone + Send + Sync + 'static {
    /// Looks at a request, and returns what to do with its answer.
    fn begin(&self, method: &Method, path: &str) -> impl FnOnce(&mut Response) + Send + use<Self>;
}

impl RequestHook for () {
    fn begin(&self, _: &Method, _: &str) -> impl FnOnce(&mut Response) + Send + use<> {
        |_: &mut Response| {}
    }
}

/// Like [`serve`], with a hook around every request.
pub async fn serve_with(
    listener: TcpListener,
    service: Router,
    hook: impl RequestHook,
    max_connections: usize,
    stats: Arc<HttpStats>,
    mut stop: watch::Receiver<bool>,
) {
    let limit = room_for_connections(max_connections);
    let places = Places::new(limit);
    // Unread connections can't be displaced, so they may take only a part of the places.
    let unread = Arc::new(Semaphore::new((limit / 8).clamp(1, UNREAD_CONNECTIONS)));
    let spare = Places::new(SPARE_CONNECTIONS);
    let tile_turns =
        Arc::new(Semaphore::new(std::thread::available_parallelism().map_or(1, std::num::NonZero::get)));
    let graceful = GracefulShutdown::new();
    // The builder that detects the HTTP version waits for the first bytes without a time limit.
    let mut builder = http1::Builder::new();
    builder.timer(TokioTimer::new()).header_read_timeout(HEADER_TIMEOUT);
    loop {
        let (unread, accepted) = tokio::select! {
            next = async { (unread.clone().acquire_owned().await, listener.accept().await) } => next,
            _ = stop.changed() => break,
        };
        let (stream, address) = match accepted {
            Ok(accepted) => accepted,
            Err(error) => {
                warn!(%error, "can't accept HTTP connections");
                sleep(Duration::from_millis(100)).await;
                continue;
            }
        };
        let place = places.take(address.ip());
        if place.as_ref().is_none_or(|place| place.displaces) {
            stats.connections_refused.fetch_add(1, Ordering::Relaxed);
        }
        let is_spare = place.is_none();
        let Some(place) = place.or_else(|| spare.take(address.ip())).map(Arc::new) else { continue };
        configure(&stream);
        let delay = Delay::default();
        let client = Arc::new(Client {
            delay: delay.clone(),
            service: service.clone(),
            hook: hook.clone(),
            address: address.ip(),
            is_spare,
            place: place.clone(),
            tile_turns: tile_turns.clone(),
            stats: stats.clone(),
        });
        let builder = builder.clone();
        let watcher = graceful.watcher();
        tokio::spawn(async move {
            // A new socket is writable at once, and the same event tells the runtime whether data has arrived.
            let _ = stream.writable().await;
            let stream = TokioIo::new(Written::new(stream, place.clone()));
            let service = service_fn(move |request| client.clone().answer(request));
            let mut connection = pin!(watcher.watch(builder.serve_connection(stream, service)));
            let mut unread = Some(unread);
            let connection = poll_fn(|context| {
                let polled = connection.as_mut().poll(context);
                if let Some(_permit) = unread.take() {
                    place.end_first_read();
                }
                polled
            });
            tokio::select! {
                ended = delay.scope(connection) => {
                    if let Err(error) = ended {
                        debug!(%error, "HTTP connection ended");
                    }
                }
                () = place.displaced() => debug!("closed an HTTP connection to make room for another"),
            }
        });
    }
    drop(listener);
    if timeout(DRAIN, graceful.shutdown()).await.is_err() {
        debug!("requests under way were cut off");
    }
}

/// The service for one client's connection.
struct Client<H> {
    delay: Delay,
    service: Router,
    hook: H,
    address: IpAddr,
    is_spare: bool,
    place: Arc<Place>,
    /// Limits the number of tiles that are read at a time, so that readers can't crowd out submissions and votes.
    tile_turns: Arc<Semaphore>,
    stats: Arc<HttpStats>,
}

impl<H: RequestHook> Client<H> {
    async fn answer(
        self: Arc<Self>,
        mut request: Request<Incoming>,
    ) -> Result<Response<AnswerBody>, Infallible> {
        request.extensions_mut().insert(ClientAddress(self.address));
        let finish = self.hook.begin(request.method(), request.uri().path());
        let mut answer = self.route(request).await?;
        finish(&mut answer);

        let bytes = usize::try_from(answer.body().size_hint().lower()).unwrap_or_default();
        let displaced = self.delay.wait(&self.place, bytes).await;
        if displaced > 0 {
            self.stats.connections_refused.fetch_add(displaced, Ordering::Relaxed);
        }
        Ok(answer.map(|body| AnswerBody::new(body, self.place.clone(), self.stats.clone())))
    }

    async fn route(&self, request: Request<Incoming>) -> Result<Response, Infallible> {
        let Self { ref service, is_spare, ref place, ref tile_turns, .. } = *self;
        // Until its turn, a reader does not count as served, and gives way to new connections.
        let is_tile = !is_spare && request.method().is_safe() && request.uri().path().contains("/tile/");
        let turn: TileTurn =
            if is_tile { tile_turns.clone().acquire_owned().await.ok().map(Arc::new) } else { None };
        let mut request = request.map(|body| RequestBody::new(body, place.clone()));
        request.extensions_mut().insert(turn);
        if is_spare && !ALWAYS_SERVED.contains(&request.uri().path()) {
            drop(request);
            return Ok(too_many_connections());
        }
        TowerToHyperService::new(service.clone()).call(request).await
    }
}

fn too_many_connections() -> Response {
    let detail = "all connections are busy, and this request was not processed: try again";
    let problem = Problem::new(StatusCode::SERVICE_UNAVAILABLE, "too many connections", detail);
    let mut answer = problem.retry_after(1).into_response();
    answer.headers_mut().insert(header::CONNECTION, HeaderValue::from_static("close"));
    answer
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use tokio::io::AsyncReadExt;

    use super::*;

    #[tokio::test]
    async fn a_request_that_waits_for_its_refusal_gives_way() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let send = |path: &str| {
            let mut client = std::net::TcpStream::connect(address).unwrap();
            client
                .write_all(format!("GET {path} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n").as_bytes())
                .unwrap();
            client.set_nonblocking(true).unwrap();
            tokio::net::TcpStream::from_std(client).unwrap()
        };
        let (refused, mut refusals) = tokio::sync::mpsc::unbounded_channel();
        let refuse = move || {
            Delay::until(tokio::time::Instant::now() + Duration::from_secs(100));
            refused.send(()).unwrap();
            std::future::ready("refused")
        };
        let router = Router::new().route("/stranger", axum::routing::get(refuse)).fallback(async || "served");
        let (_stop, stopped) = watch::channel(false);
        tokio::spawn(serve(listener, router, 1, Arc::default(), stopped));

        let mut stranger = send("/stranger");
        refusals.recv().await.unwrap();
        let mut answer = String::new();
        send("/").read_to_string(&mut answer).await.unwrap();
        assert!(answer.ends_with("served"), "{answer}");
        assert_eq!(stranger.read_to_string(&mut answer).await.unwrap_or(0), 0);
    }

    #[tokio::test]
    async fn a_flood_does_not_displace_a_request_that_has_arrived() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let connect = || std::net::TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let mut client = connect();
        client.write_all(b"GET / HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n").unwrap();
        let _flood: Vec<_> = (0..100).map(|_| connect()).collect();
        let (router, (_stop, stopped)) = (Router::new().fallback(async || "served"), watch::channel(false));
        tokio::spawn(serve(listener, router, 32, Arc::default(), stopped));

        client.set_nonblocking(true).unwrap();
        let mut answer = String::new();
        tokio::net::TcpStream::from_std(client).unwrap().read_to_string(&mut answer).await.unwrap();
        assert!(answer.ends_with("served"), "{answer}");
    }
}

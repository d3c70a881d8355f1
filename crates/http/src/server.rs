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
    HttpStats, Problem,
    connection::{AnswerBody, RequestBody, Written, configure},
    delay::Delay,
    open_files::room_for_connections,
    places::{Access, Place, Places},
    reads::{IsDownload, Reads},
    startup::Routes,
};

/// Maximum time for the header of a request.
const HEADER_TIMEOUT: Duration = Duration::from_secs(10);
/// Maximum size of a request's header, and of the pieces of a stream that are made ahead of its reader, in bytes.
const BUFFER_BYTES: usize = 128 << 10;
/// Number of connections beyond the limit that may still request the state of the node.
const SPARE_CONNECTIONS: usize = 32;
/// Paths that such connections may request.
const ALWAYS_SERVED: [&str; 4] = ["/healthz", "/readyz", "/status", "/metrics"];
/// Maximum number of accepted connections that the node has not read yet. Further ones stay in the kernel's
/// queue, so that a flood can't displace a client whose request has already arrived. More could take all spare places.
const UNREAD_CONNECTIONS: usize = SPARE_CONNECTIONS;
/// Time for requests under way to complete when the node stops.
const DRAIN: Duration = Duration::from_secs(2);
/// Cache control of a response whose route has set none. A cache would otherwise choose a lifetime, often a day.
const NO_STORE: HeaderValue = HeaderValue::from_static("no-store");

/// Address from which a request comes: that of the client, or of a proxy in front of this node.
#[derive(Debug, Clone, Copy)]
pub struct ClientAddress(pub IpAddr);

/// Serves HTTP on at most `max_connections` connections until `stop` changes.
pub async fn serve(
    listener: TcpListener,
    service: Router,
    max_connections: usize,
    stats: Arc<HttpStats>,
    stop: watch::Receiver<bool>,
) {
    // This router may have no writers for whom to keep connections.
    let reads = Reads::new(usize::MAX, stats.clone());
    accept(listener, service.into(), (), room_for_connections(max_connections), reads, stats, stop).await;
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

/// Like [`serve`], with a hook around every request, and with connections that readers leave to writers.
pub async fn serve_with(
    listener: TcpListener,
    routes: Routes,
    hook: impl RequestHook,
    max_connections: usize,
    stats: Arc<HttpStats>,
    stop: watch::Receiver<bool>,
) {
    let limit = room_for_connections(max_connections);
    accept(listener, routes, hook, limit, Reads::new(limit, stats.clone()), stats, stop).await;
}

async fn accept(
    listener: TcpListener,
    routes: Routes,
    hook: impl RequestHook,
    limit: usize,
    reads: Reads,
    stats: Arc<HttpStats>,
    mut stop: watch::Receiver<bool>,
) {
    let places = Places::new(limit);
    // Unread connections can't be displaced, so they may take only a part of the places.
    let unread = Arc::new(Semaphore::new((limit / 8).clamp(1, UNREAD_CONNECTIONS)));
    let spare = Places::new(SPARE_CONNECTIONS);
    let graceful = GracefulShutdown::new();
    // The builder that detects the HTTP version waits for the first bytes without a time limit.
    let mut builder = http1::Builder::new();
    builder.timer(TokioTimer::new()).header_read_timeout(HEADER_TIMEOUT).max_buf_size(BUFFER_BYTES);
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
            routes: routes.clone(),
            hook: hook.clone(),
            address: address.ip(),
            is_spare,
            place: place.clone(),
            reads: reads.clone(),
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
    routes: Routes,
    hook: H,
    address: IpAddr,
    is_spare: bool,
    place: Arc<Place>,
    reads: Reads,
    stats: Arc<HttpStats>,
}

impl<H: RequestHook> Client<H> {
    async fn answer(
        self: Arc<Self>,
        mut request: Request<Incoming>,
    ) -> Result<Response<AnswerBody>, Infallible> {
        request.extensions_mut().insert(ClientAddress(self.address));
        let finish = self.hook.begin(request.method(), request.uri().path());
        let access = if request.method().is_safe() { Access::Read } else { Access::Write };
        let request = request.map(|body| RequestBody::new(body, self.place.clone()));
        let (mut answer, admission) = match self.admit(access, request.uri().path()) {
            Ok(admission) => (self.route(request).await?, admission),
            Err(problem) => {
                drop(request);
                (([(header::CONNECTION, "close")], problem).into_response(), None)
            }
        };
        let download =
            answer.extensions().get().map(|IsDownload| self.reads.begin_download(self.address, &self.place));
        let download =
            download.and_then(|place| place.map_err(|problem| answer = problem.into_response()).ok());
        finish(&mut answer);
        answer.headers_mut().entry(header::CACHE_CONTROL).or_insert(NO_STORE);

        let bytes = usize::try_from(answer.body().size_hint().lower()).unwrap_or_default();
        let displaced = self.delay.wait(&self.place, bytes).await;
        if displaced > 0 {
            self.stats.connections_refused.fetch_add(displaced, Ordering::Relaxed);
        }
        Ok(answer.map(|body| {
            AnswerBody::new(body, access, admission, download, self.place.clone(), self.stats.clone())
        }))
    }

    /// Decides whether a request may occupy its connection. A reader holds the result until its answer ends.
    fn admit(&self, access: Access, path: &str) -> Result<Option<OwnedSemaphorePermit>, Problem> {
        if ALWAYS_SERVED.contains(&path) {
            return Ok(None);
        }
        if self.is_spare {
            let detail = "all connections are busy, and this request was not processed: try again";
            return Err(
                Problem::new(StatusCode::SERVICE_UNAVAILABLE, "too many connections", detail).retry_after(1)
            );
        }
        // Writers ask for the checkpoint first, and its answer waits in no lane.
        (access == Access::Read && path != "/checkpoint").then(|| self.reads.admit()).transpose()
    }

    async fn route(&self, mut request: Request<RequestBody>) -> Result<Response, Infallible> {
        let Some(router) = self.routes.wait(request.uri().path()).await else {
            return Ok(self.routes.answer_early(request.uri().path()));
        };
        request.extensions_mut().insert(self.reads.clone());
        TowerToHyperService::new(router).call(request).await
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use tokio::io::AsyncReadExt;

    use super::*;

    /// Sends a request at once, and returns the future of its answer.
    fn ask(address: std::net::SocketAddr, line: &str) -> impl Future<Output = String> + use<> {
        let mut client = std::net::TcpStream::connect(address).unwrap();
        client.write_all(format!("{line} HTTP/1.1\r\nConnection: close\r\n\r\n").as_bytes()).unwrap();
        client.set_nonblocking(true).unwrap();
        async move {
            let mut answer = String::new();
            tokio::net::TcpStream::from_std(client).unwrap().read_to_string(&mut answer).await.unwrap();
            answer
        }
    }

    #[tokio::test]
    async fn a_starting_node_is_alive_and_answers_other_requests_later() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let ((routes, supply), (_stop, stopped)) = (Routes::later(), watch::channel(false));
        tokio::spawn(serve_with(listener, routes, (), 8, Arc::default(), stopped));

        let early = ask(address, "GET /checkpoint");
        assert!(ask(address, "GET /healthz").await.starts_with("HTTP/1.1 200"));
        assert!(ask(address, "GET /readyz").await.starts_with("HTTP/1.1 503"));
        supply(Router::new().fallback(async || "served"));
        assert!(early.await.ends_with("served"));
    }

    #[tokio::test]
    async fn waiting_readers_leave_connections_for_writers() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let methods = axum::routing::get(std::future::pending::<()>).post(async || "served");
        let (_stop, stopped) = watch::channel(false);
        tokio::spawn(serve_with(
            listener,
            Router::new().route("/", methods).into(),
            (),
            8,
            Arc::default(),
            stopped,
        ));

        let _waiting: Vec<_> = (0..20).map(|_| ask(address, "GET /")).collect();
        assert!(ask(address, "GET /").await.contains("overloaded"));
        assert!(ask(address, "POST /").await.ends_with("served"));
    }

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

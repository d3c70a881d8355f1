//! A relay that counts sequential round trips and downloaded bytes. The benchmarks include this file too.
//!
//! It holds requests back until the client has gone quiet, and then passes them on together. Each such wave is one round
//! trip, however fast the machine is.

use std::{
    io::{self, Read as _, Write as _},
    net::{Shutdown, SocketAddr, TcpListener, TcpStream},
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
    thread,
    time::{Duration, Instant},
};

/// The traffic of one command.
#[derive(Debug, Default)]
pub(crate) struct Traffic {
    pub(crate) round_trips: u32,
    pub(crate) bytes: usize,
    /// The first line of each request.
    pub(crate) requests: Vec<String>,
}

#[derive(Clone)]
pub(crate) struct Meter {
    pub(crate) url: String,
    quiet: Duration,
    state: Arc<Mutex<State>>,
}

struct State {
    traffic: Traffic,
    last_event: Instant,
    /// Number of requests that were passed on, and whose responses have not begun.
    open: usize,
}

impl Meter {
    /// Starts a relay whose waves begin after a time of `quiet`.
    pub(crate) fn start(node: SocketAddr, quiet: Duration) -> io::Result<Self> {
        let listener = TcpListener::bind("127.0.0.1:0")?;
        let state = State { traffic: Traffic::default(), last_event: Instant::now(), open: 0 };
        let meter =
            Self { url: format!("http://{}", listener.local_addr()?), quiet, state: Arc::new(state.into()) };
        let shared = meter.clone();
        thread::spawn(move || {
            for client in listener.incoming().flatten() {
                let meter = shared.clone();
                thread::spawn(move || TcpStream::connect(node).map(|node| meter.serve(&client, &node)));
            }
        });
        Ok(meter)
    }

    /// Returns the traffic since the last call.
    pub(crate) fn take(&self) -> Traffic {
        std::mem::take(&mut self.state().traffic)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn serve(&self, client: &TcpStream, node: &TcpStream) {
        let is_open = AtomicBool::new(false);
        let on_response = |bytes: &[u8]| {
            let mut state = self.state();
            state.open -= usize::from(is_open.swap(false, Ordering::SeqCst));
            state.traffic.bytes += bytes.len();
            state.last_event = Instant::now();
        };
        thread::scope(|scope| {
            scope.spawn(|| pass(node, client, on_response));
            pass(client, node, |bytes| {
                if !is_open.load(Ordering::SeqCst) {
                    self.await_wave(bytes);
                    is_open.store(true, Ordering::SeqCst);
                }
            });
        });
        on_response(&[]);
    }

    fn await_wave(&self, request: &[u8]) {
        let mut state = self.state();
        state.traffic.requests.extend(String::from_utf8_lossy(request).lines().next().map(String::from));
        state.last_event = Instant::now();
        let wave = state.traffic.round_trips;
        while state.traffic.round_trips == wave {
            if state.open == 0 && state.last_event.elapsed() >= self.quiet {
                state.traffic.round_trips += 1;
            } else {
                drop(state);
                thread::sleep(Duration::from_millis(5));
                state = self.state();
            }
        }
        state.open += 1;
    }
}

fn pass(mut from: &TcpStream, mut to: &TcpStream, before: impl Fn(&[u8])) {
    let _ = to.set_nodelay(true);
    let mut buffer = vec![0; 64 << 10];
    while let Ok(length @ 1..) = from.read(&mut buffer) {
        before(&buffer[..length]);
        if to.write_all(&buffer[..length]).is_err() {
            break;
        }
    }
    let _ = to.shutdown(Shutdown::Both);
}

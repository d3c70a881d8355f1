//! Limits on bodies, connections and waiting times.

use std::{
    io::{ErrorKind, Read, Write},
    net::TcpStream,
    sync::atomic::{AtomicBool, Ordering::Relaxed},
    thread,
    time::Duration,
};

use jurat_tests::{Answer, Council, Http, jurat, path, until, until_true};
use rustix::process::{Resource, getrlimit};

use super::{ATTESTATIONS, JSON, NDJSON, WAIT, ana, assert_problem, raw};

#[test]
fn bodies_beyond_the_limit_are_refused_unread() {
    let council = Council::start();
    let http = council.http(0);
    // A body that is declared too large is refused before it is sent.
    let head = format!(
        "POST {ATTESTATIONS} HTTP/1.1\r\nHost: x\r\nConnection: close\r\nContent-Length: {}\r\n\r\n",
        (16 << 20) + 1
    );
    let answer = Answer::parse(raw(http, head.as_bytes()).as_bytes()).unwrap();
    assert_problem(&answer, 413);
    // An oversized body without a declared length is cut off.
    let mut stream = http.connect().unwrap();
    write!(stream, "POST {ATTESTATIONS} HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n").unwrap();
    let chunk = [b"10000\r\n".as_slice(), &vec![b' '; 0x10000], b"\r\n"].concat();
    let sent = (0..1024).take_while(|_| stream.write_all(&chunk).is_ok()).count();
    assert!(sent < 1024, "64 MiB went into a request of at most 16 MiB");
    // Many at once, each within the limit: refused or answered, and the node goes on.
    let full = vec![b' '; 16 << 20];
    thread::scope(|scope| {
        for _ in 0..24 {
            scope.spawn(|| {
                let answer = http.post(ATTESTATIONS, NDJSON, &full);
                // A refused client may find the connection closed before it has sent everything.
                assert!(answer.is_err() || matches!(answer.unwrap().status, 400 | 503));
            });
        }
    });
    assert_eq!(http.post(WAIT, JSON, ana().attest("one").to_envelope().as_bytes()).unwrap().status, 200);
}

#[test]
fn bodies_that_are_only_announced_take_no_room() {
    let council = Council::start();
    let http = council.http(0);
    let begin = |header: &str| {
        let mut stream = http.connect().unwrap();
        let expect = "Connection: close\r\nExpect: 100-continue";
        write!(stream, "POST {WAIT} HTTP/1.1\r\nHost: x\r\n{expect}\r\n{header}\r\n\r\n").unwrap();
        let mut answer = [0; 25];
        stream.read_exact(&mut answer).unwrap();
        assert_eq!(&answer, b"HTTP/1.1 100 Continue\r\n\r\n");
        stream
    };
    let finish = |mut stream: TcpStream, body: &str| {
        stream.write_all(body.as_bytes()).unwrap();
        let mut answer = Vec::new();
        stream.read_to_end(&mut answer).unwrap();
        Answer::parse(&answer).unwrap()
    };
    let _stated: Vec<_> = (0..24).map(|_| begin("Content-Length: 16777216")).collect();
    let chunked: Vec<_> = (0..24).map(|_| begin("Transfer-Encoding: chunked")).collect();
    for (number, stream) in chunked.into_iter().enumerate() {
        let envelope = ana().attest(&format!("file {number}")).to_envelope();
        let (start, end) = envelope.split_at(number + 1);
        let body = format!("{:x}\r\n{start}\r\n{:x}\r\n{end}\r\n0\r\n\r\n", start.len(), end.len());
        assert_eq!(finish(stream, &body).status, 200);
    }
    assert_problem(&finish(begin("Transfer-Encoding: chunked"), "zz\r\nabc\r\n0\r\n\r\n"), 400);
}

#[test]
fn attest_tries_again_while_large_requests_take_all_room() {
    const REFUSED: &str = "jurat_http_refused_total{reason=\"overloaded\"}";
    let council = Council::start();
    let (files, key) = (council.dir().join("files"), council.dir().join("ana.key"));
    std::fs::create_dir(&files).unwrap();
    for number in 0..512 {
        std::fs::write(files.join(number.to_string()), number.to_string()).unwrap();
    }
    jurat(["keygen", "--name", "ana", "-o", path(&key)]).success();
    let begin = |length: usize, more: &str| {
        let mut stream = council.http(0).connect().unwrap();
        write!(stream, "POST {WAIT} HTTP/1.1\r\nHost: x\r\nContent-Length: {length}\r\n{more}\r\n").unwrap();
        stream
    };
    let held: Vec<_> = (0..12).map(|_| begin(16 << 20, "")).collect();
    for mut stream in &held {
        stream.write_all(&vec![b' '; (16 << 20) - 1]).unwrap();
    }
    until_true("the room to be taken", || {
        let mut answer = [0; 12];
        begin(9 << 17, "Expect: 100-continue\r\n").read_exact(&mut answer).unwrap();
        &answer == b"HTTP/1.1 503"
    });
    // Another address has a share of its own.
    #[cfg(target_os = "linux")]
    {
        use socket2::{Domain, Socket, Type};
        let socket = Socket::new(Domain::IPV4, Type::STREAM, None).unwrap();
        socket.bind(&std::net::SocketAddr::from(([127, 0, 0, 2], 0)).into()).unwrap();
        socket.connect(&council.members()[0].http.into()).unwrap();
        let (mut other, mut answer) = (TcpStream::from(socket), [0; 12]);
        let head = "Host: x\r\nContent-Length: 16000000\r\nExpect: 100-continue";
        write!(other, "POST {WAIT} HTTP/1.1\r\n{head}\r\n\r\n").unwrap();
        other.read_exact(&mut answer).unwrap();
        assert_eq!(&answer, b"HTTP/1.1 100");
    }
    let (before, url) = (council.metric(0, REFUSED), council.url(0));
    thread::scope(|scope| {
        scope.spawn(|| {
            jurat(["attest", "-r", path(&files), "--key", path(&key), "--node", &url]).success();
        });
        until_true("a refusal", || council.metric(0, REFUSED) > before);
        drop(held);
    });
    assert_eq!(council.until_same_log(512), 512);
}

#[test]
fn large_answers_that_nobody_reads_give_way() {
    const CLOSED: &str = "jurat_http_refused_total{reason=\"connection\"}";
    let council = Council::start();
    let http = council.http(0);
    let body = (ana().attest("again").to_envelope() + "\n").repeat(4096);
    // Media types have no case.
    let submit = || http.post(WAIT, "Application/X-NDJSON", body.as_bytes()).unwrap();
    let whole = submit();
    assert_eq!(whole.text().matches("\"receipt\":").count(), 4096);
    let fitting = (256 << 20) / whole.text().len();
    let unread = |_| {
        let mut stream = http.connect().unwrap();
        let head = format!("Content-Type: {NDJSON}\r\nContent-Length: {}", body.len());
        write!(stream, "POST {WAIT} HTTP/1.1\r\nHost: x\r\n{head}\r\n\r\n{body}").unwrap();
        stream.read_exact(&mut [0; 12]).unwrap();
        stream
    };
    // Answers that were read take no room, even if their connections stay open.
    let read = |number| {
        let mut stream = unread(number);
        stream.read_exact(&mut vec![0; whole.text().len()]).unwrap();
        stream
    };
    let _done: Vec<_> = (0..=fitting).map(read).collect();
    assert_eq!(council.metric(0, CLOSED), 0);
    // On a slow machine, some stall for too long and are closed before the memory is full.
    let mut held = Vec::new();
    while council.metric(0, CLOSED) == 0 {
        assert!(held.len() < 4 * fitting, "no unread answer gave way");
        held.push(unread(held.len()));
    }
    assert!(held.len() > fitting);
    assert!(submit().text() == whole.text());
}

#[test]
fn connections_are_bounded() {
    let council = Council::found();
    for member in 0..4 {
        council.run_with(member, |command| {
            command.args(["--http-max-connections", "24"]);
        });
    }
    council.until_connected();
    let http = council.http(0);

    // The maximum number of connections is served concurrently.
    thread::scope(|scope| {
        for client in 0..20 {
            let http = council.http(1);
            scope.spawn(move || {
                let file = ana().attest(&format!("client {client}")).to_envelope();
                assert_eq!(http.post(WAIT, JSON, file.as_bytes()).unwrap().status, 200);
            });
        }
    });
    assert_eq!(council.until_same_log(20), 20);

    // A client that holds more connections keeps nobody out, and is counted.
    let held: Vec<TcpStream> = (0..64).map(|_| http.connect().unwrap()).collect();
    for client in 0..4 {
        let file = ana().attest(&format!("beside {client}")).to_envelope();
        assert_eq!(http.post(WAIT, JSON, file.as_bytes()).unwrap().status, 200);
    }
    assert!(council.metric(0, "jurat_http_refused_total{reason=\"connection\"}") >= 40);
    drop(held);
    // The council did not notice.
    assert_eq!(
        council.http(3).post(WAIT, JSON, ana().attest("one more").to_envelope().as_bytes()).unwrap().status,
        200
    );
}

/// A client that keeps a node waiting, and comes again when it is turned away.
struct Loiterer {
    stream: TcpStream,
    http: Http,
    /// The bytes that it sends at first, and those that it sends every second.
    says: (&'static str, &'static str),
}

impl Loiterer {
    fn come(http: Http, says: (&'static str, &'static str)) -> Self {
        let stream = http.connect().unwrap();
        stream.set_nonblocking(true).unwrap();
        let _ = (&stream).write_all(says.0.as_bytes());
        Self { stream, http, says }
    }

    fn go_on(&mut self) {
        let is_open = match self.says.1 {
            "" => match self.stream.peek(&mut [0]) {
                Ok(waiting) => waiting > 0,
                Err(error) => error.kind() == ErrorKind::WouldBlock,
            },
            byte => self.stream.write_all(byte.as_bytes()).is_ok(),
        };
        if !is_open {
            *self = Self::come(self.http, self.says);
        }
    }
}

/// 2000 clients that say nothing, 1000 that send a byte a second and 1000 that read no answer; fewer where
/// a process may not open so many files. `cargo xtask bench clients` measures the time of submissions beside them.
#[test]
fn crowds_that_loiter_keep_nobody_waiting() {
    let files = getrlimit(Resource::Nofile).current.map_or(4000, |files| files.min(8000) / 2);
    let council = Council::start();
    let http = council.http(0);
    // 64 answers of more than 100 KB exceed the socket buffers.
    let unread = "GET /openapi.json HTTP/1.1\r\nHost: x\r\n\r\n".repeat(64).leak();
    let kinds = [("", ""), ("", ""), ("GET / HTTP/1.1\r\nX: ", "x"), (&*unread, "")];
    let mut crowd: Vec<Loiterer> =
        (0..files).map(|client| Loiterer::come(http, kinds[usize::try_from(client % 4).unwrap()])).collect();
    let done = AtomicBool::new(false);
    let (statuses, health) = thread::scope(|scope| {
        scope.spawn(|| {
            while !done.load(Relaxed) {
                crowd.iter_mut().for_each(Loiterer::go_on);
                thread::sleep(Duration::from_secs(1));
            }
        });
        // On a busy machine this thread may pause in the middle of a request. It is then a loiterer like the others.
        let submit = |file| {
            let envelope = ana().attest(&format!("file {file}")).to_envelope();
            let post = || http.post(ATTESTATIONS, JSON, envelope.as_bytes());
            post().or_else(|_| post()).map(|answer| answer.status)
        };
        let statuses: Vec<_> = (0..100).map(submit).collect();
        let health = http.get("/healthz").or_else(|_| http.get("/healthz"));
        done.store(true, Relaxed);
        (statuses, health)
    });
    assert_eq!(health.unwrap().text(), "ok\n");
    assert!(statuses.iter().all(|status| matches!(status, Ok(202))), "{statuses:?}");
}

/// A client that sends so slowly that it would hold a connection for ever.
fn drip(http: Http, begin: &str, drop: &[u8]) -> String {
    let mut stream = http.connect().unwrap();
    stream.set_read_timeout(Some(Duration::from_millis(100))).unwrap();
    stream.write_all(begin.as_bytes()).unwrap();
    let mut answer = Vec::new();
    until("a slow client to be cut off", || {
        let mut bytes = [0; 1024];
        match stream.read(&mut bytes) {
            Ok(0) => return Ok(()),
            Ok(read) => answer.extend_from_slice(&bytes[..read]),
            Err(error)
                if matches!(error.kind(), std::io::ErrorKind::WouldBlock | std::io::ErrorKind::TimedOut) => {}
            Err(_) => return Ok(()),
        }
        let _ = stream.write_all(drop);
        Err("it is still served".into())
    });
    String::from_utf8_lossy(&answer).into_owned()
}

#[test]
fn slow_clients_are_cut_off_and_others_served() {
    let council = Council::start();
    let http = council.http(0);
    thread::scope(|scope| {
        let slow = [
            // A header that never ends; its first line; a body; and nothing at all.
            scope.spawn(move || drip(http, "GET / HTTP/1.1\r\nX: ", b"x")),
            scope.spawn(move || drip(http, "G", b"E")),
            scope.spawn(move || {
                drip(
                    http,
                    "POST /api/v1/attestations HTTP/1.1\r\nHost: x\r\nContent-Length: 100000\r\n\r\n",
                    b" ",
                )
            }),
            scope.spawn(move || drip(http, "", b"")),
        ];
        let mut served = 0;
        until_true("slow clients to go", || {
            let file = ana().attest(&format!("meanwhile {served}")).to_envelope();
            assert_eq!(http.post(WAIT, JSON, file.as_bytes()).unwrap().status, 200);
            served += 1;
            slow.iter().all(thread::ScopedJoinHandle::is_finished)
        });
        let [_, _, body, _] = slow.map(|thread| thread.join().unwrap());
        assert!(body.is_empty() || body.starts_with("HTTP/1.1 408"), "{body}");
    });
}

#[test]
fn what_is_no_http_is_turned_away() {
    let council = Council::start();
    let http = council.http(0);
    for bytes in [
        b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03".as_slice(),
        b"GET\r\n\r\n",
        b"GET / HTTP/9.9\r\n\r\n",
        b"SSH-2.0-OpenSSH_9.9\r\n",
        b"\0\0\0\0\0\0\0\0\r\n\r\n",
        &vec![b'A'; 1 << 20],
    ] {
        let mut stream = http.connect().unwrap();
        let _ = stream.write_all(bytes);
        let _ = stream.shutdown(std::net::Shutdown::Write);
        let mut answer = Vec::new();
        let _ = stream.read_to_end(&mut answer);
        assert!(
            answer.is_empty() || answer.starts_with(b"HTTP/1.1 4"),
            "{}",
            String::from_utf8_lossy(&answer)
        );
    }
    // Two requests in one write, answered in order.
    let two = "GET /healthz HTTP/1.1\r\nHost: x\r\n\r\nGET /nothing HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n";
    let answers = raw(http, two.as_bytes());
    assert!(answers.starts_with("HTTP/1.1 200") && answers.contains("HTTP/1.1 404"), "{answers}");
    assert_eq!(http.get("/healthz").unwrap().text(), "ok\n");
}

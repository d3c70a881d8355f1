//! A store that speaks S3, in memory. It checks each signature by itself, and may misbehave.

use std::{
    collections::BTreeMap,
    io::{BufRead, BufReader, Write},
    net::{TcpListener, TcpStream},
    sync::{
        Arc, Mutex, MutexGuard,
        atomic::{AtomicBool, Ordering},
    },
    thread,
    time::Duration,
};

use data_encoding::{BASE64, HEXLOWER};
use sha2::{Digest, Sha256};

/// The keys for writing.
pub(crate) const KEY_ID: &str = "AKID";
pub(crate) const SECRET: &str = "wJalrXUtnFEMI/K7MDENG+bPxRfiCY";
pub(crate) const REGION: &str = "eu-test-1";

/// The location of the log in the store.
const FOLDER: &str = "/bucket/log/";

/// The store's behaviour towards writers.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum Trick {
    #[default]
    Honest,
    /// 503 to the first attempt for each file.
    Busy,
    /// 507 for this file.
    FullAt(&'static str),
    /// 403 to every upload.
    ReadOnly,
    /// No answer at all.
    Silent,
    /// The next upload of a checkpoint waits for as long as `holds` is true.
    Slow,
    /// 501 to conditional writes.
    Unconditional,
    /// Conditions are ignored without a word, as by Garage.
    Careless,
    /// A tag matches only without its quotes, as at Ceph.
    Unquoted,
    /// A condition is checked a moment before the file is stored, as by SeaweedFS 4.09.
    Early,
}

#[derive(Default)]
pub(crate) struct State {
    pub(crate) files: BTreeMap<String, Vec<u8>>,
    /// How often each file was written, refused attempts included.
    pub(crate) writes: BTreeMap<String, usize>,
    pub(crate) reads: usize,
    pub(crate) trick: Trick,
    pub(crate) holds: bool,
    /// The size of each checkpoint that was stored.
    pub(crate) sizes: Vec<u64>,
}

impl State {
    fn meets_condition(&self, asked: &Asked) -> bool {
        let is_dropped = |char| char == '"' && self.trick == Trick::Unquoted;
        let old = asked.path.strip_prefix(FOLDER).and_then(|name| self.files.get(name));
        asked.headers.get("if-match") == old.map(|old| tag(old).replace(is_dropped, "")).as_ref()
    }

    fn begins_to_hold(&mut self) -> bool {
        let begins = self.trick == Trick::Slow;
        if begins {
            self.trick = Trick::Honest;
            self.holds = true;
        }
        begins
    }
}

fn tag(content: &[u8]) -> String {
    format!("\"{}\"", HEXLOWER.encode(&Sha256::digest(content)))
}

/// A store, until the value is dropped.
pub(crate) struct Bucket {
    pub(crate) url: String,
    state: Arc<Mutex<State>>,
    closed: Arc<AtomicBool>,
}

struct Asked {
    method: String,
    path: String,
    headers: BTreeMap<String, String>,
    body: Vec<u8>,
}

type Answer = (&'static str, Vec<u8>);

impl Bucket {
    pub(crate) fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}{}", listener.local_addr().unwrap(), FOLDER.trim_end_matches('/'));
        let bucket = Self { url, state: Arc::default(), closed: Arc::default() };
        let (state, closed) = (bucket.state.clone(), bucket.closed.clone());
        thread::spawn(move || {
            for stream in listener.incoming() {
                if closed.load(Ordering::Relaxed) {
                    return;
                }
                let (state, closed) = (state.clone(), closed.clone());
                thread::spawn(move || serve(&stream.unwrap(), &state, &closed));
            }
        });
        bucket
    }

    pub(crate) fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }
}

impl Drop for Bucket {
    fn drop(&mut self) {
        self.closed.store(true, Ordering::Relaxed);
        let address = self.url.trim_start_matches("http://").split('/').next().unwrap_or_default();
        let _ = TcpStream::connect(address);
    }
}

fn serve(mut stream: &TcpStream, state: &Mutex<State>, closed: &AtomicBool) -> Option<()> {
    let mut reader = BufReader::new(stream);
    loop {
        let asked = read(&mut reader)?;
        let is_held = asked.method == "PUT"
            && asked.path.ends_with("/checkpoint")
            && state.lock().unwrap().begins_to_hold();
        let waits = |state: &State| state.trick == Trick::Silent || (is_held && state.holds);
        while waits(&state.lock().unwrap()) {
            if closed.load(Ordering::Relaxed) {
                return None;
            }
            thread::sleep(Duration::from_millis(20));
        }
        let has_passed = {
            let state = state.lock().unwrap();
            state.trick == Trick::Early && asked.method == "PUT" && state.meets_condition(&asked)
        };
        if has_passed {
            thread::sleep(Duration::from_millis(200));
        }
        let (status, body) = answer(&asked, has_passed, &mut state.lock().unwrap());
        let tag = tag(if asked.method == "PUT" { &asked.body } else { &body });
        let head = format!(
            "HTTP/1.1 {status}\r\nx-amz-request-id: 1\r\nETag: {tag}\r\nContent-Length: {}\r\n\r\n",
            body.len()
        );
        stream.write_all(&[head.as_bytes(), &body].concat()).ok()?;
    }
}

fn read(reader: &mut impl BufRead) -> Option<Asked> {
    let mut lines = Vec::new();
    loop {
        let mut line = String::new();
        if reader.read_line(&mut line).ok()? == 0 {
            return None;
        }
        match line.trim_end() {
            "" => break,
            line => lines.push(line.to_owned()),
        }
    }
    let mut words = lines.first()?.split(' ').map(str::to_owned);
    let headers = lines.iter().skip(1).filter_map(|line| line.split_once(": "));
    let headers: BTreeMap<_, _> =
        headers.map(|(name, value)| (name.to_ascii_lowercase(), value.to_owned())).collect();
    let length = headers.get("content-length").and_then(|length| length.parse().ok()).unwrap_or(0);
    let mut body = vec![0; length];
    reader.read_exact(&mut body).ok()?;
    Some(Asked { method: words.next()?, path: words.next()?, headers, body })
}

/// Responds to a request. `has_passed` is true if its condition was found true earlier.
fn answer(asked: &Asked, has_passed: bool, state: &mut State) -> Answer {
    let denied = |code: &str| ("403 Forbidden", format!("<Error><Code>{code}</Code></Error>").into_bytes());
    let Some(name) = asked.path.strip_prefix(FOLDER) else { return denied("AccessDenied") };
    let is_owner = asked.headers.contains_key("authorization");
    if is_owner && !is_signed(asked) {
        return denied("SignatureDoesNotMatch");
    }
    match &*asked.method {
        "GET" => {
            state.reads += usize::from(!is_owner);
            match state.files.get(name) {
                Some(content) => ("200 OK", content.clone()),
                None if is_owner => ("404 Not Found", Vec::new()),
                // A client that may not list the bucket doesn't learn which files are missing.
                None => denied("AccessDenied"),
            }
        }
        "PUT" if is_owner && state.trick != Trick::ReadOnly => {
            let writes = state.writes.entry(name.to_owned()).or_default();
            *writes += 1;
            match state.trick {
                Trick::Busy if *writes == 1 => return ("503 Slow Down", Vec::new()),
                Trick::FullAt(full) if full == name => {
                    return ("507 Insufficient Storage", b"<Code>StorageFull</Code>".to_vec());
                }
                _ => {}
            }
            if asked.headers.get("x-amz-checksum-sha256")
                != Some(&BASE64.encode(&Sha256::digest(&asked.body)))
            {
                return denied("BadDigest");
            }
            if asked.headers.contains_key("if-match") || asked.headers.contains_key("if-none-match") {
                if state.trick == Trick::Unconditional {
                    return ("501 Not Implemented", Vec::new());
                }
                if state.trick != Trick::Careless && !has_passed && !state.meets_condition(asked) {
                    return ("412 Precondition Failed", Vec::new());
                }
            }
            if name == "checkpoint" {
                state.sizes.push(asked.body.lines().nth(1).unwrap().unwrap().parse().unwrap());
            }
            state.files.insert(name.to_owned(), asked.body.clone());
            ("200 OK", Vec::new())
        }
        "DELETE" if is_owner => {
            state.files.remove(name);
            ("204 No Content", Vec::new())
        }
        _ => denied("AccessDenied"),
    }
}

/// Returns true if a request is signed with the owner's key (AWS Signature Version 4).
fn is_signed(asked: &Asked) -> bool {
    let header = |name: &str| asked.headers.get(name).map_or("", String::as_str);
    let authorization = header("authorization");
    let part = |name: &str| authorization.split([' ', ',']).find_map(|part| part.strip_prefix(name));
    let (Some(names), Some(signature)) = (part("SignedHeaders="), part("Signature=")) else { return false };
    let (content, time) = (HEXLOWER.encode(&Sha256::digest(&asked.body)), header("x-amz-date"));
    let signed: String = names.split(';').map(|name| format!("{name}:{}\n", header(name))).collect();
    let request = format!("{}\n{}\n\n{signed}\n{names}\n{content}", asked.method, asked.path);
    let scope = [&time[..8], REGION, "s3", "aws4_request"];
    let request = HEXLOWER.encode(&Sha256::digest(request));
    let text = format!("AWS4-HMAC-SHA256\n{time}\n{}\n{request}", scope.join("/"));
    let key = scope.iter().fold(format!("AWS4{SECRET}").into_bytes(), |key, part| mac(&key, part));
    let is_complete = ["host", "x-amz-content-sha256", "x-amz-date"].iter().all(|name| names.contains(name));
    is_complete
        && header("x-amz-content-sha256") == content
        && part("Credential=").is_some_and(|found| found == format!("{KEY_ID}/{}", scope.join("/")))
        && HEXLOWER.encode(&mac(&key, &text)) == signature
}

/// HMAC-SHA256 (RFC 2104) with a key of at most a block.
fn mac(key: &[u8], text: &str) -> Vec<u8> {
    let pad = |with: u8| (0..64).map(|at| key.get(at).copied().unwrap_or(0) ^ with).collect::<Vec<_>>();
    let inner = Sha256::digest([&*pad(0x36), text.as_bytes()].concat());
    Sha256::digest([&*pad(0x5c), &*inner].concat()).to_vec()
}

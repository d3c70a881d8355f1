//! A write never rests on a failed look-up. Each request of a call fails in turn, in the command and in the library.

use std::{
    io::{self, BufRead as _, BufReader, Read as _, Write as _},
    net::{TcpListener, TcpStream},
    sync::{Arc, Mutex},
    thread,
};

use jurat_attest::{Anchor, Attester, Claim, Council, Failure, Photo, Signer};
use jurat_photo::Drawing;
use jurat_tests::Http;

use super::Solo;

/// The request that a front fails, counted among the distinct ones.
#[derive(Default)]
struct Fault {
    place: usize,
    /// True if a repetition of the request succeeds.
    is_passing: bool,
    seen: Vec<String>,
}

/// A log behind a front that fails one request.
struct Flaky {
    solo: Solo,
    url: String,
    fault: Arc<Mutex<Fault>>,
}

#[derive(Clone, Copy)]
enum Call {
    Caption,
    Withdraw,
}

fn node_of(solo: &Solo) -> Http {
    Http::new(solo.url.trim_start_matches("http://").parse().unwrap())
}

fn serve(mut client: &TcpStream, node: Http, fault: &Mutex<Fault>) -> io::Result<()> {
    let mut reader = BufReader::new(client);
    let head: Vec<_> =
        reader.by_ref().lines().map_while(Result::ok).take_while(|line| !line.is_empty()).collect();
    let Some(path) = head.first().and_then(|line| line.split(' ').nth(1)) else { return Ok(()) };
    let field = |name: &str| head.iter().find_map(|line| line.strip_prefix(name));
    let mut body = vec![0; field("content-length: ").map_or(0, |length| length.parse().unwrap())];
    reader.read_exact(&mut body)?;

    // Without this route, each look-up is a request that can fail.
    if path.starts_with("/api/v1/evidence") {
        return client.write_all(b"HTTP/1.1 404 -\r\nConnection: close\r\nContent-Length: 0\r\n\r\n");
    }
    let fails = {
        let mut fault = fault.lock().unwrap();
        let request = format!("{path} {}", String::from_utf8_lossy(&body));
        let is_new = !fault.seen.contains(&request);
        fault.seen.extend(is_new.then(|| request.clone()));
        fault.seen.get(fault.place) == Some(&request) && (is_new || !fault.is_passing)
    };
    if fails {
        return client.write_all(b"HTTP/1.1 500 -\r\nConnection: close\r\nContent-Length: 0\r\n\r\n");
    }
    let answer =
        field("content-type: ").map_or_else(|| node.get(path), |kind| node.post(path, kind, &body))?;
    let coding = answer.header("transfer-encoding").map(|coding| format!("Transfer-Encoding: {coding}\r\n"));
    write!(
        client,
        "HTTP/1.1 {} -\r\nConnection: close\r\n{}\r\n",
        answer.status,
        coding.unwrap_or_default()
    )?;
    client.write_all(&answer.body)
}

impl Flaky {
    fn start() -> Self {
        let (solo, listener) = (Solo::start(), TcpListener::bind("127.0.0.1:0").unwrap());
        solo.found_federation();
        let flaky =
            Self { solo, url: format!("http://{}", listener.local_addr().unwrap()), fault: Arc::default() };
        let (node, fault) = (node_of(&flaky.solo), flaky.fault.clone());
        thread::spawn(move || {
            for client in listener.incoming().flatten() {
                let fault = fault.clone();
                thread::spawn(move || serve(&client, node, &fault));
            }
        });
        flaky
    }

    fn attester(&self, key: &str, url: &str) -> Attester {
        let anchor = Anchor::parse(self.solo.read("council/genesis.json")).unwrap();
        Attester::new(Signer::open(self.solo.path().join(key)).unwrap(), Council::new(anchor, url).unwrap())
    }

    /// Logs a statement about a file, and keeps no receipt.
    fn log(&self, key: &str, file: &str, claim: &Claim) {
        self.solo.files(file);
        drop(self.attester(key, &self.solo.url).attest_bytes(file, file.as_bytes(), claim).unwrap());
    }

    fn size(&self) -> u64 {
        node_of(&self.solo).get("/status").unwrap().json()["log_size"].as_u64().unwrap()
    }

    /// Returns the exit code of a call, or the one that the library's failure stands for.
    fn call(&self, call: Call, file: &str, url: &str, by_command: bool) -> i32 {
        if by_command {
            let start = match call {
                Call::Caption => "attest --caption new",
                Call::Withdraw => "withdraw --reason wrong",
            };
            return self.solo.run(&format!("{start} {file} --key ana.key --node {url}")).code.unwrap();
        }
        let (desk, path) = (self.attester("ana.key", url), self.solo.path().join(file));
        let result = match call {
            Call::Caption => desk.attest_file(path, &Claim::caption("new")).map(drop),
            Call::Withdraw => desk.withdraw(path, "wrong").map(drop),
        };
        match result {
            Ok(()) => 0,
            Err(failure) if failure.is_negative() => 1,
            Err(Failure::Usage(_)) => 2,
            Err(_) => 3,
        }
    }

    /// Makes a call about a fresh file for each of its requests. An undisturbed call exits with `code`, and logs `entries`.
    /// Returns the files.
    fn sweep(&self, call: Call, (code, entries): (i32, u64), prepare: impl Fn(u32) -> String) -> Vec<String> {
        let mut files = Vec::new();
        for (by_command, is_passing) in [(true, true), (false, true), (false, false)] {
            for place in 0.. {
                let file = prepare(files.len().try_into().unwrap());
                let before = self.size();
                *self.fault.lock().unwrap() = Fault { place, is_passing, seen: Vec::new() };
                let first = self.call(call, &file, &self.url, by_command);
                let failed = self.fault.lock().unwrap().seen.get(place).cloned();
                let is_done = first == code && self.size() == before + entries;
                assert!(is_done || (first != 0 && failed.is_some()), "exit code {first} after {failed:?}");

                assert_eq!(self.call(call, &file, &self.solo.url, false), code, "the retry after {failed:?}");
                assert_eq!(self.size(), before + entries, "the entries after {failed:?}");
                files.push(file);
                if failed.is_none() {
                    break;
                }
            }
        }
        files
    }
}

#[test]
fn a_new_file_is_logged_once_and_a_withdrawn_one_never() {
    let flaky = Flaky::start();
    flaky.sweep(Call::Caption, (0, 1), |round| {
        let file = format!("new{round}");
        flaky.solo.files(&file);
        file
    });
    flaky.sweep(Call::Caption, (1, 0), |round| {
        let file = format!("withdrawn{round}");
        flaky.log("colleague.key", &file, &Claim::plain());
        flaky
            .attester("colleague.key", &flaky.solo.url)
            .withdraw(flaky.solo.path().join(&file), "staged")
            .unwrap();
        file
    });
}

#[test]
fn a_correction_covers_all_sizes_or_none() {
    let flaky = Flaky::start();
    let solo = &flaky.solo;
    let photos = flaky.sweep(Call::Caption, (0, 1), |round| {
        let [large, small] = [("large", 192), ("small", 168)].map(|(size, width)| {
            let file = format!("{round}/{size}.png");
            solo.write(&file, Drawing::new(round, width, width * 2 / 3).png());
            file
        });
        let claim = Claim::caption("old").photo(Photo::new().rendition(solo.path().join(&small)));
        flaky.attester("ana.key", &solo.url).attest_file(solo.path().join(&large), &claim).unwrap();
        for file in [&large, &small] {
            solo.remove(&format!("{file}.jurat"));
        }
        large
    });
    for large in photos {
        let [large, small] =
            ["large", "small"].map(|size| solo.read(&(large.replace("large", size) + ".jurat")));
        assert_eq!(large.lines().nth(1), small.lines().nth(1));
    }
}

#[test]
fn a_withdrawal_succeeds_only_once_readers_no_longer_trust_the_file() {
    let flaky = Flaky::start();
    for (other, expected) in [("ana.key", (0, 2)), ("colleague.key", (1, 1))] {
        flaky.sweep(Call::Withdraw, expected, |round| {
            let file = format!("{other}-{round}");
            flaky.log("ana.key", &file, &Claim::caption("one"));
            flaky.log(other, &file, &Claim::caption("two"));
            file
        });
    }
}

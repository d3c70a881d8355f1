//! Sealed files between real nodes and commands, over lines that break and across restarts.

use std::{
    fs::{self, File},
    io::{self, Read as _, Write as _},
    net::{Shutdown, SocketAddr, TcpListener, TcpStream},
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
    thread,
};

use jurat_api::message_json::MessageTermsJson;
use jurat_bulletin::{Effort, UnixSeconds};
use jurat_crypto::KeyUse;
use jurat_mail::{FileId, Payment, SEALED_CHUNK_BYTES};
use jurat_tests::{Calendar, Council, Process, command, finish, jurat, path, unix_seconds, until_true};

use super::{
    anybody::{address, write},
    letters::{dir, inbox, sent},
};

/// Starts one node of a council. Returns its address too.
fn alone() -> (Council, String) {
    let council = Council::found();
    council.run(0);
    let to = address(&council, 0);
    (council, to)
}

fn restart(council: &Council, member: usize) {
    council.kill(member);
    council.run(member);
    council.until_answers(member);
}

fn place(council: &Council, name: &str) -> String {
    path(&council.dir().join(name)).into()
}

/// Writes `report.pdf`, and returns its path.
fn report(council: &Council, length: usize) -> String {
    fs::write(
        place(council, "report.pdf"),
        (0_u32..).flat_map(u32::to_le_bytes).take(length).collect::<Vec<_>>(),
    )
    .unwrap();
    place(council, "report.pdf")
}

/// Runs a command with `--save`, and returns true if it saved the report and nothing else.
fn saves_report(council: &Council, arguments: &[&str]) -> bool {
    let saved = place(council, "saved");
    let _ = fs::remove_dir_all(&saved);
    jurat([arguments, &["--save", &saved]].concat()).success();
    fs::read(format!("{saved}/report.pdf")).ok() == fs::read(place(council, "report.pdf")).ok()
        && fs::read_dir(saved).unwrap().count() == 1
}

fn stored(council: &Council, member: usize) -> u64 {
    council.metric(member, "jurat_mail_file_bytes")
}

/// Returns the URL of a line whose connections break after 120 kB in either direction, and which is gone after a number of breaks.
fn breaking_line(node: SocketAddr, breaks: usize) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    thread::spawn(move || {
        let broken = Arc::new(AtomicUsize::new(0));
        for near in listener.incoming().flatten().take_while(|_| broken.load(Relaxed) < breaks) {
            let far = TcpStream::connect(node).unwrap();
            for (from, mut to) in [(near.try_clone().unwrap(), far.try_clone().unwrap()), (far, near)] {
                let broken = Arc::clone(&broken);
                thread::spawn(move || {
                    let copied = io::copy(&mut (&from).take(120_000), &mut to);
                    broken.fetch_add(matches!(copied, Ok(120_000)).into(), Relaxed);
                    let _ = [from, to].map(|stream| stream.shutdown(Shutdown::Both));
                });
            }
        }
    });
    url
}

#[test]
fn an_upload_goes_on_after_both_sides_have_crashed_and_its_answer_comes_over_a_breaking_line() {
    let (council, to) = alone();
    let file = report(&council, 250_000);
    let node = council.members()[0].http;
    let words = place(&council, "words");
    let mut first = command();
    first.args(["dm", "write", "--node", &breaking_line(node, 1), "--to", &to, "--file", &file]);
    let first = Process(first.stderr(File::create(&words).unwrap()).spawn().unwrap());
    until_true("some chunks", || stored(&council, 0) > 0);
    drop(first);
    restart(&council, 0);
    assert!(stored(&council, 0) > 0 && inbox(&council, 0).is_empty());

    let told = fs::read_to_string(&words).unwrap();
    fs::write(&words, told.split_once("words:  ").unwrap().1).unwrap();
    let line = breaking_line(node, usize::MAX);
    let written = jurat([
        "dm",
        "write",
        "--node",
        &line,
        "--to",
        &to,
        "--file",
        &file,
        "--words-file",
        &words,
        "--json",
    ])
    .success()
    .json();
    assert_eq!(stored(&council, 0), 8 * 32_872, "it is the same upload");
    for _ in 0..2 {
        assert!(
            jurat(["dm", "inbox", dir(&council, 0)]).success().stdout.contains("report.pdf, 250000 bytes")
        );
    }
    assert!(saves_report(&council, &["dm", "inbox", dir(&council, 0)]));

    let id = written["id"].as_str().unwrap();
    jurat(["dm", "answer", dir(&council, 0), id, "--file", &file]).success();
    jurat(["dm", "erase", dir(&council, 0), id]).success();
    restart(&council, 0);
    assert_eq!(stored(&council, 0), 8 * 32_872, "only the answer is left");
    assert!(saves_report(&council, &["dm", "fetch", "--node", &line, "--from", &to, "--words-file", &words]));
}

#[test]
fn a_long_file_waits_at_the_members_while_neither_side_is_there() {
    let council = Council::start();
    super::until_compared(&council, 0);
    council.kill(1);
    jurat(["dm", "send", dir(&council, 0), "--to", "node-2", "--file", &report(&council, 4_300_000)])
        .success();
    until_true("the others to have it", || {
        [2, 3].map(|member| stored(&council, member)) == [stored(&council, 0); 2]
    });
    council.kill(0);
    restart(&council, 2);
    council.run(1);
    council.until_answers(1);

    until_true("the file", || saves_report(&council, &["dm", "inbox", dir(&council, 1)]));
    council.run(0);
    council.until_answers(0);
    until_true("the others to drop it", || [0, 2, 3].map(|member| stored(&council, member)) == [0; 3]);
    assert!(jurat(["dm", "sent", dir(&council, 0)]).success().stdout.contains("delivered"));
}

/// Pays for a sealed file and hands it in, chunk by chunk. Returns the progress that the member reports.
fn upload_again(council: &Council, member: usize, id: &str, chunks: &[u8]) -> Vec<u64> {
    let http = council.http(member);
    let terms: MessageTermsJson =
        serde_json::from_value(http.get("/api/v1/messages").unwrap().json()).unwrap();
    let rules = terms.stamp.rules().unwrap();
    let to = council.seed(member).signing_key(KeyUse::Link).verifying_key();
    let payment = Payment::new(
        FileId::parse(id).unwrap(),
        to,
        UnixSeconds(unix_seconds()),
        Effort::new(terms.stamp.effort),
    );
    let stamps = payment
        .subjects(&rules)
        .map(|subject| subject.search(&rules.work).unwrap().try_attempts(0..1 << 30).unwrap());

    let post = |route: String, body: &[u8]| {
        http.post(&route, "application/octet-stream", body).unwrap().json()["have"].as_u64().unwrap()
    };
    let mut progress = vec![post(
        format!("/api/v1/uploads/{}/{id}", terms.address),
        &payment.encode(&stamps.collect::<Vec<_>>()),
    )];
    for (from, chunk) in chunks.chunks(SEALED_CHUNK_BYTES).enumerate() {
        progress.push(post(format!("/api/v1/files/{id}?from={from}"), chunk));
    }
    progress
}

#[test]
fn a_file_that_the_recipient_can_not_store_is_not_delivered_and_keeps_no_words_back() {
    let council = Council::start();
    super::until_compared(&council, 0);
    let files = council.members()[1].dir.join("data/owner/files");
    fs::remove_dir(&files).unwrap();
    jurat(["dm", "send", dir(&council, 0), "--to", "node-2", "--file", &report(&council, 100_000)]).success();
    sent(&council, 0, 1, "call me");
    let states = || {
        jurat(["dm", "sent", dir(&council, 0), "--json"])
            .json_lines()
            .iter()
            .map(|sent| sent["state"].clone())
            .collect::<Vec<_>>()
    };
    until_true("the words", || states() == ["waiting", "delivered"]);
    assert!(
        jurat(["dm", "inbox", dir(&council, 1)]).success().stderr.contains("report.pdf is still arriving")
    );

    fs::create_dir(&files).unwrap();
    until_true("the file", || states() == ["delivered"; 2]);

    // No route admits to a file that is kept only for the reader.
    let mut paths = fs::read_dir(&files).unwrap().map(|entry| entry.unwrap().path());
    let stored = paths.find(|path| path.extension().is_none()).unwrap();
    let id = stored.file_stem().unwrap().to_str().unwrap();
    let http = council.http(1);
    let route = format!("/api/v1/files/{id}");
    until_true("the file to be hidden", || http.get(&route).unwrap().status == 404);
    assert_eq!(http.post(&route, "application/octet-stream", &[]).unwrap().status, 404);
    let terms = http.get(&format!("/api/v1/uploads/{}/{id}", address(&council, 1))).unwrap();
    assert!(terms.text().contains("effort"));
    for member in [1, 2] {
        until_true("the others to drop it", || self::stored(&council, 2) == 0);
        assert_eq!(upload_again(&council, member, id, &fs::read(&stored).unwrap()), [0, 1, 2, 3, 4]);
    }

    // A copy of the directory shows neither its time nor its sender.
    let sender = council.seed(0).signing_key(KeyUse::Link).verifying_key();
    jurat_tests::wire::files(&files, &mut |file, bytes| {
        assert_eq!(fs::metadata(file).unwrap().modified().unwrap(), std::time::UNIX_EPOCH);
        assert!(bytes.windows(32).all(|window| window != sender.as_bytes()));
    });
    assert!(saves_report(&council, &["dm", "inbox", dir(&council, 1)]));
}

#[test]
fn in_a_gate_an_unsaved_file_and_a_failed_post_stay_unread_and_own_posts_have_their_places() {
    let council = Council::start();
    let gate =
        |member, verb, rest: &[&str]| jurat([&["gate", verb, dir(&council, member), "desk"], rest].concat());
    gate(0, "create", &[]).success();
    until_true("the invitation", || gate(0, "invite", &["node-2"]).code == Some(0));
    until_true("node 2 to join", || gate(1, "post", &["--text", "first"]).code == Some(0));
    gate(0, "post", &["--file", &report(&council, 100_000)]).success();
    gate(0, "post", &["--text", "second"]).success();
    until_true("both", || gate(1, "read", &["--keep"]).stdout.matches("node-1: ").count() == 2);
    gate(1, "post", &["--text", "third"]).success();

    let handled = gate(1, "read", &["--exec", "grep -x second"]);
    assert!(handled.code == Some(3) && handled.stdout.contains("second"), "{handled:?}");
    let all = gate(1, "read", &["--own"]).success().stdout.clone();
    assert!(
        ["node-2: first", "node-1: second", "node-2: third"].map(|post| all.find(post).unwrap()).is_sorted(),
        "{all}"
    );
    gate(1, "erase", &[]).success();
    restart(&council, 1);
    assert!(saves_report(&council, &["gate", "read", dir(&council, 1)]));
    assert_eq!(gate(1, "read", &[]).success().stdout, "");

    for metric in ["jurat_checked_entries_total", "jurat_check_batches_total", "jurat_repeated_entries_total"]
    {
        assert_eq!(
            [0, 2, 3].map(|member| council.metric(member, metric)),
            [0; 3],
            "{metric} shows who invited"
        );
    }
}

#[test]
fn members_that_missed_the_author_fetch_a_posts_file_whether_they_read_it_or_not() {
    let council = Council::start();
    let gate =
        |member, verb, rest: &[&str]| jurat([&["gate", verb, dir(&council, member), "desk"], rest].concat());
    gate(0, "create", &[]).success();
    until_true("the invitation", || gate(0, "invite", &["node-2"]).code == Some(0));
    until_true("node 2 to join", || gate(1, "members", &[]).code == Some(0));
    council.kill(1);
    council.kill(2);
    gate(0, "post", &["--file", &report(&council, 60_000)]).success();
    until_true("a copy", || stored(&council, 3) == 2 * 32_872);
    // The post travels by gossip, apart from its file, and may arrive after it.
    let items = |member: usize| council.metric(member, "jurat_gate_items");
    until_true("a copy of the post", || items(3) == items(0));
    council.kill(0);

    for member in [1, 2] {
        council.run(member);
        council.until_answers(member);
        until_true("the file", || stored(&council, member) == 2 * 32_872);
    }
    until_true("the post", || saves_report(&council, &["gate", "read", dir(&council, 1)]));
}

#[test]
fn a_reader_outlasts_a_restart_and_a_letter_that_its_command_fails_on() {
    let (council, to) = alone();
    let seen = place(&council, "seen");
    let mut follow = command();
    follow.args(["dm", "inbox", dir(&council, 0), "--follow", "--exec", "grep tip"]);
    let _following = Process(follow.stdout(File::create(&seen).unwrap()).spawn().unwrap());
    write(&council, 0, &to, "noise", &[]).success();
    for expected in ["tip\n", "tip\ntip\n"] {
        write(&council, 0, &address(&council, 0), "tip", &[]).success();
        until_true("the tip", || {
            fs::read_to_string(&seen).unwrap() == expected && inbox(&council, 0).len() == 1
        });
        restart(&council, 0);
    }
}

#[test]
fn a_wrong_clock_is_named_before_any_work() {
    let (council, to) = alone();
    for (ahead, told) in [(600, "s ahead of the node's"), (-600, "s behind the node's")] {
        let mut write = command();
        write.args(["dm", "write", "--node", &council.url(0), "--to", &to, "--text", "x"]);
        Calendar { ahead }.give(&mut write);
        let refused = finish(write);
        assert!(refused.code == Some(1) && refused.stderr.contains(told), "{refused:?}");
    }
}

/// Returns the URL of a line that breaks at the first three requests for the list of answers.
fn line_that_loses_answers(node: SocketAddr) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let asked = Arc::new(AtomicUsize::new(0));
    thread::spawn(move || {
        for mut near in listener.incoming().flatten() {
            let mut far = TcpStream::connect(node).unwrap();
            let mut from = far.try_clone().unwrap();
            let mut to = near.try_clone().unwrap();
            thread::spawn(move || io::copy(&mut from, &mut to));

            let asked = Arc::clone(&asked);
            thread::spawn(move || {
                let mut buffer = [0_u8; 4096];
                while let Ok(length @ 1..) = near.read(&mut buffer) {
                    let request = &buffer[..length];
                    let is_lost =
                        request.starts_with(b"GET /api/v1/answers") && asked.fetch_add(1, Relaxed) < 3;
                    if is_lost || far.write_all(request).is_err() {
                        break;
                    }
                }
                let _ = [near, far].map(|stream| stream.shutdown(Shutdown::Both));
            });
        }
    });
    url
}

#[test]
fn the_list_of_answers_is_requested_again_when_the_line_breaks() {
    let (council, to) = alone();
    let key = place(&council, "source.key");
    jurat(["keygen", "--name", "ana.example", "-o", &key]).success();
    let line = line_that_loses_answers(council.members()[0].http);

    let fetched = jurat(["dm", "fetch", "--node", &line, "--from", &to, "--key", &key]);
    assert!(fetched.code == Some(0) && fetched.stdout.contains("there is no answer"), "{fetched:?}");
}

//! Submissions that are pipelined, cut into pieces, chunked or abandoned.

use std::io::{Read as _, Write as _};

use jurat_tests::Council;

use crate::http::{ATTESTATIONS, WAIT, ana, raw};

/// A request that leaves the connection open.
const OTHER: &str = "GET /healthz HTTP/1.1\r\n\r\n";
/// A request that ends the connection.
const LAST: &str = "GET /healthz HTTP/1.1\r\nConnection: close\r\n\r\n";

fn envelope(number: u8) -> String {
    ana().attest(&format!("{number}.txt")).to_envelope()
}

fn post(path: &str, fields: &str, body: &str) -> String {
    format!("POST {path} HTTP/1.1\r\nHost: x\r\n{fields}Content-Length: {}\r\n\r\n{body}", body.len())
}

/// Splits answers into their lines, with only the length of each date.
fn answers(text: &str) -> Vec<Vec<String>> {
    let line = |line: &str| {
        line.strip_prefix("date: ").map_or_else(|| line.to_owned(), |date| date.len().to_string())
    };
    text.split("HTTP/1.1 ").skip(1).map(|answer| answer.split("\r\n").map(line).collect()).collect()
}

#[test]
fn answers_are_the_same_on_new_and_used_connections() {
    let (council, envelope) = (Council::start(), envelope(1));
    let chunked = format!("{:x}\r\n{envelope}\r\n0\r\n\r\n", envelope.len());
    for (status, request) in [
        ("200", post(WAIT, "", &envelope)),
        ("200", post(WAIT, "connection: Keep-Alive\r\ncontent-type: text/plain\r\n", &envelope)),
        ("202", post(ATTESTATIONS, "", &envelope)),
        ("400", post(WAIT, "", "")),
        ("400", post(WAIT, "", "{\"é\":")),
        ("4", post(WAIT, "", &envelope.replace("in-toto", "in-tutu"))),
        ("200", post(WAIT, "Content-Type: Application/X-NDJSON; a=b\r\n", &envelope)),
        ("200", post(WAIT, "Connection: keep-alive, close\r\n", &envelope)),
        ("200", post(WAIT, "Transfer-Encoding: chunked\r\n", &chunked)),
        ("200", post(WAIT, &"A: b\r\n".repeat(40), &envelope)),
        ("200", post(WAIT, "", &format!("{envelope:9000}"))),
        ("100", post(WAIT, "Expect: 100-continue\r\n", &envelope)),
        ("400", post(WAIT, "Content-Length: 1\r\n", &envelope)),
        ("400", post(WAIT, "", &envelope).replace("Length: ", "Length: +")),
        ("400", post(WAIT, "Transfer-Encoding : chunked\r\n", &envelope)),
        ("400", post(&format!("{WAIT}s"), "", &envelope)),
    ] {
        let [with, without] = ["", OTHER].map(|first| {
            answers(&raw(council.http(0), [first, &request, &request, LAST].concat().as_bytes()))
        });
        assert!(with[0][0].starts_with(status), "{request}\n{with:?}");
        assert_eq!(with, without[1..], "{request}");
    }
}

#[test]
fn no_byte_is_lost_wherever_requests_are_cut() {
    let council = Council::start();
    let requests = (0..20).map(|number| post(WAIT, "", &envelope(number))).collect::<String>() + LAST;
    let whole = answers(&raw(council.http(1), requests.as_bytes()));
    assert_eq!(whole.iter().filter(|answer| answer[0] == "200 OK").count(), 21);
    for size in [1, 47, 500, 3_000] {
        let (mut stream, mut text) = (council.http(1).connect().unwrap(), String::new());
        stream.set_nodelay(true).unwrap();
        for part in requests.as_bytes().chunks(size) {
            stream.write_all(part).unwrap();
            std::thread::yield_now();
        }
        stream.read_to_string(&mut text).unwrap();
        assert_eq!(answers(&text), whole, "parts of {size} bytes");
    }
}

#[test]
fn a_client_that_hangs_up_gets_no_answer_and_an_idle_one_is_closed() {
    let council = Council::start();
    let [mut idle, mut gone] =
        [(); 2].map(|()| council.http(0).within(std::time::Duration::from_mins(2)).connect().unwrap());
    idle.write_all(post(ATTESTATIONS, "", &envelope(1)).as_bytes()).unwrap();
    council.kill(2);
    council.kill(3);
    gone.write_all(post(WAIT, "", &envelope(2)).as_bytes()).unwrap();
    gone.shutdown(std::net::Shutdown::Write).unwrap();
    assert_eq!(std::io::read_to_string(gone).unwrap(), "");
    assert!(std::io::read_to_string(idle).unwrap().starts_with("HTTP/1.1 202"));
}

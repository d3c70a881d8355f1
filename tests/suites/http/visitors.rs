//! The reports of a node, as visitors behind a proxy get them.

use std::fs;

use jurat_tests::{Answer, path, until_true};

use super::{JSON, WAIT, ana, raw_bytes};
use crate::recovery::published::found_publishing;

#[test]
fn only_a_direct_request_from_the_nodes_machine_shows_paths_and_safeguards() {
    let solo = found_publishing("to = '../../public'\nsynchronous = true");
    solo.run(0);
    solo.until_connected();
    let http = solo.http(0);
    assert_eq!(http.post(WAIT, JSON, ana().attest("one").to_envelope().as_bytes()).unwrap().status, 200);
    // The cause of the copy's outage has a path too.
    fs::create_dir_all(solo.dir().join("public/staging/full")).unwrap();
    http.post(WAIT, JSON, ana().attest("two").to_envelope().as_bytes()).unwrap();
    let dir = path(solo.dir());
    until_true("the outage", || http.get("/readyz").unwrap().text().contains(dir));

    let own = solo.url(0).replace("http://", "");
    let get = |head: &str| {
        let answer =
            Answer::parse(&raw_bytes(http, format!("GET {head}\r\nConnection: close\r\n\r\n").as_bytes()));
        answer.unwrap().text().to_owned()
    };
    for host in [own.clone(), own.replace("127.0.0.1", "localhost")] {
        let status = get(&format!("/status HTTP/1.1\r\nHost: {host}"));
        assert!(status.contains(dir) && status.contains("no writer is enrolled"), "{status}");
    }
    for proxied in [
        " HTTP/1.1\r\nHost: jurat_node".to_owned(),
        " HTTP/1.1\r\nHost: localhost:1".to_owned(),
        format!(" HTTP/1.0\r\nHost: {own}"),
        format!(" HTTP/1.1\r\nHost: {own}\r\nX-Forwarded-For: 127.0.0.1"),
        format!(" HTTP/1.1\r\nHost: {own}\r\nForwarded: for=192.0.2.1"),
        format!("?public HTTP/1.1\r\nHost: {own}"),
    ] {
        for route in ["/status", "/readyz", "/"] {
            let said = get(&format!("{route}{proxied}"));
            assert!(!said.contains(dir) && !said.contains("no writer is enrolled"), "{proxied}: {said}");
            assert!(route == "/" || said.contains("its synchronous copy is down"), "{proxied}: {said}");
        }
    }

    // Writers are told the cause too.
    let envelope = ana().attest("three").to_envelope();
    for media_type in ["application/json", "application/x-ndjson"] {
        for host in [own.as_str(), "log.onion"] {
            let request = format!(
                "POST {WAIT} HTTP/1.1\r\nHost: {host}\r\nContent-Type: {media_type}\r\nContent-Length: {}\r\n\
                 Connection: close\r\n\r\n{envelope}",
                envelope.len()
            );
            let answer = Answer::parse(&raw_bytes(http, request.as_bytes())).unwrap();
            let said = answer.text();
            assert!(said.contains("staging/full") && said.contains(dir) == (host == own), "{host}: {said}");
        }
    }
}

/// Behind a forwarder that adds no header, a visitor's request can be the same as the operator's.
#[test]
fn a_node_that_hides_its_location_shows_its_paths_to_nobody() {
    let solo = found_publishing("to = '../../public'\nsynchronous = true");
    solo.run_with(0, |node| _ = node.arg("--outgoing-private-only"));
    solo.until_connected();
    let http = solo.http(0);
    let attest = |file| http.post(WAIT, JSON, ana().attest(file).to_envelope().as_bytes()).unwrap();
    assert_eq!(attest("one").status, 200);
    fs::create_dir_all(solo.dir().join("public/staging/full")).unwrap();
    attest("two");
    until_true("the outage", || http.get("/readyz").unwrap().text().contains("staging/full"));

    let status = http.get("/status").unwrap();
    assert!(status.text().contains("no writer is enrolled"), "the operator needs this: {}", status.text());
    for answer in [status, http.get("/readyz").unwrap(), attest("three")] {
        let said = answer.text();
        assert!(said.contains("staging/full") && !said.contains(path(solo.dir())), "{said}");
    }
}

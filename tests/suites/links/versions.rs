//! Programs that speak other versions of the protocol.

use jurat_tests::{Council, jurat, noise::Initiator, until};

use super::{NODE, STOPPED, assert_whole, connect, council_of_three, counted, network, until_closed};

/// A first frame of a program that speaks these versions and is called `9.9`.
fn hello(oldest: u8, newest: u8) -> Vec<u8> {
    [b"jurat\n\0".as_slice(), &[oldest, 0, newest, 3], b"9.9"].concat()
}

fn dial(council: &Council, hello: Vec<u8>) {
    let member = Initiator { hello, ..Initiator::new(council.seed(STOPPED), network(council)) };
    until_closed(&member.dial(connect(council)).unwrap().stream);
}

/// Waits until the node reports the expected text about the stopped member.
#[track_caller]
fn until_told(council: &Council, expected: &str) {
    until(expected, || {
        let shown = jurat(["status", "--node", &council.url(NODE)]);
        if shown.stdout.contains(expected) { Ok(()) } else { Err(shown.stdout) }
    });
}

#[test]
fn programs_that_cannot_talk_are_told_apart() {
    let council = council_of_three();
    counted(&council, "incompatible", 1, || dial(&council, hello(200, 201)));
    until_told(&council, "upgrade this node");
    counted(&council, "incompatible", 1, || dial(&council, hello(1, 5)));
    until_told(&council, "it speaks versions 1 to 5 of the protocol");
    // A frame where the hello belongs: a program from before there were versions.
    let clock = jurat_member::Frame::Clock(0).encode();
    counted(&council, "incompatible", 1, || dial(&council, clock));
    until_told(&council, "too old to agree on a protocol version");
    // The member's real program is back, and the error is cleared.
    assert_whole(&council);
    let status = council.http(NODE).get("/status").unwrap().json();
    let member = &status["members"][STOPPED];
    assert_eq!(member["incompatible"], serde_json::Value::Null);
    assert_eq!(member["version"], status["version"]);
    assert_eq!(member["protocol"], status["protocol"]["newest"]);
}

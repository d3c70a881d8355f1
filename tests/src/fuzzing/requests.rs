//! The first bytes of an HTTP request, as `RequestKind` classifies them.

use jurat_http::RequestKind;

use super::{Seed, seed};

/// A plain request ends at its only stated length, whatever follows it and however it arrives.
pub(super) fn plain_request(input: &[u8]) -> Option<()> {
    let RequestKind::Plain { body, .. } = RequestKind::of(input) else { return None };
    assert_eq!(RequestKind::of(&input[..body.end]), RequestKind::of(input));
    for end in [body.start / 2, body.start - 1, body.end - 1] {
        assert_eq!(RequestKind::of(&input[..end]), RequestKind::Incomplete);
    }
    let head = String::from_utf8_lossy(&input[..body.start]).to_ascii_lowercase();
    let lengths = head.lines().filter_map(|line| line.strip_prefix("content-length:"));
    assert!(lengths.map(|length| length.trim().parse()).eq([Ok(body.len())]));
    assert!(!head.contains("\ntransfer-encoding:"));
    Some(())
}

pub(super) fn plain_request_seeds() -> Vec<Seed> {
    vec![
        seed("bare", "POST /api/v1/attestations HTTP/1.1\r\ncontent-length: 2\r\n\r\n{}"),
        seed(
            "pipelined",
            "POST /api/v1/attestations?wait=receipt HTTP/1.1\r\nHost: log.example\r\nConnection: Keep-Alive\r\n\
             Content-Type: application/json\r\nContent-Length: 2\r\n\r\n{}GET / HTTP/1.1\r\n\r\n",
        ),
    ]
}

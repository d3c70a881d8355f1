//! The recognition of servers that answer like no node: a parked domain, a hotel's login page, another program.

use jurat_log::Note;

/// Returns true if a successful answer can't be what a node or a copy of a log serves at this path.
pub(crate) fn is_foreign_content(path: &str, body: &[u8]) -> bool {
    let route = path.split('?').next().unwrap_or_default().trim_start_matches('/');
    let text = body.trim_ascii_start();
    match route {
        "checkpoint" => Note::parse(body).is_err(),
        "api/v1/council" => !text.windows(9).any(|word| word == b"\"genesis\""),
        "status" | "api/v1/attestations" | "api/v1/operations" => !text.starts_with(b"{"),
        _ => is_web_page(body),
    }
}

/// Returns true if an answer is HTML, in which no node reports a problem.
pub(crate) fn is_web_page(body: &[u8]) -> bool {
    let text = body.trim_ascii_start();
    let begins_with =
        |start: &[u8]| text.get(..start.len()).is_some_and(|text| text.eq_ignore_ascii_case(start));
    begins_with(b"<!doctype html") || begins_with(b"<html")
}

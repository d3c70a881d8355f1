//! The node's page for browsers. Programs that request `/` get text instead.

use axum::{
    http::{HeaderMap, HeaderName, HeaderValue, header},
    response::{IntoResponse, Response},
};
use jurat_member::CouncilHistory;
use jurat_pages::EpochPolicy;

use super::read::BRIEF;
use crate::pages::policies_of;

pub(crate) const HTML: HeaderValue = HeaderValue::from_static("text/html; charset=utf-8");
/// Headers in addition to the policy in the page itself. They stop other sites from showing the page in a
/// frame and having its readers click there.
const SAFETY: [(HeaderName, HeaderValue); 3] = [
    (header::CONTENT_SECURITY_POLICY, HeaderValue::from_static("frame-ancestors 'none'")),
    (header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff")),
    (header::REFERRER_POLICY, HeaderValue::from_static("no-referrer")),
];

/// Returns true if the client is a browser: browsers accept HTML explicitly, unlike `curl` and similar
/// programs.
pub(crate) fn is_browser(headers: &HeaderMap) -> bool {
    let accepted = headers.get_all(header::ACCEPT).iter().filter_map(|value| value.to_str().ok());
    accepted.flat_map(|value| value.split(',')).any(|kind| kind.trim_start().starts_with("text/html"))
}

/// Returns the page with the policies by which it checks this node's answers.
pub(crate) fn page(history: Option<&CouncilHistory>) -> Response {
    // The genesis was checked at the start of the node, so this doesn't fail. Without a policy the page would
    // accept no receipt.
    let policies: Vec<EpochPolicy> =
        history.and_then(|history| policies_of(history).ok()).unwrap_or_default();
    let kind = [
        (header::CONTENT_TYPE, HTML),
        (header::CACHE_CONTROL, BRIEF),
        (header::VARY, HeaderValue::from_static("accept")),
    ];
    (kind, SAFETY, jurat_pages::node_page(&policies)).into_response()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn browsers_are_told_from_programs() {
        let is_browser = |accept: &'static str| {
            is_browser(&HeaderMap::from_iter([(header::ACCEPT, HeaderValue::from_static(accept))]))
        };
        assert!(is_browser("text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8"));
        assert!(is_browser("application/json, text/html"));
        assert!(!is_browser("*/*"));
        assert!(!is_browser("application/json"));
        assert!(!super::is_browser(&HeaderMap::new()));
    }
}

//! The node's pages for browsers. Programs that request `/` get text instead.

use std::sync::Arc;

use axum::{
    extract::State,
    http::{HeaderMap, HeaderName, HeaderValue, header},
    response::{IntoResponse, Response},
};
use jurat_content::PageSettings;
use jurat_http::headers::{BRIEF, HTML};

use super::Shared;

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

/// Returns the settings by which a member's pages check its answers.
pub(crate) fn settings(shared: &Shared) -> PageSettings {
    let history = shared.member.history.borrow().clone();
    PageSettings::of_history(&history).served_by_node()
}

/// `GET /verify.html`: the page that checks files.
pub(crate) async fn verify_page(State(shared): State<Arc<Shared>>) -> Response {
    html(settings(&shared).verify_page())
}

/// Answers with a page.
pub(crate) fn html(page: String) -> Response {
    let kind = [
        (header::CONTENT_TYPE, HTML),
        (header::CACHE_CONTROL, BRIEF),
        (header::VARY, HeaderValue::from_static("accept")),
    ];
    (kind, SAFETY, page).into_response()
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

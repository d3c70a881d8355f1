//! The node's reports and errors, as visitors see them: without the machine's paths and the missing safeguards.
//!
//! A reverse proxy connects from this machine too, so the peer's address alone doesn't show who asks. The operator's
//! request also names the node's own address as its host, and has no trace of a proxy. Behind a plain TCP forwarder a
//! visitor can send the same bytes, so a node that hides its location shows its paths to nobody.

use std::{
    borrow::Cow,
    cmp::Reverse,
    net::{IpAddr, SocketAddr},
    path::Path,
    sync::Arc,
};

use axum::{
    Router,
    body::{Body, to_bytes},
    extract::{Request, State},
    http::{Version, header},
    middleware::{Next, from_fn_with_state},
    response::{IntoResponse as _, Response},
};
use jurat_config::{
    Config, LastRun,
    layout::{Setting, named_files},
};
use jurat_http::{ClientAddress, Problem, headers::HTML};
use jurat_text::Command;
use serde_json::Value;

use super::cors::OPERATORS_PATHS;
use crate::mirror::Mirrors;

/// The checks whose problems say how the node or its keys could be lost or stolen.
const PRIVATE_CHECKS: [&str; 4] = ["backup", "federation", "key", "solo log"];
/// Parts of the names of the headers that proxies add.
const PROXY_HEADERS: [&str; 4] = ["forwarded", "via", "real-ip", "client-ip"];
/// Media type of the answers to several submissions, one per line. Any of them may be an error of the node.
const NDJSON: &str = "application/x-ndjson";
/// The start of such a line if it has an error.
const ERROR_LINE: &str = r#"{"error":"#;

/// Removes the private parts from the responses to visitors.
#[derive(Clone)]
pub(crate) struct VisitorFilter {
    listen: SocketAddr,
    hides_location: bool,
    /// False for a request that seems to be the operator's.
    hides_safeguards: bool,
    /// Each spelling of a private path with its placeholder, the longest first.
    paths: Vec<(String, String)>,
}

impl VisitorFilter {
    pub(crate) fn new(config: &Config, record: Option<&LastRun>, listen: SocketAddr) -> Arc<Self> {
        let dir = record.map(LastRun::dir);
        let mut named = Vec::from_iter(dir.map(|dir| (dir, "DIR".to_owned())));
        for (setting, _) in named_files() {
            let is_covered = |path: &&Path| {
                !matches!(setting, Setting::PublishTo) && dir.is_some_and(|dir| path.starts_with(dir))
            };
            let path = setting.get(config).filter(|path| !is_covered(path));
            named.extend(path.map(|path| (path, format!("<{}>", setting.key()))));
        }
        Arc::new(Self::hiding(named, listen, config.hides_location()))
    }

    /// Creates the filter of a server that only mirrors.
    pub(crate) fn of_mirror(dir: &Path, listen: SocketAddr) -> Arc<Self> {
        let placeholder = format!("<{}>", Setting::Mirrors.key());
        Arc::new(Self::hiding([(dir, placeholder)], listen, false))
    }

    fn hiding<'a>(
        named: impl IntoIterator<Item = (&'a Path, String)>,
        listen: SocketAddr,
        hides_location: bool,
    ) -> Self {
        let mut filter = Self { listen, hides_location, hides_safeguards: true, paths: Vec::new() };
        filter.hide(named);
        filter
    }

    fn hide<'a>(&mut self, named: impl IntoIterator<Item = (&'a Path, String)>) {
        let paths = &mut self.paths;
        // A single name reveals nothing, and may be an ordinary word.
        for (path, placeholder) in named.into_iter().filter(|(path, _)| path.components().count() > 1) {
            let plain = path.display().to_string();
            let for_shell = Command::new("").path(path, "DIR").to_string().trim_start().to_owned();
            let spellings = [plain.escape_debug().to_string(), plain, for_shell];
            paths.extend(spellings.map(|spelling| (spelling, placeholder.clone())));
        }
        paths.sort_by_key(|(path, _)| Reverse(path.len()));
    }

    /// Returns the filter for one report. Mirrored directories can be added while the server runs.
    fn for_report(&self, mirrors: &Mirrors, is_operator: bool) -> Self {
        let logs = mirrors.shown().logs;
        let sources = logs.iter().flat_map(|log| &log.sources).map(|it| it.source.as_str());
        let directories = sources.filter(|source| !source.contains("://")).map(Path::new);
        let mut filter = Self { hides_safeguards: !is_operator, ..self.clone() };
        filter.hide(directories.zip((1..).map(|number: u64| format!("<directory {number}>"))));
        filter
    }

    /// Filters the node's reports, and its own errors on every route.
    pub(crate) fn apply(self: &Arc<Self>, router: Router, mirrors: Mirrors) -> Router {
        router.layer(from_fn_with_state((self.clone(), mirrors), filter))
    }

    fn is_operator(&self, request: &Request) -> bool {
        let is_own = |address: IpAddr| address.to_canonical().is_loopback() || address == self.listen.ip();
        let is_own_host = |host: &str| {
            let host = host.replace("localhost:", "127.0.0.1:").parse::<SocketAddr>();
            host.is_ok_and(|host| is_own(host.ip()) && host.port() == self.listen.port())
        };
        let headers = request.headers();
        request.extensions().get::<ClientAddress>().is_some_and(|client| is_own(client.0))
            && headers.get(header::HOST).and_then(|host| host.to_str().ok()).is_some_and(is_own_host)
            && !headers.keys().any(|name| PROXY_HEADERS.iter().any(|part| name.as_str().contains(part)))
            // Without further settings, nginx leaves only this trace.
            && request.version() != Version::HTTP_10
            // The explorer knows its own URL, and so notices a proxy that leaves none.
            && request.uri().query() != Some("public")
    }

    fn filter_whole(&self, body: &str) -> String {
        let Ok(mut json) = serde_json::from_str(body) else { return self.filter_text(body) };
        self.filter_json(&mut json);
        json.to_string()
    }

    /// Filters the lines with the node's own errors. The others may have signed text, which must stay as it is.
    fn filter_lines(&self, body: &str) -> String {
        let is_own_error = |line: &str| {
            line.starts_with(ERROR_LINE)
                && serde_json::from_str::<Value>(line)
                    .is_ok_and(|answer| answer["error"]["status"].as_u64() >= Some(500))
        };
        body.split_inclusive('\n')
            .map(
                |line| {
                    if is_own_error(line) { Cow::from(self.filter_whole(line) + "\n") } else { line.into() }
                },
            )
            .collect()
    }

    fn filter_json(&self, value: &mut Value) {
        if self.hides_safeguards
            && let Some(Value::Array(problems)) = value.get_mut("problems")
        {
            problems.retain(|problem| !PRIVATE_CHECKS.iter().any(|check| problem["check"] == *check));
        }
        match value {
            Value::String(text) => *text = self.filter_text(text),
            Value::Array(items) => items.iter_mut().for_each(|item| self.filter_json(item)),
            Value::Object(fields) => fields.values_mut().for_each(|field| self.filter_json(field)),
            _ => {}
        }
    }

    fn filter_text(&self, text: &str) -> String {
        self.paths.iter().fold(text.into(), |text, (path, placeholder)| {
            let mut parts = text.split(path.as_str());
            let start = parts.next().unwrap_or_default().to_owned();
            parts.fold(start, |before, after| {
                // An origin or a URL may end like a short path.
                let is_path = !before.ends_with(char::is_alphanumeric);
                before + if is_path { placeholder } else { path } + after
            })
        })
    }
}

async fn filter(
    State((filter, mirrors)): State<(Arc<VisitorFilter>, Mirrors)>,
    request: Request,
    next: Next,
) -> Response {
    let is_operator = filter.is_operator(&request);
    let is_report = OPERATORS_PATHS.contains(&request.uri().path());
    let response = next.run(request).await;
    let media_type = response.headers().get(header::CONTENT_TYPE);
    let has_lines = media_type.is_some_and(|media_type| media_type == NDJSON);
    let may_be_private = is_report || has_lines || response.status().is_server_error();
    if (is_operator && !filter.hides_location) || !may_be_private || media_type == Some(&HTML) {
        return response;
    }
    let (mut head, body) = response.into_parts();
    let body = match to_bytes(body, usize::MAX).await {
        Ok(body) => body,
        Err(error) => return Problem::internal(&error).into_response(),
    };
    let body = String::from_utf8_lossy(&body);
    let filter = if is_report { filter.for_report(&mirrors, is_operator).into() } else { filter };
    let body = if has_lines { filter.filter_lines(&body) } else { filter.filter_whole(&body) };
    head.headers.remove(header::CONTENT_LENGTH);
    Response::from_parts(head, Body::from(body))
}

//! The URLs that a page asks: whether they serve its log, and which others it could use.

use std::{net::IpAddr, time::Duration};

use hyper::Uri;
use jurat_client::Request;
use jurat_log::Note;
use jurat_verify::Anchor;

use crate::{
    Failure,
    shared::{
        client::{Client, nodes_in},
        context::Context,
        history::fetch_history,
        output::Output,
    },
};

/// The value of `--lookup` for a log that is published beside the page.
pub(super) const OWN_FOLDER: &str = ".";
const TIMEOUT: Duration = Duration::from_secs(5);

/// Checks a URL that becomes public, and part of the page's content security policy.
pub(super) fn lookup_url(text: &str) -> Result<String, &'static str> {
    let is_plain = |url: Uri| {
        let is_host =
            |host: &str| host.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-:".contains(&byte));
        matches!(url.scheme_str(), Some("http" | "https"))
            && url.authority().is_some_and(|host| is_host(host.as_str()))
    };
    if text == OWN_FOLDER || (!text.contains(['?', '#']) && text.parse().is_ok_and(is_plain)) {
        return Ok(text.trim_end_matches('/').into());
    }
    Err("give a URL such as https://log.example, without a password or query, or . for the page's own folder")
}

/// Refuses a path, which would suggest that the page loads only from that folder.
pub(super) fn origin(text: &str) -> Result<String, &'static str> {
    let url = lookup_url(text).ok().filter(|url| url.matches('/').count() == 2);
    url.ok_or("give an origin such as https://images.example, without a path")
}

/// Warns of each URL that won't help readers, and returns the first that serves the log. None is refused: a member may be
/// down for the moment, or out of this machine's reach.
pub(super) fn check<'a>(
    urls: &'a [String],
    anchor: Option<&Anchor>,
    output: Output,
) -> Result<Option<&'a str>, Failure> {
    let mut answering = None;
    for url in urls.iter().filter(|url| *url != OWN_FOLDER) {
        if is_mixed_content(url) {
            output.complain(&format!(
                "--lookup {url}: browsers don't let a page from an HTTPS site ask plain HTTP"
            ));
        }
        match crate::runtime()?.block_on(probe(url, anchor)) {
            Ok(()) => answering = answering.or(Some(url.as_str())),
            Err(failure) => {
                output
                    .complain(&format!("check --lookup {url}, which the page keeps: {}", failure.message()));
            }
        }
    }
    Ok(answering)
}

/// Returns true for plain HTTP to another machine.
fn is_mixed_content(url: &str) -> bool {
    let Ok(url) = url.parse::<Uri>() else { return false };
    let host = url.host().unwrap_or_default();
    let is_local = host == "localhost" || host.parse::<IpAddr>().is_ok_and(|address| address.is_loopback());
    url.scheme_str() == Some("http") && !is_local
}

/// Finds out whether a URL serves the anchor's log. The page verifies every answer, so this only catches mistakes.
async fn probe(url: &str, anchor: Option<&Anchor>) -> Result<(), Failure> {
    let client = Client::new(url, TIMEOUT)?.alone();
    let no_log = || Failure::NotFound("there is no log at this URL".into());
    let body = client.send(Request::get("/checkpoint")).await?.success().map_err(|_| no_log())?;
    Note::parse(&body).map_err(|_| no_log())?;
    let Some(anchor) = anchor else { return Ok(()) };

    // The first line of a checkpoint names its log, even if the log is still empty.
    let text = String::from_utf8_lossy(&body);
    let served = text.lines().next().unwrap_or_default();
    if !anchor.present_policy()?.native_origins().any(|origin| origin.as_str() == served) {
        return Err(Failure::Rejected(format!("it serves another log, {served}")));
    }
    if let Some(ours) = anchor.history()
        && let Ok(theirs) = fetch_history(&client).await
        && theirs.genesis().network() != ours.genesis().network()
    {
        return Err(Failure::Rejected(format!(
            "it belongs to another network, {}",
            theirs.genesis().network()
        )));
    }
    Ok(())
}

/// Says if the page depends on a single source, and offers the members that it doesn't ask.
pub(super) fn advise(context: &Context, urls: &[String], anchor: Option<&Anchor>, output: Output) {
    let policy = anchor.and_then(|anchor| anchor.present_policy().ok());
    let has_several_members = policy.as_ref().is_some_and(|policy| policy.logs().len() > 1);
    if urls.is_empty() {
        output.say("the page has no log to ask about withdrawals and findings; see --lookup");
    } else if urls.len() == 1 && has_several_members {
        output.say("the page can't show withdrawals while its only source is down: repeat --lookup for other members");
    }

    // A history has the URLs of the members who joined later, and only the user's settings may have those of the founders.
    let remembered = anchor.and_then(|anchor| remembered_nodes(context, anchor)).unwrap_or_default();
    let known = policy.iter().flat_map(nodes_in).chain(remembered.split(','));
    let mut offered = Vec::new();
    for url in known.filter_map(|url| lookup_url(url.trim()).ok()) {
        if !urls.contains(&url) && !offered.contains(&url) {
            offered.push(url);
        }
    }
    if !offered.is_empty() {
        output
            .say(&format!("if readers can reach these nodes, add: --lookup {}", offered.join(" --lookup ")));
    }
}

/// Returns the node that other commands would ask about this log.
pub(super) fn default_node(context: &Context, anchor: &Anchor) -> Option<String> {
    context.settings().node_of_environment.clone().or_else(|| remembered_nodes(context, anchor))
}

/// Returns the URLs that `jurat use` has pinned with this log, separated by commas.
fn remembered_nodes(context: &Context, anchor: &Anchor) -> Option<String> {
    let (_, pin) = context.settings().pin_of(anchor, false).ok()??;
    pin.node.clone()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn plain_http_is_reported_unless_it_stays_on_this_machine() {
        assert!(is_mixed_content("http://log.example:8100"));
        for url in ["https://log.example", "http://127.0.0.1:8100", "http://localhost"] {
            assert!(!is_mixed_content(url), "{url}");
        }
    }
}

//! The nodes of a council, for a program that also sends them requests of its own.

use jurat_client::Client;
use jurat_log::Policy;

pub use crate::council::{checked_log::CheckedLog, checks::fetch_history};
use crate::{Anchor, Failure};

/// Adds the nodes whose URLs are in an anchor, which are asked if the client's own fail.
pub fn with_spares(mut client: Client, anchor: &Anchor) -> Result<Client, Failure> {
    for spare in nodes_in(&anchor.present_policy()?) {
        client.add_spare(spare);
    }
    Ok(client)
}

/// Returns the first URL in an anchor.
pub fn first_node_in(anchor: &Anchor) -> Result<String, Failure> {
    let first = nodes_in(&anchor.present_policy()?).next().map(String::from);
    first.ok_or_else(|| Failure::Usage("the history or policy does not name the nodes of one log".into()))
}

/// Returns the URLs of a log's nodes. A policy of several logs has none, since it doesn't say which log is meant.
pub fn nodes_in(policy: &Policy) -> impl Iterator<Item = &str> {
    let has_one_log = policy.native_origins().all(|origin| Some(origin) == policy.native_origins().next());
    let logs = if has_one_log { policy.logs() } else { &[] };
    logs.iter().filter_map(|log| str::from_utf8(log.url.as_ref()?.as_bytes()).ok())
}

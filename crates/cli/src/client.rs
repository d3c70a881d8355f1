//! Clients for commands, and the conversion of a node's refusals to failures of a command.

use std::time::Duration;

pub(super) use jurat_client::{Client, LoggedReceipt, Problem};

use super::Failure;
use jurat_client::internal::Servers;
use jurat_log::Policy;

/// Creates a client of the named nodes, which turns to the nodes in the policy if those fail or none is named.
pub(super) fn for_log(
    named: Option<&str>,
    policy: Option<&Policy>,
    timeout: Duration,
) -> Result<Client, Failure> {
    let mut spares = policy.into_iter().flat_map(nodes_in);

    let unknown = || {
        Failure::Usage(
            "the history or policy does not name the nodes of one log: give --node, or run 'jurat use URL'"
                .into(),
        )
    };
    let mut client = Client::new(named.or_else(|| spares.next()).ok_or_else(unknown)?, timeout)?;
    for spare in spares {
        client.add_spare(spare);
    }
    Ok(client)
}

/// Returns the URLs of a log's nodes. A policy of several logs has none, since it doesn't say which log is meant.
pub(super) fn nodes_in(policy: &Policy) -> impl Iterator<Item = &str> {
    let has_one_log = policy.origins().all(|origin| Some(origin) == policy.origins().next());
    let logs = policy.logs().iter().filter(move |_| has_one_log);
    logs.filter_map(|log| str::from_utf8(log.url.as_ref()?.as_bytes()).ok())
}

/// Creates a client of the node that is to read a message. No other node can stand in for it.
pub(super) fn for_recipient(node: &str, timeout: Duration) -> Result<Client, Failure> {
    if Servers::parse(node).is_ok_and(|nodes| nodes.count() > 1) {
        return Err(Failure::Usage("a message has one recipient: name one node with --node".into()));
    }
    Ok(Client::new(node, timeout)?)
}

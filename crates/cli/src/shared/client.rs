//! Clients for commands. Those of one command share what they learn about silent nodes (see [`crate::shared::network`]).

use std::time::Duration;

pub(crate) use jurat_attest::internal::nodes_in;
use jurat_client::internal::Servers;
pub(crate) use jurat_client::{Client, LoggedReceipt};
use jurat_member::CouncilHistory;

use crate::{
    Failure,
    shared::{defaults::Defaults, history::read_history, network::tell_once},
};

/// Tells a user who is about to write to another log than the one that they pinned. `node` is the value of `--node`, and
/// `history` asks that node.
pub(crate) fn warn_of_other_log(
    node: Option<&str>,
    history: impl FnOnce() -> Result<CouncilHistory, Failure>,
) {
    let Ok(defaults) = Defaults::read() else { return };
    let Some(pinned) = &defaults.council else { return };
    // The remembered node was compared with the pin before the command began.
    if node.is_some() && node == defaults.node.as_deref() && defaults.node_of_environment.is_none() {
        return;
    }
    // The command itself reports a node that fails.
    let Ok(pinned) = read_history(pinned) else { return };
    let Ok(other) = history() else { return };
    if pinned.genesis().network() == other.genesis().network() {
        return;
    }

    let reason = match node {
        Some(node) if defaults.node_of_environment.as_deref() == Some(node) => {
            format!("JURAT_NODE names {node}")
        }
        Some(node) => format!("the command line leads to {node}"),
        None => "the given policy or history names its nodes".into(),
    };
    let name = |history: &CouncilHistory| {
        format!("{} (network {:.8})", history.genesis().origin(), history.genesis().network().to_string())
    };
    tell_once(&format!(
        "this goes to the log {}, not to your default {}, because {reason}",
        name(&other),
        name(&pinned)
    ));
}

/// Creates a client of the node that is to read a message. No other node can stand in for it.
pub(crate) fn for_recipient(node: &str, timeout: Duration) -> Result<Client, Failure> {
    if Servers::parse(node).is_ok_and(|nodes| nodes.count() > 1) {
        return Err(Failure::Usage("a message has one recipient: name one node with --node".into()));
    }
    Ok(Client::new(node, timeout)?)
}

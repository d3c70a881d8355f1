//! The councils to which commands write, and the clients for messages.

use std::{cell::LazyCell, time::Duration};

use jurat_attest::Council;
pub(crate) use jurat_attest::internal::nodes_in;
use jurat_client::internal::Servers;
pub(crate) use jurat_client::{Client, LoggedReceipt};
use jurat_member::CouncilHistory;
use jurat_verify::Anchor;

use crate::{
    Failure,
    shared::{context::Context, defaults::Defaults, history::read_history, network::tell_once},
};

/// Returns the pinned history for a writer who named no council. It applies to the nodes that were pinned with it. If the
/// log has grown, it also applies to any other node that doesn't belong to another network: that may be the founder's.
pub(crate) fn pinned_anchor(context: &Context, nodes: &str) -> Option<Anchor> {
    let pins = Defaults::read().ok()?.pins;
    let histories = pins.iter().filter_map(|pin| Some((pin, pin.history().ok()??)));
    let offered = LazyCell::new(|| context.history(nodes).ok());
    for (pin, history) in histories {
        let may_be_founder = || offered.as_ref().is_none_or(|offered| offered.genesis() == history.genesis());
        if pin.node.as_deref() == Some(nodes) || (history.growth().is_some() && may_be_founder()) {
            return Some(history.into());
        }
    }
    None
}

/// Returns the council at some nodes, with its [pinned history](pinned_anchor) if there is one.
pub(crate) fn council_at(context: &Context, nodes: &str) -> Result<Council, Failure> {
    // A node that is down may keep another log, so the anchor adds no spares. Pinned nodes get theirs from the context.
    Ok(Council::at(context.location(nodes)?, pinned_anchor(context, nodes)))
}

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
    Context::default().client(node, timeout)
}

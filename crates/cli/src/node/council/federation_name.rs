//! The choice of an id for a newcomer's federation. Anyone who may write can have registered its name.

use jurat_client::registry_json::{FederationShown, Query};
use jurat_server::free_federation;
use jurat_trust::FederationId;

use crate::shared::{client::Client, registry::ask_node};

/// Returns true if a node says that the federation exists.
pub(super) fn is_taken(node: Option<&Client>, id: &FederationId) -> bool {
    node.is_some_and(|node| ask_node::<FederationShown>(node, &Query::Federation(id.clone())).is_ok())
}

/// Returns an id for this member that the node doesn't know.
pub(super) fn free(node: Option<&Client>, member: &str) -> String {
    free_federation(member, |id| is_taken(node, id))
}

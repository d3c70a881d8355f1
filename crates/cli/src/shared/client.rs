//! The clients of nodes.

use std::time::Duration;

pub(crate) use jurat_attest::nodes::nodes_in;
use jurat_client::Servers;
pub(crate) use jurat_client::{Client, LoggedReceipt};

use crate::{Failure, shared::context::Context};

/// Creates a client of the node that is to read a message. No other node can stand in for it.
pub(crate) fn for_recipient(node: &str, timeout: Duration) -> Result<Client, Failure> {
    if Servers::parse(node).is_ok_and(|nodes| nodes.count() > 1) {
        return Err(Failure::Usage("a message has one recipient: name one node with --node".into()));
    }
    Context::default().client(node, timeout)
}

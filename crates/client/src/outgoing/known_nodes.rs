//! The nodes that a command knows besides those that were named, and their health.

use std::{collections::BTreeMap, time::Duration};

use super::silence::Lapses;

/// Further time after which it also says so without a terminal.
pub(super) const VERY_LONG_WAIT: Duration = Duration::from_secs(12);

/// The state that all clients of a command share, so that the command waits for a frozen node only once.
#[derive(Debug, Default)]
pub struct KnownNodes {
    /// The URLs of one log's nodes. Each stands in for the others, and never for a server that is not listed.
    pub stand_ins: Vec<String>,
    /// The URLs of the members of each pinned log, by the list of nodes that the user has pinned with it.
    pub spares: BTreeMap<String, Vec<String>>,
    pub(super) lapses: Lapses,
}

/// An event that a waiting user should hear of.
#[derive(Debug, Clone, Copy)]
pub enum Notice<'a> {
    /// A slow request waits for the thing described.
    Waiting(&'a str),
    /// The request has waited for so long that a script's log should show it too.
    StillWaiting(&'a str),
    /// The node at this URL has responded without being named.
    StandIn(&'a str),
    /// The checkpoint of the named node at this URL came too late to be compared.
    LeftOut(&'a str),
}

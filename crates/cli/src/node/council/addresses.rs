//! The addresses that a member has given to others.

use super::{change_file, member_file};
use crate::shared::node_dir::NodeDir;

/// A member's own addresses, as the others know them.
pub(crate) struct Addresses {
    /// The address for links, as `HOST:PORT`.
    pub(crate) peer: String,
    /// The URL for readers.
    pub(crate) url: String,
}

impl Addresses {
    /// Reads them from the node's member file, its seat or its request. A node from `council new` has none of these.
    pub(crate) fn of(node: &NodeDir) -> Option<Self> {
        let of_founder = || {
            let file = member_file::read_own(node)?;
            let described = file.founder.description();
            Some((described.peer.to_string(), described.http.to_string()))
        };
        let of_seat = || {
            let history = node.history()?;
            let seat = history.seat_with_link(&node.owner_of_data()?)?;
            Some((seat.peer.as_ref()?.to_string(), seat.http.as_ref()?.to_string()))
        };
        let of_request = || {
            let request =
                change_file::read_request(&node.path.join(format!("{}.change", node.config.name))).ok()?;
            let newcomer = request.change().joins()?;
            Some((newcomer.peer.to_string(), newcomer.http.to_string()))
        };

        let (peer, url) = of_founder().or_else(of_seat).or_else(of_request)?;
        let announced = node.config.peer.as_ref().and_then(|links| links.announce.as_ref());
        Some(Self { peer: announced.map_or(peer, ToString::to_string), url })
    }
}

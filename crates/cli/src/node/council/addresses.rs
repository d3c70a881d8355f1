//! The addresses that a member has given to others.

use std::{net::SocketAddr, path::Path};

use super::{member_file, typed_places::Places};
use crate::shared::change_file;
use crate::shared::node_dir::NodeDir;

/// A member's own addresses, as the others know them.
pub(crate) struct Addresses {
    /// The address for links, as `HOST:PORT`.
    pub(crate) peer: String,
    /// The URL for readers, if the node's files have it.
    pub(crate) url: Option<String>,
}

impl Addresses {
    /// Reads them from the node's settings, its member file, its seat or its request.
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

        let (peer, url) = of_founder().or_else(of_seat).or_else(of_request).unzip();
        let announced = node.config.peer.as_ref().and_then(|links| links.announce.as_ref());
        Some(Self { peer: announced.map(ToString::to_string).or(peer)?, url })
    }
}

/// The listen addresses that an operator has chosen, as opposed to those that follow from a node's addresses.
#[derive(Default)]
pub(super) struct ChosenListeners {
    pub(super) peer: Option<SocketAddr>,
    pub(super) http: Option<SocketAddr>,
}

impl ChosenListeners {
    /// Reads them from a node that was set up with `--key` and `--spare`, so that correcting an address keeps them.
    pub(super) fn of(dir: &Path) -> Self {
        let read = || {
            let node = NodeDir::as_written(dir).ok().filter(|node| node.config.needs_safeguards)?;
            let Addresses { peer, url } = Addresses::of(&node)?;
            let implied = Places::new(&peer, &url?, None, None).ok();
            let (peer, http) = (node.config.peer?.listen, node.config.http.listen);
            Some(Self {
                peer: implied.as_ref().is_none_or(|implied| implied.peer_listen != peer).then_some(peer),
                http: implied.is_none_or(|implied| implied.http_listen != http).then_some(http),
            })
        };
        read().unwrap_or_default()
    }
}

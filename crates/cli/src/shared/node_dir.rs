//! The facts that a node's directory implies: its URL and its federation.

use std::{
    net::{IpAddr, Ipv4Addr, Ipv6Addr},
    path::Path,
    time::Duration,
};

use jurat_crypto::{KeyUse, VerifyingKey};
use jurat_member::CouncilHistory;
use jurat_server::Config;

use crate::shared::{client::Client, history::read_history, registry::OpenRegistry};

const TIMEOUT: Duration = Duration::from_secs(10);

/// The directory of a member or a follower.
pub(crate) struct NodeDir(Config);

impl NodeDir {
    pub(crate) fn at(path: &Path) -> Option<Self> {
        path.is_dir().then(|| Config::read(path).ok()).flatten().map(Self)
    }

    pub(crate) fn url(&self) -> String {
        local_url(&self.0)
    }

    /// Returns the history in a member's files.
    pub(crate) fn history(&self) -> Option<CouncilHistory> {
        read_history(&self.0.council).or_else(|_| read_history(&self.0.genesis)).ok()
    }

    /// Returns the federation that holds the node's link key. The genesis names that of a founder, and `node` is asked
    /// for any other. A false answer gains nothing, since the key can sign for no other federation.
    pub(crate) fn federation(&self, node: Option<&str>) -> Option<String> {
        let key = self.link_key()?;
        let founders = self.0.read_genesis().ok().and_then(|genesis| genesis.registry().ok());
        let holder =
            founders.and_then(|registry| registry.key_report(&(&key).into()).federation).or_else(|| {
                OpenRegistry::Node(Client::new(node?, TIMEOUT).ok()?).key(&key).ok()?.answer.federation
            });
        Some(holder?.id.to_string())
    }

    /// Returns the public link key. That of a sealed seed is looked up by name, so that no passphrase is needed.
    fn link_key(&self) -> Option<VerifyingKey> {
        if let Ok(seed) = self.0.read_seed(None) {
            return Some(seed.signing_key(KeyUse::Link).verifying_key());
        }
        let history = self.history()?;
        let seats = history.seats().filter(|seat| seat.member.name == self.0.name);
        seats.last().map(|seat| *seat.member.link.key())
    }
}

/// Returns the URL at which a node is reached from its own machine.
pub(crate) fn local_url(config: &Config) -> String {
    let mut address = config.http.listen;
    match address.ip() {
        IpAddr::V4(Ipv4Addr::UNSPECIFIED) => address.set_ip(Ipv4Addr::LOCALHOST.into()),
        IpAddr::V6(Ipv6Addr::UNSPECIFIED) => address.set_ip(Ipv6Addr::LOCALHOST.into()),
        _ => {}
    }
    format!("http://{address}")
}

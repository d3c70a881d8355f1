//! Names and addresses of a new member, as its operator types them. Unreachable addresses are refused early,
//! before other organisations copy them.

use std::net::SocketAddr;

use hyper::{Uri, http::uri::Authority};
use jurat_client::url::check_peer;
use jurat_config::share_port;
use jurat_council::{HttpUrl, PeerAddress};
use jurat_log::Origin;

use super::{
    node_files::{http_listen, listen},
    reachable,
};
use crate::Failure;

fn usage(error: impl std::fmt::Display) -> Failure {
    Failure::Usage(error.to_string())
}

/// The origin of a log that begins.
pub(super) fn origin(typed: &str) -> Result<Origin, Failure> {
    if let Some((scheme, rest)) = typed.split_once("://") {
        let rest = rest.trim_end_matches('/');
        return Err(Failure::Usage(format!("an origin is written without {scheme}://: give {rest}")));
    }
    Origin::new(typed).map_err(usage)
}

/// A member's public address, and the address on which it listens.
#[derive(Debug)]
pub(super) struct Places {
    pub(super) peer: PeerAddress,
    pub(super) http: HttpUrl,
    pub(super) peer_listen: SocketAddr,
    pub(super) http_listen: SocketAddr,
}

impl Places {
    /// Checks the address for members and the URL for readers. Unless it is said where the node listens, it does so
    /// where these lead.
    pub(super) fn new(
        peer: &str,
        http: &str,
        peer_listen: Option<SocketAddr>,
        http_at: Option<SocketAddr>,
    ) -> Result<Self, Failure> {
        check_peer(peer).map_err(Failure::Usage)?;
        let peer = PeerAddress::new(peer).map_err(usage)?;
        let http = HttpUrl::new(http.trim_end_matches('/')).map_err(usage)?;
        reachable::check(peer.as_str(), http.as_str()).map_err(Failure::Usage)?;
        let peer_listen = peer_listen.map_or_else(|| listen(peer.as_str()), Ok)?;
        let http_listen = http_at.map_or_else(|| http_listen(&http), Ok)?;
        let url = http.as_str().parse::<Uri>().ok();
        let authority = url.as_ref().and_then(Uri::authority).map(Authority::as_str);
        if share_port(peer_listen, http_listen) || authority == Some(peer.as_str()) {
            return Err(Failure::Usage(format!(
                "{peer} for members and {http} for readers lead to one port: the node listens for links on \
                 {peer_listen} and for HTTP on {http_listen}, which must be two"
            )));
        }
        Ok(Self { peer, http, peer_listen, http_listen })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn refused<T: std::fmt::Debug>(typed: Result<T, Failure>, words: &str) {
        let message = typed.unwrap_err().message().to_owned();
        assert!(message.contains(words), "{message}");
    }

    #[test]
    fn an_origin_has_no_scheme() {
        assert_eq!(origin("log.example/council").unwrap().as_str(), "log.example/council");
        refused(origin("https://log.example/council/"), "without https://: give log.example/council");
    }

    #[test]
    fn addresses_that_lead_nowhere_are_refused() {
        let places = |peer: &str, http: &str| Places::new(peer, http, None, None);
        for (peer, http) in [
            ("press.example:8101", "http://press.example:8100"),
            ("press.example:8101", "https://log.press.example"),
            ("[2001:db8::5]:8101", "http://[2001:db8::5]:8100"),
        ] {
            places(peer, http).unwrap();
        }
        let url = "http://press.example:8100";
        refused(places("http://press.example:8101", url), "HOST:PORT, such as press.example:8101");
        refused(places("press.example", url), "is not HOST:PORT");
        refused(places("0.0.0.0:8101", url), "0.0.0.0 stands for all addresses of a machine");
        refused(places("[::]:8101", url), "[::] stands for all addresses of a machine");
        refused(places("press.example:8101", "http://0.0.0.0:8100"), "0.0.0.0 stands for all addresses");
        refused(places("press.example:8101", "press.example:8100"), "is not http://HOST:PORT");
        refused(places("press.example:8100", url), "lead to one port");
        // The reverse proxy's way into the node.
        refused(places("press.example:8100", "https://log.press.example"), "links on 0.0.0.0:8100");
        let behind = |peer, http| [peer, http].map(|port| Some(SocketAddr::from(([127, 0, 0, 1], port))));
        let [peer, http] = behind(1, 2);
        refused(Places::new("press.example:8100", url, peer, http), "lead to one port");
        Places::new("press.example:8101", url, peer, http).unwrap();
    }
}

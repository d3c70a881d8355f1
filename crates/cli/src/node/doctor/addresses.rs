//! The checks that a member is reached at the addresses that it has given to others. They need a person only with
//! `needs_safeguards`.

use std::io::ErrorKind;

use jurat_api::{Urgency, status_json::Status};
use jurat_server::Position;
use jurat_text::Command;
use url::Url;

use super::{
    Finding,
    checks::{PATIENCE, reach},
};
use crate::{
    node::council::Addresses,
    shared::{client::Client, node_dir::NodeDir, status},
};

/// Returns the findings about a running member of a council, or a newcomer to one.
pub(super) fn findings(node: &NodeDir) -> Vec<Finding> {
    let is_in_council = matches!(node.position(), Some(Position::Member | Position::Newcomer))
        && node.history().is_some_and(|history| history.council().size() > 1);
    // With a proxy, no name may be looked up and nobody may be reached without it.
    if !is_in_council || node.config.outgoing.proxy.is_some() {
        return Vec::new();
    }
    let Some((addresses, status)) = Addresses::of(node).zip(node.status()) else { return Vec::new() };

    let member =
        Member { node, level: if node.config.needs_safeguards { Urgency::Warning } else { Urgency::Note } };
    member
        .peer_address(&addresses, &status)
        .into_iter()
        .chain(member.public_url(&addresses, &status))
        .collect()
}

struct Member<'a> {
    node: &'a NodeDir,
    /// The urgency of a wrong address.
    level: Urgency,
}

impl Member<'_> {
    fn peer_address(&self, Addresses { peer, url }: &Addresses, status: &Status) -> Option<Finding> {
        let error = reach(peer).err()?;
        let advice =
            if status.role == "newcomer" && self.node.path.join(format!("{}.change", status.name)).exists() {
                "repeat the command that made this node's request, with the right --peer".into()
            } else if self.node.config.needs_safeguards {
                self.correction(None, url.as_deref(), status)
            } else {
                "set announce = \"HOST:PORT\" under [peer] in node.toml, and restart the node".into()
            };
        let found =
            format!("the members are told to reach this node at {peer}, where it doesn't answer: {error}");
        Some(
            self.level_of(error.kind())
                .of("address", found, format!("if that address is wrong, {advice}"))
                .into(),
        )
    }

    fn public_url(&self, Addresses { peer, url }: &Addresses, own: &Status) -> Option<Finding> {
        let url = url.as_ref()?;
        let (level, fault) = match reach(&authority_of(url)) {
            Err(error) => (self.level_of(error.kind()), error.to_string()),
            Ok(()) => {
                let client = Client::new(url, PATIENCE).ok()?.alone();
                match crate::runtime().ok()?.block_on(status::fetch(&client)) {
                    Ok(seen) if seen.name == own.name && seen.network == own.network => return None,
                    Ok(seen) => (self.level, format!("{} of {} answers there", seen.name, seen.origin)),
                    Err(failure) => (self.level, failure.message().to_owned()),
                }
            }
        };
        let mut advice = "check the reverse proxy, its certificate and the host's name in DNS".to_owned();
        if self.node.config.needs_safeguards && own.role != "newcomer" {
            advice += &format!("; if that URL is wrong, {}", self.correction(Some(peer), None, own));
        }
        Some(level.of("address", format!("readers don't reach this node at {url}: {fault}"), advice).into())
    }

    /// A firewall or NAT may drop a machine's packets to its own public address, so silence proves nothing.
    const fn level_of(&self, error: ErrorKind) -> Urgency {
        if matches!(error, ErrorKind::TimedOut) { Urgency::Note } else { self.level }
    }

    /// Returns the advice that gives the member other addresses, and keeps its listeners.
    fn correction(&self, peer: Option<&str>, url: Option<&str>, status: &Status) -> String {
        let config = &self.node.config;
        let mut command = Command::new("jurat council prepare")
            .placeholder("DIR")
            .option("--name", &config.name, "NAME")
            .option("--origin", &status.origin, "ORIGIN")
            .option("--peer", peer.unwrap_or("HOST:PORT"), "HOST:PORT")
            .option("--http", url.unwrap_or("URL"), "URL");
        if let Some(links) = &config.peer {
            command = command.option("--peer-listen", links.listen, "ADDRESS");
        }
        format!("run:{}", command.option("--http-listen", config.http.listen, "ADDRESS").line())
    }
}

/// Returns the `HOST:PORT` of a member's URL.
fn authority_of(url: &str) -> String {
    let authority = |url: Url| Some(format!("{}:{}", url.host_str()?, url.port_or_known_default()?));
    Url::parse(url).ok().and_then(authority).unwrap_or_else(|| url.into())
}

//! The safeguards that a council's member lacks. They need a person only with `needs_safeguards`.

use std::{io::ErrorKind, path::Path};

use jurat_api::internal::Urgency;
use jurat_client::key_file;
use jurat_server::{Status, internal::LastBackup};
use jurat_trust::FederationId;

use super::{
    Finding,
    checks::{PATIENCE, reach},
};
use crate::{
    node::{council::Addresses, init::steps::backup_command, status},
    shared::{advice::quoted, client::Client, node_dir::NodeDir, registry::OpenRegistry},
};

/// Returns the findings about a present or future member of a council, beside the `earlier` ones.
pub(super) fn findings(node: &NodeDir, earlier: &[Finding]) -> Vec<Finding> {
    let Some(history) = node.history() else { return Vec::new() };
    let has_left = node.owner_of_data().and_then(|link| history.seat_with_link(&link)?.left).is_some();
    if node.config.follow.is_some() || history.council().size() == 1 || has_left {
        return Vec::new();
    }

    let member =
        Member { node, level: if node.later.needs_safeguards { Urgency::Warning } else { Urgency::Note } };
    let mut findings = Vec::from_iter(member.key());
    // A newcomer's backup would lack its seat.
    if history.members_of(history.epoch()).any(|seat| seat.member.name == node.config.name) {
        findings.extend(member.backup());
    }
    if let Some(status) = node.status() {
        // The node itself reports a writer that waits for a quorum, or that the registry has refused.
        if earlier.iter().all(|finding| finding.check != "enrolment") {
            findings.extend(member.writer());
        }
        // With a proxy, no name may be looked up and nobody may be reached without it.
        if let Some(addresses) = Addresses::of(node).filter(|_| node.config.outgoing.proxy.is_none()) {
            findings.extend(member.peer_address(&addresses, &status));
            findings.extend(member.public_url(&addresses, &status));
        }
    }
    findings
}

struct Member<'a> {
    node: &'a NodeDir,
    /// The urgency of a missing safeguard.
    level: Urgency,
}

impl Member<'_> {
    fn key(&self) -> Option<Finding> {
        let key = &self.node.config.key;
        if !key.is_file() || key_file::is_sealed(key) {
            return None;
        }
        let found = "the node's key is not encrypted, so a stolen disk or backup can act as this member";
        let advice = "run 'jurat passphrase DIR', and give the service that passphrase: docs/operating.md, \"Key encryption\"";
        Some(self.level.of("key", found, advice).into())
    }

    fn backup(&self) -> Option<Finding> {
        let command = backup_command(&self.node.path);
        let record = LastBackup::of(&self.node.config);
        let modified = |path: &Path| path.metadata().and_then(|file| file.modified()).ok();
        let problem = match record.read() {
            Some(_) if modified(&self.node.config.key) > modified(&record.0) => self.level.of(
                "backup",
                "the last backup is older than node.key, so it has the key with another passphrase or none",
                format!("run '{command}', and delete the older backups"),
            ),
            None => self.level.of(
                "backup",
                "there is no record of a backup, so a lost disk would cost this member its key",
                format!("run '{command}', and keep the backup on another disk"),
            ),
            // The others have the log, and the spare can replace the node. The operator may also copy backups away.
            Some(sizes) if sizes.off_disk.is_none() => Urgency::Note.of(
                "backup",
                "all backups were made on the node's own disk",
                "copy them to another disk or machine",
            ),
            Some(_) => return None,
        };
        Some(problem.into())
    }

    fn writer(&self) -> Option<Finding> {
        let url = self.node.url();
        let id = FederationId::new(self.node.federation(Some(&url))?).ok()?;
        let enrolled =
            OpenRegistry::Node(Client::new(&url, PATIENCE).ok()?).attestors(&id).ok()?.answer.attestors;
        if enrolled.iter().any(|key| key.revoked_at.is_none()) {
            return None;
        }
        let advice = format!(
            "run 'jurat keygen --name {}/writer -o writer.key > writer.pub' and 'jurat federation add-attestors writer.pub --key DIR \
             --key writer.key'",
            self.node.config.name
        );
        Some(self.level.of("federation", format!("no writer is enrolled in {id}"), advice).into())
    }

    fn peer_address(&self, Addresses { peer, url }: &Addresses, status: &Status) -> Option<Finding> {
        let error = reach(peer).err()?;
        let advice =
            if status.role == "newcomer" && self.node.path.join(format!("{}.change", status.name)).exists() {
                "repeat the command that made this node's request, with the right --peer".into()
            } else if self.node.later.needs_safeguards {
                self.correction("HOST:PORT", &url.as_deref().map_or("URL".into(), quoted), status)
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
        if self.node.later.needs_safeguards && own.role != "newcomer" {
            advice += &format!("; if that URL is wrong, {}", self.correction(&quoted(peer), "URL", own));
        }
        Some(level.of("address", format!("readers don't reach this node at {url}: {fault}"), advice).into())
    }

    /// A firewall or NAT may drop a machine's packets to its own public address, so silence proves nothing.
    const fn level_of(&self, error: ErrorKind) -> Urgency {
        if matches!(error, ErrorKind::TimedOut) { Urgency::Note } else { self.level }
    }

    /// Returns the advice that gives the member other addresses, and keeps its listeners.
    fn correction(&self, peer: &str, url: &str, status: &Status) -> String {
        let config = &self.node.config;
        let peer_listen =
            config.peer.as_ref().map(|links| format!(" --peer-listen {}", quoted(&links.listen.to_string())));
        format!(
            "run 'jurat council prepare DIR --name {} --origin {} --peer {peer} --http {url}{} --http-listen {}'",
            config.name,
            quoted(&status.origin),
            peer_listen.unwrap_or_default(),
            quoted(&config.http.listen.to_string())
        )
    }
}

/// Returns the `HOST:PORT` of a member's URL.
fn authority_of(url: &str) -> String {
    let (scheme, rest) = url.split_once("://").unwrap_or_default();
    let authority = rest.split('/').next().unwrap_or(rest);
    if authority.rsplit_once(':').is_some_and(|(_, port)| port.parse::<u16>().is_ok()) {
        return authority.into();
    }
    format!("{authority}:{}", if scheme == "https" { 443 } else { 80 })
}

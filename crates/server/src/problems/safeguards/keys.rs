//! The safeguards that are in the registry: a writer, a spare admin key, and a solo log's limit on strangers.

use jurat_api::{
    Trouble,
    Urgency::{Note, Warning},
    registry_json::FederationShown,
};
use jurat_council::{CouncilHistory, Seat};
use jurat_crypto::VerifyingKey;
use jurat_text::Command;
use jurat_trust::{KeyBytes, KeyStanding, Registry, SequenceDomain, Status, WriterMode};

use super::{Position, SOLO_LOG, Safeguards};
use crate::problems::of_registry::keygen;

/// The federation that has a node's seat.
struct OwnFederation<'a> {
    registry: &'a Registry,
    shown: FederationShown,
    /// The node's name.
    name: &'a str,
    /// True if the node's link key is an admin key.
    is_admin: bool,
}

impl Safeguards<'_> {
    /// Returns what the registry lacks for the node with this link key.
    #[must_use]
    pub fn of_registry(
        &self,
        registry: &Registry,
        history: &CouncilHistory,
        link: &VerifyingKey,
        writers: WriterMode,
    ) -> Vec<Trouble> {
        let federation = registry.seat_holder(&link.into()).and_then(|id| registry.federation(id));
        let Some(federation) = federation.filter(|federation| federation.status != Status::Dissolved) else {
            return Vec::new();
        };
        let shown = FederationShown::from(federation);
        let is_admin = shown.admin_keys.contains(&KeyBytes::from(link).to_string());
        let own = OwnFederation { registry, shown, name: self.config.name.as_str(), is_admin };

        let mut lacking = Vec::from_iter(self.writer(&own));
        if self.position == Position::Solo && writers == WriterMode::Open {
            let command =
                own.signed(Command::new("jurat proposal create --writers known --description closed"));
            let advice = format!("before it faces the public, run:{}", command.line());
            lacking.push(Note.of(SOLO_LOG, "the log is open to all writers, without limit", advice));
        }
        lacking.extend(self.spare(&own, history));
        lacking
    }

    fn writer(&self, own: &OwnFederation<'_>) -> Option<Trouble> {
        let id = &own.shown.id;
        let mut writers = own.registry.attestors(id).ok()?.peekable();
        let found = match writers.peek() {
            None => format!("no writer is enrolled in {id}"),
            Some(_) => format!("no writer is enrolled in {id} any more: all its writers' keys are retired"),
        };
        if writers.any(|key| own.registry.key_standing(key) == KeyStanding::InUse) {
            return None;
        }
        let commands = own.new_key("writer", Command::new("jurat federation add-attestors"));
        Some(self.urgency().of(self.check("federation"), found, format!("enrol one:{commands}")))
    }

    fn spare(&self, own: &OwnFederation<'_>, history: &CouncilHistory) -> Option<Trouble> {
        let FederationShown { id, threshold, recoverable, admin_keys, .. } = &own.shown;
        let is_admin =
            |seat: &&Seat| admin_keys.contains(&KeyBytes::from(seat.member.link.key()).to_string());
        let nodes = history.seats().filter(|seat| seat.left.is_some()).filter(is_admin).count() + 1;
        if !own.is_admin || admin_keys.len().saturating_sub(nodes) >= usize::from(*threshold) {
            return None;
        }

        // A solo log ends if its key is lost, whatever becomes of its federation.
        let (urgency, fate) = match self.position {
            Position::Solo => (Note, "stolen, the thief can take the federation"),
            _ if *recoverable => (Note, "lost, only a vote of the council gives it new keys"),
            _ => (Warning, "lost, the federation and its staff's keys are lost too"),
        };
        let addition = Command::new("jurat federation add-keys").option("--threshold", threshold, "N");
        let commands = own.new_key("spare", addition);
        Some(urgency.of(
            self.check("federation"),
            format!("{id} has no spare admin key: if node.key is {fate}"),
            format!("add one, and keep that key on another machine:{commands}"),
        ))
    }
}

impl OwnFederation<'_> {
    /// Adds the arguments with which the admins sign. The node knows no file but its own.
    fn signed(&self, command: Command) -> Command {
        let FederationShown { id, threshold, .. } = &self.shown;
        let command = if self.is_admin {
            command.flag("--key DIR")
        } else {
            command.option("--as", id, "FEDERATION").flag("--node DIR")
        };
        let others = usize::from(*threshold).saturating_sub(self.is_admin.into());
        (0..others).fold(command, |command, _| command.flag("--key ADMIN_KEY"))
    }

    /// Returns the lines of the commands that make a key, and add it.
    fn new_key(&self, role: &str, addition: Command) -> String {
        // The operation's sequence number keeps the file apart from those of earlier advice.
        let sequences = self.registry.last_sequences(&self.shown.id).into_iter().flatten();
        let last =
            sequences.filter(|(domain, _)| *domain == SequenceDomain::Keys).map(|(_, last)| last).max();
        let file = format!("{role}-{}", last.unwrap_or(0).saturating_add(1));
        let addition = self.signed(addition.path(format!("{file}.pub"), "FILE"));
        let addition = addition.path_option("--key", format!("{file}.key"), "FILE");
        keygen(self.name, role, &file).line() + &addition.line()
    }
}

//! The key to which a name leads, when the owner sends a letter or an invitation.

use data_encoding::HEXLOWER;
use jurat_crypto::VerifyingKey;
use jurat_mail::{BulletinExchange, NotNamed};
use jurat_pbft::Now;

use super::{ExchangeThread, thefts};

impl ExchangeThread {
    /// Finds a member or a guest by its name or its address, unless its key is reported stolen. `NAME=ADDRESS` also gives
    /// a guest's name to that address.
    pub(super) fn recipient(
        &self,
        named: &str,
        exchange: &mut BulletinExchange,
        now: Now,
    ) -> Result<VerifyingKey, String> {
        let key = match named.split_once('=').filter(|(name, _)| name.contains('@')) {
            Some((name, address)) => {
                parse_address(address).filter(|key| exchange.confirm_name(name, key, now)).ok_or_else(
                    || format!("{address} is not the address of a guest that is called {name} here"),
                )?
            }
            None => self.key_named(named, exchange)?,
        };
        if let Some(owner) = self.stolen_key_of(&key) {
            return Err(thefts::refusal(&owner));
        }
        Ok(key)
    }

    fn key_named(&self, named: &str, exchange: &BulletinExchange) -> Result<VerifyingKey, String> {
        let history = self.standing.history();
        let members = history
            .members_of(history.epoch())
            .map(|seat| (seat.member.link.key(), seat.member.name.as_str()));
        let nodes: Vec<_> = members.chain([(&self.own, self.name.as_str())]).collect();

        // An address comes first, since a member's name could look like one.
        let is_known = |key: &VerifyingKey| {
            nodes.iter().any(|(node, _)| *node == key) || self.peers.has_guest(key) || self.is_stolen(key)
        };
        let by_name = || nodes.iter().find(|(_, name)| *name == named).map(|(key, _)| **key);
        match parse_address(named).filter(is_known).or_else(by_name) {
            Some(key) => Ok(key),
            None => exchange.guest_named(named).map_err(|reason| refusal(named, reason)),
        }
    }
}

fn parse_address(digits: &str) -> Option<VerifyingKey> {
    VerifyingKey::from_bytes(HEXLOWER.decode(digits.as_bytes()).ok()?.try_into().ok()?).ok()
}

fn refusal(name: &str, reason: NotNamed) -> String {
    match reason {
        NotNamed::Unknown => format!("{name} is not a member of the council, nor a guest"),
        NotNamed::Stolen => thefts::refusal(name),
        NotNamed::KnownAs(known) => format!(
            "{name} is claimed by another key, which this node knows as {known}. That guest has changed its name, but \
             keeps its first one here; nothing was sent"
        ),
        // The message has no command to paste, because the address must come from the guest and not from this node.
        NotNamed::Unconfirmed(keys) => {
            let addresses: Vec<_> = keys.iter().map(|key| HEXLOWER.encode(key)).collect();
            format!(
                "{name} may have passed to another key; nothing was sent. The name is claimed by {}. Ask the guest for \
                 its address in another way than by this mail, and then write {name}=ADDRESS once in place of the name",
                addresses.join(" and ")
            )
        }
    }
}

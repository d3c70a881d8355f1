//! Everything that the registry can tell a reader about the key that signed something.

use serde::{Deserialize, Serialize};

use crate::{
    FederationId, KeyBytes, KeyStanding, Name, OrderedTime, Registry, Rejection, Revoker, Status,
    federation::Federation, keys::Role, table::Index,
};

/// A federation that vouches for a key. Anyone can register one, under any name.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Voucher {
    /// The federation's id, which is unique in the network.
    pub id: FederationId,
    /// The name that the federation gave itself.
    pub name: Name,
    /// Status of the federation.
    pub status: Status,
    /// True if it has a seat on the council.
    pub on_council: bool,
    /// True if it has a seat, or if the council admitted it.
    pub admitted: bool,
}

/// The purpose for which a federation registered a key.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum KeyRole {
    /// The key signs for the federation.
    Admin,
    /// The key signs for a team.
    Team,
    /// The key signs attestations.
    Attestor,
}

/// The holder and the standing of a key.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct KeyReport {
    /// Present standing of the key.
    pub standing: KeyStanding,
    /// The federation that registered the key.
    pub federation: Option<Voucher>,
    /// The key's role in that federation.
    pub role: Option<KeyRole>,
    /// The author of its revocation; `None` if it is in use or was only rotated.
    pub revoked_by: Option<Revoker>,
    /// That author's claim of when the key was stolen.
    pub stolen_since: Option<OrderedTime>,
    /// The key in use that replaced it, by one rotation or several.
    pub successor: Option<KeyBytes>,
}

impl Registry {
    /// Reports on any key, registered or not.
    #[must_use]
    pub fn key_report(&self, key: &KeyBytes) -> KeyReport {
        let record = self.keys.find(key).map(|index| self.keys.table.at(index));
        let federation = record.map(|record| self.voucher_at(record.federation));
        let latest = record.and_then(|record| self.keys.chain(record.person).next_back());
        let latest = latest.map(|index| self.keys.table.at(index));

        // A thief can sign with the key, and can register a federation for it, but can't speak for an admitted one.
        let revokers = if federation.as_ref().is_some_and(|federation| federation.admitted) {
            [Revoker::Federation, Revoker::Itself]
        } else {
            [Revoker::Itself, Revoker::Federation]
        };
        let notices = revokers.into_iter().filter_map(|revoker| self.keys.notice(*key, revoker));
        let notice = notices.min_by_key(|notice| notice.stolen_since.is_none());
        // Earlier rules left no notices, but a retired key that nothing replaced was revoked.
        let ended_chain = latest.is_some_and(|latest| latest.bytes == *key && latest.revocation.is_some());

        KeyReport {
            standing: self.standing_of(key),
            federation,
            role: record.map(|record| match record.role {
                Role::Admin => KeyRole::Admin,
                Role::Team(_) => KeyRole::Team,
                Role::Attestor => KeyRole::Attestor,
            }),
            revoked_by: notice.map(|notice| notice.revoker).or(ended_chain.then_some(Revoker::Federation)),
            stolen_since: notice.and_then(|notice| notice.stolen_since),
            successor: latest
                .filter(|latest| latest.bytes != *key && latest.revocation.is_none())
                .map(|latest| latest.bytes),
        }
    }

    /// Returns a federation with its standing before the council.
    pub fn voucher(&self, federation: &FederationId) -> Result<Voucher, Rejection> {
        self.find(federation).map(|index| self.voucher_at(index))
    }

    /// Returns all attestors' keys of a federation, oldest first, retired ones included.
    pub fn attestors(
        &self,
        federation: &FederationId,
    ) -> Result<impl Iterator<Item = KeyBytes> + use<'_>, Rejection> {
        let index = self.find(federation)?;
        let keys = self.keys.table.iter().map(|(_, key)| key);
        Ok(keys.filter(move |key| key.federation == index && key.role == Role::Attestor).map(|key| key.bytes))
    }

    fn voucher_at(&self, index: Index<Federation>) -> Voucher {
        let Federation { id, settings, status, admitted, .. } = self.federations.at(index);
        let on_council = self.is_on_council(index);
        Voucher {
            id: id.clone(),
            name: settings.name.clone(),
            status: *status,
            on_council,
            admitted: *admitted || on_council,
        }
    }
}

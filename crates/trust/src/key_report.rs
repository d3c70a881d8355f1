//! Everything that the registry can tell a reader about the key that signed something.

use serde::{Deserialize, Serialize};

use crate::{
    FederationId, KeyBytes, KeyStanding, Name, OrderedTime, Registry, Rejection, Revoker, Status,
    federation::Federation,
    keys::Role,
    table::{Index, views},
};

/// A federation that vouches for a key. Anyone can register one, under any name.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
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
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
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

/// One revoker's word about a key.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Claim {
    pub(crate) stolen_since: Option<OrderedTime>,
}

/// The revocations of a key by itself and by its federation.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub(crate) struct Claims {
    pub(crate) own: Option<Claim>,
    pub(crate) federation: Option<Claim>,
}

impl Claims {
    /// Returns the revoker whose word counts, and its date. A thief can sign with the key, and can register a federation
    /// for it, but can't speak for an admitted one. Otherwise the earlier date counts, and a retirement hides no theft.
    pub(crate) fn prevailing(self, federation: Option<&Voucher>) -> (Option<Revoker>, Option<OrderedTime>) {
        let [own, theirs] = [self.own, self.federation].map(|claim| claim?.stolen_since);
        let is_admitted = federation.is_some_and(|federation| federation.admitted);
        let is_overruled = theirs.is_some() && (is_admitted || own.is_none() || theirs < own);
        if self.own.is_some() && !is_overruled {
            (Some(Revoker::Itself), own)
        } else {
            (self.federation.map(|_| Revoker::Federation), theirs)
        }
    }
}

/// # The holders of keys
impl Registry {
    /// Reports on any key, registered or not.
    #[must_use]
    pub fn key_report(&self, key: &KeyBytes) -> KeyReport {
        let record = self.keys.find(key).map(|index| self.keys.table.at(index));
        let federation = record.map(|record| self.voucher_at(record.federation));
        let latest = record.and_then(|record| self.keys.chain(record.person).next_back());
        let latest = latest.map(|index| self.keys.table.at(index));
        let (revoked_by, stolen_since) = self.claims(key).prevailing(federation.as_ref());

        KeyReport {
            standing: self.key_standing(*key),
            federation,
            role: record.map(|record| match record.role {
                Role::Admin => KeyRole::Admin,
                Role::Team(_) => KeyRole::Team,
                Role::Attestor => KeyRole::Attestor,
            }),
            revoked_by,
            stolen_since,
            successor: latest
                .filter(|latest| latest.bytes != *key && latest.revocation.is_none())
                .map(|latest| latest.bytes),
        }
    }

    pub(crate) fn claims(&self, key: &KeyBytes) -> Claims {
        let [own, federation] = [Revoker::Itself, Revoker::Federation].map(|revoker| {
            self.keys.notice(*key, revoker).map(|notice| Claim { stolen_since: notice.stolen_since })
        });
        // Earlier rules left no notices, but a retired key that nothing replaced was revoked.
        let ends_chain = self.keys.find(key).is_some_and(|index| {
            self.keys.chain(index).next_back() == Some(index)
                && self.keys.table.at(index).revocation.is_some()
        });
        let unnoticed = (ends_chain && own.is_none()).then_some(Claim { stolen_since: None });
        Claims { own, federation: federation.or(unnoticed) }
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
        let keys = self.indexes.links[index.place()].all_attestors.iter();
        Ok(views(keys, |key| self.keys.table.at(*key).bytes))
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

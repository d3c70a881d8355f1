//! Authorization: checks the signers of an operation against the registered keys.

use alloc::vec::Vec;

use jurat_crypto::VerifyingKey;

use crate::{
    FederationId, KeyBytes, KeyGroup, OrderedTime, Registry, Rejection, RulesVersion, SequenceDomain,
    federation::Federation, keys::Role, operation::CheckedOperation, sequence::highest_after, table::Index,
};

/// Signatures that an operation needs in addition to those of the federation's admins.
#[derive(Default)]
pub(crate) struct Needs<'a> {
    /// Teams whose thresholds have to be met.
    pub(crate) teams: &'a [u8],
    /// Keys that the operation registers. Their holders prove possession by signing.
    pub(crate) newcomers: &'a [VerifyingKey],
}

impl Registry {
    /// Checks that all required signers signed, and nobody else. Returns the keys that were in their grace
    /// period.
    ///
    /// A group may have more signatures than its threshold. Signatures of keys without a part in this
    /// operation are refused, and so are two signatures of one person.
    pub(crate) fn authorise(
        &self,
        author: Index<Federation>,
        operation: &CheckedOperation,
        at: OrderedTime,
        needs: &Needs<'_>,
    ) -> Result<Vec<KeyBytes>, Rejection> {
        self.require_newcomers(operation, needs.newcomers)?;
        // Most keys are revoked because somebody else has them.
        let changes_federation =
            matches!(operation.operation.act.domain(), SequenceDomain::Federation | SequenceDomain::Keys);
        let (mut admins, mut teams) = (0_u8, [0_u8; crate::operation::MAX_TEAMS]);
        let (mut persons, mut in_grace) = (Vec::with_capacity(operation.signers.len()), Vec::new());
        for signer in &operation.signers {
            let signer = KeyBytes(*signer);
            if needs.newcomers.iter().any(|key| KeyBytes::from(key) == signer) {
                continue;
            }
            let index = self.keys.find(&signer).ok_or(Rejection::UnknownSigner(signer))?;
            let key = self.keys.table.at(index);
            let count = match key.role {
                _ if key.federation != author => return Err(Rejection::StraySigner(signer)),
                Role::Admin => &mut admins,
                Role::Team(team) if needs.teams.contains(&team) => &mut teams[usize::from(team)],
                Role::Team(_) | Role::Attestor => return Err(Rejection::StraySigner(signer)),
            };
            if let Some(revocation) = key.revocation {
                if at > revocation.grace_until {
                    return Err(Rejection::RevokedKey { key: signer, grace_until: revocation.grace_until });
                }
                if self.rules.are_second() && changes_federation {
                    return Err(Rejection::RetiredKey(signer));
                }
                in_grace.push(signer);
            }
            *count = count.saturating_add(1);
            persons.push((key.person, signer));
        }
        persons.sort_unstable();
        if let Some(pair) = persons.windows(2).find(|pair| pair[0].0 == pair[1].0) {
            return Err(Rejection::SamePerson { one: pair[0].1, other: pair[1].1 });
        }
        let federation = self.federations.at(author);
        let groups = core::iter::once((KeyGroup::Admin, admins, federation.threshold)).chain(
            needs.teams.iter().map(|place| {
                let team = &federation.teams[usize::from(*place)];
                (KeyGroup::Team(team.id.clone()), teams[usize::from(*place)], team.threshold)
            }),
        );
        for (group, present, needed) in groups {
            if present < needed {
                let federation = federation.id.clone();
                return Err(Rejection::TooFewSignatures { federation, group, needed, present });
            }
        }
        Ok(in_grace)
    }

    /// Checks that keys (ascending) are new to the registry, distinct, and among the signers.
    pub(crate) fn require_newcomers(
        &self,
        operation: &CheckedOperation,
        keys: &[VerifyingKey],
    ) -> Result<(), Rejection> {
        if let Some((key, _)) = keys.iter().zip(keys.iter().skip(1)).find(|(key, next)| key == next) {
            return Err(Rejection::KeyInUse(KeyBytes::from(key)));
        }
        for key in keys {
            let bytes = KeyBytes::from(key);
            if self.keys.is_taken(&bytes) {
                return Err(Rejection::KeyInUse(bytes));
            }
            if operation.signers.binary_search(key.as_bytes()).is_err() {
                return Err(Rejection::MissingSignature(bytes));
            }
        }
        Ok(())
    }
}

/// Checks that a sequence number is above the last one, and not so far above it that it uses up the domain.
pub(crate) fn require_sequence(
    rules: RulesVersion,
    federation: &FederationId,
    last: u64,
    domain: SequenceDomain,
    given: u64,
) -> Result<(), Rejection> {
    if given <= last {
        return Err(Rejection::StaleSequence { federation: federation.clone(), domain, last, given });
    }
    if given > highest_after(last, rules) {
        return Err(Rejection::SequenceTooFar { federation: federation.clone(), domain, last, given });
    }
    Ok(())
}

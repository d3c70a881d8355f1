//! The places in the log at which keys were enrolled and retired. The registry keeps only their present standing.

use std::collections::BTreeMap;

use jurat_trust::{
    Act, KeyBytes, KeyStanding, Operation, OrderedTime, Registry, RevocationTerms, RulesVersion,
    SignedOperation,
};

/// The history of one key, by indexes in the log.
#[derive(Debug, Clone, Copy, Default)]
pub struct Term {
    /// The operation that enrolled it in a federation. A founder's key counts from the start.
    pub enrolled: Option<u64>,
    /// The operation that revoked it. A rotation is none, since its grace period is there for signing.
    pub retired: Option<u64>,
    /// The first operation that rotated or revoked it.
    pub(crate) ended: Option<u64>,
    /// True if it revoked itself. The registry's report stops saying so once an admin retires the key too.
    pub(crate) revoked_itself: bool,
    /// The time of theft that its federation named last. The registry's report may show the key's own claim instead.
    pub(crate) reported_stolen: Option<OrderedTime>,
    replaced_by: Option<KeyBytes>,
}

impl Term {
    /// Returns true if the key's federation vouches for the entry at an index.
    pub(crate) fn covers(&self, index: u64) -> bool {
        self.enrolled.is_some_and(|enrolled| enrolled <= index)
            && self.retired.is_none_or(|retired| index < retired)
    }
}

#[derive(Default)]
pub(super) struct Terms(BTreeMap<KeyBytes, Term>);

impl Terms {
    pub(super) fn of(&self, key: &KeyBytes) -> Term {
        self.0.get(key).copied().unwrap_or_default()
    }

    /// Records the standing of some keys after the operation at an index.
    pub(super) fn note(&mut self, index: u64, keys: &[(KeyBytes, bool)], registry: &Registry) {
        for (key, was_enrolled) in keys {
            let report = registry.key_report(key);
            let has_ended = matches!(report.standing, KeyStanding::InGrace(_) | KeyStanding::Revoked(_));

            let term = self.0.entry(*key).or_default();
            term.enrolled = term.enrolled.or(report.role.map(|_| if *was_enrolled { 0 } else { index }));
            term.retired = term.retired.or(report.revoked_by.map(|_| index));
            term.ended = term.ended.or(has_ended.then_some(index));
        }
    }

    /// Records what an accepted operation says about a theft, and the rotations along which such a claim extends.
    pub(super) fn note_claim(&mut self, operation: &Operation, rules: RulesVersion) {
        match &operation.act {
            Act::RotateKey(rotation) => {
                self.0.entry((&rotation.old).into()).or_default().replaced_by = Some((&rotation.new).into());
            }
            Act::RevokeKey { key, .. } if operation.as_self_revocation().is_some() => {
                self.0.entry(key.into()).or_default().revoked_itself = true;
            }
            Act::RevokeKey { key, grace_until } if rules >= RulesVersion::FOURTH => {
                let claim = RevocationTerms::read(*grace_until).unwrap_or_default();
                // The chain ends, because the registry never takes a key twice.
                let mut next = Some(key.into());
                while let Some(key) = next {
                    let term = self.0.entry(key).or_default();
                    term.reported_stolen = claim.stolen_since.or(term.reported_stolen);
                    next = term.replaced_by.filter(|_| claim.with_successors);
                }
            }
            _ => {}
        }
    }
}

/// Returns the keys whose standing an operation may change, and whether each is enrolled already.
/// A key signs its own enrolment and rotation.
pub(super) fn affected_by(signed: &SignedOperation, registry: &Registry) -> Vec<(KeyBytes, bool)> {
    let mut keys: Vec<_> =
        signed.signatures().iter().map(|signature| KeyBytes::from(&signature.key)).collect();
    if let Act::RevokeKey { key, .. } = &signed.operation().act {
        keys.push(key.into());
        keys.extend(registry.key_report(&key.into()).successor);
    }
    keys.into_iter().map(|key| (key, registry.key_report(&key).role.is_some())).collect()
}

//! The quota account that pays for an entry of the log.
//!
//! Members judge entries by slightly older states too. Records are never removed and keys never change hands, so a
//! small [`QuotaAccounts`] and any later registry together answer for the moment at which it was taken.

use alloc::{collections::BTreeMap, vec::Vec};

use jurat_crypto::VerifyingKey;
use serde::{Deserialize, Serialize};

use crate::{
    Act, Action, BULLETIN_PRICE, CheckedOperation, FederationId, KeyBytes, Operation, OrderedTime,
    ProposalId, Registry, Rejection, Revoker, SequenceDomain, Status,
    federation::Federation,
    keys::{Key, Role},
    membership::Roster,
    table::Index,
    writers::{WriterMode, WriterPolicy},
};

/// The daily allowances that the council can't change, so that it can't lock itself out, in bytes.
const FIXED_ALLOWANCE: u64 = 16 << 20;

/// The daily allowance for repeats and for one member's ballots, and the least for commitments, in bytes.
const SMALL_ALLOWANCE: u64 = 1 << 20;

/// The daily allowance for revocations by strangers' federations, in bytes. Members have rations beyond it.
const GUESTS_ALLOWANCE: u64 = 64 << 10;

/// The holder of a daily allowance. Federations are named by their places in the registry.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum QuotaAccount {
    /// All keys and federations that the council doesn't know.
    Strangers,
    /// A known federation, for its attestations and its dealings with others.
    Federation(u32),
    /// A known federation's admins, for its keys, its teams and the council's decisions.
    Admins(u32),
    /// Strangers' federations, when they revoke a key.
    Guests,
    /// Private commitments, which name no author.
    Commitments,
    /// Batches that name logged entries again. They add nothing to the log, but their records are stored.
    Repeats,
    /// Strangers' federations, when they answer a proposal of this known federation.
    Asked(u32),
    /// Members without a federation, when they give their seats to one.
    Seats,
    /// The member at this place in the council, for the ballots of its link key.
    Ballots(u32),
}

/// The changing facts about a known federation.
#[derive(Clone, Debug)]
struct Known {
    id: FederationId,
    is_active: bool,
    allowance: u64,
    threshold: u8,
    sequences: [u64; SequenceDomain::ALL.len()],
}

/// The facts that decide who pays, at one moment.
#[derive(Clone, Debug)]
pub struct QuotaAccounts {
    /// The general terms.
    pub policy: WriterPolicy,
    /// A time at or after the last operation, by which grace periods are judged.
    pub as_of: OrderedTime,
    known: BTreeMap<u32, Known>,
    roster: Roster,
    /// Number of registered federations.
    federations: u32,
    /// Weight of all records, in bytes.
    weight: u64,
}

impl QuotaAccounts {
    /// Takes the facts from a registry, for the council with these members.
    #[must_use]
    pub fn of(registry: &Registry, roster: Roster, as_of: OrderedTime) -> Self {
        let policy = registry.writers.policy;
        let seated = roster.members().filter_map(|link| registry.holder_of(link));
        let known = seated.chain(registry.indexes.admitted.iter().copied()).map(|index| {
            let federation = registry.federations.at(index);
            let known = Known {
                id: federation.id.clone(),
                is_active: federation.status == Status::Active,
                allowance: registry.writers.allowances.get(&index).copied().unwrap_or(policy.federations),
                threshold: federation.threshold,
                sequences: registry.activity.at(Index::new(index.value())).sequences,
            };
            (index.value(), known)
        });

        Self {
            policy,
            as_of,
            known: known.collect(),
            roster,
            federations: registry.federations.len(),
            weight: registry.indexes.weight,
        }
    }

    /// Returns a payer's daily allowance, in bytes.
    #[must_use]
    pub fn allowance(&self, payer: QuotaAccount) -> u64 {
        match (self.policy.mode, payer) {
            (WriterMode::Open, _) => u64::MAX,
            (WriterMode::Known, QuotaAccount::Strangers) => 0,
            (WriterMode::Limited, QuotaAccount::Strangers) => self.policy.strangers,
            (_, QuotaAccount::Federation(place)) => self.known.get(&place).map_or(0, |known| known.allowance),
            (_, QuotaAccount::Commitments) => self.policy.federations.max(SMALL_ALLOWANCE),
            (_, QuotaAccount::Repeats | QuotaAccount::Ballots(_)) => SMALL_ALLOWANCE,
            (_, QuotaAccount::Guests) => GUESTS_ALLOWANCE,
            (_, QuotaAccount::Admins(_) | QuotaAccount::Asked(_) | QuotaAccount::Seats) => FIXED_ALLOWANCE,
        }
    }

    /// Returns the known federations that may write.
    pub fn federations(&self) -> impl Iterator<Item = (&FederationId, QuotaAccount)> {
        let active = self.known.iter().filter(|(_, known)| known.is_active);
        active.map(|(place, known)| (&known.id, QuotaAccount::Federation(*place)))
    }

    /// Returns the payer of a key's attestations.
    #[must_use]
    pub fn of_key(&self, registry: &Registry, key: &KeyBytes) -> QuotaAccount {
        self.working(registry, key).map_or(QuotaAccount::Strangers, |key| self.of_federation(key.federation))
    }

    fn of_federation(&self, index: Index<Federation>) -> QuotaAccount {
        let is_active = self.known.get(&index.value()).is_some_and(|known| known.is_active);
        if is_active { QuotaAccount::Federation(index.value()) } else { QuotaAccount::Strangers }
    }

    fn working<'r>(&self, registry: &'r Registry, key: &KeyBytes) -> Option<&'r Key> {
        let key = registry.keys.table.at(registry.keys.find(key)?);
        key.revocation.is_none_or(|revocation| revocation.grace_until >= self.as_of).then_some(key)
    }

    /// Returns true if this is a revocation that a key can still make of itself, and the log has seen that key.
    /// `is_live_in_log` tells whether the log has an attestation by the key, and no revocation that rules this one out.
    pub fn is_free_revocation(
        &self,
        registry: &Registry,
        operation: &CheckedOperation,
        is_live_in_log: impl FnOnce() -> bool,
    ) -> bool {
        let Some((key, _)) = operation.operation.as_self_revocation() else { return false };
        let key = KeyBytes::from(key);
        let notice = registry.keys.notice(key, Revoker::Itself);

        operation.signers == [key.0]
            && notice.is_none_or(|notice| {
                notice.at > self.as_of || registry.takes_date_back(&operation.operation, notice)
            })
            && (registry.keys.find(&key).is_some() || is_live_in_log())
    }

    /// Returns true if admins revoke a key in use of their federation, directly or as the last successor of another, or
    /// stop a key in its grace period at once. Each succeeds only once for a key.
    #[must_use]
    pub fn is_first_revocation(&self, registry: &Registry, operation: &CheckedOperation) -> bool {
        let Operation { federation, act: Act::RevokeKey { key, terms }, .. } = &operation.operation else {
            return false;
        };
        let (Ok(author), Some(mut key)) = (registry.find(federation), registry.keys.find(&key.into())) else {
            return false;
        };
        let is_at_once = terms.grace_until().is_none_or(|time| time <= self.as_of);
        let ends_grace = is_at_once && self.working(registry, &registry.keys.table.at(key).bytes).is_some();
        if terms.with_successors() {
            key = registry.keys.chain(key).next_back().unwrap_or(key);
        }

        let key = registry.keys.table.at(key);
        let is_admin = |signer: KeyBytes| {
            self.working(registry, &signer)
                .is_some_and(|key| key.federation == author && key.role == Role::Admin)
        };
        key.federation == author
            && (ends_grace || key.revocation.is_none_or(|known| known.revoked_at > self.as_of))
            && !operation.signers.is_empty()
            && operation.signers().all(is_admin)
    }

    /// Returns the payer of an operation. Anyone can add signatures to a logged operation or remove some, so a
    /// federation pays only for a new sequence number with the right signers.
    #[must_use]
    pub fn of_operation(&self, registry: &Registry, operation: &CheckedOperation) -> QuotaAccount {
        let Operation { federation, act, .. } = &operation.operation;
        if registry.rules.are_fifth() && operation.operation.as_ballot().is_some() {
            // Nobody else must be able to use up the room for a seat's vote.
            let seat = (0..).zip(self.roster.members()).find(|(_, link)| operation.signers == [link.0]);
            return seat.map_or(QuotaAccount::Strangers, |(place, _)| QuotaAccount::Ballots(place));
        }

        let new_keys = act.new_keys();
        if !new_keys.iter().all(|key| operation.signers.binary_search(&key.0).is_ok()) {
            return QuotaAccount::Strangers;
        }
        let seats_member = self.roster.members().any(|link| {
            let holder = registry.holder_of(link).filter(|holder| self.known.contains_key(&holder.value()));
            // Anyone can attach a request to further operations.
            holder.is_none() && operation.signers.contains(&link.0) && operation.requests.is_empty()
        });

        let signers = operation.signers.iter().copied().map(KeyBytes).filter(|key| !new_keys.contains(key));
        let signers: Option<Vec<_>> = signers.map(|key| self.working(registry, &key)).collect();
        let author = registry.find(federation).ok().filter(|index| index.value() < self.federations);
        let payer = signers.and_then(|signers| match (act, author) {
            (Act::Register(_), None) => self.sponsor_among(&signers),
            (Act::Register(_), Some(_)) | (_, None) => None,
            (_, Some(author)) => self.of_author(registry, author, &operation.operation, &signers),
        });
        payer.unwrap_or(if seats_member { QuotaAccount::Seats } else { QuotaAccount::Strangers })
    }

    fn sponsor_among(&self, signers: &[&Key]) -> Option<QuotaAccount> {
        let is_sponsor =
            |key: &&Key| key.role == Role::Admin && self.known.contains_key(&key.federation.value());
        let sponsor = signers.first().filter(|_| signers.iter().all(is_sponsor))?;
        Some(QuotaAccount::Admins(sponsor.federation.value()))
    }

    fn of_author(
        &self,
        registry: &Registry,
        author: Index<Federation>,
        Operation { sequence, act, .. }: &Operation,
        signers: &[&Key],
    ) -> Option<QuotaAccount> {
        if signers.is_empty() || signers.iter().any(|key| key.federation != author) {
            return None;
        }
        let admins = signers.iter().filter(|key| key.role == Role::Admin).count();
        let Some(known) = self.known.get(&author.value()) else {
            return self.of_guest(registry, author, act).filter(|_| admins > 0);
        };

        let is_business = match act {
            Act::Propose(draft) => registry.executes(draft) || draft.action.as_str() == BULLETIN_PRICE,
            Act::RecordInteraction { .. } | Act::NoteInteraction { .. } => false,
            _ => true,
        };
        let is_by_admins = admins >= usize::from(known.threshold);
        let payer = if is_business && is_by_admins {
            QuotaAccount::Admins(author.value())
        } else {
            self.of_federation(author)
        };
        (*sequence > known.sequences[act.domain() as usize]).then_some(payer)
    }

    fn of_guest(&self, registry: &Registry, author: Index<Federation>, act: &Act) -> Option<QuotaAccount> {
        match act {
            Act::RevokeKey { key, .. } => {
                let key = self.working(registry, &key.into()).filter(|key| key.federation == author)?;
                key.revocation
                    .is_none_or(|known| known.revoked_at > self.as_of)
                    .then_some(QuotaAccount::Guests)
            }
            Act::Approve { proposal, .. } | Act::Reject { proposal } | Act::Witness { proposal, .. } => {
                self.asker_of(registry, author, proposal).map(QuotaAccount::Asked)
            }
            _ => None,
        }
    }

    /// Returns the proposer, if it is known and its proposal lacks this federation's approval or testimony.
    fn asker_of(&self, registry: &Registry, author: Index<Federation>, id: &ProposalId) -> Option<u32> {
        let proposal = registry.proposals.at(*registry.indexes.proposals.get(id)?);
        let is_asked = self.known.contains_key(&proposal.proposer.value())
            && proposal.expires_at >= self.as_of
            && (proposal.affected.contains(&author)
                || registry.indexes.trusts.contains_key(&(proposal.proposer, author)))
            && proposal.witnesses.iter().all(|given| given.federation != author || given.at > self.as_of)
            && proposal.approvals.iter().all(|given| given.federation != author || given.at > self.as_of);
        is_asked.then_some(proposal.proposer.value())
    }

    /// Holds an operation to the limits of growth, under the rules that don't do so when they execute it.
    pub fn require_room(&self, registry: &Registry, operation: &CheckedOperation) -> Result<(), Rejection> {
        if registry.rules.are_fourth() {
            return Ok(());
        }
        let since = registry.indexes.weight.saturating_sub(self.weight);
        registry.require_room_without(since, Some(&self.roster), operation)
    }
}

impl Act {
    /// Returns the keys that the act brings into the registry. Each of them has to sign.
    pub(crate) fn new_keys(&self) -> Vec<KeyBytes> {
        let bytes = |keys: &[VerifyingKey]| keys.iter().map(KeyBytes::from).collect::<Vec<_>>();
        match self {
            Self::Register(registration) => {
                let teams = registration.teams.iter().map(|team| &team.keys);
                teams.chain([&registration.admin]).flat_map(|set| bytes(set.keys())).collect()
            }
            Self::AddTeam(team) => bytes(team.keys.keys()),
            Self::ChangeKeys { add: keys, .. } | Self::AddAttestors { keys } => bytes(keys),
            Self::RotateKey(rotation) => bytes(&[rotation.new]),
            Self::Propose(draft) => match draft.obeyed() {
                Ok(Some(Action::Recover(recovery))) => bytes(recovery.admin.keys()),
                _ => Vec::new(),
            },
            _ => Vec::new(),
        }
    }
}

//! Indexes derived from the state, which make searches unnecessary.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    vec::Vec,
};

use crate::{
    Action, FederationId, KeyBytes, OrderedTime, ProposalId, ProposalStatus,
    collusion::Windows,
    federation::Federation,
    growth::{FEDERATION_BYTES, TRUST_BYTES, proposal_bytes},
    keys::{Key, Role},
    proposal::Proposal,
    table::Index,
    trust::Trust,
};

/// Records that belong to one federation.
#[derive(Clone, Default, Debug)]
pub(crate) struct Links {
    /// Admin keys in use.
    pub(crate) admins: Vec<Index<Key>>,
    /// Team keys in use, by team.
    pub(crate) teams: Vec<Vec<Index<Key>>>,
    attestors: Vec<Index<Key>>,
    /// All attestors' keys, retired ones included, oldest first.
    pub(crate) all_attestors: Vec<Index<Key>>,
    /// All admin and team keys, retired ones included, oldest first.
    pub(crate) all_signers: Vec<Index<Key>>,
    pub(crate) trusted_by: Vec<Index<Trust>>,
    pub(crate) proposed: Vec<Index<Proposal>>,
    /// Pending proposals that affect the federation.
    pub(crate) awaiting: BTreeSet<Index<Proposal>>,
    /// Weight of the federation's records, in bytes.
    pub(crate) weight: u64,
}

impl Links {
    /// Indexes a new or restored key, whether or not it is in use.
    pub(crate) fn add_to_history(&mut self, key: Index<Key>, role: Role) {
        match role {
            Role::Admin | Role::Team(_) => self.all_signers.push(key),
            Role::Attestor => self.all_attestors.push(key),
        }
    }

    pub(crate) fn keys(&self, role: Role) -> &[Index<Key>] {
        match role {
            Role::Admin => &self.admins,
            Role::Team(team) => &self.teams[usize::from(team)],
            Role::Attestor => &self.attestors,
        }
    }

    pub(crate) fn keys_mut(&mut self, role: Role) -> &mut Vec<Index<Key>> {
        match role {
            Role::Admin => &mut self.admins,
            Role::Team(team) => &mut self.teams[usize::from(team)],
            Role::Attestor => &mut self.attestors,
        }
    }
}

/// All indexes. None of them is hashed or stored: a restored registry rebuilds them.
#[derive(Clone, Default, Debug)]
pub(crate) struct Indexes {
    pub(crate) federations: BTreeMap<FederationId, Index<Federation>>,
    pub(crate) links: Vec<Links>,
    pub(crate) trusts: BTreeMap<(Index<Federation>, Index<Federation>), Index<Trust>>,
    pub(crate) proposals: BTreeMap<ProposalId, Index<Proposal>>,
    /// Pending proposals by their deadlines.
    pub(crate) deadlines: BTreeSet<(OrderedTime, Index<Proposal>)>,
    /// Pending votes that a seat has approved.
    pub(crate) supported: BTreeSet<Index<Proposal>>,
    /// The keys that any proposal to recover a federation has named.
    pub(crate) recovery_keys: BTreeSet<KeyBytes>,
    pub(crate) windows: Windows,
    /// The federation of each link key that a member has, or had, as far as the registry knows.
    pub(crate) seats: BTreeMap<KeyBytes, Index<Federation>>,
    /// The federations that the council admitted.
    pub(crate) admitted: Arc<BTreeSet<Index<Federation>>>,
    /// Weight of the records of all federations, in bytes.
    pub(crate) weight: u64,
}

impl Indexes {
    pub(crate) fn charge(&mut self, federation: Index<Federation>, bytes: u64) {
        self.links[federation.place()].weight += bytes;
        self.weight += bytes;
    }

    pub(crate) fn add_federation(&mut self, index: Index<Federation>, federation: &Federation) {
        self.federations.insert(federation.id.clone(), index);
        let teams = federation.teams.iter().map(|_| Vec::new()).collect();
        self.links.push(Links { teams, ..Links::default() });
        self.charge(index, FEDERATION_BYTES);
        Arc::make_mut(&mut self.admitted).extend(federation.admitted.then_some(index));
        self.seats.extend(federation.seats.iter().map(|seat| (seat.link, index)));
    }

    pub(crate) fn add_trust(&mut self, index: Index<Trust>, trust: &Trust) {
        self.trusts.insert((trust.source, trust.target), index);
        self.links[trust.target.place()].trusted_by.push(index);
        self.charge(trust.source, TRUST_BYTES);
    }

    /// Indexes a proposal, but not its collusion windows, which need their times in order.
    pub(crate) fn add_proposal(&mut self, index: Index<Proposal>, proposal: &Proposal) {
        self.proposals.insert(proposal.id, index);
        self.note_ballots(index, proposal);
        if let Some(Action::Recover(recovery)) = proposal.obeyed() {
            self.recovery_keys.extend(recovery.admin.keys().iter().map(KeyBytes::from));
        }
        self.links[proposal.proposer.place()].proposed.push(index);
        self.charge(proposal.proposer, proposal_bytes(proposal.body.full_length, proposal.affected.len()));
        if proposal.status == ProposalStatus::Pending {
            self.deadlines.insert((proposal.expires_at, index));
            for federation in &proposal.affected {
                self.links[federation.place()].awaiting.insert(index);
            }
        }
    }

    pub(crate) fn note_ballots(&mut self, index: Index<Proposal>, proposal: &Proposal) {
        if proposal.status == ProposalStatus::Pending
            && proposal.ballots.iter().flatten().any(|ballot| ballot.approves)
        {
            self.supported.insert(index);
        }
    }

    pub(crate) fn no_longer_pending(&mut self, index: Index<Proposal>, proposal: &Proposal) {
        self.supported.remove(&index);
        self.deadlines.remove(&(proposal.expires_at, index));
        for federation in &proposal.affected {
            self.links[federation.place()].awaiting.remove(&index);
        }
    }
}

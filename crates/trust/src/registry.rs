//! The registry: its state, and the digest that commits to it.

use alloc::vec::Vec;

use jurat_crypto::{Digest, NetworkId, VerifyingKey};

use crate::{
    Event, FederationId, KeyBytes, Name, OrderedTime, Policy, Rejection, RulesVersion, Settings, Status,
    federation::{Activity, Federation},
    indexes::Indexes,
    keys::{Keys, Role},
    membership::Roster,
    proposal::Proposal,
    table::{Index, Table},
    trust::Trust,
    view::CouncilSeat,
    writers::Writers,
};

/// Everything that the network agrees on besides the log's entries.
///
/// [Found](Self::founded_with) one, and [`apply`](Self::apply) operations in the log's order. [`advance`](Self::advance)
/// its time without one, and [`settle`](Self::settle) it for the digest that the council certifies. Then ask it about a
/// [`federation`](Self::federation), a [key](Self::key_report), a [`proposal`](Self::proposal) or [`trust`](Self::trust).
/// The sections marked "for a node" matter only to an implementation of a council's member.
#[derive(Clone, Debug)]
pub struct Registry {
    pub(crate) network: NetworkId,
    pub(crate) time: OrderedTime,
    /// Time for which queries are answered, if later than `time`. Not part of the state.
    asked_at: OrderedTime,
    /// The version of adopted rules that this program doesn't know. Not part of the state.
    pub(crate) later_rules: Option<u8>,
    /// The members that order the log. Not part of the state: it follows from the council's history.
    pub(crate) roster: Option<Roster>,
    pub(crate) rules: RulesVersion,
    pub(crate) policy: Policy,
    pub(crate) writers: Writers,
    pub(crate) federations: Table<Federation>,
    /// Has a record for each federation, at the same index.
    pub(crate) activity: Table<Activity>,
    pub(crate) keys: Keys,
    pub(crate) trusts: Table<Trust>,
    pub(crate) proposals: Table<Proposal>,
    pub(crate) indexes: Indexes,
}

/// Compares the states. Indexes are derived from them.
impl PartialEq for Registry {
    fn eq(&self, other: &Self) -> bool {
        self.network == other.network
            && self.time == other.time
            && self.rules == other.rules
            && self.policy == other.policy
            && self.writers == other.writers
            && self.federations == other.federations
            && self.activity == other.activity
            && self.keys == other.keys
            && self.trusts == other.trusts
            && self.proposals == other.proposals
    }
}

impl Eq for Registry {}

/// # Founding, time and digest
impl Registry {
    /// Creates a registry without federations.
    pub(crate) fn empty(network: NetworkId, rules: RulesVersion, time: OrderedTime, policy: Policy) -> Self {
        Self {
            network,
            time,
            asked_at: OrderedTime(0),
            later_rules: None,
            roster: None,
            rules,
            policy,
            writers: Writers::default(),
            federations: Table::default(),
            activity: Table::default(),
            keys: Keys::default(),
            trusts: Table::default(),
            proposals: Table::default(),
            indexes: Indexes::default(),
        }
    }

    /// Creates the registry of a network's genesis under the rules with which the network begins.
    ///
    /// Each founder becomes a federation on the council, with one admin key, its id as its name, and the Unix epoch
    /// as its time of registration. The order of the founders matters. For an existing network, use
    /// `jurat_council::Genesis::registry`.
    pub fn founded_with(
        rules: RulesVersion,
        network: NetworkId,
        founders: impl IntoIterator<Item = (FederationId, VerifyingKey)>,
    ) -> Result<Self, Rejection> {
        let mut registry = Self::empty(network, rules, OrderedTime(0), Policy::default());
        for (id, key) in founders {
            let key = KeyBytes::from(&key);
            if registry.indexes.federations.contains_key(&id) {
                return Err(Rejection::FederationExists(id));
            }
            if registry.keys.find(&key).is_some() {
                return Err(Rejection::KeyInUse(key));
            }
            // Every id is a valid name: names have the same maximum length and allow more characters.
            let name = Name::new(id.as_str()).map_err(|_| Rejection::UnknownFederation(id.clone()))?;
            let index = registry.insert_federation(Federation {
                id,
                created_at: OrderedTime(0),
                status: Status::Active,
                admitted: false,
                seats: alloc::vec![CouncilSeat { link: key, added_by: None, removed_by: None }],
                settings: Settings::new(name),
                threshold: 1,
                teams: Vec::new(),
                evidence: Vec::new(),
            });
            registry.insert_key(key, index, Role::Admin, None);
        }
        Ok(registry)
    }

    /// Advances ordered time, as each executed batch does, and ends the proposals whose deadline has passed.
    pub fn advance(&mut self, time: OrderedTime) -> Result<Vec<Event>, Rejection> {
        if time < self.time {
            return Err(Rejection::TimeWentBack { from: self.time, to: time });
        }
        self.time = time;
        let mut events = Vec::new();
        self.expire(time, &mut events);
        Ok(events)
    }

    /// Returns the network's id.
    #[must_use]
    pub const fn network(&self) -> NetworkId {
        self.network
    }

    /// Returns the time of the last batch.
    #[must_use]
    pub const fn time(&self) -> OrderedTime {
        self.time
    }

    /// Returns the version of the rules by which the registry judges.
    #[must_use]
    pub const fn version(&self) -> RulesVersion {
        self.rules
    }

    /// Sets the time for which queries are answered. In a quiet network the last batch may be days old, while
    /// ages, grace periods, windows and deadlines go on. Neither the state nor the effect of
    /// [`apply`](Self::apply) changes.
    pub fn answer_as_of(&mut self, now: OrderedTime) {
        self.asked_at = now;
    }

    /// Returns the time for which queries are answered. It is never before the last batch.
    #[must_use]
    pub fn now(&self) -> OrderedTime {
        self.time.max(self.asked_at)
    }

    /// Returns the policy by which the registry judges.
    #[must_use]
    pub const fn policy(&self) -> &Policy {
        &self.policy
    }

    /// Returns the numbers of federations, trust relations and proposals.
    #[must_use]
    pub fn size(&self) -> Size {
        Size {
            federations: self.federations.len(),
            trusts: self.trusts.len(),
            proposals: self.proposals.len(),
        }
    }

    /// Returns the digest that commits to the whole state. `docs/formats.md` describes its input byte by
    /// byte.
    ///
    /// ```text
    /// digest = H( "jurat/v1/registry" LF (vN under version N of the rules) || network id(32) || time (u64) || policy (u32 each)
    ///          || H(writers), unless they are the default
    ///          || for federations, activity, keys, trust, notices (from version 4), proposals: number of records (u32) || root(32) )
    /// ```
    ///
    /// The roots are Merkle tree hashes over the records. Only records that changed since the last
    /// [`settle`](Self::settle) are hashed.
    #[must_use]
    pub fn digest(&self) -> Digest {
        Self::digest_of(self.rules, self.network, &self.committed())
    }

    /// Returns the digest of a network's registry with this state under these rules.
    pub(crate) fn digest_of(rules: RulesVersion, network: NetworkId, committed: &[u8]) -> Digest {
        Digest::of_parts(&[Self::label(rules).as_bytes(), network.0.as_bytes(), committed])
    }

    /// Returns the text with which the input of a digest begins.
    #[must_use]
    pub fn label(rules: RulesVersion) -> alloc::string::String {
        alloc::format!("jurat/v{rules}/registry\n")
    }

    /// Returns the whole input of the digest, which proves the version of the rules.
    #[must_use]
    pub fn digest_input(&self) -> Vec<u8> {
        [Self::label(self.rules).as_bytes(), self.network.0.as_bytes(), &self.committed()].concat()
    }

    /// Returns the input of the digest after the network id.
    pub(crate) fn committed(&self) -> Vec<u8> {
        let mut out = self.time.0.to_be_bytes().to_vec();
        self.policy.layout(&mut out);
        if self.writers != Writers::default() {
            out.extend_from_slice(Digest::of(&self.writers.encode()).as_bytes());
        }
        self.federations.commitment(&mut out);
        self.activity.commitment(&mut out);
        self.keys.table.commitment(&mut out);
        self.trusts.commitment(&mut out);
        if self.rules.are_fourth() {
            self.keys.notices.commitment(&mut out);
        }
        self.proposals.commitment(&mut out);
        out
    }

    /// Stores the hashes of changed records, so that the next [`digest`](Self::digest) starts from here, and
    /// returns the digest. Call it once per batch.
    pub fn settle(&mut self) -> Digest {
        self.federations.settle();
        self.activity.settle();
        self.keys.table.settle();
        self.keys.notices.settle();
        self.trusts.settle();
        self.proposals.settle();
        self.digest()
    }

    pub(crate) fn insert_federation(&mut self, federation: Federation) -> Index<Federation> {
        self.indexes.add_federation(self.federations.next_index(), &federation);
        self.activity.push(Activity::default());
        self.federations.push(federation)
    }

    /// Returns the number of the adopted rules if this program doesn't know them. From that operation on, the state is
    /// not the council's: nothing may be certified or concluded from it.
    #[must_use]
    pub const fn later_rules(&self) -> Option<u8> {
        self.later_rules
    }

    /// Switches to newer rules. Founders become as old as the oldest record.
    pub(crate) fn adopt(&mut self, rules: RulesVersion) {
        self.rules = rules;
        let registered = self.federations.iter().map(|(_, federation)| federation.created_at);
        let proposed = self.proposals.iter().next().map(|(_, proposal)| proposal.created_at);
        let trusted = self.trusts.iter().next().map(|(_, trust)| trust.established_at);
        let on_record = registered.chain(proposed).chain(trusted).filter(|time| *time > OrderedTime(0));
        self.date_founders(on_record.min().unwrap_or(self.time));
        self.restore_windows();
    }

    /// Sets the founders' time of registration, once. The time is unknown until the first operation.
    pub(crate) fn date_founders(&mut self, at: OrderedTime) {
        // Founders are the first records, and all get their time at once.
        let undated = self.federations.iter().take_while(|(_, founder)| founder.created_at == OrderedTime(0));
        for place in 0..undated.count() {
            let place = u32::try_from(place).unwrap_or(u32::MAX);
            self.federations.at_mut(Index::new(place)).created_at = at;
        }
    }

    pub(crate) fn insert_trust(&mut self, trust: Trust) {
        self.indexes.add_trust(self.trusts.next_index(), &trust);
        self.trusts.push(trust);
    }

    pub(crate) fn insert_proposal(&mut self, proposal: Proposal) {
        self.indexes.add_proposal(self.proposals.next_index(), &proposal);
        if let Some(served) = self.served_by(&proposal) {
            self.indexes.windows.proposed(self.proposals.next_index(), &proposal, &served);
        }
        self.proposals.push(proposal);
    }
}

/// Numbers of records in the registry.
#[derive(Clone, Copy, PartialEq, Eq, Debug, serde::Serialize)]
pub struct Size {
    /// Number of federations, dissolved ones included.
    pub federations: u32,
    /// Number of directed trust relations.
    pub trusts: u32,
    /// Number of proposals, whatever their outcome.
    pub proposals: u32,
}

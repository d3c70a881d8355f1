//! Snapshots: the whole state as bytes, for storage and for members that join late.
//!
//! ```text
//! snapshot = version of the rules(1) || network id(32) || time (u64) || policy
//!         || number (u32) || for each federation: federation || activity
//!         || number (u32) || keys
//!         || number (u32) || trust relations
//!         || number (u32) || for each proposal: length (u32) || operation that made it || state
//!         || from the fourth rules on: number (u32) || notices || writers, unless they are the default
//! ```
//!
//! Records are in the order of their indexes and encoded as they are hashed. Proposals are an exception: the
//! hash covers the digest of the operation that created one, while the snapshot has the operation itself.

use alloc::vec::Vec;

use jurat_crypto::{Digest, NetworkId};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error as _};

use crate::{
    DecodeError, OrderedTime, Policy, ProposalStatus, Registry, RulesVersion,
    collusion::Windows,
    federation::{Activity, Federation},
    growth::KEY_BYTES,
    keys::{Key, Role},
    proposal::Proposal,
    revocation::RevocationNotice,
    table::{Index, Record, Table},
    trust::Trust,
    wire::{Read, Reader, Write},
    writers::Writers,
};

/// An error restoring a registry from a snapshot. Nothing was restored.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum SnapshotError {
    /// The bytes can't be decoded as a snapshot.
    #[error("the snapshot can't be read: {0}")]
    Decode(#[from] DecodeError),
    /// A record refers to one that does not exist, or duplicates another.
    #[error("the snapshot contradicts itself in its {0}")]
    Inconsistent(&'static str),
    /// The snapshot's state differs from the expected one.
    #[error("the snapshot has digest {actual}, not {expected}; take one from another member")]
    Digest {
        /// The certified digest.
        expected: Digest,
        /// The digest of the snapshot's state.
        actual: Digest,
    },
}

/// Maximum weight of a registry that a node stores whole, in bytes.
const MAX_WHOLE_BYTES: u64 = 1 << 20;

/// A moment in the life of one registry in memory. The default is before its first record.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Revision(u64);

/// Writes a snapshot as numbered parts. Each table is a section: its length, and then its records.
struct Parts<'a> {
    sink: &'a mut dyn FnMut(u64, &[u8]),
    since: u64,
    section: u64,
    buffer: Vec<u8>,
}

impl Parts<'_> {
    fn write(&mut self, place: u32, layout: impl FnOnce(&mut Vec<u8>)) {
        self.buffer.clear();
        layout(&mut self.buffer);
        (self.sink)((self.section << 32) | u64::from(place), &self.buffer);
    }

    fn begin_section(&mut self, records: u32) {
        self.section += 1;
        self.write(0, |out| out.u32(records));
    }

    fn table<T>(&mut self, table: &Table<T>, layout: fn(&T, &mut Vec<u8>)) {
        self.begin_section(table.len());
        for (index, record) in table.iter() {
            if table.has_changed_since(index, self.since) {
                self.write(index.value() + 1, |out| layout(record, out));
            }
        }
    }
}

/// # Snapshots
impl Registry {
    /// Encodes the whole state. Snapshots are as large as the state, so take one occasionally, not with every
    /// batch. After 1 024 revocations, those of keys without a federation are in the log alone, and not in a snapshot.
    #[must_use]
    pub fn snapshot(&self) -> Vec<u8> {
        let mut snapshot = Vec::new();
        self.write_parts(Revision::default(), &mut |_, part| snapshot.extend_from_slice(part));
        snapshot
    }

    /// Returns true if a node stores the registry in parts, and without long payloads. A small registry under
    /// the first three rules is stored whole.
    #[must_use]
    pub const fn is_stored_in_parts(&self) -> bool {
        self.rules.are_fourth() || self.indexes.weight > MAX_WHOLE_BYTES
    }

    /// Passes on the parts of the snapshot that changed after a revision, and returns the present revision. Parts
    /// have numbers above 0. The latest part of each number, in the order of the numbers, makes the snapshot.
    pub fn write_parts(&self, Revision(since): Revision, sink: &mut dyn FnMut(u64, &[u8])) -> Revision {
        let mut parts = Parts { sink, since, section: 0, buffer: Vec::new() };
        parts.write(1, |out| {
            out.u8(self.rules.number());
            out.bytes(self.network.0.as_bytes());
            out.u64(self.time.0);
            self.policy.layout(out);
        });

        parts.begin_section(self.federations.len());
        for (index, federation) in self.federations.iter() {
            let activity = Index::new(index.value());
            if self.federations.has_changed_since(index, since)
                || self.activity.has_changed_since(activity, since)
            {
                parts.write(index.value() + 1, |out| {
                    federation.layout(out);
                    self.activity.at(activity).leaf(out);
                });
            }
        }
        parts.table(&self.keys.table, Key::leaf);
        parts.table(&self.trusts, Trust::layout);
        parts.table(&self.proposals, |proposal, out| {
            proposal.body.layout(proposal.id, out);
            proposal.layout(out);
        });
        if self.rules.are_fourth() {
            parts.table(&self.keys.notices, RevocationNotice::leaf);
            parts.section += 1;
            parts.write(0, |out| out.bytes(&self.writers.encode()));
        }

        // All tables are settled together, so they have the same revision.
        Revision(self.federations.revision())
    }

    /// Restores the registry from a snapshot if its state has this certified digest. Proposals must have their
    /// payloads, since the digest doesn't vouch for them otherwise.
    ///
    /// Once the state lists 1 024 revocations, a snapshot lacks further ones of keys without a federation. The restored
    /// registry takes those keys for unknown, and accepts operations by them that the council refuses. To judge such
    /// keys, replay the log from its start, or ask a member for `/api/v1/registry/keys/{key}`.
    pub fn restore(bytes: &[u8], certified: &Digest) -> Result<Self, SnapshotError> {
        let registry = Self::read(bytes)?;
        if registry.proposals.iter().any(|(_, proposal)| proposal.body.entry.is_some()) {
            return Err(SnapshotError::Inconsistent("proposals, which lack their payloads"));
        }
        registry.with_digest(certified)
    }

    /// Like [`restore`](Self::restore), for a snapshot from the node's own disk, which may leave payloads to the log.
    pub fn restore_own(bytes: &[u8], digest: &Digest) -> Result<Self, SnapshotError> {
        Self::read(bytes)?.with_digest(digest)
    }

    fn with_digest(mut self, certified: &Digest) -> Result<Self, SnapshotError> {
        let actual = self.settle();
        if actual != *certified {
            return Err(SnapshotError::Digest { expected: *certified, actual });
        }
        Ok(self)
    }

    fn read(bytes: &[u8]) -> Result<Self, SnapshotError> {
        let mut reader = Reader::new(bytes);
        let version = reader.u8("version")?;
        let rules = RulesVersion::numbered(version).ok_or(DecodeError::Version(version))?;
        let network = NetworkId(reader.digest("network id")?);
        let time = reader.time("time")?;
        let mut registry = Self::empty(network, rules, time, Policy::read(&mut reader)?);
        for _ in 0..reader.u32("number of federations")? {
            let federation = Federation::read(&mut reader)?;
            let seats = &registry.indexes.seats;
            if registry.indexes.federations.contains_key(&federation.id)
                || federation.seats.iter().any(|seat| seats.contains_key(&seat.link))
            {
                return Err(SnapshotError::Inconsistent("federations"));
            }
            let index = registry.insert_federation(federation);
            *registry.activity.at_mut(Index::new(index.value())) = Activity::read(&mut reader)?;
        }
        for _ in 0..reader.u32("number of keys")? {
            registry.restore_key(Key::read(&mut reader)?)?;
        }
        for _ in 0..reader.u32("number of trust relations")? {
            registry.restore_trust(Trust::read(&mut reader)?)?;
        }
        for _ in 0..reader.u32("number of proposals")? {
            let find = |id: &_| registry.indexes.federations.get(id).copied();
            let proposal = Proposal::read(&mut reader, network, find)?;
            registry.restore_proposal(proposal)?;
        }
        if rules.are_fourth() {
            for _ in 0..reader.u32("number of notices")? {
                let notice = RevocationNotice::read(&mut reader)?;
                if registry.keys.notice(notice.key, notice.revoker).is_some() {
                    return Err(SnapshotError::Inconsistent("notices"));
                }
                registry.keys.record(notice);
            }
            registry.writers = Writers::decode(reader.rest())?;
        } else {
            reader.end()?;
        }
        registry.restore_windows();
        Ok(registry)
    }

    fn is_known(&self, index: Index<Federation>) -> bool {
        index.value() < self.federations.len()
    }

    fn restore_key(&mut self, key: Key) -> Result<(), SnapshotError> {
        const WRONG: SnapshotError = SnapshotError::Inconsistent("keys");
        let (index, federation, role) = (self.keys.table.next_index(), key.federation, key.role);
        if !self.is_known(federation) || key.person > index {
            return Err(WRONG);
        }
        if let Role::Team(team) = role
            && usize::from(team) >= self.federations.at(federation).teams.len()
        {
            return Err(WRONG);
        }
        self.indexes.links[federation.place()].add_to_history(index, role);
        if key.revocation.is_none() {
            self.indexes.links[federation.place()].keys_mut(role).push(index);
        }
        self.indexes
            .charge(federation, KEY_BYTES + key.name.as_ref().map_or(0, |name| name.as_str().len() as u64));
        if self.keys.restore(key) { Ok(()) } else { Err(WRONG) }
    }

    fn restore_trust(&mut self, trust: Trust) -> Result<(), SnapshotError> {
        const WRONG: SnapshotError = SnapshotError::Inconsistent("trust relations");
        let known =
            self.is_known(trust.source) && self.is_known(trust.target) && trust.source != trust.target;
        if !known || self.indexes.trusts.contains_key(&(trust.source, trust.target)) {
            return Err(WRONG);
        }
        self.insert_trust(trust);
        Ok(())
    }

    fn restore_proposal(&mut self, proposal: Proposal) -> Result<(), SnapshotError> {
        const WRONG: SnapshotError = SnapshotError::Inconsistent("proposals");
        let deciders = proposal.approvals.iter().map(|approval| approval.federation);
        let deciders = deciders.chain(proposal.rejection.map(|(federation, _)| federation));
        let mut others = proposal.witnesses.iter().map(|witness| witness.federation);
        let affected = |index| proposal.affected.binary_search(&index).is_ok();
        if self.indexes.proposals.contains_key(&proposal.id)
            || !deciders
                .into_iter()
                .all(|index| if proposal.is_vote() { self.is_known(index) } else { affected(index) })
            || others.any(|index| !self.is_known(index) || affected(index))
            || (proposal.status == ProposalStatus::Pending && self.time > proposal.expires_at)
        {
            return Err(WRONG);
        }
        self.indexes.add_proposal(self.proposals.next_index(), &proposal);
        self.proposals.push(proposal);
        Ok(())
    }

    /// Rebuilds the collusion windows as if the proposals had come one by one.
    pub(crate) fn restore_windows(&mut self) {
        let mut windows = Windows::default();
        let mut approvals: Vec<(OrderedTime, Index<Federation>, Index<Federation>)> = Vec::new();
        for (index, proposal) in self.proposals.iter() {
            let Some(served) = self.served_by(proposal) else { continue };
            windows.proposed(index, proposal, &served);
            let by = proposal.approvals.iter().filter(|approval| served.contains(&approval.federation));
            approvals.extend(by.map(|approval| (approval.at, approval.federation, proposal.proposer)));
        }
        approvals.sort_unstable();
        for (at, by, proposer) in approvals {
            windows.approved(by, proposer, at);
        }
        self.indexes.windows = windows;
    }
}

/// Serializes the registry as its digest and its snapshot.
impl Serialize for Registry {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        (self.digest(), self.snapshot()).serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Registry {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let (digest, bytes) = <(Digest, Vec<u8>)>::deserialize(deserializer)?;
        Self::restore(&bytes, &digest).map_err(D::Error::custom)
    }
}

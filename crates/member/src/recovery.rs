//! Start of a member, either new or from the content of its disk.

mod replay;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use jurat_crypto::{Digest, NetworkId};
use jurat_log::{BatchStamp, TreeSize, UnixMillis};
use jurat_pbft::{Batch, BatchTime, CommitProof, Decision, Now, Replica, RequestDigest, Sequence};
use jurat_trust::{OrderedTime, Registry, SnapshotError};
use serde::{Deserialize, Serialize};

use self::replay::{Replay, Voucher};
use super::{
    CheckedEntry, Core, EntryRefusal, Halt, Keys, Ledger, Limits, Record,
    admission::Usage,
    cosigning::Mark,
    electorate::Electorate,
    incarnation::Incarnation,
    layout::{Reader, push_block},
    member::{Ending, renewal::StaleReconfiguration},
    pool::Account,
    validation::find_forgery,
};
use jurat_codec::{self as codec, EntryBytes};
use jurat_council::{CouncilHistory, Genesis, GenesisError, HistoryError, state_digest};

/// Begins a snapshot that has a block of revocations first, for a ledger that can't find them.
const WITH_REVOCATIONS: &[u8; 32] = b"jurat: unlisted revocations, v1\n";

/// The state that a member has stored together with its log, so that the earlier journal could be deleted.
#[derive(Clone, Debug)]
pub struct State {
    /// Progress of the member.
    pub position: Position,
    /// The registry.
    pub registry: Registry,
}

/// The encoded state to store. The registry may be large, so it is included only if anything but its time has
/// changed since it was last stored.
#[derive(Clone, Debug)]
pub struct StateToStore {
    /// The encoded position, with the registry's digest.
    pub state: Vec<u8>,
    /// The encoded registry, if it must be stored.
    pub snapshot: Option<Vec<u8>>,
    /// Number of operations that the registry had applied since the start. Two registries from one run with
    /// equal numbers differ only in their time.
    pub operations: u64,
}

/// A member's progress, with everything needed to continue from there.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Position {
    /// Last executed sequence.
    pub sequence: u64,
    /// Time of the last batch, in milliseconds since the Unix epoch.
    pub time: u64,
    /// Encoded steps of the council's history, up to the council under which the next batch is executed.
    pub council: Vec<u8>,
    /// Change of the council by the last sequence, if it is not certified yet.
    pub(super) ending: Option<Ending>,
    /// Stamp of the last batch that added entries to the log.
    pub stamp: Option<Stamp>,
    /// Largest signed size, with its root and the cosignature's time.
    pub signed: Option<(u64, Digest, u64)>,
    /// The day's use of the allowances. It is stored last, where earlier programs don't look.
    #[serde(skip)]
    pub(super) usage: Option<Usage>,
}

impl Position {
    /// Creates the position of a log that was rebuilt from its entries, up to the batch with this stamp.
    #[must_use]
    pub fn rebuilt(history: &CouncilHistory, stamp: BatchStamp) -> Self {
        Self {
            sequence: stamp.sequence,
            time: stamp.time.0,
            council: history.encode(),
            ending: None,
            stamp: Some(stamp.into()),
            signed: None,
            usage: None,
        }
    }
}

/// The circumstances of a member's start.
#[derive(Clone, Copy, Debug)]
pub struct Start {
    /// The time of the start.
    pub now: Now,
    /// A fresh random value. With one, the member calls the roll before it signs, and rejoins if its journal is old.
    pub entropy: Option<Digest>,
}

impl Start {
    /// Describes the start of a member that trusts its journal, and votes at once. That is safe only in tests.
    #[must_use]
    pub const fn without_roll_call(now: Now) -> Self {
        Self { now, entropy: None }
    }
}

/// An error reading the stored state.
#[derive(Debug, thiserror::Error)]
pub enum StateError {
    /// The position can't be decoded.
    #[error(transparent)]
    Position(#[from] codec::DecodeError),
    /// The bytes end before the end of a part.
    #[error("the state ends within its {0}")]
    Short(&'static str),
    /// The position is stored, but the registry is missing.
    #[error("the state has no registry")]
    NoRegistry,
    /// The stored registry, advanced to the position's time, does not have the digest named by the state.
    #[error("the stored registry has digest {actual} at the state's time, not {expected}")]
    OtherRegistry {
        /// Digest in the state.
        expected: Digest,
        /// Digest of the registry.
        actual: Digest,
    },
    /// The registry can't be decoded.
    #[error("the registry: {0}")]
    Registry(#[from] SnapshotError),
}

impl StateToStore {
    /// Encodes the position (preceded by its length in 4 bytes) and the registry's digest. The snapshot
    /// consists of the digest again and the registry. It is omitted if the last stored one had the same
    /// number of operations.
    #[must_use]
    pub fn new(position: &Position, registry: &Registry, operations: u64, stored: Option<u64>) -> Self {
        let mut state = Vec::new();
        push_block(&mut state, &codec::encode(position));
        let digest = registry.digest();
        state.extend_from_slice(digest.as_bytes());
        state.extend(position.usage.iter().flat_map(Usage::encode));
        let snapshot = (stored != Some(operations))
            .then(|| [&unlisted_block(registry)[..], &digest.as_bytes()[..], &registry.snapshot()].concat());
        Self { state, snapshot, operations }
    }
}

fn unlisted_block(registry: &Registry) -> Vec<u8> {
    let unlisted = registry.encode_unlisted();
    let mut block = Vec::new();
    if !unlisted.is_empty() {
        block.extend_from_slice(WITH_REVOCATIONS);
        push_block(&mut block, &unlisted);
    }
    block
}

impl State {
    /// Decodes a state. The registry must match the digest at the start of the snapshot, and, after it is
    /// advanced to the position's time, the digest in the state.
    pub fn decode(state: &[u8], snapshot: Option<&[u8]>) -> Result<Self, StateError> {
        let (position, expected) = Self::split(state)?;
        let snapshot = snapshot.ok_or(StateError::NoRegistry)?;
        let marked = snapshot.strip_prefix(WITH_REVOCATIONS);
        let mut reader = Reader::new(marked.unwrap_or(snapshot));
        let unlisted = marked
            .map(|_| reader.part("revocations"))
            .transpose()
            .map_err(|_| StateError::Short("revocations"))?;
        let own = reader.digest("registry").map_err(|_| StateError::Short("registry"))?;
        let mut registry = Registry::restore_own(reader.rest(), &own)?;
        registry.recall_encoded(unlisted.unwrap_or_default())?;

        // Everything but the time is changed only by operations, after which a new snapshot is stored. A time
        // before the snapshot's has no effect here, so the digests then differ.
        let _ = registry.advance(OrderedTime(position.time));
        let actual = registry.settle();
        if actual != expected {
            return Err(StateError::OtherRegistry { expected, actual });
        }
        Ok(Self { position, registry })
    }

    /// Decodes only the position.
    pub fn position(state: &[u8]) -> Result<Position, StateError> {
        Ok(Self::split(state)?.0)
    }

    fn split(state: &[u8]) -> Result<(Position, Digest), StateError> {
        let mut reader = Reader::new(state);
        let short = |_| StateError::Short("position");
        let position = codec::decode(reader.part("position").map_err(short)?)?;
        let digest = reader.digest("registry digest").map_err(|_| StateError::Short("registry digest"))?;
        let usage = Some(reader.rest()).filter(|rest| !rest.is_empty()).map(Usage::decode).transpose()?;
        Ok((Position { usage, ..position }, digest))
    }
}

/// A [`BatchStamp`] in its stored form.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Stamp {
    epoch: u64,
    sequence: u64,
    time: u64,
    registry: Digest,
}

impl From<BatchStamp> for Stamp {
    fn from(stamp: BatchStamp) -> Self {
        let BatchStamp { epoch, sequence, time, registry } = stamp;
        Self { epoch, sequence, time: time.0, registry }
    }
}

impl From<Stamp> for BatchStamp {
    fn from(stamp: Stamp) -> Self {
        let Stamp { epoch, sequence, time, registry } = stamp;
        Self { epoch, sequence, time: UnixMillis(time), registry }
    }
}

/// A decided and executed batch.
#[derive(Clone, Debug)]
pub(super) struct Executed {
    pub(super) batch: Batch,
    pub(super) proof: CommitProof,
    pub(super) entries: NewEntries,
}

/// The entries of an executed batch that were new to the log.
#[derive(Clone, Debug)]
pub(super) enum NewEntries {
    /// The entries as they were submitted.
    Copies(Vec<EntryBytes>),
    /// Their leaf hashes, if the ledger [holds them](Ledger::holds_unstored).
    InLedger(Vec<Digest>),
}

impl NewEntries {
    pub(super) fn of(entries: &[CheckedEntry], ledger: &impl Ledger) -> Self {
        if ledger.holds_unstored() {
            Self::InLedger(entries.iter().map(|entry| *entry.leaf()).collect())
        } else {
            Self::Copies(entries.iter().map(|entry| entry.bytes().clone()).collect())
        }
    }

    /// Returns the records that keep the entries until the ledger has stored them.
    fn records(&self, ledger: &impl Ledger) -> Vec<Record> {
        match self {
            Self::Copies(entries) => entry_records(entries),
            // An entry that can't be read has left the memory, so it is stored and needs no record.
            Self::InLedger(leaves) => {
                entry_records(&leaves.iter().filter_map(|leaf| ledger.entry(leaf).ok()?).collect::<Vec<_>>())
            }
        }
    }
}

impl Executed {
    /// Encodes the record that the ledger stores for the sequence: the batch with its proof. The entries
    /// themselves are in the log.
    pub(super) fn to_record(&self) -> Vec<u8> {
        codec::encode(&(&self.batch, &self.proof))
    }

    /// Decodes a record by [`to_record`](Self::to_record).
    pub(super) fn of_record(record: &[u8]) -> Result<(Batch, CommitProof), codec::DecodeError> {
        codec::decode(record)
    }
}

/// Advice for a foreign journal. A backup would lack the node's latest promises.
const OWN_JOURNAL: &str = "put back the very journal with which this node last stopped, never a backup. Without it \
    the node needs 'jurat council rejoin': docs/recovery.md";

/// An error starting a member.
#[derive(Debug, thiserror::Error)]
pub enum RecoverError {
    /// The genesis is invalid.
    #[error(transparent)]
    Genesis(#[from] GenesisError),
    /// The stored history of the council is invalid.
    #[error("the stored history of the council can't be used: {0}; start the version that wrote it")]
    History(#[from] HistoryError),
    /// The journal contains an entry that this program can't read.
    #[error("the journal holds an entry that this version can't read: {0}; start the version that wrote it")]
    Entry(#[from] EntryRefusal),
    /// The journal contains statements that another member signed as its own.
    #[error("the journal is that of {0}: {OWN_JOURNAL}")]
    ForeignJournal(jurat_council::MemberName),
    /// The journal contains a decision that no council of this network has made.
    #[error("the journal is that of another network: {OWN_JOURNAL}")]
    OtherNetwork,
    /// The stored data is contradictory.
    #[error(transparent)]
    Halt(#[from] Halt),
}

impl<L: Ledger> Core<L> {
    /// Starts a node from the content of its disk: the log with its state, and the journal written since.
    /// Checkpoints of batches that the journal decided but did not sign are signed once clocks are compared. If no council has
    /// contained the node's key yet, it follows the council until one does.
    pub fn recover(
        genesis: Genesis,
        limits: Limits,
        keys: &Keys,
        ledger: L,
        state: Option<State>,
        journal: impl IntoIterator<Item = Record>,
        start: Start,
    ) -> Result<Self, RecoverError> {
        let (position, registry) = state.map(|State { position, registry }| (position, registry)).unzip();
        let history = match &position {
            Some(position) => CouncilHistory::decode_executed(genesis, &position.council)?,
            None => CouncilHistory::new(genesis)?,
        };
        let executed = position.as_ref().map_or_else(jurat_pbft::Executed::default, |position| {
            jurat_pbft::Executed { sequence: Sequence(position.sequence), time: BatchTime(position.time) }
        });
        let epoch = history.council().epoch();
        let electorate = Electorate::of(&history, epoch).ok_or(Halt::Epoch(epoch.0))??;
        let journal: Replay = journal.into_iter().collect();
        let is_ending = position.as_ref().is_some_and(|position| position.ending.is_some());
        // The stored history has the councils of all sequences up to the next one, unless an epoch is ending.
        journal.check_owner(&history, keys, executed.sequence.plus((!is_ending).into()))?;

        let vote = journal.voting_key(&history, keys);
        // A removed member returns to its last epoch.
        let is_mine = |council: &&jurat_pbft::Council| council.id_of(&vote.verifying_key()).is_some();
        let council = history.chain().councils().rfind(is_mine).unwrap_or(history.council()).clone();
        let Replay {
            entries,
            promises,
            marks,
            incarnation,
            roster,
            overtaken,
            companions,
            erasures,
            early_links,
            rehearsed,
        } = journal;
        let registry = registry.map_or_else(|| history.genesis().registry(), Ok)?;
        let journaled: BTreeSet<Sequence> = promises.iter().filter_map(decided_sequence).collect();
        let mut replica =
            Replica::follow_with(limits.consensus, council, vote, executed, promises, companions);
        replica.require_confirmations();
        let (size, root) = ledger.head();
        replica.allow_extra_checkpoints((!is_ending).then(|| state_digest(size, &root, &registry.digest())));
        let ready = replica.take_ready();
        let (history, electorate) = (Arc::new(history), Arc::new(electorate));
        let mut core = Self::assemble(history, electorate, limits, keys, replica, ledger, registry);
        core.now = start.now;
        core.rosters.journaled = roster;
        core.restore_solo_erasures(erasures);
        core.resume_life(keys, incarnation, start.entropy);
        core.restore_usage(position.as_ref().and_then(|position| position.usage.clone()));
        core.stored = executed.sequence;
        core.ending = position.as_ref().and_then(|position| position.ending.clone());
        let signed = position.as_ref().and_then(|position| position.signed);
        for (size, root, time) in signed.into_iter().chain(marks) {
            if let Ok(size) = TreeSize::new(size) {
                core.cosigning.restore(Mark { size, root, time });
            }
        }
        core.stamp = position.and_then(|position| position.stamp).map(Into::into);
        core.resume_signing()?;
        core.hold(entries)?;
        core.review_pool();
        core.apply_ready(ready);
        core.execute_decisions(usize::MAX);
        core.recall_links(early_links);
        if let Some(halt) = core.effects.halt.take() {
            return Err(halt.into());
        }
        core.drop_unverified();
        core.resume_rehearsal(rehearsed);
        core.resume_changes(overtaken);
        core.resume_waiting();
        // A decision may have been executed for the first time, so the promises that follow from it are kept.
        core.effects.records.retain(|record| match record {
            Record::Consensus(record) => decided_sequence(record).is_none_or(|at| !journaled.contains(&at)),
            _ => true,
        });
        // There is nobody to receive frames yet.
        core.effects.frames.clear();
        Ok(core)
    }

    /// Passes the pool's entries to the replica. Those of other members wait apart, since they may be a flood.
    fn resume_waiting(&mut self) {
        let waiting = self.pool.entries().map(|entry| (entry.leaf(), entry));
        let waiting = waiting.filter(|(leaf, _)| !self.is_held_back(leaf) && !self.is_suspended(leaf));
        let requests = waiting.filter_map(|(leaf, entry)| {
            Some((self.pool.account_of(leaf)?.source(), RequestDigest(*leaf), self.weight_of(entry)))
        });
        let requests: Vec<_> = requests.collect();
        self.replica.submit(self.now, &requests);
    }

    /// Continues a rejoin that the journal has begun, and begins the roll call.
    fn resume_life(&mut self, keys: &Keys, incarnation: Option<Incarnation>, entropy: Option<Digest>) {
        if let Some(incarnation) = incarnation {
            let key = incarnation.key(&keys.seed);
            self.rejoin.begin(incarnation);
            if self.is_rejoining_with_old_key() {
                self.replica.expect_key(key);
            }
        }

        self.roll.entropy = entropy;
        if entropy.is_some() {
            self.replica.hold_votes();
        }
    }

    /// Adds the journal's entries that are not in the log to the pool.
    fn hold(&mut self, entries: BTreeMap<Digest, (EntryBytes, Voucher)>) -> Result<(), RecoverError> {
        let network = self.genesis().network();
        for (name, (entry, voucher)) in entries {
            // Most entries are in the log, and decoding an entry takes much longer than finding it.
            if self.ledger.index_of(&name).map_err(Halt::from)?.is_none() {
                let entry = CheckedEntry::assume_checked(name, entry, network, &mut self.attestors)?;
                let entry = if voucher == Voucher::Decision { entry.unverified() } else { entry };
                let account = if voucher == Voucher::Client { Account::Share } else { Account::Relay };
                self.pool.insert(entry, account(self.replica.id()), 0);
            }
        }
        Ok(())
    }

    /// Signs the stored log's checkpoint again if it was not certified when the member stopped.
    fn resume_signing(&mut self) -> Result<(), RecoverError> {
        let (size, root) = self.ledger.head();
        self.cosigning.settle(self.ledger.certified());
        if self.cosigning.certified() == size {
            return Ok(());
        }
        if let Some(stamp) = self.stamp {
            self.cosign(size, root, stamp)?;
        }
        Ok(())
    }

    /// Returns the records with which a compacted journal must begin, given everything that is already
    /// stored.
    #[must_use]
    pub fn live_records(&self) -> Vec<Record> {
        let mut records: Vec<Record> = Vec::new();
        for executed in self.unstored.values() {
            records.extend(executed.entries.records(&self.ledger));
            let decided = jurat_pbft::Record::Decided(executed.batch.clone(), executed.proof.clone());
            records.push(Record::Consensus(decided));
        }
        let own = Some(Account::Share(self.replica.id()));
        let (mut submitted, mut foreign, mut unverified) = (Vec::new(), Vec::new(), Vec::new());
        for entry in self.pool.entries() {
            let kind = match self.pool.account_of(entry.leaf()) {
                _ if entry.is_unverified() => &mut unverified,
                account if account == own => &mut submitted,
                _ => &mut foreign,
            };
            kind.push(entry.bytes().clone());
        }
        records.extend(entry_records(&submitted));
        records.extend(foreign_records(&foreign));
        records.extend(unverified_records(&unverified));
        // The replica may have forgotten a decision that waits for its execution. Its entries are in the pool.
        for Decision { batch, proof, .. } in &self.decisions {
            records.push(Record::Consensus(jurat_pbft::Record::Decided(batch.clone(), proof.clone())));
        }
        // The replica returns only its last link. The stored state may be more than one epoch behind, and
        // continuing from it requires the link that began its epoch: one at the last stored sequence, or else
        // the latest one before it.
        let before = |link: &&jurat_pbft::EpochLink| link.sequence() < self.stored;
        let from = self.links_from(Sequence(0)).take_while(before).last();
        let links = self.links_from(from.map_or(Sequence(0), jurat_pbft::EpochLink::sequence));
        let links: Vec<_> = links.cloned().map(jurat_pbft::Record::Epoch).collect();
        let promises = self.replica.live_records().into_iter().filter(|record| !links.contains(record));
        let promises: Vec<_> = promises.collect();
        records.extend(links.into_iter().chain(promises).map(Record::Consensus));
        records.extend(self.cosigning.live_records());
        records.extend(self.rejoin.incarnation().cloned().map(Record::Incarnation));
        records.extend(self.rosters.journaled.clone().map(Record::Roster));
        records.extend(self.overtaken.values().map(StaleReconfiguration::to_record));
        records.extend(self.companions_record());
        records.extend(self.solo_erasure_records());
        records.extend(self.early_link_records());
        records.extend(self.rehearsal_records());
        records
    }
}

const fn decided_sequence(record: &jurat_pbft::Record) -> Option<Sequence> {
    if let jurat_pbft::Record::Decided(_, proof) = record { Some(proof.sequence) } else { None }
}

/// Approximate size of the entries in one record, in bytes. It is far below the codec's limit, whatever
/// clients send.
const RECORD_BYTES: usize = 1 << 20;

/// The record that follows each one with entries of other members.
const FOREIGN: Record = Record::Entries(Vec::new());

/// Like [`entry_records`], for entries that no client of this node has submitted.
pub(super) fn foreign_records(entries: &[EntryBytes]) -> Vec<Record> {
    entry_records(entries).into_iter().flat_map(|record| [record, FOREIGN]).collect()
}

/// The first item of a record with unverified entries. It is no record of its own, which a crash could cut off.
const UNVERIFIED: &[u8] = b"\xffunverified";

/// Like [`entry_records`], for [unverified](CheckedEntry::is_unverified) entries.
pub(super) fn unverified_records(entries: &[EntryBytes]) -> Vec<Record> {
    let mut records = entry_records(entries);
    for record in &mut records {
        if let Record::Entries(entries) = record {
            entries.insert(0, EntryBytes(UNVERIFIED.to_vec().into()));
        }
    }
    records
}

/// Returns the records that a node keeps when it gives up its journal. Clients may have been promised their entries.
///
/// The decisions go, so the entries of a forged one must not pass for a client's. A rehearsal only continues the log
/// that it has begun.
#[must_use]
pub fn records_for_rejoin(records: Vec<Record>, network: NetworkId, keeps_log: bool) -> Vec<Record> {
    let keep = |record: Record| match record {
        Record::Consensus(_) | Record::Cosigned { .. } => None,
        Record::Rehearsed(_) if !keeps_log => None,
        Record::Entries(mut entries) => {
            let named: Vec<_> = jurat_log::leaf_hashes(&entries).into_iter().zip(entries.clone()).collect();
            let is_marked = entries.first().is_some_and(|first| first.0[..] == *UNVERIFIED);
            if !is_marked && find_forgery(&named, network).is_some() {
                entries.insert(0, EntryBytes(UNVERIFIED.to_vec().into()));
            }
            Some(Record::Entries(entries))
        }
        other => Some(other),
    };
    records.into_iter().filter_map(keep).collect()
}

/// Creates the records that contain these entries.
pub(super) fn entry_records(entries: &[EntryBytes]) -> Vec<Record> {
    let (mut records, mut record, mut bytes) = (Vec::new(), Vec::new(), 0);
    for entry in entries {
        bytes += entry.0.len();
        record.push(entry.clone());
        if bytes >= RECORD_BYTES {
            records.push(Record::Entries(std::mem::take(&mut record)));
            bytes = 0;
        }
    }
    if !record.is_empty() {
        records.push(Record::Entries(record));
    }
    records
}

#[cfg(test)]
mod tests {
    use jurat_crypto::{NetworkId, SigningKey};
    use jurat_trust::FederationId;

    use super::*;

    fn founded(time: u64) -> (Position, Registry) {
        let position = Position {
            sequence: 3,
            time,
            council: vec![],
            ending: None,
            stamp: None,
            signed: None,
            usage: None,
        };
        let key = SigningKey::from_seed(&[1; 32]).verifying_key();
        let founders = [(FederationId::new("fed:one").unwrap(), key)];
        let mut registry = Registry::founded_with(
            jurat_trust::RulesVersion::FIRST,
            NetworkId(Digest::of(b"network")),
            founders,
        )
        .unwrap();
        registry.advance(OrderedTime(time)).unwrap();
        registry.settle();
        (position, registry)
    }

    #[test]
    fn the_use_of_allowances_is_read_with_and_without_records() {
        let (position, registry) = founded(1_000);
        let count = |bytes| [(jurat_trust::quota::QuotaAccount::Strangers, bytes)].into();
        let earlier = Usage { bytes: count(5), ..Usage::default() };
        assert_eq!(earlier.encode(), codec::encode(&(earlier.as_of, &earlier.bytes)));

        for usage in [Usage { records: count(7), ..earlier.clone() }, earlier] {
            let position = Position { usage: Some(usage), ..position.clone() };
            let stored = StateToStore::new(&position, &registry, 7, None);
            assert_eq!(State::position(&stored.state).unwrap().usage, position.usage);
        }
    }

    #[test]
    fn the_registry_is_stored_again_only_after_operations() {
        let (position, mut registry) = founded(1_000);
        let first = StateToStore::new(&position, &registry, 7, None);
        let snapshot = first.snapshot.as_deref();
        let read = State::decode(&first.state, snapshot).unwrap();
        assert_eq!((read.registry, read.position.sequence), (registry.clone(), 3));

        registry.advance(OrderedTime(5_000)).unwrap();
        registry.settle();
        let later = Position { time: 5_000, ..position.clone() };
        let second = StateToStore::new(&later, &registry, 7, Some(7));
        assert_eq!(second.snapshot, None);
        assert_eq!(State::decode(&second.state, snapshot).unwrap().registry, registry);
        assert!(StateToStore::new(&later, &registry, 8, Some(7)).snapshot.is_some());

        assert!(matches!(State::decode(&second.state, None), Err(StateError::NoRegistry)));
        // Times that the registry has not reached, and times before the snapshot's.
        for time in [999, 4_999] {
            let other = StateToStore::new(&Position { time, ..position.clone() }, &registry, 7, Some(7));
            let read = State::decode(&other.state, snapshot);
            assert!(matches!(read, Err(StateError::OtherRegistry { .. })), "{read:?}");
        }
        let mut damaged = snapshot.unwrap().to_vec();
        *damaged.last_mut().unwrap() ^= 1;
        assert!(matches!(State::decode(&second.state, Some(&damaged)), Err(StateError::Registry(_))));
        assert!(matches!(State::decode(&second.state, Some(&damaged[..31])), Err(StateError::Short(_))));
    }
}

#[cfg(test)]
mod pins {
    use jurat_pins::{check, check_with, digest, pinned};

    use super::*;
    use crate::pins::{batch, proof};

    #[test]
    fn position() {
        let position = Position {
            sequence: 6,
            time: 7,
            council: vec![8],
            ending: Some(codec::decode(&pinned("ending")[0]).unwrap()),
            stamp: Some(Stamp { epoch: 9, sequence: 10, time: 11, registry: digest(12) }),
            signed: Some((13, digest(14), 15)),
            usage: None,
        };
        check("position", &[position]);
    }

    #[test]
    fn executed_batch() {
        let encode = |(batch, proof): &(Batch, CommitProof)| {
            Executed { batch: batch.clone(), proof: proof.clone(), entries: NewEntries::Copies(Vec::new()) }
                .to_record()
        };
        check_with("executed batch", &[(batch(), proof())], encode, |bytes| Executed::of_record(bytes).ok());
    }
}

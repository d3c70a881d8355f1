//! Deliberate bugs, for testing that the invariants notice them.
//!
//! They are in the harness around the nodes; the crates know nothing of them.

use jurat_codec::EntryBytes;
use jurat_config::OnDisk;
use jurat_crypto::{Digest, NetworkId};
use jurat_engine::StoredLedger;
use jurat_log::{LeafIndex, SubjectRoot, TreeSize, UnixMillis};
use jurat_member::{Appended, CheckedEntry, Frame, Ledger, LedgerError, Record, Sealed, check_entries};
use jurat_pbft::{BatchDigest, Evidence, Message, Phase, ReplicaId, Sequence, View, Vote, max_faulty};
use rand::{SeedableRng as _, rngs::StdRng};

use super::{
    plan::{Plan, Treason},
    process::Setting,
    treason::sign,
};

/// A deliberate bug in a history. It affects all members unless the description says otherwise.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Plant {
    /// Disks report that they have synced, but have not.
    LyingDisk,
    /// A node that restarts does not read its earlier votes from the journal.
    ForgottenJournal,
    /// Votes are sent before they are in the journal.
    HastyVotes,
    /// A journal is shortened to nothing.
    EmptyRotation,
    /// Member 0 takes an executed entry for a new one.
    ForgottenEntries,
    /// Member 0 appends the entries of a batch in another order.
    OtherOrder,
    /// Member 0 logs refused entries as if they had been accepted.
    UnmarkedRefusals,
    /// Member 0 keeps a checkpoint without its cosignatures.
    StrippedCheckpoint,
    /// Member 0 does not store the registry.
    ForgottenRegistry,
    /// Member 0 cosigns another root for a size that it signed before.
    SecondRoot,
    /// Evidence is made of votes that somebody else signed with a stolen key.
    StolenKey,
    /// Member 0 gives out receipts with a wrong index.
    MovedReceipts,
    /// ViewChanges are never sent.
    LostViewChanges,
    /// Complaints about a primary are never sent.
    LostComplaints,
    /// When member 0 restarts, it does not know that its council ever changed.
    ForgottenCouncil,
    /// Member 0 counts a former member's signature when it certifies a checkpoint.
    FormerCosigner,
    /// There is one traitor more than a council survives.
    TooManyTraitors,
    /// Cosignatures are never sent.
    LostCosignatures,
    /// Member 0 keeps a checkpoint with a line of a non-member.
    StrangersLine,
    /// No log accepts more than a few entries.
    FullLogs,
    /// Every frame for a traitor is sent many times.
    Echoes,
    /// Every frame of a traitor is read many times.
    Rereading,
    /// A history of another network is accepted for this one.
    OtherHistory,
    /// A node that restarts has lost the letters that it said it had.
    ForgottenLetters,
    /// A node that restarts does not know which letters it had.
    ForgottenFilings,
    /// A node says that it has a letter before its disk does.
    HastyFilings,
    /// Signatures are verified in batches whose weights are all zero.
    ZeroWeights,
    /// Entries from other members wait for a fuller batch of checks for ever.
    EndlessChecks,
    /// One of its newcomers helps a founder that tells several stories.
    Accomplice,
    /// A solo log takes every newcomer to have copied it.
    ImpatientFounder,
    /// A node ignores the history that its operator has given it.
    ForgottenHistory,
    /// A node that restarts has forgotten the links that it could not follow yet.
    ForgottenLinks,
    /// A reader verifies under the founders' keys, although it has a later history.
    ForgetfulReader,
}

/// The source of weights of [`Plant::ZeroWeights`].
pub(super) struct Zeros;

impl rand::TryRng for Zeros {
    type Error = std::convert::Infallible;

    fn try_next_u32(&mut self) -> Result<u32, Self::Error> {
        Ok(0)
    }

    fn try_next_u64(&mut self) -> Result<u64, Self::Error> {
        Ok(0)
    }

    fn try_fill_bytes(&mut self, bytes: &mut [u8]) -> Result<(), Self::Error> {
        bytes.fill(0);
        Ok(())
    }
}

impl rand::TryCryptoRng for Zeros {}

impl Plant {
    /// All bugs.
    pub const ALL: [Self; 33] = [
        Self::LyingDisk,
        Self::ForgottenJournal,
        Self::HastyVotes,
        Self::EmptyRotation,
        Self::ForgottenEntries,
        Self::OtherOrder,
        Self::UnmarkedRefusals,
        Self::StrippedCheckpoint,
        Self::ForgottenRegistry,
        Self::SecondRoot,
        Self::StolenKey,
        Self::MovedReceipts,
        Self::LostViewChanges,
        Self::LostComplaints,
        Self::ForgottenCouncil,
        Self::FormerCosigner,
        Self::TooManyTraitors,
        Self::LostCosignatures,
        Self::StrangersLine,
        Self::FullLogs,
        Self::Echoes,
        Self::Rereading,
        Self::OtherHistory,
        Self::ForgottenLetters,
        Self::ForgottenFilings,
        Self::HastyFilings,
        Self::ZeroWeights,
        Self::EndlessChecks,
        Self::Accomplice,
        Self::ImpatientFounder,
        Self::ForgottenHistory,
        Self::ForgottenLinks,
        Self::ForgetfulReader,
    ];

    /// Adds the bug to a plan.
    #[must_use]
    pub fn in_plan(self, mut plan: Plan) -> Plan {
        plan.plant = Some(self);
        if self == Self::TooManyTraitors {
            let traitors = (0..=max_faulty(plan.members)).map(|member| (member, Treason::Equivocation));
            plan.traitors = traitors.collect();
        }
        if self == Self::Accomplice {
            plan.traitors = [(0, Treason::Twins), (3, Treason::Twins)].into();
        }
        if self == Self::ZeroWeights {
            plan.traitors = [(0, Treason::Garbage)].into();
        }
        plan
    }

    pub(super) fn is_in(self, member: ReplicaId) -> bool {
        match self {
            Self::LyingDisk
            | Self::ForgottenJournal
            | Self::HastyVotes
            | Self::EmptyRotation
            | Self::StolenKey
            | Self::LostViewChanges
            | Self::LostComplaints
            | Self::LostCosignatures
            | Self::FullLogs
            | Self::Echoes
            | Self::Rereading
            | Self::ForgottenLetters
            | Self::ForgottenFilings
            | Self::HastyFilings
            | Self::ZeroWeights
            | Self::ForgottenLinks
            | Self::EndlessChecks => true,
            _ => member.0 == 0,
        }
    }

    /// Changes the data that a node finds on its disk.
    pub(super) fn tamper_with_disk(plant: Option<Self>, setting: &Setting, on_disk: &mut OnDisk) {
        match plant {
            Some(Self::ForgottenJournal) => on_disk.records.retain(|record| {
                use jurat_pbft::Record as Promise;
                // Without the other records it could not even execute its decisions.
                !matches!(
                    record,
                    Record::Consensus(Promise::Accepted(..) | Promise::Prepared(_) | Promise::ViewChange(_))
                )
            }),
            Some(Self::ForgottenLinks) => {
                on_disk.records.retain(|record| !matches!(record, Record::EarlyLink(_)));
            }
            Some(Self::ForgottenRegistry) => {
                if let (Some(state), Ok(registry)) = (&mut on_disk.state, setting.genesis.registry()) {
                    state.registry = registry;
                }
            }
            Some(Self::ForgottenCouncil) => {
                if let Some(state) = &mut on_disk.state {
                    state.position.council = Vec::new();
                }
            }
            _ => {}
        }
    }

    /// Returns true if a sealed message is sent at once.
    pub(super) fn is_hasty(plant: Option<Self>, sealed: &Sealed) -> bool {
        plant == Some(Self::HastyVotes) && matches!(sealed, Sealed::Send(..))
    }

    /// Changes the evidence that a node has found.
    pub(super) fn tamper_with_evidence(plant: Option<Self>, setting: &Setting, evidence: &mut Vec<Evidence>) {
        if plant == Some(Self::StolenKey) {
            let vote = |batch: &[u8]| {
                let (view, sequence, batch) = (View(0), Sequence(1), BatchDigest(Digest::of(batch)));
                sign(
                    setting,
                    &setting.council,
                    ReplicaId(0),
                    Vote { phase: Phase::Commit, view, sequence, batch },
                )
            };
            evidence.extend(Evidence::of_votes(&setting.council, vote(b"one"), vote(b"another")));
        }
    }

    /// Changes the receipt that a client gets.
    pub(super) fn tamper_with_receipt(plant: Option<Self>, receipt: String) -> String {
        match plant {
            Some(Self::MovedReceipts) => receipt.replacen("\nindex ", "\nindex 1", 1),
            _ => receipt,
        }
    }

    /// Returns true if a frame is never sent.
    pub(super) fn swallows(plant: Option<Self>, frame: &Frame) -> bool {
        match plant {
            Some(Self::LostViewChanges) => matches!(frame, Frame::Consensus(Message::ViewChange(_))),
            Some(Self::LostComplaints) => matches!(frame, Frame::Consensus(Message::Complaint(..))),
            Some(Self::LostCosignatures) => matches!(frame, Frame::Signatures(_) | Frame::Checkpoint(_)),
            _ => false,
        }
    }

    /// Number of times that a frame is sent again.
    pub(super) fn echoes(plant: Option<Self>) -> usize {
        if plant == Some(Self::Echoes) { 200 } else { 0 }
    }

    /// Number of times that a traitor's frame is read.
    pub(super) fn readings(plant: Option<Self>) -> usize {
        if plant == Some(Self::Rereading) { 200 } else { 1 }
    }
}

/// The log of a node, with the bugs that affect it.
#[derive(Debug)]
pub(super) struct Tampered {
    pub(super) network: NetworkId,
    pub(super) ledger: StoredLedger,
    pub(super) plant: Option<Plant>,
    /// Number of batches that the log takes for now, if its node is slow.
    pub(super) room: Option<u64>,
}

impl Ledger for Tampered {
    fn head(&self) -> (TreeSize, Digest) {
        self.ledger.head()
    }

    fn root_at(&self, size: TreeSize) -> Option<Digest> {
        self.ledger.root_at(size)
    }

    fn subjects(&self) -> SubjectRoot {
        self.ledger.subjects()
    }

    fn index_of(&self, leaf: &Digest) -> Result<Option<LeafIndex>, LedgerError> {
        match self.plant {
            Some(Plant::ForgottenEntries) => Ok(None),
            _ => self.ledger.index_of(leaf),
        }
    }

    fn may_have(&self, leaves: &[Digest]) -> Vec<bool> {
        self.ledger.may_have(leaves)
    }

    fn holds_unstored(&self) -> bool {
        self.ledger.holds_unstored()
    }

    fn entry(&self, leaf: &Digest) -> Result<Option<EntryBytes>, LedgerError> {
        self.ledger.entry(leaf)
    }

    fn append(
        &mut self,
        sequence: u64,
        time: UnixMillis,
        record: Vec<u8>,
        mut entries: Vec<CheckedEntry>,
    ) -> Result<Appended, LedgerError> {
        if self.plant == Some(Plant::FullLogs) && self.ledger.head().0.value() > 5 {
            return Err(LedgerError("the log is full".into()));
        }
        if self.plant == Some(Plant::OtherOrder) {
            entries.reverse();
        }
        if self.plant == Some(Plant::UnmarkedRefusals) {
            let unmarked = |entry: CheckedEntry| {
                let bytes = EntryBytes(jurat_log::submitted_form(&entry.bytes().0).into());
                let checked = check_entries(
                    vec![bytes],
                    self.network,
                    StdRng::seed_from_u64(0),
                    &mut jurat_crypto::KeyCache::new(),
                )
                .pop();
                // The time of ordering never passes the check.
                checked.and_then(Result::ok).unwrap_or(entry)
            };
            entries = entries.into_iter().map(unmarked).collect();
        }
        self.room = self.room.map(|batches| batches.saturating_sub(1));
        self.ledger.append(sequence, time, record, entries)
    }

    fn has_room(&self) -> bool {
        self.room != Some(0) && self.ledger.has_room()
    }

    fn record(&self, sequence: u64) -> Result<Option<Vec<u8>>, LedgerError> {
        self.ledger.record(sequence)
    }

    fn last_about(&self, subject: &Digest) -> Result<Option<EntryBytes>, LedgerError> {
        self.ledger.last_about(subject)
    }

    fn item(&self, index: LeafIndex) -> Result<EntryBytes, LedgerError> {
        self.ledger.item(index)
    }

    fn time_of(&self, index: LeafIndex) -> Option<UnixMillis> {
        self.ledger.time_of(index)
    }

    fn inclusion_proof(&self, index: LeafIndex, size: TreeSize) -> Option<jurat_log::InclusionProof> {
        self.ledger.inclusion_proof(index, size)
    }

    fn certify(&mut self, size: TreeSize, note: &str) -> Result<(), LedgerError> {
        let lines = if self.plant == Some(Plant::StrippedCheckpoint) { 2 } else { usize::MAX };
        let (text, signatures) = note.split_once("\n\n").unwrap_or((note, ""));
        let mut kept: String = signatures.split_inclusive('\n').take(lines).collect();
        if self.plant == Some(Plant::StrangersLine) {
            kept.push_str("\u{2014} stranger.example AAAAAAAA\n");
        }
        self.ledger.certify(size, &format!("{text}\n\n{kept}"))
    }

    fn certified(&self) -> TreeSize {
        self.ledger.certified()
    }

    fn certified_from(&self, size: TreeSize) -> Result<Option<String>, LedgerError> {
        self.ledger.certified_from(size)
    }
}

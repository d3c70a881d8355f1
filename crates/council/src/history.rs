//! The history of a network's councils from its genesis, each proven by the previous one. It lists current
//! and former members, and determines whose signatures count at each size of the log.

mod document;
mod step;

use jurat_crypto::VerifyingKey;
use jurat_log::{BatchStamp, BatchStampError, Checkpoint, Policy, TreeSize};
use jurat_pbft::{Council, Epoch, EpochChain, ReplicaId};
use jurat_trust::Registry;
pub use step::{EpochStep, StepError, state_digest};

use super::{
    ChangeRefusal, Genesis, GenesisError, HttpUrl, LayoutError, Member, MembershipChange, PeerAddress,
    genesis::policy_of_members,
    layout::{Reader, push_block},
};

/// Maximum size of a stored or sent history, in bytes: room for thousands of changes.
pub const MAX_HISTORY_BYTES: usize = 16 << 20;

/// A member's place in the history. Its id is never reused, and a former member can't return with the same
/// name or any of the same keys. Only the node that replaces a member may take over its name.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Seat {
    /// Id of the member.
    pub id: ReplicaId,
    /// Name and keys with which the member joined. If it has rejoined since, the council has another voting key.
    pub member: Member,
    /// Address for other members, from the member's request to join. Founders made no such request.
    pub peer: Option<PeerAddress>,
    /// URL at which the member serves the log, from its request to join.
    pub http: Option<HttpUrl>,
    /// First epoch of the membership.
    pub joined: Epoch,
    /// First epoch after the membership.
    pub left: Option<Epoch>,
}

/// An error reading or verifying a history.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum HistoryError {
    /// The history has too many bytes.
    #[error("a council's history has at most {MAX_HISTORY_BYTES} bytes, this one has {0}")]
    TooLarge(usize),
    /// The JSON is not a history.
    #[error("not a council's history: {0}")]
    Json(#[from] serde_json::Error),
    /// The genesis is invalid.
    #[error("the genesis: {0}")]
    Genesis(#[from] GenesisError),
    /// A step can't be decoded.
    #[error("the step that ends epoch {0} can't be read: {1}")]
    Layout(Epoch, LayoutError),
    /// A step does not follow from the previous ones.
    #[error("the step that ends epoch {0} is not valid: {1}")]
    Step(Epoch, Box<StepError>),
    /// The readable fields differ from the steps, or are not written in the only valid way.
    #[error("the readable fields differ from the signed steps: the file was altered")]
    Altered,
}

/// An error determining the epoch of a checkpoint.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum EpochOfError {
    /// The batch stamp is malformed.
    #[error(transparent)]
    Stamp(#[from] BatchStampError),
    /// The checkpoint belongs to an epoch that the history does not reach.
    #[error(
        "the checkpoint is of epoch {checkpoint}, and this history ends with epoch {last}: fetch a newer one \
         from a node, at /api/v1/council"
    )]
    Newer {
        /// Epoch of the checkpoint.
        checkpoint: Epoch,
        /// Last epoch of the history.
        last: Epoch,
    },
    /// The batch stamp names an epoch that differs from the one to which the size belongs.
    #[error("the checkpoint says epoch {stamp}, and a log of {size} entries is of epoch {epoch}")]
    OtherEpoch {
        /// Epoch in the checkpoint's stamp.
        stamp: Epoch,
        /// Size of the log.
        size: TreeSize,
        /// Epoch to which this size belongs.
        epoch: Epoch,
    },
    /// The checkpoint is at the end of an epoch, and the council certified a different root there.
    #[error("the checkpoint's root is not the one that the council certified for {0} entries")]
    OtherRoot(TreeSize),
    /// The members of the checkpoint's epoch make no valid policy.
    #[error(transparent)]
    Policy(#[from] GenesisError),
}

/// All councils of a network, verified from the genesis on.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CouncilHistory {
    genesis: Genesis,
    chain: EpochChain,
    steps: Vec<EpochStep>,
    /// Current and former members, ordered by id.
    seats: Vec<Seat>,
}

impl CouncilHistory {
    /// Creates the history of a network whose council has never changed.
    pub fn new(genesis: Genesis) -> Result<Self, GenesisError> {
        let chain = EpochChain::new(genesis.council()?);
        let founder = |(id, member): (u16, &Member)| Seat {
            id: ReplicaId(id),
            member: member.clone(),
            peer: None,
            http: None,
            joined: Epoch(0),
            left: None,
        };
        let seats = (0..).zip(genesis.members()).map(founder).collect();
        Ok(Self { genesis, chain, steps: Vec::new(), seats })
    }

    /// Verifies steps from the genesis on. Nothing else is needed.
    pub fn verify(
        genesis: Genesis,
        steps: impl IntoIterator<Item = EpochStep>,
    ) -> Result<Self, HistoryError> {
        let mut history = Self::new(genesis)?;
        for step in steps {
            let epoch = history.epoch();
            history.push(step).map_err(|error| HistoryError::Step(epoch, Box::new(error)))?;
        }
        Ok(history)
    }

    /// Adds the step that ends the last epoch, if it proves itself. After an error the history is unchanged.
    pub fn push(&mut self, step: EpochStep) -> Result<&Council, StepError> {
        if let Some(newcomer) = step.change.change().joins()
            && !step.change.proves_newcomer(self, &step.registry)
        {
            return Err(StepError::Unproven(newcomer.name.clone()));
        }
        self.push_executed(step)
    }

    /// Adds a step that this node has executed. Such a step may lack the proof that others need.
    pub fn push_executed(&mut self, step: EpochStep) -> Result<&Council, StepError> {
        if step.change.follow(self)? != step.link.change {
            return Err(StepError::OtherChange);
        }
        if state_digest(step.size, &step.root, &step.registry) != step.link.certificate.checkpoint.state {
            return Err(StepError::State(step.size));
        }
        if step.size <= self.steps.last().map_or(TreeSize::EMPTY, |last| last.size) {
            return Err(StepError::Size(step.size));
        }
        // A member that rejoins keeps its seat.
        let change = step.change.rejoin().is_none().then(|| step.change.change());
        let joins =
            step.change.newcomers().map(|newcomer| Ok((newcomer.member(self.genesis.origin())?, newcomer)));
        let joins: Vec<_> = joins.collect::<Result<_, _>>().map_err(ChangeRefusal::Newcomer)?;
        let next = self.chain.push_with(step.link.clone(), &step.change.companions())?;
        let epoch = next.epoch();
        if let Some(seat) =
            change.and_then(MembershipChange::leaves).and_then(|id| self.seats.get_mut(usize::from(id.0)))
        {
            seat.left = Some(epoch);
        }
        for (member, newcomer) in joins {
            self.seats.push(Seat {
                id: next.id_of(newcomer.vote()).unwrap_or_default(),
                member,
                peer: Some(newcomer.peer.clone()),
                http: Some(newcomer.http.clone()),
                joined: epoch,
                left: None,
            });
        }
        self.steps.push(step);
        Ok(self.chain.last())
    }

    /// Returns the sizes at which a node joined by a proposal without proof of its identity for others.
    #[must_use]
    pub fn unproven(&self) -> Vec<TreeSize> {
        let is_proven = |step: &&EpochStep| step.change.proves_newcomer(self, &step.registry);
        self.steps.iter().filter(|step| !is_proven(step)).map(|step| step.size).collect()
    }

    /// Adds missing proofs to the steps whose epoch ended with this registry.
    pub fn prove(&mut self, registry: &Registry) {
        let digest = registry.digest();
        for step in self.steps.iter_mut().filter(|step| step.registry == digest) {
            step.change = step.change.clone().proven_by(registry);
        }
    }

    /// The council that founded the network.
    #[must_use]
    pub const fn genesis(&self) -> &Genesis {
        &self.genesis
    }

    /// The steps between the epochs, in order.
    #[must_use]
    pub fn steps(&self) -> &[EpochStep] {
        &self.steps
    }

    /// The consensus councils with their links.
    #[must_use]
    pub const fn chain(&self) -> &EpochChain {
        &self.chain
    }

    /// Consensus council of the last epoch.
    #[must_use]
    pub fn council(&self) -> &Council {
        self.chain.last()
    }

    /// The last epoch.
    #[must_use]
    pub fn epoch(&self) -> Epoch {
        self.council().epoch()
    }
}

/// # Current and former members
impl CouncilHistory {
    /// All current and former members, ordered by id.
    pub fn seats(&self) -> impl Iterator<Item = &Seat> {
        self.seats.iter()
    }

    /// Returns the current or former member with this id.
    #[must_use]
    pub fn seat(&self, id: ReplicaId) -> Option<&Seat> {
        self.seats.get(usize::from(id.0))
    }

    /// Returns the current or former member with this link key.
    #[must_use]
    pub fn seat_with_link(&self, key: &VerifyingKey) -> Option<&Seat> {
        self.seats.iter().find(|seat| seat.member.link.key() == key)
    }

    /// Returns true if this history continues `earlier`: it has the same members and steps, and possibly more.
    #[must_use]
    pub fn continues(&self, earlier: &Self) -> bool {
        let is_same =
            |(one, other): (&Seat, &Seat)| (&one.member, one.joined) == (&other.member, other.joined);
        // A sole operator could sign a step again for another size, and later steps would still verify.
        let is_same_step = |(one, other): (&EpochStep, &EpochStep)| {
            one.link.certificate.checkpoint == other.link.certificate.checkpoint
        };
        self.genesis == earlier.genesis
            && self.steps().iter().zip(earlier.steps()).all(is_same_step)
            && self.epoch() >= earlier.epoch()
            && self.chain.council_of(earlier.epoch()) == Some(earlier.council())
            && self.seats.iter().zip(&earlier.seats).all(is_same)
    }

    /// Returns the members in an epoch, ordered by id, or nothing if the history does not reach it.
    pub fn members_of(&self, epoch: Epoch) -> impl Iterator<Item = &Seat> {
        let reached = epoch <= self.epoch();
        self.seats.iter().filter(move |seat| reached && seat.is_member_in(epoch))
    }
}

impl Seat {
    /// Returns true if the member belongs to the council in this epoch, as far as the history shows.
    #[must_use]
    pub fn is_member_in(&self, epoch: Epoch) -> bool {
        self.joined <= epoch && self.left.is_none_or(|left| epoch < left)
    }
}

/// # The signatures that count at each size of the log
impl CouncilHistory {
    /// Returns the epoch whose members sign checkpoints of this size. The last size of an epoch still belongs
    /// to it; larger sizes belong to the next.
    #[must_use]
    pub fn epoch_at(&self, size: TreeSize) -> Epoch {
        Epoch(self.steps.partition_point(|step| step.size < size) as u64)
    }

    /// Returns the epoch whose members must have signed this checkpoint. The size decides, so that former
    /// members can't sign for later states of the log. The checkpoint's own stamp must agree.
    pub fn epoch_of(&self, checkpoint: &Checkpoint) -> Result<Epoch, EpochOfError> {
        let (size, epoch) = (checkpoint.size(), self.epoch_at(checkpoint.size()));
        if let Some(stamp) = BatchStamp::of(checkpoint)? {
            let stamp = Epoch(stamp.epoch);
            if stamp > self.epoch() {
                return Err(EpochOfError::Newer { checkpoint: stamp, last: self.epoch() });
            }
            if stamp != epoch {
                return Err(EpochOfError::OtherEpoch { stamp, size, epoch });
            }
        }
        match self.steps.iter().find(|step| step.size == size) {
            Some(step) if step.root != *checkpoint.root() => Err(EpochOfError::OtherRoot(size)),
            _ => Ok(epoch),
        }
    }

    /// Returns the policy that verifies a checkpoint, and the receipts with it: that of [its epoch](Self::epoch_of).
    ///
    /// ```no_run
    /// use jurat_council::CouncilHistory;
    /// use jurat_crypto::Digest;
    /// use jurat_log::{Checkpoint, Note, Receipt, verify_receipt};
    /// use std::fs;
    ///
    /// let history = CouncilHistory::from_json(&fs::read("council.json")?)?;
    /// let receipt = fs::read("report.txt.jurat")?;
    /// let note = Note::parse(Receipt::parse(&receipt)?.checkpoint().as_bytes())?;
    /// let policy = history.policy_for(&Checkpoint::parse(note.text())?)?;
    /// verify_receipt(&receipt, &Digest::of(&fs::read("report.txt")?), &policy)?;
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// The keys of an ended epoch may have leaked since. `jurat-verify` also asks the log whether it has the entry.
    pub fn policy_for(&self, checkpoint: &Checkpoint) -> Result<Policy, EpochOfError> {
        let members = self.members_of(self.epoch_of(checkpoint)?);
        Ok(policy_of_members(members.map(|seat| (&seat.member, seat.http.as_ref().map(HttpUrl::as_str))))?)
    }

    /// Returns the policy that verifies receipts of an epoch, or `None` if the history does not reach it.
    pub fn policy_of(&self, epoch: Epoch) -> Result<Option<Policy>, GenesisError> {
        self.policy_with(epoch, |_| None)
    }

    /// Like [`policy_of`](Self::policy_of), with the founders' URLs. The history lacks them, and verification
    /// doesn't need them.
    pub fn policy_with(
        &self,
        epoch: Epoch,
        url_of: impl Fn(&Member) -> Option<String>,
    ) -> Result<Option<Policy>, GenesisError> {
        if epoch > self.epoch() {
            return Ok(None);
        }
        let members = self.members_of(epoch).map(|seat| {
            let url = seat.http.as_ref().map(ToString::to_string);
            (&seat.member, url.or_else(|| url_of(&seat.member)))
        });
        let members: Vec<_> = members.collect();
        policy_of_members(members.iter().map(|(member, url)| (*member, url.as_deref()))).map(Some)
    }

    /// Checks that a valid policy exists for the last council with the joining nodes and without the leaving
    /// member.
    pub(super) fn check_policy_with(
        &self,
        joining: &[(Member, &HttpUrl)],
        leaves: Option<ReplicaId>,
    ) -> Result<(), GenesisError> {
        let stays = self.members_of(self.epoch()).filter(|seat| Some(seat.id) != leaves);
        let stays = stays.map(|seat| (&seat.member, seat.http.as_ref().map(HttpUrl::as_str)));
        let joins = joining.iter().map(|(member, http)| (member, Some(http.as_str())));
        policy_of_members(stays.chain(joins)).map(drop)
    }
}

/// # The stored form
impl CouncilHistory {
    /// Encodes the steps with the layout in `docs/formats.md`. The genesis is stored separately.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let mut out = Vec::new();
        for step in &self.steps {
            push_block(&mut out, &step.encode());
        }
        out
    }

    /// Decodes and verifies the steps of the network that begins with this genesis.
    pub fn decode(genesis: Genesis, bytes: &[u8]) -> Result<Self, HistoryError> {
        Self::decode_with(genesis, bytes, |history, step| history.push(step).map(drop))
    }

    /// Decodes steps that this node has executed and stored. Such steps may lack the proofs that others need.
    pub fn decode_executed(genesis: Genesis, bytes: &[u8]) -> Result<Self, HistoryError> {
        Self::decode_with(genesis, bytes, |history, step| history.push_executed(step).map(drop))
    }

    fn decode_with(
        genesis: Genesis,
        bytes: &[u8],
        push: impl Fn(&mut Self, EpochStep) -> Result<(), StepError>,
    ) -> Result<Self, HistoryError> {
        if bytes.len() > MAX_HISTORY_BYTES {
            return Err(HistoryError::TooLarge(bytes.len()));
        }
        let mut history = Self::new(genesis)?;
        let mut reader = Reader::new(bytes);
        while !reader.is_empty() {
            let epoch = history.epoch();
            let step = reader.part("step").and_then(EpochStep::decode);
            let step = step.map_err(|error| HistoryError::Layout(epoch, error))?;
            push(&mut history, step).map_err(|error| HistoryError::Step(epoch, Box::new(error)))?;
        }
        Ok(history)
    }
}

//! Epochs: each council is derived from the previous one, and anyone can verify this from the first council
//! on.

use alloc::vec::Vec;

use jurat_crypto::VerifyingKey;
use serde::{Deserialize, Serialize};

use crate::{
    CertificateError, CheckpointCertificate, Council, CouncilError, DecodeError, Epoch, ReplicaId, Sequence,
    bytes::{Read, Reader},
};

/// The change between a council and the next one.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(from = "StoredChange", into = "StoredChange")]
#[non_exhaustive]
pub enum Change {
    /// A member with this voting key joins. A council of one gains two *companions* with it: see
    /// [`EpochLink::verify_with`].
    Add(VerifyingKey),
    /// A member leaves.
    Remove(ReplicaId),
    /// A member leaves, and another joins in its place with the next id. The council keeps its size, so that
    /// replacing a dead member never needs more votes than are available.
    Replace {
        /// The member that leaves.
        leave: ReplicaId,
        /// The voting key of the member that joins.
        join: VerifyingKey,
    },
    /// A member keeps its id and gets a new voting key. Nobody leaves or joins.
    Renew {
        /// The member.
        member: ReplicaId,
        /// Its new voting key.
        key: VerifyingKey,
    },
}

impl Change {
    /// Returns the member that gets a new voting key, with that key.
    #[must_use]
    pub const fn renews(&self) -> Option<(ReplicaId, &VerifyingKey)> {
        if let Self::Renew { member, key } = self { Some((*member, key)) } else { None }
    }

    /// Id of the leaving member.
    #[must_use]
    pub const fn leaves(&self) -> Option<ReplicaId> {
        match self {
            Self::Add(_) | Self::Renew { .. } => None,
            Self::Remove(leave) | Self::Replace { leave, .. } => Some(*leave),
        }
    }

    /// Voting key of the joining member.
    #[must_use]
    pub const fn joins(&self) -> Option<&VerifyingKey> {
        match self {
            Self::Remove(_) | Self::Renew { .. } => None,
            Self::Add(join) | Self::Replace { join, .. } => Some(join),
        }
    }
}

/// The bit in the leaving id that marks a stored replacement as a renewal. No member's id has it.
pub(crate) const RENEWAL: u16 = 1 << 15;

/// A [`Change`] as journals and frames have it.
#[derive(Serialize, Deserialize)]
#[serde(rename = "Change")]
enum StoredChange {
    Add(VerifyingKey),
    Remove(ReplicaId),
    Replace { leave: ReplicaId, join: VerifyingKey },
}

impl From<Change> for StoredChange {
    fn from(change: Change) -> Self {
        match change {
            Change::Add(key) => Self::Add(key),
            Change::Remove(member) => Self::Remove(member),
            Change::Replace { leave, join } => Self::Replace { leave, join },
            Change::Renew { member, key } => {
                Self::Replace { leave: ReplicaId(member.0 | RENEWAL), join: key }
            }
        }
    }
}

impl From<StoredChange> for Change {
    fn from(change: StoredChange) -> Self {
        match change {
            StoredChange::Add(key) => Self::Add(key),
            StoredChange::Remove(member) => Self::Remove(member),
            StoredChange::Replace { leave: ReplicaId(marked @ RENEWAL..), join } => {
                Self::Renew { member: ReplicaId(marked - RENEWAL), key: join }
            }
            StoredChange::Replace { leave, join } => Self::Replace { leave, join },
        }
    }
}

/// An error applying a change to a council.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, thiserror::Error)]
#[non_exhaustive]
pub enum ChangeError {
    /// The result would not be a valid council.
    #[error(transparent)]
    Council(#[from] CouncilError),
    /// The leaving replica is not a member.
    #[error("replica {0} is not a member of this council")]
    NoSuchMember(ReplicaId),
    /// No ids are left, because 32767 members have joined since the network began.
    #[error("no id is left for another member")]
    NoMoreIds,
    /// The epoch would end before it begins.
    #[error("an epoch that begins after sequence {previous} can't end with sequence {base}")]
    Backwards {
        /// Last sequence of the epoch.
        base: Sequence,
        /// Last sequence of the previous epoch.
        previous: Sequence,
    },
}

/// Proof of the end of an epoch: the change made by its last batch, and the old council's certificate for the
/// checkpoint after this batch, which names the new council.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct EpochLink {
    /// The change.
    pub change: Change,
    /// Certificate for the last checkpoint of the epoch.
    pub certificate: CheckpointCertificate,
}

/// An error verifying a link between two councils.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, thiserror::Error)]
#[non_exhaustive]
pub enum LinkError {
    /// The change can't be applied.
    #[error(transparent)]
    Change(#[from] ChangeError),
    /// The certificate is invalid.
    #[error("the link's certificate: {0}")]
    Certificate(#[from] CertificateError),
    /// The certificate names no next council, or one that the change does not lead to.
    #[error("the certificate at sequence {0} does not name the council that the link leads to")]
    OtherCouncil(Sequence),
}

impl EpochLink {
    /// Last sequence of the epoch.
    #[must_use]
    pub const fn sequence(&self) -> Sequence {
        self.certificate.checkpoint.sequence
    }

    /// Verifies the link against the council whose epoch it ends, and returns the next council.
    pub fn verify(&self, council: &Council) -> Result<Council, LinkError> {
        self.verify_with(council, &[])
    }

    /// Like [`verify`](Self::verify), for a link by which a council of one grows. The link lists only the first new
    /// member. The application knows the keys of its companions, and the certificate has the digest of all.
    pub fn verify_with(&self, council: &Council, companions: &[VerifyingKey]) -> Result<Council, LinkError> {
        let next = council.successor_with(&self.change, companions, self.sequence())?;
        if self.certificate.checkpoint.next != Some(*next.digest()) {
            return Err(LinkError::OtherCouncil(self.sequence()));
        }
        self.certificate.verify(council)?;
        Ok(next)
    }

    /// Encodes the link with the layout in `docs/formats.md`.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let mut out = Vec::new();
        match &self.change {
            Change::Add(key) => {
                out.push(1);
                out.extend_from_slice(key.as_bytes());
            }
            Change::Remove(id) => {
                out.push(2);
                out.extend_from_slice(&id.0.to_be_bytes());
            }
            Change::Replace { leave: id, join: key } | Change::Renew { member: id, key } => {
                out.push(if self.change.renews().is_some() { 4 } else { 3 });
                out.extend_from_slice(&id.0.to_be_bytes());
                out.extend_from_slice(key.as_bytes());
            }
        }
        self.certificate.layout(&mut out);
        out
    }

    /// Decodes the layout strictly: a decoded link encodes to the same bytes.
    pub fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        let mut reader = Reader::new(bytes);
        let change = match reader.u8("kind")? {
            1 => Change::Add(reader.key("key")?),
            2 => Change::Remove(reader.replica()?),
            kind @ (3 | 4) => match (reader.replica()?, reader.key("key")?) {
                (ReplicaId(RENEWAL..), _) => return Err(DecodeError::Unknown(kind)),
                (leave, join) if kind == 3 => Change::Replace { leave, join },
                (member, key) => Change::Renew { member, key },
            },
            unknown => return Err(DecodeError::Unknown(unknown)),
        };
        let certificate = reader.certificate()?;
        reader.end()?;
        Ok(Self { change, certificate })
    }
}

/// All councils of a network, each proven by the previous one.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct EpochChain {
    first: Council,
    later: Vec<(EpochLink, Council)>,
}

impl EpochChain {
    /// Creates a chain with only the first council.
    #[must_use]
    pub const fn new(first: Council) -> Self {
        Self { first, later: Vec::new() }
    }

    /// Verifies links from the first council on. Nothing else is needed.
    pub fn verify(first: Council, links: impl IntoIterator<Item = EpochLink>) -> Result<Self, LinkError> {
        let mut chain = Self::new(first);
        for link in links {
            chain.push(link)?;
        }
        Ok(chain)
    }

    /// Adds the link that ends the last epoch. After an error the chain is unchanged.
    pub fn push(&mut self, link: EpochLink) -> Result<&Council, LinkError> {
        self.push_with(link, &[])
    }

    /// Like [`push`](Self::push), with the [companions](EpochLink::verify_with) of the member that joins.
    pub fn push_with(&mut self, link: EpochLink, companions: &[VerifyingKey]) -> Result<&Council, LinkError> {
        let council = link.verify_with(self.last(), companions)?;
        self.later.push((link, council));
        Ok(self.last())
    }

    /// The council of the last epoch.
    #[must_use]
    pub fn last(&self) -> &Council {
        self.later.last().map_or(&self.first, |(_, council)| council)
    }

    /// All councils, from the first to the last.
    pub fn councils(&self) -> impl DoubleEndedIterator<Item = &Council> {
        core::iter::once(&self.first).chain(self.later.iter().map(|(_, council)| council))
    }

    /// Returns the council of an epoch, or `None` if the chain does not reach it.
    #[must_use]
    pub fn council_of(&self, epoch: Epoch) -> Option<&Council> {
        self.councils().find(|council| council.epoch() == epoch)
    }

    /// Returns the council that decides at a sequence, whose commit proofs are valid there. The result may be
    /// wrong if the chain lacks later links.
    #[must_use]
    pub fn council_at(&self, sequence: Sequence) -> &Council {
        self.councils().rev().find(|council| council.base() < sequence).unwrap_or(&self.first)
    }

    /// Returns the links that end their epochs at this sequence or later. A replica that has executed
    /// everything before this sequence may need them.
    pub fn links_from(&self, sequence: Sequence) -> impl Iterator<Item = &EpochLink> {
        self.later.iter().map(|(link, _)| link).filter(move |link| link.sequence() >= sequence)
    }
}

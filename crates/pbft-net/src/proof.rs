//! Proofs that an update was ordered, which anyone can verify offline.

use std::sync::Arc;

use jurat_crypto::{ByteReader, Digest, Signature};
use jurat_pbft::{
    Batch, BatchTime, CertificateError, CommitProof, EpochChain, EpochLink, ReplicaId, RequestDigest,
    Sequence, StatementError, View,
};
use serde::{Deserialize, Serialize, de::DeserializeOwned};

use crate::{
    Cluster, ProofError, VerifyingKey,
    bundle::{Operation, Summary},
    cluster::extend_chain,
    layout::{push_count, push_part, read_digest, read_list},
    nesting,
};

const LABEL: &[u8] = b"jurat/v1/pbft-net/proof\n";

/// The place of an update in the total order. Positions compare in that order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Position {
    /// Sequence number of the batch, from 1.
    pub sequence: u64,
    /// Index of the update's bundle in the batch. A bundle holds updates that one member submitted together.
    pub bundle: usize,
    /// Index of the update in its bundle.
    pub index: usize,
}

impl Position {
    /// The lowest position that an update can have.
    pub const FIRST: Self = Self::new(1, 0, 0);

    /// Creates a position, for example from a stored cursor.
    pub const fn new(sequence: u64, bundle: usize, index: usize) -> Self {
        Self { sequence, bundle, index }
    }
}

/// The facts that a verified [`Proof`] shows about its update.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct ProofDetails {
    /// The update's place in the total order.
    pub position: Position,
    /// Time of the update's batch, in milliseconds since the Unix epoch. A faulty primary can
    /// [move it](crate#time-and-deadlines) up to 30 s ahead, or up to 90 s behind.
    pub unix_millis: u64,
    /// Key of the member that submitted the update.
    pub submitter: VerifyingKey,
    /// Keys of the members whose votes the proof has.
    pub signers: Vec<VerifyingKey>,
}

/// Proof that a quorum ordered an update at a position. It contains the update, in the bytes that were ordered.
///
/// It covers neither the output nor that the update was applied. A faulty primary can order an update a second time, or
/// one of its own under a used counter. All members skip those.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Proof {
    pub(crate) bundle: Arc<BundleProof>,
    pub(crate) index: usize,
    pub(crate) operation: Vec<u8>,
}

/// The part of a proof that all updates of a bundle share.
#[derive(PartialEq, Eq, Debug)]
pub(crate) struct BundleProof {
    pub(crate) links: Vec<EpochLink>,
    pub(crate) batch: Batch,
    /// The votes, which always name the digest of `batch`.
    pub(crate) commit: CommitProof,
    pub(crate) summary: Summary,
}

impl Proof {
    /// Verifies that the cluster ordered this update, and returns its position. `U` must be the cluster's
    /// [`StateMachine::Update`](crate::StateMachine::Update).
    ///
    /// Once a member was replaced, see [`Cluster::learn`].
    pub fn verify<U>(&self, cluster: &Cluster, update: &U) -> Result<Position, ProofError>
    where
        U: DeserializeOwned + PartialEq,
    {
        // Equal updates may have different encodings, as with a `HashMap`, so their values are compared.
        let (ordered, position) = self.verified_update::<U>(cluster)?;
        if ordered == *update { Ok(position) } else { Err(ProofError::OtherUpdate) }
    }

    /// Verifies the proof like [`verify`](Self::verify), and returns its update instead of comparing it.
    pub fn verified_update<U: DeserializeOwned>(
        &self,
        cluster: &Cluster,
    ) -> Result<(U, Position), ProofError> {
        let (position, _) = self.verify_order(cluster)?;
        // Only bytes that a quorum has signed reach the application's decoder.
        let Some(Operation::Update(bytes)) = Operation::decode(&self.operation) else {
            return Err(ProofError::OtherUpdate);
        };
        let update = nesting::decode_update(bytes).map_err(|_| ProofError::OtherUpdate)?;
        Ok((update, position))
    }

    /// Verifies the proof for whichever update it contains, and returns that update's time, submitter and signers.
    pub fn verified_details(&self, cluster: &Cluster) -> Result<ProofDetails, ProofError> {
        let (position, chain) = self.verify_order(cluster)?;
        let BundleProof { batch, commit, summary, .. } = &*self.bundle;
        // A faulty primary can order the bundle of a former member.
        let key = |member| {
            let key = chain.councils().find_map(|council| council.key(member));
            key.copied().ok_or(CertificateError::from(StatementError::Stranger(member)))
        };
        Ok(ProofDetails {
            position,
            unix_millis: batch.time.0,
            submitter: key(summary.origin)?,
            signers: commit.commits.iter().map(|(signer, _)| key(*signer)).collect::<Result<_, _>>()?,
        })
    }

    /// Verifies that the operation was ordered, and returns its position with all known councils.
    fn verify_order(&self, cluster: &Cluster) -> Result<(Position, EpochChain), ProofError> {
        let BundleProof { links, commit, summary, .. } = &*self.bundle;
        if summary.operations.get(self.index) != Some(&Digest::of(&self.operation)) {
            return Err(ProofError::OtherUpdate);
        }
        let position = self.position().ok_or(ProofError::OtherUpdate)?;
        let mut chain = cluster.known.clone();
        extend_chain(&mut chain, links)?;
        commit.verify(chain.council_at(commit.sequence))?;
        Ok((position, chain))
    }

    /// Returns the position that the proof claims, unless its batch lacks its bundle.
    pub(crate) fn position(&self) -> Option<Position> {
        let BundleProof { batch, commit, summary, .. } = &*self.bundle;
        let request = summary.digest();
        let bundle = batch.requests.iter().position(|other| *other == request)?;
        Some(Position::new(commit.sequence.0, bundle, self.index))
    }

    pub(crate) fn links(&self) -> &[EpochLink] {
        &self.bundle.links
    }

    /// Encodes the proof with the layout in `docs/formats.md`.
    pub fn to_bytes(&self) -> Vec<u8> {
        let BundleProof { links, batch, commit, summary } = &*self.bundle;
        let mut out = LABEL.to_vec();
        push_count(&mut out, links.len());
        for link in links {
            push_part(&mut out, &link.encode());
        }
        out.extend(batch.time.0.to_be_bytes());
        push_count(&mut out, batch.requests.len());
        out.extend(batch.requests.iter().flat_map(|request| request.0.as_bytes()));
        out.extend(commit.view.0.to_be_bytes());
        out.extend(commit.sequence.0.to_be_bytes());
        push_count(&mut out, commit.commits.len());
        for (signer, signature) in &commit.commits {
            out.extend(signer.0.to_be_bytes());
            out.extend(signature.to_bytes());
        }
        out.extend(summary.origin.0.to_be_bytes());
        out.extend(summary.counter.to_be_bytes());
        push_count(&mut out, summary.operations.len());
        out.extend(summary.operations.iter().flat_map(Digest::as_bytes));
        push_count(&mut out, self.index);
        push_part(&mut out, &self.operation);
        out
    }

    /// Decodes a proof without verifying it.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, ProofError> {
        Self::read(bytes).ok_or(ProofError::Malformed)
    }

    fn read(bytes: &[u8]) -> Option<Self> {
        let reader = &mut ByteReader(bytes.strip_prefix(LABEL)?);
        let links = read_list(reader, |reader| EpochLink::decode(reader.part()?).ok())?;
        let batch = Batch {
            time: BatchTime(reader.u64()?),
            requests: read_list(reader, |reader| read_digest(reader).map(RequestDigest))?,
        };
        let commit = CommitProof {
            view: View(reader.u64()?),
            sequence: Sequence(reader.u64()?),
            batch: batch.digest(),
            commits: read_list(reader, |reader| {
                Some((ReplicaId(reader.u16()?), Signature::from_bytes(*reader.array()?)))
            })?,
        };
        let summary = Summary {
            origin: ReplicaId(reader.u16()?),
            counter: u128::from_be_bytes(*reader.array()?),
            operations: read_list(reader, read_digest)?,
        };
        let index = usize::try_from(reader.u32()?).ok()?;
        let operation = reader.part()?.to_vec();
        reader.end()?;
        Some(Self { bundle: Arc::new(BundleProof { links, batch, commit, summary }), index, operation })
    }
}

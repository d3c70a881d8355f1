//! Receipts that an update was applied with an output, which anyone can verify offline.

use std::sync::Arc;

use jurat_crypto::{ByteReader, Digest, Domain, Signature, SigningKey};
use jurat_pbft::{
    CertificateError, Council, Decision, EpochLink, ReplicaId, RequestDigest, Sequence, Signatures,
    StatementError,
};
use serde::de::DeserializeOwned;

use crate::{
    Cluster, Position, ReceiptError, VerifyingKey,
    cluster::extend_or_confirm,
    layout::{push_count, push_part, read_digest, read_list},
    nesting,
    output_tree::Branch,
};

const LABEL: &[u8] = b"jurat/v1/pbft-net/receipt\n";
const SIGNATURE: Domain = Domain::new("jurat/v1/pbft-net/outputs");

/// The statement that a member signs about a bundle that it has applied.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Outcome {
    pub(crate) sequence: Sequence,
    /// Index of the bundle in its batch.
    pub(crate) bundle: u32,
    pub(crate) unix_millis: u64,
    /// Root of the tree over the bundle's updates and outputs.
    pub(crate) root: Digest,
}

impl Outcome {
    /// Describes a bundle of a decided batch. Of equal bundles in a batch, only the first is applied.
    pub(crate) fn new(decision: &Decision, bundle: &RequestDigest, root: Digest) -> Option<Self> {
        let (bundle, _) = (0..).zip(&decision.batch.requests).find(|(_, digest)| *digest == bundle)?;
        Some(Self { sequence: decision.sequence, bundle, unix_millis: decision.time.0, root })
    }

    /// Signs as a member of the council that has decided the batch.
    pub(crate) fn sign(&self, key: &SigningKey, council: &Council) -> Signature {
        SIGNATURE.sign(key, council.network(), &self.body(council))
    }

    /// Verifies a member's signature, and returns its key.
    pub(crate) fn verify(
        &self,
        council: &Council,
        signer: ReplicaId,
        signature: &Signature,
    ) -> Result<VerifyingKey, StatementError> {
        let key = council.key(signer).ok_or(StatementError::Stranger(signer))?;
        let verified = SIGNATURE.verify(key, council.network(), &self.body(council), signature);
        verified.map(|()| *key).map_err(|_| StatementError::BadSignature(signer))
    }

    fn body(&self, council: &Council) -> Vec<u8> {
        [council.digest().as_bytes(), &self.place()[..], self.root.as_bytes()].concat()
    }

    fn place(&self) -> Vec<u8> {
        [&self.sequence.0.to_be_bytes()[..], &self.bundle.to_be_bytes(), &self.unix_millis.to_be_bytes()]
            .concat()
    }
}

/// The part of a receipt that all updates of a bundle share.
#[derive(PartialEq, Eq, Debug)]
pub(crate) struct SignedOutcome {
    pub(crate) links: Vec<EpochLink>,
    pub(crate) outcome: Outcome,
    pub(crate) signatures: Signatures,
}

/// A quorum's statement that an update was applied at a position and time, with an output. It contains that update and
/// output, and shows no other. The README has [the details](crate#what-others-can-learn).
///
/// One update can have many different receipts, so tell updates apart by their [`Position`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Receipt {
    pub(crate) bundle: Arc<SignedOutcome>,
    /// A branch that leads to the root in `bundle`.
    pub(crate) branch: Branch,
}

/// The content of a verified [`Receipt`].
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Verified<U, O> {
    /// The update that was applied.
    pub update: U,
    /// The value that [`StateMachine::apply`](crate::StateMachine::apply) returned for it.
    pub output: O,
    /// The update's place in the total order.
    pub position: Position,
    /// Time of the update's batch, in milliseconds since the Unix epoch.
    ///
    /// The signers vouch that `apply` got this time, and not that it is exact. A faulty primary can date a batch 30 s
    /// ahead, or behind by 30 s plus the view timeout. The README says
    /// [what a deadline should allow for](crate#time-and-deadlines).
    pub unix_millis: u64,
    /// Keys of the members that have signed.
    pub signers: Vec<VerifyingKey>,
}

impl Receipt {
    /// Verifies that the cluster applied this update, and returns the receipt's content. `U` and `O` must be the cluster's
    /// [`Update`](crate::StateMachine::Update) and [`Output`](crate::StateMachine::Output). A receipt does not name them.
    ///
    /// Once a member was replaced, see [`Cluster::learn_from_receipt`].
    pub fn verify<U: DeserializeOwned + PartialEq, O: DeserializeOwned>(
        &self,
        cluster: &Cluster,
        update: &U,
    ) -> Result<Verified<U, O>, ReceiptError> {
        let verified = self.verified_content(cluster)?;
        if verified.update == *update { Ok(verified) } else { Err(ReceiptError::OtherUpdate) }
    }

    /// Verifies the receipt like [`verify`](Self::verify), for whichever update it contains. This serves third parties.
    pub fn verified_content<U: DeserializeOwned, O: DeserializeOwned>(
        &self,
        cluster: &Cluster,
    ) -> Result<Verified<U, O>, ReceiptError> {
        let SignedOutcome { links, outcome, signatures } = &*self.bundle;
        let mut chain = cluster.known.clone();
        extend_or_confirm(&mut chain, links)?;
        let council = chain.council_at(outcome.sequence);
        let signers = verify_quorum(outcome, council, signatures)?;
        // Replaced keys may have leaked, so they could sign anything. Of f + 1 others, one is honest.
        let current = signatures.iter().filter(|(signer, _)| chain.last().contains(*signer));
        if current.count() <= council.max_faulty() {
            return Err(ReceiptError::ReplacedSigners);
        }

        // Only bytes that a quorum has signed reach the application's decoders.
        let Branch { update, output, .. } = &self.branch;
        Ok(Verified {
            update: nesting::decode_update(update).map_err(|_| ReceiptError::OtherType)?,
            output: jurat_codec::decode(output).map_err(|_| ReceiptError::OtherType)?,
            position: self.position(),
            unix_millis: outcome.unix_millis,
            signers,
        })
    }

    pub(crate) fn position(&self) -> Position {
        let outcome = &self.bundle.outcome;
        Position::new(outcome.sequence.0, outcome.bundle as usize, usize::from(self.branch.index))
    }

    /// Encodes the receipt with the layout in `docs/formats.md`.
    pub fn to_bytes(&self) -> Vec<u8> {
        let SignedOutcome { links, outcome, signatures } = &*self.bundle;
        let Branch { index, salt, siblings, update, output } = &self.branch;
        let mut out = LABEL.to_vec();
        push_count(&mut out, links.len());
        for link in links {
            push_part(&mut out, &link.encode());
        }
        out.extend(outcome.place());
        push_count(&mut out, signatures.len());
        for (signer, signature) in signatures {
            out.extend(signer.0.to_be_bytes());
            out.extend(signature.to_bytes());
        }
        out.push(*index);
        out.extend(salt.as_bytes());
        out.extend(siblings.iter().flat_map(Digest::as_bytes));
        push_part(&mut out, update);
        push_part(&mut out, output);
        out
    }

    /// Decodes a receipt without verifying it.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, ReceiptError> {
        Self::read(bytes).ok_or(ReceiptError::Malformed)
    }

    fn read(bytes: &[u8]) -> Option<Self> {
        let reader = &mut ByteReader(bytes.strip_prefix(LABEL)?);
        let links = read_list(reader, |reader| EpochLink::decode(reader.part()?).ok())?;
        let sequence = Sequence(reader.u64()?);
        let bundle = reader.u32()?;
        let unix_millis = reader.u64()?;
        let signatures = read_list(reader, |reader| {
            Some((ReplicaId(reader.u16()?), Signature::from_bytes(*reader.array()?)))
        })?;
        let index = reader.u8()?;
        let salt = read_digest(reader)?;
        let mut siblings = [salt; _];
        for sibling in &mut siblings {
            *sibling = read_digest(reader)?;
        }
        let branch = Branch {
            index,
            salt,
            siblings,
            update: reader.part()?.to_vec(),
            output: reader.part()?.to_vec(),
        };
        reader.end()?;
        let outcome = Outcome { sequence, bundle, unix_millis, root: branch.root() };
        Some(Self { bundle: Arc::new(SignedOutcome { links, outcome, signatures }), branch })
    }
}

/// Verifies that a quorum has signed, each member once, and returns the signers' keys.
fn verify_quorum(
    outcome: &Outcome,
    council: &Council,
    signatures: &Signatures,
) -> Result<Vec<VerifyingKey>, CertificateError> {
    if let Some(pair) = signatures.windows(2).find(|pair| pair[0].0 >= pair[1].0) {
        return Err(CertificateError::Unordered(pair[1].0));
    }
    if signatures.len() < council.quorum() {
        return Err(CertificateError::TooFew { have: signatures.len(), need: council.quorum() });
    }
    signatures.iter().map(|(signer, signature)| Ok(outcome.verify(council, *signer, signature)?)).collect()
}

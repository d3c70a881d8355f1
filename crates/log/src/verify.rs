//! Offline verification of receipts and subject proofs against a policy.

use alloc::boxed::Box;
use core::fmt;

use jurat_crypto::{Digest, Vkey};

use crate::{
    Attestation, BatchStamp, BatchStampError, Checkpoint, Endorsement, EndorsementError, Entry,
    EnvelopeError, LeafIndex, Note, NoteError, Policy, ProofError, Receipt, ReceiptError, Statement,
    StatementError, Subject, SubjectEntries, SubjectProof, SubjectProofError, SubjectRoot,
    policy::CouncilWeakness, validate_attestation,
};

/// A verified receipt: the facts that it proves under the given policy.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Verified {
    /// The attestor. The key has signed; the name is signed only if [`name_is_signed`](Self::name_is_signed).
    pub attestor: Vkey,
    /// The attested statement.
    pub statement: Statement,
    /// The statement's subject that matches the file.
    pub subject: Subject,
    /// Position of the entry in the log.
    pub index: LeafIndex,
    /// Hash of the entry as a leaf of the tree.
    pub leaf_hash: Digest,
    /// The checkpoint with its signers, and the time of each cosignature.
    pub endorsement: Endorsement,
    /// The batch that completed the checkpoint's tree, if the log is a council's and a quorum of its members
    /// [agreed](Endorsement::extensions_agreed) on the batch. The entry was ordered in this batch or earlier.
    pub batch: Option<BatchStamp>,
}

/// A verified subject proof: the facts that it proves under the given policy.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct VerifiedSubject {
    /// The entries that name the file's digest; `None` if there were none when the log had the checkpoint's
    /// size.
    pub entries: Option<SubjectEntries>,
    /// The checkpoint with its signers, and the time of each cosignature.
    pub endorsement: Endorsement,
    /// The batch that completed the checkpoint's tree, if the log is a council's.
    pub batch: Option<BatchStamp>,
}

/// A verified receipt of an entry of which only the leaf hash is known.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct VerifiedLeaf {
    /// Position of the entry in the log.
    pub index: LeafIndex,
    /// The checkpoint with its signers, and the time of each cosignature.
    pub endorsement: Endorsement,
    /// The batch that completed the checkpoint's tree, if the log is a council's and a quorum of its members
    /// [agreed](Endorsement::extensions_agreed) on the batch. The entry was ordered in this batch or earlier.
    pub batch: Option<BatchStamp>,
}

/// The checks of a receipt, in the order in which they are made.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[non_exhaustive]
pub enum Check {
    /// The file is a receipt with a checkpoint.
    Receipt,
    /// The receipt contains an attestation that the log would accept.
    Attestation,
    /// The attestor has signed the attestation.
    AttestorSignature,
    /// The attestation is about the given file.
    Subject,
    /// The entry is in the checkpoint's tree, or proven by the checkpoint's subject map.
    Inclusion,
    /// The log has signed the checkpoint.
    LogSignature,
    /// A quorum has cosigned the checkpoint.
    Quorum,
    /// The policy is strong enough to make a fork impossible.
    Policy,
}

/// An error verifying a receipt or a subject proof.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Failed {
    /// The bytes are not a receipt.
    #[error(transparent)]
    Receipt(#[from] ReceiptError),
    /// The receipt's checkpoint is not a note.
    #[error("the receipt's checkpoint is not a signed note: {0}")]
    Note(#[from] NoteError),
    /// The extra data is not an envelope.
    #[error("the receipt's attestation can't be read: {0}")]
    Envelope(#[from] EnvelopeError),
    /// The envelope is not in its canonical form.
    #[error("the receipt's attestation is not in its canonical form; the receipt was altered")]
    NotCanonical,
    /// The log would not accept the attestation.
    #[error(transparent)]
    Statement(#[from] StatementError),
    /// The attestor's signature does not verify.
    #[error("the attestor's signature does not verify under the key of {0}")]
    AttestorSignature(Box<Vkey>),
    /// The attestation is about other files.
    #[error(
        "the file has changed, or the attestation is not about this file, whose SHA-256 digest is {sha256}"
    )]
    Subject {
        /// The file's digest.
        sha256: Digest,
        /// Number of subjects in the attestation.
        subjects: usize,
    },
    /// The entry is not in the checkpoint's tree.
    #[error("the entry is not in the checkpoint's tree: {0}")]
    Inclusion(#[from] ProofError),
    /// The subject proof is malformed or doesn't lead to the root in the checkpoint.
    #[error(transparent)]
    SubjectProof(#[from] SubjectProofError),
    /// The subject proof is about another file.
    #[error("the proof is about another file, whose SHA-256 digest is {proven}; this one's is {sha256}")]
    OtherSubject {
        /// The file's digest.
        sha256: Digest,
        /// Digest that the proof is about.
        proven: Digest,
    },
    /// The checkpoint lacks signatures that the policy demands.
    #[error(transparent)]
    Endorsement(#[from] EndorsementError),
    /// The checkpoint's batch stamp is malformed.
    #[error(transparent)]
    BatchStamp(#[from] BatchStampError),
    /// The proof depends on an extension line that too few of the log's members have signed.
    #[error(
        "the policy can't prove what the log has about a file: only cosignatures (type 0x04) by a quorum of the \
         log's own members cover that, and the policy asks for others; verify with the council's own policy"
    )]
    NotAgreed,
    /// The policy requires no cosignature at all.
    #[error("the policy says `quorum none`: without cosigners a log can show everyone another root")]
    NoQuorumRule,
    /// The policy is too weak for the council that it lists.
    #[error(transparent)]
    Weak(#[from] CouncilWeakness),
}

/// Verifies that the attestation in a receipt is about the file with this SHA-256 digest and is in a log that
/// the policy trusts. The result depends only on the arguments; no network or clock is needed.
pub fn verify_receipt(receipt: &[u8], sha256: &Digest, policy: &Policy) -> Result<Verified, Failed> {
    verify_receipt_with(receipt, sha256, policy, &|note| policy.check(note))
}

/// Like [`verify_receipt`], for a caller that caches verified notes. `check` must return the result of [`Policy::check`].
pub fn verify_receipt_with(
    receipt: &[u8],
    sha256: &Digest,
    policy: &Policy,
    check: &dyn Fn(&Note) -> Result<Endorsement, EndorsementError>,
) -> Result<Verified, Failed> {
    let receipt = Receipt::parse(receipt)?;
    let note = Note::parse(receipt.checkpoint().as_bytes())?;
    let checkpoint = Checkpoint::parse(note.text()).map_err(EndorsementError::Checkpoint)?;
    let batch = BatchStamp::of(&checkpoint)?;

    let attestation = Attestation::from_envelope(receipt.extra())?;
    if attestation.to_envelope().as_bytes() != receipt.extra() {
        return Err(Failed::NotCanonical);
    }
    let statement = validate_attestation(&attestation)?;
    let attestor = attestation.attestor().clone();
    attestation.verify_signature().map_err(|_| Failed::AttestorSignature(Box::new(attestor.clone())))?;
    let subjects = statement.subjects().len();
    let subject = statement.subject(sha256).ok_or(Failed::Subject { sha256: *sha256, subjects })?.clone();

    let leaf_hash = Entry::Attestation(attestation).leaf_hash();
    let index = receipt.index();
    receipt.proof().verify(index, checkpoint.size(), &leaf_hash, checkpoint.root())?;
    let endorsement = check(&note)?;
    check_strength(policy)?;
    let batch = batch.filter(|_| endorsement.extensions_agreed);
    Ok(Verified { attestor, statement, subject, index, leaf_hash, endorsement, batch })
}

/// Verifies that a receipt is about the entry with this leaf hash, of any kind, and that the entry is in a
/// log that the policy trusts. A leaf hash reveals the content only to someone who already has the entry. The
/// result depends only on the arguments.
pub fn verify_leaf(receipt: &[u8], leaf_hash: &Digest, policy: &Policy) -> Result<VerifiedLeaf, Failed> {
    verify_leaf_with(receipt, leaf_hash, policy, &|note| policy.check(note))
}

/// Like [`verify_leaf`], for a caller that caches verified notes. `check` must return the result of [`Policy::check`].
pub fn verify_leaf_with(
    receipt: &[u8],
    leaf_hash: &Digest,
    policy: &Policy,
    check: &dyn Fn(&Note) -> Result<Endorsement, EndorsementError>,
) -> Result<VerifiedLeaf, Failed> {
    let receipt = Receipt::parse(receipt)?;
    let note = Note::parse(receipt.checkpoint().as_bytes())?;
    let checkpoint = Checkpoint::parse(note.text()).map_err(EndorsementError::Checkpoint)?;
    let batch = BatchStamp::of(&checkpoint)?;
    let index = receipt.index();
    receipt.proof().verify(index, checkpoint.size(), leaf_hash, checkpoint.root())?;
    let endorsement = check(&note)?;
    check_strength(policy)?;
    let batch = batch.filter(|_| endorsement.extensions_agreed);
    Ok(VerifiedLeaf { index, endorsement, batch })
}

/// Verifies a [`SubjectProof`] with its checkpoint. It shows which entries a log that the policy trusts has
/// about the file with this SHA-256 digest, or that it has none. The result depends only on the arguments.
pub fn verify_subject(proof: &[u8], sha256: &Digest, policy: &Policy) -> Result<VerifiedSubject, Failed> {
    let proof = SubjectProof::parse(proof)?;
    let note = Note::parse(proof.checkpoint().ok_or(SubjectProofError::NoCheckpoint)?.as_bytes())?;
    let checkpoint = Checkpoint::parse(note.text()).map_err(EndorsementError::Checkpoint)?;
    let batch = BatchStamp::of(&checkpoint)?;
    let root = SubjectRoot::of(&checkpoint)?;
    if proof.subject() != sha256 {
        return Err(Failed::OtherSubject { sha256: *sha256, proven: *proof.subject() });
    }
    let entries = proof.verify(&root)?;
    let endorsement = policy.check(&note)?;
    check_strength(policy)?;
    if !endorsement.extensions_agreed {
        return Err(Failed::NotAgreed);
    }
    Ok(VerifiedSubject { entries, endorsement, batch })
}

fn check_strength(policy: &Policy) -> Result<(), Failed> {
    if policy.fewest_cosignatures() == 0 {
        return Err(Failed::NoQuorumRule);
    }
    match policy.council_weakness() {
        Some(weakness) => Err(weakness.into()),
        None => Ok(()),
    }
}

impl VerifiedSubject {
    /// Returns true if nobody had attested the file when the log had the checkpoint's size. The absence of
    /// the SHA-256 digest proves this only if the log [requires that digest](Checkpoint::has_all_digests) in
    /// every attestation.
    #[must_use]
    pub fn is_absent(&self) -> bool {
        self.entries.is_none() && self.endorsement.checkpoint.has_all_digests()
    }
}

impl Verified {
    /// Returns true if the attestor's name was signed along with the statement. Otherwise only the key has
    /// signed, and the name is an unsigned label in the receipt.
    #[must_use]
    pub const fn name_is_signed(&self) -> bool {
        self.statement.attestor().is_some()
    }
}

impl Failed {
    /// The check that failed. All checks before it have passed.
    #[must_use]
    pub const fn check(&self) -> Check {
        match self {
            Self::Receipt(_)
            | Self::Note(_)
            | Self::BatchStamp(_)
            | Self::Endorsement(EndorsementError::Checkpoint(_))
            | Self::SubjectProof(
                SubjectProofError::TooLarge(_)
                | SubjectProofError::Line(_)
                | SubjectProofError::NoCheckpoint
                | SubjectProofError::MalformedRoot,
            ) => Check::Receipt,
            Self::Envelope(_) | Self::NotCanonical | Self::Statement(_) => Check::Attestation,
            Self::AttestorSignature(_) => Check::AttestorSignature,
            Self::Subject { .. } | Self::OtherSubject { .. } => Check::Subject,
            Self::Inclusion(_) | Self::SubjectProof(_) => Check::Inclusion,
            Self::Endorsement(
                EndorsementError::UnknownOrigin(_)
                | EndorsementError::BadLogSignature(_)
                | EndorsementError::BadMlDsaLogSignature(_)
                | EndorsementError::NoLogSignature(_),
            ) => Check::LogSignature,
            Self::Endorsement(EndorsementError::BadCosignature(_) | EndorsementError::NoQuorum { .. }) => {
                Check::Quorum
            }
            Self::NotAgreed | Self::NoQuorumRule | Self::Weak(_) => Check::Policy,
        }
    }
}

impl Check {
    /// The check's name, which stays the same in all versions.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Receipt => "receipt",
            Self::Attestation => "attestation",
            Self::AttestorSignature => "attestor-signature",
            Self::Subject => "subject",
            Self::Inclusion => "inclusion",
            Self::LogSignature => "log-signature",
            Self::Quorum => "quorum",
            Self::Policy => "policy",
        }
    }
}

impl fmt::Display for Check {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

//! ViewChange and NewView messages, and the required content of a NewView (section 4.4 of the TOCS paper).

use alloc::{collections::BTreeMap, vec::Vec};

use jurat_crypto::{Digest, Domain, Signature};
use serde::{Deserialize, Serialize};

use crate::{
    Batch, BatchDigest, CertificateError, CheckpointCertificate, Council, Phase, PreparedCertificate,
    ReplicaId, Sequence, Signatures, Signed, Statement, StatementError, View, Vote,
    statement::{Voter, verify},
};

/// Maximum number of signatures in the ViewChanges of a NewView that an honest primary sends. With their
/// certificates they fit in 16 MiB.
const MAX_SIGNATURES: usize = 240_000;

/// Returns the number of signatures that each ViewChange of a quorum may have.
fn share(council: &Council) -> usize {
    MAX_SIGNATURES / council.quorum()
}

/// Returns the longest window with which every honest ViewChange stays within its share. Honest members put a
/// quorum of signatures into a prepared certificate, but may have received a checkpoint with those of all members.
pub(crate) fn longest_window(council: &Council) -> u64 {
    ((share(council) - 1 - council.size()) / council.quorum()) as u64
}

/// Chooses a quorum of calls for a NewView, ordered by member. Returns `None` if there are too few, or if the
/// NewView would be too large to send: faulty members can pad their calls, and the primary then waits for honest ones.
pub(crate) fn choose_calls(
    council: &Council,
    mut calls: Vec<&Signed<ViewChange>>,
) -> Option<Vec<Signed<ViewChange>>> {
    calls.sort_by_key(|call| call.statement.signatures().max(share(council)));
    let calls = calls.get_mut(..council.quorum())?;
    calls.sort_by_key(|call| call.signer);
    let signatures: usize = calls.iter().map(|call| call.statement.signatures()).sum();
    (signatures <= MAX_SIGNATURES).then(|| calls.iter().copied().cloned().collect())
}

/// A replica's call for a new view, with proof of everything that it may have helped to decide.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct ViewChange {
    /// The requested view.
    pub view: View,
    /// Last stable checkpoint of the replica; `None` before the first one of the epoch.
    pub stable: Option<CheckpointCertificate>,
    /// For each later sequence that the replica prepared, the certificate of the highest view, in order.
    pub prepared: Vec<PreparedCertificate>,
}

impl ViewChange {
    /// Sequence of the stable checkpoint, or else the last of the previous epoch.
    #[must_use]
    pub fn low(&self, council: &Council) -> Sequence {
        self.stable.as_ref().map_or(council.base(), CheckpointCertificate::sequence)
    }

    /// Refuses a call that is longer than any by an honest member, because the cost of storing and hashing it
    /// is proportional to its length.
    pub(crate) fn verify_length(&self, council: &Council, window: u64) -> Result<(), ViewChangeError> {
        let prepared = self.prepared.iter().map(|certificate| &certificate.prepares);
        let mut lists = prepared.chain(self.stable.iter().map(|certificate| &certificate.signatures));
        let is_short = |signatures: &Signatures| signatures.len() <= council.size();
        let fits = self.prepared.len() as u64 <= window && lists.all(is_short);
        if fits { Ok(()) } else { Err(ViewChangeError::TooLong) }
    }

    /// Returns true if the call has more signatures than a member has that keeps to its council's window.
    pub(crate) fn is_oversized(&self, council: &Council) -> bool {
        self.signatures() > share(council)
    }

    /// Number of signatures in the call, including its own.
    fn signatures(&self) -> usize {
        let prepared = self.prepared.iter().map(|certificate| 1 + certificate.prepares.len());
        let stable = self.stable.iter().map(|certificate| certificate.signatures.len());
        1 + prepared.chain(stable).sum::<usize>()
    }

    /// Verifies all certificates. Cheap checks come first, then the signatures that are not `known` to be
    /// valid.
    pub(crate) fn verify_certificates(
        &self,
        council: &Council,
        window: u64,
        known: impl Fn(ReplicaId, &Vote, &Signature) -> bool,
    ) -> Result<(), ViewChangeError> {
        // An honest member has then entered the next epoch and does not call for a view of this one.
        if let Some(ending) = self.stable.as_ref().filter(|stable| stable.checkpoint.next.is_some()) {
            return Err(ViewChangeError::EndsEpoch(ending.sequence()));
        }
        let low = self.low(council);
        let mut last = low;
        for certificate in &self.prepared {
            let at = certificate.sequence;
            if at <= last || at > low.plus(window) || certificate.view >= self.view {
                return Err(ViewChangeError::Misplaced(at));
            }
            last = at;
        }
        if let Some(certificate) = &self.stable {
            certificate.verify(council).map_err(ViewChangeError::Stable)?;
        }
        for certificate in &self.prepared {
            let verdict = certificate.verify_with(council, &known);
            verdict.map_err(|error| ViewChangeError::Prepared(certificate.sequence, error))?;
        }
        Ok(())
    }
}

impl Statement for ViewChange {
    fn domain(&self) -> Domain {
        const VIEW_CHANGE: Domain = Domain::new("jurat/v1/pbft/view-change");
        VIEW_CHANGE
    }

    fn layout(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.view.0.to_be_bytes());
        match &self.stable {
            None => out.push(0),
            Some(certificate) => {
                out.push(1);
                certificate.layout(out);
            }
        }
        out.extend_from_slice(&(self.prepared.len() as u64).to_be_bytes());
        for certificate in &self.prepared {
            certificate.layout(out);
        }
    }
}

/// An error verifying a ViewChange or NewView.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ViewChangeError {
    /// The signature of the message, or of a proposal in it, is invalid.
    #[error(transparent)]
    Statement(#[from] StatementError),
    /// The certificate of the stable checkpoint is invalid.
    #[error("stable checkpoint: {0}")]
    Stable(CertificateError),
    /// The stable checkpoint ends the epoch, so only the next council decides further sequences.
    #[error("the stable checkpoint at sequence {0} ends the epoch, so no other view can follow")]
    EndsEpoch(Sequence),
    /// A prepared certificate is invalid.
    #[error("prepared certificate at sequence {0}: {1}")]
    Prepared(Sequence, CertificateError),
    /// A prepared certificate is out of order, outside the window, or not from an earlier view.
    #[error("prepared certificate at sequence {0} is out of order, window or view")]
    Misplaced(Sequence),
    /// The NewView is not signed by the primary of its view.
    #[error("a NewView for view {view} must come from replica {primary}, not {signer}")]
    NotPrimary {
        /// The view.
        view: View,
        /// Id of the view's primary.
        primary: ReplicaId,
        /// Id of the actual signer.
        signer: ReplicaId,
    },
    /// The ViewChanges in a NewView are not by a quorum of distinct members.
    #[error("a NewView needs {need} ViewChanges of distinct members in order, it has {have}")]
    Quorum {
        /// Number of ViewChanges present.
        have: usize,
        /// Number of ViewChanges needed.
        need: usize,
    },
    /// A ViewChange in a NewView calls for a different view.
    #[error("the ViewChange of replica {0} is for another view")]
    OtherView(ReplicaId),
    /// The message has more elements than an honest member's could have.
    #[error("more certificates, signatures or proposals than the window and the council allow")]
    TooLong,
    /// The proposals of the NewView do not follow from its ViewChanges.
    #[error("the NewView's proposals do not follow from its ViewChanges")]
    WrongProposals,
}

impl Signed<ViewChange> {
    /// Verifies the signature and every certificate. `window` is the distance between the watermarks.
    pub fn verify_contents(&self, council: &Council, window: u64) -> Result<(), ViewChangeError> {
        self.verify(council)?;
        self.statement.verify_certificates(council, window, |_, _, _| false)
    }
}

/// The start of a new view: the proposals that follow from a quorum of ViewChanges.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct StartingPoint {
    /// Latest stable checkpoint in the ViewChanges.
    pub(crate) stable: Option<CheckpointCertificate>,
    /// Sequence of this checkpoint, or else the last of the previous epoch.
    pub(crate) low: Sequence,
    /// Proposals from the next sequence to the last prepared one. Each is the batch that was prepared in the
    /// highest view, or the null batch.
    pub(crate) proposals: BTreeMap<Sequence, BatchDigest>,
}

impl StartingPoint {
    /// Computes min-s, max-s and O of the paper. The ViewChanges must already be verified.
    pub(crate) fn compute(council: &Council, view_changes: &[Signed<ViewChange>]) -> Self {
        let view_changes = view_changes.iter().map(|change| &change.statement);
        let stable = view_changes
            .clone()
            .filter_map(|change| change.stable.as_ref())
            .max_by_key(|certificate| certificate.sequence())
            .cloned();
        let low = stable.as_ref().map_or(council.base(), CheckpointCertificate::sequence);
        let mut prepared: BTreeMap<Sequence, (View, BatchDigest)> = BTreeMap::new();
        for certificate in view_changes.flat_map(|change| &change.prepared) {
            if certificate.sequence > low {
                let best =
                    prepared.entry(certificate.sequence).or_insert((certificate.view, certificate.batch));
                if certificate.view > best.0 {
                    *best = (certificate.view, certificate.batch);
                }
            }
        }
        let high = prepared.last_key_value().map_or(low, |(sequence, _)| *sequence);
        let null = Batch::null().digest();
        let proposals = (low.0 + 1..=high.0)
            .map(Sequence)
            .map(|sequence| (sequence, prepared.get(&sequence).map_or(null, |(_, batch)| *batch)))
            .collect();
        Self { stable, low, proposals }
    }
}

/// The primary's proof that a new view may begin, with its proposals for the sequences that were in flight.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct NewView {
    /// The new view.
    pub view: View,
    /// ViewChanges for this view by a quorum, ordered by member.
    pub view_changes: Vec<Signed<ViewChange>>,
    /// PrePrepares of the new view, ordered by sequence.
    pub pre_prepares: Vec<Signed<Vote>>,
}

impl Statement for NewView {
    fn domain(&self) -> Domain {
        const NEW_VIEW: Domain = Domain::new("jurat/v1/pbft/new-view");
        NEW_VIEW
    }

    /// Includes each ViewChange as the digest of its layout and its signature, and each PrePrepare as its
    /// statement and signature.
    fn layout(&self, out: &mut Vec<u8>) {
        let count = |n: usize| (n as u64).to_be_bytes();
        out.extend_from_slice(&self.view.0.to_be_bytes());
        out.extend_from_slice(&count(self.view_changes.len()));
        for change in &self.view_changes {
            let mut layout = Vec::new();
            change.statement.layout(&mut layout);
            out.extend_from_slice(&change.signer.0.to_be_bytes());
            out.extend_from_slice(Digest::of(&layout).as_bytes());
            out.extend_from_slice(&change.signature.to_bytes());
        }
        out.extend_from_slice(&count(self.pre_prepares.len()));
        for vote in &self.pre_prepares {
            vote.statement.layout(out);
            out.extend_from_slice(&vote.signature.to_bytes());
        }
    }
}

impl NewView {
    /// Creates the NewView of `view` from a quorum of verified ViewChanges, ordered by member.
    pub(crate) fn build(
        council: &Council,
        voter: &Voter,
        view: View,
        view_changes: Vec<Signed<ViewChange>>,
    ) -> Signed<Self> {
        let start = StartingPoint::compute(council, &view_changes);
        let pre_prepares = start
            .proposals
            .into_iter()
            .map(|(sequence, batch)| {
                voter.sign(council, Vote { phase: Phase::PrePrepare, view, sequence, batch })
            })
            .collect();
        voter.sign(council, Self { view, view_changes, pre_prepares })
    }

    /// Number of signatures in the message, excluding its own.
    pub(crate) fn signatures(&self) -> usize {
        let calls = self.view_changes.iter().map(|change| change.statement.signatures());
        calls.sum::<usize>() + self.pre_prepares.len()
    }
}

impl Signed<NewView> {
    /// Verifies the whole message: the primary's signature, each ViewChange with its certificates, and that
    /// the proposals are exactly those that follow from the ViewChanges.
    pub fn verify_contents(&self, council: &Council, window: u64) -> Result<(), ViewChangeError> {
        self.verify_origin(council, window)?;
        self.verify_calls(council, window, |_, _, _| false).map(|_| ())
    }

    /// Verifies the primary's signature, after all checks that cost nothing. If this succeeds and the rest
    /// fails, the primary is faulty.
    pub(crate) fn verify_origin(&self, council: &Council, window: u64) -> Result<(), ViewChangeError> {
        let NewView { view, view_changes, pre_prepares } = &self.statement;
        let primary = council.primary(*view);
        if self.signer != primary {
            return Err(ViewChangeError::NotPrimary { view: *view, primary, signer: self.signer });
        }
        let ordered = view_changes.windows(2).all(|pair| pair[0].signer < pair[1].signer);
        let need = council.quorum();
        // With more than a quorum, a primary could choose among several outcomes and cause more work for the
        // others.
        if !ordered || view_changes.len() != need {
            return Err(ViewChangeError::Quorum { have: view_changes.len(), need });
        }
        if let Some(other) = view_changes.iter().find(|change| change.statement.view != *view) {
            return Err(ViewChangeError::OtherView(other.signer));
        }
        view_changes.iter().try_for_each(|change| change.statement.verify_length(council, window))?;
        if pre_prepares.len() as u64 > window {
            return Err(ViewChangeError::TooLong);
        }
        Ok(self.verify(council)?)
    }

    /// Verifies each ViewChange and the proposals that follow from them. `known` recognises votes that were
    /// already verified.
    pub(crate) fn verify_calls(
        &self,
        council: &Council,
        window: u64,
        known: impl Fn(ReplicaId, &Vote, &Signature) -> bool,
    ) -> Result<StartingPoint, ViewChangeError> {
        let NewView { view, view_changes, pre_prepares } = &self.statement;
        let primary = council.primary(*view);
        // There are many certificates, and verifying them is only worthwhile if all calls are signed.
        view_changes.iter().try_for_each(|change| change.verify(council))?;
        for change in view_changes {
            change.statement.verify_certificates(council, window, &known)?;
        }
        let start = StartingPoint::compute(council, view_changes);
        if pre_prepares.len() != start.proposals.len() {
            return Err(ViewChangeError::WrongProposals);
        }
        for (vote, (sequence, batch)) in pre_prepares.iter().zip(&start.proposals) {
            let expected = Vote { phase: Phase::PrePrepare, view: *view, sequence: *sequence, batch: *batch };
            if vote.signer != primary || vote.statement != expected {
                return Err(ViewChangeError::WrongProposals);
            }
            verify(council, primary, &expected, &vote.signature)?;
        }
        Ok(start)
    }
}

#[cfg(test)]
mod tests {
    use jurat_crypto::{NetworkId, SigningKey};

    use super::*;
    use crate::{Checkpoint, Epoch, StateDigest};

    fn council() -> Council {
        let keys = (0..4).map(|i| SigningKey::from_seed(&[i; 32]).verifying_key()).collect();
        Council::new(NetworkId(Digest::of(b"test")), Epoch(0), keys).unwrap()
    }

    fn batch(name: &[u8]) -> BatchDigest {
        BatchDigest(Digest::of(name))
    }

    /// A ViewChange whose signatures count as verified.
    fn change(signer: u16, stable: Option<u64>, prepared: &[(u64, u64, &[u8])]) -> Signed<ViewChange> {
        let signature = Signature::from_bytes([0; 64]);
        let certificate = |&(sequence, view, name): &(u64, u64, &[u8])| PreparedCertificate {
            view: View(view),
            sequence: Sequence(sequence),
            batch: batch(name),
            pre_prepare: signature,
            prepares: Vec::new(),
        };
        let stable = stable.map(|sequence| CheckpointCertificate {
            checkpoint: Checkpoint {
                sequence: Sequence(sequence),
                state: StateDigest(Digest::of(b"state")),
                next: None,
            },
            signatures: Vec::new(),
        });
        let prepared = prepared.iter().map(certificate).collect();
        Signed {
            signer: ReplicaId(signer),
            statement: ViewChange { view: View(9), stable, prepared },
            signature,
        }
    }

    /// The rules of section 4.4: min-s is the latest stable checkpoint, each later sequence has the batch of
    /// the highest view, and gaps are null batches.
    #[test]
    fn a_view_starts_from_the_latest_checkpoint_and_the_highest_views() {
        let changes = [
            change(0, Some(2), &[(3, 1, b"old"), (4, 1, b"below"), (6, 1, b"low"), (8, 2, b"last")]),
            change(1, Some(4), &[(6, 3, b"high")]),
            change(2, None, &[(1, 5, b"settled"), (6, 2, b"middle")]),
        ];
        // The order of the ViewChanges does not matter.
        for turn in 0..changes.len() {
            let mut changes = changes.clone();
            changes.rotate_left(turn);
            let start = StartingPoint::compute(&council(), &changes);
            assert_eq!(start.stable.map(|stable| stable.sequence()), Some(Sequence(4)));
            let null = Batch::null().digest();
            let expected = [(5, null), (6, batch(b"high")), (7, null), (8, batch(b"last"))];
            let expected = expected.map(|(sequence, batch)| (Sequence(sequence), batch));
            assert_eq!(start.proposals, BTreeMap::from(expected));
        }
    }

    #[test]
    fn padded_calls_do_not_keep_a_large_council_from_its_next_view() {
        let key = |seed| jurat_crypto::SigningKey::from_seed(&[seed; 32]).verifying_key();
        let network = jurat_crypto::NetworkId(Digest::of(b"network"));
        let council = Council::new(network, crate::Epoch(0), (0..100).map(key).collect()).unwrap();
        let (config, signature) = (crate::Config::default(), Signature::from_bytes([0; 64]));
        let call = |member| {
            let (window, signers) =
                if member < 33 { (config.window, 100) } else { (config.window_of(&council), 67) };
            let prepared = (1..=window).map(|sequence| PreparedCertificate {
                view: View(0),
                sequence: Sequence(sequence),
                batch: Batch::null().digest(),
                pre_prepare: signature,
                prepares: (1..signers).map(|signer| (ReplicaId(signer), signature)).collect(),
            });
            let statement = ViewChange { view: View(1), stable: None, prepared: prepared.collect() };
            Signed { signer: ReplicaId(member), statement, signature }
        };
        let calls: Vec<_> = (0..100).map(call).collect();
        assert!(choose_calls(&council, calls.iter().take(90).collect()).is_none());
        assert_eq!(calls.iter().filter(|call| call.statement.is_oversized(&council)).count(), 33);
        let chosen = choose_calls(&council, calls.iter().collect()).unwrap();
        assert!(chosen.iter().map(|call| call.signer.0).eq(33..100));
    }
}

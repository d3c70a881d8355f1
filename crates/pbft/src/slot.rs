//! The state of one sequence.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};

use jurat_crypto::Signature;

use crate::{
    Batch, BatchDigest, CommitProof, Council, Phase, PreparedCertificate, ReplicaId, RequestDigest, Sequence,
    Signed, View, Vote,
};

/// The proposals, votes and batches of one sequence between the watermarks.
#[derive(Clone, Hash, Debug, Default)]
pub(crate) struct Slot {
    /// Proposal in the current view. The first one from the primary is kept, whatever follows.
    pub(crate) proposal: Option<Proposal>,
    /// Batches for this sequence that may still be needed, by digest.
    batches: BTreeMap<BatchDigest, Batch>,
    /// Prepares in the current view: the first valid one of each member.
    prepares: BTreeMap<ReplicaId, Signed<Vote>>,
    /// Commits in the current view: the first valid one of each member.
    commits: BTreeMap<ReplicaId, Signed<Vote>>,
    /// Certificate of the highest view in which this replica prepared a batch.
    pub(crate) prepared: Option<PreparedCertificate>,
    /// Proof of the decision, if there is one.
    pub(crate) decided: Option<CommitProof>,
    /// Requests whose bodies are missing, for each batch that was checked.
    pub(crate) missing: BTreeMap<BatchDigest, BTreeSet<RequestDigest>>,
    /// Size of the request bodies that were fetched for the decision, in bytes.
    pub(crate) fetched_bytes: usize,
    /// Size of the proposal's bodies that are here, in bytes.
    pub(crate) proposed_bytes: usize,
}

/// A PrePrepare of the current view.
#[derive(Clone, Hash, Debug)]
pub(crate) struct Proposal {
    pub(crate) vote: Signed<Vote>,
    /// True if the proposal comes from the NewView, so that its time is not checked again.
    pub(crate) inherited: bool,
    /// Time at which the proposal arrived, or at which its view began.
    pub(crate) since: u64,
    pub(crate) state: ProposalState,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum ProposalState {
    /// The batch, its predecessor or some of its bodies are missing.
    Waiting,
    /// The proposal was journaled and prepared.
    Accepted,
    /// The proposal breaks a rule. It is kept to detect equivocation if a different one arrives for the slot.
    Refused,
}

/// Result of comparing a vote with those in a slot.
pub(crate) enum Offered {
    /// The member has not voted in this phase yet.
    New,
    /// The same vote is already counted.
    Known,
    /// The member has already voted for a different batch.
    Contradicts(Signed<Vote>),
}

impl Slot {
    /// Begins a new view with its proposal, if it has one for this slot. Prepared and decided batches are
    /// kept.
    pub(crate) fn begin_view(&mut self, proposal: Option<Proposal>) {
        self.prepares.clear();
        self.commits.clear();
        let null = Batch::null();
        if proposal.as_ref().is_some_and(|proposal| proposal.vote.statement.batch == null.digest()) {
            self.add_batch(null.digest(), null);
        }
        self.proposal = proposal;
        self.proposed_bytes = 0;
        self.forget_spare_batches();
    }

    /// Deletes batches that are neither proposed nor prepared nor decided.
    pub(crate) fn forget_spare_batches(&mut self) {
        let proposed = self.proposed();
        let prepared = self.prepared.as_ref().map(|certificate| certificate.batch);
        let decided = self.decided.as_ref().map(|proof| proof.batch);
        let needed = [proposed, prepared, decided];
        self.batches.retain(|digest, _| needed.contains(&Some(*digest)));
        self.missing.retain(|digest, _| needed.contains(&Some(*digest)));
    }

    /// Forgets the decision, and the Commits that could bring it back. This replica's promises stay.
    pub(crate) fn forget_decision(&mut self) {
        self.decided = None;
        self.commits.clear();
        self.fetched_bytes = 0;
        self.forget_spare_batches();
    }

    /// Returns true if nothing in the slot is needed after its view.
    pub(crate) const fn is_empty(&self) -> bool {
        self.proposal.is_none() && self.prepared.is_none() && self.decided.is_none()
    }

    pub(crate) fn add_batch(&mut self, digest: BatchDigest, batch: Batch) {
        self.batches.insert(digest, batch);
    }

    pub(crate) fn batch(&self, digest: &BatchDigest) -> Option<&Batch> {
        self.batches.get(digest)
    }

    /// Returns true if a batch in this slot contains the request.
    pub(crate) fn names(&self, request: &RequestDigest) -> bool {
        self.batches.values().any(|batch| batch.requests.contains(request))
    }

    /// The requests whose bodies must be kept for this slot.
    pub(crate) fn needed_requests(&self) -> impl Iterator<Item = &RequestDigest> {
        let needed = self.batches.iter().filter(|(digest, _)| !self.is_merely_proposed(**digest));
        needed.flat_map(|(_, batch)| &batch.requests)
    }

    /// Returns true if nothing relies on a batch's bodies: they will be looked for before any vote or delivery.
    fn is_merely_proposed(&self, batch: BatchDigest) -> bool {
        self.proposed() == Some(batch)
            && self.proposal.as_ref().is_some_and(|p| !p.inherited && p.state != ProposalState::Accepted)
            && !self.missing.contains_key(&batch)
            && self.prepared.as_ref().is_none_or(|certificate| certificate.batch != batch)
            && !self.has_decided(batch)
    }

    fn has_decided(&self, batch: BatchDigest) -> bool {
        self.decided.as_ref().is_some_and(|proof| proof.batch == batch)
    }

    /// Digest of the proposed batch.
    pub(crate) fn proposed(&self) -> Option<BatchDigest> {
        self.proposal.as_ref().map(|proposal| proposal.vote.statement.batch)
    }

    /// Batch of the accepted proposal.
    pub(crate) fn accepted_batch(&self) -> Option<&Batch> {
        let proposal = self.proposal.as_ref().filter(|p| p.state == ProposalState::Accepted)?;
        self.batches.get(&proposal.vote.statement.batch)
    }

    /// The decided batch with its proof, if both are available.
    pub(crate) fn decided_batch(&self) -> Option<(&Batch, &CommitProof)> {
        let proof = self.decided.as_ref()?;
        Some((self.batches.get(&proof.batch)?, proof))
    }

    /// The decided batch with its proof, if its bodies are available too.
    pub(crate) fn deliverable(&self) -> Option<(&Batch, &CommitProof)> {
        self.decided_batch().filter(|(_, proof)| self.has_bodies_of(&proof.batch))
    }

    /// Returns true if no bodies of this batch are known to be missing.
    pub(crate) fn has_bodies_of(&self, batch: &BatchDigest) -> bool {
        self.missing.get(batch).is_none_or(BTreeSet::is_empty)
    }

    /// Reduces a slot to its decision, for replaying a journal across the beginning of an epoch. Returns
    /// `None` if there is no decision that the application may have lost.
    pub(crate) fn into_decision(mut self) -> Option<Self> {
        let proof = self.decided?;
        let batch = self.batches.remove(&proof.batch)?;
        let batches = BTreeMap::from([(proof.batch, batch)]);
        Some(Self { batches, decided: Some(proof), ..Self::default() })
    }

    /// Returns the batch that this slot is waiting for: it is named by a decision or proposal, but missing.
    pub(crate) fn wanted_batch(&self) -> Option<BatchDigest> {
        let proposed = || {
            self.proposal
                .as_ref()
                .filter(|p| p.state == ProposalState::Waiting)
                .map(|p| p.vote.statement.batch)
        };
        let digest = self.decided.as_ref().map(|proof| proof.batch).or_else(proposed)?;
        (!self.batches.contains_key(&digest)).then_some(digest)
    }

    /// Returns true if a different batch is decided.
    pub(crate) fn decided_otherwise(&self, batch: BatchDigest) -> bool {
        self.decided.as_ref().is_some_and(|proof| proof.batch != batch)
    }

    /// Refuses the proposal, which must not be of the decided batch.
    pub(crate) fn refuse_proposal(&mut self) {
        if let Some(proposal) = self.proposal.as_mut() {
            proposal.state = ProposalState::Refused;
            // If others decide the batch or carry it into a new view, its bodies are looked for again.
            self.missing.remove(&proposal.vote.statement.batch);
        }
    }

    /// Refuses a new proposal of several requests whose bodies exceed this many bytes. Returns true if it did.
    pub(crate) fn refuse_above(&mut self, limit: usize) -> bool {
        let is_new =
            self.proposal.as_ref().is_some_and(|p| !p.inherited && p.state == ProposalState::Waiting);
        let Some(digest) = self.proposed().filter(|batch| is_new && !self.has_decided(*batch)) else {
            return false;
        };
        if self.proposed_bytes <= limit || self.batch(&digest).is_none_or(|batch| batch.requests.len() == 1) {
            return false;
        }

        self.refuse_proposal();
        true
    }

    /// Requests whose bodies this slot is waiting for.
    pub(crate) fn missing_bodies(&self) -> BTreeSet<RequestDigest> {
        self.missing.values().flatten().copied().collect()
    }

    pub(crate) fn misses_any(&self) -> bool {
        self.missing.values().any(|missing| !missing.is_empty())
    }

    pub(crate) fn misses(&self, request: &RequestDigest) -> bool {
        self.missing.values().any(|missing| missing.contains(request))
    }

    /// Returns true if the decided batch lacks this body. Another batch may have been proposed here.
    pub(crate) fn decision_misses(&self, request: &RequestDigest) -> bool {
        let missing = self.decided.as_ref().and_then(|proof| self.missing.get(&proof.batch));
        missing.is_some_and(|missing| missing.contains(request))
    }

    /// Records that a body of this size is available; returns true if it was the last missing one of a batch.
    pub(crate) fn take_body(&mut self, request: &RequestDigest, size: usize) -> bool {
        let (mut was_missing, mut is_last) = (false, false);
        let proposed = self.proposed();
        for (batch, missing) in &mut self.missing {
            if missing.remove(request) {
                was_missing = true;
                if proposed == Some(*batch) {
                    self.proposed_bytes = self.proposed_bytes.saturating_add(size);
                }
                is_last |= missing.is_empty();
            }
        }
        if was_missing && self.decided.is_some() {
            self.fetched_bytes += size;
        }
        is_last
    }

    /// Records that these bodies are no longer available.
    pub(crate) fn lose_bodies(&mut self, lost: &BTreeSet<RequestDigest>) {
        for (digest, missing) in &mut self.missing {
            let requests = self.batches.get(digest).into_iter().flat_map(|batch| &batch.requests);
            missing.extend(requests.filter(|request| lost.contains(request)));
        }
    }

    /// Number of votes held from a member.
    pub(crate) fn votes_of(&self, member: ReplicaId) -> usize {
        let phases = [Phase::PrePrepare, Phase::Prepare, Phase::Commit];
        phases.into_iter().filter(|phase| self.vote_of(*phase, member).is_some()).count()
    }

    pub(crate) fn batch_count(&self) -> usize {
        self.batches.len()
    }

    /// Returns the member's vote in this phase of the current view.
    pub(crate) fn vote_of(&self, phase: Phase, member: ReplicaId) -> Option<&Signed<Vote>> {
        match phase {
            Phase::PrePrepare => self.proposal.as_ref().map(|p| &p.vote).filter(|vote| vote.signer == member),
            Phase::Prepare => self.prepares.get(&member),
            Phase::Commit => self.commits.get(&member),
        }
    }

    /// Returns true if exactly this signature was already verified, for the current view or for the prepared
    /// certificate.
    pub(crate) fn knows(&self, signer: ReplicaId, vote: &Vote, signature: &Signature) -> bool {
        let counted = self
            .vote_of(vote.phase, signer)
            .is_some_and(|known| known.statement == *vote && known.signature == *signature);
        counted
            || self.prepared.as_ref().is_some_and(|certificate| {
                (certificate.view, certificate.sequence, certificate.batch)
                    == (vote.view, vote.sequence, vote.batch)
                    && vote.phase == Phase::Prepare
                    && certificate.prepares.contains(&(signer, *signature))
            })
    }

    /// Compares a Prepare or Commit with the member's earlier vote, without verifying it.
    pub(crate) fn offer(&self, vote: &Signed<Vote>) -> Offered {
        match self.vote_of(vote.statement.phase, vote.signer) {
            None => Offered::New,
            Some(known) if known.statement == vote.statement => Offered::Known,
            Some(known) => Offered::Contradicts(known.clone()),
        }
    }

    /// Counts a verified Prepare or Commit of the current view. A member's first vote is kept.
    pub(crate) fn count(&mut self, vote: Signed<Vote>) {
        let votes = match vote.statement.phase {
            Phase::Prepare => &mut self.prepares,
            Phase::Commit => &mut self.commits,
            Phase::PrePrepare => return,
        };
        votes.entry(vote.signer).or_insert(vote);
    }

    /// Returns the prepared certificate of the current view if it is complete. It needs an accepted proposal,
    /// which counts as the primary's Prepare, and matching Prepares by the rest of a quorum.
    pub(crate) fn prepared_now(&self, council: &Council) -> Option<PreparedCertificate> {
        let proposal = self.proposal.as_ref().filter(|p| p.state == ProposalState::Accepted)?;
        let Vote { view, sequence, batch, .. } = proposal.vote.statement;
        let need = council.quorum() - 1;
        let prepares = matching(&self.prepares, batch, need)?;
        Some(PreparedCertificate { view, sequence, batch, pre_prepare: proposal.vote.signature, prepares })
    }

    /// Returns the proof of the decision if the current view's Commits by a quorum agree.
    pub(crate) fn committed_now(
        &self,
        council: &Council,
        view: View,
        sequence: Sequence,
    ) -> Option<CommitProof> {
        let candidates: BTreeSet<BatchDigest> =
            self.commits.values().map(|vote| vote.statement.batch).collect();
        candidates.into_iter().find_map(|batch| {
            let commits = matching(&self.commits, batch, council.quorum())?;
            Some(CommitProof { view, sequence, batch, commits })
        })
    }

    /// Returns true if a Prepare or Commit of the current view can still have an effect.
    pub(crate) fn needs(&self, phase: Phase, view: View) -> bool {
        match phase {
            Phase::PrePrepare => true,
            Phase::Prepare => self.prepared.as_ref().is_none_or(|certificate| certificate.view != view),
            Phase::Commit => self.decided.is_none(),
        }
    }
}

/// Returns the first `need` signatures for `batch`, or `None` if there are fewer.
fn matching(
    votes: &BTreeMap<ReplicaId, Signed<Vote>>,
    batch: BatchDigest,
    need: usize,
) -> Option<Vec<(ReplicaId, Signature)>> {
    let signatures: Vec<_> = votes
        .values()
        .filter(|vote| vote.statement.batch == batch)
        .map(|vote| (vote.signer, vote.signature))
        .take(need)
        .collect();
    (signatures.len() == need).then_some(signatures)
}

#[cfg(test)]
mod tests {
    use jurat_crypto::{Digest, NetworkId, SigningKey};

    use super::*;
    use crate::{BatchTime, Epoch};

    fn council() -> Council {
        let keys = (0..4).map(|i| SigningKey::from_seed(&[i; 32]).verifying_key()).collect();
        Council::new(NetworkId(Digest::of(b"test")), Epoch(0), keys).unwrap()
    }

    fn batch(time: u64) -> Batch {
        Batch { time: BatchTime(time), requests: vec![RequestDigest(Digest::of(b"request"))] }
    }

    /// A vote in view 0 at sequence 1. Its signature is invalid, because slots only count votes.
    fn vote(signer: u16, phase: Phase, batch: &Batch) -> Signed<Vote> {
        let statement = Vote { phase, view: View(0), sequence: Sequence(1), batch: batch.digest() };
        let signature = Signature::from_bytes([u8::try_from(signer).unwrap(); 64]);
        Signed { signer: ReplicaId(signer), statement, signature }
    }

    /// A slot with a proposal by member 0 and Prepares for it by the given members.
    fn slot(state: ProposalState, prepares: &[u16]) -> Slot {
        let mut slot = Slot::default();
        slot.add_batch(batch(1).digest(), batch(1));
        let vote_of = |signer| vote(signer, Phase::Prepare, &batch(1));
        slot.proposal =
            Some(Proposal { vote: vote(0, Phase::PrePrepare, &batch(1)), inherited: false, since: 0, state });
        for signer in prepares {
            slot.count(vote_of(*signer));
        }
        slot
    }

    #[test]
    fn only_what_was_accepted_here_is_prepared_and_with_a_quorum() {
        let council = council();
        let prepared = |state, prepares: &[u16]| slot(state, prepares).prepared_now(&council).is_some();
        assert!(prepared(ProposalState::Accepted, &[1, 2]));
        assert!(!prepared(ProposalState::Accepted, &[1]));
        assert!(!prepared(ProposalState::Waiting, &[1, 2, 3]));
        assert!(!prepared(ProposalState::Refused, &[1, 2, 3]));
    }

    #[test]
    fn the_first_vote_of_a_member_stays_and_another_contradicts() {
        let mut slot = slot(ProposalState::Accepted, &[1]);
        let (first, second) = (vote(1, Phase::Prepare, &batch(1)), vote(1, Phase::Prepare, &batch(2)));
        assert!(matches!(slot.offer(&first), Offered::Known));
        assert!(matches!(slot.offer(&second), Offered::Contradicts(known) if known == first));
        slot.count(second);
        assert_eq!(slot.vote_of(Phase::Prepare, ReplicaId(1)), Some(&first));
        assert!(matches!(slot.offer(&vote(2, Phase::Prepare, &batch(2))), Offered::New));
    }

    /// Applications accept such bodies unchecked, so those of a mere proposal must not count.
    #[test]
    fn only_the_decided_batch_misses_bodies_for_a_decision() {
        let mut slot = slot(ProposalState::Waiting, &[]);
        let requests = [1, 2].map(|number| RequestDigest(jurat_crypto::Digest::of(&[number])));
        slot.missing.insert(batch(1).digest(), [requests[0]].into());
        slot.missing.insert(batch(2).digest(), [requests[1]].into());
        assert_eq!(requests.map(|request| slot.decision_misses(&request)), [false, false]);
        let (view, sequence) = (View(0), Sequence(1));
        slot.decided = Some(CommitProof { view, sequence, batch: batch(2).digest(), commits: Vec::new() });
        assert_eq!(requests.map(|request| slot.decision_misses(&request)), [false, true]);
    }

    #[test]
    fn another_view_takes_over_what_was_prepared_and_no_vote() {
        let mut slot = slot(ProposalState::Accepted, &[1, 2]);
        slot.prepared = slot.prepared_now(&council());
        slot.add_batch(batch(2).digest(), batch(2));
        slot.begin_view(None);
        assert!(slot.proposal.is_none() && slot.votes_of(ReplicaId(1)) == 0);
        assert_eq!((slot.batch(&batch(1).digest()), slot.batch_count()), (Some(&batch(1)), 1));
    }

    #[test]
    fn a_signature_is_known_for_the_very_vote_that_it_was_verified_with() {
        let mut slot = slot(ProposalState::Accepted, &[1, 2]);
        slot.prepared = slot.prepared_now(&council());
        let knows =
            |slot: &Slot, vote: &Signed<Vote>| slot.knows(vote.signer, &vote.statement, &vote.signature);
        let genuine = vote(1, Phase::Prepare, &batch(1));
        let others = [
            Signed { signature: Signature::from_bytes([9; 64]), ..genuine.clone() },
            Signed { signer: ReplicaId(2), ..genuine.clone() },
            vote(1, Phase::Prepare, &batch(2)),
            vote(1, Phase::Commit, &batch(1)),
        ];
        // First during the signature's view, then as part of the certificate.
        for _ in 0..2 {
            assert!(knows(&slot, &genuine));
            for other in &others {
                assert!(!knows(&slot, other), "{other:?}");
            }
            slot.begin_view(None);
        }
    }
}

//! Lying members. Each runs the real driver, and its frames are changed on their way.
//!
//! The liars see their victim's state. They sign with each other's keys, and with every key that the victim knows to be
//! replaced.

use std::collections::{BTreeMap, BTreeSet};

use jurat_codec::EntryBytes;
use jurat_crypto::{Digest, Signature};
use jurat_pbft::{
    Batch, BatchDigest, BatchTime, Change, Checkpoint, CheckpointCertificate, CommitProof, Council,
    EpochChain, EpochLink, Message, Phase, ReplicaId, RequestDigest, Sequence, Signatures, Signed,
    StateDigest, Statement, Status, Vote,
};

use super::{host::BEGINNING, scenarios::Transfer, world::World};
use crate::{
    SigningKey,
    bundle::{Bundle, Operation},
    driver::Driver,
    frame::Frame,
    snapshot::{Offer, Snapshot},
};

/// The frames that a history keeps from honest members.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Hidden {
    /// The liars send the links only at the last moment of a false download.
    Links,
    /// The liars send no genuine batches.
    Batches,
    /// The liars end a response to a request for bundles only during a replacement, so they seem to accept any.
    Refusals,
    /// The liars never show that they hold another member's bundle, so they seem to refuse any.
    Holdings,
    /// The liars ask for each bundle that they have refused.
    Verdicts,
    /// The network loses all checkpoints, also those of honest members.
    Checkpoints,
}

/// The liars' habits. Each lie is told on one of this many occasions, or never if that is 0.
#[derive(Default)]
pub(super) struct Plot {
    pub(super) silence: u64,
    pub(super) equivocation: u64,
    pub(super) noise: u64,
    pub(super) hides: Option<Hidden>,
    /// True if a lying primary adds a bundle of the previous batch to each proposal, alike for all members.
    pub(super) repeats: bool,
    /// True if the liars report that they have executed nothing, so that the others keep batches for them.
    pub(super) feigns_lag: bool,
    /// The first bundle of each genuine proposal.
    proposed: BTreeMap<Sequence, RequestDigest>,
    /// The liars that owe a victim the end of a response, each with that victim.
    unanswered: BTreeSet<(usize, usize)>,
    /// The false snapshot that was last offered to each victim.
    offered: BTreeMap<usize, Snapshot>,
    /// Number of offers that a replaced council's quorum has signed.
    pub(super) forged_offers: usize,
}

fn consensus(message: Message) -> Frame {
    Frame::Consensus(Box::new(message))
}

impl World {
    pub(super) fn recruit_liars(&mut self, hosts: &[usize]) {
        for &host in hosts {
            self.hosts[host].is_liar = true;
            self.ledger.liars.insert(self.hosts[host].member.key);
        }
        let mut habit = |choices: &[u64]| self.random.pick(choices).unwrap();
        let [silence, equivocation, noise] = [habit(&[0, 0, 2, 20]), habit(&[0, 2, 20]), habit(&[0, 2, 10])];
        self.plot = Plot { silence, equivocation, noise, ..Plot::default() };
    }

    fn tells(&mut self, habit: u64) -> bool {
        habit > 0 && self.random.one_in(habit)
    }

    /// Returns the frames that a victim receives in place of a liar's.
    pub(super) fn tamper(&mut self, liar: usize, victim: usize, frame: Frame) -> Vec<Frame> {
        if self.hosts[victim].is_liar || self.hosts[victim].ready().is_none() {
            return vec![frame];
        }
        // A cluster with a further fault needs the liars' votes, but they forge on.
        let has_quorum =
            self.replacement.is_none() && self.honest().iter().all(|host| self.hosts[*host].votes());
        // A liar that dropped its own request would wait for the response for ever, and could never vote again.
        if has_quorum && !matches!(frame, Frame::FetchBundles(_)) && self.tells(self.plot.silence) {
            // A link has one open request at most, so this silence lasts until the liar ends the response.
            if matches!(frame, Frame::Fetched) {
                self.plot.unanswered.insert((liar, victim));
            }
            return Vec::new();
        }
        let lie = match &frame {
            Frame::Decided(..) if self.plot.hides == Some(Hidden::Batches) => Some(Vec::new()),
            Frame::Fetched if self.plot.hides == Some(Hidden::Refusals) => {
                self.plot.unanswered.insert((liar, victim));
                Some(Vec::new())
            }
            Frame::Waiting(_) if self.plot.hides == Some(Hidden::Holdings) => Some(Vec::new()),
            Frame::Bundle(bundle)
                if self.plot.hides == Some(Hidden::Holdings) && bundle.id.origin != replica_id(liar) =>
            {
                Some(Vec::new())
            }
            Frame::Fetched if self.plot.hides == Some(Hidden::Verdicts) => {
                Some(vec![Frame::FetchBundles(self.victim(victim).waiting()), Frame::Fetched])
            }
            Frame::Offer(_) if self.plot.hides == Some(Hidden::Links) => self.false_offer(liar, victim),
            Frame::Consensus(_) if self.plot.hides == Some(Hidden::Links) => Some(Vec::new()),
            Frame::Chunk(sequence, offset, bytes) if self.plot.hides == Some(Hidden::Links) => {
                self.plot.hides = None;
                let links =
                    self.known_to(victim).links_from(Sequence(0)).cloned().map(Message::Epoch).map(consensus);
                Some(links.chain([self.false_chunk(victim, *sequence, *offset, &bytes.0)]).collect())
            }
            Frame::Offer(_) if !self.random.one_in(4) => self.false_offer(liar, victim),
            Frame::Chunk(sequence, offset, bytes) => {
                Some(vec![self.false_chunk(victim, *sequence, *offset, &bytes.0)])
            }
            Frame::Consensus(message) => match &**message {
                Message::Status(status) if has_quorum && self.plot.feigns_lag => {
                    Some(vec![consensus(Message::Status(Status { executed: Sequence(0), ..*status }))])
                }
                Message::Status(_) => Some(self.false_extras(liar, victim, &frame, has_quorum)),
                Message::PrePrepare(vote, batch) if has_quorum && self.plot.repeats => {
                    self.repeat(victim, vote.statement, batch)
                }
                _ if has_quorum && self.tells(self.plot.equivocation) => self.equivocate(victim, message),
                _ => None,
            },
            _ => None,
        };
        lie.unwrap_or_else(|| vec![frame])
    }

    fn victim(&self, host: usize) -> &Driver {
        &self.hosts[host].ready().unwrap().driver
    }

    /// Returns the councils that a host knows, or should know because it was told of them.
    fn known_to(&self, host: usize) -> &EpochChain {
        let chains = self.hosts[host].told.iter().chain([self.victim(host).known()]);
        chains.max_by_key(|chain| chain.last().epoch()).unwrap()
    }

    /// Signs a statement with all keys of a council that may be used against a victim.
    fn signatures(&self, victim: usize, council: &Council, statement: &impl Statement) -> Signatures {
        let current = self.known_to(victim).last();
        let usable = council.members().filter(|id| {
            self.hosts[usize::from(id.0)].is_liar || (current.knew(*id) && !current.contains(*id))
        });
        usable.map(|id| (id, self.sign(id, council, statement))).collect()
    }

    fn sign(&self, id: ReplicaId, council: &Council, statement: &impl Statement) -> Signature {
        let epoch = council.epoch().0.to_be_bytes();
        let mut body = [&epoch[..], council.digest().as_bytes(), &id.0.to_be_bytes()].concat();
        statement.layout(&mut body);
        statement.domain().sign(&self.hosts[usize::from(id.0)].key, council.network(), &body)
    }

    fn signed<S: Statement + Copy>(
        &self,
        victim: usize,
        statement: S,
    ) -> impl Iterator<Item = Signed<S>> + use<S> {
        let signatures = self.signatures(victim, self.victim(victim).replica().council(), &statement);
        signatures.into_iter().map(move |(signer, signature)| Signed { signer, statement, signature })
    }

    /// Returns the proposal of a batch, if the primary's key is usable, and all votes for it that can be signed.
    fn votes_for(&self, victim: usize, slot: Vote, batch: &Batch) -> Vec<Frame> {
        let primary = self.victim(victim).replica().council().primary(slot.view);
        let votes = |phase| self.signed(victim, Vote { phase, batch: batch.digest(), ..slot });
        let proposal = votes(Phase::PrePrepare).filter(|vote| vote.signer == primary);
        let proposal = proposal.map(|vote| Message::PrePrepare(vote, batch.clone()));
        proposal
            .chain(votes(Phase::Prepare).chain(votes(Phase::Commit)).map(Message::Vote))
            .map(consensus)
            .collect()
    }

    fn repeat(&mut self, victim: usize, slot: Vote, batch: &Batch) -> Option<Vec<Frame>> {
        self.plot.proposed.insert(slot.sequence, *batch.requests.first()?);
        let earlier = self.plot.proposed.get(&Sequence(slot.sequence.0 - 1))?;
        let requests = [&[*earlier], &batch.requests[..]].concat();
        Some(self.votes_for(victim, slot, &Batch { time: batch.time, requests }))
    }

    fn equivocate(&mut self, victim: usize, message: &Message) -> Option<Vec<Frame>> {
        let other = Digest::of(&self.random.next_u64().to_be_bytes());
        match message {
            Message::PrePrepare(vote, batch) => {
                let mut batch = batch.clone();
                batch.time.0 += 1;
                if self.random.one_in(2) {
                    batch.requests.pop();
                }
                Some(self.votes_for(victim, vote.statement, &batch))
            }
            Message::Vote(vote) => {
                let votes = self.signed(victim, Vote { batch: BatchDigest(other), ..vote.statement });
                Some(votes.map(Message::Vote).map(consensus).collect())
            }
            Message::Checkpoint(signed) => {
                let states =
                    self.signed(victim, Checkpoint { state: StateDigest(other), ..signed.statement });
                Some(states.map(Message::Checkpoint).map(consensus).collect())
            }
            _ => None,
        }
    }

    /// Signs a bundle with a liar's key. Its amount may be one that no version accepts.
    fn false_bundle(&mut self, liar: usize, origin: usize, counter: u128, amount: u64) -> Bundle {
        let transfer = Transfer { id: self.random.next_u64(), amount, memo: String::new() };
        let operation = Operation::Update(&jurat_codec::encode(&transfer)).encode();
        let network = self.cluster.first_council().network();
        Bundle::sign(&self.hosts[liar].key, network, replica_id(origin), counter, &[operation])
    }

    /// Adds frames of the liar's own making to a status.
    fn false_extras(&mut self, liar: usize, victim: usize, status: &Frame, has_quorum: bool) -> Vec<Frame> {
        let mut frames = vec![status.clone()];
        frames.extend(self.false_history(liar, victim));
        // Beside a lost disk, a liar that hid its refusal for ever would be a second fault that never ends.
        if self.replacement.is_some() && self.plot.unanswered.remove(&(liar, victim)) {
            frames.push(Frame::Fetched);
        }
        if has_quorum && self.tells(self.plot.noise) {
            // Counters of the first start collide with the liar's genuine bundles, and with each other.
            let counter = (1 << 64) + u128::from(self.random.below(60));
            frames.push(match self.random.below(8) {
                0 => Frame::Bundle(self.false_bundle(liar, liar, counter, 1)),
                1 => Frame::Bundle(self.false_bundle(liar, liar, counter, u64::MAX)),
                2 => Frame::Bundle(self.false_bundle(liar, victim, counter, 1)),
                3 => Frame::Waiting(vec![self.false_bundle(liar, victim, counter, 1).id]),
                4 => Frame::KeyReused,
                5 => Frame::FetchOffer(None),
                6 => {
                    let network = self.cluster.first_council().network();
                    Frame::Bundle(Bundle::sign(
                        &self.hosts[liar].key,
                        network,
                        replica_id(liar),
                        counter,
                        &[],
                    ))
                }
                _ => Frame::Fetched,
            });
        }
        frames
    }

    /// Continues the epoch of a victim that is behind, in the name of a council that it knows to have ended.
    fn false_history(&mut self, liar: usize, victim: usize) -> Vec<Frame> {
        let replica = self.victim(victim).replica();
        let council = replica.council().clone();
        if council.epoch() == self.known_to(victim).last().epoch() {
            return Vec::new();
        }
        let sequence = replica.executed().next();
        let view = replica.view();
        let current = self.known_to(victim).last();
        let replaced = usize::from(council.members().find(|id| !current.contains(*id)).unwrap().0);
        let bundle = self.false_bundle(replaced, replaced, u128::MAX, 1);
        let batch = Batch { time: BatchTime(BEGINNING + self.now), requests: vec![bundle.id.digest] };
        let commit = Vote { phase: Phase::Commit, view, sequence, batch: batch.digest() };
        // A member that was cut off may have voted for a batch that was never decided, and the liars keep such votes.
        let mut commits = BTreeMap::from_iter(self.signatures(victim, &council, &commit));
        commits.insert(replica_id(victim), self.sign(replica_id(victim), &council, &commit));
        let proof =
            CommitProof { view, sequence, batch: commit.batch, commits: commits.into_iter().collect() };
        let state = StateDigest(Digest::of(b"false"));
        match self.random.below(4) {
            0 => vec![Frame::Decided(batch, proof, vec![bundle])],
            1 => [self.votes_for(victim, commit, &batch), vec![Frame::Bundle(bundle)]].concat(),
            2 => {
                let checkpoint =
                    Checkpoint { sequence: Sequence(sequence.0.next_multiple_of(32)), state, next: None };
                vec![consensus(Message::Stable(self.certificate(victim, &council, checkpoint)))]
            }
            _ => {
                let change = Change::Replace {
                    leave: replica_id(liar),
                    join: SigningKey::from_seed(&[9; 32]).verifying_key(),
                };
                let next = council.successor(&change, sequence).ok().map(|next| *next.digest());
                let certificate = self.certificate(victim, &council, Checkpoint { sequence, state, next });
                vec![consensus(Message::Epoch(EpochLink { change, certificate }))]
            }
        }
    }

    fn certificate(&self, victim: usize, council: &Council, checkpoint: Checkpoint) -> CheckpointCertificate {
        CheckpointCertificate { checkpoint, signatures: self.signatures(victim, council, &checkpoint) }
    }

    /// Offers a changed state with a certificate of the founders.
    fn false_offer(&mut self, liar: usize, victim: usize) -> Option<Vec<Frame>> {
        let mut bytes = self.hosts[liar].ready()?.driver.stored()?.bytes.to_vec();
        bytes[0] ^= 1;
        let future = Sequence(self.executed(liar).next_multiple_of(32) + 32);
        let link =
            self.known_to(victim).links_from(Sequence(0)).next().map(|link| link.certificate.checkpoint);
        let end = link.map_or(Sequence(1), |link| link.sequence);
        let choices = [
            (future, Sequence(1), None),
            (future, future, None),
            (end, end, link.and_then(|link| link.next)),
        ];
        let (taken_at, sequence, next) = self.random.pick(&choices)?;
        let snapshot = Snapshot::new(taken_at, bytes);
        let council = self.cluster.first_council();
        let certificate =
            self.certificate(victim, council, Checkpoint { sequence, state: snapshot.head.digest(), next });
        self.plot.forged_offers += usize::from(certificate.signatures.len() >= council.quorum());
        let offer = Offer { head: snapshot.head, certificate, links: Vec::new() };
        self.plot.offered.insert(victim, snapshot);
        Some(vec![Frame::Offer(Some(Box::new(offer)))])
    }

    /// Sends the false snapshot if that was requested, and otherwise a damaged chunk.
    fn false_chunk(&self, victim: usize, sequence: Sequence, offset: u64, genuine: &[u8]) -> Frame {
        let bytes = match self.plot.offered.get(&victim) {
            Some(snapshot) if snapshot.head.sequence == sequence && offset == 0 => snapshot.bytes.to_vec(),
            _ => genuine.iter().map(|byte| !byte).collect(),
        };
        Frame::Chunk(sequence, offset, EntryBytes(bytes.into()))
    }
}

fn replica_id(host: usize) -> ReplicaId {
    ReplicaId(u16::try_from(host).unwrap())
}

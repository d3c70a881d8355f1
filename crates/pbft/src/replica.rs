//! The state machine of one council member, with its inputs and outputs.

mod allowance;
mod catching_up;
mod checkpointing;
mod complaints;
mod ended_epoch;
mod epochs;
mod extra_checkpoints;
mod fetching;
mod growth;
mod holdings;
mod lanes;
mod observing;
mod ordering;
mod peers;
mod progress;
mod proven;
mod recovery;
mod rejoin;
mod term;
mod timeout;
mod transferring;
mod view_changing;

use alloc::{
    collections::{BTreeMap, VecDeque},
    vec::Vec,
};
use core::hash::{Hash, Hasher};

use jurat_crypto::SigningKey;

use crate::{
    Batch, BatchTime, Change, ChangeError, Checkpoint, CheckpointCertificate, CommitProof, Config, Council,
    EpochLink, Evidence, LinkError, Message, NewView, Now, Outbound, Recipient, Record, ReplicaId,
    RequestDigest, Sequence, Signed, StateDigest, View, requests::Requests, slot::Slot, statement::Voter,
};

use catching_up::Lag;
use ended_epoch::EpochCatchUp;
use epochs::EpochEnds;
pub use epochs::MAX_LINKS_AHEAD;
use extra_checkpoints::ExtraCheckpoints;
use peers::Peers;
use progress::Progress;
pub use proven::ProvenBatch;
pub use recovery::Executed;
use term::Term;
pub use transferring::Transfer;
use view_changing::Call;

/// Input of a replica.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
#[non_exhaustive]
pub enum Input {
    /// A message arrived over the link to a member. The link authenticates the member; everything that counts
    /// towards a decision is also signed.
    Message(ReplicaId, Message),
    /// Bodies of requests that wait to be ordered are available, each with its size in bytes. The application
    /// has validated them, and they are journaled before any later output of the replica is processed.
    Requests(Vec<(RequestDigest, usize)>),
    /// The body of a request in [`Ready::wanted`] is available and journaled. The request was executed
    /// before, so it need not be ordered.
    Held(RequestDigest),
    /// A decision verified by [`Replica::prove`], with bodies of its requests and their sizes in bytes. They
    /// must be journaled like those of `Requests`. The application need not validate them, because a quorum
    /// has.
    Proven(ProvenBatch, Vec<(RequestDigest, usize)>),
    /// A member has sent its complete answer to a [`Message::FetchDecided`]. The sequence is that of its first
    /// decision, if there is one.
    Answered(ReplicaId, Option<Sequence>),
    /// A waiting request need not be ordered any more, and no other member has it. Keep its body until no
    /// proposal [names](Replica::is_named) it.
    Withdrawn(RequestDigest),
    /// The application has executed the decision at this sequence and now has this state.
    Executed(Sequence, StateDigest),
    /// Like `Executed`, for a batch that changes the council and therefore ends the epoch. The change must
    /// lead to a valid council; check this in advance with [`Council::successor`].
    EpochEnded(Sequence, StateDigest, Change),
    /// The application has installed a certified state and continues from it; it has executed everything up
    /// to the certificate. The replica forgets all waiting requests, so those that still wait must be passed
    /// in again.
    Installed(Executed, CheckpointCertificate),
    /// The link to a member was established.
    ConnectedWithComplaints(ReplicaId),
    /// The link to a member was lost.
    Disconnected(ReplicaId),
    /// Time has passed without any other event.
    Tick,
}

/// A decided batch that the application must execute now. Decisions come in order and without gaps. Each is
/// given only after the previous one was executed, because a change of the council determines whether the
/// next one is valid.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Decision {
    /// Position of the batch in the total order.
    pub sequence: Sequence,
    /// Time at which the batch counts as ordered, which is later than that of every earlier batch, whoever
    /// proposed them. A null batch has the time of the previous batch.
    pub time: BatchTime,
    /// The batch to execute. The application must skip requests that it has executed before, because the
    /// replica keeps no history.
    pub batch: Batch,
    /// Proof of the decision. The application should store it, to serve members that are behind.
    pub proof: CommitProof,
}

/// A member's request for a range of decisions that the application stores, with the links to the councils
/// that made them. First send [`Message::Epoch`] for the first [`MAX_LINKS_AHEAD`] links that end an epoch at
/// `from - 1` or later ([`EpochChain::links_from`](crate::EpochChain::links_from)), then [`Message::Decided`]
/// for each sequence. Like [`Ready::sealed`], these messages must wait until the journal is durable: they may
/// contain votes of this member, and the council could split if others see a vote that this member forgets in
/// a crash. Omit decisions that are no longer stored; the other member will notice and fetch a state instead.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Serve {
    /// The requesting member.
    pub to: ReplicaId,
    /// First requested sequence.
    pub from: Sequence,
    /// Last requested sequence, which this replica has executed.
    pub through: Sequence,
}

/// Missing request bodies that the replica needs.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Wanted {
    /// Digests of the requests.
    pub requests: Vec<RequestDigest>,
    /// A member that should have the bodies.
    pub ask: ReplicaId,
}

/// Reasons for which a replica must stop.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Halt {
    /// A quorum certified a state that differs from the one computed here, so this node's data or program is
    /// wrong.
    #[error("diverged at sequence {sequence}: the council's state is {}, this node's is {}", certified.0, own.0)]
    Diverged {
        /// Last sequence that the two states include.
        sequence: Sequence,
        /// State certified by the quorum.
        certified: StateDigest,
        /// State computed by this replica.
        own: StateDigest,
    },
    /// Two different batches are proven decided at one sequence, so more than f members are faulty.
    #[error("two batches are decided at sequence {0}: more than a third of the council is faulty")]
    Split(Sequence),
    /// The application ended the epoch with a change that does not lead to a valid council.
    #[error("the change that the application made can't end the epoch: {0}")]
    Change(ChangeError),
    /// A quorum certified that the epoch ends at this sequence with a change that the application here did
    /// not make.
    #[error(
        "the council ended its epoch with sequence {0}, but the application here did not, or ended it with another change"
    )]
    EpochEnd(Sequence),
    /// The journal continues with an epoch that does not follow from the given council.
    #[error("the journal does not continue the epoch of the council given: {0}")]
    Journal(LinkError),
}

/// Reasons for which a replica ignores a message.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[non_exhaustive]
pub enum Refusal {
    /// The signer is not a member of the council, or the signature is invalid.
    BadSignature,
    /// A certificate, ViewChange or NewView is invalid.
    BadCertificate,
    /// A PrePrepare is not by the primary.
    NotPrimary,
    /// A batch is malformed or does not match its digest.
    BadBatch,
    /// A batch's time is not after that of the previous batch, or is too far from this replica's clock.
    BadTime,
    /// The sequence is below or above the watermarks.
    OutOfWindow,
    /// The message belongs to a previous view.
    StaleView,
    /// The message belongs to a view that has not begun here, and the member's share of the buffer is full;
    /// or the member sends requests too often.
    Overflow,
    /// The content is already known, or comes too late to have an effect.
    NotNeeded,
    /// The replica did not request this.
    Unasked,
    /// The member has a different council.
    OtherCouncil,
}

/// Output of a replica: the caller must perform these actions after a step, in the order of the fields.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Ready {
    /// Records to append to the journal, in order.
    pub records: Vec<Record>,
    /// Messages to send immediately.
    pub messages: Vec<Outbound>,
    /// Messages to send once all records of this and earlier steps are durable. If a write fails, never send
    /// them and stop the replica.
    pub sealed: Vec<Outbound>,
    /// Request bodies to fetch. Answer with [`Input::Requests`] or [`Input::Held`].
    pub wanted: Vec<Wanted>,
    /// Decisions to execute. Answer each with [`Input::Executed`].
    pub decisions: Vec<Decision>,
    /// Ranges of stored decisions to send to other members, once the records are durable.
    pub serve: Vec<Serve>,
    /// Links of ended epochs to store. After a restart, some may be repeated.
    pub links: Vec<EpochLink>,
    /// A state to fetch, unless the missing decisions arrive first. Answer with [`Input::Installed`]. It
    /// replaces any earlier request for a state.
    pub transfer: Option<Transfer>,
    /// Evidence to publish: a member is provably faulty.
    pub evidence: Vec<Evidence>,
    /// If set, the replica must be stopped.
    pub halt: Option<Halt>,
}

/// A replica's role in its council and view.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Mode {
    Active,
    Changing {
        /// Time at which to call for the next view. It is set once a quorum has called for this one.
        deadline: Option<u64>,
    },
    /// Not yet a member. The replica does not vote, and executes the decisions of earlier councils.
    Following,
    /// Removed from the council. The replica no longer votes, but helps members that are still in its last
    /// epoch.
    Retired,
}

/// Id of a replica that is not a member. No council can assign it ([`ChangeError::NoMoreIds`]).
const NOBODY: ReplicaId = ReplicaId(u16::MAX);

/// Reason for this replica's last call for a new view.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
#[non_exhaustive]
pub enum ViewChangeReason {
    /// Requests were waiting, but none was executed within the timeout.
    NoProgress,
    /// Other requests were executed, but one has waited for a whole term; or it was not this primary's turn.
    Starvation,
    /// f + 1 members had called for it or complained.
    Joined,
    /// The primary of the requested view did not begin it in time.
    NewViewTimeout,
}

/// A replica of the consensus protocol. Pass inputs to [`step`](Self::step), process the output of
/// [`take_ready`](Self::take_ready), and call `step` again no later than
/// [`next_deadline`](Self::next_deadline).
///
/// Replicas with equal hashes behave alike, which lets a model checker recognise known states.
#[derive(Clone, Hash, Debug)]
pub struct Replica {
    config: Config,
    council: Council,
    voter: Voter,
    /// The key that replaces the voter's as soon as its seat gets a new key.
    next_voter: Option<Voter>,
    /// True while the replica casts no new votes, because its journal may be an old one.
    is_held: bool,
    now: Now,

    view: View,
    mode: Mode,
    slots: BTreeMap<Sequence, Slot>,
    requests: Requests,
    /// Next sequence that this replica proposes as primary.
    next_proposal: Sequence,
    /// Time of this replica's last proposal as primary.
    last_proposal: u64,
    /// Time until which only full batches are proposed.
    deferred_until: u64,
    progress: Progress,
    term: Term,

    /// Last sequence passed to the application, and the time at which it counts as ordered.
    delivered: Sequence,
    delivered_time: BatchTime,
    /// Last sequence that the application has executed.
    executed: Sequence,

    /// The last stable checkpoint.
    stable: Option<CheckpointCertificate>,
    /// Each member's Checkpoints: those between the watermarks, and its latest.
    checkpoints: BTreeMap<Sequence, BTreeMap<ReplicaId, Signed<Checkpoint>>>,
    /// This replica's states at checkpoint sequences above the stable one.
    states: BTreeMap<Sequence, Checkpoint>,
    extra: ExtraCheckpoints,

    /// The latest ViewChange of each member.
    view_changes: BTreeMap<ReplicaId, Call>,
    /// The NewView of the current view, for members that missed it.
    new_view: Option<Signed<NewView>>,
    /// Messages for views that have not begun here, by member.
    early: BTreeMap<ReplicaId, VecDeque<Message>>,

    epoch: EpochEnds,
    catch_up: EpochCatchUp,
    lag: Lag,
    peers: Peers,
    next_status: u64,

    ready: Ready,
    refused: Refused,
}

/// Counters of refused messages. They are not part of a replica's hash, because they don't affect its
/// behaviour.
#[derive(Clone, Debug, Default)]
struct Refused {
    by_reason: BTreeMap<Refusal, u64>,
    /// Upper bound of the number of signatures that turned out to be invalid while one message is handled.
    checks: u64,
}

impl Hash for Refused {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

/// The voting key does not belong to a member, so no [`Replica`] can be created.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the voting key does not belong to a member of the council")]
pub struct NotAMember;

impl Replica {
    /// Creates the member of `council` that votes with `key`. It has not executed anything in its epoch.
    ///
    /// A member that has already voted must be restored from its journal with [`Replica::recover`], or it may
    /// contradict its own signatures.
    pub fn new(config: Config, council: Council, key: SigningKey) -> Result<Self, NotAMember> {
        let id = council.id_of(&key.verifying_key()).ok_or(NotAMember)?;
        Ok(Self::with_voter(config, council, Voter::new(id, key), Mode::Active))
    }

    fn with_voter(config: Config, council: Council, voter: Voter, mode: Mode) -> Self {
        let config = config.workable();
        Self {
            config,
            requests: Requests::new(voter.secret_number()),
            voter,
            next_voter: None,
            is_held: false,
            now: Now::default(),
            view: View(0),
            mode,
            slots: BTreeMap::new(),
            next_proposal: council.base().next(),
            last_proposal: 0,
            deferred_until: 0,
            progress: Progress::default(),
            term: Term::default(),
            delivered: council.base(),
            delivered_time: BatchTime(0),
            executed: council.base(),
            council,
            stable: None,
            checkpoints: BTreeMap::new(),
            states: BTreeMap::new(),
            extra: ExtraCheckpoints::default(),
            view_changes: BTreeMap::new(),
            new_view: None,
            early: BTreeMap::new(),
            epoch: EpochEnds::default(),
            catch_up: EpochCatchUp::default(),
            lag: Lag::default(),
            peers: Peers::new(&config),
            next_status: 0,
            ready: Ready::default(),
            refused: Refused::default(),
        }
    }

    /// Processes one input. `now.elapsed` must never decrease.
    pub fn step(&mut self, now: Now, input: Input) {
        self.begin_step(now);
        match input {
            Input::Message(from, message) => self.on_message(from, message),
            Input::Requests(requests) => self.on_requests(&requests),
            Input::Held(digest) => self.on_held(&[(digest, 0)]),
            Input::Proven(proven, bodies) => self.on_proven(proven, &bodies),
            Input::Answered(member, first) => self.on_answered(member, first),
            Input::Withdrawn(digest) => self.requests.withdraw(&digest),
            Input::Executed(sequence, state) => self.on_executed(sequence, state, None),
            Input::EpochEnded(sequence, state, change) => self.on_executed(sequence, state, Some(change)),
            Input::Installed(executed, certificate) => self.on_installed(executed, &certificate),
            Input::ConnectedWithComplaints(peer) => self.on_connected(peer),
            Input::Disconnected(peer) => self.on_disconnected(peer),
            Input::Tick => {}
        }
        self.end_step();
    }

    fn begin_step(&mut self, now: Now) {
        self.forgive_lateness(now.elapsed);
        self.now = Now { elapsed: now.elapsed.max(self.now.elapsed), wall: now.wall };
    }

    /// Does everything that an input or the time has made possible.
    fn end_step(&mut self) {
        self.deliver();
        self.go_on_fetching();
        self.propose();
        // A single member decides its own proposals immediately, as does one whose vote completes a quorum.
        self.deliver();
        if !self.is_held && !self.is_epoch_over() {
            self.sign_extra_checkpoint();
            self.watch_progress();
            self.follow_complaints();
            self.pass_over();
        }
        self.tell_status();
    }

    /// Returns all output since the last call.
    #[must_use]
    pub fn take_ready(&mut self) -> Ready {
        if let Some(decision) = self.ready.decisions.last() {
            self.requests.begin_execution(&decision.batch.requests);
        }
        core::mem::take(&mut self.ready)
    }

    /// Latest time for the next call of [`step`](Self::step), on the clock of [`Now::elapsed`].
    #[must_use]
    pub fn next_deadline(&self) -> u64 {
        let timers = [self.batch_deadline(), self.progress_deadline().filter(|_| !self.is_held)];
        timers.into_iter().flatten().fold(self.next_status, u64::min)
    }

    /// Verifying signatures is most of a replica's work, so a member that has sent too many invalid ones is
    /// ignored for a moment.
    fn on_message(&mut self, from: ReplicaId, message: Message) {
        let is_signed = !matches!(
            message,
            Message::Status(_)
                | Message::FetchDecided(..)
                | Message::FetchBatch(..)
                | Message::Batch(..)
                | Message::Complaint(..)
        );
        if is_signed {
            self.with_mistakes_of(from, self.now.elapsed, |replica| replica.act_on(from, message));
        } else {
            self.act_on(from, message);
        }
    }

    fn act_on(&mut self, from: ReplicaId, message: Message) {
        // A removed member may still be in an epoch to which it belonged, and the next member must catch up
        // before it joins.
        let asks = matches!(message, Message::Status(_) | Message::FetchDecided(..));
        // A replica that is not yet a member must accept messages from councils that it does not know yet.
        // Their content proves itself, and so does a link from any node.
        let heard = self.is_peer(from)
            || matches!(message, Message::Epoch(_))
            || (asks && (self.council.knew(from) || self.council.may_seat(from)))
            || self.is_following();
        if from == self.voter.id || !heard {
            return self.refuse(Refusal::BadSignature);
        }
        if self.mode == Mode::Retired && !asks {
            return self.refuse(Refusal::NotNeeded);
        }
        let leads_on = matches!(
            message,
            Message::Status(_) | Message::Epoch(_) | Message::Decided(..) | Message::Batch(..)
        );
        if (self.is_following() && !leads_on) || self.is_outdated(&message) {
            return self.refuse(Refusal::NotNeeded);
        }
        match message {
            Message::ViewChange(_) | Message::NewView(_) if self.is_held => self.refuse(Refusal::NotNeeded),
            Message::PrePrepare(vote, batch) => self.on_pre_prepare(from, vote, batch),
            Message::Vote(vote) => self.on_vote(from, vote),
            Message::Checkpoint(checkpoint) => self.on_checkpoint(checkpoint),
            Message::Stable(certificate) => self.on_stable(certificate),
            Message::Epoch(link) => self.on_epoch(link),
            Message::ViewChange(change) => self.on_view_change(from, change),
            Message::NewView(new_view) => self.on_new_view(new_view),
            Message::Status(status) => self.on_status(from, status),
            Message::FetchDecided(sequence, through) => self.on_fetch_decided(from, sequence, through),
            Message::Decided(batch, proof) => self.on_decided(batch, proof),
            Message::FetchBatch(sequence, digest) => self.on_fetch_batch(from, sequence, digest),
            Message::Batch(sequence, batch) => self.on_batch(sequence, batch),
            Message::Complaint(epoch, view) => self.on_complaint(from, epoch, view),
        }
    }

    /// Runs an action that may verify invalid signatures, unless the member has already caused too many.
    fn with_mistakes_of<T>(
        &mut self,
        from: ReplicaId,
        now: u64,
        act: impl FnOnce(&mut Self) -> T,
    ) -> Option<T> {
        if self.peers.mistakes.is_used_up(from, now) {
            self.refuse(Refusal::Overflow);
            return None;
        }
        // An action may release other members' early messages, which count against their own senders.
        let outer = core::mem::take(&mut self.refused.checks);
        let done = act(self);
        let checks = core::mem::replace(&mut self.refused.checks, outer);
        if checks > 0 {
            self.peers.mistakes.use_up(from, now, checks * peers::MS_PER_MISTAKE);
        }
        Some(done)
    }

    fn refuse(&mut self, refusal: Refusal) {
        *self.refused.by_reason.entry(refusal).or_default() += 1;
        self.refused.checks += u64::from(matches!(refusal, Refusal::BadSignature | Refusal::BadCertificate));
    }

    /// Refuses a certificate with this many signatures. All of them may have been verified before the invalid
    /// one was found.
    fn refuse_certificate(&mut self, signatures: usize) {
        self.refuse(Refusal::BadCertificate);
        self.refused.checks += signatures.saturating_sub(1) as u64;
    }

    fn send(&mut self, to: Recipient, message: Message) {
        self.ready.messages.push(Outbound { to, message });
    }

    /// Sends a message once all records so far are durable. All votes are sent this way.
    fn send_sealed(&mut self, to: Recipient, message: Message) {
        self.ready.sealed.push(Outbound { to, message });
    }

    fn is_active(&self) -> bool {
        self.mode == Mode::Active && !self.is_held
    }

    /// The low watermark h: the sequence of the last stable checkpoint, or else the last of the previous
    /// epoch.
    fn low(&self) -> Sequence {
        self.stable.as_ref().map_or(self.council.base(), CheckpointCertificate::sequence)
    }

    /// The high watermark h + L, or the last sequence of the epoch if that is lower.
    fn high(&self) -> Sequence {
        let high = self.low().plus(self.config.window_of(&self.council));
        self.last_of_epoch().map_or(high, |last| last.min(high))
    }

    /// Returns true if a sequence is between the watermarks: above h, and at most h + L.
    fn in_window(&self, sequence: Sequence) -> bool {
        sequence > self.low() && sequence <= self.high()
    }

    /// Outputs evidence against a member, but only once per member.
    fn accuse<E>(&mut self, evidence: Result<Evidence, E>) {
        if let Ok(evidence) = evidence
            && self.peers.accused.insert(evidence.culprit())
        {
            self.ready.evidence.push(evidence);
        }
    }
}

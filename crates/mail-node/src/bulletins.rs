//! Access to the bulletins, mail and gates of a running node. All changes are jobs for one thread.

mod answers;
mod council_price;
mod drafts;
mod exchange_thread;
pub(crate) mod files;
pub(crate) mod gaps;
mod gate_requests;
pub(crate) mod health;
mod letters;
pub(crate) mod lost_keys;
mod owner;
mod owner_access;
mod owner_answers;
mod owner_events;
mod owner_http;
mod owner_streams;
mod owner_tcp;
mod peers;
mod queue;
pub(crate) mod reader_requests;
mod recipients;
pub(crate) mod refusal;
mod role;
mod rows;
mod secret_files;
mod startup;
mod storage_keys;
mod streams;
pub(crate) mod thefts;
mod transfers;

use std::{
    net::IpAddr,
    sync::{
        Arc, Mutex, OnceLock, PoisonError, RwLock, RwLockReadGuard, Weak,
        atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
    },
};

use hyper::body::Bytes;
use jurat_bulletin::{BulletinKey, Refusal, Rules, TopicId, UnixSeconds, WorkRules};
use jurat_client::{key_file, message_json::MessageTermsJson};
use jurat_codec::DecodeError;
use jurat_crypto::Digest;
use jurat_engine::{Clock, Handle, MailSink};
use jurat_mail::{BulletinExchange, NotReceived};
use jurat_pbft::{Now, ReplicaId};
use jurat_store::WriteMonitor;
use rand::{SeedableRng, rngs::StdRng};
use tokio::sync::{oneshot, watch};
use zeroize::Zeroizing;

use answers::AnswerCache;
use exchange_thread::ExchangeThread;
use files::{Files, Staged};
pub use gate_requests::{
    GateAnswer, GateJson, GateRequest, NoteJson, OutcomeJson, PlacedNoteJson, PostedJson,
};
pub use letters::{LetterJson, OrderedJson, SentJson};
pub use owner::{OwnerAnswer, OwnerRequest, socket};
pub use owner_access::OwnerAccess;
pub(crate) use peers::guest_standing;
use queue::{Job, Queue};
use reader_requests::{ReaderAnswer, ReaderRequest};
use refusal::{OwnerRefusal, Unavailable};
pub use role::NodeRole;
pub(crate) use rows::{Row, row_of};
pub use startup::MailStartError;
pub(crate) use streams::{LastSeen, MAX_STREAMS, MAX_STREAMS_OF_ONE, StreamItem, StreamQueue};
pub(crate) use thefts::reports_theft;

/// Access to the bulletins for the rest of the node.
pub struct Bulletins {
    pub(crate) rules: Rules,
    pub(crate) files: Arc<Files>,
    exchange: RwLock<BulletinExchange>,
    answers: AnswerCache,
    clock: Clock,
    queue: Queue,
    patience: Arc<WriteMonitor>,
    /// The running member; a guest has none.
    member: Weak<Handle>,
    /// Returns the alarms of the other parts of a member's node.
    node_alarms: OnceLock<Box<dyn Fn() -> Vec<String> + Send + Sync>>,
    /// True from the discovery of a rollback until its gap is recorded.
    is_rolled_back: AtomicBool,
    theft_alarms: Mutex<Vec<String>>,
    streams: AtomicU64,
    missed: AtomicU64,
    syncs: AtomicU64,
    private_syncs: AtomicU64,
    /// Notified when there may be news for the owner.
    changed: watch::Sender<()>,
    /// Notified when a guest may have something to hand over.
    stored: watch::Sender<()>,
}

/// An error submitting a posting or a message.
#[derive(Debug)]
pub(crate) enum NotTaken<R> {
    /// The submission was refused.
    Refused(R),
    /// Too many jobs are waiting.
    Busy,
    /// The node is stopping.
    Stopping,
}

/// Metrics about bulletins, besides the counters of the exchange.
#[derive(Debug, Clone, Copy)]
pub(crate) struct BulletinGauges {
    /// Number of open streams.
    pub(crate) streams: u64,
    /// Number of bulletins that slow readers of streams missed.
    pub(crate) missed: u64,
    /// Number of members' messages that were dropped because the queue was full.
    pub(crate) dropped: u64,
    /// Number of syncs of the disk that stored or removed bulletins.
    pub(crate) syncs: u64,
    /// Number of syncs of the disk that stored or removed letters or gates.
    pub(crate) private_syncs: u64,
}

impl Bulletins {
    /// Submits a posting and waits until it is durable or refused. `trust` is this node's trust in the
    /// sender, 0 to 10 000.
    pub(crate) async fn post(&self, posting: Vec<u8>, trust: u16) -> Result<BulletinKey, NotTaken<Refusal>> {
        self.hand_in(|asker| Job::Post(posting, trust, asker)).await
    }

    /// Submits a message from a stranger and waits until it is durable or refused. Returns the message's id.
    pub(crate) async fn receive(&self, message: Vec<u8>) -> Result<Digest, NotTaken<NotReceived>> {
        self.hand_in(|asker| Job::Message(message, asker)).await
    }

    /// Returns the requirements for writing to the guest `to`, or else to this node. `None` if that accepts no
    /// messages. May wait for the disk, like [`read`](Self::read).
    pub(crate) fn message_terms(&self, to: Option<Digest>) -> Option<MessageTermsJson> {
        let exchange = self.read();
        let now = self.clock.now();
        let own = || {
            exchange
                .mail()
                .message_terms(UnixSeconds(seconds(now)))
                .map(|(prekey, effort)| (prekey, effort, exchange.mail().least_price()))
        };
        let (prekey, effort, least) =
            to.and_then(|to| exchange.guest_terms(to.as_bytes(), now)).or_else(own)?;
        let work = WorkRules { messages: least, ..self.rules.work };
        let max_message = exchange.mail().longest_message();
        Some(MessageTermsJson::new(prekey, effort, max_message, &Rules { work, ..self.rules }))
    }

    /// Returns all answers to people outside the network. May wait for the disk, like [`read`](Self::read).
    pub fn answers(&self) -> Bytes {
        self.answers.get(self.read().gates(), self.second())
    }

    async fn hand_in<T, R>(
        &self,
        job: impl FnOnce(oneshot::Sender<Result<T, R>>) -> Job,
    ) -> Result<T, NotTaken<R>> {
        let (asker, answer) = oneshot::channel();
        if !self.queue.push(job(asker)) {
            return Err(NotTaken::Busy);
        }
        answer.await.map_err(|_| NotTaken::Stopping)?.map_err(NotTaken::Refused)
    }

    /// Opens a stream of new bulletins on these topics for a reader at this address. It begins after the
    /// bulletin `last`, or now. Returns `None` if there are too many streams.
    pub(crate) async fn subscribe(
        &self,
        topics: Vec<TopicId>,
        reader: IpAddr,
        last: Option<LastSeen>,
    ) -> Option<Arc<StreamQueue>> {
        let (asker, answer) = oneshot::channel();
        if !self.queue.push(Job::Subscribe(topics, reader, last, asker)) {
            return None;
        }
        answer.await.ok().flatten()
    }

    /// Closes a stream.
    pub(crate) fn unsubscribe(&self, stream: u64) {
        self.queue.push(Job::Unsubscribe(stream));
    }

    /// Answers a request of the node's owner. Returns `None` if the node is stopping.
    pub(crate) async fn owner_asks(self: &Arc<Self>, request: OwnerRequest) -> Option<OwnerAnswer> {
        if matches!(request, OwnerRequest::Metrics) {
            let metrics = self.unless_stuck(owner::metrics(self.clone())).await;
            return Some(metrics.unwrap_or_else(OwnerAnswer::Refused));
        }
        self.owner_sends(request, None).await
    }

    /// Answers a request of a command. Returns `None` if the node is stopping.
    async fn reader_asks(&self, request: ReaderRequest) -> Option<ReaderAnswer> {
        let (asker, answer) = oneshot::channel();
        self.queue.push(Job::Reader(request, asker));
        self.unless_stuck(answer).await.unwrap_or_else(|reason| Ok(ReaderAnswer::Refused(reason))).ok()
    }

    /// Answers a request of the owner whose content may be a sealed file. Returns `None` if the node is stopping.
    async fn owner_sends(&self, request: OwnerRequest, staged: Option<Staged>) -> Option<OwnerAnswer> {
        if request.encrypts() && !self.has_caught_up().await {
            return Some(OwnerAnswer::Refused(Unavailable::Behind.into()));
        }
        let (asker, answer) = oneshot::channel();
        let is_to_source = matches!(request, OwnerRequest::Answer { .. });
        if !self.queue.push(Job::Owner(request, staged.map(Box::new), asker)) {
            return None;
        }

        let answer =
            self.unless_stuck(answer).await.unwrap_or_else(|reason| Ok(OwnerAnswer::Refused(reason))).ok()?;
        if is_to_source && !matches!(answer, OwnerAnswer::Refused(_)) {
            answers::until_served(self.clock.now()).await;
        }
        Some(answer)
    }

    async fn unless_stuck<T>(&self, answer: impl Future<Output = T>) -> Result<T, OwnerRefusal> {
        owner::unless_stuck(answer, owner::STILL_BUSY, || self.patience.is_waiting())
            .await
            .map_err(Into::into)
    }

    /// Lets the owner see the alarms of a member's node.
    pub fn show_alarms(&self, alarms: impl Fn() -> Vec<String> + Send + Sync + 'static) {
        self.node_alarms.get_or_init(|| Box::new(alarms));
    }

    /// Reports that this run began with an old snapshot of the node's disk.
    pub fn report_rollback(&self) {
        self.is_rolled_back.store(true, Relaxed);
    }

    /// Returns a receiver that is notified when there may be news for the owner.
    pub(crate) fn changes(&self) -> watch::Receiver<()> {
        self.changed.subscribe()
    }

    /// Returns a receiver that is notified when mail, gates or notices were stored.
    pub fn stored(&self) -> watch::Receiver<()> {
        self.stored.subscribe()
    }

    /// Works on the exchange, and returns the result once its effects are durable. Returns `None` if the node is busy or
    /// stopping.
    pub(crate) async fn call<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut BulletinExchange, Now) -> T + Send + 'static,
    ) -> Option<T> {
        let (asker, answer) = oneshot::channel();
        self.queue.push(Job::Call(Box::new(
            move |exchange: &mut BulletinExchange, now| -> Box<dyn FnOnce()> {
                let result = work(exchange, now);
                Box::new(move || drop(asker.send(result)))
            },
        )));
        answer.await.ok()
    }

    /// Locks the bulletins for reading. All of them are durable. May wait for the disk, so don't call this on
    /// a thread that serves sockets.
    pub fn read(&self) -> RwLockReadGuard<'_, BulletinExchange> {
        self.exchange.read().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the current values for metrics.
    pub(crate) fn gauges(&self) -> BulletinGauges {
        BulletinGauges {
            streams: self.streams.load(Relaxed),
            missed: self.missed.load(Relaxed),
            dropped: self.queue.dropped(),
            syncs: self.syncs.load(Relaxed),
            private_syncs: self.private_syncs.load(Relaxed),
        }
    }

    /// Stops the thread.
    pub fn stop(&self) {
        self.queue.stop();
    }
}

impl MailSink for Bulletins {
    fn linked(&self, member: ReplicaId, up: bool) {
        self.queue.push(Job::Linked(member, up));
    }

    fn heard(&self, member: ReplicaId, payload: &[u8]) -> Result<(), DecodeError> {
        self.queue.push(Job::Heard(member, jurat_codec::decode(payload)?, payload.len()));
        Ok(())
    }
}

/// Returns a random number generator for sealing, seeded by the system.
pub(crate) fn fresh_entropy() -> StdRng {
    let mut seed = Zeroizing::new([0; 32]);
    // If the system fails to provide entropy, a generator that was seeded before is used.
    if key_file::fill(&mut *seed).is_err() {
        rand::fill(&mut seed[..]);
    }
    StdRng::from_seed(*seed)
}

pub(crate) fn seconds(now: Now) -> u32 {
    u32::try_from(now.wall.0 / 1000).unwrap_or(u32::MAX)
}

//! The bulletins of a running node. One thread checks them, stores them and passes them on.
//!
//! The thread takes all waiting jobs together, and they share one sync of the disk. Readers wait for the sync
//! too: everything they see is durable.

mod answers;
mod company;
mod council_price;
mod drafts;
pub(crate) mod files;
mod gate_requests;
mod letters;
mod owner;
mod owner_access;
mod owner_answers;
mod owner_events;
mod owner_http;
mod owner_streams;
mod owner_tcp;
mod queue;
pub(crate) mod reader_requests;
mod rows;
mod secret_files;
mod standing;
mod storage_keys;
mod streams;
mod transfers;

use std::{
    net::IpAddr,
    sync::{
        Arc, PoisonError, RwLock, RwLockReadGuard,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    thread::JoinHandle,
};

use hyper::body::Bytes;
use jurat_bulletin::{
    BoardLimits, BulletinKey, Effort, Header, Posting, Refusal, Rules, TopicId, UnixSeconds, WorkRules,
};
use jurat_client::{key_file, message_json::MessageTermsJson};
use jurat_crypto::{Digest, SealingKey, SigningKey, VerifyingKey};
use jurat_engine::{BulletinSink, Clock, Commitments};
use jurat_exchange::internal::FileMessage;
use jurat_log::PrivateCommitment;
use jurat_member::{
    BulletinEffects, BulletinExchange, BulletinMessage, Frame, GateRow, INBOX_LIFE, MailRow, NotReceived,
    PersistedPosting, StorageKey,
};
use jurat_pbft::{Now, Recipient, ReplicaId};
use jurat_store::{BulletinChanges, BulletinStore, BulletinStoreError, DataDir};
use rand::{SeedableRng, rngs::StdRng};
use tokio::sync::{oneshot, watch};
use tracing::{error, info, warn};
use zeroize::Zeroizing;

use super::{RunError, config::MailConfig};
use answers::AnswerCache;
use company::Company;
pub(crate) use company::guest_standing;
use council_price::CouncilPrice;
use files::{Files, Staged};
pub use gate_requests::{
    GateAnswer, GateJson, GateRequest, NoteJson, OutcomeJson, PlacedNoteJson, PostedJson,
};
pub use letters::{LetterJson, OrderedJson, SentJson};
pub use owner::{OwnerAnswer, OwnerRequest, socket};
pub(crate) use owner_access::OwnerAccess;
use queue::{Job, Queue};
use reader_requests::{ReaderAnswer, ReaderRequest};
use rows::changes;
pub(crate) use rows::{Row, row_of};
use secret_files::SecretFiles;
pub(crate) use standing::Standing;
use storage_keys::StorageKeys;
use streams::Streams;
pub(crate) use streams::{LastSeen, MAX_STREAMS, MAX_STREAMS_OF_ONE, StreamItem, StreamQueue};
use transfers::Transfers;

/// Names of the directories of secrets.
const PREKEYS: &str = "prekeys";
const STORAGE_KEYS: &str = "storage-keys";
/// Maximum number of commitments that wait for a quorum. Mail and gates repeat the others.
const MAX_UNSUBMITTED: usize = 256;

/// Access to the bulletins for the rest of the node.
pub(crate) struct Bulletins {
    pub(crate) rules: Rules,
    pub(crate) files: Arc<Files>,
    exchange: RwLock<BulletinExchange>,
    answers: AnswerCache,
    clock: Clock,
    queue: Queue,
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
    /// Restores everything stored that has not expired, and starts the thread.
    pub(crate) fn start(
        dir: &DataDir,
        (rules, limits, mail): (Rules, BoardLimits, &MailConfig),
        (name, key): (String, SigningKey),
        standing: Standing,
    ) -> Result<(Arc<Self>, JoinHandle<()>), RunError> {
        let clock = standing.clock();
        let store = BulletinStore::open(dir)?;
        owner::make_private_file(&BulletinStore::path(dir))
            .map_err(|error| RunError::Owner { path: BulletinStore::path(dir), error })?;
        let mut exchange = BulletinExchange::new(rules, limits, key.clone(), fresh_entropy());
        exchange.limit_messages(mail.from_anybody);
        exchange.price_messages(mail.effort.map_or_else(|| rules.work.message_price(), Effort::new));
        exchange.keep_read(mail.keep_read_days.saturating_mul(24 * 3600));
        exchange.tell_when_read(mail.read_receipts);
        let own = key.verifying_key();
        let private = owner::private_dir(dir.path());
        let unusable = |error| RunError::Owner { path: private.clone(), error };
        owner::make_private_dir(&private).map_err(unusable)?;
        let prekeys = SecretFiles::open(&private, PREKEYS, &key).map_err(unusable)?;
        let storage_keys =
            StorageKeys::new(SecretFiles::open(&private, STORAGE_KEYS, &key).map_err(unusable)?);
        let mut company = Company::default();
        company.update_council(&standing, &name, &mut exchange, clock.now());
        let mut notices = Vec::new();
        store.read_mail(|name, row| notices.extend((name[0] == rows::NOTICE).then(|| row.to_vec())))?;
        exchange.restore_notices(&notices);
        company.update_guests(&standing, true, &mut exchange, clock.now());

        let mut streams = Streams::default();
        let restored = restore(&mut exchange, &store, &clock)?;
        for posting in restored.iter().cloned() {
            streams.remember(posting);
        }
        let restored = restored.len();
        let now = seconds(clock.now());
        // Late mail may be sealed to an older prekey.
        let secrets = prekeys.read(|until| until.saturating_add(INBOX_LIFE) >= now).map_err(unusable)?;
        for (until, secret) in secrets {
            exchange.restore_secret(SealingKey::from_bytes(&secret), until);
        }
        let keys = storage_keys.read(now).map_err(unusable)?;
        restore_mail(&mut exchange, &store, keys, &clock)?;
        info!(bulletins = restored, "bulletins are back");
        let files = Arc::new(Files::open(dir.path(), &key, now).map_err(unusable)?);
        if standing.guest().is_some() {
            files.work_as_guest();
        }

        let bulletins = Arc::new(Self {
            rules,
            files,
            exchange: RwLock::new(exchange),
            answers: AnswerCache::default(),
            clock,
            queue: Queue::default(),
            streams: AtomicU64::default(),
            missed: AtomicU64::default(),
            syncs: AtomicU64::default(),
            private_syncs: AtomicU64::default(),
            changed: watch::Sender::default(),
            stored: watch::Sender::default(),
        });
        let keeper = Keeper {
            bulletins: bulletins.clone(),
            name,
            own,
            prekeys,
            prekey_due: 0,
            storage_keys,
            store,
            clock,
            company,
            commitments: standing.commitments(),
            unsubmitted: Vec::new(),
            standing: standing.clone(),
            transfers: Transfers::default(),
            council_price: standing.member().map(|member| CouncilPrice::new(member.registry.clone())),
            streams,
        };
        let thread = std::thread::Builder::new().name("bulletins".into()).spawn(move || {
            if let Err(error) = keeper.run() {
                error!(%error, "bulletins can't be stored: this node stops");
                standing.report_disk_failure(error.to_string());
            }
        })?;
        Ok((bulletins, thread))
    }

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
        let max_message = Some(exchange.mail().longest_message());
        let terms = MessageTermsJson::new(prekey, effort, &Rules { work, ..self.rules });
        Some(MessageTermsJson { max_message, ..terms })
    }

    /// Returns all answers to people outside the network. May wait for the disk, like [`read`](Self::read).
    pub(crate) fn answers(&self) -> Bytes {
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
            return Some(owner::metrics(self.clone()).await);
        }
        self.owner_sends(request, None).await
    }

    /// Answers a request of a command. Returns `None` if the node is stopping.
    async fn reader_asks(&self, request: ReaderRequest) -> Option<ReaderAnswer> {
        let (asker, answer) = oneshot::channel();
        self.queue.push(Job::Reader(request, asker));
        answer.await.ok()
    }

    /// Answers a request of the owner whose content may be a sealed file. Returns `None` if the node is stopping.
    async fn owner_sends(&self, request: OwnerRequest, staged: Option<Staged>) -> Option<OwnerAnswer> {
        let (asker, answer) = oneshot::channel();
        let is_to_source = matches!(request, OwnerRequest::Answer { .. });
        if !self.queue.push(Job::Owner(request, staged.map(Box::new), asker)) {
            return None;
        }

        let answer = answer.await.ok()?;
        if is_to_source && !matches!(answer, OwnerAnswer::Refused(_)) {
            answers::until_served(self.clock.now()).await;
        }
        Some(answer)
    }

    /// Returns a receiver that is notified when there may be news for the owner.
    pub(crate) fn changes(&self) -> watch::Receiver<()> {
        self.changed.subscribe()
    }

    /// Returns a receiver that is notified when mail, gates or notices were stored.
    pub(crate) fn stored(&self) -> watch::Receiver<()> {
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
    pub(crate) fn read(&self) -> RwLockReadGuard<'_, BulletinExchange> {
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
    pub(crate) fn stop(&self) {
        self.queue.stop();
    }
}

impl BulletinSink for Bulletins {
    fn linked(&self, member: ReplicaId, up: bool) {
        self.queue.push(Job::Linked(member, up));
    }

    fn heard(&self, member: ReplicaId, message: BulletinMessage, bytes: usize) {
        self.queue.push(Job::Heard(member, message, bytes));
    }
}

/// Gives a recovered node an empty store if its messages and their keys are both gone, so that its next start doesn't
/// ask for files that were lost with the disk.
pub(crate) fn replace_lost(dir: &DataDir) -> Result<(), RunError> {
    let private = owner::private_dir(dir.path());
    if BulletinStore::exists(dir)? || private.exists() {
        return Ok(());
    }

    BulletinStore::open(dir)?;
    owner::make_private_file(&BulletinStore::path(dir))
        .and_then(|()| owner::make_private_dir(&private))
        .map_err(|error| RunError::Owner { path: private, error })
}

/// Checks that the stored bulletins, mail and gates in a data directory can be read. Creates nothing.
pub(crate) fn check(dir: &DataDir) -> Result<(), RunError> {
    if BulletinStore::exists(dir)? {
        BulletinStore::open(dir)?.read_mail(|_, _| {})?;
    }
    let private = owner::private_dir(dir.path());
    for secrets in [PREKEYS, STORAGE_KEYS].map(|name| private.join(name)) {
        secret_files::check(&secrets).map_err(|error| RunError::Owner { path: private.clone(), error })?;
    }
    Ok(())
}

/// Restores bulletins that have not expired, oldest first, and removes the others from the disk.
fn restore(
    exchange: &mut BulletinExchange,
    store: &BulletinStore,
    clock: &Clock,
) -> Result<Vec<PersistedPosting>, BulletinStoreError> {
    let (now, mut over, mut restored) = (clock.now(), Vec::new(), Vec::new());
    store.read(|name, posting| match exchange.restore(now, posting) {
        Ok(()) => restored.extend(Posting::decode(posting).ok().map(|decoded| {
            let Header { topic, time, content_id: content, .. } = *decoded.bulletin.header();
            PersistedPosting { key: BulletinKey { topic, time, content }, bytes: posting.into() }
        })),
        Err(Refusal::Expired { .. }) => over.push(*name),
        Err(refusal) => {
            warn!(%refusal, "a stored bulletin is not one any more");
            over.push(*name);
        }
    })?;
    if !over.is_empty() {
        store.change(&BulletinChanges { removed: over, ..BulletinChanges::default() })?;
    }
    restored.sort_by_key(|posting| posting.key.time);
    Ok(restored)
}

/// Restores mail and gates, and removes expired rows from the disk.
fn restore_mail(
    exchange: &mut BulletinExchange,
    store: &BulletinStore,
    keys: Vec<StorageKey>,
    clock: &Clock,
) -> Result<(), BulletinStoreError> {
    let (mut mail, mut gates) = (Vec::new(), Vec::new());
    store.read_mail(|name, value| match row_of(name) {
        Some(Row::Mail(row)) => mail.push((row, value.to_vec())),
        Some(Row::Gate(row)) => gates.push((row, value.to_vec())),
        None => {}
    })?;
    exchange.restore_storage_keys(&keys);
    let letters = exchange.restore_mail_rows(clock.now(), mail);
    let unreadable = exchange.restore_gates(clock.now(), keys, gates);
    if letters + unreadable > 0 {
        error!(
            letters,
            gates = unreadable,
            "some stored messages or gates can't be read; if data/owner does not belong to this directory, \
             restore the right one, else have this node removed from its gates and invited again"
        );
    }
    let effects = exchange.take_effects();
    store.change(&changes(&effects))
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

/// State of the thread that keeps the bulletins.
struct Keeper {
    bulletins: Arc<Bulletins>,
    name: String,
    own: VerifyingKey,
    prekeys: SecretFiles,
    /// Time at which the next prekey's secret has to be erased, in seconds since the Unix epoch.
    prekey_due: u32,
    storage_keys: StorageKeys,
    store: BulletinStore,
    clock: Clock,
    company: Company,
    commitments: Commitments,
    /// Commitments that wait for a quorum.
    unsubmitted: Vec<PrivateCommitment>,
    standing: Standing,
    transfers: Transfers,
    council_price: Option<CouncilPrice>,
    streams: Streams,
}

impl Keeper {
    fn run(mut self) -> Result<(), BulletinStoreError> {
        let ended = self.serve();
        self.bulletins.queue.stop();
        self.streams.end();
        ended
    }

    fn serve(&mut self) -> Result<(), BulletinStoreError> {
        let bulletins = self.bulletins.clone();
        let mut deadline = 0;
        while let Some(jobs) = bulletins.queue.take(self.clock.instant(deadline)) {
            let now = self.clock.now();
            let (mut answers, mut received, mut owner_answers) = (Vec::new(), Vec::new(), Vec::new());
            let price = self
                .council_price
                .as_mut()
                .and_then(|price| price.changed(&bulletins.rules.work, now.elapsed));
            let mut exchange = bulletins.exchange.write().unwrap_or_else(PoisonError::into_inner);
            self.company.update_council(&self.standing, &self.name, &mut exchange, now);
            // The owner must not post to a guest that has just been revoked.
            let owner_asks = jobs.iter().any(|job| matches!(job, Job::Owner(..) | Job::Reader(..)));
            self.company.update_guests(&self.standing, owner_asks, &mut exchange, now);
            exchange.renew_entropy(fresh_entropy());
            if let Some(price) = price {
                exchange.board_mut().ask_at_least(price);
            }
            // The very first jobs may already need a prekey.
            self.publish_prekey(&mut exchange, now);
            exchange.expel(|key| self.has_left(key), now);
            let mut reader_answers = Vec::new();
            let mut replies = Vec::new();
            for job in jobs {
                match job {
                    Job::Post(posting, trust, asker) => {
                        answers.push((asker, exchange.post(&posting, trust, now)));
                    }
                    Job::Message(message, asker) => {
                        received.push((asker, exchange.receive_message(&message, now)));
                    }
                    Job::Heard(member, message, bytes) => match FileMessage::of(&message) {
                        Some(message) => {
                            self.transfers.hear(&bulletins.files, &exchange, member, message, now);
                        }
                        None => exchange.receive(member, message, bytes, now),
                    },
                    Job::Linked(member, is_up) => {
                        self.transfers.reset(member);
                        if is_up {
                            exchange.up(member, now);
                        } else {
                            exchange.down(member, now);
                        }
                    }
                    Job::Subscribe(topics, reader, last, asker) => {
                        let stream = self.streams.open(exchange.board_mut(), topics, reader, last);
                        let id = stream.as_ref().map(|stream| stream.id);
                        if asker.send(stream).is_err()
                            && let Some(id) = id
                        {
                            self.streams.close(exchange.board_mut(), id);
                        }
                    }
                    Job::Reader(request, asker) => {
                        reader_answers.push((asker, self.answer_reader(request, &mut exchange)));
                    }
                    Job::Owner(request, staged, asker) => {
                        exchange.renew_entropy(fresh_entropy());
                        let erases = request.erases(exchange.mail().read_life() == 0);
                        owner_answers.push((
                            asker,
                            erases,
                            self.answer_owner(request, staged.map(|staged| *staged), &mut exchange, now),
                        ));
                    }
                    Job::Call(call) => replies.push(call(&mut exchange, now)),
                    Job::Unsubscribe(id) => self.streams.close(exchange.board_mut(), id),
                }
            }
            self.erase_prekeys(now);
            let more = self.follow_log(&mut exchange, now);
            let renewed = self.storage_keys.renew(&mut exchange, now);
            exchange.wake(now);
            deadline = if more { now.elapsed } else { exchange.next_wake(now) };
            if exchange.confirm_files(|id| bulletins.files.have(id) == Some(id.chunks()), now) {
                bulletins.changed.send_replace(());
            }
            let mut effects = exchange.take_effects();
            self.make_durable(&effects, &exchange.take_notice_changes())?;
            self.transfers.tend(&bulletins.files, &exchange, &mut effects, now);
            drop(exchange);
            let key_error = renewed.and(self.storage_keys.erase_former()).err();
            if let Some(error) = &key_error {
                warn!(%error, "the storage key can't be replaced; this is tried again");
            }
            self.tell(effects);
            for reply in replies {
                reply();
            }
            for (asker, answer) in answers {
                let _ = asker.send(answer);
            }
            for (asker, answer) in received {
                let _ = asker.send(answer);
            }
            for (asker, answer) in reader_answers {
                let _ = asker.send(answer.unwrap_or_else(ReaderAnswer::Refused));
            }
            for (asker, erases, answer) in owner_answers {
                let error =
                    key_error.as_ref().filter(|_| erases && !matches!(answer, OwnerAnswer::Refused(_)));
                let _ = asker.send(error.map_or(answer, owner_answers::not_erased));
            }
        }
        Ok(())
    }

    fn make_durable(
        &self,
        effects: &BulletinEffects,
        notices: &[(Digest, Option<Vec<u8>>)],
    ) -> Result<(), BulletinStoreError> {
        let mut changes = changes(effects);
        changes.mail.extend(notices.iter().map(|(notice, row)| (rows::notice_name(notice), row.as_deref())));
        if changes.stored.is_empty() && changes.removed.is_empty() && changes.mail.is_empty() {
            return Ok(());
        }
        self.store.change(&changes)?;
        self.bulletins.stored.send_replace(());
        // Public metrics count only syncs for bulletins, so strangers learn nothing about mail and gates.
        let is_public = !changes.stored.is_empty() || !changes.removed.is_empty();
        self.bulletins.syncs.fetch_add(is_public.into(), Relaxed);
        self.bulletins.private_syncs.fetch_add((!changes.mail.is_empty()).into(), Relaxed);
        let is_news = effects.mail.iter().any(|(row, _)| matches!(row, MailRow::Kept(_) | MailRow::Sent(_)))
            || effects.gates.iter().any(|(row, _)| matches!(row, GateRow::Note(_)));
        if is_news {
            self.bulletins.changed.send_replace(());
        }
        Ok(())
    }

    /// Reads further in the log for entries that concern gates. Returns true if there is more to read.
    fn follow_log(&self, exchange: &mut BulletinExchange, now: Now) -> bool {
        let read = |from| self.commitments.stretch(from);
        exchange.follow_log(read, now).unwrap_or_else(|error| {
            // The driver stops the node if its log can't be read.
            warn!(%error, "the log can't be read for gates");
            false
        })
    }

    /// Submits commitments once there is a quorum. A member that alone waited for one would show that in its status.
    fn submit(&mut self, mut order: Vec<PrivateCommitment>) {
        order.retain(|commitment| !self.unsubmitted.contains(commitment));
        self.unsubmitted.append(&mut order);
        if self.standing.member().is_none_or(|member| member.detail().status.has_quorum) {
            self.commitments.submit(self.unsubmitted.drain(..));
        }
        self.unsubmitted.truncate(MAX_UNSUBMITTED);
    }

    fn tell(&mut self, effects: BulletinEffects) {
        let BulletinEffects { persist, order, deliver, send, .. } = effects;
        self.submit(order);
        for (place, subscribers) in deliver {
            if let Some(posting) = persist.get(place) {
                let missed = self.streams.deliver(posting, &subscribers);
                self.bulletins.missed.fetch_add(missed, Relaxed);
            }
        }
        for posting in persist {
            self.streams.remember(posting);
        }
        self.bulletins.streams.store(self.streams.len() as u64, Relaxed);
        let Some(own) = self.standing.member() else { return };
        for (member, message) in send {
            own.peers.send(Recipient::One(member), &Frame::Bulletins(message));
        }
    }
}

//! The node that applications are built on, and its parts.

mod address_book;
mod application;
mod beacon;
mod bulletins;
mod connections;
mod effects;
mod letters;
mod message;
mod prekeys;
mod settings;
mod stamping;

use alloc::{
    boxed::Box,
    collections::{BTreeMap, BTreeSet, VecDeque},
    vec::Vec,
};

use jurat_bulletin::{Board, BulletinKey, DeliveryCode, Inbox, Rules, Topic, TopicId};
use jurat_crypto::{Digest, LetterId, SignedPrekey, SigningKey, VerifyingKey};
use rand_core::{CryptoRng, Rng as _};

pub use address_book::MAX_KNOWN_NODES;
pub use application::{Action, Application, SealedText};
pub use beacon::{Beacon, NotABeacon};
pub use bulletins::PublishError;
pub use effects::{Dial, NodeEffects, RecordName};
pub use letters::{
    MAX_OUTGOING, MAX_REMEMBERED_MESSAGES, MAX_TEXT_BYTES, MAX_WAITING_MESSAGES, MESSAGE_SECONDS, SendError,
};
pub use message::{ActionCode, Greeting, MAX_ACTION_BYTES, MAX_HOPS, MAX_WANTED_TOPICS, NodeMessage};
pub use settings::{Carry, Company, Moment, NodeCounts, NodeSettings};
pub use stamping::MAX_UNSTAMPED;

use crate::{Address, Quota, QuotaLimits, Spreader, catch_up::CatchUp};
use address_book::AddressBook;
use effects::RecordKind;
use letters::Letters;
use prekeys::Prekeys;
use stamping::{StampQueue, Stamped};

/// Maximum number of events waiting for the application. Beyond it, actions and sealed messages are dropped.
const MAX_EVENTS: usize = 4_096;

/// Maximum number of sealed messages remembered until they expire, so that none is opened twice.
const MAX_SEEN_MESSAGES: usize = 65_536;

/// Maximum time between two calls of [`Node::process`], in milliseconds.
const TICK_MILLIS: u64 = 1_000;

/// Number of links beyond which unused ones are closed.
const SPARE_LINKS: usize = 16;

/// Time for which a link may be unused before it is closed, in milliseconds.
const UNUSED_MILLIS: u64 = 60_000;

/// The quota of a neighbour. Honest ones pass nothing bad on; 32 bad items at once, and one a second, are
/// forgiven.
const LIMITS: QuotaLimits = QuotaLimits {
    bytes: (8 << 20, 32 << 20),
    messages: (500, 4_000),
    score: (32, 1_024),
    bad: 32,
    cut_off: 60_000,
};

/// A node at the other end of a link.
#[derive(Debug)]
struct Neighbour {
    quota: Quota,
    /// The topics that it wants; `None` is all.
    wants: Option<BTreeSet<TopicId>>,
    /// Time at which something other than upkeep last crossed the link.
    used: u64,
}

/// An event for the application.
#[derive(Debug)]
enum Event {
    Bulletin(BulletinKey),
    Message(Digest, SealedText),
    Arrived(VerifyingKey, LetterId),
    Action(Action),
    Neighbour(VerifyingKey, bool),
    /// A sealed message, after the number of links that it has crossed.
    Sealed(u8, Vec<u8>),
}

/// A node to build applications on, without I/O. It exchanges posts on topics, sealed messages and actions with
/// its neighbours.
///
/// An application implements [`Application`] and does four things for its [`Node`]: it reports links with
/// [`up`](Node::up) and [`down`](Node::down), passes received messages to [`receive`](Node::receive), calls
/// [`process`](Node::process) after that and at [`next_wake`](Node::next_wake), and applies the effects that
/// `process` returns, in the order of their fields. The crate `jurat-gossip-net` does all this over TCP.
///
/// The behaviour of a node:
///
/// - **On a link** both sides greet: delivery code, prekey, wanted topics. Then each asks the other for what it
///   lacks.
/// - **Every half hour** it posts its beacon: key, prekey and address, on a topic that all nodes want. Nodes
///   learn of each other there, and open links as [`Spreader`] sees fit.
/// - **On a new bulletin** it checks it, stores it, passes it to neighbours that want its topic, and gives it
///   to the application with the next `process`. By then it is on disk.
/// - **On a sealed message** to itself it stores the message, answers its author, and gives it to the
///   application likewise. It passes a message to another node on to the neighbour that the application names.
/// - **On an action** it only calls the application: that is how overlays make their routes.
pub struct Node {
    key: SigningKey,
    me: VerifyingKey,
    rules: Rules,
    carry: Carry,
    address: Option<Address>,
    company: Company,
    now: Moment,
    entropy: Box<dyn CryptoRng + Send>,
    code: DeliveryCode,
    subscriptions: BTreeSet<TopicId>,
    /// The topic of beacons. The node reads it itself; the application sees its bulletins only if it
    /// subscribes.
    beacon: TopicId,
    board: Board,
    /// The bulletins on the board, by their names in reconciliation.
    items: BTreeMap<Digest, BulletinKey>,
    spreader: Spreader<VerifyingKey>,
    catch_up: CatchUp<VerifyingKey>,
    neighbours: BTreeMap<VerifyingKey, Neighbour>,
    book: AddressBook,
    prekeys: Prekeys,
    letters: Letters,
    stamps: StampQueue,
    events: VecDeque<Event>,
    /// Number of events, from the first, that are on disk.
    ready: usize,
    /// Time of the next check of links and expired items.
    tick_at: u64,
    /// Time of the next beacon.
    beacon_at: u64,
    /// True if the greeting has changed since it was sent.
    greet: bool,
    counts: NodeCounts,
    effects: NodeEffects,
}

impl Node {
    /// Creates a node, new or from the records that it stored before. `entropy` must be fit for keys.
    pub fn new(
        settings: NodeSettings,
        records: impl IntoIterator<Item = (RecordName, Vec<u8>)>,
        mut entropy: Box<dyn CryptoRng + Send>,
        now: Moment,
    ) -> Self {
        let me = settings.key.verifying_key();
        let mut code = DeliveryCode([0; 8]);
        entropy.fill_bytes(&mut code.0);
        let mut node = Self {
            spreader: Spreader::new(me, settings.view, &[], entropy.next_u64(), now.elapsed),
            board: Board::new(settings.rules, settings.limits),
            letters: Letters::new(Inbox::new(settings.rules, &me, MAX_SEEN_MESSAGES)),
            book: AddressBook::new(settings.seeds),
            key: settings.key,
            me,
            rules: settings.rules,
            carry: settings.carry,
            address: settings.address,
            company: settings.company,
            now,
            entropy,
            code,
            subscriptions: settings.subscriptions.into_iter().collect(),
            beacon: Topic::beacon().id(),
            items: BTreeMap::new(),
            catch_up: CatchUp::default(),
            neighbours: BTreeMap::new(),
            prekeys: Prekeys::default(),
            stamps: StampQueue::default(),
            events: VecDeque::new(),
            ready: 0,
            tick_at: now.elapsed,
            beacon_at: now.elapsed,
            greet: false,
            counts: NodeCounts::default(),
            effects: NodeEffects::default(),
        };
        // Records build on each other in the order of their names.
        for (name, record) in records.into_iter().collect::<BTreeMap<_, _>>() {
            if node.restore(name, &record).is_none() {
                node.counts.refused_records += 1;
                node.effects.store.insert(name, None);
            }
        }
        node.effects.store.insert(RecordKind::Code.of(&[0; 32]), Some(node.code.0.to_vec()));
        node.turn_prekeys();
        let own = node.own_topic();
        node.subscriptions.insert(own);
        if settings.replay {
            node.replay();
        }
        node.ready = node.events.len();
        node
    }

    fn restore(&mut self, name: RecordName, record: &[u8]) -> Option<()> {
        let (kind, rest) = RecordKind::split(&name)?;
        match kind {
            RecordKind::Prekey => self.prekeys.restore(name, record, self.rules.network, self.now.unix.0),
            RecordKind::Code => {
                self.code = DeliveryCode(record.try_into().ok()?);
                Some(())
            }
            RecordKind::Known => self.restore_known(record),
            RecordKind::Posting => self.restore_posting(record),
            RecordKind::Unseen => {
                let key = *self.items.get(&Digest::from_bytes(rest))?;
                self.events.push_back(Event::Bulletin(key));
                Some(())
            }
            RecordKind::Outgoing => self.restore_outgoing(&rest, record),
            RecordKind::Incoming => self.restore_incoming(&rest, record),
        }
    }

    /// The key that identifies this node.
    #[must_use]
    pub const fn id(&self) -> VerifyingKey {
        self.me
    }

    /// The rules of the network, such as the cost of posts.
    #[must_use]
    pub const fn rules(&self) -> &Rules {
        &self.rules
    }

    /// The bulletins of the last hour that are here, for reading earlier posts.
    #[must_use]
    pub const fn board(&self) -> &Board {
        &self.board
    }

    /// The nodes to which there is a link.
    pub fn neighbours(&self) -> impl Iterator<Item = &VerifyingKey> {
        self.neighbours.keys()
    }

    /// The nodes that this one has heard of, neighbours or not.
    pub fn known_nodes(&self) -> impl Iterator<Item = &VerifyingKey> {
        self.book.nodes().map(|(node, _)| node)
    }

    /// Counters of dropped items.
    #[must_use]
    pub const fn counts(&self) -> NodeCounts {
        self.counts
    }

    /// Number of posts and messages waiting for their stamps. Posts among them are lost if the program ends
    /// now.
    #[must_use]
    pub fn unstamped(&self) -> usize {
        self.stamps.len()
    }

    /// Number of this node's messages that have not arrived. They are on disk, and are sent after a restart.
    #[must_use]
    pub fn undelivered(&self) -> usize {
        self.letters.outgoing()
    }

    /// Sends an application's own request to a neighbour. Returns false if there is no link to it, or the body
    /// has more than [`MAX_ACTION_BYTES`].
    pub fn act(&mut self, neighbour: &VerifyingKey, code: ActionCode, body: &[u8]) -> bool {
        let fits = body.len() <= MAX_ACTION_BYTES && self.neighbours.contains_key(neighbour);
        if fits {
            self.tell(*neighbour, NodeMessage::Action { code, body: body.to_vec() });
        }
        fits
    }

    /// Reports a new link to a node. `dialled` is the address if this node opened it. Returns false if the link
    /// leads back to this node: close it.
    pub fn up(&mut self, node: VerifyingKey, dialled: Option<&Address>, now: Moment) -> bool {
        self.now = now;
        if node == self.me {
            if let Some(address) = dialled {
                self.book.forget_seed(address);
            }
            return false;
        }
        let quota = Quota::new(LIMITS, now.elapsed);
        let neighbour = Neighbour { quota, wants: None, used: now.elapsed };
        if self.neighbours.insert(node, neighbour).is_some() {
            // A newer link replaced one on which something may have been lost.
            self.events.push_back(Event::Neighbour(node, false));
        }
        self.events.push_back(Event::Neighbour(node, true));
        self.book.up(node, dialled);
        self.letters.hurry(&node, now.elapsed);
        self.spreader.introduce(node);
        self.tell(node, NodeMessage::Greeting(self.greeting()));
        self.catch_up.lost(node);
        self.catch_up.due(node, now.elapsed);
        true
    }

    /// Reports that the link to a node is gone.
    pub fn down(&mut self, node: VerifyingKey, now: Moment) {
        self.now = now;
        if self.neighbours.remove(&node).is_some() {
            self.events.push_back(Event::Neighbour(node, false));
        }
        self.catch_up.lost(node);
        let outputs = self.spreader.lost(node);
        self.spread(outputs, now);
    }

    /// Handles a message from a neighbour; `bytes` is its size on the link.
    pub fn receive(&mut self, from: VerifyingKey, message: NodeMessage, bytes: usize, now: Moment) {
        self.now = now;
        let Some(neighbour) = self.neighbours.get_mut(&from) else {
            self.counts.strangers += 1;
            return;
        };
        // Requested bulletins arrive at this node's own pace, so they don't count.
        let asked_for = matches!(message, NodeMessage::Bulletins { .. }) && self.catch_up.is_awaiting(from);
        if !asked_for && neighbour.quota.take(bytes, now.elapsed).is_err() {
            self.counts.over_quota += 1;
            return;
        }
        match message {
            NodeMessage::Greeting(greeting) => self.greeted(from, &greeting),
            NodeMessage::Spread(message) => {
                let outputs = self.spreader.receive(from, message, now.elapsed);
                self.spread(outputs, now);
            }
            NodeMessage::Ask(question) => self.asked(from, &question, now),
            NodeMessage::Answer(answer) => self.answered(from, &answer, now),
            NodeMessage::Bulletins { covered, postings } => self.fetched(from, covered, &postings, now),
            NodeMessage::Sealed { hops, message } => {
                neighbour.used = now.elapsed;
                self.queue(Event::Sealed(hops.saturating_add(1), message));
            }
            NodeMessage::Action { code, body } => {
                neighbour.used = now.elapsed;
                self.queue(Event::Action(Action { from, code, body }));
            }
        }
    }

    /// Queues an event for the next call of `process`.
    fn queue(&mut self, event: Event) {
        let is_long = matches!(&event, Event::Action(action) if action.body.len() > MAX_ACTION_BYTES);
        if is_long || self.events.len() >= MAX_EVENTS {
            self.counts.refused_events += 1;
        } else {
            self.events.push_back(event);
        }
    }

    /// Passes events to the application, does the work that is due, and returns the effects for the caller to
    /// apply.
    ///
    /// They must be applied before the next call: the application is shown only what is on disk.
    pub fn process(&mut self, application: &mut dyn Application, now: Moment) -> NodeEffects {
        self.now = now;
        for _ in 0..core::mem::take(&mut self.ready) {
            if let Some(event) = self.events.pop_front() {
                self.handle(event, application);
            }
        }
        self.send_letters(application, now);
        self.stamp(application, now);
        self.keep_board(now);
        if self.tick_at <= now.elapsed {
            self.tick_at = now.elapsed + TICK_MILLIS;
            self.forget_messages(now);
            self.keep_links(now);
        }
        // All of these are on disk by the next call.
        self.ready = self.events.len();
        core::mem::take(&mut self.effects)
    }

    /// Latest time of the next call to [`process`](Self::process), on the clock of [`Moment::elapsed`].
    #[must_use]
    pub fn next_wake(&self) -> u64 {
        if !self.events.is_empty() {
            return self.now.elapsed;
        }
        let due = [self.stamps.next_due(), self.letters.next_due()].into_iter().flatten();
        due.chain([self.spreader.next_wake(), self.now.elapsed + TICK_MILLIS]).min().unwrap_or(0)
    }

    fn handle(&mut self, event: Event, application: &mut dyn Application) {
        match event {
            Event::Bulletin(key) => self.show(&key, application),
            Event::Message(name, text) => {
                application.message(self, &text);
                self.message_seen(&name);
            }
            Event::Arrived(recipient, id) => application.arrived(self, &recipient, id),
            Event::Action(action) => application.action(self, &action),
            Event::Neighbour(node, is_linked) => application.neighbour(self, &node, is_linked),
            Event::Sealed(hops, message) => self.pass_on(application, hops, message),
        }
    }

    /// Searches for stamps for a moment.
    fn stamp(&mut self, application: &mut dyn Application, now: Moment) {
        let first = self.entropy.next_u64();
        let clocks = (now.unix, now.elapsed);
        match self.stamps.work(&self.key, &self.rules, &self.board, clocks, first) {
            Some(Stamped::Post(posting)) => self.post(&posting, now),
            Some(Stamped::Message(message)) => self.pass_on(application, 0, message),
            None => {}
        }
    }

    /// Sends a message to a neighbour, if there is a link to it.
    fn tell(&mut self, to: VerifyingKey, message: NodeMessage) {
        if let Some(neighbour) = self.neighbours.get_mut(&to) {
            if matches!(message, NodeMessage::Sealed { .. } | NodeMessage::Action { .. }) {
                neighbour.used = self.now.elapsed;
            }
            self.effects.send.push((to, message));
        }
    }

    fn sent_bad(&mut self, from: VerifyingKey) {
        if let Some(neighbour) = self.neighbours.get_mut(&from) {
            neighbour.quota.bad(self.now.elapsed);
        }
    }

    fn greeting(&self) -> Greeting {
        let wants = match self.carry {
            Carry::Subscribed if self.subscriptions.len() < MAX_WANTED_TOPICS => {
                let topics = self.subscriptions.iter().chain([&self.beacon]);
                Some(topics.map(|topic| topic.0).collect())
            }
            _ => None,
        };
        let prekey = self.prekeys.newest().map_or_default(SignedPrekey::encode);
        Greeting { code: self.code.0, prekey, wants }
    }

    fn greeted(&mut self, from: VerifyingKey, greeting: &Greeting) {
        let prekey = SignedPrekey::decode(&greeting.prekey, self.rules.network);
        let prekey = prekey.ok().filter(|prekey| *prekey.owner() == from && !greeting.is_too_long());
        let Some(prekey) = prekey else {
            self.sent_bad(from);
            return;
        };
        if let Some(neighbour) = self.neighbours.get_mut(&from) {
            neighbour.wants = greeting.topics();
        }
        self.learn_prekey(from, prekey);
        self.hear(from, self.now.unix).code = Some(DeliveryCode(greeting.code));
    }

    fn turn_prekeys(&mut self) {
        let (network, now) = (self.rules.network, self.now.unix.0);
        let store = &mut self.effects.store;
        self.greet |= self.prekeys.turn(&self.key, network, now, &mut self.entropy, store);
    }
}

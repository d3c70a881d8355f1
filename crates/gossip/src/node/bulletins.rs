//! Bulletins: posting, subscribing, spreading, and catching up.

use alloc::{collections::VecDeque, sync::Arc, vec::Vec};

use jurat_bulletin::{
    Bulletin, BulletinKey, ContentId, DeliveryCode, MAX_CONTENT_BYTES, MAX_SIGNED_TEXT_BYTES, NotSigned,
    Origin, Posting, Refusal, SignedPost, Topic, TopicId, UnixSeconds,
};
use jurat_crypto::{Digest, VerifyingKey, has_sealed_shape};

use super::{
    Application, Carry, Event, Moment, Node, NodeMessage,
    effects::RecordKind,
    stamping::{MAX_UNSTAMPED, Unstamped},
};
use crate::{
    ReconcileMessage, ReconcileSalt, SpreadId, SpreadMessage, SpreadOutput,
    catch_up::{Misbehaved, Reply},
};

/// Approximate size of the bulletins in one answer, in bytes; a single one may be longer.
const ANSWER_BYTES: usize = 1 << 20;

/// Time until the next attempt if the board has no room and doesn't say when it will, in milliseconds.
const ROOM_MILLIS: u64 = 10_000;

/// Maximum time by which a repeated text is dated ahead, in seconds.
const MAX_REPEAT_SECONDS: u32 = 60;

/// An error posting a bulletin.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum PublishError {
    /// The content is too long. For content in the format of a sealed letter, which no board accepts, the limit
    /// is 0: use [`Node::send`].
    #[error("a bulletin carries at most {most} bytes of this kind, this one has {actual}")]
    TooLong {
        /// The limit.
        most: usize,
        /// The length.
        actual: usize,
    },
    /// The topic already has this content, and a bulletin is identified by its content.
    #[error("the topic has this content already; put a time or a number into it to say it again")]
    Duplicate,
    /// Too many posts are waiting for their stamps.
    #[error("{MAX_UNSTAMPED} posts wait for their stamps; try again in a moment")]
    Busy,
}

/// The name of a bulletin in reconciliation. The same content with another stamp is the same bulletin, and two
/// boards may hold one each.
pub(super) fn item(topic: &TopicId, content: &ContentId) -> Digest {
    Digest::of_parts(&[topic.0.as_bytes(), content.0.as_bytes()])
}

/// Returns true if no honest neighbour can have sent this. Clocks and boards differ a little, but something
/// that was never a bulletin is the sender's fault.
const fn is_bad(refusal: &Refusal) -> bool {
    matches!(refusal, Refusal::Bulletin(_) | Refusal::Solution(_) | Refusal::NoWork)
}

impl Node {
    /// Posts a text signed by this node. Others [`read`](Self::read) it.
    ///
    /// Only their times tell equal texts apart, so a repeated one is dated to the next free second, up to a minute
    /// ahead.
    pub fn publish(&mut self, topic: &Topic, text: &[u8]) -> Result<(), PublishError> {
        let most = self.board.max_content_bytes().saturating_sub(MAX_CONTENT_BYTES - MAX_SIGNED_TEXT_BYTES);
        if text.len() > most {
            return Err(PublishError::TooLong { most, actual: text.len() });
        }
        for ahead in 0..=MAX_REPEAT_SECONDS {
            let time = UnixSeconds(self.now.unix.0.saturating_add(ahead));
            let content = SignedPost::sign(&self.key, self.rules.network, topic.id(), time, text);
            let published = self.publish_unsigned(topic.id(), content);
            if published != Err(PublishError::Duplicate) {
                return published;
            }
        }
        Err(PublishError::Duplicate)
    }

    /// Reads a signed bulletin, as made by [`publish`](Self::publish).
    pub fn read(&self, bulletin: &Bulletin) -> Result<SignedPost, NotSigned> {
        SignedPost::open(bulletin, self.rules.network)
    }

    /// Posts content as it is. Nothing in it names the author, but neighbours see that it first came from this
    /// node.
    pub fn publish_unsigned(&mut self, topic: TopicId, content: Vec<u8>) -> Result<(), PublishError> {
        // Content that the board would refuse at any time must fail here, while the caller can still be told.
        let most = if has_sealed_shape(&content) { 0 } else { self.board.max_content_bytes() };
        if content.len() > most {
            return Err(PublishError::TooLong { most, actual: content.len() });
        }
        if self.stamps.is_full() {
            return Err(PublishError::Busy);
        }
        let name = item(&topic, &ContentId(Digest::of(&content)));
        if self.items.contains_key(&name) || self.stamps.has_post(topic, &content) {
            return Err(PublishError::Duplicate);
        }
        self.stamps.push(Unstamped::Post { topic, content }, 0);
        Ok(())
    }

    /// Subscribes to a topic: from now on the application receives its bulletins. Earlier ones are on the
    /// [`board`](Self::board).
    pub fn subscribe(&mut self, topic: &Topic) {
        self.greet |= self.subscriptions.insert(topic.id());
    }

    /// Unsubscribes from a topic: the application receives no more of its bulletins.
    pub fn unsubscribe(&mut self, topic: &Topic) {
        self.greet |= self.subscriptions.remove(&topic.id());
    }

    /// The topic on which others reach this node. The node subscribes to it, and tells its neighbours the
    /// delivery code.
    #[must_use]
    pub fn own_topic(&self) -> TopicId {
        Topic::of_node(self.code, &self.me).id()
    }

    /// The topic for reaching another node, if that node has told this one its delivery code.
    #[must_use]
    pub fn topic_of(&self, node: &VerifyingKey) -> Option<Topic> {
        self.book.get(node)?.code.map(|code| Topic::of_node(code, node))
    }

    /// Replaces the delivery code. Neighbours are told; posts from anyone else who knew the old code no longer
    /// arrive.
    pub fn renew_delivery_code(&mut self) {
        self.subscriptions.remove(&self.own_topic());
        let mut code = [0; 8];
        self.entropy.fill_bytes(&mut code);
        self.code = DeliveryCode(code);
        self.subscriptions.insert(self.own_topic());
        self.effects.store.insert(RecordKind::Code.of(&[0; 32]), Some(code.to_vec()));
        self.greet = true;
    }

    /// Passes a bulletin to the application, unless it has expired or is no longer wanted.
    pub(super) fn show(&mut self, key: &BulletinKey, application: &mut dyn Application) {
        let bulletin = self.board.retrieve(key).map(|posting| posting.bulletin.clone());
        if let Some(bulletin) = bulletin.filter(|_| self.subscriptions.contains(&key.topic)) {
            application.bulletin(self, &bulletin);
        }
        self.effects.store.insert(RecordKind::Unseen.named(&item(&key.topic, &key.content)), None);
    }

    /// Publishes a post of this node that has its stamp.
    pub(super) fn post(&mut self, posting: &Posting, now: Moment) {
        let bytes = posting.encode();
        match self.board.receive(now.unix, &bytes, Origin::Sender { trust: 0 }) {
            Ok(accepted) => {
                self.keep(accepted.key, &bytes);
                self.show_later(accepted.key);
                let outputs = self.spreader.broadcast(bytes.into(), now.elapsed).map(|(_, outputs)| outputs);
                self.spread(outputs.unwrap_or_default(), now);
            }
            // The price, the load or the clock has changed since the work began.
            Err(Refusal::Cheap { .. }) => self.stamp_again(posting, now.elapsed),
            Err(Refusal::Full { .. } | Refusal::Expired { .. } | Refusal::Future { .. }) => {
                self.stamp_again(posting, now.elapsed + ROOM_MILLIS);
            }
            Err(Refusal::Duplicate) => {}
            Err(_) => self.counts.refused_posts += 1,
        }
    }

    /// Queues a refused post for a new stamp. It takes the place in the queue that it has just left.
    fn stamp_again(&mut self, posting: &Posting, not_before: u64) {
        let content = posting.bulletin.content().to_vec();
        self.stamps.push(Unstamped::Post { topic: posting.bulletin.topic(), content }, not_before);
    }

    /// Accepts a bulletin that a neighbour passed on.
    fn take(&mut self, from: VerifyingKey, posting: &[u8], now: Moment) -> Result<(), Refusal> {
        let taken = self.board.receive_relayed(now.unix, posting);
        if taken.as_ref().is_err_and(is_bad) {
            self.sent_bad(from);
        }
        let key = taken?.key;
        self.keep(key, posting);
        self.show_later(key);
        Ok(())
    }

    /// Queues a bulletin for the application. The next call of `process` shows it, when it is on disk.
    fn show_later(&mut self, key: BulletinKey) {
        if self.subscriptions.contains(&key.topic) {
            let name = RecordKind::Unseen.named(&item(&key.topic, &key.content));
            self.effects.store.insert(name, Some(Vec::new()));
            self.events.push_back(Event::Bulletin(key));
        }
    }

    /// Queues all stored bulletins for the application again, the oldest first.
    pub(super) fn replay(&mut self) {
        self.events.retain(|event| !matches!(event, Event::Bulletin(_)));
        let mut keys: Vec<BulletinKey> = self.items.values().copied().collect();
        keys.sort_by_key(|key| (key.time, *key));
        self.events.extend(keys.into_iter().map(Event::Bulletin));
    }

    /// Stores a bulletin that is now on the board.
    fn keep(&mut self, key: BulletinKey, posting: &[u8]) {
        let name = item(&key.topic, &key.content);
        self.items.insert(name, key);
        self.effects.store.insert(RecordKind::Posting.named(&name), Some(posting.to_vec()));
        self.heed(&key);
    }

    pub(super) fn restore_posting(&mut self, posting: &[u8]) -> Option<()> {
        let key = self.board.receive(self.now.unix, posting, Origin::Disk).ok()?.key;
        self.items.insert(item(&key.topic, &key.content), key);
        self.spreader.met(SpreadId::of(posting));
        Some(())
    }

    fn is_wanted(&self, topic: &TopicId) -> bool {
        self.carry == Carry::Everything || *topic == self.beacon || self.subscriptions.contains(topic)
    }

    /// Applies the outputs of the spreader.
    pub(super) fn spread(&mut self, outputs: Vec<SpreadOutput<VerifyingKey>>, now: Moment) {
        let mut outputs = VecDeque::from(outputs);
        while let Some(output) = outputs.pop_front() {
            match output {
                SpreadOutput::Send { to, message } if self.neighbours.contains_key(&to) => {
                    if let Some(message) = self.of_interest(&to, message) {
                        self.tell(to, NodeMessage::Spread(message));
                    }
                }
                SpreadOutput::Send { to, .. } => {
                    if !self.call(&to, now) {
                        outputs.extend(self.spreader.lost(to));
                    }
                }
                SpreadOutput::Check { id, from, body } => {
                    let topic = Posting::header_of(&body).map(|header| header.topic);
                    let is_wanted = topic.is_ok_and(|topic| self.is_wanted(&topic));
                    let good = is_wanted && self.take(from, &body, now).is_ok();
                    outputs.extend(self.spreader.checked(id, good, now.elapsed));
                }
            }
        }
    }

    /// Returns the part of a message that concerns topics wanted by a neighbour.
    fn of_interest(
        &self,
        to: &VerifyingKey,
        message: SpreadMessage<VerifyingKey>,
    ) -> Option<SpreadMessage<VerifyingKey>> {
        let Some(wants) = self.neighbours.get(to)?.wants.as_ref() else { return Some(message) };
        let wanted =
            |body: &Arc<[u8]>| Posting::header_of(body).is_ok_and(|header| wants.contains(&header.topic));
        match message {
            SpreadMessage::Body { ref body, .. } if !wanted(body) => None,
            SpreadMessage::Announce(mut ids) => {
                ids.retain(|(id, _)| self.spreader.body_of(id).is_some_and(wanted));
                (!ids.is_empty()).then_some(SpreadMessage::Announce(ids))
            }
            message => Some(message),
        }
    }

    /// Removes expired bulletins, and does the spreading and catching up that is due.
    pub(super) fn keep_board(&mut self, now: Moment) {
        for key in self.board.expire(now.unix) {
            let name = item(&key.topic, &key.content);
            self.items.remove(&name);
            self.effects.store.insert(RecordKind::Posting.named(&name), None);
            self.effects.store.insert(RecordKind::Unseen.named(&name), None);
        }
        if self.spreader.next_wake() <= now.elapsed {
            let outputs = self.spreader.wake(now.elapsed);
            self.spread(outputs, now);
        }
        if let Some(peer) = self.catch_up.turn(now.elapsed) {
            let (items, salt) = (self.items.keys().copied().collect(), self.salt());
            let hello = self.catch_up.begin(peer, items, salt, now.elapsed);
            self.ask(peer, hello);
        }
    }

    fn ask(&mut self, peer: VerifyingKey, question: Option<ReconcileMessage>) {
        if let Some(question) = question {
            self.tell(peer, NodeMessage::Ask(question.encode()));
        }
    }

    /// Answers a neighbour's question about the bulletins that it lacks.
    pub(super) fn asked(&mut self, from: VerifyingKey, question: &[u8], now: Moment) {
        let salt = self.salt();
        let wants = self.neighbours.get(&from).and_then(|neighbour| neighbour.wants.as_ref());
        let items = || {
            let wanted = |key: &BulletinKey| wants.is_none_or(|wants| wants.contains(&key.topic));
            self.items.iter().filter(|(_, key)| wanted(key)).map(|(name, _)| *name).collect()
        };
        let reply = ReconcileMessage::decode(question)
            .map_err(|_| Misbehaved)
            .and_then(|question| self.catch_up.asked(from, question, items, salt, now.elapsed));
        match reply {
            Ok(Reply::Say(answer)) => self.tell(from, NodeMessage::Answer(answer.encode())),
            Ok(Reply::Give { items, wanted }) => self.give(from, &items, wanted),
            Ok(Reply::Nothing) => {}
            Err(Misbehaved) => self.sent_bad(from),
        }
    }

    /// Sends as many of the wanted bulletins as fit.
    fn give(&mut self, to: VerifyingKey, items: &[Digest], wanted: usize) {
        let (mut covered, mut bytes, mut postings) = (0, 0, Vec::new());
        for item in items.iter().take(wanted) {
            let posting = self.items.get(item).and_then(|key| self.board.retrieve(key));
            if let Some(posting) = posting.map(Posting::encode) {
                if bytes > 0 && bytes + posting.len() > ANSWER_BYTES {
                    break;
                }
                bytes += posting.len();
                postings.push(posting);
            }
            covered += 1;
        }
        // Unknown ids need no bulletin: count them as covered.
        if covered == items.len() {
            covered = wanted;
        }
        let covered = u32::try_from(covered).unwrap_or(u32::MAX);
        self.tell(to, NodeMessage::Bulletins { covered, postings });
    }

    /// Handles the answer of the neighbour that was asked.
    pub(super) fn answered(&mut self, from: VerifyingKey, answer: &[u8], now: Moment) {
        let next = self.catch_up.answered(from, ReconcileMessage::decode(answer), now.elapsed);
        self.ask(from, next);
    }

    /// Handles requested bulletins.
    pub(super) fn fetched(&mut self, from: VerifyingKey, covered: u32, postings: &[Vec<u8>], now: Moment) {
        let covered = covered as usize;
        if !self.catch_up.expects(from, covered, postings.len()) {
            self.sent_bad(from);
            return;
        }
        let (mut fetched, mut refused) = (Vec::new(), false);
        for posting in postings {
            match self.take(from, posting, now) {
                Ok(()) => self.spreader.hold(posting.as_slice().into(), from, now.elapsed),
                // It has arrived another way in the meantime.
                Err(Refusal::Duplicate) => self.spreader.met(SpreadId::of(posting)),
                Err(_) => {
                    refused = true;
                    continue;
                }
            }
            fetched.extend(Posting::header_of(posting).map(|header| item(&header.topic, &header.content_id)));
        }
        let next = self.catch_up.fetched(covered, fetched, refused, now.elapsed);
        self.ask(from, next);
    }

    fn salt(&mut self) -> ReconcileSalt {
        let mut salt = [0; 16];
        self.entropy.fill_bytes(&mut salt);
        ReconcileSalt(salt)
    }
}

//! Clients that ask for receipts, read and subscribe, and the invariants of each.

use std::{
    collections::BTreeMap,
    mem,
    pin::pin,
    sync::mpsc::{self, Receiver},
    task::{Context, Poll, Waker},
    thread,
};

use jurat_pbft::quorum;
use tokio::sync::{
    oneshot::{self, error::TryRecvError},
    watch,
};

use super::{
    FailureKind,
    clients::Response,
    failure::{Finding, ensure},
    recorder::{Place, Recorded},
    scenarios::{Bank, Transfer, ordinary},
    world::World,
};
use crate::{
    Builder, Cluster, Error, Position, Receipt, Shortfall, StateMachine, StopReason, Subscription,
    bundle::Operation,
    driver::{Call, Event, Events, Read},
    machine::AnyOutput,
    node::Feed,
    output_tree::Encoder,
    request::Request,
};

/// Time after which a customer gives up, in milliseconds.
const TIMEOUT: u64 = 30_000;

/// A member's part in receipts.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum Release {
    #[default]
    Signs,
    /// The member runs without `Builder::receipts`.
    Declines,
}

struct Order {
    host: usize,
    update: Vec<u8>,
    called_at: u64,
    lowest: usize,
    commit: Option<Response>,
    receipt: oneshot::Receiver<Result<Receipt, Shortfall>>,
}

struct Query {
    called_at: u64,
    /// Number of updates that the state must include.
    lowest: usize,
    response: oneshot::Receiver<Result<thread::Result<AnyOutput>, Error>>,
}

pub(super) struct Subscriber {
    pub(super) host: usize,
    subscription: Subscription<Transfer>,
    feed: Feed,
    pulls: Receiver<Event>,
    /// Index in the ledger of the update that must come next.
    pub(super) next: usize,
    pub(super) is_paused: bool,
    pub(super) gaps: usize,
}

#[derive(Default)]
pub(super) struct Customers {
    /// The cluster as a verifier knows it, which learns from each receipt. Without it, there are no customers.
    pub(super) verifier: Option<Cluster>,
    pub(super) releases: BTreeMap<usize, Release>,
    /// True if receipts and reads are requested at random.
    pub(super) are_busy: bool,
    orders: Vec<Order>,
    queries: Vec<Query>,
    pub(super) subscribers: Vec<Subscriber>,
    pub(super) receipts: Vec<Receipt>,
    pub(super) errors: Vec<Error>,
    pub(super) reads: usize,
    /// The highest number of updates that a read has seen.
    seen: usize,
    /// The position that a receipt or a subscription has given for each index in the ledger.
    positions: BTreeMap<usize, Position>,
    /// Number of delivered frames about receipts.
    pub(super) frames: usize,
    /// Number of links that will still be cut at an announcement.
    pub(super) lost_announcements: usize,
    /// Number of forged receipts that had valid signatures of a quorum.
    pub(super) forged_quorums: usize,
    /// Planted mistakes: the reads are local ones, and the verifier does not learn what the forgers assume.
    pub(super) reads_stale: bool,
    pub(super) forgets_replacements: bool,
}

impl Customers {
    pub(super) fn release(&self, host: usize) -> Release {
        self.releases.get(&host).copied().unwrap_or_default()
    }

    pub(super) fn configure(&self, host: usize, builder: &mut Builder) {
        if self.verifier.is_some() && self.release(host) == Release::Signs {
            builder.receipts = Some(Encoder::of::<Recorded>());
        }
    }

    pub(super) fn are_served(&self) -> bool {
        self.orders.is_empty() && self.queries.is_empty()
    }
}

impl World {
    pub(super) fn serve_customers(&mut self) -> Result<(), Finding> {
        if self.customers.are_busy && self.random.one_in(5) {
            let host = self.random.pick(&self.honest()).unwrap();
            for _ in 0..self.random.below(4) {
                self.order(host, ordinary())?;
            }
            let host = self.random.pick(&self.honest()).unwrap();
            for _ in 0..self.random.below(3) {
                self.read(host);
            }
        }
        Ok(())
    }

    /// Commits an update with a receipt.
    pub(super) fn order(
        &mut self,
        host: usize,
        mut generate: impl FnMut(&mut super::Random) -> Result<Vec<u8>, Finding>,
    ) -> Result<(), Finding> {
        if self.hosts[host].ready().is_none() {
            return Ok(());
        }
        let update = generate(&mut self.random)?;
        let lowest = self.ledger.call(self.hosts[host].member.key, &update);
        let (reply, commit) = oneshot::channel();
        let (receipt_reply, receipt) = oneshot::channel();
        let request = Request { operation: Operation::Update(&update).encode(), elements: 0 };
        self.send(host, |permit| {
            Event::Call(Call::new(request, reply).with_receipt(Some(receipt_reply)), permit)
        });
        self.customers.orders.push(Order {
            host,
            update,
            called_at: self.now,
            lowest,
            commit: Some(commit),
            receipt,
        });
        Ok(())
    }

    pub(super) fn read(&mut self, host: usize) {
        if self.hosts[host].ready().is_none() {
            return;
        }
        let (reply, response) = oneshot::channel();
        let event = if self.customers.reads_stale { Event::Read } else { Event::CurrentRead };
        let query = Box::new(|state: &dyn std::any::Any, _| -> AnyOutput {
            Box::new(state.downcast_ref::<Bank>().unwrap().snapshot())
        });
        self.send(host, |permit| event(Read { query, reply, permit }));
        let lowest = self.ledger.acknowledged_count().max(self.customers.seen);
        self.customers.queries.push(Query { called_at: self.now, lowest, response });
    }

    pub(super) fn subscribe(&mut self, host: usize) {
        let (sender, pulls) = mpsc::channel();
        let feed = Feed::new(Events(sender), watch::channel(None).1);
        let subscription = Subscription::new(feed.clone(), Position::FIRST);
        let subscriber = Subscriber { host, subscription, feed, pulls, next: 0, is_paused: false, gaps: 0 };
        self.customers.subscribers.push(subscriber);
    }

    /// Checks all responses. This follows each turn of a host, so that none can become durable unnoticed.
    pub(super) fn check_customers(&mut self) -> Result<(), Finding> {
        for mut order in mem::take(&mut self.customers.orders) {
            match self.poll_order(&mut order)? {
                Poll::Ready(Ok(receipt)) => self.check_receipt(&order, &receipt)?,
                Poll::Ready(Err(error)) => self.customers.errors.push(error),
                Poll::Pending if self.now > order.called_at + TIMEOUT => {
                    self.customers.errors.push(Error::Timeout);
                }
                Poll::Pending => self.customers.orders.push(order),
            }
        }
        for mut query in mem::take(&mut self.customers.queries) {
            match query.response.try_recv() {
                Ok(Ok(output)) => self.check_read(&query, &output.unwrap().downcast::<Vec<u8>>().unwrap())?,
                Err(TryRecvError::Empty) if self.now <= query.called_at + TIMEOUT => {
                    self.customers.queries.push(query);
                }
                _ => {}
            }
        }
        let mut subscribers = mem::take(&mut self.customers.subscribers);
        let followed = subscribers.iter_mut().try_for_each(|subscriber| self.follow(subscriber));
        self.customers.subscribers = subscribers;
        followed
    }

    fn poll_order(&mut self, order: &mut Order) -> Result<Poll<Result<Receipt, Error>>, Finding> {
        match order.commit.as_mut().map(oneshot::Receiver::try_recv) {
            Some(Err(TryRecvError::Empty)) => return Ok(Poll::Pending),
            Some(Err(TryRecvError::Closed)) => return Ok(Poll::Ready(Err(Error::Timeout))),
            Some(Ok(Err(error))) => {
                if !error.is_outcome_unknown() {
                    self.ledger.withdraw(self.hosts[order.host].member.key, &order.update)?;
                }
                return Ok(Poll::Ready(Err(error)));
            }
            Some(Ok(Ok(committed))) => {
                let (place, _) = *committed.output.downcast::<Recorded>().unwrap();
                self.ledger.acknowledge(&order.update, place, order.lowest)?;
                let details = committed.proof.verified_details(&self.cluster).unwrap();
                let context = &self.ledger.applied()[self.ledger.index_of(place)].context;
                let is_true =
                    (details.unix_millis, details.submitter) == (context.unix_millis, context.submitter);
                ensure(is_true, || "a proof has another time or submitter than its update".into())?;
                self.note_position(self.ledger.index_of(place), details.position)?;
                order.commit = None;
            }
            None => {}
        }
        Ok(match order.receipt.try_recv() {
            Ok(receipt) => Poll::Ready(
                receipt.map_err(|reason| Error::Uncertified { position: Position::FIRST, reason }),
            ),
            Err(TryRecvError::Closed) => Poll::Ready(Err(Error::Stopped(StopReason::Shutdown))),
            Err(TryRecvError::Empty) => Poll::Pending,
        })
    }

    fn check_receipt(&mut self, order: &Order, receipt: &Receipt) -> Result<(), Finding> {
        ensure(receipt.branch.update == order.update, || "a receipt is for another update".into())?;
        let verifies = self.audit_receipt(&receipt.to_bytes(), &self.cluster.clone())?;
        ensure(verifies, || "a genuine receipt does not verify with the first keys".into())?;
        self.customers.verifier.as_mut().unwrap().learn_from_receipt(receipt).unwrap();
        self.customers.receipts.push(receipt.clone());
        if self.customers.receipts.len().is_multiple_of(8) { self.forge_receipts() } else { Ok(()) }
    }

    /// Returns true if a receipt verifies, and fails if it does so although the ledger contradicts it.
    pub(super) fn audit_receipt(&mut self, bytes: &[u8], verifier: &Cluster) -> Result<bool, Finding> {
        let Ok(verified) =
            Receipt::from_bytes(bytes).unwrap().verified_content::<Transfer, Recorded>(verifier)
        else {
            return Ok(false);
        };
        // Fewer signers may be the liars and one honest member with a bad release.
        let signers = verified.signers.len();
        ensure(signers >= quorum(self.cluster.founders.len()), || {
            format!("a receipt verifies with only {signers} signatures")
        })?;
        let (place, output) = verified.output;
        let index = self.ledger.index_of(place);
        // A history with a rollback compares its receipts with the final state instead.
        let is_unpredictable = self.hosts.iter().all(|host| host.version.is_bad);
        let is_true = self.ledger.applied().get(index).is_some_and(|applied| {
            applied.update == jurat_codec::encode(&verified.update)
                && applied.context.unix_millis == verified.unix_millis
                && (applied.output == output || is_unpredictable)
        });
        ensure(is_true, || format!("a receipt with a wrong output or time verifies for update {index}"))?;
        self.note_position(index, verified.position).map(|()| true)
    }

    fn note_position(&mut self, index: usize, position: Position) -> Result<(), Finding> {
        let first = *self.customers.positions.entry(index).or_insert(position);
        ensure(first == position, || format!("update {index} has the positions {first:?} and {position:?}"))
    }

    fn check_read(&mut self, query: &Query, snapshot: &[u8]) -> Result<(), Finding> {
        // A bank's state is the output of its last update.
        let state = u64::from_be_bytes(*snapshot.first_chunk().unwrap()).to_string();
        let last = self.ledger.applied().iter().rposition(|applied| applied.output == state);
        ensure(last.is_some() || state == "0", || "a read returns a state that is not durable".into())?;
        let count = last.map_or(0, |index| index + 1);
        self.customers.seen = self.customers.seen.max(count);
        self.customers.reads += 1;
        ensure(count >= query.lowest, || {
            format!("a read lacks update {count}, which had returned before its call")
        })
    }

    /// Takes all updates that a subscriber can get now. Each wait is cancelled, as a `select!` would do.
    fn follow(&mut self, subscriber: &mut Subscriber) -> Result<(), Finding> {
        while !subscriber.is_paused && self.hosts[subscriber.host].ready().is_some() {
            let polled = pin!(subscriber.subscription.next()).poll(&mut Context::from_waker(Waker::noop()));
            let mut cursor = subscriber.subscription.cursor();
            match polled {
                Poll::Pending => {
                    let process = self.hosts[subscriber.host].process.as_mut().unwrap();
                    subscriber.pulls.try_iter().for_each(|pull| process.send(pull));
                    return Ok(());
                }
                Poll::Ready(Ok(streamed)) => {
                    let index = subscriber.next;
                    let applied = self.ledger.applied().get(index);
                    ensure(applied.is_some(), || format!("update {index} is streamed before it is durable"))?;
                    let is_next = applied.is_some_and(|applied| {
                        applied.update == jurat_codec::encode(&streamed.update)
                            && format!("{:?}", applied.context) == format!("{:?}", streamed.context)
                    });
                    ensure(is_next, || format!("a subscriber gets another update than number {index}"))?;
                    self.note_position(index, streamed.position)?;
                    subscriber.next += 1;
                    if !self.random.one_in(10) {
                        continue;
                    }
                }
                Poll::Ready(Err(Error::FellBehind(oldest))) => {
                    ensure(oldest > cursor, || "a subscriber is told that it is behind, but is not".into())?;
                    cursor = oldest;
                    subscriber.next = self.ledger.index_of(Place(oldest.sequence, 0));
                    subscriber.gaps += 1;
                }
                Poll::Ready(Err(Error::Stopped(_))) => {}
                Poll::Ready(Err(Error::Replaced)) => {
                    subscriber.host = self.random.pick(&self.honest()).unwrap();
                }
                Poll::Ready(Err(other)) => return Err(FailureKind::Cluster.because(other.to_string())),
            }
            subscriber.subscription = Subscription::new(subscriber.feed.clone(), cursor);
        }
        if self.hosts[subscriber.host].is_gone {
            subscriber.host = self.random.pick(&self.honest()).unwrap();
        }
        Ok(())
    }
}

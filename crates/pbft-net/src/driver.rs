//! The thread that owns the replica and the state, and handles all events in turn.

mod bundles;
mod calls;
mod cancellation;
mod compaction;
mod consensus;
mod diagnosis;
mod feed;
mod fetches;
mod health;
#[cfg(any(test, feature = "testing"))]
mod inspection;
mod laggards;
mod pace;
mod peers;
mod reads;
mod receipts;
mod recovery;
mod rollback;
mod signing;
mod succession;
mod timeouts;
mod transfer;

use std::{
    collections::BTreeMap,
    convert::Infallible,
    sync::mpsc,
    time::{Duration, Instant},
};

use jurat_pbft::{BatchTime, Epoch, EpochChain, Evidence, Input, Now, Replica, ReplicaId};
use tokio::sync::{OwnedSemaphorePermit, oneshot, watch};

pub(crate) use self::{
    calls::{Call, Read},
    feed::Pull,
    receipts::ReceiptReply,
};
use crate::{
    Builder, Counter, Missing, Role, Status, StopReason, VerifyingKey,
    clock::{Clock, millis},
    disk::DirectoryId,
    divergence::Divergence,
    frame::Frame,
    history::History,
    link::{Link, LinkId},
    pool::Pool,
    promises::Promises,
    snapshot::Snapshot,
    state::State,
    status::Counters,
    writer::Writer,
};

/// Time after which a turn takes no further events, so that its votes and responses can leave.
const MAX_TURN: Duration = Duration::from_millis(2);
/// Time between two rounds of retries and cleanup, in milliseconds.
const MAINTENANCE_INTERVAL: u64 = 100;

/// An input of the driver. Events of peers and callers hold permits, which bound the queue.
pub(crate) enum Event {
    Connected(Box<Link>, OwnedSemaphorePermit),
    Disconnected(LinkId),
    Frame(LinkId, Frame, OwnedSemaphorePermit),
    Call(Call, OwnedSemaphorePermit),
    Read(Read),
    /// A read that must include every update that has returned anywhere.
    CurrentRead(Read),
    Pull(Pull),
    Status(oneshot::Sender<Status>, OwnedSemaphorePermit),
    /// A snapshot's file is durable.
    Stored(Snapshot),
    JournalFull,
    Stop(StopReason),
}

/// The sending end of the driver's queue.
#[derive(Clone, Debug)]
pub(crate) struct Events(pub(crate) mpsc::Sender<Event>);

impl Events {
    /// Queues an event, or drops it if the driver has stopped.
    pub(crate) fn send(&self, event: Event) {
        let _ = self.0.send(event);
    }
}

pub(crate) struct Driver {
    settings: Builder,
    pub(crate) directory_id: DirectoryId,
    starts: u64,
    clock: Box<dyn Clock>,
    next_maintenance: u64,
    replica: Replica,
    /// The councils whose epochs have begun here.
    chain: EpochChain,
    /// Those councils, and the later ones that a member or [`Cluster::learn`](crate::Cluster::learn) has proven.
    known: EpochChain,
    /// The last epoch that this start has written to the file of replacements.
    stored_epoch: Epoch,
    state: State,
    pool: Pool,
    history: History,
    calls: calls::Calls,
    /// The length of a term when the last batch was executed, in milliseconds. A stall since then has not doubled it.
    usual_term: u64,
    receipts: receipts::Receipts,
    signing: signing::Signing,
    diagnosis: watch::Sender<Option<Missing>>,
    snapshots: compaction::Snapshots,
    transfer: transfer::Transfer,
    peers: peers::Peers,
    pace: pace::Pace,
    health: health::Health,
    divergence: Divergence,
    promises: Promises,
    evidence: BTreeMap<VerifyingKey, Evidence>,
    pub(crate) counters: Counters,
    writer: Writer,
}

impl Driver {
    /// Returns a channel that is told once this turn is durable. After a start, no call or link may arrive before that.
    pub(crate) fn ready(&mut self) -> oneshot::Receiver<()> {
        let (report, ready) = oneshot::channel();
        self.writer.when_durable(move || {
            let _ = report.send(());
        });
        ready
    }

    /// Handles events until the node stops.
    pub(crate) fn run(mut self, events: &mpsc::Receiver<Event>) -> Result<Infallible, StopReason> {
        loop {
            let wait = self.end_turn()?;
            let Ok(event) = events.recv_timeout(Duration::from_millis(wait)) else { continue };
            let turn = Instant::now();
            self.handle(event)?;
            while turn.elapsed() < MAX_TURN
                && !self.writer.needs_flush()
                && let Ok(event) = events.try_recv()
            {
                self.handle(event)?;
            }
        }
    }

    /// Does the work that time or the latest events have made due. Returns the milliseconds until more is.
    pub(crate) fn end_turn(&mut self) -> Result<u64, StopReason> {
        if self.elapsed() >= self.replica.next_deadline() {
            self.step(Input::Tick)?;
        }
        if self.elapsed() >= self.next_maintenance {
            self.maintain()?;
            self.next_maintenance = self.elapsed() + MAINTENANCE_INTERVAL;
        }
        self.serve_receipts();
        self.serve_calls()?;
        self.serve_pulls();
        self.send_fetches();
        self.store_snapshot_if_due();
        let max_wait = if self.send_filler() { rollback::FILLER_INTERVAL } else { MAINTENANCE_INTERVAL };
        self.writer.flush();
        let deadline = self.replica.next_deadline().min(self.next_maintenance);
        Ok(deadline.saturating_sub(self.elapsed()).clamp(1, max_wait))
    }

    pub(crate) fn handle(&mut self, event: Event) -> Result<(), StopReason> {
        match event {
            Event::Connected(link, _permit) => self.on_connected(*link)?,
            Event::Disconnected(link) => self.on_disconnected(link)?,
            Event::Frame(link, frame, _permit) => self.on_frame(link, frame)?,
            Event::Call(mut call, permit) => {
                call.caller.received_at = self.elapsed();
                if call.wants_receipt() {
                    self.receipts.held.push((call, permit));
                } else {
                    self.calls.queue.push_back((call, permit));
                }
            }
            Event::Read(read) => self.calls.reads.push(read),
            Event::CurrentRead(read) => self.on_current_read(read),
            Event::Pull(pull) => self.calls.pulls.waiting.push(pull),
            Event::Status(reply, _permit) => drop(reply.send(self.status())),
            Event::Stored(snapshot) => self.on_stored(snapshot)?,
            Event::JournalFull => self.rewrite_journal(),
            Event::Stop(reason) => return Err(reason),
        }
        Ok(())
    }

    fn on_frame(&mut self, link: LinkId, frame: Frame) -> Result<(), StopReason> {
        self.note_frame(link, &frame);
        let Some(peer) = self.peers.linked.get(&link) else { return Ok(()) };
        let is_former = peer.id.is_some_and(|id| is_former(&self.chain, id));
        match (frame, peer.id) {
            // A replaced key may be compromised. It learns of its replacement, and nothing that came later.
            (
                Frame::FetchOffer(_)
                | Frame::FetchChunk(..)
                | Frame::FetchBundles(_)
                | Frame::Bundle(_)
                | Frame::Waiting(_),
                _,
            ) if is_former => {}
            (Frame::KeyReused, _) => self.on_key_reused(link)?,
            (Frame::FetchOffer(after), _) => self.on_fetch_offer(link, after),
            (Frame::Offer(offer), _) => self.on_offer(link, offer),
            (Frame::FetchChunk(sequence, offset), _) => self.on_fetch_chunk(link, sequence, offset),
            (Frame::Chunk(sequence, offset, bytes), _) => {
                self.on_chunk(peer.link.key, sequence, offset, &bytes.0);
            }
            (Frame::FetchBundles(digests), _) => self.on_fetch_bundles(link, &digests),
            // A member that is behind may have no id yet for the newcomer whose signature it needs.
            (Frame::Signature(counter, signature), _) => self.on_signature(peer.link.key, counter, signature),
            (Frame::Fetched, _) => self.on_fetched(link)?,
            (_, None) | (Frame::SignsOutputs(_) | Frame::FetchSignature(_), _) => {}
            (Frame::Consensus(message), Some(from)) => self.on_message(from, *message)?,
            (Frame::Bundle(bundle), Some(from)) => self.on_bundle(from, bundle)?,
            (Frame::Waiting(announced), Some(from)) => self.on_waiting(from, &announced)?,
            (Frame::Decided(batch, proof, bundles), Some(from)) => {
                self.on_decided(from, batch, proof, bundles)?;
            }
            (Frame::Truncated(first), Some(from)) => self.step(Input::Answered(from, Some(first)))?,
        }
        Ok(())
    }

    fn maintain(&mut self) -> Result<(), StopReason> {
        let now = self.elapsed();
        if let Some(sequence) = self.divergence.due(now) {
            return Err(StopReason::NotDeterministic(sequence.0));
        }
        self.calls.drop_abandoned();
        self.sweep_receipts();
        self.sweep_pool();
        self.announce_overdue()?;
        self.probe_overdue();
        self.store_learnt_links();
        self.maintain_laggards();
        self.maintain_transfer();
        self.review_health();
        self.diagnosis.send_replace(self.missing());
        self.introduce_peers()
    }

    pub(crate) fn role(&self) -> Role {
        if self.replica.is_following() || self.snapshots.lost.is_some() {
            Role::Joining
        } else if self.replica.is_retired() {
            Role::Replaced
        } else {
            Role::Member
        }
    }

    pub(crate) fn status(&self) -> Status {
        let council = self.chain.last();
        // An operator who sees `Member` may restart the node without `Recovery::Download`.
        let role = if self.snapshots.is_replacement_unsynced() { Role::Joining } else { self.role() };
        let has_primary = role == Role::Member && !self.replica.is_changing_view();
        let mut counters = self.counters.read();
        for count in self.replica.refused().values() {
            *counters.entry(Counter::IgnoredMessages).or_default() += count;
        }
        Status {
            role,
            members: council.members().filter_map(|id| council.key(id).copied()).collect(),
            connected: self.peers.linked.values().map(|peer| peer.link.key).collect(),
            primary: if has_primary { council.key(self.replica.primary()).copied() } else { None },
            applied: self.state.executed.sequence.0,
            snapshot: self.snapshots.stored_sequence().0,
            evidence: self.evidence.clone().into_iter().collect(),
            counters,
            problems: self.problems(),
            lag: self.lag(),
            queued: self.queued(),
            missing: self.missing(),
        }
    }

    /// Returns the time since the start, in milliseconds.
    fn elapsed(&self) -> u64 {
        self.clock.elapsed()
    }

    fn now(&self) -> Now {
        Now { elapsed: self.elapsed(), wall: BatchTime(self.clock.wall()) }
    }
}

/// Returns true if a member's last epoch has ended.
fn is_former(chain: &EpochChain, member: ReplicaId) -> bool {
    chain.last().knew(member) && !chain.last().contains(member)
}

//! Bundles the application's calls, and responds to them.

use std::{
    any::Any,
    collections::{BTreeMap, VecDeque},
    panic::{AssertUnwindSafe, catch_unwind},
    sync::Arc,
    thread,
};

use jurat_pbft::{Decision, Sequence};
use tokio::sync::{OwnedSemaphorePermit, oneshot};

use super::{
    Driver,
    cancellation::{Probes, Retry},
    feed::Pulls,
    millis,
    receipts::ReceiptReply,
};
use crate::{
    Committed, Error, Proof, Role, StopReason,
    bundle::{Bundle, MAX_OPERATIONS},
    frame::Frame,
    machine::AnyOutput,
    nesting::MAX_ELEMENTS,
    proof::BundleProof,
    request::Request,
    roster::{Roster, WINDOW},
};

/// Maximum size of the operations in a bundle of several, in bytes.
const BUNDLE_BYTES: usize = 256 << 10;
/// Maximum number of this member's bundles that wait to be ordered.
pub(super) const MAX_IN_FLIGHT: usize = 16;
/// Maximum number of those bundles that are neither retries nor cancelled.
const MAX_PIPELINED: usize = 4;
/// Number of waiting retries at which new calls stay in the queue.
const MAX_RETRIES: usize = 64;

type Reply = oneshot::Sender<Result<Committed<AnyOutput>, Error>>;
/// A function of the state, and of the sequence of its last batch.
type Query = Box<dyn FnOnce(&dyn Any, Sequence) -> AnyOutput + Send>;

/// An operation to commit.
pub(crate) struct Call {
    pub(super) operation: Vec<u8>,
    pub(super) caller: Caller,
}

impl Call {
    pub(crate) fn new(request: Request, reply: Reply) -> Self {
        Self {
            operation: request.operation,
            caller: Caller { reply, receipt: None, elements: request.elements, refusals: 0, received_at: 0 },
        }
    }

    pub(crate) fn with_receipt(mut self, reply: Option<ReceiptReply>) -> Self {
        self.caller.receipt = reply;
        self
    }

    pub(super) const fn wants_receipt(&self) -> bool {
        self.caller.receipt.is_some()
    }
}

/// The part of a call that is not in its bundle.
pub(super) struct Caller {
    pub(super) reply: Reply,
    pub(super) receipt: Option<ReceiptReply>,
    elements: usize,
    /// Number of times that another member has refused a bundle with this call alone.
    pub(super) refusals: u8,
    /// The time at which the driver got the call, in milliseconds since the start.
    pub(super) received_at: u64,
}

/// A bundle of this member that waits to be ordered.
pub(super) struct Flight {
    pub(super) bundle: Bundle,
    pub(super) callers: Vec<Caller>,
    /// True if the bundle is expected to be applied soon, so that new calls gather behind it.
    pub(super) is_pipelined: bool,
    pub(super) probes: Probes,
}

/// A read of the local state.
pub(crate) struct Read {
    pub(crate) query: Query,
    pub(crate) reply: oneshot::Sender<Result<thread::Result<AnyOutput>, Error>>,
    pub(crate) permit: OwnedSemaphorePermit,
}

pub(super) struct Calls {
    pub(super) queue: VecDeque<(Call, OwnedSemaphorePermit)>,
    pub(super) reads: Vec<Read>,
    /// The linearizable reads, oldest first. Each waits for a bundle with at least this counter.
    pub(super) current_reads: VecDeque<(u128, Read)>,
    pub(super) pulls: Pulls,
    /// This member's waiting bundles by counter.
    pub(super) in_flight: BTreeMap<u128, Flight>,
    /// The calls of cancelled bundles, oldest first.
    pub(super) retries: VecDeque<Retry>,
    /// The lowest counter of this start.
    pub(super) first_counter: u128,
    pub(super) next_counter: u128,
}

impl Calls {
    /// Each start has its own range of counters, so a bundle can be sent before it is durable.
    ///
    /// The range begins at a random offset. Counters are part of every snapshot, so they keep the holder of a receipt from
    /// testing guesses about the state against the digest in a replacement's link.
    pub(super) fn new(starts: u64, random: [u8; 16]) -> Self {
        let first_counter = (u128::from(starts) << 64) + (u128::from_be_bytes(random) >> 65);
        Self {
            queue: VecDeque::new(),
            reads: Vec::new(),
            current_reads: VecDeque::new(),
            pulls: Pulls::default(),
            in_flight: BTreeMap::new(),
            retries: VecDeque::new(),
            first_counter,
            next_counter: first_counter,
        }
    }

    /// Returns true if applying a bundle ends a flight: it is the flight's own, or its cancellation.
    pub(super) fn awaits(&self, bundle: &Bundle) -> bool {
        self.in_flight.get(&bundle.id.counter).is_some_and(|flight| {
            flight.bundle.id.digest == bundle.id.digest
                || flight.probes.cancellation == Some(bundle.id.digest)
        })
    }

    /// Returns true if this member wants a bundle to be ordered: that of a flight, or else its cancellation.
    pub(super) fn waits_for(&self, bundle: &Bundle) -> bool {
        let flight = self.in_flight.get(&bundle.id.counter);
        flight.is_some_and(|flight| {
            flight.probes.cancellation.unwrap_or(flight.bundle.id.digest) == bundle.id.digest
        })
    }

    pub(super) fn drop_abandoned(&mut self) {
        self.queue.retain(|(call, _)| !call.caller.reply.is_closed());
        self.retries.retain(|retry| retry.calls.iter().any(|call| !call.caller.reply.is_closed()));
        self.reads.retain(|read| !read.reply.is_closed());
        self.current_reads.retain(|(_, read)| !read.reply.is_closed());
        self.pulls.waiting.retain(|pull| !pull.reply.is_closed());
    }

    pub(super) fn has_capacity(&self) -> bool {
        // A counter beyond the window would make the oldest bundle count as used.
        let is_in_window =
            self.in_flight.keys().next().is_none_or(|oldest| self.next_counter - oldest < WINDOW);
        self.in_flight.len() < MAX_IN_FLIGHT && is_in_window
    }

    fn take_retry(&mut self, now: u64) -> Option<Vec<Call>> {
        if !self.has_capacity() {
            return None;
        }
        let index = self.retries.iter().position(|retry| retry.is_due(now))?;
        Some(self.retries.remove(index)?.calls)
    }

    /// Takes the queued calls that should form a bundle now.
    fn take_queued(&mut self) -> Option<Vec<Call>> {
        let mut bytes = 0;
        let mut elements = 0;
        let fitting = self.queue.iter().take(MAX_OPERATIONS).take_while(|(call, _)| {
            let is_first = bytes == 0;
            bytes += call.operation.len();
            elements += call.caller.elements;
            is_first || (bytes <= BUNDLE_BYTES && elements <= MAX_ELEMENTS)
        });
        let count = fitting.count();
        let is_full = count < self.queue.len();
        // Signatures and syncs cost the same for any bundle, so calls gather while another bundle is in flight.
        let pipelined = self.in_flight.values().filter(|flight| flight.is_pipelined).count();
        let is_due = count > 0 && (pipelined == 0 || (is_full && pipelined < MAX_PIPELINED));
        if !is_due || !self.has_capacity() || self.retries.len() >= MAX_RETRIES {
            return None;
        }
        Some(self.queue.drain(..count).map(|(call, _permit)| call).collect())
    }
}

impl Driver {
    pub(super) fn serve_calls(&mut self) -> Result<(), StopReason> {
        self.release_reads();
        self.serve_reads();
        if self.role() == Role::Joining {
            return Ok(());
        }
        if self.role() == Role::Replaced || !self.state.roster.is_member(self.replica.id()) {
            self.fail_in_flight(&Error::Replaced, |_, _| true);
            let queued = self.calls.queue.drain(..).map(|(call, _permit)| call);
            for call in queued.chain(self.calls.retries.drain(..).flat_map(|retry| retry.calls)) {
                let _ = call.caller.reply.send(Err(Error::Replaced));
            }
            return Ok(());
        }
        self.fail_in_flight(&Error::Skipped, |roster, bundle| !roster.is_fresh(&bundle.id));
        let now = self.elapsed();
        loop {
            // New calls come first, so that the search for a refused update does not delay them.
            if let Some(calls) = self.calls.take_queued() {
                self.send_calls(calls, true)?;
            } else if let Some(calls) = self.calls.take_retry(now) {
                self.send_calls(calls, false)?;
            } else {
                return self.order_reads();
            }
        }
    }

    fn serve_reads(&mut self) {
        let Some(state) = self.state.machine.state() else { return };
        for Read { query, reply, permit } in self.calls.reads.drain(..) {
            let result = catch_unwind(AssertUnwindSafe(|| query(state, self.state.executed.sequence)));
            // The state may include a batch whose quorum depends on a vote that a crash would erase.
            self.writer.when_durable(move || {
                let _ = reply.send(Ok(result));
                drop(permit);
            });
        }
    }

    fn fail_in_flight(&mut self, error: &Error, is_lost: impl Fn(&Roster, &Bundle) -> bool) {
        let lost =
            self.calls.in_flight.extract_if(.., |_, flight| is_lost(&self.state.roster, &flight.bundle));
        for caller in lost.flat_map(|(_, flight)| flight.callers) {
            let _ = caller.reply.send(Err(error.clone()));
        }
    }

    pub(super) fn send_calls(&mut self, calls: Vec<Call>, is_pipelined: bool) -> Result<(), StopReason> {
        let (operations, callers): (Vec<_>, Vec<_>) =
            calls.into_iter().map(|call| (call.operation, call.caller)).unzip();
        let counter = self.calls.next_counter;
        self.calls.next_counter += 1;
        if callers.iter().any(|caller| caller.receipt.is_some()) {
            self.request_signatures(counter);
        }
        let bundle = self.sign_bundle(counter, &operations);
        let probes = Probes::new(self.elapsed(), millis(self.settings.view_timeout));
        self.calls
            .in_flight
            .insert(counter, Flight { bundle: bundle.clone(), callers, is_pipelined, probes });
        self.send_bundle(bundle)
    }

    pub(super) fn sign_bundle(&self, counter: u128, operations: &[Vec<u8>]) -> Bundle {
        let network = self.replica.council().network();
        Bundle::sign(&self.settings.key, network, self.replica.id(), counter, operations)
    }

    pub(super) fn send_bundle(&mut self, bundle: Bundle) -> Result<(), StopReason> {
        // Only members that hold a waiting bundle notice a dead primary, so all of them get it.
        let frame = Frame::Bundle(bundle.clone()).encode();
        self.peers.live_links(self.replica.council()).for_each(|link| link.send(&frame));
        self.submit(bundle)
    }

    /// Responds to the callers of an applied bundle, once its batch is durable here.
    pub(super) fn respond(&mut self, decision: &Decision, bundle: Bundle, outputs: Vec<AnyOutput>) {
        let Some(flight) = self.calls.in_flight.remove(&bundle.id.counter) else { return };
        if flight.bundle.id.digest != bundle.id.digest {
            return self.on_cancelled(flight);
        }
        let sequence = decision.sequence.0;
        let shared = Arc::new(BundleProof {
            links: self.chain.links_from(Sequence(0)).cloned().collect(),
            batch: decision.batch.clone(),
            commit: decision.proof.clone(),
            summary: bundle.summary(),
        });
        self.writer.when_durable(move || {
            let calls = flight.callers.into_iter().zip(outputs);
            for ((caller, output), (index, operation)) in calls.zip(bundle.parts().enumerate()) {
                let proof = Proof { bundle: shared.clone(), index, operation: operation.to_vec() };
                let _ = caller.reply.send(Ok(Committed { output, sequence, proof }));
            }
        });
    }
}

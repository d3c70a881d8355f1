//! Bundles the application's calls, and responds to them.

use std::{
    any::Any,
    collections::{BTreeMap, VecDeque},
    panic::{AssertUnwindSafe, catch_unwind},
    sync::Arc,
    thread,
};

use jurat_pbft::{Decision, Recipient, Sequence};
use tokio::sync::{OwnedSemaphorePermit, oneshot};

use super::Driver;
use crate::{
    Committed, Error, Proof, Role, StopReason,
    bundle::{Bundle, MAX_OPERATIONS},
    frame::Frame,
    machine::AnyOutput,
    proof::BundleProof,
    roster::{Roster, WINDOW},
};

/// Maximum size of the operations in a bundle of several, in bytes.
const BUNDLE_BYTES: usize = 256 << 10;
/// Maximum number of this member's bundles that wait to be ordered.
const MAX_IN_FLIGHT: usize = 4;

type Reply = oneshot::Sender<Result<Committed<AnyOutput>, Error>>;
type Query = Box<dyn FnOnce(&dyn Any) -> AnyOutput + Send>;

/// An operation to commit.
pub(crate) struct Call {
    pub(crate) operation: Vec<u8>,
    pub(crate) reply: Reply,
    pub(crate) _permit: OwnedSemaphorePermit,
}

/// A read of the local state.
pub(crate) struct Read {
    pub(crate) query: Query,
    pub(crate) reply: oneshot::Sender<thread::Result<AnyOutput>>,
    pub(crate) permit: OwnedSemaphorePermit,
}

pub(super) struct Calls {
    pub(super) queue: VecDeque<Call>,
    pub(super) reads: Vec<Read>,
    /// This member's waiting bundles by counter, each with its callers.
    in_flight: BTreeMap<u128, (Bundle, Vec<Reply>)>,
    next_counter: u128,
}

impl Calls {
    /// Each start has its own range of counters, so a bundle can be sent before it is durable.
    pub(super) fn new(starts: u64) -> Self {
        let next_counter = u128::from(starts) << 64;
        Self { queue: VecDeque::new(), reads: Vec::new(), in_flight: BTreeMap::new(), next_counter }
    }

    pub(super) fn awaits(&self, bundle: &Bundle) -> bool {
        self.in_flight.get(&bundle.id.counter).is_some_and(|(own, _)| own.id.digest == bundle.id.digest)
    }

    pub(super) fn drop_cancelled(&mut self) {
        self.queue.retain(|call| !call.reply.is_closed());
        self.reads.retain(|read| !read.reply.is_closed());
    }

    /// Returns the number of queued calls that should form a bundle now.
    fn next_bundle_len(&self) -> usize {
        let mut bytes = 0;
        let fitting = self.queue.iter().take(MAX_OPERATIONS).take_while(|call| {
            let is_first = bytes == 0;
            bytes += call.operation.len();
            is_first || bytes <= BUNDLE_BYTES
        });
        let count = fitting.count();
        let Some((oldest, _)) = self.in_flight.first_key_value() else { return count };
        // Signatures and syncs cost the same for any bundle, so calls gather while another bundle is in flight.
        let is_full = count < self.queue.len();
        // A counter beyond the window would make the oldest bundle count as used.
        let has_capacity = self.in_flight.len() < MAX_IN_FLIGHT && self.next_counter - oldest < WINDOW;
        if is_full && has_capacity { count } else { 0 }
    }
}

impl Driver {
    pub(super) fn serve_calls(&mut self) -> Result<(), StopReason> {
        self.serve_reads();
        if self.role() == Role::Joining {
            return Ok(());
        }
        if self.role() == Role::Replaced || !self.state.roster.is_member(self.replica.id()) {
            self.fail_in_flight(&Error::Replaced, |_, _| true);
            for call in self.calls.queue.drain(..) {
                let _ = call.reply.send(Err(Error::Replaced));
            }
            return Ok(());
        }
        self.fail_in_flight(&Error::Skipped, |roster, bundle| !roster.is_fresh(&bundle.id));
        while let count @ 1.. = self.calls.next_bundle_len() {
            self.send_bundle(count)?;
        }
        Ok(())
    }

    fn serve_reads(&mut self) {
        let Some(state) = self.state.machine.state() else { return };
        for Read { query, reply, permit } in self.calls.reads.drain(..) {
            let result = catch_unwind(AssertUnwindSafe(|| query(state)));
            // The state may include a batch whose quorum depends on a vote that a crash would erase.
            self.writer.when_durable(move || {
                let _ = reply.send(result);
                drop(permit);
            });
        }
    }

    fn fail_in_flight(&mut self, error: &Error, is_lost: impl Fn(&Roster, &Bundle) -> bool) {
        let lost = self.calls.in_flight.extract_if(.., |_, (bundle, _)| is_lost(&self.state.roster, bundle));
        for reply in lost.flat_map(|(_, (_, replies))| replies) {
            let _ = reply.send(Err(error.clone()));
        }
    }

    fn send_bundle(&mut self, count: usize) -> Result<(), StopReason> {
        let calls = self.calls.queue.drain(..count);
        let (operations, replies): (Vec<_>, Vec<_>) = calls.map(|call| (call.operation, call.reply)).unzip();
        let counter = self.calls.next_counter;
        self.calls.next_counter += 1;
        let council = self.replica.council();
        let bundle =
            Bundle::sign(&self.settings.key, council.network(), self.replica.id(), counter, &operations);
        // Only members that hold a waiting bundle notice a dead primary, so all of them get it.
        let frame = Frame::Bundle(bundle.clone()).encode();
        self.peers.links(Recipient::All, council).for_each(|link| link.send(&frame));
        self.calls.in_flight.insert(counter, (bundle.clone(), replies));
        self.submit(bundle)
    }

    /// Responds to the callers of an applied bundle, once its batch is durable here.
    pub(super) fn respond(&mut self, decision: &Decision, bundle: Bundle, outputs: Vec<AnyOutput>) {
        let Some((_, replies)) = self.calls.in_flight.remove(&bundle.id.counter) else { return };
        let sequence = decision.sequence.0;
        let shared = Arc::new(BundleProof {
            links: self.chain.links_from(Sequence(0)).cloned().collect(),
            batch: decision.batch.clone(),
            commit: decision.proof.clone(),
            summary: bundle.summary(),
        });
        self.writer.when_durable(move || {
            let calls = replies.into_iter().zip(outputs);
            for ((reply, output), (index, operation)) in calls.zip(bundle.parts().enumerate()) {
                let proof = Proof { bundle: shared.clone(), index, operation: operation.to_vec() };
                let _ = reply.send(Ok(Committed { output, sequence, proof }));
            }
        });
    }
}

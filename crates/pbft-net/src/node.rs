//! The application's handle to a running member.

use std::{any::Any, fmt, marker::PhantomData, panic::resume_unwind, pin::pin, sync::Arc, time::Duration};

use jurat_pbft::Sequence;
use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore, oneshot, watch},
    time::sleep,
};

use crate::{
    Error, Member, Missing, Position, Proof, Receipt, ReplaceError, Replacement, Shortfall, StateMachine,
    Status, StopReason, Subscription, VerifyingKey,
    driver::{Call, Event, Events, Read, ReceiptReply},
    machine::AnyOutput,
    request::Request,
};

/// Capacity for updates that wait for a bundle, in bytes.
const QUEUE_BYTES: usize = 16 << 20;
/// Minimum charge for a waiting update, in bytes. It limits their number to 4096.
const MIN_CHARGE: usize = 4 << 10;
/// Maximum number of local reads that wait for the driver, and likewise of linearizable reads, of subscribers, and of requests for the status.
const MAX_READS: usize = 1024;

/// The result of a committed update.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Committed<T> {
    /// The value that [`StateMachine::apply`] returned on this node.
    pub output: T,
    /// Sequence number of the update's batch. Several updates may share one.
    pub sequence: u64,
    /// Proof that a quorum ordered the update.
    pub proof: Proof,
}

/// The result of a committed update, with a receipt for it.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Certified<T> {
    /// The value that [`StateMachine::apply`] returned, on this node and on a quorum.
    pub output: T,
    /// The update's place in the total order.
    pub position: Position,
    /// The quorum's statement that the update was applied with this output.
    pub receipt: Receipt,
}

/// A running member, started by a [`Builder`](crate::Builder). Clones share it, and dropping the last one stops it.
pub struct Node<S> {
    handle: Arc<Handle>,
    machine: PhantomData<fn() -> S>,
}

impl<S: StateMachine> Node<S> {
    pub(crate) fn new(handle: Handle) -> Self {
        Self { handle: Arc::new(handle), machine: PhantomData }
    }

    /// Orders an update, and returns once it is durable at a quorum and applied here. Calls are linearizable, and each
    /// applies its update at most once.
    ///
    /// If the future is dropped, or [`Error::is_outcome_unknown`] is true, the update may still take effect.
    ///
    /// # Panics
    ///
    /// Panics if the update fails to serialize, as with `#[serde(flatten)]`.
    pub async fn commit(&self, update: S::Update) -> Result<Committed<S::Output>, Error> {
        let request = Request::update::<S>(&update)?;
        drop(update);
        let Committed { output, sequence, proof } = self.handle.commit(request).await?;
        Ok(Committed { output: downcast(output)?, sequence, proof })
    }

    /// Commits an update like [`commit`](Self::commit), and waits until a quorum has signed its output. The members must have
    /// turned on [`Builder::receipts`](crate::Builder::receipts).
    ///
    /// A timeout is [`Error::Uncertified`] if the update is applied by then, and otherwise [`Error::Stalled`].
    pub async fn commit_certified(&self, update: S::Update) -> Result<Certified<S::Output>, Error> {
        let request = Request::update::<S>(&update)?;
        drop(update);
        let (output, receipt) = self.handle.commit_certified(request).await?;
        Ok(Certified { output: downcast(output)?, position: receipt.position(), receipt })
    }

    /// Reads a state that includes every commit that any node has returned before this call. That takes a round of consensus.
    /// Concurrent reads and commits share it. The node pauses while `read` runs. A timeout is [`Error::Stalled`].
    pub async fn read<T: Send + 'static>(
        &self,
        read: impl FnOnce(&S) -> T + Send + 'static,
    ) -> Result<T, Error> {
        Ok(self.read_and_subscribe(read).await?.0)
    }

    /// Reads this node's state without contacting others. It includes every commit that this node has returned, but may
    /// lack those of other nodes. The node pauses while `read` runs.
    pub async fn read_stale<T: Send + 'static>(
        &self,
        read: impl FnOnce(&S) -> T + Send + 'static,
    ) -> Result<T, Error> {
        self.query(&self.handle.reads, Event::Read, |state, _| read(state)).await
    }

    /// Streams the applied updates in their order, from a position on. That is [`Position::FIRST`], or the
    /// [cursor](Subscription::cursor) of an earlier subscription. Positions are the same on all members.
    pub fn subscribe(&self, from: Position) -> Subscription<S::Update> {
        Subscription::new(self.handle.feed.clone(), from)
    }

    /// Reads like [`read`](Self::read), and subscribes to exactly those updates that the state lacks.
    pub async fn read_and_subscribe<T: Send + 'static>(
        &self,
        read: impl FnOnce(&S) -> T + Send + 'static,
    ) -> Result<(T, Subscription<S::Update>), Error> {
        let query =
            self.query(&self.handle.current_reads, Event::CurrentRead, |state, last| (read(state), last));
        let (value, last) = query.await.map_err(|error| self.handle.explain(error))?;
        Ok((value, self.subscribe(Position::new(last.next().0, 0, 0))))
    }

    async fn query<T: Send + 'static>(
        &self,
        capacity: &Arc<Semaphore>,
        event: fn(Read) -> Event,
        read: impl FnOnce(&S, Sequence) -> T + Send + 'static,
    ) -> Result<T, Error> {
        let query = Box::new(|state: &dyn Any, last| -> AnyOutput {
            Box::new(state.downcast_ref().map(|state| read(state, last)))
        });
        let event = |reply, permit| event(Read { query, reply, permit });
        match self.handle.request(capacity, 1, event).await?? {
            Ok(output) => downcast::<Option<T>>(output)?.ok_or(WRONG_TYPE),
            Err(panic) => resume_unwind(panic),
        }
    }

    /// Requests that `new` replace the member with the key `old`. That happens once a quorum of members has requested
    /// the same keys and address. Each member has one open request, which its next one overwrites. Retrying is safe.
    pub async fn replace(&self, old: VerifyingKey, new: Member) -> Result<Replacement, Error> {
        let committed = self.handle.commit(Request::replacement(old, new)).await?;
        Ok(downcast::<Result<Replacement, ReplaceError>>(committed.output)??)
    }

    /// Returns this node's view of itself and the cluster.
    pub async fn status(&self) -> Result<Status, Error> {
        self.handle.request(&self.handle.statuses, 1, Event::Status).await
    }

    /// Waits until the node has stopped, and has released its directory and its port.
    pub async fn stopped(&self) -> StopReason {
        self.handle.feed.stopped().await
    }

    /// Stops the node, and waits like [`stopped`](Self::stopped). Killing the process is just as safe.
    pub async fn shutdown(&self) {
        self.handle.events.send(Event::Stop(StopReason::Shutdown));
        self.stopped().await;
    }
}

impl<S> Clone for Node<S> {
    fn clone(&self) -> Self {
        Self { handle: self.handle.clone(), machine: PhantomData }
    }
}

impl<S> fmt::Debug for Node<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Node").finish_non_exhaustive()
    }
}

/// The error for a value of another type than the node's state machine has, which only a bug here could cause.
const WRONG_TYPE: Error = Error::Stopped(StopReason::Panicked);

fn downcast<T: 'static>(output: AnyOutput) -> Result<T, Error> {
    output.downcast().map(|output| *output).map_err(|_| WRONG_TYPE)
}

/// The part of a node that a subscription needs. It does not keep the node running.
#[derive(Clone)]
pub(crate) struct Feed {
    pub(crate) events: Events,
    stopped: watch::Receiver<Option<StopReason>>,
    pub(crate) pulls: Arc<Semaphore>,
}

impl Feed {
    pub(crate) fn new(events: Events, stopped: watch::Receiver<Option<StopReason>>) -> Self {
        Self { events, stopped, pulls: Arc::new(Semaphore::new(MAX_READS)) }
    }

    pub(crate) async fn stopped(&self) -> StopReason {
        let mut stopped = self.stopped.clone();
        let reason = stopped.wait_for(Option::is_some).await;
        reason.ok().and_then(|reason| reason.clone()).unwrap_or(StopReason::Shutdown)
    }
}

/// The part of a node that does not depend on the state machine's types.
pub(crate) struct Handle {
    events: Events,
    feed: Feed,
    pub(crate) diagnosis: watch::Receiver<Option<Missing>>,
    timeout: Duration,
    explains_timeouts: bool,
    // The queues are separate, so that a node without a quorum still serves reads and its status, and one without
    // signers still commits.
    updates: Arc<Semaphore>,
    certified_updates: Arc<Semaphore>,
    reads: Arc<Semaphore>,
    current_reads: Arc<Semaphore>,
    statuses: Arc<Semaphore>,
}

impl Handle {
    pub(crate) fn new(
        events: Events,
        stopped: watch::Receiver<Option<StopReason>>,
        timeout: Duration,
        explains_timeouts: bool,
    ) -> Self {
        let [updates, certified_updates] = [QUEUE_BYTES; 2].map(Semaphore::new).map(Arc::new);
        let [reads, current_reads, statuses] = [MAX_READS; 3].map(Semaphore::new).map(Arc::new);
        let feed = Feed::new(events.clone(), stopped);
        let diagnosis = watch::channel(None).1;
        Self {
            events,
            feed,
            diagnosis,
            timeout,
            explains_timeouts,
            updates,
            certified_updates,
            reads,
            current_reads,
            statuses,
        }
    }

    async fn commit(&self, request: Request) -> Result<Committed<AnyOutput>, Error> {
        let result = self.submit(request, None).await;
        result.map_err(|error| if self.explains_timeouts { self.explain(error) } else { error })
    }

    async fn commit_certified(&self, request: Request) -> Result<(AnyOutput, Receipt), Error> {
        let deadline = sleep(self.timeout);
        let (reply, response) = oneshot::channel();
        let Committed { output, proof, .. } =
            self.submit(request, Some(reply)).await.map_err(|error| self.explain(error))?;
        let receipt = tokio::select! {
            biased;
            // The update is applied, even if the node stops now.
            receipt = response => receipt.unwrap_or(Err(Shortfall::Unsigned)),
            () = deadline => Err(Shortfall::Unsigned),
        };
        match receipt {
            Ok(receipt) => Ok((output, receipt)),
            Err(reason) => Err(Error::Uncertified { position: proof.position().ok_or(WRONG_TYPE)?, reason }),
        }
    }

    /// Adds the reason to a timeout.
    fn explain(&self, error: Error) -> Error {
        match error {
            Error::Timeout => Error::Stalled(self.diagnosis.borrow().unwrap_or(Missing::Time)),
            other => other,
        }
    }

    async fn submit(
        &self,
        request: Request,
        receipt: Option<ReceiptReply>,
    ) -> Result<Committed<AnyOutput>, Error> {
        let charge = u32::try_from(request.operation.len().max(MIN_CHARGE)).unwrap_or(u32::MAX);
        let queue = if receipt.is_some() { &self.certified_updates } else { &self.updates };
        let event = |reply, permit| Event::Call(Call::new(request, reply).with_receipt(receipt), permit);
        self.request(queue, charge, event).await?
    }

    /// Waits for capacity, sends an event to the driver, and waits for the response.
    async fn request<T>(
        &self,
        capacity: &Arc<Semaphore>,
        charge: u32,
        event: impl FnOnce(oneshot::Sender<T>, OwnedSemaphorePermit) -> Event,
    ) -> Result<T, Error> {
        let mut deadline = pin!(sleep(self.timeout));
        let permit = tokio::select! {
            biased;
            Ok(permit) = capacity.clone().acquire_many_owned(charge) => permit,
            () = &mut deadline => return Err(Error::Busy),
        };
        let (reply, response) = oneshot::channel();
        self.events.send(event(reply, permit));
        tokio::select! {
            biased;
            response = response => match response {
                Ok(value) => Ok(value),
                Err(_) => Err(Error::Stopped(self.feed.stopped().await)),
            },
            () = deadline => {
                tracing::warn!("a call has {}", self.explain(Error::Timeout));
                Err(Error::Timeout)
            }
        }
    }
}

impl Drop for Handle {
    fn drop(&mut self) {
        self.events.send(Event::Stop(StopReason::Shutdown));
    }
}

//! The application's cursor in the applied updates. It pulls pages from the driver, so the node buffers nothing for it.

use std::{collections::VecDeque, fmt, marker::PhantomData};

use serde::de::DeserializeOwned;
use tokio::sync::oneshot;

use crate::{
    Context, Error, Position, StopReason,
    bundle::{Bundle, Operation},
    driver::{Event, Pull},
    nesting,
    node::Feed,
};

/// An update as [`StateMachine::apply`](crate::StateMachine::apply) has received it.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct AppliedUpdate<U> {
    /// The update.
    pub update: U,
    /// The time of the update's batch, and its submitter.
    pub context: Context,
    /// The update's place in the total order. A subscription from here would repeat it, unlike one from the
    /// [cursor](Subscription::cursor).
    pub position: Position,
}

/// The applied bundles of consecutive batches.
pub(crate) struct Page {
    /// Each bundle with its index in its batch.
    pub(crate) bundles: Vec<(Context, usize, Bundle)>,
    /// The beginning of the next batch.
    pub(crate) end: Position,
}

impl Page {
    /// Returns the encoded updates from a position on.
    pub(crate) fn updates(&self, from: Position) -> VecDeque<AppliedUpdate<Vec<u8>>> {
        let mut updates = VecDeque::new();
        for (context, place, bundle) in &self.bundles {
            for (index, operation) in bundle.operations().enumerate() {
                let position = Position::new(context.sequence, *place, index);
                if let Some(Operation::Update(bytes)) = operation
                    && position >= from
                {
                    updates.push_back(AppliedUpdate {
                        update: bytes.to_vec(),
                        context: context.clone(),
                        position,
                    });
                }
            }
        }
        updates
    }
}

/// A stream of the applied updates, from [`Node::subscribe`](crate::Node::subscribe). It does not keep its node running.
pub struct Subscription<U> {
    feed: Feed,
    buffer: VecDeque<AppliedUpdate<Vec<u8>>>,
    /// The position at which the next page begins.
    end: Position,
    /// The open request for that page, which outlives a cancelled call.
    pull: Option<oneshot::Receiver<Result<Page, Error>>>,
    update: PhantomData<fn() -> U>,
}

impl<U: DeserializeOwned> Subscription<U> {
    pub(crate) fn new(feed: Feed, from: Position) -> Self {
        Self {
            feed,
            buffer: VecDeque::new(),
            end: from.max(Position::FIRST),
            pull: None,
            update: PhantomData,
        }
    }

    /// Waits for the next update that this node has applied and made durable, without a timeout. Dropping the future loses
    /// no update, and an error leaves the cursor where it was.
    ///
    /// This fails with [`Error::FellBehind`] if the node has dropped the batch at the cursor.
    pub async fn next(&mut self) -> Result<AppliedUpdate<U>, Error> {
        loop {
            if let Some(AppliedUpdate { update, context, position }) = self.buffer.front() {
                // The node has decoded the same bytes, so only a `Deserialize` that is not deterministic can fail.
                let update =
                    nesting::decode_update(update).map_err(|error| Error::Encoding(error.to_string()))?;
                let applied = AppliedUpdate { update, context: context.clone(), position: *position };
                self.buffer.pop_front();
                return Ok(applied);
            }
            let page = self.next_page().await?;
            self.buffer = page.updates(self.end);
            self.end = page.end;
        }
    }

    /// Returns the position from which a later subscription, at any member, continues this one without a gap or a repeat.
    pub fn cursor(&self) -> Position {
        self.buffer.front().map_or(self.end, |first| first.position)
    }

    async fn next_page(&mut self) -> Result<Page, Error> {
        let pull = match &mut self.pull {
            Some(pull) => pull,
            none => {
                let permit = self.feed.pulls.clone().acquire_owned().await;
                let permit = permit.map_err(|_| Error::Stopped(StopReason::Shutdown))?;
                let (reply, response) = oneshot::channel();
                self.feed.events.send(Event::Pull(Pull { sequence: self.end.sequence, reply, permit }));
                none.insert(response)
            }
        };
        let response = pull.await;
        self.pull = None;
        match response {
            Ok(page) => page,
            Err(_) => Err(Error::Stopped(self.feed.stopped().await)),
        }
    }
}

impl<U> fmt::Debug for Subscription<U> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Subscription").finish_non_exhaustive()
    }
}

//! The trait that an application implements.

use std::any::Any;

use serde::{Serialize, de::DeserializeOwned};

use crate::{BoxError, VerifyingKey, nesting};

/// A deterministic state machine. Every member applies the same updates to its own copy, in the same order.
pub trait StateMachine: Sized + Send + 'static {
    /// A command that changes or reads the state.
    type Update: Serialize + DeserializeOwned + Send;
    /// The result of an update. Only the caller receives it. For [receipts](crate::Builder::receipts), it must be `Serialize` and `Deserialize`.
    type Output: Send + 'static;

    /// Returns true if the update may be ordered. Every member checks this before it votes, so the result must depend
    /// on the update alone. By default, all updates are valid.
    fn validate(_update: &Self::Update) -> bool {
        true
    }

    /// Applies a valid update. The effect must depend only on the state and the arguments. A faulty member can submit
    /// any valid update, so none may cause a panic.
    fn apply(&mut self, update: Self::Update, context: &Context) -> Self::Output;

    /// Encodes the whole state. Equal states must give equal bytes.
    fn snapshot(&self) -> Vec<u8>;

    /// Decodes the result of [`snapshot`](Self::snapshot).
    fn restore(bytes: &[u8]) -> Result<Self, BoxError>;
}

/// Facts about an update on which all members agree.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Context {
    /// Sequence number of the update's batch.
    pub sequence: u64,
    /// Time of the batch, in milliseconds since the Unix epoch. It increases with each batch.
    ///
    /// The primary chooses it. A faulty one can date a batch 30 s ahead of the members' clocks, or behind them by 30 s
    /// plus the view timeout. So with the default timeout, a period between two batches can end 61 s early or late.
    /// The README says [what a deadline should allow for](crate#time-and-deadlines).
    pub unix_millis: u64,
    /// Key of the member that submitted the update.
    pub submitter: VerifyingKey,
}

impl Context {
    /// Creates a context, for example to test a state machine without a cluster.
    pub const fn new(sequence: u64, unix_millis: u64, submitter: VerifyingKey) -> Self {
        Self { sequence, unix_millis, submitter }
    }
}

/// The output of an operation, whose type only its caller knows.
pub(crate) type AnyOutput = Box<dyn Any + Send>;

/// A state machine without its types, so that the rest of the crate is compiled only once.
pub(crate) trait Machine: Send {
    /// Returns the number of elements in an update, or `None` if it is invalid.
    fn validate(&self, update: &[u8]) -> Option<usize>;
    fn apply(&mut self, update: &[u8], context: &Context) -> Result<AnyOutput, BoxError>;
    fn snapshot(&self) -> Vec<u8>;
    fn restore(&mut self, bytes: &[u8]) -> Result<(), BoxError>;
    fn state(&self) -> Option<&dyn Any>;
}

/// The state is `None` until a snapshot is restored.
impl<S: StateMachine> Machine for Option<S> {
    fn validate(&self, update: &[u8]) -> Option<usize> {
        let (update, elements) = nesting::decode_and_count(update).ok()?;
        S::validate(&update).then_some(elements)
    }

    fn apply(&mut self, update: &[u8], context: &Context) -> Result<AnyOutput, BoxError> {
        let state = self.as_mut().ok_or("no snapshot was restored")?;
        Ok(Box::new(state.apply(nesting::decode_update(update)?, context)))
    }

    fn snapshot(&self) -> Vec<u8> {
        self.as_ref().map_or_default(S::snapshot)
    }

    fn restore(&mut self, bytes: &[u8]) -> Result<(), BoxError> {
        // Freeing the old state first lowers the peak of memory.
        *self = None;
        *self = Some(S::restore(bytes)?);
        Ok(())
    }

    fn state(&self) -> Option<&dyn Any> {
        Some(self.as_ref()?)
    }
}

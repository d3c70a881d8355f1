//! The boundary between a server and the program that runs it.
//!
//! Generic and async functions are compiled in the crate that calls them, with that crate's optimisation. Servers
//! are therefore boxed by plain functions, so that their speed does not depend on their caller.

use std::pin::Pin;

use tokio::sync::oneshot;

use super::{Listening, RunError};

/// A server that runs until it is stopped.
pub(crate) type Server = Pin<Box<dyn Future<Output = Result<(), RunError>> + Send>>;

/// Runs the server that `start` creates, and calls `ready` once it listens.
pub(crate) async fn supervise(
    start: impl FnOnce(oneshot::Sender<Listening>) -> Server,
    ready: impl FnOnce(Listening),
) -> Result<(), RunError> {
    let (listens, listening) = oneshot::channel();
    tokio::join!(start(listens), async { listening.await.map(ready) }).0
}

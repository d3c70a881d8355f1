//! The requests that the publisher makes of an object store, and the clock by which it spaces them.

use std::time::{Duration, Instant};

use object_store::PutMode;

use super::destination::{Fetched, PublishError};

/// A request about one file.
#[derive(Clone, Debug)]
pub(super) enum Request {
    Get,
    Put(Vec<u8>, PutMode),
    Delete,
}

/// An object store.
pub(super) trait Store {
    /// Sends requests concurrently, and returns each file as its request left it, or `None` if the request's condition
    /// was false. Only the response to a `Get` has content.
    ///
    /// After an error, any of the requests may have taken effect, or may do so later.
    fn send(&mut self, requests: Vec<(String, Request)>) -> Result<Vec<Option<Fetched>>, PublishError>;

    /// Returns the present time.
    fn now(&self) -> Instant;

    /// Waits for some time. Fails if the node stops.
    fn sleep(&mut self, time: Duration) -> Result<(), PublishError>;

    /// Like [`send`](Self::send), for one request.
    fn send_one(&mut self, name: &str, request: Request) -> Result<Option<Fetched>, PublishError> {
        Ok(self.send(vec![(name.into(), request)])?.pop().flatten())
    }
}

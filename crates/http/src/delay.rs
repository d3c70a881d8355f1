//! Delayed answers to refused requests.
//!
//! The connection waits, not the handler. So the request's memory is free by then, and the connection gives way to new
//! ones: strangers who wait for their refusals keep nobody out.

use std::sync::{Arc, Mutex, PoisonError};

use tokio::time::{Instant, sleep_until};

use crate::places::{Access, Place};

tokio::task_local! {
    static OF_CONNECTION: Delay;
}

/// The time before which a connection doesn't send its next answer.
#[derive(Clone, Debug, Default)]
pub(crate) struct Delay(Arc<Mutex<Option<Instant>>>);

impl Delay {
    /// Returns the delay of the connection for which this task works.
    pub(crate) fn current() -> Self {
        OF_CONNECTION.try_with(Self::clone).unwrap_or_default()
    }

    /// Delays the answer to the request for which this task works.
    pub(crate) fn until(time: Instant) {
        Self::current().replace(Some(time));
    }

    /// Runs work for this delay's connection.
    pub(crate) fn scope<F: Future>(self, work: F) -> impl Future<Output = F::Output> {
        OF_CONNECTION.scope(self, work)
    }

    /// Waits until an answer of this size is due. Returns the number of connections that gave way to its memory.
    pub(crate) async fn wait(&self, place: &Place, bytes: usize) -> u64 {
        let Some(time) = self.replace(None) else { return 0 };
        place.wait();
        let displaced = place.begin_sending(Access::Write, bytes);
        sleep_until(time).await;
        place.end_sending(Access::Write, bytes);
        displaced
    }

    fn replace(&self, time: Option<Instant>) -> Option<Instant> {
        std::mem::replace(&mut *self.0.lock().unwrap_or_else(PoisonError::into_inner), time)
    }
}

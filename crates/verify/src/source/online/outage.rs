//! The memory of a timeout, so that the next steps of a command fail at once instead of waiting in turn.

use std::{
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use tokio::time::Instant;

use super::TIMEOUT;
use crate::Failure;

/// Time for which a frozen node is not asked again.
const BACKOFF: Duration = Duration::from_secs(30);

/// The last sign that a location's nodes are frozen. Clones share it.
#[derive(Debug, Clone, Default)]
pub(super) struct Outage(Arc<Mutex<Option<(Instant, Failure)>>>);

impl Outage {
    /// Makes a request, unless the nodes were just found frozen.
    ///
    /// A node may be slow with one request only, so `is_frozen` has to confirm a timeout. A quick failure is not
    /// remembered, since it is cheap to repeat.
    pub(super) async fn guard<T>(
        &self,
        request: impl Future<Output = Result<T, Failure>>,
        is_frozen: impl Future<Output = bool>,
    ) -> Result<T, Failure> {
        if let Some((since, failure)) = &*self.last()
            && since.elapsed() < BACKOFF
        {
            return Err(failure.clone());
        }
        let start = Instant::now();
        let failure = match request.await {
            Ok(response) => return Ok(response),
            Err(failure) => failure,
        };
        if start.elapsed() >= TIMEOUT && is_frozen.await {
            *self.last() = Some((Instant::now(), failure.clone()));
        }
        Err(failure)
    }

    /// Lets the next request through.
    pub(super) fn forget(&self) {
        *self.last() = None;
    }

    fn last(&self) -> MutexGuard<'_, Option<(Instant, Failure)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use std::future::ready;

    use tokio::time::sleep;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn only_a_confirmed_timeout_stops_further_requests_and_only_for_a_while() {
        for (delay, is_frozen, is_stopped) in
            [(TIMEOUT, true, true), (TIMEOUT, false, false), (Duration::ZERO, true, false)]
        {
            let outage = Outage::default();
            let failing = async {
                sleep(delay).await;
                Err::<(), _>(Failure::unreachable("no response"))
            };
            assert!(outage.guard(failing, ready(is_frozen)).await.is_err());
            assert_eq!(outage.guard(ready(Ok(())), ready(true)).await.is_err(), is_stopped);
            sleep(BACKOFF).await;
            assert!(outage.guard(ready(Ok(())), ready(true)).await.is_ok());
        }
    }
}

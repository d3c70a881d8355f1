//! Clients' requests that wait for room in this node's window.
//!
//! Requests enter in the order of their arrival, each with as many entries as fit, and queue again with the rest. Only
//! one large request of each class is in that queue. So a smaller request waits for one piece of an import, which
//! still gets its turns. The wait comes before attestations are checked, so that refusing them costs little.

use std::{
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use jurat_member::Load;
use tokio::{
    sync::{Notify, Semaphore, SemaphorePermit},
    time::{Instant, timeout_at},
};

use crate::SubmitError;

/// Sizes in bytes above which a request with several entries is in each class of large ones.
const CLASSES: [usize; 2] = [16 << 10, 512 << 10];
/// Time within which a request must begin to enter. It outlasts a faulty primary's term at the default timeout.
const FIRST_PIECE: Duration = Duration::from_secs(10);
/// Time within which all of a request must enter. With the wait for receipts, it is below the minute that `attest` allows.
const LAST_PIECE: Duration = Duration::from_secs(20);
/// Time for which a node counts as overloaded after it has refused a small request.
const OVERLOADED_FOR: Duration = Duration::from_secs(2);

/// The queue in front of the window. The limits on connections and their bodies bound its length.
pub(crate) struct AdmissionQueue {
    /// For each class, held by the one request that may queue.
    large: [Semaphore; 2],
    /// Held by the request at the front of the queue.
    front: Semaphore,
    /// Wakes the request at the front.
    has_room: Notify,
    state: Mutex<QueueState>,
}

#[derive(Default)]
struct QueueState {
    /// The room in the window after the core's last step.
    room: Load,
    /// The entries that have left the admission queue and not reached the core.
    reserved: Load,
    /// Time at which a small request was last refused.
    refused_at: Option<Instant>,
}

/// Room in the window. It travels with its entries until the core has them, even if their client hangs up.
pub(crate) struct Reservation(Arc<AdmissionQueue>, Load);

/// A request in the admission queue.
pub(crate) struct Visit<'a, T> {
    admission_queue: &'a Arc<AdmissionQueue>,
    /// The entries that have yet to enter.
    entries: Vec<T>,
    size_of: fn(&T) -> usize,
    /// The class of a large request.
    class: Option<usize>,
    large_turn: Option<SemaphorePermit<'a>>,
    arrived: Instant,
    patience: Duration,
}

impl AdmissionQueue {
    pub(crate) fn new() -> Arc<Self> {
        let (large, front) = (CLASSES.map(|_| Semaphore::new(1)), Semaphore::new(1));
        Arc::new(Self { large, front, has_room: Notify::new(), state: Mutex::default() })
    }

    fn state(&self) -> MutexGuard<'_, QueueState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn update(&self, change: impl FnOnce(&mut QueueState)) {
        let mut state = self.state();
        change(&mut state);
        if !state.room.minus(state.reserved).is_empty() {
            self.has_room.notify_one();
        }
    }

    /// Records the room in the core's window.
    pub(crate) fn set_room(&self, room: Load) {
        self.update(|state| state.room = room);
    }

    /// Returns true if even a small request has just waited in vain.
    pub(crate) fn is_overloaded(&self) -> bool {
        self.state().refused_at.is_some_and(|at| at.elapsed() < OVERLOADED_FOR)
    }

    /// Begins the wait of a request.
    pub(crate) fn visit<T>(self: &Arc<Self>, entries: Vec<T>, size_of: fn(&T) -> usize) -> Visit<'_, T> {
        let bytes: usize = entries.iter().map(size_of).sum();
        let class = CLASSES.iter().rposition(|least| bytes > *least && entries.len() > 1);
        let arrived = Instant::now();
        Visit {
            admission_queue: self,
            entries,
            size_of,
            class,
            large_turn: None,
            arrived,
            patience: FIRST_PIECE,
        }
    }
}

impl<T> Visit<'_, T> {
    /// Waits for room, and returns the next entries with it, or `None` if all have entered.
    pub(crate) async fn next_piece(&mut self) -> Result<Option<(Vec<T>, Reservation)>, SubmitError> {
        if self.entries.is_empty() {
            return Ok(None);
        }
        let Ok(reservation) = timeout_at(self.arrived + self.patience, self.wait_for_room()).await else {
            if self.class.is_none() {
                self.admission_queue.state().refused_at = Some(Instant::now());
            }
            return Err(SubmitError::Overloaded);
        };

        self.patience = LAST_PIECE;
        let rest = self.entries.split_off(reservation.1.entries);
        if rest.is_empty() {
            self.large_turn = None;
        }
        Ok(Some((std::mem::replace(&mut self.entries, rest), reservation)))
    }

    async fn wait_for_room(&mut self) -> Reservation {
        let admission_queue = self.admission_queue;
        if let Some(class) = self.class
            && self.large_turn.is_none()
        {
            self.large_turn = admission_queue.large[class].acquire().await.ok();
        }
        // While nobody waits, requests on different threads need not hand the front to each other.
        if admission_queue.front.available_permits() > 0
            && let Some(reservation) = self.reserve()
        {
            return reservation;
        }

        let _front = admission_queue.front.acquire().await;
        loop {
            if let Some(reservation) = self.reserve() {
                return reservation;
            }
            admission_queue.has_room.notified().await;
        }
    }

    fn reserve(&self) -> Option<Reservation> {
        let mut state = self.admission_queue.state();
        let piece = state.room.minus(state.reserved).piece_of(self.entries.iter().map(self.size_of))?;
        state.reserved = state.reserved.plus(piece);
        Some(Reservation(self.admission_queue.clone(), piece))
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.0.update(|state| state.reserved = state.reserved.minus(self.1));
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::sleep;

    use super::*;

    /// Lets requests with these numbers of 64 KiB entries arrive together, at a window that passes an entry every
    /// 1.1 s. Returns the second in which each has entered or is refused, and true if the node was overloaded.
    async fn play(requests: &[usize]) -> (Vec<Result<u64, u64>>, bool) {
        let (admission_queue, began) = (AdmissionQueue::new(), Instant::now());
        admission_queue.set_room(Load { entries: 1, bytes: 1 });
        let client = |admission_queue: Arc<AdmissionQueue>, count| async move {
            let mut visit = admission_queue.visit(vec![(); count], |()| 64 << 10);
            while let Some(piece) = visit.next_piece().await.map_err(|_| began.elapsed().as_secs())? {
                tokio::spawn(async move {
                    sleep(Duration::from_millis(1_100)).await;
                    drop(piece);
                });
            }
            Ok(began.elapsed().as_secs())
        };

        let clients: Vec<_> =
            requests.iter().map(|count| tokio::spawn(client(admission_queue.clone(), *count))).collect();
        let mut results = Vec::new();
        for client in clients {
            results.push(client.await.unwrap());
        }
        (results, admission_queue.is_overloaded())
    }

    #[tokio::test(start_paused = true)]
    async fn a_small_request_waits_for_one_piece_of_the_large_ones() {
        assert_eq!(play(&[4, 4, 1]).await, (vec![Ok(4), Ok(8), Ok(2)], false));
    }

    #[tokio::test(start_paused = true)]
    async fn no_request_waits_for_ever_and_only_small_ones_show_an_overload() {
        assert_eq!(play(&[99, 9, 2]).await, (vec![Err(20), Err(10), Ok(4)], false));
        assert_eq!(play(&[1; 11]).await, ((0..10).map(Ok).chain([Err(10)]).collect(), true));
    }

    #[tokio::test(start_paused = true)]
    async fn clients_that_hang_up_leave_no_more_than_a_window() {
        let admission_queue = AdmissionQueue::new();
        admission_queue.set_room(Load { entries: 5, bytes: 99 });
        for _ in 0..2 {
            let mut unchecked = Vec::new();
            for _ in 0..9 {
                unchecked.extend(admission_queue.visit(vec![()], |()| 1).next_piece().await);
            }
            assert_eq!(unchecked.len(), 5);
        }
    }
}

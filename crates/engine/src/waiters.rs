//! Clients waiting for receipts.

use std::{
    collections::{BTreeMap, HashMap, VecDeque},
    hash::{BuildHasher, RandomState},
    sync::{Mutex, MutexGuard, PoisonError},
};

use foldhash::fast::FixedState;
use jurat_council::OrderRefusal;
use jurat_crypto::Digest;
use jurat_log::TreeSize;
use smallvec::SmallVec;
use tokio::sync::oneshot;

/// Number of refusals whose reasons are remembered for later requests.
const REMEMBERED: usize = 4096;

/// Clients waiting for entries to be executed and certified.
#[derive(Debug, Default)]
pub(crate) struct Waiters {
    state: Mutex<WaitList>,
}

/// Clients waiting for the same event. An entry nearly always has a single client.
type Clients = SmallVec<oneshot::Sender<()>, 1>;

#[derive(Debug, Default)]
struct WaitList {
    /// Clients by the leaf hash of their entry, until it is executed.
    executing: HashMap<Digest, Clients, SecretHasher>,
    /// Clients by the size of the log after their batch, until it is certified.
    certifying: BTreeMap<TreeSize, Clients>,
    /// Reasons of the latest refusals, and the order in which these happened.
    refused: HashMap<Digest, OrderRefusal>,
    refused_order: VecDeque<Digest>,
}

/// A fast hash for leaf hashes. Clients choose those, so its seed is secret.
#[derive(Debug)]
struct SecretHasher(FixedState);

impl Default for SecretHasher {
    fn default() -> Self {
        Self(FixedState::with_seed(RandomState::new().hash_one(())))
    }
}

impl BuildHasher for SecretHasher {
    type Hasher = <FixedState as BuildHasher>::Hasher;

    fn build_hasher(&self) -> Self::Hasher {
        self.0.build_hasher()
    }
}

impl Waiters {
    fn state(&self) -> MutexGuard<'_, WaitList> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits for an entry. The caller has to search the log afterwards, since the entry may be there already.
    pub(crate) fn wait_for(&self, leaf: Digest) -> oneshot::Receiver<()> {
        let (sender, receiver) = oneshot::channel();
        self.state().executing.entry(leaf).or_default().push(sender);
        receiver
    }

    /// Waits until the log is certified up to a size.
    pub(crate) fn wait_for_size(&self, size: TreeSize) -> oneshot::Receiver<()> {
        let (sender, receiver) = oneshot::channel();
        self.state().certifying.entry(size).or_default().push(sender);
        receiver
    }

    /// Records that entries were executed in a batch after which the log has this size.
    pub(crate) fn executed(&self, leaves: &[Digest], size: TreeSize) {
        let mut state = self.state();
        for leaf in leaves {
            if let Some(waiters) = state.executing.remove(leaf) {
                state.certifying.entry(size).or_default().extend(waiters);
            }
        }
    }

    /// Records that an entry was refused in order. Its clients are notified once that is certified.
    pub(crate) fn refused(&self, leaf: Digest, reason: OrderRefusal) {
        let mut state = self.state();
        if state.refused.insert(leaf, reason).is_none() {
            state.refused_order.push_back(leaf);
        }
        if state.refused_order.len() > REMEMBERED
            && let Some(oldest) = state.refused_order.pop_front()
        {
            state.refused.remove(&oldest);
        }
    }

    /// Returns the reason for which an entry was refused, if it is still remembered.
    pub(crate) fn why_refused(&self, leaf: &Digest) -> Option<OrderRefusal> {
        self.state().refused.get(leaf).cloned()
    }

    /// Notifies the clients whose entries are certified by a checkpoint of this size.
    pub(crate) fn certified(&self, size: TreeSize) {
        let done: Vec<_> = self.state().certifying.extract_if(..=size, |_, _| true).collect();
        for waiter in done.into_iter().flat_map(|(_, clients)| clients) {
            // The client may have disconnected.
            let _ = waiter.send(());
        }
    }

    /// Removes clients that have disconnected.
    pub(crate) fn sweep(&self) {
        let listening = |waiters: &mut Clients| {
            waiters.retain(|waiter| !waiter.is_closed());
            !waiters.is_empty()
        };
        let mut state = self.state();
        state.executing.retain(|_, waiters| listening(waiters));
        state.certifying.retain(|_, waiters| listening(waiters));
    }

    /// Returns the number of entries with waiting clients.
    pub(crate) fn len(&self) -> usize {
        self.state().executing.len()
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::oneshot::error::TryRecvError;

    use super::*;

    fn size(value: u64) -> TreeSize {
        TreeSize::new(value).unwrap()
    }

    #[test]
    fn a_client_is_told_once_its_batch_is_certified() {
        let waiters = Waiters::default();
        let [early, late] = [Digest::of(b"early"), Digest::of(b"late")];
        let (mut first, mut second) = (waiters.wait_for(early), waiters.wait_for(late));
        let mut third = waiters.wait_for_size(size(9));
        waiters.executed(&[early], size(5));
        waiters.executed(&[late], size(8));
        assert_eq!(waiters.len(), 0);
        waiters.certified(size(4));
        assert_eq!(first.try_recv(), Err(TryRecvError::Empty));
        waiters.certified(size(5));
        assert_eq!(first.try_recv(), Ok(()));
        assert_eq!(second.try_recv(), Err(TryRecvError::Empty));
        waiters.certified(size(8));
        assert_eq!(second.try_recv(), Ok(()));
        assert_eq!(third.try_recv(), Err(TryRecvError::Empty));
        waiters.certified(size(12));
        assert_eq!(third.try_recv(), Ok(()));
    }

    #[test]
    fn why_an_entry_was_refused_is_remembered_for_a_while() {
        let reason = |key| OrderRefusal::RevokedKey {
            key: jurat_trust::KeyBytes([key; 32]),
            grace_until: jurat_trust::OrderedTime(7),
        };
        let waiters = Waiters::default();
        let leaf = Digest::of(b"refused");
        waiters.refused(leaf, reason(1));
        assert_eq!(waiters.why_refused(&leaf), Some(reason(1)));
        for i in 0..REMEMBERED {
            assert!(waiters.why_refused(&leaf).is_some(), "{i}");
            waiters.refused(Digest::of(&i.to_be_bytes()), reason(3));
        }
        assert_eq!(waiters.why_refused(&leaf), None);
        assert_eq!(waiters.state().refused.len(), REMEMBERED);
    }

    /// Without a quorum nothing is certified, while clients come and go.
    #[test]
    fn clients_that_went_away_are_forgotten() {
        let waiters = Waiters::default();
        let leaf = Digest::of(b"an entry");
        let kept = waiters.wait_for(leaf);
        drop((waiters.wait_for(leaf), waiters.wait_for_size(size(1))));
        waiters.sweep();
        let state = waiters.state();
        assert_eq!(state.executing.values().map(Clients::len).sum::<usize>(), 1);
        assert!(state.certifying.is_empty());
        drop((state, kept));
        waiters.sweep();
        assert_eq!(waiters.len(), 0);
    }
}

//! The verdicts on a client's entries, on their way to the client's task.
//!
//! A client that wants receipts has nothing to do when its entries pass the check. Waking its task for that would
//! cost as much as parsing its request, so only refusals wake it.

use std::sync::Arc;

use jurat_member::{CheckedEntry, EntryRefusal};
use tokio::sync::{Notify, oneshot};

/// The result of checking a client's entries.
pub(crate) enum Verdicts {
    /// All entries are acceptable, and were passed to the driver.
    Submitted,
    /// No entry was passed on. These are their verdicts, in the same order.
    Returned(Vec<Result<CheckedEntry, EntryRefusal>>),
}

/// The checker's end.
pub(super) struct Reply {
    verdicts: oneshot::Sender<Verdicts>,
    returned: Arc<Notify>,
}

/// The client's end.
pub(super) struct AwaitedReply {
    verdicts: oneshot::Receiver<Verdicts>,
    returned: Arc<Notify>,
}

impl Reply {
    pub(super) fn channel() -> (Self, AwaitedReply) {
        let ((sender, receiver), returned) = (oneshot::channel(), Arc::new(Notify::new()));
        (Self { verdicts: sender, returned: returned.clone() }, AwaitedReply { verdicts: receiver, returned })
    }

    pub(super) fn send(self, verdicts: Verdicts) {
        let is_returned = matches!(verdicts, Verdicts::Returned(_));
        // The client may have disconnected.
        if self.verdicts.send(verdicts).is_ok() && is_returned {
            self.returned.notify_one();
        }
    }
}

impl AwaitedReply {
    /// Returns the verdicts, or `None` if the checker has stopped. Unless the entries are returned, this also waits
    /// for `later`.
    pub(super) async fn receive(self, later: impl Future) -> Option<Verdicts> {
        tokio::select! {
            biased;
            _ = later => {}
            () = self.returned.notified() => {}
        }
        self.verdicts.await.ok()
    }
}

#[cfg(test)]
mod tests {
    use std::{
        pin::pin,
        sync::atomic::{AtomicBool, Ordering::SeqCst},
        task::{Context, Poll, Wake, Waker},
    };

    use super::*;

    struct Woken(AtomicBool);

    impl Wake for Woken {
        fn wake(self: Arc<Self>) {
            self.0.store(true, SeqCst);
        }
    }

    #[test]
    fn only_refusals_wake_a_client_that_waits_for_more() {
        for (verdicts, is_refusal) in [(Verdicts::Submitted, false), (Verdicts::Returned(Vec::new()), true)] {
            let (woken, (reply, awaited)) = (Arc::new(Woken(false.into())), Reply::channel());
            let (waker, (certify, certified)) = (Waker::from(woken.clone()), oneshot::channel::<()>());
            let mut received = pin!(awaited.receive(certified));
            let mut poll = || received.as_mut().poll(&mut Context::from_waker(&waker));
            assert!(poll().is_pending());
            reply.send(verdicts);
            assert_eq!(woken.0.load(SeqCst), is_refusal);
            assert_eq!(poll().is_ready(), is_refusal);
            drop(certify);
            assert!(is_refusal || matches!(poll(), Poll::Ready(Some(Verdicts::Submitted))));
        }
    }

    #[test]
    fn a_client_never_goes_on_without_its_verdicts() {
        let (reply, awaited) = Reply::channel();
        let mut received = pin!(awaited.receive(async {}));
        let mut poll = || received.as_mut().poll(&mut Context::from_waker(Waker::noop()));
        assert!(poll().is_pending());
        drop(reply);
        assert!(matches!(poll(), Poll::Ready(None)));
    }
}

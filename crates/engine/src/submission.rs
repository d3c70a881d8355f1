//! Submission of entries by clients, from the checks to the receipt.

use std::{sync::atomic::Ordering, time::Duration};

use jurat_crypto::Digest;
use jurat_member::{CheckedEntry, EntryBytes, EntryRefusal, OrderRefusal};
use jurat_trust::{OrderedTime, Registry};
use smallvec::SmallVec;
use tokio::{
    sync::oneshot,
    time::{Instant, sleep_until, timeout_at},
};

use crate::{Handle, NoReceipt, ProvenEntry, Stopping, checker::Verdicts, driver::Request, unix_millis};

/// Interval at which a waiting client checks whether the council still has its quorum.
const LOOK_AGAIN: Duration = Duration::from_millis(250);
/// Number of logged entries after which a submission lets other tasks run. Their receipts may need reads from the disk.
const LOGGED_PER_TURN: usize = 16;

/// Time limits of a submission that waits for its receipts.
#[derive(Debug, Clone, Copy)]
pub struct Timeouts {
    /// Maximum time for all receipts.
    pub receipt: Duration,
    /// Maximum time while the council has no quorum.
    pub no_quorum: Duration,
}

/// The result of submitting one entry. Digests are leaf hashes of the entry as it was submitted.
#[derive(Debug)]
pub enum Outcome {
    /// The entry is in the certified log, possibly [as refused](ProvenEntry::is_refused).
    Certified(Digest, ProvenEntry),
    /// The entry is durable on this node. The client did not wait for more.
    Accepted(Digest),
    /// The entry is durable on this node, but was not certified in time, for the given reason.
    Late(Digest, String),
    /// The entry failed a check.
    Invalid(EntryRefusal),
    /// The entry was not passed on, because the registry would refuse it.
    Futile(OrderRefusal),
}

/// An error of a whole submission.
#[derive(Debug, thiserror::Error)]
pub enum SubmitError {
    /// The node is not a member of the council yet, or not any more.
    #[error("{0}")]
    NotAMember(String),
    /// There is no room for more waiting entries.
    #[error("too many entries wait to be ordered; nothing of this request was taken")]
    Overloaded,
    /// The member is stopping.
    #[error(transparent)]
    Stopping(#[from] Stopping),
    /// The log can't be read.
    #[error(transparent)]
    Log(#[from] NoReceipt),
}

/// The state of one submitted entry.
enum Taken {
    Done(Outcome),
    /// The receiver is notified once the entry is certified.
    Waiting(Digest, oneshot::Receiver<()>),
}

/// The deadlines that all entries of a submission share.
struct Deadlines {
    receipt: Instant,
    no_quorum: Duration,
    no_quorum_since: Option<Instant>,
    next_look: Instant,
}

impl Deadlines {
    fn new(Timeouts { receipt, no_quorum }: Timeouts) -> Self {
        let now = Instant::now();
        let next_look = now + LOOK_AGAIN.min(receipt).min(no_quorum);
        Self { receipt: now + receipt, no_quorum, no_quorum_since: None, next_look }
    }

    /// Records that the entries were passed on. A long wait for their check must not use up the council's time.
    fn checked(&mut self) {
        self.receipt += self.next_look.elapsed();
    }

    /// Waits until `done` has been notified, or the next look is due.
    async fn wait_for(&self, done: &mut oneshot::Receiver<()>) {
        if !done.is_terminated() && Instant::now() < self.next_look {
            let _ = timeout_at(self.next_look, done).await;
        }
    }
}

impl Handle {
    /// Checks and submits entries, and returns an outcome for each. With `wait` it returns once the entries are
    /// certified, and without once they are durable on this node.
    pub async fn submit(
        &self,
        entries: Vec<EntryBytes>,
        wait: Option<Timeouts>,
    ) -> Result<Vec<Outcome>, SubmitError> {
        // Allocations held until the receipt miss the allocator's fast path, so a single entry is stored inline.
        let mut taken = SmallVec::<[_; 1]>::with_capacity(entries.len());
        let mut places = SmallVec::<[_; 1]>::with_capacity(entries.len());
        let mut new = Vec::with_capacity(entries.len());
        for (place, (leaf, entry)) in jurat_log::leaf_hashes(&entries).into_iter().zip(entries).enumerate() {
            // Register before looking, since the entry may be executed or certified in between.
            let executed = self.waiters.wait_for(leaf);
            taken.push(match self.reader.index_of(&leaf).map_err(NoReceipt::from)? {
                Some(index) => {
                    if (place - new.len()) % LOGGED_PER_TURN == LOGGED_PER_TURN - 1 {
                        tokio::task::yield_now().await;
                    }
                    let certified = self.waiters.wait_for_size(index.size_through());
                    match self.receipts.prove(index, Some(&leaf))? {
                        Some(receipt) => Taken::Done(Outcome::Certified(leaf, receipt)),
                        None => Taken::Waiting(leaf, certified),
                    }
                }
                None => {
                    new.push(entry);
                    places.push(place);
                    Taken::Waiting(leaf, executed)
                }
            });
        }
        let mut deadlines = wait.map(Deadlines::new);
        if !new.is_empty() {
            self.pass_on(new, &places, &mut taken, deadlines.as_ref()).await?;
        }
        if let Some(deadlines) = &mut deadlines {
            deadlines.checked();
        }
        let mut outcomes = Vec::with_capacity(taken.len());
        for taken in taken {
            outcomes.push(match (taken, &mut deadlines) {
                (Taken::Done(outcome), _) => outcome,
                (Taken::Waiting(leaf, _), None) => Outcome::Accepted(leaf),
                (Taken::Waiting(leaf, done), Some(deadlines)) => self.receipt(leaf, done, deadlines).await?,
            });
        }
        // A certified entry is durable at a quorum, so only the others need a sync of their own.
        if outcomes.iter().any(|outcome| matches!(outcome, Outcome::Accepted(_) | Outcome::Late(..))) {
            let (ack, durable) = oneshot::channel();
            self.requests.send(Request::Submit(Vec::new(), Some(ack))).await.map_err(|_| Stopping)?;
            durable.await.map_err(|_| Stopping)?;
        }
        Ok(outcomes)
    }

    /// Checks new entries and passes the valid ones to the core. Refusals go to the entries' places in `taken`.
    async fn pass_on(
        &self,
        new: Vec<EntryBytes>,
        places: &[usize],
        taken: &mut [Taken],
        deadlines: Option<&Deadlines>,
    ) -> Result<(), SubmitError> {
        let detail = self.detail();
        if let Some(reason) = detail.no_member() {
            return Err(SubmitError::NotAMember(reason));
        }
        if !detail.accepts_entries {
            return Err(SubmitError::Overloaded);
        }
        let first = places.first().and_then(|place| taken.get_mut(*place));
        let certified = async {
            if let (Some(Taken::Waiting(_, done)), Some(deadlines)) = (first, deadlines) {
                deadlines.wait_for(done).await;
            }
        };
        let Verdicts::Returned(verdicts) = self.checker.check(new, certified).await.ok_or(Stopping)? else {
            return Ok(());
        };
        let mut good = Vec::with_capacity(verdicts.len());
        for (place, verdict) in places.iter().zip(verdicts) {
            match verdict.and_then(|entry| Ok(entry.check_findable().map(|()| entry)?)) {
                Ok(entry) => match self.foresee(&entry).await {
                    Ok(()) => good.push(entry),
                    Err(refusal) => taken[*place] = Taken::Done(Outcome::Futile(refusal)),
                },
                Err(refusal) => taken[*place] = Taken::Done(Outcome::Invalid(refusal)),
            }
        }
        if !good.is_empty() {
            self.accepted.fetch_add(good.len() as u64, Ordering::Relaxed);
            self.requests.send(Request::Submit(good, None)).await.map_err(|_| Stopping)?;
        }
        Ok(())
    }

    /// Checks whether an entry would be refused if it were ordered now.
    async fn foresee(&self, entry: &CheckedEntry) -> Result<(), OrderRefusal> {
        let history = self.history.borrow().clone();
        let judge = move |entry: &CheckedEntry, registry: &Registry| {
            entry.judge(registry, &history, registry.time().max(OrderedTime(unix_millis())))
        };
        if !entry.is_operation() {
            // Retired keys never come back, so a slightly older state of the registry suffices.
            return self.registry.glance().map_or(Ok(()), |seen| judge(entry, &seen.registry));
        }
        let (entry, registry, reader) = (entry.clone(), self.registry.clone(), self.reader.clone());
        let judged = tokio::task::spawn_blocking(move || {
            let judged = judge(&entry, &registry.read().registry);
            // Meanwhile, another copy of the entry may have taken effect.
            let is_logged = reader.index_of(entry.leaf()).is_ok_and(|index| index.is_some());
            if is_logged { Ok(()) } else { judged }
        });
        judged.await.unwrap_or(Ok(()))
    }

    /// Waits for `done` and creates the receipt.
    async fn receipt(
        &self,
        leaf: Digest,
        mut done: oneshot::Receiver<()>,
        deadlines: &mut Deadlines,
    ) -> Result<Outcome, SubmitError> {
        loop {
            deadlines.wait_for(&mut done).await;
            if let Some(receipt) = self.receipts.prove_leaf(&leaf)? {
                return Ok(Outcome::Certified(leaf, receipt));
            }
            if self.requests.is_closed() {
                return Err(Stopping.into());
            }
            let (now, detail) = (Instant::now(), self.detail());
            match detail.lacking_quorum() {
                None => deadlines.no_quorum_since = None,
                Some(reason) => {
                    if now >= *deadlines.no_quorum_since.get_or_insert(now) + deadlines.no_quorum {
                        return Ok(Outcome::Late(leaf, reason));
                    }
                }
            }
            if now >= deadlines.receipt {
                return Ok(Outcome::Late(leaf, detail.why_late()));
            }
            deadlines.next_look = (now + LOOK_AGAIN).min(deadlines.receipt);
            if done.is_terminated() {
                sleep_until(deadlines.next_look).await;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_slow_check_leaves_the_council_its_time() {
        let receipt = Duration::from_secs(5);
        for (check, left) in [(Duration::ZERO, receipt), (10 * receipt, receipt.saturating_sub(LOOK_AGAIN))] {
            let mut deadlines = Deadlines::new(Timeouts { receipt, no_quorum: receipt });
            tokio::time::advance(check).await;
            deadlines.checked();
            assert_eq!(deadlines.receipt - Instant::now(), left);
        }
    }
}

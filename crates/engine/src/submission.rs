//! Submission of entries by clients, from the checks to the receipt.

use std::{collections::BTreeMap, sync::atomic::Ordering, time::Duration};

use jurat_codec::EntryBytes;
use jurat_council::OrderRefusal;
use jurat_crypto::Digest;
use jurat_log::{Entry, is_attestation};
use jurat_member::{Denial, EntryRefusal};
use smallvec::SmallVec;
use tokio::{
    sync::oneshot,
    time::{Instant, sleep_until, timeout, timeout_at},
};

use crate::{
    Handle, NoReceipt, ProvenEntry, Stopping,
    admission::Refusals,
    checker::{Asker, CheckJob},
    driver::Request,
    screening::{Passage, paid_by},
};

/// Interval at which a waiting client checks whether the council still has its quorum.
const LOOK_AGAIN: Duration = Duration::from_millis(250);
/// Number of logged entries after which a submission lets other tasks run. Their receipts may need reads from the disk.
const LOGGED_PER_TURN: usize = 16;

/// Time limit for a synchronous copy, if the client asks for no receipt.
const COPY_TIMEOUT: Duration = Duration::from_secs(30);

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
    /// The entries found no room in time, or a solo node's clock has jumped or its synchronous copy is down. The first
    /// ones of a large submission may still be ordered.
    #[error("too many entries wait to be ordered; submit the request again")]
    Overloaded,
    /// The member is stopping.
    #[error(transparent)]
    Stopping(#[from] Stopping),
    /// The log can't be read.
    #[error(transparent)]
    Log(#[from] NoReceipt),
}

/// A value for each entry of a submission, which usually has one.
type PerEntry<T> = SmallVec<T, 1>;

/// The entries that the log lacks, and their places in the submission.
struct NewEntries {
    entries: Vec<EntryBytes>,
    places: PerEntry<usize>,
}

/// The state of one submitted entry.
enum Taken {
    Done(Outcome),
    Denied(Denial),
    /// The receiver is notified once the entry is certified.
    Waiting(Digest, oneshot::Receiver<()>),
}

impl Taken {
    const fn awaited(&self) -> Option<&Digest> {
        if let Self::Waiting(leaf, _) = self { Some(leaf) } else { None }
    }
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

    /// Waits until `done` has been notified, or the next look is due.
    async fn wait_for(&self, done: &mut oneshot::Receiver<()>) {
        if !done.is_terminated() && Instant::now() < self.next_look {
            let _ = timeout_at(self.next_look, done).await;
        }
    }
}

impl Handle {
    /// Checks and submits entries, and returns an outcome or a denial for each. With `wait` it returns once the entries are
    /// certified, and without once they are durable on this node.
    ///
    /// `stamp` is the nonce of the request's proof of work. If nothing is admitted, `delay` gets the time at which to respond.
    pub async fn submit(
        &self,
        entries: Vec<EntryBytes>,
        wait: Option<Timeouts>,
        stamp: Option<u64>,
        delay: fn(Instant),
    ) -> Result<Vec<Result<Outcome, Denial>>, SubmitError> {
        let began = Instant::now();
        let wait = wait.or_else(|| self.wait_for_copy(&entries));
        let leaves = jurat_log::leaf_hashes(&entries);
        let paid = stamp.map_or(0, |nonce| paid_by(nonce, &leaves));
        let (mut taken, new) = self.look_up(leaves, entries).await?;
        let has_admitted = !new.entries.is_empty() && self.admit(new, &mut taken, paid, delay).await?;

        // The deadlines begin here, so that a long wait for the check doesn't use up the council's time.
        let mut deadlines = wait.map(Deadlines::new);
        let mut outcomes = Vec::with_capacity(taken.len());
        for taken in taken {
            outcomes.push(match (taken, &mut deadlines) {
                (Taken::Done(outcome), _) => Ok(outcome),
                (Taken::Denied(denial), _) => Err(denial),
                (Taken::Waiting(leaf, _), None) => Ok(Outcome::Accepted(leaf)),
                (Taken::Waiting(leaf, done), Some(deadlines)) => {
                    self.receipt(leaf, done, began, deadlines).await?
                }
            });
        }
        if has_admitted && wait.is_some() {
            self.histograms.receipt.observe_since(began.into());
        }

        // A certified entry is durable at a quorum, so only the others need a sync of their own.
        let is_pending = |outcome: &Outcome| matches!(outcome, Outcome::Accepted(_) | Outcome::Late(..));
        if outcomes.iter().flatten().any(is_pending) {
            let is_durable = self.sync().await?;
            self.note_denials(&mut outcomes, began, is_durable);
        }
        Ok(outcomes)
    }

    /// Returns time limits if these entries are durable only once a synchronous copy has them.
    fn wait_for_copy(&self, entries: &[EntryBytes]) -> Option<Timeouts> {
        // A change of the council is not ordered until its newcomers have caught up, which may take hours.
        let must_wait = self.replication.as_ref()?.is_synchronous() && !entries.iter().all(is_council_change);
        must_wait.then_some(Timeouts { receipt: COPY_TIMEOUT, no_quorum: COPY_TIMEOUT })
    }

    /// Returns the state of each entry, and those that the log lacks.
    async fn look_up(
        &self,
        leaves: Vec<Digest>,
        entries: Vec<EntryBytes>,
    ) -> Result<(PerEntry<Taken>, NewEntries), NoReceipt> {
        let mut taken = PerEntry::with_capacity(entries.len());
        let mut places = PerEntry::with_capacity(entries.len());
        let mut new = Vec::with_capacity(entries.len());

        // Register before looking, since an entry may be executed or certified in between.
        let waits: Vec<_> = leaves.iter().map(|leaf| self.waiters.wait_for(*leaf)).collect();
        let may_be_logged = self.reader.may_have(&leaves);
        for (place, ((leaf, entry), executed)) in leaves.into_iter().zip(entries).zip(waits).enumerate() {
            let index = if may_be_logged[place] { self.reader.index_of(&leaf) } else { Ok(None) };
            taken.push(match index? {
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
        Ok((taken, NewEntries { entries: new, places }))
    }

    /// Screens and checks new entries, and records their refusals in `taken`. Returns true if any reached the core.
    async fn admit(
        &self,
        NewEntries { entries, mut places }: NewEntries,
        taken: &mut [Taken],
        paid: u32,
        delay: fn(Instant),
    ) -> Result<bool, SubmitError> {
        self.await_quick_rejoin().await;
        if let Some(reason) = self.detail().no_member() {
            return Err(SubmitError::NotAMember(reason));
        }
        if self.clock_jump().is_some() || self.copy_outage().is_some() {
            return Err(SubmitError::Overloaded);
        }
        // This comes first, so that the entries are judged by a state that is at least as recent.
        let is_current = self.is_current().await;
        let Passage { entries, denials, under_way: _under_way, turn } = self.screen(entries, paid).await?;
        if let Some(turn) = turn {
            delay(turn);
        }
        for (position, denial) in denials {
            taken[places[position]] = Taken::Denied(if is_current { denial } else { denial.while_behind() });
        }
        places.retain(|place| !matches!(taken[*place], Taken::Denied(_)));
        self.entrance.outdate_denials(taken.iter().filter_map(Taken::awaited));

        let reserved =
            entries.iter().enumerate().filter(|(_, entry)| !is_attestation(&entry.0) && !is_operation(entry));
        let reserved = reserved.map(|(position, entry)| (position, entry.clone())).collect();
        let refusals = self.pass_on(entries).await?;
        self.confirm(reserved, &refusals).await?;

        let admitted = places.len() - refusals.len();
        for (position, refusal) in refusals {
            taken[places[position]] = match refusal {
                // A later batch may make an operation valid. A revoked key never comes back.
                Outcome::Futile(OrderRefusal::Operation(_)) if !is_current => Taken::Denied(Denial::Behind),
                refusal => Taken::Done(refusal),
            };
        }
        Ok(admitted > 0)
    }

    /// Waits until all submitted entries are durable. Returns false if the disk has no room for them.
    async fn sync(&self) -> Result<bool, Stopping> {
        let (ack, mut durable) = oneshot::channel();
        self.requests.send(Request::Submit(Vec::new(), Some(ack))).await.map_err(|_| Stopping)?;
        loop {
            match timeout(LOOK_AGAIN, &mut durable).await {
                Ok(result) => return result.map(|()| true).map_err(|_| Stopping),
                Err(_) if self.entrance.patience.is_waiting() => return Ok(false),
                Err(_) => {}
            }
        }
    }

    /// Corrects the outcomes of entries that passed the screening, and that the core or the disk then refused.
    fn note_denials(&self, outcomes: &mut [Result<Outcome, Denial>], submitted: Instant, is_durable: bool) {
        for outcome in outcomes {
            if let Ok(Outcome::Accepted(leaf) | Outcome::Late(leaf, _)) = outcome
                && let Some(denial) =
                    self.entrance.denial_since(leaf, submitted).or((!is_durable).then_some(Denial::DiskFull))
            {
                *outcome = Err(denial);
            }
        }
    }

    /// Checks new entries as they find room, and passes the admitted ones to the core.
    async fn pass_on(&self, entries: Vec<EntryBytes>) -> Result<Refusals, SubmitError> {
        if entries.iter().any(is_operation) {
            return self.pass_on_operations(entries).await;
        }

        let mut visit = self.admission_queue.visit(entries, |entry| entry.0.len());
        let mut refusals = Refusals::new();
        let mut entered = 0;
        while let Some((entries, reservation)) = visit.next_piece().await? {
            let count = entries.len();
            let (reply, checked) = oneshot::channel();
            let job = CheckJob { entries, asker: Asker::Client(reply, reservation) };
            self.checks.send(job).await.map_err(|_| Stopping)?;

            // Waiting for each piece keeps the entries in their order.
            let refused = checked.await.map_err(|_| Stopping)?;
            self.accepted.fetch_add((count - refused.len()) as u64, Ordering::Relaxed);
            refusals.extend(refused.into_iter().map(|(position, refusal)| (entered + position, refusal)));
            entered += count;
        }
        Ok(refusals)
    }

    /// Fails if the core has dropped one of these entries, given by position. It has limits of its own for private
    /// commitments and changes of the council.
    async fn confirm(
        &self,
        mut entries: BTreeMap<usize, EntryBytes>,
        refusals: &Refusals,
    ) -> Result<(), SubmitError> {
        for (position, _) in refusals {
            entries.remove(position);
        }
        if entries.is_empty() {
            return Ok(());
        }

        let (reply, are_kept) = oneshot::channel();
        self.requests
            .send(Request::Confirm(entries.into_values().collect(), reply))
            .await
            .map_err(|_| Stopping)?;
        if are_kept.await.map_err(|_| Stopping)? { Ok(()) } else { Err(SubmitError::Overloaded) }
    }

    /// Checks operations outside any batch, which they would hold up while they wait for the registry.
    async fn pass_on_operations(&self, entries: Vec<EntryBytes>) -> Result<Refusals, SubmitError> {
        let turn = self.turns.take(&entries).await;
        let admission = self.admission.clone();
        self.checker_stats.count_batch(entries.len());
        let decided = tokio::task::spawn_blocking(move || {
            let _turn = turn;
            let mut admitted = Vec::new();
            let refusals = admission.admit(admission.check(entries), &mut admitted);
            (admitted, refusals)
        });

        let (admitted, refusals) = decided.await.map_err(|_| Stopping)?;
        let mut visit = self.admission_queue.visit(admitted, |entry| entry.bytes().0.len());
        while let Some((entries, reservation)) = visit.next_piece().await? {
            self.accepted.fetch_add(entries.len() as u64, Ordering::Relaxed);
            self.requests.send(Request::Enter(entries, reservation)).await.map_err(|_| Stopping)?;
        }
        Ok(refusals)
    }

    /// Waits for `done` and creates the receipt.
    async fn receipt(
        &self,
        leaf: Digest,
        mut done: oneshot::Receiver<()>,
        submitted: Instant,
        deadlines: &mut Deadlines,
    ) -> Result<Result<Outcome, Denial>, SubmitError> {
        loop {
            deadlines.wait_for(&mut done).await;
            if let Some(receipt) = self.receipts.prove_leaf(&leaf)? {
                return Ok(Ok(Outcome::Certified(leaf, receipt)));
            }
            if let Some(denial) = self.entrance.denial_since(&leaf, submitted) {
                return Ok(Err(denial));
            }
            if self.requests.is_closed() {
                return Err(Stopping.into());
            }
            if self.entrance.is_paused() {
                return Ok(Ok(Outcome::Late(leaf, "this node's disk is almost full".into())));
            }
            if let Some(outage) = self.copy_outage() {
                return Ok(Ok(Outcome::Late(leaf, outage)));
            }
            let (now, detail) = (Instant::now(), self.detail());
            match detail.lacking_quorum() {
                None => deadlines.no_quorum_since = None,
                Some(reason) => {
                    if now >= *deadlines.no_quorum_since.get_or_insert(now) + deadlines.no_quorum {
                        return Ok(Ok(Outcome::Late(leaf, reason)));
                    }
                }
            }
            if now >= deadlines.receipt {
                return Ok(Ok(Outcome::Late(leaf, detail.why_late())));
            }
            deadlines.next_look = (now + LOOK_AGAIN).min(deadlines.receipt);
            if done.is_terminated() {
                sleep_until(deadlines.next_look).await;
            }
        }
    }
}

fn is_council_change(entry: &EntryBytes) -> bool {
    !is_attestation(&entry.0) && matches!(Entry::decode(&entry.0), Ok(Entry::CouncilChange(_)))
}

fn is_operation(entry: &EntryBytes) -> bool {
    !is_attestation(&entry.0) && matches!(Entry::decode(&entry.0), Ok(Entry::RegistryOperation(_)))
}

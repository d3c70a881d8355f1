//! The replicated state: the application's state machine and the roster. Everything here is deterministic.
//!
//! A checkpoint names the latest snapshot instead of the current state, which follows from that snapshot and the agreed
//! batches. A snapshot is due once the batches since the last one weigh as much as that one. The average cost of
//! snapshots per update therefore does not grow with the state.

use jurat_pbft::{BatchTime, Change, Decision, Executed, Sequence, StateDigest};

use crate::{
    BoxError, Context, Member, StopReason,
    bundle::{Bundle, BundleId, Operation},
    layout::push_count,
    machine::{AnyOutput, Machine},
    nesting::MAX_ELEMENTS,
    output_tree::Leaves,
    roster::Roster,
    snapshot::{Head, Snapshot},
};

/// Number of batches between two checkpoints.
pub(crate) const CHECKPOINT_INTERVAL: u64 = 32;
/// Approximate space that the votes for a batch take in a journal, in bytes.
const BATCH_WEIGHT: u64 = 12 << 10;
/// Weight of batches after which even the largest state is snapshotted, in bytes. A journal holds at most 1 GiB.
pub(crate) const MAX_PERIOD: u64 = 128 << 20;

/// Returns the approximate space that a batch with these bundles takes in a journal, in bytes.
pub(crate) fn weight(bundles: &[Bundle]) -> u64 {
    BATCH_WEIGHT + bundles.iter().map(|bundle| bundle.size() as u64).sum::<u64>()
}

pub(crate) struct State {
    pub(crate) machine: Box<dyn Machine>,
    pub(crate) roster: Roster,
    pub(crate) executed: Executed,
    latest_snapshot: Head,
    weight_since_snapshot: u64,
}

/// The results of a batch.
#[derive(Default)]
pub(crate) struct Applied {
    /// The outputs of each bundle whose caller waits here.
    pub(crate) outputs: Vec<(Bundle, Vec<AnyOutput>)>,
    /// The hashed outputs of each bundle for which another member may request a signature.
    pub(crate) leaves: Vec<(BundleId, Leaves)>,
    /// Indexes of the bundles that were not applied.
    pub(crate) skipped: Vec<usize>,
    pub(crate) change: Option<Change>,
    /// True if the caller must [take a snapshot](State::take_snapshot) before it uses the state's digest.
    pub(crate) needs_snapshot: bool,
}

impl State {
    pub(crate) fn new(machine: Box<dyn Machine>, founders: &[Member]) -> Self {
        Self {
            machine,
            roster: Roster::new(founders),
            executed: Executed::default(),
            latest_snapshot: Head::of(Sequence(0), &[]),
            weight_since_snapshot: 0,
        }
    }

    pub(crate) fn digest(&self) -> StateDigest {
        self.latest_snapshot.digest()
    }

    /// Returns the weight of batches after which a snapshot is due, in bytes.
    pub(crate) fn period(&self) -> u64 {
        self.latest_snapshot.length.min(MAX_PERIOD)
    }

    pub(crate) fn is_valid(&self, bundle: &Bundle) -> bool {
        let left = bundle.operations().try_fold(MAX_ELEMENTS, |left, operation| match operation? {
            Operation::Update(update) => left.checked_sub(self.machine.validate(update)?),
            Operation::Replace(_) => Some(left),
        });
        left.is_some()
    }

    /// Applies the bundles of the next batch, and keeps the outputs of those that are awaited. `leaves_for` selects
    /// the bundles whose outputs are hashed for receipts.
    pub(crate) fn apply(
        &mut self,
        decision: &Decision,
        bundles: &[Bundle],
        is_awaited: impl Fn(&Bundle) -> bool,
        leaves_for: impl Fn(&Bundle) -> Option<Leaves>,
    ) -> Result<Applied, StopReason> {
        let Decision { sequence, time, .. } = *decision;
        debug_assert_eq!(sequence, self.executed.sequence.next());
        let mut applied = Applied::default();
        for (index, bundle) in bundles.iter().enumerate() {
            let Some(submitter) = self.roster.spend(bundle) else {
                applied.skipped.push(index);
                continue;
            };
            let context = Context::new(sequence.0, time.0, submitter);
            let is_awaited = is_awaited(bundle);
            let mut outputs = Vec::new();
            let mut leaves = leaves_for(bundle);
            for operation in bundle.operations() {
                let operation =
                    operation.ok_or_else(|| StopReason::Incompatible("unknown operation".into()))?;
                let update = operation.update();
                let output = match operation {
                    Operation::Update(update) => {
                        self.machine.apply(update, &context).map_err(|error| incompatible(&error))?
                    }
                    Operation::Replace(request) => {
                        let (old, new) = &*request;
                        Box::new(self.roster.request_replacement(
                            bundle.id.origin,
                            old,
                            new,
                            &mut applied.change,
                        ))
                    }
                };
                if let Some(leaves) = &mut leaves {
                    leaves.push(update, &output);
                }
                if is_awaited {
                    outputs.push(output);
                }
            }
            applied.leaves.extend(leaves.map(|leaves| (bundle.id, leaves)));
            if is_awaited {
                applied.outputs.push((bundle.clone(), outputs));
            }
        }
        self.executed = Executed { sequence, time };
        self.weight_since_snapshot += weight(bundles);

        let is_due =
            sequence.0.is_multiple_of(CHECKPOINT_INTERVAL) && self.weight_since_snapshot >= self.period();
        // A new member starts from the snapshot at the end of the previous epoch.
        applied.needs_snapshot = is_due || applied.change.is_some();
        Ok(applied)
    }

    pub(crate) fn take_snapshot(&mut self) -> Snapshot {
        // The application's bytes come first, so that they need not be copied.
        let mut bytes = self.machine.snapshot();
        let roster = self.roster.encode();
        bytes.reserve_exact(roster.len() + 4 + 8);
        bytes.extend_from_slice(&roster);
        push_count(&mut bytes, roster.len());
        bytes.extend(self.executed.time.0.to_be_bytes());
        let snapshot = Snapshot::new(self.executed.sequence, bytes);
        self.latest_snapshot = snapshot.head;
        self.weight_since_snapshot = 0;
        snapshot
    }

    pub(crate) fn restore(&mut self, snapshot: &Snapshot) -> Result<(), StopReason> {
        let sequence = snapshot.head.sequence;
        let (application, roster, time) =
            split(&snapshot.bytes).ok_or_else(|| StopReason::Damaged("the snapshot".into()))?;
        self.machine.restore(application).map_err(|error| incompatible(&error))?;
        // A lossy `restore` would otherwise give wrong outputs until the next snapshot.
        if self.machine.snapshot() != application {
            return Err(StopReason::NotDeterministic(sequence.0));
        }
        self.roster = roster;
        self.executed = Executed { sequence, time };
        self.latest_snapshot = snapshot.head;
        self.weight_since_snapshot = 0;
        Ok(())
    }
}

fn split(snapshot: &[u8]) -> Option<(&[u8], Roster, BatchTime)> {
    let (rest, time) = snapshot.split_last_chunk()?;
    let (rest, length) = rest.split_last_chunk()?;
    let length = usize::try_from(u32::from_be_bytes(*length)).ok()?;
    let (application, roster) = rest.split_at(rest.len().checked_sub(length)?);
    Some((application, Roster::decode(roster)?, BatchTime(u64::from_be_bytes(*time))))
}

fn incompatible(error: &BoxError) -> StopReason {
    StopReason::Incompatible(error.to_string())
}

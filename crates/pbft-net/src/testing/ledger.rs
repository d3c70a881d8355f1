//! The invariants of safety, checked against the one order in which honest members apply updates.
//!
//! The ledger sees only the state machines and the callers, so a bug in the driver can't hide from it.

use std::collections::{BTreeMap, BTreeSet};

use jurat_pbft::{Checkpoint, Sequence};

use super::{
    FailureKind,
    audit::{Audit, Initial},
    failure::{Finding, ensure},
    recorder::{Application, Fingerprint, Observation, Place, Version},
    trace::Tracer,
};
use crate::{Context, VerifyingKey};

/// A member's position in the ledger.
#[derive(Clone, Copy)]
pub(super) enum Cursor {
    /// The member has applied this many updates.
    At(usize),
    /// The member has restored the snapshot with this fingerprint. Its next update shows the position.
    Restored(Fingerprint),
}

pub(super) struct Ledger {
    pub(super) initial: Initial,
    /// The first version, and then all others that are meant to agree with it.
    pub(super) versions: Vec<Version>,
    audit: Audit,
    pub(super) applied: Vec<Application>,
    /// The fingerprints of the snapshots that members took, by the number of applied updates.
    states: BTreeMap<usize, Fingerprint>,
    /// Number of calls that may still be applied, by member and update.
    credit: BTreeMap<(VerifyingKey, Fingerprint), usize>,
    /// Members whose updates come from no call.
    pub(super) liars: BTreeSet<VerifyingKey>,
    /// Indexes of the updates for which a call has returned.
    acknowledged: BTreeSet<usize>,
    /// The checkpoints that honest members have sent.
    pub(super) checkpoints: BTreeMap<(VerifyingKey, Sequence), Checkpoint>,
}

impl Ledger {
    pub(super) fn new(initial: Initial, version: Version) -> Result<Self, Finding> {
        let tracer = Tracer { initial: &initial, versions: &[version], history: &[] };
        Ok(Self {
            audit: Audit::new(&initial, version, &[]).map_err(|finding| tracer.rule_out_chance(finding))?,
            initial,
            versions: vec![version],
            applied: Vec::new(),
            states: BTreeMap::new(),
            credit: BTreeMap::new(),
            liars: BTreeSet::new(),
            acknowledged: BTreeSet::new(),
            checkpoints: BTreeMap::new(),
        })
    }

    /// Audits a further version, also with all updates so far: a restart may replay any of them.
    pub(super) fn add_version(&mut self, version: Version) -> Result<(), Finding> {
        if version.is_bad || self.versions.iter().any(|known| known.name == version.name) {
            return Ok(());
        }
        self.versions.push(version);
        self.replay()
    }

    /// Applies all updates so far to new copies. A machine that reads a clock gives other outputs later.
    pub(super) fn replay(&mut self) -> Result<(), Finding> {
        self.audit = Audit::new(&self.initial, self.versions[0], &self.versions[1..])?;
        for application in &self.applied {
            application.expect_output(&self.audit.apply(application)?, &self.versions[0])?;
        }
        Ok(())
    }

    pub(super) fn tracer(&self) -> Tracer<'_> {
        Tracer { initial: &self.initial, versions: &self.versions, history: &self.applied }
    }

    /// Replaces a finding about the cluster with the state machine's mistake, if one has caused it.
    pub(super) fn explain(&mut self, finding: Finding) -> Finding {
        match finding.kind {
            FailureKind::Cluster => self.audit.compare().err().unwrap_or(finding),
            _ => finding,
        }
    }

    /// Checks an observation at an honest member, once its journal is durable. Until then, a crash may undo a batch.
    pub(super) fn confirm(
        &mut self,
        cursor: &mut Cursor,
        observation: Observation,
        version: &Version,
    ) -> Result<(), Finding> {
        match (observation, *cursor) {
            (Observation::Panicked(finding), _) => return Err(finding),
            (Observation::Restored(state), _) => {
                let is_known = self.states.values().any(|known| *known == state);
                ensure(is_known || version.is_bad, || {
                    "it has restored a state that no honest member had".into()
                })?;
                *cursor = Cursor::Restored(state);
            }
            (Observation::Snapshot(state), Cursor::At(count)) if !version.is_bad => {
                if *self.states.entry(count).or_insert(state) != state {
                    let details =
                        format!("two members have different snapshots after the same {count} updates");
                    return Err(self
                        .audit
                        .compare()
                        .err()
                        .unwrap_or(FailureKind::NotDeterministic.because(details)));
                }
            }
            (Observation::Snapshot(_), _) => {}
            (Observation::Applied(application), Cursor::At(index)) => {
                self.compare(index, *application, version)?;
                *cursor = Cursor::At(index + 1);
            }
            (Observation::Applied(application), Cursor::Restored(state)) => {
                let index = self.index_of(Place(application.context.sequence, 0));
                let follows = version.is_bad || self.states.get(&index) == Some(&state);
                ensure(follows, || {
                    format!("it continues with update {index} from another update's snapshot")
                })?;
                self.compare(index, *application, version)?;
                *cursor = Cursor::At(index + 1);
            }
        }
        Ok(())
    }

    fn compare(&mut self, index: usize, own: Application, version: &Version) -> Result<(), Finding> {
        let Some(agreed) = self.applied.get(index) else {
            let is_called = self.spend(own.context.submitter, &own.update);
            ensure(is_called, || {
                format!("it applies {} more often than that was called", version.describe(&own.update))
            })?;
            // The update joins the history even if the audit fails, because further copies must then apply it.
            self.applied.push(own.clone());
            self.applied[index].output = self.audit.apply(&own)?;
            return self.compare(index, own, version);
        };
        let facts = |context: &Context| (context.sequence, context.unix_millis, context.submitter);
        let is_same = own.update == agreed.update && facts(&own.context) == facts(&agreed.context);
        ensure(is_same, || format!("its update {index} differs from another member's"))?;
        if version.is_bad { Ok(()) } else { agreed.expect_output(&own.output, version) }
    }

    pub(super) fn index_of(&self, Place(sequence, index): Place) -> usize {
        self.applied.partition_point(|earlier| earlier.context.sequence < sequence) + index
    }

    /// Uses up one call of an update. Returns false if there is none.
    fn spend(&mut self, member: VerifyingKey, update: &[u8]) -> bool {
        let credit = self.credit.entry((member, Fingerprint::of(update))).or_default();
        let is_called = *credit > 0 || self.liars.contains(&member);
        *credit = credit.saturating_sub(1);
        is_called
    }

    /// Records a call, and returns the lowest index at which its update is linearizable.
    pub(super) fn call(&mut self, member: VerifyingKey, update: &[u8]) -> usize {
        *self.credit.entry((member, Fingerprint::of(update))).or_default() += 1;
        self.acknowledged_count()
    }

    /// Returns the number of updates up to the last one for which a call has returned.
    pub(super) fn acknowledged_count(&self) -> usize {
        self.acknowledged.last().map_or(0, |last| last + 1)
    }

    #[cfg(test)]
    pub(super) fn applied(&self) -> &[Application] {
        &self.applied
    }

    /// Checks a call that has returned the output of the update at a place.
    pub(super) fn acknowledge(&mut self, update: &[u8], place: Place, lowest: usize) -> Result<(), Finding> {
        let index = self.index_of(place);
        let applied = self.applied.get(index);
        ensure(applied.is_some(), || format!("update {index} is acknowledged before it is durable"))?;
        let is_own =
            applied.is_some_and(|applied| applied.update == update) && self.acknowledged.insert(index);
        ensure(is_own, || format!("update {index} is acknowledged to the wrong call"))?;
        ensure(index >= lowest, || format!("update {index} precedes one that had returned before its call"))
    }

    /// Checks a call that has failed because its update is invalid.
    pub(super) fn refuse(&mut self, member: VerifyingKey, update: &[u8]) -> Result<(), Finding> {
        let mut is_valid = true;
        for version in &self.versions {
            is_valid &= version.validate(update)?.is_some();
        }
        let text = self.versions[0].describe(update);
        ensure(!is_valid, || format!("{text} is refused, although every version accepts it"))?;
        self.withdraw(member, update)
    }

    /// Checks a call that has failed with the promise that its update is never applied.
    pub(super) fn withdraw(&mut self, member: VerifyingKey, update: &[u8]) -> Result<(), Finding> {
        let is_unspent = self.spend(member, update);
        ensure(is_unspent, || {
            format!("{} has failed, although it was applied", self.versions[0].describe(update))
        })
    }

    /// Checks a checkpoint that an honest member has sent.
    pub(super) fn note_checkpoint(
        &mut self,
        member: VerifyingKey,
        checkpoint: Checkpoint,
    ) -> Result<(), Finding> {
        let first = *self.checkpoints.entry((member, checkpoint.sequence)).or_insert(checkpoint);
        ensure(first == checkpoint, || {
            format!("it has signed two states for sequence {}", checkpoint.sequence)
        })
    }
}

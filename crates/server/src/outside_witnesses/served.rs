//! The checkpoint that a node serves and publishes.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use jurat_engine::Cosigners;
use jurat_log::{Checkpoint, Note, NoteSignature, Origin, Policy, TreeSize, witness::plain_cosignatures};
use jurat_pbft::Epoch;
use jurat_store::{DiskError, LogError, LogReader, StdFs, WitnessDir};
use tokio::{sync::Notify, time::timeout};

use jurat_backup::ServedCheckpoint;
use jurat_config::{Config, ConfigError, council_files::policy_for_epoch};

/// Time for which the served checkpoint may stand still behind the log without an alarm.
const ALARM_AFTER: Duration = Duration::from_mins(1);
/// Time that the witnesses get for the first checkpoint before readers are told that there is none.
const FIRST_WAIT: Duration = Duration::from_secs(4);

/// The source of the checkpoint for readers. It is empty if the node has no `http.checkpoint_policy`.
#[derive(Clone, Debug, Default)]
pub(crate) struct Witnessed(pub(super) Option<Arc<Served>>);

/// The last checkpoint that satisfied the policy.
#[derive(Debug)]
pub(super) struct Served {
    /// The policy as the operator wrote it.
    configured: Arc<Policy>,
    cosigners: Cosigners,
    /// The policy with the members of an epoch, by that epoch and the last one that was known then.
    policies: Mutex<BTreeMap<(Epoch, Epoch), Arc<Policy>>>,
    pub(super) origin: Origin,
    dir: WitnessDir,
    state: Mutex<State>,
    replaced: Notify,
}

#[derive(Debug, Default)]
struct State {
    checkpoint: Option<(TreeSize, Arc<str>)>,
    /// Time since which a newer checkpoint has lacked cosignatures.
    behind_since: Option<Instant>,
}

impl Witnessed {
    /// Reads the policy, and the checkpoint that the node served when it stopped.
    pub(crate) fn open(
        config: &Config,
        origin: &Origin,
        log: &LogReader,
        cosigners: &Cosigners,
    ) -> Result<Self, ConfigError> {
        let Some(policy) = config.checkpoint_policy()? else { return Ok(Self(None)) };
        let dir = WitnessDir::new(Arc::new(StdFs), &config.witness);
        let served = Served {
            configured: policy.into(),
            cosigners: cosigners.clone(),
            policies: Mutex::default(),
            origin: origin.clone(),
            dir,
            state: Mutex::default(),
            replaced: Notify::new(),
        };
        served.state().checkpoint = served.stored(log);
        Ok(Self(Some(Arc::new(served))))
    }

    /// Returns the latest certified checkpoint; with a policy, the latest one that satisfies it.
    pub(crate) fn latest(&self, log: &LogReader) -> Result<Option<(TreeSize, Arc<str>)>, LogError> {
        match &self.0 {
            Some(served) => Ok(served.state().checkpoint.clone()),
            None => log.latest_checkpoint(),
        }
    }

    /// Returns [`latest`](Self::latest) as a function for the publisher.
    pub(crate) fn for_publisher(&self) -> ServedCheckpoint {
        let witnessed = self.clone();
        Box::new(move |log| witnessed.latest(log))
    }

    /// Waits while the witnesses are first asked, so that readers don't miss a checkpoint that is about to come.
    pub(crate) async fn await_first(&self, log: &LogReader) {
        let Some(served) = &self.0 else { return };
        let replaced = served.replaced.notified();
        if served.size().is_none() && log.head().size != TreeSize::EMPTY {
            let waited = served.state().behind_since.map_or(Duration::ZERO, |since| since.elapsed());
            // The caller reports a checkpoint that is still missing.
            let _ = timeout(FIRST_WAIT.saturating_sub(waited), replaced).await;
        }
    }

    /// Returns the cosignatures in a note that are valid on its plain checkpoint.
    pub(crate) fn plain_cosignatures(&self, note: &Note) -> Vec<NoteSignature> {
        self.0.as_ref().map_or_else(Vec::new, |served| {
            plain_cosignatures(&served.policy_for(note), &served.origin, note)
        })
    }

    /// Returns an alarm if missing cosignatures keep new entries from readers.
    pub(crate) fn alarm(&self) -> Option<String> {
        let behind = self.0.as_ref()?.state().behind_since?.elapsed();
        (behind > ALARM_AFTER).then(|| {
            format!(
                "new checkpoints have not satisfied http.checkpoint_policy for {} s, so readers don't see the \
                 latest entries: the node's log names the witnesses that fail",
                behind.as_secs()
            )
        })
    }
}

impl Served {
    /// Returns the configured policy with the members of a checkpoint's epoch.
    pub(super) fn policy_for(&self, note: &Note) -> Arc<Policy> {
        let (Cosigners::Council(history), Ok(checkpoint)) = (&self.cosigners, Checkpoint::parse(note.text()))
        else {
            return self.configured.clone();
        };
        let history = history.borrow().clone();
        let epoch = history.epoch_at(checkpoint.size());

        let adapt = || {
            policy_for_epoch(&self.configured, &history, epoch)
                .map_or_else(|| self.configured.clone(), Arc::new)
        };
        let mut policies = self.policies.lock().unwrap_or_else(PoisonError::into_inner);
        policies.retain(|(_, last), _| *last == history.epoch());
        policies.entry((epoch, history.epoch())).or_insert_with(adapt).clone()
    }

    /// Returns the log's size at the last change of its council, if it has one that has changed.
    pub(super) fn size_at_last_change(&self) -> Option<TreeSize> {
        let Cosigners::Council(history) = &self.cosigners else { return None };
        history.borrow().steps().last().map(|step| step.size)
    }

    pub(super) fn size(&self) -> Option<TreeSize> {
        self.state().checkpoint.as_ref().map(|(size, _)| *size)
    }

    /// Records that the log has a newer checkpoint.
    pub(super) fn fall_behind(&self) {
        self.state().behind_since.get_or_insert_with(Instant::now);
    }

    /// Keeps the time so far from counting towards the alarm.
    pub(super) fn excuse(&self) {
        if let Some(since) = &mut self.state().behind_since {
            *since = Instant::now();
        }
    }

    /// Serves a note that satisfies the policy. It is stored first, so that a restart never goes back.
    pub(super) fn replace(&self, size: TreeSize, note: String) -> Result<(), DiskError> {
        self.dir.keep_served(&self.origin, note.as_bytes())?;
        *self.state() = State { checkpoint: Some((size, note.into())), behind_since: None };
        self.replaced.notify_waiters();
        Ok(())
    }

    /// Reads the stored checkpoint. One that is damaged, or does not fit the policy and the log, counts as
    /// missing, since the witnesses can be asked again.
    fn stored(&self, log: &LogReader) -> Option<(TreeSize, Arc<str>)> {
        let note = Note::parse(&self.dir.served(&self.origin).ok()?).ok()?;
        let checkpoint = self.policy_for(&note).check(&note).ok()?.checkpoint;
        let size = checkpoint.size();
        (log.root_at(size).ok()? == *checkpoint.root()).then(|| (size, note.to_string().into()))
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

//! Registry operations whose author no longer waits for them. The node sees them through, and reports those that fail.

mod enrolment;
mod kept;

use std::{
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use jurat_api::Trouble;
use jurat_config::{Config, Enrolment};
use jurat_http::SubmittedOperations;
use jurat_trust::{Act, KeyBytes, KeyGroup};
use tokio::{
    sync::watch,
    task::spawn_blocking,
    time::{Instant, sleep},
};
use tracing::{info, warn};

use self::{enrolment::EnrolmentProgress, kept::KeptOperations};
use crate::http::Shared;

/// Time between two looks at the files and the registry.
const INTERVAL: Duration = Duration::from_millis(500);
/// Maximum backoff after a failed submission.
const MAX_BACKOFF: Duration = Duration::from_secs(30);

/// The problems of deferred operations, as of the last look.
#[derive(Default)]
pub(crate) struct DeferredProblems {
    enrolment: Mutex<Vec<Trouble>>,
    kept: Mutex<Vec<Trouble>>,
}

impl DeferredProblems {
    /// Returns true while the enrolment waits, or has been refused.
    pub(crate) fn is_enrolling(&self) -> bool {
        !self.enrolment.lock().unwrap_or_else(PoisonError::into_inner).is_empty()
    }

    pub(crate) fn all(&self) -> Vec<Trouble> {
        let lists = [&self.enrolment, &self.kept];
        lists.iter().flat_map(|list| list.lock().unwrap_or_else(PoisonError::into_inner).clone()).collect()
    }
}

fn publish(list: &Mutex<Vec<Trouble>>, problems: Vec<Trouble>) {
    *list.lock().unwrap_or_else(PoisonError::into_inner) = problems;
}

/// Returns the task that looks after deferred operations until `stop` changes. The enrolment's problems are known on return.
pub(crate) fn start(
    shared: Arc<Shared>,
    config: &Config,
    submitted: SubmittedOperations,
    mut stop: watch::Receiver<bool>,
) -> impl Future<Output = ()> + use<> {
    publish(&shared.problems.deferred.enrolment, enrolment::progress(&shared, config).problems(None));
    let kept = KeptOperations::new(config, submitted);
    let config = Arc::new(config.clone());
    async move {
        tokio::select! {
            () = Box::pin(enrol(shared.clone(), config)) => {}
            () = follow_kept(shared, kept) => {}
            _ = stop.changed() => {}
        }
    }
}

/// Submits the enrolment's operations one at a time. The council may reorder waiting operations, and refuses one whose
/// sequence number has been passed.
async fn enrol(shared: Arc<Shared>, config: Arc<Config>) {
    let mut backoff = INTERVAL;
    let mut next_attempt = Instant::now();
    let mut last_error = None;
    // The file's time when it was last found to be finished or missing.
    let mut settled = None;
    let mut attempted = None;
    loop {
        let look = {
            let (shared, config) = (shared.clone(), config.clone());
            move || {
                let modified = Enrolment::path(&config).metadata().and_then(|file| file.modified()).ok();
                // A finished enrolment stays finished, so only a new file is worth a turn at the registry.
                let is_settled = settled == Some(modified);
                (
                    modified,
                    if is_settled {
                        EnrolmentProgress::default()
                    } else {
                        enrolment::progress(&shared, &config)
                    },
                )
            }
        };
        let Ok((modified, progress)) = spawn_blocking(look).await else { return };
        settled = progress.is_finished().then_some(modified);
        if progress.next != attempted {
            attempted.clone_from(&progress.next);
            backoff = INTERVAL;
            next_attempt = Instant::now();
        }
        // The first attempts may fail while the council starts, which needs no person.
        let lasting_error = last_error.as_deref().filter(|_| backoff == MAX_BACKOFF);
        publish(&shared.problems.deferred.enrolment, progress.problems(lasting_error));

        if let Some(operation) = &progress.next
            && Instant::now() >= next_attempt
            && is_in_step(&shared)
        {
            last_error = enrolment::submit(&shared, &config, operation).await.err();
            let Some(error) = &last_error else {
                info!("an operation of the enrolment is in the log");
                continue;
            };
            warn!(error, "an operation of the enrolment has to wait");
            backoff = (backoff * 2).min(MAX_BACKOFF);
            next_attempt = Instant::now() + backoff;
        }
        sleep(INTERVAL).await;
    }
}

async fn follow_kept(shared: Arc<Shared>, mut kept: KeptOperations) {
    loop {
        let shared = shared.clone();
        let look = move || {
            publish(&shared.problems.deferred.kept, kept.update(&shared));
            kept
        };
        let Ok(updated) = spawn_blocking(look).await else { return };
        kept = updated;
        sleep(INTERVAL).await;
    }
}

/// Returns true if the node has a seat, a quorum and the log, so that its registry is the council's.
fn is_in_step(shared: &Shared) -> bool {
    let detail = shared.member.detail();
    detail.lacking_quorum().is_none() && detail.status.recovery.copying.as_deref() != Some("entries")
}

/// Returns the admin keys or the attestors that an act brings into the registry.
fn added_keys(act: &Act) -> Vec<KeyBytes> {
    let keys = match act {
        Act::Register(registration) => registration.admin.keys(),
        Act::ChangeKeys { group: KeyGroup::Admin, add: keys, .. } | Act::AddAttestors { keys } => keys,
        _ => &[],
    };
    keys.iter().map(KeyBytes::from).collect()
}

//! The results of a guest's visits, for its owner.

use std::{
    collections::BTreeMap,
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use jurat_client::without_passwords;
use jurat_engine::unix_millis;
use tracing::{info, warn};

/// An alarm about a guest's contact with the council.
pub struct ContactAlarm {
    /// The alarm in words.
    pub text: String,
    /// True if the node is a new guest, whose federation has not vouched for it yet.
    pub is_unvouched: bool,
}

/// The reason why a visit failed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(super) enum VisitError {
    /// The member does not take this node as a guest.
    #[error("{0}")]
    Refused(String),
    /// The member would take it, once a federation vouches for its key.
    #[error("{0}")]
    Unvouched(String),
    #[error("{0}")]
    Failed(String),
}

/// The state of a guest's contact with the council. It stays empty on other followers.
#[derive(Debug, Default)]
pub struct Contacts(Mutex<ContactState>);

#[derive(Debug, Default)]
struct ContactState {
    /// The result of the last visit to each URL.
    visits: BTreeMap<String, Result<(), VisitError>>,
    /// Names of the members without a recent sign of life, if they are too many.
    silent: Vec<String>,
    /// Last time at which the copy of the log was current, in milliseconds since the Unix epoch.
    log_current: u64,
}

impl Contacts {
    pub(super) fn note(&self, url: &str, result: Result<(), VisitError>) {
        let member = without_passwords(url);
        let mut state = self.lock();
        match &result {
            _ if state.visits.get(&member) == Some(&result) => {}
            Ok(()) => info!(member, "a member carries this node's mail"),
            Err(error) => warn!(member, %error, "a visit to a member failed"),
        }
        state.visits.insert(member, result);
    }

    pub(super) fn forget(&self, url: &str) {
        self.lock().visits.remove(&without_passwords(url));
    }

    pub(super) fn note_silent(&self, members: Vec<String>) {
        self.lock().silent = members;
    }

    pub(super) fn note_current_log(&self) {
        self.lock().log_current = unix_millis();
    }

    pub(super) fn was_log_current_within(&self, age: Duration) -> bool {
        Duration::from_millis(self.lock().log_current.abs_diff(unix_millis())) <= age
    }

    /// Returns true if the last visit to some member succeeded.
    pub(crate) fn has_host(&self) -> bool {
        self.lock().visits.values().any(Result::is_ok)
    }

    /// Returns the reason why nothing that this node sends could arrive. Being offline is none, since that passes.
    pub(crate) fn refusal(&self) -> Option<String> {
        let is_refused = self
            .lock()
            .visits
            .values()
            .any(|visit| matches!(visit, Err(VisitError::Refused(_) | VisitError::Unvouched(_))));
        self.alarm().filter(|_| is_refused && !self.has_host()).map(|alarm| alarm.text)
    }

    /// Returns an alarm if no member carries this node's mail, or too many are silent.
    pub fn alarm(&self) -> Option<ContactAlarm> {
        let state = self.lock();
        let troubles =
            state.visits.iter().map(|(url, visit)| Some(format!("{url}: {}", visit.as_ref().err()?)));
        match troubles.collect::<Option<Vec<_>>>() {
            Some(all) if !all.is_empty() => {
                let is_unvouched =
                    state.visits.values().any(|visit| matches!(visit, Err(VisitError::Unvouched(_))));
                let text = format!("no member carries this node's mail ({})", all.join("; "));
                Some(ContactAlarm { text, is_unvouched })
            }
            _ if state.silent.is_empty() => None,
            _ => Some(ContactAlarm {
                text: format!(
                    "there is no recent word from {}: they are down or not upgraded, or mail is withheld; name more members with 'jurat peer add'",
                    state.silent.join(", ")
                ),
                is_unvouched: false,
            }),
        }
    }

    fn lock(&self) -> MutexGuard<'_, ContactState> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

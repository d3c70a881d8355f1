//! A follower as the log of a guest.

use std::sync::Arc;

use jurat_council::CouncilHistory;
use jurat_mail_node::{ContactAlarm, Contacts, FollowedLog};
use jurat_store::LogReader;
use tokio::sync::watch;

use super::Following;
use crate::problems::{Alarm, AlarmKind};

impl FollowedLog for Following {
    fn log(&self) -> &LogReader {
        &self.log.reader
    }

    fn contacts(&self) -> &Contacts {
        &self.contacts
    }

    fn histories(&self) -> Option<watch::Receiver<Arc<CouncilHistory>>> {
        self.rules.histories()
    }

    fn adopt_history(&self, json: &[u8]) -> Result<(), String> {
        self.rules.adopt(json, &self.mirrors)
    }

    fn sources(&self) -> Option<Vec<String>> {
        Some(self.mirrors.added(&self.origin).ok()??.sources().to_vec())
    }

    fn has_reached(&self, source: &str) {
        self.mirrors.has_reached(source);
    }

    fn last_complete_round(&self) -> Option<u64> {
        let shown = self.shown()?;
        let is_copied = shown.log_size.unwrap_or(0) <= self.log.reader.head().size.value();
        shown.last_success.filter(|_| is_copied)
    }

    fn is_stalled(&self) -> bool {
        self.waits_for.borrow().is_some()
    }

    fn alarm_texts(&self) -> Vec<String> {
        Alarm::texts(&self.alarms())
    }
}

impl From<ContactAlarm> for Alarm {
    fn from(alarm: ContactAlarm) -> Self {
        let kind = if alarm.is_unvouched { AlarmKind::Unvouched } else { AlarmKind::Other };
        kind.of(alarm.text)
    }
}

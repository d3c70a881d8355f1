//! Keys that are reported stolen: how this node finds the reports, and the words in which its owner is told.
//!
//! Such a key is gone for mail and gates at once. Only a quorum can take its seat, so an alarm lasts until then.

use std::{collections::BTreeSet, fmt::Write as _, sync::PoisonError};

use data_encoding::HEXLOWER;
use jurat_council::{
    CouncilHistory, Seat,
    standing::{standing_in, standing_subject},
};
use jurat_crypto::VerifyingKey;
use jurat_log::SearchTerm;
use jurat_store::{LogError, LogReader};
use jurat_text::Command;
use jurat_trust::{
    KeyReport, OrderedTime, Revoker,
    standing::{Standing, Topic},
};
use tracing::warn;

use super::{Bulletins, ExchangeThread};

/// Returns a correspondent's name for people, with the mark of a theft.
#[must_use]
pub fn marked_name(name: &str, stolen_key_of: Option<&str>) -> String {
    stolen_key_of.map_or_else(|| name.into(), |owner| format!("{owner} (stolen key)"))
}

/// Returns true if a key is reported stolen. A key that revokes itself counts even without a date.
pub(crate) fn reports_theft(report: &KeyReport) -> bool {
    report.stolen_since.is_some() || report.revoked_by == Some(Revoker::Itself)
}

/// Finds thefts in the log's records of standing. A guest has no registry, and a member's lacks some revocations by keys
/// without a federation.
#[derive(Default)]
pub(super) struct LoggedThefts {
    /// The size of the log at the last look.
    size: u64,
    /// The keys that have no report at that size.
    clean: BTreeSet<VerifyingKey>,
}

impl LoggedThefts {
    pub(super) fn has(&mut self, log: &LogReader, key: &VerifyingKey) -> bool {
        let size = log.head().size.value();
        if std::mem::replace(&mut self.size, size) != size {
            self.clean.clear();
        }
        if !self.clean.insert(*key) {
            return false;
        }
        is_logged_as_stolen(log, key).unwrap_or_else(|error| {
            warn!(%error, "the log can't be read for reports of theft; this is tried again when it grows");
            false
        })
    }
}

fn is_logged_as_stolen(log: &LogReader, key: &VerifyingKey) -> Result<bool, LogError> {
    let subject = standing_subject(&Topic::Key(key.into()));
    let Some(index) = log.find_last(SearchTerm::Subject(subject))? else { return Ok(false) };
    let Some(Standing::Key(record)) = standing_in(&log.entry(index)?) else { return Ok(false) };
    // The federation and the time decide whose date counts, but not whether there is a report.
    Ok(reports_theft(&record.report(None, None, OrderedTime(0))))
}

/// Returns an alarm for each stolen key that has a seat, and for a guest's own.
pub(super) fn alarms(
    stolen: &BTreeSet<[u8; 32]>,
    history: &CouncilHistory,
    own: &VerifyingKey,
) -> Vec<String> {
    let seats = history.members_of(history.epoch());
    let seats = seats.filter(|seat| stolen.contains(seat.member.link.key().as_bytes()));
    let mut alarms: Vec<_> = seats.map(|seat| alarm_about_seat(seat, own)).collect();
    if stolen.contains(own.as_bytes()) && history.seat_with_link(own).is_none() {
        alarms.push(format!(
            "this guest's key is reported stolen, so it gets no mail or posts. Replace the node (docs/guests.md, \"A new \
             laptop\"):{}",
            Command::new("jurat init NEW_DIR --name NAME --guest --council URL --follow URL").line()
        ));
    }
    alarms
}

fn alarm_about_seat(seat: &Seat, own: &VerifyingKey) -> String {
    let name = &seat.member.name;
    let (whose, who_acts) = if seat.member.link.key() == own {
        ("this node's key".into(), "Replace the node")
    } else {
        (format!("the key of {name}"), "Its operator replaces the node")
    };
    let command = Command::new("jurat council replace NEW_DIR")
        .option("--member", name, "NAME")
        .option("--name", name, "NAME")
        .flag("--council URL --from BACKUP --key spare.key");
    format!(
        "{whose} is reported stolen: it gets no mail or posts, but still holds its seat. {who_acts} (docs/seizure.md):{}",
        command.line()
    )
}

/// Returns the refusal to encrypt something to a stolen key.
pub(super) fn refusal(name: &str) -> String {
    format!("the key of {name} is reported stolen, so it gets no mail and no invitation; nothing was sent")
}

impl Bulletins {
    /// Returns the alarms about stolen keys. This never waits for the disk.
    pub fn theft_alarms(&self) -> Vec<String> {
        self.theft_alarms.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Waits a moment for the batches that this member has missed, which may report a theft. Returns false if they don't
    /// come. Without a quorum the member can only go by what it has. One member's report blocks no mail, since that member
    /// may be the thief.
    pub(super) async fn has_caught_up(&self) -> bool {
        match self.member.upgrade() {
            Some(member) => member.has_reported_batches().await || !member.detail().is_surely_behind,
            None => true,
        }
    }

    /// Returns a line for each stolen key and each dismissed guest. May wait for the disk, like [`read`](Self::read).
    pub(crate) fn departures(&self) -> String {
        let mut lines = String::new();
        for (key, is_stolen) in self.read().departures() {
            let fate = if is_stolen { "stolen" } else { "dismissed" };
            let _ = writeln!(lines, "{} {fate}", HEXLOWER.encode(&key));
        }
        lines
    }
}

impl ExchangeThread {
    /// Lets the rest of the node see the present alarms.
    pub(super) fn publish_theft_alarms(&self) {
        let alarms = alarms(self.peers.stolen(), &self.standing.history(), &self.own);
        *self.bulletins.theft_alarms.lock().unwrap_or_else(PoisonError::into_inner) = alarms;
    }

    /// Refuses to post or to change a gate while a thief could open the result. The thief of this node's own key may have
    /// its gates' keys too.
    pub(super) fn check_no_thief(&self, departed: &[VerifyingKey]) -> Result<(), String> {
        if self.is_stolen(&self.own) {
            return Err(
                "this node's key is reported stolen, so it can't act in gates; nothing was sent".into()
            );
        }
        match departed.iter().find_map(|key| self.stolen_key_of(key)) {
            Some(owner) => Err(format!(
                "the key of {owner} is reported stolen, and is still in the gate: wait until the council has ordered its removal"
            )),
            None => Ok(()),
        }
    }
}

//! The other members of a gate that can't read it.
//!
//! A member that still has the gate [reports](super::outage) its trouble. One that has lost the gate, or never got its
//! invitation, can't. Its [notice](super::gap_notice) is then compared with what this node has seen of it. Nothing
//! is sent in return, since that would show who shares a gate with it.

use std::collections::BTreeMap;

use jurat_bulletin::UnixSeconds;
use jurat_crypto::VerifyingKey;
use jurat_gates::{Advance, GateId};
use serde::{Deserialize, Serialize};

use super::{
    GapNotice, GapScope, GateExchange, ITEM_LIFE,
    outage::{Report, Status},
};
use crate::MailExchange;

/// Time after which a member counts as away, in seconds. The oldest posts that wait for it are then half expired.
const AWAY: u32 = ITEM_LIFE / 2;

/// The reason why a member can't read a gate, or may not be able to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ReaderTrouble {
    /// The member has missed a change.
    MissedChange,
    /// The member was restored after its last sign of life in the gate.
    Restored,
    /// The member could not use its invitation, or was away until that had expired.
    MissedInvitation,
    /// The member's copy of the log has stopped at a withheld entry, and the gate has changed since.
    Stalled,
    /// The member has not been in touch with the council for days.
    Away,
}

/// The epoch and the second of an event.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
struct Moment {
    epoch: u64,
    second: u32,
}

/// This node's knowledge of another member.
#[derive(Debug, Default, Serialize, Deserialize)]
struct Reader {
    /// Its invitation, if this node saw that.
    added: Moment,
    /// The log's index of that invitation.
    invitation: u64,
    /// True if it has reported that it could not use that invitation.
    is_uninvited: bool,
    /// Its latest post or change.
    active: Moment,
    /// Its latest report, with the second of that.
    report: Option<(Report, u32)>,
}

/// This node's knowledge of the other members of one gate.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Readers {
    /// The second in which this node was invited. It can't tell who was invited again before that.
    pub(super) joined: u32,
    members: BTreeMap<[u8; 32], Reader>,
}

impl Readers {
    /// Records a post or a change, which proves that its author had the gate.
    pub(super) fn note_activity(&mut self, author: &VerifyingKey, epoch: u64, second: u32) {
        let active = &mut self.members.entry(*author.as_bytes()).or_default().active;
        *active = Moment { epoch: epoch.max(active.epoch), second: second.max(active.second) };
    }

    /// Records a change that was made in this second, and has this index in the log.
    pub(super) fn note_change(&mut self, advance: &Advance, index: u64, second: u32) {
        self.note_activity(&advance.by, advance.epoch, second);
        for member in &advance.removed {
            self.members.remove(member.as_bytes());
        }
        for member in &advance.added {
            let added = Moment { epoch: advance.epoch, second };
            self.members.insert(*member.as_bytes(), Reader { added, invitation: index, ..Reader::default() });
        }
    }

    pub(super) fn note_unused_invitation(&mut self, author: &VerifyingKey, index: u64) {
        if let Some(reader) = self.members.get_mut(author.as_bytes()) {
            reader.is_uninvited |= reader.invitation == index;
        }
    }

    pub(super) fn note_report(&mut self, author: &VerifyingKey, report: Report, second: u32) {
        let latest = &mut self.members.entry(*author.as_bytes()).or_default().report;
        // Reports arrive in any order.
        if latest.is_none_or(|(known, time)| (time, known.epoch) <= (second, report.epoch)) {
            *latest = Some((report, second));
        }
    }

    /// Returns a member's trouble in the current `epoch`, and the time at which it began or was reported.
    fn trouble(
        &self,
        member: &VerifyingKey,
        epoch: u64,
        notices: &[GapNotice],
    ) -> Option<(ReaderTrouble, u32)> {
        let unknown = Reader::default();
        let Reader { added, is_uninvited, active, report, .. } =
            self.members.get(member.as_bytes()).unwrap_or(&unknown);
        let has_shown_up = active.epoch > 0 || report.is_some_and(|(report, _)| report.epoch >= added.epoch);
        if *is_uninvited && !has_shown_up {
            return Some((ReaderTrouble::MissedInvitation, added.second));
        }
        let reported = report.and_then(|(report, second)| match report.status {
            _ if report.epoch < added.epoch.max(active.epoch) => None,
            Status::CutOff => Some((ReaderTrouble::MissedChange, second)),
            Status::Stalled if report.epoch < epoch => Some((ReaderTrouble::Stalled, second)),
            Status::Stalled | Status::Following => None,
        });

        let last_sign = self.joined.max(added.second).max(active.second);
        let concluded = notices.iter().find_map(|notice| match notice.scope {
            GapScope::Own | GapScope::Everybody => {
                (notice.until > last_sign).then_some((ReaderTrouble::Restored, notice.until))
            }
            GapScope::Absence => {
                // A member that has missed this node's own invitation doesn't know it, and can't report to it.
                let (trouble, change) = if added.epoch > 0 {
                    (ReaderTrouble::MissedInvitation, added.second)
                } else {
                    (ReaderTrouble::MissedChange, self.joined)
                };
                let was_away = notice.from < change && change <= notice.until;
                (was_away && !has_shown_up).then_some((trouble, change))
            }
        });
        concluded.or(reported)
    }
}

impl GateExchange {
    /// Returns the members of a gate that can't read it, or may not be able to. Each comes with the reason, and the
    /// time at which the trouble began or was reported.
    #[must_use]
    pub fn troubled_readers(
        &self,
        id: &GateId,
        mail: &MailExchange,
        now: UnixSeconds,
    ) -> Vec<(VerifyingKey, ReaderTrouble, u32)> {
        // A node that is behind knows too little of the others, and can invite nobody.
        let Some(held) = self.gates.get(id).filter(|held| held.follows_log()) else { return Vec::new() };
        let Some(gate) = &held.gate else { return Vec::new() };
        let away = |member: &VerifyingKey| {
            // A node renews its prekey twice a day, as long as it is in touch.
            let last = mail.prekey_begins(member)?;
            (last.saturating_add(AWAY) < now.0 && !mail.is_out_of_touch(now))
                .then_some((ReaderTrouble::Away, last))
        };
        let others = gate.members().into_iter().filter(|member| member != gate.me());
        others
            .filter_map(|member| {
                let trouble = held.readers.trouble(&member, gate.epoch(), mail.gap_notices_of(&member));
                let (trouble, since) = trouble.or_else(|| away(&member))?;
                Some((member, trouble, since))
            })
            .collect()
    }
}

#[cfg(test)]
mod pins {
    use jurat_pins::check;

    use super::*;

    #[test]
    fn readers() {
        let reader = Reader {
            added: Moment { epoch: 2, second: 3 },
            invitation: 4,
            is_uninvited: true,
            active: Moment { epoch: 5, second: 6 },
            report: Some((Report { epoch: 7, status: Status::CutOff }, 8)),
        };
        check("gate readers", &[Readers { joined: 9, members: [([10; 32], reader)].into() }]);
    }
}

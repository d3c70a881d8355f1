//! The times in which this node can't follow a gate. Its reader gets a gap, and the gate's other members a report.
//!
//! A post that the reader doesn't get is still in the spool, has expired there, or never arrived. The mail's gaps cover
//! the third kind, an expiry makes a gap of its own, and an outage covers the rest for as long as it lasts.
//!
//! ```text
//! report = gate (32) || epoch, or the log's index of an invitation (u64) || status (1)
//! ```
//!
//! A report is sealed to each member separately, so it looks like an answer to a source.

use std::{collections::BTreeMap, mem};

use jurat_bulletin::UnixSeconds;
use jurat_crypto::{ByteReader, Digest, VerifyingKey};
use jurat_gates::{GateId, GateName};
use rand::rngs::StdRng;
use serde::{Deserialize, Serialize};

use super::{
    AnswerLetter, GapNotice, GateExchange, ITEM_LIFE, Purpose, answers::context, held::HeldGate, spool::Kind,
};
use crate::{MailExchange, SENT_LIFE, mail::Cargo};

/// The topic under which reports are sealed.
const REPORT: &[u8] = b"jurat/v1/gate-report";
/// The status in a report of an invitation that this node could not use.
const UNINVITED: u8 = 3;
/// Maximum number of such reports that wait for room, or for their reader's prekey.
const MAX_UNREPORTED: usize = 64;
/// Time for which an ordered change may still be on its way, in seconds.
const CHANGE_TIMEOUT: u32 = 120;
/// The timeout for a change while a recent gap in the mail explains its absence, in seconds.
const CHANGE_TIMEOUT_AFTER_GAP: u32 = 5;
/// Interval at which a report is repeated, in seconds.
const REPEAT: u32 = ITEM_LIFE / 2;

/// A member's ability to follow a gate.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Status {
    Following = 0,
    /// The member lacks a change, or can't apply it. It needs a new invitation.
    CutOff = 1,
    /// The member's copy of the log has stopped at a withheld entry.
    Stalled = 2,
}

/// A member's status in its current epoch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Report {
    pub(super) epoch: u64,
    pub(super) status: Status,
}

/// This node's trouble in following one gate. Times are seconds since the Unix epoch.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Outage {
    /// While this node is cut off: the earliest time of a post that it may lack.
    since: Option<u32>,
    /// True if a message has expired since then, so that even the missing change would not end the gap.
    has_lost: bool,
    /// The last report to each member that knows of trouble, with its time.
    reported: BTreeMap<[u8; 32], (Report, u32)>,
    /// The time at which this run found that the gate lacks a change.
    #[serde(skip)]
    awaited_since: Option<u32>,
}

impl Outage {
    pub(super) const fn is_cut_off(&self) -> bool {
        self.since.is_some()
    }

    /// Records that a member was told of trouble before this node joined, so that it hears of the end too.
    pub(super) fn note_told(&mut self, member: &VerifyingKey, now: UnixSeconds) {
        self.reported.insert(*member.as_bytes(), (Report { epoch: 0, status: Status::CutOff }, now.0));
    }

    /// Returns the gap that remains when the node gives up this state of the gate.
    pub(super) fn end(&self, now: UnixSeconds) -> Option<GateNews> {
        Some(GateNews::Missed { from: self.since?, until: now.0 })
    }
}

/// An event in the gates that the mail's records keep.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum GateNews {
    /// This node may lack the posts of a period.
    Missed { from: u32, until: u32 },
    /// This node has forgotten a gate, and may lack its posts of a period.
    Forgotten { gate: GateId, from: u32, until: u32 },
    /// This node has joined a gate. If it may have been a member without knowing, `unaware_since` is the earliest time.
    Joined { gate: GateId, unaware_since: Option<u32> },
    /// Another node has a gap.
    Notice(GapNotice),
}

/// A gate whose posts this node can't read at present.
#[derive(Debug, Clone)]
pub struct OpenGap {
    /// The id of the gate.
    pub gate: GateId,
    /// The name of the gate.
    pub name: GateName,
    /// The earliest time of a post that may be missing, in seconds since the Unix epoch.
    pub since: u32,
    /// True if the gate only waits for a withheld entry of the log.
    pub is_stalled: bool,
}

impl GateExchange {
    /// Returns the gates whose posts this node can't read at present.
    pub fn open_gaps(&self) -> impl Iterator<Item = OpenGap> {
        self.gates.iter().filter_map(|(id, held)| {
            let waiting = || self.first_unreadable(id, held).filter(|_| self.is_log_stalled);
            let since = held.outage.since.or_else(waiting)?;
            Some(OpenGap { gate: *id, name: held.name.clone(), since, is_stalled: !held.outage.is_cut_off() })
        })
    }

    /// Returns true if a gate is in use that this node may have lost in a restore. It doesn't know which were its own, so
    /// once it has any gate, it waits only a week for further invitations.
    pub(crate) fn may_lack_gates(&self, restored: u32, now: UnixSeconds) -> bool {
        let last_join = self.gates.values().map(|held| held.readers.joined.max(restored)).max();
        let is_waiting = last_join.is_none_or(|joined| now.0 <= joined.saturating_add(ITEM_LIFE));
        is_waiting && self.spool.gates().any(|id| !self.gates.contains_key(&id))
    }

    /// Returns the time of the oldest kept message of a later epoch.
    fn first_unreadable(&self, id: &GateId, held: &HeldGate) -> Option<u32> {
        self.spool.times(*id, held.gate.as_ref()?.epoch().saturating_add(1)..=u64::MAX).min()
    }

    /// Records the gap that remains of a gate which this node forgets while it can't follow.
    pub(super) fn note_forgotten(&mut self, id: &GateId, held: &HeldGate) {
        let until = self.woken.0;
        // The owner may act before the missing change counts as overdue.
        let awaited = || held.awaits_commit().then(|| self.first_unreadable(id, held).unwrap_or(until));
        if let Some(from) = held.outage.since.or_else(awaited) {
            self.news.push(GateNews::Forgotten { gate: *id, from, until });
        }
    }

    /// Records the gaps for messages and invitations that have expired before this node could use them.
    pub(super) fn note_expired(&mut self) {
        for (kind, made) in self.spool.take_undelivered() {
            let Kind::Message(head) = kind else {
                self.news.push(GateNews::Missed { from: made, until: self.woken.0 });
                continue;
            };
            let Some(held) = self.gates.get_mut(&head.gate).filter(|held| held.gate.is_some()) else {
                continue;
            };
            if let Some(since) = &mut held.outage.since {
                *since = made.min(*since);
                held.outage.has_lost = true;
                held.is_dirty = true;
            } else {
                self.news.push(GateNews::Missed { from: made, until: made });
            }
        }
    }

    /// Begins and ends outages, and reports them. Call this only while this node has all that the members hold for it.
    pub(crate) fn track_outages(&mut self, mail: &MailExchange, now: UnixSeconds, entropy: &mut StdRng) {
        self.report_unused_invitations(mail, now, entropy);
        let recent_gap = mail.start_of_recent_gaps(now);
        for id in self.gates.keys().copied().collect::<Vec<_>>() {
            self.track_outage(&id, recent_gap, now);
            self.report_status(&id, mail, now, entropy);
        }
    }

    fn track_outage(&mut self, id: &GateId, recent_gap: Option<u32>, now: UnixSeconds) {
        let first_unreadable = self.gates.get(id).and_then(|held| self.first_unreadable(id, held));
        let Some(held) = self.gates.get_mut(id) else { return };
        let is_stopped = held.gate.as_ref().is_some_and(|gate| gate.stopped().is_some());
        if !is_stopped && !held.awaits_commit() {
            if mem::take(&mut held.outage.has_lost) {
                self.news.extend(held.outage.end(now));
            }
            held.is_dirty |= held.outage.since.take().is_some();
            held.outage.awaited_since = None;
            return;
        }

        let awaited_since = *held.outage.awaited_since.get_or_insert(now.0);
        let timeout = if recent_gap.is_some() { CHANGE_TIMEOUT_AFTER_GAP } else { CHANGE_TIMEOUT };
        // The change may be here, and wait until the reader has made room.
        let is_overdue = awaited_since.saturating_add(timeout) <= now.0 && !held.is_full();
        if is_stopped || is_overdue || held.outage.is_cut_off() {
            let starts = [held.outage.since, first_unreadable, recent_gap, Some(awaited_since)];
            let since = starts.into_iter().flatten().min();
            held.is_dirty |= mem::replace(&mut held.outage.since, since) != since;
        }
    }

    /// Tells the other members of this node's trouble, and later of its end.
    fn report_status(&mut self, id: &GateId, mail: &MailExchange, now: UnixSeconds, entropy: &mut StdRng) {
        let Some(held) = self.gates.get(id) else { return };
        let Some(gate) = &held.gate else { return };
        let status = match held.outage.since {
            Some(_) => Status::CutOff,
            None if self.is_log_stalled => Status::Stalled,
            None if held.outage.reported.is_empty() => return,
            None => Status::Following,
        };
        let report = Report { epoch: gate.epoch(), status };
        // A node that was removed meanwhile never learns of it, and must not repeat itself for ever.
        let repeats = held.outage.since.is_none_or(|since| now.0 < since.saturating_add(SENT_LIFE));
        let is_due = |member: &VerifyingKey| match held.outage.reported.get(member.as_bytes()) {
            Some((told, time)) => *told != report || repeats && time.saturating_add(REPEAT) < now.0,
            None => status != Status::Following && member != gate.me(),
        };
        let due: Vec<_> = gate.members().into_iter().filter(is_due).collect();

        let text = encode_report(id, report.epoch, status as u8);
        for member in due {
            let Some(prekey) = mail.key_for_invitations(&member, now).cloned() else { continue };
            if self.spread_like_answer(Purpose::Answer(Cargo::Words), REPORT, &text, &[prekey], now, entropy)
                && let Some(held) = self.gates.get_mut(id)
            {
                held.outage.reported.insert(*member.as_bytes(), (report, now.0));
                held.outage.reported.retain(|_, (told, _)| told.status != Status::Following);
                held.is_dirty = true;
            }
        }
    }

    /// Tells the senders of the invitations that this node could not use.
    fn report_unused_invitations(&mut self, mail: &MailExchange, now: UnixSeconds, entropy: &mut StdRng) {
        for (inviter, gate, index) in mem::take(&mut self.unused_invitations) {
            let text = encode_report(&gate, index, UNINVITED);
            let prekey = mail.key_for_invitations(&inviter, now).cloned();
            // Any member can cause any number of these, so they must leave room for answers.
            if prekey.is_some_and(|prekey| {
                self.spread_like_answer(Purpose::Report, REPORT, &text, &[prekey], now, entropy)
            }) {
                continue;
            }
            if self.unused_invitations.len() < MAX_UNREPORTED {
                self.unused_invitations.push((inviter, gate, index));
            } else {
                self.counts.refuse("report");
            }
        }
    }

    /// Handles a sealed item if it is a report to this node, or the notice of a node that it knows.
    pub(super) fn hear_of_trouble(&mut self, sealed: &[u8], mail: &MailExchange) {
        if let Some(notice) = self.open_gap_notice(sealed, mail) {
            let is_author = |member: &VerifyingKey| *member.as_bytes() == notice.author;
            let mut gates = self.gates.values().filter_map(|held| held.gate.as_ref());
            if self.members.contains(&notice.author) || gates.any(|gate| gate.members().iter().any(is_author))
            {
                self.news.push(GateNews::Notice(notice));
            }
        } else if let Some(opened) = mail.open_sealed(sealed, &context(self.network, REPORT))
            && let Ok(letter) = AnswerLetter::of(opened)
            && let Some((id, number, code)) = decode_report(&letter.text)
            && let Some(held) = self.gates.get_mut(&id)
            && held.gate.as_ref().is_some_and(|gate| gate.members().contains(&letter.author))
        {
            let statuses = [Status::Following, Status::CutOff, Status::Stalled];
            if let Some(status) = statuses.into_iter().find(|status| *status as u8 == code) {
                held.readers.note_report(&letter.author, Report { epoch: number, status }, letter.time);
            } else if code == UNINVITED {
                held.readers.note_unused_invitation(&letter.author, number);
            }
            held.is_dirty = true;
        }
    }
}

fn encode_report(gate: &GateId, number: u64, status: u8) -> Vec<u8> {
    [gate.0.as_bytes().as_slice(), &number.to_be_bytes(), &[status]].concat()
}

fn decode_report(text: &[u8]) -> Option<(GateId, u64, u8)> {
    let mut reader = ByteReader(text);
    Some((GateId(Digest::from_bytes(*reader.array()?)), reader.u64()?, reader.u8()?))
}

#[cfg(test)]
mod pins {
    use jurat_pins::{check, check_enum};

    use super::*;

    #[test]
    fn outage() {
        check_enum("gate status", &[Status::Following, Status::CutOff, Status::Stalled]);
        let reported = [([3; 32], (Report { epoch: 4, status: Status::Stalled }, 5))].into();
        check("gate outage", &[Outage { since: Some(2), has_lost: true, reported, awaited_since: None }]);
    }
}

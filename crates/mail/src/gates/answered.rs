//! The count of the answers to each source, by which the source learns of those that it has missed.
//!
//! The id of an answer has its number. When the last answer to a source expires, a notice with that number takes its
//! place for some weeks. A [report](super::reports) is repeated in the same way.
//!
//! Each week's copy is sealed separately, because bytes that return to the public list would mark the item as a tip's. All
//! copies are sealed in advance, so the source's key need not be kept.

use jurat_bulletin::UnixSeconds;
use jurat_codec as codec;
use jurat_crypto::{Digest, LetterId, SigningKey, VerifyingKey};
use rand::{RngExt as _, rngs::StdRng};
use serde::{Deserialize, Serialize};

use super::{
    AnswerLetter, GateExchange, GateRow, ITEM_LIFE, PlainRow, answers::open_all, room::Purpose, spool,
};
use crate::mail::Cargo;
use crate::old_formats;

/// The topic under which notices are sealed.
pub(super) const EXPIRED: &[u8] = b"jurat/v1/answers-expired";
/// Number of weeks for which a notice stands in for expired answers.
pub(crate) const NOTICE_WEEKS: u8 = 4;
/// Maximum number of reports that are repeated.
const MAX_REPORTS: usize = 1_024;
/// Time after which a notice that found no room is tried again, in seconds.
const RETRY: u32 = 3_600;
/// The mark before the number in an id.
const NUMBERED: [u8; 4] = *b"\0no.";
/// The beginning of a stored count, which has the row of a note.
const MARK: &[u8] = b"\0answered-2\0";
/// The label in the name of a count's row.
pub(crate) const ANSWERED_LABEL: &[u8] = b"\0answered\0";

/// The answers to one source, or a report.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Answered {
    /// Number of answers; 0 for a report.
    pub(crate) count: u32,
    /// The second in which the last answer or notice expires.
    pub(crate) until: u32,
    pub(crate) notices_left: u8,
    /// The sealed copies that were not spread yet.
    pub(crate) copies: Vec<Vec<u8>>,
}

impl Answered {
    pub(crate) fn decode(bytes: &[u8]) -> Option<Self> {
        bytes
            .strip_prefix(MARK)
            .map_or_else(|| old_formats::answered_with_one_copy(bytes), |stored| codec::decode(stored).ok())
    }

    pub(super) fn row(&self, source: Digest) -> PlainRow {
        PlainRow::open(GateRow::Note(source), [MARK, &codec::encode(self)].concat())
    }
}

/// Returns the number of an answer among those to its reader, from 1. Earlier versions wrote none.
#[must_use]
pub fn answer_number(answer: &AnswerLetter) -> Option<u32> {
    number_in(answer.id)
}

/// Opens the notices for `reader`, like [`open_answers`](super::open_answers). Each has the number and the time of
/// the last answer that has expired.
#[must_use]
pub fn expired_answers(bytes: &[u8], reader: &SigningKey) -> Option<Vec<AnswerLetter>> {
    open_all(bytes, reader, EXPIRED)
}

fn number_in(id: LetterId) -> Option<u32> {
    id.0[8..].strip_prefix(&NUMBERED)?.try_into().ok().map(u32::from_be_bytes)
}

fn name_of(source: &VerifyingKey) -> Digest {
    Digest::of_parts(&[ANSWERED_LABEL, source.as_bytes()])
}

impl GateExchange {
    /// Returns the id of the next answer to a source.
    pub(super) fn next_answer_id(&self, to: &VerifyingKey, entropy: &mut StdRng) -> LetterId {
        let number = self.answered.get(&name_of(to)).map_or(1, |answered| answered.count.saturating_add(1));
        let mut id: [u8; 16] = entropy.random();
        id[8..12].copy_from_slice(&NUMBERED);
        id[12..].copy_from_slice(&number.to_be_bytes());
        LetterId(id)
    }

    /// Records an answer, with the copies of the notice of its expiry.
    pub(super) fn count_answer(
        &mut self,
        to: &VerifyingKey,
        id: LetterId,
        copies: Vec<Vec<u8>>,
        now: UnixSeconds,
    ) {
        let count = number_in(id).unwrap_or_default();
        let answered =
            Answered { count, until: now.0.saturating_add(ITEM_LIFE), notices_left: NOTICE_WEEKS, copies };
        self.changes.push(answered.row(name_of(to)));
        self.answered.insert(name_of(to), answered);
    }

    /// Has one copy of a report spread at once, and another in each of the next weeks.
    pub(super) fn schedule_report(&mut self, copies: Vec<Vec<u8>>) {
        let reports = self.answered.iter().filter(|(_, answered)| answered.count == 0);
        if reports.clone().count() >= MAX_REPORTS
            && let Some((&oldest, _)) = reports.min_by_key(|(_, report)| (report.notices_left, report.until))
        {
            self.answered.remove(&oldest);
            self.changes.push(PlainRow::removed(GateRow::Note(oldest)));
            self.counts.refuse("report");
        }

        let name = Digest::of(&copies.concat());
        let report = Answered { count: 0, until: 0, notices_left: 1 + NOTICE_WEEKS, copies };
        self.changes.push(report.row(name));
        self.answered.insert(name, report);
    }

    /// Spreads the notices that are due, and forgets the sources whose last notice has expired.
    pub(super) fn spread_notices(&mut self, now: UnixSeconds) {
        let due: Vec<_> = self.answered.extract_if(.., |_, answered| answered.until < now.0).collect();
        for (source, mut answered) in due {
            if answered.notices_left == 0 {
                self.changes.push(PlainRow::removed(GateRow::Note(source)));
                continue;
            }
            // Like files, notices leave room for words.
            let purpose =
                if answered.count == 0 { Purpose::Report } else { Purpose::Answer(Cargo::Attachment) };
            if self.has_room(purpose) {
                if let Some(copy) = answered.copies.pop()
                    && self.is_member
                {
                    self.keep_own(spool::INVITATION, &copy, now);
                }
                answered.notices_left -= 1;
                answered.until = now.0.saturating_add(ITEM_LIFE);
            } else {
                answered.until = now.0.saturating_add(RETRY);
            }
            self.changes.push(answered.row(source));
            self.answered.insert(source, answered);
        }
    }
}

#[cfg(test)]
mod pins {
    use jurat_pins::{check_with, digest};

    use super::*;

    #[test]
    fn answered_row() {
        let answered = Answered { count: 1, until: 2, notices_left: 3, copies: vec![vec![4]] };
        let encode = |answered: &Answered| answered.row(digest(5)).into_bytes();
        check_with("answered row", &[answered], encode, Answered::decode);
    }
}

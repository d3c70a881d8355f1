//! A guest's reports to sources on the fate of their messages. They travel among the answers, and look like them.
//!
//! ```text
//! text = id of the message (32) || 0 if it is delivered, or the code of its loss (1)
//! ```

use jurat_bulletin::UnixSeconds;
use jurat_crypto::{Digest, SealingPublicKey, SigningKey, VerifyingKey};
use rand::rngs::StdRng;

use super::{AnswerLetter, GateExchange, answered::NOTICE_WEEKS, answers::open_all};
use crate::mail::{LossReason, TipOutcome};

/// The topic under which reports are sealed.
const REPORT: &[u8] = b"jurat/v1/message-report";

/// A recipient's report on a source's message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TipReport {
    /// The id of the message.
    pub id: Digest,
    /// The key of the reporting node.
    pub author: VerifyingKey,
    /// Time of the report, in seconds since the Unix epoch.
    pub time: u32,
    /// `None` if the message is delivered.
    pub lost: Option<LossReason>,
}

impl TipReport {
    fn of(answer: &AnswerLetter) -> Option<Self> {
        let (id, &[code]) = answer.text.split_first_chunk()? else { return None };
        let lost = LossReason::TOLD.into_iter().find(|reason| reason.code() == code);
        let report = Self { id: Digest::from_bytes(*id), author: answer.author, time: answer.time, lost };
        (code == 0 || lost.is_some()).then_some(report)
    }
}

/// Opens the reports for `reader`, like [`open_answers`](super::open_answers).
#[must_use]
pub fn open_reports(bytes: &[u8], reader: &SigningKey) -> Option<Vec<TipReport>> {
    Some(open_all(bytes, reader, REPORT)?.iter().filter_map(TipReport::of).collect())
}

impl GateExchange {
    /// Seals a copy of a report for each week, and schedules them for spreading.
    pub(crate) fn report(&mut self, tip: &TipOutcome, now: UnixSeconds, entropy: &mut StdRng) {
        match (0..=NOTICE_WEEKS).map(|_| self.seal_report(tip, now, entropy)).collect() {
            Some(copies) => self.schedule_report(copies),
            None => self.counts.refuse("report"),
        }
    }

    fn seal_report(&self, tip: &TipOutcome, now: UnixSeconds, entropy: &mut StdRng) -> Option<Vec<u8>> {
        let text = [tip.id.as_bytes().as_slice(), &[tip.lost.map_or(0, LossReason::code)]].concat();
        self.seal_like_answer(REPORT, &text, &[SealingPublicKey::of_signer(&tip.source).ok()?], now, entropy)
    }
}

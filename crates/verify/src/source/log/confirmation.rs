//! The confirmation of a verdict by a log.

use std::time::SystemTime;

use jurat_api::counts;

use crate::{
    DatedBy, Failure, Log, Verdict, Verifier,
    rules::{
        answers::Answers,
        statement::unix_millis,
        verdict::{Asked, Unconfirmed, Way},
    },
    source::lookup::Lookup,
};

impl Verifier {
    /// Judges a file again, with what a log says: withdrawals, findings, thefts, and statements whose receipts are not at
    /// hand. This replaces the answers of any log before. `now` tells whether the log is stale.
    ///
    /// A node learns the digest even of a file without evidence at hand, though never that of a private one.
    ///
    /// The log must be at least as new as a file's pack. If its answer has gaps, or leaves out private files, the pack's bad
    /// news stands.
    pub fn confirm(&self, verdict: Verdict, log: &Log, now: SystemTime) -> Verdict {
        self.confirm_one(&verdict.into(), log, now)
    }

    pub(super) fn confirm_one(&self, file: &Unconfirmed, log: &Log, now: SystemTime) -> Verdict {
        self.prefetch_for(std::slice::from_ref(file), log);
        self.confirm_in_view(file, log, now)
    }

    /// Asks a log's node the first questions about some files together.
    pub(super) fn prefetch_for(&self, files: &[Unconfirmed], log: &Log) {
        if let Ok(lookup) = &log.lookup
            && self.criteria.anchor.endorse(&lookup.log.note).is_ok()
        {
            lookup.prefetch(files.iter().flat_map(|it| it.first_needs(|receipt| lookup.reaches(receipt))));
        }
    }

    pub(crate) fn confirm_at_one_node(&self, file: &Unconfirmed, log: &Log, now: SystemTime) -> Verdict {
        let lookup = log.lookup.as_ref().map_err(Failure::clone);
        let mut dated_by = DatedBy::default();
        let mut superseded = None;
        let lookup = lookup.and_then(|lookup| {
            // The log may have been opened for a reader who relies on another council.
            let (endorsement, times) = self.criteria.anchor.endorse(&lookup.log.note)?;
            Self::check_source(lookup, file)?;
            dated_by = DatedBy::of(&endorsement, times);
            superseded = self.criteria.anchor.recency(&endorsement).superseded;
            Ok(lookup)
        });
        let staleness = superseded.map(String::from).or_else(|| {
            let lookup = lookup.as_ref().ok()?;
            let undated =
                lookup.as_of.is_none().then(|| "the policy proves no time of the log's answer".into());
            lookup.staleness(unix_millis(now)).or(undated)
        });
        let asked = Asked {
            answers: lookup.as_ref().map(|lookup| *lookup as &dyn Answers),
            way: if log.is_replay { Way::Replay } else { Way::Node },
            staleness: staleness.as_deref(),
            dated_by: &dated_by,
        };

        self.criteria.judge_again(file, asked)
    }

    /// Refuses a log that can't speak about a file.
    fn check_source(lookup: &Lookup, file: &Unconfirmed) -> Result<(), Failure> {
        let Some(pack) = file.pack_checkpoint() else { return Ok(()) };
        if pack.origin() == lookup.log.checkpoint.origin() && lookup.size() < pack.size().value() {
            return Err(Failure::Stale(format!(
                "the log ends with {}, before the pack with {}: bring the copy up to date, or name another source",
                counts::entries(lookup.size()),
                pack.size()
            )));
        }
        if lookup.has_in_history(pack).map_err(Failure::Incomplete)? {
            return Ok(());
        }
        Err(Failure::Fork(
            "the pack belongs to another history than this log, although both are signed: keep it as evidence of a fork".into(),
        ))
    }
}

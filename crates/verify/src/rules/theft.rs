//! The rule for statements by a key that was reported stolen.
//!
//! A receipt proves only that an entry is *no later than* some time, and a source can always give a later receipt, or
//! none. So "not proven to be before the theft" must never be read as "after the theft". That takes a proof of its own,
//! and a source that hides either proof gets no further than [`Provenance::Undecided`].

mod timeline;

use jurat_api::time::parse_rfc3339;
use jurat_log::UnixMillis;
use jurat_trust::Revoker;

pub(crate) use self::timeline::{Stamp, Timeline, without_skew};
use crate::{
    Failure,
    rules::{anchor::Anchor, answers::Answers, statement::Statement},
};

/// The ways to settle an undecided caption, for the end of a message that names its entry.
pub const WAYS_OUT: &str = "ask another node, preferably a member, or have the signer's federation date the theft, \
    withdraw the entry as an admin, or sign the caption with a clean key that has not signed those words before";
/// The ways to settle an undecided link. Withdrawing or restating it is none, since a withdrawn link leaves a doubt too.
pub(crate) const WAYS_OUT_OF_LINK: &str = "ask another node, preferably a member; if the link is the thief's, have the \
    signer's federation date the theft at least 30 seconds before it; if the finding is wrong, have that withdrawn";

/// Whether a statement was logged before or after the theft of its key.
#[derive(Debug, Clone, PartialEq, Eq)]
#[must_use = "only a clean statement may vouch, and only a void one may be ignored"]
pub enum Provenance {
    /// The key was not reported stolen, or the statement is proven to be older than the theft.
    Clean,
    /// The statement is proven to be later than the date that the key's federation gives the theft.
    Void,
    /// The statement never vouches, but leaves a doubt wherever it would make a difference.
    Undecided(Undecided),
    /// The source has no record of the key. The verdict reports that for the key as a whole.
    Unknown,
}

/// The reason why a stolen key's statement is neither clean nor void.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Undecided {
    /// No federation has dated the theft, and the statement precedes no date that the key gives. No source can tell more.
    Undated,
    /// The source's checkpoints prove neither, or both. Another source may have others.
    Unproven,
    /// The source has failed to give a checkpoint, so another attempt may prove more.
    Failed(Failure),
}

impl Provenance {
    /// Returns true if another source may prove the statement to be clean or void.
    pub(crate) const fn may_be_settled(&self) -> bool {
        matches!(self, Self::Undecided(Undecided::Unproven | Undecided::Failed(_)))
    }
}

impl dyn Answers + '_ {
    /// Judges a statement by the theft of its key. One that is suspect gets the earliest date that the source proves.
    pub(crate) fn provenance(&self, statement: &mut Statement, anchor: Option<&Anchor>) -> Provenance {
        let index = statement.index;
        let Some(key) = self.keys().and_then(|keys| keys.standing(statement.attestor().key(), index, None))
        else {
            return Provenance::Unknown;
        };
        if !key.signed_after_theft {
            return Provenance::Clean;
        }
        let Some(theft) = key.shown.stolen_since.as_deref().and_then(parse_rfc3339).map(UnixMillis) else {
            return Provenance::Undecided(Undecided::Undated);
        };

        let Some(anchor) = anchor else { return Provenance::Undecided(Undecided::Unproven) };
        // The keys of an ended epoch can give its batches any time, which only an honest node's checkpoints contradict.
        if statement.is_before(theft) && !anchor.has_ended_epoch_of(index) {
            return Provenance::Clean;
        }
        let search = self.date_against(statement, theft, anchor);
        let has_changed = anchor.size_at_last_change().is_some();
        match (statement.is_before(theft), self.timeline().proves_later(index, theft), search) {
            (.., Err(failure)) if has_changed => Provenance::Undecided(Undecided::Failed(failure)),
            (true, ..)
                if anchor.has_ended_epoch_of(index)
                    && self.timeline().proves_later(index, without_skew(theft)) =>
            {
                Provenance::Undecided(Undecided::Unproven)
            }
            (false, true, _) if has_changed && !self.is_surely_later(index, theft, anchor) => {
                Provenance::Undecided(Undecided::Unproven)
            }
            (true, false, _) => Provenance::Clean,
            // A thief can name an early date with the key, and would so undo its owner's corrections and links.
            (false, true, _) if key.shown.revoked_by == Some(Revoker::Itself) => {
                Provenance::Undecided(Undecided::Undated)
            }
            (false, true, _) => Provenance::Void,
            (false, false, Err(failure)) => Provenance::Undecided(Undecided::Failed(failure)),
            (false, false, Ok(())) | (true, true, _) => Provenance::Undecided(Undecided::Unproven),
        }
    }

    /// Returns false if a proof that an entry is later than a theft may be the work of former members. If it is true, the
    /// present council's first batch is later still, so keys that were retired before a theft void nothing.
    fn is_surely_later(&self, index: u64, theft: UnixMillis, anchor: &Anchor) -> bool {
        // A pack lacks the council's first batch, but has the receipt of each of the council's own entries.
        let can_confirm = (self.has_all_checkpoints() || !anchor.has_ended_epoch_of(index))
            && anchor.size_at_last_change() < Some(self.checkpoint().size());
        self.timeline().allows_later(index, theft)
            && (!can_confirm || self.timeline().confirms_later(index, theft, anchor))
    }
}

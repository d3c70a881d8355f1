//! The time at which a checkpoint was a log's latest, and whose word that is.
//!
//! The keys of an ended epoch may have leaked since, or their holders turned bad. They can then cosign a genuine
//! checkpoint with today's date, and so hide all later entries. Only the present council is assumed to have at most f
//! faulty members, so only its dates make a checkpoint fresh.

use std::cmp::Ordering;

use jurat_api::time::rfc3339_seconds;
use jurat_log::{CosignedTimes, Endorsement, TreeSize, UnixMillis};

use super::Anchor;
use crate::rules::dated_by::DatedBy;

const BEFORE_COUNCIL: &str = "the source shows the log only from before its council took over, which is one operator's \
    word; try another node or a newer copy";
const BEFORE_CHANGE: &str = "the source shows the log only from before a change of its council's members or \
    keys; try another node or a newer copy";
const AT_CHANGE: &str = "too few present members have dated the source's checkpoint since the council changed; try \
    another node, or again after the log's next entry";
const HIDDEN_CHANGE: &str = "the source hides a change of the council that an earlier checkpoint proves; try another \
    node, or get a newer history";

/// The time at which a checkpoint was the log's latest, as far as its cosignatures show.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct Recency {
    /// The time to report for a pack or a saved proof, which claims nothing about today.
    pub(crate) time: Option<UnixMillis>,
    /// Those who vouch for that time.
    pub dated_by: DatedBy,
    /// The reason why no date can make the checkpoint fresh, if the present council doesn't vouch for it.
    pub(crate) superseded: Option<&'static str>,
}

impl Recency {
    /// The time for a pack or a saved proof, in RFC 3339.
    pub fn as_of(&self) -> Option<String> {
        self.time.map(|time| rfc3339_seconds(time.0 / 1000))
    }

    /// The time by which to judge whether a source is up to date.
    pub(crate) fn by_present_council(&self) -> Option<UnixMillis> {
        self.time.filter(|_| self.superseded.is_none())
    }
}

impl Anchor {
    /// Returns the log's size at the last change of the council that this anchor knows of.
    pub fn size_at_last_change(&self) -> Option<TreeSize> {
        Some(self.history()?.steps().last()?.size)
    }

    /// Returns true if an entry is from before the last change of the council.
    pub(crate) fn has_ended_epoch_of(&self, index: u64) -> bool {
        self.size_at_last_change().is_some_and(|size| index < size.value())
    }

    /// Returns the time at which a checkpoint that this anchor has accepted was the log's latest.
    pub fn recency(&self, endorsement: &Endorsement) -> Recency {
        let checkpoint = &endorsement.checkpoint;
        let rule = self.rule(Some(checkpoint)).ok().and_then(Result::ok);
        let by_own_epoch = rule.and_then(|rule| CosignedTimes::of(endorsement, &rule.policy));
        let dated_by = DatedBy::of(endorsement, by_own_epoch);

        let superseded = match self.size_at_last_change().map(|size| checkpoint.size().cmp(&size)) {
            // The keys of this history's last epoch are retired, and can sign a tree of any size.
            _ if self.remembers_later_epoch() => HIDDEN_CHANGE,
            None | Some(Ordering::Greater) => {
                return Recency { time: by_own_epoch.map(|times| times.as_of), dated_by, superseded: None };
            }
            // Until the next entry, the head is of the ended epoch, and the members that have stayed keep cosigning it.
            Some(Ordering::Equal) => {
                let present = self.present_policy().ok();
                match present.and_then(|present| CosignedTimes::of(endorsement, &present)) {
                    Some(times) => return Recency { time: Some(times.as_of), dated_by, superseded: None },
                    None => AT_CHANGE,
                }
            }
            Some(Ordering::Less) => BEFORE_CHANGE,
        };

        // The one key of a grown log's founder can sign any tree for the solo days, so its date is not even reported.
        if self.sole_operator(checkpoint).is_some() {
            return Recency { time: None, dated_by, superseded: Some(BEFORE_COUNCIL) };
        }
        Recency {
            time: by_own_epoch.map(|times| times.as_of),
            dated_by: DatedBy { former_members: by_own_epoch.is_some(), ..dated_by },
            superseded: Some(superseded),
        }
    }
}

#[cfg(test)]
mod tests {
    use jurat_log::MAX_BATCH_LEAD;
    use jurat_pbft::Config;

    /// A smaller lead would move the dates of honest receipts, and a larger one would give old keys more room.
    #[test]
    fn verifiers_allow_a_batch_the_lead_that_members_allow() {
        assert_eq!(MAX_BATCH_LEAD, Config::default().max_clock_skew);
    }
}

//! The plan of a solo log's restore. Making it changes nothing, so that the operator learns the losses first.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    fmt, io,
    ops::Range,
    path::Path,
};

use jurat_api::counts;
use jurat_config::{Config, DataError, Withheld};
use jurat_council::CouncilHistory;
use jurat_log::Checkpoint;

use super::{LogFiles, RestoreError, RestoreSources, Warn, files::decided_checkpoint, merged::Merged};
use crate::{
    batches::survivors,
    comparison::{Branch, Date, Relation, compare},
    recovery::{LogCopy as _, LogEnd, OfferedBatches, OfflineRecovery, Survey, VerifiedBatches},
};

/// Something that a restore loses, and that a better source would bring back.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RestoreLoss {
    /// The dates of this many entries.
    Dates(u64),
    /// Some or all decisions from the entry with this index on.
    Decisions(u64),
    /// The entries beyond this many, in a published copy whose checkpoint and decisions fail to show its end.
    UncertainEnd(u64),
    /// The withholdings of these entries, whose bundle is damaged or missing in a copy without a sound list of redactions.
    Withholdings(Range<u64>),
    /// The entries that only the node's own branch has.
    OwnBranch,
    /// The other branch of a fork, at which the node has stopped at this time and for this reason.
    OtherBranch(String),
    /// The published copy, whose place with this name has no log.
    MissingCopy(String),
    /// The published copy, which can't be used for this reason.
    UnusableCopy(String),
}

impl RestoreLoss {
    /// Returns true unless this loss leaves every entry in the log.
    pub(super) const fn may_cost_entries(&self) -> bool {
        !matches!(self, Self::Dates(_) | Self::Decisions(_) | Self::Withholdings(_))
    }
}

impl fmt::Display for RestoreLoss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Dates(count) => write!(
                f,
                "lost: the dates of {}. Existing receipts keep theirs; new ones may prove later times",
                counts::entries(count)
            ),
            Self::Decisions(index) => write!(
                f,
                "lost: the decisions from entry {index} on, or some of them, so the log can never grow into a council or \
                 change its key"
            ),
            Self::UncertainEnd(size) => write!(
                f,
                "lost: the copy's entries from {size} on, since neither its checkpoint nor its readable decisions \
                 cover them. A receipt for one proves that the log forked, so name the latest receipt with --reach"
            ),
            Self::Withholdings(entries) => write!(
                f,
                "lost: any withholding among the entries {} to {} that is not listed above, since the copy has no \
                 sound list of them and no sound bundle. If there was one, repeat 'jurat log withhold' before you start the node",
                entries.start,
                entries.end.saturating_sub(1)
            ),
            Self::OwnBranch => f.write_str(
                "lost: the entries that this node took after it fell behind its copy. A receipt for one proves that the \
                 log forked",
            ),
            Self::OtherBranch(stop) => write!(
                f,
                "lost: any entries of a clone that the copy lacks. This node has stopped at a fork, which the copy doesn't \
                 show, so the copy may have gone back, and this restore keeps the node's branch. A receipt of the other \
                 branch proves that the log forked, so name the latest receipt with --reach. The node stopped at {stop}"
            ),
            Self::MissingCopy(name) => write!(f, "lost: the published copy, since {name} has no log"),
            Self::UnusableCopy(reason) => write!(f, "lost: {reason}"),
        }
    }
}

/// The part of the log that the sources bring back.
#[derive(Default)]
pub struct Plan {
    /// The end of the log in the node's data, if that can be continued.
    kept: LogEnd,
    /// The largest checkpoint beyond it whose entries the copies have, with its batches.
    import: Option<(Checkpoint, VerifiedBatches)>,
    /// The size of the largest known checkpoint that the result lacks.
    pub(super) missed: Option<u64>,
    /// The entries that a copy was seen to withhold.
    pub(super) withheld: Withheld,
    /// The bundles that had to be pieced together, by number, with their faults.
    pub(super) bundle_faults: BTreeMap<u64, String>,
}

impl Plan {
    /// Returns the number of entries, without those that only the node's journal has.
    pub fn size(&self) -> u64 {
        self.import.as_ref().map_or(self.kept.size, |(checkpoint, _)| checkpoint.size().value())
    }

    /// Returns the checkpoint up to which copies extend the node's own log.
    pub fn target(&self) -> Option<&Checkpoint> {
        self.import.as_ref().map(|(checkpoint, _)| checkpoint)
    }

    /// Returns true if no batch was refused, and all entries from an index on have their dates and decisions.
    pub(super) fn is_whole_from(&self, index: u64) -> bool {
        self.import
            .as_ref()
            .is_none_or(|(_, batches)| batches.refusals.is_empty() && batches.whole_from <= index)
    }

    /// Returns what the restored entries lack.
    pub fn losses(&self) -> Vec<RestoreLoss> {
        let Some((_, batches)) = &self.import else { return Vec::new() };
        let dates = (batches.undated > 0).then_some(RestoreLoss::Dates(batches.undated));
        dates.into_iter().chain(batches.first_undecided.map(RestoreLoss::Decisions)).collect()
    }
}

impl RestoreSources {
    /// Finds out how far the copies and the node's own old tiles extend a solo log.
    pub(super) fn plan(
        &mut self,
        config: &Config,
        history: &CouncilHistory,
        warn: Warn<'_>,
    ) -> Result<Plan, RestoreError> {
        let mut kept = OfflineRecovery::usable_log(config, history.genesis().network())?;
        let mut old_tiles = OfflineRecovery::logs_aside(config);
        if self.abandons_own_log.get() {
            kept = None;
        } else if kept.is_some() {
            self.pool_own_tiles(config)?;
        } else if config.data.join("log/checkpoint").exists() {
            old_tiles.push(config.data.join("log"));
        }
        // A checkpoint counts even if its tiles are damaged.
        for tiles in old_tiles {
            self.add_own_checkpoint(&tiles, history, warn);
            self.add_own(&tiles, history, warn);
        }
        self.add_pooled();

        let mut plan = Plan { kept: kept.unwrap_or_default(), ..Plan::default() };
        let is_beyond = |checkpoint: &&Checkpoint| checkpoint.size().value() > plan.kept.size;
        let mut missed: Vec<_> = self.checkpoints.iter().filter(is_beyond).collect();
        let mut targets: Vec<_> = self.copies.iter().map(|copy| &copy.checkpoint).filter(is_beyond).collect();
        // A clone may have the same entries with other dates, and the restored node must agree with its copy.
        targets.sort_by_key(|target| Reverse((target.size(), Some(*target) == self.published_end.as_ref())));
        targets.dedup();

        let folder = config.witness.parent().filter(|folder| !folder.is_empty()).unwrap_or(Path::new("."));
        for target in targets {
            let copy = Merged::new(self, target, plan.kept.size);
            let survey = tempfile::tempfile_in(folder)
                .and_then(|spool| {
                    self.add_batches(Survey::new(history, &copy, plan.kept, spool), &copy, history)
                })
                .map_err(|error| RestoreError::Spool { folder: folder.into(), error })?;
            match survey.finish() {
                Ok(batches) => {
                    for refusal in batches.refusals.iter().collect::<BTreeSet<_>>() {
                        warn(refusal);
                    }
                    missed.retain(|known| !copy.extends(known.size(), known.root()));
                    plan.withheld = copy.withheld.take();
                    plan.bundle_faults = copy.faults.take();
                    plan.import = Some((target.clone(), batches));
                    break;
                }
                Err(reason) => warn(&format!("a copy of the log can't be used: {reason}")),
            }
        }
        plan.missed = missed.iter().map(|known| known.size().value()).max();
        Ok(plan)
    }

    /// Offers the batches of the backups, and then asks the other copies for the rest.
    ///
    /// A clone's batch with the same entries is signed too, but the later batches don't continue its date. So the copies
    /// that have the log's last batch come first, and a backup whose date contradicts theirs is left out.
    fn add_batches<'a>(
        &self,
        mut survey: Survey<'a>,
        copy: &Merged<'_>,
        history: &CouncilHistory,
    ) -> io::Result<Survey<'a>> {
        let last = Date::of_checkpoint(copy.checkpoint());
        let date_in = |source: &dyn LogFiles, sequence| {
            let decided = decided_checkpoint(source, sequence, history)?;
            Date::of_checkpoint(&decided).filter(|_| copy.extends(decided.size(), decided.root()))
        };
        let mut sources: Vec<_> = self.other_copies.iter().map(|source| &**source).collect();
        sources.sort_by_cached_key(|source| last.and_then(|last| date_in(*source, last.sequence)) != last);
        let is_of_branch = |end: &Checkpoint| {
            let backup = Branch::of_checkpoint(end, end.size());
            let date = backup.date.zip(last).and_then(|(own, last)| {
                if own.sequence < last.sequence {
                    let has_last = |source: &&&dyn LogFiles| date_in(**source, last.sequence) == Some(last);
                    sources.iter().filter(has_last).find_map(|source| date_in(*source, own.sequence))
                } else {
                    Some(last)
                }
            });
            let log = Branch { date, ..Branch::of_size(copy.checkpoint().size()) };
            copy.extends(end.size(), end.root()) && compare(&backup, Some(&log)) != Relation::Forked
        };

        let mut offers: Vec<OfferedBatches<'_>> = Vec::new();
        for (_, file) in self.batches.iter().filter(|(end, _)| is_of_branch(end)) {
            let batches: Box<dyn Iterator<Item = _>> = Box::new(survivors::in_backup(file));
            let mut offer = batches.peekable();
            survey.add(&mut offer)?;
            offers.push(offer);
        }
        let Some(wanted) = survey.wanted() else { return Ok(survey) };
        for source in sources {
            // Mirrors have no such files, and their servers refuse unknown paths in various ways.
            let get = move |path: &str, limit| source.get(path, limit).ok()?;
            let batches: Box<dyn Iterator<Item = _>> =
                Box::new(survivors::in_copy(wanted, copy.checkpoint(), get));
            offers.push(batches.peekable());
        }
        survey.add_all(&mut offers)?;
        Ok(survey)
    }

    /// Extends a solo log as planned.
    pub fn restore(
        &mut self,
        plan: &Plan,
        recovery: &OfflineRecovery,
        history: &CouncilHistory,
    ) -> Result<(), DataError> {
        if self.abandons_own_log.get() {
            recovery.abandon_log()?;
        } else if let Some(moved) = recovery.discard_unusable_log()? {
            // The plan has read these tiles at their former place, and has reported any damage.
            let _ = self.add_folder(&moved, history);
            self.add_pooled();
        }
        let Some((checkpoint, batches)) = &plan.import else { return Ok(()) };
        recovery.import(history, &Merged::new(self, checkpoint, plan.kept.size), &self.notes, batches)
    }
}

//! The decisions of a restore: which branch it follows, what it loses, and when it stops.

use std::{path::Path, rc::Rc};

use jurat_api::{RedactedEntry, counts, time::rfc3339};
use jurat_config::{Config, DataError, LastBackup, LastStop, NewCopy, NodeFiles, Restored, Withheld};
use jurat_council::CouncilHistory;
use jurat_log::{BatchStamp, LeafIndex, TreeSize, UnixMillis, redaction::is_reason};
use jurat_store::LogReader;

use super::{
    Plan, Published, ReadFailure, RestoreError, RestoreLoss, RestoreSources, Warn, dates::newest_time,
    divergence::CopiedBranch, files::redactions, hashes::SpareTree, lost_checkpoint::has_bundle_beyond,
    merged::Merged,
};
use crate::recovery::OfflineRecovery;

const LATER_ENTRIES: &str = "; the copy has later entries without a decision, which are left out: if one of them has a \
    receipt, name the latest with --reach";

/// Opens the log in a node's own data, if that can be continued.
pub type OwnLog<'a> = &'a dyn Fn() -> Result<Option<LogReader>, DataError>;

/// The node that is restored.
pub struct SoloNode<'a> {
    /// The node's settings.
    pub config: &'a Config,
    /// The latest known history of its council.
    pub history: &'a CouncilHistory,
    /// True if its settings make receipts wait for the copy.
    pub is_synchronous: bool,
    /// The folder of tiles in the backup that it comes from.
    pub backup: Option<&'a Path>,
    /// The copy that its settings name.
    pub published: Option<&'a Rc<Published>>,
}

impl SoloNode<'_> {
    /// Returns true if this node invited a council, of which no entry is known. A synchronous copy gets the invitation
    /// before the newcomers do, so it may be the only place that has it. A history doesn't show who else has it, so
    /// `has_partner` asks the partners.
    pub fn was_lost_while_growing(
        &self,
        files: &NodeFiles,
        sources: &RestoreSources,
        has_partner: impl FnOnce() -> Result<bool, ReadFailure>,
    ) -> Result<bool, RestoreError> {
        let history = self.history;
        let (Some(growth), Some(copy)) = (history.growth(), self.published) else { return Ok(false) };
        let is_founder =
            history.sole_operator(growth.size).is_some_and(|seat| seat.member.link == files.member.link);
        let has_gone_on = history.steps().iter().any(|step| step.size > growth.size)
            || sources.checkpoints.iter().any(|known| known.size() > growth.size);
        if !is_founder || has_gone_on {
            return Ok(false);
        }
        let end = copy.compare_end(growth);
        // A backup's settings can't tell whether the copy was synchronous when the log grew.
        if end.is_gt() {
            return Ok(false);
        }
        let own = OfflineRecovery::usable_log(self.config, history.genesis().network())?;
        if own.is_some_and(|own| own.size > growth.size.value()) || has_partner()? {
            return Ok(false);
        }
        if end.is_lt() {
            let reason = copy
                .check()
                .err()
                .unwrap_or_else(|| ReadFailure::Unreadable("it is missing or outdated".into()));
            return Err(RestoreError::GrowthMissing(copy.unusable(&reason)));
        }
        Ok(true)
    }
}

/// A restore that is planned, and has changed nothing yet.
pub struct Restoration {
    /// The part of the log that comes back.
    pub plan: Plan,
    /// The time of the last restored entry, if a checkpoint shows it.
    pub logged_until: Option<UnixMillis>,
    /// The newest time in any source.
    pub newest_time: Option<UnixMillis>,
    /// The entries that the restored node withholds.
    pub withheld: Withheld,
    /// Number of the restored entries that a backup has.
    pub backed_up: u64,
    /// The published copy, if the restore could use it.
    pub copy: Option<UsedCopy>,
    /// The things that a better source would bring back.
    pub losses: Vec<RestoreLoss>,
}

/// The published copy from which a restore reads.
pub struct UsedCopy {
    /// The copy's directory or URL.
    pub name: String,
    /// The number of entries in it.
    pub size: TreeSize,
    /// The last time at which the node is known to have written to it. Nothing shows whether the node went on elsewhere
    /// afterwards, or whether the copy has gone back.
    pub last_written: Option<UnixMillis>,
    /// True if files of its own log are missing or damaged.
    pub is_incomplete: bool,
    /// True if its file `checkpoint` is damaged. The node may refuse to publish over it.
    pub has_damaged_checkpoint: bool,
    /// The first fault in its tiles, if the restore had to compute hashes or to piece a bundle together.
    pub fault: Option<String>,
    /// True if it has a bundle with entries beyond the restored ones. A node that died while it published leaves such a
    /// bundle, but so does the loss of the last decisions behind an outdated checkpoint.
    pub has_later_entries: bool,
}

impl UsedCopy {
    /// Says how far the copy reaches, and when it was last written.
    pub fn describe(&self) -> String {
        let written = self.last_written.map(|time| format!(" and was last written at {}", rfc3339(time.0)));
        let entries = counts::entries(self.size);
        let later = if self.has_later_entries { LATER_ENTRIES } else { "" };
        format!(
            "the published copy in {}, which has {entries}{}{later}",
            self.name,
            written.unwrap_or_default()
        )
    }
}

/// The log in the published copy.
struct CopiedLog {
    tree: Rc<SpareTree>,
    /// The entries that its bundles withhold.
    withheld: Withheld,
}

impl Restoration {
    /// Reads and verifies all sources, and compares the published copy with the node's `own` log.
    pub fn survey(
        node: &SoloNode<'_>,
        own: OwnLog<'_>,
        sources: &mut RestoreSources,
        warn: Warn<'_>,
    ) -> Result<Self, RestoreError> {
        let SoloNode { config, history, published, .. } = *node;
        // A copy in --reach may be the published one at another address. Other operators' withholdings are theirs.
        let has_other_copy = !sources.other_copies.is_empty();
        let lists = sources.other_copies.iter().filter_map(|files| redactions(&**files).ok());
        let mut rows: Vec<_> = lists.flatten().collect();
        rows.retain(|row| row.by.as_ref().is_none_or(|node| node == config.name.as_str()));

        // A pruned copy lacks the old bundles, from which a lost tile of hashes is computed.
        sources.pool_own_tiles(config)?;
        let mut backed_up = LastBackup::of(config).size();
        let mut damaged_backup = None;
        if let Some(tiles) = node.backup {
            backed_up = match sources.add_backup(tiles, history, warn) {
                Ok(end) => end.size().value(),
                Err(failure) => {
                    damaged_backup = Some((tiles, failure));
                    sources.add_damaged_backup(tiles, history)?
                }
            };
        }

        let mut losses = Vec::new();
        let mut copied = None;
        if let Some(copy) = published {
            match redactions(&**copy) {
                Ok(listed) => rows.extend(listed),
                Err(failure) if copy.check().is_ok() => warn(&failure.to_string()),
                Err(_) => {}
            }
            copied = read_published(node, copy, own, sources, &mut losses)?;
        }
        if !sources.abandons_own_log.get() {
            losses.extend(LastStop::open_fork(config).map(RestoreLoss::OtherBranch));
        }
        let mut plan = sources.plan(config, history, warn)?;
        if let Some((tiles, failure)) = damaged_backup {
            if !RestoreSources::covers_backup(plan.size(), tiles)? {
                return Err(failure.into());
            }
            warn(&format!(
                "{}: the checkpoint is missing or damaged; using the other files",
                tiles.display()
            ));
        }
        losses.extend(plan.losses());
        let mut has_later_entries = false;
        if let (Some(copy), Some(copied)) = (published, &copied) {
            let pieced = plan.bundle_faults.keys().copied();
            let gone = copy.vanished_withholdings(copied.tree.checkpoint.size(), pieced);
            losses.extend(gone.into_iter().map(RestoreLoss::Withholdings));
            let restored = TreeSize::new(plan.size()).unwrap_or(TreeSize::MAX);
            // The copy records a failure to read it, which is handled below.
            has_later_entries = has_bundle_beyond(&**copy, restored).unwrap_or(true);
            if is_end_uncertain(sources, restored, has_later_entries) {
                losses.push(RestoreLoss::UncertainEnd(plan.size()));
            }
            if copied.tree.outcome() == Some(false) {
                copy.require_hashes();
            }
        }

        if let Some(copy) = published
            && let Err(failure) = copy.check()
        {
            if !has_other_copy {
                return Err(RestoreError::CopyUnusable(copy.unusable(&failure)));
            }
            losses.push(RestoreLoss::UnusableCopy(copy.unusable(&failure)));
            copied = None;
        }
        check_reach(node, &plan, sources)?;

        let listed = withheld_by_other_backups(node, backed_up, &plan, sources);
        plan.withheld.0.extend(listed.0);
        let mut used = None;
        if let (Some(copy), Some(copied)) = (published, copied) {
            let minimum = TreeSize::new(config.http.minimum_index).unwrap_or(TreeSize::MAX);
            used = Some(UsedCopy {
                name: copy.name.clone(),
                size: copied.tree.checkpoint.size(),
                last_written: copy.last_written(&copied.tree.checkpoint, history),
                fault: copied.tree.fault.get().or(plan.bundle_faults.values().next()).cloned(),
                has_later_entries,
                has_damaged_checkpoint: copy.has_damaged_checkpoint(history),
                is_incomplete: copied.tree.outcome().is_some()
                    || !plan.bundle_faults.is_empty()
                    || copy.is_incomplete(copied.tree.checkpoint.size(), minimum),
            });
            plan.withheld.0.extend(copied.withheld.0);
        }
        let own_list = Withheld::read(&Withheld::path(config));
        let own_list = own_list.map_err(|error| ReadFailure::Unreadable(error.to_string()))?;
        let mut withheld = to_withhold(rows, &plan);
        withheld.0.extend(without_erased(own_list, &plan, sources).0);
        let last = plan
            .target()
            .into_iter()
            .chain(&sources.checkpoints)
            .find(|known| known.size().value() == plan.size());
        Ok(Self {
            logged_until: last.and_then(|last| BatchStamp::of(last).ok()?).map(|stamp| stamp.time),
            newest_time: newest_time(node, sources),
            withheld,
            backed_up: backed_up.min(plan.size()),
            copy: used,
            losses,
            plan,
        })
    }
}

/// Adds the published copy to the sources, and decides whether the restore gives up the node's own branch for it.
/// Returns `None` if the copy has no log, or can't be used.
fn read_published(
    node: &SoloNode<'_>,
    copy: &Rc<Published>,
    own: OwnLog<'_>,
    sources: &mut RestoreSources,
    losses: &mut Vec<RestoreLoss>,
) -> Result<Option<CopiedLog>, RestoreError> {
    let named = sources.checkpoints.clone();
    let opened = sources
        .add_published(copy, node.history)
        .and_then(|log| log.map(|log| Ok((log, copy.withheld_in(log.size())?))).transpose());
    let (log, withheld) = match opened {
        Ok(Some(opened)) => opened,
        Ok(None) => {
            let (name, new_copy) = (copy.name.clone(), NewCopy::of(node.config));
            if !new_copy.is_allowed() {
                return Err(RestoreError::CopyMissing { name, new_copy: new_copy.0 });
            }
            losses.push(RestoreLoss::MissingCopy(name));
            return Ok(None);
        }
        Err(failure) => {
            copy.fail(failure);
            return Ok(None);
        }
    };

    losses.extend(copy.unknown_withholdings(log).into_iter().map(RestoreLoss::Withholdings));
    let tree = log.spare.clone();
    let SoloNode { history, is_synchronous, .. } = *node;
    let branch = CopiedBranch { log, files: copy, history, withheld: &withheld, is_synchronous };
    if let Some(own) = own()?
        && let Some(divergence) = branch.divergence(&own, &named)?
    {
        if divergence.was_served || !is_synchronous {
            losses.push(RestoreLoss::OwnBranch);
        }
        divergence.entries.into_iter().for_each(|(index, entry)| sources.add_entry(index, entry));
        sources.abandons_own_log.set(true);
    }
    Ok(Some(CopiedLog { tree, withheld }))
}

/// Returns true if damage may hide entries with receipts in the published copy, beyond the `restored` ones.
fn is_end_uncertain(sources: &RestoreSources, restored: TreeSize, has_later_entries: bool) -> bool {
    match sources.uncertain_end {
        Some(end) => restored <= end || has_later_entries,
        None => sources.has_damaged_end && has_later_entries,
    }
}

/// Fails if a plan lacks the entries of a known checkpoint, and the node's journal can't have them either.
fn check_reach(node: &SoloNode<'_>, plan: &Plan, sources: &RestoreSources) -> Result<(), RestoreError> {
    let Some(missed) = plan.missed else { return Ok(()) };
    // Only a log that continues alone finds out what its journal has.
    if node.history.council().size() > 1 {
        return Err(RestoreError::GrowthIncomplete);
    }
    if OfflineRecovery::has_journal(node.config) && !sources.abandons_own_log.get() {
        return Ok(());
    }
    if node.published.is_some() && sources.have_forked() {
        return Err(RestoreError::SourcesForked);
    }
    Err(RestoreError::Unrecoverable { size: plan.size(), missed })
}

/// Returns the withholdings in other backups' lists that may still be in force. The node's own backup has `size` entries.
fn withheld_by_other_backups(
    node: &SoloNode<'_>,
    size: u64,
    plan: &Plan,
    sources: &RestoreSources,
) -> Withheld {
    // The list in the node's own backup shows which of the earlier withholdings have ended.
    let own = node.backup.and_then(|_| Restored::of(node.config));
    let lists =
        sources.lists.iter().filter(|list| own.as_ref().is_none_or(|own| !list.is_older_than(size, own)));
    without_erased(Withheld(lists.flat_map(|list| list.withheld.0.clone()).collect()), plan, sources)
}

fn without_erased(mut withheld: Withheld, plan: &Plan, sources: &RestoreSources) -> Withheld {
    if let Some(target) = plan.target().filter(|_| !withheld.0.is_empty()) {
        let log = Merged::new(sources, target, 0);
        withheld.0.retain(|index, _| !log.has_erased(*index));
    }
    withheld
}

/// Selects the listed entries that the restored log would otherwise serve.
fn to_withhold(rows: Vec<RedactedEntry>, plan: &Plan) -> Withheld {
    let mut withheld = plan.withheld.clone();
    for RedactedEntry { index, decision, reason, .. } in rows {
        // The list may be ahead of the checkpoint. An entry whose erasure is lost must stay hidden.
        let is_erased = decision.is_some_and(|decision| decision < plan.size());
        if !is_erased && let Ok(index) = LeafIndex::new(index) {
            let reason = if is_reason(&reason) { reason } else { "the reason was lost".into() };
            withheld.0.insert(index, reason);
        }
    }
    // A lost entry's index goes to a new one.
    withheld.0.retain(|index, _| index.value() < plan.size());
    withheld
}

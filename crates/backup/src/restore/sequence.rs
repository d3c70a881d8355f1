//! The whole restore of a stopped node, from its sources to a directory in which it starts again.

use std::{
    fs,
    path::{Path, PathBuf},
    rc::Rc,
};

use jurat_config::{
    Config, DataError, LastRun, LastStop, NodeFiles, Restored,
    layout::{BACKUP_LOG, LAST_RUN},
};
use jurat_council::{CouncilHistory, MemberName};
use jurat_os::files::{sync_directory_of, unwritable};

use super::{Plan, Published, ReadFailure, Restoration, RestoreError, RestoreSources, SoloNode};
use crate::{
    former_data::check_former_data,
    node_files::{NodeFileError, record_backup, record_restore, withhold_also},
    recovery::{KeptData, OfflineRecovery},
};

/// A stopped node, and the sources of its restore.
pub struct RestoreRequest<'a> {
    /// The node's directory, which may be a copy of a backup.
    pub dir: &'a Path,
    /// The settings in force.
    pub config: &'a Config,
    /// The settings in `node.toml` alone, with which a node from a backup starts.
    pub written: &'a Config,
    /// The node's key and genesis.
    pub files: &'a NodeFiles,
    /// The latest known history of its council.
    pub history: &'a CouncilHistory,
    /// True if its settings make receipts wait for the copy.
    pub is_synchronous: bool,
    /// The copy that its settings name.
    pub published: Option<&'a Rc<Published>>,
    /// The receipts, checkpoints, mirrors and other backups that the operator has named.
    pub sources: RestoreSources,
    /// The members that a disaster has hit, with the stand-ins first; none for an ordinary rejoin.
    pub lost: Vec<MemberName>,
}

/// The side of a restore that talks to a person and to other nodes.
pub trait Operator {
    /// The operator's reason to refuse.
    type Refusal;

    /// Shows a warning about a source that the restore can do without.
    fn warn(&self, warning: &str);

    /// Returns true if a partner of a log that was growing is a member already.
    fn has_partner(&self) -> Result<bool, ReadFailure>;

    /// Shows that the node restores the growth of its log for the partners.
    fn announce_handover(&self);

    /// Decides whether the restore goes on. Nothing has changed yet. A member of a council has no `restoration`, since it
    /// copies the log from the others.
    fn approve(&self, node: &SoloNode<'_>, restoration: Option<&Restoration>) -> Result<(), Self::Refusal>;
}

/// The reason why a restore has not finished.
#[derive(Debug)]
pub enum RestoreStop<R> {
    /// The operator has refused, and nothing was changed.
    Refused(R),
    /// The restore has failed.
    Failed(RestoreError),
}

impl<R, E: Into<RestoreError>> From<E> for RestoreStop<R> {
    fn from(error: E) -> Self {
        Self::Failed(error.into())
    }
}

/// The result of a restore.
pub struct RestoreOutcome {
    /// The plan that was applied, unless the node copies the log from the other members.
    pub restoration: Option<Restoration>,
    /// The size of the largest checkpoint that the log must reach.
    pub minimum_size: u64,
    /// The number of entries with which a solo log continues; `None` in a council.
    pub restored_size: Option<u64>,
    /// The folder with the unusable files, if there were any.
    pub set_aside: Option<PathBuf>,
}

/// Restores a solo log from its backup, its published copy and the named sources, or prepares a member of a council to
/// rejoin. It changes nothing until the operator has approved.
pub fn restore<O: Operator>(
    mut request: RestoreRequest<'_>,
    operator: &O,
) -> Result<RestoreOutcome, RestoreStop<O::Refusal>> {
    let RestoreRequest { dir, config, written, history, is_synchronous, published, .. } = request;
    let mark = Restored::of(config);
    // An interrupted restore or a damaged backup may have the tiles without the backup's mark.
    let tiles = Some(dir.join(BACKUP_LOG)).filter(|tiles| tiles.exists());
    let node = SoloNode { config, history, is_synchronous, backup: tiles.as_deref(), published };

    let restoration = survey(&mut request, &node, operator)?;
    operator.approve(&node, restoration.as_ref()).map_err(RestoreStop::Refused)?;

    // These files come first, so that the node never starts without its withholdings.
    if let Some(restoration) = &restoration {
        withhold_also(restoration.withheld.clone(), config)?;
        record_backup(config, restoration.backed_up).map_err(NodeFileError::from)?;
    }
    let outcome = write_data(request, restoration.as_ref().map(|it| &it.plan), operator)?;
    LastStop::resolve(config).map_err(RestoreError::LastStop)?;
    LastRun::forget_size(dir)
        .map_err(|error| NodeFileError::from(unwritable(&dir.join(LAST_RUN), &error)))?;
    if let Some(mark) = &mark {
        adopt_backup(mark, dir, written)?;
    }
    if let Some(tiles) = &tiles {
        // The log has these entries again, and later erasures would not reach this copy.
        fs::remove_dir_all(tiles).map_err(|error| NodeFileError::from(unwritable(tiles, &error)))?;
    }
    Ok(RestoreOutcome { restoration, ..outcome })
}

/// Plans the restore of a log that no other member has.
fn survey(
    request: &mut RestoreRequest<'_>,
    node: &SoloNode<'_>,
    operator: &impl Operator,
) -> Result<Option<Restoration>, RestoreError> {
    let RestoreRequest { dir, config, files, history, ref mut sources, .. } = *request;
    if node.was_lost_while_growing(files, sources, || operator.has_partner())? {
        operator.announce_handover();
    } else if history.council().size() > 1 {
        return Ok(None);
    }
    let own = || OfflineRecovery::replayed_log(config, files);
    let restoration = Restoration::survey(node, &own, sources, &|warning| operator.warn(warning))?;
    // The restore's record would make up for a missing entry, so the check at the start comes too late.
    check_former_data(dir, config, files, restoration.plan.size())?;
    Ok(Some(restoration))
}

/// Applies a plan to the data directory, and records the restore or the rejoin in its journal.
fn write_data(
    request: RestoreRequest<'_>,
    plan: Option<&Plan>,
    operator: &impl Operator,
) -> Result<RestoreOutcome, DataError> {
    let RestoreRequest { config, files, history, mut sources, lost, .. } = request;
    let is_sound = OfflineRecovery::is_sound(config, files)?;
    let recovery = OfflineRecovery::begin(config, files.genesis.network(), &files.member.link)?;

    if let Some(plan) = plan {
        sources.restore(plan, &recovery, history)?;
    }
    let restored_size = if history.council().size() == 1 {
        Some(recovery.continue_alone(files, &sources.checkpoints)?)
    } else {
        if !lost.is_empty() {
            sources.add_own_checkpoints(config, history, &|warning| operator.warn(warning));
        }
        let kept = match (is_sound, plan) {
            (true, _) => KeptData::LogAndJournal,
            (false, Some(_)) => KeptData::Log,
            (false, None) => KeptData::Nothing,
        };
        recovery.rejoin(kept, lost, &sources.checkpoints)?;
        None
    };

    Ok(RestoreOutcome {
        restoration: None,
        minimum_size: sources.checkpoints.iter().map(|known| known.size().value()).max().unwrap_or(0),
        restored_size,
        set_aside: recovery.finish()?,
    })
}

/// Makes a copy of a backup the node's directory, in which it may start. A follower needs no other step.
pub fn adopt_backup(backup: &Restored, dir: &Path, written: &Config) -> Result<(), NodeFileError> {
    if written.follow.is_none() {
        record_restore(written)?;
    }
    // The lost node's record would lead commands away from the restored files.
    let record = dir.join(LAST_RUN);
    if record.exists() {
        fs::remove_file(&record).map_err(|error| unwritable(&record, &error))?;
    }
    fs::remove_file(&backup.mark).map_err(|error| unwritable(&backup.mark, &error))?;
    Ok(sync_directory_of(&backup.mark)?)
}

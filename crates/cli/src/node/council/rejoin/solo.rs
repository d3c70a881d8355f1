//! The restoration of a solo log from its backup, its published copy, and whatever `--reach` names.

use std::{path::Path, sync::Arc};

use jurat_api::{
    internal::{RedactedEntry, RedactionList, counts},
    time::rfc3339,
};
use jurat_log::{BatchStamp, LeafIndex, internal::is_reason};
use jurat_member::{CouncilHistory, internal::Absence};
use jurat_server::{
    Config,
    internal::{LastBackup, Salvage, Withheld},
};
use jurat_verify::Source;

use crate::{
    Failure,
    node::backup::{record_backup, withhold_also},
    shared::{
        confirmation::confirm,
        output::Output,
        remains::{Plan, Published, Remains},
    },
};

/// Maximum size of a copy's list of redactions, in bytes.
const MAX_LIST_BYTES: usize = 16 << 20;

const IF_MOVED: &str = "If it is elsewhere or not mounted, don't start the node: begin again from the backup, and name \
    the copy with --reach";
const IF_GONE: &str = "nothing was changed. Try again, or name another copy with --reach. If you remove [publish] from \
    node.toml instead, the entries that only this copy has are lost, which forks the log";

/// A restoration whose losses the operator has been told.
pub(super) struct Restoration {
    pub(super) plan: Plan,
    /// True if the node's published copy was read.
    pub(super) has_published_copy: bool,
    /// The entries that the copies withhold.
    withheld: Withheld,
    /// Number of the restored entries that a backup has.
    backed_up: u64,
    /// True if a better copy would bring more back.
    is_lossy: bool,
}

impl Restoration {
    /// Reads and verifies all copies, and says what comes back and what is lost. `backup` is a folder of tiles.
    pub(super) fn announce(
        config: &Config,
        history: &CouncilHistory,
        backup: Option<&Path>,
        published: Option<&Arc<Published>>,
        remains: &mut Remains,
        output: Output,
    ) -> Result<Self, Failure> {
        // A copy in --reach may be the published one at another address. Other operators' withholdings are theirs.
        let has_other_copy = !remains.sources.is_empty();
        let lists = remains.sources.iter().filter_map(|source| redactions(&**source).ok());
        let mut rows: Vec<_> = lists.flatten().collect();
        rows.retain(|row| row.by.as_ref().is_none_or(|node| node == config.name.as_str()));

        let mut backed_up = LastBackup::of(config).size();
        if let Some(tiles) = backup {
            // The log must reach the backup's checkpoint, even if its tiles are damaged.
            remains.add(&tiles.join("checkpoint"), history)?;
            backed_up = remains.checkpoints.last().map_or(0, |checkpoint| checkpoint.size().value());
            remains.add_own(tiles, history, output);
        }
        let opened = published.map(|copy| {
            match redactions(&**copy) {
                Ok(listed) => rows.extend(listed),
                Err(failure) if copy.check().is_ok() => output.complain(&format!("warning: {failure}")),
                Err(_) => {}
            }
            let log = remains.add_published(copy, history);
            (copy, log.and_then(|log| log.map(|log| copy.withheld_in(log)).transpose()))
        });
        let mut plan = remains.plan(config, history, output)?;

        let mut losses = plan.losses();
        let mut has_published_copy = false;
        if let Some((copy, withheld)) = opened {
            let name = &copy.name;
            match copy.check().and(withheld) {
                Ok(Some(withheld)) => {
                    output.complain(&format!("found: the published copy in {name}"));
                    plan.withheld.0.extend(withheld.0);
                    has_published_copy = true;
                }
                Ok(None) => {
                    losses.push(format!("lost: the published copy, since {name} has no log. {IF_MOVED}"));
                }
                Err(failure) if has_other_copy => losses.push(format!("lost: {}", copy.unusable(&failure))),
                Err(failure) => {
                    return Err(Failure::Unreachable(format!("{}; {IF_GONE}", copy.unusable(&failure))));
                }
            }
        }
        // A journal may have the missing entries, which only the restoration itself finds out.
        if let Some(missed) = plan.missed
            && !Salvage::has_journal(config)
        {
            let size = counts::entries(plan.size());
            return Err(Failure::Unreachable(format!(
                "the log has {size}, and {}",
                Absence::Unrecoverable(missed)
            )));
        }

        let withheld = to_withhold(rows, &plan);
        output.complain_of(describe(&plan, &withheld, remains));
        let is_lossy = !losses.is_empty();
        output.complain_of(losses);
        Ok(Self { backed_up: backed_up.min(plan.size()), plan, has_published_copy, withheld, is_lossy })
    }

    /// Writes the files beside the data. They come first, so that the node never starts without its withholdings.
    pub(super) fn begin(&self, config: &Config) -> Result<(), Failure> {
        if self.is_lossy {
            confirm("The log is restored with the losses above.")?;
        }
        withhold_also(self.withheld.clone(), config)?;
        record_backup(config, self.backed_up)
    }
}

fn redactions(source: &dyn Source) -> Result<Vec<RedactedEntry>, Failure> {
    let Some(json) = source.get("api/v1/redactions", MAX_LIST_BYTES)? else { return Ok(Vec::new()) };
    let list = serde_json::from_slice::<RedactionList>(&json);
    list.map(|list| list.redacted)
        .map_err(|error| Failure::False(format!("api/v1/redactions is damaged: {error}")))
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

fn describe(plan: &Plan, withheld: &Withheld, remains: &Remains) -> Vec<String> {
    let last =
        remains.checkpoints.iter().chain(plan.target()).find(|known| known.size().value() == plan.size());
    let stamp = last.and_then(|last| BatchStamp::of(last).ok()?);
    let until = stamp.map(|stamp| format!(", logged up to {}", rfc3339(stamp.time.0))).unwrap_or_default();

    let mut lines = vec![format!("found: {}{until}", counts::entries(plan.size()))];
    lines.extend(withheld.0.iter().map(|(index, reason)| format!("entry {index} stays withheld: {reason}")));
    lines.push(
        "lost: later entries, if there were any, with their withdrawals, erasures and revocations".into(),
    );
    lines
}

//! The restoration of a solo log from its backup, its published copy, and whatever `--reach` names.

use std::{path::Path, sync::Arc};

use jurat_api::{
    internal::{RedactedEntry, counts},
    time::rfc3339,
};
use jurat_log::{BatchStamp, LeafIndex, TreeSize, internal::is_reason};
use jurat_member::{CouncilHistory, internal::Absence};
use jurat_server::{
    Config, NodeFiles,
    internal::{LastBackup, NewCopy, Restored, Salvage, Withheld, read_redactions},
};
use jurat_verify::Source;

use crate::{
    Failure, names,
    node::{
        backup::{losses, record_backup, withhold_also},
        council::presence,
    },
    shared::{
        advice::quoted,
        confirmation::confirm,
        output::Output,
        remains::{CopiedBranch, Divergence, Plan, Published, Remains},
    },
};

/// Maximum size of a copy's list of redactions, in bytes.
pub(super) const MAX_LIST_BYTES: usize = 16 << 20;

const FORKED: &str = "lost: the entries that this node took after it fell behind its copy. A receipt for one proves that \
    the log forked";
const MAY_HAVE_GROWN: &str = "warning: if this log has grown into a council since, this command forks it: name a member with --council";
const IF_UNREADABLE: &str = "nothing was changed. Try again, name another copy with --reach, or start a new copy: \
    docs/recovery.md, \"A solo log\"";
const SOURCES_HAVE_FORKED: &str = "the log has forked, and nothing was changed: the backup, the published copy and the \
    sources in --reach contradict each other. Leave out those of the branch that you give up. If the copy is one, start a \
    new copy, and repeat this: docs/recovery.md, \"A new copy\"";
const IF_GROWTH_IS_MISSING: &str = "the partners may need it to become members: mount its disk, or correct publish.to. If \
    they are members already, name the URL of one with --council, or a later receipt with --reach";
const GROWTH_IS_INCOMPLETE: &str = "the copy lacks entries of the solo period: name the URL of a partner that is a \
    member with --council, or a copy or receipts of those entries with --reach";

/// The node that is restored.
pub(super) struct SoloNode<'a> {
    pub(super) dir: &'a Path,
    pub(super) config: &'a Config,
    /// The mark of its backup, if it comes from one.
    pub(super) restored: Option<&'a Restored>,
    /// True if its settings make receipts wait for the copy.
    pub(super) is_synchronous: bool,
}

impl SoloNode<'_> {
    /// Returns true if this node invited a council, of which no entry is known. A synchronous copy gets the invitation
    /// before the newcomers do, so it may be the only place that has it. A history doesn't show who else has it, so the
    /// partners are asked, and so is `source`.
    pub(super) fn was_lost_while_growing(
        &self,
        files: &NodeFiles,
        history: &CouncilHistory,
        published: Option<&Published>,
        remains: &Remains,
        source: Option<&str>,
    ) -> Result<bool, Failure> {
        let (Some(growth), Some(copy)) = (history.growth(), published) else { return Ok(false) };
        let is_founder =
            history.sole_operator(growth.size).is_some_and(|seat| seat.member.link == files.member.link);
        let has_gone_on = history.steps().iter().any(|step| step.size > growth.size)
            || remains.checkpoints.iter().any(|known| known.size() > growth.size);
        if !is_founder || has_gone_on {
            return Ok(false);
        }
        let end = copy.compare_end(growth);
        // A backup's settings can't tell whether the copy was synchronous when the log grew.
        if end.is_gt() {
            return Ok(false);
        }
        let own =
            Salvage::usable_log(self.config, history.genesis().network()).map_err(Failure::unreachable)?;
        if own.is_some_and(|own| own.size > growth.size.value())
            || presence::has_partner(self.config, history, source)?
        {
            return Ok(false);
        }
        if end.is_lt() {
            let reason = copy
                .check()
                .err()
                .unwrap_or_else(|| Failure::Unreachable("it is missing or outdated".into()));
            return Err(Failure::Unreachable(format!("{}; {IF_GROWTH_IS_MISSING}", copy.unusable(&reason))));
        }
        Ok(true)
    }
}

/// A restoration that is planned, and has changed nothing yet.
pub(super) struct Restoration {
    pub(super) plan: Plan,
    /// The entries that the copies withhold.
    withheld: Withheld,
    /// Number of the restored entries that a backup has.
    backed_up: u64,
    /// The lines about what is found, and about what every restoration loses.
    summary: Vec<String>,
    /// The lines about what a better copy would bring back.
    pub(super) losses: Vec<String>,
}

impl Restoration {
    /// Reads and verifies all copies. `backup` is a folder of tiles. The node's own data is compared with the published
    /// copy only if its `files` are given.
    pub(super) fn survey(
        node: &SoloNode<'_>,
        files: Option<&NodeFiles>,
        history: &CouncilHistory,
        backup: Option<&Path>,
        published: Option<&Arc<Published>>,
        remains: &mut Remains,
        output: Output,
    ) -> Result<Self, Failure> {
        let config = node.config;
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

        let mut losses = Vec::new();
        let mut in_copy = None;
        let mut copied = TreeSize::EMPTY;
        if let Some(copy) = published {
            match redactions(&**copy) {
                Ok(listed) => rows.extend(listed),
                Err(failure) if copy.check().is_ok() => output.complain(&format!("warning: {failure}")),
                Err(_) => {}
            }
            let named = remains.checkpoints.clone();
            match remains
                .add_published(copy, history)
                .and_then(|log| log.map(|log| Ok((log, copy.withheld_in(log)?))).transpose())
            {
                Ok(Some((log, withheld))) => {
                    copied = log.size();
                    let is_synchronous = node.is_synchronous;
                    let copy =
                        CopiedBranch { log, files: copy, history, withheld: &withheld, is_synchronous };
                    let branch = files.map(|files| Divergence::find(config, files, &copy, &named));
                    if let Some(branch) = branch.transpose()?.flatten() {
                        if branch.was_served || !node.is_synchronous {
                            losses.push(FORKED.into());
                        }
                        remains.abandon(branch);
                    }
                    in_copy = Some(withheld);
                }
                Ok(None) => losses.push(accept_missing(copy, config)?),
                Err(failure) => copy.fail(failure),
            }
        }
        let mut plan = remains.plan(config, history, output)?;
        losses.extend(plan.losses());

        if let Some(copy) = published
            && let Err(failure) = copy.check()
        {
            if !has_other_copy {
                return Err(Failure::Unreachable(format!("{}; {IF_UNREADABLE}", copy.unusable(&failure))));
            }
            losses.push(format!("lost: {}", copy.unusable(&failure)));
            in_copy = None;
        }
        let copy = if in_copy.is_some() { published.map(|copy| copy.name.as_str()) } else { None };
        plan.withheld.0.extend(in_copy.unwrap_or_default().0);
        // A journal may have the missing entries, which only a log that continues alone finds out.
        let is_alone = history.council().size() == 1;
        if plan.missed.is_some() && !is_alone {
            return Err(Failure::Unreachable(GROWTH_IS_INCOMPLETE.into()));
        }
        if let Some(missed) = plan.missed
            && (remains.abandons_own_log || !Salvage::has_journal(config))
        {
            if published.is_some() && remains.have_forked() {
                return Err(Failure::Unreachable(SOURCES_HAVE_FORKED.into()));
            }
            let size = counts::entries(plan.size());
            return Err(Failure::Unreachable(format!(
                "the log has {size}, and {}",
                Absence::Unrecoverable(missed)
            )));
        }

        let withheld = to_withhold(rows, &plan);
        let mut found = describe_found(node, copy, &plan, &withheld, remains);
        let minimum = TreeSize::new(config.http.minimum_index).unwrap_or(TreeSize::MAX);
        if published.is_some_and(|copy| copy.is_incomplete(copied, minimum)) {
            found += if node.is_synchronous {
                "; the copy lacks files, which the node will put back"
            } else {
                "; the copy lacks files, so start a new one: docs/recovery.md, \"A new copy\""
            };
        }
        let mut summary = vec![found];
        summary.extend(describe_lost(node, copy.is_some(), is_alone));
        // Only a synchronous copy is sure to show a growth.
        if is_alone && !(copy.is_some() && node.is_synchronous) {
            summary.push(MAY_HAVE_GROWN.into());
        }
        Ok(Self { backed_up: backed_up.min(plan.size()), plan, withheld, summary, losses })
    }

    /// Says what comes back and what is lost.
    pub(super) fn announce(&self, output: Output) {
        output.complain_of(self.summary.iter().chain(&self.losses).cloned());
    }

    /// Writes the files beside the data. They come first, so that the node never starts without its withholdings.
    pub(super) fn begin(&self, config: &Config) -> Result<(), Failure> {
        if !self.losses.is_empty() {
            confirm("The log is restored with the losses above.")?;
        }
        withhold_also(self.withheld.clone(), config)?;
        record_backup(config, self.backed_up)
    }
}

/// Returns the line about a copy that is missing. Fails unless the operator has asked for a new one.
fn accept_missing(copy: &Published, config: &Config) -> Result<String, Failure> {
    let new_copy = NewCopy::of(config);
    if new_copy.is_allowed() {
        return Ok(format!("lost: the published copy, since {} has no log", copy.name));
    }
    Err(Failure::Unreachable(format!(
        "the published copy in {} is missing, and nothing was changed: mount its disk, or correct publish.to. Going on \
         without its entries forks the log. If it is gone for good, start a new copy with: touch {}",
        copy.name,
        quoted(&names::shown(&new_copy.0))
    )))
}

fn redactions(source: &dyn Source) -> Result<Vec<RedactedEntry>, Failure> {
    let Some(json) = source.get("api/v1/redactions", MAX_LIST_BYTES)? else { return Ok(Vec::new()) };
    read_redactions(&json).map_err(|error| Failure::False(format!("api/v1/redactions is damaged: {error}")))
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

fn describe_found(
    node: &SoloNode<'_>,
    copy: Option<&str>,
    plan: &Plan,
    withheld: &Withheld,
    remains: &Remains,
) -> String {
    let last =
        remains.checkpoints.iter().chain(plan.target()).find(|known| known.size().value() == plan.size());
    let stamp = last.and_then(|last| BatchStamp::of(last).ok()?);
    let until = stamp.map(|stamp| format!(", logged up to {}", rfc3339(stamp.time.0))).unwrap_or_default();

    let mut parts = vec![format!("found: {}{until}", counts::entries(plan.size()))];
    parts.extend(node.restored.map(|restored| format!("a backup of {}", restored.time)));
    parts.extend(copy.map(|name| format!("the published copy in {name}")));
    parts.extend(withheld.0.iter().map(|(index, reason)| format!("entry {index} stays withheld: {reason}")));
    parts.join("; ")
}

/// Returns one line about the losses of every restoration, and further ones only for what needs the operator.
fn describe_lost(node: &SoloNode<'_>, has_copy: bool, is_alone: bool) -> Vec<String> {
    let mut summary = String::from(match (has_copy, node.is_synchronous) {
        // A council waits for no copy, so its entries depend on the other members.
        _ if !is_alone => "lost: any withholding that had not reached the copy",
        (true, true) => {
            "lost: no acknowledged entry, if the copy stayed synchronous; any withholding that had not reached it"
        }
        (true, false) => {
            "lost: any entries and withholdings that had not reached the copy (a receipt for one proves a fork)"
        }
        (false, _) => {
            "lost: any later entries, with their withdrawals and revocations (a receipt for one proves a fork)"
        }
    });
    let since_backup = node.restored.map(|_| losses::since_backup(node.dir, node.config));
    let mut lines = Vec::new();
    for line in since_backup.unwrap_or_default() {
        match line.strip_prefix("lost: ") {
            Some(loss) => summary.extend(["; ", loss]),
            None => lines.push(line),
        }
    }
    lines.insert(0, summary);
    if !has_copy {
        lines.push(losses::of_withholdings(node.dir));
    }
    lines
}

//! The messages about a solo log's restore.

use std::path::Path;

use jurat_api::{counts, time::rfc3339};
use jurat_backup::{Restoration, SoloNode, UsedCopy};
use jurat_config::Restored;
use jurat_engine::unix_millis;
use jurat_trust::MILLIS_PER_DAY;

use crate::node::backup::losses;

/// Number of days by which the clock may be past all sources of a restore without the operator's consent.
const MAX_CLOCK_LEAD_DAYS: u64 = 30;
const MAY_HAVE_GROWN: &str = "warning: if this log has grown into a council since, this command forks it: name a member with --council";

/// A planned restore of the node in a directory.
pub(super) struct RestoreReport<'a> {
    pub(super) dir: &'a Path,
    pub(super) node: &'a SoloNode<'a>,
    /// The mark of the node's backup, if it comes from one.
    pub(super) restored: Option<&'a Restored>,
    pub(super) restoration: &'a Restoration,
}

impl RestoreReport<'_> {
    /// Says what comes back and what is lost.
    pub(super) fn lines(&self) -> Vec<String> {
        let Restoration { copy, losses, .. } = self.restoration;
        let mut lines = vec![self.found()];
        lines.extend(self.lost());
        // Only a synchronous copy is sure to show a growth.
        if self.is_alone() && !(copy.is_some() && self.node.is_synchronous) {
            lines.push(MAY_HAVE_GROWN.into());
        }
        lines.extend(losses.iter().map(ToString::to_string));
        lines
    }

    /// Returns a warning with both times if the clock, which dates the restore's record, is far past all sources.
    pub(super) fn clock_warning(&self) -> Option<String> {
        let (now, newest) = (unix_millis(), self.restoration.newest_time?.0);
        (self.is_alone() && now.saturating_sub(newest) > MAX_CLOCK_LEAD_DAYS * MILLIS_PER_DAY).then(|| {
            format!(
                "warning: this machine's clock says {}, over {MAX_CLOCK_LEAD_DAYS} days past the newest time in the \
                 sources, {}",
                rfc3339(now),
                rfc3339(newest)
            )
        })
    }

    fn is_alone(&self) -> bool {
        self.node.history.council().size() == 1
    }

    fn found(&self) -> String {
        let Restoration { plan, logged_until, withheld, copy, .. } = self.restoration;
        let until = logged_until.map_or_default(|time| format!(", logged up to {}", rfc3339(time.0)));

        let mut parts = vec![format!("found: {}{until}", counts::entries(plan.size()))];
        parts.extend(self.restored.map(|restored| format!("a backup of {}", restored.time)));
        parts.extend(copy.as_ref().map(UsedCopy::describe));
        parts.extend(losses::of_withheld(withheld));
        if copy.as_ref().is_some_and(|copy| copy.has_damaged_checkpoint) {
            parts.push(
                "the copy's file 'checkpoint' is damaged, and you have to delete it after the restore".into(),
            );
        }
        if copy.as_ref().is_some_and(|copy| copy.is_incomplete) {
            parts.push(String::from(if self.node.is_synchronous {
                "the copy lacks files, which the node will put back"
            } else {
                "the copy lacks files, so start a new one: docs/recovery.md, \"A new copy\""
            }));
        }
        parts.join("; ")
    }

    /// Returns one line about the losses of every restore, and further ones only for what needs the operator.
    fn lost(&self) -> Vec<String> {
        let has_copy = self.restoration.copy.is_some();
        let mut summary = String::from(match (has_copy, self.node.is_synchronous) {
            // A council waits for no copy, so its entries depend on the other members.
            _ if !self.is_alone() => "lost: any withholding that had not reached the copy",
            // The copy may have moved since the backup, or have gone back together with the node's disk.
            (true, true) => {
                "lost: any entry that was acknowledged after that copy was last written, so check that time against the \
                 node's last run; any withholding that had not reached the copy"
            }
            (true, false) => {
                "lost: any entries and withholdings that had not reached the copy (a receipt for one proves a fork)"
            }
            (false, _) => {
                "lost: any later entries, with their withdrawals and revocations (a receipt for one proves a fork)"
            }
        });
        let since_backup = self.restored.map(|_| losses::since_backup(self.dir, self.node.config));
        let mut lines = Vec::new();
        for line in since_backup.unwrap_or_default() {
            match line.strip_prefix("lost: ") {
                Some(loss) => summary.extend(["; ", loss]),
                None => lines.push(line),
            }
        }
        lines.insert(0, summary);
        if !has_copy {
            lines.push(losses::of_withholdings(self.dir));
        }
        lines
    }
}

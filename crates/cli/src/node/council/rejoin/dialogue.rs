//! The warnings and confirmations that come before a rejoin changes anything.

use jurat_backup::{Operator, ReadFailure, Restoration, SoloNode};
use jurat_config::{Config, Restored};
use jurat_council::CouncilHistory;

use super::{Arguments, solo::RestoreReport};
use crate::{
    Failure,
    node::{backup::losses, council::presence},
    shared::{
        confirmation::confirm,
        output::Output,
        remains::{describe_rejoin, warner},
    },
};

const FORK_RISK: &str = "entries that no survivor or copy has are lost, and their indexes are used again. A receipt or \
    checkpoint for them that nobody has shown would prove that the log forked";
const QUORUM_RISK: &str = "lost members will vote with keys whose promises are forgotten. That is safe only if their old \
    processes never run again, and every survivor is honest and has its own latest data";
const WRONG_CLOCK: &str = "nothing was changed, since the restore dates the log by this clock, and a log's time never goes \
    back. Correct the clock, or confirm it with --accept-clock";
const LOST_WHILE_GROWING: &str = "the copy ends where the log grew, so the partners may lack that change: this node \
    restores it for them. If a partner is a member already, you can name its URL with --council instead";

/// The command's side of a restore.
pub(super) struct Dialogue<'a> {
    pub(super) arguments: &'a Arguments,
    pub(super) config: &'a Config,
    pub(super) history: &'a CouncilHistory,
    /// The mark of the node's backup, if it comes from one.
    pub(super) restored: Option<&'a Restored>,
    /// Number of members that a disaster has hit; 0 for an ordinary rejoin.
    pub(super) lost: usize,
    pub(super) output: Output,
}

impl Operator for Dialogue<'_> {
    type Refusal = Failure;

    fn warn(&self, warning: &str) {
        warner(self.output)(warning);
    }

    fn has_partner(&self) -> Result<bool, ReadFailure> {
        presence::has_partner(self.config, self.history, self.arguments.source())
            .map_err(|failure| ReadFailure::Unreadable(failure.to_string()))
    }

    fn announce_handover(&self) {
        self.output.complain(LOST_WHILE_GROWING);
    }

    fn approve(&self, node: &SoloNode<'_>, restoration: Option<&Restoration>) -> Result<(), Failure> {
        let Self { arguments, config, history, restored, lost, output } = *self;
        let mut clock_warning = None;
        if let Some(restoration) = restoration {
            let report = RestoreReport { dir: &arguments.dir, node, restored, restoration };
            output.complain_of(report.lines());
            clock_warning = report.clock_warning();
            output.complain_of(clock_warning.clone());
        } else if let Some(restored) = restored {
            losses::tell(restored, &arguments.dir, config, output)?;
            output.complain(&losses::of_withholdings(&arguments.dir));
        }
        if lost == 0 {
            confirm(&describe_rejoin(config.name.as_str(), false))?;
        } else {
            let risk = if lost >= history.council().quorum() { FORK_RISK } else { QUORUM_RISK };
            if !arguments.accept_risk {
                return Err(Failure::Usage(format!(
                    "{risk}. Name the latest receipts, checkpoints and mirrors with --reach, and consent with --accept-risk"
                )));
            }
            if history.council().size() > 1 {
                output.complain(&format!("warning: {risk}"));
            }
        }

        if clock_warning.is_some() && !arguments.accept_clock {
            return Err(Failure::Usage(WRONG_CLOCK.into()));
        }
        if restoration.is_some_and(|restoration| !restoration.losses.is_empty()) {
            confirm("The log is restored with the losses above.")?;
        }
        Ok(())
    }
}

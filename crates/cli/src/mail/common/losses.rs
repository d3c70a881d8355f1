//! Lost messages and gaps, as the inbox and the gates show them.

use std::{collections::BTreeSet, path::Path};

use jurat_mail_node::{LossJson, ReaderRequest};

use super::text::short_id;
use crate::{
    Failure,
    shared::{
        output::Output,
        owner::{ask_reader, health},
    },
};

/// The place in which a reader looks. Each shows a gap once.
#[derive(Clone, Copy)]
pub(crate) enum View {
    Inbox,
    Gates,
}

/// The losses that one run of a command shows.
pub(crate) struct Losses {
    pub(crate) view: View,
    /// True if a program reads the output. It would take a loss for a message, and its user has yet to see the loss.
    pub(crate) is_for_program: bool,
    /// True if nothing is marked as seen.
    pub(crate) keep: bool,
    /// The ids that this run has shown or passed over.
    pub(crate) known: BTreeSet<String>,
}

impl Losses {
    /// Shows the losses that are new to this run.
    pub(crate) fn show(&mut self, dir: &Path, with_seen: bool, output: Output) -> Result<(), Failure> {
        let mut shown = Vec::new();
        for loss in health(dir)?.losses {
            let is_seen = match self.view {
                View::Inbox => loss.seen,
                View::Gates if loss.until.is_some() => loss.seen_in_gates,
                View::Gates => continue,
            };
            if !self.known.insert(loss.id.clone()) || is_seen && !with_seen {
                continue;
            }
            if self.is_for_program {
                output.complain(&describe(&loss));
            } else {
                output.say(&describe(&loss));
                shown.push(loss.id);
            }
        }

        if !self.keep && !shown.is_empty() {
            output.stored()?;
            let request = match self.view {
                View::Inbox => ReaderRequest::SeenLosses(shown),
                View::Gates => ReaderRequest::SeenGapsInGates(shown),
            };
            ask_reader(dir, &request)?;
        }
        Ok(())
    }
}

fn describe(loss: &LossJson) -> String {
    if loss.until.is_some() {
        return format!("(gap: {})", loss.reason);
    }
    let from = loss.from.as_ref().map_or_default(|from| format!("  {from}"));
    format!("{}  {}{from}  (lost: {})", short_id(&loss.id), loss.time, loss.reason)
}

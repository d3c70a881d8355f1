//! The plan of a solo log's restoration. Making it changes nothing, so that the operator learns the losses first.

use std::{cmp::Reverse, collections::BTreeSet, io};

use jurat_api::internal::counts;
use jurat_log::Checkpoint;
use jurat_member::CouncilHistory;
use jurat_server::{
    Config, RunError,
    internal::{LogCopy as _, LogEnd, Salvage, Survey, VerifiedBatches, Withheld, published_batches},
};

use super::{Remains, merged::Merged};
use crate::{
    Failure,
    shared::{files, log_source::source, output::Output},
};

/// The part of the log that the remains bring back.
#[derive(Default)]
pub(crate) struct Plan {
    /// The end of the log in the node's data, if that can be continued.
    kept: LogEnd,
    /// The largest checkpoint beyond it whose entries the copies have, with its batches.
    import: Option<(Checkpoint, VerifiedBatches)>,
    /// The size of the largest known checkpoint that the result lacks.
    pub(crate) missed: Option<u64>,
    /// The entries that a copy was seen to withhold.
    pub(crate) withheld: Withheld,
}

impl Plan {
    /// Returns the number of entries, without those that only the node's journal has.
    pub(crate) fn size(&self) -> u64 {
        self.import.as_ref().map_or(self.kept.size, |(checkpoint, _)| checkpoint.size().value())
    }

    /// Returns the checkpoint up to which copies extend the node's own log.
    pub(crate) fn target(&self) -> Option<&Checkpoint> {
        self.import.as_ref().map(|(checkpoint, _)| checkpoint)
    }

    /// Returns a line for each thing that the restored entries lack.
    pub(crate) fn losses(&self) -> Vec<String> {
        let mut lines = Vec::new();
        let Some((_, batches)) = &self.import else { return lines };
        if batches.undated > 0 {
            lines.push(format!(
                "lost: the dates of {}. Existing receipts keep theirs; new ones may prove later times",
                counts::entries(batches.undated)
            ));
        }
        if let Some(index) = batches.first_undecided {
            lines.push(format!(
                "lost: the decisions from entry {index} on, so the log can never grow into a council or change its key"
            ));
        }
        lines
    }
}

impl Remains {
    /// Finds out how far the copies and the node's own old tiles extend a solo log.
    pub(crate) fn plan(
        &mut self,
        config: &Config,
        history: &CouncilHistory,
        output: Output,
    ) -> Result<Plan, Failure> {
        let mut kept =
            Salvage::usable_log(config, history.genesis().network()).map_err(Failure::unreachable)?;
        let mut old_tiles = Salvage::logs_aside(config);
        if self.abandons_own_log {
            kept = None;
        } else if kept.is_some() {
            self.pool.0.extend(source(config.data.join("log").as_os_str()).ok());
        } else if config.data.join("log/checkpoint").exists() {
            old_tiles.push(config.data.join("log"));
        }
        // A checkpoint counts even if its tiles are damaged.
        for place in old_tiles.into_iter().flat_map(|log| [log.join("checkpoint"), log]) {
            self.add_own(&place, history, output);
        }
        self.add_pooled();

        let mut plan = Plan { kept: kept.unwrap_or_default(), ..Plan::default() };
        let is_beyond = |checkpoint: &&Checkpoint| checkpoint.size().value() > plan.kept.size;
        let mut missed: Vec<_> = self.checkpoints.iter().filter(is_beyond).collect();
        let mut targets: Vec<_> = self.copies.iter().map(|copy| &copy.checkpoint).filter(is_beyond).collect();
        targets.sort_by_key(|target| Reverse(target.size()));
        targets.dedup();

        let folder = files::directory_of(&config.witness);
        for target in targets {
            let copy = Merged::new(self, target, plan.kept.size);
            let survey = tempfile::tempfile_in(folder)
                .and_then(|spool| self.add_batches(Survey::new(history, &copy, plan.kept, spool), &copy))
                .map_err(|error| files::unwritable(folder, &error))?;
            match survey.finish() {
                Ok(batches) => {
                    let refusals: BTreeSet<_> = batches.refusals.iter().collect();
                    output.complain_of(refusals.iter().map(|refusal| format!("warning: {refusal}")));
                    missed.retain(|known| !copy.extends(known.size(), known.root()));
                    plan.withheld = copy.withheld.take();
                    plan.import = Some((target.clone(), batches));
                    break;
                }
                Err(reason) => {
                    output.complain(&format!("warning: a copy of the log can't be used: {reason}"));
                }
            }
        }
        plan.missed = missed.iter().map(|known| known.size().value()).max();
        Ok(plan)
    }

    /// Offers the batches of the backups, and then asks the other copies for the rest.
    fn add_batches<'a>(&self, mut survey: Survey<'a>, copy: &Merged<'_>) -> io::Result<Survey<'a>> {
        loop {
            let before = survey.wanted();
            for (_, file) in self.batches.iter().filter(|(end, _)| copy.extends(end.size(), end.root())) {
                survey.add(file.read())?;
            }
            for source in &self.sources {
                let Some(wanted) = survey.wanted() else { break };
                // Mirrors have no such files, and their servers refuse unknown paths in various ways.
                survey.add(published_batches(wanted, |path, limit| source.get(path, limit).ok()?))?;
            }
            // A later source may have filled the gap at which an earlier one stopped.
            if survey.wanted() == before {
                return Ok(survey);
            }
        }
    }

    /// Extends a solo log as planned.
    pub(crate) fn restore(
        &mut self,
        plan: &Plan,
        salvage: &Salvage,
        history: &CouncilHistory,
    ) -> Result<(), RunError> {
        if self.abandons_own_log {
            salvage.abandon_log()?;
        } else if let Some(moved) = salvage.discard_unusable_log()? {
            // The plan has read these tiles at their former place, and has reported any damage.
            let _ = self.add(&moved, history);
            self.add_pooled();
        }
        let Some((checkpoint, batches)) = &plan.import else { return Ok(()) };
        salvage.import(history, &Merged::new(self, checkpoint, plan.kept.size), &self.notes, batches)
    }
}

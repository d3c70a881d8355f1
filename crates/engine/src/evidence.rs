//! Storage of evidence against members, which the operator can hand to others.

use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering::Relaxed},
};

use jurat_pbft::{Contradiction, Evidence, Phase};
use jurat_store::{DataDir, EvidenceDir, Kept};
use jurat_text::Command;
use tracing::{error, warn};

/// Counters of stored and dropped evidence.
#[derive(Debug, Default)]
pub struct EvidenceStats {
    /// Number of evidence files, including those of earlier runs.
    pub files: AtomicU64,
    /// Number of pieces written since the start.
    pub kept: AtomicU64,
    /// Number of pieces that were not written, because there is enough evidence against the member or the
    /// disk failed.
    pub dropped: AtomicU64,
}

/// Evidence against a member, with the member's name from the council's history.
#[derive(Debug)]
pub(crate) struct Accusation {
    pub(crate) member: String,
    pub(crate) evidence: Evidence,
}

/// Writes evidence into the data directory. A failure does not stop the node, since others saw the
/// contradiction too.
#[derive(Debug)]
pub(crate) struct EvidenceKeeper {
    dir: EvidenceDir,
    stats: Arc<EvidenceStats>,
}

impl EvidenceKeeper {
    pub(crate) fn new(dir: &DataDir) -> Self {
        let (dir, stats) = (EvidenceDir::of(dir), Arc::new(EvidenceStats::default()));
        match dir.count() {
            Ok(files) => stats.files.store(files as u64, Relaxed),
            Err(error) => error!(%error, "the evidence that is kept can't be counted"),
        }
        Self { dir, stats }
    }

    pub(crate) fn stats(&self) -> &Arc<EvidenceStats> {
        &self.stats
    }

    pub(crate) fn keep(&self, accusation: &Accusation) {
        let Accusation { member, evidence } = accusation;
        let kept = self.dir.keep(member, &slot(evidence), &evidence.encode());
        let dropped = || self.stats.dropped.fetch_add(1, Relaxed);
        match kept {
            Ok(Kept::New(path)) => {
                self.stats.kept.fetch_add(1, Relaxed);
                self.stats.files.fetch_add(1, Relaxed);
                let show = Command::new("jurat evidence show").path(&path, "FILE").line();
                warn!(%member, ?path, "a member contradicted itself, and this shows what it signed twice:{show}");
            }
            Ok(Kept::Before(path)) => warn!(%member, ?path, "a member contradicted itself, as is known"),
            Ok(Kept::NoRoom) => {
                dropped();
                warn!(%member, "a member contradicted itself, and enough evidence of that is kept: {evidence:?}");
            }
            Err(error) => {
                dropped();
                error!(%member, %error, "a member contradicted itself, and the evidence can't be kept: {evidence:?}");
            }
        }
    }
}

/// Returns the subject of a contradiction, as a name for its file.
fn slot(evidence: &Evidence) -> String {
    let epoch = evidence.epoch();
    match evidence.contradiction() {
        Contradiction::Votes(vote, _) => {
            let vote = vote.statement;
            let phase = match vote.phase {
                Phase::PrePrepare => "pre-prepare",
                Phase::Prepare => "prepare",
                Phase::Commit => "commit",
            };
            format!("epoch-{epoch}-view-{}-sequence-{}-{phase}", vote.view, vote.sequence)
        }
        Contradiction::Checkpoints(checkpoint, _) => {
            format!("epoch-{epoch}-sequence-{}-checkpoint", checkpoint.statement.sequence)
        }
    }
}

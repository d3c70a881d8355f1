//! Output of evidence that a log has forked.

use std::path::{Path, PathBuf};

use jurat_api::counts;
use jurat_log::{Checkpoint, ForkEvidence, ForkSigners, LogKey};
use serde::Serialize;

use jurat_text::names;

/// The content of the evidence, as `--json` prints it.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct Fork {
    /// The evidence file.
    #[serde(serialize_with = "jurat_text::names::serialize")]
    file: PathBuf,
    /// True if the signatures were verified.
    verified: bool,
    /// Origin of the forked log.
    origin: String,
    /// The two checkpoints, the smaller first.
    checkpoints: [Side; 2],
    /// The keys that signed both; if there are none, the evidence does not show which side is at fault.
    #[serde(skip_serializing_if = "Option::is_none")]
    both: Option<Vec<String>>,
}

#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
struct Side {
    /// Size of this history.
    log_size: u64,
    /// Its root.
    root: String,
    /// The policy's keys that signed this checkpoint.
    #[serde(skip_serializing_if = "Option::is_none")]
    signers: Option<Vec<String>>,
}

impl Fork {
    /// Describes the evidence. Only the contradiction itself was checked.
    pub(super) fn claimed(file: &Path, evidence: &ForkEvidence) -> Self {
        let side = |checkpoint: &Checkpoint| Side {
            log_size: checkpoint.size().value(),
            root: checkpoint.root().to_string(),
            signers: None,
        };
        Self {
            file: file.into(),
            verified: false,
            origin: evidence.smaller().origin().to_string(),
            checkpoints: [side(evidence.smaller()), side(evidence.larger())],
            both: None,
        }
    }

    /// Describes the proof in verified evidence.
    pub(super) fn verified(file: &Path, evidence: &ForkEvidence, signers: &ForkSigners) -> Self {
        let names = |keys: &[LogKey]| Some(keys.iter().map(ToString::to_string).collect());
        let mut fork = Self::claimed(file, evidence);
        fork.verified = true;
        fork.checkpoints[0].signers = names(&signers.smaller);
        fork.checkpoints[1].signers = names(&signers.larger);
        fork.both = names(&signers.both);
        fork
    }
}

impl super::Description for Fork {
    fn describe(&self) -> String {
        let verdict = if self.verified { "has forked" } else { "has forked, it says; nothing was verified" };
        let mut text = format!("{}: {} {verdict}", names::shown(&self.file), self.origin);
        for side in &self.checkpoints {
            text += &format!("\n  {}, root {}", counts::entries(side.log_size), side.root);
            if let Some(signers) = &side.signers {
                text += ", signed by";
                for signer in signers {
                    text += &format!("\n    {signer}");
                }
            }
        }
        match self.both.as_deref() {
            None => {}
            Some([]) => {
                text +=
                    "\n  nobody signed both, so one of the two sides is at fault and this does not say which";
            }
            Some(both) => {
                text += "\n  signed both";
                for signer in both {
                    text += &format!("\n    {signer}");
                }
            }
        }
        text
    }
}

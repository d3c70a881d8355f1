//! Output of evidence that a member has contradicted itself.

use std::path::{Path, PathBuf};

use jurat_council::CouncilHistory;
use jurat_crypto::Vkey;
use jurat_pbft::{Checkpoint, Contradiction, Evidence, EvidenceError, Phase, Signed, Vote};
use serde::Serialize;

use jurat_text::names;

/// The content of the evidence, as `--json` prints it.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct Lie {
    /// The evidence file.
    #[serde(serialize_with = "jurat_text::names::serialize")]
    file: PathBuf,
    /// True if both signatures were verified under the given council.
    verified: bool,
    /// The network's id.
    network: String,
    /// The epoch of the accused member's council.
    epoch: u64,
    /// The digest of the council's voting keys.
    council: String,
    /// The id of the accused member.
    member: u16,
    #[serde(flatten, skip_serializing_if = "Option::is_none")]
    known: Option<AccusedMember>,
    /// The kind of statement that was signed twice: `pre-prepare`, `prepare`, `commit` or `checkpoint`.
    signed: &'static str,
    /// The view; checkpoints have none.
    #[serde(skip_serializing_if = "Option::is_none")]
    view: Option<u64>,
    /// The place in the order.
    sequence: u64,
    /// The two statements that exclude each other.
    statements: [Said; 2],
}

/// The accused member, as the council's history describes it.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
struct AccusedMember {
    /// The member's name, according to the history.
    name: String,
    /// The member's voting key.
    vote_key: String,
    /// Origin of the council's log.
    origin: String,
}

/// One of the two statements that exclude each other.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
struct Said {
    /// The batch of a vote.
    #[serde(skip_serializing_if = "Option::is_none")]
    batch: Option<String>,
    /// The state in a checkpoint.
    #[serde(skip_serializing_if = "Option::is_none")]
    state: Option<String>,
    /// The next council, at the end of an epoch.
    #[serde(skip_serializing_if = "Option::is_none")]
    next_council: Option<String>,
}

/// The reason why evidence does not hold with a council's history.
#[derive(Debug, thiserror::Error)]
pub(super) enum NotProven {
    /// The history is of another council, or a signature is invalid.
    #[error(transparent)]
    Evidence(#[from] EvidenceError),
    /// The history ends before the epoch of the evidence.
    #[error(
        "it is about epoch {epoch}, and the history ends with epoch {last}: fetch a newer one from a node, at \
         /api/v1/council"
    )]
    Newer {
        /// The epoch of the evidence.
        epoch: jurat_pbft::Epoch,
        /// The last epoch of the history.
        last: jurat_pbft::Epoch,
    },
}

impl Lie {
    /// Describes the evidence. Only the contradiction itself was checked.
    pub(super) fn claimed(file: &Path, evidence: &Evidence) -> Self {
        let (signed, view, sequence, statements) = match evidence.contradiction() {
            Contradiction::Votes(a, b) => {
                let Vote { phase, view, sequence, .. } = a.statement;
                let signed = match phase {
                    Phase::PrePrepare => "pre-prepare",
                    Phase::Prepare => "prepare",
                    Phase::Commit => "commit",
                };
                (signed, Some(view.0), sequence, [a, b].map(Said::vote))
            }
            Contradiction::Checkpoints(a, b) => {
                ("checkpoint", None, a.statement.sequence, [a, b].map(Said::checkpoint))
            }
        };
        Self {
            file: file.into(),
            verified: false,
            network: evidence.network().to_string(),
            epoch: evidence.epoch().0,
            council: evidence.council().to_string(),
            member: evidence.culprit().0,
            known: None,
            signed,
            view,
            sequence: sequence.0,
            statements,
        }
    }

    /// Describes the proof, for someone who trusts this history.
    pub(super) fn verified(
        file: &Path,
        evidence: &Evidence,
        history: &CouncilHistory,
    ) -> Result<Self, NotProven> {
        let (epoch, network) = (evidence.epoch(), evidence.network());
        if network != history.genesis().network() {
            return Err(EvidenceError::OtherNetwork(network).into());
        }
        let council = history.chain().council_of(epoch);
        let council = council.ok_or_else(|| NotProven::Newer { epoch, last: history.epoch() })?;
        let culprit = evidence.verify(council)?;
        let known = history.seat(culprit).zip(council.key(culprit)).map(|(seat, key)| AccusedMember {
            name: seat.member.name.to_string(),
            vote_key: Vkey::new(seat.member.vote.name().clone(), seat.member.vote.kind(), *key).to_string(),
            origin: history.genesis().origin().to_string(),
        });
        Ok(Self { verified: true, known, ..Self::claimed(file, evidence) })
    }
}

impl super::Description for Lie {
    fn describe(&self) -> String {
        let Self { network, epoch, council, member, signed, sequence, .. } = self;
        let name = self.known.as_ref().map_or_else(|| format!("member {member}"), |known| known.name.clone());
        let verdict = if self.verified { "" } else { ", it says; nothing was verified" };
        let mut text = format!("{}: {name} contradicted itself{verdict}\n", names::shown(&self.file));
        text += &format!("  network  {network}\n  council  epoch {epoch}, {council}\n");
        match &self.known {
            None => text += &format!("  member   {member}\n"),
            Some(known) => {
                text += &format!("  log      {}\n  member   {member}, {}\n", known.origin, known.vote_key);
            }
        }
        let view = self.view.map_or_else(String::new, |view| format!(" in view {view}"));
        text += &format!("  signed   {signed} for sequence {sequence}{view}, twice");
        for said in &self.statements {
            let parts =
                [("batch", &said.batch), ("state", &said.state), ("next council", &said.next_council)];
            let parts =
                parts.iter().filter_map(|(what, digest)| Some(format!("{what} {}", digest.as_ref()?)));
            text += &format!("\n    {}", parts.collect::<Vec<_>>().join(", "));
        }
        text
    }
}

impl Said {
    fn vote(vote: &Signed<Vote>) -> Self {
        Self { batch: Some(vote.statement.batch.0.to_string()), state: None, next_council: None }
    }

    fn checkpoint(checkpoint: &Signed<Checkpoint>) -> Self {
        let Checkpoint { state, next, .. } = checkpoint.statement;
        let next_council = next.map(|council| council.to_string());
        Self { batch: None, state: Some(state.0.to_string()), next_council }
    }
}
